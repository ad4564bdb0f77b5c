/* SPDX-License-Identifier: Apache-2.0 */
/* The round trips that a steady flow waits for, and the requests and bytes that it has under way.
 */
#include "replicate/loopback.h"
#include "tests/test.h"

#include <stdlib.h>

enum { TRIP_MS = 200, SETTLE_MS = 5 * TRIP_MS, RECORDS = 400, ANSWER_BYTES = 8000 };

/* One producer with acks=all, which sends at random times and is answered in order. */
struct flow {
    uint32_t partitions, records_a_trip;
    size_t record_bytes;
    /* The results. */
    int64_t median_ms;
    struct loopback_asked most; /* By node 1. */
};

/* Work on the disk takes a few milliseconds, which is little beside such a round trip. */
static int setup(void **state)
{
    int status = replicas_setup(state);
    struct replicas *c = *state;
    c->way_ms = TRIP_MS / 2;
    return status;
}

FIXTURE(setup, replicas_teardown);

static void run_one_ms(struct replicas *c, struct loopback_asked *most)
{
    replicas_run_exactly(c, 1);
    struct loopback_asked asked = loopback_asked(&c->nodes[1]);
    if (asked.requests > most->requests)
        most->requests = asked.requests;
    if (asked.bytes > most->bytes)
        most->bytes = asked.bytes;
}

static int compare_ms(const void *left, const void *right)
{
    return (int)(*(const int64_t *)left - *(const int64_t *)right);
}

static void flow_run(struct replicas *c, struct flow *flow)
{
    static struct replicas_append appends[RECORDS];
    int64_t sent_ms[RECORDS], waited_ms[RECORDS];
    struct random random;
    random_seed(&random, 1);
    replicas_make(c, flow->partitions, 0);
    replicas_run_exactly(c, SETTLE_MS);
    for (int64_t now_ms = 0, sent = 0, answered = 0; answered < RECORDS; now_ms++) {
        if (sent < RECORDS && random_chance(&random, flow->records_a_trip, TRIP_MS)) {
            sent_ms[sent] = now_ms;
            replicas_append_start(c, 0, (uint32_t)random_below(&random, flow->partitions),
                                  &appends[sent++], 1, flow->record_bytes, -1);
        }
        for (; answered < sent && appends[answered].done > 0; answered++) {
            assert_int_equal(appends[answered].append.error, ERROR_NONE);
            buffer_unref(appends[answered].batch);
            waited_ms[answered] = now_ms - sent_ms[answered];
        }
        run_one_ms(c, &flow->most);
    }
    qsort(waited_ms, RECORDS, sizeof *waited_ms, compare_ms);
    flow->median_ms = waited_ms[RECORDS / 2];
    assert_int_equal(c->isr_changes, 0);
    for (uint32_t i = 0; i < flow->partitions; i++)
        replicas_expect_equal(c, i);
}

/* The floor is 1.5 if followers pull. With two requests under way it takes about 2.6. */
TEST(a_steady_flow_takes_under_two_round_trips)
{
    struct flow flow = {.partitions = 4, .records_a_trip = 3, .record_bytes = 100};
    flow_run(*state, &flow);
    assert_in_range(flow.median_ms, TRIP_MS, TRIP_MS * 17 / 10);
}

TEST(an_append_is_the_vote_if_no_sync_is_awaited)
{
    struct replicas *c = *state;
    struct flow flow = {.partitions = 32, .records_a_trip = 20, .record_bytes = 100};
    c->config.durability = PARTITION_REPLICATED;
    flow_run(c, &flow);
    assert_in_range(flow.median_ms, TRIP_MS, 2 * TRIP_MS);
}

TEST(a_flow_that_used_all_slots_leaves_one_waiting_request)
{
    struct replicas *c = *state;
    struct flow flow = {.partitions = 32, .records_a_trip = 20, .record_bytes = 100};
    flow_run(c, &flow);
    assert_in_range(flow.median_ms, TRIP_MS, 2 * TRIP_MS);
    assert_int_equal(flow.most.requests, 16);

    replicas_run_exactly(c, SETTLE_MS);
    uint64_t before = c->nodes[1].calls_started;
    replicas_run_exactly(c, 10 * (c->fetching.wait_max_ms + TRIP_MS));

    assert_in_range(c->nodes[1].calls_started - before, 9, 10);
    assert_in_range(loopback_asked(&c->nodes[1]).requests, 0, 1);
}

static void limit_answers(struct replicas *c)
{
    c->fetching.response_max_bytes = ANSWER_BYTES;
    for (int node = 0; node < REPLICAS_NODES; node++)
        fetchers_configure(c->nodes[node].fetchers, &c->fetching);
}

TEST(all_requests_ask_for_three_answers_at_most)
{
    struct flow flow = {.partitions = 32, .records_a_trip = 10, .record_bytes = ANSWER_BYTES / 10};
    limit_answers(*state);
    flow_run(*state, &flow);
    assert_in_range(flow.most.requests, 4, 16);
    assert_in_range(flow.most.bytes, 2 * ANSWER_BYTES + 1, 3 * ANSWER_BYTES);
}

/* The leader would answer even the smallest request with a whole batch. */
TEST(large_batches_get_no_extra_requests)
{
    struct flow flow = {.partitions = 4, .records_a_trip = 1, .record_bytes = ANSWER_BYTES};
    limit_answers(*state);
    flow_run(*state, &flow);
    assert_int_equal(flow.most.requests, 2);
}

TEST(a_replica_that_catches_up_gets_no_extra_requests)
{
    enum { PARTITIONS = 8, BATCHES = 10 };
    struct replicas *c = *state;
    struct loopback_asked most = {0};
    replicas_make(c, PARTITIONS, 0);
    replicas_stop(c, 1, true, false);
    for (uint32_t partition = 0; partition < PARTITIONS; partition++) {
        replicas_elect(c, partition, 0, "02");
        for (int i = 0; i < BATCHES; i++)
            replicas_append(c, 0, partition, 1, 100, -1, ERROR_NONE);
    }
    c->fetching.fetch_max_bytes = 1; /* One batch at a time. */

    replicas_start(c, 1);
    for (int ms = 0; ms < 3 * BATCHES * TRIP_MS; ms++)
        run_one_ms(c, &most);

    assert_int_equal(most.requests, 2);
    for (uint32_t partition = 0; partition < PARTITIONS; partition++)
        replicas_expect_equal(c, partition);
}
