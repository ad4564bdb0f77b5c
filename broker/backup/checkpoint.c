/* SPDX-License-Identifier: Apache-2.0 */
/* Names of checkpoints, and their bytes: one Zstandard frame of the fields of struct checkpoint. */
#include "backup/checkpoint.h"

#include "backup/transfers.h"
#include "base/calendar.h"
#include "base/memory.h"
#include "catalog/bytes.h"
#include "record/codec.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    ROW_BYTES = 49 + MANIFEST_HEAD_BYTES,
    TAIL_BYTES = 24,
    SPAN_BYTES = 24,
    TOPIC_BYTES_MIN = 68,
    STAMP_BYTES = 20, /* "20261226-153203-123-" */
    NAME_BYTES = STAMP_BYTES + 4
};

#define TIME_MS_MAX INT64_C(253402300799999)

/* ---- names ---- */

struct checkpoint_name checkpoint_name_make(const struct uuid *generation, int64_t time_ms,
                                            uint16_t random, bool is_whole)
{
    time_ms = time_ms < 0 ? 0 : time_ms > TIME_MS_MAX ? TIME_MS_MAX : time_ms;
    struct checkpoint_name name = {
        .generation = *generation, .time_ms = time_ms, .is_whole = is_whole};
    char date[CALENDAR_TEXT_BYTES] = "";
    struct calendar_time time = {time_ms / 1000, (int32_t)(time_ms % 1000 * 1000000)};
    (void)calendar_print(time, 3, date);
    (void)snprintf(name.text, sizeof name.text, "%.4s%.2s%.2s-%.2s%.2s%.2s-%.3s-%04x%s", date,
                   date + 5, date + 8, date + 11, date + 14, date + 17, date + 20, random,
                   is_whole ? "" : "-torn");
    return name;
}

static bool name_read(const struct uuid *generation, struct slice slice,
                      struct checkpoint_name *ret_name)
{
    char text[CHECKPOINT_NAME_BYTES] = "", date[CALENDAR_TEXT_BYTES];
    struct calendar_time time;
    if (slice.size < NAME_BYTES || slice.size >= sizeof text)
        return false;
    memcpy(text, slice.data, slice.size);
    (void)snprintf(date, sizeof date, "%.4s-%.2s-%.2sT%.2s:%.2s:%.2s.%.3sZ", text, text + 4,
                   text + 6, text + 9, text + 11, text + 13, text + 16);
    if (!calendar_parse(slice_of(date), &time))
        return false;
    *ret_name = checkpoint_name_make(generation, time.seconds * 1000 + time.nanoseconds / 1000000,
                                     (uint16_t)strtoul(text + STAMP_BYTES, NULL, 16),
                                     slice.size == NAME_BYTES);
    return slice_equals(slice_of(ret_name->text), slice);
}

void checkpoint_key(const struct checkpoint_name *name, char ret_key[BUCKET_KEY_BYTES])
{
    object_folder(OBJECT_CHECKPOINT, &name->generation, ret_key);
    size_t size = strlen(ret_key);
    (void)snprintf(ret_key + size, BUCKET_KEY_BYTES - size, "%s", name->text);
}

bool checkpoint_key_read(const char *key, struct checkpoint_name *ret_name)
{
    struct uuid generation;
    char folder[BUCKET_KEY_BYTES];
    if (!object_hex_read(key, &generation))
        return false;
    object_folder(OBJECT_CHECKPOINT, &generation, folder);
    size_t size = strlen(folder);
    return strncmp(key, folder, size) == 0 &&
           name_read(&generation, slice_of(key + size), ret_name);
}

/* ---- rows ---- */

int checkpoint_row_compare(const void *a, const void *b)
{
    const struct checkpoint_row *one = a, *other = b;
    int order = memcmp(&one->topic_id, &other->topic_id, UUID_BYTES);
    return order != 0 ? order
                      : (one->partition > other->partition) - (one->partition < other->partition);
}

enum error checkpoint_image_open(struct executor *executor, const struct checkpoint *checkpoint,
                                 struct catalog **ret_image, struct failure *failure)
{
    *ret_image = NULL;
    enum error error = catalog_new(executor, ret_image);
    if (error == ERROR_NONE)
        error = catalog_restore(*ret_image, checkpoint->image.data, checkpoint->image.size);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "read the catalog of checkpoint %s",
                          checkpoint->name.text);
    return ERROR_NONE;
}

struct failure checkpoint_behind(const struct checkpoint *checkpoint, const struct catalog *image,
                                 const struct uuid *topic_id)
{
    const struct checkpoint_row *first = NULL;
    struct failure failure = {0};
    uint32_t count = 0;
    for (uint32_t i = 0; i < checkpoint->row_count; i++) {
        const struct checkpoint_row *row = &checkpoint->rows[i];
        if (row->is_behind && (uuid_is_zero(topic_id) || uuid_equals(topic_id, &row->topic_id)) &&
            count++ == 0)
            first = row;
    }
    if (first == NULL)
        return failure;
    const struct catalog_topic *topic = catalog_held_find_id(image, &first->topic_id);
    (void)failure_because(&failure, ERROR_OFFSET_NOT_AVAILABLE,
                          "the checkpoint may lack newer records of %u partition%s, such as "
                          "%.80s/%d from offset %lld on",
                          count, count == 1 ? "" : "s", topic == NULL ? "?" : topic->name,
                          first->partition, (long long)first->end_offset);
    return failure;
}

const struct checkpoint_row *checkpoint_row_find(const struct checkpoint *checkpoint,
                                                 const struct uuid *topic_id, int32_t partition)
{
    struct checkpoint_row key = {.topic_id = *topic_id, .partition = partition};
    if (checkpoint->row_count == 0)
        return NULL;
    return bsearch(&key, checkpoint->rows, checkpoint->row_count, sizeof key,
                   checkpoint_row_compare);
}

/* ---- encoding ---- */

static void row_put(struct bytes_writer *writer, const struct checkpoint_row *row)
{
    uint8_t head[MANIFEST_HEAD_BYTES] = {0};
    put_uuid(writer, &row->topic_id);
    put_u32(writer, (uint32_t)row->partition);
    put_u64(writer, (uint64_t)row->start_offset);
    put_u64(writer, (uint64_t)row->end_offset);
    put_u32(writer, (uint32_t)row->last_epoch);
    put_u8(writer, row->is_behind);
    put_u32(writer, row->first_tail);
    put_u32(writer, row->span_count);
    if (!uuid_is_zero(&row->manifest.id))
        manifest_head_encode(&row->manifest, head);
    put_bytes(writer, head, sizeof head);
}

static void topics_put(struct bytes_writer *writer, const struct checkpoint_gone *topics,
                       uint32_t count)
{
    put_u32(writer, count);
    for (uint32_t i = 0; i < count; i++) {
        put_string(writer, slice_of(topics[i].name));
        put_uuid(writer, &topics[i].topic_id);
        put_uuid(writer, &topics[i].last.generation);
        put_string(writer, slice_of(topics[i].last.text));
        put_u64(writer, (uint64_t)topics[i].gone_ms);
    }
}

static void fields_put(struct bytes_writer *writer, const struct checkpoint *checkpoint)
{
    put_u64(writer, (uint64_t)checkpoint->catalog_index);
    put_u64(writer, checkpoint->catalog_hash);
    put_u32(writer, (uint32_t)checkpoint->writer_id);
    put_uuid(writer, &checkpoint->writer_incarnation);
    put_u32(writer, checkpoint->tail_count);
    for (uint32_t i = 0; i < checkpoint->tail_count; i++) {
        put_uuid(writer, &checkpoint->tails[i].id);
        put_u32(writer, checkpoint->tails[i].object_bytes);
        put_u32(writer, checkpoint->tails[i].index_bytes);
    }
    put_u32(writer, checkpoint->span_count);
    for (uint32_t i = 0; i < checkpoint->span_count; i++) {
        put_u32(writer, checkpoint->spans[i].first_tail);
        put_u32(writer, checkpoint->spans[i].last_tail);
        put_u64(writer, (uint64_t)checkpoint->spans[i].base_offset);
        put_u64(writer, (uint64_t)checkpoint->spans[i].end_offset);
    }
    put_u32(writer, checkpoint->row_count);
    for (uint32_t i = 0; i < checkpoint->row_count; i++)
        row_put(writer, &checkpoint->rows[i]);
    topics_put(writer, checkpoint->gone, checkpoint->gone_count);
    topics_put(writer, checkpoint->live, checkpoint->live_count);
    if (checkpoint->image.size > 0)
        put_bytes(writer, checkpoint->image.data, checkpoint->image.size);
}

enum error checkpoint_encode(const struct checkpoint *checkpoint, struct buffer **ret_object)
{
    struct bytes_writer writer = {0};
    struct codec_context codec;
    struct buffer *frame = NULL;
    fields_put(&writer, checkpoint);
    codec_context_init(&codec);
    enum error error = writer.refused ? ERROR_OUT_OF_MEMORY : ERROR_TOO_LARGE;
    if (!writer.failed && writer.size <= CHECKPOINT_BYTES_MAX)
        error = codec_compress(&codec, CODEC_ZSTD, codec_level_default(CODEC_ZSTD),
                               slice_from(writer.data, writer.size), 0, &frame);
    codec_context_done(&codec);
    memory_free(writer.data);
    if (error != ERROR_NONE)
        return error;
    struct buffer *object = buffer_new(frame->size + OBJECT_TRAILER_BYTES);
    if (object != NULL) {
        char key[BUCKET_KEY_BYTES];
        checkpoint_key(&checkpoint->name, key);
        memcpy(object->data, frame->data, frame->size);
        object->size = frame->size;
        object_seal(object, OBJECT_CHECKPOINT, key);
        *ret_object = object;
    }
    buffer_unref(frame);
    return object == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

/* ---- decoding ---- */

struct decoder {
    struct bytes_reader reader;
    bool is_refused; /* Memory was. */
};

/* After a failure *ret_count is 0. */
static void *array_take(struct decoder *decoder, size_t least_bytes, size_t size,
                        uint32_t *ret_count)
{
    uint32_t count = take_count(&decoder->reader, least_bytes);
    void *array = decoder->reader.failed ? NULL : memory_allocate_array(count, size);
    decoder->is_refused |= array == NULL && !decoder->reader.failed;
    decoder->reader.failed |= array == NULL;
    *ret_count = array == NULL ? 0 : count;
    return array;
}

static void tails_take(struct decoder *decoder, struct checkpoint *checkpoint)
{
    struct bytes_reader *reader = &decoder->reader;
    checkpoint->tails =
        array_take(decoder, TAIL_BYTES, sizeof *checkpoint->tails, &checkpoint->tail_count);
    for (uint32_t i = 0; i < checkpoint->tail_count; i++) {
        struct tail_name *tail = &checkpoint->tails[i];
        tail->id = take_uuid(reader);
        tail->object_bytes = take_u32(reader);
        tail->index_bytes = take_u32(reader);
        reader->failed |= tail->object_bytes > BUCKET_OBJECT_BYTES_MAX ||
                          tail->index_bytes < tail_index_bytes(0) ||
                          (uint64_t)tail->index_bytes + OBJECT_TRAILER_BYTES > tail->object_bytes;
    }
    checkpoint->spans =
        array_take(decoder, SPAN_BYTES, sizeof *checkpoint->spans, &checkpoint->span_count);
    for (uint32_t i = 0; i < checkpoint->span_count; i++) {
        struct checkpoint_span *span = &checkpoint->spans[i];
        span->first_tail = take_u32(reader);
        span->last_tail = take_u32(reader);
        span->base_offset = (int64_t)take_u64(reader);
        span->end_offset = (int64_t)take_u64(reader);
        reader->failed |=
            span->first_tail > span->last_tail || span->last_tail >= checkpoint->tail_count;
    }
}

static bool row_take(struct bytes_reader *reader, struct checkpoint_row *row)
{
    static const uint8_t no_head[MANIFEST_HEAD_BYTES] = {0};
    row->topic_id = take_uuid(reader);
    row->partition = (int32_t)take_u32(reader);
    row->start_offset = (int64_t)take_u64(reader);
    row->end_offset = (int64_t)take_u64(reader);
    row->last_epoch = (int32_t)take_u32(reader);
    row->is_behind = take_flag(reader);
    row->first_tail = take_u32(reader);
    row->span_count = take_u32(reader);
    if (reader->failed) /* Otherwise the count of rows has shown that the head is there. */
        return false;
    const uint8_t *head = reader->at;
    reader->at += MANIFEST_HEAD_BYTES;
    if (memcmp(head, no_head, sizeof no_head) != 0 && !manifest_head_decode(head, &row->manifest))
        return false;
    return row->partition >= 0 && row->start_offset >= 0 && row->last_epoch >= -1 &&
           checkpoint_row_floor(row) <= row->end_offset;
}

static void rows_take(struct decoder *decoder, struct checkpoint *checkpoint)
{
    struct checkpoint_row *rows =
        array_take(decoder, ROW_BYTES, sizeof *rows, &checkpoint->row_count);
    uint64_t spans = 0;
    checkpoint->rows = rows;
    for (uint32_t i = 0; i < checkpoint->row_count && !decoder->reader.failed; i++) {
        if (!row_take(&decoder->reader, &rows[i]) ||
            (i > 0 && checkpoint_row_compare(&rows[i - 1], &rows[i]) >= 0))
            decoder->reader.failed = true;
        spans += rows[i].span_count;
    }
    decoder->reader.failed |= spans != checkpoint->span_count;
}

static struct checkpoint_gone *topics_take(struct decoder *decoder, uint32_t *ret_count)
{
    struct bytes_reader *reader = &decoder->reader;
    struct checkpoint_gone *topics =
        array_take(decoder, TOPIC_BYTES_MIN, sizeof *topics, ret_count);
    for (uint32_t i = 0; i < *ret_count && !reader->failed; i++) {
        struct slice name = take_string(reader);
        topics[i].topic_id = take_uuid(reader);
        struct uuid generation = take_uuid(reader);
        struct slice last = take_string(reader);
        topics[i].gone_ms = (int64_t)take_u64(reader);
        if (reader->failed || !topic_name_valid(name) || topics[i].gone_ms < 0 ||
            !name_read(&generation, last, &topics[i].last))
            reader->failed = true;
        else
            memcpy(topics[i].name, name.data, name.size);
    }
    return topics;
}

static enum error fields_take(struct slice bytes, struct checkpoint *checkpoint)
{
    struct decoder decoder = {.reader = {.at = bytes.data, .end = bytes.data + bytes.size}};
    struct bytes_reader *reader = &decoder.reader;
    checkpoint->catalog_index = (int64_t)take_u64(reader);
    checkpoint->catalog_hash = take_u64(reader);
    checkpoint->writer_id = (int32_t)take_u32(reader);
    checkpoint->writer_incarnation = take_uuid(reader);
    tails_take(&decoder, checkpoint);
    rows_take(&decoder, checkpoint);
    checkpoint->gone = topics_take(&decoder, &checkpoint->gone_count);
    checkpoint->live = topics_take(&decoder, &checkpoint->live_count);
    if (reader->failed)
        return decoder.is_refused ? ERROR_OUT_OF_MEMORY : ERROR_CORRUPT_MESSAGE;
    size_t size = (size_t)(reader->end - reader->at);
    checkpoint->memory = memory_copy_text(reader->at, size);
    checkpoint->image = slice_from(checkpoint->memory, size);
    return checkpoint->memory == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

enum error checkpoint_decode(const struct checkpoint_name *name, struct slice payload,
                             struct checkpoint **ret_checkpoint)
{
    struct checkpoint *checkpoint = memory_new(sizeof *checkpoint);
    checkpoint->name = *name;
    struct codec_context codec;
    struct slice bytes = SLICE_NULL;
    codec_context_init(&codec);
    enum error error = codec_decompress(&codec, CODEC_ZSTD, payload, CHECKPOINT_BYTES_MAX, &bytes);
    if (error == ERROR_NONE)
        error = bytes.size == 0 ? ERROR_CORRUPT_MESSAGE : fields_take(bytes, checkpoint);
    codec_context_done(&codec);
    if (error != ERROR_NONE) {
        checkpoint_free(checkpoint);
        return error == ERROR_OUT_OF_MEMORY ? error : ERROR_CORRUPT_MESSAGE;
    }
    *ret_checkpoint = checkpoint;
    return ERROR_NONE;
}

void checkpoint_free(struct checkpoint *checkpoint)
{
    if (checkpoint == NULL)
        return;
    memory_free(checkpoint->rows);
    memory_free(checkpoint->tails);
    memory_free(checkpoint->gone);
    memory_free(checkpoint->live);
    memory_free(checkpoint->spans);
    memory_free(checkpoint->memory);
    memory_free(checkpoint);
}

/* ---- loading ---- */

struct checkpoint_load {
    struct bucket_request request;
    struct checkpoint_name name;
    struct checkpoint *checkpoint;
};

static void load_arrived(struct bucket_request *request)
{
    struct checkpoint_load *load = container_of(request, struct checkpoint_load, request);
    struct slice payload;
    request->error = object_open(slice_from(request->body->data, request->body->size),
                                 OBJECT_CHECKPOINT, request->key, &payload, &request->failure);
    if (request->error != ERROR_NONE)
        return;
    request->error = checkpoint_decode(&load->name, payload, &load->checkpoint);
    if (request->error == ERROR_CORRUPT_MESSAGE)
        (void)failure_because(&request->failure, request->error,
                              "%s is damaged: it is no checkpoint", request->key);
}

enum error checkpoint_load_await(struct procedure *self, struct bucket *bucket,
                                 const struct checkpoint_name *name,
                                 struct checkpoint **ret_checkpoint, struct failure *ret_failure)
{
    struct checkpoint_load load = {.name = *name};
    char key[BUCKET_KEY_BYTES];
    checkpoint_key(name, key);
    bucket_request_init(&load.request, bucket, BUCKET_GET, key);
    load.request.size = CHECKPOINT_BYTES_MAX + CHECKPOINT_BYTES_MAX / 64;
    load.request.arrived = load_arrived;
    enum error error = transfer_await(self, &load.request, ret_failure);
    if (error != ERROR_NONE)
        checkpoint_free(load.checkpoint);
    *ret_checkpoint = error == ERROR_NONE ? load.checkpoint : NULL;
    return error;
}
