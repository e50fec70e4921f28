import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ConnectionFactory;
import java.nio.ByteBuffer;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.LockSupport;

/** Load by RabbitMQ's Java client; measure.py has the arguments and the output. */
public final class Load {
  private static long confirmed;

  public static void main(String[] args) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setHost(args[1]);
    factory.setPort(Integer.parseInt(args[2]));
    Channel channel = factory.newConnection().createChannel();
    int window = Integer.parseInt(args[5]);
    long pace = Long.parseLong(args[6]);
    if (args[0].equals("consume")) {
      consume(channel, args[3], window, pace);
    } else {
      publish(channel, args[3], ByteBuffer.allocate(Integer.parseInt(args[4])), window, pace);
    }
  }

  private static void consume(Channel channel, String queue, int window, long stride) throws Exception {
    channel.basicQos(window);
    channel.basicConsume(queue, window == 0, (consumer, delivery) -> {
      long tag = delivery.getEnvelope().getDeliveryTag();
      if (tag % stride == 0) {
        System.out.println(System.nanoTime() - ByteBuffer.wrap(delivery.getBody()).getLong());
      }
      if (window > 0) channel.basicAck(tag, false);
    }, consumer -> System.exit(1));
  }

  private static void publish(Channel channel, String queue, ByteBuffer body, int window, long gap) throws Exception {
    Semaphore room = new Semaphore(window);
    if (window > 0) {
      channel.confirmSelect();
      channel.addConfirmListener((tag, multiple) -> {
        room.release((int) Math.max(tag - confirmed, 0));
        confirmed = Math.max(tag, confirmed);
      }, (tag, multiple) -> System.exit(1));
    }
    AMQP.BasicProperties properties = new AMQP.BasicProperties.Builder().deliveryMode(window > 0 ? 2 : 1).build();
    for (long due = System.nanoTime(); ; due += gap) {
      if (gap > 0) LockSupport.parkNanos(due - System.nanoTime());
      if (window > 0) room.acquire();
      channel.basicPublish("", queue, properties, body.putLong(0, System.nanoTime()).array());
    }
  }
}
