/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when each file is touched, and answers the toucher. */
#include "fs/kinds/records/notifier.h"

#include "base/report.h"
#include "fs/formats/name.h"
#include "fs/kinds/records/growth.h"
#include "fs/kinds/records/known.h"
#include "fs/kinds/records/partition_file.h"
#include "fs/kinds/records/touch_races.h"
#include "fs/process/toucher.h"
#include "fs/tree/kept.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    /* Files that nobody reads get 200 touches a second, since mostly nobody watches them either. */
    TURN_MS = 250,
    TURN_TOUCHES = 50,
    ALIAS_TOUCHES = 2, /* A touch by an alias costs as much as these. */
    BUSY_RETRY_MS = 10,
    LOGS_MS = 250,
    RESEND_MS = 1000,
    ATTEMPTS_MAX = 120,
    PATH_BYTES = 2048,
    DIGITS_BYTES = 16,
};

struct notifier {
    struct known_set set;
    struct toucher *toucher;
    struct inode *aliases;         /* Referenced. */
    struct list quick, slow, sent; /* struct known. */
    struct list unseen; /* struct known_partition: a directory has no inode for it yet. */
    struct timer quick_timer, turn_timer, logs_timer;
    struct list seeks; /* See touch_races.h. */
    struct touches touches;
    uint64_t flushes;
    bool is_stopped;
};

static const struct inode_class aliases_class = {.name = "aliases", .mode = S_IFDIR | 0500};

static int64_t now_ms(struct tree *tree)
{
    return executor_monotonic_ms(tree_executor(tree));
}

static void timer_ensure(struct notifier *notifier, struct timer *timer, int64_t delay_ms)
{
    if (!notifier->is_stopped && !timer_running(timer))
        executor_timer_start(tree_executor(notifier->set.tree), timer, delay_ms);
}

/* ---- files that are due ---- */

static void dequeue(struct known *known)
{
    list_remove(&known->queued);
    known->is_sent = known->is_sent_by_alias = false;
}

static void enqueue(struct notifier *notifier, struct known *known, int64_t quick_ms)
{
    dequeue(known);
    if (known->is_read) {
        list_push(&notifier->quick, &known->queued);
        timer_ensure(notifier, &notifier->quick_timer, quick_ms);
    } else if (notifier->set.follows_closed || known->is_owed) {
        list_push(&notifier->slow, &known->queued);
        timer_ensure(notifier, &notifier->turn_timer, TURN_MS);
    }
}

static bool ends_before(const struct known *known, int64_t offset)
{
    return known->is_selector && known->index >= 0 && known->inode != NULL &&
           records_of(known->inode)->view_to.offset > 0 &&
           records_of(known->inode)->view_to.offset < offset;
}

/* A touch that is under way covers the new records too, since its event is still to come. */
static void files_enqueue(struct notifier *notifier, struct list *files, int64_t offset)
{
    list_each(struct known, known, files, link)
        if (list_empty(&known->queued) && !ends_before(known, offset))
            enqueue(notifier, known, 0);
}

static void unseen_enqueue(struct notifier *notifier, struct known_partition *partition)
{
    if (notifier->set.follows_closed && list_empty(&partition->queued)) {
        list_push(&notifier->unseen, &partition->queued);
        timer_ensure(notifier, &notifier->turn_timer, TURN_MS);
    }
}

static void grown(struct end_watch *watch)
{
    struct known_partition *partition = container_of(watch, struct known_partition, watch);
    struct notifier *notifier = container_of(partition->topic->set, struct notifier, set);
    files_enqueue(notifier, &partition->files, watch->offset);
    files_enqueue(notifier, &partition->topic->files, watch->offset);
    unseen_enqueue(notifier, partition);
}

/* A log takes up the reports of other threads only when it is asked. */
static void logs_due(struct timer *timer)
{
    struct notifier *notifier = container_of(timer, struct notifier, logs_timer);
    struct list *logs = known_logs(&notifier->set);
    if (logs == NULL)
        return;
    list_each(struct known, known, logs, link) {
        if (!known->is_read)
            continue;
        uint64_t size = known->inode->class->size(notifier->set.tree, known->inode);
        if (size != known->log_size && list_empty(&known->queued))
            enqueue(notifier, known, 0);
        known->log_size = size;
        timer_ensure(notifier, timer, LOGS_MS);
    }
}

/* ---- sending ---- */

/* Files for which the toucher has no room are sent again, like all whose touch does not arrive. */
static void flush(struct notifier *notifier)
{
    if (notifier->touches.size > 0 && !notifier->is_stopped &&
        toucher_send(notifier->toucher, &notifier->touches) == ERROR_CLOSING) {
        report(REPORT_WARNING, "not_notifying", "",
               "reason=\"the process topicfs-notify was ended\" lost=\"inotify events\" "
               "do=\"restart topicfs\"");
        notifier_stop(notifier->set.tree);
    }
    notifier->touches.size = 0;
    notifier->flushes++;
}

static void path_send(struct notifier *notifier, const struct inode *directory, const char *name)
{
    char path[PATH_BYTES];
    size_t used = strlen(inode_path(directory, path, sizeof path));
    (void)snprintf(path + used, sizeof path - used, "%s/%s", used == 0 ? "." : "", name);
    while (!touches_add(&notifier->touches, path))
        flush(notifier);
}

/* Many readers of one name may have inodes of their own. If each of them also watches the
 * directory, a touch by name for each would make the work grow with the square of their number. */
static void name_send(struct notifier *notifier, struct known *known)
{
    const struct inode *inode = known->inode;
    struct known *named =
        known_named(&notifier->set, inode->parent->kernel_number, inode->file_name);
    if (named == NULL) {
        known_take_name(&notifier->set, known);
        named = known;
    }
    if (named != known && named->name_flush > notifier->flushes)
        return;
    path_send(notifier, inode->parent, inode->file_name);
    named->name_flush = notifier->flushes + 1;
}

/* Returns the cost. The watchers of a directory hear only of touches by name. They get no selector
 * that is closed, because they would take it for a partition. */
static int file_send(struct notifier *notifier, struct known *known)
{
    struct known_set *set = &notifier->set;
    const struct inode *inode = known->inode;
    if (inode != NULL && !inode_alive(set->tree, inode))
        return 0;
    if (touch_must_wait(set->tree, &notifier->seeks, inode)) {
        enqueue(notifier, known, BUSY_RETRY_MS);
        return 1;
    }
    known->is_sent = true;
    known->sent_ms = now_ms(set->tree);
    list_push(&notifier->sent, &known->queued);
    timer_ensure(notifier, &notifier->turn_timer, TURN_MS);
    if (inode != NULL && (known->is_read || (known->has_name && !known->is_selector))) {
        name_send(notifier, known);
        if (known->has_name)
            return 1;
    }
    char alias[2 * sizeof known->number + 1];
    (void)snprintf(alias, sizeof alias, "%" PRIx64, known->number);
    path_send(notifier, notifier->aliases, alias);
    known->is_sent_by_alias = true;
    return ALIAS_TOUCHES;
}

/* Before Linux 6.18 the kernel cannot be asked to forget an inode (fs/tree/prune.h). But it forgets
 * one whose name the toucher is denied. */
static void name_drop(struct known_set *set, const struct inode *inode)
{
    struct notifier *notifier = container_of(set, struct notifier, set);
    path_send(notifier, inode->parent, inode->file_name);
    timer_ensure(notifier, &notifier->turn_timer, TURN_MS);
}

static int unseen_send(struct notifier *notifier, struct known_partition *partition)
{
    int cost = 0;
    char name[DIGITS_BYTES];
    (void)snprintf(name, sizeof name, "%d", partition->watch.index);
    list_each(const struct known, directory, &partition->topic->directories, link) {
        if (known_named(&notifier->set, directory->number, name) == NULL) {
            path_send(notifier, directory->inode, name);
            cost++;
        }
    }
    return cost;
}

static void quick_due(struct timer *timer)
{
    struct list due;
    struct notifier *notifier = container_of(timer, struct notifier, quick_timer);
    list_init(&due);
    list_move(&notifier->quick, &due);
    for (struct list *link; (link = list_take(&due)) != NULL;) {
        struct known *known = container_of(link, struct known, queued);
        if (known->is_read)
            (void)file_send(notifier, known);
        else
            enqueue(notifier, known, 0);
    }
    flush(notifier);
}

static void overdue_enqueue(struct notifier *notifier)
{
    list_each_safe(struct known, known, &notifier->sent, queued) {
        if (now_ms(notifier->set.tree) - known->sent_ms < RESEND_MS)
            break;
        if (++known->attempts < ATTEMPTS_MAX)
            enqueue(notifier, known, 0);
        else
            dequeue(known);
    }
}

static void turn_due(struct timer *timer)
{
    struct list *link;
    struct notifier *notifier = container_of(timer, struct notifier, turn_timer);
    overdue_enqueue(notifier);
    int left = TURN_TOUCHES, reserved = list_empty(&notifier->slow) ? 0 : TURN_TOUCHES / 2;
    while (left > reserved && (link = list_take(&notifier->unseen)) != NULL)
        left -= unseen_send(notifier, container_of(link, struct known_partition, queued));
    while (left > 0 && (link = list_take(&notifier->slow)) != NULL)
        left -= file_send(notifier, container_of(link, struct known, queued));
    flush(notifier);
    if (!list_empty(&notifier->unseen) || !list_empty(&notifier->slow) ||
        !list_empty(&notifier->sent))
        timer_ensure(notifier, timer, TURN_MS);
}

/* ---- the requests of programs ---- */

bool notifier_follows(const struct tree *tree, const struct inode *inode)
{
    return tree->kinds->notifier != NULL && known_takes(inode);
}

void notifier_note_entry(struct tree *tree, struct inode *inode, const struct stat *stat)
{
    struct notifier *notifier = tree->kinds->notifier;
    struct known *known = notifier_follows(tree, inode) ? known_get(&notifier->set, inode) : NULL;
    if (known == NULL)
        return;
    struct known *before =
        known_named(&notifier->set, inode->parent->kernel_number, inode->file_name);
    known_take_name(&notifier->set, known);
    /* A touch that is due has to reach both the old inode and the watchers of the directory. */
    if (before != known && before != NULL && !list_empty(&before->queued)) {
        /* Each further touch would wake the watchers, whose look-ups move the name again. */
        if (before->is_sent && !(before->is_sent_by_alias && before->is_read))
            enqueue(notifier, before, 0);
        if (!before->is_read && list_empty(&known->queued))
            enqueue(notifier, known, 0);
    }
    /* The holder may watch this inode, so the next program has to know the holder. */
    if (inode->holder != 0)
        kept_directory(tree, inode);
    known->stat = *stat;
    notifier_note_size(tree, inode, (uint64_t)stat->st_size);
    known_note_use(&notifier->set, known);
}

void notifier_note_use(struct tree *tree, struct inode *inode)
{
    struct notifier *notifier = tree->kinds->notifier;
    if (inode->named != NULL && inode->holder != 0) /* The holder's inode shows this open file. */
        inode = inode->named;
    if (!notifier_follows(tree, inode) || S_ISDIR(inode->class->mode))
        return;
    /* The kernel may forget an inode before the release of its last file has arrived. */
    struct known *known = inode->look_ups > 0 || inode->is_former
                              ? known_get(&notifier->set, inode)
                              : known_find(&notifier->set, inode->kernel_number);
    if (known == NULL)
        return;
    if (inode_is_log(inode))
        timer_ensure(notifier, &notifier->logs_timer, LOGS_MS);
    else if (inode->open_files == 0)
        records_of(inode)->paged_ms = 0;
    known_note_holders(&notifier->set, known);
    known_note_use(&notifier->set, known);
    if (known->is_read && !known->is_sent && !list_empty(&known->queued))
        enqueue(notifier, known, BUSY_RETRY_MS);
}

/* The kernel tells of such a write only on the writer's own inode. */
void notifier_note_write(struct tree *tree, const struct inode *inode)
{
    struct notifier *notifier = tree->kinds->notifier;
    struct list *files =
        notifier == NULL || inode->named == NULL ? NULL : known_files(&notifier->set, inode);
    if (files == NULL)
        return;
    list_each(struct known, known, files, link) {
        if (known->inode == NULL || known->inode->identity != inode->identity)
            continue;
        known->is_owed = true;
        if (list_empty(&known->queued))
            enqueue(notifier, known, 0);
    }
}

void notifier_note_forget(struct tree *tree, uint64_t number)
{
    struct notifier *notifier = tree->kinds->notifier;
    struct known *known = notifier == NULL ? NULL : known_find(&notifier->set, number);
    if (known == NULL ||
        (known->inode != NULL && (known->inode->look_ups > 0 || known->inode->is_former)))
        return;
    /* The watchers of its directory still wait for the event. */
    if (!list_empty(&known->queued) && known->index >= 0)
        unseen_enqueue(notifier, known->topic->partitions[known->index]);
    known_forget(&notifier->set, known);
}

bool notifier_guards_size(const struct tree *tree, const struct inode *inode)
{
    return S_ISREG(inode->class->mode) && !inode->class->follows && !inode_is_log(inode) &&
           notifier_follows(tree, inode);
}

void notifier_note_size(struct tree *tree, const struct inode *inode, uint64_t size)
{
    if (notifier_guards_size(tree, inode))
        records_of(inode)->stated_size = size;
}

bool notifier_holds_seek(struct tree *tree, const struct inode *inode, struct fuse_req *request,
                         const struct stat *stat, const struct seek_ops *ops)
{
    struct notifier *notifier = tree->kinds->notifier;
    struct known *known = known_find(&notifier->set, inode->kernel_number);
    return known != NULL &&
           seek_hold(&notifier->seeks, notifier->toucher, known, request, stat, ops);
}

bool notifier_settle(struct tree *tree, struct inode *inode, bool for_pages, uint64_t *ret_size)
{
    struct notifier *notifier = tree->kinds->notifier;
    return notifier_guards_size(tree, inode) &&
           touch_settle(&notifier->set, notifier->toucher, inode, for_pages, ret_size);
}

/* ---- the toucher's requests ---- */

bool notifier_is_toucher(const struct tree *tree, pid_t thread)
{
    const struct notifier *notifier = tree->kinds->notifier;
    return notifier != NULL && toucher_ticket(notifier->toucher, thread) != 0;
}

/* stat(2) asks again after this answer, but sendfile(2) and appends use its size. A size must not
 * rise over a cached page, which has zeros behind the old end. */
static void size_state(struct tree *tree, struct inode *inode, struct stat *stat)
{
    const struct inode_records *records = records_of(inode);
    uint64_t size = records->stated_size, least = growth_told_size(inode);
    if (inode->open_files > 0 && records->paged_ms == 0 && inode_alive(tree, inode)) {
        inode_stat(tree, inode, stat);
        least = (uint64_t)stat->st_size;
    }
    stat->st_size = (off_t)(size > least ? size : least);
}

static enum error describe(struct notifier *notifier, struct known *known,
                           struct touched *ret_touched)
{
    if (known == NULL)
        return ERROR_PENDING;
    if (touch_must_wait(notifier->set.tree, &notifier->seeks, known->inode)) {
        enqueue(notifier, known, BUSY_RETRY_MS);
        return ERROR_PENDING;
    }
    *ret_touched = (struct touched){known->inode, known->number, known->generation, known->stat};
    known->answered_ms = now_ms(notifier->set.tree);
    if (known->inode != NULL && inode_is_log(known->inode))
        inode_stat(notifier->set.tree, known->inode, &ret_touched->stat);
    else if (known->inode != NULL && S_ISREG(known->stat.st_mode))
        size_state(notifier->set.tree, known->inode, &ret_touched->stat);
    known->is_looked_up = true;
    known->looked_up_size = ret_touched->stat.st_size;
    return ERROR_NONE;
}

enum error notifier_look_up(struct tree *tree, struct inode *directory, const char *name,
                            struct touched *ret_touched)
{
    int32_t index;
    struct notifier *notifier = tree->kinds->notifier;
    struct inode *aliases = notifier->aliases;
    if (directory == tree->root && strcmp(name, TOUCHER_ALIASES) == 0) {
        *ret_touched = (struct touched){
            .inode = aliases, .number = aliases->kernel_number, .generation = aliases->generation};
        inode_stat(tree, aliases, &ret_touched->stat);
        return ERROR_NONE;
    }
    if (directory == aliases && name[0] == TOUCHER_ONLY_LOOKS)
        return seek_look_up(&notifier->seeks, name, ret_touched);
    if (directory == aliases) {
        struct known *known = known_find(&notifier->set, strtoull(name, NULL, 16));
        return known != NULL && known->is_sent ? describe(notifier, known, ret_touched)
                                               : ERROR_NOT_FOUND;
    }
    struct known *known = known_named(&notifier->set, directory->kernel_number, name);
    if (known == NULL && known_takes(directory) && name_to_partition(name, &index))
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    if (known == NULL && strchr(name, '@') != NULL)
        return ERROR_NOT_FOUND; /* See name_drop. */
    return describe(notifier, known, ret_touched);
}

enum error notifier_adopt(struct tree *tree, struct inode *inode, struct touched *ret_touched)
{
    struct notifier *notifier = tree->kinds->notifier;
    if (!notifier_follows(tree, inode))
        return ERROR_PENDING;
    struct known_set *set = &notifier->set;
    struct known *known = known_named(set, inode->parent->kernel_number, inode->file_name);
    if (known == NULL && (known = known_get(set, inode)) != NULL)
        known_take_name(set, known);
    return describe(notifier, known, ret_touched);
}

enum error notifier_touch(struct tree *tree, uint64_t number, pid_t thread,
                          struct touched *ret_touched)
{
    struct notifier *notifier = tree->kinds->notifier;
    struct known *known = known_find(&notifier->set, number);
    enum error error = describe(notifier, known, ret_touched);
    if (error != ERROR_NONE)
        return error;
    dequeue(known);
    known->attempts = 0;
    known->is_owed = false;
    known->is_looked_up = false;
    known->ticket = toucher_ticket(notifier->toucher, thread);
    return ERROR_NONE;
}

/* ---- life ---- */

enum error notifier_start(struct tree *tree, struct toucher *toucher, bool delays_umount)
{
    struct notifier *notifier = memory_new(sizeof *notifier);
    notifier->aliases = inode_fixed(tree, tree->root, &aliases_class, TOUCHER_ALIASES);
    if (notifier->aliases == NULL) {
        memory_free(notifier);
        return ERROR_OUT_OF_MEMORY;
    }
    notifier->toucher = toucher;
    list_init(&notifier->quick);
    list_init(&notifier->slow);
    list_init(&notifier->sent);
    list_init(&notifier->unseen);
    list_init(&notifier->seeks);
    notifier->logs_timer.fire = logs_due;
    notifier->quick_timer.fire = quick_due;
    notifier->turn_timer.fire = turn_due;
    /* While a file is open, umount(8) fails anyway. */
    bool is_harmless = !delays_umount && tree_can(tree)->has_replicas;
    int8_t inotify = tree->options.inotify;
    notifier->set = (struct known_set){
        .tree = tree,
        .follows_closed = inotify == INOTIFY_ON || (inotify == INOTIFY_DEFAULT && is_harmless),
        /* A watch on such an inode would miss even the writes through this mount. */
        .follows_deposed = inotify == INOTIFY_OFF,
        .name_drop = delays_umount ? NULL : name_drop,
        .grown = grown};
    known_set_start(&notifier->set);
    logs_due(&notifier->logs_timer);
    tree->kinds->notifier = notifier;
    return ERROR_NONE;
}

void notifier_stop(struct tree *tree)
{
    struct notifier *notifier = tree->kinds->notifier;
    if (notifier == NULL)
        return;
    notifier->is_stopped = true;
    executor_timer_stop(tree_executor(tree), &notifier->quick_timer);
    executor_timer_stop(tree_executor(tree), &notifier->turn_timer);
    executor_timer_stop(tree_executor(tree), &notifier->logs_timer);
}

void notifier_close(struct tree *tree)
{
    struct notifier *notifier = tree->kinds->notifier;
    if (notifier == NULL)
        return;
    notifier_stop(tree);
    seeks_end(&notifier->seeks);
    known_set_stop(&notifier->set);
    inode_unref(&tree->inodes, notifier->aliases, 1);
    tree->kinds->notifier = NULL;
    memory_free(notifier);
}
