/* SPDX-License-Identifier: Apache-2.0 */
/* Most keys have the same name in Java and in librdkafka. Stores and logins are translated. */
#include "tools/console.h"

#include "login/conversation.h"
#include "login/tls_client.h"

#include <errno.h>
#include <openssl/pem.h>
#include <sys/mman.h>
#include <syslog.h>

enum { REASON_BYTES = 512 };

void console_default(struct properties *properties, const char *key, const char *value)
{
    if (!properties_has(properties, key))
        properties_set(properties, key, value);
}

void console_class_check(const struct tool *tool, const char *option, const char *name)
{
    const char *class = tool_value(tool, option);
    const char *dot = class == NULL ? NULL : strrchr(class, '.');
    if (class != NULL && (dot == NULL || strcmp(dot + 1, name) != 0))
        tool_fail(tool, "--%s %s is not supported: there is only %s", option, class, name);
}

static void put(const struct tool *tool, rd_kafka_conf_t *configuration, const char *key,
                const char *value)
{
    char reason[REASON_BYTES];
    if (rd_kafka_conf_set(configuration, key, value, reason, sizeof reason) != RD_KAFKA_CONF_OK)
        tool_fail(tool, "%s", reason);
}

/* librdkafka 2.0 reads a whole chain only from a file. This one is in memory, and has no name.
 * The caller closes it once the client is made. */
static FILE *store_put(struct tool *tool, rd_kafka_conf_t *configuration, const struct login *login,
                       bool wants_key)
{
    const struct tls_store_settings settings = tls_client_store(login, wants_key);
    struct tls_store store;
    struct failure failure = {0};
    if (!tls_store_is_set(&settings))
        return NULL;
    enum error error = tls_store_read(&settings, wants_key, &store, &failure);
    if (error != ERROR_NONE)
        tool_fail(tool, "%s", failure.code != ERROR_NONE ? failure.where : error_text(error));
    FILE *file = fdopen(memfd_create("store", MFD_CLOEXEC), "w");
    bool is_written = file != NULL;
    if (is_written && wants_key)
        is_written = PEM_write_PrivateKey(file, store.key, NULL, NULL, 0, NULL, NULL) == 1 &&
                     PEM_write_X509(file, store.certificate) == 1;
    for (int i = 0; is_written && i < sk_X509_num(store.certificates); i++)
        is_written = PEM_write_X509(file, sk_X509_value(store.certificates, i)) == 1;
    if (!is_written || fflush(file) != 0)
        tool_fail(tool, "a store cannot be copied: %s", strerror(errno));
    tls_store_done(&store);
    const char *path = tool_format(tool, "/proc/self/fd/%d", fileno(file));
    put(tool, configuration, wants_key ? "ssl.certificate.location" : "ssl.ca.location", path);
    if (wants_key)
        put(tool, configuration, "ssl.key.location", path);
    return file;
}

static void login_pass(struct tool *tool, rd_kafka_conf_t *configuration, const struct login *login)
{
    static const char *const keys[] = {"security.protocol", "ssl.endpoint.identification.algorithm",
                                       "ssl.ca.location",   "ssl.ca.pem",
                                       "ssl.crl.location",  "sasl.mechanism",
                                       "sasl.username",     "sasl.password"};
    static const char *const unused[] = {
        "ssl.cipher.suites", "ssl.enabled.protocols", "ssl.protocol",        "ssl.curves.list",
        "ssl.sigalgs.list",  "ssl.providers",         "sasl.scram.tokenauth"};
    for (size_t i = 0; i < sizeof unused / sizeof unused[0]; i++) {
        if (login_value(login, unused[i]) != NULL)
            tool_warn(tool, "the property %s has no effect here", unused[i]);
    }
    const char *mechanism = login_value(login, "sasl.mechanism");
    if (mechanism != NULL && strcmp(mechanism, "PLAIN") != 0 && strncmp(mechanism, "SCRAM", 5) != 0)
        tool_fail(tool,
                  "sasl.mechanism=%s is not supported for records: use PLAIN, SCRAM-SHA-256 or "
                  "SCRAM-SHA-512",
                  mechanism);
    /* librdkafka before 2.0 does not check the broker's name by default. */
    put(tool, configuration, "ssl.endpoint.identification.algorithm", "https");
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        if (login_value(login, keys[i]) != NULL)
            put(tool, configuration, keys[i], login_value(login, keys[i]));
    }
}

/* Java names classes. librdkafka cannot mix the cooperative assignor with others, and then Java
 * does not cooperate either. */
static void assignors_translate(struct properties *properties)
{
    static const char key[] = "partition.assignment.strategy";
    const char *classes = properties_take(properties, key, "");
    const char *range = strstr(classes, ".RangeAssignor"),
               *round = strstr(classes, ".RoundRobinAssignor");
    if (range != NULL && round != NULL)
        properties_set(properties, key, range < round ? "range,roundrobin" : "roundrobin,range");
    else if (range != NULL || round != NULL)
        properties_set(properties, key, range != NULL ? "range" : "roundrobin");
    else if (strstr(classes, ".CooperativeStickyAssignor") != NULL)
        properties_set(properties, key, "cooperative-sticky");
    else if (strchr(classes, '.') != NULL)
        tool_warn(properties->tool, "%s=%s has no effect here", key, classes);
    else if (classes[0] != '\0')
        properties_set(properties, key, classes);
}

/* librdkafka refuses a `limit` below `key`, and Java does not. So the default of `key` gives way.
 */
static void default_lower(struct properties *properties, const char *key, int64_t usual,
                          const char *limit)
{
    const char *value = properties_take_trimmed(properties, limit, NULL);
    if (value == NULL)
        return;
    properties_set(properties, limit, value);
    if (tool_parse_signed(properties->tool, limit, value) < usual)
        console_default(properties, key, value);
}

static void values_translate(struct properties *properties)
{
    /* A row has a key, Java's value and librdkafka's value. */
    static const char *const values[][3] = {
        {"auto.offset.reset", "none", "error"},
        {"batch.size", "0", "1"},
        {"retry.backoff.ms", "0", "1"},
        {"fetch.min.bytes", "0", "1"},
        {"connections.max.idle.ms", "-1", "0"},
        {"socket.send.buffer.bytes", "-1", "0"},
        {"socket.receive.buffer.bytes", "-1", "0"},
    };
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        const char *value = properties_take_trimmed(properties, values[i][0], NULL);
        if (value != NULL)
            properties_set(properties, values[i][0],
                           strcmp(value, values[i][1]) == 0 ? values[i][2] : value);
    }
    assignors_translate(properties);
    default_lower(properties, "session.timeout.ms", 45000, "max.poll.interval.ms");
    default_lower(properties, "message.max.bytes", 1000000, "fetch.max.bytes");
}

static void others_put(struct properties *properties, rd_kafka_conf_t *configuration)
{
    static const char *const renamed[][2] = {
        {"max.request.size", "message.max.bytes"},
        {"send.buffer.bytes", "socket.send.buffer.bytes"},
        {"receive.buffer.bytes", "socket.receive.buffer.bytes"},
        {"fetch.max.wait.ms", "fetch.wait.max.ms"},
        {"metadata.max.age.ms", "topic.metadata.refresh.interval.ms"},
    };
    /* Java's console tools replace these too. */
    static const char *const replaced[] = {"key.serializer", "value.serializer", "key.deserializer",
                                           "value.deserializer"};
    char reason[REASON_BYTES];
    for (size_t i = 0; i < sizeof replaced / sizeof replaced[0]; i++)
        (void)properties_take(properties, replaced[i], NULL);
    for (size_t i = 0; i < sizeof renamed / sizeof renamed[0]; i++) {
        const char *value = properties_take(properties, renamed[i][0], NULL);
        if (value != NULL)
            properties_set(properties, renamed[i][1], value);
    }
    values_translate(properties);
    for (struct property *each = properties->first; each != NULL; each = each->next) {
        if (each->is_used || strncmp(each->key, "ssl.", 4) == 0 ||
            strncmp(each->key, "sasl.", 5) == 0)
            continue;
        rd_kafka_conf_res_t result = rd_kafka_conf_set(
            configuration, each->key, properties_take_trimmed(properties, each->key, ""), reason,
            sizeof reason);
        if (result == RD_KAFKA_CONF_INVALID)
            tool_fail(properties->tool, "%s", reason);
        each->is_used = result == RD_KAFKA_CONF_OK;
    }
    properties_warn_unused(properties, "");
}

/* librdkafka takes a refused ApiVersions for a sign of an old broker, and tries again for ever. */
static void admission_check(const struct tool *tool, const char *text)
{
    struct failure failure = {0};
    const char *request = strstr(text, ": ApiVersionRequest failed");
    if (request == NULL ||
        strstr(request, rd_kafka_err2str(RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED)) == NULL)
        return;
    (void)conversation_user_refused(&failure);
    tool_fail(tool, "%.*s: %s", (int)(request - text), text, failure.where);
}

/* Runs on librdkafka's threads, so also while the producer waits for its input. */
static void logged(const rd_kafka_t *client, int level, const char *facility, const char *text)
{
    admission_check(rd_kafka_opaque(client), text);
    if (level <= LOG_WARNING && strcmp(facility, "CONFWARN") != 0)
        tool_warn(rd_kafka_opaque(client), "%s", text);
}

/* librdkafka retries everything. Java's client gives up after these. */
static void failed(rd_kafka_t *client, int error, const char *reason, void *tool)
{
    (void)client;
    if (error == RD_KAFKA_RESP_ERR__AUTHENTICATION || error == RD_KAFKA_RESP_ERR__FATAL ||
        strstr(reason, "SSL alert number") != NULL || /* TLS 1.3 refuses after the handshake. */
        (error == RD_KAFKA_RESP_ERR__SSL && strstr(reason, "certificate") != NULL))
        tool_fail(tool, "%s", reason);
}

rd_kafka_t *console_open(struct properties *properties, rd_kafka_type_t type,
                         rd_kafka_conf_t *configuration)
{
    struct tool *tool = properties->tool;
    char reason[REASON_BYTES];
    uint32_t count;
    char **brokers = properties_brokers(properties, &count);
    const char *list = brokers[0];
    for (uint32_t i = 1; i < count; i++)
        list = tool_format(tool, "%s,%s", list, brokers[i]);
    put(tool, configuration, "bootstrap.servers", list);
    struct login *login = properties_login(properties);
    login_pass(tool, configuration, login);
    FILE *files[] = {store_put(tool, configuration, login, true),
                     store_put(tool, configuration, login, false)};
    login_free(login);
    console_default(properties, "reconnect.backoff.max.ms", "1000");
    others_put(properties, configuration);
    rd_kafka_conf_set_opaque(configuration, tool);
    rd_kafka_conf_set_log_cb(configuration, logged);
    rd_kafka_conf_set_error_cb(configuration, failed);
    rd_kafka_t *client = rd_kafka_new(type, configuration, reason, sizeof reason);
    if (client == NULL)
        tool_fail(tool, "%s", reason);
    for (size_t i = 0; i < 2; i++) {
        if (files[i] != NULL)
            (void)fclose(files[i]);
    }
    return client;
}
