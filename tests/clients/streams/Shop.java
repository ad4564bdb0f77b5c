// SPDX-License-Identifier: Apache-2.0
// A Kafka Streams application in exactly_once_v2: word count, windowed sums and a join. Runs until it is killed.
// Shop ADDRESS PREFIX DIRECTORY [KEY=VALUE...] keeps the file DIRECTORY/tasks up to date.

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.ThreadMetadata;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.TimeWindows;

public final class Shop {
    private Shop() {
    }

    /** A line for each task, and for each endpoint of the application that this instance knows. */
    private static String describe(KafkaStreams streams) {
        StringBuilder text = new StringBuilder();
        for (ThreadMetadata thread : streams.metadataForLocalThreads()) {
            thread.activeTasks().forEach(task -> text.append("active " + task.taskId() + "\n"));
            thread.standbyTasks().forEach(task -> text.append("standby " + task.taskId() + "\n"));
        }
        streams.metadataForAllStreamsClients().forEach(one -> text.append("endpoint " + one.port() + "\n"));
        return text.toString();
    }

    public static void main(String[] arguments) throws IOException, InterruptedException {
        String prefix = arguments[1] + ".";
        StreamsBuilder builder = new StreamsBuilder();

        // By another key: through a repartition topic.
        builder.<String, String>stream(prefix + "lines")
            .flatMapValues(line -> Arrays.asList(line.split(" ")))
            .groupBy((key, word) -> word, Grouped.as("words"))
            .count()
            .toStream().mapValues(String::valueOf).to(prefix + "counts");

        KStream<String, String> orders = builder.stream(prefix + "orders");
        orders.groupByKey()
            .windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofMinutes(1)))
            .aggregate(() -> "0", (user, order, sum) -> String.valueOf(Long.parseLong(sum) + Long.parseLong(order)))
            .toStream().map((user, sum) -> KeyValue.pair(user.key() + "@" + user.window().start(), sum))
            .to(prefix + "sums");
        orders.join(builder.<String, String>table(prefix + "users"), (order, user) -> user + " " + order)
            .to(prefix + "joined");

        Properties settings = new Properties();
        settings.putAll(Map.of("bootstrap.servers", arguments[0], "application.id", prefix + "shop",
            "processing.guarantee", "exactly_once_v2", "state.dir", arguments[2],
            "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class,
            "statestore.cache.max.bytes", 0, // Every update is a record: the checks count them.
            "consumer.session.timeout.ms", 6000));
        for (String setting : Arrays.copyOfRange(arguments, 3, arguments.length)) {
            settings.put(setting.split("=")[0], setting.split("=")[1]);
        }
        KafkaStreams streams = new KafkaStreams(builder.build(), settings);
        streams.start();
        for (; streams.state().isRunningOrRebalancing(); Thread.sleep(100)) {
            Path next = Files.writeString(Path.of(arguments[2], "tasks.next"), describe(streams));
            Files.move(next, Path.of(arguments[2], "tasks"), StandardCopyOption.ATOMIC_MOVE);
        }
    }
}
