/* SPDX-License-Identifier: Apache-2.0 */
/* The defaults of the image, for keys that no file, variable or flag has set. */
#include "config/node/endpoint.h"
#include "config/node/environment_internal.h"

#include <strings.h>

static bool has_value(const struct config_set *config, const char *key)
{
    const char *value = config_set_get(config, key);
    return value != NULL && value[0] != '\0';
}

static bool has_quorum(const struct config_set *config)
{
    return (has_value(config, "controller.quorum.voters") ||
            has_value(config, "controller.quorum.bootstrap.servers")) &&
           !has_value(config, "topicfs.nodes");
}

/* Debezium's image has these variables. Their names are common, so they count only in a quorum. */
static void default_place_in_quorum(struct translation *translation)
{
    static const char *const ids[] = {"NODE_ID", "BROKER_ID"};
    const struct config_set *config = translation->config;
    if (!has_quorum(config) || has_value(config, "node.id") || has_value(config, "broker.id"))
        return;
    for (size_t i = 0; i < sizeof ids / sizeof *ids; i++)
        translation_default(translation, ids[i], "node.id",
                            translation_variable(translation, ids[i]));
    const char *role = translation_variable(translation, "NODE_ROLE");
    if (role != NULL && strcmp(role, "combined") != 0)
        translation_default(translation, "NODE_ROLE", "process.roles", role);
}

/* Several images begin with Kafka's sample configuration, which has this name. */
static void default_controller_name(struct translation *translation)
{
    const char *list = config_node_value(translation->config, "listeners", NULL);
    struct slice element;
    struct endpoint listener;
    while (config_list_next(&list, &element)) {
        if (endpoint_parse(element, &listener, NULL) == ERROR_NONE &&
            strcmp(listener.name, "CONTROLLER") == 0)
            translation_default(translation, "KAFKA_LISTENERS", "controller.listener.names",
                                "CONTROLLER");
    }
}

/* Removes the key, so that no warning calls it a setting without effect. */
static const char *take_value(struct translation *translation, const char *key,
                              const char *otherwise)
{
    if (!has_value(translation->config, key))
        return otherwise;
    const char *value =
        translation_format(translation, "%s", config_set_get(translation->config, key));
    (void)config_set_remove(translation->config, key);
    return value;
}

/* Before Kafka 3.0 these keys described a single PLAINTEXT listener. */
static void use_old_address(struct translation *translation)
{
    static const char name[] = "KAFKA_ADVERTISED_HOST_NAME";
    const struct config_set *config = translation->config;
    const char *listeners = config_set_get(config, "listeners");
    if (has_value(config, "advertised.listeners") || has_quorum(config) ||
        has_value(config, "topicfs.nodes"))
        return;
    if (listeners != NULL &&
        (strncmp(listeners, "PLAINTEXT:", strlen("PLAINTEXT:")) != 0 ||
         strchr(listeners, ',') != NULL || !has_value(config, "advertised.host.name")))
        return;
    const char *port =
        listeners != NULL ? strrchr(listeners, ':') + 1 : take_value(translation, "port", "9092");
    const char *told_port = take_value(translation, "advertised.port", port);
    const char *host = take_value(translation, "advertised.host.name", "");
    if (strcmp(host, "0.0.0.0") == 0)
        host = "localhost";
    bool is_local =
        host[0] == '\0' || strcmp(host, "localhost") == 0 || strcmp(host, "127.0.0.1") == 0;
    /* The image's default serves localhost:9092, and other containers too. */
    if (listeners == NULL && is_local && strcmp(port, "9092") == 0 && strcmp(told_port, port) == 0)
        return;
    translation_default(translation, name, "listeners",
                        translation_format(translation, "PLAINTEXT://:%s", port));
    translation_put(translation, name, "advertised.listeners",
                    translation_format(translation, "PLAINTEXT://%s:%s", host, told_port));
}

/* The advertised listeners, on every address. */
static void derive_listeners(struct translation *translation, const char *advertised)
{
    static const char name[] = "KAFKA_ADVERTISED_LISTENERS";
    struct endpoint endpoints[ENDPOINTS_MAX];
    struct failure wrong = {0};
    uint32_t count = 0;
    const char *list = "";
    if (endpoint_parse_list("advertised.listeners", advertised, endpoints, &count, &wrong) !=
        ERROR_NONE)
        translation_refuse(translation, name, "%s", wrong.where);
    for (uint32_t i = 0; i < count; i++)
        list = translation_format(translation, "%s%s%s://:%u", list, i == 0 ? "" : ",",
                                  endpoints[i].name, endpoints[i].port);
    translation_put(translation, name, "listeners", list);
}

/* Without advertised listeners and voters, settings_listeners.c chooses. */
static void default_listeners(struct translation *translation)
{
    const struct config_set *config = translation->config;
    const char *advertised = config_set_get(config, "advertised.listeners");
    if (has_value(config, "listeners"))
        return;
    if (advertised != NULL)
        derive_listeners(translation, advertised);
    else if (has_quorum(config))
        translation_put(translation, "KAFKA_LISTENERS", "listeners", "PLAINTEXT://:9092");
}

/* A compose file mounts its volume where its image keeps the data. */
static const char *data_directory(const struct environment *environment)
{
    if (environment->is_volume("/bitnami/kafka/data") || environment->is_volume("/bitnami/kafka") ||
        environment->is_volume("/bitnami"))
        return "/bitnami/kafka/data";
    /* A container with such a volume may have its data in the usual place, and must find it. */
    if ((environment->is_volume("/kafka/data") || environment->is_volume("/kafka")) &&
        !environment->exists("/var/lib/kafka/data/meta.properties"))
        return "/kafka/data";
    return "/var/lib/kafka/data";
}

static void default_data_directory(struct translation *translation)
{
    if (config_node_value(translation->config, "log.dirs", NULL) == NULL)
        translation_put(translation, "KAFKA_LOG_DIRS", "log.dirs",
                        data_directory(translation->environment));
}

/* Kafka lets everybody in unless it is told otherwise. Older bitnami images have a switch. */
static void default_to_open(struct translation *translation)
{
    static const char name[] = "ALLOW_PLAINTEXT_LISTENER";
    const char *value = translation_variable(translation, name);
    bool allows = value == NULL || strcasecmp(value, "yes") == 0 ||
                  strcasecmp(value, "true") == 0 || strcmp(value, "1") == 0;
    translation_default(translation, name, "topicfs.insecure", allows ? "true" : "false");
}

/* Mistakes in the listeners are refused later, with the rest of the settings. */
static void secure_listeners(struct translation *translation)
{
    const struct config_set *config = translation->config;
    const char *list = config_node_value(config, "listeners", NULL);
    const char *map = config_node_value(config, "listener.security.protocol.map", NULL);
    bool has_tls = false, has_sasl = false;
    struct slice element;
    while (config_list_next(&list, &element)) {
        struct endpoint listener;
        if (endpoint_parse(element, &listener, NULL) != ERROR_NONE ||
            endpoint_protocol(map, listener.name, &listener.protocol, NULL) != ERROR_NONE)
            continue;
        has_tls |= listener_protocol_has_tls(listener.protocol);
        has_sasl |= listener_protocol_has_sasl(listener.protocol);
    }
    environment_secure(translation, has_tls, has_sasl);
}

enum error environment_complete(const struct environment *environment, struct config_set *config,
                                struct failure *failure)
{
    struct translation translation = translation_start(environment, config, failure);
    default_place_in_quorum(&translation);
    use_old_address(&translation);
    default_listeners(&translation);
    default_controller_name(&translation);
    default_data_directory(&translation);
    default_to_open(&translation);
    secure_listeners(&translation);
    return translation_end(&translation);
}
