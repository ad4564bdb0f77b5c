// SPDX-License-Identifier: Apache-2.0
// Apache Kafka's command-line tools for consumer groups of the new protocol, share groups, their settings and features.

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.serialization.StringDeserializer;

final class GroupToolTests {
    private static final String GROUPS = ToolTests.GROUPS;
    private static final String SHARE_GROUPS = "consumer.group.ShareGroupCommand";
    private static final String CONFIGS = "ConfigCommand";

    private GroupToolTests() {
    }

    /** A topic of one partition with ten records. */
    private static String filled(Admin admin, String words) throws Exception {
        String topic = Suite.create(admin, words, 1);
        try (KafkaProducer<String, String> producer = Suite.producer()) {
            Suite.produce(producer, topic, 0, 0, 10, null);
        }
        return topic;
    }

    /** Checks that a line of the tool's output has these words, in this order and next to each other. */
    private static void checkRow(Tool said, String row, String words) {
        ToolTests.check(said, said.lines().stream().anyMatch(line -> (line.replaceAll("\\s+", " ") + " ").contains(row + " ")), words);
    }

    static void consumerGroups(Admin admin) throws Exception {
        String name = filled(admin, "tool-consumer");
        Map<String, Object> settings = Suite.settings("group.id", name, "group.protocol", "consumer",
            "auto.offset.reset", "earliest", "group.remote.assignor", "range", "fetch.max.wait.ms", 100);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(name));
            Checks.check(Checks.areNumbers(Suite.poll(consumer, 10), 0, 10, 0), "a consumer of the new protocol reads");
            consumer.commitSync();
            String member = consumer.groupMetadata().memberId();
            checkRow(ToolTests.tool(GROUPS, "--describe", "--group", name), name + " 0 10 10 0 " + member,
                "kafka-consumer-groups describes its offset");
            int epoch = consumer.groupMetadata().generationId();
            checkRow(ToolTests.tool(GROUPS, "--describe", "--group", name, "--state", "--verbose"),
                "range Stable " + epoch + " " + epoch + " 1", "and the assignor, state and epochs");
            checkRow(ToolTests.tool(GROUPS, "--describe", "--group", name, "--members", "--verbose"),
                "1 " + epoch + " " + name + ":0 " + epoch + " " + name + ":0", "and the member's assignment and target");
            checkRow(ToolTests.tool(GROUPS, "--list", "--type", "consumer"), name + " Consumer", "and lists it by type");
            checkRow(ToolTests.tool("GroupsCommand", "--list"), name + " Consumer consumer", "kafka-groups lists it");
        }
        checkRow(ToolTests.tool(GROUPS, "--reset-offsets", "--group", name, "--topic", name, "--to-offset", "4", "--execute"),
            name + " 0 4", "the empty group's offset is reset");
        Tool said = ToolTests.tool("consumer.ConsoleConsumer", "--topic", name, "--group", name, "--max-messages", "6",
            "--timeout-ms", "30000", "--command-property", "group.protocol=consumer");
        ToolTests.check(said, said.lines().subList(0, 6).equals(List.of("v4", "v5", "v6", "v7", "v8", "v9")), "and read from there");
        checkRow(ToolTests.tool(GROUPS, "--delete", "--group", name), "was successful.", "the group is deleted");
    }

    static void shareGroups(Admin admin) throws Exception {
        String name = filled(admin, "tool-share");
        checkRow(ToolTests.tool(CONFIGS, "--alter", "--group", name, "--add-config", "share.delivery.count.limit=3"),
            "Completed updating config for group " + name + ".", "kafka-configs sets a key of a group");
        checkRow(ToolTests.tool(SHARE_GROUPS, "--reset-offsets", "--group", name, "--topic", name, "--to-earliest", "--execute"),
            name + " 0 0", "kafka-share-groups makes a group by resetting its offsets");
        checkRow(ToolTests.tool(CONFIGS, "--describe", "--group", name), "share.delivery.count.limit=3 sensitive=false",
            "kafka-configs describes the key");
        checkRow(ToolTests.tool(SHARE_GROUPS, "--describe", "--group", name), name + " 0 0 10", "the start offset is 0 and the lag 10");
        Tool said = ToolTests.tool("consumer.ConsoleShareConsumer", "--topic", name, "--group", name, "--max-messages", "10",
            "--timeout-ms", "30000", "--release");
        ToolTests.check(said, said.lines().get(0).equals("v0") && said.lines().get(9).equals("v9"),
            "kafka-console-share-consumer reads and releases");
        Map<String, Object> settings = Suite.settings("group.id", name, "fetch.max.wait.ms", 100);
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(name));
            var records = consumer.poll(Duration.ofSeconds(30));
            Checks.check(!records.isEmpty() && records.iterator().next().deliveryCount().get() == 2,
                "the records are delivered a second time");
            checkRow(ToolTests.tool(SHARE_GROUPS, "--describe", "--group", name, "--members"), "1 " + name + ":0",
                "kafka-share-groups describes the member");
            checkRow(ToolTests.tool(SHARE_GROUPS, "--describe", "--group", name, "--state"), "Stable 1", "and the state");
            checkRow(ToolTests.tool(SHARE_GROUPS, "--list", "--state"), name + " Stable", "and lists the group");
            checkRow(ToolTests.tool("GroupsCommand", "--list", "--share"), name + " Share share", "kafka-groups lists it");
        }
        checkRow(ToolTests.tool(SHARE_GROUPS, "--delete-offsets", "--group", name, "--topic", name), name + " Successful",
            "kafka-share-groups deletes offsets");
        checkRow(ToolTests.tool(SHARE_GROUPS, "--delete", "--group", name), "was successful.", "and the group");
    }

    static void features(Admin admin) throws Exception {
        Tool said = ToolTests.tool("FeatureCommand", "describe");
        for (String feature : List.of("group.version", "share.version", "streams.version")) {
            int level = feature.equals("share.version") ? 2 : 1;
            checkRow(said, feature + " SupportedMinVersion: 0 SupportedMaxVersion: " + level + " FinalizedVersionLevel: " + level,
                "kafka-features shows " + feature + " at level " + level);
        }
    }
}
