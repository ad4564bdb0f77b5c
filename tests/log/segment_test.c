/* SPDX-License-Identifier: Apache-2.0 */
/* A segment's files: what an append writes, what Kafka's dump-log tool would check of the indexes.
 */
#include "log/fixture.h"
#include "log/segment.h"
#include "tests/test.h"

struct cut {
    struct simulated_storage *disk;
    struct file_place place;
    struct segment *segment;
};

static void cut_init(struct cut *cut)
{
    cut->disk = simulated_storage_new(1);
    cut->place = (struct file_place){simulated_storage_seam(cut->disk), "t-0", 1000};
    assert_int_equal(storage_make_directory(cut->place.storage, "t-0"), ERROR_NONE);
    assert_int_equal(segment_create(&cut->place, 0, &cut->segment), ERROR_NONE);
}

static void cut_done(struct cut *cut)
{
    segment_unref(cut->segment);
    simulated_storage_free(cut->disk);
}

static enum error append(struct segment *segment, int count)
{
    struct buffer *batch = fixture_batch(segment->next_offset, count, CODEC_NONE);
    batch_set_base_offset(batch->data, segment->next_offset);
    struct batch_header header;
    assert_int_equal(batch_header_read(batch->data, batch->size, &header), ERROR_NONE);
    int64_t text = fixture_text_between(header.base_offset, header.base_offset + count);
    enum error error = storage_write(segment->file, segment->size_bytes, batch->data, header.size);
    if (error == ERROR_NONE)
        error = segment_note(segment, &header, text, 500);
    buffer_unref(batch);
    return error;
}

/* As Kafka's DumpLogSegments: entries lead to batches whose last offset they name, timestamps are
 * those of the batch and rise, and nothing is at the first batch. */
TEST(the_indexes_are_as_dump_log_wants_them)
{
    struct cut cut;
    cut_init(&cut);
    for (int i = 0; i < 100; i++)
        assert_int_equal(append(cut.segment, 1 + i % 4), ERROR_NONE);
    assert_int_equal(segment_seal(cut.segment), ERROR_NONE);
    uint64_t log_size;
    uint64_t size;
    const uint8_t *log =
        simulated_storage_contents(cut.disk, "t-0/00000000000000001000.log", &log_size);
    const uint8_t *at =
        simulated_storage_contents(cut.disk, "t-0/00000000000000001000.index", &size);
    assert_true(size > 80 && size % OFFSET_ENTRY_BYTES == 0);
    struct offset_entry before = {0, 0};
    for (uint64_t i = 0; i < size; i += OFFSET_ENTRY_BYTES) {
        struct offset_entry entry = offset_entry_read(at + i);
        assert_true(entry.last_offset > before.last_offset && entry.position > before.position);
        struct batch_header header;
        assert_int_equal(
            batch_header_read(log + entry.position, log_size - (uint64_t)entry.position, &header),
            ERROR_NONE);
        assert_int_equal(batch_last_offset(&header), 1000 + entry.last_offset);
        before = entry;
    }
    at = simulated_storage_contents(cut.disk, "t-0/00000000000000001000.timeindex", &size);
    assert_true(size > 100 && size % TIME_ENTRY_BYTES == 0);
    int64_t timestamp = -1;
    for (uint64_t i = 0; i < size; i += TIME_ENTRY_BYTES) {
        struct time_entry entry = time_entry_read(at + i);
        assert_true(entry.timestamp > timestamp);
        timestamp = entry.timestamp;
        struct batch_header header;
        uint64_t position;
        assert_int_equal(segment_find_offset(cut.segment, 1000 + entry.last_offset, log_size,
                                             &header, &position),
                         ERROR_NONE);
        assert_int_equal(batch_last_offset(&header), 1000 + entry.last_offset);
        assert_int_equal(header.max_timestamp, entry.timestamp);
    }
    at = simulated_storage_contents(cut.disk, "t-0/00000000000000001000.lineindex", &size);
    struct line_entry last = line_entry_read(at + size - LINE_ENTRY_BYTES);
    assert_int_equal(last.position, log_size);
    assert_int_equal(last.text_position, cut.segment->text_bytes);
    assert_int_equal(last.text_position, fixture_text_between(1000, cut.segment->next_offset));
    cut_done(&cut);
}

/* A resting segment has no open file and wakes when read. */
TEST(a_sealed_segment_rests)
{
    struct cut cut;
    cut_init(&cut);
    assert_int_equal(append(cut.segment, 3), ERROR_NONE);
    assert_int_equal(segment_seal(cut.segment), ERROR_NONE);
    segment_rest(cut.segment);
    segment_rest(cut.segment);
    assert_non_null(cut.segment->file); /* Unsynced: a sync needs it. */
    cut.segment->unsynced = false;
    segment_rest(cut.segment);
    assert_null(cut.segment->file);
    struct batch_header header;
    uint64_t position;
    assert_int_equal(
        segment_find_offset(cut.segment, 1001, cut.segment->size_bytes, &header, &position),
        ERROR_NONE);
    assert_non_null(cut.segment->file);
    cut_done(&cut);
}

/* So does the one that is written to: 5,000 idle partitions need no 5,000 open files. */
TEST(an_idle_active_segment_rests)
{
    struct cut cut;
    cut_init(&cut);
    assert_int_equal(segment_wake(cut.segment), ERROR_NONE);
    assert_int_equal(append(cut.segment, 3), ERROR_NONE);
    cut.segment->unsynced = false;
    segment_rest(cut.segment);
    assert_non_null(cut.segment->file); /* Just used. */
    segment_rest(cut.segment);
    assert_null(cut.segment->file);
    assert_int_equal(segment_wake(cut.segment), ERROR_NONE);
    assert_int_equal(append(cut.segment, 4), ERROR_NONE);
    cut_done(&cut);
}
