package fencepost.junit;

import com.grack.nanojson.JsonArray;
import com.grack.nanojson.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.Producer;
import org.junit.jupiter.api.extension.ExtensionContext;

/** A running cluster. Its methods block, may be called from any thread, and throw {@link FencepostException}. */
public final class Cluster extends FaultMethods {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final Duration RECOVERY_TIMEOUT = Duration.ofSeconds(60);

    private final String bootstrapServers;
    private final String schemaRegistryUrl;
    private final Api api;
    private final Histories histories;
    private final Set<String> printedRemarks = ConcurrentHashMap.newKeySet();
    private volatile boolean needsRecovery;

    /** Stops the consumers that do not belong to a test. Only Spring's contexts set it, because Spring may be absent. */
    volatile java.util.function.Consumer<ExtensionContext> isolation = test -> {};

    Cluster(String bootstrapServers, String schemaRegistryUrl, Api api) {
        this.bootstrapServers = bootstrapServers;
        this.schemaRegistryUrl = schemaRegistryUrl;
        this.api = api;
        this.histories = new Histories(api);
    }

    /** Returns Kafka's {@code bootstrap.servers}. */
    public String bootstrapServers() {
        return bootstrapServers;
    }

    /** Returns the {@code schema.registry.url} of a cluster with {@code schemaRegistry = true}. */
    public String schemaRegistryUrl() {
        if (schemaRegistryUrl == null) {
            throw new FencepostException("This cluster has no schema registry. Use @FencepostTest(schemaRegistry = true).", null);
        }
        return schemaRegistryUrl;
    }

    /** Waits up to 30 seconds until a condition is true, such as {@code leader(orders-0) != $victim}. */
    public void await(String condition) {
        await(condition, TIMEOUT);
    }

    /** Waits until a condition is true. After the timeout, throws an AssertionError with the current values. */
    public void await(String condition, Duration timeout) {
        JsonObject result = post("wait", Map.of("condition", condition, "timeout", Api.text(timeout)));
        if (!result.getBoolean("is_true")) {
            String values = result.getArray("now").stream().map(line -> "\n  " + line).collect(Collectors.joining());
            throw new AssertionError("After " + timeout.toMillis() + " ms it was still not true that " + condition + ":" + values);
        }
    }

    /**
     * Asserts invariants or conditions, such as {@code no-lost-acks}, on what the brokers have observed in this test.
     *
     * @throws CheckFailed if one is violated
     * @throws Inconclusive if there is no evidence, or a fault had no effect
     */
    public void check(String... statements) {
        check(List.of(statements), TIMEOUT);
    }

    /**
     * Like {@link #check(String...)}. An element may also be a map with the keys of an entry of a scenario's
     * {@code expect}. {@code timeout} limits the wait for elections and replication that are in progress.
     */
    public void check(List<?> checks, Duration timeout) {
        requirePass(post("checks", Map.of("checks", checks, "timeout", Api.text(timeout))));
    }

    /**
     * Waits up to 30 seconds until a group has finished this test's input, and asserts what it made of it.
     *
     * @throws CheckFailed if the goal is not met
     * @throws Inconclusive if there is no evidence, or a fault had no effect
     */
    public void verify(Goal goal) {
        verify(goal, TIMEOUT);
    }

    /** Like {@link #verify(Goal)}, with the time that the application may take. */
    public void verify(Goal goal, Duration timeout) {
        requirePass(post("verify", Map.of("goal", goal.keys, "timeout", Api.text(timeout))));
    }

    private void requirePass(JsonObject result) {
        switch (result.getString("verdict")) {
            case "as-expected" -> {
                result.getArray("remarks", new JsonArray()).forEach(remark -> printOnce((JsonObject) remark));
            }
            case "different" -> throw new CheckFailed(result.getString("text"));
            default -> throw new Inconclusive(result.getString("text"));
        }
    }

    /** Every later check repeats a remark about the cluster. */
    private void printOnce(JsonObject remark) {
        boolean isNew = printedRemarks.add(remark.getString("text")) || remark.getString("kind").equals("finding");
        if (remark.getBoolean("limits_the_pass") && isNew) {
            warn(remark.getString("text"));
        }
    }

    /** Returns a producer to use in place of this one. Checks then know each send and the outcome that its caller saw. */
    public <K, V> Producer<K, V> watch(Producer<K, V> producer) {
        return WatchedClient.proxy(producer, Producer.class, () -> new WatchedProducer<>(producer, histories));
    }

    /** Returns a consumer to use in place of this one. Checks then know its polls, seeks and commits. */
    public <K, V> Consumer<K, V> watch(Consumer<K, V> consumer) {
        return WatchedClient.proxy(consumer, Consumer.class, () -> new WatchedConsumer(consumer, histories));
    }

    /** Reports that a consumer group has finished a record, for checks such as {@code worked-at-least-once}. */
    public void processed(ConsumerRecord<?, ?> record, String group) {
        post("processed", Map.of(
                "group", group,
                "topic", record.topic(),
                "partition", record.partition(),
                "offset", record.offset(),
                "timestamp", record.timestamp()));
    }

    /** Like {@link #processed(ConsumerRecord, String)}, for a record of which only the position is known. */
    public void processed(String group, String topic, int partition, long offset) {
        post("processed", Map.of("group", group, "topic", topic, "partition", partition, "offset", offset));
    }

    /** Heals all faults. */
    public void heal() {
        api.send("DELETE", "faults", null);
    }

    /** Makes later checks ignore earlier records and faults. It is called before each test. */
    public void mark() {
        post("mark", null);
    }

    /** Writes the HTML report of the current test. */
    public void report(Path file) throws IOException {
        histories.flush();
        Files.createDirectories(file.toAbsolutePath().getParent());
        Files.writeString(file, api.send("GET", "report", null));
    }

    @Override
    Fault inject(String verb, Object targets, Options<?> options) {
        Map<String, Object> request = new HashMap<>(options.request);
        request.put("verb", verb);
        request.putAll(targets == null ? Map.of("targets", options.own) : Map.of("targets", targets, "options", options.own));
        needsRecovery = true;
        JsonObject fault = post("faults", request);
        if (fault.has("warnings")) {
            for (Object text : fault.getArray("warnings")) {
                printedRemarks.add(text.toString().replaceFirst("\\.$", ""));
                warn(text);
            }
        }
        return new Fault(api, fault);
    }

    boolean isTrue(String condition) {
        return post("wait", Map.of("condition", condition, "timeout", "1ms")).getBoolean("is_true");
    }

    /** Sends a request that must follow all that watched clients have done. */
    private JsonObject post(String path, Map<String, ?> body) {
        histories.flush();
        return api.post(path, body);
    }

    /** Rejects a fault from {@code @BeforeAll}, for example, because every test but the first would pass without it. */
    void beginTest() {
        List<?> active = needsRecovery ? api.getList("faults") : List.of();
        if (!active.isEmpty()) {
            String verb = ((JsonObject) active.get(0)).getString("verb");
            throw new FencepostException(
                    "The fault `" + verb + "` was injected before the test began, but faults are checked and healed for "
                            + "each test.\nInject it in the test or in a @BeforeEach method.",
                    null);
        }
        mark();
    }

    /** Waits for the sends that could change a checked count. Healing would end their wait, so it comes later. */
    void awaitUndecidedCounts() throws InterruptedException {
        Thread.interrupted(); // as in recover()
        long deadline = System.nanoTime() + Duration.ofSeconds(5).toNanos();
        while (true) {
            histories.awaitSent();
            List<String> undecided = api.getList("undecided-counts").stream().map(String::valueOf).toList();
            if (undecided.isEmpty()) {
                return;
            }
            if (System.nanoTime() - deadline >= 0) {
                throw new Inconclusive(String.join("\n", undecided));
            }
            Thread.sleep(200);
        }
    }

    /** Prints the faults of this test that were shorter than stated, and the failovers that no fault caused. */
    void printWarnings() {
        for (String route : List.of("short-faults", "unplanned-failovers")) {
            api.getList(route).forEach(Cluster::warn);
        }
    }

    private static void warn(Object text) {
        System.err.println("[WARNING] Fencepost: " + text);
    }

    /** Heals all faults, and waits until every replica is in sync again. */
    void recover() {
        Thread.interrupted(); // a test may leave its thread interrupted, and every request would then fail
        if (needsRecovery) {
            heal();
            await("all-partitions-led == true", RECOVERY_TIMEOUT);
            await("isr-full == true", RECOVERY_TIMEOUT);
            needsRecovery = false;
        }
    }
}
