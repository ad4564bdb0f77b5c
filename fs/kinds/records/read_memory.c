/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the memory of open files, and lets them rest. */
#include "fs/kinds/records/read_memory.h"

#include "fs/kinds/records/partition_file.h"

#include <malloc.h>

enum {
    DECODERS_BYTES = 256 << 10, /* An estimate of a decompressor's own memory. */
    TRIM_BYTES = 4 << 20,
    SWEEP_MS = 5000,
};

static void holding_leave(struct read_memory *memory, struct holder *reader)
{
    memory->held_bytes -= reader->held_bytes;
    reader->held_bytes = 0;
    list_remove(&reader->link);
}

/* Frees what the file can fetch again. A file that is being read keeps it. */
static void reader_rest(struct read_memory *memory, struct holder *reader, bool asks_less)
{
    struct partition_file *state = container_of(reader, struct partition_file, holder);
    if (pthread_mutex_trylock(&state->reading) != 0)
        return;
    bool rests = text_reader_rest(&state->reader, &memory->tree->blocks);
    if (rests) {
        codec_context_done(&state->decoders);
        codec_context_init(&state->decoders);
        if (state->cache.size == 0)
            text_cache_done(&state->cache, &memory->tree->blocks);
    }
    (void)pthread_mutex_unlock(&state->reading);
    if (!rests)
        return;
    source_cursor_rest(&state->cursor, asks_less);
    holding_leave(memory, reader);
}

static void sweep_due(struct timer *timer)
{
    struct read_memory *memory = container_of(timer, struct read_memory, sweep);
    size_t held_bytes = memory->held_bytes;
    list_each_safe(struct holder, reader, &memory->holding, link) {
        struct partition_file *state = container_of(reader, struct partition_file, holder);
        if (pthread_mutex_trylock(&state->reading) != 0)
            continue;
        bool is_idle = reader->swept_position == state->reader.next_position;
        reader->swept_position = state->reader.next_position;
        (void)pthread_mutex_unlock(&state->reading);
        if (is_idle)
            reader_rest(memory, reader, false);
    }
    if (held_bytes - memory->held_bytes >= TRIM_BYTES)
        (void)malloc_trim(0);
    if (!list_empty(&memory->holding))
        executor_timer_start(tree_executor(memory->tree), timer, SWEEP_MS);
}

static size_t bytes_held(struct holder *reader)
{
    struct partition_file *state = container_of(reader, struct partition_file, holder);
    if (pthread_mutex_trylock(&state->reading) != 0)
        return reader->held_bytes; /* The other read counts when it has walked. */
    size_t size = state->reader.line.capacity + state->reader.window.capacity +
                  source_cursor_bytes(&state->cursor);
    if (state->reader.window.frame != NULL)
        size += state->reader.window.frame->capacity;
    if (state->decoders.scratch != NULL)
        size += state->decoders.scratch->capacity + DECODERS_BYTES;
    (void)pthread_mutex_unlock(&state->reading);
    return size;
}

size_t read_memory_held_bytes(struct open_file *file)
{
    return bytes_held(&partition_file_of(file)->holder);
}

static void room_make(struct read_memory *memory, const struct holder *newest)
{
    list_each_safe(struct holder, reader, &memory->holding, link) {
        if (memory->held_bytes <= SOURCE_HELD_BYTES_MAX || reader == newest)
            return;
        reader_rest(memory, reader, true); /* It had more than it could read. */
    }
}

static void sweep_plan(struct read_memory *memory)
{
    if (list_empty(&memory->holding))
        executor_timer_stop(tree_executor(memory->tree), &memory->sweep);
    else if (!timer_running(&memory->sweep))
        executor_timer_start(tree_executor(memory->tree), &memory->sweep, SWEEP_MS);
}

void read_memory_count(struct tree *tree, struct open_file *file, bool is_at_end)
{
    struct read_memory *memory = &tree->kinds->read_memory;
    struct holder *reader = &partition_file_of(file)->holder;
    if (tree_can(tree)->has_fast_link)
        return;
    size_t size = bytes_held(reader);
    holding_leave(memory, reader);
    reader->held_bytes = size;
    reader->swept_position = UINT64_MAX;
    memory->held_bytes += size;
    list_push(&memory->holding, &reader->link);
    if (is_at_end)
        reader_rest(memory, reader, false);
    room_make(memory, reader);
    sweep_plan(memory);
}

void read_memory_close(struct tree *tree, struct open_file *file)
{
    holding_leave(&tree->kinds->read_memory, &partition_file_of(file)->holder);
    sweep_plan(&tree->kinds->read_memory);
}

void read_memory_init(struct read_memory *memory, struct tree *tree)
{
    *memory = (struct read_memory){.tree = tree, .sweep.fire = sweep_due};
    list_init(&memory->holding);
}
