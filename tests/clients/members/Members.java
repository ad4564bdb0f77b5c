// SPDX-License-Identifier: Apache-2.0
// Group members of Apache Kafka's Java client, started and stopped by the lines that scenarios.py describes.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.RangeAssignor;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public final class Members extends Thread implements ConsumerRebalanceListener {
    private static final Duration POLL = Duration.ofMillis(100);
    private static final Duration CLOSE = Duration.ofSeconds(3);
    private static String bootstrap;
    private final String name;
    private final String kind;
    private final String topic;
    private final Map<String, Object> settings = new HashMap<>();
    private volatile boolean stopping;

    private Members(String[] words) {
        name = words[1];
        kind = words[2];
        topic = words[4];
        settings.putAll(Map.of("bootstrap.servers", bootstrap, "group.id", words[3], "fetch.max.wait.ms", 100,
            "key.deserializer", StringDeserializer.class, "value.deserializer", StringDeserializer.class));
        if (words.length > 5) {
            settings.put("group.instance.id", words[5]);
        }
    }

    private void say(String text) {
        System.out.println(name + " " + text);
    }

    private void sayRecord(ConsumerRecord<String, String> record) {
        say("record " + record.topic() + " " + record.partition() + " " + record.offset() + " " + record.value() + " "
            + record.deliveryCount().orElse((short) 0));
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> places) {
        places.forEach(place -> say("assigned " + place.topic() + " " + place.partition()));
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> places) {
        places.forEach(place -> say("revoked " + place.topic() + " " + place.partition()));
    }

    private KafkaConsumer<String, String> subscribe() {
        settings.putAll(Map.of("auto.offset.reset", "earliest", "isolation.level", "read_committed",
            "enable.auto.commit", !kind.equals("copier"), "metadata.max.age.ms", 1000));
        settings.putAll(kind.equals("classic")
            ? Map.of("heartbeat.interval.ms", 200, "partition.assignment.strategy", RangeAssignor.class.getName())
            : Map.of("group.protocol", "consumer"));
        KafkaConsumer<String, String> consumer = new KafkaConsumer<>(settings);
        if (kind.equals("pattern")) {
            consumer.subscribe(new SubscriptionPattern(topic), this);
        } else {
            consumer.subscribe(List.of(topic), this);
        }
        return consumer;
    }

    private void consume() {
        try (KafkaConsumer<String, String> consumer = subscribe()) {
            while (!stopping) {
                consumer.poll(POLL).forEach(this::sayRecord);
            }
        }
    }

    private void copy() {
        try (KafkaProducer<String, String> producer = new KafkaProducer<>(Map.of("bootstrap.servers", bootstrap,
                "transactional.id", name), new StringSerializer(), new StringSerializer());
             KafkaConsumer<String, String> consumer = subscribe()) {
            producer.initTransactions();
            while (!stopping) {
                ConsumerRecords<String, String> records = consumer.poll(POLL);
                if (records.isEmpty()) {
                    continue;
                }
                producer.beginTransaction();
                records.forEach(record ->
                    producer.send(new ProducerRecord<>(topic + ".out", record.partition(), null, record.value())));
                try {
                    producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
                    producer.commitTransaction();
                    records.forEach(this::sayRecord);
                } catch (CommitFailedException error) {
                    producer.abortTransaction();
                    records.partitions().forEach(place -> consumer.seek(place, records.records(place).get(0).offset()));
                }
            }
        }
    }

    private static AcknowledgeType verdict(ConsumerRecord<String, String> record, Set<String> renewed) {
        return switch (record.value().split(":")[0]) {
            case "release" -> record.deliveryCount().get() == 1 ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT;
            case "renew" -> renewed.add(record.value()) ? AcknowledgeType.RENEW : AcknowledgeType.ACCEPT;
            case "poison" -> AcknowledgeType.RELEASE;
            case "reject" -> AcknowledgeType.REJECT;
            default -> AcknowledgeType.ACCEPT;
        };
    }

    private void share() {
        Set<String> renewed = new HashSet<>();
        settings.put("share.acknowledgement.mode", "explicit");
        try (KafkaShareConsumer<String, String> consumer = new KafkaShareConsumer<>(settings)) {
            consumer.subscribe(List.of(topic));
            while (!stopping) {
                Map<String, Integer> finished = new HashMap<>();
                for (ConsumerRecord<String, String> record : consumer.poll(POLL)) {
                    // poll returns a renewed record again, which is no new delivery.
                    if (!renewed.contains(record.value())) {
                        sayRecord(record);
                    }
                    AcknowledgeType verdict = verdict(record, renewed);
                    consumer.acknowledge(record, verdict);
                    if (verdict == AcknowledgeType.ACCEPT || verdict == AcknowledgeType.REJECT) {
                        finished.put(record.value(), record.partition());
                    }
                }
                consumer.commitSync().forEach((place, error) -> finished.forEach((value, partition) -> {
                    if (error.isEmpty() && partition == place.partition()) {
                        say("settled " + value);
                    }
                }));
            }
            // A consumer that has had a session with a dead node waits for the whole timeout, by default 30 s.
            consumer.close(CLOSE);
        }
    }

    @Override
    public void run() {
        try {
            switch (kind) {
                case "share" -> share();
                case "copier" -> copy();
                default -> consume();
            }
        } catch (RuntimeException error) {
            error.printStackTrace();
            say("error " + error.toString().replace('\n', ' '));
        }
        say("stopped");
    }

    public static void main(String[] arguments) throws Exception {
        bootstrap = arguments[0];
        Map<String, Members> members = new HashMap<>();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null;) {
            String[] words = line.split(" ");
            if (words[0].equals("start")) {
                members.computeIfAbsent(words[1], name -> new Members(words)).start();
            } else {
                members.remove(words[1]).stopping = true;
            }
        }
        Runtime.getRuntime().halt(0);
    }
}
