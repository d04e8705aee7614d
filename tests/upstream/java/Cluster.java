package upstream;

import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import kafka.server.SharedServer;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;

/** The nodes of one cluster ID, for the duration of one variant of a test. */
final class Cluster {
    private static final Map<String, Cluster> ALL = new ConcurrentHashMap<>();
    private static final AtomicInteger PORTS_USED = new AtomicInteger();
    private static final AtomicInteger CLUSTERS_STARTED = new AtomicInteger();

    final String id;
    final Path directory;
    /** What the controllers were formatted with. Brokers may start first. */
    final CompletableFuture<BootstrapMetadata> bootstrap = new CompletableFuture<>();
    private final Map<SharedServer, Node> nodes = new ConcurrentHashMap<>();
    private final Map<String, Integer> ports = new ConcurrentHashMap<>();

    private Cluster(String id) {
        this.id = id;
        directory = Path.of(System.getProperty("java.io.tmpdir"), "cluster-" + id);
    }

    static Node nodeOf(SharedServer server) {
        Cluster cluster = ALL.computeIfAbsent(server.clusterId(), Cluster::new);
        return cluster.nodes.computeIfAbsent(server, key -> new Node(cluster, server.brokerConfig()));
    }

    static void closeAll() throws Exception {
        List<Cluster> clusters = List.copyOf(ALL.values());
        ALL.clear();
        for (Cluster cluster : clusters) {
            for (Node node : cluster.nodes.values()) node.stop(false);
            Utils.delete(cluster.directory.toFile());
        }
    }

    /** The JVM has its own network namespace, so every port below the ephemeral range is free. */
    int port(int node, String purpose) {
        return ports.computeIfAbsent(node + "/" + purpose, key -> 20_000 + PORTS_USED.getAndIncrement() % 10_000);
    }

    /** The first of ten consecutive ports, above those of {@link #port}, for the controllers' Kafka listeners. */
    int firstControllerPort() {
        return ports.computeIfAbsent("controllers", key -> 30_000 + 10 * (CLUSTERS_STARTED.getAndIncrement() % 250));
    }

    Node node(int nodeId) {
        return nodes.values().stream().filter(node -> node.id == nodeId).findAny().orElseThrow();
    }

    Stream<Node> running() {
        return nodes.values().stream().filter(Node::isStarted).sorted(Comparator.comparingInt(node -> node.id));
    }

    Node anyBroker() {
        return running().filter(node -> node.isBroker).findFirst().orElseThrow(() -> Result.unavailable("a running broker"));
    }
}
