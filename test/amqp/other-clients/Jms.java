// A program that uses Qpid JMS. Arguments: the URL of the server, the name of a scenario, and optionally a user and a
// password. It prints what it sees, and other-clients.campaign.ts checks the output.
import jakarta.jms.*;
import java.util.Collections;
import java.util.TreeMap;
import org.apache.qpid.jms.JmsConnectionFactory;

public class Jms {
  static final long WAIT_MS = 60_000;
  static Connection connection;
  static Session session;

  public static void main(String[] args) throws Exception {
    var factory = new JmsConnectionFactory(args[0]);
    connection = args.length > 2 ? factory.createConnection(args[2], args[3]) : factory.createConnection();
    connection.setClientID(args[1] + ProcessHandle.current().pid());
    connection.start();
    session = connection.createSession();
    try {
      Jms.class.getDeclaredMethod(args[1]).invoke(null);
    } finally {
      connection.close();
    }
  }

  static void queue() throws JMSException {
    var queue = session.createQueue("jms-queue");
    var producer = session.createProducer(queue);
    producer.send(session.createTextMessage("text"));
    var bytes = session.createBytesMessage();
    bytes.writeBytes(new byte[300_000]);
    producer.send(bytes);
    var map = session.createMapMessage();
    map.setShort("count", (short) 3);
    producer.send(map);
    producer.send(session.createObjectMessage(java.util.UUID.fromString("0-0-0-0-1")));
    var browsed = session.createBrowser(queue).getEnumeration();
    System.out.println("browsed " + Collections.list(browsed).size());
    var consumer = session.createConsumer(queue);
    System.out.println(text(consumer));
    System.out.println(((BytesMessage) consumer.receive(WAIT_MS)).getBodyLength());
    System.out.println(typed(((MapMessage) consumer.receive(WAIT_MS)).getObject("count")));
    System.out.println(((ObjectMessage) consumer.receive(WAIT_MS)).getObject());
    System.out.println(consumer.receiveNoWait());
  }

  static void topic() throws JMSException {
    var topic = session.createTopic("jms-topic");
    var all = session.createConsumer(topic);
    var some = session.createConsumer(topic, "region IN ('eu', 'uk') AND amount BETWEEN 10 AND 20");
    session.createDurableSubscriber(topic, "audit").close();
    var producer = session.createProducer(topic);
    for (var region : new String[] {"us", "eu"}) {
      var message = session.createTextMessage(region);
      message.setStringProperty("region", region);
      message.setIntProperty("amount", 15);
      producer.send(message);
    }
    System.out.println("all " + text(all) + " " + text(all));
    System.out.println("selected " + text(some));
    var durable = session.createDurableSubscriber(topic, "audit");
    System.out.println("durable " + text(durable) + " " + text(durable));
    durable.close();
    session.unsubscribe("audit");
  }

  static void reply() throws JMSException {
    var requests = session.createQueue("jms-requests");
    var replies = session.createTemporaryQueue();
    var request = session.createTextMessage("ping");
    request.setJMSReplyTo(replies);
    var anywhere = session.createProducer(null);
    anywhere.send(requests, request);
    var received = session.createConsumer(requests).receive(WAIT_MS);
    anywhere.send(received.getJMSReplyTo(), session.createTextMessage("pong"));
    System.out.println(text(session.createConsumer(replies)));
  }

  /** Acknowledges ten messages, and then holds the next one until it is killed. */
  static void stall() throws Exception {
    var consumer = workConsumer();
    for (int n = 0; n < 10; n++) finish(consumer.receive());
    System.out.println("holding " + consumer.receive().getBody(String.class));
    Thread.sleep(Long.MAX_VALUE);
  }

  static void work() throws Exception {
    var consumer = workConsumer();
    while (true) finish(consumer.receive());
  }

  static MessageConsumer workConsumer() throws JMSException {
    var consumer = connection.createSession(Session.CLIENT_ACKNOWLEDGE).createConsumer(session.createQueue("jms-work"));
    System.out.println("ready");
    return consumer;
  }

  static void finish(Message message) throws JMSException {
    System.out.println("done " + message.getBody(String.class) + " " + message.getJMSRedelivered());
    message.acknowledge();
  }

  /** Sends a message to one topic, and prints the message that comes back on another topic. */
  static void roundTrip() throws JMSException {
    var back = session.createConsumer(session.createTopic("jms-back"));
    var message = session.createTextMessage("order 7");
    message.setJMSCorrelationID("request-7");
    message.setJMSType("order");
    message.setStringProperty("JMSXGroupID", "customer-3");
    message.setStringProperty("region", "eu");
    message.setIntProperty("items", 2);
    message.setLongProperty("cents", 1L << 60);
    message.setDoubleProperty("weight", 1.5);
    message.setBooleanProperty("gift", true);
    session.createProducer(session.createTopic("jms-out")).send(message, DeliveryMode.PERSISTENT, 7, 0);
    var got = (TextMessage) back.receive(WAIT_MS);
    var properties = new TreeMap<String, String>();
    for (var name : Collections.list(got.getPropertyNames()))
      properties.put((String) name, typed(got.getObjectProperty((String) name)));
    System.out.println(got.getText());
    System.out.println(got.getJMSCorrelationID() + " " + got.getJMSType() + " " + got.getJMSPriority());
    System.out.println("same id " + got.getJMSMessageID().equals(message.getJMSMessageID()));
    properties.forEach((name, value) -> System.out.println(name + "=" + value));
  }

  static String text(MessageConsumer consumer) throws JMSException {
    return ((TextMessage) consumer.receive(WAIT_MS)).getText();
  }

  static String typed(Object value) {
    return value.getClass().getSimpleName() + " " + value;
  }
}
