/* SPDX-License-Identifier: Apache-2.0 */
/* Who made a topic or a group, what it is making in it, and whether a partition ever held a record.
 */
#include "fs/kinds/records/restore.h"

#include "fs/kinds/groups/group_files.h"
#include "fs/tree/tree.h"
#include "wire/api_text_stat.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum {
    PROC_TEXT_BYTES_MAX = 512,
    ARGUMENTS_MAX = 4,
    /* Whoever asks is on its way to sleep: until then the kernel only says that it runs. */
    ASLEEP_TRIES = 200,
    ASLEEP_WAIT_NS = 100000,
};

/* ---- who, and what it is doing ---- */

/* The topic or group that is or holds it. */
static const struct inode *made_around(const struct inode *inode)
{
    const struct inode *topic = topic_around(inode);
    while (topic == NULL && inode != NULL && inode->class != &group_class)
        inode = inode->parent;
    return topic != NULL ? topic : inode;
}

/* False when there is no such thread, or it may not be looked at. */
static bool proc_read(pid_t thread, const char *name, char text[PROC_TEXT_BYTES_MAX])
{
    char path[48];
    (void)snprintf(path, sizeof path, "/proc/%d/%s", (int)thread, name);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return false;
    ssize_t size = read(file, text, PROC_TEXT_BYTES_MAX - 1);
    (void)close(file);
    text[size > 0 ? size : 0] = '\0';
    return size > 0;
}

enum creation creation_of(const char *syscall)
{
    char *at;
    unsigned long arguments[ARGUMENTS_MAX] = {0};
    long number = strtol(syscall, &at, 10);
    if (at == syscall)
        return CREATION_NONE; /* "running" */
    for (int i = 0; i < ARGUMENTS_MAX; i++)
        arguments[i] = strtoul(at, &at, 16);
    unsigned long flags = 0;
    if (number == SYS_openat)
        flags = arguments[2];
#ifdef SYS_open
    if (number == SYS_open)
        flags = arguments[1];
    if (number == SYS_mkdir)
        return CREATION_DIRECTORY;
#endif
    if (number == SYS_mkdirat)
        return CREATION_DIRECTORY;
    return (flags & O_CREAT) && (flags & O_EXCL) ? CREATION_FILE : CREATION_NONE;
}

enum creation restore_creation(const struct inode *directory, pid_t thread)
{
    char text[PROC_TEXT_BYTES_MAX];
    const struct inode *made = made_around(directory);
    if (made == NULL || thread == 0 || atomic_load(&made->maker) != thread)
        return CREATION_NONE;
    for (int tries = 0; tries < ASLEEP_TRIES; tries++) {
        if (!proc_read(thread, "syscall", text))
            return CREATION_NONE;
        if (text[0] != 'r')
            return creation_of(text);
        (void)nanosleep(&(struct timespec){.tv_nsec = ASLEEP_WAIT_NS}, NULL);
    }
    return CREATION_NONE;
}

bool restore_is_by_maker(const struct inode *inode, pid_t thread)
{
    char text[PROC_TEXT_BYTES_MAX];
    const struct inode *made = made_around(inode);
    pid_t maker = made == NULL ? 0 : atomic_load(&made->maker);
    if (maker == 0 || maker == thread)
        return maker != 0;
    /* "PID (NAME) STATE PARENT ...": the name may hold anything. */
    const char *state = proc_read(thread, "stat", text) ? strrchr(text, ')') : NULL;
    return state != NULL && strlen(state) > 4 && strtol(state + 4, NULL, 10) == maker;
}

/* ---- what was never written ---- */

static void emptiness_known(struct node_op *op)
{
    const struct leader_stat *stat = &op->stats.each[0];
    if (stat->answer == NULL)
        node_op_done(op,
                     stat->error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_STALE : stat->error);
    else if (stat->answer->log_end_offset == 0 || op->emptiness == EMPTINESS_ASKED) {
        op->emptiness = stat->answer->log_end_offset == 0 ? EMPTINESS_YES : EMPTINESS_NO;
        op->emptied(op);
    } else if (op->flags & O_EXCL)
        node_op_fail(op, ERROR_EXISTS, "the partition has records already");
    else
        node_op_fail(op, ERROR_NOT_PERMITTED,
                     "append only: write with >>, not with > (O_TRUNC); records are removed by "
                     "retention or by deleting the topic");
}

void restore_need_empty(struct node_op *op, const struct inode *partition,
                        void (*go_on)(struct node_op *op))
{
    op->emptied = go_on;
    if (!leader_stats_make(op, 1))
        return;
    op->stats.each[0].topic_id = partition->topic_id;
    op->stats.each[0].index = partition->index;
    leader_stats_gather(op, op->op.tree->options.write_timeout_ms, emptiness_known);
}
