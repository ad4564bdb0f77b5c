/* SPDX-License-Identifier: Apache-2.0 */
/* A request is retried, follows its target, and tells the truth about how it ended. */
#include "handle/ask/request.h"

#include "client/peer_fixture.h"
#include "client/produce.h"
#include "client/producer.h"
#include "record/build.h"
#include "tests/test.h"
#include "wire/api_fetch.h"

/* A Produce for partition 1 of a topic: node 2 leads it, and node 3 is next. */
struct scene {
    struct broker_fixture *f;
    struct peers peers;
    struct uuid topic_id;
    struct client_request request;
    int done;
};

static void scene_begin(struct scene *scene, void **state)
{
    *scene = (struct scene){.f = *state};
    scene->topic_id = fixture_replicated_topic(scene->f, "orders")->id;
    peers_begin(&scene->peers, scene->f);
    struct client_produce produce = {
        .topic_id = scene->topic_id, .partition = 1, .batch = slice_of("batch"), .acks = -1};
    client_produce_init(&scene->request, &scene->f->broker, slice_of("User:ann"), &produce);
    scene->request.done = count_done;
    scene->request.context = &scene->done;
}

static void run_for(struct scene *scene, int64_t ms)
{
    simulated_executor_run_for(scene->f->executor, ms);
}

static void scene_end(struct scene *scene, enum error error, bool maybe_applied)
{
    assert_int_equal(scene->done, 1);
    assert_string_equal(error_name(scene->request.error), error_name(error));
    assert_int_equal(scene->request.maybe_applied, maybe_applied);
    run_for(scene, 1000);
    assert_int_equal(scene->done, 1);
    assert_true(list_empty(&scene->peers.calls));
    client_request_done(&scene->request);
    client_request_done(&scene->request);
    scene->f->broker.caller = NULL;
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(the_call_carries_user_channel_and_limit)
{
    struct scene s;
    scene_begin(&s, state);
    s.request.attempt_ms = 300;
    client_request_start(&s.request, CLIENT_NO_DEADLINE);
    const struct call *call = peers_call(&s.peers);
    assert_int_equal(call->node_id, 2);
    assert_slice(call->user, "User:ann");
    assert_int_equal(call->channel, CALL_PRODUCE);
    assert_int_equal(call->timeout_ms, 300 + CLIENT_GRACE_MS);
    assert_int_equal(((const struct produce_request *)call->body)->timeout_ms, 300);
    peers_answer_produce(&s.peers, ERROR_NONE);
    assert_non_null(s.request.response);
    scene_end(&s, ERROR_NONE, false);
}

TEST(the_backoff_grows_until_the_deadline)
{
    struct scene s;
    scene_begin(&s, state);
    client_request_start(&s.request, 1000);
    int ms = 0;
    for (; s.done == 0; ms++) {
        if (!list_empty(&s.peers.calls))
            peers_answer_produce(&s.peers, ERROR_NOT_ENOUGH_REPLICAS);
        run_for(&s, 1);
    }
    assert_int_equal(ms, 1000);
    assert_int_equal(s.peers.started, 9); /* At 0, 10, 30, 70, 150, 310, 510, 710 and 910 ms. */
    assert_true(s.request.timed_out);
    scene_end(&s, ERROR_NOT_ENOUGH_REPLICAS, false);
}

TEST(a_lost_answer_is_remembered)
{
    struct scene s;
    scene_begin(&s, state);
    client_request_start(&s.request, 1000);
    peers_end(&s.peers, ERROR_LEADER_NOT_AVAILABLE);
    assert_false(s.request.maybe_applied);
    run_for(&s, 10);
    peers_end(&s.peers, ERROR_NETWORK);
    run_for(&s, 20);
    peers_answer_produce(&s.peers, ERROR_MESSAGE_TOO_LARGE);
    assert_false(s.request.timed_out);
    scene_end(&s, ERROR_MESSAGE_TOO_LARGE, true);
}

TEST(a_node_that_leads_no_more_is_left)
{
    struct scene s;
    scene_begin(&s, state);
    client_request_start(&s.request, 60000);
    fixture_fence(s.f, 2, true);
    run_for(&s, 0);
    assert_int_equal(peers_call(&s.peers)->node_id, 3);
    peers_answer_produce(&s.peers, ERROR_NONE);
    scene_end(&s, ERROR_NONE, true);
}

TEST(a_new_leader_ends_the_backoff)
{
    struct scene s;
    scene_begin(&s, state);
    client_request_start(&s.request, 60000);
    peers_end(&s.peers, ERROR_LEADER_NOT_AVAILABLE);
    fixture_fence(s.f, 2, true);
    run_for(&s, 0);
    assert_int_equal(peers_call(&s.peers)->node_id, 3);
    peers_answer_produce(&s.peers, ERROR_NONE);
    scene_end(&s, ERROR_NONE, false);
}

static void batch_done(struct client_batch *batch)
{
    buffer_unref(batch->append.buffer);
    text_done(&batch->refusal);
}

/* The producer has a back-off of its own. The leader changes while a call waits for a dial. */
TEST(a_batch_follows_a_new_leader_at_once)
{
    struct scene s;
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct buffer *bytes;
    scene_begin(&s, state);
    batch_builder_init(&builder, &options);
    assert_int_equal(batch_builder_append_next(&builder, 1, SLICE_NULL, slice_of("a")), ERROR_NONE);
    assert_int_equal(batch_builder_finish(&builder, NULL, &bytes), ERROR_NONE);
    batch_builder_done(&builder);
    struct client_producer *producer = client_producer_new(&s.f->broker);
    struct client_batch batch = {
        .topic_id = s.topic_id,
        .partition = 1,
        .append = {.buffer = bytes, .batch = bytes->data, .size = bytes->size, .acks = 1},
        .deadline_ms = executor_monotonic_ms(s.f->broker.executor) + 60000,
        .done = batch_done};
    assert_int_equal(batch_validate_log(bytes->data, bytes->size, 1000, NULL, &batch.append.facts),
                     ERROR_NONE);
    assert_int_equal(client_producer_send(producer, &batch), ERROR_NONE);
    run_for(&s, 100);
    assert_int_equal(peers_call(&s.peers)->node_id, 2);
    fixture_fence(s.f, 2, true);
    run_for(&s, 0);
    assert_int_equal(peers_call(&s.peers)->node_id, 3);
    peers_answer_produce(&s.peers, ERROR_NONE);
    assert_int_equal(batch.error, ERROR_NONE);
    client_producer_free(producer);
    client_request_done(&s.request);
    s.f->broker.caller = NULL;
}

TEST(an_unknown_topic_is_retried_until_it_is_deleted_here)
{
    struct scene s;
    scene_begin(&s, state);
    client_request_start(&s.request, 60000);
    peers_answer_produce(&s.peers, ERROR_UNKNOWN_TOPIC_ID);
    assert_int_equal(s.done, 0);
    struct catalog_command command = {.kind = CATALOG_TOPIC_DELETE, .topic_id = s.topic_id};
    assert_int_equal(fixture_propose(s.f, &command).error, ERROR_NONE);
    run_for(&s, 0);
    scene_end(&s, ERROR_UNKNOWN_TOPIC_OR_PARTITION, false);
}

TEST(done_never_comes_from_inside)
{
    struct scene s;
    scene_begin(&s, state);
    s.request.target.partition = 7;
    client_request_start(&s.request, 1000);
    client_request_cancel(&s.request);
    assert_int_equal(s.done, 0);
    run_for(&s, 0);
    scene_end(&s, ERROR_UNKNOWN_TOPIC_OR_PARTITION, false);
}

TEST(a_cancelled_call_may_have_been_applied)
{
    struct scene s;
    scene_begin(&s, state);
    client_request_start(&s.request, 1000);
    client_request_cancel(&s.request);
    run_for(&s, 0);
    scene_end(&s, ERROR_INTERRUPTED, true);
}

TEST(a_cancelled_backoff_was_not_applied)
{
    struct scene s;
    scene_begin(&s, state);
    client_request_start(&s.request, 1000);
    peers_end(&s.peers, ERROR_LEADER_NOT_AVAILABLE);
    client_request_cancel(&s.request);
    assert_int_equal(s.done, 0);
    run_for(&s, 0);
    scene_end(&s, ERROR_INTERRUPTED, false);
}

TEST(the_caller_may_refuse_retries_and_start_again)
{
    struct scene s;
    scene_begin(&s, state);
    s.request.should_retry = client_never_retry;
    client_request_start(&s.request, 1000);
    peers_end(&s.peers, ERROR_CLUSTER_AUTHORIZATION_FAILED);
    assert_int_equal(s.request.error, ERROR_NETWORK);
    assert_int_equal(s.done--, 1);
    client_request_start(&s.request, 1000);
    peers_answer_produce(&s.peers, ERROR_NONE);
    scene_end(&s, ERROR_NONE, false);
}

TEST(a_local_handler_is_held_to_the_limit)
{
    struct broker_fixture *f = *state;
    struct client_request request;
    struct fetch_request_fetch_topic topic;
    struct fetch_request_fetch_partition partition;
    int done = 0;
    client_request_init(&request, &f->broker, SLICE_NULL, API_FETCH, 17);
    fetch_request_fetch_topic_init(&topic);
    fetch_request_fetch_partition_init(&partition);
    partition.partition_max_bytes = 1000;
    topic.topic_id = fixture_topic(f, "orders", 1)->id;
    topic.partitions = &partition;
    topic.partitions_count = 1;
    struct fetch_request *body = request.body;
    body->max_wait_ms = 60000;
    body->min_bytes = 1;
    body->topics = &topic;
    body->topics_count = 1;
    request.target = client_to_leader(topic.topic_id, 0);
    request.done = count_done;
    request.context = &done;
    simulated_executor_run_until_idle(f->executor);
    client_request_start(&request, 500);
    simulated_executor_run_for(f->executor, 499);
    assert_int_equal(done, 0);
    simulated_executor_run_for(f->executor, 10);
    assert_int_equal(done, 1);
    client_request_done(&request);
}
