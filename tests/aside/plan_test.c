/* SPDX-License-Identifier: Apache-2.0 */
/* Which records of a copy go back. A log is written as words, with one batch for each record:
 *
 *   a   k=v   k=     a record without a key, one with a key, a tombstone
 *   7:a   7C   7A    a record of producer 7's transaction, its commit, its abort
 *   _                an offset without a record
 *   @2               the leader epoch from here on */
#include "aside/jobs.h"

#include "base/list.h"
#include "base/memory.h"
#include "record/build.h"
#include "tests/test.h"

#include <stdlib.h>

static const char header[] = "\2h\2v";

static void word_add(struct text *log, char *word, int64_t offset, int32_t epoch)
{
    struct batch_options options = batch_options_default();
    struct buffer *batch = NULL;
    int64_t time_ms = 1000 * (epoch + 1) + offset;
    if (word[0] >= '0' && word[0] <= '9') {
        options.producer_id = strtol(word, &word, 10);
        options.producer_epoch = 0;
        options.base_sequence = (int32_t)offset + 1;
        options.is_transactional = true;
    }
    if (options.is_transactional && word[0] != ':') {
        const struct transaction_marker marker = {options.producer_id, 0, 0, word[0] == 'C',
                                                  time_ms};
        assert_int_equal(batch_build_marker(&marker, &batch), ERROR_NONE);
    } else {
        struct batch_builder builder;
        word += options.is_transactional;
        const char *equals = strchr(word, '=');
        const struct record record = {
            .timestamp = time_ms,
            .key = equals == NULL ? SLICE_NULL : slice_from(word, (size_t)(equals - word)),
            .value = slice_of(equals == NULL      ? word
                              : equals[1] == '\0' ? NULL
                                                  : equals + 1),
            .headers = slice_of(header),
            .header_count = 1};
        options.codec = offset % 2 == 0 ? CODEC_NONE : CODEC_LZ4;
        options.level = codec_level_default(options.codec);
        struct codec_context codecs;
        codec_context_init(&codecs);
        batch_builder_init(&builder, &options);
        assert_int_equal(batch_builder_append(&builder, &record), ERROR_NONE);
        assert_int_equal(batch_builder_finish(&builder, &codecs, &batch), ERROR_NONE);
        batch_builder_done(&builder);
        codec_context_done(&codecs);
    }
    batch_set_base_offset(batch->data, offset);
    batch_set_leader_epoch(batch->data, epoch);
    text_add_bytes(log, batch->data, batch->size);
    buffer_unref(batch);
}

struct test_log {
    struct text bytes;
    struct aside_memory_log memory;
};

static void log_renew(struct test_log *log, bool is_live)
{
    aside_memory_log_init(&log->memory, slice_from(log->bytes.bytes, log->bytes.size), is_live);
    log->memory.log.start_offset = 0;
}

static void log_make(struct test_log *log, const char *words, bool is_live)
{
    char *copy = memory_copy_text(words, strlen(words)), *rest = NULL;
    int64_t offset = 0;
    int32_t epoch = 0;
    *log = (struct test_log){0};
    for (char *word = strtok_r(copy, " ", &rest); word != NULL; word = strtok_r(NULL, " ", &rest)) {
        if (word[0] == '@')
            epoch = (int32_t)strtol(word + 1, NULL, 10);
        else if (word[0] == '_')
            offset++;
        else
            word_add(&log->bytes, word, offset++, epoch);
    }
    memory_free(copy);
    log_renew(log, is_live);
}

struct scene {
    struct test_log copy, live;
    struct aside_question question;
    struct aside_writer writer;
    struct aside_plan plan;
    struct text written;
    int appends_left; /* The append after so many is stored, but its answer is lost. */
    int32_t sequence, last_sequence;
    int64_t last_offset;
};

/* As a leader does, it takes the sequence of the last batch for a repetition. */
static enum error append(struct aside_writer *writer, struct slice batch, int64_t *ret_offset)
{
    struct scene *scene = container_of(writer, struct scene, writer);
    struct batch_header read;
    assert_int_equal(batch_header_read(batch.data, batch.size, &read), ERROR_NONE);
    assert_false(batch_is_transactional(&read));
    *ret_offset = scene->last_offset;
    if (read.base_sequence != scene->sequence)
        return read.base_sequence == scene->last_sequence ? ERROR_NONE
                                                          : ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER;
    size_t at = scene->live.bytes.size;
    *ret_offset = scene->last_offset = scene->live.memory.log.end_offset;
    scene->last_sequence = scene->sequence;
    scene->sequence += read.record_count;
    text_add_bytes(&scene->live.bytes, batch.data, batch.size);
    batch_set_base_offset((uint8_t *)scene->live.bytes.bytes + at, *ret_offset);
    batch_set_leader_epoch((uint8_t *)scene->live.bytes.bytes + at, 9);
    log_renew(&scene->live, true);
    return scene->appends_left-- == 0 ? ERROR_NETWORK : ERROR_NONE;
}

enum { TAIL = 1, COMPACTED = 2 };

static void scene_open(struct scene *scene, const char *copy, const char *live, unsigned flags)
{
    *scene = (struct scene){.writer = {.batch_bytes_max = 1 << 20, .append = append},
                            .appends_left = -1,
                            .last_sequence = -1};
    log_make(&scene->copy, copy, false);
    log_make(&scene->live, live, true);
    scene->question = (struct aside_question){.copy = &scene->copy.memory.log,
                                              .own = &scene->live.memory.log,
                                              .target = &scene->live.memory.log,
                                              .origin = aside_origin(slice_of("orders"), 0),
                                              .is_tail = flags & TAIL,
                                              .own_is_compacted = flags & COMPACTED,
                                              .target_is_compacted = flags & COMPACTED,
                                              .table_rows_max = 2};
}

static void scene_close(struct scene *scene)
{
    aside_plan_done(&scene->plan);
    text_done(&scene->copy.bytes);
    text_done(&scene->live.bytes);
    text_done(&scene->written);
}

static void plan_make(struct scene *scene)
{
    aside_plan_done(&scene->plan);
    assert_int_equal(aside_plan_make(&scene->question, &scene->plan), ERROR_NONE);
}

/* All records that were restored so far. */
static const char *restored(struct scene *scene)
{
    struct aside_cursor cursor;
    text_done(&scene->written);
    aside_cursor_init(&cursor, &scene->live.memory.log, 0);
    while (aside_cursor_next(&cursor)) {
        if (!aside_batch_is_restored(&cursor.batch))
            continue;
        assert_true(slice_equals_text(cursor.record.headers, header));
        text_add(&scene->written, " %.*s%s%.*s", SLICE_PRINT(cursor.record.key),
                 slice_is_null(cursor.record.key) ? "" : "=", SLICE_PRINT(cursor.record.value));
    }
    assert_int_equal(aside_cursor_done(&cursor), ERROR_NONE);
    return scene->written.size == 0 ? "" : scene->written.bytes + 1;
}

static const char *restore(struct scene *scene, unsigned included)
{
    scene->writer.included = included;
    plan_make(scene);
    assert_int_equal(aside_put_back(&scene->plan, &scene->writer), ERROR_NONE);
    return restored(scene);
}

TEST(cases_are_restored_once)
{
    static const struct {
        const char *copy, *live;
        unsigned flags;
        const char *unasked, *asked; /* NULL: asking adds nothing. */
    } cases[] = {
        {"_ _ c d", "a b", TAIL, "c d", NULL},
        {"_ _ c c d", "a b @1 x c", TAIL, "c c d", NULL},
        /* Whole logs, with the same epochs on both sides. */
        {"a b c d", "a b x y z", 0, "c d", NULL},
        {"a b", "a b c", 0, "", NULL},
        {"a b c", "", 0, "a b c", NULL},
        /* Transactions. */
        {"_ 7:no 8:a 7A 7:b p 8C 7C 7:u", "z @1 x", TAIL, "a b p", "a b p u"},
        {"_ _ 7:b 7C", "z 7:a @1 7A", TAIL, "a b", NULL},
        {"_ _ _ _ _ _ 7C", "7:no 7A 7:old 7C 7:a z @1 7A", TAIL, "a", NULL},
        {"7:no 7A 7:a 7:b 7C", "7:no 7A 7:a @1 7A", 0, "a b", NULL},
        {"_ 7:b 7C", "7:a @1 7C", TAIL, "b", NULL},
        {"_ 7:no 7A", "7:a @1 7C", TAIL, "", NULL},
        {"_ 7:b", "7:a @1 7C", TAIL, "b", NULL},
        {"_ 7:no", "7:a @1 7A", TAIL, "", NULL},
        {"_ 7:u", "z @1 7:other 7C", TAIL, "", "u"},
        {"_ 7:a 7C 7:u", "z @1 7C", TAIL, "a", "a u"},
        /* Compacted topics. */
        {"a=1 b=2 c=3", "a=1 b=2 @1 a=5 b=", TAIL | COMPACTED, "c=3", NULL},
        {"a=1 a=2 b= c=3", "a=1 @1 a=5", TAIL | COMPACTED, "b= c=3", "b= c=3 a=2"},
        {"_ a=2", "a=1 @1 7:a=no 7A", TAIL | COMPACTED, "a=2", NULL},
        {"_ a=2", "a=1 @1 7:a=open", TAIL | COMPACTED, "", "a=2"},
        {"z=0 _ a=2", "z=0 a=1 @1 b=1", TAIL | COMPACTED, "a=2", NULL},
        {"z=0 a=1 c=3 a=4", "z=0 _ _ _ @1 a=9", TAIL | COMPACTED, "c=3", "c=3 a=1 a=4"},
        {"_ 7:a=u a=2", "z=0", TAIL | COMPACTED, "a=2", NULL},
        {"_ _ 7:b=1 7C", "7:a=1 a=2 @1 7A", TAIL | COMPACTED, "b=1", "b=1 a=1"},
        /* The topic was cut again, below the tail. */
        {"_ _ _ a=1 b=1", "z=0 @2 a=9", TAIL | COMPACTED, "b=1", "b=1 a=1"},
        {"_ _ _ _ c d", "a", TAIL, "c d", NULL},
        /* In a topic that is not compacted a key has no current value. */
        {"_ a=1", "z @1 a=2", TAIL, "a=1", NULL},
    };
    const unsigned all = FATE_UNDECIDED | FATE_NEWER | FATE_UNCOMPARED;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct scene scene;
        scene_open(&scene, cases[i].copy, cases[i].live, cases[i].flags);
        for (int run = 0; run < 4; run++) {
            const char *got = restore(&scene, run < 2 ? 0 : all);
            const char *wanted =
                run < 2 || cases[i].asked == NULL ? cases[i].unasked : cases[i].asked;
            if (strcmp(got, wanted) != 0)
                fail_msg("\"%s\" into \"%s\", run %d: \"%s\"", cases[i].copy, cases[i].live, run,
                         got);
        }
        assert_int_equal(aside_unrestored(&scene.plan.counts), 0);
        scene_close(&scene);
    }
}

/* The new leader had another record first, so the repeated batch has another offset. */
TEST(a_batch_that_was_sent_again_is_present)
{
    struct scene scene;
    struct text repeated = {0}, marker = {0};
    scene_open(&scene, "_ a 7:b", "z @1 x y", TAIL);
    word_add(&repeated, (char[]){"7:b"}, 2, 0);
    batch_set_base_offset((uint8_t *)repeated.bytes, 3);
    batch_set_leader_epoch((uint8_t *)repeated.bytes, 1);
    word_add(&marker, (char[]){"7C"}, 4, 1);
    text_add_bytes(&scene.live.bytes, repeated.bytes, repeated.size);
    text_add_bytes(&scene.live.bytes, marker.bytes, marker.size);
    log_renew(&scene.live, true);
    assert_string_equal(restore(&scene, FATE_UNDECIDED), "a");
    assert_int_equal(scene.plan.counts.present, 1);
    text_done(&repeated);
    text_done(&marker);
    scene_close(&scene);
}

TEST(records_below_the_log_start_stay_deleted)
{
    struct scene scene;
    struct batch_builder builder;
    struct buffer *batch = NULL;
    const struct batch_options options = batch_options_default();
    scene_open(&scene, "", "_ @1 x", TAIL);
    batch_builder_init(&builder, &options);
    for (int i = 0; i < 2; i++)
        assert_int_equal(batch_builder_append_next(&builder, 5, SLICE_NULL, slice_of("v")),
                         ERROR_NONE);
    assert_int_equal(batch_builder_finish(&builder, NULL, &batch), ERROR_NONE);
    text_add_bytes(&scene.copy.bytes, batch->data, batch->size);
    log_renew(&scene.copy, false);
    scene.copy.memory.base_offset = 1;
    plan_make(&scene);
    assert_int_equal(aside_unrestored(&scene.plan.counts), 1);
    assert_int_equal(scene.plan.first_offset, 1);

    scene.copy.memory.base_offset = 0; /* The name that release 0.3.0 gives. */
    scene.live.memory.log.start_offset = 1;
    plan_make(&scene);
    assert_int_equal(scene.plan.counts.missing, 1);
    assert_int_equal(scene.plan.counts.uncompared, 1);
    buffer_unref(batch);
    batch_builder_done(&builder);
    scene_close(&scene);
}

TEST(times_stay)
{
    struct scene scene;
    struct aside_cursor cursor;
    scene_open(&scene, "_ @3 b", "a", TAIL);
    assert_string_equal(restore(&scene, 0), "b");
    aside_cursor_init(&cursor, &scene.live.memory.log, 1);
    assert_true(aside_cursor_next(&cursor));
    assert_int_equal(cursor.record.timestamp, 4001);
    assert_int_equal(aside_cursor_done(&cursor), ERROR_NONE);
    scene_close(&scene);
}

TEST(a_run_may_end_after_any_batch)
{
    for (int appends = 0; appends < 5; appends++) {
        struct scene scene;
        scene_open(&scene, "_ a=1 a=2 b=1 a=3 c=1", "z=0", TAIL | COMPACTED);
        scene.writer.batch_bytes_max = 1;
        scene.appends_left = appends;
        plan_make(&scene);
        assert_int_equal(aside_put_back(&scene.plan, &scene.writer), ERROR_NETWORK);
        assert_string_equal(restore(&scene, 0), "a=1 a=2 b=1 a=3 c=1");
        assert_int_equal(scene.plan.counts.present, appends + 1);
        scene_close(&scene);
    }
}

/* The second run's first batch has the sequence of the first run's, and another record. */
TEST(a_run_that_is_behind_stops)
{
    struct scene scene;
    struct aside_plan behind;
    scene_open(&scene, "_ 7:u a", "z", TAIL);
    scene.writer.batch_bytes_max = 1;
    assert_int_equal(aside_plan_make(&scene.question, &behind), ERROR_NONE);
    assert_string_equal(restore(&scene, 0), "a");
    scene.writer.included = FATE_UNDECIDED;
    assert_int_equal(aside_put_back(&behind, &scene.writer), ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_string_equal(restore(&scene, FATE_UNDECIDED), "a u");
    aside_plan_done(&behind);
    scene_close(&scene);
}

TEST(no_evidence_is_not_a_fork)
{
    struct scene scene;
    scene_open(&scene, "a b c d", "_ _ x y", 0);
    scene.live.memory.log.start_offset = 2;
    plan_make(&scene);
    assert_int_equal(scene.plan.counts.uncompared, 2);
    assert_int_equal(scene.plan.counts.missing, 2);
    scene_close(&scene);

    /* The key may have been deleted, and its tombstone removed. */
    scene_open(&scene, "z=0 a=1", "z=0 _ _ @1 y=1", TAIL | COMPACTED);
    scene.question.tombstones_kept_ms = 5000;
    assert_string_equal(restore(&scene, 0), "");
    assert_int_equal(scene.plan.counts.uncompared, 1);
    scene_close(&scene);

    scene_open(&scene, "z=0 a=1", "z=0 @1 x=1 _ y=1", TAIL | COMPACTED);
    plan_make(&scene);
    assert_false(scene.plan.may_miss_tombstones);
    scene.question.tombstones_kept_ms = 5000;
    plan_make(&scene);
    assert_true(scene.plan.may_miss_tombstones);
    scene_close(&scene);

    scene_open(&scene, "_ 7C", "7:a", TAIL);
    scene.live.memory.log.stable_offset = 0;
    plan_make(&scene);
    assert_true(scene.plan.is_unsettled);
    scene_close(&scene);
}

TEST(an_expired_marker_decides_nothing)
{
    struct scene scene;
    scene_open(&scene, "_ 7:u", "_ _ _ @1 7C", TAIL);
    scene.live.memory.log.start_offset = 3;
    assert_string_equal(restore(&scene, 0), "");
    assert_int_equal(scene.plan.counts.undecided, 1);
    scene_close(&scene);
}

TEST(results_of_jobs_stay_aside)
{
    /* The value of a record of __transaction_state has this id in its bytes 2 to 9. */
#define KNOWN "3472328296227680304"
    static const struct {
        const char *offsets, *transactions, *restored;
        uint64_t unknown_count;
    } cases[] = {
        {"", "", "result input plain", 0},
        {"7:commit 7C", "vv00000000", "input plain", 0},
        /* The commits may be in another cluster. */
        {"7:commit 7C", "", "input plain", 1},
        /* Compaction has removed commits: before the fork, and after it. */
        {"_ 7:commit 7C", "vv00000000", "input plain", 0},
        {"_ _ @1 commit", "vv00000000", "result input plain", 2},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct scene scene;
        struct test_log offsets, transactions;
        struct aside_jobs jobs;
        struct aside_results results;
        scene_open(&scene, "_ 7:result 7C " KNOWN ":input " KNOWN "C plain", "z", TAIL);
        log_make(&offsets, cases[i].offsets, true);
        log_make(&transactions, cases[i].transactions, true);
        aside_jobs_init(&jobs);
        assert_int_equal(aside_jobs_read_offsets(&jobs, &offsets.memory.log), ERROR_NONE);
        assert_int_equal(aside_jobs_read_transactions(&jobs, &transactions.memory.log), ERROR_NONE);
        plan_make(&scene);
        assert_int_equal(aside_results_mark(&jobs, &scene.plan, &results), ERROR_NONE);
        assert_int_equal(aside_put_back(&scene.plan, &scene.writer), ERROR_NONE);
        assert_string_equal(restored(&scene), cases[i].restored);
        assert_int_equal(results.unknown_count, cases[i].unknown_count);
        aside_jobs_done(&jobs);
        text_done(&offsets.bytes);
        text_done(&transactions.bytes);
        scene_close(&scene);
    }
}

/* Without its abort marker, a record would seem to belong to the next transaction. */
TEST(damage_revives_nothing)
{
    struct scene scene;
    struct test_log first;
    log_make(&first, "_ 7:no 7A", false);
    scene_open(&scene, "_ 7:no 7A 7:a 7C", "z", TAIL);
    scene.copy.bytes.bytes[first.bytes.size - 1] ^= 1;
    assert_string_equal(restore(&scene, 0), "a");
    assert_int_equal(scene.plan.damage_count, 1);
    assert_int_equal(scene.plan.counts.undecided, 1);
    text_done(&first.bytes);
    scene_close(&scene);
}

static bool covers(const char *longer, const char *other)
{
    struct scene a, b;
    bool result = false;
    scene_open(&a, longer, "z @1 x", TAIL);
    scene_open(&b, other, "z @1 x", TAIL);
    plan_make(&a);
    plan_make(&b);
    assert_int_equal(aside_plan_covers(&a.plan, &b.plan, &result), ERROR_NONE);
    scene_close(&a);
    scene_close(&b);
    return result;
}

TEST(the_longest_copy_stands_for_its_fork)
{
    assert_true(covers("_ a b c", "_ a b"));
    assert_true(covers("_ a b", "z a b"));
    assert_false(covers("_ a b", "_ a b c"));
    assert_false(covers("_ a b c", "_ a other"));
    assert_false(covers("_ _ b c", "_ a b"));
}

TEST(forks_with_a_common_beginning_give_it_once)
{
    struct scene scene;
    scene_open(&scene, "_ a b", "z @1 x", TAIL);
    assert_string_equal(restore(&scene, 0), "a b");
    text_done(&scene.copy.bytes);
    log_make(&scene.copy, "_ a c", false);
    assert_string_equal(restore(&scene, 0), "a b c");
    scene_close(&scene);
}

TEST(refused_memory_is_an_error)
{
    for (long granted = 0, has_fired = 1; has_fired; granted++) {
        struct scene scene;
        scene_open(&scene, "_ _ 7:b=1 7C 8:c=1 8A d=1", "7:a=1 z=2 @1 7A d=2", TAIL | COMPACTED);
        memory_fault_arm(granted);
        enum error error = aside_plan_make(&scene.question, &scene.plan);
        has_fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_int_equal(error, has_fired ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
        assert_true(has_fired || scene.plan.counts.missing == 2);
        scene_close(&scene);
    }
}
