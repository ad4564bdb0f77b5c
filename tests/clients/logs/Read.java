// SPDX-License-Identifier: Apache-2.0
// The reader with Apache Kafka's own consumer. README.md has its input and output.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Read {
    static void read(String[] row) {
        String name = row[0], from = row[4];
        var partitions = List.of(new TopicPartition(row[2], 0));
        var partition = partitions.get(0);
        long end = Long.parseLong(row[6]);
        var deadline = Instant.now().plusSeconds(Long.parseLong(row[7]));
        Map<String, Object> settings = Map.of("bootstrap.servers", row[1], "group.id", name, "isolation.level", row[3]);
        Thread.currentThread().setName(name); // For the warnings.
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(partitions);
            if (from.equals("start")) {
                consumer.seekToBeginning(partitions);
            } else if (from.equals("time")) {
                var found = consumer.offsetsForTimes(Map.of(partition, Long.parseLong(row[5]))).get(partition);
                if (found == null) consumer.seekToEnd(partitions);
                else consumer.seek(partition, found.offset());
            }
            do {
                for (var record : consumer.poll(Duration.ofMillis(100)))
                    System.out.println(name + " record " + record.offset() + " " + (record.value() == null ? "NULL" : record.value()));
                if (consumer.position(partition) >= end) {
                    System.out.println(name + " end");
                    return;
                }
            } while (Instant.now().isBefore(deadline));
        } catch (RuntimeException error) {
            System.out.println(name + " says " + error + ", " + error.getCause());
        }
    }

    public static void main(String[] arguments) {
        var pool = Executors.newFixedThreadPool(Integer.parseInt(arguments[0]));
        new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> pool.execute(() -> read(line.split(" "))));
        pool.shutdown();
    }
}
