/* SPDX-License-Identifier: Apache-2.0 */
/* Compares two compacted logs. */
#include "catalog/restoring.h"
#include "mirror/copy/evidence.h"
#include "record/build.h"
#include "tests/test.h"

#include <ctype.h>
#include <string.h>

enum { RUN_BYTES = 4096 };

static void run_extend(struct buffer *run, struct buffer *batch)
{
    assert_true(run->size + batch->size <= RUN_BYTES);
    memcpy(run->data + run->size, batch->data, batch->size);
    run->size += batch->size;
    buffer_unref(batch);
}

/* A character is an offset, and a blank ends a batch. A small letter is a key with a value, a
 * capital its tombstone, `#` a record without a key, and `.` an offset that compaction has emptied.
 * A batch after `t:` belongs to a transaction, which `+` commits and `-` aborts. */
static struct buffer *run_of(const char *text, int64_t producer_id)
{
    struct buffer *run = buffer_new(RUN_BYTES), *batch;
    int64_t offset = 0;
    for (size_t size; *text != '\0'; text += size + (text[size] == ' '), offset += (int64_t)size) {
        struct batch_options options = batch_options_default();
        struct batch_builder builder;
        options.is_transactional = strncmp(text, "t:", 2) == 0;
        text += options.is_transactional ? 2 : 0;
        size = strcspn(text, " ");
        if (strspn(text, ".") == size)
            continue;
        if (*text == '+' || *text == '-') {
            struct transaction_marker end = {.producer_id = producer_id, .is_commit = *text == '+'};
            assert_int_equal(batch_build_marker(&end, &batch), ERROR_NONE);
            batch_set_base_offset(batch->data, offset);
            run_extend(run, batch);
            continue;
        }
        options.base_offset = offset;
        options.last_offset_delta = (int32_t)size - 1;
        options.producer_id = producer_id;
        batch_builder_init(&builder, &options);
        for (size_t i = 0; i < size; i++) {
            char key[] = {(char)tolower(text[i]), '\0'};
            struct record record = {.offset = offset + (int64_t)i,
                                    .key = *key == '#' ? SLICE_NULL : slice_of(key),
                                    .value = isupper(text[i]) ? SLICE_NULL : slice_of("value")};
            if (*key != '.')
                assert_int_equal(batch_builder_append(&builder, &record), ERROR_NONE);
        }
        assert_int_equal(batch_builder_finish(&builder, NULL, &batch), ERROR_NONE);
        batch_builder_done(&builder);
        run_extend(run, batch);
    }
    return run;
}

static void expect_overlap(const char *own, const char *theirs, int64_t producer_id, int64_t agreed,
                           int64_t differs)
{
    struct buffer *a = run_of(own, 7), *b = run_of(theirs, producer_id);
    struct overlap overlap;
    assert_int_equal(overlap_find(slice_from(a->data, a->size), slice_from(b->data, b->size),
                                  INT64_MAX, NULL, &overlap),
                     ERROR_NONE);
    assert_int_equal(overlap.agreed, agreed);
    assert_int_equal(overlap.differs, differs);
    buffer_unref(a);
    buffer_unref(b);
}

TEST(only_a_common_record_agrees)
{
    expect_overlap("ab c", "ab c d", 7, 3, -1);
    expect_overlap("ab c", "ab . d", 7, 2, -1);
    expect_overlap("ab.", ".bc", 7, 3, -1);
    expect_overlap("a..", "..c", 7, -1, -1);
    expect_overlap("ab c", "ab c", 7 | RESTORE_PRODUCER_BIT, 3, -1);
}

TEST(a_thinned_batch_can_contradict)
{
    expect_overlap("a bc", "a .x", 7, 1, 1);
    expect_overlap("a bc", "a .C", 7, 1, 1);
    expect_overlap("a b..", "a . .d", 7, 1, 1);
    expect_overlap("a.", ".b", 8, -1, 0);
}

static enum error tally_both(struct tally *tally, const char *own, const char *theirs, int64_t from)
{
    enum error error = ERROR_NONE;
    for (enum tally_side side = TALLY_OWN; side <= TALLY_SOURCE && error == ERROR_NONE; side++) {
        struct buffer *run = run_of(side == TALLY_OWN ? own : theirs, 7);
        error = tally_add(tally, side, slice_from(run->data, run->size), from, INT64_MAX, NULL);
        buffer_unref(run);
    }
    return error;
}

/* Offset 0 is common, and the copy ends at offset 4. */
static enum tally_result result_of(const char *own, const char *theirs, bool is_compacted)
{
    struct tally *tally = tally_new(&(struct tally_options){
        .limit = 4, .keys_max = 10, .share_count = 1, .is_compacted = is_compacted});
    assert_int_equal(tally_both(tally, own, theirs, 1), ERROR_NONE);
    if (tally_result(tally) == TALLY_DELETES) {
        tally_close(tally);
        assert_int_equal(tally_both(tally, own, theirs, 0), ERROR_NONE);
    }
    enum tally_result result = tally_result(tally);
    tally_free(tally);
    return result;
}

TEST(a_newer_record_explains_a_missing_one)
{
    assert_int_equal(result_of("z a b a", "z . . . b A", true), TALLY_AGREES);
    assert_int_equal(result_of("z . . a", "z b . . a b", true), TALLY_AGREES);
    assert_int_equal(result_of("z a b a", "z . . . a", true), TALLY_KEEPS);
    assert_int_equal(result_of("z . . a", "z b . . a", true), TALLY_DIFFERS);
    assert_int_equal(result_of("z # . a", "z . . . a", true), TALLY_AGREES);
    assert_int_equal(result_of("z # . a", "z . . . a", false), TALLY_KEEPS);
}

TEST(a_tombstone_expires_only_after_its_older_records)
{
    assert_int_equal(result_of("z b B a", "z . . . a", true), TALLY_AGREES);
    assert_int_equal(result_of("z . Z a", "z . . . a", true), TALLY_DIFFERS);
    assert_int_equal(result_of("z . . a", "z Z . . a", true), TALLY_KEEPS);
}

TEST(only_committed_records_count)
{
    assert_int_equal(result_of("z t:b - a", "z . . . a", true), TALLY_AGREES);
    assert_int_equal(result_of("z t:b + a", "z . . . a", true), TALLY_KEEPS);
    assert_int_equal(result_of("z . . a", "z t:b - . a", true), TALLY_AGREES);
    assert_int_equal(result_of("z . . t:a", "z . . . -", true), TALLY_AGREES);
    assert_int_equal(result_of("z . . t:a", "z . . . +", true), TALLY_KEEPS);
    assert_int_equal(result_of("z . . a", "z . . . t:a -", true), TALLY_KEEPS);
    assert_int_equal(result_of("z . . a", "z . . . t:aa t:a +", true), TALLY_AGREES);
}

TEST(many_keys_are_tallied_in_shares)
{
    struct tally_options options = {.limit = 12, .keys_max = 8, .share_count = 1};
    struct tally *tally = tally_new(&options);
    assert_int_equal(tally_both(tally, "abcdefghijkl", "", 0), ERROR_TOO_LARGE);
    tally_free(tally);
    uint32_t differing = 0;
    for (options.share_count = 4; options.share < options.share_count; options.share++) {
        tally = tally_new(&options);
        assert_int_equal(tally_both(tally, "abcdefghijkl", "............ abcdefghijk", 0),
                         ERROR_NONE);
        differing += !tally_is_settled(tally);
        tally_free(tally);
    }
    assert_int_equal(differing, 1);
}
