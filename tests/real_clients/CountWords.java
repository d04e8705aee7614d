import java.time.Duration;
import java.util.Arrays;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.KStream;

/** Counts the words of a topic into another, exactly once; it ends with its input. */
class CountWords {
    public static void main(String[] words) throws Exception {
        String linesTopic = words[3];
        String countsTopic = words[4];
        Properties config = new Properties();
        config.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, words[0]);
        config.put(StreamsConfig.APPLICATION_ID_CONFIG, words[1]);
        config.put(StreamsConfig.STATE_DIR_CONFIG, words[2]);
        config.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, StreamsConfig.EXACTLY_ONCE_V2);
        config.put(StreamsConfig.DEFAULT_KEY_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
        config.put(StreamsConfig.DEFAULT_VALUE_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
        // What would wait for minutes for a broker or a member that is gone.
        config.put("session.timeout.ms", 6000);
        config.put("heartbeat.interval.ms", 1000);
        config.put("request.timeout.ms", 5000);
        config.put("default.api.timeout.ms", 10000);
        StreamsBuilder builder = new StreamsBuilder();
        KStream<String, String> lines = builder.stream(linesTopic);
        lines.flatMapValues(line -> Arrays.asList(line.split(" "))).groupBy((key, word) -> word).count()
            .toStream().mapValues(count -> Long.toString(count)).to(countsTopic);
        try (KafkaStreams streams = new KafkaStreams(builder.build(), config)) {
            streams.setUncaughtExceptionHandler(error -> StreamThreadExceptionResponse.REPLACE_THREAD);
            streams.start();
            while (System.in.read() >= 0) { }
            streams.close(Duration.ofSeconds(10));
        }
    }
}
