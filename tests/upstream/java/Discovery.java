package upstream;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.jar.JarFile;
import java.util.stream.Stream;
import kafka.server.QuorumTestHarness;
import org.apache.kafka.common.test.api.ClusterTemplate;
import org.apache.kafka.common.test.api.ClusterTest;
import org.apache.kafka.common.test.api.ClusterTests;
import org.junit.platform.commons.annotation.Testable;
import org.junit.platform.commons.support.AnnotationSupport;
import org.junit.platform.commons.support.HierarchyTraversalMode;

/** Lists the methods in Kafka's test jars that start a cluster. The others are unit tests of Kafka's classes. */
public final class Discovery {
    public static void main(String[] args) throws Exception {
        Set<String> found = new TreeSet<>();
        for (String path : System.getProperty("java.class.path").split(":")) {
            if (!path.endsWith("-test.jar")) continue;
            try (JarFile jar = new JarFile(path)) {
                for (var entry : Collections.list(jar.entries())) {
                    if (!entry.getName().matches("[^$]*Test[^$/]*\\.class")) continue;
                    String name = entry.getName().replace(".class", "").replace('/', '.');
                    String bytecode = new String(jar.getInputStream(entry).readAllBytes(), StandardCharsets.ISO_8859_1);
                    found.addAll(clusterTests(name, bytecode));
                }
            }
        }
        Files.write(Path.of(args[0]), found);
    }

    static Class<?> load(String name) throws ClassNotFoundException {
        return Class.forName(name, false, Discovery.class.getClassLoader());
    }

    static List<Method> tests(Class<?> type) {
        return AnnotationSupport.findAnnotatedMethods(type, Testable.class, HierarchyTraversalMode.TOP_DOWN);
    }

    private static List<String> clusterTests(String name, String bytecode) throws ClassNotFoundException {
        boolean hasHarness = bytecode.contains("KafkaClusterTestKit") || bytecode.contains("EmbeddedKafkaCluster");
        try {
            Class<?> type = load(name);
            if (Modifier.isAbstract(type.getModifiers())) return List.of();
            hasHarness |= QuorumTestHarness.class.isAssignableFrom(type);
            var methods = hasHarness ? tests(type).stream() : tests(type).stream().filter(Discovery::isClusterTest);
            return methods.map(method -> name + "#" + method.getName()).toList();
        } catch (LinkageError missingLibrary) {
            // Unit tests need no libraries here. A class of cluster tests must be accounted for, so it gets one entry.
            return hasHarness || bytecode.contains("test/api/ClusterTe") ? List.of(name + "#unloadable") : List.of();
        }
    }

    private static boolean isClusterTest(Method method) {
        return Stream.of(ClusterTest.class, ClusterTests.class, ClusterTemplate.class).anyMatch(method::isAnnotationPresent);
    }
}
