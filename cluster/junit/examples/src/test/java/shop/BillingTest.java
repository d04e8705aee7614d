package shop;

import fencepost.junit.Cluster;
import fencepost.junit.FencepostTest;
import fencepost.junit.Goal;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.TestConfiguration;
import org.springframework.context.event.EventListener;
import org.springframework.kafka.core.KafkaTemplate;

@SpringBootTest
@FencepostTest(topics = {"purchases:1:3", "invoices:1:3"}, profile = "steady")
class BillingTest {
    @Autowired KafkaTemplate<String, String> kafka;

    @Test
    void everyPurchaseIsBilledWhenALeaderFails(Cluster cluster) {
        Goal billed = Goal.of("billing", "purchases").output("invoices"); // each purchase has an invoice with its key
        kafka.send("purchases", "order-1", "tea").join();
        cluster.verify(billed);

        cluster.kill("leader(invoices-0)");
        kafka.send("purchases", "order-2", "milk").join();
        cluster.verify(billed);
    }

    @Test
    void everyPurchaseIsFinishedWhenACommitFails(Cluster cluster) {
        cluster.fail("brokers", o -> o.apis("OffsetCommit").error("COORDINATOR_LOAD_IN_PROGRESS").count(1));
        kafka.send("purchases", "order-3", "rice").join();
        cluster.verify(Goal.of("billing", "purchases"));
    }

    /** A goal without output needs to be told when a record is finished. */
    @TestConfiguration
    static class ReportProcessing {
        @Autowired Cluster cluster;

        @EventListener
        void onBilled(Billing.Billed event) {
            cluster.processed(event.order(), "billing");
        }
    }
}
