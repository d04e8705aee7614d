package upstream;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.server.common.MetadataVersion;

/** Translates the configs of a Kafka server into those of a Fencepost node. */
final class NodeConfigs {
    /** The configs that other parts of the adapter apply. */
    private static final Set<String> WIRING = Set.of(
        "advertised.listeners", "broker.id", "broker.rack", "controller.listener.names", "controller.quorum.voters",
        "inter.broker.listener.name", "listener.security.protocol.map", "listeners", "log.dir", "log.dirs", "metadata.log.dir",
        "node.id", "principal.builder.class", "process.roles", "sasl.client.callback.handler.class",
        "security.inter.broker.protocol", "unstable.api.versions.enable", "unstable.feature.versions.enable");
    /** Configs that Kafka reads, although KafkaConfig does not declare them. */
    private static final String UNDECLARED =
        "super.users|allow.everyone.if.no.acl.found|listener.name.\\w+.(ssl.client.auth|sasl.enabled.mechanisms)";
    private static final String PLUGINS = ".*(class|class.name|reporters)|remote.log.storage.system.enable";
    private static final String AUTHORIZER = "authorizer.class.name";

    static Map<String, String> of(Node node, BootstrapMetadata bootstrap) throws Exception {
        Map<String, String> configs = new TreeMap<>();
        node.config.originals().forEach((name, value) -> {
            boolean isKnown = KafkaConfig.configNames().contains(name) || name.matches(UNDECLARED);
            if (isKnown && value != null && !WIRING.contains(name)) configs.put(name, text(value));
        });
        if (node.isBroker) configs.put("log.dirs", String.join(",", node.logDirs()));
        if (node.isController) configs.put("fencepost.controller.port", text(node.cluster.firstControllerPort()));
        if (configs.remove("group.share.persister.class.name", "")) {  // Kafka then needs no state topic, so one broker is enough
            for (String name : List.of("replication.factor", "min.isr", "num.partitions")) {
                configs.putIfAbsent("share.coordinator.state.topic." + name, "1");
            }
        }
        // This subclass only lets a test delay ACL updates. The tests that do so are omitted.
        configs.replace(AUTHORIZER, "kafka.api.SslAdminIntegrationTest$TestableStandardAuthorizer", StandardAuthorizer.class.getName());
        // This authorizer allows everything, except to the principal of another test.
        if (node.config.originals().containsValue("kafka.server.AlterCredentialsTest$TestPrincipalBuilderReturningAuthorized")) {
            configs.remove(AUTHORIZER);
        }
        if (configs.containsKey(AUTHORIZER)) configs.merge("super.users", Node.ADAPTER_PRINCIPAL, (own, added) -> own + ";" + added);
        Keystores.convertToPem(node, configs);
        addFeatures(bootstrap, configs);
        dropRejected(configs);
        return configs;
    }

    private static String text(Object value) {
        if (value instanceof Password password) return password.value();
        if (value instanceof List<?> list) return list.stream().map(String::valueOf).collect(Collectors.joining(","));
        return value.toString();
    }

    /** Tests default to unreleased feature levels, which Fencepost does not have. */
    private static void addFeatures(BootstrapMetadata bootstrap, Map<String, String> configs) {
        int level = Math.min(bootstrap.metadataVersion().featureLevel(), MetadataVersion.LATEST_PRODUCTION.featureLevel());
        configs.put("initial.metadata.version", text(level));
        for (String name : List.of("group.version", "share.version", "transaction.version")) {
            configs.put("initial." + name, text(bootstrap.featureLevel(name)));
        }
        configs.put("eligible.leader.replicas.enable", text(bootstrap.featureLevel("eligible.leader.replicas.version") > 0));
    }

    private static void dropRejected(Map<String, String> configs) throws IOException {
        for (JsonNode rejected : Node.callLauncher("check", Map.of("configs", configs))) {
            String name = rejected.asText();
            String value = configs.remove(name);
            if (name.matches(PLUGINS) && !name.contains("persister") && !value.isEmpty()) throw Result.unavailable("the plugin in " + name);
            Result.current.droppedConfigs.add(name + "=" + value);
        }
    }
}
