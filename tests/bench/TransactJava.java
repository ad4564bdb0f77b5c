// SPDX-License-Identifier: Apache-2.0
// Java's producer with its default settings, in a loop of transactions: TransactJava SERVERS TOPIC PARTITIONS
// For each line "TRANSACTIONS BYTES" of its input it prints one line with the milliseconds of each transaction.
// A transaction has one record of that size for each partition.
import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class TransactJava {
    public static void main(String[] arguments) {
        var bytes = new ByteArraySerializer();
        var settings = Map.<String, Object>of("bootstrap.servers", arguments[0], "transactional.id", "java");
        int partitions = Integer.parseInt(arguments[2]);
        try (var producer = new KafkaProducer<>(settings, bytes, bytes)) {
            producer.initTransactions();
            for (var orders = new Scanner(System.in); orders.hasNext();) {
                int transactions = orders.nextInt();
                byte[] value = new byte[orders.nextInt()];
                var times = new StringBuilder();
                for (int i = 0; i < transactions; i++) {
                    long begun = System.nanoTime();
                    producer.beginTransaction();
                    for (int partition = 0; partition < partitions; partition++)
                        producer.send(new ProducerRecord<>(arguments[1], partition, null, value));
                    producer.commitTransaction();
                    times.append((System.nanoTime() - begun) / 1e6).append(' ');
                }
                System.out.println(times);
            }
        }
    }
}
