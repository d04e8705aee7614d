package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import fencepost.junit.Cluster;
import fencepost.junit.FencepostTest;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.junit.jupiter.api.Test;

@FencepostTest(
        brokers = 1,
        profile = "steady",
        kafkaVersion = "3.9",
        config = "num.network.threads=9",
        schemaRegistry = true,
        arguments = {"--controllers", "1"})
class KafkaVersionTest {
    @Test
    void clusterHasTheFeatureLevelsOfItsRelease(Cluster cluster) throws Exception {
        cluster.config(change -> change.broker("b1").set(Map.of("num.replica.fetchers", 2)));
        try (Admin admin = Admin.create(Map.<String, Object>of("bootstrap.servers", cluster.bootstrapServers()))) {
            var levels = admin.describeFeatures().featureMetadata().get().finalizedFeatures();
            assertEquals(21, levels.get("metadata.version").maxVersionLevel());
        }
    }
}
