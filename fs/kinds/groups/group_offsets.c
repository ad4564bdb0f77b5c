/* SPDX-License-Identifier: Apache-2.0 */
/* .groups/GROUP/TOPIC/PARTITION: the committed offset, or the start offset of a share group. A file
 * is there when the group has committed an offset; writing to a new one commits the first. The
 * unlisted file `all` has the offsets of the whole topic. Writes are in offset_store.c. */
#include "fs/formats/name.h"
#include "fs/kinds/groups/group_files.h"
#include "fs/kinds/work/worker.h"
#include "fs/tree/calls.h"

#include <stdio.h>

enum { PARTITION_NAME_BYTES = 16, LIST_BYTES_MAX = 1 << 20 };

/* ---- what is committed ---- */

static void committed_copy(const group_offsets *fetched, struct slice name,
                           struct file_offsets *offsets)
{
    for (uint32_t i = 0; i < fetched->topics_count; i++) {
        const struct offset_fetch_response_topics *topic = &fetched->topics[i];
        if (!slice_equals(topic->name, name))
            continue;
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            int64_t place = (int64_t)topic->partitions[k].partition_index - offsets->each[0].index;
            if (place >= 0 && place < offsets->count)
                offsets->each[place].offset = topic->partitions[k].committed_offset;
        }
    }
}

bool file_offsets_await(struct node_op *op, bool with_committed, struct file_offsets *ret_offsets)
{
    struct slice name = inode_name(op->op.inode->parent);
    int32_t index = op->op.inode->index;
    const group_offsets *fetched = NULL;
    if (index < 0 && !node_op_refresh_await(op, FOREIGN_TOPIC, name, REFRESH_ALWAYS))
        return false;
    if (with_committed &&
        (fetched = group_fetch_await(op, index < 0 ? SLICE_NULL : name, index)) == NULL)
        return false;
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    if (topic == NULL) {
        node_op_done(op, ERROR_STALE);
        return false;
    }
    ret_offsets->count = index < 0 ? topic->partition_count : 1;
    ret_offsets->each = node_op_allocate(op, ret_offsets->count, sizeof *ret_offsets->each);
    if (ret_offsets->each == NULL)
        return false;
    for (uint32_t i = 0; i < ret_offsets->count; i++)
        ret_offsets->each[i] = (struct partition_offset){index < 0 ? (int32_t)i : index, -1};
    if (fetched != NULL) {
        committed_copy(fetched, name, ret_offsets);
        group_time_take(op, fetched);
    }
    return true;
}

void file_offsets_print(const struct inode *file, const struct file_offsets *offsets,
                        struct text *text)
{
    for (uint32_t i = 0; i < offsets->count; i++) {
        if (offsets->each[i].offset < 0)
            continue;
        if (file->index < 0)
            text_add(text, "%s%d:", text->size > 0 ? " " : "", offsets->each[i].index);
        text_add(text, "%lld", (long long)offsets->each[i].offset);
    }
}

static void offset_render_run(struct node_op *op)
{
    struct file_offsets offsets;
    if (!file_offsets_await(op, true, &offsets))
        return;
    file_offsets_print(op->op.inode, &offsets, &op->text);
    if (op->text.size > 0)
        text_add(&op->text, "\n");
    node_op_done(op, ERROR_NONE);
}

/* The inode of `all` has the index -1. */
static const struct inode_class group_offset_class = {
    .name = "group-offset",
    .mode = S_IFREG | 0666,
    .file = &value_file_ops,
    .attributes = &group_offset_attributes,
    .render_waits = true,
    .render = offset_render_run,
    .store_await = offset_store_await,
    .value_bytes_max = LIST_BYTES_MAX,
};

static const struct fixed_entry topic_entries[] = {{"all", &group_offset_class, true},
                                                   {NULL, NULL, false}};

/* ---- .groups/GROUP/TOPIC/ ---- */

static bool group_topic_alive(struct tree *tree, const struct inode *inode)
{
    return inode_topic(tree, inode) != NULL;
}

/* False when the op was completed: the topic has no such partition. */
static bool partition_of(struct node_op *op, int32_t *ret_index)
{
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    if (topic != NULL && name_to_partition(op->name, ret_index) &&
        (uint32_t)*ret_index < topic->partition_count)
        return true;
    node_op_done(op, ERROR_NOT_FOUND);
    return false;
}

static void offset_found(struct node_op *op)
{
    int32_t index;
    if (!partition_of(op, &index))
        return;
    struct inode_key key = {&group_offset_class, op->op.inode, NULL, index,
                            slice_of(op->name),  NULL};
    node_op_found(op, inode_get(&op->op.tree->inodes, &key));
}

static void offset_lookup_run(struct node_op *op)
{
    int32_t index;
    struct slice name = inode_name(op->op.inode);
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    if (topic != NULL && name_to_partition(op->name, &index) &&
        (uint32_t)index >= topic->partition_count &&
        !node_op_refresh_await(op, FOREIGN_TOPIC, name, REFRESH_ALWAYS))
        return;
    if (!partition_of(op, &index))
        return;
    const group_offsets *offsets = group_fetch_await(op, name, index);
    if (offsets == NULL)
        return;
    if (offsets->topics_count > 0 && offsets->topics[0].partitions[0].committed_offset >= 0)
        offset_found(op);
    else
        node_op_done(op, ERROR_NOT_FOUND);
}

static void group_topic_lookup(struct node_op *op)
{
    if (fixed_lookup(op, queue_files) || fixed_lookup(op, topic_entries))
        return;
    if (op->finds != NULL)
        offset_found(op);
    else
        node_op_spawn(op, offset_lookup_run);
}

static void group_topic_list_run(struct node_op *op)
{
    char name[PARTITION_NAME_BYTES];
    const group_offsets *offsets = group_fetch_await(op, SLICE_NULL, -1);
    if (offsets == NULL)
        return;
    for (uint32_t i = 0; i < offsets->topics_count; i++) {
        const struct offset_fetch_response_topics *topic = &offsets->topics[i];
        if (!slice_equals(topic->name, inode_name(op->op.inode)))
            continue;
        uint32_t count = topic->partitions_count;
        if (count > 1 && call_is_by_rm(op))
            count = 1;
        for (uint32_t k = 0; k < count; k++) {
            (void)snprintf(name, sizeof name, "%d", topic->partitions[k].partition_index);
            listing_add(&op->listing, false, name);
        }
    }
    node_op_done(op, ERROR_NONE);
}

static void group_topic_list(struct node_op *op)
{
    node_op_spawn(op, group_topic_list_run);
}

/* rm -r on a group, which is refused, would have taken its offsets on the way. */
static void group_topic_remove_file(struct node_op *op)
{
    node_op_fail(op, ERROR_NOT_PERMITTED,
                 "rm forgets no offset: echo none > FILE does, and rmdir deletes the group");
}

const struct inode_class group_topic_class = {
    .name = "group-topic",
    .mode = S_IFDIR | 0777,
    .scope = SCOPE_GROUP_TOPIC,
    .attributes = &group_directory_attributes,
    .alive = group_topic_alive,
    .lookup = group_topic_lookup,
    .list = group_topic_list,
    .make_file = offset_found,
    .remove_file = group_topic_remove_file,
};
