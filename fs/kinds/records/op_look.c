/* SPDX-License-Identifier: Apache-2.0 */
/* What an op waits for before it can tell a file's attributes, or open it:
 *
 *   the log here is open --> its committed records are known --> the places of a view --> looked
 *                                  '-- no replica here: the leader is asked --------------^
 *
 * Only other nodes and the bucket are given a time. The disk is waited for, as by a call on a local
 * file. */
#include "fs/kinds/records/op_look.h"

#include "fs/kinds/records/partition_file.h"
#include "fs/kinds/records/topic_stat.h"
#include "handle/broker.h"
#include "handle/cluster/backup_service.h"
#include "partition/tiering.h"

enum { SETTLING_RETRY_MS = 2 };

static void look_cancel(void *state)
{
    struct op_look *look = state;
    remote_look_stop(&look->remote);
    log_lookup_end(&look->lookup);
    file_count_stop(&look->count);
}

struct op_look *op_look_of(struct node_op *op)
{
    static const struct op_state_class class = {sizeof(struct op_look), look_cancel, NULL};
    struct op_look *look = node_op_state(op, &class);
    if (look != NULL)
        look->op = op;
    return look;
}

static void disk_answered(struct log_lookup *lookup)
{
    struct node_op *op = container_of(lookup, struct op_look, lookup)->op;
    op->again(op);
}

static bool waits_for_disk(struct node_op *op, void (*again)(struct node_op *op))
{
    op->again = again;
    return log_lookup_wait(&op_look_of(op)->lookup, tree_executor(op->op.tree), disk_answered);
}

static void look_end(struct node_op *op, enum error error)
{
    struct op_look *look = op_look_of(op);
    log_lookup_end(&look->lookup);
    look->remote.error = error;
    look->looked(op);
}

static enum error logs_await(struct node_op *op)
{
    struct op_look *look = op_look_of(op);
    struct tree *tree = op->op.tree;
    struct inode *inode = look->inode;
    if (inode->class->scope == SCOPE_TOPIC)
        (void)topic_logs_await(tree, inode_topic(tree, inode), &look->lookup);
    struct partition *replica = inode_is_partition(inode) ? inode_replica(tree, inode) : NULL;
    if (replica == NULL)
        return ERROR_NONE;
    return look->makes_log ? partition_await(replica, &look->lookup)
                           : partition_await_stored(replica, &look->lookup);
}

static void log_attempt(struct node_op *op)
{
    struct op_look *look = op_look_of(op);
    enum error error = logs_await(op);
    if (!waits_for_disk(op, log_attempt))
        look_end(op, error == ERROR_NONE ? look->remote.error : error);
}

/* A replica may have come meanwhile. */
static void leader_answered(struct remote_look *look)
{
    log_attempt(container_of(look, struct op_look, remote)->op);
}

static bool is_overdue(const struct node_op *op)
{
    return executor_monotonic_ms(tree_executor(op->op.tree)) >= op->retry_until_ms;
}

/* A log that starts inside a piece knows its exact size only with that piece. Without it the file
 * can still be opened and appended to. */
static enum error start_find(struct node_op *op, struct partition *replica)
{
    struct op_look *look = op_look_of(op);
    struct log *log;
    if (!partition_has_log(replica) || partition_log(replica, &log) != ERROR_NONE)
        return ERROR_NONE;
    struct piece_watch watch = piece_watch_begin(op->op.tree->broker->partitions, &look->lookup);
    const struct backup_service *backup = op->op.tree->broker->backup;
    bool is_failing =
        backup != NULL && backup->status.troubles[BACKUP_JOB_READS].code != ERROR_NONE;
    if (log_start_find(log, &look->lookup) != ERROR_PENDING ||
        ((is_failing || is_overdue(op)) && piece_watch_leave(&watch, NULL)))
        return ERROR_NONE;
    return ERROR_PENDING;
}

static enum error places_find(struct node_op *op, struct partition *replica)
{
    struct op_look *look = op_look_of(op);
    struct tree *tree = op->op.tree;
    if (start_find(op, replica) == ERROR_PENDING)
        return ERROR_PENDING;
    struct piece_watch watch = piece_watch_begin(tree->broker->partitions, &look->lookup);
    enum error error = view_places_find(tree, look->inode, &look->remote, &look->lookup);
    const struct failure *miss = piece_watch_miss(&watch);
    if (error == ERROR_NONE || miss == NULL || (error == ERROR_PENDING && !is_overdue(op)))
        return error;
    (void)piece_watch_leave(&watch, NULL);
    look->miss = *miss;
    return ERROR_STORAGE;
}

static void look_attempt(struct node_op *op)
{
    struct op_look *look = op_look_of(op);
    struct tree *tree = op->op.tree;
    struct inode *inode = look->inode;
    enum error error = logs_await(op);
    if (waits_for_disk(op, look_attempt))
        return;
    if (error != ERROR_NONE || !inode_is_partition(inode)) {
        look_end(op, error);
    } else if (!partition_file_is_settled(tree, inode)) {
        if (!is_overdue(op))
            node_op_again(op, SETTLING_RETRY_MS, look_attempt);
        else
            look_end(op, ERROR_REQUEST_TIMED_OUT);
    } else if (inode_replica(tree, inode) != NULL) {
        error = places_find(op, inode_replica(tree, inode));
        if (!waits_for_disk(op, look_attempt))
            look_end(op, error);
    } else if (look->remote.place_count == 0 && !format_is_stored(inode->class->format) &&
               remote_is_fresh(tree, &inode->topic_id, inode->index, look->age_ms)) {
        look_end(op, ERROR_NONE);
    } else {
        /* Places, and the start and end offsets of a `.raw` copy, must be those of now. */
        remote_look_start(tree, &look->remote);
    }
}

void node_op_look(struct node_op *op, struct inode *inode, int64_t age_ms, int64_t timeout_ms,
                  void (*looked)(struct node_op *op))
{
    struct op_look *look = op_look_of(op);
    if (look == NULL)
        return;
    look->looked = looked;
    look->inode = inode;
    look->age_ms = age_ms;
    look->miss.code = ERROR_NONE;
    look->remote = (struct remote_look){.topic_id = inode->topic_id,
                                        .index = inode->index,
                                        .timeout_ms = timeout_ms,
                                        .done = leader_answered};
    if (inode_is_partition(inode)) {
        op->retry_until_ms = executor_monotonic_ms(tree_executor(op->op.tree)) + timeout_ms;
        if (inode->class->is_selection)
            view_places(op->op.tree, inode, &look->remote);
    }
    look_attempt(op);
}

void node_op_await_log(struct node_op *op, struct inode *inode, void (*looked)(struct node_op *op))
{
    struct op_look *look = op_look_of(op);
    if (look == NULL)
        return;
    look->looked = looked;
    look->inode = inode;
    look->remote.error = ERROR_NONE;
    log_attempt(op);
}
