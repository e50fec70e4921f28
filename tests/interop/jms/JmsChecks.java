// Interop checks with Qpid JMS, which speaks AMQP 1.0.

import jakarta.jms.Connection;
import jakarta.jms.DeliveryMode;
import jakarta.jms.Destination;
import jakarta.jms.InvalidClientIDException;
import jakarta.jms.InvalidDestinationException;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Queue;
import jakarta.jms.QueueBrowser;
import jakarta.jms.Session;
import jakarta.jms.TemporaryQueue;
import jakarta.jms.Topic;
import java.util.Enumeration;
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

  interface Action {
    void run() throws Exception;
  }

  static final int WAIT_MS = 30000;

  static Connection connect(String clientId) throws Exception {
    String uri = "amqp://" + System.getenv().getOrDefault("AMQP_HOST", "127.0.0.1") + ":"
        + System.getenv().getOrDefault("AMQP_PORT", "5672") + "?jms.prefetchPolicy.all=5&jms.requestTimeout=" + WAIT_MS
        + (clientId == null ? "" : "&jms.clientID=" + clientId);
    Connection connection = new JmsConnectionFactory("guest", "guest", uri).createConnection();
    connection.start();
    return connection;
  }

  static void same(String what, Object got, Object wanted) {
    if (!Objects.equals(got, wanted)) {
      throw new AssertionError(what + ": got " + got + ", wanted " + wanted);
    }
  }

  static String unique(String kind) {
    return "interop-" + kind + "-" + UUID.randomUUID();
  }

  /** Sends one message for each letter, which is also its property "letter". */
  static void send(Session session, Destination to, String letters) throws Exception {
    try (MessageProducer producer = session.createProducer(to)) {
      for (String letter : letters.split("")) {
        Message message = session.createTextMessage(letter);
        message.setStringProperty("letter", letter);
        producer.send(message);
      }
    }
  }

  /** Receives these letters and no more, and closes the consumer. */
  static void expect(MessageConsumer consumer, String letters) throws Exception {
    for (char letter : letters.toCharArray()) {
      Message message = consumer.receive(WAIT_MS);
      same("body", message == null ? null : message.getBody(String.class), "" + letter);
      same("redelivered", message.getJMSRedelivered(), false);
    }
    same("after '" + letters + "'", consumer.receiveNoWait(), null);
    consumer.close();
  }

  static String browse(QueueBrowser browser) throws Exception {
    StringBuilder letters = new StringBuilder();
    for (Enumeration<?> all = browser.getEnumeration(); all.hasMoreElements();) {
      letters.append(((Message) all.nextElement()).getBody(String.class));
    }
    browser.close();
    return letters.toString();
  }

  static JMSException refused(String words, Action action) throws Exception {
    try {
      action.run();
    } catch (JMSException error) {
      same("'" + words + "' in " + error, error.getMessage().contains(words), true);
      return error;
    }
    throw new AssertionError("not refused: " + words);
  }

  static void browser(Connection connection) throws Exception {
    Session session = connection.createSession();
    Queue queue = session.createQueue(unique("queue"));
    same("empty", browse(session.createBrowser(queue)), "");
    send(session, queue, "abcdefghijkl");
    same("all", browse(session.createBrowser(queue)), "abcdefghijkl");
    same("selected", browse(session.createBrowser(queue, "letter IN ('b', 'l')")), "bl");
    expect(session.createConsumer(queue), "abcdefghijkl");
  }

  static void selectors(Connection connection) throws Exception {
    Session session = connection.createSession();
    Queue queue = session.createQueue(unique("queue"));
    // An anonymous producer also declares its queue.
    session.createProducer(null).send(queue, session.createTextMessage("a"));
    send(session, queue, "b");
    Message message = session.createTextMessage("c");
    message.setJMSCorrelationID("order-7");
    message.setJMSType("order");
    message.setStringProperty("JMSXGroupID", "north");
    message.setIntProperty("size", 7);
    session.createProducer(queue).send(message, DeliveryMode.NON_PERSISTENT, 8, 0);
    expect(session.createConsumer(queue, "JMSPriority = 8 AND JMSCorrelationID = 'order-7' AND JMSType LIKE 'o%'"
        + " AND JMSDeliveryMode = 'NON_PERSISTENT' AND JMSXGroupID = 'north' AND size BETWEEN 5 AND 9"
        + " AND JMSMessageID = '" + message.getJMSMessageID() + "' AND JMSTimestamp = " + message.getJMSTimestamp()),
        "c");
    expect(session.createConsumer(queue, "letter <> 'a' AND JMSPriority = 4"), "b");
    expect(session.createConsumer(queue), "a");
  }

  static void topics(Connection connection) throws Exception {
    Session session = connection.createSession();
    Topic topic = session.createTopic(unique("topic"));
    send(session, topic, "x");
    MessageConsumer all = session.createConsumer(topic);
    MessageConsumer some = session.createConsumer(topic, "letter = 'b'");
    send(session, topic, "abc");
    expect(all, "abc");
    expect(some, "b");
  }

  static void durableSubscription(Connection connection) throws Exception {
    Session session = connection.createSession();
    Topic topic = session.createTopic(unique("topic"));
    String client = unique("client");
    try (Connection first = connect(client)) {
      first.createSession().createDurableConsumer(topic, "sub", "letter <> 'b'", false);
      same("second connection", refused(client, () -> connect(client)).getClass(), InvalidClientIDException.class);
    }
    send(session, topic, "abc");
    try (Connection second = connect(client)) {
      Session own = second.createSession();
      expect(own.createDurableConsumer(topic, "sub", "letter <> 'b'", false), "ac");
      send(session, topic, "d");
      expect(own.createDurableConsumer(topic, "sub"), "");
      send(session, topic, "b");
      expect(own.createDurableConsumer(topic, "sub"), "b");
      own.unsubscribe("sub");
      same("second unsubscribe", refused("", () -> own.unsubscribe("sub")).getClass(),
          InvalidDestinationException.class);
    }
  }

  static void sharedSubscriptions(Connection connection) throws Exception {
    Session session = connection.createSession();
    Topic topic = session.createTopic(unique("topic"));
    String name = unique("sub");
    MessageConsumer first = session.createSharedConsumer(topic, name);
    session.createSharedDurableConsumer(topic, name).close();
    // The prefetch of the first consumer holds five messages.
    send(session, topic, "abcdefg");
    try (Connection other = connect(null)) {
      Session own = other.createSession();
      same("first", first.receive(WAIT_MS).getBody(String.class), "a");
      expect(own.createSharedConsumer(topic, name), "fg");
      MessageConsumer durable = own.createSharedDurableConsumer(topic, name);
      refused("in use", () -> session.unsubscribe(name));
      expect(durable, "abcdefg");
    }
    expect(first, "bcde");
    session.unsubscribe(name);
  }

  static void replies(Connection connection) throws Exception {
    Session session = connection.createSession();
    Queue requests = session.createQueue(unique("queue"));
    TemporaryQueue temporary = session.createTemporaryQueue();
    try (Connection other = connect(null)) {
      Session server = other.createSession();
      MessageConsumer inbox = server.createConsumer(requests);
      Destination last = null;
      for (Destination back : new Destination[] {session.createQueue(unique("queue")),
               session.createTopic(unique("topic")), session.createTemporaryTopic(), temporary}) {
        MessageConsumer answers = session.createConsumer(back);
        Message request = session.createMessage();
        request.setJMSReplyTo(back);
        session.createProducer(null).send(requests, request);
        last = inbox.receive(WAIT_MS).getJMSReplyTo();
        same("JMSReplyTo", last, back);
        server.createProducer(null).send(last, server.createTextMessage("a"));
        send(server, last, "b");
        expect(answers, "ab");
      }
      temporary.delete();
      Destination deleted = last;
      refused("amqp:not-found", () -> server.createProducer(deleted));
    }
  }

  static void refusals(Connection connection) throws Exception {
    Session session = connection.createSession();
    Topic topic = session.createTopic(unique("topic"));
    refused("no-local", () -> session.createConsumer(topic, null, true));
    refused("JMSRedelivered", () -> session.createConsumer(topic, "JMSRedelivered = TRUE"));
    MessageProducer producer = session.createProducer(topic);
    producer.setDeliveryDelay(1000);
    refused("delay", () -> producer.send(session.createMessage()));
    send(session, topic, "a");
  }

  static void transactions(Connection connection) throws Exception {
    Session session = connection.createSession(Session.SESSION_TRANSACTED);
    Queue jobs = session.createQueue(unique("jobs"));
    Queue results = session.createQueue(unique("results"));
    send(session, jobs, "j");
    session.commit();
    MessageConsumer worker = session.createConsumer(jobs);
    for (int attempt = 1; attempt <= 3; ++attempt) {
      same("delivery count", worker.receive(WAIT_MS).getIntProperty("JMSXDeliveryCount"), attempt);
      send(session, results, "" + attempt);
      if (attempt < 3) {
        session.rollback();
      } else {
        session.commit();
      }
    }
    session.close();
    Session reader = connection.createSession();
    expect(reader.createConsumer(results), "3");
    expect(reader.createConsumer(jobs), "");
  }

  public static void main(String[] arguments) {
    Map<String, Check> checks = new LinkedHashMap<>();
    checks.put("browser", JmsChecks::browser);
    checks.put("selectors", JmsChecks::selectors);
    checks.put("topics", JmsChecks::topics);
    checks.put("transactions", JmsChecks::transactions);
    checks.put("durable_subscription", JmsChecks::durableSubscription);
    checks.put("shared_subscriptions", JmsChecks::sharedSubscriptions);
    checks.put("replies", JmsChecks::replies);
    checks.put("refusals", JmsChecks::refusals);
    System.out.println("version " + MetaDataSupport.PROVIDER_VERSION);
    boolean failed = false;
    for (Map.Entry<String, Check> one : checks.entrySet()) {
      try (Connection connection = connect(null)) {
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
