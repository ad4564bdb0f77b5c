/* SPDX-License-Identifier: Apache-2.0 */
/* The budget bounds the producer state, and keeps the producers that may still retry. */
#include "log/fixture.h"
#include "log/producer_budget.h"
#include "tests/test.h"

enum { LIMIT = 1000, MANY = 4 * LIMIT, DAY_MS = 86400000 };

static void batch_note(struct producer_state *state, struct batch_header header)
{
    struct producer_end end;
    assert_int_equal(producer_state_reserve(state, &header), ERROR_NONE);
    producer_state_update(state, &header, &end);
    producer_budget_count(state, state->count);
}

/* Producer N writes offset N. Producer 0 leaves a transaction open. */
static void fill(struct producer_state *state, int64_t count)
{
    for (int64_t id = 0; id < count; id++) {
        batch_note(state, (struct batch_header){.base_offset = id,
                                                .producer_id = id,
                                                .attributes = id == 0 ? 0x10 : 0,
                                                .max_timestamp = DAY_MS});
    }
}

TEST(only_idle_producers_of_a_crowded_log_make_room)
{
    struct producer_state crowded = {0}, modest = {0};
    fill(&modest, 200);
    fill(&crowded, LIMIT - 200);
    assert_int_equal(producer_budget_log_max(), LIMIT / 2);
    producer_state_expire(&modest, DAY_MS, DAY_MS);
    producer_state_expire(&crowded, DAY_MS, DAY_MS);
    producer_state_expire(&crowded, DAY_MS + PRODUCER_RETRIES_OVER_MS - 1, DAY_MS);
    assert_int_equal(crowded.count, LIMIT - 200);

    batch_note(&crowded,
               (struct batch_header){.base_offset = LIMIT, .producer_id = 7, .base_sequence = 1});
    producer_state_expire(&modest, DAY_MS + PRODUCER_RETRIES_OVER_MS, DAY_MS);
    producer_state_expire(&crowded, DAY_MS + PRODUCER_RETRIES_OVER_MS, DAY_MS);
    producer_state_shrink(&crowded);
    assert_int_equal(modest.count, 200);
    assert_int_equal(crowded.count, 2);
    assert_non_null(producer_state_find(&crowded, 0));
    assert_non_null(producer_state_find(&crowded, 7));
    assert_true(crowded.capacity < PRODUCER_SHARE_MIN);
    producer_state_done(&crowded);
    assert_false(producer_budget_is_tight());
    producer_state_done(&modest);
}

static void log_begin(struct fixture *fixture)
{
    fixture_init(fixture, 1);
    fixture->config.producer_id_expiration_ms = DAY_MS;
    fixture_open(fixture, false, -1);
}

/* Each new producer writes one record, and has its offset as its id. */
static void producers_add(struct log *log, int count)
{
    for (int i = 0; i < count; i++)
        (void)fixture_append_producer(log, log_end_offset(log), 0, 0, 1);
}

static void restart(struct fixture *fixture, bool is_clean)
{
    int64_t end = log_end_offset(fixture->log);
    assert_int_equal(fixture_sync(fixture->log), ERROR_NONE);
    fixture_close(fixture, is_clean);
    fixture_open(fixture, is_clean, is_clean ? end : 0);
}

static void assert_keeps(const struct log *log, int64_t newest, uint32_t most)
{
    struct log_producer producer;
    assert_in_range(log_producer_count(log), newest, most);
    for (int64_t id = log_end_offset(log) - newest; id < log_end_offset(log); id++)
        assert_true(log_producer_find(log, id, &producer));
}

TEST(a_restart_keeps_exactly_the_active_producers)
{
    struct fixture fixture;
    log_begin(&fixture);
    for (int round = 1; round <= 4; round++) {
        producers_add(fixture.log, 400);
        log_producer_expire(fixture.log, (int64_t)round * PRODUCER_RETRIES_OVER_MS);
    }
    producers_add(fixture.log, 300);
    assert_keeps(fixture.log, 700, 700);
    for (int round = 0; round < 3; round++) {
        restart(&fixture, round == 1);
        assert_keeps(fixture.log, 700, 700);
    }
    fixture_done(&fixture);
}

TEST(producers_at_reused_offsets_are_active)
{
    enum error (*const cuts[])(struct log *, int64_t) = {log_truncate, log_reset};
    for (size_t i = 0; i < sizeof cuts / sizeof cuts[0]; i++) {
        struct fixture fixture;
        log_begin(&fixture);
        producers_add(fixture.log, 600);
        log_producers_expire_below(fixture.log, MANY);
        producers_add(fixture.log, 1);
        assert_int_equal(log_expired_offset(fixture.log), 600);
        assert_int_equal(cuts[i](fixture.log, 200), ERROR_NONE);
        producers_add(fixture.log, 600);
        restart(&fixture, false);
        assert_keeps(fixture.log, 600, 600);
        fixture_done(&fixture);
    }
}

TEST(a_log_from_before_the_budget_keeps_its_newest_producers)
{
    for (int is_clean = 0; is_clean < 2; is_clean++) {
        struct fixture fixture;
        log_begin(&fixture);
        producers_add(fixture.log, MANY);
        restart(&fixture, is_clean);
        assert_keeps(fixture.log, LIMIT, 2 * LIMIT);
        fixture_done(&fixture);
    }
}

TEST(a_copy_of_another_cluster_stays_within_the_budget)
{
    struct fixture fixture;
    log_begin(&fixture);
    for (int i = 0; i < MANY; i += 50) {
        log_producers_halve(fixture.log);
        producers_add(fixture.log, 50);
        assert_int_equal(producer_budget_log_max(), 0);
    }
    restart(&fixture, false);
    assert_keeps(fixture.log, LIMIT / 4, LIMIT - 1);
    fixture_done(&fixture);
}

int main(void)
{
    producer_budget_set((int64_t)LIMIT * PRODUCER_COST_BYTES);
    return tests_run(NULL, NULL);
}
