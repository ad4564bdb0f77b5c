/* SPDX-License-Identifier: Apache-2.0 */
/* Both sides of the socket between a node and the process that tells watchers of its files. */
#include "fs/kinds/records/notifier.h"

#include "base/memory.h"
#include "fs/kinds/records/topic_stat.h"
#include "fs/process/capabilities.h"
#include "fs/process/companion.h"
#include "handle/broker.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    LOOK_MS = 200,
    FILES_MOST = 64, /* Told at a time; the others come next time. */
    NAME_BYTES = 512,
    /* Without a replica growth is not seen: watchers are woken at every fifth look. */
    BLIND_LOOKS = 5,
};

#define REPLACED_PREFIX ".replaced-"

struct notifier {
    struct companion process;
    struct tree *tree; /* NULL: it does not look. */
    struct timer timer;
    uint32_t looks;
};

/* ---- in the process ---- */

/* Whoever owns a file may set its time: no privilege is needed. */
static void privileges_drop(void)
{
    if (!capabilities_keep(0) || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
        _exit(1);
}

static void notifier_run(int socket, const void *context)
{
    const char *mount_point = context;
    privileges_drop();
    for (;;) {
        static const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, {.tv_nsec = UTIME_NOW}};
        char name[NAME_BYTES], path[PATH_MAX + NAME_BYTES];
        ssize_t got = recv(socket, name, sizeof name - 1, 0);
        if (got < 0 && errno == EINTR)
            continue;
        if (got <= 0)
            return;
        name[got] = '\0';
        (void)snprintf(path, sizeof path, "%s/%s", mount_point, name);
        (void)utimensat(AT_FDCWD, path, times, 0); /* It may be deleted by now. */
    }
}

/* ---- in the node ---- */

enum error notifier_new(const char *mount_point, struct notifier **ret_notifier,
                        struct failure *failure)
{
    struct notifier *notifier = memory_allocate(sizeof *notifier);
    if (notifier == NULL)
        return failure_at(failure, ERROR_OUT_OF_MEMORY, "start the process for inotify");
    enum error error =
        companion_start(&notifier->process, "topicfs-notify", notifier_run, mount_point, failure);
    if (error != ERROR_NONE)
        memory_free(notifier);
    else
        *ret_notifier = notifier;
    return error;
}

void notifier_free(struct notifier *notifier)
{
    if (notifier == NULL)
        return;
    (void)kill(notifier->process.process, SIGKILL); /* It may wait for a mount that stays. */
    companion_end(&notifier->process);
    memory_free(notifier);
}

/* Where the partition ends for readers; -1: not known here. */
static int64_t end_of(struct tree *tree, const struct catalog_topic *topic, uint32_t index)
{
    struct source source;
    source_glance(&source, tree, &topic->id, (int32_t)index);
    return source_figure(&source, FIGURE_END_OFFSET);
}

/* What was told of a topic's partitions. False: out of memory. */
static bool ends_make(struct tree *tree, struct inode *inode, const struct catalog_topic *topic)
{
    if (topic_state_of(inode)->told_count == topic->partition_count)
        return true;
    int64_t *ends = memory_allocate_array(topic->partition_count, sizeof *ends);
    if (ends == NULL)
        return false;
    for (uint32_t i = 0; i < topic->partition_count; i++)
        ends[i] = i < topic_state_of(inode)->told_count ? topic_state_of(inode)->told_ends[i]
                                                        : end_of(tree, topic, i);
    memory_free(topic_state_of(inode)->told_ends);
    topic_state_of(inode)->told_ends = ends;
    topic_state_of(inode)->told_count = topic->partition_count;
    return true;
}

/* False: the process has not caught up. */
static bool tell(const struct notifier *notifier, const char *name)
{
    return send(notifier->process.socket, name, strlen(name), MSG_DONTWAIT | MSG_NOSIGNAL) >= 0;
}

/* Tells of those partitions that have grown, `left` at most; gives how many more may be told. */
static int topic_look(struct notifier *notifier, struct inode *inode, int left)
{
    struct tree *tree = notifier->tree;
    const struct catalog_topic *topic = inode_topic(tree, inode);
    if (topic == NULL || !ends_make(tree, inode, topic))
        return left;
    for (uint32_t i = 0; i < topic->partition_count && left > 0; i++) {
        char name[NAME_BYTES];
        int64_t end = end_of(tree, topic, i);
        if (end <= topic_state_of(inode)->told_ends[i])
            continue;
        (void)snprintf(name, sizeof name, "%s/%u", inode->file_name, i);
        if (!tell(notifier, name))
            return 0;
        topic_state_of(inode)->told_ends[i] = end;
        left--;
    }
    return left;
}

static const char *replaced_name(const struct inode *inode, char name[NAME_BYTES])
{
    (void)snprintf(name, NAME_BYTES, REPLACED_PREFIX "%llu", (unsigned long long)inode->generation);
    return name;
}

bool notifier_is_own_name(const char *name)
{
    return strncmp(name, REPLACED_PREFIX, sizeof REPLACED_PREFIX - 1) == 0;
}

struct inode *notifier_inode_named(struct tree *tree, const char *name)
{
    list_for_each(link, &tree->open_files)
    {
        char own[NAME_BYTES];
        struct inode *inode = container_of(link, struct open_file, link)->inode;
        if (inode->replaced && strcmp(replaced_name(inode, own), name) == 0)
            return inode;
    }
    return NULL;
}

/* False: no replaced inode is being read. */
static bool replaced_look(struct notifier *notifier)
{
    struct tree *tree = notifier->tree;
    bool found = false;
    notifier->looks++;
    list_for_each(link, &tree->open_files)
    {
        char name[NAME_BYTES];
        const struct open_file *file = container_of(link, struct open_file, link);
        struct inode *inode = file->inode;
        const struct catalog_topic *topic =
            inode->replaced && file->keeps_positions && inode_is_partition(inode)
                ? inode_topic(tree, inode)
                : NULL;
        if (topic == NULL)
            continue;
        found = true;
        int64_t end = end_of(tree, topic, (uint32_t)inode->index);
        bool is_due =
            end < 0 ? notifier->looks % BLIND_LOOKS == 0 : end != records_of(inode)->told_end;
        if (is_due && tell(notifier, replaced_name(inode, name)))
            records_of(inode)->told_end = end;
    }
    return found;
}

static void look_due(struct timer *timer)
{
    struct notifier *notifier = container_of(timer, struct notifier, timer);
    const struct inode_table *table = &notifier->tree->inodes;
    bool for_all = notifier->tree->options.notifies;
    if (replaced_look(notifier) || for_all)
        notifier_wake(notifier);
    int left = for_all ? FILES_MOST : 0;
    for (size_t i = 0; i < table->bucket_count && left > 0; i++) {
        list_for_each(link, &table->buckets[i])
        {
            struct inode *inode = container_of(link, struct inode, bucket);
            if (inode->class->scope == SCOPE_TOPIC && left > 0)
                left = topic_look(notifier, inode, left);
        }
    }
}

void notifier_wake(struct notifier *notifier)
{
    if (notifier != NULL && !timer_running(&notifier->timer))
        executor_timer_start(tree_executor(notifier->tree), &notifier->timer, LOOK_MS);
}

void notifier_start(struct notifier *notifier, struct tree *tree)
{
    if (notifier == NULL)
        return;
    notifier->tree = tree;
    notifier->timer.fire = look_due;
    tree->kinds->notifier = notifier;
    notifier_wake(notifier);
}

void notifier_stop(struct notifier *notifier)
{
    if (notifier == NULL || notifier->tree == NULL)
        return;
    executor_timer_stop(tree_executor(notifier->tree), &notifier->timer);
    notifier->tree->kinds->notifier = NULL;
    notifier->tree = NULL;
}
