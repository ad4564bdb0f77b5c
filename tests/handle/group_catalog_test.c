/* SPDX-License-Identifier: Apache-2.0 */
/* The settings of groups, from IncrementalAlterConfigs to the coordinator, and their topics. */
#include "handle/groups/group_catalog.h"

#include "config/config_group.h"
#include "handle/broker_fixture.h"
#include "handle/topics/config_edit.h"
#include "tests/test.h"
#include "wire/api_describe_configs.h"
#include "wire/api_incremental_alter_configs.h"
#include "wire/api_list_config_resources.h"

/* A null value deletes the key. */
static void alter(struct broker_fixture *f, const char *key, const char *value, enum error expected)
{
    struct exchange exchange;
    struct incremental_alter_configs_request *body =
        exchange_begin(f, &exchange, API_INCREMENTAL_ALTER_CONFIGS, 1);
    struct incremental_alter_configs_request_alterable_config config = {
        .name = slice_of(key), .config_operation = value == NULL, .value = slice_of(value)};
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = RESOURCE_GROUP,
        .resource_name = slice_of("jobs"),
        .configs = &config,
        .configs_count = 1};
    body->resources = &resource;
    body->resources_count = 1;
    const struct incremental_alter_configs_response *answer = exchange_run(f, &exchange);
    if (answer->responses[0].error_code != error_to_kafka(expected))
        fail_msg("%s=%s gives %d", key, value == NULL ? "" : value,
                 answer->responses[0].error_code);
    exchange_done(&exchange);
}

static struct group_settings settings_of(struct broker_fixture *f, const char *group,
                                         enum group_type type)
{
    struct group_settings settings;
    broker_group_catalog.settings(&f->broker, slice_of(group), type, &settings);
    return settings;
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(a_setting_turns_types_off)
{
    struct broker_fixture *f = *state;
    for (enum group_type type = 0; type < GROUP_TYPE_COUNT; type++)
        assert_true(broker_serves_groups(&f->broker, type));
    fixture_set(f, "group.coordinator.rebalance.protocols", "classic, streams");
    for (enum group_type type = 0; type < GROUP_TYPE_COUNT; type++)
        assert_int_equal(broker_serves_groups(&f->broker, type), type != GROUP_CONSUMER);
}

TEST(a_groups_value_counts_within_the_nodes_bounds)
{
    struct broker_fixture *f = *state;
    fixture_raise_level(f);
    assert_int_equal(settings_of(f, "jobs", GROUP_CONSUMER).session_timeout_ms, 45000);
    fixture_set(f, "group.consumer.session.timeout.ms", "50000");
    alter(f, "consumer.session.timeout.ms", "55000", ERROR_NONE);
    assert_int_equal(settings_of(f, "jobs", GROUP_CONSUMER).session_timeout_ms, 55000);
    assert_int_equal(settings_of(f, "other", GROUP_CONSUMER).session_timeout_ms, 50000);
    assert_int_equal(settings_of(f, "jobs", GROUP_STREAMS).session_timeout_ms, 45000);
    fixture_set(f, "group.consumer.max.session.timeout.ms", "52000");
    assert_int_equal(settings_of(f, "jobs", GROUP_CONSUMER).session_timeout_ms, 52000);
    alter(f, "consumer.session.timeout.ms", NULL, ERROR_NONE);
    assert_int_equal(settings_of(f, "jobs", GROUP_CONSUMER).session_timeout_ms, 50000);

    alter(f, "streams.num.standby.replicas", "2", ERROR_NONE);
    assert_int_equal(settings_of(f, "jobs", GROUP_STREAMS).standby_replicas, 2);
    assert_int_equal(settings_of(f, "jobs", GROUP_SHARE).max_size, 200);
}

TEST(heartbeats_stay_below_the_session)
{
    struct broker_fixture *f = *state;
    fixture_raise_level(f);
    fixture_set(f, "group.share.min.session.timeout.ms", "1000");
    alter(f, "share.session.timeout.ms", "5000", ERROR_INVALID_CONFIG);
    alter(f, "share.session.timeout.ms", "5001", ERROR_NONE);
    fixture_set(f, "group.consumer.session.timeout.ms", "3000");
    assert_in_range(settings_of(f, "jobs", GROUP_CONSUMER).heartbeat_interval_ms, 1, 1500);
}

TEST(bad_values_are_refused)
{
    static const char *const bad[][2] = {
        {"consumer.session.timeout.ms", "44999"},
        {"consumer.session.timeout.ms", "60001"},
        {"streams.num.standby.replicas", "3"},
        {"streams.initial.rebalance.delay.ms", "-1"},
        {"share.delivery.count.limit", "11"},
        {"share.record.lock.duration.ms", "soon"},
        {"share.auto.offset.reset", "none"},
        {"share.auto.offset.reset", "by_duration:-PT1H"},
        {"share.isolation.level", "committed"},
        {"errors.deadletterqueue.topic.name", "__dlq"},
        {"errors.deadletterqueue.topic.name", "dlq one"},
        {"group.share.max.size", "5"},
    };
    struct broker_fixture *f = *state;
    fixture_raise_level(f);
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        alter(f, bad[i][0], bad[i][1], ERROR_INVALID_CONFIG);
    assert_null(
        catalog_resource_config(f->broker.catalog, CATALOG_RESOURCE_GROUP, slice_of("jobs")));
}

TEST_WITH(durations_are_read, NULL, NULL)
{
    static const struct {
        const char *text;
        int64_t ms;
    } cases[] = {
        {"PT1H", 3600000},  {"p1dt2h3m4.5s", 93784500},
        {"P0D", 0},         {"PT0,0019S", 1},
        {"PT90M", 5400000}, {"", -1},
        {"P", -1},          {"PT", -1},
        {"P1DT", -1},       {"P1H", -1},
        {"PT1S1M", -1},     {"PT1.5H", -1},
        {"P1W", -1},        {"PT1", -1},
        {"P36500001D", -1}, {"PT99999999999999999999S", -1},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char value[64];
        int64_t ms = -1;
        (void)snprintf(value, sizeof value, "by_duration:%s", cases[i].text);
        assert_int_equal(config_reset_duration(value, &ms), cases[i].ms >= 0);
        assert_int_equal(ms, cases[i].ms);
    }
}

TEST(share_settings_follow_the_keys)
{
    struct broker_fixture *f = *state;
    struct share_settings settings;
    fixture_raise_level(f);
    broker_share_settings(&f->broker, slice_of("jobs"), &settings);
    assert_int_equal(settings.lock_duration_ms, 30000);
    assert_int_equal(settings.max_record_locks, 2000);
    assert_int_equal(settings.reset.kind, SHARE_RESET_LATEST);
    assert_true(settings.renew_enabled && !settings.read_committed);
    assert_int_equal(settings.dead_letter_topic.size, 0);
    alter(f, "share.delivery.count.limit", "3", ERROR_NONE);
    alter(f, "share.auto.offset.reset", "by_duration:PT1M", ERROR_NONE);
    alter(f, "share.isolation.level", "read_committed", ERROR_NONE);
    alter(f, "share.renew.acknowledge.enable", "FALSE", ERROR_NONE);
    alter(f, "errors.deadletterqueue.topic.name", "dlq.jobs", ERROR_NONE);
    alter(f, "errors.deadletterqueue.copy.record.enable", "true", ERROR_NONE);
    broker_share_settings(&f->broker, slice_of("jobs"), &settings);
    assert_int_equal(settings.delivery_count_limit, 3);
    assert_int_equal(settings.reset.kind, SHARE_RESET_BY_DURATION);
    assert_int_equal(settings.reset.duration_ms, 60000);
    assert_true(settings.read_committed && !settings.renew_enabled);
    assert_slice(settings.dead_letter_topic, "dlq.jobs");
    assert_slice(settings.dead_letter_prefix, "dlq.");
    assert_true(settings.dead_letter_copies && !settings.dead_letter_creates);
}

TEST(assignors_and_the_policy_take_kafkas_spellings)
{
    struct broker_fixture *f = *state;
    struct group_settings settings = settings_of(f, "jobs", GROUP_CONSUMER);
    assert_string_equal(settings.assignors, "uniform,range");
    assert_int_equal(settings.migration, GROUP_MAY_UPGRADE | GROUP_MAY_DOWNGRADE);
    fixture_set(f, "group.consumer.assignors",
                "org.apache.kafka.coordinator.group.assignor.RangeAssignor, com.shop.Own, uniform");
    fixture_set(f, "group.consumer.migration.policy", "UPGRADE");
    settings = settings_of(f, "jobs", GROUP_CONSUMER);
    assert_string_equal(settings.assignors, "range,uniform");
    assert_int_equal(settings.migration, GROUP_MAY_UPGRADE);
}

TEST(a_group_is_described_and_listed)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    fixture_raise_level(f);
    fixture_set(f, "group.share.delivery.count.limit", "4");
    alter(f, "share.delivery.count.limit", "3", ERROR_NONE);
    struct slice key = slice_of("share.delivery.count.limit");
    struct describe_configs_request *body = exchange_begin(f, &exchange, API_DESCRIBE_CONFIGS, 4);
    body->resources = &(struct describe_configs_request_describe_configs_resource){
        .resource_type = RESOURCE_GROUP,
        .resource_name = slice_of("jobs"),
        .configuration_keys = &key,
        .configuration_keys_count = 1};
    body->resources_count = 1;
    body->include_synonyms = true;
    const struct describe_configs_response *answer = exchange_run(f, &exchange);
    assert_int_equal(answer->results[0].configs_count, 1);
    const struct describe_configs_response_describe_configs_resource_result *config =
        answer->results[0].configs;
    assert_slice(config->value, "3");
    assert_int_equal(config->config_source, 8);
    assert_int_equal(config->synonyms_count, 3);
    assert_slice(config->synonyms[1].name, "group.share.delivery.count.limit");
    assert_slice(config->synonyms[1].value, "4");
    exchange_done(&exchange);

    struct list_config_resources_request *list =
        exchange_begin(f, &exchange, API_LIST_CONFIG_RESOURCES, 1);
    list->resource_types = (int8_t[]){RESOURCE_GROUP};
    list->resource_types_count = 1;
    const struct list_config_resources_response *listed = exchange_run(f, &exchange);
    assert_int_equal(listed->config_resources_count, 1);
    assert_slice(listed->config_resources[0].resource_name, "jobs");
    exchange_done(&exchange);
}

TEST(the_version_rises_when_a_topic_comes_or_goes)
{
    struct broker_fixture *f = *state;
    const struct group_catalog *catalog = &broker_group_catalog;
    struct group_topic topic;
    fixture_raise_level(f);
    uint64_t version = catalog->topics_version(&f->broker);
    struct uuid id = fixture_topic(f, "orders", 3)->id;
    assert_true(catalog->topics_version(&f->broker) > version);
    assert_true(catalog->topic_by_id(&f->broker, &id, &topic));
    assert_slice(topic.name, "orders");
    assert_int_equal(topic.partition_count, 3);
    version = catalog->topics_version(&f->broker);
    alter(f, "share.delivery.count.limit", "3", ERROR_NONE);
    assert_int_equal(catalog->topics_version(&f->broker), version);
    struct catalog_command trash = {
        .kind = CATALOG_TOPIC_TRASH, .topic_id = id, .deleted_by = slice_of("ann")};
    assert_int_equal(fixture_propose(f, &trash).error, ERROR_NONE);
    assert_true(catalog->topics_version(&f->broker) > version);
    assert_false(catalog->topic_by_id(&f->broker, &id, &topic));
    assert_false(catalog->topic_by_name(&f->broker, slice_of("orders"), &topic));
}
