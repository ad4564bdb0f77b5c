/* SPDX-License-Identifier: Apache-2.0 */
/* The partitions in a directory: looking them up, listing them, and adding one. */
#include "fs/formats/name.h"
#include "fs/kinds/records/leader_stats.h"
#include "fs/kinds/records/partition_file.h"
#include "fs/kinds/records/time_check.h"
#include "fs/tree/refresh.h"
#include "fs/tree/user_inode.h"
#include "handle/broker.h"
#include "wire/api_create_partitions.h"

#include <stdio.h>

enum { CREATE_PARTITIONS_VERSION = 3, PARTITION_NAME_BYTES = 16 };

/* The inode of partition `index` seen through `class`; completes the op. */
static void partition_found(struct node_op *op, const struct inode_class *class, int32_t index)
{
    struct inode *directory = op->op.inode;
    struct inode_key key = {class, directory, NULL, index, slice_of(op->name), NULL};
    node_op_found(op, user_inode_get(op, key));
}

static void partition_name_checked(struct node_op *op)
{
    partition_found(op, op->makes, (int32_t)op->number);
}

static void partition_lookup_end(struct node_op *op)
{
    if (op->number < inode_topic(op->op.tree, op->op.inode)->partition_count)
        time_check_name(op, (int32_t)op->number, partition_name_checked);
    else
        node_op_done(op, ERROR_NOT_FOUND);
}

void partition_lookup(struct node_op *op, const struct inode_class *whole,
                      const struct inode_class *selection)
{
    int32_t index;
    char digits[PARTITION_NAME_BYTES];
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    size_t size = strcspn(op->name, "@");
    if (topic == NULL || size >= sizeof digits) {
        node_op_done(op, topic == NULL ? ERROR_STALE : ERROR_NOT_FOUND);
        return;
    }
    memcpy(digits, op->name, size);
    digits[size] = '\0';
    if (whole == NULL && op->name[size] == '\0')
        (void)snprintf(op->name + size, sizeof op->name - size, "@end");
    bool is_selection = op->name[size] == '@';
    if (is_selection && !view_name_valid(op->op.tree, op->name + size + 1)) {
        op->op.verb = "open"; /* A name that nobody makes by mistake: who uses it wants to know. */
        node_op_fail(op, ERROR_NOT_FOUND,
                     "not a selector: use %s@N, @-N from the end, @start, @end, @-1h, "
                     "@2026-08-23T10:00:00Z with its zone, or from one to another: @N:M",
                     digits);
        return;
    }
    if (!name_to_partition(digits, &index)) {
        node_op_done(op, ERROR_NOT_FOUND);
        return;
    }
    op->number = (uint64_t)index;
    op->makes = is_selection ? selection : whole;
    if ((uint32_t)index < topic->partition_count)
        partition_lookup_end(op);
    else
        node_op_refresh(op, FOREIGN_TOPIC, slice_of(topic->name), REFRESH_ALWAYS,
                        partition_lookup_end);
}

static void partitions_list_end(struct node_op *op)
{
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        char name[PARTITION_NAME_BYTES];
        (void)snprintf(name, sizeof name, "%u", i);
        listing_add(&op->listing, false, name);
    }
    node_op_done(op, ERROR_NONE);
}

void partitions_list(struct node_op *op)
{
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    node_op_refresh(op, FOREIGN_TOPIC, slice_of(topic->name), REFRESH_LISTING_MS,
                    partitions_list_end);
}

bool topic_grow_await(struct node_op *op, int32_t count)
{
    struct create_partitions_request *body =
        node_op_request(op, API_CREATE_PARTITIONS, CREATE_PARTITIONS_VERSION);
    if (!node_op_copy_topic_name(op))
        return false;
    /* Without assignments the cluster places them. */
    struct create_partitions_request_create_partitions_topic wanted = {
        .name = slice_of(op->topic_name), .count = count};
    body->topics = &wanted;
    body->topics_count = 1;
    body->timeout_ms = (int32_t)op->op.tree->options.write_timeout_ms;
    body->validate_only = op->only_checks;
    const struct create_partitions_response *response = node_op_response_await(op);
    if (response == NULL)
        return false;
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    /* An earlier attempt, whose answer was lost, has added them. This one is refused for that. */
    if (op->request.maybe_applied && topic != NULL && topic->partition_count == (uint32_t)count)
        return true;
    if (response->results_count == 1)
        return !node_op_creation_refused(op, response->results[0].error_code,
                                         response->results[0].error_message);
    node_op_done(op, ERROR_UNKNOWN_SERVER);
    return false;
}

/* A mistyped number must not add a partition: it stays for good, and keys move to it. */
static bool may_add_await(struct node_op *op)
{
    int32_t filled;
    if (!(op->flags & O_APPEND) || op->by_maker)
        return true;
    if (!node_op_copy_topic_name(op) || !filled_partition_await(op, &filled))
        return false;
    if (filled >= 0)
        node_op_fail(op, ERROR_NOT_FOUND,
                     "there is no such partition, and an append adds none to a topic with "
                     "records: to add it, write %d to .config/partitions",
                     (int)op->number + 1);
    return filled < 0;
}

static void partition_add_run(struct node_op *op)
{
    if (!may_add_await(op) || !topic_grow_await(op, (int32_t)op->number + 1))
        return;
    op->flags &= ~O_EXCL; /* No other caller can have made it. */
    partition_found(op, op->makes, (int32_t)op->number);
}

void partition_make(struct node_op *op, const struct inode_class *whole)
{
    int32_t index;
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    if (topic == NULL) {
        node_op_done(op, ERROR_STALE);
        return;
    }
    if (!name_to_partition(op->name, &index)) {
        node_op_fail(op, ERROR_NOT_PERMITTED,
                     "a topic holds partitions 0, 1, 2, ... and no other files: the whole topic is "
                     ".all, or all in a view");
        return;
    }
    if ((uint32_t)index < topic->partition_count) {
        /* Made by someone else just now, or with the topic by who makes it
         * (fs/tree/restore.h).
         */
        partition_found(op, whole, index);
        return;
    }
    if ((uint32_t)index != topic->partition_count && !op->by_maker) {
        node_op_fail(
            op, ERROR_INVALID_PARTITIONS,
            "the next partition is %u: to add several, write their total to .config/partitions",
            topic->partition_count);
        return;
    }
    op->number = (uint64_t)index;
    op->makes = whole;
    node_op_spawn(op, partition_add_run);
}
