/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a pass as a procedure, and collects its findings. */
#include "mirror/state/run.h"

#include "base/assertion.h"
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
    if (!pass_is_over(run))
        pass_fail(run, error, "the %s were not copied: %s", subjects[run->pass->kind],
                  error_text(error));
    procedure_cancel(&run->pass->procedure);
}

bool pass_check(struct pass_run *run, enum error error)
{
    if (error != ERROR_NONE)
        pass_abort(run, error);
    return !pass_is_over(run);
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

/* ---- the procedure ---- */

static void results_complete(struct pass_run *run)
{
    if (run->pass->error == ERROR_NONE)
        run->pass->error = procedure_error(&run->pass->procedure);
    for (enum pass_finding finding = 0; finding < PASS_FINDINGS; finding++) {
        struct text *text = text_of(run->pass, finding);
        if (run->left_out[finding] > 0)
            text_add(text, "and %u more\n", run->left_out[finding]);
        if (text->failed)
            run->pass->error = ERROR_OUT_OF_MEMORY;
    }
}

static void pass_run(struct procedure *self)
{
    struct mirror_pass *pass = container_of(self, struct mirror_pass, procedure);
    struct pass_run run = {.pass = pass,
                           .local = pass->mirrors->broker,
                           .source = pass->is_forced ? NULL : pass->source->broker};
    arena_init(&run.arena, ARENA_BYTES_MAX);
    client_gather_init(&run.gather, run.local, SLICE_NULL);
    list_init(&run.changes);
    if (pass->kind == MIRROR_PASS_GROUPS)
        pass_groups_await(&run);
    else if (pass->kind == MIRROR_PASS_SECURITY)
        pass_security_await(&run);
    else
        pass_schemas_await(&run);
    ASSERT(pass_is_over(&run) || list_empty(&run.changes));
    ASSERT(run.notes_under_way == 0);
    results_complete(&run);
    client_gather_done(&run.gather);
    arena_done(&run.arena);
    text_done(&pass->earlier_marks);
    pass->has_earlier_marks = false;
}

void mirror_pass_start(struct mirror_pass *pass, struct procedure *parent, procedure_function *done)
{
    results_free(pass);
    pass->offsets_ms = pass->waited_ms = 0;
    if (parent != NULL)
        procedure_start_child(&pass->procedure, parent, pass_run, done);
    else
        procedure_start(&pass->procedure, pass->mirrors->broker->executor, pass_run, done);
}

void mirror_pass_done(struct mirror_pass *pass)
{
    ASSERT(!procedure_is_running(&pass->procedure));
    results_free(pass);
    pass_readings_free(pass);
}
