/* SPDX-License-Identifier: Apache-2.0 */
/* An outage is waited for once: the producer against a leader on another node that fails. */
#include "client/outages.h"

#include "client/peer_fixture.h"
#include "client/producer.h"
#include "record/build.h"
#include "tests/test.h"
#include "wire/api_text_stat.h"
#include "wire/knock.h"

enum { REMOTE = 1, TIMEO_MS = 5000, AT_ONCE_MS = 10 };

struct scene {
    struct broker_fixture *f;
    struct peers peers;
    struct uuid topic_id;
    struct client_producer *producer;
    /* How node 2 answers. */
    bool is_silent;
    enum error probe_error, produce_error;
    uint32_t produces;
};

struct write {
    struct client_batch batch;
    int64_t sent_ms, took_ms;
    bool is_done;
};

struct question {
    struct client_write write;
    enum error error;
};

static int64_t now_of(const struct broker *broker)
{
    return executor_monotonic_ms(broker->executor);
}

static void scene_begin(struct scene *s, void **state)
{
    *s = (struct scene){.f = *state};
    s->topic_id = fixture_replicated_topic(s->f, "orders")->id;
    peers_begin(&s->peers, s->f);
    s->producer = client_producer_new(&s->f->broker);
}

static void probe_answer(struct scene *s)
{
    struct arena *arena = &peers_call(&s->peers)->arena;
    struct text_stat_response *response = peers_response(&s->peers);
    response->topics = arena_new(arena, sizeof *response->topics);
    response->topics_count = 1;
    response->topics->partitions = arena_new(arena, sizeof *response->topics->partitions);
    response->topics->partitions_count = 1;
    response->topics->partitions->error_code = error_to_kafka(s->probe_error);
    peers_end(&s->peers, ERROR_NONE);
}

static void run(struct scene *s, int64_t ms)
{
    for (int64_t until_ms = now_of(&s->f->broker) + ms; now_of(&s->f->broker) < until_ms;) {
        while (!s->is_silent && !list_empty(&s->peers.calls)) {
            const struct call *call = peers_call(&s->peers);
            s->produces += call->api->key == API_PRODUCE;
            if (call_is_knock(call))
                peers_end(&s->peers, ERROR_INTERRUPTED);
            else if (call->api->key == API_PRODUCE)
                peers_answer_produce(&s->peers, s->produce_error);
            else
                probe_answer(s);
        }
        simulated_executor_run_for(s->f->executor, 1);
    }
}

static void leader_set(struct scene *s, enum error error)
{
    s->is_silent = false;
    s->probe_error = s->produce_error = error;
}

static void scene_end(struct scene *s)
{
    client_producer_free(s->producer);
    leader_set(s, ERROR_NONE);
    run(s, 2);
    s->f->broker.caller = NULL;
}

static void write_done(struct client_batch *batch)
{
    struct write *w = container_of(batch, struct write, batch);
    w->is_done = true;
    w->took_ms = now_of(batch->broker) - w->sent_ms;
}

static void write_send_as(struct scene *s, struct write *w, enum client_write_kind kind)
{
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct buffer *bytes;
    batch_builder_init(&builder, &options);
    assert_int_equal(batch_builder_append_next(&builder, 1, SLICE_NULL, slice_of("a")), ERROR_NONE);
    assert_int_equal(batch_builder_finish(&builder, NULL, &bytes), ERROR_NONE);
    batch_builder_done(&builder);
    *w = (struct write){.batch = {.topic_id = s->topic_id,
                                  .partition = REMOTE,
                                  .append = {.buffer = bytes,
                                             .batch = bytes->data,
                                             .size = bytes->size,
                                             .acks = -1},
                                  .deadline_ms = now_of(&s->f->broker) + TIMEO_MS,
                                  .outage = {.kind = kind, .timeout_ms = TIMEO_MS},
                                  .done = write_done},
                        .sent_ms = now_of(&s->f->broker)};
    assert_int_equal(
        batch_validate_log(bytes->data, bytes->size, 1000, NULL, &w->batch.append.facts),
        ERROR_NONE);
    assert_int_equal(client_producer_send(s->producer, &w->batch), ERROR_NONE);
}

static void write_send(struct scene *s, struct write *w)
{
    write_send_as(s, w, CLIENT_WRITE_PLAIN);
}

static void write_end(struct scene *s, struct write *w, bool is_stored, int64_t took_ms)
{
    for (int i = 0; i < 2 * TIMEO_MS && !w->is_done; i++)
        run(s, 1);
    assert_true(w->is_done);
    assert_int_equal(w->batch.error == ERROR_NONE, is_stored);
    assert_in_range(w->took_ms, took_ms, took_ms + (took_ms == 0 ? AT_ONCE_MS : 300));
    buffer_unref(w->batch.append.buffer);
    text_done(&w->batch.refusal);
}

static void write_expect(struct scene *s, bool is_stored, int64_t took_ms)
{
    struct write w;
    write_send(s, &w);
    write_end(s, &w, is_stored, took_ms);
}

static void refusal_expect(struct scene *s)
{
    struct write w;
    write_send(s, &w);
    write_end(s, &w, false, 0);
    assert_false(w.batch.may_be_stored);
    assert_int_equal(w.batch.stage, CLIENT_BATCH_NEW);
}

static void question_decided(struct client_write *write, enum error error)
{
    container_of(write, struct question, write)->error = error;
    client_write_leave(write);
}

/* Its error is PENDING while it waits. */
static void question_ask(struct scene *s, struct question *q)
{
    *q = (struct question){{.topic_id = s->topic_id,
                            .partition = REMOTE,
                            .acks = -1,
                            .kind = CLIENT_WRITE_LATER,
                            .timeout_ms = TIMEO_MS,
                            .decided = question_decided},
                           ERROR_PENDING};
    if (client_write_enter(client_producer_outages(s->producer), &q->write))
        question_decided(&q->write, ERROR_NONE);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(writes_fail_together_and_later_ones_at_once_until_the_outage_ends)
{
    struct scene s;
    struct write first, second;
    scene_begin(&s, state);
    leader_set(&s, ERROR_NOT_LEADER_OR_FOLLOWER);
    write_send(&s, &first);
    run(&s, 3000);
    write_send(&s, &second);
    write_end(&s, &first, false, TIMEO_MS);
    write_end(&s, &second, false, TIMEO_MS - 3000);
    refusal_expect(&s);
    run(&s, 4 * TIMEO_MS);
    refusal_expect(&s);
    leader_set(&s, ERROR_NONE);
    write_expect(&s, true, 0);
    scene_end(&s);
}

TEST(a_silent_leader_is_waited_for_once)
{
    struct scene s;
    struct write first;
    scene_begin(&s, state);
    s.is_silent = true;
    write_send(&s, &first);
    write_end(&s, &first, false, TIMEO_MS);
    assert_true(first.batch.may_be_stored);
    refusal_expect(&s);
    refusal_expect(&s);
    leader_set(&s, ERROR_NONE);
    write_expect(&s, true, 0);
    scene_end(&s);
}

TEST(idle_time_between_two_outages_does_not_count)
{
    struct scene s;
    struct write w;
    scene_begin(&s, state);
    leader_set(&s, ERROR_NOT_LEADER_OR_FOLLOWER);
    write_expect(&s, false, TIMEO_MS);
    leader_set(&s, ERROR_NONE);
    run(&s, 1000);
    leader_set(&s, ERROR_NOT_LEADER_OR_FOLLOWER);
    write_send(&s, &w);
    run(&s, TIMEO_MS - 500);
    leader_set(&s, ERROR_NONE);
    write_end(&s, &w, true, TIMEO_MS - 500);
    scene_end(&s);
}

TEST(a_write_that_was_answered_already_gets_its_whole_time)
{
    struct scene s;
    struct write first, patient;
    scene_begin(&s, state);
    leader_set(&s, ERROR_NOT_ENOUGH_REPLICAS);
    write_send(&s, &first);
    run(&s, 4000);
    write_send_as(&s, &patient, CLIENT_WRITE_PATIENT);
    run(&s, 2000);
    refusal_expect(&s);
    leader_set(&s, ERROR_NONE);
    write_end(&s, &first, false, TIMEO_MS);
    write_end(&s, &patient, true, 2000);
    scene_end(&s);
}

TEST(where_only_a_produce_tells_each_write_gets_one_attempt)
{
    struct scene s;
    struct question q;
    struct write writes[3];
    scene_begin(&s, state);
    s.produce_error = ERROR_NOT_ENOUGH_REPLICAS;
    write_expect(&s, false, TIMEO_MS);
    s.produces = 0;
    write_expect(&s, false, 0);
    assert_int_equal(s.produces, 1);
    question_ask(&s, &q);
    run(&s, AT_ONCE_MS);
    assert_int_equal(q.error, ERROR_NOT_ENOUGH_REPLICAS);
    s.is_silent = true;
    for (int i = 0; i < 3; i++)
        write_send(&s, &writes[i]);
    run(&s, 2);
    assert_true(writes[0].batch.is_in_flight && writes[1].batch.outage.is_waiting);
    leader_set(&s, ERROR_NONE);
    for (int i = 0; i < 3; i++)
        write_end(&s, &writes[i], true, 0);
    scene_end(&s);
}

TEST(a_hidden_outage_is_forgotten_after_silence_or_another_error)
{
    struct scene s;
    scene_begin(&s, state);
    s.produce_error = ERROR_NOT_ENOUGH_REPLICAS;
    write_expect(&s, false, TIMEO_MS);
    run(&s, TIMEO_MS + 500);
    write_expect(&s, false, TIMEO_MS);
    s.produce_error = ERROR_NOT_LEADER_OR_FOLLOWER;
    write_expect(&s, false, TIMEO_MS);
    scene_end(&s);
}

TEST(a_write_that_stores_later_waits_as_a_write_would)
{
    struct scene s;
    struct question q;
    scene_begin(&s, state);
    write_expect(&s, true, 0);
    question_ask(&s, &q);
    assert_int_equal(q.error, ERROR_NONE); /* The stored batch spares the probe. */
    run(&s, 1000);
    for (int is_long = 0; is_long < 2; is_long++) {
        leader_set(&s, ERROR_NOT_LEADER_OR_FOLLOWER);
        question_ask(&s, &q);
        run(&s, TIMEO_MS - 500);
        assert_int_equal(q.error, ERROR_PENDING);
        leader_set(&s, is_long ? ERROR_NOT_LEADER_OR_FOLLOWER : ERROR_NONE);
        run(&s, 500 + AT_ONCE_MS);
        assert_int_equal(q.error, s.probe_error);
    }
    refusal_expect(&s);
    assert_int_equal(s.produces, 1);
    scene_end(&s);
}
