/* SPDX-License-Identifier: Apache-2.0 */
/* The lists of programs. topicfs-mount(1) has them too. */
#include "fs/process/size_need.h"

#include "fs/process/inspector.h"

#include <stdio.h>
#include <string.h>

static const char with_duckdb[] = " with DuckDB";

void size_caller_describe(pid_t thread, uid_t uid, bool has_file_open, char out[SIZE_CALLER_BYTES])
{
    const struct proc_question question = {.topic = PROC_LIBRARIES, .thread = thread};
    size_t size = strlen(writer_describe(thread, uid, out));
    if (has_file_open && size_need_of(out) == SIZE_WANTED &&
        inspector_ask(&question) == PROC_HAS_DUCKDB)
        (void)snprintf(out + size, SIZE_CALLER_BYTES - size, "%s", with_duckdb);
}

enum size_need size_need_of(const char *caller)
{
    static const char trusting[] = "(tar)(gtar)(bsdtar)(cpio)(pax)(rsync)(scp)(rclone)(duckdb)";
    static const char streaming[] = "(cat)(tail)(head)(grep)(wc)(cp)(dd)(cut)(sed)(awk)(jq)";
    const char *name = strchr(caller, '(');
    if (strstr(caller, with_duckdb) != NULL || (name != NULL && strstr(trusting, name) != NULL))
        return SIZE_TRUSTED;
    return name != NULL && strstr(streaming, name) != NULL ? SIZE_UNUSED : SIZE_WANTED;
}

bool size_is_ignored_by(const char *caller)
{
    static const char ignoring[] = "(ls)(find)(tree)(du)(rm)(test)([)(sh)(bash)(dash)(zsh)"
                                   "(cat)(grep)(cp)(dd)(cut)(sed)(awk)(gawk)(jq)";
    const char *name = strchr(caller, '(');
    return name != NULL && strstr(ignoring, name) != NULL;
}

bool size_may_be_followed_by(const char *caller)
{
    const char *name = strchr(caller, '(');
    return name == NULL || strcmp(name, "(tail)") == 0;
}
