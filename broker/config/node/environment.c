/* SPDX-License-Identifier: Apache-2.0 */
/* Which variables are keys, and how they spell them. */
#include "base/text.h"
#include "base/typed_text.h"
#include "config/node/environment_internal.h"
#include "config/node/listener_keys.h"
#include "config/node/unknown_keys.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdio.h>
#include <strings.h>

enum { NAME_BYTES = 256 };

static const char listener_prefix[] = "listener.name.";

/* ---- variables that are not keys ---- */

/* Each list holds patterns of fnmatch(3). */
static const char *const passed_over[] = {
    /* The JVM and its logging. */
    "KAFKA_VERSION", "KAFKA_*_OPTS", "KAFKA_JMX_*", "KAFKA_LOG4J_*", "KAFKA_TOOLS_LOG4J_*",
    "KAFKA_DEBUG", "KAFKA_HOME", "KAFKA_OPTS",
    /* Kubernetes services and Docker links whose name begins with "kafka". */
    "KAFKA*_SERVICE_HOST", "KAFKA*_SERVICE_PORT", "KAFKA*_SERVICE_PORT_*", "KAFKA*_PORT_[0-9]*",
    "KAFKA_NAME", "KAFKA_ENV_*",
    /* Switches of the images' own scripts. */
    "KAFKA_ENABLE_KRAFT", "KAFKA_SKIP_KRAFT_STORAGE_INIT", "KAFKA_KRAFT_BOOTSTRAP_SCRAM_USERS",
    "KAFKA_CLIENT_LISTENER_NAME", "KAFKA_CLIENT_SASL_MECHANISM",
    /* No image reads these, but many compose files have them. */
    "KAFKA_KRAFT_MODE", "KAFKA_KRAFT_ENABLED",
    /* Read by name elsewhere in this file. */
    "KAFKA_KRAFT_CLUSTER_ID", "KAFKA_MOUNTED_CONF_DIR", NULL};

/* These look like keys of security, but protect nothing in Kafka either. */
static const char *const keys_without_effect[] = {"security.protocol", "rest.*", "kafka.rest.*",
                                                  NULL};

static bool is_passed_over(const char *name, const char *value)
{
    bool is_service_address = fnmatch("*_PORT", name, 0) == 0 && strstr(value, "://") != NULL;
    return is_service_address || key_matches_any(passed_over, name) ||
           environment_is_of_security(name);
}

/* ---- the key of a variable ---- */

/* One underscore is a dot, two are an underscore, three are a hyphen. */
static void key_of(const char *name, char ret_key[NAME_BYTES])
{
    name += strlen(strstr(name, "KAFKA_CFG_") == name ? "KAFKA_CFG_" : "KAFKA_");
    while (*name != '\0') {
        size_t run = strspn(name, "_");
        run = run > 3 ? 3 : run;
        *ret_key++ = (char)(run == 0 ? tolower((unsigned char)*name) : "._-"[run - 1]);
        name += run == 0 ? 1 : run;
    }
    *ret_key = '\0';
}

static bool is_separator(char c)
{
    return c == '.' || c == '_' || c == '-';
}

/* Whether `text` begins with the listener's name and a dot, whatever separators it has. */
static bool begins_with_listener(const char *text, struct slice name)
{
    for (size_t i = 0; i < name.size; i++) {
        if (text[i] != tolower(name.data[i]) &&
            !(is_separator(text[i]) && is_separator((char)name.data[i])))
            return false;
    }
    return text[name.size] == '.';
}

/* KAFKA_LISTENER_NAME_SASL_SSL_... spells the listener "sasl.ssl". This restores the name, and
 * returns the key behind it; NULL if no listener fits. Among several names, one with a known key
 * behind it wins, and then the longest. */
static const char *restore_listener(const struct config_set *config, char *key)
{
    static const char *const lists[] = {"listener.security.protocol.map", "listeners",
                                        "controller.listener.names"};
    char *text = key + strlen(listener_prefix);
    struct slice longest = SLICE_EMPTY, name;
    bool has_known_key = false;
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        const char *list = config_node_value(config, lists[i], NULL);
        while (config_list_next(&list, &name)) {
            name = typed_trim(slice_from(name.data, strcspn((const char *)name.data, ":,")));
            if (!begins_with_listener(text, name))
                continue;
            bool is_known = config_find(CONFIG_NODE, text + name.size + 1) != NULL;
            if (is_known != has_known_key ? is_known : name.size > longest.size) {
                longest = name;
                has_known_key = is_known;
            }
        }
    }
    for (size_t i = 0; i < longest.size; i++)
        text[i] = (char)tolower(longest.data[i]);
    return longest.size == 0 ? NULL : text + longest.size + 1;
}

/* ---- the value of a variable ---- */

struct unescaping {
    struct translation *translation;
    const char *value;
};

static enum error keep_value(void *context, const char *key, const char *value)
{
    struct unescaping *unescaping = context;
    (void)key;
    unescaping->value = translation_format(unescaping->translation, "%s", value);
    return ERROR_NONE;
}

/* The images write a value into a properties file, so its backslashes escape and continue lines.
 * A line end without a backslash stays in the value, where Java would drop the rest. */
static const char *unescape(struct translation *translation, const char *name, const char *value)
{
    struct unescaping unescaping = {translation, ""};
    struct text line = {0};
    bool is_escaped = false;
    text_add(&line, "key=");
    for (; *value != '\0'; value++) {
        if (*value == '\r')
            continue;
        if (*value == '\n' && !is_escaped)
            text_add(&line, "\\n");
        else
            text_add_bytes(&line, value, 1);
        is_escaped = *value == '\\' && !is_escaped;
    }
    uint32_t number = 0;
    enum error error = line.failed ? ERROR_OUT_OF_MEMORY
                                   : config_parse_properties(line.bytes, line.size, keep_value,
                                                             &unescaping, &number);
    text_done(&line);
    if (error == ERROR_MALFORMED)
        translation_refuse(translation, name,
                           "\\u without four hexadecimal digits: write a backslash as two");
    else if (translation->error == ERROR_NONE)
        translation->error = error;
    return unescaping.value;
}

/* ---- variables that are keys ---- */

static void put_variable(struct translation *translation, const char *name, char *key,
                         const char *value)
{
    const char *own_key = key;
    if (slice_starts_with(slice_of(key), listener_prefix))
        own_key = restore_listener(translation->config, key);
    /* Users of a listener that is not there can log in nowhere. */
    if (own_key == NULL && fnmatch("*.sasl.jaas.config", key, 0) == 0)
        translation_without_effect(translation, name);
    else if (own_key == NULL)
        translation_refuse(translation, name, "it names no listener of this node");
    else if (key_is_risky_mistake(own_key))
        translation_refuse(translation, name, "unknown key %.60s; the nearest known one is %s",
                           own_key, key_suggested(own_key));
    else
        translation_put(translation, name, key, value);
}

/* Many compose files have a line such as KAFKA_DELETE_TOPIC_ENABLED=true, which misspells a guard
 * but only asks for its default. */
static bool may_lose_guard(const char *key, const char *value)
{
    const struct config_row *meant = key_meant(key);
    if (meant == NULL)
        return listener_key_is(key);
    return meant->default_text == NULL || strcasecmp(value, meant->default_text) != 0;
}

/* A possible mistake is kept as a key, so that settings_check judges it like a line of a file. */
static bool is_ignored(const char *key, const char *value)
{
    return key_matches_any(keys_without_effect, key) ||
           (key_is_unknown(key) && !key_is_risky_mistake(key) && !may_lose_guard(key, value));
}

/* NAME_FILE gives NAME the text of a file, unless ".file" is a part of the key itself. */
static void cut_file_suffix(char *name, char *key)
{
    if (fnmatch("*[!_]_FILE", name, 0) != 0 || fnmatch("*.file", key, 0) != 0 ||
        config_find(CONFIG_NODE, key) != NULL || environment_is_of_security(name))
        return;
    name[strlen(name) - strlen("_FILE")] = '\0';
    key[strlen(key) - strlen(".file")] = '\0';
}

/* Variables go in rounds. KAFKA_CFG_ wins over KAFKA_, and the keys of single listeners need the
 * names of the listeners. */
enum { ROUNDS = 4 };

static int round_of(const char *name, const char *key)
{
    return (slice_starts_with(slice_of(key), listener_prefix) ? 2 : 0) +
           (slice_starts_with(slice_of(name), "KAFKA_CFG_") ? 1 : 0);
}

static void apply_variable(struct translation *translation, const char *variable, int round)
{
    char name[NAME_BYTES], key[NAME_BYTES];
    const char *equals = strchr(variable, '=');
    if (equals == NULL || !slice_starts_with(slice_of(variable), "KAFKA_"))
        return;
    (void)snprintf(name, sizeof name, "%.*s", (int)(equals - variable), variable);
    key_of(name, key);
    /* bitnami's KAFKA_TLS_EXTERNAL_CLIENT_AUTH is a key of the listener EXTERNAL. */
    if (fnmatch("tls.?*.client.auth", key, 0) == 0) {
        const char *listener =
            translation_format(translation, "%.*s", (int)(strlen(key) - strlen("tls..client.auth")),
                               key + strlen("tls."));
        (void)snprintf(key, sizeof key, "%s%s.ssl.client.auth", listener_prefix, listener);
    }
    if (round_of(name, key) != round)
        return;
    cut_file_suffix(name, key);
    if (is_passed_over(name, equals + 1))
        return;
    if (equals - variable >= NAME_BYTES)
        translation_refuse(translation, name, "the name is longer than any key");
    if (fnmatch("*.command", key, 0) == 0 && equals[1] != '\0')
        translation_refuse(translation, name,
                           "only topicfs-start runs commands: give the value itself");
    if (is_ignored(key, equals + 1)) {
        if (equals[1] != '\0')
            translation_without_effect(translation, name);
        return;
    }
    const char *value = translation_variable(translation, name);
    if (value != NULL) {
        bool is_file = translation_variable(
                           translation, translation_format(translation, "%s_FILE", name)) != NULL;
        put_variable(translation, name, key, is_file ? value : unescape(translation, name, value));
        return;
    }
    /* Compose files pass unset variables as empty ones. That counts only where it is a value. */
    const struct config_row *row = config_find(CONFIG_NODE, key);
    if (row != NULL && row->default_text != NULL && row->default_text[0] == '\0')
        translation_put(translation, name, key, "");
}

static void put_alias(struct translation *translation, const char *name, const char *key)
{
    translation_put(translation, name, key, translation_variable(translation, name));
}

enum error environment_apply(const struct environment *environment, struct config_set *config,
                             struct failure *failure)
{
    struct translation translation = translation_start(environment, config, failure);
    put_alias(&translation, "CLUSTER_ID", "cluster.id");
    put_alias(&translation, "KAFKA_KRAFT_CLUSTER_ID", "cluster.id");
    put_alias(&translation, "ADVERTISED_HOST_NAME", "advertised.host.name");
    put_alias(&translation, "ADVERTISED_PORT", "advertised.port");
    put_alias(&translation, "ZOOKEEPER_CONNECT", "zookeeper.connect");
    for (int round = 0; round < ROUNDS; round++) {
        for (const char *const *at = environment->variables;
             translation.error == ERROR_NONE && *at != NULL; at++)
            apply_variable(&translation, *at, round);
    }
    return translation_end(&translation);
}

const char *environment_config_file(const struct environment *environment)
{
    static const char *const paths[] = {
        "/mnt/shared/config/server.properties", "/bitnami/kafka/config/server.properties",
        "/opt/bitnami/kafka/config/server.properties", "/opt/kafka/config/server.properties"};
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        if (environment->exists(paths[i]))
            return paths[i];
    }
    return NULL;
}
