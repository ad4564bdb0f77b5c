/* SPDX-License-Identifier: Apache-2.0 */
/* Turns, the sizes of pieces, the memory of open files, and followers. */
#include "fs/kinds/records/foreign_read.h"

#include "fs/kinds/records/kinds_state.h"
#include "fs/kinds/records/next_piece.h"
#include "fs/kinds/records/read_op.h"
#include "fs/kinds/records/text_position.h"
#include "handle/broker.h"

#include <malloc.h>

enum {
    /* Kafka sends a whole batch however little is asked for, so their number bounds the memory. */
    TURNS_MAX = 32,
    HELD_BYTES_MAX = 48 << 20,
    DECODERS_BYTES = 256 << 10, /* An estimate of a decompressor's own memory. */
    SWEEP_MS = 5000,
    PIECE_BYTES_MIN = 64 << 10,
    PIECE_BYTES_FIRST_MAX = 256 << 10,
    PIECE_BYTES_MAX = 4 << 20,
    END_AGE_ROUND_TRIPS = 3,
    END_AGE_MS_MAX = 1000,
    PIECE_MS = 4000, /* Other reads from the same broker wait behind a piece. */
};

static struct foreign_readers *readers_of(struct tree *tree)
{
    return &tree->kinds->foreign_readers;
}

static struct foreign_reader *reader_of(const struct read_op *read)
{
    return &partition_file_of(read->file)->foreign;
}

static int64_t clamp(int64_t value, int64_t least, int64_t most)
{
    return value < least ? least : value > most ? most : value;
}

static int64_t larger(int64_t left, int64_t right)
{
    return left > right ? left : right;
}

/* ---- memory ---- */

static void holding_leave(struct foreign_readers *readers, struct foreign_reader *reader)
{
    readers->held_bytes -= reader->held_bytes;
    readers->streaming_count -= reader->is_streaming;
    reader->held_bytes = 0;
    reader->is_streaming = false;
    list_remove(&reader->link);
}

/* Gives back its batches, and keeps its place and the rest of its line. False: not now. */
static bool text_reader_rest(struct text_reader *reader, struct block_pool *pool)
{
    struct text rest = {0};
    bool is_within_a_line = reader->newline_due;
    if (!reader->located && is_within_a_line)
        return true;
    if (reader->skip_bytes > 0)
        return false;
    /* The record may be gone when the reader goes on, and half a line must not meet another. */
    if (is_within_a_line)
        text_add_bytes(&rest, reader->value.data, reader->value.size);
    if (rest.failed)
        return false;
    if (reader->located && reader->next_offset >= 0)
        reader->anchor = (struct text_anchor){.offset = reader->next_offset, .moves = UINT32_MAX};
    text_reader_unlocate(reader, pool);
    reader->line = rest;
    reader->value = rest.size == 0 ? SLICE_EMPTY : slice_from(rest.bytes, rest.size);
    reader->newline_due = is_within_a_line;
    return true;
}

/* Frees what the file can fetch again. A file that is being read keeps it. */
static void reader_rest(struct foreign_readers *readers, struct foreign_reader *reader)
{
    struct partition_file *state = partition_file_of(reader->file);
    if (pthread_mutex_trylock(&state->reading) != 0)
        return;
    bool rests = text_reader_rest(&state->reader, &readers->tree->blocks);
    if (rests) {
        codec_context_done(&state->decoders);
        codec_context_init(&state->decoders);
        if (state->cache.size == 0)
            text_cache_done(&state->cache, &readers->tree->blocks);
    }
    (void)pthread_mutex_unlock(&state->reading);
    if (!rests)
        return;
    next_piece_drop(reader);
    holding_leave(readers, reader);
}

static void sweep_due(struct timer *timer)
{
    struct foreign_readers *readers = container_of(timer, struct foreign_readers, sweep);
    size_t held_bytes = readers->held_bytes;
    list_for_each_safe(link, &readers->holding)
    {
        struct foreign_reader *reader = container_of(link, struct foreign_reader, link);
        struct partition_file *state = partition_file_of(reader->file);
        if (pthread_mutex_trylock(&state->reading) != 0)
            continue;
        bool is_idle = reader->swept_position == state->reader.next_position;
        reader->swept_position = state->reader.next_position;
        (void)pthread_mutex_unlock(&state->reading);
        if (is_idle)
            reader_rest(readers, reader);
    }
    if (held_bytes - readers->held_bytes >= PIECE_BYTES_MAX)
        (void)malloc_trim(0);
    if (!list_empty(&readers->holding))
        executor_timer_start(tree_executor(readers->tree), timer, SWEEP_MS);
}

static size_t bytes_held(struct foreign_reader *reader)
{
    struct partition_file *state = partition_file_of(reader->file);
    if (pthread_mutex_trylock(&state->reading) != 0)
        return reader->held_bytes; /* The other read counts when it has walked. */
    size_t size = state->reader.line.capacity + next_piece_bytes(reader);
    if (state->reader.window.piece != NULL)
        size += state->reader.window.piece->frame->capacity;
    if (state->decoders.scratch != NULL)
        size += state->decoders.scratch->capacity + DECODERS_BYTES;
    (void)pthread_mutex_unlock(&state->reading);
    return size;
}

static void room_make(struct foreign_readers *readers, const struct foreign_reader *newest)
{
    list_for_each_safe(link, &readers->holding)
    {
        struct foreign_reader *reader = container_of(link, struct foreign_reader, link);
        if (readers->held_bytes <= HELD_BYTES_MAX || reader == newest)
            return;
        partition_file_of(reader->file)->ask_bytes = 0; /* It had more than it could read. */
        reader_rest(readers, reader);
    }
}

void foreign_read_walked(struct read_op *read, bool is_at_end)
{
    struct foreign_readers *readers = readers_of(read->op.tree);
    struct foreign_reader *reader = reader_of(read);
    const struct partition_source *from = &read->from;
    size_t size = bytes_held(reader);
    holding_leave(readers, reader);
    reader->held_bytes = size;
    reader->is_streaming = read->is_sequel;
    reader->swept_position = UINT64_MAX;
    readers->held_bytes += size;
    readers->streaming_count += reader->is_streaming;
    list_push(&readers->holding, &reader->link);
    if (is_at_end) {
        /* These ends were known before the leader found nothing to read. */
        int64_t offset = larger(from->source.end_offset, read->woken_offset);
        offset = larger(offset, from->source.text_is_offsets ? (int64_t)from->text_start : 0);
        reader->read_to_offset = larger(offset, from->wanted_anchor.offset);
        reader->has_met_end = true;
        reader_rest(readers, reader);
    }
    room_make(readers, reader);
    if (!list_empty(&readers->holding) && !timer_running(&readers->sweep))
        executor_timer_start(tree_executor(readers->tree), &readers->sweep, SWEEP_MS);
    else if (list_empty(&readers->holding))
        executor_timer_stop(tree_executor(readers->tree), &readers->sweep);
}

/* Any block of the pool may be resident from earlier use. The walk takes another. */
static void block_give(struct read_op *read)
{
    if (read->used > 0)
        return;
    block_pool_give(&read->op.tree->blocks, read->block);
    read->block = NULL;
}

/* ---- the sizes of pieces ---- */

int32_t foreign_read_bytes(struct read_op *read)
{
    struct partition_file *state = partition_file_of(read->file);
    /* A file that streams holds two pieces, and they may be compressed. */
    int64_t share = HELD_BYTES_MAX / 3 / (readers_of(read->op.tree)->streaming_count + 1);
    if (state->ask_bytes == 0)
        state->ask_bytes =
            (int32_t)clamp((int64_t)read->size, PIECE_BYTES_MIN, PIECE_BYTES_FIRST_MAX);
    int64_t size = clamp(share, PIECE_BYTES_MIN, state->ask_bytes);
    /* A batch that is cut off at the end is sent twice. Batches are often alike in size. */
    int64_t batch = state->foreign.batch_bytes;
    if (batch > 0 && batch <= PIECE_BYTES_MAX)
        size = larger(size / batch, 1) * batch + batch / 32;
    return (int32_t)size;
}

/* Pieces grow until the link needs about PIECE_MS for one. */
static void size_adapt(struct read_op *read, int64_t took_ms)
{
    struct partition_file *state = partition_file_of(read->file);
    int64_t most_ms = clamp(read->op.tree->options.write_timeout_ms / 4, 0, PIECE_MS);
    int64_t size = state->ask_bytes;
    bool is_full = (int64_t)read->from.piece->bytes.size >= size / 4;
    if (took_ms > most_ms)
        size /= 2;
    else if (is_full && took_ms < most_ms / 2)
        size *= took_ms < most_ms / 8 ? 4 : 2;
    state->ask_bytes = (int32_t)clamp(size, PIECE_BYTES_MIN, PIECE_BYTES_MAX);
}

void foreign_read_arrived(struct read_op *read, int64_t took_ms)
{
    struct foreign_reader *reader = reader_of(read);
    const struct text_piece *piece = read->from.piece;
    struct batch_header header;
    read->is_sequel =
        reader->next_offset > 0 && reader->next_offset == read->from.wanted_anchor.offset;
    if (!read->is_sequel && reader->next_offset > 0)
        partition_file_of(read->file)->ask_bytes = PIECE_BYTES_MIN; /* The program seeks. */
    reader->next_offset = piece->end_offset;
    if (read->count != NULL && read->count->budget != NULL)
        read->count->budget->bytes += piece->bytes.size;
    if (batch_header_peek(piece->bytes.data, piece->bytes.size, &header) == ERROR_NONE)
        reader->batch_bytes = (int32_t)header.size;
    size_adapt(read, took_ms);
    /* A piece that ends before the reader's place would be fetched ahead again and again. */
    if (read->is_sequel && piece->end_offset > read->from.wanted_anchor.offset)
        next_piece_ask(read);
}

/* ---- turns ---- */

static struct read_op *read_at(struct list *link)
{
    return container_of(link, struct read_op, turn_link);
}

/* A broker that is away must not keep the others from being read. */
static bool turn_is_free(struct foreign_readers *readers, int32_t node_id)
{
    if (readers->asking_count < TURNS_MAX)
        return true;
    list_for_each(link, &readers->asking)
    {
        if (read_at(link)->node_id == node_id)
            return false;
    }
    return true;
}

static void turn_give(struct foreign_readers *readers, struct read_op *read)
{
    list_remove(&read->turn_link);
    list_push(&readers->asking, &read->turn_link);
    readers->asking_count++;
    read->turn = TURN_TAKEN;
}

static void turn_due(struct timer *timer)
{
    struct read_op *read = container_of(timer, struct read_op, poll);
    if (read->turn == TURN_QUEUED) /* The deadline has come: the attempt names the failure. */
        turn_give(readers_of(read->op.tree), read);
    read_ask(read);
}

bool foreign_read_begin(struct read_op *read)
{
    struct tree *tree = read->op.tree;
    struct foreign_readers *readers = readers_of(tree);
    struct client_target target = client_to_leader(read->op.inode->topic_id, read->op.inode->index);
    struct client_route route = {.node_id = -1};
    block_give(read);
    if (read->turn == TURN_TAKEN)
        return true;
    (void)client_target_find(tree->broker, &target, &route); /* The request meets any error. */
    read->node_id = route.node_id;
    list_init(&read->turn_link);
    if (turn_is_free(readers, read->node_id)) {
        turn_give(readers, read);
        return true;
    }
    read->turn = TURN_QUEUED;
    list_push(&readers->queued, &read->turn_link);
    read->poll.fire = turn_due;
    executor_timer_start(tree_executor(tree), &read->poll,
                         read->deadline_ms - executor_monotonic_ms(tree_executor(tree)));
    return false;
}

void foreign_read_end(struct read_op *read)
{
    struct foreign_readers *readers = readers_of(read->op.tree);
    bool had_turn = read->turn == TURN_TAKEN;
    if (read->turn != TURN_NONE)
        list_remove(&read->turn_link);
    read->turn = TURN_NONE;
    if (!had_turn)
        return;
    readers->asking_count--;
    list_for_each_safe(link, &readers->queued)
    {
        struct read_op *next = read_at(link);
        if (readers->asking_count >= TURNS_MAX && !turn_is_free(readers, read->node_id))
            return;
        if (readers->asking_count >= TURNS_MAX && next->node_id != read->node_id)
            continue;
        turn_give(readers, next);
        executor_timer_start(tree_executor(read->op.tree), &next->poll, 0);
    }
}

/* ---- the end of a file ---- */

/* Over a slow link, `cat` would wait two more round trips only to learn that the file ends where
 * the leader has just said. That answer counts while a new one would hardly be younger. A count
 * follows such an answer at once, and so does not chase a writer. */
bool foreign_end_is_known(struct read_op *read)
{
    struct tree *tree = read->op.tree;
    const struct inode *inode = read->op.inode;
    const struct remote_partition *known = remote_find(tree, &inode->topic_id, inode->index);
    int64_t age_ms = END_AGE_ROUND_TRIPS * partition_file_of(read->file)->round_trip_ms;
    if (tree->broker->foreign == NULL || known == NULL || open_file_follows(read->file) ||
        text_is_before(read->from.wanted, known->text_end) || read_place_is_due(read))
        return false;
    if (read->count != NULL)
        return read->asked_ms != 0 || read->from.wanted == known->text_end;
    return remote_is_fresh(tree, &inode->topic_id, inode->index,
                           age_ms < END_AGE_MS_MAX ? age_ms : END_AGE_MS_MAX);
}

static void follower_woken(struct end_wait *wait)
{
    struct read_op *read = container_of(wait, struct read_op, end_wait);
    struct tree *tree = read->op.tree;
    read->woken_offset = wait->watch.end_offset;
    read->op.started_ns = executor_monotonic_ns(tree_executor(tree));
    read->deadline_ms = executor_monotonic_ms(tree_executor(tree)) + tree->options.write_timeout_ms;
    read_ask(read);
}

void foreign_read_wait(struct read_op *read)
{
    block_give(read);
    end_wait_start(&read->end_wait, read->op.tree, read->op.inode,
                   larger(reader_of(read)->read_to_offset, read->from.wanted_anchor.offset),
                   follower_woken);
}

bool foreign_read_is_patient(const struct read_op *read, enum error error)
{
    const struct inode *inode = read->op.inode;
    if (read->op.tree->broker->foreign == NULL || !error_is_retriable(error) || read->used > 0 ||
        read->count != NULL || read->rewrite != NULL || !open_file_follows(read->file))
        return false;
    const struct remote_partition *known =
        remote_find(read->op.tree, &inode->topic_id, inode->index);
    return reader_of(read)->has_met_end ||
           (known != NULL && !text_is_before(read->from.wanted, known->text_end));
}

/* ---- life ---- */

void foreign_readers_init(struct foreign_readers *readers, struct tree *tree)
{
    *readers = (struct foreign_readers){.tree = tree, .sweep.fire = sweep_due};
    list_init(&readers->holding);
    list_init(&readers->asking);
    list_init(&readers->queued);
}

void foreign_reader_init(struct foreign_reader *reader, struct open_file *file)
{
    *reader = (struct foreign_reader){.file = file};
    list_init(&reader->link);
}

void foreign_reader_close(struct tree *tree, struct foreign_reader *reader)
{
    if (tree->broker->foreign == NULL)
        return;
    struct foreign_readers *readers = readers_of(tree);
    next_piece_drop(reader);
    holding_leave(readers, reader);
    if (list_empty(&readers->holding))
        executor_timer_stop(tree_executor(tree), &readers->sweep);
}
