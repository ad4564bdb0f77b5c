/* SPDX-License-Identifier: Apache-2.0 */
/* Puts touches off, and repairs the requests that have overlapped one all the same. */
#include "fs/kinds/records/touch_races.h"

#include "fs/kinds/records/growth.h"
#include "fs/kinds/records/partition_file.h"
#include "fs/process/toucher.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    OVERLAP_MS = 1000, /* A request reaches the node within this time, and its answer the caller. */
    WATCHED_QUIET_MS = 20,
    SEEK_WAIT_MS = 10000,
    ALIAS_BYTES = 48,
};

struct held_seek {
    struct list link;
    struct tree *tree;
    struct touched file; /* The caller of the seek keeps the inode open. */
    struct fuse_req *request;
    const struct seek_ops *ops;
    struct timer timer;
    bool is_stated;
    char alias[ALIAS_BYTES];
};

static int64_t now_ms(struct tree *tree)
{
    return executor_monotonic_ms(tree_executor(tree));
}

bool touch_must_wait(struct tree *tree, struct list *seeks, const struct inode *inode)
{
    if (inode == NULL || inode->open_files == 0 || !notifier_guards_size(tree, inode))
        return false;
    /* The kernel has the true size of a watched file, and does not learn it from a short read. */
    const struct inode_records *records = records_of(inode);
    int64_t quiet_ms = records->is_watched ? WATCHED_QUIET_MS : OVERLAP_MS;
    if ((records->paged_ms != 0 && now_ms(tree) - records->paged_ms < quiet_ms) ||
        growth_is_telling(inode))
        return true;
    list_each(struct held_seek, seek, seeks, link)
        if (seek->file.inode == inode)
            return true;
    list_each(struct op, op, &tree->parked, link)
        if (op->inode == inode)
            return true;
    return false;
}

/* A touch may wait for the very page that is being read, so the wait for it can outlast OVERLAP_MS.
 * No later touch may fail the repeated read, which the kernel does not repeat again. */
static void pages_note_wait(struct known_set *set, struct inode *inode)
{
    monitor_enter(set->tree->monitor);
    struct known *known = known_find(set, inode->kernel_number);
    if (known != NULL)
        known->answered_ms = 0;
    records_of(inode)->paged_ms = now_ms(set->tree);
    monitor_leave(set->tree->monitor);
}

bool touch_settle(struct known_set *set, const struct toucher *toucher, struct inode *inode,
                  bool for_pages, uint64_t *ret_size)
{
    struct tree *tree = set->tree;
    monitor_enter(tree->monitor);
    struct known *known = known_find(set, inode->kernel_number);
    bool may_overlap = known != NULL && known->answered_ms != 0 &&
                       now_ms(tree) - known->answered_ms < OVERLAP_MS &&
                       (for_pages || inode->open_files == 0);
    uint64_t ticket = may_overlap ? known->ticket : 0;
    if (may_overlap) {
        known->answered_ms = 0;
        /* No read of a partition is short before its true size. `all` ends where it was opened. */
        may_overlap =
            !for_pages || !inode_is_partition(inode) || known->looked_up_size >= VIEW_SIZE_UNKNOWN;
    }
    if (for_pages)
        records_of(inode)->paged_ms = now_ms(tree);
    *ret_size = records_of(inode)->stated_size;
    monitor_leave(tree->monitor);
    toucher_wait(toucher, ticket);
    if (for_pages && may_overlap)
        pages_note_wait(set, inode);
    return may_overlap;
}

/* ---- seeks ---- */

static void seek_end(struct held_seek *seek, bool is_repaired)
{
    executor_timer_stop(tree_executor(seek->tree), &seek->timer);
    list_remove(&seek->link);
    seek->ops->reply(seek->request, is_repaired ? &seek->file.stat : NULL);
    memory_free(seek);
}

static void seek_overdue(struct timer *timer)
{
    char path[PATH_MAX];
    struct held_seek *seek = container_of(timer, struct held_seek, timer);
    guard_note(seek->tree, NULL, "seek", inode_path(seek->file.inode, path, sizeof path),
               ERROR_REQUEST_TIMED_OUT, "the process topicfs-notify does not answer: seek again");
    seek_end(seek, false);
}

/* lseek(2) holds the inode's lock, which a touch needs. So it can only have overlapped a look-up
 * whose touch has not come. */
bool seek_hold(struct list *seeks, struct toucher *toucher, struct known *known,
               struct fuse_req *request, const struct stat *stat, const struct seek_ops *ops)
{
    char path[sizeof TOUCHER_ALIASES + ALIAS_BYTES];
    struct tree *tree = known->topic->set->tree;
    if (!known->is_looked_up || known->looked_up_size == stat->st_size)
        return false;
    struct held_seek *seek = memory_new(sizeof *seek);
    *seek = (struct held_seek){.tree = tree,
                               .file = {known->inode, known->number, known->generation, *stat},
                               .request = request,
                               .ops = ops,
                               .timer.fire = seek_overdue};
    (void)snprintf(seek->alias, sizeof seek->alias, "%c%" PRIx64 "-%" PRIx64, TOUCHER_ONLY_LOOKS,
                   known->number, (uint64_t)executor_monotonic_ns(tree_executor(tree)));
    (void)snprintf(path, sizeof path, TOUCHER_ALIASES "/%s", seek->alias);
    list_push(seeks, &seek->link);
    ops->outdate(tree, known->inode);
    known->is_looked_up = false;
    bool is_sent = toucher_look_up(toucher, path) == ERROR_NONE;
    executor_timer_start(tree_executor(tree), &seek->timer, is_sent ? SEEK_WAIT_MS : 0);
    return true;
}

enum error seek_look_up(struct list *seeks, const char *alias, struct touched *ret_touched)
{
    list_each(struct held_seek, seek, seeks, link) {
        if (strcmp(seek->alias, alias) != 0)
            continue;
        if (seek->is_stated) {
            seek_end(seek, true);
            break;
        }
        seek->is_stated = true;
        *ret_touched = seek->file;
        return ERROR_NONE;
    }
    return ERROR_NOT_FOUND;
}

void seeks_end(struct list *seeks)
{
    list_each_safe(struct held_seek, seek, seeks, link)
        seek_end(seek, false);
}
