/* SPDX-License-Identifier: Apache-2.0 */
/* A tiered log against a twin that keeps everything, and what it does when the bucket fails. */
#include "log/cleaning.h"
#include "log/tier_fixture.h"
#include "tests/test.h"

enum { STEPS = 60 };

#define NOW_MS SIMULATED_WALL_CLOCK_MS

/* What an open file goes by. */
struct positions {
    int64_t start_offset;
    uint64_t starts[2];
    uint64_t ends[2];
};

static struct positions positions_of(const struct log *log)
{
    return (struct positions){
        log_start_offset(log),
        {log_view_start(log, LOG_VIEW_ALL), log_view_start(log, LOG_VIEW_COMMITTED)},
        {log_view_end(log, LOG_VIEW_ALL), log_view_end(log, LOG_VIEW_COMMITTED)}};
}

static void positions_check(const struct log *log, struct positions expected)
{
    struct positions found = positions_of(log);
    assert_memory_equal(&found, &expected, sizeof found);
}

/* A log of about 15 pieces, of which only the active segment is left on the disk. */
static struct twins *tiered_new(uint64_t seed)
{
    struct twins *twins = twins_new(seed);
    twins_append(twins, 100);
    twins_settle(twins);
    while (twins_cut(twins, twins->plain.log, 1000))
        continue;
    assert_int_equal(twins_retain(twins, twins->tiered.log, NOW_MS), ERROR_NONE);
    assert_int_equal(log_segment_count(twins->tiered.log), 1);
    return twins;
}

/* ---- random steps ---- */

static void visible_step(struct twins *twins, int64_t offset)
{
    log_visible_advance(twins->plain.log, offset);
    log_visible_advance(twins->tiered.log, offset);
}

/* Readers must not notice that records move. */
static void offload_step(struct twins *twins)
{
    struct log *log = twins->tiered.log;
    struct log *cut_from = random_chance(&twins->random, 1, 2) ? log : twins->plain.log;
    for (int i = 0; i < 6; i++)
        (void)twins_cut(twins, cut_from, (size_t)random_between(&twins->random, 1, 2500));
    twins->tiered.config.local_retention_bytes = random_between(&twins->random, 0, 3) * 700;
    log_configure(log, &twins->tiered.config);
    assert_int_equal(fixture_sync(log), ERROR_NONE);
    struct positions before = positions_of(log);
    uint32_t generation = log_generation(log), downloads = twins->downloads;
    assert_int_equal(twins_retain(twins, log, NOW_MS), ERROR_NONE);
    positions_check(log, before);
    assert_int_equal(log_generation(log), generation);
    assert_int_equal(twins->downloads, downloads);
}

static void start_step(struct twins *twins, int64_t offset)
{
    assert_int_equal(log_start_advance(twins->plain.log, offset), ERROR_NONE);
    assert_int_equal(log_start_advance(twins->tiered.log, offset), ERROR_NONE);
    twins->start_checkpoint = offset;
}

static void retention_step(struct twins *twins)
{
    struct log *log = twins->tiered.log;
    struct log_config config = twins->tiered.config;
    twins_settle(twins); /* The twin follows by DeleteRecords, which keeps open transactions. */
    assert_int_equal(twins_retain(twins, log, NOW_MS), ERROR_NONE); /* Below the log start. */
    config.retention_bytes = log_size_bytes(log) * 4 / 5;
    log_configure(log, &config);
    assert_int_equal(twins_retain(twins, log, NOW_MS), ERROR_NONE);
    assert_true(log_size_bytes(log) >= config.retention_bytes);
    log_configure(log, &twins->tiered.config);
    start_step(twins, log_start_offset(log));
}

static void reopen_step(struct twins *twins)
{
    struct fixture *both[] = {&twins->plain, &twins->tiered};
    bool clean = random_chance(&twins->random, 1, 2);
    int64_t visible = log_visible_offset(twins->plain.log);
    for (int i = 0; i < 2; i++) {
        struct fixture *fixture = both[i];
        assert_int_equal(fixture_sync(fixture->log), ERROR_NONE);
        int64_t recovery_point = log_recovery_point(fixture->log);
        if (!clean)
            simulated_storage_power_off(fixture->disk);
        fixture_close(fixture, clean);
        if (!clean)
            simulated_storage_crash(fixture->disk, &twins->random);
        assert_int_equal(twins_open(twins, fixture->storage, &fixture->config, clean,
                                    recovery_point, &fixture->log),
                         ERROR_NONE);
    }
    visible_step(twins, visible);
    assert_int_equal(twins_retain(twins, twins->tiered.log, NOW_MS), ERROR_NONE);
    /* Until then the stable offset depends on where a log has its newest snapshot. */
    visible_step(twins, log_end_offset(twins->plain.log));
    assert_false(log_pieces_are_lost(twins->tiered.log));
    if (log_start_offset(twins->plain.log) == 0)
        assert_int_equal(log_text_end(twins->tiered.log), log_text_end(twins->plain.log));
}

static void truncation_step(struct twins *twins)
{
    struct log *log = twins->tiered.log;
    int64_t offset = random_between(&twins->random, log_visible_offset(log), log_end_offset(log));
    assert_int_equal(log_truncate(twins->plain.log, offset), ERROR_NONE);
    assert_int_equal(log_truncate(log, offset), ERROR_NONE);
}

static void step(struct twins *twins, bool deletes)
{
    struct log *log = twins->tiered.log;
    uint64_t choice = random_below(&twins->random, deletes ? 14 : 12);
    int64_t start = log_start_offset(log);
    if (choice < 4) {
        twins_append(twins, (int)random_between(&twins->random, 1, 25));
        int64_t end = log_end_offset(log);
        if (choice < 3)
            visible_step(twins, end);
    } else if (choice < 8) {
        offload_step(twins);
    } else if (choice < 10) {
        reopen_step(twins);
    } else if (choice == 10) {
        truncation_step(twins);
    } else if (choice == 11) {
        twins_settle(twins);
    } else if (choice == 12) {
        start_step(twins, random_between(&twins->random, start,
                                         start + (log_stable_offset(log) - start) / 2));
    } else {
        retention_step(twins);
    }
}

TEST(test_a_tiered_log_equals_its_twin)
{
    const char *text = getenv("TIER_SEEDS");
    uint64_t seeds = text != NULL ? strtoull(text, NULL, 10) : 24, tiered = 0;
    for (uint64_t seed = seeds; seed > 0; seed--) {
        struct twins *twins = twins_new(seed);
        if (text != NULL)
            print_message("seed %d\n", (int)seed);
        for (int i = 0; i < STEPS; i++) {
            step(twins, seed % 3 != 0);
            if (random_chance(&twins->random, 1, 3))
                twins_compare(twins, twins->tiered.log);
        }
        tiered += twins->downloads > 0;
        twins_free(twins);
    }
    assert_true(tiered > seeds * 3 / 4);
}

/* ---- without the bucket ---- */

static void reads_fail(struct twins *twins, struct log_lookup *lookup, enum error expected)
{
    struct log *log = twins->tiered.log;
    struct log_slice slice;
    struct log_text_location location;
    struct log_found found;
    struct log_last last;
    uint64_t position;
    assert_int_equal(log_read(log, 1, 100, true, LOG_READ_STABLE, lookup, &slice), expected);
    assert_int_equal(log_view_locate(log, LOG_VIEW_COMMITTED, 0, lookup, &location), expected);
    assert_int_equal(log_text_of_offset(log, 1, lookup, &position), expected);
    assert_int_equal(log_find_timestamp(log, 0, lookup, &found), expected);
    assert_int_equal(log_view_last(log, LOG_VIEW_ALL, 5, 2, lookup, &last), expected);
    assert_int_equal(log_damage(log).offset, -1);
    assert_int_equal(log_start_offset(log), 0);
}

TEST(test_the_local_part_needs_no_bucket)
{
    struct twins *twins = tiered_new(1);
    struct fixture *tiered = &twins->tiered;
    struct positions before = positions_of(tiered->log);
    int64_t size = log_size_bytes(tiered->log), end = log_end_offset(tiered->log);
    reads_fail(twins, NULL, ERROR_STORAGE);
    twins->bucket_error = ERROR_NETWORK;
    reads_fail(twins, &twins->lookup, ERROR_NETWORK);
    twins->bucket_error = ERROR_NOT_FOUND;
    reads_fail(twins, &twins->lookup, ERROR_STORAGE);

    fixture_close(tiered, true);
    fixture_open(tiered, true, end); /* Without a source. */
    log_visible_advance(tiered->log, end);
    positions_check(tiered->log, before);
    assert_int_equal(log_size_bytes(tiered->log), size);
    assert_true(log_local_bytes(tiered->log) < size / 2);
    assert_true(log_visible_bytes_after(tiered->log, 0, LOG_READ_VISIBLE, NULL) == size);
    assert_int_equal(log_largest_timestamp(tiered->log), log_largest_timestamp(twins->plain.log));
    reads_fail(twins, &twins->lookup, ERROR_STORAGE);
    fixture_append(tiered->log, 3, twins->epoch);
    assert_int_equal(fixture_verify(tiered->log, end), end + 3);
    struct log_damage damage;
    assert_int_equal(log_verify(tiered->log, 0, SIZE_MAX, &damage), ERROR_NONE);
    assert_int_equal(damage.offset, -1);
    assert_int_equal(twins->downloads, 0);
    twins_free(twins);
}

TEST(test_a_start_inside_a_piece_is_found_by_the_first_reader)
{
    struct twins *twins = tiered_new(2);
    struct log *log = twins->tiered.log;
    struct log_text_location location, expected;
    start_step(twins, twins->pieces[2].end_offset - 2);
    assert_int_equal(twins->downloads, 0);
    assert_true(log_text_start(log) < log_text_start(twins->plain.log));
    TWINS_MUST(twins, log_text_locate(log, 0, &twins->lookup, &location));
    assert_int_equal(log_text_locate(twins->plain.log, 0, NULL, &expected), ERROR_NONE);
    assert_int_equal(location.slice.base_offset, expected.slice.base_offset);
    positions_check(log, positions_of(twins->plain.log));
    log_slice_release(&location.slice);
    log_slice_release(&expected.slice);

    /* The next retention stores what was found. */
    assert_int_equal(twins_retain(twins, log, NOW_MS), ERROR_NONE);
    reopen_step(twins);
    assert_int_equal(log_text_start(twins->tiered.log), log_text_start(twins->plain.log));
    assert_int_equal(log_text_end(twins->tiered.log), log_text_end(twins->plain.log));
    twins_free(twins);
}

/* ---- retention ---- */

TEST(test_retention_by_time)
{
    struct twins *twins = twins_new(3);
    struct log *log = twins->tiered.log;
    struct log_config *config = &twins->tiered.config;
    twins_append(twins, 100);
    twins_settle(twins);
    int64_t end = log_end_offset(log), now_ms = log_largest_timestamp(log) + 1;
    config->local_retention_bytes = -1;
    config->local_retention_ms = 0;
    log_configure(log, config);
    assert_int_equal(twins_retain(twins, log, now_ms), ERROR_NONE);
    assert_int_equal(log_local_start(log), 0); /* No piece covers anything. */
    while (twins_cut(twins, log, 1000))
        continue;
    assert_int_equal(twins_retain(twins, log, fixture_timestamp(0)), ERROR_NONE);
    assert_int_equal(log_local_start(log), 0);
    assert_int_equal(twins_retain(twins, log, now_ms), ERROR_NONE);
    assert_int_equal(log_local_start(log), end);
    assert_int_equal(log_local_bytes(log), 0);
    assert_int_equal(log_newest_timestamp(log),
                     twins->pieces[twins->piece_count - 1].largest_timestamp);
    twins_compare(twins, log);

    config->retention_ms = now_ms - twins->pieces[0].largest_timestamp - 1;
    log_configure(log, config);
    assert_int_equal(twins_retain(twins, log, now_ms), ERROR_NONE);
    uint32_t count;
    const struct log_piece *pieces = log_pieces(log, &count);
    assert_in_range(count, 1, twins->piece_count - 1);
    assert_true(pieces->largest_timestamp > twins->pieces[0].largest_timestamp);
    assert_int_equal(log_start_offset(log), pieces->base_offset);
    assert_int_equal(twins_retain(twins, log, 2 * now_ms), ERROR_NONE);
    assert_int_equal(log_start_offset(log), end);
    assert_int_equal(log_size_bytes(log), 0);
    uint64_t size;
    assert_null(
        simulated_storage_contents(twins->tiered.disk, FIXTURE_DIRECTORY "/topicfs.pieces", &size));
    twins_free(twins);
}

TEST(test_pieces_of_another_history_replace_nothing)
{
    struct twins *twins = twins_new(4), *other = tiered_new(5);
    twins_append(twins, 200);
    twins_settle(twins);
    assert_int_equal(twins_retain(other, twins->tiered.log, NOW_MS), ERROR_CORRUPT_MESSAGE);
    assert_int_equal(log_local_start(twins->tiered.log), 0);
    twins_compare(twins, twins->tiered.log);
    twins_free(other);
    twins_free(twins);
}

/* A tombstone that went would bring back the value in a piece. */
TEST(test_a_log_with_pieces_is_not_compacted)
{
    struct twins *twins = tiered_new(6);
    struct log_cleanable cleanable;
    twins_append(twins, 100);
    twins_settle(twins);
    twins->tiered.config.compact_enabled = true;
    log_configure(twins->tiered.log, &twins->tiered.config);
    assert_int_equal(log_cleanable(twins->tiered.log, INT64_MAX, -1, NOW_MS, NULL, &cleanable),
                     ERROR_NONE);
    assert_int_equal(cleanable.dirty_bytes, 0);
    twins_free(twins);
}

/* ---- beginning anew ---- */

static void producers_compare(const struct log *log, const struct log *plain)
{
    for (int id = 0; id < TWINS_PRODUCERS; id++) {
        struct log_producer producer, expected;
        assert_true(log_producer_find(log, id, &producer));
        assert_true(log_producer_find(plain, id, &expected));
        assert_int_equal(producer.last_sequence, expected.last_sequence);
        assert_int_equal(producer.current_transaction_start_offset, -1);
    }
}

TEST(test_a_new_replica_begins_behind_any_piece)
{
    struct twins *twins = tiered_new(7);
    for (uint32_t count = 1; count <= twins->piece_count; count++) {
        struct log *log = twins->tiered.log;
        if (count == 8)
            start_step(twins, twins->pieces[1].base_offset + 2);
        assert_int_equal(log_pieces_adopt(log, twins->pieces, count, twins->start_checkpoint,
                                          twins_payload(twins, count - 1)),
                         ERROR_NONE);
        assert_int_equal(log_local_start(log), twins->pieces[count - 1].end_offset);
        assert_int_equal(log_epoch_latest(log), twins->pieces[count - 1].last_epoch);
        twins_copy(twins->plain.log, log);
        twins_compare(twins, log);
        reopen_step(twins);
        twins_compare(twins, twins->tiered.log);
        producers_compare(twins->tiered.log, twins->plain.log);
    }
    assert_int_equal(
        log_pieces_adopt(twins->tiered.log, twins->pieces, 2, 0, twins_payload(twins, 0)),
        ERROR_CORRUPT_MESSAGE);
    twins_compare(twins, twins->tiered.log);
    twins_free(twins);
}

TEST(test_a_full_disk_only_delays_the_beginning_behind_pieces)
{
    struct twins *twins = tiered_new(7);
    struct log *log = twins->tiered.log;
    struct slice payload = twins_payload(twins, 1);
    assert_int_equal(log_pieces_adopt(log, twins->pieces, 2, 0, payload), ERROR_NONE);
    simulated_storage_limit(twins->tiered.disk, 0);
    assert_int_equal(log_pieces_adopt(log, twins->pieces, 2, 0, payload), ERROR_DISK_FULL);
    assert_false(log_has_failed(log));
    simulated_storage_limit(twins->tiered.disk, UINT64_MAX);
    assert_int_equal(log_pieces_adopt(log, twins->pieces, 2, 0, payload), ERROR_NONE);
    twins_free(twins);
}

TEST(test_a_truncation_into_the_pieces_keeps_the_whole_ones)
{
    struct twins *twins = tiered_new(8);
    struct log *log = twins->tiered.log;
    int64_t end = twins->pieces[4].end_offset;
    assert_int_equal(log_truncates_to(log, end + 1, NULL), end);
    assert_int_equal(log_truncate(log, end + 1), ERROR_NONE);
    assert_int_equal(log_end_offset(log), end);
    assert_int_equal(log_epoch_latest(log), twins->pieces[4].last_epoch);
    twins_copy(twins->plain.log, log);
    twins_compare(twins, log);
    reopen_step(twins);
    log = twins->tiered.log;
    twins_compare(twins, log);

    assert_int_equal(log_truncate(log, 1), ERROR_NONE);
    assert_int_equal(log_end_offset(log), 0);
    assert_int_equal(log_size_bytes(log), 0);
    twins_copy(twins->plain.log, log);
    reopen_step(twins);
    twins_compare(twins, twins->tiered.log);
    twins_free(twins);
}
