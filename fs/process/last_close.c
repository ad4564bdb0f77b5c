/* SPDX-License-Identifier: Apache-2.0 */
/* Looks for copies of a descriptor in the closer, the opener and their relatives. */
#include "fs/process/last_close.h"

#include "fs/process/inspector.h"
#include "fs/process/writer.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    DESCENDANTS_MAX = 32, /* A close looks at so many processes below its own, */
    THREADS_MAX = 1024,   /* and at the children of so many threads of each. */
    NAME_BYTES = 32,
};

static enum proc_verdict descriptors_ask(const struct closing *closing, pid_t thread,
                                         uint32_t other_descriptors)
{
    return inspector_ask(&(struct proc_question){.topic = PROC_DESCRIPTORS,
                                                 .thread = thread,
                                                 .inode_number = closing->inode_number,
                                                 .node_id = closing->node_id,
                                                 .other_descriptors = other_descriptors});
}

/* ---- the closer and its ancestors ---- */

/* `if_missing`: the answer when /proc has no such thread. */
static enum close_kind descriptors_look(const struct closing *closing, pid_t thread,
                                        enum close_kind if_missing)
{
    uint32_t others = thread == closing->closer ? closing->other_descriptors : 0;
    enum proc_verdict verdict = descriptors_ask(closing, thread, others);
    if (verdict == PROC_MISSING)
        return if_missing;
    if (verdict == PROC_UNKNOWN)
        return CLOSE_UNKNOWN;
    return verdict == PROC_NO ? CLOSE_LAST : CLOSE_OF_COPY;
}

/* `process` and `opener_process` are 0 where /proc does not show them. */
static enum close_kind ancestors_look(const struct closing *closing, pid_t process,
                                      pid_t opener_process)
{
    /* The closer is waiting for the answer: if it is missing, /proc hides it (hidepid). */
    enum close_kind kind = descriptors_look(closing, closing->closer, CLOSE_UNKNOWN);
    if (kind == CLOSE_OF_COPY || closing->opener == closing->closer ||
        (process != 0 && process == opener_process))
        return kind;
    enum close_kind of_opener = descriptors_look(closing, closing->opener, CLOSE_LAST);
    if (of_opener != CLOSE_LAST)
        return of_opener;
    if (process == 0) /* With hidepid only the inspector sees it, so its parent is not known. */
        return CLOSE_UNKNOWN;
    if (kind != CLOSE_LAST)
        return kind;
    /* The opener has left the file to a script, and the closer may be one of its commands. */
    pid_t parent = writer_parent(closing->closer);
    return parent == 0 || parent == closing->opener ? kind
                                                    : descriptors_look(closing, parent, kind);
}

/* ---- descendants ---- */

/* The kernel adds each new child at the end. */
static bool children_read(pid_t thread, char children[PROC_TEXT_BYTES])
{
    char name[NAME_BYTES];
    (void)snprintf(name, sizeof name, "task/%d/children", (int)thread);
    return thread != 0 && proc_read(thread, name, children);
}

/* Each id is followed by a blank, unless the list was cut there. */
pid_t writer_last_child(pid_t thread)
{
    char children[PROC_TEXT_BYTES];
    pid_t child, last = 0;
    if (!children_read(thread, children))
        return 0;
    for (char *at = children; (child = (pid_t)strtol(at, &at, 10)) > 0 && *at == ' ';)
        last = child;
    return last;
}

/* The whole list if that child has ended. */
static char *children_after(char *children, pid_t elder)
{
    pid_t child;
    for (char *at = children; (child = (pid_t)strtol(at, &at, 10)) > 0;) {
        if (child == elder)
            return at;
    }
    return children;
}

struct search {
    const struct closing *closing;
    int left;            /* The processes that may still be looked at. */
    bool is_job_found;   /* A descendant was given the file. */
    bool is_start_found; /* One has it as every new child does, and is likely to close it. */
};

static void process_search(struct search *search, pid_t process);

/* A program with threads passes a file as a standard stream. Java has no O_CLOEXEC: its new child
 * closes the other descriptors itself. */
static void thread_search(struct search *search, pid_t thread, bool has_threads)
{
    char children[PROC_TEXT_BYTES];
    if (!children_read(thread, children))
        return;
    pid_t child, elder = thread == search->closing->opener ? search->closing->last_child : 0;
    for (char *at = children_after(children, elder);
         !search->is_job_found && search->left > 0 && (child = (pid_t)strtol(at, &at, 10)) > 0;) {
        search->left--;
        enum proc_verdict verdict = descriptors_ask(search->closing, child, 0);
        if (verdict == PROC_HOLDS_UNTIL_EXEC || (verdict == PROC_HOLDS && has_threads))
            search->is_start_found = true;
        else if (verdict == PROC_WRITES || verdict == PROC_HOLDS)
            search->is_job_found = true;
        else
            process_search(search, child);
    }
}

/* A child belongs to the thread that has started it. `process` may be any of its threads. */
static void process_search(struct search *search, pid_t process)
{
    char path[NAME_BYTES];
    pid_t threads[THREADS_MAX];
    int count = 0;
    (void)snprintf(path, sizeof path, "/proc/%d/task", (int)process);
    DIR *directory = opendir(path);
    if (directory == NULL) /* It has ended, or /proc hides it. */
        return;
    for (struct dirent *entry; count < THREADS_MAX && (entry = readdir(directory)) != NULL;) {
        if (entry->d_name[0] != '.')
            threads[count++] = (pid_t)strtol(entry->d_name, NULL, 10);
    }
    (void)closedir(directory);
    for (int i = 0; i < count && !search->is_job_found; i++)
        thread_search(search, threads[i], count > 1);
}

/* A script may leave the file to a job in the background. */
static enum close_kind descendants_look(const struct closing *closing, bool is_by_opener)
{
    struct search search = {.closing = closing, .left = DESCENDANTS_MAX};
    process_search(&search, closing->closer);
    if (!is_by_opener && !search.is_job_found)
        process_search(&search, closing->opener);
    if (search.is_job_found)
        return CLOSE_OF_COPY;
    return search.is_start_found ? CLOSE_BEFORE_EXEC : CLOSE_LAST;
}

enum close_kind close_kind_of(const struct closing *closing)
{
    pid_t process = process_of(closing->closer);
    pid_t opener_process =
        closing->opener == closing->closer ? process : process_of(closing->opener);
    /* The opener's process may be in its own close by now, and that one must get the result. If it
     * has closed earlier, the release stores. */
    if (process != 0 && opener_process != 0 && process != opener_process &&
        (closing->writer == 0 || closing->writer == opener_process))
        return CLOSE_OF_COPY;
    enum close_kind kind = ancestors_look(closing, process, opener_process);
    return kind != CLOSE_LAST ? kind : descendants_look(closing, process == opener_process);
}
