/* SPDX-License-Identifier: Apache-2.0 */
/* The feeder finds the partition's place, and then fetches one batch after the other. */
#include "commands/pipe/partition.h"

#include "base/backoff.h"
#include "base/memory.h"
#include "commands/pipe/batch.h"
#include "commands/pipe/commit.h"
#include "commands/pipe/messages.h"
#include "commands/pipe/state.h"

#include <sys/param.h>

enum {
    BATCHES_MAX = 3, /* One commits, one runs, and one is fetched. */
    PAUSE_MS_MIN = 100,
    PAUSE_MS_MAX = 2000,
    FAREWELL_MS = 3000
};

/* ---- the place ---- */

/* A partition that is newer than the group has only new records. */
static enum error start_find_await(struct procedure *self, struct pipe_partition *partition)
{
    const struct pipe_worker *worker = partition->worker;
    const struct pipe_options *options = worker->options;
    struct pipe_reader *reader = &partition->reader;
    enum error error = ERROR_NONE;
    if (options->from == PIPE_FROM_START || (uint32_t)partition->index >= worker->first_partitions)
        return pipe_offset_await(self, reader, CLIENT_OFFSET_EARLIEST, &reader->next);
    reader->next = -1;
    if (options->from == PIPE_FROM_TIME)
        error = pipe_offset_await(self, reader, MAX(options->from_ms, 0), &reader->next);
    if (reader->next < 0)
        reader->next = worker->ends[partition->index];
    return error;
}

static enum error take_over_await(struct procedure *self, struct pipe_partition *partition)
{
    struct pipe_worker *worker = partition->worker;
    struct pipe_checkpoint *committed = &partition->committed;
    long long former = committed->offset;
    enum error error = ERROR_NONE;
    /* A worker that is losing the partition is not to fence its next owner. */
    while (error == ERROR_NONE && !client_member_is_settled(&worker->member))
        error = pause_await(self, PAUSE_MS_MIN);
    if (error == ERROR_NONE)
        error = pipe_fence_await(self, partition, PIPE_REQUEST_MS);
    if (error == ERROR_NONE)
        error = checkpoint_fetch_await(self, worker, partition->index, committed);
    if (error == ERROR_NONE && former >= 0 && committed->offset < 0) {
        pipe_topics_check(worker);
        return pipe_fail(worker,
                         "the group %s has lost its offset in %s/%d, which was at least %lld: set "
                         "the offsets, or name a new --group to begin again",
                         worker->options->group, worker->input.name, partition->index, former);
    }
    if (error == ERROR_NONE && worker->state.name != NULL)
        error = pipe_state_load_await(self, partition);
    if (error != ERROR_NONE)
        return error;
    if (committed->offset < 0)
        return start_find_await(self, partition);
    if (former < 0 && worker->options->has_from && !worker->has_noted_from) {
        worker->has_noted_from = true;
        pipe_say(worker, "the group %s goes on at its offsets: --from is only for a new group",
                 worker->options->group);
    }
    partition->reader.next = committed->offset;
    return ERROR_NONE;
}

/* After this commit the lag shows. A restart finds the same start and program, and no reset. */
static enum error start_store_await(struct procedure *self, struct pipe_partition *partition)
{
    struct pipe_worker *worker = partition->worker;
    const struct pipe_checkpoint *committed = &partition->committed;
    bool has_changed = committed->program != 0 && committed->program != worker->program_hash;
    enum error error = ERROR_NONE;
    if (has_changed && committed->offset > 0 && !worker->has_noted_program) {
        worker->has_noted_program = true;
        pipe_say(worker,
                 "the group %s has run another program before, so this one gets only the records "
                 "that are left. For a separate pipe, name another --group",
                 worker->options->group);
    }
    if (committed->offset < 0 || committed->was_reset || has_changed)
        error = pipe_start_commit_await(self, partition, partition->reader.next);
    worker->needs_mark |= error == ERROR_NONE;
    return error;
}

static bool is_skipped(const struct pipe_partition *partition, int64_t offset)
{
    const struct pipe_options *options = partition->worker->options;
    for (size_t i = 0; i < options->skip_count; i++) {
        if (options->skips[i].partition == partition->index && options->skips[i].offset == offset)
            return true;
    }
    return false;
}

static enum error gap_cross_await(struct procedure *self, struct pipe_partition *partition)
{
    struct pipe_reader *reader = &partition->reader;
    long long lost = reader->next;
    enum error error = pipe_offset_await(self, reader, CLIENT_OFFSET_EARLIEST, &reader->next);
    if (error != ERROR_NONE || is_skipped(partition, lost))
        return error;
    return pipe_fail(partition->worker,
                     "the offsets %lld to %lld of %s/%d were deleted before this pipe read them. "
                     "To go on behind them, add --skip %d@%lld",
                     lost, (long long)reader->next - 1, reader->topic->name, partition->index,
                     partition->index, lost);
}

/* ---- fetching ---- */

static enum error record_take(void *context, const struct record_place *place,
                              const struct record *record)
{
    struct pipe_batch *batch = context;
    if (batch->inbox.count >= batch->records_max || batch->inbox.bytes.size >= batch->bytes_max)
        return ERROR_PENDING;
    if (is_skipped(batch->partition, record->offset))
        return ERROR_NONE;
    return inbox_add(&batch->inbox, record, place->has_append_time);
}

/* A batch without records moves the offset over markers and aborted records. */
static enum error batch_fetch_await(struct procedure *self, struct pipe_partition *partition)
{
    struct pipe_worker *worker = partition->worker;
    struct pipe_reader *reader = &partition->reader;
    struct pipe_batch *batch = pipe_batch_new_await(self, partition);
    int64_t from = reader->next;
    if (batch == NULL)
        return ERROR_INTERRUPTED;
    batch->bytes_max = worker->pace.bytes;
    batch->records_max = worker->options->dry_run > 0
                             ? MIN(worker->dry_records_left, PACE_RECORDS_MAX)
                             : worker->pace.records;
    enum error error =
        pipe_fetch_await(self, reader, pace_fetch_bytes(&worker->pace), record_take, batch);
    if (error == ERROR_OFFSET_OUT_OF_RANGE)
        error = gap_cross_await(self, partition);
    if (error != ERROR_NONE || reader->next == from) {
        pipe_batch_free(batch);
        return error;
    }
    if (batch->inbox.count > 0)
        worker->pace.record_bytes = batch->inbox.bytes.size / batch->inbox.count;
    if (worker->options->dry_run > 0)
        worker->dry_records_left -= batch->inbox.count;
    pipe_batch_start(batch, reader->next);
    return ERROR_NONE;
}

/* A batch that was fetched any earlier would only be smaller. */
static bool wants_batch(const struct pipe_partition *partition)
{
    return partition->batch_count == 0 ||
           (partition->batch_count < BATCHES_MAX &&
            container_of(partition->batches.previous, struct pipe_batch, link)->stage !=
                BATCH_FETCHED);
}

static void feeder_run(struct procedure *self)
{
    struct pipe_partition *partition = container_of(self, struct pipe_partition, feeder);
    struct pipe_worker *worker = partition->worker;
    struct pipe_reader *reader = &partition->reader;
    bool is_dry = worker->options->dry_run > 0;
    *reader = (struct pipe_reader){
        .worker = worker, .topic = &worker->input, .partition = partition->index};
    enum error error =
        is_dry ? start_find_await(self, partition) : take_over_await(self, partition);
    if (error == ERROR_NONE && !is_dry)
        error = start_store_await(self, partition);
    while (error == ERROR_NONE && batch_fetch_await(self, partition) == ERROR_NONE) {
        partition->is_ready = true;
        if (is_dry && (worker->dry_records_left == 0 || reader->next >= reader->end))
            return;
        /* Also without input, or compaction might remove another writer's tombstone unread. */
        if (partition->batch_count == 0)
            error = pipe_state_follow_await(self, partition);
        if (error == ERROR_NONE)
            error = pipe_news_await(self, reader);
        while (error == ERROR_NONE && !wants_batch(partition))
            error = signal_await(self, PROCEDURE_FOREVER);
    }
}

/* ---- its life ---- */

static void partition_run(struct procedure *self)
{
    struct pipe_partition *partition = container_of(self, struct pipe_partition, procedure);
    struct pipe_worker *worker = partition->worker;
    int64_t pause_ms = 0;
    while (!worker->is_stopping && procedure_error(self) == ERROR_NONE) {
        int64_t before = partition->committed.offset;
        procedure_start_child(&partition->feeder, self, feeder_run, NULL);
        (void)children_await(self);
        pipe_state_drop(partition);
        partition->is_ready = false;
        partition->tables_end = 0;
        if (worker->is_stopping || worker->options->dry_run > 0)
            break;
        client_member_doubt(&worker->member);
        pause_ms = backoff_next(partition->committed.offset > before ? 0 : pause_ms, PAUSE_MS_MIN,
                                PAUSE_MS_MAX);
        (void)pause_await(self, pause_ms);
    }
    /* An open transaction would hold up the output's readers until it times out. */
    procedure_shield(self, true);
    if (partition->transaction.is_open)
        (void)pipe_fence_await(self, partition, FAREWELL_MS);
    procedure_shield(self, false);
}

/* It may have been assigned again while it was ending. */
static void partition_ended(struct procedure *self)
{
    struct pipe_partition *partition = container_of(self, struct pipe_partition, procedure);
    struct pipe_worker *worker = partition->worker;
    if (partition->is_assigned && !worker->is_stopping && worker->options->dry_run == 0)
        procedure_start_child(self, &worker->procedure, partition_run, partition_ended);
}

static struct pipe_partition *partition_get(struct pipe_worker *worker, int32_t index)
{
    struct pipe_partition *partition;
    list_for_each(link, &worker->partitions)
    {
        partition = container_of(link, struct pipe_partition, link);
        if (partition->index == index)
            return partition;
    }
    partition = memory_allocate(sizeof *partition);
    if (partition == NULL)
        return NULL;
    partition->worker = worker;
    partition->index = index;
    partition->committed.offset = -1;
    partition->state.seed = partition->busy_keys.seed = executor_random(worker->procedure.executor);
    list_init(&partition->batches);
    list_push(&worker->partitions, &partition->link);
    pipe_transaction_init(partition);
    return partition;
}

struct pipe_partition *pipe_partition_assign(struct pipe_worker *worker, int32_t index)
{
    struct pipe_partition *partition = partition_get(worker, index);
    if (partition == NULL) {
        (void)pipe_fail(worker, "out of memory");
        return NULL;
    }
    partition->is_assigned = true;
    if (!procedure_is_running(&partition->procedure))
        procedure_start_child(&partition->procedure, &worker->procedure, partition_run,
                              partition_ended);
    return partition;
}

void pipe_partition_revoke(struct pipe_partition *partition)
{
    partition->is_assigned = false;
    procedure_cancel(&partition->procedure);
}

/* A job or a sink may have effects outside, so it gets time to end. Other runs are simply repeated.
 */
void pipe_partition_stop(struct pipe_partition *partition)
{
    const struct pipe_options *options = partition->worker->options;
    bool has_effects = options->each || (options->is_sink && options->dry_run == 0);
    procedure_cancel(&partition->feeder);
    list_for_each(link, &partition->batches)
    {
        struct pipe_batch *batch = container_of(link, struct pipe_batch, link);
        if (batch->stage != BATCH_RUN && !batch->is_committing && !has_effects)
            procedure_cancel(&batch->procedure);
    }
}

void pipe_partition_free(struct pipe_partition *partition)
{
    list_remove(&partition->link);
    client_transaction_done(&partition->transaction);
    key_table_done(&partition->busy_keys);
    memory_free(partition);
}
