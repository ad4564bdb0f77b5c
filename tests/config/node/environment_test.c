/* SPDX-License-Identifier: Apache-2.0 */
/* The variables of Kafka's images as keys. Real containers: tests/container/. */
#include "config/node/environment.h"

#include "base/memory.h"
#include "secure/credential.h"
#include "secure/jaas.h"
#include "tests/test.h"

#define LIST(...) ((const char *const[]){__VA_ARGS__, NULL})
#define TLS "KAFKA_LISTENERS=SSL://:9093"
#define SASL "KAFKA_LISTENERS=SASL_PLAINTEXT://:9093"
#define JAAS "KAFKA_OPTS=-Xmx1g -Djava.security.auth.login.config=/j.conf -Dother=1"

static const char *files[8]; /* "PATH=TEXT"; a directory among them is a volume. */
static struct config_set *config;
static struct failure refusal;

static void set_files(const char *const *list)
{
    for (size_t i = 0; (files[i] = list[i]) != NULL;)
        i++;
}

static const char *file_text(const char *path)
{
    size_t size = strlen(path);
    for (const char *const *at = files; *at != NULL; at++) {
        if (strncmp(*at, path, size) == 0 && (*at)[size] == '=')
            return *at + size + 1;
    }
    return NULL;
}

static bool file_exists(const char *path)
{
    return file_text(path) != NULL;
}

static enum error file_read(const char *path, size_t bytes_max, char **ret_bytes, size_t *ret_size,
                            struct failure *failure)
{
    const char *text = file_text(path);
    if (text == NULL || strlen(text) > bytes_max)
        return failure_because(failure, ERROR_INVALID_CONFIG, "%s: no such file", path);
    *ret_size = strlen(text);
    *ret_bytes = memory_copy_text(text, *ret_size);
    return *ret_bytes == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

static enum error translate(const char *const *variables)
{
    const struct environment environment = {variables, file_read, file_exists, file_exists};
    config_set_free(config);
    config = NULL;
    refusal = (struct failure){0};
    config = config_set_new();
    enum error error = environment_apply(&environment, config, &refusal);
    return error == ERROR_NONE ? environment_complete(&environment, config, &refusal) : error;
}

static int forget(void **state)
{
    (void)state;
    config_set_free(config);
    config = NULL;
    files[0] = NULL;
    return 0;
}

FIXTURE(NULL, forget);

static void accept_all(const char *const *variables)
{
    if (translate(variables) != ERROR_NONE)
        fail_msg("%s", refusal.where);
}

static void refuse(const char *const *variables, const char *line)
{
    assert_int_equal(translate(variables), ERROR_INVALID_CONFIG);
    assert_string_equal(refusal.where, line);
}

static void expect(const char *key, const char *value)
{
    const char *got = config_set_get(config, key);
    assert_string_equal(got == NULL ? "(not set)" : got, value == NULL ? "(not set)" : value);
}

static void expect_password(const char *key, const char *option, const char *password)
{
    char got[64];
    assert_non_null(config_set_get(config, key));
    assert_int_equal(jaas_check(config_set_get(config, key), NULL), JAAS_VALID);
    assert_int_equal(jaas_option(config_set_get(config, key), option, got, sizeof got), ERROR_NONE);
    assert_string_equal(got, password);
}

TEST(no_variable_gives_the_defaults_of_the_image)
{
    accept_all(LIST("PATH=/bin"));
    expect("listeners", NULL);
    expect("log.dirs", "/var/lib/kafka/data");
    expect("topicfs.insecure", "true");
    set_files(LIST("/bitnami="));
    accept_all(LIST("PATH=/bin"));
    expect("log.dirs", "/bitnami/kafka/data");
    accept_all(LIST("KAFKA_LOG_DIR=/tmp/logs", "ALLOW_PLAINTEXT_LISTENER=no"));
    assert_string_equal(config_node_value(config, "log.dirs", NULL), "/tmp/logs");
    expect("topicfs.insecure", "false");
}

TEST(names_become_keys)
{
    accept_all(LIST("KAFKA_CFG_NUM_PARTITIONS=5", "KAFKA_NUM_PARTITIONS=3", "KAFKA_BROKER_ID=7\r",
                    "KAFKA_CONFLUENT_A__B___C=1", "CLUSTER_ID=MkU3OEVBNTcwNTJENDM2Qk",
                    "KAFKA_TOPICFS_PID_FILE=/tmp/pid",
                    "KAFKA_LOG_RETENTION_MS=", "KAFKA_AUTHORIZER_CLASS_NAME=",
                    "KAFKA_ADVERTISED_LISTENERS=A://kafka:29092, B://[::1]:9092"));
    expect("num.partitions", "5");
    assert_int_equal(config_node_number(config, "node.id"), 7);
    expect("confluent.a_b-c", "");
    expect("cluster.id", "MkU3OEVBNTcwNTJENDM2Qk");
    expect("topicfs.pid.file", "/tmp/pid");
    expect("log.retention.ms", NULL);
    expect("authorizer.class.name", "");
    expect("listeners", "A://:29092,B://:9092");
    accept_all(LIST("KAFKA_KRAFT_CLUSTER_ID=abcdefghijklmnopqrstuv", "KAFKA_KRAFT_MODE=true",
                    "KAFKA_GROUP_COORDINATOR_REBALANCE_PROTOCOLS=classic,consumer,share"));
    expect("group.coordinator.rebalance.protocols", "classic,consumer,share");
    expect("cluster.id", "abcdefghijklmnopqrstuv");
}

TEST(the_jvm_and_kubernetes_are_passed_over)
{
    accept_all(LIST("PATH=/bin"));
    uint32_t defaults = config_set_count(config);
    accept_all(LIST("KAFKA_HEAP_OPTS=-Xmx1g", "KAFKA_OPTS=-Da=b", "KAFKA_JMX_PORT=9101",
                    "KAFKA_LOG4J_LOGGERS=a=b", "KAFKA_PORT=tcp://127.0.0.1:9092",
                    "KAFKA_PORT_9092_TCP_ADDR=10.0.0.1", "KAFKA_SERVICE_HOST=10.0.0.1",
                    "KAFKA_SERVICE_PORT_CLIENT=9092", "KAFKA_UI_SERVICE_PORT=80",
                    "KAFKA_UI_PORT=tcp://127.0.0.1:80", "KAFKA_ENABLE_KRAFT=yes", "KAFKAS=1"));
    assert_int_equal(config_set_count(config), defaults);
}

TEST(mistakes_are_refused_by_name)
{
    refuse(LIST("KAFKA_CFG_SSL_CLIENT_AUHT=required"),
           "KAFKA_CFG_SSL_CLIENT_AUHT: unknown key ssl.client.auht; the nearest known one is "
           "ssl.client.auth");
    refuse(LIST("KAFKA_CONTROLLER_QUORUM_VOTER=1@a:1,2@b:1"),
           "KAFKA_CONTROLLER_QUORUM_VOTER: unknown key controller.quorum.voter; the nearest known "
           "one is controller.quorum.voters");
    refuse(LIST("KAFKA_NODE_ID=x"), "KAFKA_NODE_ID: node.id=x must be a whole number");
    refuse(LIST("KAFKA_NODE_ID_COMMAND=echo 1"),
           "KAFKA_NODE_ID_COMMAND: only topicfs-start runs commands: give the value itself");
    refuse(LIST("KAFKA_LISTENER_NAME_OUTSIDE_SSL_CLIENT_AUTH=required"),
           "KAFKA_LISTENER_NAME_OUTSIDE_SSL_CLIENT_AUTH: it names no listener of this node");
    refuse(LIST("KAFKA_NODE_ID_FILE=/id"), "KAFKA_NODE_ID_FILE: /id: no such file");
    refuse(LIST(TLS, "KAFKA_SSL_KEY_CREDENTIALS=hunter2"),
           "KAFKA_SSL_KEY_CREDENTIALS: it must name a file in /etc/kafka/secrets that holds the "
           "password");
    refuse(LIST(SASL, "KAFKA_CLIENT_USERS=ann,bob", "KAFKA_CLIENT_PASSWORDS=one"),
           "KAFKA_CLIENT_USERS: KAFKA_CLIENT_PASSWORDS must have one password for each user");
}

TEST(unknown_variables_are_named_or_refused)
{
    accept_all(LIST("KAFKA_NUM_PARTITONS=2", "KAFKA_CFG_SEGMENT_BYTES=1", "KAFKA_NOTES_FILE=/none",
                    "KAFKA_PASSWORD=a\\u", "KAFKA_TRANSACTION_STATE_LOG_MIN_IRS=1",
                    "KAFKA_LISTENER_NAME_GONE_PLAIN_SASL_JAAS_CONFIG=secret"));
    const char *const *names =
        LIST("KAFKA_NUM_PARTITONS", "KAFKA_CFG_SEGMENT_BYTES", "KAFKA_NOTES", "KAFKA_PASSWORD",
             "transaction.state.log.min.irs", "KAFKA_LISTENER_NAME_GONE_PLAIN_SASL_JAAS_CONFIG");
    for (; *names != NULL; names++)
        expect(*names, "");
    const char *const *risky =
        LIST("KAFKA_TOPICFS_BACKUP=a", "KAFKA_TOPCIFS_BACKUP_URL=a", "KAFKA_TOPICS_INSECURE=a",
             "KAFKA_AUTHORIZER=a", "KAFKA_AUTORIZER_CLASS_NAME=a", "KAFKA_SUPERUSERS=a",
             "KAFKA_SLL_CLIENT_AUTH=a", "KAFKA_SECURITY_PROTOCOL_MAP=a", "KAFKA_ENABLE_SASL=a",
             "KAFKA_QUORUM_VOTERS=a", "KAFKA_PROCESS_ROLE=a", "KAFKA_ZOOKEPER_CONNECT=a");
    for (; *risky != NULL; risky++) {
        assert_int_equal(translate(LIST(*risky)), ERROR_INVALID_CONFIG);
        assert_non_null(strstr(refusal.where, "the nearest known one is"));
    }
}

TEST(old_keys_give_the_address)
{
    accept_all(LIST("KAFKA_ADVERTISED_HOST_NAME=a", "KAFKA_ADVERTISED_PORT=1"));
    expect("listeners", "PLAINTEXT://:9092");
    expect("advertised.listeners", "PLAINTEXT://a:1");
    expect("advertised.port", NULL);
    accept_all(LIST("ADVERTISED_HOST_NAME=a", "KAFKA_LISTENERS=PLAINTEXT://:2"));
    expect("advertised.listeners", "PLAINTEXT://a:2");
    accept_all(LIST("KAFKA_ADVERTISED_HOST_NAME=localhost", "KAFKA_PORT=9092"));
    expect("listeners", NULL);
    accept_all(LIST("KAFKA_ADVERTISED_HOST_NAME=a", "KAFKA_ADVERTISED_LISTENERS=B://b:3"));
    expect("advertised.listeners", "B://b:3");
}

TEST(debeziums_variables_are_read)
{
    set_files(LIST("/kafka/data="));
    accept_all(LIST("NODE_ID=4", "NODE_ROLE=controller", "KAFKA_LISTENERS=CONTROLLER://:1",
                    "KAFKA_CONTROLLER_QUORUM_VOTERS=4@a:1"));
    expect("node.id", "4");
    expect("process.roles", "controller");
    expect("controller.listener.names", "CONTROLLER");
    expect("log.dirs", "/kafka/data");
    set_files(LIST("/kafka/data=", "/var/lib/kafka/data/meta.properties="));
    accept_all(LIST("NODE_ID=web", "NODE_ROLE=worker"));
    expect("log.dirs", "/var/lib/kafka/data");
}

TEST(keys_of_one_listener_find_its_name)
{
    const char *users = "KAFKA_LISTENER_NAME_MY___HOST_PLAIN_SASL_JAAS_CONFIG=M required \\\r\n"
                        "  user_ann=\"a\\\\\\\\b\"\n  user_bob=\"c\";\n";
    accept_all(LIST("KAFKA_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH=required",
                    "KAFKA_LISTENER_NAME_SASL_SSL_CLIENT_AUTH=none",
                    "KAFKA_TLS_MY_HOST_CLIENT_AUTH=requested", users,
                    "KAFKA_CFG_LISTENERS=SASL://:1,SASL_SSL://:2,MY-HOST://:3"));
    expect("listener.name.sasl_ssl.ssl.client.auth", "required");
    expect("listener.name.sasl.ssl.client.auth", "none");
    expect("listener.name.my-host.ssl.client.auth", "requested");
    expect_password("listener.name.my-host.plain.sasl.jaas.config", "user_ann", "a\\b");
    expect_password("listener.name.my-host.plain.sasl.jaas.config", "user_bob", "c");
}

TEST(stores_come_from_the_secrets_directory)
{
    set_files(LIST("/etc/kafka/secrets/creds=\xef\xbb\xbfs3\\cret\r\n", "/run/trust=o\\ther\n"));
    accept_all(LIST(TLS, "KAFKA_SSL_KEYSTORE_FILENAME=k.jks", "KAFKA_SSL_KEY_CREDENTIALS=creds",
                    "KAFKA_SSL_TRUSTSTORE_PASSWORD_FILE=/run/trust",
                    "KAFKA_SSL_TRUSTSTORE_PASSWORD=x"));
    expect("ssl.keystore.location", "/etc/kafka/secrets/k.jks");
    expect("ssl.key.password", "s3\\cret");
    expect("ssl.truststore.password", "o\\ther");
    expect("ssl.client.auth", NULL);
}

TEST(stores_come_from_bitnamis_directory)
{
    set_files(LIST("/opt/bitnami/kafka/config/certs/kafka.keystore.jks=",
                   "/bitnami/kafka/config/certs/kafka.keystore.pem=",
                   "/bitnami/kafka/config/certs/kafka.keystore.key=", "/run/p=secret\n"));
    accept_all(LIST(TLS, "KAFKA_CERTIFICATE_PASSWORD_FILE=/run/p", "KAFKA_TLS_TRUSTSTORE_FILE=/t"));
    expect("ssl.keystore.location", "/opt/bitnami/kafka/config/certs/kafka.keystore.jks");
    expect("ssl.truststore.location", "/t");
    expect("ssl.keystore.password", "secret");
    expect("ssl.client.auth", "required");
    accept_all(LIST(TLS, "KAFKA_TLS_TYPE=PEM", "KAFKA_TLS_CLIENT_AUTH=none"));
    expect("ssl.keystore.key", "/bitnami/kafka/config/certs/kafka.keystore.key");
    expect("ssl.keystore.location", NULL);
    expect("ssl.client.auth", "none");
}

TEST(users_come_from_a_jaas_file)
{
    set_files(LIST(
        "/j.conf=// {\r\nKafkaClient { a.PlainLoginModule required user_eve=\"1\"; };\r\n"
        "KafkaServer{a.ScramLoginModule required;\r\n a.PlainLoginModule required\r\n"
        "/* ; } */ user_ann=\"};\";};ssl.KafkaServer {a.PlainLoginModule required user_bob=b;};"));
    accept_all(LIST(SASL, JAAS));
    expect_password("plain.sasl.jaas.config", "user_ann", "};");
    expect_password("listener.name.ssl.plain.sasl.jaas.config", "user_bob", "b");
    set_files(LIST("/j.conf=KafkaServer {\n a.PlainLoginModule required user_ann=\"secret\"\n};"));
    refuse(LIST(SASL, JAAS), "KAFKA_OPTS: /j.conf line 3: a JAAS file has the form NAME { MODULE "
                             "required OPTION=\"VALUE\"; };");
    set_files(LIST("/j.conf=KafkaServer { a.Krb5LoginModule required keyTab=k; };"));
    accept_all(LIST(SASL, JAAS));
    expect_password("gssapi.sasl.jaas.config", "keyTab", "k");
    set_files(LIST("/j.conf=KafkaServer { a.LdapLoginModule required; };"));
    refuse(LIST(SASL, JAAS), "KAFKA_OPTS: the JAAS file has a login module other than those of "
                             "PLAIN, SCRAM, OAUTHBEARER and GSSAPI; no Java class is loaded here");
}

TEST(users_come_from_bitnamis_lists)
{
    accept_all(LIST(SASL, "KAFKA_CLIENT_USERS=ann;bob", "KAFKA_CLIENT_PASSWORDS=a\"\\,b"));
    const char *list = config_set_get(config, "topicfs.scram.credentials");
    struct credential found;
    assert_true(credential_list_find(list, SASL_SCRAM_SHA_256, slice_of("ann"), &found));
    assert_int_equal(credential_check(&found, slice_of("a\"\\")), ERROR_NONE);
    assert_true(credential_list_find(list, SASL_SCRAM_SHA_512, slice_of("bob"), &found));
    assert_int_equal(credential_check(&found, slice_of("b")), ERROR_NONE);
    assert_false(credential_list_find(list, SASL_SCRAM_SHA_512, slice_of("bo"), &found));
    accept_all(LIST(SASL));
    expect("topicfs.scram.credentials", NULL);
}

/* The warning settings_without_effect names every key that has no row. */
TEST(security_without_a_listener_for_it_is_named)
{
    accept_all(LIST(JAAS, "KAFKA_CLIENT_USERS=ann", "KAFKA_SSL_KEYSTORE_FILENAME=k.jks",
                    "KAFKA_TLS_CLIENT_AUTH=required", "KAFKA_SECURITY_PROTOCOL=SSL",
                    "KAFKA_INTER_BROKER_PASSWORD=secret"));
    const char *const *names =
        LIST("KAFKA_OPTS", "KAFKA_CLIENT_USERS", "KAFKA_SSL_KEYSTORE_FILENAME",
             "KAFKA_TLS_CLIENT_AUTH", "KAFKA_SECURITY_PROTOCOL", "KAFKA_INTER_BROKER_PASSWORD");
    for (; *names != NULL; names++)
        expect(*names, "");
}

TEST(every_refused_allocation_is_reported)
{
    set_files(LIST("/etc/kafka/secrets/c=secret",
                   "/j.conf=ssl.KafkaServer { a.PlainLoginModule required; };"));
    const char *const *variables =
        LIST("KAFKA_ADVERTISED_LISTENERS=SASL_SSL://a:1", JAAS, "KAFKA_SSL_KEY_CREDENTIALS=c",
             "KAFKA_CLIENT_USERS=ann", "KAFKA_CLIENT_PASSWORDS=a", "KAFKA_PORT=1");
    bool fired = true;
    for (long refused = 0; fired; refused++) {
        memory_fault_arm(refused);
        enum error error = translate(variables);
        fired = memory_fault_fired() != 0;
        memory_fault_arm(-1);
        assert_int_equal(error, fired ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
    }
}
