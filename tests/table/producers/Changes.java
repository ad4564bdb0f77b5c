// SPDX-License-Identifier: Apache-2.0
// Changes BOOTSTRAP REGISTRY SCRIPTS FOLDER POSTGRES_PORT MYSQL_PORT NAME=CONVERTER...
// Runs SCRIPTS/DATABASE.sql while Debezium captures it, and sends each change to DATABASE.TABLE.NAME through each converter.
// Then it writes the database's own rows of `orders` to FOLDER/DATABASE.json.
import com.fasterxml.jackson.databind.ObjectMapper;
import io.debezium.embedded.Connect;
import io.debezium.engine.DebeziumEngine;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.DriverManager;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.connect.data.Struct;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.storage.Converter;

public class Changes {
    record Format(String name, Converter keys, Converter values) {}

    static final List<Format> formats = new ArrayList<>();
    static KafkaProducer<byte[], byte[]> producer;
    static Path scripts, folder;

    static Converter converter(String className, String registry, boolean isKey) throws Exception {
        var converter = (Converter) Class.forName(className).getConstructor().newInstance();
        converter.configure(Map.of("schema.registry.url", registry), isKey);
        return converter;
    }

    static Properties settings(String database, String connector, String port) {
        var settings = new Properties();
        settings.putAll(Map.of("name", database, "topic.prefix", database, "connector.class", "io.debezium.connector." + connector,
            "database.hostname", "127.0.0.1", "database.port", port, "database.user", "root", "database.password", "",
            "offset.storage.file.filename", folder.resolve(database + ".offsets").toString()));
        settings.putAll(database.equals("postgres") ? Map.of("database.dbname", "postgres", "plugin.name", "pgoutput")
            : Map.of("database.server.id", "2", "include.schema.changes", "false",
                     "schema.history.internal", "io.debezium.relational.history.MemorySchemaHistory"));
        return settings;
    }

    // Returns at the end of the snapshot, or of the script.
    static void forward(String database, BlockingQueue<SourceRecord> changes) throws Exception {
        for (var change = changes.take(); !change.topic().endsWith(".done"); change = changes.take()) {
            for (var format : formats) {
                String topic = database + change.topic().substring(change.topic().lastIndexOf('.')) + "." + format.name;
                producer.send(new ProducerRecord<>(topic, format.keys.fromConnectData(topic, change.keySchema(), change.key()),
                    format.values.fromConnectData(topic, change.valueSchema(), change.value()))).get();
            }
            if (change.value() instanceof Struct value && "last".equals(value.getStruct("source").get("snapshot"))) return;
        }
    }

    static void saveOriginals(String database, Statement sql) throws Exception {
        var rows = new ArrayList<Map<String, List<String>>>();
        var found = sql.executeQuery("select * from orders");
        var columns = found.getMetaData();
        while (found.next()) {
            var row = new LinkedHashMap<String, List<String>>();
            for (int i = 1; i <= columns.getColumnCount(); i++)
                row.put(columns.getColumnName(i), List.of(columns.getColumnTypeName(i), found.getString(i)));
            rows.add(row);
        }
        new ObjectMapper().writeValue(folder.resolve(database + ".json").toFile(), rows);
    }

    static void capture(String database, String connector, String port, String url) throws Exception {
        String[] halves = Files.readString(scripts.resolve(database + ".sql")).split("-- The snapshot is taken here.\n");
        var changes = new LinkedBlockingQueue<SourceRecord>();
        var engine = DebeziumEngine.create(Connect.class).using(settings(database, connector, port))
            .using((succeeded, message, problem) -> { if (!succeeded) die(new Exception(message, problem)); })
            .notifying(event -> changes.add(event.value())).build();
        try (var link = DriverManager.getConnection(url.formatted(port), "root", ""); var sql = link.createStatement()) {
            for (String statement : halves[0].split(";\n")) sql.execute(statement);
            new Thread(engine).start();
            forward(database, changes);
            for (String statement : halves[1].split(";\n")) sql.execute(statement);
            forward(database, changes);
            saveOriginals(database, sql);
        }
    }

    static void die(Throwable problem) {
        problem.printStackTrace();
        Runtime.getRuntime().halt(1);
    }

    public static void main(String[] arguments) throws Exception {
        Thread.currentThread().setUncaughtExceptionHandler((thread, problem) -> die(problem));
        producer = new KafkaProducer<>(Map.of("bootstrap.servers", arguments[0]), new ByteArraySerializer(), new ByteArraySerializer());
        scripts = Path.of(arguments[2]);
        folder = Path.of(arguments[3]);
        for (int i = 6; i < arguments.length; i++) {
            String[] pair = arguments[i].split("=");
            formats.add(new Format(pair[0], converter(pair[1], arguments[1], true), converter(pair[1], arguments[1], false)));
        }
        capture("postgres", "postgresql.PostgresConnector", arguments[4], "jdbc:postgresql://127.0.0.1:%s/postgres");
        capture("mysql", "mysql.MySqlConnector", arguments[5], "jdbc:mysql://127.0.0.1:%s/");
        System.exit(0);
    }
}
