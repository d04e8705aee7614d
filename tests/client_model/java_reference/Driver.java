import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.security.plain.PlainLoginModule;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Executes the commands of drivers.py with Kafka's client: one on each input line, and one result line for each. */
public class Driver {
    private static final Duration POLL = Duration.ofMillis(100);
    private static final TopicPartition FIRST = new TopicPartition("orders", 0);
    private final String bootstrap;
    private final Map<String, Consumer<String, String>> consumers = new HashMap<>();
    private final Map<String, ShareConsumer<String, String>> shares = new HashMap<>();
    private final Map<String, List<String>> changes = new HashMap<>();
    private List<ConsumerRecord<String, String>> held = new ArrayList<>();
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
        if (properties.containsKey("sasl.mechanism")) {
            properties.put("security.protocol", "SASL_PLAINTEXT");
            properties.put("sasl.jaas.config", PlainLoginModule.class.getName() + " required username=app password=app;");
        }
        return properties;
    }

    @SuppressWarnings("removal")
    private String execute(String[] words) throws InterruptedException {
        String name = words[1];
        var producer = producers.get(name);
        var consumer = consumers.get(name);
        var share = shares.get(name);
        var text = new StringDeserializer();
        switch (words[0]) {
            case "producer" ->
                producers.put(name, new KafkaProducer<>(properties(words), new StringSerializer(), new StringSerializer()));
            case "send" -> send(producer, words);
            case "flush" -> {
                producer.flush();
                return outcomes();
            }
            case "init" -> producer.initTransactions();
            case "begin" -> producer.beginTransaction();
            case "abort" -> producer.abortTransaction();
            case "send-offset" -> producer.sendOffsetsToTransaction(
                Map.of(FIRST, new OffsetAndMetadata(Long.parseLong(words[3]))),
                new ConsumerGroupMetadata(words[2]));
            case "consumer" -> consumers.put(name, new KafkaConsumer<>(properties(words), text, text));
            case "share" -> {
                shares.put(name, new KafkaShareConsumer<>(properties(words), text, text));
                shares.get(name).subscribe(List.of("orders"));
            }
            case "assign" -> consumer.assign(List.of(FIRST));
            case "subscribe" -> {
                String onRevoke = words.length > 2 ? words[2] : "note";
                if (onRevoke.equals("no-listener")) consumer.subscribe(List.of("orders"));
                else consumer.subscribe(List.of("orders"), listener(name, onRevoke.equals("commit")));
            }
            case "poll" -> consumer.poll(POLL);
            case "owned" -> {
                for (int polls = 0; polls < 30; polls++) consumer.poll(POLL);
                return Integer.toString(consumer.assignment().size());
            }
            case "disconnected" -> {
                return consumer.metrics().entrySet().stream()
                    .filter(metric -> metric.getKey().name().equals("connection-close-total"))
                    .anyMatch(metric -> (double) metric.getValue().metricValue() > 0) ? "yes" : "no";
            }
            case "seek" -> consumer.seek(FIRST, Long.parseLong(words[2]));
            case "position" -> {
                return Long.toString(consumer.position(FIRST));
            }
            case "committed" -> {
                var offset = consumer.committed(Set.of(FIRST)).get(FIRST);
                return offset == null ? "none" : Long.toString(offset.offset());
            }
            case "read" -> {
                return read(() -> share == null ? consumer.poll(POLL) : share.poll(POLL), Integer.parseInt(words[2]));
            }
            case "settle" -> {
                return settle(Arrays.asList(words).subList(2, words.length), Integer.parseInt(name));
            }
            case "acknowledge" -> {
                for (int index = 2; index < words.length; index++) {
                    share.acknowledge(held.get(index - 2), AcknowledgeType.valueOf(words[index].toUpperCase()));
                }
            }
            case "commit" -> {
                if (producer != null) producer.commitTransaction();
                else if (consumer != null) consumer.commitSync();
                else share.commitSync().values().forEach(error -> error.ifPresent(one -> { throw one; }));
            }
            case "close" -> {
                if (producer != null) producer.close();
                else if (consumer != null) consumer.close();
                else share.close();
            }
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

    private String read(Supplier<ConsumerRecords<String, String>> poll, int count) {
        List<ConsumerRecord<String, String>> records = new ArrayList<>();
        for (int polls = 0; polls < 300 && records.size() < count; polls++) {
            poll.get().forEach(records::add);
        }
        held = records;
        return String.join(" ", held.stream().map(one -> one.offset() + one.deliveryCount().map(n -> "#" + n).orElse("")).toList());
    }

    private String settle(List<String> names, int size) {
        for (int polls = 0; polls < 300; polls++) {
            names.forEach(name -> consumers.get(name).poll(POLL));
            if (names.stream().allMatch(name -> isSettled(name, size))) break;
        }
        String result = String.join("; ", names.stream().map(name -> name + ": " + String.join(" ", changes.get(name))).toList());
        names.forEach(name -> changes.get(name).clear());
        return result;
    }

    /** A KIP-848 consumer drops lost partitions in the background, some time after the callback. */
    private boolean isSettled(String name, int size) {
        var noted = changes.get(name);
        return consumers.get(name).assignment().size() == size && !noted.isEmpty() && !noted.get(noted.size() - 1).startsWith("lost");
    }

    private ConsumerRebalanceListener listener(String name, boolean commits) {
        changes.put(name, new ArrayList<>());
        return new ConsumerRebalanceListener() {
            public void onPartitionsAssigned(Collection<TopicPartition> partitions) { note("assigned", partitions); }
            public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
                if (commits) consumers.get(name).commitSync();
                note("revoked", partitions);
            }
            public void onPartitionsLost(Collection<TopicPartition> partitions) { note("lost", partitions); }

            private void note(String change, Collection<TopicPartition> partitions) {
                if (!partitions.isEmpty()) {
                    changes.get(name).add(change + partitions.stream().map(TopicPartition::partition).sorted().toList());
                }
            }
        };
    }
}
