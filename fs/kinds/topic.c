/* SPDX-License-Identifier: Apache-2.0 */
/* A topic's directory: partitions by number, `.info`, `.config/`, and unlisted P@SEL views. */
#include "catalog/catalog.h"
#include "fs/formats/name.h"
#include "fs/kinds/all/all_file.h"
#include "fs/kinds/records/partition_file.h"
#include "fs/kinds/view.h"
#include "fs/tree/guard.h"
#include "fs/tree/tree.h"
#include "handle/broker.h"
#include "wire/api_create_partitions.h"

#include <fcntl.h>
#include <stdio.h>

enum { CREATE_PARTITIONS_VERSION = 3, ADMIN_TIMEOUT_MS = 30000, PARTITION_NAME_BYTES = 16 };

/* What is listed is what a copy of the directory holds, and can be put back: `.info` cannot. */
static const struct fixed_entry entries[] = {
    {".config", &topic_config_class, false},
    {".info", &topic_info_class, true},
    {".follow", &follow_class, true},
    /* The same records again: whoever walks through a mount meets them once. */
    {".bin", &bin_view.directory, true},
    {".blob", &blob_directory_class, true},
    {".json", &json_view.directory, true},
    {".kv", &kv_view.directory, true},
    {".raw", &raw_view.directory, true},
    {NULL, NULL, false},
};

static bool topic_alive(struct tree *tree, const struct inode *inode)
{
    return inode_topic(tree, inode) != NULL;
}

static bool trash_topic_alive(struct tree *tree, const struct inode *inode)
{
    const struct catalog_topic *topic = inode_topic(tree, inode);
    return topic != NULL && topic->deleted_ms != 0;
}

/* Of partitions that this node has no replica of, what was last heard counts. */
int64_t topic_modified_ms(struct tree *tree, const struct catalog_topic *topic)
{
    int64_t newest_ms = topic->created_ms;
    for (int32_t i = 0; i < (int32_t)topic->partition_count; i++) {
        struct log *log;
        int64_t written_ms = -1;
        struct partition *replica =
            partition_table_find_id(tree->broker->partitions, &topic->id, i);
        const struct remote_partition *known =
            replica == NULL ? remote_find(tree, &topic->id, i) : NULL;
        if (known != NULL)
            written_ms = known->max_timestamp;
        else if (replica != NULL && partition_has_log(replica) &&
                 partition_log(replica, &log) == ERROR_NONE)
            written_ms = log_newest_timestamp(log);
        if (written_ms > newest_ms)
            newest_ms = written_ms;
    }
    return newest_ms;
}

bool topic_logs_await(struct tree *tree, const struct catalog_topic *topic,
                      struct log_lookup *lookup)
{
    bool are_here = true;
    for (int32_t i = 0; topic != NULL && i < (int32_t)topic->partition_count; i++) {
        struct partition *replica =
            partition_table_find_id(tree->broker->partitions, &topic->id, i);
        if (replica != NULL && partition_await_stored(replica, lookup) == ERROR_PENDING)
            are_here = false;
    }
    return are_here;
}

uint32_t topic_partitions_elsewhere(struct tree *tree, const struct catalog_topic *topic)
{
    uint32_t count = 0;
    for (int32_t i = 0; i < (int32_t)topic->partition_count; i++)
        count += partition_table_find_id(tree->broker->partitions, &topic->id, i) == NULL;
    return count;
}

/* The inode of partition `index` seen through `class`; completes the op. */
static void partition_found(struct node_op *op, const struct inode_class *class, int32_t index)
{
    struct tree *tree = op->op.tree;
    struct inode *directory = op->op.inode;
    struct inode_key key = {class, directory, NULL, index, slice_of(op->name), NULL};
    node_op_found(op, inode_get(&tree->inodes, &key));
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
                     "@2026-08-23T10:00:00Z, or from one to another: @N:M",
                     digits);
        return;
    }
    if (!name_to_partition(digits, &index) || (uint32_t)index >= topic->partition_count)
        node_op_done(op, ERROR_NOT_FOUND);
    else
        partition_found(op, is_selection ? selection : whole, index);
}

/* /proc/PID/fd has that name for an open file whose inode was replaced (partition_file_renew). A
 * program that relies on it stops reading, and says nothing. */
static void deleted_name_explain(struct node_op *op)
{
    struct inode *topic = op->op.inode;
    size_t digits = strspn(op->name, "0123456789");
    if (digits == 0 || strcmp(op->name + digits, " (deleted)") != 0 ||
        topic->deleted_name_explained)
        return;
    topic->deleted_name_explained = true;
    guard_note(op->op.tree, op->op.caller, "lookup", topic->file_name, ERROR_NOT_FOUND,
               "old records were removed, so /proc calls an open partition (deleted); it can "
               "still be read. Fluent Bit stops there unless it has Inotify_Watcher false");
}

static void topic_lookup(struct node_op *op)
{
    deleted_name_explain(op);
    if (!fixed_lookup(op, entries) && !all_lookup(op, ".all", &all_class, &all_selection_class))
        partition_lookup(op, &partition_class, &view_class);
}

void partitions_list(struct node_op *op)
{
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        char name[PARTITION_NAME_BYTES];
        (void)snprintf(name, sizeof name, "%u", i);
        listing_add(&op->listing, false, name);
    }
    node_op_done(op, ERROR_NONE);
}

static void topic_list(struct node_op *op)
{
    fixed_list(op, entries); /* First: whoever puts a copy back sets before it writes. */
    partitions_list(op);
}

static void partition_added(struct node_op *op)
{
    const struct create_partitions_response *response = op->ask.request.response;
    if (response->results_count != 1)
        node_op_done(op, ERROR_UNKNOWN_SERVER);
    else if (!node_op_creation_refused(op, response->results[0].error_code,
                                       response->results[0].error_message)) {
        op->flags &= ~O_EXCL; /* Nobody else can have made it. */
        partition_found(op, op->makes, (int32_t)op->number);
    }
}

bool topic_grow(struct node_op *op, const char *topic, int32_t count,
                void (*answered)(struct node_op *op))
{
    if (!node_op_request(op, API_CREATE_PARTITIONS, CREATE_PARTITIONS_VERSION))
        return false;
    struct create_partitions_request *body = op->ask.request.body;
    body->topics = arena_allocate_array(&op->ask.request.arena, 1, sizeof body->topics[0]);
    struct slice name = arena_copy(&op->ask.request.arena, slice_of(topic));
    if (body->topics == NULL || slice_is_null(name)) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return false;
    }
    create_partitions_request_create_partitions_topic_init(&body->topics[0]);
    body->topics[0].name = name;
    body->topics[0].count = count;
    body->topics[0].assignments = NULL; /* Placed by the node. */
    body->topics_count = 1;
    body->timeout_ms = ADMIN_TIMEOUT_MS;
    body->validate_only = op->only_checks;
    node_op_start(op, answered);
    return true;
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
                     "a topic holds partitions 0, 1, 2, ... and no other files");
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
    (void)topic_grow(op, topic->name, index + 1, partition_added);
}

static void topic_make_file(struct node_op *op)
{
    partition_make(op, &partition_class);
}

static void topic_make_directory(struct node_op *op)
{
    if (fixed_lookup(op, entries)) /* Only who made the topic comes so far. */
        return;
    node_op_fail(op, ERROR_NOT_PERMITTED,
                 "a topic holds no directories: touch N adds partition N, mkdir in the root makes "
                 "a topic, and topic names use '.' instead of '/': mkdir %s.%s",
                 op->op.inode->file_name, op->name);
}

static void topic_remove_directory(struct node_op *op)
{
    node_op_fail(op, ERROR_NOT_PERMITTED,
                 "this is part of the topic and cannot be removed: rmdir deletes the topic");
}

static void topic_remove_file(struct node_op *op)
{
    node_op_fail(op, ERROR_NOT_PERMITTED,
                 "a partition cannot be removed: rmdir deletes the topic, and retention deletes "
                 "old records");
}

const struct inode_class topic_class = {
    .name = "topic",
    .mode = S_IFDIR | 0777,
    .alive = topic_alive,
    .lookup = topic_lookup,
    .list = topic_list,
    /* No `entry`: cp -r copies in the order of the numbers that readdir(3) tells. While these are
     * all the same it keeps the order of the list, in which a copy can be put back. */
    .make_directory = topic_make_directory,
    .remove_directory = topic_remove_directory,
    .make_file = topic_make_file,
    .remove_file = topic_remove_file,
};

/* As it was, to be read only. */
const struct inode_class trash_topic_class = {
    .name = "trash-topic",
    .mode = S_IFDIR | 0555,
    .alive = trash_topic_alive,
    .lookup = topic_lookup,
    .list = topic_list,
};
