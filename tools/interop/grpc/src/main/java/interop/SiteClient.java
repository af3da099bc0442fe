package interop;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.locks.LockSupport;

/**
 * SiteClient SITE NAMESRV PROXY is the application at one site of the system test `sites`. It runs
 * Apache's remoting and gRPC clients with default settings, as the user "app". Each of the two sends
 * each kind of message to the topic PROTOCOL-KIND, and repeats a send until it is acknowledged.
 *
 * <p>It prints "acked KEY", "failed KEY REASON" and "received APPLICATION KEY". A key is
 * SITE-PROTOCOL-KIND-NUMBER. The input "consume APPLICATION" starts consumers in that application's
 * consumer groups, "send" starts the sends, and "stop" ends them. It then prints "done" and the input.
 */
public final class SiteClient {
  static final long DELAY_MILLIS = 15_000; // of a timer
  private static final long PAUSE_MILLIS = 250; // between two sends of one kind

  enum Kind {
    PLAIN, ORDERED, TIMED, TRANSACTIONAL;

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /** One of Apache's clients. */
  interface Protocol {
    String name();

    /** Returns when the message is acknowledged. */
    void send(Kind kind, String key) throws Exception;

    /** The consumer group is APPLICATION-TOPIC. */
    void consume(String application, Kind kind) throws Exception;

    default String topic(Kind kind) {
      return name() + "-" + kind;
    }
  }

  private static volatile boolean sending = true;

  private SiteClient() {}

  public static void main(String[] args) {
    int code = 1;
    try {
      obey(args[0], List.of(new SiteRemoting(args[1]), new SiteGrpc(args[2])));
      code = 0;
    } catch (Exception e) {
      e.printStackTrace(System.out);
    }
    Runtime.getRuntime().halt(code);
  }

  private static void obey(String site, List<Protocol> protocols) throws Exception {
    var senders = new ArrayList<Thread>();
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = input.readLine()) != null; System.out.println("done " + line)) {
      String[] words = line.split(" ");
      switch (words[0]) {
        case "consume" -> {
          for (Protocol protocol : protocols) {
            for (Kind kind : Kind.values()) protocol.consume(words[1], kind);
          }
        }
        case "send" -> {
          for (Protocol protocol : protocols) {
            for (Kind kind : Kind.values()) senders.add(new Thread(() -> send(site, protocol, kind)));
          }
          senders.forEach(Thread::start);
        }
        case "stop" -> {
          sending = false;
          for (Thread sender : senders) sender.join();
        }
        default -> throw new IllegalArgumentException("unknown input: " + line);
      }
    }
  }

  private static void send(String site, Protocol protocol, Kind kind) {
    for (int number = 0; sending; ) {
      String key = site + "-" + protocol.topic(kind) + "-" + number;
      try {
        protocol.send(kind, key);
        System.out.println("acked " + key);
        number++;
      } catch (Exception e) {
        System.out.println("failed " + key + " " + e.toString().replace('\n', ' '));
      }
      LockSupport.parkNanos(PAUSE_MILLIS * 1_000_000);
    }
  }

  static void received(String application, String key) {
    System.out.println("received " + application + " " + key);
  }

  /** Ordered messages with the same result keep their order. */
  static int messageGroupOf(String key) {
    return numberOf(key) % 4;
  }

  /** Each second transaction stays open until the broker asks a producer, at either site. */
  static boolean staysOpen(String key) {
    return numberOf(key) % 2 == 1;
  }

  /** Each fifth transaction is rolled back. */
  static boolean commits(String key) {
    return numberOf(key) % 5 != 4;
  }

  private static int numberOf(String key) {
    return Integer.parseInt(key.substring(key.lastIndexOf('-') + 1));
  }
}
