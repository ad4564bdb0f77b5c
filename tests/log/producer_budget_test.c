/* SPDX-License-Identifier: Apache-2.0 */
/* The budget bounds the producer state, and keeps the producers that may still retry. */
#include "log/fixture.h"
#include "log/producer_budget.h"

enum { LIMIT = 1000, MANY = 20 * LIMIT, DAY_MS = 86400000 };

static void batch_note(struct producer_state *state, struct batch_header header)
{
    struct producer_end end;
    assert_int_equal(producer_state_reserve(state, &header), ERROR_NONE);
    producer_state_update(state, &header, &end);
    producer_budget_count(state, state->count);
}

/* Producer N writes offset N. Producer 0 leaves a transaction open. */
static void fill(struct producer_state *state, int64_t count, int64_t step_ms, bool sheds)
{
    for (int64_t id = 0; id < count; id++) {
        if (sheds)
            producer_budget_shed(state);
        batch_note(state, (struct batch_header){.base_offset = id,
                                                .producer_id = id,
                                                .attributes = id == 0 ? 0x10 : 0,
                                                .max_timestamp = DAY_MS + id * step_ms});
    }
}

static void only_idle_producers_of_a_crowded_log_make_room(void **unused)
{
    (void)unused;
    struct producer_state crowded = {0}, modest = {0};
    fill(&modest, 200, 0, false);
    fill(&crowded, LIMIT - 200, 0, false);
    assert_false(producer_budget_is_full(&modest));
    producer_state_expire(&modest, DAY_MS, DAY_MS);
    producer_state_expire(&crowded, DAY_MS, DAY_MS);
    producer_state_expire(&crowded, DAY_MS + PRODUCER_RETRIES_OVER_MS - 1, DAY_MS);
    assert_true(producer_budget_is_full(&crowded));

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

static void assert_keeps(struct producer_state *state, int64_t newest, uint32_t most)
{
    assert_in_range(state->count, newest, most);
    assert_true(state->capacity <= 4096);
    assert_non_null(producer_state_find(state, 0));
    for (int64_t id = MANY - newest; id < MANY; id++)
        assert_non_null(producer_state_find(state, id));
    producer_state_done(state);
}

static void rebuilt_state_is_bounded_whatever_the_timestamps(void **unused)
{
    (void)unused;
    static const struct {
        int64_t step_ms, newest;
        uint32_t most;
    } cases[] = {
        {0, LIMIT, 2 * LIMIT},
        {-1000, LIMIT, 2 * LIMIT},
        {PRODUCER_RETRIES_OVER_MS / 600, 600, LIMIT - 1},
        {DAY_MS, LIMIT / 4, LIMIT - 1},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct producer_state state = {0};
        fill(&state, MANY, cases[i].step_ms, true);
        assert_keeps(&state, cases[i].newest, cases[i].most);

        struct simulated_storage *disk = simulated_storage_new(1);
        struct storage *storage = simulated_storage_seam(disk);
        assert_int_equal(storage_make_directory(storage, "t-0"), ERROR_NONE);
        fill(&state, MANY, cases[i].step_ms, false);
        assert_int_equal(producer_state_save(&state, storage, "t-0", MANY), ERROR_NONE);
        producer_state_clear(&state);
        assert_int_equal(producer_state_load(&state, storage, "t-0", MANY), ERROR_NONE);
        assert_keeps(&state, cases[i].newest, cases[i].most);
        simulated_storage_free(disk);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_idle_producers_of_a_crowded_log_make_room),
        cmocka_unit_test(rebuilt_state_is_bounded_whatever_the_timestamps),
    };
    producer_budget_set((int64_t)LIMIT * PRODUCER_COST_BYTES);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
