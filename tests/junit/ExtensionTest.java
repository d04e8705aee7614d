package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import fencepost.junit.CheckFailed;
import fencepost.junit.Cluster;
import fencepost.junit.Fault;
import fencepost.junit.FencepostException;
import fencepost.junit.FencepostTest;
import fencepost.junit.Goal;
import fencepost.junit.Inconclusive;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs with the examples, and covers what they do not show. */
@FencepostTest(
        topics = "lossy:1:3",
        profile = "steady",
        config = {"offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0"},
        arguments = {"--controllers", "1"})
class ExtensionTest {
    private final Cluster cluster;

    ExtensionTest(Cluster cluster) {
        this.cluster = cluster;
    }

    @BeforeEach
    void earlierFaultsAreHealed() {
        cluster.await("isr-full == true", Duration.ofSeconds(1));
    }

    @Test
    void lostRecordFailsWithItsHistory(@TempDir Path directory) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", cluster.bootstrapServers(), "acks", "1");
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            producer.partitionsFor("lossy");
            cluster.hold("leader(lossy-0) -> followers(lossy-0)");
            producer.send(new ProducerRecord<>("lossy", "thé")).get();
            cluster.kill("leader(lossy-0)");
        }
        String message = assertThrows(CheckFailed.class, () -> cluster.check("no-lost-acks")).getMessage();
        assertTrue(message.contains("History of lossy-0@0 (thé)"), message);
        cluster.report(directory.resolve("new/report.html"));
        assertTrue(Files.readString(directory.resolve("new/report.html")).contains("lossy"));
    }

    @Test
    void checkPrintsAConfigThatTheApplicationSetWithoutEffect() throws Exception {
        try (Admin admin = Admin.create(Map.<String, Object>of("bootstrap.servers", cluster.bootstrapServers()))) {
            NewTopic topic = new NewTopic("jittery", 1, (short) 3).configs(Map.of("segment.jitter.ms", "7"));
            admin.createTopics(List.of(topic)).all().get();
        }
        cluster.await("all-partitions-led == true", Duration.ofSeconds(30));
        cluster.check("all-partitions-led == true"); // test_junit_extension.py reads the output
    }

    @Test
    void outageOverItsLimitFails() throws Exception {
        try (Fault pause = cluster.pause("b1")) {
            Thread.sleep(1500); // the length of the outage
        }
        assertThrows(CheckFailed.class, () -> cluster.check("outage(b1) < 1s"));
        cluster.check("outage(b1) < 10m");
        assertThrows(Inconclusive.class, () -> cluster.check("outage(group:absent) < 10m"));
    }

    @Test
    void outageThatGoesOnLeavesOnlyItsLengthOpen() {
        String limit = "metric(FailedProduceRequestsPerSec, lossy) < 100";
        cluster.check(limit);
        try (Fault pause = cluster.pause("brokers")) {
            assertThrows(Inconclusive.class, () -> cluster.check(List.of("outage(lossy) < 10m"), Duration.ofSeconds(1)));
            cluster.check(List.of(limit), Duration.ofSeconds(1)); // a count describes the present
        }
    }

    @Test
    void checkWithoutRecordsIsInconclusive() {
        assertThrows(Inconclusive.class, () -> cluster.check("no-lost-acks"));
    }

    @Test
    void errorsHaveTheirCause() {
        assertTrue(assertThrows(FencepostException.class, () -> cluster.kill("b9")).getMessage().contains("b9"));
        assertThrows(FencepostException.class, () -> cluster.check());
        var timeout = assertThrows(AssertionError.class, () -> cluster.await("leo(lossy-0) == 99", Duration.ofMillis(1)));
        assertTrue(timeout.getMessage().contains("leo(lossy-0)"));
    }

    @Test
    void everyTypeOfOptionIsAccepted() {
        try (Fault slow = cluster.slow("b1 -> b2", o -> o.latency(Duration.ofMillis(5)).apis("Fetch").as("x"))) {
            assertTrue(slow.hits().isPresent());
        }
        cluster.fail("b1", o -> o.error("NOT_LEADER_OR_FOLLOWER").apis("Produce").count(3));
        cluster.drop("shop -> brokers", o -> o.rate(0.2).clientIds("shop").optional().lasting(Duration.ofSeconds(1)));
        Fault clock = cluster.clock("b3", o -> o.bump(Duration.ofMillis(-5)));
        assertEquals(List.of("b3"), clock.targets());
        assertTrue(clock.hits().isEmpty());
        cluster.partition(List.of("b1, b2", "b3")).heal();
        cluster.createTopic(o -> o.topic("more").replicas(List.of(List.of("b1"))).config(Map.of("retention.ms", 9999)));
        cluster.addPartitions(o -> o.topic("more").total(2));
        cluster.reassign(o -> o.partition("more-0").to("b2", "b3"));
        cluster.await("isr(more-0).size == 2");
    }

    @Test
    void faultFromBeforeATestIsRejected() throws Exception {
        Method beginTest = Cluster.class.getDeclaredMethod("beginTest");
        beginTest.setAccessible(true);
        cluster.createTopic(o -> o.topic("early"));
        beginTest.invoke(cluster);
        cluster.pause("b3");
        Throwable error = assertThrows(InvocationTargetException.class, () -> beginTest.invoke(cluster)).getCause();
        assertTrue(error.getMessage().startsWith("The fault `pause` was injected before"), error.getMessage());
    }

    @Tag("extended")
    @RepeatedTest(2)
    void interruptedTestIsHealed() {
        cluster.kill("b3");
        cluster.await("isr-full == false"); // otherwise b3 may leave the ISR only during the next test
        Thread.currentThread().interrupt();
    }

    @Test
    void watchedClientsKeepTheirCallbacksAndErrors() throws Exception {
        cluster.createTopic(o -> o.topic("watched"));
        Map<String, Object> config = Map.of(
                "bootstrap.servers", cluster.bootstrapServers(), "group.id", "audit", "auto.offset.reset", "earliest", "max.poll.records", 1);
        List<Long> offsets = new CopyOnWriteArrayList<>();
        try (var producer = cluster.watch(new KafkaProducer<>(config, new StringSerializer(), new StringSerializer()))) {
            assertSame(producer, cluster.watch(producer));
            assertThrows(IllegalStateException.class, producer::beginTransaction);
            for (String order : List.of("tea", "milk", "rice")) {
                producer.send(new ProducerRecord<>("watched", order), (stored, error) -> offsets.add(stored.offset())).get();
            }
        }
        assertEquals(List.of(0L, 1L, 2L), offsets);
        try (var consumer = cluster.watch(new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer()))) {
            consumer.subscribe(List.of("watched"));
            var first = consumer.poll(Duration.ofSeconds(30)).iterator().next();
            cluster.check("worked-at-least-once");
            cluster.processed(first, "audit");
            consumer.seek(new TopicPartition("watched", 0), 2);
            cluster.processed(consumer.poll(Duration.ofSeconds(30)).iterator().next(), "audit");
            consumer.commitSync();
        }
        cluster.await("lag(group:audit) == 0");
        Goal audited = Goal.of("audit", "watched");
        String message = assertThrows(CheckFailed.class, () -> cluster.verify(audited, Duration.ofMillis(100))).getMessage();
        assertTrue(message.contains("watched-0@1"), message);
    }

    @Nested
    class Inner {
        @Test
        void sharesTheCluster(Cluster inner) {
            assertSame(cluster, inner);
        }
    }
}
