/* SPDX-License-Identifier: Apache-2.0 */
/* Lives of a compacted log: appends, truncations, retention, restarts and power cuts fall between
 * the pieces of its cleanings. Whoever reads it ends with what was written last, always. */
#include "log/cleaning_fixture.h"

#include "tests/rounds.h"
#include "tests/test.h"

enum { KEYS = 12, LIVES = 300, STEPS = 250, DELETE_RETENTION_MS = 300, MAP_BYTES_MOST = 4000 };

struct life {
    struct fixture fixture;
    struct random random;
    struct keyed_records written;
    struct keyed_records found;
    struct log_cleaning *cleaning;
    int64_t cleaned;    /* As checkpointed; */
    int64_t checkpoint; /* the same of the recovery point. */
    int64_t synced;
    int64_t now_ms;
    bool retained; /* Compacted, and deleted by size, too. */
    bool crashes;  /* The disk will fail: nothing is read meanwhile. */
    int cleanings;
};

static enum error clean_begin(struct life *life)
{
    struct log_cleanable cleanable;
    struct log_cleaning_options options = {
        .purge_limit = INT64_MAX,
        .map_bytes = 300 + random_below(&life->random, MAP_BYTES_MOST),
        .buffer_bytes = 100 + (uint32_t)random_below(&life->random, 2000),
        .piece_bytes = 100 + random_below(&life->random, 4000),
        .now_ms = life->now_ms};
    enum error error =
        log_cleanable(life->fixture.log, INT64_MAX, life->cleaned, life->now_ms, NULL, &cleanable);
    if (error != ERROR_NONE || cleanable.dirty_bytes == 0)
        return error;
    return log_cleaning_new(life->fixture.log, &cleanable, &options, &life->cleaning);
}

static enum error clean_on(struct life *life)
{
    if (life->cleaning == NULL)
        return clean_begin(life);
    log_cleaning_run(life->cleaning, INT32_MAX);
    if (log_cleaning_step(life->cleaning, life->fixture.log))
        return ERROR_NONE;
    struct log_cleaning_result result = log_cleaning_result(life->cleaning);
    log_cleaning_free(life->cleaning);
    life->cleaning = NULL;
    if (result.error == ERROR_NONE) {
        life->cleaned = result.cleaned_offset;
        life->cleanings++;
    }
    return result.error == ERROR_INTERRUPTED ? ERROR_NONE : result.error;
}

static void clean_end(struct life *life)
{
    if (life->cleaning == NULL)
        return;
    log_cleaning_cancel(life->cleaning);
    do
        log_cleaning_run(life->cleaning, INT32_MAX);
    while (log_cleaning_step(life->cleaning, NULL));
    log_cleaning_free(life->cleaning);
    life->cleaning = NULL;
}

static void verify(struct life *life)
{
    struct log *log = life->fixture.log;
    assert_int_equal(log_damage(log).offset, -1);
    keyed_read(log, &life->found);
    if (!life->retained)
        keyed_check_state(&life->written, &life->found);
}

/* A follower's: never below what is committed. */
static enum error cut(struct life *life)
{
    struct log *log = life->fixture.log;
    int64_t offset = random_between(&life->random, log_visible_offset(log), log_end_offset(log));
    if (life->checkpoint > log_visible_offset(log))
        life->checkpoint = log_visible_offset(log);
    if (life->synced > log_truncates_to(log, offset, NULL)) /* It may be half done. */
        life->synced = log_truncates_to(log, offset, NULL);
    enum error error = log_truncate(log, offset);
    if (error == ERROR_NONE)
        life->written.end_offset = log_end_offset(log);
    return error;
}

static enum error step(struct life *life)
{
    struct log *log = life->fixture.log;
    uint32_t deleted;
    life->now_ms += 10;
    switch (random_below(&life->random, 16)) {
    case 0:
        return fixture_sync(log);
    case 1:
        log_visible_advance(log, log_synced_offset(log));
        life->checkpoint = log_recovery_point(log);
        return ERROR_NONE;
    case 2:
        return keyed_settle(log);
    case 3:
        return cut(life);
    case 4:
        fixture_remove_deleted(log, INT64_MAX);
        return log_retention(log, SIMULATED_WALL_CLOCK_MS, &deleted);
    case 5:
        if (!life->crashes)
            verify(life);
        return ERROR_NONE;
    case 6:
    case 7:
    case 8:
    case 9:
    case 10:
        return clean_on(life);
    default:
        return keyed_append_random(log, &life->written, &life->random, KEYS);
    }
}

static void reopen(struct life *life)
{
    struct fixture *fixture = &life->fixture;
    if (life->crashes) {
        simulated_storage_power_off(fixture->disk);
        clean_end(life);
        log_discard(fixture->log);
        simulated_storage_crash(fixture->disk, &life->random);
    } else {
        simulated_storage_fail_end(fixture->disk);
        clean_end(life);
        assert_int_equal(fixture_sync(fixture->log), ERROR_NONE);
        life->synced = log_end_offset(fixture->log);
        log_close(fixture->log, true);
    }
    fixture_open(fixture, !life->crashes, life->checkpoint);
    int64_t end = log_end_offset(fixture->log);
    assert_true(end >= life->synced);
    /* The batch whose write failed may be there all the same. */
    if (end > life->written.end_offset)
        assert_int_equal(log_truncate(fixture->log, life->written.end_offset), ERROR_NONE);
    life->written.end_offset = log_end_offset(fixture->log);
    assert_int_equal(fixture_sync(fixture->log), ERROR_NONE);
    log_visible_advance(fixture->log, log_end_offset(fixture->log));
    life->synced = log_synced_offset(fixture->log);
    verify(life);
}

static int live(uint64_t seed)
{
    static struct life life;
    memset(&life, 0, sizeof life);
    random_seed(&life.random, seed);
    fixture_init(&life.fixture, seed);
    life.fixture.config = keyed_config();
    life.fixture.config.segment_bytes = random_between(&life.random, 400, 4000);
    life.fixture.config.delete_retention_ms = DELETE_RETENTION_MS;
    life.fixture.config.file_delete_delay_ms = 0;
    life.retained = seed % 4 == 0;
    if (life.retained) {
        life.fixture.config.delete_enabled = true;
        life.fixture.config.retention_bytes = 6000;
    }
    life.checkpoint = -1;
    life.cleaned = -1;
    fixture_open(&life.fixture, false, -1);
    assert_int_equal(fixture_sync(life.fixture.log), ERROR_NONE);
    for (int round = 0; round < 4; round++) {
        life.crashes = random_chance(&life.random, 3, 4);
        struct simulated_fault fault = {.operations = SIMULATED_CHANGE,
                                        .countdown = (long)random_below(&life.random, 600),
                                        .error = ERROR_STORAGE,
                                        .persistent = true};
        if (life.crashes)
            simulated_storage_fail(life.fixture.disk, &fault);
        for (int i = 0; i < STEPS && step(&life) == ERROR_NONE; i++) {
            if (log_synced_offset(life.fixture.log) > life.synced)
                life.synced = log_synced_offset(life.fixture.log);
            if (log_end_offset(life.fixture.log) < life.synced)
                life.synced = log_end_offset(life.fixture.log);
        }
        if (log_end_offset(life.fixture.log) < life.synced)
            life.synced = log_end_offset(life.fixture.log);
        reopen(&life);
    }
    fixture_close(&life.fixture, true);
    fixture_done(&life.fixture);
    return life.cleanings;
}

/* SEED and SEEDS in the environment choose others. */
TEST(nothing_is_lost_and_nothing_comes_back)
{
    const char *first = getenv("SEED");
    uint64_t seed = first == NULL ? 1 : strtoull(first, NULL, 10);
    const char *lives = getenv("SEEDS");
    uint64_t count = lives == NULL ? (uint64_t)(LIVES / round_step()) : strtoull(lives, NULL, 10);
    int cleanings = 0;
    for (uint64_t i = 0; i < count; i++) {
        if (getenv("VERBOSE") != NULL)
            print_message("seed %llu\n", (unsigned long long)(seed + i));
        cleanings += live(seed + i);
    }
    assert_true(count < 20 || cleanings > (int)count);
}
