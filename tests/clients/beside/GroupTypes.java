// SPDX-License-Identifier: Apache-2.0
// GroupTypes first|second BOOTSTRAP DIRECTORY: a consumer, a share and a streams group read the ten records of the topic `jobs`.
// `first` makes the topic and leaves some work undone. `second` prints the records that each group gets then, and "ready";
// its members stay until standard input ends.
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListSet;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;

public class GroupTypes {
    static final TopicPartition JOBS = new TopicPartition("jobs", 0);
    static final Duration POLL = Duration.ofMillis(100);
    static final StringDeserializer TEXT = new StringDeserializer();
    static String bootstrap;

    static Map<String, Object> settings(String... pairs) {
        Map<String, Object> all = new HashMap<>(Map.of("bootstrap.servers", bootstrap));
        for (int i = 0; i < pairs.length; i += 2)
            all.put(pairs[i], pairs[i + 1]);
        return all;
    }

    static void produce(int from, int to) throws Exception {
        try (var producer = new KafkaProducer<>(settings(), new StringSerializer(), new StringSerializer())) {
            for (int i = from; i < to; i++)
                producer.send(new ProducerRecord<>("jobs", "" + i)).get();
        }
    }

    static KafkaConsumer<String, String> consumer() {
        var consumer = new KafkaConsumer<>(settings("group.id", "readers", "client.id", "reader", "group.protocol", "consumer",
            "auto.offset.reset", "earliest", "enable.auto.commit", "false"), TEXT, TEXT);
        consumer.subscribe(List.of("jobs"));
        return consumer;
    }

    static KafkaShareConsumer<String, String> worker() {
        var worker = new KafkaShareConsumer<>(settings("group.id", "workers", "client.id", "worker",
            "share.acknowledgement.mode", "explicit"), TEXT, TEXT);
        worker.subscribe(List.of("jobs"));
        return worker;
    }

    static KafkaStreams streams(ConcurrentSkipListSet<String> seen, String directory) {
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream("jobs", Consumed.with(Serdes.String(), Serdes.String())).foreach((key, value) -> seen.add(value));
        KafkaStreams streams = new KafkaStreams(builder.build(), new StreamsConfig(settings("application.id", "flow",
            "client.id", "flow", "group.protocol", "streams", "state.dir", directory, "commit.interval.ms", "600000")));
        streams.start();
        return streams;
    }

    static void await(ConcurrentSkipListSet<String> seen, String value) throws InterruptedException {
        while (!seen.contains(value))
            Thread.sleep(POLL.toMillis());
    }

    // The streams group commits 4 and the consumer group 6. The share group leaves 3 and 7 released, in several updates.
    static void first(String directory) throws Exception {
        try (Admin admin = Admin.create(settings())) {
            admin.createTopics(List.of(new NewTopic("jobs", 1, (short) 1))).all().get();
            admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, "workers"), List.of(
                new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET)))).all().get();
        }
        produce(0, 4);
        var seen = new ConcurrentSkipListSet<String>();
        try (KafkaStreams streams = streams(seen, directory)) {
            await(seen, "3");
        }
        produce(4, 10);
        try (var consumer = consumer()) {
            while (consumer.poll(POLL).isEmpty())
                continue;
            consumer.commitSync(Map.of(JOBS, new OffsetAndMetadata(6)));
        }
        try (var worker = worker()) {
            for (boolean done = false; !done;) {
                for (var record : worker.poll(POLL)) {
                    boolean stays = record.offset() == 3 || record.offset() == 7;
                    worker.acknowledge(record, stays ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
                    worker.commitSync();
                    done |= record.offset() == 9;
                }
            }
        }
    }

    static void second(String directory) throws Exception {
        var flowed = new ConcurrentSkipListSet<String>();
        TreeSet<String> read = new TreeSet<>(), worked = new TreeSet<>();
        try (KafkaStreams streams = streams(flowed, directory); var consumer = consumer(); var worker = worker()) {
            while (!read.contains("9"))
                consumer.poll(POLL).forEach(record -> read.add(record.value()));
            while (!worked.contains("7")) {
                for (var record : worker.poll(POLL)) {
                    worked.add(record.value());
                    if (record.deliveryCount().orElseThrow() < 2)
                        worked.add("uncounted");
                    worker.acknowledge(record, AcknowledgeType.ACCEPT);
                }
                worker.commitSync();
            }
            await(flowed, "9");
            System.out.println("readers " + read + "\nworkers " + worked + "\nflow " + flowed + "\nready");
            System.in.readAllBytes();
        }
    }

    public static void main(String[] arguments) throws Exception {
        bootstrap = arguments[1];
        if (arguments[0].equals("first"))
            first(arguments[2]);
        else
            second(arguments[2]);
    }
}
