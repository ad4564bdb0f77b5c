/* SPDX-License-Identifier: Apache-2.0 */
/* The node's own reader of properties files does the work, and broker/login that of the login. */
#include "tools/properties.h"

#include "base/typed_text.h"
#include "config/config.h"

#include <strings.h>

enum { FILE_MEBIBYTES_MAX = 1 };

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

static enum error property_add(void *properties, const char *key, const char *value)
{
    properties_set(properties, key, value);
    return ERROR_NONE;
}

static struct properties file_load(struct tool *tool, const char *path)
{
    struct properties properties = {.tool = tool};
    uint32_t line = 0;
    struct slice text = tool_read_file(tool, path, FILE_MEBIBYTES_MAX);
    if (typed_has_nul(text))
        tool_fail(tool, "%s: " TYPED_NUL_PROBLEM, path);
    enum error error = config_parse_properties((const char *)text.data, text.size, property_add,
                                               &properties, &line);
    if (error != ERROR_NONE)
        tool_fail(tool, "%s line %u: %s", path, line,
                  error == ERROR_MALFORMED ? "\\u without four hexadecimal digits"
                                           : error_text(error));
    properties.text = text;
    return properties;
}

/* Kafka's tools refuse a broker without a port. The commands of topicfs take it, as kcat does. */
static char **brokers_split(struct tool *tool, const char *list, uint32_t *ret_count)
{
    char **each = tool_split(tool, list, ',', ret_count);
    for (uint32_t i = 0; tool->default_brokers != NULL && i < *ret_count; i++) {
        const char *colon = strrchr(each[i], ':');
        if (colon == NULL || strpbrk(colon, "/]") != NULL)
            each[i] = tool_format(tool, "%s:9092", each[i]);
    }
    return each;
}

/* Tells whether each of `brokers` is in `servers`, or is this machine with the port of one. */
static bool brokers_are_among(struct tool *tool, const char *brokers, const char *servers)
{
    uint32_t count, known_count, found = 0;
    char **each = brokers_split(tool, brokers, &count);
    char **known = brokers_split(tool, servers, &known_count);
    for (uint32_t i = 0; i < count; i++) {
        struct slice host = slice_from(each[i], strcspn(each[i], ":"));
        bool is_local = each[i][host.size] == ':' && (slice_equals_text(host, "localhost") ||
                                                      slice_equals_text(host, "127.0.0.1"));
        bool is_known = is_local && known_count == 0;
        for (uint32_t k = 0; k < known_count && !is_known; k++)
            is_known = is_local ? slice_ends_with(slice_of(known[k]), each[i] + host.size)
                                : strcmp(each[i], known[k]) == 0;
        found += is_known;
    }
    return found == count;
}

/* The second key is librdkafka's name for the first. */
static const char *servers_take(struct properties *properties, const char *absent)
{
    return properties_take_trimmed(
        properties, "bootstrap.servers",
        properties_take_trimmed(properties, "metadata.broker.list", absent));
}

/* The login in the environment's file is not sent to another cluster. */
static struct properties environment_load(struct tool *tool)
{
    const struct properties none = {.tool = tool};
    const char *path = getenv("TOPICFS_CLIENT_CONFIG");
    const char *brokers = tool_value(tool, "bootstrap-server");
    if (path == NULL || path[0] == '\0')
        return none;
    struct properties properties = file_load(tool, path);
    const char *servers = servers_take(&properties, "");
    /* A certificate has the names in the file, and seldom localhost. */
    properties.keeps_brokers =
        servers[0] != '\0' &&
        strcasestr(properties_take(&properties, "security.protocol", ""), "SSL") != NULL;
    if (brokers == NULL || brokers_are_among(tool, brokers, servers))
        return properties;
    if (properties_has(&properties, "security.protocol"))
        tool_warn(tool, "%s names other brokers, so only --command-config uses its login", path);
    return none;
}

struct properties properties_load(struct tool *tool, const char *file_option,
                                  const char *pair_option)
{
    struct properties properties = {.tool = tool};
    const char *path = tool_value(tool, file_option), *pair;
    uint32_t position = 0;
    if (path != NULL)
        properties = file_load(tool, path);
    else if (strcmp(file_option, "command-config") == 0)
        properties = environment_load(tool);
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
    const char *list = servers_take(properties, NULL);
    properties->has_default_brokers =
        list == NULL && tool->default_brokers != NULL && !tool_has(tool, "bootstrap-server");
    if (properties->has_default_brokers)
        list = tool->default_brokers(
            tool, properties_take_trimmed(properties, "security.protocol", "PLAINTEXT"));
    if (list == NULL || (tool_has(tool, "bootstrap-server") && !properties->keeps_brokers))
        list = tool_required(tool, "bootstrap-server");
    char **brokers = brokers_split(tool, list, ret_count);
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

static void login_keys_put(struct properties *properties, const char *prefix, struct login *login)
{
    for (struct property *each = properties->first; each != NULL; each = each->next) {
        struct failure failure = {0};
        if (strncmp(each->key, prefix, strlen(prefix)) != 0)
            continue;
        enum error error = login_put(login, each->key, each->value, &failure);
        each->is_used = error == ERROR_NONE;
        if (error != ERROR_NONE && error != ERROR_NOT_FOUND && error != ERROR_NOT_PERMITTED)
            tool_fail(properties->tool, "%s", failure.where);
    }
    properties_warn_unused(properties, prefix);
}

struct login *properties_login(struct properties *properties)
{
    struct tool *tool = properties->tool;
    struct failure failure = {0};
    const char *protocol = properties_take_trimmed(properties, "security.protocol", "PLAINTEXT");
    const char *client_id = properties_has(properties, "client.id")
                                ? property_find(properties, "client.id")->value
                                : tool->name;
    struct login *login = login_new();
    if (login == NULL)
        tool_fail(tool, "out of memory");
    if (strcasestr(protocol, "SSL") != NULL)
        login_keys_put(properties, "ssl.", login);
    if (strcasestr(protocol, "SASL") != NULL) {
        login_keys_put(properties, "sasl.", login);
        login_keys_put(properties, "https.", login);
    }
    if (login_put(login, "security.protocol", protocol, &failure) != ERROR_NONE ||
        login_put(login, "client.id", client_id, &failure) != ERROR_NONE ||
        login_finish(login, &failure) != ERROR_NONE)
        tool_fail(tool, "%s", failure.where);
    return login;
}
