/* SPDX-License-Identifier: Apache-2.0 */
/* kafka-configs: the settings of topics, brokers and groups, and the SCRAM passwords of users. */
#include "secure/credential.h"
#include "tools/commands.h"

#include "base/typed_text.h"
#include "wire/api_alter_user_scram_credentials.h"
#include "wire/api_describe_user_scram_credentials.h"
#include "wire/api_incremental_alter_configs.h"

enum { OPERATION_SET = 0, OPERATION_DELETE = 1 };

struct entity {
    const char *type; /* "topic", "broker", "group" or "user". */
    const char *name; /* NULL: all. "": the default of all brokers. */
};

/* "key=value" or "key=[value]". The message never quotes the text: it may hold a password. */
static struct incremental_alter_configs_request_alterable_config pair_read(const struct tool *tool,
                                                                           const char *pair)
{
    const char *sign = strchr(pair, '=');
    if (sign == NULL)
        tool_fail(tool,
                  "Invalid entity config: all configs to be added must be in the format "
                  "\"key=val\" or  \"key=[val1,val2]\" to group values which contain commas.");
    struct slice value = typed_trim(slice_of(sign + 1));
    if (value.size >= 2 && value.data[0] == '[' && value.data[value.size - 1] == ']')
        value = slice_from(value.data + 1, value.size - 2);
    return (struct incremental_alter_configs_request_alterable_config){
        typed_trim(slice_from(pair, (size_t)(sign - pair))), OPERATION_SET, value};
}

static struct incremental_alter_configs_request_alterable_config *changes_read(struct tool *tool,
                                                                               uint32_t *ret_count)
{
    const char *added = tool_value(tool, "add-config"), *deleted = "";
    uint32_t added_count, deleted_count, position = 0;
    for (const char *more; (more = tool_next(tool, "delete-config", &position)) != NULL;)
        deleted = tool_format(tool, "%s,%s", deleted, more);
    char **pairs = tool_split(tool, added == NULL ? "" : added, ',', &added_count);
    char **keys = tool_split(tool, deleted, ',', &deleted_count);
    *ret_count = added_count + deleted_count;
    if (*ret_count == 0)
        tool_fail(tool, "--alter needs --add-config or --delete-config");
    struct incremental_alter_configs_request_alterable_config *changes =
        tool_allocate(tool, *ret_count, sizeof *changes);
    for (uint32_t i = 0; i < added_count; i++)
        changes[i] = pair_read(tool, pairs[i]);
    for (uint32_t i = 0; i < deleted_count; i++)
        changes[added_count + i] = (struct incremental_alter_configs_request_alterable_config){
            slice_of(keys[i]), OPERATION_DELETE, SLICE_NULL};
    return changes;
}

/* ---- topics, brokers and groups ---- */

static bool is_topic(struct entity entity)
{
    return strcmp(entity.type, "topic") == 0;
}

static int8_t resource_of(struct entity entity)
{
    if (strcmp(entity.type, "group") == 0)
        return RESOURCE_GROUP;
    return is_topic(entity) ? RESOURCE_TOPIC : RESOURCE_BROKER;
}

/* Only a broker itself knows its settings. NULL: any broker will do. */
static const char *entity_address(struct admin *admin, struct entity entity)
{
    if (resource_of(entity) != RESOURCE_BROKER || entity.name[0] == '\0')
        return NULL;
    int64_t id = tool_parse_number(admin->tool, "the name of a broker", entity.name, INT32_MAX);
    const char *address = admin_address(admin, admin_metadata(admin, false), (int32_t)id);
    if (address == NULL)
        tool_fail(admin->tool, "The broker '%s' doesn't exist or is not up.", entity.name);
    return address;
}

static void settings_alter(struct admin *admin, struct entity entity)
{
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = resource_of(entity), .resource_name = slice_of(entity.name)};
    const struct incremental_alter_configs_request request = {.resources = &resource,
                                                              .resources_count = 1};
    const struct incremental_alter_configs_response_alter_configs_resource_response *result;
    resource.configs = changes_read(admin->tool, &resource.configs_count);
    do {
        const struct incremental_alter_configs_response *response = admin_call(
            admin, entity_address(admin, entity), API_INCREMENTAL_ALTER_CONFIGS, &request);
        result = ADMIN_ONLY(admin, response->responses);
    } while (admin_retries(admin, result->error_code));
    tool_check(admin->tool, result->error_code, result->error_message);
}

static struct slice or_null(struct slice value)
{
    return slice_is_null(value) ? slice_of("null") : value;
}

static void
setting_print(const struct describe_configs_response_describe_configs_resource_result *config)
{
    static const char *const sources[] = {"UNKNOWN",
                                          "DYNAMIC_TOPIC_CONFIG",
                                          "DYNAMIC_BROKER_CONFIG",
                                          "DYNAMIC_DEFAULT_BROKER_CONFIG",
                                          "STATIC_BROKER_CONFIG",
                                          "DEFAULT_CONFIG",
                                          "DYNAMIC_BROKER_LOGGER_CONFIG",
                                          "DYNAMIC_CLIENT_METRICS_CONFIG",
                                          "DYNAMIC_GROUP_CONFIG"};
    tool_print("  %.*s=%.*s sensitive=%s synonyms={", SLICE_PRINT(config->name),
               SLICE_PRINT(or_null(config->value)), config->is_sensitive ? "true" : "false");
    for (uint32_t i = 0; i < config->synonyms_count; i++) {
        uint8_t source = (uint8_t)config->synonyms[i].source;
        tool_print("%s%s:%.*s=%.*s", i > 0 ? ", " : "", sources[source > SOURCE_GROUP ? 0 : source],
                   SLICE_PRINT(config->synonyms[i].name),
                   SLICE_PRINT(or_null(config->synonyms[i].value)));
    }
    tool_print("}\n");
}

static void settings_describe(struct admin *admin, struct entity entity)
{
    bool shows_all = tool_has(admin->tool, "all"), is_default = entity.name[0] == '\0';
    int source =
        is_default ? SOURCE_ALL_BROKERS : (is_topic(entity) ? SOURCE_TOPIC : SOURCE_BROKER);
    if (resource_of(entity) == RESOURCE_GROUP)
        source = SOURCE_GROUP;
    const struct describe_configs_response_describe_configs_result *result = admin_configs(
        admin, entity_address(admin, entity), resource_of(entity), slice_of(entity.name));
    if (error_from_kafka(result->error_code) == ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
        tool_print("The topic '%s' doesn't exist and doesn't have dynamic config.\n", entity.name);
        return;
    }
    tool_check(admin->tool, result->error_code, result->error_message);
    if (is_default)
        tool_print("Default configs for brokers in the cluster are:\n");
    else
        tool_print("%s configs for %s %s are:\n", shows_all ? "All" : "Dynamic", entity.type,
                   entity.name);
    for (uint32_t i = 0; i < result->configs_count; i++) {
        if (shows_all || result->configs[i].config_source == source)
            setting_print(&result->configs[i]);
    }
}

static void settings_describe_all(struct admin *admin, struct entity entity)
{
    if (resource_of(entity) == RESOURCE_GROUP)
        tool_fail(admin->tool, "--entity-type groups needs --entity-name");
    const struct metadata_response *metadata = admin_metadata(admin, is_topic(entity));
    for (uint32_t i = 0; i < metadata->topics_count; i++) {
        entity.name = tool_format(admin->tool, "%.*s", SLICE_PRINT(metadata->topics[i].name));
        settings_describe(admin, entity);
    }
    if (is_topic(entity))
        return;
    for (uint32_t i = 0; i < metadata->brokers_count; i++) {
        entity.name = tool_format(admin->tool, "%d", metadata->brokers[i].node_id);
        settings_describe(admin, entity);
    }
    entity.name = "";
    settings_describe(admin, entity);
}

/* ---- users ---- */

/* `text` is "iterations=N,password=SECRET", or only the password. */
static struct alter_user_scram_credentials_request_scram_credential_upsertion
upsertion_make(struct tool *tool, enum sasl_mechanism mechanism, struct slice text)
{
    struct credential *credential = tool_allocate(tool, 1, sizeof *credential);
    uint8_t *salted = tool_allocate(tool, CREDENTIAL_HASH_BYTES_MAX, 1);
    struct slice password = SLICE_NULL;
    uint32_t count;
    char **parts = tool_split(tool, tool_format(tool, "%.*s", SLICE_PRINT(text)), ',', &count);
    *credential = (struct credential){.mechanism = mechanism,
                                      .iterations = CREDENTIAL_ITERATIONS_MIN,
                                      .salt_size = CREDENTIAL_SALT_BYTES};
    for (uint32_t i = 0; i < count; i++) {
        if (strncmp(parts[i], "password=", strlen("password=")) == 0)
            password = slice_of(parts[i] + strlen("password="));
        else if (strncmp(parts[i], "iterations=", strlen("iterations=")) == 0)
            credential->iterations = (int32_t)tool_parse_number(
                tool, "iterations", parts[i] + strlen("iterations="), CREDENTIAL_ITERATIONS_MAX);
        else
            tool_fail(tool, "a credential has the form [iterations=N,password=SECRET], and the "
                            "password has no comma");
    }
    if (password.size == 0 || credential->iterations < CREDENTIAL_ITERATIONS_MIN)
        tool_fail(tool, "a credential needs a password and at least %d iterations",
                  CREDENTIAL_ITERATIONS_MIN);
    if (random_letters(credential->salt, credential->salt_size) != ERROR_NONE ||
        credential_salt_password(credential, password, salted) != ERROR_NONE)
        tool_fail(tool, "out of memory");
    return (struct alter_user_scram_credentials_request_scram_credential_upsertion){
        .mechanism = (int8_t)mechanism,
        .iterations = credential->iterations,
        .salt = slice_from(credential->salt, credential->salt_size),
        .salted_password = slice_from(salted, credential_hash_bytes(mechanism))};
}

static struct alter_user_scram_credentials_request
user_request(struct tool *tool, struct slice user,
             const struct incremental_alter_configs_request_alterable_config *change)
{
    struct alter_user_scram_credentials_request request = {
        .deletions = tool_allocate(tool, 1, sizeof *request.deletions),
        .upsertions = tool_allocate(tool, 1, sizeof *request.upsertions)};
    enum sasl_mechanism mechanism;
    if (!sasl_mechanism_find(change->name, &mechanism) || mechanism > SASL_SCRAM_SHA_512)
        tool_fail(tool, "%.*s is not supported for users: only SCRAM-SHA-256 and SCRAM-SHA-512 are",
                  SLICE_PRINT(change->name));
    if (change->config_operation == OPERATION_DELETE) {
        request.deletions[request.deletions_count++].mechanism = (int8_t)mechanism;
        request.deletions->name = user;
    } else {
        request.upsertions[request.upsertions_count++] =
            upsertion_make(tool, mechanism, change->value);
        request.upsertions->name = user;
    }
    return request;
}

/* A request may change a user only once, so each mechanism gets its own. */
static void user_alter(struct admin *admin, const char *user)
{
    struct tool *tool = admin->tool;
    uint32_t count;
    const struct incremental_alter_configs_request_alterable_config *changes =
        changes_read(tool, &count);
    struct alter_user_scram_credentials_request *requests =
        tool_allocate(tool, count, sizeof *requests);
    for (uint32_t i = 0; i < count; i++)
        requests[i] = user_request(tool, slice_of(user), &changes[i]);
    for (uint32_t i = 0; i < count; i++) {
        const struct alter_user_scram_credentials_response_alter_user_scram_credentials_result
            *result;
        do {
            const struct alter_user_scram_credentials_response *response =
                admin_call(admin, NULL, API_ALTER_USER_SCRAM_CREDENTIALS, &requests[i]);
            result = ADMIN_ONLY(admin, response->results);
        } while (admin_retries(admin, result->error_code));
        tool_check(tool, result->error_code, result->error_message);
    }
}

static void users_describe(struct admin *admin, const char *name)
{
    struct describe_user_scram_credentials_request_user_name user = {slice_of(name)};
    const struct describe_user_scram_credentials_request request = {name == NULL ? NULL : &user,
                                                                    name != NULL};
    const struct describe_user_scram_credentials_response *response =
        admin_call(admin, NULL, API_DESCRIBE_USER_SCRAM_CREDENTIALS, &request);
    tool_check(admin->tool, response->error_code, response->error_message);
    for (uint32_t i = 0; i < response->results_count; i++) {
        const struct describe_user_scram_credentials_response_describe_user_scram_credentials_result
            *result = &response->results[i];
        if (error_from_kafka(result->error_code) == ERROR_RESOURCE_NOT_FOUND)
            continue;
        tool_check(admin->tool, result->error_code, result->error_message);
        tool_print("SCRAM credential configs for user-principal '%.*s' are",
                   SLICE_PRINT(result->user));
        for (uint32_t j = 0; j < result->credential_infos_count; j++)
            tool_print("%s SCRAM-SHA-%d=iterations=%d", j > 0 ? "," : "",
                       result->credential_infos[j].mechanism == SASL_SCRAM_SHA_256 ? 256 : 512,
                       result->credential_infos[j].iterations);
        tool_print("\n");
    }
}

/* ---- the command ---- */

static struct entity entity_read(struct tool *tool)
{
    static const char *const types[] = {"topic", "broker", "group", "user"};
    const char *option = tool_action(tool, "entity-type topic broker group user broker-defaults");
    const char *value = tool_value(tool, option), *name = tool_value(tool, "entity-name");
    tool_exclude(tool, "entity-name", "entity-default topic broker group user broker-defaults");
    tool_exclude(tool, "entity-default", "topic broker group user broker-defaults");
    if (strcmp(option, "broker-defaults") == 0)
        return (struct entity){"broker", ""};
    if (value[0] == '\0' || (name != NULL && name[0] == '\0'))
        tool_fail(tool, "the type or the name of the entity is empty");
    if (strcmp(option, "entity-type") != 0)
        return (struct entity){option, value};
    if (tool_has(tool, "entity-default") && strcmp(value, "brokers") != 0)
        tool_fail(tool, "--entity-default is supported only for brokers");
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        if (strcmp(value, tool_format(tool, "%ss", types[i])) == 0)
            return (struct entity){types[i], tool_has(tool, "entity-default") ? "" : name};
    }
    tool_fail(tool, "--entity-type %s is not supported: only topics, brokers, groups and users are",
              value);
}

void configs_run(struct admin *admin)
{
    struct tool *tool = admin->tool;
    bool describes = strcmp(tool_action(tool, "describe alter"), "describe") == 0;
    struct entity entity = entity_read(tool);
    bool is_user = strcmp(entity.type, "user") == 0;
    tool_exclude(tool, "describe", "add-config delete-config");
    if (describes && is_user)
        users_describe(admin, entity.name);
    else if (describes && entity.name == NULL)
        settings_describe_all(admin, entity);
    else if (describes)
        settings_describe(admin, entity);
    else if (entity.name == NULL)
        tool_fail(tool, "--alter needs --entity-name or --entity-default");
    else if (is_user)
        user_alter(admin, entity.name);
    else
        settings_alter(admin, entity);
    if (!describes && entity.name[0] == '\0')
        tool_print("Completed updating default config for brokers in the cluster.\n");
    else if (!describes)
        tool_print("Completed updating config for %s %s.\n", entity.type, entity.name);
}
