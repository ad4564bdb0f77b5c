/* SPDX-License-Identifier: Apache-2.0 */
/* Merges rows and runs, and keeps the manifest. */
#include "fs/kinds/keys/key_store.h"

#include "base/array.h"
#include "base/assertion.h"
#include "base/crc32c.h"
#include "base/memory.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    MANIFEST_MAGIC = 0x4B455932, /* Changes with any layout, and with the byte order. */
    RUNS_WANTED = 32,
    SMALL_RUNS_WANTED = 4,
    /* Values are copied while the index is small, or `grep -r` would read a batch for each key. */
    VALUE_BYTES_MAX = 8 << 10,
    VALUE_ROOM_BYTES = 64 << 20,
    RECORD_EXTRA_BYTES = 32,
    PREFETCH_ROWS = 16,
    RANK_BITS = 6, /* A position in the listing is the order and the rank among equal orders. */
};

/* ---- the newest row of each key and partition, in their order ---- */

struct merge {
    struct key_store *store;
    struct key_cursor cursors[KEY_RUNS_MAX + 2];
    struct key_cursor *heap[KEY_RUNS_MAX + 2];
    uint32_t cursor_count, heap_count;
    enum error error;
    uint64_t last_order; /* The walk ends behind it. */
    bool has_row, is_new_key;
    struct text key; /* These two are those of the last row. */
    int32_t partition;
};

static void heap_sink(struct merge *merge, uint32_t at)
{
    struct key_cursor **heap = merge->heap, *sinking = heap[at];
    for (uint32_t child; (child = 2 * at + 1) < merge->heap_count; at = child) {
        child += child + 1 < merge->heap_count &&
                 key_row_compare(&heap[child + 1]->row, &heap[child]->row) < 0;
        if (key_row_compare(&sinking->row, &heap[child]->row) <= 0)
            break;
        heap[at] = heap[child];
    }
    heap[at] = sinking;
}

static void merge_begin(struct merge *merge, struct key_store *store, uint32_t first_run,
                        bool has_memory, uint64_t order)
{
    struct key_rows *tables[] = {&store->fresh, &store->ahead};
    *merge = (struct merge){.store = store, .last_order = UINT64_MAX};
    for (uint32_t i = first_run; i < store->run_count; i++)
        merge->cursors[merge->cursor_count++].run = &store->runs[i];
    for (size_t i = 0; has_memory && i < 2 && merge->error == ERROR_NONE; i++) {
        merge->error = key_rows_sort(tables[i]);
        merge->cursors[merge->cursor_count++].rows = tables[i];
    }
    for (uint32_t i = 0; i < merge->cursor_count && merge->error == ERROR_NONE; i++) {
        merge->error = key_cursor_seek(&merge->cursors[i], order, &store->failure);
        if (merge->cursors[i].at != NULL)
            merge->heap[merge->heap_count++] = &merge->cursors[i];
    }
    for (uint32_t i = merge->heap_count / 2; i-- > 0;)
        heap_sink(merge, i);
}

static void merge_advance(struct merge *merge)
{
    struct key_store *store = merge->store;
    merge->error =
        store->is_stopped ? ERROR_INTERRUPTED : key_cursor_next(merge->heap[0], &store->failure);
    if (merge->heap[0]->at == NULL)
        merge->heap[0] = merge->heap[--merge->heap_count];
    heap_sink(merge, 0);
}

/* NULL: the end, or an error. */
static const struct key_cursor *merge_next(struct merge *merge)
{
    for (; merge->error == ERROR_NONE && merge->heap_count > 0; merge_advance(merge)) {
        const struct key_row *row = &merge->heap[0]->row;
        if (row->order > merge->last_order)
            break;
        merge->is_new_key = !merge->has_row || !slice_equals(row->key, key_bytes(&merge->key));
        if ((!merge->is_new_key && row->version.partition == merge->partition) ||
            row->version.offset < merge->store->reaches[row->version.partition].start_offset)
            continue;
        merge->has_row = true;
        merge->partition = row->version.partition;
        merge->key.size = 0;
        text_add_bytes(&merge->key, row->key.data, row->key.size);
        return merge->key.failed ? NULL : merge->heap[0];
    }
    return NULL;
}

static enum error merge_end(struct merge *merge)
{
    enum error error = merge->key.failed ? ERROR_OUT_OF_MEMORY : merge->error;
    for (uint32_t i = 0; i < merge->cursor_count; i++)
        text_done(&merge->cursors[i].blocks);
    text_done(&merge->key);
    return error;
}

/* ---- questions ---- */

/* Between partitions only the time tells. At the same time a value beats a tombstone. */
static bool is_later(const struct key_version *version, const struct key_version *other)
{
    return version->timestamp > other->timestamp ||
           (version->timestamp == other->timestamp && version->size >= 0);
}

static enum error found_add(struct key_found *found, const struct key_row *row)
{
    struct key_version *versions =
        memory_resize(found->versions, (found->version_count + 1) * sizeof *versions);
    if (versions == NULL)
        return ERROR_OUT_OF_MEMORY;
    found->versions = versions;
    versions[found->version_count++] = row->version;
    if (found->version_count == 1)
        text_add_bytes(&found->key, row->key.data, row->key.size);
    else if (!is_later(&row->version, &found->latest))
        return ERROR_NONE;
    found->latest = row->version;
    found->has_bytes = !slice_is_null(row->value);
    found->value.size = 0;
    if (found->has_bytes)
        text_add_bytes(&found->value, row->value.data, row->value.size);
    found->has_headers = row->has_headers;
    found->headers.size = 0;
    if (row->headers.size > 0)
        text_add_bytes(&found->headers, row->headers.data, row->headers.size);
    return found->key.failed || found->value.failed || found->headers.failed ? ERROR_OUT_OF_MEMORY
                                                                             : ERROR_NONE;
}

enum error key_store_find(struct key_store *store, const char *name, struct key_found *found)
{
    char other[FILE_NAME_BYTES_MAX + 1];
    struct key_name wanted;
    struct merge merge;
    bool is_valid = key_name_read(name, &wanted);
    ASSERT(is_valid);
    merge_begin(&merge, store, 0, true, wanted.order);
    merge.last_order = wanted.order;
    for (const struct key_cursor *next; (next = merge_next(&merge)) != NULL;) {
        key_name_write(next->row.key, other);
        if (strcmp(name, other) == 0)
            merge.error = found_add(found, &next->row);
    }
    if (found->version_count == 0)
        text_add_bytes(&found->key, wanted.key, wanted.size);
    if (key_found_has_value(found)) {
        const struct key_reach *reach = &store->reaches[found->latest.partition];
        found->is_doubted = reach->is_doubted && found->latest.offset < reach->offset;
    }
    enum error error = merge_end(&merge);
    return found->key.failed ? ERROR_OUT_OF_MEMORY : error;
}

void key_found_done(struct key_found *found)
{
    text_done(&found->key);
    text_done(&found->value);
    text_done(&found->headers);
    memory_free(found->versions);
    *found = (struct key_found){0};
}

enum error key_store_list(struct key_store *store, uint64_t after, uint32_t count,
                          struct listing *listing)
{
    char name[FILE_NAME_BYTES_MAX + 1];
    struct merge merge;
    uint64_t position = 0;
    merge_begin(&merge, store, 0, true,
                after < LISTING_POSITION_MIN ? 0 : (after - LISTING_POSITION_MIN) >> RANK_BITS);
    const struct key_cursor *next = merge_next(&merge);
    while (next != NULL && listing->count < count && !listing->failed) {
        struct key_version latest = next->row.version;
        uint64_t first = (next->row.order << RANK_BITS) + LISTING_POSITION_MIN;
        position = first > position ? first : position + 1;
        key_name_write(next->row.key, name);
        while ((next = merge_next(&merge)) != NULL && !merge.is_new_key)
            if (is_later(&next->row.version, &latest))
                latest = next->row.version;
        if (latest.size >= 0 && position > after)
            listing_add_at(listing, name, position);
    }
    enum error error = merge_end(&merge);
    return listing->failed ? ERROR_OUT_OF_MEMORY : error;
}

/* ---- runs ---- */

/* The id 0 names the manifest. Returns `out`. */
static const char *file_name(const struct key_store *store, uint64_t id,
                             char out[DERIVED_NAME_BYTES])
{
    char topic[UUID_TEXT_BYTES];
    uuid_to_text(&store->topic_id, topic);
    (void)snprintf(out, DERIVED_NAME_BYTES, "%s.keys.%" PRIx64, topic, id);
    return out;
}

static void run_push(struct key_store *store, const struct key_run *run)
{
    ASSERT(store->run_count < KEY_RUNS_MAX);
    store->runs[store->run_count++] = *run;
    store->run_bytes += run->head.row_bytes;
}

static void runs_remove(struct key_store *store, uint32_t first)
{
    char name[DERIVED_NAME_BYTES];
    while (store->run_count > first) {
        struct key_run *run = &store->runs[--store->run_count];
        uint64_t id = run->head.id;
        store->run_bytes -= run->head.row_bytes;
        key_run_close(run);
        if (id != 0)
            derived_cache_remove(store->cache, file_name(store, id, name));
    }
}

static enum error runs_merge(struct key_store *store, uint32_t first)
{
    struct merge merge;
    struct key_run_writer writer = {.failure = &store->failure};
    enum error error = derived_file_create(store->cache, &writer.run.file, &store->failure);
    if (error != ERROR_NONE)
        return error;
    merge_begin(&merge, store, first, false, 0);
    for (const struct key_cursor *next; (next = merge_next(&merge)) != NULL;)
        merge.error = key_run_add(&writer, next->at);
    error = key_run_finish(&writer, merge_end(&merge));
    if (error != ERROR_NONE)
        return error;
    runs_remove(store, first);
    run_push(store, &writer.run);
    return ERROR_NONE;
}

/* Merges the newest runs of like size, so that a row is rewritten only a few times. Large runs wait
 * until they are many, or until replaced rows may fill the cache. */
static enum error runs_tidy(struct key_store *store)
{
    uint32_t count = store->run_count, first = count;
    uint64_t bytes = 0, limit = derived_cache_room(store->cache);
    uint64_t spare = limit > store->run_bytes ? limit - store->run_bytes : 0;
    if (count > 1 && store->run_bytes > limit / 3 && store->run_bytes / 2 > store->merged_bytes) {
        enum error error = runs_merge(store, 0);
        store->merged_bytes = store->run_bytes;
        return error;
    }
    for (; first > 0; bytes += store->runs[--first].head.row_bytes) {
        uint64_t next = store->runs[first - 1].head.row_bytes;
        if (count - first >= 2 && (next > bytes || bytes + next > spare / 2))
            break;
    }
    bool are_small = count - first >= SMALL_RUNS_WANTED && bytes < store->memory_bytes;
    return are_small || count >= RUNS_WANTED ? runs_merge(store, first) : ERROR_NONE;
}

static enum error fresh_write(struct key_store *store)
{
    struct key_rows *fresh = &store->fresh;
    struct key_run_writer writer = {.failure = &store->failure};
    enum error error = runs_tidy(store);
    if (error == ERROR_DISK_FULL && store->run_count < KEY_RUNS_MAX) {
        store->failure = (struct failure){0}; /* One more run needs less room than a merge. */
        error = ERROR_NONE;
    }
    if (error == ERROR_NONE)
        error = key_rows_sort(fresh);
    if (error == ERROR_NONE)
        error = derived_file_create(store->cache, &writer.run.file, &store->failure);
    for (uint32_t i = 0; i < fresh->count && error == ERROR_NONE; i++) {
        if (i + PREFETCH_ROWS < fresh->count) {
            __builtin_prefetch(key_rows_at(fresh, i + PREFETCH_ROWS));
            __builtin_prefetch(key_rows_at(fresh, i + PREFETCH_ROWS) + RECORD_EXTRA_BYTES);
        }
        error = key_run_add(&writer, key_rows_at(fresh, i));
    }
    error = key_run_finish(&writer, error);
    if (error != ERROR_NONE)
        return error;
    run_push(store, &writer.run);
    fresh->bytes.size = fresh->count = 0;
    return ERROR_NONE;
}

static uint64_t mark_of(const struct record *record, uint64_t order)
{
    return order ^ (uint64_t)record->timestamp ^ (uint64_t)record->value.size << 42;
}

uint64_t key_record_mark(const struct record *record)
{
    return mark_of(record, slice_is_null(record->key) ? 0 : key_order(record->key));
}

enum error key_store_add(struct key_store *store, int32_t partition, const struct record *record)
{
    struct key_reach *reach = &store->reaches[partition];
    struct slice value = record->value;
    struct key_row row = {.key = record->key,
                          .version = {record->offset, record->timestamp, partition,
                                      slice_is_null(value) ? -1 : (int32_t)value.size},
                          .has_headers = record->header_count > 0};
    ASSERT(record->offset >= reach->offset);
    if (!slice_is_null(row.key)) {
        size_t held = store->fresh.bytes.size;
        row.order = key_order(row.key);
        if (value.size <= VALUE_BYTES_MAX && store->run_bytes + held < store->value_room)
            row.value = value;
        enum error error = held < store->memory_bytes ? ERROR_NONE : fresh_write(store);
        if (error == ERROR_NONE)
            error = key_rows_add(&store->fresh, &row);
        if (error != ERROR_NONE)
            return error;
    }
    reach->has_gap |= record->offset > reach->offset;
    reach->offset = reach->last_end = record->offset + 1;
    reach->last_mark = mark_of(record, row.order);
    store->unsaved_bytes += RECORD_EXTRA_BYTES + row.key.size + value.size;
    return ERROR_NONE;
}

/* ---- the manifest ---- */

struct manifest {
    uint32_t checksum; /* It covers all that follows. */
    uint32_t magic;
    uint32_t run_count, partition_count;
    uint64_t merged_bytes;
    struct key_run_head runs[KEY_RUNS_MAX];
    struct key_reach reaches[];
};

static size_t manifest_size(uint32_t partition_count)
{
    return sizeof(struct manifest) + partition_count * sizeof(struct key_reach);
}

static uint32_t manifest_checksum(const struct manifest *manifest)
{
    size_t skipped = sizeof manifest->checksum;
    return crc32c(0, (const uint8_t *)manifest + skipped,
                  manifest_size(manifest->partition_count) - skipped);
}

static enum error manifest_write(struct key_store *store)
{
    char name[DERIVED_NAME_BYTES];
    struct derived_file *file = NULL;
    size_t size = manifest_size(store->partition_count);
    struct manifest *manifest = memory_allocate(size);
    if (manifest == NULL)
        return ERROR_OUT_OF_MEMORY;
    manifest->magic = MANIFEST_MAGIC;
    manifest->run_count = store->run_count;
    manifest->partition_count = store->partition_count;
    manifest->merged_bytes = store->merged_bytes;
    for (uint32_t i = 0; i < store->run_count; i++)
        manifest->runs[i] = store->runs[i].head;
    memcpy(manifest->reaches, store->reaches, size - sizeof *manifest);
    manifest->checksum = manifest_checksum(manifest);
    enum error error = derived_file_create(store->cache, &file, &store->failure);
    if (error == ERROR_NONE)
        error = derived_file_write(file, 0, manifest, size, &store->failure);
    if (error == ERROR_NONE)
        error = derived_file_publish(file, file_name(store, 0, name), false, &store->failure);
    derived_file_close(file);
    memory_free(manifest);
    return error;
}

enum error key_store_save(struct key_store *store)
{
    char name[DERIVED_NAME_BYTES];
    store->unsaved_bytes = 0;
    enum error error = store->fresh.count == 0 ? ERROR_NONE : fresh_write(store);
    if (error == ERROR_NONE)
        key_rows_done(&store->fresh);
    for (uint32_t i = 0; i < store->run_count && error == ERROR_NONE; i++) {
        struct key_run *run = &store->runs[i];
        if (run->head.id != 0)
            continue;
        store->last_id = (store->last_id + 2) | 1;
        error = derived_file_publish(run->file, file_name(store, store->last_id, name), false,
                                     &store->failure);
        run->head.id = error == ERROR_NONE ? store->last_id : 0;
    }
    return error == ERROR_NONE ? manifest_write(store) : error;
}

/* NULL: there is no valid one. */
static struct manifest *manifest_read(struct key_store *store)
{
    char name[DERIVED_NAME_BYTES];
    struct derived_file *file;
    struct manifest *manifest = NULL;
    if (derived_file_open(store->cache, file_name(store, 0, name), &file, &store->failure) !=
        ERROR_NONE)
        return NULL;
    uint64_t size = derived_file_size(file);
    if (size >= sizeof *manifest && size <= manifest_size(store->partition_count))
        manifest = memory_allocate(size);
    bool is_valid = manifest != NULL &&
                    derived_file_read(file, 0, manifest, size, &store->failure) == ERROR_NONE &&
                    manifest->magic == MANIFEST_MAGIC && manifest->run_count <= KEY_RUNS_MAX &&
                    size == manifest_size(manifest->partition_count) &&
                    manifest->checksum == manifest_checksum(manifest);
    derived_file_close(file);
    if (is_valid)
        return manifest;
    memory_free(manifest);
    return NULL;
}

static void value_room_set(struct key_store *store)
{
    uint64_t share = derived_cache_room(store->cache) / 16;
    store->value_room = share < VALUE_ROOM_BYTES ? share : VALUE_ROOM_BYTES;
}

void key_store_load(struct key_store *store)
{
    char name[DERIVED_NAME_BYTES];
    bool is_whole = true;
    struct manifest *manifest = manifest_read(store);
    value_room_set(store);
    if (manifest == NULL)
        return;
    memcpy(store->reaches, manifest->reaches, manifest->partition_count * sizeof *store->reaches);
    store->merged_bytes = manifest->merged_bytes;
    for (uint32_t i = 0; i < manifest->run_count; i++) {
        struct key_run run = {.head = manifest->runs[i]};
        is_whole = is_whole && key_run_open(&run, store->cache, file_name(store, run.head.id, name),
                                            &store->failure) == ERROR_NONE;
        run_push(store, &run);
    }
    memory_free(manifest);
    if (!is_whole)
        key_store_clear(store);
}

/* ---- life ---- */

enum error key_store_grow(struct key_store *store, uint32_t partition_count)
{
    return array_extend(store->reaches, store->partition_count, partition_count)
               ? ERROR_NONE
               : ERROR_OUT_OF_MEMORY;
}

void key_store_clear(struct key_store *store)
{
    char name[DERIVED_NAME_BYTES];
    derived_cache_remove(store->cache, file_name(store, 0, name));
    runs_remove(store, 0);
    key_rows_done(&store->fresh);
    for (uint32_t i = 0; i < store->partition_count; i++)
        store->reaches[i] = (struct key_reach){0};
    store->merged_bytes = store->unsaved_bytes = 0;
    value_room_set(store);
}

void key_store_done(struct key_store *store)
{
    for (uint32_t i = 0; i < store->run_count; i++)
        key_run_close(&store->runs[i]);
    key_rows_done(&store->fresh);
    key_rows_done(&store->ahead);
    memory_free(store->reaches);
}
