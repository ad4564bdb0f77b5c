/* SPDX-License-Identifier: Apache-2.0 */
/* Who polls a file that has nothing new is told once, when it has. */
#include "fs/kinds/records/poll.h"

#include "base/memory.h"
#include "fs/kinds/records/end_wait.h"
#include "fs/kinds/records/text_position.h"
#include "handle/broker.h"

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
    /* A foreign cluster is watched, and looked at when the watch is woken. */
    struct end_wait end_wait;
    bool is_waiting;
    bool is_refused; /* The file is ready once: reading says why. */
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
    const struct client_place *place = open_file_place(file);
    if (tree->broker->foreign != NULL && known != NULL &&
        client_place_is_due(place, known->epoch) && known->high_watermark < place->offset)
        return true; /* The log was cut. */
    /* Markers and aborted records at the end take up offsets, and are no text. */
    const struct foreign_reader *foreign = &partition_file_of(file)->foreign;
    if (replica == NULL)
        return known != NULL && text_is_before(text, known->text_end) &&
               !(foreign->has_met_end && foreign->read_to_offset >= known->anchor_offset);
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
    end_wait_stop(&polled->end_wait);
    polled->is_waiting = false;
}

static void look_due(struct timer *timer);

static void watch_woken(struct end_wait *wait)
{
    look_due(&container_of(wait, struct polled, end_wait)->timer);
}

/* A program may poll more often than the link can answer, so a look under way goes on. */
static void watch_for_growth(struct polled *polled)
{
    const struct inode *inode = polled->file->inode;
    const struct remote_partition *known =
        remote_find(polled->tree, &inode->topic_id, inode->index);
    if (polled->is_waiting)
        return;
    polled->is_waiting = true;
    end_wait_start(&polled->end_wait, polled->tree, inode, known == NULL ? 0 : known->anchor_offset,
                   watch_woken);
}

static void wait_for_growth(struct polled *polled)
{
    struct partition *replica = inode_replica(polled->tree, polled->file->inode);
    if (polled->tree->broker->foreign != NULL) {
        watch_for_growth(polled);
        return;
    }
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
    if (polled->is_refused || is_ready(polled->tree, polled->file))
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
    struct polled *polled = container_of(look, struct polled, look);
    polled->is_refused = polled->tree->broker->foreign != NULL &&
                         !error_is_retriable(look->error) && look->error != ERROR_NONE;
    tell_or_wait(polled);
}

static void look_due(struct timer *timer)
{
    struct polled *polled = container_of(timer, struct polled, timer);
    const struct inode *inode = polled->file->inode;
    struct tree *tree = polled->tree;
    int64_t wait_ms =
        tree->broker->foreign != NULL ? tree->options.answer_timeout_ms : LOOK_WAIT_MS;
    polled->look = (struct remote_look){.topic_id = inode->topic_id,
                                        .index = inode->index,
                                        .timeout_ms = wait_ms,
                                        .done = was_looked_at};
    remote_look_start(tree, &polled->look);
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
    struct polled *polled = partition_file_of(file)->polled;
    if (polled != NULL && polled->is_refused) {
        polled->is_refused = false;
        return true;
    }
    if (!open_file_follows(file) || is_ready(tree, file))
        return true;
    if (partition_file_of(file)->polled == NULL)
        partition_file_of(file)->polled = polled_new(tree, file);
    if (partition_file_of(file)->polled != NULL && notifies)
        wait_for_growth(partition_file_of(file)->polled);
    return partition_file_of(file)->polled == NULL;
}
