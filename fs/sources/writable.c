/* SPDX-License-Identifier: Apache-2.0 */
/* The question whether a partition takes writes, and a call that waits for its answer. */
#include "fs/sources/writable.h"

#include "fs/sources/appending.h"
#include "fs/tree/kept.h"
#include "fs/tree/op.h"
#include "handle/broker.h"

#include <stdio.h>

static int32_t partition_with_leader(struct tree *tree, const struct uuid *topic_id)
{
    struct catalog_partition partition;
    const struct catalog *catalog = tree->broker->catalog;
    const struct catalog_topic *topic = catalog_topic_find_id(catalog, topic_id);
    int32_t chosen = -1;
    for (int32_t i = 0; topic != NULL && catalog_partition_find(catalog, topic, i, &partition);
         i++) {
        if (partition.leader >= 0 && partition.leader == tree->broker->node_id)
            return i;
        if (partition.leader >= 0 && chosen < 0)
            chosen = i;
    }
    return chosen < 0 ? 0 : chosen;
}

static void wait_decided(struct client_write *write, enum error error)
{
    struct writable_wait *wait = container_of(write, struct writable_wait, write);
    if (!wait->stays)
        client_write_leave(write);
    wait->done(wait, error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_STALE : error);
}

bool writable_wait(struct tree *tree, struct writable_wait *wait, const struct uuid *topic_id,
                   int32_t partition, enum client_write_kind kind)
{
    wait->write = (struct client_write){
        .topic_id = *topic_id,
        .partition = partition < 0 ? partition_with_leader(tree, topic_id) : partition,
        .acks = (int8_t)tree->options.acks,
        .kind = kind,
        .timeout_ms = tree->options.write_timeout_ms,
        .decided = wait_decided};
    if (!client_write_enter(client_producer_outages(tree->appending->producer), &wait->write))
        return true;
    if (!wait->stays)
        client_write_leave(&wait->write);
    return false;
}

void writable_wait_stop(struct writable_wait *wait)
{
    client_write_leave(&wait->write);
}

const char *writable_reason(struct tree *tree, const struct inode *inode, int32_t partition,
                            enum error error, char out[REASON_BYTES])
{
    char found[REASON_BYTES];
    bool is_partition = inode_topic(tree, inode) != NULL;
    const char *cause =
        tree_can(tree)->explain(tree, inode, is_partition ? partition : -1, error, found);
    (void)snprintf(out, REASON_BYTES, "%.*s; nothing is stored", REASON_BYTES - 20,
                   cause != NULL ? cause : error_text(error));
    return out;
}

/* ---- a call that waits ---- */

struct waiting_call {
    struct writable_wait wait;
    struct writable_place place;
    struct node_op *op;
};

static void call_decided(struct writable_wait *wait, enum error error)
{
    char reason[REASON_BYTES];
    struct waiting_call *call = container_of(wait, struct waiting_call, wait);
    struct op *op = &call->op->op;
    if (error == ERROR_NONE) {
        op_complete(op, ERROR_NONE, NULL);
        return;
    }
    call->place.lose(op->tree, call->op->file, error);
    op_complete(op, error,
                writable_reason(op->tree, op->inode, wait->write.partition, error, reason));
}

/* After a hand-over the next program has the bytes, and answers the call. */
static void call_stop(void *state)
{
    struct waiting_call *call = state;
    writable_wait_stop(&call->wait);
    if (!kept_is_handed_over(call->op->op.tree->kept))
        call->place.lose(call->op->op.tree, call->op->file, ERROR_OPERATION_NOT_ATTEMPTED);
}

void writable_complete(struct node_op *op, const struct writable_place *place)
{
    static const struct op_state_class class = {sizeof(struct waiting_call), call_stop, NULL};
    struct waiting_call *call = node_op_state(op, &class);
    if (call == NULL) {
        place->lose(op->op.tree, op->file, ERROR_OUT_OF_MEMORY);
        return;
    }
    *call = (struct waiting_call){.wait = {.done = call_decided}, .place = *place, .op = op};
    if (!writable_wait(op->op.tree, &call->wait, &place->topic_id, place->partition,
                       CLIENT_WRITE_LATER))
        node_op_done(op, ERROR_NONE);
}

static bool call_reply(struct op *op)
{
    int64_t accepted = node_op_of(op)->value;
    return op->error != ERROR_NONE || accepted < 0
               ? op_reply_status(op)
               : reply_written(op->tree, op->fuse, (size_t)accepted);
}

void writable_answer(struct tree *tree, struct fuse_req *request, struct open_file *file,
                     const struct writable_place *place, int64_t accepted)
{
    struct node_op *op =
        node_op_new(tree, request, file->inode, accepted < 0 ? "close" : "write", call_reply);
    op->op.caller = file->caller;
    op->file = file;
    op->value = accepted;
    monitor_enter(tree->monitor);
    op_enter(&op->op);
    writable_complete(op, place);
    monitor_leave(tree->monitor);
    op_settle(&op->op);
}
