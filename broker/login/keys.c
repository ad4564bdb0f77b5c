/* SPDX-License-Identifier: Apache-2.0 */
/* Lists of words with blanks between them. In "a|b", b is another name of a. */
#include "login/keys.h"

#include "base/typed_text.h"

#include <strings.h>

#define FLAG "true|t|1 false|f|0"

/* The keys of librdkafka 2.0 to 2.16 that it also takes behind "topic.". */
static const char topic_keys[] =
    "acks|request.required.acks auto.commit.interval.ms auto.offset.reset "
    "compression.codec|compression.type compression.level consume.callback.max.messages "
    "enable.auto.commit|auto.commit.enable message.timeout.ms|delivery.timeout.ms "
    "offset.store.method offset.store.path offset.store.sync.interval.ms partitioner "
    "produce.offset.report queuing.strategy request.timeout.ms";

static const char librdkafka_keys[] =
    "allow.auto.create.topics api.version.fallback.ms api.version.request "
    "api.version.request.timeout.ms batch.num.messages batch.size "
    "bootstrap.servers|metadata.broker.list broker.address.family broker.address.ttl "
    "broker.version.fallback builtin.features check.crcs client.dns.lookup client.id client.rack "
    "client.software.name client.software.version connections.max.idle.ms "
    "coordinator.query.interval.ms debug delivery.report.only.error enable.auto.offset.store "
    "enable.gapless.guarantee enable.idempotence enable.metrics.push enable.partition.eof "
    "enable.random.seed enable.sasl.oauthbearer.unsecure.jwt enable.sparse.connections "
    "enable.ssl.certificate.verification enabled_events fetch.error.backoff.ms fetch.max.bytes "
    "fetch.message.max.bytes|max.partition.fetch.bytes fetch.min.bytes fetch.queue.backoff.ms "
    "fetch.wait.max.ms group.id group.instance.id group.protocol group.protocol.type "
    "group.remote.assignor heartbeat.interval.ms https.ca.location https.ca.pem "
    "internal.termination.signal isolation.level log.connection.close log.queue log.thread.name "
    "log_level max.in.flight.requests.per.connection|max.in.flight max.poll.interval.ms "
    "message.copy.max.bytes message.max.bytes message.send.max.retries|retries "
    "metadata.max.age.ms metadata.recovery.rebootstrap.trigger.ms metadata.recovery.strategy "
    "metadata.request.timeout.ms partition.assignment.strategy plugin.library.paths "
    "queue.buffering.backpressure.threshold queue.buffering.max.kbytes "
    "queue.buffering.max.messages queue.buffering.max.ms|linger.ms queued.max.messages.kbytes "
    "queued.min.messages receive.message.max.bytes reconnect.backoff.jitter.ms "
    "reconnect.backoff.max.ms reconnect.backoff.ms retry.backoff.max.ms retry.backoff.ms "
    "security.protocol session.timeout.ms share.acknowledgement.mode socket.blocking.max.ms "
    "socket.connection.setup.timeout.ms socket.keepalive.enable socket.max.fails "
    "socket.nagle.disable socket.receive.buffer.bytes socket.send.buffer.bytes socket.timeout.ms "
    "statistics.interval.ms sticky.partitioning.linger.ms topic.blacklist "
    "topic.metadata.propagation.max.ms topic.metadata.refresh.fast.cnt "
    "topic.metadata.refresh.fast.interval.ms topic.metadata.refresh.interval.ms "
    "topic.metadata.refresh.sparse transaction.timeout.ms transactional.id";

static const char librdkafka_login_keys[] =
    "sasl.kerberos.keytab sasl.kerberos.kinit.cmd sasl.kerberos.min.time.before.relogin "
    "sasl.kerberos.principal sasl.kerberos.service.name sasl.mechanism|sasl.mechanisms "
    "sasl.oauthbearer.client.id|sasl.oauthbearer.client.credentials.client.id "
    "sasl.oauthbearer.client.secret|sasl.oauthbearer.client.credentials.client.secret "
    "sasl.oauthbearer.config sasl.oauthbearer.extensions sasl.oauthbearer.grant.type "
    "sasl.oauthbearer.metadata.authentication.type sasl.oauthbearer.method sasl.oauthbearer.scope "
    "sasl.oauthbearer.sub.claim.name sasl.oauthbearer.token.endpoint.url sasl.password "
    "sasl.username ssl.ca.certificate.stores ssl.ca.location ssl.ca.pem ssl.certificate.location "
    "ssl.certificate.pem ssl.cipher.suites ssl.crl.location ssl.curves.list "
    "ssl.endpoint.identification.algorithm ssl.engine.id ssl.engine.location ssl.key.location "
    "ssl.key.password ssl.key.pem ssl.keystore.location ssl.keystore.password ssl.providers "
    "ssl.sigalgs.list";

static const char own_keys[] = "https.ca.password sasl.kerberos.ticket.cache sasl.scram.tokenauth "
                               "sasl.oauthbearer.token.command sasl.oauthbearer.token.location";

static const char java_keys[] =
    "bootstrap.controllers buffer.memory compression.gzip.level compression.lz4.level "
    "compression.zstd.level config.providers default.api.timeout.ms exclude.internal.topics "
    "fetch.max.wait.ms interceptor.classes key.deserializer key.serializer max.block.ms "
    "max.poll.records max.request.size metadata.max.idle.ms metric.reporters metrics.num.samples "
    "metrics.recording.level metrics.sample.window.ms partitioner.adaptive.partitioning.enable "
    "partitioner.availability.timeout.ms partitioner.class partitioner.ignore.keys "
    "receive.buffer.bytes sasl.client.callback.handler.class sasl.jaas.config "
    "sasl.kerberos.ticket.renew.jitter sasl.kerberos.ticket.renew.window.factor "
    "sasl.oauthbearer.header.urlencode sasl.oauthbearer.jwt.retriever.class "
    "sasl.oauthbearer.jwt.validator.class sasl.oauthbearer.scope.claim.name security.providers "
    "send.buffer.bytes share.acquire.mode socket.connection.setup.timeout.max.ms "
    "ssl.enabled.protocols ssl.engine.factory.class ssl.keymanager.algorithm "
    "ssl.keystore.certificate.chain ssl.keystore.key ssl.keystore.type ssl.protocol ssl.provider "
    "ssl.secure.random.implementation ssl.trustmanager.algorithm ssl.truststore.certificates "
    "ssl.truststore.location ssl.truststore.password ssl.truststore.type "
    "transaction.two.phase.commit.enable value.deserializer value.serializer";

static const struct {
    const char *prefix;
    enum key_origin origin;
} families[] = {
    {"schema.registry.", KEY_SHARED}, {"basic.auth.", KEY_SHARED},
    {"bearer.auth.", KEY_SHARED},     {"sasl.oauthbearer.assertion.", KEY_SHARED},
    {"sasl.login.", KEY_JAVA},
};

static const struct {
    const char *name, *choices, *refusal;
} rules[] = {
    {"api.version.request", FLAG, NULL},
    {"auto.offset.reset", "earliest|smallest|beginning latest|largest|end error|none", NULL},
    {"broker.address.family", "any v4 v6", NULL},
    {"compression.codec", "none|inherit gzip snappy lz4 zstd", NULL},
    {"enable.sasl.oauthbearer.unsecure.jwt", FLAG, NULL},
    {"enable.ssl.certificate.verification", FLAG, NULL},
    {"isolation.level", "read_committed read_uncommitted", NULL},
    {"sasl.oauthbearer.header.urlencode", FLAG, NULL},
    {"sasl.oauthbearer.method", "default oidc", NULL},
    {"sasl.scram.tokenauth", FLAG, NULL},
    {"security.protocol", "plaintext ssl sasl_plaintext sasl_ssl", NULL},
    {"ssl.endpoint.identification.algorithm", "https none", NULL},
    {"ssl.engine.factory.class", NULL, "name the stores with ssl.keystore and ssl.truststore keys"},
};

/* The first name of the entry that has the word. Null: none has it. */
static struct slice word_find(const char *list, struct slice word, bool ignores_case)
{
    const char *entry = list;
    for (const char *at = list; *at != '\0';) {
        size_t size = strcspn(at, " |");
        if (size == word.size && (ignores_case ? strncasecmp(at, (const char *)word.data, size)
                                               : memcmp(at, word.data, size)) == 0)
            return slice_from(entry, strcspn(entry, " |"));
        at += size;
        if (*at == ' ')
            entry = at + 1;
        at += *at != '\0';
    }
    return SLICE_NULL;
}

static bool begins_with(struct slice name, const char *prefix)
{
    return name.size > strlen(prefix) && memcmp(name.data, prefix, strlen(prefix)) == 0;
}

static struct key name_find(struct slice name)
{
    static const char *const lists[] = {librdkafka_login_keys, librdkafka_keys, topic_keys,
                                        own_keys, java_keys};
    const size_t prefix = strlen("topic.");
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        struct slice found = word_find(lists[i], name, false);
        if (!slice_is_null(found))
            return (struct key){.origin = lists[i] == java_keys ? KEY_JAVA : KEY_SHARED,
                                .name = found};
    }
    for (size_t i = 0; i < sizeof families / sizeof families[0]; i++) {
        if (begins_with(name, families[i].prefix))
            return (struct key){.origin = families[i].origin, .name = name};
    }
    if (!begins_with(name, "topic."))
        return (struct key){.origin = KEY_UNKNOWN};
    name = word_find(topic_keys, slice_from(name.data + prefix, name.size - prefix), false);
    return (struct key){.origin = slice_is_null(name) ? KEY_UNKNOWN : KEY_SHARED, .name = name};
}

struct key key_find(struct slice name)
{
    const size_t suffix = strlen(".location");
    struct key key = name_find(name);
    key.is_path = key.name.size > suffix &&
                  memcmp(key.name.data + key.name.size - suffix, ".location", suffix) == 0;
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        if (slice_equals_text(key.name, rules[i].name)) {
            key.choices = rules[i].choices;
            key.refusal = rules[i].refusal;
        }
    }
    return key;
}

struct slice key_choice(const struct key *key, struct slice value)
{
    /* Java's place in time to begin at. A file begins where its name says. */
    if (slice_equals_text(key->name, "auto.offset.reset") && begins_with(value, "by_duration:"))
        return slice_of("earliest");
    return word_find(key->choices, typed_trim(value), true);
}
