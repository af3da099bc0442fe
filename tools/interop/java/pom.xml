<!-- InteropClient and its scenarios; each run of Maven builds them against one client version.
     The same sources are built with -Drocketmq.version=4.9.8 as well. -->
<project>
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>interop</groupId>
    <artifactId>parent</artifactId>
    <version>1</version>
  </parent>
  <artifactId>java-client</artifactId>

  <properties>
    <!-- Sources for some versions alone. -->
    <interop.version>before5</interop.version>
  </properties>

  <dependencies>
    <dependency>
      <groupId>org.apache.rocketmq</groupId>
      <artifactId>rocketmq-client</artifactId>
      <version>${rocketmq.version}</version>
    </dependency>
  </dependencies>

  <profiles>
    <profile>
      <id>since-5</id>
      <activation><property><name>rocketmq.version</name><value>!4.9.8</value></property></activation>
      <properties><interop.version>since5</interop.version></properties>
    </profile>
    <profile>
      <!-- Since 5 the hook that signs requests is part of the client. -->
      <id>before-5</id>
      <activation><property><name>rocketmq.version</name><value>4.9.8</value></property></activation>
      <dependencies>
        <dependency>
          <groupId>org.apache.rocketmq</groupId>
          <artifactId>rocketmq-acl</artifactId>
          <version>${rocketmq.version}</version>
        </dependency>
      </dependencies>
    </profile>
  </profiles>

  <build>
    <plugins>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>build-helper-maven-plugin</artifactId>
        <configuration>
          <sources combine.children="append">
            <source>${project.basedir}/src/${interop.version}/java</source>
          </sources>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
