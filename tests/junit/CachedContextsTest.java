package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import fencepost.junit.Cluster;
import fencepost.junit.FencepostTest;
import fencepost.junit.Goal;
import java.lang.reflect.Proxy;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.ClassOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestClassOrder;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.annotation.Import;
import org.springframework.kafka.core.ConsumerFactory;
import org.springframework.kafka.core.KafkaTemplate;

/** Classes with different Spring contexts take turns on one cluster, and only the current one's listener runs. */
@TestClassOrder(ClassOrderer.OrderAnnotation.class)
class CachedContextsTest {
    @SpringBootTest
    @FencepostTest(brokers = 1, topics = {"purchases", "invoices"}, profile = "steady", arguments = "-c1")
    abstract static class Bills {
        @Autowired KafkaTemplate<String, String> kafka;
        @Autowired ConsumerFactory<?, ?> consumers;

        @Test
        void billsAlone(Cluster cluster) {
            kafka.send("purchases", "order-1", "tea").join();
            cluster.verify(Goal.of("billing", "purchases").output("invoices").exactlyOnce());
            cluster.check("members(billing) == 1", "outage(group:billing) < 10m");
            try (var consumer = consumers.createConsumer()) {
                assertEquals(this instanceof Watched, Proxy.isProxyClass(consumer.getClass()));
            }
            if (this instanceof Watched) {
                cluster.verify(Goal.of("billing", "purchases").exactlyOnce());
            }
        }
    }

    @Nested
    @Order(1)
    class First extends Bills {}

    @Nested
    @Order(2)
    @Import(BillingTest.ReportProcessing.class)
    @FencepostTest(brokers = 1, topics = {"purchases", "invoices"}, profile = "steady", arguments = "-c1", watch = true)
    class Watched extends Bills {}

    @Nested
    @Order(3)
    @FencepostTest(brokers = 1, topics = {"purchases", "invoices"}, profile = "steady", arguments = "-c1")
    class WithoutSpring {
        @Test
        void hasNoListener(Cluster cluster) {
            cluster.await("members(billing) == 0");
            Map<String, Object> config = Map.of("bootstrap.servers", cluster.bootstrapServers());
            try (var shop = cluster.watch(new KafkaProducer<>(config, new StringSerializer(), new StringSerializer()))) {
                shop.send(new ProducerRecord<>("purchases", "order-1", "milk"));
            }
            cluster.check("no-lost-acks");
        }
    }

    /** Its listener must have finished the previous test's purchase, which has the same ID, before this one begins. */
    @Nested
    @Order(4)
    class FirstAgain extends Bills {}
}
