/* SPDX-License-Identifier: Apache-2.0 */
/* The list of pieces on disk: power cuts, failing calls and damage never raise the log start. */
#include "log/tier_fixture.h"

#include "sim/sweep.h"
#include "tests/test.h"

#define LIST_PATH FIXTURE_DIRECTORY "/topicfs.pieces"
#define METADATA_PATH FIXTURE_DIRECTORY "/partition.metadata"

enum change { OFFLOAD, ADOPT, TRUNCATE, REPLACE, EXPIRE };

struct scene {
    struct twins *twins;
    enum change change;
};

static struct twins *cut_new(uint64_t seed, int batches, size_t piece_bytes)
{
    struct twins *twins = twins_new(seed);
    twins_append(twins, batches);
    twins_settle(twins);
    while (twins_cut(twins, twins->plain.log, piece_bytes))
        continue;
    twins->tiered.config.segment_bytes = 1000;
    return twins;
}

static enum error scene_open(struct twins *twins, struct storage *storage, struct log **ret_log)
{
    enum error error = twins_open(twins, storage, &twins->tiered.config, false, -1, ret_log);
    if (error == ERROR_NONE)
        log_visible_advance(*ret_log, log_end_offset(*ret_log));
    return error;
}

/* With the first `count` pieces. */
static enum error offload(struct twins *twins, struct log *log, uint32_t count)
{
    uint32_t all = twins->piece_count;
    twins->piece_count = count;
    enum error error = fixture_sync(log);
    if (error == ERROR_NONE)
        error = twins_retain(twins, log, SIMULATED_WALL_CLOCK_MS);
    twins->piece_count = all;
    return error;
}

static void prepare(struct storage *storage, void *context)
{
    struct scene *scene = context;
    struct twins *twins = scene->twins;
    struct log *log;
    assert_int_equal(scene_open(twins, storage, &log), ERROR_NONE);
    twins_copy(twins->plain.log, log);
    assert_int_equal(offload(twins, log, scene->change == OFFLOAD ? 0 : 3), ERROR_NONE);
    log_close(log, true);
}

/* As after a lost manifest: the pieces from `first` on are other objects. A second call undoes it.
 */
static void ids_change(struct twins *twins, uint32_t first)
{
    for (uint32_t i = first; i < twins->piece_count; i++)
        twins->pieces[i].id.bytes[15] ^= 1;
}

static enum error change_run(struct scene *scene, struct log *log)
{
    struct twins *twins = scene->twins;
    struct log_config config = twins->tiered.config;
    enum error error;
    switch (scene->change) {
    case OFFLOAD:
        error = offload(twins, log, 3);
        return error == ERROR_NONE ? offload(twins, log, twins->piece_count) : error;
    case ADOPT:
        return log_pieces_adopt(log, twins->pieces, 4, 0, twins_payload(twins, 3));
    case TRUNCATE:
        return log_truncate(log, twins->pieces[0].end_offset + 1);
    case REPLACE:
        ids_change(twins, 1);
        error = offload(twins, log, twins->piece_count);
        ids_change(twins, 1);
        return error;
    case EXPIRE:
        config.retention_bytes = 1;
        log_configure(log, &config);
        return offload(twins, log, 0);
    }
    return ERROR_NONE;
}

static enum error scenario(struct storage *storage, void *context)
{
    struct scene *scene = context;
    struct log *log;
    enum error error = scene_open(scene->twins, storage, &log);
    if (error != ERROR_NONE)
        return error;
    error = change_run(scene, log);
    assert_true(scene->change == EXPIRE || log_start_offset(log) == 0);
    log_close(log, false);
    return error;
}

static void check(struct storage *storage, void *context, enum error got)
{
    struct scene *scene = context;
    struct twins *twins = scene->twins;
    struct log *log;
    assert_int_equal(scene_open(twins, storage, &log), ERROR_NONE);
    assert_int_equal(log_damage(log).offset, -1);
    assert_false(log_pieces_are_lost(log));
    if (scene->change == OFFLOAD || scene->change >= REPLACE)
        assert_int_equal(log_end_offset(log), log_end_offset(twins->plain.log));
    if (got == ERROR_NONE && scene->change == ADOPT)
        assert_int_equal(log_local_start(log), twins->pieces[3].end_offset);
    if (scene->change != EXPIRE) {
        twins_copy(twins->plain.log, log);
        twins_compare(twins, log);
    }
    log_close(log, false);
}

TEST(test_sweeps)
{
    struct twins *twins = cut_new(1, 30, 800);
    for (enum change change = OFFLOAD; change <= EXPIRE; change++) {
        struct scene scene = {twins, change};
        /* Files that are in nobody's way may stay, and a snapshot may be left out. */
        struct sweep sweep = {
            prepare, scenario, check, &scene, .seed = change, .may_succeed = true, .is_long = true};
        assert_true(sweep_crashes(&sweep, 2) > 20);
        assert_true(sweep_memory(&sweep) > 20);
        sweep.operations = SIMULATED_CHANGE;
        assert_true(sweep_faults(&sweep) > 20);
    }
    twins_free(twins);
}

/* ---- damage ---- */

static void lost_check(struct twins *twins, struct log *log)
{
    struct log_slice slice;
    struct log_text_location location;
    struct log_found found;
    assert_int_equal(log_read(log, 0, 100, true, LOG_READ_VISIBLE, &twins->lookup, &slice),
                     ERROR_CORRUPT_MESSAGE);
    assert_int_equal(log_view_locate(log, LOG_VIEW_COMMITTED, 0, &twins->lookup, &location),
                     ERROR_CORRUPT_MESSAGE);
    assert_int_equal(log_find_timestamp(log, 0, &twins->lookup, &found), ERROR_CORRUPT_MESSAGE);
}

TEST(test_a_damaged_list_is_mended_from_the_manifest)
{
    /* Each header, both, a record, and the whole file. */
    const int rotten[][2] = {{20, 0}, {4096 + 20, 0}, {20, 4096 + 20}, {8192 + 130, 0}, {0, 0}};
    int lost = 0;
    for (size_t i = 0; i < sizeof rotten / sizeof rotten[0]; i++) {
        struct twins *twins = cut_new(2, 100, 800);
        struct fixture *tiered = &twins->tiered;
        assert_int_equal(offload(twins, tiered->log, 5), ERROR_NONE);
        assert_int_equal(offload(twins, tiered->log, twins->piece_count), ERROR_NONE);
        fixture_close(tiered, true);
        for (int k = 0; k < 2 && rotten[i][k] > 0; k++)
            simulated_storage_rot(tiered->disk, LIST_PATH, (uint64_t)rotten[i][k], 1);
        if (rotten[i][0] == 0)
            assert_int_equal(storage_remove(tiered->storage, LIST_PATH), ERROR_NONE);
        for (int turn = 0; turn < 3; turn++) {
            assert_int_equal(scene_open(twins, tiered->storage, &tiered->log), ERROR_NONE);
            assert_int_equal(log_start_offset(tiered->log), 0);
            if (log_pieces_are_lost(tiered->log)) {
                assert_true(turn < 2);
                lost_check(twins, tiered->log);
                lost += turn;
            }
            if (turn == 1)
                assert_int_equal(offload(twins, tiered->log, twins->piece_count), ERROR_NONE);
            if (turn > 0)
                twins_compare(twins, tiered->log);
            fixture_close(tiered, true);
        }
        twins_free(twins);
    }
    assert_int_equal(lost, 4); /* The older header is not needed. */
}

TEST(test_a_replica_takes_the_pieces_that_replace_its_own)
{
    for (uint32_t turn = 0; turn < 8; turn++) {
        struct twins *twins = cut_new(4 + turn, 100, 800);
        struct fixture *tiered = &twins->tiered;
        uint32_t kept = turn % 2 * 3, count;
        assert_int_equal(offload(twins, tiered->log, twins->piece_count), ERROR_NONE);
        if (turn >= 4) {
            twins->start_checkpoint = twins->pieces[1].end_offset - 1;
            assert_int_equal(log_start_advance(twins->plain.log, twins->start_checkpoint),
                             ERROR_NONE);
            assert_int_equal(log_start_advance(tiered->log, twins->start_checkpoint), ERROR_NONE);
        }
        twins_compare(twins, tiered->log);
        twins_pieces_drop(twins, kept);
        while (twins_cut(twins, twins->plain.log, turn % 4 < 2 ? 500 : 2000))
            continue;
        ids_change(twins, kept);
        /* The leader has not uploaded everything again yet. */
        assert_int_equal(offload(twins, tiered->log, kept + 1), ERROR_NONE);
        assert_int_equal(log_pieces(tiered->log, &count)[count - 1].id.bytes[15], 0);
        assert_int_equal(offload(twins, tiered->log, twins->piece_count), ERROR_NONE);
        for (int life = 0; life < 2; life++) {
            const struct log_piece *pieces = log_pieces(tiered->log, &count);
            assert_int_equal(pieces[count - 1].id.bytes[15], 1);
            for (uint32_t i = 0; i < count; i++)
                assert_true(
                    uuid_equals(&pieces[i].id, &twins->pieces[load_be32(pieces[i].id.bytes)].id));
            twins_compare(twins, tiered->log);
            fixture_close(tiered, false);
            assert_int_equal(scene_open(twins, tiered->storage, &tiered->log), ERROR_NONE);
        }
        twins_free(twins);
    }
}

/* ---- the file ---- */

static uint64_t size_of(struct fixture *fixture, const char *path)
{
    uint64_t size = 0;
    return simulated_storage_contents(fixture->disk, path, &size) != NULL ? size : 0;
}

TEST(test_a_change_costs_the_same_in_a_long_list)
{
    struct twins *twins = cut_new(3, 450, 1);
    struct fixture *tiered = &twins->tiered;
    uint64_t plain_metadata = size_of(tiered, METADATA_PATH);
    assert_int_equal(offload(twins, tiered->log, 400), ERROR_NONE);
    assert_true(size_of(tiered, METADATA_PATH) > plain_metadata);
    uint64_t size = size_of(tiered, LIST_PATH);
    uint64_t written = simulated_storage_counters(tiered->disk).bytes_written;
    assert_int_equal(offload(twins, tiered->log, twins->piece_count), ERROR_NONE);
    assert_int_equal(log_start_advance(tiered->log, twins->pieces[100].base_offset), ERROR_NONE);
    assert_int_equal(offload(twins, tiered->log, 0), ERROR_NONE);
    written = simulated_storage_counters(tiered->disk).bytes_written - written;
    /* The rest is headers, and the short list of segments. */
    assert_in_range(written, 1, size_of(tiered, LIST_PATH) - size + 700);

    /* Once most records are dead the file shrinks. The start needs no checkpoint. */
    int64_t start = twins->pieces[350].base_offset;
    assert_int_equal(log_start_advance(tiered->log, start), ERROR_NONE);
    assert_int_equal(log_start_advance(twins->plain.log, start), ERROR_NONE);
    assert_int_equal(offload(twins, tiered->log, 0), ERROR_NONE);
    assert_true(size_of(tiered, LIST_PATH) < size / 2);
    fixture_close(tiered, true);
    assert_int_equal(scene_open(twins, tiered->storage, &tiered->log), ERROR_NONE);
    twins_compare(twins, tiered->log);

    /* Without pieces the directory is again what older releases open. */
    assert_int_equal(log_start_advance(tiered->log, log_local_start(tiered->log)), ERROR_NONE);
    assert_int_equal(offload(twins, tiered->log, 0), ERROR_NONE);
    assert_int_equal(size_of(tiered, LIST_PATH), 0);
    assert_int_equal(size_of(tiered, METADATA_PATH), plain_metadata);
    twins_free(twins);
}
