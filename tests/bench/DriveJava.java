// SPDX-License-Identifier: Apache-2.0
// Java's producer with its default settings. For each line "SERVERS TOPIC MILLISECONDS" of its input it sends keyed
// records as fast as it can, and prints one line of JSON. One process serves all runs, so its compiler stays warm.
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Random;
import java.util.Scanner;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class DriveJava {
    static final int VALUE_BYTES = 1000;

    static void delivered(RecordMetadata record, Exception error) {
        if (error != null) {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }

    static String produce(String servers, String topic, long milliseconds) throws Exception {
        byte[] value = new byte[VALUE_BYTES];
        new Random().nextBytes(value);
        var bytes = new ByteArraySerializer();
        try (var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", servers), bytes, bytes)) {
            producer.send(new ProducerRecord<>(topic, value)).get(); // Connects before the clock starts.
            long begun = System.nanoTime(), sent = 0;
            while (System.nanoTime() - begun < milliseconds * 1_000_000) {
                byte[] key = ByteBuffer.allocate(Long.BYTES).putLong(sent++).array();
                producer.send(new ProducerRecord<>(topic, key, value), DriveJava::delivered);
            }
            producer.flush();
            return "{\"bytes\": " + sent * VALUE_BYTES + ", \"seconds\": " + (System.nanoTime() - begun) / 1e9 + "}";
        }
    }

    public static void main(String[] arguments) throws Exception {
        for (var orders = new Scanner(System.in); orders.hasNext();)
            System.out.println(produce(orders.next(), orders.next(), orders.nextLong()));
    }
}
