import com.rabbitmq.client.Address;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import com.rabbitmq.client.ShutdownSignalException;
import java.io.IOException;
import java.util.concurrent.TimeoutException;

/** Failover HOST:PORT...: publishes numbers on one channel that recovers by itself, and prints the confirmed ones. */
public class Failover {
    public static void main(String[] nodes) throws Exception {
        ConnectionFactory factory = new ConnectionFactory();
        factory.setNetworkRecoveryInterval(200);
        Channel channel = factory.newConnection(Address.parseAddresses(String.join(",", nodes))).createChannel();
        channel.confirmSelect();
        for (int number = 0, attempts = 0; attempts < 1_000_000; attempts++) {
            try {
                channel.basicPublish("", "numbers", MessageProperties.PERSISTENT_BASIC, (number + ":").getBytes());
                if (channel.waitForConfirms(10_000)) {
                    System.out.println(number++);
                }
            } catch (IOException | ShutdownSignalException | TimeoutException | IllegalStateException lost) {
                Thread.sleep(50);
            }
            Thread.sleep(2);
        }
    }
}
