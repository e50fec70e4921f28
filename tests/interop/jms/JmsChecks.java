// Interop checks with Qpid JMS, which speaks AMQP 1.0.

import jakarta.jms.Connection;
import jakarta.jms.Queue;
import jakarta.jms.Session;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.apache.qpid.jms.util.MetaDataSupport;

public class JmsChecks {
  interface Check {
    void run(Connection connection) throws Exception;
  }

  static final int WAIT_MS = 30000;

  static Connection connect() throws Exception {
    String uri = "amqp://" + System.getenv().getOrDefault("AMQP_HOST", "127.0.0.1") + ":"
        + System.getenv().getOrDefault("AMQP_PORT", "5672") + "?jms.requestTimeout=" + WAIT_MS;
    return new JmsConnectionFactory("guest", "guest", uri).createConnection();
  }

  static void same(String what, Object got, Object wanted) {
    if (!Objects.equals(got, wanted)) {
      throw new AssertionError(what + ": got " + got + ", wanted " + wanted);
    }
  }

  static String unique(String kind) {
    return "interop-" + kind + "-" + UUID.randomUUID();
  }

  static void queue(Connection connection) throws Exception {
    Session session = connection.createSession();
    Queue queue = session.createQueue(unique("queue"));
    session.createProducer(queue).send(session.createTextMessage("a"));
    same("body", session.createConsumer(queue).receive(WAIT_MS).getBody(String.class), "a");
  }

  public static void main(String[] arguments) {
    Map<String, Check> checks = new LinkedHashMap<>();
    checks.put("queue", JmsChecks::queue);
    System.out.println("version " + MetaDataSupport.PROVIDER_VERSION);
    boolean failed = false;
    for (Map.Entry<String, Check> one : checks.entrySet()) {
      try (Connection connection = connect()) {
        connection.start();
        one.getValue().run(connection);
        System.out.println("ok " + one.getKey());
      } catch (Exception | AssertionError error) {
        failed = true;
        System.out.println("FAILED " + one.getKey() + ": " + String.valueOf(error).replace('\n', ' '));
      }
    }
    System.exit(failed ? 1 : 0);
  }
}
