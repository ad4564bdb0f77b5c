/* SPDX-License-Identifier: Apache-2.0 */
/* The node's own reader of properties files does the work, and broker/login that of the login. */
#include "tools/properties.h"

#include "base/typed_text.h"
#include "config/config.h"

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
