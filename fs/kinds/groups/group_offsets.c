/* SPDX-License-Identifier: Apache-2.0 */
/* .groups/GROUP/TOPIC/PARTITION: the committed offset, or the start offset of a share group. A file
 * is there when the group has committed an offset; writing to a new one commits the first. The
 * unlisted file `all` has the offsets of the whole topic. Writes are in offset_store.c. */
#include "base/memory.h"
#include "fs/formats/name.h"
#include "fs/kinds/groups/group_files.h"
#include "fs/kinds/work/worker.h"

#include <stdio.h>

enum { PARTITION_NAME_BYTES = 16, LIST_BYTES_MAX = 1 << 20 };

/* ---- what is committed ---- */

/* The committed offset, -1 when there is none. False: the op has failed. */
static bool committed_of(struct node_op *op, int64_t *ret_offset)
{
    const group_offsets *offsets = group_fetched(op);
    if (offsets == NULL)
        return false;
    *ret_offset =
        offsets->topics_count == 0 ? -1 : offsets->topics[0].partitions[0].committed_offset;
    return true;
}

static void offsets_free(void *state)
{
    memory_free(((struct file_offsets *)state)->each);
}

struct file_offsets *file_offsets_of(struct node_op *op)
{
    static const struct op_state_class class = {.size = sizeof(struct file_offsets),
                                                .done = offsets_free};
    return node_op_state(op, &class);
}

bool file_offsets_begin(struct node_op *op)
{
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    int32_t index = op->op.inode->index;
    struct file_offsets *offsets = file_offsets_of(op);
    if (offsets == NULL)
        return false;
    if (topic == NULL) {
        node_op_done(op, ERROR_STALE);
        return false;
    }
    memory_free(offsets->each);
    offsets->count = index < 0 ? topic->partition_count : 1;
    offsets->each = memory_allocate(offsets->count * sizeof *offsets->each);
    if (offsets->each == NULL) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return false;
    }
    for (uint32_t i = 0; i < offsets->count; i++)
        offsets->each[i] = (struct partition_offset){index < 0 ? (int32_t)i : index, -1};
    return true;
}

void file_offsets_refresh(struct node_op *op, void (*then)(struct node_op *op))
{
    if (op->op.inode->index < 0)
        node_op_refresh(op, FOREIGN_TOPIC, inode_name(op->op.inode->parent), REFRESH_ALWAYS, then);
    else
        then(op);
}

void file_offsets_fetch(struct node_op *op, void (*answered)(struct node_op *op))
{
    const struct inode *file = op->op.inode;
    group_fetch(op, group_id_of(file), file->index < 0 ? SLICE_NULL : inode_name(file->parent),
                file->index, answered);
}

bool file_offsets_fetched(struct node_op *op)
{
    const group_offsets *fetched = group_fetched(op);
    if (fetched == NULL || !file_offsets_begin(op))
        return false;
    struct file_offsets *offsets = file_offsets_of(op);
    for (uint32_t i = 0; i < fetched->topics_count; i++) {
        const struct offset_fetch_response_topics *topic = &fetched->topics[i];
        if (!slice_equals(topic->name, inode_name(op->op.inode->parent)))
            continue;
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            int64_t place = (int64_t)topic->partitions[k].partition_index - offsets->each[0].index;
            if (place >= 0 && place < offsets->count)
                offsets->each[place].offset = topic->partitions[k].committed_offset;
        }
    }
    return true;
}

void file_offsets_print(struct node_op *op, struct text *text)
{
    const struct file_offsets *offsets = file_offsets_of(op);
    for (uint32_t i = 0; i < offsets->count; i++) {
        if (offsets->each[i].offset < 0)
            continue;
        if (op->op.inode->index < 0)
            text_add(text, "%s%d:", text->size > 0 ? " " : "", offsets->each[i].index);
        text_add(text, "%lld", (long long)offsets->each[i].offset);
    }
}

static void offset_render_fetched(struct node_op *op)
{
    if (!file_offsets_fetched(op))
        return;
    file_offsets_print(op, &op->text);
    if (op->text.size > 0)
        text_add(&op->text, "\n");
    node_op_done(op, ERROR_NONE);
}

static void offset_render_refreshed(struct node_op *op)
{
    file_offsets_fetch(op, offset_render_fetched);
}

static void offset_render(struct node_op *op)
{
    file_offsets_refresh(op, offset_render_refreshed);
}

/* The inode of `all` has the index -1. */
static const struct inode_class group_offset_class = {
    .name = "group-offset",
    .mode = S_IFREG | 0666,
    .file = &value_file_ops,
    .render = offset_render,
    .store = offset_store,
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

static void offset_found(struct node_op *op, int32_t index)
{
    struct inode_key key = {&group_offset_class, op->op.inode, NULL, index,
                            slice_of(op->name),  NULL};
    node_op_found(op, inode_get(&op->op.tree->inodes, &key));
}

static void group_topic_fetched(struct node_op *op)
{
    int32_t index;
    int64_t offset;
    if (!committed_of(op, &offset) || !partition_of(op, &index))
        return;
    if (offset >= 0)
        offset_found(op, index);
    else
        node_op_done(op, ERROR_NOT_FOUND);
}

static void offset_lookup(struct node_op *op)
{
    int32_t index;
    const struct inode *topic = op->op.inode;
    if (!partition_of(op, &index))
        return;
    if (op->finds != NULL)
        offset_found(op, index);
    else
        group_fetch(op, inode_name(topic->parent), inode_name(topic), index, group_topic_fetched);
}

static void group_topic_lookup(struct node_op *op)
{
    int32_t index;
    if (fixed_lookup(op, queue_files) || fixed_lookup(op, topic_entries))
        return;
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    if (topic != NULL && name_to_partition(op->name, &index) &&
        (uint32_t)index >= topic->partition_count)
        node_op_refresh(op, FOREIGN_TOPIC, slice_of(topic->name), REFRESH_ALWAYS, offset_lookup);
    else
        offset_lookup(op);
}

static void group_topic_make_file(struct node_op *op)
{
    int32_t index;
    if (partition_of(op, &index))
        offset_found(op, index);
}

static void group_topic_list_fetched(struct node_op *op)
{
    char name[PARTITION_NAME_BYTES];
    const group_offsets *offsets = group_fetched(op);
    if (offsets == NULL)
        return;
    for (uint32_t i = 0; i < offsets->topics_count; i++) {
        const struct offset_fetch_response_topics *topic = &offsets->topics[i];
        if (!slice_equals(topic->name, inode_name(op->op.inode)))
            continue;
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            (void)snprintf(name, sizeof name, "%d", topic->partitions[k].partition_index);
            listing_add(&op->listing, false, name);
        }
    }
    node_op_done(op, ERROR_NONE);
}

static void group_topic_list(struct node_op *op)
{
    group_fetch(op, inode_name(op->op.inode->parent), SLICE_NULL, -1, group_topic_list_fetched);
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
    .alive = group_topic_alive,
    .lookup = group_topic_lookup,
    .list = group_topic_list,
    .make_file = group_topic_make_file,
    .remove_file = group_topic_remove_file,
};
