/* SPDX-License-Identifier: Apache-2.0 */
/* The roster's rates, expiry and bounds, by a clock that the test moves. */
#include "handle/clients/roster.h"

#include "base/executor.h"
#include "base/memory.h"
#include "tests/test.h"
#include "wire/api_text_stat.h"

#include <setjmp.h>
#include <stdarg.h>

static int64_t clock_ms;
static struct roster *roster;
static struct arena arena;

static int64_t clock_read(struct executor *executor)
{
    (void)executor;
    return clock_ms;
}

static uint64_t seed_draw(struct executor *executor)
{
    (void)executor;
    return 1;
}

static int setup(void **state)
{
    (void)state;
    static const struct executor_ops ops = {.monotonic_ms = clock_read, .random = seed_draw};
    static struct executor executor = {.ops = &ops};
    clock_ms = 0;
    arena_init(&arena, 64 << 20);
    roster = roster_new(&executor);
    return roster == NULL;
}

static int teardown(void **state)
{
    (void)state;
    roster_free(roster);
    arena_done(&arena);
    return 0;
}

FIXTURE(setup, teardown);

static uint64_t join(int number)
{
    return roster_join(roster,
                       &(struct roster_client){.client_id = slice_from(&number, sizeof number)});
}

static void produce(uint64_t id, int topic, uint64_t bytes)
{
    struct roster_subject subject = {SUBJECT_TOPIC, slice_from(&topic, sizeof topic)};
    roster_note_use(roster, id, ROSTER_WRITES, subject, bytes);
}

static const struct text_stat_response_client *expect_list(uint32_t count, bool is_short)
{
    struct text_stat_response response = {0};
    arena_reset(&arena);
    assert_true(roster_describe(roster, &arena, &response));
    assert_int_equal(response.clients_count, count);
    assert_int_equal(response.lacks_clients, is_short);
    return response.clients;
}

TEST(a_rate_is_that_of_ten_seconds)
{
    uint64_t id = join(0);
    for (; clock_ms < 30000; clock_ms += 100) {
        if (clock_ms >= 10000)
            assert_int_equal(expect_list(1, false)->uses->rate, 5000);
        produce(id, 0, 500);
    }
    clock_ms += 5000;
    assert_int_equal(expect_list(1, false)->uses->rate, 2500);
    clock_ms += 5000;
    assert_int_equal(expect_list(1, false)->uses->rate, 0);
    assert_int_equal(expect_list(1, false)->uses->total, 150000);
}

TEST(requests_without_records_have_a_rate_too)
{
    uint64_t id = join(0);
    for (; clock_ms < 20000; clock_ms += 2)
        roster_note_request(roster, id);
    assert_int_equal(expect_list(1, false)->request_rate, 500);
    clock_ms += 5000;
    assert_int_equal(expect_list(1, false)->request_rate, 250);
    clock_ms += 5000;
    assert_int_equal(expect_list(1, false)->request_rate, 0);
}

TEST(a_client_stays_for_a_while_after_its_last_connection)
{
    uint64_t id = join(0);
    roster_leave(roster, join(0));
    produce(id, 0, 1);
    clock_ms += ROSTER_KEEP_MS;
    assert_int_equal(expect_list(1, false)->uses_count, 0);
    roster_leave(roster, id);
    clock_ms += ROSTER_KEEP_MS - 1;
    assert_int_equal(expect_list(1, false)->connections, 0);
    clock_ms++;
    expect_list(0, false);
}

TEST(a_full_list_says_so_and_keeps_the_connected)
{
    uint64_t dropped = join(-1);
    roster_leave(roster, dropped);
    for (int i = 0; i < ROSTER_CLIENTS_MAX; i++)
        join(i);
    produce(dropped, 0, 1); /* Its slot belongs to another client now. */
    const struct text_stat_response_client *clients = expect_list(ROSTER_CLIENTS_MAX, true);
    for (int i = 0; i < ROSTER_CLIENTS_MAX; i++)
        assert_true(clients[i].connections == 1 && clients[i].uses_count == 0);
    uint64_t unlisted = join(-2);
    clock_ms += ROSTER_KEEP_MS;
    expect_list(ROSTER_CLIENTS_MAX, true);
    roster_leave(roster, unlisted);
    expect_list(ROSTER_CLIENTS_MAX, true);
    clock_ms += ROSTER_KEEP_MS;
    expect_list(ROSTER_CLIENTS_MAX, false);
}

TEST(topics_are_bounded_too)
{
    uint64_t id = join(0);
    for (int i = 0; i < ROSTER_USES_MAX; i++)
        produce(id, i, 1);
    expect_list(1, false);
    produce(id, -1, 1);
    assert_int_equal(expect_list(1, true)->uses_count, ROSTER_USES_MAX);
}

TEST(refused_memory_marks_the_list)
{
    for (uint32_t granted = 0; granted < 2; granted++) {
        memory_fault_arm(granted);
        uint64_t id = join(0);
        produce(id, 0, 1);
        roster_leave(roster, id);
        memory_fault_arm(-1);
        expect_list(granted, true);
        clock_ms += ROSTER_KEEP_MS;
    }
}
