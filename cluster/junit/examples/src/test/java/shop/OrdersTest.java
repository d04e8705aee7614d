package shop;

import fencepost.junit.Cluster;
import fencepost.junit.FencepostTest;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;

@FencepostTest(topics = "orders:1:3", profile = "steady")
class OrdersTest {
    @Test
    void orderSurvivesItsLeader(Cluster cluster) {
        Map<String, Object> config = Map.of("bootstrap.servers", cluster.bootstrapServers(), "acks", "all");
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            producer.partitionsFor("orders"); // connect before the fault
            cluster.hold("leader(orders-0) -> followers(orders-0)"); // block replication
            producer.send(new ProducerRecord<>("orders", "tea"));
            cluster.await("sent == 1"); // the leader has the record
            cluster.kill("leader(orders-0)");
        }
        cluster.check("no-lost-acks", "acked == 1");
    }
}
