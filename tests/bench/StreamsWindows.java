// SPDX-License-Identifier: Apache-2.0
import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.Suppressed;
import org.apache.kafka.streams.kstream.TimeWindows;

/** Writes final counts by key and minute exactly once, for pipe_windows.py: StreamsWindows BROKERS IN OUT DIRECTORY. */
public class StreamsWindows {
    private static final JsonFactory JSON = new JsonFactory();

    private static long timeOf(byte[] order) {
        try (JsonParser parser = JSON.createParser(order)) {
            while (parser.nextToken() != null)
                if ("time".equals(parser.currentName()))
                    return parser.nextLongValue(-1);
            throw new IOException("an order has no time");
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    public static void main(String[] arguments) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", arguments[0]);
        settings.put("application.id", arguments[2]);
        settings.put("state.dir", arguments[3]);
        settings.put("processing.guarantee", "exactly_once_v2");
        settings.put("num.stream.threads", Runtime.getRuntime().availableProcessors());
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream(arguments[1], Consumed.with(Serdes.String(), Serdes.ByteArray())
                .withTimestampExtractor((record, highest) -> timeOf((byte[]) record.value())))
            .groupByKey()
            .windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofMinutes(1), Duration.ofSeconds(30)))
            .count(Materialized.as(Materialized.StoreType.IN_MEMORY))
            .suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()))
            .toStream()
            .map((shop, count) -> KeyValue.pair(shop.key(), "{\"key\":\"" + shop.key() + "\",\"start\":\""
                + shop.window().startTime() + "\",\"end\":\"" + shop.window().endTime() + "\",\"count\":" + count + "}"))
            .to(arguments[2], Produced.with(Serdes.String(), Serdes.String()));
        new KafkaStreams(builder.build(), settings).start();
    }
}
