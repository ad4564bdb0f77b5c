/* SPDX-License-Identifier: Apache-2.0 */
/* The producer's lanes, and the numbers and outcomes of batches with conditions. */
#include "client/producer.h"

#include "client/peer_fixture.h"
#include "client/produce.h"
#include "client/transaction.h"
#include "handle/copier_fixture.h"
#include "record/build.h"
#include "record/write_condition.h"
#include "secure/acl.h"
#include "tests/test.h"
#include "wire/produce_batch.h"

#include <string.h>

enum { LOCAL = 0, REMOTE = 1 }; /* Partitions: this node leads the first, and node 2 the second. */

struct scene {
    struct broker_fixture *f;
    struct peers peers;
    struct uuid topic_id;
    struct client_producer *producer;
};

struct write {
    struct client_batch batch;
    struct text conditions;
    enum client_batch_stage saved;
    bool is_done;
};

static void scene_begin(struct scene *s, void **state, bool is_alone)
{
    *s = (struct scene){.f = *state};
    s->topic_id = is_alone ? fixture_topic(s->f, "orders", 1)->id
                           : fixture_replicated_topic(s->f, "orders")->id;
    peers_begin(&s->peers, s->f);
    s->producer = client_producer_new(&s->f->broker);
}

static void scene_end(struct scene *s)
{
    client_producer_free(s->producer);
    s->f->broker.caller = NULL;
}

static void run(struct scene *s)
{
    simulated_executor_run_for(s->f->executor, 300);
}

static bool write_save(struct client_batch *batch)
{
    container_of(batch, struct write, batch)->saved = batch->stage;
    return true;
}

static void write_done(struct client_batch *batch)
{
    container_of(batch, struct write, batch)->is_done = true;
}

/* `since` -1: no condition. */
static void write_init(struct scene *s, struct write *w, int32_t partition, const char *key,
                       int64_t since)
{
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct buffer *bytes;
    int64_t now_ms = executor_wall_clock_ms(s->f->broker.executor);
    batch_builder_init(&builder, &options);
    assert_int_equal(batch_builder_append_next(&builder, now_ms, slice_of(key), slice_of("a")),
                     ERROR_NONE);
    assert_int_equal(batch_builder_finish(&builder, NULL, &bytes), ERROR_NONE);
    batch_builder_done(&builder);
    *w = (struct write){
        .batch = {
            .topic_id = s->topic_id,
            .partition = partition,
            .append = {.buffer = bytes, .batch = bytes->data, .size = bytes->size, .acks = -1},
            .deadline_ms = executor_monotonic_ms(s->f->broker.executor) + 60000,
            .save = write_save,
            .done = write_done}};
    if (since >= 0)
        write_conditions_add(&w->conditions, &(struct write_condition){since, slice_of(key)});
    w->batch.append.conditions = slice_from(w->conditions.bytes, w->conditions.size);
    assert_int_equal(
        batch_validate_log(bytes->data, bytes->size, 1000, NULL, &w->batch.append.facts),
        ERROR_NONE);
}

static void write_send(struct scene *s, struct write *w, int32_t partition, const char *key,
                       int64_t since)
{
    write_init(s, w, partition, key, since);
    assert_int_equal(client_producer_send(s->producer, &w->batch), ERROR_NONE);
}

static void write_end(struct write *w, enum error error, bool may_be_stored)
{
    assert_true(w->is_done);
    assert_string_equal(error_text(w->batch.error), error_text(error));
    if (error != ERROR_NONE)
        assert_int_equal(w->batch.may_be_stored, may_be_stored);
    buffer_unref(w->batch.append.buffer);
    text_done(&w->batch.refusal);
    text_done(&w->conditions);
}

/* The answer of a leader that knows conditions. */
static void answer(struct scene *s, enum error error)
{
    struct produce_response *response = peers_response(&s->peers);
    struct arena *arena = &peers_call(&s->peers)->arena;
    struct produce_response_partition_produce_response *one = arena_new(arena, sizeof *one);
    one->index = REMOTE;
    one->error_code = error_to_kafka(error);
    one->knows_conditions = true;
    one->refuting_offset = 41;
    response->responses = arena_new(arena, sizeof *response->responses);
    response->responses_count = 1;
    response->responses->partition_responses = one;
    response->responses->partition_responses_count = 1;
    peers_end(&s->peers, ERROR_NONE);
    run(s);
}

static void answer_lose(struct scene *s)
{
    run(s);
    peers_end(&s->peers, ERROR_NETWORK);
    run(s);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* ---- plain batches ---- */

static void line_send(struct scene *s, struct write *w, uint32_t writer, bool follows_all)
{
    write_init(s, w, REMOTE, "k", -1);
    w->batch.writer = writer;
    w->batch.follows_all = follows_all;
    assert_int_equal(client_producer_send(s->producer, &w->batch), ERROR_NONE);
    run(s);
}

static void answer_all(struct scene *s)
{
    while (!list_empty(&s->peers.calls))
        answer(s, ERROR_NONE);
}

static void writes_end(struct write *writes, int count)
{
    for (int i = 0; i < count; i++)
        write_end(&writes[i], ERROR_NONE, false);
}

static int64_t id_of(const struct write *w)
{
    return w->batch.sequence.producer_id;
}

/* The writers 0 to count - 1 send a batch each. */
static void crowd_send(struct scene *s, struct write *writes, int count)
{
    for (int i = 0; i < count; i++)
        line_send(s, &writes[i], (uint32_t)i, false);
}

TEST(the_batches_of_64_writers_are_in_flight_together)
{
    static struct write writes[64];
    struct scene s;
    scene_begin(&s, state, false);
    for (int round = 0; round < 2; round++) { /* The first batch of a new id goes alone. */
        uint32_t before = s.peers.started;
        for (int i = 0; i < 64; i++) {
            write_init(&s, &writes[i], REMOTE, "k", -1);
            writes[i].batch.writer = 1000 + (uint32_t)i;
            assert_int_equal(client_producer_send(s.producer, &writes[i].batch), ERROR_NONE);
        }
        run(&s);
        assert_int_equal(s.peers.started - before, round == 0 ? 13 : 64);
        while (!list_empty(&s.peers.calls))
            peers_answer_produce(&s.peers, ERROR_NONE);
        writes_end(writes, 64);
    }
    scene_end(&s);
}

TEST(the_batches_of_one_writer_stay_in_one_lane)
{
    struct write writes[12];
    struct scene s;
    scene_begin(&s, state, false);
    for (int i = 0; i < 12; i++)
        line_send(&s, &writes[i], 7, false);
    answer_all(&s);
    for (int i = 0; i < 12; i++) {
        assert_int_equal(id_of(&writes[i]), id_of(&writes[0]));
        assert_int_equal(writes[i].batch.sequence.base_sequence, i);
    }
    writes_end(writes, 12);
    scene_end(&s);
}

TEST(after_a_doubt_the_next_batch_has_a_later_epoch_of_the_same_id)
{
    struct write crowd[11], next[4];
    struct scene s;
    scene_begin(&s, state, false);
    crowd_send(&s, crowd, 11);
    struct write *doubted[] = {&crowd[5], &crowd[10]}; /* The first of two further lanes. */
    for (int i = 0; i < 2; i++)
        client_producer_cancel(&doubted[i]->batch);
    run(&s);
    line_send(&s, &next[0], 10, false);
    line_send(&s, &next[1], 5, false);
    line_send(&s, &next[2], 40, false); /* It may be the next command of a script. */
    answer_all(&s);
    for (int i = 0; i < 3; i++) {
        const struct write *before = doubted[i == 0];
        assert_int_equal(id_of(&next[i]), id_of(before));
        assert_true(next[i].batch.sequence.producer_epoch > before->batch.sequence.producer_epoch);
    }
    line_send(&s, &next[3], 10, false);
    answer_all(&s);
    assert_int_equal(id_of(&next[3]), id_of(&crowd[0])); /* The doubts are over. */
    writes_end(next, 4);
    for (int i = 0; i < 11; i++)
        write_end(&crowd[i], i == 5 || i == 10 ? ERROR_INTERRUPTED : ERROR_NONE, true);
    scene_end(&s);
}

TEST(a_batch_that_follows_all_waits_for_the_other_lanes)
{
    struct write writes[7], *last_line = &writes[5], *next = &writes[6];
    struct scene s;
    scene_begin(&s, state, false);
    crowd_send(&s, writes, 6);
    answer(&s, ERROR_NONE); /* That makes room in the first lane. */
    line_send(&s, next, 6, true);
    answer_lose(&s);
    while (!last_line->is_done) {
        assert_false(next->batch.is_in_flight);
        answer(&s, ERROR_NONE);
    }
    assert_true(next->batch.is_in_flight);
    answer_all(&s);
    assert_int_not_equal(id_of(next), id_of(last_line));
    writes_end(writes, 7);
    scene_end(&s);
}

/* ---- batches with conditions ---- */

TEST(of_many_writers_one_wins_and_the_lanes_are_bounded)
{
    enum { WRITERS = 100 };
    static struct write writes[WRITERS];
    struct scene s;
    int ids = 0, winners = 0;
    scene_begin(&s, state, true);
    for (int i = 0; i < WRITERS; i++)
        write_send(&s, &writes[i], LOCAL, "k", 0);
    run(&s);
    for (int i = 0; i < WRITERS; i++) {
        int first = 0;
        while (writes[first].batch.sequence.producer_id != writes[i].batch.sequence.producer_id)
            first++;
        ids += first == i;
        bool has_won = writes[i].batch.error == ERROR_NONE;
        winners += has_won;
        assert_int_equal(writes[i].batch.sequence.producer_epoch, 0);
        assert_true(has_won || strstr(writes[i].batch.refusal.bytes, "at offset 0") != NULL);
        write_end(&writes[i], has_won ? ERROR_NONE : ERROR_DUPLICATE_RESOURCE, false);
    }
    assert_int_equal(winners, 1);
    assert_int_equal(ids, 32);
    scene_end(&s);
}

TEST(a_refused_batch_gives_its_number_back_and_does_not_save_it)
{
    struct scene s;
    struct write first, loser, next;
    scene_begin(&s, state, true);
    write_send(&s, &first, LOCAL, "k", 0);
    run(&s);
    write_send(&s, &loser, LOCAL, "k", 0);
    run(&s);
    write_send(&s, &next, LOCAL, "k", 1);
    run(&s);
    assert_int_equal(loser.saved, CLIENT_BATCH_NEW);
    assert_int_equal(next.batch.sequence.producer_id, first.batch.sequence.producer_id);
    assert_int_equal(next.batch.sequence.producer_epoch, first.batch.sequence.producer_epoch);
    assert_int_equal(next.batch.sequence.base_sequence, 1);
    assert_int_equal(next.batch.append.base_offset, 1);
    write_end(&first, ERROR_NONE, false);
    write_end(&loser, ERROR_DUPLICATE_RESOURCE, false);
    write_end(&next, ERROR_NONE, false);
    scene_end(&s);
}

TEST(the_next_program_finds_its_stored_batch)
{
    struct scene s;
    struct write first, again;
    scene_begin(&s, state, true);
    write_send(&s, &first, LOCAL, "k", 0);
    run(&s);
    client_producer_free(s.producer);
    s.producer = client_producer_new(&s.f->broker);
    write_init(&s, &again, LOCAL, "k", 0);
    again.batch.stage = CLIENT_BATCH_NUMBERED;
    again.batch.sequence = first.batch.sequence;
    assert_int_equal(client_producer_send(s.producer, &again.batch), ERROR_NONE);
    run(&s);
    assert_int_equal(again.batch.append.base_offset, 0);
    write_end(&first, ERROR_NONE, false);
    write_end(&again, ERROR_NONE, false);
    scene_end(&s);
}

TEST(a_plain_batch_does_not_wait_for_a_conditional_one)
{
    struct scene s;
    struct write conditional, plain;
    scene_begin(&s, state, false);
    write_send(&s, &conditional, REMOTE, "k", 0);
    run(&s);
    write_send(&s, &plain, REMOTE, "k", -1);
    run(&s);
    assert_int_equal(s.peers.started, 2);
    assert_int_not_equal(plain.batch.sequence.producer_id, conditional.batch.sequence.producer_id);
    answer(&s, ERROR_DUPLICATE_RESOURCE);
    answer(&s, ERROR_NONE);
    assert_int_equal(conditional.batch.append.refuting_offset, 41);
    write_end(&conditional, ERROR_DUPLICATE_RESOURCE, false);
    write_end(&plain, ERROR_NONE, false);
    scene_end(&s);
}

TEST(a_leader_that_knows_no_conditions_gets_no_batch)
{
    struct scene s;
    struct write w;
    scene_begin(&s, state, false);
    write_send(&s, &w, REMOTE, "k", 0);
    run(&s);
    const struct produce_request *body = peers_call(&s.peers)->body;
    assert_int_equal(body->topic_data->partition_data->records.data.size, 0);
    peers_answer_produce(&s.peers, ERROR_INVALID_RECORD);
    assert_non_null(strstr(w.batch.refusal.bytes, "cannot check conditions"));
    write_end(&w, ERROR_UNSUPPORTED_VERSION, false);
    scene_end(&s);
}

TEST(only_a_final_refusal_ends_the_doubt_of_a_lost_answer)
{
    static const enum error errors[] = {ERROR_DUPLICATE_RESOURCE, ERROR_OFFSET_OUT_OF_RANGE};
    struct scene s;
    struct write w, next;
    scene_begin(&s, state, false);
    for (int is_unsure = 0; is_unsure < 2; is_unsure++) {
        write_send(&s, &w, REMOTE, "k", 0);
        answer_lose(&s);
        answer(&s, ERROR_UNSTABLE_OFFSET_COMMIT);
        assert_false(w.is_done);
        answer(&s, errors[is_unsure]);
        write_send(&s, &next, REMOTE, "k", 0);
        run(&s);
        answer(&s, ERROR_NONE);
        assert_int_equal(next.batch.sequence.producer_epoch,
                         w.batch.sequence.producer_epoch + is_unsure);
        write_end(&w, errors[is_unsure], is_unsure);
        write_end(&next, ERROR_NONE, false);
    }
    scene_end(&s);
}

TEST(an_open_transaction_refuses_a_first_attempt_at_once)
{
    struct scene s;
    struct write w;
    scene_begin(&s, state, false);
    write_send(&s, &w, REMOTE, "k", 0);
    run(&s);
    answer(&s, ERROR_UNSTABLE_OFFSET_COMMIT);
    assert_non_null(strstr(w.batch.refusal.bytes, "at offset 41"));
    write_end(&w, ERROR_DUPLICATE_RESOURCE, false);
    scene_end(&s);
}

static void transaction_done(struct client_transaction *transaction, enum error error)
{
    transaction->awaited_error = error;
}

static enum error transaction_send_if(struct scene *s, struct client_transaction *transaction,
                                      int64_t since)
{
    struct write w;
    write_init(s, &w, LOCAL, "k", since);
    struct buffer *bytes = w.batch.append.buffer;
    store_be16(bytes->data + BATCH_ATTRIBUTES_AT, BATCH_TRANSACTIONAL);
    batch_set_crc(bytes->data, bytes->size);
    const struct transaction_batch batch = {
        .topic_id = s->topic_id, .batch = bytes, .conditions = w.batch.append.conditions};
    client_transaction_send(transaction, &batch, 60000);
    run(s);
    assert_false(transaction->is_busy);
    buffer_unref(bytes);
    text_done(&w.conditions);
    return transaction->awaited_error;
}

TEST(of_two_open_transactions_the_first_wins_until_it_is_aborted)
{
    static const bool is_stopping = false;
    struct client_transaction both[2] = {{.id = "first"}, {.id = "second"}};
    struct scene s = {.f = *state};
    copiers_begin(s.f);
    s.topic_id = catalog_topic_find(s.f->broker.catalog, slice_of("orders"))->id;
    for (int i = 0; i < 2; i++) {
        both[i].broker = &s.f->broker;
        both[i].is_stopping = &is_stopping;
        both[i].done = transaction_done;
    }
    assert_int_equal(transaction_send_if(&s, &both[0], 0), ERROR_NONE);
    assert_int_equal(transaction_send_if(&s, &both[0], 0), ERROR_NONE);
    assert_int_equal(transaction_send_if(&s, &both[1], 1), ERROR_DUPLICATE_RESOURCE);
    assert_non_null(strstr(both[1].refusal.bytes, "at offset 1"));
    for (int i = 0; i < 2; i++)
        client_transaction_abort(&both[i], 60000);
    run(&s);
    assert_int_equal(transaction_send_if(&s, &both[1], 0), ERROR_NONE);
    for (int i = 0; i < 2; i++)
        client_transaction_done(&both[i]);
}

TEST(a_direct_append_needs_read_for_its_condition)
{
    struct scene s;
    struct write w;
    scene_begin(&s, state, true);
    fixture_raise_level(s.f);
    fixture_set(s.f, "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    fixture_set(s.f, "super.users", "User:root");
    for (int may_read = 0; may_read < 2; may_read++) {
        fixture_allow_ann(s.f, ACL_TOPIC, "orders", may_read ? ACL_READ : ACL_WRITE);
        write_init(&s, &w, LOCAL, "k", 0);
        w.batch.user = slice_of("User:ann");
        assert_int_equal(client_producer_send(s.producer, &w.batch), ERROR_NONE);
        run(&s);
        write_end(&w, may_read ? ERROR_NONE : ERROR_TOPIC_AUTHORIZATION_FAILED, false);
    }
    scene_end(&s);
}

TEST(a_condition_is_refused_where_it_cannot_hold)
{
    struct scene s;
    struct write w;
    scene_begin(&s, state, true);
    for (int is_copy = 0; is_copy < 2; is_copy++) {
        write_init(&s, &w, LOCAL, "k", 0);
        w.batch.append.is_stored = is_copy;
        w.batch.append.acks = is_copy ? -1 : 1;
        assert_int_equal(client_producer_send(s.producer, &w.batch), ERROR_NONE);
        run(&s);
        write_end(&w, is_copy ? ERROR_INVALID_REQUEST : ERROR_INVALID_REQUIRED_ACKS, false);
    }
    scene_end(&s);
}
