package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import fencepost.junit.Cluster;
import fencepost.junit.FencepostTest;
import java.nio.charset.StandardCharsets;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Stalls a broker without a fault, as a busy machine does. test_junit_extension.py expects a warning about it. */
@Tag("extended")
@FencepostTest(brokers = 2, topics = "stalled:1:2", arguments = {"--controllers", "1", "--name", "stalled"})
class StalledBrokerTest {
    @Test
    void stalledBrokerLeavesTheIsr(Cluster cluster) throws Exception {
        String nodes = run("fencepost", "ps", "--json", "--name", "stalled");
        Matcher pid = Pattern.compile("(?s)\"name\": ?\"b1\".*?\"pid\": ?(\\d+)").matcher(nodes);
        assertTrue(pid.find(), nodes);
        run("sh", "-c", "kill -STOP " + pid.group(1));
        try {
            cluster.await("isr(stalled-0).size == 1");
        } finally {
            run("sh", "-c", "kill -CONT " + pid.group(1));
        }
    }

    private static String run(String... command) throws Exception {
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertEquals(0, process.waitFor(), output);
        return output;
    }
}
