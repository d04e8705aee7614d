package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import fencepost.junit.CheckFailed;
import fencepost.junit.Cluster;
import fencepost.junit.FencepostTest;
import fencepost.junit.Goal;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Watched clients with the mistakes of three reports in spring-projects/spring-kafka, and without them. */
@FencepostTest(
        brokers = 1,
        profile = "steady",
        topics = "invoices:1:1",
        config = {
            "offsets.topic.num.partitions=1",
            "transaction.state.log.num.partitions=1",
            "group.initial.rebalance.delay.ms=0"
        },
        arguments = {"--controllers", "1"})
class ReportedBugsTest {
    private static final int ORDERS = 6;

    private final String name = "orders-" + UUID.randomUUID();
    private final List<String> billed = new ArrayList<>();
    private Cluster cluster;
    private Consumer<String, String> consumer;
    private Producer<String, String> producer;

    @BeforeEach
    void feed(Cluster cluster) {
        this.cluster = cluster;
        cluster.createTopic(o -> o.topic(name).partitions(2).replicationFactor(1));
        producer = producer(Map.of());
        for (int number = 0; number < ORDERS; number++) {
            producer.send(new ProducerRecord<>(name, number % 2, "order-" + number, "tea"));
        }
        producer.flush();
        var config = config(Map.of("group.id", name, "auto.offset.reset", "earliest", "enable.auto.commit", false, "fetch.max.wait.ms", 10));
        consumer = cluster.watch(new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer()));
        consumer.subscribe(List.of(name));
    }

    @AfterEach
    void close() {
        producer.close();
        consumer.close();
    }

    /** Report 656. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void seeksOnlyTheFailedRecordAfterAnAbort(boolean isFixed) {
        producer.close();
        producer = producer(Map.of("transactional.id", name));
        producer.initTransactions();
        var records = pollToTheEnd();
        producer.beginTransaction();
        records.forEach(this::bill);
        producer.abortTransaction();
        billed.clear();
        rewind(isFixed ? records : records.subList(0, 1));

        records = pollToTheEnd();
        producer.beginTransaction();
        records.forEach(this::bill);
        Map<TopicPartition, OffsetAndMetadata> positions = new HashMap<>();
        consumer.assignment().forEach(partition -> positions.put(partition, new OffsetAndMetadata(consumer.position(partition))));
        producer.sendOffsetsToTransaction(positions, consumer.groupMetadata());
        producer.commitTransaction();
        assertVerdicts(isFixed);
    }

    /** Report 986. */
    @Tag("extended")
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void dropsTheRestOfAPollAfterRecoveringARecord(boolean isFixed) {
        var records = pollToTheEnd();
        bill(records.get(0));
        if (isFixed) {
            rewind(records.subList(1, ORDERS));
        }
        pollToTheEnd().forEach(this::bill);
        consumer.commitSync();
        assertVerdicts(isFixed);
    }

    /** Report 474. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void continuesWithItsPollAfterASeek(boolean isFixed) {
        var records = pollToTheEnd();
        rewind(records);
        if (!isFixed) {
            records.subList(1, ORDERS).forEach(this::bill);
        }
        pollToTheEnd().forEach(this::bill);
        consumer.commitSync();
        assertVerdicts(isFixed);
    }

    private void assertVerdicts(boolean isFixed) {
        assertEquals(isFixed, billed.size() == ORDERS);
        Duration timeout = isFixed ? Duration.ofSeconds(30) : Duration.ofMillis(100);
        Goal goal = Goal.of(name, name).exactlyOnce();
        cluster.await("lag(group:" + name + ") == 0");
        List<Runnable> ways = List.of(
                () -> cluster.verify(goal.output("invoices"), timeout),
                () -> cluster.verify(goal, timeout),
                () -> cluster.check(List.of("worked-at-least-once", "worked-at-most-once"), timeout));
        for (Runnable way : ways) {
            if (isFixed) {
                way.run();
            } else {
                assertThrows(CheckFailed.class, way::run);
            }
        }
    }

    private List<ConsumerRecord<String, String>> pollToTheEnd() {
        List<ConsumerRecord<String, String>> records = new ArrayList<>();
        while (consumer.assignment().stream().mapToLong(consumer::position).sum() < ORDERS) {
            consumer.poll(Duration.ofMillis(100)).forEach(records::add);
        }
        return records;
    }

    private void bill(ConsumerRecord<String, String> order) {
        producer.send(new ProducerRecord<>("invoices", order.key(), order.value()));
        producer.flush();
        cluster.processed(order, name);
        billed.add(order.key());
    }

    private void rewind(List<ConsumerRecord<String, String>> records) {
        for (int index = records.size() - 1; index >= 0; index--) {
            consumer.seek(new TopicPartition(name, records.get(index).partition()), records.get(index).offset());
        }
    }

    private Producer<String, String> producer(Map<String, Object> own) {
        return cluster.watch(new KafkaProducer<>(config(own), new StringSerializer(), new StringSerializer()));
    }

    private Map<String, Object> config(Map<String, Object> own) {
        Map<String, Object> config = new HashMap<>(own);
        config.put("bootstrap.servers", cluster.bootstrapServers());
        return config;
    }
}
