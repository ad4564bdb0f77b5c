/* SPDX-License-Identifier: Apache-2.0 */
/* --keep: one process serves many runs.
 *
 *   the lines --> the program has read them --> an empty line --> it has read that --> its answer
 *
 * The worker holds the empty line back until the lines are read. By then a second answer to the
 * last run has arrived, so it cannot pass for the answer to this one. */
#include "pipe/child/child_internal.h"

#include "base/memory.h"
#include "base/typed_text.h"

#include <sys/param.h>

enum {
    /* No event says that a pipe is empty. The worker polls, and adds a small part to the time. */
    POLL_US_MIN = 50,
    POLL_PART = 32,
    WATCH_US = 250000,
    WATCHED_EMPTY_ANSWERS = 3,
    EXIT_WAIT_US = 5000000,
    LAST_OUTPUT_BYTES_MAX = 1 << 20,
};

struct exchange {
    struct child *child;
    bool is_first; /* The process is new. */
    bool has_read; /* The program has read a part of the input. */
    bool has_sent_end;
    bool has_answer;
    size_t line_begin, searched; /* In the output. */
    int64_t start_us;
};

/* After a late second answer, each answer passes for that of the next batch. So the true output of
 * the last answered batch is the one that is lost. */
static void stray_refuse(const struct child *child)
{
    verdict_fail(child->run, CHILD_UNFIT,
                 "the program wrote output between two batches, or answered twice. With --keep it "
                 "must print exactly one empty line for each batch, as its last output%s",
                 child->redo);
}

static void output_drain(struct child *child)
{
    struct child_run *run = child->run;
    int *output = &child->ours[STDOUT_FILENO];
    while (*output >= 0 && child_text_collect(child, output, &run->output, run->output_bytes_max,
                                              "standard output"))
        continue;
}

static void answer_find(struct exchange *exchange)
{
    const struct text *output = &exchange->child->run->output;
    while (!exchange->has_answer && exchange->searched < output->size) {
        const char *line = output->bytes + exchange->line_begin;
        const char *end =
            memchr(output->bytes + exchange->searched, '\n', output->size - exchange->searched);
        exchange->searched = end == NULL ? output->size : (size_t)(end + 1 - output->bytes);
        exchange->has_answer = end == line + (line[0] == '\r');
        if (end != NULL && !exchange->has_answer)
            exchange->line_begin = exchange->searched;
    }
}

/* The order matters. Output that is here before the input is counted was written before that
 * count. Output that was written before the count is here after the drain. */
static void exchange_step(struct exchange *exchange)
{
    struct child *child = exchange->child;
    struct child_run *run = child->run;
    size_t unread = child_input_unread(child);
    exchange->has_read |= unread < run->input.size;
    if (!exchange->has_read && run->output.size > 0)
        stray_refuse(child);
    if (unread == 0 || child->has_exited)
        output_drain(child);
    answer_find(exchange);
    if (exchange->has_answer && (!exchange->has_sent_end || child_input_unread(child) > 0))
        verdict_fail(run, CHILD_UNFIT,
                     "the program answered twice, or before the end of its batch. With --keep it "
                     "may print an empty line only after it has read one%s",
                     child->redo);
    if (unread == 0 && !exchange->has_sent_end)
        exchange->has_sent_end = write(child->ours[STDIN_FILENO], "\n", 1) == 1 ||
                                 child_trouble(child, "write to the program");
}

static void limits_check(const struct exchange *exchange)
{
    const struct child_runner *runner = exchange->child->runner;
    struct child_run *run = exchange->child->run;
    if (exchange->start_us / 1000 > runner->program.start_limit_ms)
        verdict_fail(run, CHILD_UNFIT,
                     "the program did not begin to read within %g s (--keep=DURATION gives it more "
                     "time to start)",
                     (double)runner->program.start_limit_ms / 1000);
    if (run->took_us / 1000 > runner->program.limit_ms)
        verdict_fail(run, CHILD_TOO_SLOW,
                     "the program did not answer within %g s. After each empty line it must print "
                     "one and flush its output (--limit gives it more time)",
                     (double)runner->program.limit_ms / 1000);
}

static void answer_wait(struct exchange *exchange)
{
    struct child *child = exchange->child;
    struct child_run *run = child->run;
    while (run->outcome == CHILD_OK && !exchange->has_answer && !child->has_exited) {
        int64_t *spent_us =
            exchange->is_first && !exchange->has_read ? &exchange->start_us : &run->took_us;
        int64_t poll_us = MIN(POLL_US_MIN + *spent_us / POLL_PART, CHILD_TURN_US);
        *spent_us += child_turn(child, exchange->has_sent_end ? CHILD_TURN_US : poll_us);
        exchange_step(exchange);
        if (!exchange->has_answer && !child->has_exited)
            limits_check(exchange);
    }
}

/* The worker waits a moment for further output before it believes such an answer. Stray output
 * usually follows the very first answer. And from a program that reads ahead, a late second answer
 * looks like one without output. */
static bool is_doubtful(const struct exchange *exchange)
{
    struct child_runner *runner = exchange->child->runner;
    if (exchange->line_begin > 0 || runner->empty_answers >= WATCHED_EMPTY_ANSWERS)
        return !runner->has_answered;
    runner->empty_answers++;
    return true;
}

static void answer_take(const struct exchange *exchange)
{
    struct child *child = exchange->child;
    struct child_run *run = child->run;
    /* The true answer may take as long as any before it. */
    int64_t watch_us = WATCH_US + (exchange->line_begin == 0 ? 2 * child->runner->slowest_us : 0);
    if (run->took_us > child->runner->slowest_us)
        child->runner->slowest_us = run->took_us;
    for (int64_t left_us = is_doubtful(exchange) ? watch_us : 0;
         left_us > 0 && run->outcome == CHILD_OK;)
        left_us -= child_turn(child, CHILD_TURN_US);
    if (run->output.size > exchange->searched)
        stray_refuse(child);
    run->output.size = exchange->line_begin;
    run->output.bytes[run->output.size] = '\0';
    child_errors_drain(child);
    verdict_give_answered(&child->runner->program, run, &child->complaint);
    if (child->runner->program.has_state && run->outcome == CHILD_OK)
        child_state_read(child);
    /* The last run may not be committed, and another process may have had the keys since. */
    if (run->has_ignored_state)
        verdict_fail(run, CHILD_UNFIT,
                     "the program has not read $STATE. With --keep it must open that file anew "
                     "for each batch, after it has read the batch's first line");
    if (run->outcome == CHILD_OK)
        child->runner->has_answered = true;
}

/* ---- the processes ---- */

static struct child *idle_take(struct child_runner *runner, struct child_run *run)
{
    (void)pthread_mutex_lock(&runner->idle_lock);
    struct list *link = list_take(&runner->idle);
    (void)pthread_mutex_unlock(&runner->idle_lock);
    if (link == NULL)
        return NULL;
    struct child *child = container_of(link, struct child, link);
    child->run = run;
    child->fed = 0;
    child->complaint = (struct complaint){0};
    output_drain(child);
    if (run->output.size > 0)
        stray_refuse(child);
    return child;
}

static void idle_put(struct child *child)
{
    struct child_runner *runner = child->runner;
    child->run = NULL;
    (void)pthread_mutex_lock(&runner->idle_lock);
    list_push(&runner->idle, &child->link);
    (void)pthread_mutex_unlock(&runner->idle_lock);
}

static void child_free(struct child *child)
{
    child_close(child);
    memory_free(child);
}

/* Keeps or frees the process. False: it has exited before the run, which needs a new one. */
static bool exchange_make(struct child *child, bool is_first)
{
    struct exchange exchange = {.child = child, .is_first = is_first};
    struct child_run *run = child->run;
    answer_wait(&exchange);
    if (run->outcome == CHILD_OK && exchange.has_answer)
        answer_take(&exchange);
    if (run->outcome == CHILD_OK && !child->has_exited) {
        (void)snprintf(child->redo, sizeof child->redo, "%s", run->redo == NULL ? "" : run->redo);
        idle_put(child);
        return true;
    }
    child_errors_drain(child);
    child_kill(child);
    bool has_left_early = run->outcome == CHILD_OK && !exchange.has_read;
    if (!exchange.has_answer)
        verdict_give(&child->runner->program, run, &child->complaint, 0);
    if (has_left_early && run->outcome != CHILD_NOT_NOW)
        run->outcome = CHILD_UNFIT;
    if (run->outcome == CHILD_STATUS && !child->runner->has_answered)
        (void)snprintf(run->cause + strlen(run->cause), sizeof run->cause - strlen(run->cause),
                       " (with --keep, an empty line ends each batch)");
    if (run->outcome == CHILD_TOO_SLOW || run->outcome == CHILD_NO_ANSWER)
        run->blames_program = !child->runner->has_answered;
    child_free(child);
    return is_first || !has_left_early;
}

void child_kept_run(struct child_runner *runner, struct child_run *run)
{
    struct child *child = idle_take(runner, run);
    if (child != NULL && run->needs_new_process) {
        child_kill(child);
        child_free(child);
    } else if (child != NULL) {
        if (runner->program.has_state)
            (void)child_state_write(child); /* A failure ends the exchange at once. */
        if (exchange_make(child, false))
            return;
        child_run_reset(run);
    }
    if (run->outcome != CHILD_OK)
        return;
    child = memory_new(sizeof *child);
    if (child_start(child, runner, run))
        (void)exchange_make(child, true);
    else
        child_free(child);
}

void child_runner_finish(struct child_runner *runner, struct child_run *ret_run)
{
    struct list ending;
    int64_t left_us = EXIT_WAIT_US;
    list_init(&ending);
    ret_run->output_bytes_max = LAST_OUTPUT_BYTES_MAX;
    for (struct child *child; (child = idle_take(runner, ret_run)) != NULL;) {
        child_descriptor_close(&child->ours[STDIN_FILENO]);
        list_push(&ending, &child->link);
    }
    for (struct list *link; (link = list_take(&ending)) != NULL;) {
        struct child *child = container_of(link, struct child, link);
        while (!child->has_exited && left_us > 0)
            left_us -= child_turn(child, CHILD_TURN_US);
        output_drain(child);
        /* A simple loop takes the end of its input for an empty batch, and answers it. */
        const struct text *output = &ret_run->output;
        if (output->size > 0 && typed_trim(slice_from(output->bytes, output->size)).size > 0)
            verdict_fail(ret_run, CHILD_UNFIT,
                         "the program wrote output after its last batch, and that output is lost%s",
                         child->redo);
        child_errors_drain(child);
        child_kill(child);
        child_free(child);
    }
    child_run_done(ret_run);
}
