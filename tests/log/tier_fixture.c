/* SPDX-License-Identifier: Apache-2.0 */
/* Two logs that get the same batches, and everything that a reader can compare of them. */
#include "log/tier_fixture.h"

#include "base/arena.h"
#include "base/byteorder.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "record/walk.h"

/* ---- the source ---- */

static enum error source_get(struct piece_source *source, const struct log_piece *pieces,
                             uint32_t count, struct log_lookup *lookup,
                             struct piece_file **ret_file)
{
    struct twins *twins = container_of(source, struct twins, source);
    uint32_t index = load_be32(pieces->id.bytes);
    assert_true(count > 0 && index + count <= twins->piece_count);
    *ret_file = twins->files[index];
    if (twins->bucket_error != ERROR_NONE || *ret_file != NULL)
        return twins->bucket_error;
    if (lookup == NULL)
        return ERROR_NOT_FOUND;
    twins->wanted = index;
    lookup->awaited = &twins->awaited;
    return ERROR_PENDING;
}

static void download(struct twins *twins, uint32_t index)
{
    struct storage *cache = simulated_storage_seam(twins->cache);
    struct slice payload = twins_payload(twins, index);
    uint32_t pinned = 0;
    for (uint32_t i = 0; i < twins->piece_count; i++) {
        if (twins->files[i] != NULL && piece_file_is_pinned(twins->files[i])) {
            pinned++;
        } else {
            piece_file_close(twins->files[i]);
            twins->files[i] = NULL;
        }
    }
    assert_true(pinned < 6);
    assert_int_equal(storage_replace_whole(cache, "piece", payload.data, payload.size), ERROR_NONE);
    assert_int_equal(
        piece_file_open(cache, "piece", &twins->pieces[index], payload, &twins->files[index]),
        ERROR_NONE);
    assert_int_equal(storage_remove(cache, "piece"), ERROR_NONE);
    twins->downloads++;
}

bool twins_again(struct twins *twins)
{
    assert_true(twins->lookup.rounds < 1000);
    if (twins->lookup.awaited != NULL) {
        twins->lookup.rounds++;
        twins->lookup.awaited = NULL;
        download(twins, twins->wanted);
    } else if (log_lookup_is_pending(&twins->lookup)) {
        log_lookup_answer(&twins->lookup);
    } else {
        log_lookup_end(&twins->lookup);
        return false;
    }
    return true;
}

/* ---- the logs ---- */

enum error twins_open(struct twins *twins, struct storage *storage, const struct log_config *config,
                      bool clean, int64_t recovery_point, struct log **ret_log)
{
    struct log_open_options options = {.storage = storage,
                                       .executor = twins->plain.executor,
                                       .directory = FIXTURE_DIRECTORY,
                                       .config = *config,
                                       .topic_id = {{1, 2, 3}},
                                       .create = true,
                                       .clean = clean,
                                       .recovery_point = recovery_point,
                                       .leader_epoch = twins->epoch,
                                       .log_start_offset = twins->start_checkpoint,
                                       .source = &twins->source};
    return log_open(&options, ret_log, NULL);
}

struct twins *twins_new(uint64_t seed)
{
    struct twins *twins = calloc(1, sizeof *twins);
    struct fixture *both[] = {&twins->plain, &twins->tiered};
    random_seed(&twins->random, seed);
    twins->source.get = source_get;
    twins->cache = simulated_storage_new(seed);
    list_init(&twins->awaited);
    for (int i = 0; i < 2; i++) {
        struct fixture *fixture = both[i];
        fixture_init(fixture, seed);
        fixture->config.segment_bytes = random_between(&twins->random, 400, 3000);
        fixture->config.index_interval_bytes = 300;
        fixture->config.file_delete_delay_ms = 0;
        fixture->config.remote_enabled = fixture == &twins->tiered;
        fixture->config.local_retention_ms = -1;
        fixture->config.local_retention_bytes = 1;
        assert_int_equal(
            twins_open(twins, fixture->storage, &fixture->config, false, -1, &fixture->log),
            ERROR_NONE);
    }
    return twins;
}

void twins_free(struct twins *twins)
{
    fixture_done(&twins->plain);
    fixture_done(&twins->tiered);
    twins_pieces_drop(twins, 0);
    simulated_storage_free(twins->cache);
    free(twins);
}

static void batch_append(struct twins *twins, struct buffer *batch)
{
    struct codec_context codecs;
    struct batch_facts facts;
    batch_set_base_offset(batch->data, log_end_offset(twins->plain.log));
    batch_set_leader_epoch(batch->data, twins->epoch);
    codec_context_init(&codecs);
    assert_int_equal(batch_validate_log(batch->data, batch->size, 1 << 20, &codecs, &facts),
                     ERROR_NONE);
    codec_context_done(&codecs);
    assert_int_equal(log_append_replica(twins->plain.log, &facts, 1), ERROR_NONE);
    assert_int_equal(log_append_replica(twins->tiered.log, &facts, 1), ERROR_NONE);
    buffer_unref(batch);
}

static void marker_append(struct twins *twins, int producer)
{
    struct buffer *batch;
    struct transaction_marker marker = {producer, 0, 1, random_chance(&twins->random, 1, 2),
                                        fixture_timestamp(log_end_offset(twins->plain.log))};
    assert_int_equal(batch_build_marker(&marker, &batch), ERROR_NONE);
    batch_append(twins, batch);
}

static void records_append(struct twins *twins, int producer)
{
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct codec_context codecs;
    struct buffer *batch;
    int32_t count = (int32_t)random_between(&twins->random, 1, 6);
    if (producer >= 0) {
        options.producer_id = producer;
        options.producer_epoch = 0;
        options.base_sequence = twins->sequences[producer];
        options.is_transactional = true;
        twins->sequences[producer] += count;
    }
    if (random_chance(&twins->random, 1, 20)) {
        options.codec = CODEC_SNAPPY;
        options.level = codec_level_default(CODEC_SNAPPY);
    }
    codec_context_init(&codecs);
    batch_builder_init(&builder, &options);
    for (int32_t i = 0; i < count; i++) {
        char value[64];
        int64_t offset = log_end_offset(twins->plain.log) + i;
        int64_t ahead_ms = random_chance(&twins->random, 1, 60) ? 700 : 0;
        assert_int_equal(batch_builder_append_next(&builder, fixture_timestamp(offset) + ahead_ms,
                                                   SLICE_NULL, fixture_value(offset, value)),
                         ERROR_NONE);
    }
    assert_int_equal(batch_builder_finish(&builder, &codecs, &batch), ERROR_NONE);
    batch_builder_done(&builder);
    codec_context_done(&codecs);
    batch_append(twins, batch);
}

void twins_append(struct twins *twins, int batches)
{
    for (int i = 0; i < batches; i++) {
        int producer = (int)random_between(&twins->random, -2, TWINS_PRODUCERS - 1);
        twins->epoch += random_chance(&twins->random, 1, 15);
        if (producer >= 0 && random_chance(&twins->random, 2, 5))
            marker_append(twins, producer);
        else
            records_append(twins, producer);
    }
}

void twins_settle(struct twins *twins)
{
    struct log *both[] = {twins->plain.log, twins->tiered.log};
    for (int producer = 0; producer < TWINS_PRODUCERS; producer++)
        marker_append(twins, producer);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(fixture_sync(both[i]), ERROR_NONE);
        log_visible_advance(both[i], log_end_offset(both[i]));
    }
}

void twins_copy(struct log *from, struct log *to)
{
    while (log_end_offset(to) < log_end_offset(from)) {
        uint8_t bytes[1000];
        struct log_slice slice;
        struct codec_context codecs;
        struct batch_facts facts;
        size_t size;
        assert_int_equal(log_read(from, log_end_offset(to), 1, true, LOG_READ_END, NULL, &slice),
                         ERROR_NONE);
        assert_true(slice.size <= sizeof bytes);
        assert_int_equal(storage_read(slice.file, slice.position, bytes, slice.size, &size),
                         ERROR_NONE);
        codec_context_init(&codecs);
        assert_int_equal(batch_validate_log(bytes, size, 1 << 20, &codecs, &facts), ERROR_NONE);
        assert_int_equal(log_append_replica(to, &facts, 1), ERROR_NONE);
        codec_context_done(&codecs);
        log_slice_release(&slice);
    }
    log_visible_advance(to, log_end_offset(to));
}

/* ---- pieces ---- */

bool twins_cut(struct twins *twins, struct log *log, size_t bytes)
{
    uint32_t index = twins->piece_count;
    if (index > 0 && twins->pieces[index - 1].end_offset < log_start_offset(log)) {
        twins_pieces_drop(twins, 0);
        index = 0;
    }
    assert_true(index < TWINS_PIECES_MAX);
    struct log_piece *piece = &twins->pieces[index];
    struct log_cut_options options = {.base_offset =
                                          index > 0 ? piece[-1].end_offset : log_start_offset(log),
                                      .end_offset = log_stable_offset(log),
                                      .bytes = bytes};
    struct log_cut *cut = NULL;
    enum error error;
    TWINS_ASK(twins, error, log_cut_begin(log, &options, &twins->lookup, &cut));
    if (error == ERROR_NONE)
        error = log_cut_run(cut, piece, &twins->payloads[index]);
    log_cut_free(cut);
    if (error == ERROR_NOT_FOUND)
        return false;
    assert_int_equal(error, ERROR_NONE);
    store_be32(piece->id.bytes, index);
    piece->object_bytes = (uint32_t)twins->payloads[index]->size;
    twins->piece_count++;
    return true;
}

struct slice twins_payload(const struct twins *twins, uint32_t index)
{
    return slice_from(twins->payloads[index]->data, twins->payloads[index]->size);
}

void twins_pieces_drop(struct twins *twins, uint32_t first)
{
    while (twins->piece_count > first) {
        uint32_t index = --twins->piece_count;
        buffer_unref(twins->payloads[index]);
        piece_file_close(twins->files[index]);
        twins->files[index] = NULL;
    }
}

enum error twins_retain(struct twins *twins, struct log *log, int64_t wall_clock_ms)
{
    struct piece_array *array = piece_array_new(twins->piece_count, twins->piece_count);
    if (array == NULL)
        return ERROR_OUT_OF_MEMORY;
    memcpy(array->pieces, twins->pieces, twins->piece_count * sizeof *twins->pieces);
    enum error error = log_pieces_offer(log, array, array->pieces, twins->piece_count);
    piece_array_unref(array);
    for (uint32_t gone = 1; error == ERROR_NONE && gone > 0;) {
        error = log_retention(log, wall_clock_ms, &gone);
        fixture_remove_deleted(log, INT64_MAX);
    }
    return error;
}

/* ---- comparing ---- */

static uint8_t *slice_load(const struct log_slice *slice)
{
    uint8_t *bytes = malloc(slice->size);
    size_t size;
    assert_int_equal(storage_read(slice->file, slice->position, bytes, slice->size, &size),
                     ERROR_NONE);
    assert_int_equal(size, slice->size);
    return bytes;
}

static bool is_listed(const struct log_aborted *aborted, uint32_t count,
                      const struct batch_header *header)
{
    for (uint32_t i = 0; i < count; i++) {
        if (aborted[i].producer_id == header->producer_id &&
            aborted[i].first_offset <= header->base_offset &&
            aborted[i].last_offset > header->base_offset)
            return true;
    }
    return false;
}

/* A checksum of the batches that a consumer takes. */
static uint32_t batches_sum(struct twins *twins, struct log *log, enum log_read_limit limit)
{
    uint32_t sum = 0;
    for (int64_t offset = log_start_offset(log);;) {
        struct log_slice slice;
        struct log_aborted *aborted = NULL;
        struct batch_header header;
        struct arena arena;
        uint32_t count = 0;
        size_t most = (size_t)random_between(&twins->random, 1, 4000);
        TWINS_MUST(twins, log_read(log, offset, most, true, limit, &twins->lookup, &slice));
        if (slice.size == 0)
            return sum;
        arena_init(&arena, 1 << 20);
        if (limit == LOG_READ_STABLE)
            assert_int_equal(
                log_aborted_between(log, offset, slice.end_offset, &arena, &aborted, &count),
                ERROR_NONE);
        uint8_t *bytes = slice_load(&slice);
        for (size_t at = 0; batch_header_read(bytes + at, slice.size - at, &header) == ERROR_NONE;
             at += header.size) {
            if (batch_is_control(&header) || !is_listed(aborted, count, &header))
                sum = crc32c(sum, bytes + at, header.size);
            offset = batch_last_offset(&header) + 1;
        }
        free(bytes);
        arena_done(&arena);
        log_slice_release(&slice);
    }
}

/* Adds the records of a batch from `position` on to the checksum, and moves *at behind them. */
static void lines_sum(const struct batch_header *header, uint64_t position, uint64_t *at,
                      uint32_t *sum)
{
    struct codec_context codecs;
    struct record_walk walk;
    struct record record;
    codec_context_init(&codecs);
    assert_int_equal(record_walk_init(&walk, header, &codecs, 1 << 20), ERROR_NONE);
    while (!batch_is_control(header) && record_walk_next(&walk, &record)) {
        if (*at >= position)
            *sum = crc32c(*sum, &record.offset, sizeof record.offset);
        *at += record.value.size + 1;
    }
    record_walk_done(&walk);
    codec_context_done(&codecs);
}

/* A checksum of the offsets that a reader of a file meets. */
static uint32_t text_sum(struct twins *twins, struct log *log, enum log_view view)
{
    uint32_t sum = 0;
    uint64_t position = log_view_start(log, view);
    while (position < log_view_end(log, view)) {
        struct log_text_location location;
        struct batch_header header;
        TWINS_MUST(twins, log_view_locate(log, view, position, &twins->lookup, &location));
        if (random_chance(&twins->random, 1, 2))
            assert_int_equal(log_view_extend(log, view, 2000, &location), ERROR_NONE);
        uint8_t *bytes = slice_load(&location.slice);
        uint64_t text = location.text_position;
        for (uint32_t at = 0, hole = 0; at < location.slice.size;) {
            if (hole < location.hole_count && location.holes[hole].position == at) {
                at += location.holes[hole++].size;
                continue;
            }
            assert_int_equal(batch_header_read(bytes + at, location.slice.size - at, &header),
                             ERROR_NONE);
            lines_sum(&header, position, &text, &sum);
            at += (uint32_t)header.size;
        }
        assert_true(location.text_position <= position && text > position);
        position = text;
        free(bytes);
        memory_free(location.holes);
        log_slice_release(&location.slice);
    }
    assert_int_equal(position, log_view_end(log, view));
    return sum;
}

static void view_compare(struct twins *twins, struct log *log, enum log_view view)
{
    struct log *plain = twins->plain.log;
    uint64_t shift = log_view_start(log, view) - log_view_start(plain, view);
    int64_t end = view == LOG_VIEW_ALL ? log_visible_offset(log) : log_stable_offset(log);
    assert_int_equal(log_view_end(log, view) - shift, log_view_end(plain, view));
    assert_int_equal(text_sum(twins, log, view), text_sum(twins, plain, view));
    for (int i = 0; i < 6; i++) {
        int64_t offset = random_between(&twins->random, log_start_offset(log), end);
        int64_t count = random_between(&twins->random, 0, i < 3 ? 20 : offset);
        uint64_t position, expected;
        struct log_last last, expected_last;
        TWINS_MUST(twins, log_view_of_offset(log, view, offset, &twins->lookup, &position));
        assert_int_equal(log_view_of_offset(plain, view, offset, NULL, &expected), ERROR_NONE);
        assert_int_equal(position - shift, expected);
        TWINS_MUST(twins, log_view_last(log, view, offset, count, &twins->lookup, &last));
        assert_int_equal(log_view_last(plain, view, offset, count, NULL, &expected_last),
                         ERROR_NONE);
        assert_int_equal(last.count, expected_last.count);
        assert_int_equal(last.offset, expected_last.offset);
    }
}

static void found_compare(struct log_found found, struct log_found expected)
{
    assert_int_equal(found.offset, expected.offset);
    assert_int_equal(found.timestamp, expected.timestamp);
    assert_int_equal(found.leader_epoch, expected.leader_epoch);
}

static void times_compare(struct twins *twins, struct log *log)
{
    struct log *plain = twins->plain.log;
    struct log_found found, expected;
    for (int i = 0; i < 6; i++) {
        int64_t offset = random_between(&twins->random, log_start_offset(log), log_end_offset(log));
        int64_t timestamp = fixture_timestamp(offset) - 30;
        TWINS_MUST(twins, log_find_timestamp(log, timestamp, &twins->lookup, &found));
        assert_int_equal(log_find_timestamp(plain, timestamp, NULL, &expected), ERROR_NONE);
        found_compare(found, expected);
        if (offset < log_end_offset(log))
            assert_int_equal(log_epoch_at(log, offset), log_epoch_at(plain, offset));
    }
    TWINS_MUST(twins, log_find_max_timestamp(log, &twins->lookup, &found));
    assert_int_equal(log_find_max_timestamp(plain, NULL, &expected), ERROR_NONE);
    /* A batch that holds the log start may hide the rest of its segment or piece. */
    if (log_start_offset(log) == 0)
        found_compare(found, expected);
    assert_true(log_largest_timestamp(log) >= found.timestamp);
}

void twins_compare(struct twins *twins, struct log *log)
{
    struct log *plain = twins->plain.log;
    TWINS_MUST(twins, log_start_find(log, &twins->lookup));
    assert_int_equal(log_start_offset(log), log_start_offset(plain));
    assert_int_equal(log_end_offset(log), log_end_offset(plain));
    assert_int_equal(log_stable_offset(log), log_stable_offset(plain));
    if (log_start_offset(log) == 0)
        assert_int_equal(log_size_bytes(log), log_size_bytes(plain));
    for (enum log_read_limit limit = LOG_READ_VISIBLE; limit <= LOG_READ_STABLE; limit++)
        assert_int_equal(batches_sum(twins, log, limit), batches_sum(twins, plain, limit));
    view_compare(twins, log, LOG_VIEW_ALL);
    view_compare(twins, log, LOG_VIEW_COMMITTED);
    times_compare(twins, log);
}
