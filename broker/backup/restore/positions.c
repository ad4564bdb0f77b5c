/* SPDX-License-Identifier: Apache-2.0 */
/* The rules are the coordinator's (group/store.c): an offset in a transaction waits for its marker,
 * and then the newest record holds. */
#include "backup/restore/positions.h"

#include "base/arena.h"
#include "record/walk.h"
#include "wire/group_records.h"
#include "wire/reader.h"
#include "wire/share_state_records.h"

enum { KEY_VERSION_MAX = 1, VALUE_VERSION_MAX = 4, ARENA_BYTES = 1 << 20 };
enum { SHARE_SNAPSHOT = 0, SHARE_UPDATE = 1 };

void positions_init(struct positions *positions, const char *directory)
{
    *positions = (struct positions){.directory = directory};
    list_init(&positions->pending);
}

static size_t key_size(const struct position *position)
{
    return sizeof position->partition + position->group.size;
}

static void position_free(struct positions *positions, struct position *position)
{
    positions->bytes -= sizeof *position + key_size(position) + position->metadata.size;
    memory_free(position);
}

/* Takes the position. */
static enum error position_commit(struct positions *positions, struct position *position)
{
    struct position *known;
    HASH_FIND(hh, positions->committed, position->bytes, key_size(position), known);
    if (known != NULL && known->log_offset > position->log_offset) {
        position_free(positions, position);
        return ERROR_NONE;
    }
    if (known != NULL) {
        HASH_DEL(positions->committed, known);
        position_free(positions, known);
    }
    HASH_ADD_KEYPTR(hh, positions->committed, position->bytes, key_size(position), position);
    if (position->hh.tbl != NULL)
        return ERROR_NONE;
    position_free(positions, position);
    return ERROR_OUT_OF_MEMORY;
}

static enum error transaction_end(struct positions *positions, int64_t producer_id, bool commits)
{
    enum error error = ERROR_NONE;
    for (struct list *link = positions->pending.next, *next;
         link != &positions->pending && error == ERROR_NONE; link = next) {
        struct position *position = container_of(link, struct position, link);
        next = link->next;
        if (position->producer_id != producer_id)
            continue;
        list_remove(link);
        if (commits)
            error = position_commit(positions, position);
        else
            position_free(positions, position);
    }
    return error;
}

static enum error position_add(struct positions *positions, const struct batch_header *header,
                               int64_t log_offset, const struct offset_commit_key *key,
                               const struct offset_commit_value *value)
{
    size_t size =
        sizeof(struct position) + sizeof key->partition + key->group.size + value->metadata.size;
    if (positions->bytes + size > POSITIONS_BYTES_MAX)
        return ERROR_TOO_LARGE;
    struct position *position = memory_allocate(size);
    if (position == NULL)
        return ERROR_OUT_OF_MEMORY;
    uint8_t *group = position->bytes + sizeof key->partition;
    *position =
        (struct position){.producer_id = header->producer_id,
                          .log_offset = log_offset,
                          .group = slice_from(group, key->group.size),
                          .metadata = slice_from(group + key->group.size, value->metadata.size),
                          .partition = key->partition,
                          .leader_epoch = value->leader_epoch,
                          .offset = value->offset};
    memcpy(position->bytes, &key->partition, sizeof key->partition);
    if (key->group.size > 0)
        memcpy(group, key->group.data, key->group.size);
    if (value->metadata.size > 0)
        memcpy(group + key->group.size, value->metadata.data, value->metadata.size);
    positions->bytes += size;
    if (!batch_is_transactional(header))
        return position_commit(positions, position);
    list_push(&positions->pending, &position->link);
    return ERROR_NONE;
}

/* The rules are those of share/state_records.c. */
static enum error start_take(struct positions *positions, const struct batch_header *header,
                             const struct record *record, struct arena *arena)
{
    struct share_snapshot_key key;
    struct share_snapshot_value snapshot = {.start_offset = -1};
    struct share_update_value update = {.start_offset = -1};
    struct reader reader;
    reader_init(&reader, record->key);
    int16_t type = read_int16(&reader);
    if (type != SHARE_SNAPSHOT && type != SHARE_UPDATE)
        return ERROR_NONE;
    enum error error = share_snapshot_key_decode(&reader, 0, arena, &key);
    if (error != ERROR_NONE || !uuid_equals(&key.topic_id, &positions->shared_id))
        return error;
    if (!slice_is_null(record->value)) {
        reader_init(&reader, record->value);
        if (read_int16(&reader) != 0)
            return ERROR_UNSUPPORTED_VERSION;
        error = type == SHARE_SNAPSHOT ? share_snapshot_value_decode(&reader, 0, arena, &snapshot)
                                       : share_update_value_decode(&reader, 0, arena, &update);
    }
    if (error != ERROR_NONE || (type == SHARE_UPDATE && update.start_offset < 0))
        return error;
    struct offset_commit_key place = {.group = key.group_id, .partition = key.partition};
    struct offset_commit_value start = {.offset = type == SHARE_SNAPSHOT ? snapshot.start_offset
                                                                         : update.start_offset};
    return position_add(positions, header, record->offset, &place, &start);
}

static enum error record_take(struct positions *positions, const struct batch_header *header,
                              const struct record *record, struct arena *arena)
{
    struct control_record control;
    struct offset_commit_key key;
    struct offset_commit_value value = {.offset = -1};
    struct reader reader;
    if (batch_is_control(header))
        return control_record_read(record, &control) == ERROR_NONE && control.is_transaction_end
                   ? transaction_end(positions, header->producer_id, control.is_commit)
                   : ERROR_NONE;
    if (record->key.size < sizeof(int16_t))
        return ERROR_NONE;
    if (!uuid_is_zero(&positions->shared_id))
        return start_take(positions, header, record, arena);
    reader_init(&reader, record->key);
    int16_t version = read_int16(&reader);
    if (version < 0 || version > KEY_VERSION_MAX) /* The other records are about members. */
        return ERROR_NONE;
    enum error error = offset_commit_key_decode(&reader, 0, arena, &key);
    if (error != ERROR_NONE || !slice_equals_text(key.topic, positions->directory))
        return error;
    if (!slice_is_null(record->value)) {
        reader_init(&reader, record->value);
        version = read_int16(&reader);
        error = version < 0 || version > VALUE_VERSION_MAX
                    ? ERROR_UNSUPPORTED_VERSION
                    : offset_commit_value_decode(&reader, version, arena, &value);
    }
    return error != ERROR_NONE ? error
                               : position_add(positions, header, record->offset, &key, &value);
}

enum error positions_read(struct positions *positions, struct slice batches, int64_t from_offset,
                          int64_t to_offset)
{
    struct codec_context codec;
    struct arena arena;
    struct batch_header header;
    enum error error = ERROR_NONE;
    codec_context_init(&codec);
    arena_init(&arena, ARENA_BYTES);
    for (size_t at = 0; at < batches.size && error == ERROR_NONE; at += header.size) {
        struct record_walk walk;
        struct record record;
        error = batch_header_read(batches.data + at, batches.size - at, &header);
        if (error == ERROR_NONE && !batch_crc_valid(header.bytes, header.size))
            error = ERROR_CORRUPT_MESSAGE;
        if (error != ERROR_NONE)
            break;
        if (batch_last_offset(&header) < from_offset || header.base_offset >= to_offset)
            continue;
        error = record_walk_init(&walk, &header, &codec, CODEC_DECOMPRESSED_BYTES_MAX);
        for (; error == ERROR_NONE && record_walk_next(&walk, &record); arena_reset(&arena))
            error = record_take(positions, &header, &record, &arena);
        error = error != ERROR_NONE ? error : walk.error;
        record_walk_done(&walk);
    }
    arena_done(&arena);
    codec_context_done(&codec);
    return error;
}

static int position_compare(const struct position *a, const struct position *b)
{
    if (a->group.size != b->group.size)
        return a->group.size < b->group.size ? -1 : 1;
    return memcmp(a->group.data, b->group.data, a->group.size);
}

void positions_sort(struct positions *positions)
{
    HASH_SORT(positions->committed, position_compare);
}

void positions_clear(struct positions *positions)
{
    struct position *position = positions->committed;
    HASH_CLEAR(hh, positions->committed);
    for (struct position *next; position != NULL; position = next) {
        next = position->hh.next;
        position_free(positions, position);
    }
    for (struct list *link; (link = list_take(&positions->pending)) != NULL;)
        position_free(positions, container_of(link, struct position, link));
}
