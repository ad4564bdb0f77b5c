/* SPDX-License-Identifier: Apache-2.0 */
/* AlterConfigs and IncrementalAlterConfigs. */
#include "handle/broker_fixture.h"
#include "handle/cluster/backup_service.h"
#include "handle/topics/config_alteration.h"
#include "handle/topics/config_edit.h"
#include "handle/topics/logger.h"
#include "tests/test.h"
#include "wire/api_alter_configs.h"
#include "wire/api_incremental_alter_configs.h"

static struct incremental_alter_configs_request *
begin(struct broker_fixture *f, struct exchange *exchange, int8_t type, const char *name)
{
    struct incremental_alter_configs_request *body =
        exchange_begin(f, exchange, API_INCREMENTAL_ALTER_CONFIGS, 1);
    body->resources = arena_allocate_array(&exchange->arena, 1, sizeof *body->resources);
    body->resources_count = 1;
    body->resources[0].resource_type = type;
    body->resources[0].resource_name = slice_of(name);
    return body;
}

static void add(struct exchange *exchange, struct incremental_alter_configs_request *body,
                int8_t operation, const char *key, const char *value)
{
    struct incremental_alter_configs_request_alter_configs_resource *resource = &body->resources[0];
    struct incremental_alter_configs_request_alterable_config *configs =
        arena_allocate_array(&exchange->arena, resource->configs_count + 1, sizeof *configs);
    if (resource->configs_count > 0)
        memcpy(configs, resource->configs, resource->configs_count * sizeof *configs);
    configs[resource->configs_count++] =
        (struct incremental_alter_configs_request_alterable_config){
            .name = slice_of(key), .config_operation = operation, .value = slice_of(value)};
    resource->configs = configs;
}

static void finish(struct broker_fixture *f, struct exchange *exchange, enum error expected)
{
    const struct incremental_alter_configs_response *answer = exchange_run(f, exchange);
    assert_int_equal(answer->responses_count, 1);
    assert_kafka_error(answer->responses[0].error_code, expected);
    assert_true(slice_is_null(answer->responses[0].error_message) == (expected == ERROR_NONE));
    exchange_done(exchange);
}

/* One change of one topic. */
static void alter(struct broker_fixture *f, int8_t operation, const char *key, const char *value,
                  enum error expected)
{
    struct exchange exchange;
    add(&exchange, begin(f, &exchange, RESOURCE_TOPIC, "orders"), operation, key, value);
    finish(f, &exchange, expected);
}

static const char *value_of(const struct broker_fixture *f, const char *key)
{
    const struct catalog_topic *topic = catalog_topic_find(f->broker.catalog, slice_of("orders"));
    return config_set_get(topic->config, key);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* Set and delete, and the partitions obey at once. */
TEST(a_value_is_set_and_deleted)
{
    struct broker_fixture *f = *state;
    fixture_topic(f, "orders", 1);
    struct partition *partition = partition_table_find(f->broker.partitions, slice_of("orders"), 0);
    alter(f, CONFIG_SET_KEY, "retention.ms", "5", ERROR_NONE);
    assert_string_equal(value_of(f, "retention.ms"), "5");
    assert_int_equal(partition_config(partition)->log.retention_ms, 5);
    alter(f, CONFIG_DELETE_KEY, "retention.ms", NULL, ERROR_NONE);
    assert_null(value_of(f, "retention.ms"));
    assert_int_equal(partition_config(partition)->log.retention_ms, -1);
    alter(f, CONFIG_DELETE_KEY, "retention.ms", NULL, ERROR_NONE);
}

/* Append and subtract work on the value in force, and on lists only. */
TEST(lists_grow_and_shrink)
{
    struct broker_fixture *f = *state;
    fixture_topic(f, "orders", 1);
    alter(f, CONFIG_APPEND_ELEMENTS, "cleanup.policy", "compact", ERROR_NONE);
    assert_string_equal(value_of(f, "cleanup.policy"), "delete,compact");
    alter(f, CONFIG_APPEND_ELEMENTS, "cleanup.policy", "delete", ERROR_NONE);
    assert_string_equal(value_of(f, "cleanup.policy"), "delete,compact");
    alter(f, CONFIG_SUBTRACT_ELEMENTS, "cleanup.policy", "delete", ERROR_NONE);
    assert_string_equal(value_of(f, "cleanup.policy"), "compact");
    alter(f, CONFIG_APPEND_ELEMENTS, "retention.ms", "5", ERROR_INVALID_CONFIG);
    alter(f, CONFIG_APPEND_ELEMENTS, "cleanup.policy", "drop", ERROR_INVALID_CONFIG);
}

/* As MirrorMaker does it: a key is set, and those that have their default at the source are
 * deleted, known here or not. */
TEST(what_is_not_set_may_be_deleted)
{
    struct broker_fixture *f = *state;
    fixture_topic(f, "orders", 1);
    struct exchange exchange;
    struct incremental_alter_configs_request *body = begin(f, &exchange, RESOURCE_TOPIC, "orders");
    add(&exchange, body, CONFIG_SET_KEY, "retention.ms", "3600000");
    add(&exchange, body, CONFIG_SET_KEY, "remote.storage.enable", "false");
    add(&exchange, body, CONFIG_DELETE_KEY, "flush.ms", NULL);
    add(&exchange, body, CONFIG_DELETE_KEY, "no.such.key", NULL);
    finish(f, &exchange, ERROR_NONE);
    assert_string_equal(value_of(f, "retention.ms"), "3600000");
    assert_string_equal(value_of(f, "remote.storage.enable"), "false");
    assert_null(value_of(f, "no.such.key"));
}

static void set(struct broker_fixture *f, const char *key, const char *value, bool is_accepted)
{
    alter(f, CONFIG_SET_KEY, key, value, is_accepted ? ERROR_NONE : ERROR_INVALID_CONFIG);
}

TEST(tiers_need_a_bucket_and_lose_nothing_in_silence)
{
    struct broker_fixture *f = *state;
    struct bucket bucket = {0};
    struct backup_service service = {.status.bucket = &bucket};
    fixture_topic(f, "orders", 1);
    set(f, "remote.storage.enable", "true", false);
    f->broker.backup = &service;
    fixture_raise_level(f);
    bucket.is_read_only = true;
    set(f, "remote.storage.enable", "true", false);
    bucket.is_read_only = false;
    set(f, "cleanup.policy", "compact", true);
    set(f, "remote.storage.enable", "true", false);
    set(f, "cleanup.policy", "delete", true);
    set(f, "remote.storage.enable", "TRUE", true);

    bucket.is_read_only = true; /* As in a restored cluster: other keys may still change. */
    set(f, "cleanup.policy", "delete,compact", false);
    set(f, "retention.ms", "1000", true);
    set(f, "local.retention.ms", "1001", false);
    set(f, "local.retention.ms", "-1", false);
    set(f, "local.retention.ms", "100", true);
    set(f, "remote.log.copy.disable", "true", false);
    set(f, "local.retention.ms", "-2", true);
    set(f, "remote.log.copy.disable", "true", true);
    set(f, "remote.storage.enable", "false", false);
    alter(f, CONFIG_DELETE_KEY, "remote.storage.enable", NULL, ERROR_INVALID_CONFIG);
    set(f, "remote.log.delete.on.disable", "true", true);
    set(f, "remote.storage.enable", "false", true);

    bucket.is_read_only = false;
    struct arena arena;
    struct slice reason;
    struct catalog_pair pair = {slice_of("remote.storage.enable"), slice_of("true")};
    arena_init(&arena, 1 << 20);
    assert_int_equal(config_check_new_topic(&f->broker, &arena, slice_of("new"), &pair, 1, &reason),
                     ERROR_NONE);
    assert_int_equal(
        config_check_new_topic(&f->broker, &arena, slice_of("__audit"), &pair, 1, &reason),
        ERROR_INVALID_CONFIG);
    arena_done(&arena);
    f->broker.backup = NULL;
}

/* Mistakes have Kafka's answers and change nothing. */
TEST(mistakes_are_refused)
{
    struct broker_fixture *f = *state;
    fixture_topic(f, "orders", 1);
    uint32_t proposals = f->proposal_count;
    alter(f, CONFIG_SET_KEY, "retention.mss", "5", ERROR_INVALID_CONFIG);
    alter(f, CONFIG_SET_KEY, "retention.ms", "-5", ERROR_INVALID_CONFIG);
    alter(f, CONFIG_SET_KEY, "retention.ms", NULL, ERROR_INVALID_REQUEST);
    alter(f, CONFIG_SET_KEY, "no.such.key", "5", ERROR_INVALID_CONFIG);
    alter(f, CONFIG_SET_KEY, "retention.ms", "7d", ERROR_INVALID_CONFIG);
    alter(f, CONFIG_SET_KEY, "remote.storage.enable", "true", ERROR_INVALID_CONFIG);
    alter(f, 4, "retention.ms", "5", ERROR_INVALID_REQUEST);
    alter(f, -1, "retention.ms", "5", ERROR_INVALID_REQUEST);
    alter(f, CONFIG_SET_KEY, "max.compaction.lag.ms", "0", ERROR_INVALID_CONFIG);

    struct exchange exchange;
    struct incremental_alter_configs_request *body = begin(f, &exchange, RESOURCE_TOPIC, "orders");
    add(&exchange, body, CONFIG_SET_KEY, "retention.ms", "1");
    add(&exchange, body, CONFIG_SET_KEY, "retention.ms", "2");
    finish(f, &exchange, ERROR_INVALID_REQUEST);
    assert_int_equal(f->proposal_count, proposals);
}

/* Resources that are not there, or have nothing to configure. */
TEST(strange_resources_are_refused)
{
    struct broker_fixture *f = *state;
    static const struct {
        int8_t type;
        const char *name;
        enum error expected;
    } strange[] = {
        {RESOURCE_TOPIC, "missing", ERROR_UNKNOWN_TOPIC_OR_PARTITION},
        {RESOURCE_TOPIC, "", ERROR_INVALID_REQUEST},
        {RESOURCE_NODE, "9", ERROR_BROKER_ID_NOT_REGISTERED},
        {RESOURCE_NODE, "one", ERROR_INVALID_REQUEST},
        {RESOURCE_NODE, "-1", ERROR_INVALID_REQUEST},
        {RESOURCE_LOGGER, "1", ERROR_INVALID_CONFIG},
        {RESOURCE_LOGGER, "2", ERROR_INVALID_REQUEST},
        {RESOURCE_CLIENT_METRICS, "m", ERROR_INVALID_REQUEST},
        {RESOURCE_GROUP, "", ERROR_INVALID_REQUEST},
        {RESOURCE_GROUP, "readers", ERROR_INVALID_CONFIG},
        {77, "x", ERROR_INVALID_REQUEST},
    };
    for (size_t i = 0; i < sizeof strange / sizeof strange[0]; i++) {
        struct exchange exchange;
        add(&exchange, begin(f, &exchange, strange[i].type, strange[i].name), CONFIG_SET_KEY,
            "retention.ms", "5");
        finish(f, &exchange, strange[i].expected);
    }
}

/* A node's defaults change while it runs, for all of its topics; what needs a restart does not. */
TEST(a_nodes_configuration_is_altered)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    fixture_topic(f, "orders", 1);
    struct partition *partition = partition_table_find(f->broker.partitions, slice_of("orders"), 0);
    add(&exchange, begin(f, &exchange, RESOURCE_NODE, ""), CONFIG_SET_KEY, "log.retention.ms", "7");
    finish(f, &exchange, ERROR_NONE);
    assert_int_equal(partition_config(partition)->log.retention_ms, 7);
    add(&exchange, begin(f, &exchange, RESOURCE_NODE, "1"), CONFIG_SET_KEY, "log.retention.ms",
        "8");
    finish(f, &exchange, ERROR_NONE);
    assert_int_equal(partition_config(partition)->log.retention_ms, 8);
    add(&exchange, begin(f, &exchange, RESOURCE_NODE, "1"), CONFIG_DELETE_KEY, "log.retention.ms",
        NULL);
    finish(f, &exchange, ERROR_NONE);
    assert_int_equal(partition_config(partition)->log.retention_ms, 7);
    add(&exchange, begin(f, &exchange, RESOURCE_NODE, "1"), CONFIG_SET_KEY, "listeners",
        "PLAINTEXT://:1");
    finish(f, &exchange, ERROR_INVALID_REQUEST);
}

/* Validation alone changes nothing. */
TEST(validation_changes_nothing)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    fixture_topic(f, "orders", 1);
    struct incremental_alter_configs_request *body = begin(f, &exchange, RESOURCE_TOPIC, "orders");
    add(&exchange, body, CONFIG_SET_KEY, "retention.ms", "5");
    body->validate_only = true;
    finish(f, &exchange, ERROR_NONE);
    assert_null(value_of(f, "retention.ms"));
}

/* The same resource twice in one request. */
TEST(a_resource_twice_is_refused)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    fixture_topic(f, "orders", 1);
    struct incremental_alter_configs_request *body = begin(f, &exchange, RESOURCE_TOPIC, "orders");
    add(&exchange, body, CONFIG_SET_KEY, "retention.ms", "5");
    struct incremental_alter_configs_request_alter_configs_resource twice[] = {body->resources[0],
                                                                               body->resources[0]};
    body->resources = twice;
    body->resources_count = 2;
    const struct incremental_alter_configs_response *answer = exchange_run(f, &exchange);
    assert_int_equal(answer->responses_count, 2);
    assert_kafka_error(answer->responses[0].error_code, ERROR_INVALID_REQUEST);
    assert_kafka_error(answer->responses[1].error_code, ERROR_INVALID_REQUEST);
    exchange_done(&exchange);
    assert_null(value_of(f, "retention.ms"));
}

/* The older API replaces: what is not sent is gone. */
TEST(the_older_api_replaces_everything)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    fixture_topic(f, "orders", 1);
    alter(f, CONFIG_SET_KEY, "retention.ms", "5", ERROR_NONE);
    alter(f, CONFIG_SET_KEY, "segment.ms", "6", ERROR_NONE);
    for (int16_t version = 0; version <= 2; version++) {
        struct alter_configs_request *body =
            exchange_begin(f, &exchange, API_ALTER_CONFIGS, version);
        struct alter_configs_request_alterable_config config = {slice_of("segment.ms"),
                                                                slice_of("7")};
        struct alter_configs_request_alter_configs_resource resource = {
            .resource_type = RESOURCE_TOPIC,
            .resource_name = slice_of("orders"),
            .configs = &config,
            .configs_count = 1};
        body->resources = &resource;
        body->resources_count = 1;
        const struct alter_configs_response *answer = exchange_run(f, &exchange);
        assert_kafka_error(answer->responses[0].error_code, ERROR_NONE);
        exchange_done(&exchange);
        assert_null(value_of(f, "retention.ms"));
        assert_string_equal(value_of(f, "segment.ms"), "7");
    }
}

static char told[200];

static void tell(const struct config_row *row, struct slice resource_name)
{
    size_t used = strlen(told);
    (void)snprintf(told + used, sizeof told - used, "%.*s:%s ", SLICE_PRINT(resource_name),
                   row->key);
}

/* Who sets what nothing reads is told so, once it is set; not of a default, nor when it is refused
 * or taken back. */
TEST(a_key_without_effect_is_told_of)
{
    struct broker_fixture *f = *state;
    fixture_topic(f, "orders", 1);
    f->broker.config_without_effect = tell;
    told[0] = '\0';
    alter(f, CONFIG_SET_KEY, "flush.ms", "soon", ERROR_INVALID_CONFIG);
    alter(f, CONFIG_SET_KEY, "flush.ms", "9223372036854775807", ERROR_NONE);
    alter(f, CONFIG_SET_KEY, "retention.ms", "5", ERROR_NONE);
    assert_string_equal(told, "");
    alter(f, CONFIG_SET_KEY, "flush.ms", "1000", ERROR_NONE);
    alter(f, CONFIG_DELETE_KEY, "flush.ms", NULL, ERROR_NONE);
    assert_string_equal(told, "orders:flush.ms ");
    struct exchange exchange;
    add(&exchange, begin(f, &exchange, RESOURCE_NODE, "1"), CONFIG_SET_KEY, "log.flush.interval.ms",
        "7");
    finish(f, &exchange, ERROR_NONE);
    assert_string_equal(told, "orders:flush.ms 1:log.flush.interval.ms ");
}

TEST(kafkas_dynamic_keys_are_accepted_and_kept)
{
    static const char *const settings[][2] = {
        {"background.threads", "12"},
        {"group.coordinator.cached.buffer.max.bytes", "2000000"},
        {"log.cleaner.backoff.ms", "1000"},
        {"log.cleaner.dedupe.buffer.size", "67108864"},
        {"log.cleaner.delete.retention.ms", "1000"},
        {"log.cleaner.io.buffer.load.factor", "0.8"},
        {"log.cleaner.io.buffer.size", "1048576"},
        {"log.cleaner.io.max.bytes.per.second", "1000000"},
        {"log.cleaner.max.compaction.lag.ms", "100000"},
        {"log.cleaner.min.cleanable.ratio", "0.4"},
        {"log.cleaner.min.compaction.lag.ms", "1000"},
        {"log.cleaner.threads", "2"},
        {"max.connections", "500"},
        {"max.connections.per.ip", "100"},
        {"num.io.threads", "9"},
        {"num.network.threads", "4"},
        {"num.recovery.threads.per.data.dir", "3"},
        {"num.replica.fetchers", "2"},
        {"producer.id.expiration.ms", "3600000"},
    };
    struct broker_fixture *f = *state;
    for (size_t i = 0; i < sizeof settings / sizeof *settings; i++) {
        struct exchange exchange;
        add(&exchange, begin(f, &exchange, RESOURCE_NODE, "1"), CONFIG_SET_KEY, settings[i][0],
            settings[i][1]);
        finish(f, &exchange, ERROR_NONE);
        assert_string_equal(config_node_value(f->broker.config, settings[i][0], NULL),
                            settings[i][1]);
    }
}

TEST(the_root_logger_takes_a_level)
{
    static const struct {
        const char *value, *after;
        enum error expected;
        int8_t operation;
        bool validate_only;
    } steps[] = {
        {"WARN", "INFO", ERROR_NONE, CONFIG_SET_KEY, true},
        {"WARN", "WARN", ERROR_NONE, CONFIG_SET_KEY, false},
        {"LOUD", "WARN", ERROR_INVALID_CONFIG, CONFIG_SET_KEY, false},
        {NULL, "WARN", ERROR_INVALID_REQUEST, CONFIG_DELETE_KEY, false},
        {"INFO", "INFO", ERROR_NONE, CONFIG_SET_KEY, false},
    };
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        struct exchange exchange;
        struct incremental_alter_configs_request *body =
            begin(*state, &exchange, RESOURCE_LOGGER, "1");
        body->validate_only = steps[i].validate_only;
        add(&exchange, body, steps[i].operation, "root", steps[i].value);
        finish(*state, &exchange, steps[i].expected);
        assert_string_equal(logger_level(), steps[i].after);
    }
}
