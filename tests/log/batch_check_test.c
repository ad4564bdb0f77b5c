/* SPDX-License-Identifier: Apache-2.0 */
/* Sound batches told from other bytes, and holes told from damage. */
#include "log/batch_check.h"

#include "log/fixture.h"
#include "tests/test.h"

/* A segment file with these bytes. */
static struct segment *segment_of(struct simulated_storage *disk, const void *bytes, size_t size)
{
    struct file_place place = {simulated_storage_seam(disk), "t-0", 0};
    assert_int_equal(storage_make_directory(place.storage, "t-0"), ERROR_NONE);
    struct segment *segment;
    assert_int_equal(segment_create(&place, 0, &segment), ERROR_NONE);
    assert_int_equal(storage_write(segment->file, 0, bytes, size), ERROR_NONE);
    return segment;
}

/* A batch behind bytes of any length is found where it begins. */
TEST(a_batch_is_found_behind_garbage)
{
    struct buffer *batch = fixture_batch(40, 3, CODEC_NONE);
    batch_set_base_offset(batch->data, 40);
    static const size_t lengths[] = {0, 1, 61, 511, 65530, 65536, 65600, 140000};
    for (size_t i = 0; i < sizeof lengths / sizeof lengths[0]; i++) {
        size_t size = lengths[i] + batch->size;
        uint8_t *bytes = malloc(size);
        memset(bytes, 2, lengths[i]); /* Every byte a plausible magic. */
        memcpy(bytes + lengths[i], batch->data, batch->size);
        struct simulated_storage *disk = simulated_storage_new(1);
        struct segment *segment = segment_of(disk, bytes, size);
        bool found;
        uint64_t at;
        assert_int_equal(batch_search(segment, 0, size, 40, &found, &at), ERROR_NONE);
        assert_true(found);
        assert_int_equal(at, lengths[i]);
        assert_int_equal(batch_search(segment, lengths[i] + 1, size, 0, &found, &at), ERROR_NONE);
        assert_false(found);
        assert_int_equal(batch_search(segment, 0, size, 41, &found, &at), ERROR_NONE);
        assert_false(found); /* Its offsets are too low. */
        segment_unref(segment);
        simulated_storage_free(disk);
        free(bytes);
    }
    buffer_unref(batch);
}

/* Headers and records lie across the ends of what is read ahead. Only the rotten batch fails. */
TEST(one_check_walks_many_batches)
{
    enum { BATCHES = 2000, ROTTEN = 1500, BYTES_MAX = 4 << 20 };
    static size_t starts[BATCHES + 1];
    uint8_t *bytes = malloc(BYTES_MAX);
    for (int i = 0; i < BATCHES; i++) {
        struct buffer *batch = fixture_batch(i, i % 500 == 7 ? 3000 : 1 + i % 5, CODEC_NONE);
        starts[i + 1] = starts[i] + batch->size;
        assert_true(starts[i + 1] <= BYTES_MAX);
        memcpy(bytes + starts[i], batch->data, batch->size);
        buffer_unref(batch);
    }
    bytes[starts[ROTTEN + 1] - 2] ^= 1;
    struct simulated_storage *disk = simulated_storage_new(1);
    struct segment *segment = segment_of(disk, bytes, starts[BATCHES]);
    struct batch_check check;
    batch_check_init(&check);
    for (int i = 0; i < BATCHES; i++) {
        bool valid;
        assert_int_equal(batch_check_at(&check, segment, starts[i], starts[BATCHES], &valid),
                         ERROR_NONE);
        assert_int_equal(valid, i != ROTTEN);
        if (valid)
            assert_memory_equal(check.bytes, bytes + starts[i], starts[i + 1] - starts[i]);
    }
    batch_check_done(&check);
    segment_unref(segment);
    simulated_storage_free(disk);
    free(bytes);
}

/* Zeros where a sector's piece of a write would be are a hole; others are not. */
TEST(holes_are_told_by_sectors)
{
    static const struct {
        size_t position;
        size_t end;
        size_t zero_from;
        size_t zero_to;
        bool hole;
    } cases[] = {
        {100, 1000, 0, 0, false},         {100, 1000, 100, 512, true},  /* Its first piece. */
        {100, 1000, 100, 161, true},                                    /* Its header. */
        {100, 1000, 512, 1000, true},                                   /* Its last piece. */
        {100, 1030, 1024, 1030, true},    {100, 2000, 512, 1024, true}, /* A piece between. */
        {100, 2000, 520, 1030, false},    {100, 2000, 200, 500, false}, /* Zeros of a value. */
        {100, 70000, 65536, 66048, true}, {65000, 140000, 131072, 131584, true},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint8_t *bytes = malloc(140000);
        memset(bytes, 0x5a, 140000);
        memset(bytes + cases[i].zero_from, 0, cases[i].zero_to - cases[i].zero_from);
        struct simulated_storage *disk = simulated_storage_new(1);
        struct segment *segment = segment_of(disk, bytes, 140000);
        bool hole;
        assert_int_equal(batch_hole_at(segment, cases[i].position, cases[i].end, 594, &hole),
                         ERROR_NONE);
        assert_int_equal(hole, cases[i].hole);
        segment_unref(segment);
        simulated_storage_free(disk);
        free(bytes);
    }
}

/* A batch may begin in the last bytes of a sector: what is lost with it is then the start of its
 * base offset, which shows only where that is not zeros anyway. */
TEST(a_lost_start_of_a_base_offset_is_a_hole)
{
    static const struct {
        int64_t offset;
        size_t lost;
        bool hole;
    } cases[] = {
        {594, 7, true}, {594, 6, false}, {200, 7, false}, {70000, 6, true}, {70000, 5, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint8_t bytes[1024];
        size_t position = 512 - cases[i].lost;
        memset(bytes, 0x5a, sizeof bytes);
        store_be64(bytes + position, (uint64_t)cases[i].offset);
        memset(bytes + position, 0, cases[i].lost);
        struct simulated_storage *disk = simulated_storage_new(1);
        struct segment *segment = segment_of(disk, bytes, sizeof bytes);
        bool hole;
        assert_int_equal(batch_hole_at(segment, position, sizeof bytes, cases[i].offset, &hole),
                         ERROR_NONE);
        assert_int_equal(hole, cases[i].hole);
        segment_unref(segment);
        simulated_storage_free(disk);
    }
}

/* The last byte of a record without headers is zero, and may be all that a batch has in its last
 * sector. It tells of a lost write only where the checksum holds with something else there. */
TEST(a_zero_at_the_end_is_no_hole_where_it_belongs)
{
    static const struct {
        enum codec codec;
        size_t end;  /* Bytes in the last sector, */
        bool lost;   /* which did not reach the disk; */
        bool rotten; /* a bit elsewhere has changed. */
        bool hole;
    } cases[] = {
        {CODEC_NONE, 1, false, true, false}, {CODEC_NONE, 2, true, false, true},
        {CODEC_NONE, 2, true, true, false},  {CODEC_ZSTD, 1, true, false, true},
        {CODEC_ZSTD, 1, true, true, false},  {CODEC_NONE, 3, true, true, true},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct buffer *batch = fixture_batch(594, 3, cases[i].codec);
        batch_set_base_offset(batch->data, 594);
        uint8_t bytes[2048] = {0};
        size_t end = 1024 + cases[i].end;
        size_t position = end - batch->size;
        memcpy(bytes + position, batch->data, batch->size);
        if (cases[i].lost)
            memset(bytes + 1024, 0, cases[i].end);
        bytes[position + BATCH_HEADER_BYTES + 1] ^= (uint8_t)(cases[i].rotten ? 4 : 0);
        struct simulated_storage *disk = simulated_storage_new(1);
        struct segment *segment = segment_of(disk, bytes, sizeof bytes);
        bool hole;
        assert_int_equal(batch_hole_at(segment, position, end, 594, &hole), ERROR_NONE);
        assert_int_equal(hole, cases[i].hole);
        segment_unref(segment);
        simulated_storage_free(disk);
        buffer_unref(batch);
    }
}
