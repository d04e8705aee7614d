import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** A producer or consumer of "orders". Its arguments are configs. It prints one line for each command on stdin. */
public class Client {
    private static final Properties configs = new Properties();
    private static final ArrayDeque<Future<?>> sends = new ArrayDeque<>();
    private static KafkaProducer<String, String> producer;
    private static KafkaConsumer<String, String> consumer;

    public static void main(String[] arguments) throws Exception {
        for (String argument : arguments) {
            String[] parts = argument.split("=", 2);
            configs.put(parts[0], parts[1]);
        }
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            System.out.println("= " + execute(line.split(" ")));
        }
    }

    private static Object execute(String[] words) throws Exception {
        switch (words[0]) {
            case "connect" -> {
                producer = new KafkaProducer<>(configs, new StringSerializer(), new StringSerializer());
                producer.partitionsFor("orders");
            }
            case "send" -> sends.add(producer.send(new ProducerRecord<>("orders", Integer.valueOf(words[1]), "", "")));
            case "outcome" -> {
                try {
                    sends.remove().get();
                } catch (ExecutionException error) {
                    return error.getCause().getClass().getSimpleName();
                }
            }
            case "subscribe" -> {
                consumer = new KafkaConsumer<>(configs, new StringDeserializer(), new StringDeserializer());
                consumer.subscribe(List.of("orders"));
            }
            case "poll" -> {
                return consumer.poll(Duration.ofSeconds(Long.parseLong(words[1]))).count();
            }
            case "commit" -> consumer.commitSync();
            case "close" -> consumer.close();
            default -> throw new IllegalArgumentException(words[0]);
        }
        return "ok";
    }
}
