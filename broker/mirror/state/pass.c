/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the steps of a pass, and collects its findings. */
#include "mirror/state/run.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/report.h"

#include <stdarg.h>
#include <stdio.h>

enum {
    ARENA_BYTES_MAX = 256 << 20,
    LINE_BYTES = 1024,
    TEXT_BYTES_MAX = 4 << 10,
    REMARKS_BYTES_MAX = 64 << 10, /* The operator needs the whole list of users. */
};

/* ---- findings ---- */

static struct text *text_of(struct mirror_pass *pass, enum pass_finding finding)
{
    struct text *texts[] = {&pass->troubles, &pass->obstacles, &pass->remarks};
    return texts[finding];
}

__attribute__((format(printf, 3, 0))) static void
line_add(struct pass_run *run, enum pass_finding finding, const char *format, va_list arguments)
{
    struct text *text = text_of(run->pass, finding);
    char line[LINE_BYTES], shown[2 * LINE_BYTES];
    if (text->size > (finding == PASS_REMARK ? REMARKS_BYTES_MAX : TEXT_BYTES_MAX)) {
        run->left_out[finding]++;
        return;
    }
    (void)vsnprintf(line, sizeof line, format, arguments);
    text_add(text, "%s\n", report_escape(line, strlen(line), shown, sizeof shown));
}

void pass_tell(struct pass_run *run, enum pass_finding finding, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    line_add(run, finding, format, arguments);
    va_end(arguments);
}

void pass_fail(struct pass_run *run, enum error error, const char *format, ...)
{
    ASSERT(error != ERROR_NONE);
    if (run->pass->error == ERROR_NONE)
        run->pass->error = error;
    va_list arguments;
    va_start(arguments, format);
    line_add(run, PASS_TROUBLE, format, arguments);
    va_end(arguments);
}

void pass_abort(struct pass_run *run, enum error error)
{
    static const char *const subjects[] = {"offsets", "access rules and quotas", "schemas"};
    if (!run->is_over)
        pass_fail(run, error, "the %s were not copied: %s", subjects[run->pass->kind],
                  error_text(error));
    run->is_over = true;
}

static void results_free(struct mirror_pass *pass)
{
    for (enum pass_finding finding = 0; finding < PASS_FINDINGS; finding++)
        text_done(text_of(pass, finding));
    doubts_done(&pass->doubts);
    text_done(&pass->marks);
    pass->error = ERROR_NONE;
    pass->count = 0;
    pass->has_collisions = false;
}

void pass_results_clear(struct pass_run *run)
{
    results_free(run->pass);
    memset(run->left_out, 0, sizeof run->left_out);
}

/* ---- steps ---- */

static void run_end(struct pass_run *run)
{
    for (enum pass_finding finding = 0; finding < PASS_FINDINGS; finding++) {
        struct text *text = text_of(run->pass, finding);
        if (run->left_out[finding] > 0)
            text_add(text, "and %u more\n", run->left_out[finding]);
        if (text->failed)
            run->pass->error = ERROR_OUT_OF_MEMORY;
    }
    if (run->clean != NULL)
        run->clean(run);
    pass_requests_free(run);
    client_stats_done(&run->stats);
    arena_done(&run->arena);
    run->pass->run = NULL;
    memory_free(run);
}

static void step_run(struct task *task)
{
    struct mirror_pass *pass = container_of(task, struct mirror_pass, task);
    struct pass_run *run = pass->run;
    if (run != NULL && run->next != NULL && !run->is_over) {
        void (*step)(struct pass_run *) = run->next;
        run->next = NULL;
        pass_hold(run);
        step(run);
        pass_proposals_send(run);
        pass_release(run);
        return;
    }
    if (run != NULL)
        run_end(run);
    text_done(&pass->earlier_marks);
    pass->has_earlier_marks = false;
    pass->done(pass);
}

void pass_hold(struct pass_run *run)
{
    run->holds++;
}

void pass_release(struct pass_run *run)
{
    ASSERT(run->holds > 0);
    if (--run->holds == 0)
        executor_post(run->local->executor, &run->pass->task);
}

void mirror_pass_start(struct mirror_pass *pass)
{
    static void (*const first_steps[MIRROR_PASS_KINDS])(struct pass_run *) = {
        [MIRROR_PASS_GROUPS] = pass_groups_begin,
        [MIRROR_PASS_SECURITY] = pass_security_begin,
        [MIRROR_PASS_SCHEMAS] = pass_schemas_begin,
    };
    ASSERT(pass->run == NULL);
    results_free(pass);
    pass->offsets_ms = pass->waited_ms = 0;
    struct pass_run *run = pass->run = memory_allocate(sizeof *run);
    if (run == NULL) {
        pass->error = ERROR_OUT_OF_MEMORY;
    } else {
        run->pass = pass;
        run->local = pass->mirrors->broker;
        run->source = pass->is_forced ? NULL : pass->source->broker;
        run->next = first_steps[pass->kind];
        arena_init(&run->arena, ARENA_BYTES_MAX);
        list_init(&run->requests);
        list_init(&run->proposals);
    }
    pass->task.run = step_run;
    list_init(&pass->task.link);
    executor_post(pass->mirrors->broker->executor, &pass->task);
}

void mirror_pass_cancel(struct mirror_pass *pass)
{
    if (pass->run == NULL)
        return;
    pass_abort(pass->run, ERROR_INTERRUPTED);
    pass_waits_cancel(pass->run);
}

void mirror_pass_done(struct mirror_pass *pass)
{
    ASSERT(pass->run == NULL);
    results_free(pass);
    pass_readings_free(pass);
}
