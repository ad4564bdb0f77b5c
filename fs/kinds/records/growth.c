/* SPDX-License-Identifier: Apache-2.0 */
/* Files that are read through the page cache, and the thread that tells the kernel their size. */
#include "fs/kinds/records/growth.h"

#include "base/assertion.h"
#include "base/crash.h"
#include "base/memory.h"
#include "fs/kinds/records/partition_file.h"

#include <sched.h>
#include <time.h>
#include <unistd.h>

enum { READER_LEAD_NS = 200000 };

struct growth {
    struct tree *tree;
    pthread_t thread;
    pthread_mutex_t lock; /* Around the next three; taken inside the monitor, never around it. */
    pthread_cond_t wake;
    struct list queue; /* struct watched. */
    bool closing;
    struct list all; /* struct watched; inside the monitor. */
};

struct watched {
    struct list link;   /* In growth->all. */
    struct list queued; /* In growth->queue. */
    struct growth *growth;
    struct inode *inode; /* Referenced. */
    struct source_wait wait;
    bool busy;     /* Queued, or being told. */
    uint64_t told; /* The size that the kernel was told last. */
    uint64_t size; /* The one it is told next. */
    /* Ops whose answers wait; both are empty unless it is busy. */
    struct list covered; /* They state at most `size`. */
    struct list later;   /* They may state more. */
};

static void answer_all(struct list *ops)
{
    for (struct list *link; (link = list_take(ops)) != NULL;)
        op_answer(container_of(link, struct op, link));
}

static void unwatch(struct watched *watched)
{
    struct growth *growth = watched->growth;
    ASSERT(!watched->busy);
    source_wait_stop(&watched->wait);
    records_of(watched->inode)->is_watched = false;
    records_of(watched->inode)->has_pages = false;
    records_of(watched->inode)->watched = NULL;
    answer_all(&watched->covered);
    answer_all(&watched->later);
    inode_unref(&growth->tree->inodes, watched->inode, 1);
    list_remove(&watched->link);
    memory_free(watched);
}

/* Looks how large the file is, and goes on watching it. Inside the monitor. */
static void look(struct watched *watched)
{
    uint64_t size = 0;
    struct growth *growth = watched->growth;
    if (watched->busy)
        return;
    struct source *source = source_of(growth->tree, watched->inode);
    enum error error = watched->inode->open_files == 0 || !source->ops->has_live_extent
                           ? ERROR_STALE
                           : partition_file_extent(growth->tree, watched->inode, &size);
    if (error != ERROR_NONE && error != ERROR_PENDING) {
        unwatch(watched);
        return;
    }
    if (size > watched->told) {
        watched->size = size;
        watched->busy = true;
        (void)pthread_mutex_lock(&growth->lock);
        list_push(&growth->queue, &watched->queued);
        (void)pthread_cond_signal(&growth->wake);
        (void)pthread_mutex_unlock(&growth->lock);
        return;
    }
    if (!watched->wait.is_waiting)
        source_wait_start(&watched->wait, source, source_extent(source).end_offset);
    answer_all(&watched->covered);
}

static void woken(struct source_wait *wait)
{
    look(container_of(wait, struct watched, wait));
}

void growth_watch(struct tree *tree, struct inode *inode)
{
    if (tree->kinds->growth == NULL || records_of(inode)->is_watched ||
        !source_of(tree, inode)->ops->has_live_extent || inode->class->format != NULL ||
        inode->class->follows)
        return;
    struct watched *watched = memory_new(sizeof *watched);
    records_of(inode)->is_watched = true;
    records_of(inode)->watched = watched;
    list_init(&watched->covered);
    list_init(&watched->later);
    watched->growth = tree->kinds->growth;
    watched->inode = inode_ref(inode);
    list_init(&watched->queued);
    watched->wait.woken = woken;
    list_push(&tree->kinds->growth->all, &watched->link);
    look(watched);
}

bool growth_defers(struct op *op)
{
    const struct inode *inode = op->sized;
    if (!records_of(inode)->has_pages)
        return false;
    if (records_of(inode)->watched != NULL)
        look(records_of(inode)->watched); /* May end the watch. */
    if (records_of(inode)->watched == NULL || !records_of(inode)->watched->busy)
        return false;
    list_push(&records_of(inode)->watched->later, &op->link);
    return true;
}

bool growth_is_telling(const struct inode *inode)
{
    const struct inode_records *records = records_of(inode);
    return records->has_pages && records->watched != NULL && records->watched->busy;
}

uint64_t growth_told_size(const struct inode *inode)
{
    return records_of(inode)->watched == NULL ? 0 : records_of(inode)->watched->told;
}

/* The last byte of a partition's text is a line end. */
static void tell(const struct growth *growth, const struct watched *watched)
{
    const struct tree *tree = growth->tree;
    uint64_t number = watched->inode->kernel_number;
    tree->kernel->drop_pages(tree->session, number,
                             watched->told & -(uint64_t)sysconf(_SC_PAGESIZE));
    /* A reader may still hold the dropped page, and looks at the size next. The kernel has no way
     * to wait for that, so the reader gets a lead. */
    if (records_of(watched->inode)->has_pages)
        (void)nanosleep(&(struct timespec){.tv_nsec = READER_LEAD_NS}, NULL);
    tree->kernel->raise_size(tree->session, number, watched->size);
}

static void *growth_run(void *context)
{
    struct growth *growth = context;
    /* A reader that unlocks a page wakes this thread, which must not preempt it: see tell. */
    (void)pthread_setschedparam(pthread_self(), SCHED_BATCH, &(struct sched_param){0});
    (void)pthread_mutex_lock(&growth->lock);
    while (!growth->closing) {
        struct list *link = list_take(&growth->queue);
        if (link == NULL) {
            (void)pthread_cond_wait(&growth->wake, &growth->lock);
            continue;
        }
        (void)pthread_mutex_unlock(&growth->lock);
        struct watched *watched = container_of(link, struct watched, queued);
        tell(growth, watched);
        monitor_enter(growth->tree->monitor);
        watched->told = watched->size;
        answer_all(&watched->covered);
        list_move(&watched->later, &watched->covered);
        watched->busy = false;
        look(watched);
        monitor_leave(growth->tree->monitor);
        (void)pthread_mutex_lock(&growth->lock);
    }
    (void)pthread_mutex_unlock(&growth->lock);
    return NULL;
}

enum error growth_start(struct tree *tree)
{
    struct growth *growth = memory_new(sizeof *growth);
    growth->tree = tree;
    list_init(&growth->queue);
    list_init(&growth->all);
    (void)pthread_mutex_init(&growth->lock, NULL); /* Cannot fail with default attributes. */
    (void)pthread_cond_init(&growth->wake, NULL);
    if (crash_thread_create(&growth->thread, NULL, growth_run, growth) != 0) {
        memory_free(growth);
        return ERROR_OUT_OF_THREADS;
    }
    tree->kinds->growth = growth;
    return ERROR_NONE;
}

void growth_stop(struct tree *tree)
{
    struct growth *growth = tree->kinds->growth;
    if (growth == NULL)
        return;
    (void)pthread_mutex_lock(&growth->lock);
    growth->closing = true;
    (void)pthread_cond_signal(&growth->wake);
    (void)pthread_mutex_unlock(&growth->lock);
    (void)pthread_join(growth->thread, NULL);
    monitor_enter(tree->monitor);
    tree->kinds->growth = NULL;
    while (!list_empty(&growth->all)) {
        struct watched *watched = container_of(growth->all.next, struct watched, link);
        watched->busy = false;
        unwatch(watched);
    }
    monitor_leave(tree->monitor);
    (void)pthread_cond_destroy(&growth->wake);
    (void)pthread_mutex_destroy(&growth->lock);
    memory_free(growth);
}
