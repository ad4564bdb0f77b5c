// SPDX-License-Identifier: Apache-2.0
// The consumer of the Java client. ../life/consumers.py describes its arguments and its output.

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

public final class Consume {
    private Consume() {
    }

    public static void main(String[] arguments) {
        String topic = arguments[1];
        String group = arguments[4];
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", arguments[0], "isolation.level", arguments[2],
            "auto.offset.reset", "earliest"));
        if (!group.isEmpty()) {
            settings.put("group.id", group);
        }
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        if (group.isEmpty()) {
            consumer.assign(IntStream.range(0, Integer.parseInt(arguments[3])).mapToObj(index -> new TopicPartition(topic, index)).toList());
        } else {
            consumer.subscribe(List.of(topic));
        }
        while (true) {
            for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofSeconds(1))) {
                System.out.print(record.partition() + "\t" + record.offset() + "\t" + Objects.toString(record.key(), "") + "\t"
                    + Objects.toString(record.value(), "") + "\n");
            }
        }
    }
}
