/* SPDX-License-Identifier: Apache-2.0 */
/* Work does not follow the number of a log's segments, and the shortcuts give what a walk over all
 * of them would. The old segments lie in protected pages, so each one that is looked at counts. */
#include "log/backlog.h"
#include "log/check/segment_check.h"
#include "log/cleaning_fixture.h"
#include "log/layout.h"
#include "log/lookup.h"
#include "log/misdated.h"
#include "log/tier_state.h"

#include "sim/random.h"
#include "tests/test.h"

#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

/* A list of SHORT seals is just too long to be written whole. */
enum { SHORT = 1000, LONG = 2000, RECENT = 4, SEARCH_STEP_MAX = 12 };

/* ---- counting the pages that are touched ---- */

static struct {
    uint8_t *start;
    size_t size, page;
    volatile sig_atomic_t count;
    struct sigaction before;
} watch;

static void touched(int number, siginfo_t *info, void *context)
{
    (void)context;
    size_t at = (uintptr_t)info->si_addr - (uintptr_t)watch.start;
    if (at >= watch.size ||
        mprotect(watch.start + at - at % watch.page, watch.page, PROT_READ | PROT_WRITE) != 0)
        (void)sigaction(number, &watch.before, NULL);
    watch.count++;
}

/* Of the whole pages in that range. */
static void watch_begin(void *start, size_t size)
{
    watch.page = (size_t)sysconf(_SC_PAGESIZE);
    size_t skipped = -(uintptr_t)start % watch.page;
    watch.start = (uint8_t *)start + skipped;
    watch.size = (size - skipped) / watch.page * watch.page;
    watch.count = 0;
    struct sigaction action = {.sa_sigaction = touched, .sa_flags = SA_SIGINFO};
    assert_int_equal(sigaction(SIGSEGV, &action, &watch.before), 0);
    assert_int_equal(mprotect(watch.start, watch.size, PROT_NONE), 0);
}

static int watch_end(void)
{
    assert_int_equal(mprotect(watch.start, watch.size, PROT_READ | PROT_WRITE), 0);
    assert_int_equal(sigaction(SIGSEGV, &watch.before, NULL), 0);
    return watch.count;
}

static int segments_touched(struct log *log, void (*work)(struct log *log))
{
    static struct segment *homes[2 * LONG];
    size_t page = (size_t)sysconf(_SC_PAGESIZE), count = log->segment_count - RECENT;
    uint8_t *pages =
        mmap(NULL, count * page, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    assert_true(pages != MAP_FAILED);
    for (size_t i = 0; i < count; i++) {
        homes[i] = log->segments[i];
        log->segments[i] = memcpy(pages + i * page, homes[i], sizeof *homes[i]);
    }
    watch_begin(pages, count * page);
    work(log);
    int touched_count = watch_end();
    for (size_t i = 0; i < count; i++)
        log->segments[i] = memcpy(homes[i], pages + i * page, sizeof *homes[i]);
    assert_int_equal(munmap(pages, count * page), 0);
    return touched_count;
}

/* ---- the works ---- */

static void segment_append(struct log *log)
{
    assert_int_equal(log_roll(log), ERROR_NONE);
    fixture_append(log, 2, 0);
    assert_int_equal(fixture_sync(log), ERROR_NONE);
    fixture_append(log, 1, 0);
    log_visible_advance(log, log_end_offset(log));
}

static void fill(struct fixture *fixture, uint32_t count)
{
    while (fixture->log->segment_count < count)
        segment_append(fixture->log);
}

static void figures_ask(struct log *log)
{
    assert_true(log_size_bytes(log) > 0);
    assert_true(log_largest_timestamp(log) > 0);
    assert_true(log_recovery_point(log) > 0);
    (void)log_layout_checksum(log);
}

static void start_fetch(struct log *log)
{
    struct log_slice slice;
    struct log_aborted *aborted;
    struct log_anchor anchor = {0};
    uint32_t count;
    int64_t bytes;
    assert_int_equal(log_read(log, 0, 1000, true, LOG_READ_STABLE, NULL, &slice), ERROR_NONE);
    assert_int_equal(log_aborted_between(log, 0, slice.end_offset, NULL, &aborted, &count), 0);
    log_slice_release(&slice);
    assert_int_equal(log_backlog_bytes(log, &anchor, NULL, &bytes), ERROR_NONE);
    assert_int_equal(bytes, log_size_bytes(log));
    assert_int_equal(log_visible_bytes_after(log, 0, LOG_READ_VISIBLE, NULL), bytes);
}

static void time_search(struct log *log)
{
    struct log_found found;
    int64_t offset = log_end_offset(log) / 7 * 7 - 21;
    assert_int_equal(log_find_timestamp(log, fixture_timestamp(offset), NULL, &found), ERROR_NONE);
    assert_int_equal(found.offset, offset);
    assert_int_equal(log_find_max_timestamp(log, NULL, &found), ERROR_NONE);
    assert_int_equal(found.timestamp, log_largest_timestamp(log));
}

static void upkeep(struct log *log)
{
    uint32_t count;
    struct log_cleanable cleanable;
    log_misdated_find(log, INT64_MAX);
    assert_int_equal(log_retention(log, 0, &count), ERROR_NONE);
    log->config.compact_enabled = true;
    assert_int_equal(log_cleanable(log, INT64_MAX, log_end_offset(log), 0, NULL, &cleanable),
                     ERROR_NONE);
    assert_true(cleanable.clean_bytes > 0);
    log->config.compact_enabled = false;
}

TEST(no_work_walks_all_segments)
{
    void (*const works[])(struct log *) = {segment_append, figures_ask, start_fetch, time_search,
                                           upkeep};
    enum { WORKS = sizeof works / sizeof *works };
    int counts[2][WORKS];
    struct fixture fixture;
    fixture_init(&fixture, 1);
    fixture.config.retention_bytes = INT64_MAX / 2;
    fixture_open(&fixture, false, -1);
    for (int size = 0; size < 2; size++) {
        fill(&fixture, size == 0 ? SHORT : LONG);
        for (int i = 0; i < WORKS; i++) {
            works[i](fixture.log);
            counts[size][i] = segments_touched(fixture.log, works[i]);
        }
    }
    for (int i = 0; i < WORKS; i++) {
        assert_in_range(counts[0][i], 0, SHORT / 10);
        assert_in_range(counts[1][i], 0, counts[0][i] + SEARCH_STEP_MAX);
    }
    fixture_done(&fixture);
}

/* ---- the shortcuts ---- */

static void list_expect_current(struct fixture *fixture)
{
    struct segment_list list;
    struct segment_list_file file;
    const struct log *log = fixture->log;
    assert_int_equal(segment_list_read(fixture->storage, FIXTURE_DIRECTORY, &list, &file), 0);
    assert_true(list.has_purges);
    assert_int_equal(list.start_offset, log_start_offset(log));
    assert_int_equal(list.count, log->segment_count);
    for (uint32_t i = 0; i + 1 < list.count; i++) {
        uint8_t stored[SEAL_BYTES], due[SEAL_BYTES];
        struct seal seal = segment_seal_of(log->segments[i]);
        seal_encode(&list.seals[i], stored);
        seal_encode(&seal, due);
        assert_memory_equal(stored, due, SEAL_BYTES);
    }
    segment_list_done(&list);
    assert_true(log_totals_hold(log));
    assert_int_equal(log->snapshot_count,
                     log->segment_count -
                         (log->snapshots[0] > log->segments[0]->place.base_offset));
}

static void sums_learn(struct log *log, int64_t offset)
{
    struct log_lookup lookup = {0};
    int64_t next;
    while (log_segment_check(log, offset, LOG_CHECK_SUMS, &lookup, &next) == ERROR_PENDING)
        log_lookup_answer(&lookup);
    log_lookup_end(&lookup);
}

static void event_draw(struct fixture *fixture, struct random *random)
{
    struct log *log = fixture->log;
    uint32_t count;
    switch (random_below(random, 6)) {
    case 0:
        assert_int_equal(log_start_advance(log, log_start_offset(log) + 4), ERROR_NONE);
        assert_int_equal(log_retention(log, 0, &count), ERROR_NONE);
        break;
    case 1:
        assert_int_equal(
            log_truncate(log, log->segments[log->segment_count - 3]->place.base_offset), 0);
        break;
    case 2:
        sums_learn(log, log->segments[random_below(random, SHORT)]->place.base_offset);
        break;
    case 3: /* The roll is stored with the batch, which the disk refuses. */
        assert_int_equal(log_roll(log), ERROR_NONE);
        simulated_storage_fail(
            fixture->disk,
            &(struct simulated_fault){.operations = SIMULATED_WRITE, .error = ERROR_DISK_FULL});
        assert_int_equal(fixture_try_append(log, 1, 0), ERROR_DISK_FULL);
        break;
    default:
        break;
    }
}

TEST(a_long_list_follows_each_change)
{
    struct fixture fixture;
    struct random random;
    random_seed(&random, 1);
    fixture_init(&fixture, 1);
    fixture_open(&fixture, false, -1);
    fill(&fixture, SHORT + 50);
    /* Without their list the segments lack their sums, and a check changes their seals. */
    int64_t end = log_end_offset(fixture.log);
    fixture_close(&fixture, true);
    assert_int_equal(segment_list_remove(fixture.storage, FIXTURE_DIRECTORY), ERROR_NONE);
    fixture_open(&fixture, true, end);
    for (int i = 0; i < 100; i++) {
        segment_append(fixture.log);
        list_expect_current(&fixture);
        event_draw(&fixture, &random);
    }
    segment_append(fixture.log);
    assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
    int64_t lost = fixture.log->segments[SHORT]->place.base_offset,
            point = log_recovery_point(fixture.log);
    assert_int_equal(segment_remove_files(&fixture.log->segments[SHORT]->place, ""), ERROR_NONE);
    fixture_close(&fixture, false);
    fixture_open(&fixture, false, point);
    assert_int_equal(log_damage(fixture.log).offset, lost);
    fixture_done(&fixture);
}

static void searches_expect(struct log *log, const int64_t *times)
{
    int64_t start = log_start_offset(log), end = log_visible_offset(log), newest = start;
    struct log_found found;
    for (int64_t i = start; i < end; i++) {
        int64_t first = start;
        while (times[first] < times[i])
            first++;
        assert_int_equal(log_find_timestamp(log, times[i], NULL, &found), ERROR_NONE);
        assert_int_equal(found.offset, first);
        newest = times[i] > times[newest] ? i : newest;
    }
    assert_int_equal(log_find_max_timestamp(log, NULL, &found), ERROR_NONE);
    assert_int_equal(found.offset, newest);
    for (int64_t i = end; i < log_end_offset(log); i++)
        newest = times[i] > times[newest] ? i : newest;
    assert_int_equal(log_largest_timestamp(log), times[newest]);
}

static void record_append(struct log *log, int64_t timestamp)
{
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct batch_facts facts = {.text_bytes = 2};
    struct buffer *batch;
    batch_builder_init(&builder, &options);
    assert_int_equal(batch_builder_append_next(&builder, timestamp, SLICE_NULL, slice_of("x")), 0);
    assert_int_equal(batch_builder_finish(&builder, NULL, &batch), ERROR_NONE);
    batch_builder_done(&builder);
    assert_int_equal(log_batch_number(batch->data, batch->size, log_end_offset(log), 0, &facts), 0);
    assert_int_equal(log_append_replica(log, &facts, 1), ERROR_NONE);
    buffer_unref(batch);
}

TEST(times_in_any_order_are_found)
{
    enum { RECORDS = 40 };
    for (uint64_t seed = 0; seed < 8; seed++) {
        struct fixture fixture;
        struct random random;
        int64_t times[RECORDS];
        uint32_t count;
        random_seed(&random, seed);
        fixture_init(&fixture, seed);
        fixture.config.segment_bytes = 14;
        fixture_open(&fixture, false, -1);
        for (int i = 0; i < RECORDS; i++)
            record_append(fixture.log, times[i] = 1000 + i * ((int64_t)seed % 3 - 1) +
                                                  (int64_t)random_below(&random, 20));
        log_visible_advance(fixture.log, RECORDS - 3);
        for (int64_t start = 0; start < RECORDS - 3; start += 3) {
            assert_int_equal(log_start_advance(fixture.log, start), ERROR_NONE);
            searches_expect(fixture.log, times);
            assert_int_equal(log_retention(fixture.log, 0, &count), ERROR_NONE);
            searches_expect(fixture.log, times);
        }
        fixture_done(&fixture);
    }
}

/* ---- the last records ---- */

static uint32_t last_attempts(struct log *log, enum log_view view, int64_t count,
                              struct log_last *ret_last)
{
    struct log_lookup lookup = {0};
    uint32_t attempts = 1;
    enum error error;
    for (; (error = log_view_last(log, view, log_end_offset(log), count, &lookup, ret_last)) ==
           ERROR_PENDING;
         attempts++)
        log_lookup_answer(&lookup);
    assert_int_equal(error, ERROR_NONE);
    log_lookup_end(&lookup);
    return attempts;
}

/* Each segment has one transaction of one record, and only each hundredth is committed. */
TEST(a_long_way_back_takes_few_attempts)
{
    enum { SEGMENTS = 500 };
    struct fixture fixture;
    struct log_last last;
    fixture_init(&fixture, 1);
    fixture_open(&fixture, false, -1);
    for (int i = 0; i < SEGMENTS; i++) {
        assert_int_equal(log_roll(fixture.log), ERROR_NONE);
        keyed_append_transactional(fixture.log, 7, i, 0);
        keyed_append_marker(fixture.log, &(struct transaction_marker){7, 0, 1, i % 100 == 0, 1001});
    }
    log_visible_advance(fixture.log, log_end_offset(fixture.log));
    for (int64_t count = 1; count <= SEGMENTS; count += 1 + count / 2) {
        assert_in_range(last_attempts(fixture.log, LOG_VIEW_ALL, count, &last), 2, 8);
        assert_int_equal(last.offset, 2 * (SEGMENTS - count));
        assert_int_equal(last.count, count);
    }
    for (int64_t count = 1; count <= 6; count++) {
        assert_in_range(last_attempts(fixture.log, LOG_VIEW_COMMITTED, count, &last), 2, 16);
        assert_int_equal(last.offset, count > 5 ? 0 : 2 * (SEGMENTS - 100 * count));
        assert_int_equal(last.count, count > 5 ? 5 : count);
    }
    fixture_done(&fixture);
}

TEST(the_way_back_ends_at_its_record)
{
    struct fixture fixture;
    struct log_last last;
    uint64_t reads[2];
    fixture_init(&fixture, 1);
    fixture_open(&fixture, false, -1);
    for (uint32_t i = 0; i < 2; i++) {
        fill(&fixture, 52 * (i + 1));
        reads[i] = simulated_storage_counters(fixture.disk).reads;
        assert_int_equal(last_attempts(fixture.log, LOG_VIEW_ALL, 149, &last), 3);
        reads[i] = simulated_storage_counters(fixture.disk).reads - reads[i];
    }
    assert_in_range(reads[1], 1, reads[0]);
    fixture_done(&fixture);
}

/* ---- pieces ---- */

static void offer(struct log *log, struct piece_array *array, uint32_t first, uint32_t end)
{
    assert_int_equal(log_pieces_offer(log, array, array->pieces + first, end - first), ERROR_NONE);
}

static struct piece_array *pieces_make(uint32_t count)
{
    struct piece_array *array = piece_array_new(count, count);
    for (uint32_t i = 0; i < count; i++) {
        array->pieces[i] = (struct log_piece){
            .batch_bytes = 100, .base_offset = i, .end_offset = i + 1, .largest_timestamp = i};
        store_be32(array->pieces[i].id.bytes, i + 1);
    }
    return array;
}

TEST(no_work_walks_all_pieces)
{
    enum { PIECES = 100000, PAGES_MAX = 40 };
    struct fixture fixture;
    fixture_init(&fixture, 1);
    fixture_open(&fixture, false, -1);
    struct log *log = fixture.log;
    struct piece_array *array = pieces_make(PIECES + 1), *mended = pieces_make(PIECES + 1);
    assert_int_equal(log_reset(log, PIECES), ERROR_NONE);
    assert_int_equal(log_tier_reserve(log, PIECES), ERROR_NONE);
    memcpy(log->tier->pieces, array->pieces, PIECES * sizeof *array->pieces);
    tier_extend(log->tier, PIECES);
    log->tier->range.local_start = PIECES;
    offer(log, array, 0, PIECES);

    watch_begin(log->tier->pieces, PIECES * sizeof *array->pieces);
    log_tier_start_move(log, 1);
    assert_int_equal(log_pieces_offer(log, NULL, NULL, 0), ERROR_NONE);
    offer(log, array, 1, PIECES + 1);
    log_misdated_find(log, 0);
    assert_int_equal(tier_piece_of_time(log->tier, PIECES - 9), PIECES - 10);
    assert_in_range(watch_end(), 1, PAGES_MAX);
    assert_int_equal(log->tier->offered_count, 1);
    assert_false(log->tier->is_stale);

    mended->pieces[PIECES / 2].id.bytes[UUID_BYTES - 1] = 1;
    offer(log, mended, 1, PIECES + 1);
    assert_true(log->tier->is_stale);
    piece_array_unref(array);
    piece_array_unref(mended);
    fixture_done(&fixture);
}
