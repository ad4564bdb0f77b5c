/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the leader of each partition for a sync. */
#include "fs/kinds/records/stable_wait.h"

#include "client/produce.h"
#include "fs/kinds/records/appender.h"
#include "fs/kinds/records/reason.h"
#include "handle/broker.h"

#include <stdio.h>

static void wait_fail(struct stable_wait *wait, int32_t partition, enum error error)
{
    char found[REASON_BYTES], reason[REASON_BYTES];
    if (error == ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
        wait->done(wait, ERROR_STALE, "the topic is deleted");
        return;
    }
    const char *cause = reason_of_records(wait->op->tree, wait->op->inode, partition, error, found);
    (void)snprintf(reason, sizeof reason,
                   "%.800s; the records of partition %d may be stored, but are not known to be on "
                   "stable storage",
                   cause != NULL ? cause : error_text(error), partition);
    wait->done(wait, error, reason);
}

static void leaders_answered(struct client_gather *gather)
{
    struct stable_wait *wait = container_of(gather, struct stable_wait, gather);
    list_each(const struct client_request, request, &gather->requests, link)
        if (request->error != ERROR_NONE && !wait->op->complete)
            wait_fail(wait, request->target.partition, request->error);
    if (!wait->op->complete)
        wait->done(wait, ERROR_NONE, NULL);
    client_gather_done(gather);
    op_unref(wait->op);
}

static bool covers(struct open_file *file, int32_t partition)
{
    struct appender *appender = appender_of(file);
    (void)pthread_mutex_lock(&appender->writing);
    bool is_covered = partition == file->inode->index || appender_has_written(appender, partition);
    (void)pthread_mutex_unlock(&appender->writing);
    return is_covered;
}

void stable_wait_start(struct stable_wait *wait, struct op *op, struct open_file *file,
                       int64_t deadline_ms)
{
    struct tree *tree = op->tree;
    const struct inode *inode = op->inode;
    const struct catalog_topic *topic = inode_topic(tree, inode);
    wait->op = op;
    if (topic == NULL) {
        wait_fail(wait, inode->index, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
        return;
    }
    if (!tree_can(tree)->syncs) {
        wait->done(wait, ERROR_NONE, NULL);
        return;
    }
    int64_t left_ms = deadline_ms - executor_monotonic_ms(tree_executor(tree));
    int32_t end = inode->index < 0 ? (int32_t)topic->partition_count : inode->index + 1;
    client_gather_init(&wait->gather, tree->broker, principal_user(op->caller));
    op_ref(op);
    for (int32_t i = inode->index < 0 ? 0 : inode->index; i < end; i++) {
        if (!covers(file, i))
            continue;
        struct client_request *request = client_gather_add(&wait->gather, API_TEXT_STAT, 0);
        client_sync_fill(request, topic->id, i);
        request->target.includes_trash = topic->deleted_ms != 0;
        /* With acks=all the next leader has the records too. */
        if (tree->options.acks == -1)
            request->should_retry = client_retry_write;
        client_gather_send(request, left_ms);
    }
    client_gather_wait(&wait->gather, leaders_answered);
}
