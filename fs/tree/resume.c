/* SPDX-License-Identifier: Apache-2.0 */
/* Inodes in the order they were made, so that each finds its directory; then files. */
#include "fs/tree/resume.h"

#include "base/memory.h"
#include "fs/kernel/device.h"
#include "fs/kinds/all/all_reader.h"
#include "fs/kinds/all/all_writer.h"
#include "fs/kinds/records/append.h"
#include "fs/kinds/transactions/tx.h"
#include "fs/kinds/view.h"
#include "fs/kinds/work/worker.h"
#include "fs/tree/former.h"
#include "fs/tree/kept.h"
#include "fs/tree/tree.h"
#include "fs/tree/values.h"
#include "handle/broker.h"

#include <stdlib.h>

/* An inode as it was. */
struct past_inode {
    uint64_t kernel_number;
    struct kept_inode was;
    struct slice name;
};

struct past {
    struct tree *tree;
    struct past_inode *inodes;
    size_t inode_count;
};

static struct slice left_of(const struct past *past, enum kept_kind kind, uint64_t id)
{
    return ledger_left(kept_ledger(past->tree->kept), (struct ledger_key){kind, id});
}

/* ---- inodes ---- */

static void inode_take(void *context, uint64_t id, struct slice value)
{
    struct past *past = context;
    struct past_inode *inode = &past->inodes[past->inode_count];
    inode->kernel_number = id;
    inode->name = kept_read(value, &inode->was, sizeof inode->was);
    past->inode_count += !slice_is_null(inode->name);
}

static int by_generation(const void *a, const void *b)
{
    const struct past_inode *one = a, *other = b;
    return one->was.generation < other->was.generation
               ? -1
               : one->was.generation > other->was.generation;
}

/* Text positions go on from a place that is known in both lives: the furthest one that was noted,
 * unless the log has lost it. */
static void anchor_take(struct tree *tree, const struct uuid *topic_id, int32_t index,
                        int64_t offset, uint64_t text)
{
    struct log *log;
    tree_block_for_log(tree, topic_id, index);
    struct partition *replica = partition_table_find_id(tree->broker->partitions, topic_id, index);
    if (replica != NULL &&
        (partition_log(replica, &log) != ERROR_NONE || log_end_offset(log) < offset))
        return;
    (void)remote_seed(tree, topic_id, index, offset, text);
}

static void anchors_take(const struct past *past)
{
    for (size_t i = 0; i < past->inode_count; i++) {
        struct kept_anchor anchor;
        struct uuid topic_id;
        const struct past_inode *inode = &past->inodes[i];
        struct slice value = left_of(past, KEPT_ANCHOR, inode->kernel_number);
        memcpy(topic_id.bytes, inode->was.topic_id, sizeof topic_id.bytes);
        if (inode->was.is_partition && !slice_is_null(kept_read(value, &anchor, sizeof anchor)))
            anchor_take(past->tree, &topic_id, inode->was.index, anchor.offset, anchor.text);
    }
}

static bool finding_reply(struct op *op)
{
    struct node_op *finding = node_op_of(op);
    *finding->finds = finding->found;
    finding->found = NULL;
    return true;
}

/* What has that name now; one reference. NULL: nothing, or another node would have to be asked. */
static struct inode *child_find(struct tree *tree, struct inode *directory, struct slice name)
{
    struct inode *found = NULL;
    struct node_op *op = node_op_new(tree, NULL, directory, NULL, finding_reply);
    if (op == NULL)
        return NULL;
    op->finds = &found;
    memcpy(op->name, name.data, name.size);
    op->op.name = op->name;
    monitor_enter(tree->monitor);
    op_enter(&op->op);
    if (directory->class->lookup == NULL || !inode_alive(tree, directory))
        node_op_done(op, ERROR_NOT_FOUND);
    else
        directory->class->lookup(op);
    if (!op->op.complete)
        op->op.cancel(&op->op);
    monitor_leave(tree->monitor);
    op_settle(&op->op);
    return found;
}

static bool is_what_it_was(const struct inode *inode, const struct kept_inode *was)
{
    return strncmp(inode->class->name, was->class_name, sizeof was->class_name - 1) == 0 &&
           memcmp(inode->topic_id.bytes, was->topic_id, sizeof was->topic_id) == 0;
}

/* Takes the reference over. */
static void inode_resume(struct tree *tree, struct inode *inode, const struct past_inode *past)
{
    const struct kept_inode *was = &past->was;
    monitor_enter(tree->monitor);
    if (inode->is_former) { /* Somebody reads positions that nobody is given any more. */
        struct inode *fresh = inode_renew(&tree->inodes, inode);
        inode_unref(&tree->inodes, inode, 1);
        inode = fresh;
    }
    if (inode != NULL) {
        inode->is_former = true;
        inode->kernel_number = past->kernel_number;
        inode->generation = was->generation;
        inode->number = was->number;
        inode->text_base = was->text_base;
        inode->based = was->is_based;
        inode->keeps_number = was->keeps_number;
        former_set(kept_inodes(tree->kept), past->kernel_number, inode);
        kept_directory(tree, inode);
        if (inode->class->is_partition) /* It is measured before the first request needs it. */
            (void)inode_replica(tree, inode);
    }
    monitor_leave(tree->monitor);
}

static void inodes_resume(struct past *past)
{
    struct tree *tree = past->tree;
    for (size_t i = 0; i < past->inode_count; i++) {
        const struct past_inode *one = &past->inodes[i];
        struct inode *directory = one->was.parent == INODE_ROOT_NUMBER
                                      ? tree->root
                                      : kept_inode_of(tree->kept, one->was.parent);
        if (one->was.generation > tree->inodes.generation)
            tree->inodes.generation = one->was.generation;
        struct inode *found = one->name.size >= sizeof((struct node_op *)NULL)->name
                                  ? NULL
                                  : child_find(tree, directory, one->name);
        if (found == NULL)
            continue;
        if (is_what_it_was(found, &one->was)) {
            inode_resume(tree, found, one);
            continue;
        }
        monitor_enter(tree->monitor);
        inode_unref(&tree->inodes, found, 1);
        monitor_leave(tree->monitor);
    }
}

/* ---- open files ---- */

static void lines_resume(const struct past *past, struct open_file *file)
{
    struct kept_write was;
    struct lines *lines = all_writer_lines(file);
    struct slice line = left_of(past, KEPT_LINE, file->kernel_number);
    if (slice_is_null(kept_read(left_of(past, KEPT_WRITE, file->kernel_number), &was, sizeof was)))
        return;
    if (line.size > 0 && lines_put_at(lines, 0, line) != ERROR_NONE)
        lines->refusing = ERROR_OUT_OF_MEMORY;
    if (was.is_refusing)
        lines->refusing = ERROR_MESSAGE_TOO_LARGE;
    file->cut_writer = was.cut_writer;
    file->restored_to = was.restored_to;
    file->blob.begin = was.blob_begin;
    file->written_request = was.request;
    file->written_bytes = was.accepted;
    atomic_store(&file->written_to, was.written_to);
    atomic_store(&file->line_count, was.line_count);
    kept_write(past->tree, file, lines, was.request, was.accepted);
}

static void value_resume(const struct past *past, struct open_file *file)
{
    struct kept_value was;
    struct slice text = kept_read(left_of(past, KEPT_VALUE, file->kernel_number), &was, sizeof was);
    if (slice_is_null(text))
        return;
    text_add_bytes(&file->value.text, text.data, text.size);
    file->value.begin = was.begin;
    file->value.is_lost = was.is_refused || file->value.text.failed;
    if (file->value.is_lost)
        value_refuse(&file->value, ERROR_INVALID_REQUEST);
    kept_value(past->tree, file);
}

static void key_resume(const struct past *past, struct open_file *file)
{
    struct slice key = left_of(past, KEPT_KEY, file->kernel_number);
    if (!slice_is_null(key))
        file->blob.key = slice_from(memory_copy_text(key.data, key.size), key.size);
    kept_key(past->tree, file);
}

static void mark_resume(const struct past *past, struct open_file *file)
{
    struct mark mark;
    struct slice value = left_of(past, KEPT_MARK, file->kernel_number);
    if (file->inode->marks == NULL)
        file->inode->marks = marks_new();
    if (value.size != sizeof mark)
        return;
    memcpy(&mark, value.data, sizeof mark);
    marks_restart(file->inode->marks, file->text_base, &mark);
    text_reader_resume(&file->reader, &mark);
    (void)marks_reach(file->inode->marks, file->text_base, mark.position);
}

static enum error all_resume(const struct past *past, struct open_file *file)
{
    struct tree *tree = past->tree;
    struct slice range = left_of(past, KEPT_RANGE, file->kernel_number);
    if (file->is_writable)
        file->all_writer = all_writer_new();
    if (file->is_writable && file->all_writer == NULL)
        return ERROR_OUT_OF_MEMORY;
    if (slice_is_null(range))
        return ERROR_NONE;
    file->all_reader = all_reader_again(tree, file, range);
    return file->all_reader == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

/* What its kind of file needs beside the file. Inside the monitor. */
static enum error file_fill(const struct past *past, struct open_file *file)
{
    struct tree *tree = past->tree;
    struct inode *inode = file->inode;
    const struct inode_class *class = inode->class;
    struct slice text = left_of(past, KEPT_TEXT, file->kernel_number);
    if (class->is_partition || class->is_blob || class->is_all)
        file->settings = append_settings_of(tree, inode);
    if (class->format != NULL && class->is_partition)
        mark_resume(past, file);
    if (class->is_blob && inode->index < 0) {
        file->all_writer = all_writer_new();
        return file->all_writer == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    }
    if (class->is_all)
        return all_resume(past, file);
    if (class->is_worker)
        return worker_open(tree, inode, file->caller, left_of(past, KEPT_WORK, file->kernel_number),
                           &file->worker);
    if (class->is_tx)
        return tx_open(tree, inode, file->caller, left_of(past, KEPT_TX, file->kernel_number),
                       &file->tx);
    file->is_relisted = S_ISDIR(class->mode);
    text_add_bytes(&file->text, text.data, text.size);
    return file->text.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

/* Inside the monitor. */
static void file_resume(struct past *past, uint64_t id, const struct kept_file *was,
                        const char *caller)
{
    struct tree *tree = past->tree;
    struct open_file *file;
    struct inode *inode =
        was->inode == INODE_ROOT_NUMBER ? tree->root : kept_inode_of(tree->kept, was->inode);
    if (open_file_new(tree, inode, was->uid, &file) != ERROR_NONE)
        return;
    file->kernel_number = id;
    file->opener = was->opener;
    file->is_writable = was->is_writable;
    file->keeps_positions = was->keeps_positions;
    file->is_rendered = was->is_rendered;
    file->is_restored = was->is_restored;
    file->text_base = was->text_base;
    file->first_offset = was->first_offset;
    file->limit_offset = was->limit_offset;
    file->restored_to = -1;
    file->caller = caller[0] == '\0' ? NULL : principals_named(tree->guard.principals, caller);
    atomic_store(&file->end_told, was->end_told);
    atomic_store(&file->written_to, was->end_told);
    if (file_fill(past, file) != ERROR_NONE) {
        open_file_free(tree, file);
        return;
    }
    former_set(kept_files(tree->kept), id, file);
    kept_open(tree, file);
    lines_resume(past, file);
    value_resume(past, file);
    key_resume(past, file);
}

static void file_take(void *context, uint64_t id, struct slice value)
{
    struct kept_file was;
    char caller[PRINCIPAL_NAME_BYTES + 1] = "";
    struct slice name = kept_read(value, &was, sizeof was);
    if (slice_is_null(name) || name.size >= sizeof caller)
        return;
    memcpy(caller, name.data, name.size);
    file_resume(context, id, &was, caller);
}

/* A place that the user has named is known by its offset, too. */
static void file_anchor_take(void *context, uint64_t id, struct slice value)
{
    struct kept_file was;
    struct past *past = context;
    (void)id;
    if (slice_is_null(kept_read(value, &was, sizeof was)) || was.first_offset < 0)
        return;
    for (size_t i = 0; i < past->inode_count; i++) {
        struct uuid topic_id;
        const struct past_inode *inode = &past->inodes[i];
        if (inode->kernel_number != was.inode || !inode->was.is_partition)
            continue;
        memcpy(topic_id.bytes, inode->was.topic_id, sizeof topic_id.bytes);
        anchor_take(past->tree, &topic_id, inode->was.index, was.first_offset, was.text_base);
    }
}

/* ---- all of it ---- */

static void inode_add(void *context, uint64_t id, struct slice value)
{
    (void)value;
    former_add(context, id, NULL);
}

/* What numbers stand for that mean nothing any more. */
static enum error lost_make(struct tree *tree, struct inode **ret_inode,
                            struct open_file **ret_file)
{
    struct inode_key key = {&lost_class, tree->root, NULL, -1, SLICE_EMPTY, NULL};
    *ret_inode = inode_get(&tree->inodes, &key);
    if (*ret_inode == NULL)
        return ERROR_OUT_OF_MEMORY;
    enum error error = open_file_new(tree, *ret_inode, tree->uid, ret_file);
    inode_unref(&tree->inodes, *ret_inode, 1); /* The file has one. */
    return error;
}

static enum error tables_make(struct past *past)
{
    struct inode *inode;
    struct open_file *file;
    struct tree *tree = past->tree;
    const struct ledger *ledger = kept_ledger(tree->kept);
    size_t inodes = ledger_left_count(ledger, KEPT_INODE);
    size_t files = ledger_left_count(ledger, KEPT_FILE);
    past->inodes = memory_allocate_array(inodes, sizeof past->inodes[0]);
    enum error error = past->inodes == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    monitor_enter(tree->monitor);
    if (error == ERROR_NONE)
        error = lost_make(tree, &inode, &file);
    monitor_leave(tree->monitor);
    if (error == ERROR_NONE)
        error = former_init(kept_inodes(tree->kept), inodes, inode);
    if (error == ERROR_NONE)
        error = former_init(kept_files(tree->kept), files, file);
    if (error != ERROR_NONE)
        return error;
    ledger_left_each(ledger, KEPT_INODE, inode_add, kept_inodes(tree->kept));
    ledger_left_each(ledger, KEPT_FILE, inode_add, kept_files(tree->kept));
    former_sort(kept_inodes(tree->kept));
    former_sort(kept_files(tree->kept));
    return ERROR_NONE;
}

enum error resume(struct tree *tree)
{
    struct past past = {.tree = tree};
    const struct ledger *ledger = kept_ledger(tree->kept);
    enum error error = tables_make(&past);
    if (error == ERROR_NONE) {
        ledger_left_each(ledger, KEPT_INODE, inode_take, &past);
        if (past.inode_count > 0)
            qsort(past.inodes, past.inode_count, sizeof past.inodes[0], by_generation);
        monitor_enter(tree->monitor);
        anchors_take(&past);
        ledger_left_each(ledger, KEPT_FILE, file_anchor_take, &past);
        monitor_leave(tree->monitor);
        inodes_resume(&past);
        monitor_enter(tree->monitor);
        ledger_left_each(ledger, KEPT_FILE, file_take, &past);
        monitor_leave(tree->monitor);
        kept_numbers_left(tree->kept);
    }
    memory_free(past.inodes);
    return error;
}

static void poll_wake(void *context, uint64_t id, struct slice value)
{
    uint64_t handle;
    (void)id;
    if (value.size != sizeof handle)
        return;
    memcpy(&handle, value.data, sizeof handle);
    device_wake_poll(*(const int *)context, handle);
}

void resume_polls(struct tree *tree, int device)
{
    ledger_left_each(kept_ledger(tree->kept), KEPT_POLL, poll_wake, &device);
}

static bool lost_alive(struct tree *tree, const struct inode *inode)
{
    (void)tree, (void)inode;
    return false;
}

const struct inode_class lost_class = {
    .name = "lost",
    .mode = S_IFREG | 0600,
    .is_partition = true,
    .alive = lost_alive,
};
