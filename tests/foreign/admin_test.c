/* SPDX-License-Identifier: Apache-2.0 */
/* Changes of topics and settings are answered when the catalog shows them. */
#include "cluster_fixture.h"

#include "base/memory.h"
#include "tests/test.h"
#include "wire/api_create_partitions.h"
#include "wire/api_create_topics.h"
#include "wire/api_delete_topics.h"
#include "wire/api_describe_configs.h"
#include "wire/api_incremental_alter_configs.h"

#define assert_ok(call) assert_int_equal(call, ERROR_NONE)

enum { LAG_MS = 400 };

static const struct catalog_topic *shown(struct cluster_fixture *f)
{
    return catalog_topic_find(f->broker->catalog, slice_of("orders"));
}

/* The request's failure, or the refusal in its response. TOPIC_ALREADY_EXISTS and
 * UNKNOWN_TOPIC_OR_PARTITION count as the mount counts them. */
static enum error run(struct cluster_fixture *f, enum api_key key, int16_t version, void *body)
{
    struct client_request request;
    client_request_init(&request, f->broker, SLICE_NULL, (int16_t)key, version);
    request.body = body;
    enum error error = cluster_fixture_run(f, &request);
    void *response = request.response;
    if (error == ERROR_NONE && key == API_CREATE_TOPICS)
        error = error_from_kafka(((struct create_topics_response *)response)->topics->error_code);
    else if (error == ERROR_NONE && key == API_DELETE_TOPICS)
        error =
            error_from_kafka(((struct delete_topics_response *)response)->responses->error_code);
    else if (error == ERROR_NONE && key == API_CREATE_PARTITIONS)
        error =
            error_from_kafka(((struct create_partitions_response *)response)->results->error_code);
    else if (error == ERROR_NONE)
        error = error_from_kafka(
            ((struct incremental_alter_configs_response *)response)->responses->error_code);
    bool is_own_doing = request.maybe_applied && (error == ERROR_TOPIC_ALREADY_EXISTS ||
                                                  error == ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    client_request_done(&request);
    return is_own_doing ? ERROR_NONE : error;
}

static enum error create(struct cluster_fixture *f)
{
    struct create_topics_request_creatable_topic topic = {
        .name = slice_of("orders"), .num_partitions = -1, .replication_factor = -1};
    struct create_topics_request body = {.topics = &topic, .topics_count = 1, .timeout_ms = 30000};
    return run(f, API_CREATE_TOPICS, 7, &body);
}

static enum error erase(struct cluster_fixture *f)
{
    struct slice name = slice_of("orders");
    struct delete_topics_request body = {.topic_names = &name, .topic_names_count = 1};
    struct delete_topics_request_delete_topic_state meant = {0};
    if (shown(f) != NULL) {
        meant.topic_id = shown(f)->id;
        body.topics = &meant;
        body.topics_count = 1;
    }
    return run(f, API_DELETE_TOPICS, 5, &body);
}

static enum error grow(struct cluster_fixture *f, int32_t count)
{
    struct create_partitions_request_create_partitions_topic topic = {.name = slice_of("orders"),
                                                                      .count = count};
    struct create_partitions_request body = {.topics = &topic, .topics_count = 1};
    return run(f, API_CREATE_PARTITIONS, 3, &body);
}

/* A NULL value resets the key. */
static enum error set(struct cluster_fixture *f, const char *key, const char *value)
{
    struct incremental_alter_configs_request_alterable_config config = {
        .name = slice_of(key), .config_operation = value == NULL, .value = slice_of(value)};
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = CATALOG_RESOURCE_TOPIC,
        .resource_name = slice_of("orders"),
        .configs = &config,
        .configs_count = 1};
    struct incremental_alter_configs_request body = {.resources = &resource, .resources_count = 1};
    return run(f, API_INCREMENTAL_ALTER_CONFIGS, 1, &body);
}

struct lag {
    struct timer timer;
    struct cluster_fixture *f;
};

static void caught_up(struct timer *timer)
{
    for (size_t i = 0; i < FAKE_BROKERS; i++)
        container_of(timer, struct lag, timer)->f->brokers[i].lags = false;
}

static void lag_begin(struct lag *lag)
{
    for (size_t i = 0; i < FAKE_BROKERS; i++)
        fake_broker_lag(lag->f, &lag->f->brokers[i]);
    lag->timer.fire = caught_up;
    executor_timer_start(lag->f->options.executor, &lag->timer, LAG_MS);
}

FIXTURE(cluster_fixture_setup, cluster_fixture_teardown);

TEST(changes_are_shown_when_they_are_answered)
{
    struct cluster_fixture *f = *state;
    struct lag lag = {.f = f};
    for (enum fake_release release = KAFKA_2_1; release <= KAFKA_NEWEST; release++) {
        assert_ok(cluster_fixture_open(f, release));
        f->controller_id = f->controller_id % FAKE_BROKERS + 1; /* The client finds that out. */
        for (int round = 0; round < 2; round++) {
            lag_begin(&lag);
            assert_ok(create(f));
            assert_int_equal(shown(f)->partition_count, 1);
            lag_begin(&lag);
            assert_ok(grow(f, 4));
            assert_int_equal(shown(f)->partition_count, 4);
            assert_ok(set(f, "segment.ms", "5"));
            lag_begin(&lag);
            assert_ok(set(f, "retention.ms", "1000"));
            assert_string_equal(config_set_get(shown(f)->config, "retention.ms"), "1000");
            lag_begin(&lag);
            assert_ok(set(f, "retention.ms", NULL));
            assert_string_equal(config_set_get(shown(f)->config, "retention.ms"), "604800000");
            assert_string_equal(config_set_get(shown(f)->config, "segment.ms"), "5");
            assert_string_equal(config_set_get(shown(f)->config, "vendor.secret"), "");
            assert_int_equal(create(f), ERROR_TOPIC_ALREADY_EXISTS);
            lag_begin(&lag);
            assert_ok(erase(f));
            assert_null(shown(f));
        }
        assert_int_equal(erase(f), ERROR_UNKNOWN_TOPIC_OR_PARTITION);
        cluster_fixture_close(f);
    }
}

TEST(kafka_0_11_makes_and_deletes_topics_and_no_more)
{
    struct cluster_fixture *f = *state;
    assert_ok(cluster_fixture_open(f, KAFKA_0_11));
    assert_ok(create(f));
    assert_int_equal(grow(f, 2), ERROR_UNSUPPORTED_VERSION);
    assert_int_equal(set(f, "retention.ms", "1"), ERROR_UNSUPPORTED_VERSION);
    assert_int_equal(cluster_fixture_refresh(f, FOREIGN_TOPIC_CONFIG, "orders"),
                     ERROR_UNSUPPORTED_VERSION);
    assert_ok(erase(f));
}

TEST(a_deleted_topic_does_not_come_back_from_a_lagging_broker)
{
    struct cluster_fixture *f = *state;
    for (enum fake_release release = KAFKA_2_1; release <= KAFKA_2_8; release++) {
        assert_ok(cluster_fixture_open(f, release));
        assert_ok(create(f));
        fake_broker_lag(f, &f->brokers[1]);
        fake_broker_lag(f, &f->brokers[2]);
        assert_ok(erase(f));
        f->brokers[0].refuses = ERROR_LEADER_NOT_AVAILABLE;
        assert_ok(cluster_fixture_refresh(f, FOREIGN_TOPICS, NULL));
        assert_null(shown(f));
        f->brokers[0].refuses = ERROR_NONE;
        f->brokers[1].lags = f->brokers[2].lags = false;
        cluster_fixture_close(f);
    }
}

/* As with ZooKeeper, where Metadata lacks a deleted topic before its name is free. */
TEST(a_name_that_is_still_taken_is_waited_for)
{
    struct cluster_fixture *f = *state;
    assert_ok(cluster_fixture_open(f, KAFKA_2_1));
    assert_ok(create(f));
    assert_ok(erase(f));
    f->name_refusals = 8;
    assert_ok(create(f));
    assert_non_null(shown(f));
    assert_ok(erase(f));
    f->name_refusals = UINT32_MAX;
    assert_int_equal(create(f), ERROR_TOPIC_ALREADY_EXISTS);
}

TEST(a_topic_comes_back_from_the_trash_at_once)
{
    struct cluster_fixture *f = *state;
    assert_ok(cluster_fixture_open(f, TOPICFS));
    assert_ok(create(f));
    struct fake_view before = f->truth;
    assert_ok(erase(f));
    f->truth = before;
    assert_ok(cluster_fixture_refresh(f, FOREIGN_TOPIC, "orders"));
    assert_non_null(shown(f));
}

TEST(a_lost_answer_is_no_refusal)
{
    struct cluster_fixture *f = *state;
    assert_ok(cluster_fixture_start(f));
    f->lost_answer_key = API_CREATE_TOPICS;
    assert_ok(create(f));
    assert_non_null(shown(f));
    f->lost_answer_key = API_CREATE_PARTITIONS;
    assert_int_equal(grow(f, 3), ERROR_INVALID_PARTITIONS);
    assert_int_equal(shown(f)->partition_count, 3);
    f->lost_answer_key = API_DELETE_TOPICS;
    assert_ok(erase(f));
    assert_null(shown(f));
    assert_int_equal(f->requests[API_CREATE_TOPICS] + f->requests[API_DELETE_TOPICS], 4);
}

static enum error remaking_serve(struct cluster_fixture *f, struct fake_broker *broker,
                                 struct call *call, const void *request, void *response)
{
    (void)broker, (void)request, (void)response;
    if ((int)call->api->key == f->lost_answer_key)
        (void)fake_topic_add(f, "orders", 2);
    return ERROR_NONE;
}

TEST(a_repeated_deletion_spares_a_new_topic_of_that_name)
{
    struct cluster_fixture *f = *state;
    assert_ok(cluster_fixture_start(f));
    assert_ok(create(f));
    f->serve = remaking_serve;
    f->lost_answer_key = API_DELETE_TOPICS;
    assert_ok(erase(f));
    assert_int_equal(f->requests[API_DELETE_TOPICS], 2);
    assert_non_null(shown(f));
    assert_int_equal(shown(f)->partition_count, 2);
}

/* Until the deletion only the bootstrap address was contacted, and the topics have no ids. */
TEST(a_deletion_spares_another_cluster_at_the_same_address)
{
    struct cluster_fixture *f = *state;
    assert_ok(cluster_fixture_open(f, KAFKA_2_1));
    (void)cluster_fixture_topic(f, "orders", 1);
    simulated_executor_run_for(f->executor, 60000);
    for (size_t i = 0; i < FAKE_BROKERS; i++) {
        f->brokers[i].cluster_id = "second";
        fake_broker_disconnect(f, &f->brokers[i]);
    }
    assert_int_equal(erase(f), ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(f->requests[API_DELETE_TOPICS], 0);
}

TEST(a_random_controller_that_hangs_holds_up_no_change)
{
    struct cluster_fixture *f = *state;
    assert_ok(cluster_fixture_start(f));
    struct client_route route;
    assert_ok(
        client_target_find(f->broker, &(struct client_target){.kind = CLIENT_TO_ANY_NODE}, &route));
    f->controller_id = route.node_id == 2 ? 3 : 2;
    assert_ok(cluster_fixture_refresh(f, FOREIGN_BROKERS, NULL));
    f->brokers[f->controller_id - 1].hangs = true;
    assert_ok(create(f));
}

static enum error odd_serve(struct cluster_fixture *f, struct fake_broker *broker,
                            struct call *call, const void *request, void *response)
{
    (void)f, (void)broker, (void)request;
    if (call->api->key == API_DESCRIBE_CONFIGS)
        ((struct describe_configs_response *)response)->results->configs[1].name = slice_of("../x");
    if (call->api->key == API_CREATE_PARTITIONS)
        ((struct create_partitions_response *)response)->results_count = 0;
    return ERROR_NONE;
}

TEST(settings_belong_to_one_topic)
{
    struct cluster_fixture *f = *state;
    assert_ok(cluster_fixture_start(f));
    struct broker *broker = f->broker;
    struct slice name = slice_of("orders");
    f->serve = odd_serve;
    assert_ok(create(f));
    assert_ok(cluster_fixture_refresh(f, FOREIGN_TOPIC_CONFIG, "orders"));
    assert_int_equal(config_set_count(shown(f)->config), 2);
    assert_int_equal(grow(f, 2), ERROR_NETWORK);
    assert_true(client_is_fresh(broker, FOREIGN_TOPIC_CONFIG, name, 60000));
    assert_ok(erase(f));
    assert_ok(create(f));
    assert_false(client_is_fresh(broker, FOREIGN_TOPIC_CONFIG, name, 60000));
    f->serve = NULL;
    fake_topic_find(&f->truth, name)->error = ERROR_TOPIC_AUTHORIZATION_FAILED;
    assert_int_equal(cluster_fixture_refresh(f, FOREIGN_TOPIC_CONFIG, "orders"),
                     ERROR_TOPIC_AUTHORIZATION_FAILED);
    fake_topic_find(&f->truth, name)->name[0] = '\0';
    assert_ok(cluster_fixture_refresh(f, FOREIGN_TOPIC_CONFIG, "orders"));
    assert_null(shown(f));
}

static enum error life(struct cluster_fixture *f, enum fake_release release)
{
    enum error error = cluster_fixture_open(f, release);
    if (error == ERROR_NONE && (error = create(f)) == ERROR_NONE)
        assert_non_null(shown(f));
    if (error == ERROR_NONE && (error = grow(f, 2)) == ERROR_NONE)
        assert_int_equal(shown(f)->partition_count, 2);
    if (error == ERROR_NONE && (error = set(f, "retention.ms", "1")) == ERROR_NONE)
        assert_string_equal(config_set_get(shown(f)->config, "retention.ms"), "1");
    if (error == ERROR_NONE)
        error = cluster_fixture_refresh(f, FOREIGN_TOPIC_CONFIG, "orders");
    if (error == ERROR_NONE)
        error = cluster_fixture_refresh(f, FOREIGN_TOPICS, NULL);
    if (error == ERROR_NONE && (error = erase(f)) == ERROR_NONE)
        assert_null(shown(f));
    return error;
}

TEST(every_allocation_may_fail)
{
    struct cluster_fixture *f = *state;
    for (enum fake_release release = KAFKA_2_1; release <= KAFKA_2_8; release++) {
        bool has_fired = true;
        for (long countdown = 0; has_fired; countdown++) {
            f->truth = (struct fake_view){0};
            memory_fault_arm(countdown);
            enum error error = life(f, release);
            has_fired = memory_fault_fired();
            memory_fault_arm(-1);
            assert_true(error == ERROR_NONE || (has_fired && error == ERROR_OUT_OF_MEMORY));
            cluster_fixture_close(f);
        }
    }
}
