/* SPDX-License-Identifier: Apache-2.0 */
/* Near misses of guards, and the keys that only look like one. Real nodes: tests/node/mistakes.sh.
 */
#include "config/config_mistakes.h"
#include "config/node/settings.h"
#include "config/node/unknown_keys.h"
#include "tests/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define OUT "listener.name.out_side."
#define AUDIENCE "sasl.oauthbearer.expected.audience"
#define LISTENERS                                                                                  \
    "log.dirs=/nonexistent/data\r\n"                                                               \
    "listeners=IN://127.0.0.1:1,OUT_SIDE://127.0.0.1:2\r\n"                                        \
    "listener.security.protocol.map=IN:PLAINTEXT,OUT_SIDE:SASL_SSL,CONTROL:SSL,SASL_SSL:SASL_SSL"

enum route { BY_FILE, BY_OVERRIDE, BY_FILE_IN_CONTAINER, BY_VARIABLE };

static struct failure refusal;

/* The file is as Windows saves it, and the line follows a second byte order mark. */
static enum error load(enum route route, const char *key, const char *value)
{
    char path[] = "/tmp/topicfs-mistakes-XXXXXX", line[300], *overrides[] = {line};
    int file = mkstemp(path);
    assert_true(file >= 0);
    (void)snprintf(line, sizeof line, "%s=%s", key, value);
    bool is_in_file = route == BY_FILE || route == BY_FILE_IN_CONTAINER;
    assert_true(dprintf(file, "\xef\xbb\xbf" LISTENERS "\r\n\xef\xbb\xbf%s\r\n",
                        is_in_file ? line : "") > 0);
    struct options options = {.no_mount = true,
                              .config_file = path,
                              .overrides = overrides,
                              .override_count = route == BY_OVERRIDE,
                              .container = route >= BY_FILE_IN_CONTAINER};
    struct settings settings;
    refusal = (struct failure){0};
    assert_int_equal(clearenv(), 0);
    assert_int_equal(setenv("PATH", "/bin", 1), 0); /* Without a variable, environ is NULL. */
    if (route == BY_VARIABLE)
        assert_int_equal(setenv(key, value, 1), 0);
    enum error error = settings_load(&options, &settings, &refusal);
    if (error == ERROR_NONE)
        settings_done(&settings);
    (void)close(file);
    (void)unlink(path);
    return error;
}

static void refused(enum route route, const char *key, const char *value, const char *right)
{
    char as_unknown[200], as_misspelt[200];
    (void)snprintf(as_unknown, sizeof as_unknown, "the nearest known one is %s", right);
    (void)snprintf(as_misspelt, sizeof as_misspelt, "write %s, or take it out", right);
    if (load(route, key, value) != ERROR_INVALID_CONFIG ||
        (strstr(refusal.where, as_unknown) == NULL && strstr(refusal.where, as_misspelt) == NULL))
        fail_msg("%s by route %d does not name %s: %s", key, route, right, refusal.where);
}

static void passes(enum route route, const char *key, const char *value)
{
    if (load(route, key, value) != ERROR_NONE)
        fail_msg("%s by route %d: %s", key, route, refusal.where);
}

/* "required" is a valid value for all that are checked. */
TEST(a_near_miss_names_the_right_key)
{
    static const char *const pairs[][2] = {
        {"ssl.client.auht", "ssl.client.auth"},
        {"ssl.client.authentication", "ssl.client.auth"},
        {"ssl.client-auth", "ssl.client.auth"},
        {"ssl.clientAuth", "ssl.client.auth"},
        {"ssl.client.auth\xc2\xa0", "ssl.client.auth"},
        {"ssl.auth.client", "ssl.client.auth"},
        {"ssl.client.auth.required", "ssl.client.auth"},
        {"ssl.need.client.auth", "ssl.client.auth"},
        {"ssl.ciphers", "ssl.cipher.suites"},
        {"ssl.enabled.protocol", "ssl.enabled.protocols"},
        {"ssl.trustore.location", "ssl.truststore.location"},
        {"ssl.principal.mapping", "ssl.principal.mapping.rules"},
        {"sasl.enable.mechanism", "sasl.enabled.mechanisms"},
        {"sasl.oauthbearer.expected.audiance", AUDIENCE},
        {"sasl.oauthbearer.expected.aud", AUDIENCE},
        {"sasl.oauthbearer.audience", AUDIENCE},
        {"sasl.oauth.expected.audience", AUDIENCE},
        {"sasl.oauthbearer.valid.audiences", AUDIENCE},
        {"oauthbearer." AUDIENCE, AUDIENCE},
        {"sasl.oauthbearer.expected.iss", "sasl.oauthbearer.expected.issuer"},
        {"sasl.server.callback.handler.clas", "sasl.server.callback.handler.class"},
        {"connection.max.reauth.ms", "connections.max.reauth.ms"},
        {"connections.max.reauth", "connections.max.reauth.ms"},
        {"controller.quorum.voter", "controller.quorum.voters"},
        {"zookeeper.conect", "zookeeper.connect"},
        {"min.in.sync.replicas", "min.insync.replicas"},
        {"delete.topics.enable", "delete.topic.enable"},
        {"log.retention.hour", "log.retention.hours"},
        {"log.retention.days", "log.retention.ms"},
        {"log.cleaner.policy", "log.cleanup.policy"},
        {"offsets.retention.ms", "offsets.retention.minutes"},
        {OUT "ssl.client.auht", OUT "ssl.client.auth"},
        {OUT "ssl.client.authentication", OUT "ssl.client.auth"},
        {OUT "client.auth", OUT "ssl.client.auth"},
        {OUT "ssl.ssl.client.auth", OUT "ssl.client.auth"},
        {OUT "SSL.client.auth", OUT "ssl.client.auth"},
        {OUT "plain.ssl.client.auth", OUT "ssl.client.auth"},
        {OUT "oauthbearer.sasl.oauthbearer.expected.audiance", OUT AUDIENCE},
        {OUT "oauthbaerer." AUDIENCE, OUT AUDIENCE},
        {OUT "OAUTHBEARER." AUDIENCE, OUT AUDIENCE},
        {OUT "plain." AUDIENCE, OUT AUDIENCE},
        {OUT "jwt." AUDIENCE, OUT AUDIENCE},
        {OUT "plian.sasl.jaas.config", OUT "plain.sasl.jaas.config"},
        {OUT "plain.sasl.jass.config", OUT "plain.sasl.jaas.config"},
        {OUT "scram_sha_256.connections.max.reauth.sm",
         OUT "scram-sha-256.connections.max.reauth.ms"},
        {OUT "super.users", "super.users"},
        {OUT "authorizer.class.name", "authorizer.class.name"},
        {"listener.name.OUT_SIDE.ssl.client.auth", OUT "ssl.client.auth"},
        {"listener.name.out-side.ssl.client.auth", OUT "ssl.client.auth"},
        {"listener.name.out.side.ssl.client.auth", OUT "ssl.client.auth"},
        {"listener.name.outsied.ssl.client.auht", OUT "ssl.client.auth"},
        {"listener.name.outside.plain.sasl.jaas.config", OUT "plain.sasl.jaas.config"},
        {"listener.name.external.ssl.client.auth", OUT "ssl.client.auth"},
        {"listener.name.external.oauthbearer." AUDIENCE, OUT AUDIENCE},
        {"listener.name.sasl_ssl.ssl.client.auth", OUT "ssl.client.auth"},
        {"listener.name.ssl.client.auth", OUT "ssl.client.auth"},
    };
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        for (enum route route = BY_FILE; route < BY_VARIABLE; route++)
            refused(route, pairs[i][0], "required", pairs[i][1]);
    }
}

TEST(variables_follow_the_same_rule)
{
    static const char *const pairs[][2] = {
        {"KAFKA_SSL_CLIENT_AUTHENTICATION", "ssl.client.auth"},
        {"KAFKA_CFG_SASL_OAUTHBEARER_AUDIENCE", AUDIENCE},
        {"KAFKA_MIN_IN_SYNC_REPLICAS", "min.insync.replicas"},
        {"KAFKA_DELETE_TOPIC_ENABLED", "delete.topic.enable"},
        {"KAFKA_LOG_RETENTION_DAYS", "log.retention.ms"},
        {"KAFKA_LISTENER_NAME_OUT_SIDE_SSL_CLIENT_AUTHENTICATION", OUT "ssl.client.auth"},
        {"KAFKA_LISTENER_NAME_OUT_SIDE_OAUTH_SASL_OAUTHBEARER_EXPECTED_AUDIENCE", OUT AUDIENCE},
        {"KAFKA_LISTENERS_NAME_OUT_SIDE_SASL_OAUTHBEARER_EXPECTED_AUDIENCE", OUT AUDIENCE},
    };
    static const char *const harmless[] = {"KAFKA_NUM_PARTITONS",
                                           "KAFKA_RETENTION_MS",
                                           "KAFKA_CLEANUP_POLICY",
                                           "KAFKA_REPLICATION_FACTOR",
                                           "KAFKA_USERS",
                                           "KAFKA_AUTO_CREATE_TOPICS",
                                           "KAFKA_LOG_RETENTION_SIZE",
                                           "KAFKA_MAX_REQUEST_SIZE",
                                           "KAFKA_SECURITY_PROTOCOL",
                                           "KAFKA_DELETE_TOPIC_ENABLED",
                                           "KAFKA_SASL_MECHANISM",
                                           "KAFKA_LISTENER_BOB_PORT_NUMBER"};
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++)
        refused(BY_VARIABLE, pairs[i][0], "false", pairs[i][1]);
    for (size_t i = 0; i < sizeof harmless / sizeof *harmless; i++)
        passes(BY_VARIABLE, harmless[i], "true");
}

TEST(every_guard_is_found_without_a_letter)
{
    uint32_t guards = 0;
    for (const struct config_row *row = config_rows; row < config_rows + config_row_count; row++) {
        char key[200];
        if (!key_is_guard(row))
            continue;
        guards++;
        (void)snprintf(key, sizeof key, "%.2s%s", row->key, row->key + 3);
        if (key_meant(key) != row || key_meant(row->key) != NULL)
            fail_msg("%s", key);
    }
    assert_true(guards > 100);
}

/* Each passes with and without a listener's prefix. */
TEST(keys_of_others_pass)
{
    static const char keys[] =
        /* Kafka's Java clients, and its older releases. */
        "sasl.mechanism,sasl.jaas.config,sasl.login.class,sasl.oauthbearer.header.urlencode,"
        "sasl.oauthbearer.token.endpoint.url,sasl.oauthbearer.scope,ssl.keymanager.algorithm,"
        "ssl.endpoint.identification.algorithm,sasl.mechanism.inter.broker.protocol,"
        "delegation.token.master.key,zookeeper.ssl.client.enable,zookeeper.ssl.keystore.location,"
        "zookeeper.ssl.truststore.location,zookeeper.ssl.cipher.suites,zookeeper.ssl.protocol,"
        "zookeeper.ssl.enabled.protocols,zookeeper.set.acl,zookeeper.connection.timeout.ms,"
        "zookeeper.clientCnxnSocket,zookeeper.metadata.migration.enable,password.encoder.secret,"
        "controller.message.queue.size,controller.quorum.retry.backoff.max.ms,"
        "log.message.timestamp.difference.max.ms,log.message.format.version,transaction.timeout.ms,"
        "controlled.shutdown.max.retries,control.plane.listener.name,log.local.retention.hours,"
        /* librdkafka and other clients. */
        "sasl.mechanisms,sasl.username,sasl.password,sasl.kerberos.principal,sasl.kerberos.keytab,"
        "sasl.oauthbearer.config,sasl.oauthbearer.method,sasl.oauthbearer.client.id,"
        "sasl.oauthbearer.client.secret,sasl.oauthbearer.extensions,sasl.oauthbearer.grant.type,"
        "sasl.oauthbearer.assertion.jwt.template.file,sasl.oauthbearer.assertion.private.key.pem,"
        "sasl.oauthbearer.token.endpoint.audience,ssl.ca.location,ssl.ca.pem,ssl.key.location,"
        "ssl.ca.certificate.stores,ssl.certificate.location,ssl.certificate.pem,ssl.key.pem,"
        "ssl.crl.location,ssl.curves.list,ssl.sigalgs.list,ssl.providers,ssl.engine.location,"
        "ssl.engine.id,ssl.cafile,ssl.certfile,ssl.keyfile,ssl.check.hostname,ssl.password,"
        /* Confluent, and other plug-ins. */
        "confluent.ssl.keystore.location,confluent.ssl.truststore.location,confluent.ssl.protocol,"
        "confluent.metadata.server.ssl.client.authentication,confluent.license,"
        "confluent.metadata.sasl.jaas.config,confluent.authorizer.access.rule.providers,"
        "confluent.metrics.reporter.ssl.truststore.location,confluent.security.event.logger.enable,"
        "confluent.metadata.server.sasl.oauthbearer.expected.audience,confluent.tier.enable,"
        "confluent.oauth.groups.claim.name,connections.max.age.ms,"
        "sasl.oauthbearer.jti.validation.enabled,sasl.oauthbearer.iat.validation.enabled,"
        "sasl.server.authn.async.enable,rsm.config.storage.backend.class,rsm.config.retention.ms,"
        "rlmm.config.remote.log.metadata.topic.retention.ms,remote.log.metadata.topic.retention.ms,"
        "remote.log.metadata.common.client.ssl.truststore.location,"
        "rlmm.config.remote.log.metadata.common.client.sasl.jaas.config";
    static const char prefixed[] =
        OUT "ssl.client.auth," OUT AUDIENCE "," OUT "oauthbearer." AUDIENCE "," OUT
            "scram-sha-512.sasl.jaas.config," OUT "scram.sha.256.sasl.jaas.config," OUT
            "aws_msk_iam.sasl.jaas.config," OUT "oauthbearer.sasl.login.callback.handler.class," OUT
            "oauth.valid.issuer.uri," OUT "strimzi.authorization.client.id," OUT
            "security.protocol," OUT "oauth.ssl.truststore.location," OUT
            "ldap.java.naming.provider.url," OUT "num.network.threads," OUT
            "connections.max.idle.ms,listener.name.in.ssl.client.auth,"
            "listener.name.control.ssl.client.auth,listener.name.gone.plain.sasl.jaas.config";
    char key[200];
    struct slice one;
    for (const char *rest = keys; config_list_next(&rest, &one);) {
        (void)snprintf(key, sizeof key, OUT "%.*s", SLICE_PRINT(one));
        passes(BY_FILE, key, "TLSv1.2");
        passes(BY_FILE, key + strlen(OUT), "1");
        passes(BY_FILE_IN_CONTAINER, key + strlen(OUT), "1");
    }
    for (const char *rest = prefixed; config_list_next(&rest, &one);) {
        (void)snprintf(key, sizeof key, "%.*s", SLICE_PRINT(one));
        passes(BY_FILE, key, "required");
    }
}

static enum config_doubt doubt(enum config_scope scope, const char *key, const char *value)
{
    char problem[CONFIG_DOUBT_BYTES];
    return config_retention_doubt(config_find(scope, key), value, problem);
}

TEST(a_small_retention_needs_a_clear_unit)
{
    static const char *const clear[] = {"6min", "6MIN", "6MS", "0M", "-6M",     "M",
                                        "6Mo",  "0",    "-1",  "",   "86400000"};
    assert_int_equal(doubt(CONFIG_TOPIC, "retention.ms", "6m"), CONFIG_DOUBT_MONTHS);
    assert_int_equal(doubt(CONFIG_TOPIC, "delete.retention.ms", " 12 M\r"), CONFIG_DOUBT_MONTHS);
    assert_int_equal(doubt(CONFIG_NODE, "offsets.retention.minutes", "3M"), CONFIG_DOUBT_MONTHS);
    assert_int_equal(doubt(CONFIG_NODE, "topicfs.backup.keep.ms", "3M"), CONFIG_DOUBT_MONTHS);
    assert_int_equal(doubt(CONFIG_TOPIC, "retention.ms", " +86399999 "), CONFIG_DOUBT_BARE);
    assert_int_equal(doubt(CONFIG_TOPIC, "retention.bytes", "999999"), CONFIG_DOUBT_BARE);
    assert_int_equal(doubt(CONFIG_TOPIC, "retention.bytes", "1000000"), CONFIG_DOUBT_NONE);
    assert_int_equal(doubt(CONFIG_TOPIC, "retention.bytes", "6M"), CONFIG_DOUBT_NONE);
    assert_int_equal(doubt(CONFIG_NODE, "log.retention.hours", "6"), CONFIG_DOUBT_NONE);
    assert_int_equal(doubt(CONFIG_TOPIC, "segment.ms", "6M"), CONFIG_DOUBT_NONE);
    for (size_t i = 0; i < sizeof clear / sizeof *clear; i++)
        assert_int_equal(doubt(CONFIG_TOPIC, "retention.ms", clear[i]), CONFIG_DOUBT_NONE);
}
