/* SPDX-License-Identifier: Apache-2.0 */
/* When a read fetches, and how much. A link may be slow, and a thousand files may be open. */
#include "fs/sources/leader.h"

#include "base/account.h"
#include "base/numbers.h"

enum {
    /* Kafka sends a whole batch however little is asked for, so their number bounds the memory. */
    TURNS_MAX = 32,
    AHEAD_MAX = 8,       /* So many files at a time keep any link busy. */
    STREAMING_PART = 16, /* Of the readers' memory, for one fetch of each file that streams. */
    FETCH_BYTES_MIN = 64 << 10,
    FETCH_BYTES_FIRST = 256 << 10,
    FETCH_BYTES_MAX = 4 << 20,
    FETCH_MS = 4000, /* Other reads from the same broker wait behind a fetch. */
    END_AGE_ROUND_TRIPS = 3,
    END_AGE_MS_MAX = 1000,
};

/* A seek that has much to pass over is paced like a reader that goes straight on. */
static bool is_short_seek(const struct source_read *read)
{
    return read->is_seek && read->wanted_bytes <= FETCH_BYTES_MAX;
}

/* A batch that is cut off at the end is sent twice. Batches are often alike in size. */
static int64_t whole_batches(const struct source_cursor *cursor, int64_t wanted, int64_t most)
{
    int64_t batch = cursor->batch_bytes;
    if (batch == 0 || batch > FETCH_BYTES_MAX)
        return wanted < most ? wanted : most;
    int64_t count = clamp((wanted + batch - 1) / batch, 1, most < batch ? 1 : most / batch);
    return count * batch + batch / 32;
}

int32_t pacing_fetch_bytes(const struct source_read *read)
{
    struct source_cursor *cursor = read->cursor;
    bool is_fast = tree_can(read->tree)->has_fast_link, seeks = is_short_seek(read);
    int64_t wanted = (int64_t)read->wanted_bytes;
    if (cursor->fetch_bytes == 0 || (cursor->has_sought && !seeks))
        cursor->fetch_bytes = (int32_t)clamp(wanted, FETCH_BYTES_MIN, FETCH_BYTES_FIRST);
    else if (is_fast)
        cursor->fetch_bytes = (int32_t)clamp(2 * cursor->fetch_bytes, 0, FETCH_BYTES_MAX);
    cursor->has_sought = seeks;
    /* A file that streams over a slow link holds two fetches, and they may be compressed. */
    int64_t share = (int64_t)account_share(ACCOUNT_READERS) / STREAMING_PART /
                    (read->tree->sources->streaming_count + 1);
    int64_t most =
        is_fast && seeks ? FETCH_BYTES_MAX : clamp(share, FETCH_BYTES_MIN, cursor->fetch_bytes);
    /* Records have more bytes than their text, and the first batch begins before the point. */
    wanted = seeks ? clamp(wanted + wanted / 8, FETCH_BYTES_MIN, most) : most;
    return (int32_t)whole_batches(cursor, wanted, most);
}

/* Fetches grow until the link needs about FETCH_MS for one. */
static void size_adapt(struct source_cursor *cursor, size_t got)
{
    int64_t most_ms = clamp(cursor->source->tree->options.write_timeout_ms / 4, 0, FETCH_MS);
    int64_t size = cursor->fetch_bytes, took_ms = cursor->round_trip_ms;
    if (took_ms > most_ms)
        size /= 2;
    else if ((int64_t)got >= size / 4 && took_ms < most_ms / 2)
        size *= took_ms < most_ms / 8 ? 4 : 2;
    cursor->fetch_bytes = (int32_t)clamp(size, FETCH_BYTES_MIN, FETCH_BYTES_MAX);
}

void pacing_streaming_set(struct source_cursor *cursor, bool is_streaming)
{
    cursor->source->tree->sources->streaming_count +=
        (uint32_t)(is_streaming - cursor->is_streaming);
    cursor->is_streaming = is_streaming;
}

bool pacing_arrived(const struct source_read *read, const struct batch_run *run)
{
    struct source_cursor *cursor = read->cursor;
    int64_t from = read->at.anchor.offset, to = run->end_offset;
    bool goes_on = cursor->next_offset > 0 && cursor->next_offset == from;
    cursor->batch_bytes = (int32_t)run->first_size;
    if (tree_can(read->tree)->has_fast_link)
        return false;
    pacing_streaming_set(cursor, goes_on && !is_short_seek(read));
    if (!goes_on && cursor->next_offset > 0 && !is_short_seek(read))
        cursor->fetch_bytes = FETCH_BYTES_MIN; /* It begins elsewhere, and may not read far. */
    cursor->next_offset = to;
    size_adapt(cursor, run->size);
    /* Batches that end before the reader's place would be fetched ahead again and again. */
    return cursor->is_streaming && to > from && to < read->batches.end_offset &&
           to < read->limit_offset && cursor->ahead == NULL &&
           read->tree->sources->ahead_count < AHEAD_MAX;
}

/* Over a slow link, `cat` would wait two more round trips only to learn that the file ends where
 * the leader has just said. That answer counts while a new one would hardly be younger. A count
 * follows such an answer at once, and so does not chase a writer. */
bool pacing_end_is_known(const struct source_read *read)
{
    const struct source *source = read->cursor->source;
    if (tree_can(read->tree)->has_fast_link || read->end == END_OF_NOW)
        return false;
    struct source_extent extent = source_extent(source);
    if (extent.state == EXTENT_UNKNOWN || text_is_before(read->at.text, extent.text_end))
        return false;
    if (read->end == END_AS_FOUND)
        return read->has_fetched || read->at.text == extent.text_end;
    return remote_is_fresh(
        read->tree, &source->topic_id, source->index,
        clamp(END_AGE_ROUND_TRIPS * read->cursor->round_trip_ms, 0, END_AGE_MS_MAX));
}

/* ---- turns ---- */

/* A broker that is away must not keep the others from being read. */
static bool turn_is_free(struct sources *sources, int32_t node_id)
{
    if (sources->asking_count < TURNS_MAX)
        return true;
    list_each(struct source_read, other, &sources->asking, turn_link)
        if (other->turn_node_id == node_id)
            return false;
    return true;
}

static void turn_give(struct sources *sources, struct source_read *read)
{
    list_remove(&read->turn_link);
    list_push(&sources->asking, &read->turn_link);
    sources->asking_count++;
    read->turn = TURN_TAKEN;
}

static void turn_due(struct timer *timer)
{
    struct source_read *read = container_of(timer, struct source_read, turn_timer);
    if (read->turn == TURN_QUEUED) /* The deadline has come: the attempt names the failure. */
        turn_give(read->tree->sources, read);
    source_read_attempt(read);
}

bool pacing_turn_take(struct source_read *read)
{
    struct tree *tree = read->tree;
    struct sources *sources = tree->sources;
    const struct source *source = read->cursor->source;
    struct client_target target = client_to_leader(source->topic_id, source->index);
    struct client_route route = {.node_id = -1};
    if (tree_can(tree)->has_fast_link || read->turn == TURN_TAKEN)
        return true;
    (void)client_target_find(tree->broker, &target, &route); /* The request meets any error. */
    read->turn_node_id = route.node_id;
    list_init(&read->turn_link);
    if (turn_is_free(sources, read->turn_node_id)) {
        turn_give(sources, read);
        return true;
    }
    read->turn = TURN_QUEUED;
    list_push(&sources->queued, &read->turn_link);
    read->turn_timer.fire = turn_due;
    executor_timer_start(tree_executor(tree), &read->turn_timer,
                         read->deadline_ms - sources_now_ms(tree));
    return false;
}

void pacing_turn_leave(struct source_read *read)
{
    if (read->turn == TURN_NONE)
        return;
    struct sources *sources = read->tree->sources;
    bool had_turn = read->turn == TURN_TAKEN;
    executor_timer_stop(tree_executor(read->tree), &read->turn_timer);
    list_remove(&read->turn_link);
    read->turn = TURN_NONE;
    if (!had_turn)
        return;
    sources->asking_count--;
    list_each_safe(struct source_read, next, &sources->queued, turn_link) {
        if (sources->asking_count >= TURNS_MAX && !turn_is_free(sources, read->turn_node_id))
            return;
        if (sources->asking_count >= TURNS_MAX && next->turn_node_id != read->turn_node_id)
            continue;
        turn_give(sources, next);
        executor_timer_start(tree_executor(read->tree), &next->turn_timer, 0);
    }
}
