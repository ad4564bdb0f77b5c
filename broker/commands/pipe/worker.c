/* SPDX-License-Identifier: Apache-2.0 */
/* A worker opens its topics, joins the group, runs its partitions, and leaves. */
#include "commands/pipe/worker.h"

#include "base/backoff.h"
#include "base/memory.h"
#include "commands/pipe/commit.h"
#include "commands/pipe/mark.h"
#include "commands/pipe/messages.h"
#include "commands/pipe/tables.h"

#include <sys/param.h>
#include <zlib.h>

enum {
    FIRST_RECORDS = 32,
    SPARE_BATCHES = 2,
    LOOKUPS_AT_ONCE = 16,
    RETRY_MS = 200,
    GRACE_MS = 5000,
    LAST_MARK_MS = 3000,
    MARK_PAUSE_MS_MAX = 300000,
    JOIN_PATIENCE_MS = 30000
};

static struct pipe_partition *partition_of(struct list *link)
{
    return container_of(link, struct pipe_partition, link);
}

void pipe_worker_stop(struct pipe_worker *worker)
{
    if (worker->is_stopping)
        return;
    worker->is_stopping = true;
    if (!procedure_is_running(&worker->procedure))
        return;
    if (list_empty(&worker->partitions))
        procedure_cancel(&worker->procedure);
    list_for_each(link, &worker->partitions) pipe_partition_stop(partition_of(link));
    procedure_cancel(&worker->follower);
    procedure_set_deadline(&worker->procedure, GRACE_MS);
    procedure_signal(&worker->procedure);
}

/* ---- the start ---- */

static enum error end_find_await(struct procedure *self, void *context, size_t index)
{
    struct pipe_worker *worker = context;
    const struct pipe_reader reader = {
        .worker = worker, .topic = &worker->input, .partition = (int32_t)index};
    return pipe_offset_await(self, &reader, CLIENT_OFFSET_LATEST, &worker->ends[index]);
}

static enum error earlier_work_check_await(struct procedure *self, struct pipe_worker *worker)
{
    const struct pipe_options *options = worker->options;
    enum error error = pipe_mark_check_await(self, worker);
    for (uint32_t i = 1;
         options->has_default_group && i < options->output_count && error == ERROR_NONE; i++)
        error = checkpoint_route_check_await(self, worker, options->outputs[i]);
    return error;
}

static enum error prepare_await(struct procedure *self, struct pipe_worker *worker)
{
    const struct pipe_options *options = worker->options;
    struct checkpoint_sum sum = {0};
    enum error error = pipe_topics_open_await(self, worker);
    if (error != ERROR_NONE)
        return error;
    memory_free(worker->ends);
    worker->end_count = worker->input.partition_count;
    worker->ends = memory_allocate_array(worker->end_count, sizeof *worker->ends);
    if (worker->ends == NULL)
        return pipe_fail(worker, "out of memory");
    pipe_topics_check(worker);
    if (options->until_end || options->from != PIPE_FROM_START)
        error = each_await(self, worker->end_count, LOOKUPS_AT_ONCE, end_find_await, worker);
    if (error == ERROR_NONE && options->dry_run == 0)
        error = checkpoint_sum_await(self, worker, &sum);
    worker->first_partitions =
        sum.first_partitions > 0 ? MIN(sum.first_partitions, worker->end_count) : worker->end_count;
    /* Otherwise each restart would let a wrong program make as many letters again. */
    worker->dead_in_row = sum.dead_in_row;
    worker->is_new_group = !sum.has_offset;
    if (error == ERROR_NONE && options->dry_run == 0 && worker->is_new_group)
        error = earlier_work_check_await(self, worker);
    /* Before the join, so that the other workers keep their partitions meanwhile. */
    return error == ERROR_NONE ? pipe_tables_load_await(self, worker) : error;
}

/* ---- the group ---- */

static void assigned(struct client_member *member, const int32_t *indexes, uint32_t count,
                     bool continues)
{
    struct pipe_worker *worker = container_of(member, struct pipe_worker, member);
    list_for_each(link, &worker->partitions)
    {
        uint32_t at = 0;
        while (at < count && indexes[at] != partition_of(link)->index)
            at++;
        if (at == count || !continues)
            pipe_partition_revoke(partition_of(link));
    }
    pipe_topics_check(worker);
    for (uint32_t i = 0; i < count && !worker->is_stopping; i++)
        (void)pipe_partition_assign(worker, indexes[i]);
}

static void member_failed(struct client_member *member, enum error error)
{
    struct pipe_worker *worker = container_of(member, struct pipe_worker, member);
    if (error == ERROR_GROUP_AUTHORIZATION_FAILED)
        (void)pipe_judge(worker, error, "read", worker->input.name, "READ");
    else
        (void)pipe_fail(worker, "cannot join the group %s: %s", worker->options->group,
                        error_text(error));
}

static void member_ended(struct client_member *member)
{
    procedure_resume(&container_of(member, struct pipe_worker, member)->procedure);
}

/* Updates the counts. True: this worker's partitions have reached their ends. */
static bool partitions_survey(struct pipe_worker *worker)
{
    bool is_known = client_member_is_settled(&worker->member), is_behind = false;
    int64_t lag = 0;
    worker->counts.partitions = 0;
    list_for_each(link, &worker->partitions)
    {
        const struct pipe_partition *partition = partition_of(link);
        uint32_t index = (uint32_t)partition->index;
        if (!partition->is_assigned)
            continue;
        worker->counts.partitions++;
        is_known &= partition->is_ready;
        is_behind |= index < worker->end_count && partition->committed.offset < worker->ends[index];
        lag += MAX(partition->reader.end - partition->committed.offset, 0);
    }
    worker->counts.lag = is_known ? lag : -1;
    return is_known && !is_behind;
}

/* True: the whole group has reached the ends. Another worker may die before its partitions have. */
static bool supervise_await(struct procedure *self, struct pipe_worker *worker)
{
    int64_t settled_ms = executor_monotonic_ms(self->executor), shown_ms = 0;
    while (signal_await(self, PIPE_PROGRESS_MS) == ERROR_NONE && !worker->is_stopping) {
        struct checkpoint_sum sum;
        int64_t now_ms = executor_monotonic_ms(self->executor);
        bool is_at_end = partitions_survey(worker);
        if (now_ms - shown_ms >= PIPE_PROGRESS_MS) {
            shown_ms = now_ms;
            pipe_progress_show(&worker->progress, &worker->counts);
        }
        if (client_member_is_settled(&worker->member))
            settled_ms = now_ms;
        if (now_ms - settled_ms > JOIN_PATIENCE_MS)
            pipe_warn(worker, "still waiting to join the group %s", worker->options->group);
        pipe_topics_check(worker);
        if (worker->needs_mark && now_ms - worker->marked_ms >= worker->mark_pause_ms) {
            worker->marked_ms = now_ms;
            worker->mark_pause_ms =
                backoff_next(worker->mark_pause_ms, PIPE_PROGRESS_MS, MARK_PAUSE_MS_MAX);
            pipe_mark_write_await(self, worker);
        }
        if (worker->options->until_end && is_at_end &&
            checkpoint_sum_await(self, worker, &sum) == ERROR_NONE &&
            sum.at_end == worker->end_count)
            return true;
    }
    return false;
}

struct last_mark {
    struct procedure procedure;
    struct pipe_worker *worker;
};

static void last_mark_run(struct procedure *self)
{
    procedure_set_deadline(self, LAST_MARK_MS);
    pipe_mark_write_await(self, container_of(self, struct last_mark, procedure)->worker);
}

/* It has a deadline of its own, because a slow job may have used up the worker's. */
static void last_mark_await(struct procedure *self, struct pipe_worker *worker)
{
    struct last_mark mark = {.worker = worker};
    procedure_shield(self, true);
    procedure_start_child(&mark.procedure, self, last_mark_run, NULL);
    (void)children_await(self);
    procedure_shield(self, false);
}

static void membership_await(struct procedure *self, struct pipe_worker *worker)
{
    worker->member = (struct client_member){.broker = worker->broker,
                                            .group = slice_of(worker->options->group),
                                            .topic = slice_of(worker->input.name),
                                            .assigned = assigned,
                                            .failed = member_failed,
                                            .ended = member_ended};
    pipe_tables_follow(worker);
    client_member_start(&worker->member);
    worker->has_caught_up = supervise_await(self, worker);
    pipe_worker_stop(worker);
    (void)children_await(self);
    if (worker->needs_mark)
        last_mark_await(self, worker);
    client_member_end(&worker->member, true);
    (void)operation_await(self, NULL, NULL);
    pipe_progress_end(&worker->progress, &worker->counts);
}

/* ---- without a group ---- */

static void dry_run_await(struct procedure *self, struct pipe_worker *worker)
{
    worker->dry_records_left = worker->options->dry_run;
    for (uint32_t i = 0; i < worker->end_count && worker->dry_records_left > 0; i++) {
        (void)pipe_partition_assign(worker, (int32_t)i);
        (void)children_await(self);
        if (worker->is_stopping)
            return;
    }
    worker->has_caught_up = true;
    pipe_say(worker, "the dry run has read %lld record%s, and stored nothing",
             (long long)worker->counts.read, worker->counts.read == 1 ? "" : "s");
}

static void worker_run(struct procedure *self)
{
    struct pipe_worker *worker = container_of(self, struct pipe_worker, procedure);
    while (!worker->is_stopping && prepare_await(self, worker) != ERROR_NONE)
        (void)pause_await(self, RETRY_MS);
    if (!worker->is_stopping && worker->options->dry_run > 0)
        dry_run_await(self, worker);
    else if (!worker->is_stopping)
        membership_await(self, worker);
    list_for_each_safe(link, &worker->partitions) pipe_partition_free(partition_of(link));
    pipe_tables_free(worker);
    memory_free(worker->ends);
}

static uint32_t program_hash_of(char *const *arguments)
{
    uLong hash = 0;
    for (; *arguments != NULL; arguments++)
        hash = crc32(hash, (const Bytef *)*arguments, (uInt)strlen(*arguments) + 1);
    return hash == 0 ? 1 : (uint32_t)hash;
}

void pipe_worker_start(struct pipe_worker *worker, struct executor *executor,
                       procedure_function *done)
{
    const struct pipe_options *options = worker->options;
    list_init(&worker->partitions);
    worker->program_hash = program_hash_of(options->program.arguments);
    worker->rounding.seed = executor_random(executor);
    worker->rounding.lines = options->view == PIPE_VIEW_JSON ? ROUNDING_QUOTED
                             : options->view == PIPE_VIEW_KV ? ROUNDING_KEYED
                                                             : ROUNDING_PLAIN;
    worker->rounding.kinds = options->allows_rounding ? 0 : ROUNDING_ALL;
    worker->rounding.has_tables = options->table_count > 0;
    gate_init(&worker->programs, options->jobs);
    gate_init(&worker->batches, options->jobs + SPARE_BATCHES);
    worker->pace = options->each
                       ? pace_begin(options->jobs, options->jobs, options->program.limit_ms)
                       : pace_begin(FIRST_RECORDS, 1, options->program.limit_ms);
    if (!codec_from_name(client_property(&options->client, "compression.type", "none"),
                         &worker->codec))
        worker->codec = CODEC_NONE;
    if (options->dry_run == 0 && strlen(options->group) > PIPE_GROUP_BYTES_MAX)
        (void)pipe_fail(worker, "the group's name may have %d bytes: name one with --group",
                        PIPE_GROUP_BYTES_MAX);
    procedure_start(&worker->procedure, executor, worker_run, done);
}
