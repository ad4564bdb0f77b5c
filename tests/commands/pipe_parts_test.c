/* SPDX-License-Identifier: Apache-2.0 */
/* A pipe's table of state against an array, and the sizes of its runs. */
#include "commands/pipe/key_table.h"
#include "commands/pipe/pace.h"

#include <cmocka.h>
#include <stdlib.h>

enum { KEYS = 280, STEPS = 50000, LIMIT_MS = 60000 };

static void the_table_agrees_with_an_array(void **state)
{
    const struct slice values[] = {SLICE_NULL, SLICE_EMPTY, slice_of("one"), slice_of("two")};
    const struct slice *expected[KEYS] = {0};
    struct key_table table = {.seed = 1};
    struct slice key, value;
    unsigned seed = 1;
    size_t count = 0;
    (void)state;
    for (int step = 0; step < STEPS; step++) {
        int number = rand_r(&seed) % KEYS, choice = rand_r(&seed) % 6;
        key = slice_from(&number, sizeof number);
        assert_int_equal(key_table_find(&table, key, &value), expected[number] != NULL);
        if (expected[number] != NULL) {
            assert_int_equal(slice_is_null(value), slice_is_null(*expected[number]));
            assert_true(slice_is_null(value) || slice_equals(value, *expected[number]));
            count--;
        }
        expected[number] = choice < 4 ? &values[choice] : NULL;
        if (choice < 4)
            assert_int_equal(key_table_put(&table, key, values[choice]), ERROR_NONE);
        else
            key_table_remove(&table, key);
        count += choice < 4;
        assert_int_equal(table.count, count);
    }
    for (size_t at = 0; key_table_next(&table, &at, &key, &value);)
        count--;
    assert_int_equal(count, 0);
    assert_in_range(table.bytes, table.count * sizeof(int), KEYS * 100);
    key_table_done(&table);
}

static uint32_t settled(struct pace *pace, int64_t start_us, int64_t record_us)
{
    for (int run = 0; run < 20; run++)
        pace_note(pace, pace->records, start_us + pace->records * record_us);
    return pace->records;
}

static void runs_grow_and_shrink_with_the_program(void **state)
{
    struct pace pace = pace_begin(32, 1, LIMIT_MS);
    (void)state;
    assert_int_equal(settled(&pace, 1000, 1), PACE_RECORDS_MAX);
    assert_int_equal(pace.bytes, PACE_BYTES_MIN);
    pace_note(&pace, 1, 1000);
    assert_int_equal(pace.records, PACE_RECORDS_MAX);
    assert_in_range(settled(&pace, 1000, 10000), 90, 100);
    assert_int_equal(settled(&pace, 1000, 5000000), 1);
}

static void a_slow_start_gets_long_runs_within_the_limit(void **state)
{
    struct pace pace = pace_begin(32, 1, LIMIT_MS);
    (void)state;
    assert_in_range(settled(&pace, 3000000, 1000), 8000, 10000);
    assert_int_equal(pace.bytes, PACE_BYTES_MAX);
    pace = pace_begin(32, 1, LIMIT_MS);
    assert_in_range(settled(&pace, 20000000, 10000), 900, 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_table_agrees_with_an_array),
        cmocka_unit_test(runs_grow_and_shrink_with_the_program),
        cmocka_unit_test(a_slow_start_gets_long_runs_within_the_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
