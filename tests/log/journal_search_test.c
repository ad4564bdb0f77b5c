/* SPDX-License-Identifier: Apache-2.0 */
/* The search skips dead files, and still finds each live record that a scan of all blocks finds. */
#include "base/byteorder.h"
#include "base/crc32c.h"
#include "log/journal/search.h"
#include "log/journal_fixture.h"
#include "tests/test.h"

enum {
    ID = 0x1d,
    FILES = 6,
    BLOCKS = 5,
    FILE_BYTES = BLOCKS * JOURNAL_BLOCK_BYTES,
    PROBE_BYTES = 2 * JOURNAL_BLOCK_BYTES,
    LIVE_FILES = 3,
};

/* The ring's order is not numeric, and a short turn leaves older records behind its end. */
static const struct turn {
    uint32_t file, records;
} turns[] = {{2, 3}, {0, 4}, {4, 4}, {1, 4}, {3, 2}, {2, 1}, {4, 3}, {0, 2}, {1, 1}, {3, 3}};

/* The search looks only at the beginning of a block. */
struct block {
    uint8_t bytes[HEAD_CRC_AT + 4];
};

struct image {
    struct block blocks[FILES][BLOCKS];
};

struct ring {
    struct fixture disk;
    struct storage_file *files[FILES];
    struct image sound;
    struct image older; /* Each block as it was before its last write. */
    uint64_t sequence;
    const struct turn *turn;
    uint32_t live_count;
};

enum fault { INTACT, ZEROED, ROTTEN, OLDER, FAULTS };

static struct block block_read(struct ring *ring, uint32_t file, uint64_t index)
{
    struct block block;
    size_t size;
    assert_int_equal(
        storage_read(ring->files[file], index * JOURNAL_BLOCK_BYTES, &block, sizeof block, &size),
        ERROR_NONE);
    return block;
}

static void block_note(struct ring *ring, uint32_t file, uint32_t index)
{
    ring->older.blocks[file][index] = ring->sound.blocks[file][index];
    ring->sound.blocks[file][index] = block_read(ring, file, index);
}

static void image_write(struct ring *ring, const struct image *image)
{
    for (uint32_t file = 0; file < FILES; file++) {
        for (uint64_t i = 0; i < BLOCKS; i++) {
            struct block block = block_read(ring, file, i);
            if (memcmp(&block, &image->blocks[file][i], sizeof block) != 0)
                assert_int_equal(storage_write(ring->files[file], i * JOURNAL_BLOCK_BYTES,
                                               &image->blocks[file][i], sizeof block),
                                 ERROR_NONE);
        }
        assert_int_equal(storage_sync(ring->files[file]), ERROR_NONE);
    }
}

static void record_put(struct ring *ring, uint32_t index, uint64_t live_from)
{
    uint8_t bytes[JOURNAL_BLOCK_BYTES];
    uint32_t file = ring->turn->file;
    image_write(ring, &ring->sound);
    if (index == 2) {
        struct journal_head head = {file, ring->sequence};
        assert_int_equal(journal_head_store(ring->disk.storage, ID, FILE_BYTES, head), ERROR_NONE);
        block_note(ring, 0, 0);
    }
    struct journal_record record = {.id = ID,
                                    .sequence = ++ring->sequence,
                                    .live_from = live_from,
                                    .bytes = bytes,
                                    .size = JOURNAL_RECORD_HEADER_BYTES};
    assert_int_equal(
        journal_record_write(&record, ring->files[file], (uint64_t)index * JOURNAL_BLOCK_BYTES),
        ERROR_NONE);
    block_note(ring, file, index);
}

/* Calls `check` for the empty ring, and after each record. */
static void ring_run(void (*check)(struct ring *))
{
    struct ring ring = {.turn = turns};
    uint64_t live_from = 1;
    fixture_init(&ring.disk, 1);
    for (uint32_t i = 0; i < FILES; i++) {
        struct journal_header header = {ID, i, FILE_BYTES};
        assert_int_equal(
            journal_file_make(ring.disk.storage, header, 0, FILE_BYTES, &ring.files[i]),
            ERROR_NONE);
        block_note(&ring, i, 0);
    }
    ring.older = ring.sound;
    check(&ring);
    for (; ring.turn < turns + sizeof turns / sizeof *turns; ring.turn++) {
        if (ring.live_count == LIVE_FILES)
            live_from += ring.turn[-LIVE_FILES].records;
        else
            ring.live_count++;
        for (uint32_t i = 1; i <= ring.turn->records; i++) {
            record_put(&ring, i, live_from);
            check(&ring);
        }
    }
    for (uint32_t i = 0; i < FILES; i++)
        storage_close(ring.files[i]);
    fixture_done(&ring.disk);
}

static void spoil(const struct ring *ring, struct image *image, uint32_t file, uint32_t from,
                  uint32_t end, enum fault fault)
{
    for (uint32_t i = from; i < end; i++) {
        if (fault == ZEROED)
            image->blocks[file][i] = (struct block){0};
        else if (fault == ROTTEN)
            image->blocks[file][i].bytes[i == 0 ? HEAD_CRC_AT - 1 : RECORD_SEQUENCE_AT] ^= 1;
        else if (fault == OLDER)
            image->blocks[file][i] = ring->older.blocks[file][i];
    }
}

/* A bit for each sequence from the last record's live_from on that any block has. */
static uint64_t live_records(const struct image *image)
{
    uint64_t found = 0, live_from = 0;
    for (uint32_t i = 0; i < FILES * BLOCKS; i++) {
        const uint8_t *bytes = image->blocks[i / BLOCKS][i % BLOCKS].bytes;
        if (load_be64(bytes) != ID ||
            load_be32(bytes + RECORD_CRC_AT) != crc32c(0, bytes, RECORD_CRC_AT))
            continue;
        uint64_t bit = UINT64_C(1) << load_be64(bytes + RECORD_SEQUENCE_AT);
        if (bit > found)
            live_from = load_be64(bytes + RECORD_LIVE_FROM_AT);
        found |= bit;
    }
    return found >> live_from << live_from;
}

struct outcome {
    uint64_t faults, bytes_read;
};

/* A replay reports the gaps between the records that it gets, so it must get them all. */
static struct outcome expect_all_found(struct ring *ring, const struct image *image)
{
    struct journal_mark mark = {ID, FILES};
    struct journal_search search = {.files = ring->disk.storage, .mark = &mark};
    image_write(ring, image);
    uint64_t found = 0, before = simulated_storage_counters(ring->disk.disk).bytes_read;
    assert_int_equal(journal_search_run(&search), ERROR_NONE);
    for (size_t i = 0; i < search.record_count; i++)
        found |= UINT64_C(1) << search.records[i].sequence;
    assert_int_equal(live_records(image) & ~found, 0);
    journal_search_done(&search);
    return (struct outcome){search.faults,
                            simulated_storage_counters(ring->disk.disk).bytes_read - before};
}

static void dead_files_check(struct ring *ring)
{
    bool is_live[FILES] = {0};
    struct image image = ring->sound;
    for (uint32_t i = 0; i < ring->live_count; i++)
        is_live[(ring->turn - i)->file] = true;
    for (uint32_t erased_end = 1; erased_end <= BLOCKS; erased_end++) {
        for (uint32_t file = 0; file < FILES; file++)
            spoil(ring, &image, file, 1, erased_end, is_live[file] ? INTACT : ZEROED);
        struct outcome outcome = expect_all_found(ring, &image);
        assert_int_equal(outcome.faults, 0);
        assert_int_equal(outcome.bytes_read,
                         FILES * PROBE_BYTES + (ring->live_count + !is_live[0]) * FILE_BYTES);
    }
}

TEST(dead_files_are_only_probed_however_far_they_are_erased)
{
    ring_run(dead_files_check);
}

static void runs_check(struct ring *ring)
{
    for (uint32_t at = 0; at < FILES * BLOCKS; at++) {
        for (enum fault fault = ZEROED; fault < FAULTS; fault++) {
            struct image image = ring->sound;
            for (uint32_t i = at % BLOCKS; i < BLOCKS; i++) {
                spoil(ring, &image, at / BLOCKS, i, i + 1, fault);
                (void)expect_all_found(ring, &image);
            }
        }
    }
}

TEST(no_run_of_bad_blocks_hides_a_record)
{
    ring_run(runs_check);
}

/* An old head is left out: with the first records of all later files it is an older sound ring. */
static void beginnings_check(struct ring *ring)
{
    for (uint32_t mix = 0; mix < 1U << 2 * ring->live_count; mix++) {
        for (enum fault of_head = INTACT; of_head < OLDER; of_head++) {
            struct image image = ring->sound;
            spoil(ring, &image, 0, 0, 1, of_head);
            for (uint32_t i = 0; i < ring->live_count; i++)
                spoil(ring, &image, (ring->turn - i)->file, 1, 2, (mix >> 2 * i) % FAULTS);
            (void)expect_all_found(ring, &image);
        }
    }
}

TEST(all_live_files_may_lose_their_first_records)
{
    ring_run(beginnings_check);
}

static void newest_file_check(struct ring *ring)
{
    struct journal_head head;
    assert_true(journal_head_parse(ring->sound.blocks[0][0].bytes, &head));
    for (enum fault fault = ZEROED; fault < FAULTS && head.file == ring->turn->file; fault++) {
        struct image image = ring->sound;
        spoil(ring, &image, head.file, 1, BLOCKS, fault);
        assert_int_equal(expect_all_found(ring, &image).faults, 1);
    }
}

TEST(a_newest_file_that_has_lost_all_records_is_damage)
{
    ring_run(newest_file_check);
}

static void headless_check(struct ring *ring)
{
    struct image image = ring->sound;
    for (uint32_t i = 0; i < FILES; i++)
        memset(image.blocks[i][0].bytes + HEAD_FILE_AT, 0, sizeof(struct block) - HEAD_FILE_AT);
    assert_int_equal(expect_all_found(ring, &image).faults, 0);
    spoil(ring, &image, ring->turn->file, 1, 2, ZEROED);
    assert_true(expect_all_found(ring, &image).bytes_read > (uint64_t)FILES * FILE_BYTES);
}

TEST(the_journal_of_an_earlier_release_is_read_whole)
{
    ring_run(headless_check);
}
