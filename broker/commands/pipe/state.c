/* SPDX-License-Identifier: Apache-2.0 */
/* Loads the state, bounds its memory, and refuses what would make an aggregate wrong. */
#include "commands/pipe/state.h"

#include "commands/pipe/messages.h"
#include "record/partitioner.h"

#include <stdio.h>
#include <stdlib.h>
#include <zlib.h>

enum { CONFLICTS_MAX = 20 };

/* ---- where keys lie ---- */

static int32_t librdkafka_partition(struct slice key, uint32_t count)
{
    return (int32_t)(crc32(0, key.data, (uInt)key.size) % count);
}

/* FNV-1a, taken as a signed number. */
static int32_t sarama_partition(struct slice key, uint32_t count)
{
    uint32_t hash = 2166136261U;
    for (size_t i = 0; i < key.size; i++)
        hash = (hash ^ key.data[i]) * 16777619U;
    return abs((int32_t)hash % (int32_t)count);
}

/* Checkpoints store a bit for each, so their order stays. */
static int32_t (*const partitioners[])(struct slice, uint32_t) = {
    partition_of_key, librdkafka_partition, sarama_partition};
enum { PARTITIONERS = sizeof partitioners / sizeof partitioners[0] };

uint32_t partitioners_ruled_out(uint32_t ruled_out, struct slice key,
                                const struct pipe_partition *partition)
{
    uint32_t count = partition->worker->end_count;
    for (uint32_t i = 0; i < PARTITIONERS && count > 1; i++) {
        if ((ruled_out & 1U << i) == 0 && partitioners[i](key, count) != partition->index)
            ruled_out |= 1U << i;
    }
    return ruled_out;
}

enum error pipe_placement_check_await(struct procedure *self, struct pipe_partition *partition,
                                      uint32_t ruled_out)
{
    const char *name = partition->worker->input.name;
    struct checkpoint_sum sum;
    enum error error = checkpoint_sum_await(self, partition->worker, &sum);
    if (error != ERROR_NONE || (ruled_out | sum.ruled_out) != (1U << PARTITIONERS) - 1)
        return error;
    return pipe_fail(
        partition->worker,
        "a key of %s may be in two partitions, and would get two partial values: its producers, or "
        "other writers of the state, choose partitions in different ways, or the partition count "
        "has changed. Make a copy of each input of this state, and aggregate the copies into a new "
        "state topic. This makes a copy: topicfs pipe %s %s.by-key --view json -- cat",
        name, name, name);
}

/* ---- memory ---- */

bool pipe_memory_is_full(struct pipe_worker *worker)
{
    return atomic_load(&worker->state_bytes) > worker->options->state_memory_bytes;
}

static enum error limit_check(struct pipe_worker *worker)
{
    if (!pipe_memory_is_full(worker))
        return ERROR_NONE;
    return pipe_fail(
        worker,
        "the state %s%s needs more than %lld bytes of memory: raise --state-memory, or "
        "start more workers",
        worker->state.name, worker->options->table_count > 0 ? ", with the tables," : "",
        (long long)worker->options->state_memory_bytes);
}

/* On a thread of the pool. */
static enum error value_set(struct pipe_partition *partition, struct slice key, struct slice value)
{
    int64_t before = (int64_t)partition->state.bytes;
    enum error error = ERROR_NONE;
    if (slice_is_null(value))
        key_table_remove(&partition->state, key);
    else
        error = key_table_put(&partition->state, key, value);
    atomic_fetch_add(&partition->worker->state_bytes, (int64_t)partition->state.bytes - before);
    return error;
}

void pipe_state_drop(struct pipe_partition *partition)
{
    atomic_fetch_sub(&partition->worker->state_bytes, (int64_t)partition->state.bytes);
    key_table_done(&partition->state);
}

static enum error changes_apply(void *context)
{
    const struct piece *piece = context;
    struct slice key, value;
    enum error error = ERROR_NONE;
    for (size_t at = 0; error == ERROR_NONE && key_table_next(&piece->changes, &at, &key, &value);)
        error = value_set(piece->batch->partition, key, value);
    return error;
}

/* Whether the piece's changes directly follow the records that the partition has read. */
static bool is_only_writer(const struct piece *piece)
{
    const struct pipe_partition *partition = piece->batch->partition;
    return partition->state_stored == piece->changelog.record_count &&
           partition->state_end - partition->state_reader.next == partition->state_stored;
}

enum error pipe_state_apply_await(struct procedure *self, struct piece *piece)
{
    struct pipe_partition *partition = piece->batch->partition;
    struct pipe_worker *worker = partition->worker;
    partition->conflicts = 0;
    if (is_only_writer(piece))
        partition->state_reader.next = partition->state_end;
    if (piece_output_count(piece) > 0 && !worker->has_noted_state) {
        worker->has_noted_state = true;
        if (!partition->committed.has_state)
            pipe_say(worker,
                     "the program has written nothing to $STATE. If it prints the new values, "
                     "leave out the topic %s",
                     worker->outputs[0].name);
    }
    enum error error = work_result_await(self, WORK_REQUEST, changes_apply, piece);
    return error == ERROR_NONE ? limit_check(worker) : error;
}

/* ---- loading ---- */

static enum error record_take(void *context, const struct record_place *place,
                              const struct record *record)
{
    struct pipe_partition *partition = context;
    (void)place;
    if (pipe_memory_is_full(partition->worker))
        return ERROR_PENDING;
    if (slice_is_null(record->key))
        return ERROR_NONE;
    if (!slice_is_null(record->value))
        partition->committed.ruled_out =
            partitioners_ruled_out(partition->committed.ruled_out, record->key, partition);
    return value_set(partition, record->key, record->value);
}

static enum error fetch_check_await(struct procedure *self, void *context)
{
    struct pipe_partition *partition = context;
    enum error error = limit_check(partition->worker);
    if (error != ERROR_NONE || partition->checked_ruled_out == partition->committed.ruled_out)
        return error;
    partition->checked_ruled_out = partition->committed.ruled_out;
    return pipe_placement_check_await(self, partition, partition->committed.ruled_out);
}

enum error pipe_state_load_await(struct procedure *self, struct pipe_partition *partition)
{
    struct pipe_worker *worker = partition->worker;
    const struct pipe_options *options = worker->options;
    const struct pipe_reading reading = {record_take, fetch_check_await, partition,
                                         &worker->batches};
    struct pipe_reader *reader = &partition->state_reader;
    int64_t end = 0;
    *reader = (struct pipe_reader){
        .worker = worker, .topic = &worker->state, .partition = partition->index};
    partition->state_end = 0;
    partition->checked_ruled_out = UINT32_MAX;
    enum error error = pipe_offset_await(self, reader, CLIENT_OFFSET_LATEST, &end);
    if (error == ERROR_NONE)
        error = pipe_offset_await(self, reader, CLIENT_OFFSET_EARLIEST, &reader->next);
    if (error == ERROR_NONE)
        error = pipe_read_await(self, reader, end, &reading);
    if (error != ERROR_NONE)
        return error;
    if (partition->committed.has_state && end == 0)
        return pipe_fail(worker,
                         "the state %s is empty, but the group %s has stored values before: name "
                         "the former state topic, or a new group to begin again",
                         options->state, options->group);
    if (partition->committed.offset < 0 && partition->state.count > 0 && !options->has_from)
        return pipe_fail(
            worker,
            "the state %s has values, but the group %s has no offset, so records might count "
            "twice: name a new state topic, or say with --from where to go on",
            options->state, options->group);
    if (partition->committed.was_reset && partition->state.count > 0 && !options->accepts_reset)
        return pipe_fail(
            worker,
            "the offset of the group %s in %s/%d was reset, but the state %s has values, so "
            "records might count twice. To begin again, name a new state topic and a new group. To "
            "keep the values and go on at offset %lld, run once with --from offsets",
            options->group, options->input, partition->index, options->state,
            (long long)partition->committed.offset);
    partition->committed.has_state |= partition->state.count > 0;
    return ERROR_NONE;
}

/* ---- other writers ---- */

/* It reads past the worker's last write, or an older record could replace a newer value. */
enum error pipe_state_follow_await(struct procedure *self, struct pipe_partition *partition)
{
    const struct pipe_reading reading = {record_take, fetch_check_await, partition, NULL};
    if (partition->worker->state.name == NULL || partition->worker->options->dry_run > 0)
        return ERROR_NONE;
    partition->state_stored = 0;
    return pipe_read_await(self, &partition->state_reader, partition->state_end, &reading);
}

void pipe_state_stored(struct client_transaction *transaction,
                       const struct transaction_batch *batch, struct slice part,
                       int64_t base_offset)
{
    struct pipe_partition *partition =
        container_of(transaction, struct pipe_partition, transaction);
    struct batch_header header;
    if (base_offset >= 0 && uuid_equals(&batch->topic_id, &partition->worker->state.id) &&
        batch_header_read(part.data, part.size, &header) == ERROR_NONE) {
        partition->state_end = base_offset + header.record_count;
        partition->state_stored += header.record_count;
    }
}

/* The writes to a piece's keys since its run has begun, up to and with its own. */
struct writes {
    const struct piece *piece;
    int64_t count;
};

static enum error write_note(void *context, const struct record_place *place,
                             const struct record *record)
{
    struct writes *writes = context;
    struct slice value;
    (void)place;
    writes->count += record->offset < writes->piece->batch->partition->state_end &&
                     !slice_is_null(record->key) &&
                     key_table_find(&writes->piece->changes, record->key, &value);
    return ERROR_NONE;
}

/* The earlier write in the log wins, even if its transaction is still open. So two pipes never wait
 * for each other with open transactions. */
enum error pipe_state_conflict_await(struct procedure *self, struct piece *piece)
{
    struct pipe_partition *partition = piece->batch->partition;
    struct pipe_reader reader = partition->state_reader;
    struct writes writes = {.piece = piece};
    int64_t own = piece->changelog.record_count;
    if (own == 0 || is_only_writer(piece))
        return ERROR_NONE;
    reader.reads_uncommitted = true;
    enum error error =
        pipe_read_await(self, &reader, partition->state_end,
                        &(struct pipe_reading){.take = write_note, .context = &writes});
    if (error != ERROR_NONE || (writes.count == own && partition->state_stored == own))
        return error;
    (void)snprintf(piece->cause, sizeof piece->cause,
                   "another writer has changed a key of the state %s during the run",
                   reader.topic->name);
    if (++partition->conflicts < CONFLICTS_MAX)
        return ERROR_PENDING;
    return pipe_fail(
        partition->worker,
        "%s, %d times in a row: copy both inputs into one topic, and let one pipe keep the state",
        piece->cause, CONFLICTS_MAX);
}
