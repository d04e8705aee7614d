package upstream;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.BrokerRegistrationRequestData;
import org.apache.kafka.controller.ResultOrError;
import org.apache.kafka.raft.LeaderAndEpoch;

/** Stands in for Controller, and for the Raft manager with its client and log. */
record ControllerView(Node node) implements View.Backing {
    ControllerView replicatedLog() { return this; }
    ControllerView client() { return this; }
    int nodeId() { return node.id; }
    void shutdown() throws Exception { node.stop(true); }

    /** Stops the Raft client, which cannot stop without its node. */
    CompletableFuture<Void> shutdown(int timeoutMs) throws Exception {
        shutdown();
        return CompletableFuture.completedFuture(null);
    }

    org.apache.kafka.raft.LogOffsetMetadata endOffset() {
        return new org.apache.kafka.raft.LogOffsetMetadata(node.status().get("offset").asLong() + 1);
    }

    LeaderAndEpoch leaderAndEpoch() {
        JsonNode status = node.status();
        int leader = status.get("controller").asInt();
        return new LeaderAndEpoch(leader < 0 ? OptionalInt.empty() : OptionalInt.of(leader), status.get("epoch").asInt());
    }

    boolean isActive() {
        return node.isStarted() && leaderAndEpoch().isLeader(node.id);
    }

    CompletableFuture<Void> waitForReadyBrokers(int count) throws Exception {
        Node.await(count + " brokers", () -> node.aliveBrokers().size() >= count);
        return CompletableFuture.completedFuture(null);
    }

    CompletableFuture<Map<String, Uuid>> findAllTopicIds(Object context) {
        return CompletableFuture.completedFuture(new MetadataView(node).topicNamesToIds());
    }

    CompletableFuture<Map<String, ResultOrError<Uuid>>> findTopicIds(Object context, Collection<String> names) {
        return findAllTopicIds(context).thenApply(ids -> names.stream().filter(ids::containsKey)
            .collect(Collectors.toMap(name -> name, name -> ResultOrError.of(ids.get(name)))));
    }

    /** Tests register a broker in order to assign it replicas before it starts. They do not read the response. */
    CompletableFuture<Void> registerBroker(Object context, BrokerRegistrationRequestData request) {
        var endpoint = Map.of("host", "127.0.0.1", "port", node.cluster.port(request.brokerId(), "rpc"));
        call("RegisterBroker", Map.of("cluster_id", request.clusterId(), "broker_id", request.brokerId(),
            "incarnation_id", request.incarnationId().toString(), "kafka", endpoint, "rpc", endpoint, "previous_broker_epoch", -1));
        return CompletableFuture.completedFuture(null);
    }

    CompletableFuture<Void> incrementalAlterConfigs(
            Object context, Map<ConfigResource, Map<String, Map.Entry<AlterConfigOp.OpType, String>>> changes, boolean validateOnly) {
        changes.forEach((resource, configs) -> configs.forEach((name, change) -> {
            var config = Map.of("name", name, "operation", change.getKey().id(), "value", change.getValue());
            var entry = Map.of("resource_type", resource.type().id(), "resource_name", resource.name(), "configs", List.of(config));
            call("IncrementalAlterConfigs", Map.of("resources", List.of(entry), "validate_only", validateOnly));
        }));
        return CompletableFuture.completedFuture(null);
    }

    private void call(String method, Map<String, ?> request) {
        JsonNode response = node.cluster.anyBroker().probe("call_controller", method, request);
        if (response.findValue("errorCode") != null) throw new IllegalStateException(method + " failed: " + response);
    }
}
