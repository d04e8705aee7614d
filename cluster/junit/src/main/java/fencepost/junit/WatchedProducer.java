package fencepost.junit;

import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.zip.CRC32;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.errors.SerializationException;

/** Records a producer's sends and transactions. */
final class WatchedProducer<K, V> extends WatchedClient {
    private final Producer<K, V> producer;
    private final AtomicLong serials = new AtomicLong();

    WatchedProducer(Producer<K, V> producer, Histories histories) {
        super(producer, histories, histories.open("producer", clientId(producer.metrics().keySet()), ""));
        this.producer = producer;
    }

    @Override
    @SuppressWarnings("unchecked")
    Object callAndRecord(Method method, Object[] arguments) throws Throwable {
        switch (method.getName()) {
            case "send" -> {
                return send((ProducerRecord<K, V>) arguments[0], arguments.length > 1 ? (Callback) arguments[1] : null);
            }
            case "beginTransaction" -> {
                call(method, arguments, error -> callFailed("begin_transaction", error));
                emit("TransactionBegan", Map.of());
            }
            case "sendOffsetsToTransaction" -> {
                Object group = arguments[1] instanceof ConsumerGroupMetadata metadata ? metadata.groupId() : arguments[1];
                emit("OffsetsSent", offsetFields(arguments[0], "group", Objects.toString(group, "")));
                call(method, arguments, error -> callFailed("send_offsets_to_transaction", error));
            }
            case "commitTransaction" -> finishTransaction(method, "committed");
            case "abortTransaction" -> finishTransaction(method, "aborted");
            default -> {
                return call(method, arguments);
            }
        }
        return null;
    }

    private Future<RecordMetadata> send(ProducerRecord<K, V> record, Callback callback) {
        long serial = serials.getAndIncrement();
        emit("SendCalled", Map.of(
                "serial", serial,
                "topic", record.topic(),
                "checksum", checksum(record.key(), record.value()),
                "partition", Objects.requireNonNullElse(record.partition(), -1),
                "timestamp", Objects.requireNonNullElse(record.timestamp(), -1L)));
        try {
            Future<RecordMetadata> future = producer.send(record, (stored, error) -> {
                emit("SendEnded", error == null ? acknowledged(serial, stored) : failed(serial, "unknown", error));
                if (callback != null) {
                    callback.onCompletion(stored, error);
                }
            });
            if (serials.get() != serial + 1) { // another thread's send overlapped this one
                emit("SendQueued", Map.of("serial", serial));
            }
            return future;
        } catch (RuntimeException error) {
            // A transaction's errors can be thrown after the record has been queued.
            emit("SendEnded", failed(serial, error instanceof SerializationException ? "failed" : "unknown", error));
            throw error;
        }
    }

    /** Returns what identifies a resend, or -1 unless the key and value are plain data. Serializers are not public. */
    private static long checksum(Object key, Object value) {
        byte[] keyBytes = bytes(key);
        byte[] valueBytes = bytes(value);
        if (keyBytes == null || valueBytes == null) {
            return -1;
        }
        CRC32 crc = new CRC32();
        crc.update(keyBytes);
        crc.update(valueBytes);
        long layout = 2L * (key == null ? 0 : keyBytes.length + 1) + (value == null ? 1 : 0);
        return layout << 32 | crc.getValue();
    }

    /** Returns the bytes of plain data, or null for an object of another class. */
    private static byte[] bytes(Object part) {
        if (part instanceof byte[] bytes) {
            return bytes;
        }
        boolean isPlain = part == null || part instanceof String || part instanceof Number || part instanceof UUID;
        return isPlain ? Objects.toString(part, "").getBytes(StandardCharsets.UTF_8) : null;
    }

    private static Map<String, ?> acknowledged(long serial, RecordMetadata stored) {
        return Map.of("serial", serial, "outcome", "acknowledged", "partition", stored.partition(), "offset", stored.offset());
    }

    private static Map<String, ?> failed(long serial, String outcome, Exception error) {
        return Map.of("serial", serial, "outcome", outcome, "error", error.getClass().getSimpleName());
    }

    private void finishTransaction(Method method, String outcome) throws Throwable {
        call(method, null, error -> emit("TransactionFinished", Map.of("outcome", "unknown", "error", error)));
        emit("TransactionFinished", Map.of("outcome", outcome));
    }
}
