package upstream;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import kafka.raft.KafkaRaftManager;
import kafka.server.BrokerServer;
import kafka.server.ControllerServer;
import kafka.server.KafkaConfig;
import kafka.server.QuotaFactory;
import kafka.server.SharedServer;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.requests.ApiVersionsRequest;
import org.apache.kafka.common.requests.ApiVersionsResponse;
import org.apache.kafka.common.security.authenticator.CredentialCache;
import org.apache.kafka.common.security.scram.ScramCredential;
import org.apache.kafka.controller.QuorumController;
import org.apache.kafka.image.loader.MetadataLoader;
import org.apache.kafka.metadata.BrokerState;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.security.CredentialProvider;
import scala.Option;

/** Stands in for BrokerServer and ControllerServer, and for their SocketServer, KafkaApis and BrokerLifecycleManager. */
record ServerView(Object server, SharedServer shared, Node node) implements View.Backing {
    static ServerView of(Object server) {
        SharedServer shared = server instanceof BrokerServer broker ? broker.sharedServer() : ((ControllerServer) server).sharedServer();
        return new ServerView(server, shared, Cluster.nodeOf(shared));
    }

    @SuppressWarnings("unchecked")
    void startup() throws Exception {
        // Tests choose their request versions by this flag, and Fencepost has only the released ones.
        var unstableVersions = KafkaConfig.class.getDeclaredField("unstableApiVersionsEnabled");
        unstableVersions.setAccessible(true);
        unstableVersions.set(node.config, false);
        shared.loader_$eq(View.of(MetadataLoader.class, metadataCache()));
        shared.raftManager_$eq(View.of(KafkaRaftManager.class, raftManager()));
        if (server instanceof ControllerServer controller) {
            node.cluster.bootstrap.complete(controller.bootstrapMetadata());
            node.start();
            MetricViews.register(node);
            controller.socketServerFirstBoundPortFuture().complete(0);
        } else {
            node.start();
            initialUnfenceFuture();
            SaslUsers.create(node);
        }
    }

    CompletableFuture<Void> initialUnfenceFuture() throws Exception {
        Node.await("broker " + node.id + " to be unfenced", () -> node.status().get("ready").asBoolean() && node.aliveBrokers().contains(node.id));
        return CompletableFuture.completedFuture(null);
    }

    void shutdown() throws Exception {
        stop(true);
    }

    void shutdown(Duration timeout) throws Exception {
        stop(timeout.toSeconds() > 0);
    }

    private void stop(boolean gracefully) throws Exception {
        if (!Lifecycle.isClosing() && node.isBroker && node.isController) throw Result.unavailable("a shutdown of one role");
        node.stop(gracefully && !Lifecycle.isClosing());
    }

    void awaitShutdown() throws Exception {
        Node.await("node " + node.id + " to stop", this::isShutdown);
    }

    boolean isShutdown() throws IOException {
        return !node.isAlive();
    }

    BrokerState brokerState() throws IOException {
        if (isShutdown()) return BrokerState.NOT_RUNNING;
        return node.status().get("ready").asBoolean() ? BrokerState.RUNNING : BrokerState.STARTING;
    }

    int boundPort(ListenerName name) {
        if (node.isController && node.controllerEndpoint().listener().equals(name.value())) return node.controllerPort();
        if (!node.listeners.containsKey(name.value())) throw Result.unavailable("the listener " + name.value());
        return node.listeners.get(name.value()).port();
    }

    Option<Plugin<StandardAuthorizer>> authorizerPlugin() {
        if (node.config.getString("authorizer.class.name").isEmpty()) return Option.empty();
        return Option.apply(Plugin.wrapInstance(View.of(StandardAuthorizer.class, new AuthorizerView(node)), null, ""));
    }

    boolean isConsumerGroupProtocolEnabled() throws IOException {
        ApiVersionsResponse response = node.send(new ApiVersionsRequest.Builder());
        return response.data().finalizedFeatures().find("group.version") != null;
    }

    int brokerId() { return node.id; }
    String clusterId() { return node.cluster.id; }
    KafkaConfig config() { return node.config; }
    ServerView socketServer() { return this; }
    ServerView dataPlaneRequestProcessor() { return this; }
    ServerView lifecycleManager() { return this; }
    MetadataView metadataCache() { return new MetadataView(node); }
    QuorumController controller() { return View.of(QuorumController.class, raftManager()); }
    ControllerView raftManager() { return new ControllerView(node); }
    ReplicasView replicaManager() { return new ReplicasView(node); }
    ReplicasView logManager() { return replicaManager(); }
    ReplicasView logDirFailureChannel() { return replicaManager(); }
    ConfigView groupCoordinator() { return new ConfigView(node); }
    QuotaFactory.QuotaManagers quotaManagers() { return QuotaViews.of(node); }
    QuotaFactory.QuotaManagers quotas() { return quotaManagers(); }
    Metrics metrics() { return MetricViews.of(node); }

    /** Tests read this class's public field, so it has to be a real one. They only check that a user exists. */
    CredentialProvider credentialProvider() throws ReflectiveOperationException {
        var provider = new CredentialProvider(List.of(), null);
        var field = CredentialProvider.class.getField("credentialCache");
        field.setAccessible(true);
        field.set(provider, View.of(CredentialCache.class, new Credentials(node, "")));
        return provider;
    }

    private record Credentials(Node node, String mechanism) implements View.Backing {
        Credentials cache(String name, Class<?> type) {
            return new Credentials(node, name);
        }

        ScramCredential get(String user) {
            return node.probe("has_credential", user, mechanism).asBoolean() ? View.of(ScramCredential.class, this) : null;
        }
    }
}
