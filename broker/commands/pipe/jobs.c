/* SPDX-License-Identifier: Apache-2.0 */
/* Jobs start in the order of their records. A round ends early after a failure or much output. */
#include "commands/pipe/jobs.h"

#include "base/memory.h"
#include "commands/pipe/program.h"

#include <stdio.h>

enum { ROUND_BYTES_MAX = 16 << 20 };

struct job {
    enum error error;
    struct text result; /* The output, or with INVALID_RECORD the cause. */
};

struct pipe_jobs {
    uint32_t started, freed;
    size_t round_bytes;
    int64_t round_us;
    bool has_round_failed;
    struct job each[];
};

static void results_free(struct pipe_jobs *jobs, uint32_t end)
{
    while (jobs->freed < end)
        text_done(&jobs->each[jobs->freed++].result);
}

void pipe_jobs_free(struct pipe_jobs *jobs)
{
    if (jobs != NULL)
        results_free(jobs, jobs->started);
    memory_free(jobs);
}

static void job_await(struct procedure *self, struct pipe_batch *batch, uint32_t index)
{
    struct pipe_jobs *jobs = batch->jobs;
    struct job *job = &jobs->each[index];
    struct child_run run = {.input = inbox_record(&batch->inbox, index).value};
    if (slice_is_null(run.input))
        return;
    job->error = pipe_program_await(self, batch, index, &run);
    for (uint32_t tries = 1; job->error == ERROR_INVALID_RECORD && tries < PIPE_TRIES; tries++) {
        (void)pause_await(self, pipe_retry_ms(tries));
        job->error = pipe_program_await(self, batch, index, &run);
    }
    if (job->error == ERROR_INVALID_RECORD)
        text_add(&job->result, "%s", run.cause);
    else if (job->error == ERROR_NONE && run.output.size > 0) /* The run's buffer is far larger. */
        text_add_bytes(&job->result, run.output.bytes, run.output.size);
    if (job->result.failed)
        job->error = ERROR_OUT_OF_MEMORY;
    jobs->round_bytes += job->result.size;
    jobs->round_us += run.took_us;
    jobs->has_round_failed |= job->error != ERROR_NONE;
    child_run_done(&run);
}

static enum error next_job_await(struct procedure *self, void *context, size_t number)
{
    struct pipe_batch *batch = context;
    struct pipe_jobs *jobs = batch->jobs;
    (void)number;
    if (jobs->has_round_failed || jobs->round_bytes > ROUND_BYTES_MAX)
        return ERROR_NONE;
    uint32_t index = jobs->started++;
    /* With --jobs 1 no job overtakes one that is tried again. */
    if (jobs->started == batch->inbox.count && batch->partition->worker->options->jobs > 1)
        pipe_batch_advance(batch, BATCH_RUN);
    job_await(self, batch, index);
    return ERROR_NONE;
}

static enum error round_await(struct procedure *self, struct piece *piece)
{
    struct pipe_worker *worker = piece->batch->partition->worker;
    struct pipe_jobs *jobs = piece->batch->jobs;
    uint32_t width = piece->count < worker->options->jobs ? piece->count : worker->options->jobs;
    jobs->round_bytes = 0;
    jobs->round_us = 0;
    jobs->has_round_failed = false;
    enum error error = pipe_batch_turn_await(self, piece->batch);
    if (error == ERROR_NONE)
        error = each_await(self, piece->count, width, next_job_await, piece->batch);
    if (error == ERROR_NONE && !jobs->has_round_failed && jobs->round_us > 0)
        pace_note(&worker->pace, jobs->started - piece->first, jobs->round_us / width);
    return error;
}

static bool ends_line(struct slice bytes)
{
    return bytes.size > 0 && bytes.data[bytes.size - 1] == '\n';
}

static bool is_ended_text(struct slice bytes)
{
    return ends_line(bytes) && memchr(bytes.data, '\0', bytes.size) == NULL && text_is_utf8(bytes);
}

/* Programs end text with a newline, which is no part of the value. `cat` changes nothing. */
static struct slice value_of(struct slice output, struct slice input)
{
    output.size -= is_ended_text(output) && !is_ended_text(input);
    return output;
}

static enum error result_take(struct piece *piece, uint32_t index)
{
    const struct pipe_options *options = piece->batch->partition->worker->options;
    const struct text *result = &piece->batch->jobs->each[index].result;
    struct slice output = slice_from(result->bytes, result->size);
    struct record record = inbox_record(&piece->batch->inbox, index);
    piece->has_run |= !slice_is_null(record.value);
    if (output.size > 0 && (options->output == NULL || options->dry_run > 0)) {
        text_add_bytes(&piece->printed, output.data, output.size);
        if (options->dry_run > 0 && !ends_line(output))
            text_add_bytes(&piece->printed, "\n", 1);
    }
    if (piece->printed.failed)
        return ERROR_OUT_OF_MEMORY;
    if (options->output == NULL || (output.size == 0 && record.value.size > 0))
        return ERROR_NONE;
    if (output.size > 0)
        record.value = value_of(output, record.value);
    return outbox_add(&piece->output, record);
}

static enum error results_take(void *context)
{
    struct piece *piece = context;
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < piece->count && error == ERROR_NONE; i++)
        error = result_take(piece, piece->first + i);
    return error == ERROR_NONE ? outbox_finish(&piece->output) : error;
}

enum error pipe_jobs_await(struct procedure *self, struct piece *piece)
{
    struct pipe_batch *batch = piece->batch;
    if (batch->jobs == NULL)
        batch->jobs =
            memory_allocate(sizeof *batch->jobs + batch->inbox.count * sizeof(struct job));
    struct pipe_jobs *jobs = batch->jobs;
    if (jobs == NULL)
        return ERROR_OUT_OF_MEMORY;
    results_free(jobs, piece->first);
    enum error error = jobs->started == piece->first ? round_await(self, piece) : ERROR_NONE;
    if (error != ERROR_NONE)
        return error;
    const struct job *first = &jobs->each[piece->first];
    uint32_t good = 0;
    while (good < piece->count && piece->first + good < jobs->started &&
           first[good].error == ERROR_NONE)
        good++;
    if (good > 0) {
        piece->count = good;
        return work_result_await(self, WORK_REQUEST, results_take, piece);
    }
    piece->count = 1;
    piece->tries = PIPE_TRIES;
    if (first->error == ERROR_INVALID_RECORD)
        (void)snprintf(piece->cause, sizeof piece->cause, "%s", first->result.bytes);
    return first->error;
}
