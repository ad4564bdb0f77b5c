/* SPDX-License-Identifier: Apache-2.0 */
/* The start, versions, routes and the mirrored topics of a foreign cluster. */
#include "cluster_fixture.h"

#include "client/producer_epochs.h"
#include "tests/test.h"
#include "wire/api_api_versions.h"
#include "wire/api_heartbeat.h"
#include "wire/api_init_producer_id.h"
#include "wire/api_metadata.h"

#define assert_ok(call) assert_int_equal(call, ERROR_NONE)

static int64_t now_ms(struct cluster_fixture *f)
{
    return executor_monotonic_ms(f->options.executor);
}

static const struct catalog_topic *shown(struct cluster_fixture *f, const char *name)
{
    return catalog_topic_find(f->broker->catalog, slice_of(name));
}

static struct fake_topic *truth(struct cluster_fixture *f, const char *name)
{
    return fake_topic_find(&f->truth, slice_of(name));
}

static struct catalog_partition first_partition(struct cluster_fixture *f, const char *name)
{
    struct catalog_partition partition = {0};
    assert_true(catalog_partition_find(f->broker->catalog, shown(f, name), 0, &partition));
    return partition;
}

static void broker_stop(struct cluster_fixture *f, int32_t id)
{
    f->brokers[id - 1].refuses = ERROR_LEADER_NOT_AVAILABLE;
    fake_broker_disconnect(f, &f->brokers[id - 1]);
}

static enum error heartbeat_error(struct client_request *request)
{
    return error_from_kafka(((struct heartbeat_response *)request->response)->error_code);
}

/* Any plain request would do. Broker `context` answers it; the others say that they are not it. */
static enum error role_serve(struct cluster_fixture *f, struct fake_broker *broker,
                             struct call *call, const void *request, void *response)
{
    (void)request;
    if (call->api->key == API_HEARTBEAT && broker != f->context)
        ((struct heartbeat_response *)response)->error_code =
            error_to_kafka(ERROR_NOT_LEADER_OR_FOLLOWER);
    return ERROR_NONE;
}

struct outcome {
    enum error error;
    int32_t node_id;
    bool maybe_applied;
    int64_t took_ms;
};

static struct outcome send_to(struct cluster_fixture *f, struct client_target target)
{
    struct client_request request;
    int64_t start_ms = now_ms(f);
    client_request_init(&request, f->broker, SLICE_NULL, API_HEARTBEAT, 4);
    request.target = target;
    request.error_of = heartbeat_error;
    enum error error = cluster_fixture_run(f, &request);
    struct outcome outcome = {error, request.route.node_id, request.maybe_applied,
                              now_ms(f) - start_ms};
    client_request_done(&request);
    return outcome;
}

FIXTURE(cluster_fixture_setup, cluster_fixture_teardown);

/* ---- the start and versions ---- */

TEST(every_release_starts_and_an_idle_mount_sends_nothing)
{
    struct cluster_fixture *f = *state;
    const int16_t metadata_versions[] = {4, 7, 11, 13, 13};
    (void)fake_topic_add(f, "orders", 3);
    for (enum fake_release release = KAFKA_0_11; release <= TOPICFS; release++) {
        assert_ok(cluster_fixture_open(f, release));
        assert_int_equal(client_backend(f->broker)->is_topicfs, release == TOPICFS);
        assert_int_equal(catalog_node_count(f->broker->catalog), FAKE_BROKERS);
        assert_string_equal(broker_cluster_id(f->broker).text, "first");
        assert_ok(cluster_fixture_refresh(f, FOREIGN_TOPICS, NULL));
        assert_int_equal(f->versions[API_METADATA], metadata_versions[release - KAFKA_0_11]);
        assert_int_equal(shown(f, "orders")->partition_count, 3);
        assert_false(uuid_is_zero(&shown(f, "orders")->id));
        assert_int_equal(uuid_equals(&shown(f, "orders")->id, &truth(f, "orders")->id),
                         release >= KAFKA_2_8);
        assert_int_equal(simulated_executor_next_ns(f->executor), -1);
        cluster_fixture_close(f);
    }
}

static enum error featureless_serve(struct cluster_fixture *f, struct fake_broker *broker,
                                    struct call *call, const void *request, void *response)
{
    (void)f, (void)broker, (void)request;
    if (call->api->key == API_API_VERSIONS)
        ((struct api_versions_response *)response)->supported_features_count = 0;
    return ERROR_NONE;
}

TEST(text_needs_every_broker_that_answers)
{
    struct cluster_fixture *f = *state;
    f->brokers[2].hangs = true;
    assert_ok(cluster_fixture_open(f, TOPICFS));
    assert_true(client_backend(f->broker)->is_topicfs);
    cluster_fixture_close(f);
    fake_broker_install(&f->brokers[1], KAFKA_NEWEST);
    assert_ok(cluster_fixture_start(f));
    assert_false(client_backend(f->broker)->is_topicfs);
    cluster_fixture_close(f);
    f->options.ignores_text = true;
    assert_ok(cluster_fixture_open(f, TOPICFS));
    assert_false(client_backend(f->broker)->is_topicfs);
    cluster_fixture_close(f);
    f->options.ignores_text = false;
    f->serve = featureless_serve; /* Another vendor has the same keys. */
    assert_ok(cluster_fixture_open(f, TOPICFS));
    assert_false(client_backend(f->broker)->is_topicfs);
}

TEST(a_failed_start_names_its_cause)
{
    struct cluster_fixture *f = *state;
    int64_t start_ms = now_ms(f);
    f->brokers[0].refuses = ERROR_SASL_AUTHENTICATION_FAILED;
    assert_int_equal(cluster_fixture_start(f), ERROR_SASL_AUTHENTICATION_FAILED);
    assert_string_equal(f->start_reason, "localhost:9001: wrong password");
    assert_true(now_ms(f) - start_ms < 100);
    cluster_fixture_close(f);
    f->brokers[0].refuses = ERROR_LEADER_NOT_AVAILABLE;
    assert_int_equal(cluster_fixture_start(f), ERROR_REQUEST_TIMED_OUT);
    assert_string_equal(f->start_reason, "localhost:9001: Connection refused");
    cluster_fixture_close(f);
    f->brokers[0].refuses = ERROR_NONE;
    f->brokers[0].version_max[API_METADATA] = -1;
    assert_int_equal(cluster_fixture_start(f), ERROR_UNSUPPORTED_VERSION);
    assert_int_equal(f->requests[API_METADATA], 0);
}

TEST(versions_are_asked_again_after_a_lost_connection)
{
    struct cluster_fixture *f = *state;
    const enum fake_release steps[] = {KAFKA_NEWEST, KAFKA_0_11, KAFKA_2_8};
    assert_ok(cluster_fixture_start(f));
    for (size_t i = 0; i < 3; i++) {
        fake_broker_install(&f->brokers[1], steps[i]);
        fake_broker_disconnect(f, &f->brokers[1]);
        assert_ok(send_to(f, client_to_node(2)).error);
        assert_int_equal(f->versions[API_HEARTBEAT], f->brokers[1].version_max[API_HEARTBEAT]);
        uint32_t before = f->request_count;
        assert_ok(send_to(f, client_to_node(2)).error);
        assert_int_equal(f->request_count, before + 1);
    }
    f->brokers[1].version_max[API_HEARTBEAT] = -1;
    fake_broker_disconnect(f, &f->brokers[1]);
    f->brokers[2].refuses = ERROR_SASL_AUTHENTICATION_FAILED;
    for (int32_t id = 2; id <= 3; id++) {
        struct outcome outcome = send_to(f, client_to_node(id));
        assert_int_equal(outcome.error,
                         id == 2 ? ERROR_UNSUPPORTED_VERSION : ERROR_SASL_AUTHENTICATION_FAILED);
        assert_false(outcome.maybe_applied);
        assert_true(outcome.took_ms < 10);
    }
}

static enum error order_serve(struct cluster_fixture *f, struct fake_broker *broker,
                              struct call *call, const void *request, void *response)
{
    (void)broker, (void)response;
    if (call->api->key == API_HEARTBEAT)
        assert_int_equal(((const struct heartbeat_request *)request)->generation_id,
                         f->requests[API_HEARTBEAT]);
    return ERROR_NONE;
}

static void call_ended(struct call *call)
{
    call_done(call);
}

TEST(calls_keep_their_order_and_deadline_while_they_wait)
{
    struct cluster_fixture *f = *state;
    struct call calls[8];
    struct heartbeat_request bodies[8];
    assert_ok(cluster_fixture_start(f));
    f->serve = order_serve;
    f->brokers[2].hangs = true;
    for (int32_t i = 0; i < 8; i++) {
        bodies[i] = (struct heartbeat_request){.generation_id = i + 1};
        call_init(&calls[i], f->broker->caller, api_find(API_HEARTBEAT), i < 5 ? 2 : 3,
                  CALL_CONTROL, i == 5 ? 100 : 5000);
        calls[i].body = &bodies[i];
        calls[i].done = call_ended;
        call_start(f->options.executor, &calls[i]);
    }
    call_cancel(&calls[6]);
    simulated_executor_run_for(f->executor, 101);
    assert_int_equal(f->requests[API_HEARTBEAT], 5);
    assert_int_equal(calls[5].error, ERROR_LEADER_NOT_AVAILABLE);
    assert_int_equal(calls[6].error, ERROR_INTERRUPTED);
    cluster_fixture_close(f);
    assert_int_equal(calls[7].error, ERROR_CLOSING);
}

/* ---- routes ---- */

TEST(requests_follow_a_leader_that_moves_dies_or_hangs)
{
    struct cluster_fixture *f = *state;
    assert_ok(cluster_fixture_start(f));
    struct client_target target = client_to_leader(cluster_fixture_topic(f, "orders", 1)->id, 0);
    f->serve = role_serve;
    for (int round = 0; round < 3; round++) {
        struct fake_topic *topic = truth(f, "orders");
        if (round == 1)
            broker_stop(f, topic->leader);
        f->brokers[topic->leader - 1].hangs = round == 2;
        topic->leader = topic->leader % FAKE_BROKERS + 1;
        topic->leader_epoch++;
        f->context = &f->brokers[topic->leader - 1];
        struct outcome outcome = send_to(f, target);
        assert_ok(outcome.error);
        assert_int_equal(outcome.node_id, topic->leader);
        assert_true(outcome.took_ms < (round == 2 ? 2500 : 200));
    }
}

TEST(a_broker_that_is_cut_off_is_not_the_only_one_asked)
{
    struct cluster_fixture *f = *state;
    assert_ok(cluster_fixture_start(f));
    struct client_target target = client_to_leader(cluster_fixture_topic(f, "orders", 1)->id, 0);
    fake_broker_lag(f, &f->brokers[0]);
    truth(f, "orders")->leader = 2;
    truth(f, "orders")->leader_epoch = 1;
    f->serve = role_serve;
    f->context = &f->brokers[1];
    assert_ok(send_to(f, target).error);
    assert_true(f->requests[API_METADATA] < 20);
}

TEST(the_mount_outlives_an_hour_without_brokers_and_new_addresses)
{
    struct cluster_fixture *f = *state;
    struct text reason = {0};
    assert_ok(cluster_fixture_start(f));
    struct client_target target = client_to_leader(cluster_fixture_topic(f, "orders", 1)->id, 0);
    for (int32_t id = 1; id <= FAKE_BROKERS; id++)
        broker_stop(f, id);
    struct outcome outcome = send_to(f, target);
    assert_int_equal(outcome.error, ERROR_LEADER_NOT_AVAILABLE);
    assert_false(outcome.maybe_applied);
    assert_true(client_trouble_add(f->broker, &target, &reason));
    assert_string_equal(reason.bytes, "broker 1 at localhost:9001: Connection refused");
    text_done(&reason);
    assert_int_equal(cluster_fixture_refresh(f, FOREIGN_TOPICS, NULL), ERROR_REQUEST_TIMED_OUT);
    simulated_executor_run_for(f->executor, 5000);
    assert_int_equal(simulated_executor_next_ns(f->executor), -1);
    simulated_executor_run_for(f->executor, 3600000);
    for (size_t i = 0; i < FAKE_BROKERS; i++) {
        f->brokers[i].refuses = ERROR_NONE;
        f->brokers[i].port += 100;
    }
    outcome = send_to(f, target);
    assert_ok(outcome.error);
    assert_true(outcome.took_ms < 1000);
}

static void id_given(void *context, enum error error, const char *reason)
{
    (void)context, (void)reason;
    assert_ok(error);
}

static enum error id_serve(struct cluster_fixture *f, struct fake_broker *broker, struct call *call,
                           const void *request, void *response)
{
    (void)f, (void)broker, (void)request;
    if (call->api->key == API_INIT_PRODUCER_ID)
        ((struct init_producer_id_response *)response)->producer_id = 7;
    return ERROR_NONE;
}

TEST(a_producer_id_holds_for_one_cluster)
{
    struct cluster_fixture *f = *state;
    assert_ok(cluster_fixture_start(f));
    f->serve = id_serve;
    struct producer_epochs *epochs = producer_epochs_new(f->broker, id_given, NULL);
    for (size_t round = 0; round < 2; round++) {
        assert_false(producer_epochs_are_left(epochs));
        producer_epochs_prepare(epochs);
        simulated_executor_run_for(f->executor, 1000);
        assert_true(producer_epochs_are_left(epochs));
        for (size_t i = 0; i < FAKE_BROKERS; i++) {
            f->brokers[i].cluster_id = round == 0 ? "second" : "third";
            fake_broker_disconnect(f, &f->brokers[i]);
        }
        assert_ok(cluster_fixture_refresh(f, FOREIGN_BROKERS, NULL));
    }
    producer_epochs_free(epochs);
}

TEST(another_cluster_at_the_same_address_gets_no_request_of_the_first)
{
    struct cluster_fixture *f = *state;
    assert_ok(cluster_fixture_open(f, KAFKA_2_1));
    struct client_target target = client_to_leader(cluster_fixture_topic(f, "orders", 1)->id, 0);
    assert_ok(send_to(f, target).error);
    for (size_t i = 0; i < FAKE_BROKERS; i++) {
        f->brokers[i].cluster_id = "second";
        fake_broker_disconnect(f, &f->brokers[i]);
    }
    assert_int_equal(send_to(f, target).error, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(f->requests[API_HEARTBEAT], 1);
    assert_non_null(strstr(f->warning, "belongs to cluster second and no longer to first"));
    assert_ok(cluster_fixture_refresh(f, FOREIGN_TOPIC, "orders"));
    assert_false(uuid_equals(&shown(f, "orders")->id, &target.topic_id));
    assert_ok(send_to(f, client_to_leader(shown(f, "orders")->id, 0)).error);
}

TEST(the_bootstrap_address_is_asked_before_all_old_addresses_have_failed)
{
    struct cluster_fixture *f = *state;
    assert_ok(cluster_fixture_start(f));
    fake_broker_disconnect(f, &f->brokers[0]);
    for (int32_t id = 1; id <= FAKE_BROKERS; id++)
        assert_ok(send_to(f, client_to_node(id)).error);
    for (size_t i = 0; i < FAKE_BROKERS; i++)
        f->brokers[i].port += 100;
    int64_t start_ms = now_ms(f);
    assert_ok(cluster_fixture_refresh(f, FOREIGN_BROKERS, NULL));
    assert_true(now_ms(f) - start_ms < 25 + 50 + 100); /* The pauses after three failures. */
}

TEST(coordinators_are_remembered_doubted_and_refused)
{
    struct cluster_fixture *f = *state;
    struct client_target group = client_to_group(slice_of("billing"));
    assert_ok(cluster_fixture_start(f));
    f->serve = role_serve;
    for (int32_t id = 1; id <= 2; id++) {
        f->coordinator_id = id;
        f->context = &f->brokers[id - 1];
        assert_int_equal(send_to(f, group).node_id, id);
        uint32_t before = f->request_count;
        assert_ok(send_to(f, group).error);
        assert_int_equal(f->request_count, before + 1);
    }
    f->coordinator_error = ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    struct outcome outcome = send_to(f, client_to_transaction(slice_of("billing")));
    assert_int_equal(outcome.error, ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
    assert_true(outcome.took_ms < 10);
    f->coordinator_error = ERROR_NONE;
    simulated_executor_run_for(f->executor, 1000);
    assert_ok(send_to(f, client_to_transaction(slice_of("billing"))).error);
}

/* ---- topics ---- */

TEST(a_lagging_broker_takes_nothing_back)
{
    struct cluster_fixture *f = *state;
    assert_ok(cluster_fixture_start(f));
    (void)cluster_fixture_topic(f, "moved", 1);
    (void)cluster_fixture_topic(f, "grown", 1);
    fake_broker_lag(f, &f->brokers[1]);
    fake_broker_lag(f, &f->brokers[2]);
    (void)fake_topic_add(f, "new", 1);
    truth(f, "moved")->leader = 3;
    truth(f, "moved")->leader_epoch = 1;
    truth(f, "grown")->partition_count = 2;
    assert_ok(cluster_fixture_refresh(f, FOREIGN_TOPICS, NULL));
    uint64_t hash = catalog_hash(f->broker->catalog);
    broker_stop(f, 1);
    assert_ok(cluster_fixture_refresh(f, FOREIGN_TOPICS, NULL));
    simulated_executor_run_for(f->executor, 3000);
    assert_int_equal(catalog_hash(f->broker->catalog), hash);
    f->brokers[1].lags = f->brokers[2].lags = false;
    simulated_executor_run_for(f->executor, 10000);
    assert_int_equal(catalog_hash(f->broker->catalog), hash);
    assert_int_equal(simulated_executor_next_ns(f->executor), -1);
}

TEST(what_is_confirmed_is_taken_back)
{
    struct cluster_fixture *f = *state;
    assert_ok(cluster_fixture_start(f));
    (void)fake_topic_add(f, "one", 1);
    (void)fake_topic_add(f, "two", 1);
    struct uuid id = fake_topic_add(f, "again", 1)->id;
    fake_topic_add(f, "restored", 1)->leader_epoch = 7;
    assert_ok(cluster_fixture_refresh(f, FOREIGN_TOPICS, NULL));
    truth(f, "one")->name[0] = '\0';
    truth(f, "again")->id.bytes[0]++;
    assert_ok(cluster_fixture_refresh(f, FOREIGN_TOPICS, NULL));
    assert_null(shown(f, "one"));
    assert_null(catalog_topic_find_id(f->broker->catalog, &id));
    assert_non_null(shown(f, "again"));
    simulated_executor_run_for(f->executor, 60000);
    broker_stop(f, 1); /* It listed them, so two others have to agree. */
    truth(f, "two")->name[0] = '\0';
    truth(f, "restored")->leader_epoch = 2;
    assert_ok(cluster_fixture_refresh(f, FOREIGN_TOPICS, NULL));
    assert_null(shown(f, "two"));
    assert_int_equal(first_partition(f, "restored").leader_epoch, 2);
}

static bool hides(void *context, struct slice name)
{
    (void)context;
    return slice_equals_text(name, "hidden");
}

TEST(odd_topics_are_shown_or_left_out)
{
    struct cluster_fixture *f = *state;
    const char *names[] = {"a.b",    "a_b",  "__vendor", "no/name",
                           "hidden", "wide", "young",    "secret"};
    f->options.hides_topic = hides;
    assert_ok(cluster_fixture_start(f));
    for (size_t i = 0; i < FAKE_TOPICS; i++)
        (void)fake_topic_add(f, names[i], 1);
    truth(f, "wide")->replica_count = 100;
    truth(f, "young")->error = ERROR_LEADER_NOT_AVAILABLE;
    truth(f, "a_b")->id = truth(f, "a.b")->id;
    assert_ok(cluster_fixture_refresh(f, FOREIGN_TOPICS, NULL));
    assert_int_equal(catalog_topic_count(f->broker->catalog), 5);
    assert_true(shown(f, "__vendor")->internal);
    assert_int_equal(first_partition(f, "wide").replica_count, CATALOG_REPLICAS_MAX);
    assert_non_null(strstr(f->warning, "1 topics are left out"));
    uint32_t before = f->request_count;
    assert_ok(cluster_fixture_refresh(f, FOREIGN_TOPIC, "hidden"));
    assert_int_equal(f->request_count, before);
    assert_int_equal(cluster_fixture_refresh(f, FOREIGN_TOPIC, "young"), ERROR_REQUEST_TIMED_OUT);
    assert_true(f->request_count < before + 30);
    struct broker *broker = f->broker;
    truth(f, "secret")->error = ERROR_TOPIC_AUTHORIZATION_FAILED;
    assert_ok(cluster_fixture_refresh(f, FOREIGN_TOPICS, NULL));
    assert_true(client_topic_is_denied(broker, slice_of("secret")));
    assert_non_null(shown(f, "secret"));
    assert_int_equal(cluster_fixture_refresh(f, FOREIGN_TOPIC, "secret"),
                     ERROR_TOPIC_AUTHORIZATION_FAILED);
    truth(f, "secret")->error = ERROR_NONE;
    assert_ok(cluster_fixture_refresh(f, FOREIGN_TOPIC, "secret"));
    assert_false(client_topic_is_denied(broker, slice_of("secret")));
}

static void count_refresh(struct foreign_refresh *refresh, enum error error)
{
    assert_ok(error);
    refresh->timeout_ms = 0;
}

TEST(many_topics_and_callers_share_few_requests)
{
    struct cluster_fixture *f = *state;
    struct foreign_refresh refreshes[100];
    assert_ok(cluster_fixture_start(f));
    struct broker *broker = f->broker;
    uint32_t before = f->request_count;
    f->bulk_topics = 10000;
    for (size_t i = 0; i < 100; i++) {
        refreshes[i] = (struct foreign_refresh){i % 2 ? FOREIGN_TOPICS : FOREIGN_TOPIC,
                                                slice_of("missing"), 1000, count_refresh, NULL};
        assert_ok(client_backend(broker)->refresh_start(broker, &refreshes[i]));
    }
    client_backend(broker)->refresh_stop(broker, &refreshes[0]);
    simulated_executor_run_for(f->executor, 100);
    for (size_t i = 0; i < 100; i++)
        assert_int_equal(refreshes[i].timeout_ms, i == 0 ? 1000 : 0);
    assert_int_equal(f->request_count, before + 2);
    assert_true(client_is_fresh(broker, FOREIGN_TOPIC, slice_of("bulk00007"), 1000));
    assert_false(client_is_fresh(broker, FOREIGN_TOPICS, SLICE_NULL, 50));
    f->bulk_topics = 7000;
    assert_ok(cluster_fixture_refresh(f, FOREIGN_TOPICS, NULL));
    assert_int_equal(catalog_topic_count(f->broker->catalog), 7000);
    assert_int_equal(f->request_count, before + 6);
}

static enum error oversized_serve(struct cluster_fixture *f, struct fake_broker *broker,
                                  struct call *call, const void *request, void *response)
{
    (void)f, (void)broker, (void)response;
    bool lists_all = call->api->key == API_METADATA &&
                     ((const struct metadata_request *)request)->topics == NULL;
    return lists_all ? ERROR_MALFORMED : ERROR_NONE;
}

TEST(a_list_beyond_the_limit_is_refused_at_once)
{
    struct cluster_fixture *f = *state;
    f->serve = oversized_serve;
    assert_ok(cluster_fixture_start(f));
    assert_int_equal(cluster_fixture_refresh(f, FOREIGN_TOPICS, NULL), ERROR_TOO_LARGE);
    assert_int_equal(f->requests[API_METADATA], 2);
    assert_int_equal(cluster_fixture_topic(f, "orders", 2)->partition_count, 2);
}

static int32_t wild_number(struct cluster_fixture *f, int32_t sound)
{
    const int32_t wild[] = {-1, 0, 1, 2, 70000, INT32_MAX, INT32_MIN};
    uint64_t lot = executor_random(f->options.executor) % 70;
    return lot < 7 ? wild[lot] : sound;
}

static enum error wild_serve(struct cluster_fixture *f, struct fake_broker *broker,
                             struct call *call, const void *request, void *response)
{
    struct metadata_response *answer = response;
    (void)broker, (void)request;
    if (call->api->key != API_METADATA)
        return ERROR_NONE;
    answer->controller_id = wild_number(f, 1);
    for (uint32_t i = 0; i < answer->brokers_count; i++) {
        answer->brokers[i].node_id = wild_number(f, answer->brokers[i].node_id);
        answer->brokers[i].port = wild_number(f, answer->brokers[i].port);
        answer->brokers[i].host.size = wild_number(f, 1) == 0 ? 0 : answer->brokers[i].host.size;
    }
    for (struct metadata_response_topic *topic = answer->topics;
         topic < answer->topics + answer->topics_count; topic++) {
        topic->error_code = (int16_t)(wild_number(f, 1) == 2 ? 3 : wild_number(f, 0));
        topic->name = wild_number(f, 1) == 0 ? answer->topics->name : topic->name;
        topic->topic_id = wild_number(f, 1) == 0 ? answer->topics->topic_id : topic->topic_id;
        topic->topic_id = wild_number(f, 1) == 0 ? UUID_ZERO : topic->topic_id;
        for (uint32_t i = 0; i < topic->partitions_count; i++) {
            struct metadata_response_partition *partition = &topic->partitions[i];
            partition->partition_index = wild_number(f, partition->partition_index);
            partition->leader_id = wild_number(f, partition->leader_id);
            partition->leader_epoch = wild_number(f, partition->leader_epoch);
        }
    }
    answer->topics_count = wild_number(f, 1) == 0 ? 0 : answer->topics_count;
    answer->brokers_count = wild_number(f, 1) == 0 ? 0 : answer->brokers_count;
    return ERROR_NONE;
}

TEST(the_mirror_recovers_from_hostile_answers)
{
    struct cluster_fixture *f = *state;
    const char *names[] = {"a", "b", "c"};
    assert_ok(cluster_fixture_start(f));
    for (uint32_t i = 0; i < 3; i++)
        (void)fake_topic_add(f, names[i], i + 1);
    f->serve = wild_serve;
    for (int i = 0; i < 1000; i++)
        (void)cluster_fixture_refresh(f, i % 2 ? FOREIGN_TOPICS : FOREIGN_TOPIC, names[i % 3]);
    f->serve = NULL;
    for (int i = 0; i < 2; i++) {
        simulated_executor_run_for(f->executor, 60000);
        assert_ok(cluster_fixture_refresh(f, FOREIGN_TOPICS, NULL));
    }
    assert_int_equal(catalog_node_count(f->broker->catalog), FAKE_BROKERS);
    for (uint32_t i = 0; i < 3; i++) {
        assert_int_equal(shown(f, names[i])->partition_count, i + 1);
        assert_int_equal(first_partition(f, names[i]).leader, 1);
    }
}
