import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;

/** Executes the commands of drivers.py with Kafka's client: one on each input line, and one result line for each. */
public class Driver {
    private final String bootstrap;
    private final Map<String, KafkaProducer<String, String>> producers = new HashMap<>();
    private final List<Future<RecordMetadata>> sent = new ArrayList<>();

    Driver(String bootstrap) {
        this.bootstrap = bootstrap;
    }

    public static void main(String[] arguments) throws Exception {
        var driver = new Driver(arguments[0]);
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            try {
                System.out.println(driver.execute(line.split(" ")));
            } catch (RuntimeException error) {
                System.out.println(error.getClass().getSimpleName());
            }
        }
        Runtime.getRuntime().halt(0);
    }

    private Map<String, Object> properties(String[] words) {
        Map<String, Object> properties = new HashMap<>(Map.of("bootstrap.servers", bootstrap, "client.id", words[1]));
        for (int index = 2; index < words.length; index++) {
            properties.put(words[index].split("=")[0], words[index].split("=")[1]);
        }
        return properties;
    }

    @SuppressWarnings("removal")
    private String execute(String[] words) throws InterruptedException {
        var producer = producers.get(words[1]);
        switch (words[0]) {
            case "producer" ->
                producers.put(words[1], new KafkaProducer<>(properties(words), new StringSerializer(), new StringSerializer()));
            case "send" -> send(producer, words);
            case "flush" -> {
                producer.flush();
                return outcomes();
            }
            case "init" -> producer.initTransactions();
            case "begin" -> producer.beginTransaction();
            case "commit" -> producer.commitTransaction();
            case "abort" -> producer.abortTransaction();
            case "send-offset" -> producer.sendOffsetsToTransaction(
                Map.of(new TopicPartition("orders", 0), new OffsetAndMetadata(Long.parseLong(words[3]))),
                new ConsumerGroupMetadata(words[2]));
            case "close" -> producer.close();
            default -> throw new AssertionError(words[0]);
        }
        return "ok";
    }

    private void send(KafkaProducer<String, String> producer, String[] words) throws InterruptedException {
        boolean isNumber = Character.isDigit(words[2].charAt(0));
        String value = words[3] + ".".repeat(words.length > 4 ? Integer.parseInt(words[4]) : 0);
        String key = isNumber || words[2].equals("-") ? null : words[2];
        var outcome = producer.send(new ProducerRecord<>("orders", isNumber ? Integer.valueOf(words[2]) : null, key, value));
        if (outcome.getClass().getSimpleName().equals("FutureFailure")) { // the record was never queued
            try {
                outcome.get();
            } catch (ExecutionException error) {
                throw (RuntimeException) error.getCause();
            }
        }
        sent.add(outcome);
    }

    private String outcomes() throws InterruptedException {
        List<String> outcomes = new ArrayList<>();
        for (var outcome : sent) {
            try {
                outcomes.add(outcome.get().partition() + "@" + outcome.get().offset());
            } catch (ExecutionException error) {
                outcomes.add(error.getCause().getClass().getSimpleName());
            }
        }
        sent.clear();
        return String.join(" ", outcomes);
    }
}
