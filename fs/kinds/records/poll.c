/* SPDX-License-Identifier: Apache-2.0 */
/* Who polls a file that has nothing new is told once, when it has. */
#include "fs/kinds/records/poll.h"

#include "base/memory.h"
#include "fs/kernel/fuse.h"
#include "fs/kernel/ops.h"
#include "fs/kinds/all/all_reader.h"
#include "fs/kinds/records/text_position.h"

#include <poll.h>

enum {
    LOOK_MS = 20, /* How often a leader elsewhere is asked. */
    LOOK_WAIT_MS = 3000,
    ALWAYS = POLLIN | POLLOUT | POLLRDNORM | POLLWRNORM,
};

/* One for each open file that was polled with nothing to read. */
struct polled {
    struct tree *tree;
    struct open_file *file;
    struct fuse_pollhandle *handle; /* NULL: nobody waits. */
    struct partition *partition;    /* Counted, while it is waited for. */
    struct partition_wait wait;
    struct timer timer;
    struct remote_look look;
};

/* Whether the partition goes on behind what was read. Who is reading just now knows by himself. */
static bool is_ready(struct tree *tree, struct open_file *file)
{
    struct log *log;
    struct mark mark;
    struct inode *inode = file->inode;
    if (!inode_alive(tree, inode))
        return true; /* Reading says why. */
    if (file->all_reader != NULL)
        return all_reader_is_ready(file->all_reader);
    if (pthread_mutex_trylock(&file->reading) != 0)
        return false;
    bool is_begun = text_reader_mark(&file->reader, &mark);
    bool is_within_a_record = file->reader.newline_due;
    (void)pthread_mutex_unlock(&file->reading);
    uint64_t text = is_begun ? mark.text : file->text_base;
    struct partition *replica = inode_replica(tree, inode);
    const struct remote_partition *known = remote_find(tree, &inode->topic_id, inode->index);
    if (is_within_a_record)
        return true;
    if (replica == NULL)
        return known != NULL && text_is_before(text, known->text_end);
    return partition_log(replica, &log) == ERROR_NONE &&
           text_is_before(text, log_view_end(log, tree_view(tree)) - (uint64_t)inode->local_shift);
}

static void stop_waiting(struct polled *polled)
{
    if (polled->partition != NULL)
        partition_wait_remove(&polled->wait);
    partition_unref(polled->partition);
    polled->partition = NULL;
    executor_timer_stop(tree_executor(polled->tree), &polled->timer);
    remote_look_stop(&polled->look);
}

static void tell_or_wait(struct polled *polled)
{
    struct tree *tree = polled->tree;
    stop_waiting(polled);
    if (polled->handle == NULL)
        return;
    if (is_ready(tree, polled->file)) {
        (void)fuse_lowlevel_notify_poll(polled->handle); /* Refused only when the mount has gone. */
        fuse_pollhandle_destroy(polled->handle);
        polled->handle = NULL;
        return;
    }
    if (polled->file->all_reader != NULL)
        return; /* It tells. */
    struct partition *replica = inode_replica(tree, polled->file->inode);
    if (replica == NULL) {
        executor_timer_start(tree_executor(tree), &polled->timer, LOOK_MS);
    } else {
        polled->partition = partition_ref(replica);
        partition_wait_add(replica, &polled->wait);
    }
}

void polled_tell(struct polled *polled)
{
    if (polled != NULL)
        tell_or_wait(polled);
}

static void has_grown(struct task *task)
{
    struct polled *polled = container_of(task, struct polled, wait.task);
    polled->wait.posted = false;
    tell_or_wait(polled);
}

static void was_looked_at(struct remote_look *look)
{
    tell_or_wait(container_of(look, struct polled, look));
}

static void look_due(struct timer *timer)
{
    struct polled *polled = container_of(timer, struct polled, timer);
    const struct inode *inode = polled->file->inode;
    polled->look = (struct remote_look){.topic_id = inode->topic_id,
                                        .index = inode->index,
                                        .timeout_ms = LOOK_WAIT_MS,
                                        .done = was_looked_at};
    remote_look_start(polled->tree, &polled->look);
}

static struct polled *polled_new(struct tree *tree, struct open_file *file)
{
    struct polled *polled = memory_allocate(sizeof *polled);
    if (polled == NULL)
        return NULL;
    polled->tree = tree;
    polled->file = file;
    polled->timer.fire = look_due;
    list_init(&polled->wait.link);
    list_init(&polled->wait.task.link);
    polled->wait.task.run = has_grown;
    return polled;
}

void polled_free(struct polled *polled)
{
    if (polled == NULL)
        return;
    stop_waiting(polled);
    if (polled->handle != NULL)
        fuse_pollhandle_destroy(polled->handle);
    memory_free(polled);
}

/* `handle` is NULL when the program does not wait. Without memory the file is ready: its next read
 * waits instead. */
static void ops_poll(fuse_req_t request, fuse_ino_t number, struct fuse_file_info *info,
                     struct fuse_pollhandle *handle)
{
    (void)number;
    struct tree *tree = tree_of(request);
    struct open_file *file = file_of(tree, info);
    unsigned events = ALWAYS;
    if (open_file_follows(file)) {
        monitor_enter(tree->monitor);
        if (file->polled == NULL)
            file->polled = polled_new(tree, file);
        if (file->polled != NULL && !is_ready(tree, file)) {
            events = 0;
            if (handle != NULL) {
                if (file->polled->handle != NULL)
                    fuse_pollhandle_destroy(file->polled->handle);
                file->polled->handle = handle;
                handle = NULL;
                tell_or_wait(file->polled);
            }
        }
        monitor_leave(tree->monitor);
    }
    if (handle != NULL)
        fuse_pollhandle_destroy(handle);
    (void)fuse_reply_poll(request, events);
}

void ops_fill_poll(struct fuse_lowlevel_ops *ops)
{
    ops->poll = ops_poll;
}
