/* SPDX-License-Identifier: Apache-2.0 */
/* Who polls a file that has nothing new is told once, when it has. */
#include "fs/kinds/records/poll.h"

#include "base/memory.h"
#include "fs/kinds/records/text_position.h"

enum {
    LOOK_MS = 20, /* How often a leader elsewhere is asked. */
    LOOK_WAIT_MS = 3000,
};

/* One for each open file that was polled with nothing to read. */
struct polled {
    struct tree *tree;
    struct open_file *file;
    struct partition *partition; /* Counted, while it is waited for. */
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
    if (pthread_mutex_trylock(&partition_file_of(file)->reading) != 0)
        return false;
    bool is_begun = text_reader_mark(&partition_file_of(file)->reader, &mark);
    bool is_within_a_record = partition_file_of(file)->reader.newline_due;
    (void)pthread_mutex_unlock(&partition_file_of(file)->reading);
    uint64_t text = is_begun ? mark.text : partition_file_of(file)->text_base;
    struct partition *replica = inode_replica(tree, inode);
    const struct remote_partition *known = remote_find(tree, &inode->topic_id, inode->index);
    if (is_within_a_record)
        return true;
    if (replica == NULL)
        return known != NULL && text_is_before(text, known->text_end);
    return partition_log(replica, &log) == ERROR_NONE &&
           text_is_before(text, log_view_end(log, tree_view(tree)) -
                                    (uint64_t)records_of(inode)->local_shift);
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

static void wait_for_growth(struct polled *polled)
{
    struct partition *replica = inode_replica(polled->tree, polled->file->inode);
    stop_waiting(polled);
    if (replica == NULL) {
        executor_timer_start(tree_executor(polled->tree), &polled->timer, LOOK_MS);
    } else {
        polled->partition = partition_ref(replica);
        partition_wait_add(replica, &polled->wait);
    }
}

static void tell_or_wait(struct polled *polled)
{
    stop_waiting(polled);
    if (is_ready(polled->tree, polled->file))
        open_file_wake(polled->tree, polled->file);
    else
        wait_for_growth(polled);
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
    memory_free(polled);
}

/* Without memory the file is ready: its next read waits instead. */
bool partition_poll(struct tree *tree, struct open_file *file, bool notifies)
{
    if (!open_file_follows(file) || is_ready(tree, file))
        return true;
    if (partition_file_of(file)->polled == NULL)
        partition_file_of(file)->polled = polled_new(tree, file);
    if (partition_file_of(file)->polled != NULL && notifies)
        wait_for_growth(partition_file_of(file)->polled);
    return partition_file_of(file)->polled == NULL;
}
