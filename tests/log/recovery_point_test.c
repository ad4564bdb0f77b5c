/* SPDX-License-Identifier: Apache-2.0 */
/* A killed log loses one segment, or whole batches at its end. The recovery point may lie before,
 * in or behind that segment. The opening must never pass over the missing records. */
#include "log/fixture.h"

#include "log/check/log_list.h"
#include "tests/test.h"

#include <stdio.h>

enum {
    SEGMENTS = 4,
    BATCHES = 3, /* In each segment. */
    RECORDS = 2, /* In each batch. */
    SEGMENT_RECORDS = BATCHES * RECORDS,
    END = SEGMENTS * SEGMENT_RECORDS,
    NO_FILE = -1
};

struct loss {
    int segment;
    int kept_batches; /* Or NO_FILE. */
    int point;
    bool is_compacted;
};

/* Returns the size of the batches that the harmed segment keeps. */
static uint64_t log_write(struct fixture *fixture, const struct loss *loss)
{
    uint64_t kept_bytes = 0;
    fixture_open(fixture, false, -1);
    for (int batch = 0; batch < SEGMENTS * BATCHES; batch++) {
        if (batch % BATCHES == 0)
            assert_int_equal(log_roll(fixture->log), ERROR_NONE);
        int64_t before = log_size_bytes(fixture->log);
        fixture_append(fixture->log, RECORDS, 0);
        if (batch / BATCHES == loss->segment && batch % BATCHES < loss->kept_batches)
            kept_bytes += (uint64_t)(log_size_bytes(fixture->log) - before);
    }
    log_list_store(fixture->log);
    fixture_close(fixture, false);
    return kept_bytes;
}

static void segment_harm(struct fixture *fixture, const struct loss *loss, uint64_t kept_bytes)
{
    char path[64];
    struct storage_file *file;
    (void)snprintf(path, sizeof path, FIXTURE_DIRECTORY "/%020d.log",
                   loss->segment * SEGMENT_RECORDS);
    if (loss->kept_batches == NO_FILE) {
        assert_int_equal(storage_remove(fixture->storage, path), ERROR_NONE);
        return;
    }
    assert_int_equal(storage_open(fixture->storage, path, STORAGE_WRITE, &file), ERROR_NONE);
    assert_int_equal(storage_truncate(file, kept_bytes), ERROR_NONE);
    storage_close(file);
}

/* Synced records must be reported as damage. The log may also end before later ones. */
static bool loss_is_noticed(const struct loss *loss)
{
    struct fixture fixture;
    int missing = loss->segment * SEGMENT_RECORDS +
                  (loss->kept_batches == NO_FILE ? 0 : loss->kept_batches * RECORDS);
    bool is_noticed = true;
    fixture_init(&fixture, 5);
    fixture.config.compact_enabled = loss->is_compacted;
    segment_harm(&fixture, loss, log_write(&fixture, loss));
    for (int opening = 0; opening < 2 && is_noticed; opening++) {
        fixture_open(&fixture, false, loss->point);
        int64_t end = log_end_offset(fixture.log);
        is_noticed = (log_damage(fixture.log).offset == missing && end >= loss->point) ||
                     (missing >= loss->point && end == missing);
        fixture_close(&fixture, false);
    }
    fixture_done(&fixture);
    if (!is_noticed)
        print_error("segment %d, %d batches kept, recovery point %d, compacted %d\n", loss->segment,
                    loss->kept_batches, loss->point, loss->is_compacted);
    return is_noticed;
}

static void every_point_try(int kept_batches)
{
    int unnoticed = 0;
    for (int segment = 0; segment < SEGMENTS; segment++) {
        for (int point = 0; point <= END; point += RECORDS) {
            unnoticed += !loss_is_noticed(&(struct loss){segment, kept_batches, point, false});
            unnoticed += !loss_is_noticed(&(struct loss){segment, kept_batches, point, true});
        }
    }
    assert_int_equal(unnoticed, 0);
}

TEST(a_missing_segment_is_noticed_at_any_recovery_point)
{
    every_point_try(NO_FILE);
}

TEST(missing_batches_are_noticed_at_any_recovery_point)
{
    for (int kept_batches = 0; kept_batches < BATCHES; kept_batches++)
        every_point_try(kept_batches);
}
