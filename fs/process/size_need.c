/* SPDX-License-Identifier: Apache-2.0 */
/* The lists of programs. topicfs-mount(1) and topicfs-files(7) have them too. */
#include "fs/process/size_need.h"

#include "fs/process/inspector.h"

#include <stdio.h>
#include <string.h>

#define SHELLS "(sh)(bash)(dash)(zsh)"

static const char listers[] = "(ls)(find)(tree)(du)(rm)(test)([)" SHELLS;
static const char readers[] = "(cat)(grep)(cp)(dd)(cut)(sed)(awk)(gawk)(mawk)(jq)";
/* They go by the size, unless it is 0. Rust's `head -n -1` does so even then. */
static const char measurers[] = "(tail)(wc)";
/* They send as many bytes as fstat(2) has said, and fail if sendfile(2) does. */
static const char web_servers[] = "(nginx)(openresty)(apache2)(httpd)";

static bool is_among(const char *caller, const char *names)
{
    const char *name = strchr(caller, '(');
    return name != NULL && strstr(names, name) != NULL;
}

static bool is_python(const char *caller)
{
    return strstr(caller, "(python") != NULL;
}

void size_caller_describe(pid_t thread, uid_t uid, char out[WRITER_TEXT_BYTES])
{
    char words[PROC_TEXT_BYTES], text[WRITER_TEXT_BYTES];
    if (size_need_of(writer_describe(thread, uid, out)) != SIZE_EXACT ||
        !proc_read(thread, "cmdline", words))
        return;
    const char *slash = strrchr(words, '/'), *name = slash != NULL ? slash + 1 : words;
    if (strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789.") != strlen(name))
        return;
    (void)snprintf(text, sizeof text, "uid %u, pid %d (%.15s)", uid, (int)thread, name);
    if (is_among(text, SHELLS) || is_python(text))
        memcpy(out, text, sizeof text);
}

enum size_need size_need_of(const char *caller)
{
    if (is_among(caller, listers))
        return SIZE_LISTED;
    if (is_among(caller, readers) || is_among(caller, measurers))
        return SIZE_UNUSED;
    return is_python(caller) ? SIZE_OPTIONAL : SIZE_EXACT;
}

bool size_is_trusted_by(const char *caller)
{
    enum size_need need = size_need_of(caller);
    return need == SIZE_EXACT || need == SIZE_OPTIONAL;
}

bool size_is_ignored_by(const char *caller)
{
    return is_among(caller, listers) || is_among(caller, readers);
}

bool blocks_are_copied_by(const char *caller)
{
    return is_among(caller, "(cat)(cp)");
}

bool size_may_be_followed_by(const char *caller)
{
    return strchr(caller, '(') == NULL || is_among(caller, "(tail)");
}

bool size_may_be_passed_by(pid_t thread, uid_t uid, uint64_t inode_number)
{
    char caller[WRITER_TEXT_BYTES];
    const struct proc_question question = {
        .topic = PROC_MAPPINGS, .thread = thread, .inode_number = inode_number};
    if (is_among(writer_describe(thread, uid, caller), web_servers))
        return false;
    if (is_among(caller, "(cat)(busybox)"))
        return true;
    enum proc_verdict verdict = inspector_ask(&question);
    /* FileChannel.transferTo names a position, ends at the size, and cannot do without the call.
     * Files.copy does the opposite in all three. */
    if (verdict == PROC_IS_JVM)
        return writer_system_call(thread) == PROC_SENDS_ON;
    /* The request does not tell a call from a page fault, whose failure would kill the program. */
    return verdict == PROC_NO;
}
