<!-- Asks Apache's filter what it makes of conditions: src/filter/testdata/apache_answers.tsv.
     mvn -q -f tools/interop/conditions compile exec:java -Dexec.args="4000 1" -->
<project>
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>interop</groupId>
    <artifactId>parent</artifactId>
    <version>1</version>
  </parent>
  <artifactId>conditions</artifactId>

  <properties>
    <interop.out>${project.basedir}/../../../build/interop/conditions</interop.out>
    <exec.mainClass>interop.Conditions</exec.mainClass>
  </properties>

  <dependencies>
    <dependency>
      <groupId>org.apache.rocketmq</groupId>
      <artifactId>rocketmq-filter</artifactId>
      <version>${rocketmq.version}</version>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>exec-maven-plugin</artifactId>
        <version>3.7.0</version>
      </plugin>
    </plugins>
  </build>
</project>
