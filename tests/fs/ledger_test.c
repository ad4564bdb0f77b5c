/* SPDX-License-Identifier: Apache-2.0 */
/* Memory that the next program reads: the last value of each key, whole, whatever ended this one.
 */
#include "fs/tree/ledger.h"

#include "base/memory.h"
#include "tests/test.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    FAULTS_MAX = 400,
    SIZE_PLACE = 4096 + (512 << 20) + 12, /* Of the first entry: see ledger.c. */
};

static struct ledger *begin(int file)
{
    struct ledger *ledger;
    assert_int_equal(ledger_new(file, &ledger), ERROR_NONE);
    return ledger;
}

/* The program ends at this very moment, and another one has the memory. */
static struct ledger *end_and_begin(struct ledger *ledger)
{
    int file = dup(ledger_file(ledger));
    assert_true(file >= 0);
    ledger_free(ledger);
    return begin(file);
}

static struct ledger_key key(uint64_t id)
{
    return (struct ledger_key){.kind = 2, .id = id};
}

static void expect_left(const struct ledger *ledger, uint64_t id, const char *text)
{
    struct slice left = ledger_left(ledger, key(id));
    if (text == NULL)
        assert_true(slice_is_null(left));
    else
        assert_true(slice_equals_text(left, text));
}

TEST(the_next_program_finds_the_last_values)
{
    struct ledger *ledger = begin(-1);
    assert_int_equal(ledger_life(ledger), 1);
    expect_left(ledger, 1, NULL);
    ledger_settle(ledger);
    ledger_put(ledger, key(1), slice_of("old"));
    ledger_put(ledger, key(2), slice_of("two"));
    ledger_put(ledger, key(3), slice_of("three"));
    ledger_put(ledger, key(1), slice_of("new"));
    ledger_add(ledger, key(1), slice_of("er"));
    ledger_add(ledger, key(4), slice_of("added"));
    ledger_drop(ledger, key(3));
    ledger_drop(ledger, key(5));

    ledger = end_and_begin(ledger);

    assert_int_equal(ledger_life(ledger), 2);
    expect_left(ledger, 1, "newer");
    expect_left(ledger, 2, "two");
    expect_left(ledger, 3, NULL);
    expect_left(ledger, 4, "added");
    ledger_free(ledger);
}

/* It may be ended before it knows what to go on with. */
TEST(what_was_left_stays_until_it_is_settled)
{
    struct ledger *ledger = begin(-1);
    ledger_settle(ledger);
    ledger_put(ledger, key(1), slice_of("first"));
    ledger = end_and_begin(ledger);
    ledger_put(ledger, key(2), slice_of("second"));
    ledger = end_and_begin(ledger);
    expect_left(ledger, 1, "first");
    expect_left(ledger, 2, NULL);
    ledger_put(ledger, key(2), slice_of("second"));
    ledger_settle(ledger);
    expect_left(ledger, 1, NULL);
    ledger = end_and_begin(ledger);
    expect_left(ledger, 1, NULL);
    expect_left(ledger, 2, "second");
    ledger_free(ledger);
}

TEST(what_belongs_together_is_there_whole_or_not_at_all)
{
    struct ledger *ledger = begin(-1);
    ledger_settle(ledger);
    ledger_put(ledger, key(1), slice_of("before"));
    ledger_begin(ledger);
    ledger_put(ledger, key(1), slice_of("half"));
    ledger_put(ledger, key(2), slice_of("of it"));
    int file = dup(ledger_file(ledger));
    struct ledger *next = begin(file);
    expect_left(next, 1, "before");
    expect_left(next, 2, NULL);
    ledger_free(next);
    ledger_end(ledger);
    ledger = end_and_begin(ledger);
    expect_left(ledger, 1, "half");
    expect_left(ledger, 2, "of it");
    ledger_free(ledger);
}

static void count_one(void *context, uint64_t id, struct slice value)
{
    assert_int_equal(value.size, 1000 + id);
    (*(int *)context)++;
}

/* Much more is written than there is room for: what is outdated makes room. */
TEST(outdated_values_take_no_memory)
{
    char *bytes = calloc(1, 70000);
    assert_non_null(bytes);
    struct ledger *ledger = begin(-1);
    ledger_settle(ledger);
    for (int round = 0; round < 400; round++) {
        for (uint64_t id = 0; id < 40; id++) {
            ledger_put(ledger, key(id), slice_from(bytes, 1000));
            ledger_add(ledger, key(id), slice_from(bytes, id));
        }
        ledger_put(ledger, (struct ledger_key){3, 1}, slice_from(bytes, 70000));
        ledger_drop(ledger, (struct ledger_key){3, 1});
    }
    ledger = end_and_begin(ledger);
    int count = 0;
    ledger_left_each(ledger, 2, count_one, &count);
    assert_int_equal(count, 40);
    ledger_left_each(ledger, 3, count_one, &count);
    assert_int_equal(count, 40);
    ledger_free(ledger);
    free(bytes);
}

TEST(a_frozen_ledger_stays_as_it_is)
{
    struct ledger *ledger = begin(-1);
    ledger_settle(ledger);
    ledger_put(ledger, key(1), slice_of("one"));
    ledger_freeze(ledger);
    ledger_put(ledger, key(1), slice_of("two"));
    ledger_drop(ledger, key(1));
    ledger = end_and_begin(ledger);
    expect_left(ledger, 1, "one");
    ledger_free(ledger);
}

/* Memory of something else is refused, and so are entries that reach beyond their end. */
TEST(foreign_memory_is_refused)
{
    struct ledger *ledger = begin(-1), *next;
    ledger_settle(ledger);
    ledger_put(ledger, key(1), slice_of("one"));
    int file = dup(ledger_file(ledger));
    uint32_t size = UINT32_MAX - 20;
    assert_int_equal(pwrite(file, &size, sizeof size, SIZE_PLACE), sizeof size);
    assert_int_equal(ledger_new(file, &next), ERROR_UNSUPPORTED_VERSION);
    assert_int_equal(pwrite(file, "other", 5, 0), 5);
    assert_int_equal(ledger_new(file, &next), ERROR_UNSUPPORTED_VERSION);
    assert_int_equal(close(file), 0);
    ledger_free(ledger);
    file = open("/dev/null", O_RDWR);
    assert_int_equal(ledger_new(file, &next), ERROR_UNSUPPORTED_VERSION);
    assert_int_equal(close(file), 0);
}

/* Without memory a key has no value, or its last one: never half of one. */
TEST(refused_memory_leaves_no_half_values)
{
    for (long at = 0;; at++) {
        assert_true(at < FAULTS_MAX);
        struct ledger *ledger = NULL;
        memory_fault_arm(at);
        enum error error = ledger_new(-1, &ledger);
        if (error == ERROR_NONE) {
            ledger_settle(ledger);
            for (uint64_t id = 0; id < 40; id++)
                ledger_put(ledger, key(id), slice_of("value"));
        }
        bool fired = memory_fault_fired() != 0;
        memory_fault_arm(-1);
        if (error != ERROR_NONE) {
            assert_int_equal(error, ERROR_OUT_OF_MEMORY);
            continue;
        }
        ledger = end_and_begin(ledger);
        for (uint64_t id = 0; id < 40; id++) {
            struct slice left = ledger_left(ledger, key(id));
            assert_true(slice_is_null(left) || slice_equals_text(left, "value"));
        }
        ledger_free(ledger);
        if (!fired)
            return;
    }
}
