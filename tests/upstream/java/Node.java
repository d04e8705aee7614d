package upstream;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.DataInputStream;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.Endpoint;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import scala.jdk.javaapi.CollectionConverters;

/** The Fencepost process that stands in for one Kafka server. */
final class Node {
    /** An extra listener, on which the adapter is a super user. */
    static final String ADAPTER_LISTENER = "ADAPTER";
    static final String ADAPTER_PRINCIPAL = "User:adapter";
    private static final int TIMEOUT_MS = 60_000;
    private static Process launcher;

    public record Listener(String name, int port, SecurityProtocol protocol) { }

    final Cluster cluster;
    final KafkaConfig config;
    final int id;
    final boolean isBroker;
    final boolean isController;
    final Map<String, Listener> listeners = new LinkedHashMap<>();
    private final PrincipalBuilders principalBuilders = new PrincipalBuilders();
    private volatile long pid;

    Node(Cluster cluster, KafkaConfig config) {
        this.cluster = cluster;
        this.config = config;
        id = config.nodeId();
        isBroker = config.getList("process.roles").contains("broker");
        isController = config.getList("process.roles").contains("controller");
        if (!isBroker) {
            Endpoint endpoint = controllerEndpoint();
            addListener(endpoint.listener(), controllerPort(), endpoint.securityProtocol());
            return;
        }
        for (var endpoint : CollectionConverters.asJava(config.dataPlaneListeners())) {
            addListener(endpoint.listener(), endpoint.port(), endpoint.securityProtocol());
        }
        addListener(ADAPTER_LISTENER, 0, SecurityProtocol.PLAINTEXT);
    }

    private void addListener(String name, int port, SecurityProtocol protocol) {
        listeners.put(name, new Listener(name, port > 0 ? port : cluster.port(id, name), protocol));
    }

    /** A Fencepost controller has one Kafka listener. If the test has a secured one, it is that. */
    Endpoint controllerEndpoint() {
        List<Endpoint> endpoints = CollectionConverters.asJava(config.controllerListeners());
        return endpoints.stream().filter(each -> each.securityProtocol() != SecurityProtocol.PLAINTEXT).findFirst().orElse(endpoints.get(0));
    }

    int controllerPort() {
        return cluster.firstControllerPort() + List.copyOf(voters().keySet()).indexOf(id);
    }

    /** Calls a function of node_launcher.py. */
    static synchronized JsonNode callLauncher(String function, Map<String, ?> arguments) throws IOException {
        if (launcher == null) {
            launcher = new ProcessBuilder(System.getProperty("upstream.python"), "-m", "tests.upstream.node_launcher")
                .redirectError(ProcessBuilder.Redirect.INHERIT).start();
        }
        Json.send(launcher.getOutputStream(), List.of(function, arguments));
        return Json.receive(launcher.getInputStream());
    }

    static void await(String what, Callable<Boolean> condition) throws Exception {
        for (long deadline = System.currentTimeMillis() + TIMEOUT_MS; !condition.call(); Thread.sleep(25)) {
            if (System.currentTimeMillis() > deadline) throw new IllegalStateException("Timed out waiting for " + what);
        }
    }

    /** Starts the process, unless the other role of a combined node has done so. */
    synchronized void start() throws Exception {
        if (isAlive()) return;
        Files.createDirectories(cluster.directory);
        Map<String, Object> spec = new HashMap<>();
        spec.put("cluster", cluster.id);
        spec.put("id", id);
        spec.put("is_broker", isBroker);
        spec.put("is_controller", isController);
        spec.put("rack", Objects.toString(config.getString("broker.rack"), ""));
        spec.put("directory", Files.createDirectories(directory()).toString());
        spec.put("log_dirs", isBroker ? logDirs() : List.of());
        spec.put("listeners", listeners.values());
        spec.put("voters", voters());
        spec.put("configs", NodeConfigs.of(this, cluster.bootstrap.get(TIMEOUT_MS, TimeUnit.MILLISECONDS)));
        spec.put("rpc_port", cluster.port(id, "rpc"));
        spec.put("probe_port", cluster.port(id, "probe"));
        spec.put("principal_ports", principalBuilders.serve(this));
        pid = callLauncher("start", spec).asLong();
        await("node " + id + " to start", this::acceptsProbes);
    }

    private boolean acceptsProbes() throws IOException {
        if (!isAlive()) throw new IllegalStateException("Node " + id + " exited during startup");
        try {
            status();
            return true;
        } catch (UncheckedIOException notListeningYet) {
            return false;
        }
    }

    private Map<Integer, Integer> voters() {
        Map<Integer, Integer> ports = new TreeMap<>();
        for (String voter : config.quorumConfig().voters()) {
            int number = Integer.parseInt(voter.split("@")[0]);
            ports.put(number, cluster.port(number, "rpc"));
        }
        if (ports.isEmpty()) throw Result.unavailable("a dynamic quorum");
        return ports;
    }

    synchronized void stop(boolean gracefully) throws Exception {
        if (isAlive()) ProcessHandle.of(pid).ifPresent(gracefully ? ProcessHandle::destroy : ProcessHandle::destroyForcibly);
        await("node " + id + " to stop", () -> !isAlive());
        principalBuilders.close();
        Path log = directory().resolve("node.log");
        if (Files.exists(log)) {
            Files.readAllLines(log).forEach(line -> Result.current.nodeLogs.add("[" + id + "] " + line));
            Files.delete(log);
        }
    }

    boolean isStarted() {
        return pid != 0;
    }

    synchronized boolean isAlive() throws IOException {
        if (pid == 0) return false;
        String status = callLauncher("status", Map.of("pid", pid)).asText();
        if (status.equals("crashed")) Result.current.failures.add("Node " + id + " crashed. See the worker's log.");
        if (!status.equals("running")) pid = 0;
        return pid != 0;
    }

    List<String> logDirs() {
        return config.logDirs().stream().map(path -> new File(path).getAbsolutePath()).toList();
    }

    /** A broker with one log directory keeps its logs in its data directory. */
    private Path directory() {
        return !isController && logDirs().size() == 1 ? Path.of(logDirs().get(0)) : cluster.directory.resolve("node-" + id);
    }

    JsonNode status() {
        return probe("status");
    }

    /** The brokers that are unfenced in this node's metadata. */
    List<Integer> aliveBrokers() {
        return Json.integers(status().get("brokers"));
    }

    /** Calls a method of Probe in node_probe.py. */
    JsonNode probe(String method, Object... arguments) {
        try (Socket socket = connect(cluster.port(id, "probe"))) {
            Json.send(socket.getOutputStream(), List.of(method, arguments));
            JsonNode response = Json.receive(socket.getInputStream());
            if (response.has("error")) throw Result.unavailable(method + ": " + response.get("error").asText());
            return response.get("value");
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    /** Sends a Kafka request as a super user. A broker receives it for a controller. */
    @SuppressWarnings("unchecked")
    <T extends AbstractResponse> T send(AbstractRequest.Builder<?> builder) throws IOException {
        if (!isBroker) return cluster.anyBroker().send(builder);
        try (Socket socket = connect(listeners.get(ADAPTER_LISTENER).port())) {
            AbstractRequest request = builder.build();
            var header = new RequestHeader(request.apiKey(), request.version(), "adapter", 0);
            ByteBuffer body = request.serializeWithHeader(header);
            socket.getOutputStream().write(ByteBuffer.allocate(4 + body.remaining()).putInt(body.remaining()).put(body).array());
            var input = new DataInputStream(socket.getInputStream());
            return (T) AbstractResponse.parseResponse(ByteBuffer.wrap(input.readNBytes(input.readInt())), header);
        }
    }

    private static Socket connect(int port) throws IOException {
        Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
        socket.setSoTimeout(TIMEOUT_MS);
        return socket;
    }
}
