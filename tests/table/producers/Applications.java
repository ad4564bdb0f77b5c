// SPDX-License-Identifier: Apache-2.0
// Applications BOOTSTRAP FOLDER: Spring's two JSON serializers write orders, and Kafka Streams aggregates them by customer.
// FOLDER/spring.json gets the orders as Java prints them.
import com.fasterxml.jackson.databind.ObjectMapper;
import java.math.BigDecimal;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import java.util.stream.IntStream;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.LongSerializer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.Serializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.springframework.kafka.support.serializer.JacksonJsonSerde;
import org.springframework.kafka.support.serializer.JacksonJsonSerializer;
import org.springframework.kafka.support.serializer.JsonSerializer;

@SuppressWarnings("removal") // JsonSerializer uses Jackson 2, as all applications before Spring Boot 4 do.
public class Applications {
    public record Order(long id, BigDecimal price, double ratio, LocalDate day, LocalTime pickupTime, LocalDateTime placed,
                        Instant createdAt, OffsetDateTime paidAt, String note) {}

    // The first order is on a full minute, where Jackson 2 leaves out the seconds.
    static Order order(int id) {
        var time = LocalDateTime.of(2024, 1, 5, 10, 0).plusNanos(id * 90_061_001_001_000L);
        return new Order(id, BigDecimal.valueOf(9950 + id * 3001L, 2), id / 4.0, time.toLocalDate(), time.toLocalTime(), time,
            time.toInstant(ZoneOffset.UTC), time.atOffset(ZoneOffset.ofHours(2)), "order " + id);
    }

    // The bytes of each key begin like the id of a schema.
    static void send(String bootstrap, String topic, Serializer<Order> serializer, List<Order> orders) throws Exception {
        long now = System.currentTimeMillis(); // One time for all orders keeps them in one window.
        try (var producer = new KafkaProducer<>(Map.of("bootstrap.servers", bootstrap), new LongSerializer(), serializer)) {
            for (var order : orders) producer.send(new ProducerRecord<>(topic, 0, now, (order.id % 20 << 24) + 0x808001, order)).get();
        }
    }

    static void aggregate(String bootstrap, String folder, int count) throws Exception {
        var builder = new StreamsBuilder();
        var left = new CountDownLatch(count);
        var customers = builder.stream("spring.jackson3", Consumed.with(Serdes.Long(), new JacksonJsonSerde<>(Order.class))).groupByKey();
        customers.count(Materialized.as("counts"));
        customers.windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofHours(1), Duration.ofHours(1))).count(Materialized.as("hours"));
        customers.reduce((earlier, later) -> later, Materialized.as("latest")).toStream().foreach((key, order) -> left.countDown());
        var settings = new Properties();
        // Without a cache, each order is a record of each changelog.
        settings.putAll(Map.of("application.id", "streams", "bootstrap.servers", bootstrap, "state.dir", folder + "/streams",
            "statestore.cache.max.bytes", "0"));
        try (var streams = new KafkaStreams(builder.build(), settings)) {
            streams.start();
            left.await();
        }
    }

    public static void main(String[] arguments) throws Exception {
        var orders = IntStream.range(0, 60).mapToObj(Applications::order).toList();
        send(arguments[0], "spring.jackson2", new JsonSerializer<>(), orders);
        send(arguments[0], "spring.jackson3", new JacksonJsonSerializer<>(), orders);
        aggregate(arguments[0], arguments[1], orders.size());
        var rows = new ArrayList<Map<String, List<String>>>();
        for (var order : orders) {
            var row = new LinkedHashMap<String, List<String>>();
            for (var field : Order.class.getRecordComponents())
                row.put(field.getName(), List.of(field.getType().getSimpleName(), field.getAccessor().invoke(order).toString()));
            rows.add(row);
        }
        new ObjectMapper().writeValue(Path.of(arguments[1], "spring.json").toFile(), rows);
    }
}
