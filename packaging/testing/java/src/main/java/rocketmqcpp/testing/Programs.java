package rocketmqcpp.testing;

import java.io.IOException;
import java.net.JarURLConnection;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Locale;
import org.junit.jupiter.api.extension.ExtensionConfigurationException;

/** Unpacks the programs of this jar into a temporary directory, once for each JVM. */
final class Programs {
  private static Path unpacked;

  private Programs() {}

  /** Returns the script that runs a cluster. */
  static synchronized Path launchScript() throws IOException {
    if (unpacked == null) unpacked = unpack();
    return unpacked.resolve("launch");
  }

  private static Path unpack() throws IOException {
    var platform =
        System.getProperty("os.name").toLowerCase(Locale.ROOT)
            + "-"
            + System.getProperty("os.arch").replace("amd64", "x86_64");
    var script = Programs.class.getResource(platform + "/launch");
    if (script == null || !(script.openConnection() instanceof JarURLConnection connection)) {
      throw new ExtensionConfigurationException(
          "This jar of rocketmq-cpp-testing has no programs for " + platform
              + ". There is one jar for linux-x86_64 and one for linux-aarch64.");
    }
    var folder = connection.getEntryName().replaceFirst("launch$", "");
    var directory = Files.createTempDirectory("rocketmq-cpp-testing");
    directory.toFile().deleteOnExit();
    connection.setUseCaches(false);
    try (var jar = connection.getJarFile()) {
      for (var entry : Collections.list(jar.entries())) {
        if (entry.isDirectory() || !entry.getName().startsWith(folder)) continue;
        var name = entry.getName().substring(folder.length());
        if (name.contains("/")) continue; // It is a licence.
        var file = directory.resolve(name);
        file.toFile().deleteOnExit();
        try (var content = jar.getInputStream(entry)) {
          Files.copy(content, file);
        }
        if (!file.toFile().setExecutable(true) || !Files.isExecutable(file)) {
          throw new IOException(
              file + " can't be run. Set java.io.tmpdir to a directory that allows programs.");
        }
      }
    }
    return directory;
  }
}
