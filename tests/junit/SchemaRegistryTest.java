package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import fencepost.junit.Cluster;
import fencepost.junit.FencepostTest;
import java.io.InputStream;
import java.net.Proxy;
import java.net.URI;
import org.junit.jupiter.api.Test;

/** Has the settings of KafkaVersionTest, so that both use one cluster. */
@FencepostTest(
        brokers = 1,
        profile = "steady",
        kafkaVersion = "3.9",
        config = "num.network.threads=9",
        schemaRegistry = true,
        arguments = {"--controllers", "1"})
class SchemaRegistryTest {
    @Test
    void registryStartsWithTheCluster(Cluster cluster) throws Exception {
        URI subjects = URI.create(cluster.schemaRegistryUrl() + "/subjects");
        try (InputStream response = subjects.toURL().openConnection(Proxy.NO_PROXY).getInputStream()) {
            assertEquals("[]", new String(response.readAllBytes()));
        }
    }
}
