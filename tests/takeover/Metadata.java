// SPDX-License-Identifier: Apache-2.0
// Fills a cluster with metadata of every kind, and prints it.
//
//   Metadata fill ADDRESS GROUPS     then prints, as show does. GROUPS is yes where groups have settings
//   Metadata change ADDRESS GROUPS   changes and removes some of it, then prints
//   Metadata show ADDRESS GROUPS
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.quota.*;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.serialization.StringSerializer;

public class Metadata {
    static Admin admin;
    static boolean hasGroups;

    static void topic(String name, int partitions, Map<String, String> settings) throws Exception {
        admin.createTopics(List.of(new NewTopic(name, partitions, (short) 1).configs(settings))).all().get();
    }

    static void set(ConfigResource.Type type, String name, String key, String value) throws Exception {
        var change = new AlterConfigOp(new ConfigEntry(key, value), value == null ? AlterConfigOp.OpType.DELETE : AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(type, name), List.of(change))).all().get();
    }

    static AclBinding rule(ResourceType type, String name, PatternType pattern, String user, String host, AclOperation operation, AclPermissionType permission) {
        return new AclBinding(new ResourcePattern(type, name, pattern), new AccessControlEntry("User:" + user, host, operation, permission));
    }

    static AclBinding reads(String user) {
        return rule(ResourceType.TOPIC, "customers", PatternType.LITERAL, user, "*", AclOperation.READ, AclPermissionType.ALLOW);
    }

    static void user(String name, ScramMechanism mechanism, String password) throws Exception {
        admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion(name, new ScramCredentialInfo(mechanism, 4096), password))).all().get();
    }

    static void quota(String key, Double value, String... parts) throws Exception {
        var entity = new HashMap<String, String>();
        for (int i = 0; i < parts.length; i += 2) entity.put(parts[i], parts[i + 1]);
        admin.alterClientQuotas(List.of(new ClientQuotaAlteration(new ClientQuotaEntity(entity), List.of(new ClientQuotaAlteration.Op(key, value))))).all().get();
    }

    static void fill() throws Exception {
        topic("customers", 1, Map.of("cleanup.policy", "compact"));
        topic("ledger", 2, Map.of("retention.ms", "-1", "max.message.bytes", "5000"));
        topic("clicks", 1, Map.of());
        topic("gone", 2, Map.of("retention.ms", "-1"));
        topic("again", 3, Map.of("retention.ms", "-1", "compression.type", "gzip"));
        admin.createAcls(List.of(reads("ann"), reads("bob"),
            rule(ResourceType.GROUP, "shop ", PatternType.PREFIXED, "CN=a b", "10.0.0.7", AclOperation.ALL, AclPermissionType.DENY),
            rule(ResourceType.TRANSACTIONAL_ID, "till", PatternType.LITERAL, "ann", "*", AclOperation.WRITE, AclPermissionType.ALLOW))).all().get();
        user("ann", ScramMechanism.SCRAM_SHA_256, "old");
        user("ann", ScramMechanism.SCRAM_SHA_512, "secret");
        user("bob", ScramMechanism.SCRAM_SHA_256, "secret");
        quota("producer_byte_rate", 1e6, "user", "ann");
        quota("consumer_byte_rate", 2e6, "user", "ann");
        quota("request_percentage", 12.5, "user", "bob", "client-id", null);
        quota("connection_creation_rate", 100.0, "ip", "10.0.0.7");
        set(ConfigResource.Type.BROKER, "", "message.max.bytes", "2000000");
        set(ConfigResource.Type.BROKER, "1", "log.cleaner.min.compaction.lag.ms", "5");
        if (hasGroups) set(ConfigResource.Type.GROUP, "readers", "consumer.session.timeout.ms", "50000");
    }

    // The records are 30 days old, but for those of a topic that has the broker's retention.
    static void produce(String address) throws Exception {
        try (var producer = new KafkaProducer<>(Map.of("bootstrap.servers", address), new StringSerializer(), new StringSerializer())) {
            for (var topic : List.of("customers", "ledger", "clicks", "gone", "again")) {
                long age = topic.equals("customers") || topic.equals("ledger") ? 30 * 86400_000L : 0;
                for (int i = 0; i < 100; i++) producer.send(new ProducerRecord<>(topic, 0, System.currentTimeMillis() - age, "" + i, "" + i));
            }
        }
    }

    static void change() throws Exception {
        admin.deleteTopics(List.of("gone", "again")).all().get();
        topic("again", 1, Map.of("retention.bytes", "1000000"));
        admin.createPartitions(Map.of("ledger", NewPartitions.increaseTo(3))).all().get();
        set(ConfigResource.Type.TOPIC, "ledger", "max.message.bytes", null);
        admin.deleteAcls(List.of(reads("bob").toFilter())).all().get();
        user("ann", ScramMechanism.SCRAM_SHA_256, "secret");
        admin.alterUserScramCredentials(List.of(new UserScramCredentialDeletion("bob", ScramMechanism.SCRAM_SHA_256))).all().get();
        quota("consumer_byte_rate", null, "user", "ann");
        set(ConfigResource.Type.BROKER, "", "message.max.bytes", "3000000");
    }

    static void show() throws Exception {
        var lines = new TreeSet<String>();
        var resources = new ArrayList<>(List.of(new ConfigResource(ConfigResource.Type.BROKER, ""), new ConfigResource(ConfigResource.Type.BROKER, "1")));
        if (hasGroups) resources.add(new ConfigResource(ConfigResource.Type.GROUP, "readers"));
        var names = admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get();
        for (var topic : admin.describeTopics(names).allTopicNames().get().values()) {
            lines.add("topic " + topic.name() + " " + topic.partitions().size() + " " + topic.topicId());
            resources.add(new ConfigResource(ConfigResource.Type.TOPIC, topic.name()));
        }
        admin.describeConfigs(resources).all().get().forEach((resource, config) -> {
            for (var entry : config.entries())
                // Kafka 4 stores this default by itself. A node has the same value without storing it.
                if (entry.source().name().startsWith("DYNAMIC") && !(entry.name() + "=" + entry.value()).equals("min.insync.replicas=1"))
                    lines.add("setting " + resource.type() + " " + resource.name() + " " + entry.name() + "=" + entry.value() + " " + entry.source());
        });
        for (var rule : admin.describeAcls(AclBindingFilter.ANY).values().get()) lines.add("rule " + rule);
        admin.describeUserScramCredentials().all().get().forEach((name, user) -> user.credentialInfos().forEach(one -> lines.add("user " + name + " " + one)));
        admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get()
            .forEach((entity, values) -> lines.add("quota " + new TreeMap<>(entity.entries()) + " " + new TreeMap<>(values)));
        lines.forEach(System.out::println);
    }

    // Kafka's controller answers before its broker has applied the change. The broker applies changes in order.
    static void awaitBroker(String mark) throws Exception {
        topic(mark, 1, Map.of());
        while (!admin.listTopics().names().get().contains(mark)) Thread.yield();
        admin.deleteTopics(List.of(mark)).all().get();
        while (admin.listTopics().names().get().contains(mark)) Thread.yield();
    }

    public static void main(String[] arguments) throws Exception {
        hasGroups = arguments[2].equals("yes");
        admin = Admin.create(Map.of("bootstrap.servers", arguments[1]));
        if (arguments[0].equals("fill")) {
            fill();
            produce(arguments[1]);
        }
        if (arguments[0].equals("change")) change();
        if (!arguments[0].equals("show")) awaitBroker("mark");
        show();
        admin.close();
    }
}
