// A JUnit 5 test that calls Fencepost's HTTP API. docs/http.md says how to start the cluster.

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.net.URI;
import java.net.http.*;
import java.util.Map;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.*;

class OrdersTest {
    static void api(String method, String path, String json) throws Exception {
        var request = HttpRequest.newBuilder(URI.create(System.getenv("FENCEPOST_URL") + "/api/v1/" + path))
            .header("Authorization", "Bearer " + System.getenv("FENCEPOST_TOKEN"))
            .method(method, HttpRequest.BodyPublishers.ofString(json.replace('\'', '"')));
        var response = HttpClient.newHttpClient().send(request.build(), HttpResponse.BodyHandlers.ofString());
        assertEquals(200, response.statusCode(), response.body());
    }

    @Test
    void ordersSurviveTheirLeader() throws Exception {
        api("POST", "mark", "");
        Map<String, Object> config = Map.of("bootstrap.servers", System.getenv("BOOTSTRAP_SERVERS"), "acks", "all");
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>("orders", "tea")).get();
            api("POST", "faults", "{'verb': 'kill', 'targets': 'leader(orders-0)'}");
            producer.send(new ProducerRecord<>("orders", "milk")).get();
        }
        api("POST", "checks", "{'checks': ['no-lost-acks', 'no-duplicates']}");
    }

    @AfterEach
    void heal() throws Exception {
        api("DELETE", "faults", "");
        api("POST", "wait", "{'condition': 'isr-full'}");
    }
}
