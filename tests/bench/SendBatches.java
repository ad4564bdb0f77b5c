// SPDX-License-Identifier: Apache-2.0
// Sends lines in batches of a given number of records. The arguments are SERVERS, and then TOPIC CODEC RECORDS FILE
// for each topic. The batches have no producer id, so a benchmark can send them again.
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

public class SendBatches {
    static void send(String servers, String topic, String codec, int records, Path file) throws Exception {
        var settings = Map.<String, Object>of("bootstrap.servers", servers, "compression.type", codec,
                "enable.idempotence", false, "linger.ms", 10_000, "batch.size", 1 << 19);
        var text = new StringSerializer();
        try (var producer = new KafkaProducer<>(settings, text, text)) {
            int count = 0;
            for (String line : Files.readAllLines(file)) {
                var stored = producer.send(new ProducerRecord<>(topic, line));
                if (++count % records == 0) {
                    producer.flush();
                    stored.get();
                }
            }
        }
    }

    public static void main(String[] words) throws Exception {
        for (int i = 1; i < words.length; i += 4)
            send(words[0], words[i], words[i + 1], Integer.parseInt(words[i + 2]), Path.of(words[i + 3]));
    }
}
