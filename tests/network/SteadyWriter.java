// SPDX-License-Identifier: Apache-2.0
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** A producer with default settings, which are idempotence and acks=all. netsweep/load.py has its arguments and its output. */
public class SteadyWriter {
    public static void main(String[] words) throws Exception {
        String name = words[1], topic = words[2];
        int partitions = Integer.parseInt(words[3]);
        long pauseMs = Math.round(1000 * Double.parseDouble(words[4]));
        int[] sizes = Arrays.stream(words, 5, words.length).mapToInt(Integer::parseInt).toArray();
        CountDownLatch ended = new CountDownLatch(1);
        new Thread(() -> {
            new java.util.Scanner(System.in).hasNext();
            ended.countDown();
        }).start();
        try (var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", words[0]),
                new StringSerializer(), new StringSerializer())) {
            for (int number = 0; !ended.await(pauseMs, TimeUnit.MILLISECONDS); number++) {
                for (int partition = 0; partition < partitions; partition++) {
                    String label = name + "/" + partition + "/" + number;
                    String value = label + " " + "x".repeat(sizes[number % sizes.length]);
                    producer.send(new ProducerRecord<>(topic, partition, null, value), (place, error) ->
                        System.out.println(error == null ? "done " + label : "failed " + label + " " + error));
                }
            }
        }
    }
}
