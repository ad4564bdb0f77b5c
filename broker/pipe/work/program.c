/* SPDX-License-Identifier: Apache-2.0 */
/* Programs have a class of threads to themselves, so a slow one holds up no other work. */
#include "pipe/work/program.h"

#include "base/assertion.h"
#include "pipe/worker/messages.h"

#include <stdio.h>

enum { OUTPUT_BYTES_MAX = 64 << 20, VARIABLE_BYTES = 300 };

struct running {
    struct work work;
    struct procedure *waiter;
    struct child_runner *runner;
    struct child_run *run;
};

static void execute(struct work *work)
{
    struct running *running = container_of(work, struct running, work);
    (void)child_run(running->runner, running->run);
}

static void executed(struct work *work)
{
    procedure_resume(container_of(work, struct running, work)->waiter);
}

static void cancel(void *run)
{
    atomic_store(&((struct child_run *)run)->is_cancelled, true);
}

static void redo_explain(const struct pipe_batch *batch, uint32_t first,
                         char text[CHILD_REDO_BYTES])
{
    const struct pipe_options *options = batch->partition->worker->options;
    const struct record_place place = pipe_batch_place(batch, first);
    long long offset = inbox_record(&batch->inbox, first).offset;
    if (options->is_merged || options->state != NULL)
        (void)snprintf(text, CHILD_REDO_BYTES,
                       ". The records from %s/%d, offset %lld on may be committed without their "
                       "output. If so, mend the program, and begin again after %s",
                       place.topic, place.partition, offset, options->reset_command);
    else
        (void)snprintf(text, CHILD_REDO_BYTES,
                       ". The records from %s/%d, offset %lld on may be committed without their "
                       "output. If so, mend the program, and reset that partition of the group %s "
                       "to %lld",
                       place.topic, place.partition, offset, options->group, offset);
}

static enum error execute_await(struct procedure *self, struct pipe_batch *batch, uint32_t first,
                                struct child_run *run)
{
    const struct pipe_options *options = batch->partition->worker->options;
    struct running running = {{.run = execute, .done = executed}, self, options->runner, run};
    char topic[VARIABLE_BYTES], partition[VARIABLE_BYTES], offset[VARIABLE_BYTES];
    /* A kept process gets batches of any partition. */
    const char *const variables[] = {topic, options->program.is_kept ? NULL : partition, offset,
                                     NULL};
    const struct record_place place = pipe_batch_place(batch, first);
    (void)snprintf(topic, sizeof topic, "TOPICFS_TOPIC=%s",
                   options->program.is_kept ? options->input : place.topic);
    (void)snprintf(partition, sizeof partition, "TOPICFS_PARTITION=%d", place.partition);
    (void)snprintf(offset, sizeof offset, "TOPICFS_OFFSET=%lld",
                   (long long)inbox_record(&batch->inbox, first).offset);
    ASSERT(options->runner != NULL);
    char redo[CHILD_REDO_BYTES] = "";
    if (options->program.is_kept && options->dry_run == 0)
        redo_explain(batch, first, redo);
    run->redo = redo;
    run->variables = variables;
    run->output_bytes_max = run->state_bytes_max = OUTPUT_BYTES_MAX;
    pipe_batch_advance(batch, BATCH_RUNNING);
    executor_work_as(self->executor, WORK_UPKEEP, &running.work);
    enum error error = operation_await(self, cancel, run);
    run->variables = NULL;
    run->redo = NULL;
    return error;
}

enum error pipe_program_await(struct procedure *self, struct pipe_batch *batch, uint32_t first,
                              struct child_run *run)
{
    struct pipe_worker *worker = batch->partition->worker;
    enum error error = gate_enter_await(self, &worker->programs);
    if (error != ERROR_NONE)
        return error;
    error = worker->is_stopping ? ERROR_INTERRUPTED : execute_await(self, batch, first, run);
    gate_leave(&worker->programs);
    if (error != ERROR_NONE || run->outcome == CHILD_OK)
        return error;
    if (worker->is_stopping) /* The signal may have reached the program too. */
        return ERROR_INTERRUPTED;
    if (run->outcome == CHILD_MISSING || run->outcome == CHILD_TROUBLE ||
        run->outcome == CHILD_UNFIT)
        return pipe_fail_as(worker, PIPE_CAUSE_PROGRAM, "%s", run->cause);
    return run->outcome == CHILD_NOT_NOW ? ERROR_PENDING : ERROR_INVALID_RECORD;
}
