/* SPDX-License-Identifier: Apache-2.0 */
/* The hints for missing names, and the programs that get them. A hint depends only on the name and
 * its directory, so a hidden topic still looks missing. */
#include "fs/kernel/mistakes.h"

#include "base/typed_text.h"
#include "fs/formats/selector.h"
#include "fs/kernel/ops.h"
#include "fs/process/proc.h"

#include <errno.h>
#include <stdio.h>

struct hint {
    const char *directory; /* The end of its class's name. */
    const char *dotted;    /* Its entries that begin with a dot, without the dot. */
    const char *reason;
    bool has_free_names; /* It holds directories that users name, and no file can be made in it. */
};

#define VIEWS "json kv parsed decoded bin"

static const struct hint hints[] = {
    {"root",
     "acls brokers cluster errors groups health help metrics mirrors schemas trash tx users",
     "there is no such topic: ls lists the topics, and mkdir makes one", true},
    {"trash-groups", "list",
     "there is no such deletion: ls .trash/.groups shows each as GROUP@TIME", true},
    {"groups", "", "there is no such group: ls .groups lists the groups, and mkdir makes one",
     true},
    {"group", "config lag members state type",
     "there is no such topic: mkdir at the top of the mount makes one", true},
    {"group-topic", "", NULL, false}, /* Scripts wait here for a first commit. */
    {"topic", "all blob buffered config follow inferred info keys parquet raw " VIEWS,
     "the topic has no such file: ls lists its partitions, and .help names the other files", false},
    {"buffered/", VIEWS,
     "write to a partition that exists, or to all: .buffered/0, .buffered/.json/all", false},
    {"follow/", VIEWS, "follow a partition that exists, or all: .follow/0, .follow/.json/all",
     false},
    {"/", "", "a view has the topic's partitions; to follow one, put .follow before the view",
     false},
    {"-configs", "", "there is no such setting: topicfs --help=config lists the keys", false},
    {"trash", "groups list", "there is no such deleted topic: ls .trash shows each as NAME@TIME",
     true},
};

/* They open only the names that their user has typed. */
static const char readers[] = "cat head tail wc grep cut sort jq awk mawk gawk sed";
/* They count as writers if their system call is not known. */
static const char writers[] = "sh bash dash zsh tee rmdir";

static bool is_among(struct slice word, const char *words)
{
    for (struct slice rest = slice_of(words); rest.size > 0;)
        if (slice_equals(typed_word(&rest), word))
            return true;
    return false;
}

static bool program_is_among(pid_t thread, const char *names)
{
    char name[PROC_TEXT_BYTES];
    return proc_read(thread, "comm", name) && is_among(typed_trim(slice_of(name)), names);
}

/* ---- missing names ---- */

static const struct hint *hint_of(const struct inode *directory)
{
    for (const struct hint *hint = hints; hint < hints + sizeof hints / sizeof *hints; hint++)
        if (slice_ends_with(slice_of(directory->class->name), hint->directory))
            return hint->reason != NULL ? hint : NULL;
    return NULL;
}

/* Inside the monitor there is no waiting for the inspector, or for the caller to fall asleep. */
static bool is_changing(const struct op *op, pid_t thread)
{
    const struct proc_question question = {.topic = PROC_SYSTEM_CALL, .thread = thread};
    enum proc_verdict verdict = op->inside ? proc_answer(&question) : writer_system_call(thread);
    if (verdict == PROC_RUNS || verdict == PROC_UNKNOWN)
        return op->name[0] != '.' && program_is_among(thread, writers);
    return verdict == PROC_WRITES || verdict == PROC_CREATES_FILE;
}

/* NULL: the look-up may be a probe. */
static const char *missing_reason(const struct op *op, char out[REASON_BYTES])
{
    const struct hint *hint = hint_of(op->inode);
    pid_t thread = request_thread(op->tree, op->fuse);
    struct slice stem = slice_from(op->name, strcspn(op->name, "@"));
    bool lacks_dot = is_among(stem, hint->dotted);
    bool has_extra_dot = slice_equals_text(stem, ".all") && strchr(hint->directory, '/') != NULL;
    bool is_meant = hint->has_free_names ? is_changing(op, thread) : lacks_dot || has_extra_dot;
    if (!is_meant && !program_is_among(thread, readers))
        return NULL;
    if (!lacks_dot && !has_extra_dot)
        return hint->reason;
    (void)snprintf(out, REASON_BYTES, "%s; or did you mean %s%s?", hint->reason,
                   lacks_dot ? "." : "", op->name + has_extra_dot);
    return out;
}

/* The kernel holds the directory until it has the answer. */
void mistake_note_lookup(const struct op *op)
{
    char room[REASON_BYTES], path[1024];
    /* An op with a verb has its line already. */
    if (op->verb != NULL || error_to_errno(op->error) != ENOENT || hint_of(op->inode) == NULL)
        return;
    const char *reason = missing_reason(op, room);
    if (reason == NULL)
        return;
    if (!op->inside)
        monitor_enter(op->tree->monitor);
    size_t size = strlen(inode_path(op->inode, path, sizeof path));
    (void)snprintf(path + size, sizeof path - size, "%s%s", size > 0 ? "/" : "", op->name);
    if (op->is_hidden) /* The owner has the true reason. The caller must not see a difference. */
        guard_note_own(op->tree, op->caller, "lookup", path, op->error, reason);
    else
        guard_note(op->tree, op->caller, "lookup", path, op->error, reason);
    if (!op->inside)
        monitor_leave(op->tree->monitor);
}

/* ---- tail of a file without an end ---- */

static bool is_endless(const struct inode *inode)
{
    struct selector from, to;
    bool has_end = false;
    if (!inode->class->follows)
        return false;
    const char *at = strchr(inode->name, '@');
    return at == NULL || (selector_parse_range(at + 1, 0, &from, &to, &has_end) && !has_end);
}

/* `tail -n +1` copies the file, as cat does. */
static bool tail_seeks_end(pid_t thread)
{
    char words[PROC_TEXT_BYTES] = "";
    if (!proc_read(thread, "cmdline", words))
        return false;
    for (const char *word = words; word < words + sizeof words; word += strlen(word) + 1)
        if (word[0] == '+' || (word[0] == '-' && strchr(word, '+') != NULL))
            return false;
    return true;
}

const char *mistake_of_open(const struct inode *inode, pid_t thread)
{
    if (!is_endless(inode) || !program_is_among(thread, "tail") || !tail_seeks_end(thread))
        return NULL;
    return "a file in .follow never ends, so tail would print nothing: use cat, with @-10 behind "
           "the name for the last ten records";
}
