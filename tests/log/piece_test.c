/* SPDX-License-Identifier: Apache-2.0 */
/* Cutting pieces, and refusing payloads that are not what a manifest describes. */
#include "log/cleaning_fixture.h"
#include "log/tier_fixture.h"

#include "base/memory.h"
#include "tests/test.h"

static enum error cut_once(struct log *log, struct log_cut_options options,
                           struct log_piece *ret_piece, struct buffer **ret_payload)
{
    struct log_cut *cut = NULL;
    enum error error = log_cut_begin(log, &options, NULL, &cut);
    if (error == ERROR_NONE)
        error = log_cut_run(cut, ret_piece, ret_payload);
    log_cut_free(cut);
    return error;
}

TEST(test_where_a_piece_begins_and_ends)
{
    struct fixture fixture;
    struct log_piece piece = {0};
    struct buffer *payload;
    fixture_init(&fixture, 1);
    fixture.config.segment_bytes = 500;
    fixture_open(&fixture, false, -1);
    struct log *log = fixture.log;
    for (int i = 0; i < 20; i++)
        fixture_append(log, 5, i / 8);
    log_visible_advance(log, 90);
    assert_int_equal(log_start_advance(log, 7), ERROR_NONE);
    const struct {
        struct log_cut_options options;
        enum error error;
        int64_t end_offset;
    } cases[] = {
        {{7, 90, 1, 0}, ERROR_NONE, 10},
        {{7, 53, SIZE_MAX, 100000}, ERROR_NONE, 50},
        {{50, 100, SIZE_MAX, 0}, ERROR_NONE, 90},
        {{50, 53, SIZE_MAX, 0}, ERROR_NOT_FOUND, 0},
        {{90, 100, SIZE_MAX, 0}, ERROR_NOT_FOUND, 0},
        {{5, 90, SIZE_MAX, 0}, ERROR_OFFSET_OUT_OF_RANGE, 0},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct log_cut_options *options = &cases[i].options;
        assert_int_equal(cut_once(log, *options, &piece, &payload), cases[i].error);
        if (cases[i].error != ERROR_NONE)
            continue;
        assert_int_equal(piece.base_offset, options->base_offset);
        assert_int_equal(piece.end_offset, cases[i].end_offset);
        assert_int_equal(piece.text_bytes,
                         fixture_text_between(piece.base_offset / 5 * 5, piece.end_offset));
        assert_int_equal(piece.last_epoch, log_epoch_at(log, piece.end_offset - 1));
        assert_true(payload->capacity - payload->size >= options->spare_bytes);
        buffer_unref(payload);
    }

    /* A cut outlives its log, and notices rot. */
    struct log_cut *cut;
    assert_int_equal(log_cut_begin(log, &cases[1].options, NULL, &cut), ERROR_NONE);
    fixture_close(&fixture, true);
    simulated_storage_rot(fixture.disk, FIXTURE_DIRECTORY "/00000000000000000000.log", 300, 1);
    assert_int_equal(log_cut_run(cut, &piece, &payload), ERROR_CORRUPT_MESSAGE);
    log_cut_free(cut);
    fixture_done(&fixture);
}

TEST(test_a_cut_without_memory)
{
    struct twins *twins = twins_new(1);
    twins_append(twins, 40);
    twins_settle(twins);
    long countdown = 0;
    for (bool fired = true; fired; countdown++) {
        struct log_piece piece = {0};
        struct buffer *payload = NULL;
        memory_fault_arm(countdown);
        enum error error = cut_once(
            twins->plain.log, (struct log_cut_options){0, INT64_MAX, 3000, 0}, &piece, &payload);
        fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_true(error == ERROR_NONE || (fired && error == ERROR_OUT_OF_MEMORY));
        buffer_unref(payload);
    }
    assert_true(countdown > 10);
    twins_free(twins);
}

TEST(test_a_payload_must_fit_its_description)
{
    struct twins *twins = twins_new(2);
    twins_append(twins, 40);
    twins_settle(twins);
    assert_true(twins_cut(twins, twins->plain.log, 2000));
    struct log_piece piece = twins->pieces[0], other;
    struct slice payload = twins_payload(twins, 0);
    uint8_t bytes[LOG_PIECE_BYTES];
    log_piece_encode(&piece, bytes);
    assert_true(log_piece_decode(bytes, &other));
    assert_int_equal(log_piece_check(&other, payload), ERROR_NONE);
    assert_true(uuid_equals(&other.id, &piece.id) && other.object_bytes == piece.object_bytes);
    /* The last byte of each number that the payload decides. */
    for (int at = 39; at < LOG_PIECE_BYTES; at += at == 39 ? 16 : at == 79 ? 4 : 8) {
        bytes[at] ^= 1;
        assert_true(!log_piece_decode(bytes, &other) ||
                    log_piece_check(&other, payload) == ERROR_CORRUPT_MESSAGE);
        bytes[at] ^= 1;
    }
    for (size_t size = 0; size < payload.size; size++)
        assert_int_not_equal(log_piece_check(&piece, slice_from(payload.data, size)), ERROR_NONE);
    twins->payloads[0]->data[payload.size - 1]++;
    assert_int_equal(log_piece_check(&piece, payload), ERROR_UNSUPPORTED_VERSION);
    twins_free(twins);
}

/* As the mount of a backup reads them. */
TEST(test_compacted_pieces_with_gaps)
{
    static struct keyed_records written;
    struct twins *twins = twins_new(3);
    struct log *plain = twins->plain.log, *log = twins->tiered.log;
    struct log_config config = keyed_config();
    int64_t cleaned = -1;
    written.end_offset = 0;
    config.segment_bytes = 1500;
    log_configure(plain, &config);
    keyed_fill(plain, &written, &twins->random, 80, 40);
    assert_int_equal(keyed_settle(plain), ERROR_NONE);
    int64_t size = log_size_bytes(plain);
    assert_int_equal(keyed_clean(plain, SIMULATED_WALL_CLOCK_MS, KEYED_MAP_BYTES, &cleaned),
                     ERROR_NONE);
    assert_true(log_size_bytes(plain) < size / 2);
    while (twins_cut(twins, plain, 300))
        continue;
    assert_true(twins->piece_count > 3);
    assert_int_equal(log_pieces_adopt(log, twins->pieces, twins->piece_count, 0,
                                      twins_payload(twins, twins->piece_count - 1)),
                     ERROR_NONE);
    for (int i = 0; i < 10; i++)
        twins_compare(twins, log);
    twins_free(twins);
}

/* A piece's offsets must fit 32 bits from its first batch on. */
TEST(test_a_wide_gap_ends_a_piece)
{
    struct twins *twins = twins_new(4);
    struct log *plain = twins->plain.log, *log = twins->tiered.log;
    const int64_t far = INT64_C(1) << 33;
    struct buffer *batch = fixture_batch(far, 2, CODEC_NONE);
    struct batch_facts facts;
    struct log_slice slice;
    fixture_append(plain, 2, 0);
    batch_set_base_offset(batch->data, far);
    assert_int_equal(batch_validate_log(batch->data, batch->size, 1 << 20, NULL, &facts),
                     ERROR_NONE);
    assert_int_equal(log_append_replica(plain, &facts, 1), ERROR_NONE);
    buffer_unref(batch);
    log_visible_advance(plain, far + 2);
    while (twins_cut(twins, plain, SIZE_MAX))
        continue;
    assert_int_equal(twins->piece_count, 2);
    assert_int_equal(log_pieces_adopt(log, twins->pieces, 2, 0, twins_payload(twins, 1)),
                     ERROR_NONE);
    TWINS_MUST(twins, log_read(log, 2, 1000, true, LOG_READ_STABLE, &twins->lookup, &slice));
    assert_int_equal(slice.base_offset, far);
    log_slice_release(&slice);
    twins_free(twins);
}
