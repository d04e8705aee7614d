package shop;

import fencepost.junit.Cluster;
import fencepost.junit.FencepostTest;
import java.time.Duration;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Ends while a send waits, which the extension then awaits. */
@Tag("extended")
@FencepostTest(topics = "held:1:3", profile = "kafka", arguments = {"--controllers", "1"})
class WaitingSendTest {
    private static KafkaProducer<String, String> producer;

    @AfterAll
    static void closeProducer() {
        producer.close();
    }

    @Test
    void countPassesWhileASendWaits(Cluster cluster) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", cluster.bootstrapServers(), "client.id", "waiter");
        producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        producer.send(new ProducerRecord<>("held", "first")).get();
        cluster.hold("leader(held-0) -> followers(held-0)");
        producer.send(new ProducerRecord<>("held", "second"));
        cluster.await("leo(held-0) == 2", Duration.ofSeconds(30));
        cluster.check("failed(waiter) == 0");
        cluster.heal();
        Thread.currentThread().interrupt(); // this must not prevent the wait or the healing
    }
}
