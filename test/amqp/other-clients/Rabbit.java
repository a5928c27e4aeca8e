// A program that uses RabbitMQ's client for AMQP 1.0. Its argument is the URL of the server. It prints what it sees,
// and other-clients.campaign.ts checks the output.
import com.rabbitmq.client.amqp.*;
import com.rabbitmq.client.amqp.impl.AmqpEnvironmentBuilder;
import java.util.concurrent.*;

public class Rabbit {
  public static void main(String[] args) throws Exception {
    try (var environment = new AmqpEnvironmentBuilder().build()) {
      var connection = environment.connectionBuilder().uri(args[0]).build();
      var management = connection.management();
      management.exchange().name("shop").type(Management.ExchangeType.TOPIC).declare();
      management.queue().name("shop-orders").type(Management.QueueType.QUORUM).declare();
      management.binding().sourceExchange("shop").destinationQueue("shop-orders").key("order.*").bind();
      System.out.println(publish(connection.publisherBuilder().exchange("shop").key("order.new").build(), "tea"));
      System.out.println(publish(connection.publisherBuilder().exchange("shop").key("other").build(), "lost"));
      System.out.println("waiting " + management.queueInfo("shop-orders").messageCount());
      System.out.println(first(connection.consumerBuilder().queue("shop-orders")));

      management.queue().name("shop-events").type(Management.QueueType.STREAM).declare();
      publish(connection.publisherBuilder().queue("shop-events").build(), "opened");
      for (int reader = 0; reader < 2; reader++) {
        var stream = connection.consumerBuilder().queue("shop-events").stream();
        System.out.println(first(stream.offset(ConsumerBuilder.StreamOffsetSpecification.FIRST).builder()));
      }
      management.queueDelete("shop-orders");
      management.exchangeDelete("shop");
    }
  }

  static Publisher.Status publish(Publisher publisher, String text) throws Exception {
    var status = new CompletableFuture<Publisher.Status>();
    publisher.publish(publisher.message(text.getBytes()).property("n", 1), it -> status.complete(it.status()));
    return status.get(60, TimeUnit.SECONDS);
  }

  static String first(ConsumerBuilder builder) throws Exception {
    var text = new CompletableFuture<String>();
    builder.messageHandler((context, message) -> {
      context.accept();
      text.complete(new String(message.body()) + " " + message.property("n"));
    });
    try (var consumer = builder.build()) {
      return text.get(60, TimeUnit.SECONDS);
    }
  }
}
