/* SPDX-License-Identifier: Apache-2.0 */
/* Aborted transactions in the past: what they cost, and when their stored gaps are believed. */
#include "base/arena.h"
#include "base/memory.h"
#include "log/cleaning_fixture.h"
#include "log/log_state.h"
#include "tests/test.h"

enum { FEW = 1000, MANY = 30000, SEGMENTS = 3, PRODUCERS = 3, FILE_BYTES_MAX = 1 << 14 };

#define FIRST_FILE FIXTURE_DIRECTORY "/00000000000000000000" ABORT_INDEX_SUFFIX
#define LIST_FILE FIXTURE_DIRECTORY "/" SEGMENT_LIST_FILE_NAME

static void end_append(struct log *log, int64_t producer_id, bool commits)
{
    keyed_append_marker(log, &(struct transaction_marker){producer_id, 0, 1, commits, 1});
    log_visible_advance(log, log_end_offset(log));
}

/* Each takes three offsets, of which the second is a record outside of it. */
static void aborts_append(struct log *log, int count)
{
    for (int i = 0; i < count; i++) {
        int key = i % KEYS_MAX;
        keyed_append_transactional(log, i % PRODUCERS, 0, key);
        assert_int_equal(keyed_append(log, NULL, &key, 1, CODEC_NONE), ERROR_NONE);
        end_append(log, i % PRODUCERS, false);
    }
}

/* The last segment is the active one. */
static void history_make(struct fixture *fixture, int aborts)
{
    fixture_init(fixture, 1);
    fixture_open(fixture, false, -1);
    for (int i = 0; i < SEGMENTS; i++) {
        assert_int_equal(log_roll(fixture->log), ERROR_NONE);
        aborts_append(fixture->log, aborts / SEGMENTS);
    }
    assert_int_equal(fixture_sync(fixture->log), ERROR_NONE);
}

static uint64_t reads_so_far(const struct fixture *fixture)
{
    return simulated_storage_counters(fixture->disk).reads;
}

/* Returns the number of its reads. */
static uint64_t open_counted(struct fixture *fixture, bool clean, int64_t recovery_point)
{
    uint64_t reads = reads_so_far(fixture);
    fixture_open(fixture, clean, recovery_point);
    log_visible_advance(fixture->log, log_end_offset(fixture->log));
    return reads_so_far(fixture) - reads;
}

static uint64_t open_as(struct fixture *fixture, uint64_t era, int64_t start_offset)
{
    uint64_t reads = reads_so_far(fixture);
    struct log_open_options options = {.storage = fixture->storage,
                                       .executor = fixture->executor,
                                       .directory = FIXTURE_DIRECTORY,
                                       .config = fixture->config,
                                       .clean = true,
                                       .log_start_offset = start_offset,
                                       .era = era};
    assert_int_equal(log_open(&options, &fixture->log, NULL), ERROR_NONE);
    log_visible_advance(fixture->log, log_end_offset(fixture->log));
    return reads_so_far(fixture) - reads;
}

static uint64_t reopen(struct fixture *fixture)
{
    assert_int_equal(fixture_sync(fixture->log), ERROR_NONE);
    fixture_close(fixture, true);
    return open_counted(fixture, true, -1);
}

/* A sum of where each offset lies in the committed text. */
static uint32_t positions_sum(struct log *log)
{
    uint64_t start = log_view_start(log, LOG_VIEW_COMMITTED), position;
    uint32_t sum = 0;
    for (int64_t offset = log_start_offset(log); offset <= log_end_offset(log); offset++) {
        assert_int_equal(log_view_of_offset(log, LOG_VIEW_COMMITTED, offset, NULL, &position),
                         ERROR_NONE);
        sum += sum_term(offset, position - start, 0);
    }
    return sum;
}

/* ---- cost ---- */

struct costs {
    uint64_t clean_reads, killed_reads, truncation_bytes, roll_bytes, memory_bytes;
};

static uint64_t bytes_so_far(const struct fixture *fixture)
{
    struct simulated_counters counters = simulated_storage_counters(fixture->disk);
    return counters.bytes_read + counters.bytes_written;
}

static struct costs costs_of(int aborts)
{
    struct fixture fixture;
    struct costs costs = {0};
    history_make(&fixture, aborts);
    log_resume_want(fixture.log);
    assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
    int64_t end = log_end_offset(fixture.log), point = log_recovery_point(fixture.log);
    uint64_t size = log_view_end(fixture.log, LOG_VIEW_COMMITTED);
    log_discard(fixture.log);
    simulated_storage_kill(fixture.disk);
    costs.killed_reads = open_counted(&fixture, false, point);
    assert_int_equal(log_view_end(fixture.log, LOG_VIEW_COMMITTED), size);
    costs.clean_reads = reopen(&fixture);
    assert_int_equal(log_view_end(fixture.log, LOG_VIEW_COMMITTED), size);

    struct log *log = fixture.log;
    for (uint32_t i = 0; i < SEGMENTS; i++)
        costs.memory_bytes +=
            log->segments[i]->aborted.entries.bytes + log->committed.lists[i].gaps.bytes;
    costs.memory_bytes += log->committed.queue_capacity * sizeof *log->committed.queue;

    uint64_t bytes = bytes_so_far(&fixture);
    assert_int_equal(log_roll(log), ERROR_NONE);
    aborts_append(log, 2);
    costs.roll_bytes = bytes_so_far(&fixture) - bytes;
    bytes = bytes_so_far(&fixture);
    assert_int_equal(log_truncate(log, end + 5), ERROR_NONE);
    costs.truncation_bytes = bytes_so_far(&fixture) - bytes;
    fixture_done(&fixture);
    return costs;
}

TEST(cost_does_not_follow_their_number)
{
    struct costs few = costs_of(FEW), many = costs_of(MANY);
    assert_in_range(many.clean_reads, 0, few.clean_reads + 300); /* For the producers. */
    /* The gaps since the last flush of the indexes are searched for. */
    assert_in_range(many.killed_reads, 0, MANY / 4);
    assert_in_range(many.roll_bytes, 0, few.roll_bytes + 4096);
    assert_in_range(many.truncation_bytes, 0, few.truncation_bytes + (2 << 20));
    assert_in_range(many.memory_bytes, 0, 15 * MANY);
}

/* Earlier releases take a `.txnindex` of more than 64 MiB for damaged. */
TEST(a_segment_may_have_millions)
{
    enum { COUNT = (64 << 20) / TRANSACTION_ENTRY_BYTES + 1 };
    struct fixture fixture;
    struct transaction_index index = {0};
    struct transaction_flush flush;
    fixture_init(&fixture, 1);
    struct file_place place = {fixture.storage, FIXTURE_DIRECTORY, 0};
    assert_int_equal(storage_make_directory(place.storage, place.directory), ERROR_NONE);
    for (int64_t i = 0; i < COUNT; i++) {
        struct transaction_entry entry = {7, 2 * i, 2 * i + 1, 2 * i + 2};
        assert_int_equal(transaction_index_add(&index, &entry), ERROR_NONE);
    }
    uint32_t sum = index.sum;
    transaction_flush_begin(&index, &flush);
    assert_int_equal(transaction_flush_run(&flush, &place), ERROR_NONE);
    assert_int_equal(transaction_index_load(&index, &place), ERROR_NONE);
    assert_int_equal(index.count, COUNT);
    assert_int_equal(index.sum, sum);
    assert_int_equal(transaction_index_check(&index, &place), ERROR_NONE);
    assert_false(index.has_failed);
    transaction_index_done(&index);
    fixture_done(&fixture);
}

/* Also more than a search takes at once, and than one write of the file. */
TEST(a_read_gets_a_bounded_list)
{
    enum { LISTED_MAX = 1 << 16, COUNT = LISTED_MAX + 100 };
    struct fixture fixture;
    struct arena arena;
    fixture_init(&fixture, 1);
    fixture.config.index_interval_bytes = INT32_MAX;
    fixture_open(&fixture, false, -1);
    aborts_append(fixture.log, COUNT);
    /* A resume point copies the others. */
    assert_in_range(log_active(fixture.log)->aborted.file_count, COUNT - 5000, COUNT);
    uint64_t size = log_view_end(fixture.log, LOG_VIEW_COMMITTED);
    fixture_close(&fixture, true);
    assert_int_equal(storage_remove(fixture.storage, FIRST_FILE), ERROR_NONE);
    assert_true(open_counted(&fixture, true, -1) > COUNT);
    assert_int_equal(log_view_end(fixture.log, LOG_VIEW_COMMITTED), size);
    assert_true(reopen(&fixture) < COUNT / 4);
    assert_int_equal(log_view_end(fixture.log, LOG_VIEW_COMMITTED), size);

    arena_init(&arena, SIZE_MAX);
    for (int64_t offset = 0; offset < log_end_offset(fixture.log);) {
        struct log_slice slice;
        struct log_aborted *aborted;
        uint32_t count;
        assert_int_equal(
            log_read(fixture.log, offset, INT32_MAX, true, LOG_READ_STABLE, NULL, &slice),
            ERROR_NONE);
        assert_int_equal(
            log_aborted_between(fixture.log, offset, slice.end_offset, &arena, &aborted, &count),
            ERROR_NONE);
        assert_int_equal(count, offset == 0 ? LISTED_MAX : COUNT - LISTED_MAX);
        offset = slice.end_offset;
        log_slice_release(&slice);
    }
    arena_done(&arena);
    fixture_done(&fixture);
}

/* ---- damage ---- */

struct copy {
    uint8_t bytes[FILE_BYTES_MAX];
    uint64_t size;
};

static void copy_take(struct fixture *fixture, struct copy *ret_copy)
{
    const uint8_t *bytes = simulated_storage_contents(fixture->disk, FIRST_FILE, &ret_copy->size);
    assert_non_null(bytes);
    assert_in_range(ret_copy->size, 1, sizeof ret_copy->bytes);
    memcpy(ret_copy->bytes, bytes, ret_copy->size);
}

static void copy_put(struct fixture *fixture, const struct copy *copy, uint64_t size)
{
    assert_int_equal(storage_write_whole(fixture->storage, FIRST_FILE, copy->bytes, size),
                     ERROR_NONE);
}

/* The opening finds the same positions, and makes the same file. */
static void remade_check(struct fixture *fixture, const struct copy *sound, uint32_t sum)
{
    struct copy made;
    (void)open_counted(fixture, true, -1);
    assert_int_equal(positions_sum(fixture->log), sum);
    assert_int_equal(fixture->log->rebuilt_count, 0);
    copy_take(fixture, &made);
    assert_int_equal(made.size, sound->size);
    assert_memory_equal(made.bytes, sound->bytes, made.size);
    fixture_close(fixture, true);
}

TEST(a_damaged_file_is_made_anew)
{
    struct fixture fixture;
    struct copy sound;
    history_make(&fixture, 3 * SEGMENTS);
    uint32_t sum = positions_sum(fixture.log);
    fixture_close(&fixture, true);
    copy_take(&fixture, &sound);
    for (uint64_t at = 0; at < sound.size; at++) {
        simulated_storage_rot(fixture.disk, FIRST_FILE, at, at % 8);
        remade_check(&fixture, &sound, sum);
        copy_put(&fixture, &sound, at);
        remade_check(&fixture, &sound, sum);
    }
    assert_int_equal(storage_remove(fixture.storage, FIRST_FILE), ERROR_NONE);
    remade_check(&fixture, &sound, sum);
    for (unsigned operation = SIMULATED_OPEN; operation <= SIMULATED_WRITE; operation *= 2) {
        struct simulated_fault fault = {operation, ABORT_INDEX_SUFFIX, 0, ERROR_STORAGE, true};
        copy_put(&fixture, &sound, sound.size - 1);
        simulated_storage_fail(fixture.disk, &fault);
        (void)open_counted(&fixture, true, -1);
        assert_int_equal(positions_sum(fixture.log), sum);
        fixture_close(&fixture, true);
        simulated_storage_fail_end(fixture.disk);
        remade_check(&fixture, &sound, sum);
    }
    fixture_done(&fixture);
}

/* ---- files that another program has outdated ---- */

enum { KEPT = 30, LATER = 60 };

static void grows(struct log *log)
{
    aborts_append(log, 10);
}

static void is_cut(struct log *log)
{
    assert_int_equal(log_truncate(log, KEPT), ERROR_NONE);
}

static void loses_a_marker(struct log *log)
{
    assert_int_equal(log_truncate(log, log_end_offset(log) - 1), ERROR_NONE);
}

/* No size, offset or epoch changes. */
static void commits_instead(struct log *log)
{
    loses_a_marker(log);
    end_append(log, (LATER / 3 - 1) % PRODUCERS, true);
}

static void commits_in_the_next_segment(struct log *log)
{
    loses_a_marker(log);
    assert_int_equal(log_roll(log), ERROR_NONE);
    end_append(log, (LATER / 3 - 1) % PRODUCERS, true);
}

/* The last transaction gains the record behind its first. Only the leader epoch tells. */
static void has_other_batches(struct log *log)
{
    assert_int_equal(log_truncate(log, LATER - 2), ERROR_NONE);
    assert_int_equal(log_epoch_assign(log, log_epoch_latest(log) + 1, LATER - 2), ERROR_NONE);
    struct buffer *batches[2];
    struct batch_builder builder;
    struct batch_options options = batch_options_default();
    options.producer_id = (LATER / 3 - 1) % PRODUCERS;
    options.producer_epoch = 0;
    options.base_sequence = 0;
    options.is_transactional = true;
    batch_builder_init(&builder, &options);
    assert_int_equal(batch_builder_append_next(&builder, 1, slice_of("key-19"),
                                               slice_of("of the very same size")),
                     ERROR_NONE);
    assert_int_equal(batch_builder_finish(&builder, NULL, &batches[0]), ERROR_NONE);
    batch_builder_done(&builder);
    struct transaction_marker marker = {options.producer_id, 0, 1, false, 1};
    assert_int_equal(batch_build_marker(&marker, &batches[1]), ERROR_NONE);
    for (int i = 0; i < 2; i++) {
        struct batch_facts facts;
        int64_t offset;
        struct buffer *batch = batches[i];
        assert_int_equal(batch_validate_log(batch->data, batch->size, 1 << 20, NULL, &facts),
                         ERROR_NONE);
        assert_int_equal(
            log_append(log, batch->data, batch->size, &facts, log_epoch_latest(log), &offset),
            ERROR_NONE);
        buffer_unref(batch);
    }
}

static void is_compacted(struct log *log)
{
    int64_t cleaned = -1;
    assert_int_equal(keyed_settle(log), ERROR_NONE);
    assert_int_equal(keyed_clean(log, 1, KEYED_MAP_BYTES, &cleaned), ERROR_NONE);
}

static void begins_anew(struct log *log)
{
    assert_int_equal(log_reset(log, 0), ERROR_NONE);
    keyed_append_transactional(log, 9, 0, 1);
    aborts_append(log, 30);
    end_append(log, 9, true);
}

static void moves_its_start(struct log *log)
{
    assert_int_equal(log_start_advance(log, KEPT + 1), ERROR_NONE);
}

/* An earlier release changes the segment, and leaves the file as it was. */
TEST(an_outdated_file_is_not_believed)
{
    void (*const changes[])(struct log *) = {
        grows,        is_cut,      loses_a_marker,  commits_instead,  commits_in_the_next_segment,
        is_compacted, begins_anew, moves_its_start, has_other_batches};
    for (size_t i = 0; i < 2 * sizeof changes / sizeof changes[0]; i++) {
        struct fixture fixture;
        struct copy old;
        fixture_init(&fixture, 1);
        fixture.config = keyed_config();
        fixture.config.segment_bytes = 1 << 20;
        fixture_open(&fixture, false, -1);
        aborts_append(fixture.log, LATER / 3);
        (void)reopen(&fixture);
        copy_take(&fixture, &old);
        changes[i / 2](fixture.log);
        log_visible_advance(fixture.log, log_end_offset(fixture.log));
        uint32_t sum = positions_sum(fixture.log);
        (void)reopen(&fixture);
        assert_int_equal(positions_sum(fixture.log), sum);
        fixture_close(&fixture, true);
        copy_put(&fixture, &old, old.size);
        if (i % 2 == 1 && changes[i / 2] != moves_its_start) /* Apache Kafka keeps no seals. */
            assert_int_equal(storage_remove(fixture.storage, LIST_FILE), ERROR_NONE);
        (void)open_counted(&fixture, true, -1);
        assert_int_equal(log_view_start(fixture.log, LOG_VIEW_COMMITTED), 0);
        assert_int_equal(positions_sum(fixture.log), sum);
        assert_int_equal(fixture.log->rebuilt_count, 0);
        fixture_done(&fixture);
    }
}

/* Only the next segment changes: it loses the marker of a commit. */
TEST(a_file_does_not_hide_an_open_transaction)
{
    struct fixture fixture;
    struct copy old;
    fixture_init(&fixture, 1);
    fixture_open(&fixture, false, -1);
    keyed_append_transactional(fixture.log, 9, 0, 1);
    aborts_append(fixture.log, 3);
    assert_int_equal(log_roll(fixture.log), ERROR_NONE);
    end_append(fixture.log, 9, true);
    (void)reopen(&fixture);
    copy_take(&fixture, &old);
    loses_a_marker(fixture.log);
    copy_put(&fixture, &old, old.size);
    (void)reopen(&fixture);
    assert_int_equal(log_view_end(fixture.log, LOG_VIEW_COMMITTED), 0);
    fixture_done(&fixture);
}

TEST(a_file_counts_only_from_where_it_was_made)
{
    struct fixture fixture;
    history_make(&fixture, LATER);
    uint32_t sum = positions_sum(fixture.log);
    for (int64_t start = KEPT; start >= 0; start -= KEPT) {
        fixture_close(&fixture, true);
        assert_int_equal(storage_remove(fixture.storage, LIST_FILE), ERROR_NONE);
        (void)open_as(&fixture, 0, start);
    }
    assert_int_equal(positions_sum(fixture.log), sum);
    fixture_done(&fixture);
}

/* After another program has run, no sum of headers is known that could tell of a change. */
TEST(a_file_counts_only_in_its_era)
{
    struct fixture fixture;
    history_make(&fixture, FEW);
    for (uint64_t era = 1; era < 3; era++) {
        fixture_close(&fixture, true);
        assert_true(open_as(&fixture, era, 0) > FEW);
        fixture_close(&fixture, true);
        assert_true(open_as(&fixture, era, 0) < FEW / 4);
    }
    fixture_done(&fixture);
}

/* ---- with the segment ---- */

TEST(the_file_leaves_with_its_segment)
{
    struct fixture fixture;
    struct copy copy;
    uint32_t deleted;
    history_make(&fixture, 3 * SEGMENTS);
    copy_take(&fixture, &copy);
    assert_int_equal(log_start_advance(fixture.log, 10), ERROR_NONE);
    assert_int_equal(log_retention(fixture.log, SIMULATED_WALL_CLOCK_MS, &deleted), ERROR_NONE);
    fixture_remove_deleted(fixture.log, INT64_MAX);
    uint64_t size;
    assert_null(simulated_storage_contents(fixture.disk, FIRST_FILE, &size));
    assert_null(simulated_storage_contents(fixture.disk, FIRST_FILE DELETED_SUFFIX, &size));
    copy_put(&fixture, &copy, copy.size); /* As an earlier release leaves it. */
    (void)reopen(&fixture);
    assert_null(simulated_storage_contents(fixture.disk, FIRST_FILE, &size));
    fixture_done(&fixture);
}

/* The last batch of a producer stays without its records, and so does its abort. */
TEST(compaction_writes_files_of_its_own)
{
    struct fixture fixture;
    fixture_init(&fixture, 1);
    fixture.config = keyed_config();
    fixture.config.segment_bytes = 1 << 20;
    fixture_open(&fixture, false, -1);
    for (int i = 0; i < 300; i++) {
        keyed_append_transactional(fixture.log, i, 0, 1);
        end_append(fixture.log, i, false);
    }
    is_compacted(fixture.log);
    struct segment *segment = fixture.log->segments[0];
    assert_int_equal(segment->aborted.count, 300);
    assert_int_equal(transaction_index_check(&segment->aborted, &segment->place), ERROR_NONE);
    assert_false(segment->aborted.has_failed);
    assert_in_range(reopen(&fixture), 1, 100);
    assert_int_equal(log_view_end(fixture.log, LOG_VIEW_COMMITTED), 0);
    fixture_done(&fixture);
}

/* A stored gap may be ahead of the high watermark that the node has remembered. */
TEST(an_abort_counts_when_its_marker_is_visible)
{
    struct fixture fixture;
    history_make(&fixture, 3 * SEGMENTS);
    int64_t end = log_end_offset(fixture.log);
    fixture_close(&fixture, true);
    fixture_open(&fixture, true, -1);
    for (int64_t offset = 0; offset <= end; offset++) {
        uint64_t position;
        log_visible_advance(fixture.log, offset);
        assert_int_equal(
            log_view_of_offset(fixture.log, LOG_VIEW_COMMITTED, offset / 3 * 3, NULL, &position),
            ERROR_NONE);
        assert_int_equal(log_view_end(fixture.log, LOG_VIEW_COMMITTED), position);
        assert_int_equal(log_text_of_offset(fixture.log, offset / 3 * 3, NULL, &position), 0);
        assert_int_equal(committed_text_decided(&fixture.log->committed),
                         log_left_out_at(fixture.log, (int64_t)position));
    }
    fixture_done(&fixture);
}

/* The file has gaps below the log start, and a truncation takes their marker. */
TEST(positions_count_from_the_log_start)
{
    struct fixture fixture;
    fixture_init(&fixture, 1);
    fixture_open(&fixture, false, -1);
    keyed_append_transactional(fixture.log, 9, 0, 1);
    aborts_append(fixture.log, 1);
    for (int i = 0; i < 3; i++)
        keyed_append_transactional(fixture.log, 9, 0, 1);
    aborts_append(fixture.log, 300);
    end_append(fixture.log, 9, false);
    assert_int_equal(log_start_advance(fixture.log, 5), ERROR_NONE);
    uint32_t sum = positions_sum(fixture.log);
    for (int round = 0; round < 2; round++) {
        assert_in_range(reopen(&fixture), 1, 200);
        assert_int_equal(log_view_start(fixture.log, LOG_VIEW_COMMITTED), 0);
        assert_int_equal(positions_sum(fixture.log), sum);
        loses_a_marker(fixture.log);
        assert_int_equal(log_view_end(fixture.log, LOG_VIEW_COMMITTED), 0);
        end_append(fixture.log, 9, false);
        assert_int_equal(log_view_start(fixture.log, LOG_VIEW_COMMITTED), 0);
        assert_int_equal(positions_sum(fixture.log), sum);
    }
    fixture_done(&fixture);
}

/* It is listed with the short ones that end inside it, however far its marker is. */
TEST(a_long_abort_is_found_among_short_ones)
{
    struct fixture fixture;
    struct arena arena;
    fixture_init(&fixture, 1);
    fixture_open(&fixture, false, -1);
    keyed_append_transactional(fixture.log, 9, 0, 1);
    aborts_append(fixture.log, 300);
    end_append(fixture.log, 9, false);
    aborts_append(fixture.log, 100);
    arena_init(&arena, SIZE_MAX);
    for (int64_t offset = 1; offset < 900; offset += 3) {
        struct log_aborted *aborted;
        uint32_t count;
        assert_int_equal(
            log_aborted_between(fixture.log, offset, offset + 1, &arena, &aborted, &count), 0);
        assert_int_equal(count, 2);
        assert_int_equal(aborted[0].producer_id, 9);
        assert_int_equal(aborted[1].first_offset, offset);
    }
    arena_done(&arena);
    fixture_done(&fixture);
}
