/* SPDX-License-Identifier: Apache-2.0 */
/* The node's own readers do the work: of properties files, of JAAS texts and of stores. */
#include "tools/properties.h"

#include "base/typed_text.h"
#include "secure/jaas.h"

#include <errno.h>
#include <strings.h>

enum { FILE_BYTES_MAX = 1 << 20 };

static struct property *property_find(const struct properties *properties, const char *key)
{
    struct property *property = properties->first;
    while (property != NULL && strcmp(property->key, key) != 0)
        property = property->next;
    return property;
}

void properties_set(struct properties *properties, const char *key, const char *value)
{
    struct tool *tool = properties->tool;
    struct property *property = property_find(properties, key);
    if (property == NULL) {
        property = tool_allocate(tool, 1, sizeof *property);
        property->key = tool_format(tool, "%s", key);
        property->next = properties->first;
        properties->first = property;
    }
    property->value = tool_format(tool, "%s", value);
    property->is_used = false;
}

bool properties_has(const struct properties *properties, const char *key)
{
    return property_find(properties, key) != NULL;
}

/* Does not ask for the size: the file may be a pipe that keeps a password off the disk. */
static const char *file_read(struct tool *tool, const char *path, size_t *ret_size)
{
    char *bytes = tool_allocate(tool, FILE_BYTES_MAX + 2, 1);
    FILE *file = fopen(path, "re");
    if (file == NULL)
        tool_fail(tool, "%s: %s", path, strerror(errno));
    *ret_size = fread(bytes, 1, FILE_BYTES_MAX + 1, file);
    if (ferror(file))
        tool_fail(tool, "%s: %s", path, strerror(errno));
    (void)fclose(file);
    if (*ret_size > FILE_BYTES_MAX)
        tool_fail(tool, "%s is larger than 1 MiB", path);
    if (typed_is_utf16(slice_from(bytes, *ret_size)))
        tool_fail(tool, "%s: " TYPED_UTF16_PROBLEM, path);
    return bytes;
}

static enum error property_add(void *properties, const char *key, const char *value)
{
    properties_set(properties, key, value);
    return ERROR_NONE;
}

struct properties properties_load(struct tool *tool, const char *file_option,
                                  const char *pair_option)
{
    struct properties properties = {.tool = tool};
    const char *path = tool_value(tool, file_option), *pair;
    uint32_t line = 0, position = 0;
    if (path != NULL) {
        size_t size;
        const char *text = file_read(tool, path, &size);
        enum error error = config_parse_properties(text, size, property_add, &properties, &line);
        if (error != ERROR_NONE)
            tool_fail(tool, "%s line %u: %s", path, line,
                      error == ERROR_MALFORMED ? "a NUL, or \\u without four hexadecimal digits"
                                               : error_text(error));
    }
    while (pair_option != NULL && (pair = tool_next(tool, pair_option, &position)) != NULL) {
        int size = (int)strcspn(pair, "=");
        properties_set(&properties, tool_format(tool, "%.*s", size, pair),
                       pair + size + (pair[size] == '='));
    }
    return properties;
}

const char *properties_take(struct properties *properties, const char *key, const char *absent)
{
    struct property *property = property_find(properties, key);
    if (property == NULL)
        return absent;
    property->is_used = true;
    return property->value;
}

/* Kafka trims the values of a client's keys. A formatter's separators keep their blanks. */
const char *properties_take_trimmed(struct properties *properties, const char *key,
                                    const char *absent)
{
    const char *value = properties_take(properties, key, NULL);
    if (value == NULL)
        return absent;
    struct slice trimmed = typed_trim(slice_of(value));
    return tool_format(properties->tool, "%.*s", SLICE_PRINT(trimmed));
}

bool properties_take_flag(struct properties *properties, const char *key, bool absent)
{
    return strcasecmp(properties_take_trimmed(properties, key, absent ? "true" : "false"),
                      "true") == 0;
}

int64_t properties_take_ms(struct properties *properties, const char *key, int64_t absent)
{
    const char *text = properties_take_trimmed(properties, key, NULL);
    return text == NULL ? absent : tool_parse_number(properties->tool, key, text, INT32_MAX);
}

void properties_warn_unused(struct properties *properties, const char *prefix)
{
    for (struct property *each = properties->first; each != NULL; each = each->next) {
        if (each->is_used || strncmp(each->key, prefix, strlen(prefix)) != 0)
            continue;
        tool_warn(properties->tool, "the property %s has no effect here", each->key);
        each->is_used = true;
    }
}

char **properties_brokers(struct properties *properties, uint32_t *ret_count)
{
    struct tool *tool = properties->tool;
    const char *list = properties_take(properties, "bootstrap.servers", tool->default_brokers);
    if (list == NULL || tool_has(tool, "bootstrap-server"))
        list = tool_required(tool, "bootstrap-server");
    char **brokers = tool_split(tool, list, ',', ret_count);
    if (*ret_count == 0)
        tool_fail(tool, "--bootstrap-server names no broker");
    for (uint32_t i = 0; i < *ret_count; i++) {
        char *scheme_end = strstr(brokers[i], "://");
        if (scheme_end != NULL)
            brokers[i] = scheme_end + strlen("://");
        const char *colon = strrchr(brokers[i], ':');
        if (colon == NULL)
            tool_fail(tool, "Invalid url in bootstrap.servers: %s is not HOST:PORT", brokers[i]);
        (void)tool_parse_number(tool, "the port of a broker", colon + 1, UINT16_MAX);
    }
    return brokers;
}

/* ---- security ---- */

static void store_read(struct properties *properties, bool wants_key, struct tls_store *ret_store)
{
    struct tool *tool = properties->tool;
    const char *prefix = wants_key ? "ssl.keystore" : "ssl.truststore";
    struct failure failure = {0};
    struct tls_store_settings settings = {
        .location =
            properties_take_trimmed(properties, tool_format(tool, "%s.location", prefix), NULL),
        .password =
            properties_take_trimmed(properties, tool_format(tool, "%s.password", prefix), NULL),
        .certificates = properties_take_trimmed(
            properties,
            wants_key ? "ssl.keystore.certificate.chain" : "ssl.truststore.certificates", NULL),
        .key = wants_key ? properties_take_trimmed(properties, "ssl.keystore.key", NULL) : NULL,
        .key_password = properties_take_trimmed(properties, "ssl.key.password", NULL),
    };
    (void)properties_take(properties, tool_format(tool, "%s.type", prefix), NULL); /* Bytes tell. */
    if (!tls_store_is_set(&settings))
        return;
    enum error error = tls_store_read(&settings, wants_key, ret_store, &failure);
    if (error != ERROR_NONE)
        tool_fail(tool, "%s", failure.code != ERROR_NONE ? failure.where : error_text(error));
}

/* The section KafkaClient of the file that KAFKA_OPTS names to Java. NULL: there is none. */
static const char *jaas_from_file(struct tool *tool)
{
    static const char flag[] = "-Djava.security.auth.login.config=";
    const char *options = getenv("KAFKA_OPTS");
    const char *path = options == NULL ? NULL : strstr(options, flag);
    size_t size;
    if (path == NULL)
        return NULL;
    path += strlen(flag);
    path = tool_format(tool, "%.*s", (int)strcspn(path, " \t\n"), path);
    const char *section = strstr(file_read(tool, path, &size), "KafkaClient");
    section = section == NULL ? NULL : strchr(section, '{');
    if (section == NULL)
        return NULL;
    const char *end = ++section;
    for (bool is_quoted = false; *end != '\0' && (is_quoted || *end != '}'); end++) {
        is_quoted ^= *end == '"';
        end += *end == '\\' && end[1] != '\0';
    }
    return tool_format(tool, "%.*s", (int)(end - section), section);
}

static const char *jaas_required(struct tool *tool, const char *jaas, const char *name)
{
    size_t size = strlen(jaas) + 1;
    char *value = tool_allocate(tool, size, 1);
    if (jaas_option(jaas, name, value, size) != ERROR_NONE)
        tool_fail(tool, "sasl.jaas.config has no %s", name);
    return value;
}

static void sasl_read(struct properties *properties, struct security *security)
{
    struct tool *tool = properties->tool;
    struct failure failure = {0};
    const char *mechanism = properties_take_trimmed(properties, "sasl.mechanism", "GSSAPI");
    if (!sasl_mechanism_find(slice_of(mechanism), &security->mechanism) ||
        security->mechanism == SASL_OAUTHBEARER)
        tool_fail(tool,
                  "sasl.mechanism=%s is not supported: use PLAIN, SCRAM-SHA-256 or "
                  "SCRAM-SHA-512",
                  mechanism);
    const char *jaas = properties_take_trimmed(properties, "sasl.jaas.config", NULL);
    if (jaas == NULL && (jaas = jaas_from_file(tool)) == NULL)
        tool_fail(tool, "security.protocol=%s needs sasl.jaas.config", security->protocol);
    if (jaas_check(jaas, &failure) == JAAS_INVALID)
        tool_fail(tool, "sasl.jaas.config: %s", failure.where);
    security->user = jaas_required(tool, jaas, "username");
    security->password = jaas_required(tool, jaas, "password");
    properties_warn_unused(properties, "sasl.");
}

struct security security_read(struct properties *properties)
{
    const char *protocol = properties_take_trimmed(properties, "security.protocol", "PLAINTEXT");
    struct security security = {.protocol = protocol,
                                .has_sasl = strncasecmp(protocol, "SASL_", 5) == 0};
    const char *transport = protocol + (security.has_sasl ? 5 : 0);
    security.has_tls = strcasecmp(transport, "SSL") == 0;
    if (!security.has_tls && strcasecmp(transport, "PLAINTEXT") != 0)
        tool_fail(properties->tool,
                  "security.protocol=%s is none of PLAINTEXT, SSL, SASL_PLAINTEXT and SASL_SSL",
                  protocol);
    if (security.has_sasl)
        sasl_read(properties, &security);
    if (security.has_tls) {
        security.checks_name =
            properties_take_trimmed(properties, "ssl.endpoint.identification.algorithm",
                                    "https")[0] != '\0';
        store_read(properties, true, &security.keystore);
        store_read(properties, false, &security.truststore);
        properties_warn_unused(properties, "ssl.");
    }
    return security;
}

void security_done(struct security *security)
{
    tls_store_done(&security->keystore);
    tls_store_done(&security->truststore);
}
