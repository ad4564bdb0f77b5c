/* SPDX-License-Identifier: Apache-2.0 */
/* Inodes in the order they were made, so that each finds its directory; then files. */
#include "fs/tree/resume.h"

#include "base/memory.h"
#include "fs/tree/flock.h"
#include "fs/tree/former.h"
#include "fs/tree/held_inode.h"
#include "fs/tree/kept.h"
#include "fs/tree/sent_back.h"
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

/* NULL: the name is empty or too long. */
static struct principal *user_named(struct tree *tree, struct slice name)
{
    char text[PRINCIPAL_NAME_BYTES + 1] = "";
    if (name.size == 0 || name.size >= sizeof text)
        return NULL;
    memcpy(text, name.data, name.size);
    return principals_named(tree->guard.principals, text);
}

/* Inside the monitor. */
static void errors_take(void *context, uint64_t id, struct slice value)
{
    struct tree *tree = context;
    const uint8_t *end = value.size == 0 ? NULL : memchr(value.data, '\0', value.size);
    (void)id;
    if (end == NULL)
        return;
    struct slice name = slice_from(value.data, (size_t)(end - value.data));
    struct slice lines = slice_from(end + 1, value.size - name.size - 1);
    struct principal *user = user_named(tree, name);
    if (name.size == 0)
        errors_keep(&tree->errors, tree->kept, "", lines);
    else if (user != NULL && slice_equals_text(name, user->name)) /* Else memory was refused. */
        errors_keep(&user->errors, tree->kept, user->name, lines);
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

static bool finding_reply(struct op *op)
{
    struct node_op *finding = node_op_of(op);
    *finding->finds = finding->found;
    finding->found = NULL;
    return true;
}

/* What has that name now; one reference. NULL: nothing, or another node would have to be asked. */
static struct inode *child_find(struct tree *tree, struct inode *directory,
                                const struct past_inode *past)
{
    struct inode *found = NULL;
    struct node_op *op = node_op_new(tree, NULL, directory, NULL, finding_reply);
    op->finds = &found;
    op->input = kept_left(tree->kept, KEPT_USER, past->kernel_number); /* See user_inode_get. */
    op->op.caller = user_named(tree, op->input);
    memcpy(op->name, past->name.data, past->name.size);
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
    if (was->holder != 0)
        inode = inode_of_holder(&tree->inodes, inode, (pid_t)was->holder);
    if (inode != NULL && (inode->is_former || was->is_for_writer)) { /* The name has several. */
        struct inode *fresh = was->is_for_writer ? inode_for_writer(&tree->inodes, inode)
                                                 : inode_renew(&tree->inodes, inode);
        inode_unref(&tree->inodes, inode, 1);
        inode = fresh;
    }
    if (inode != NULL) {
        inode->is_former = true;
        inode->kernel_number = past->kernel_number;
        inode->generation = was->generation;
        inode->number = was->number;
        if (was->is_removed)
            inode_set_removed(inode);
        former_set(kept_inodes(tree->kept), past->kernel_number, inode);
        if (inode_ops_of(inode)->resume != NULL)
            inode_ops_of(inode)->resume(tree, inode, was);
        kept_directory(tree, inode); /* With the state that it has just got back. */
    }
    monitor_leave(tree->monitor);
}

/* A release before 0.7.0 has counted its positions, although a later one may have saved it. */
static bool is_outdated(const struct tree *tree, const struct past_inode *past)
{
    const struct kept_inode *was = &past->was;
    bool has_edition =
        was->decoded_edition != 0 ||
        (was->is_partition && kept_left(tree->kept, KEPT_SCHEMAS, past->kernel_number).size > 0);
    return was->keeps_number || (has_edition && was->decoded_edition != KEPT_DECODED_EDITION);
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
        struct inode *found =
            one->name.size >= sizeof((struct node_op *)NULL)->name || is_outdated(tree, one)
                ? NULL
                : child_find(tree, directory, one);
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

/* Inside the monitor. */
static enum error file_fill(struct tree *tree, struct open_file *file, const struct kept_file *was)
{
    struct slice text = kept_left(tree->kept, KEPT_TEXT, file->kernel_number);
    file->is_relisted = S_ISDIR(file->inode->class->mode);
    text_add_bytes(&file->text, text.data, text.size);
    if (file->text.failed)
        return ERROR_OUT_OF_MEMORY;
    open_file_count(file);
    return file->ops->resume == NULL ? ERROR_NONE : file->ops->resume(tree, file, was);
}

/* Inside the monitor. */
static void file_resume(struct past *past, uint64_t id, const struct kept_file *was,
                        struct principal *caller)
{
    struct tree *tree = past->tree;
    struct open_file *file;
    uint64_t number = was->inode | was->buffered_inode | was->conditional_inode; /* One is set. */
    struct inode *inode =
        number == INODE_ROOT_NUMBER ? tree->root : kept_inode_of(tree->kept, number);
    if (open_file_new(tree, inode, was->uid, &file) != ERROR_NONE)
        return;
    file->kernel_number = id;
    file->opener = was->opener;
    open_file_set_use(file, was->is_writable, was->needs_name != 0);
    file->is_buffered = was->buffered_inode != 0;
    open_file_set_unended(tree, file, was->is_writable); /* Its next write tells. */
    file->keeps_positions = was->keeps_positions;
    held_file_begin(file, was->process != 0 ? (pid_t)was->process : process_of(was->opener));
    file->is_rendered = was->is_rendered;
    file->caller = caller;
    atomic_store(&file->end_told, was->end_told);
    if (file_fill(tree, file, was) != ERROR_NONE) {
        open_file_free(tree, file);
        return;
    }
    former_set(kept_files(tree->kept), id, file);
    kept_open(tree, file);
    struct slice writer = kept_left(tree->kept, KEPT_WRITER, id);
    pid_t process = 0;
    if (writer.size == sizeof process) {
        memcpy(&process, writer.data, sizeof process);
        kept_put(tree->kept, KEPT_WRITER, id, &process, sizeof process);
    }
    atomic_store(&file->writer, process);
    atomic_store(&file->expects_more, file->written_bytes >= WRITER_BUFFER_BYTES_MIN);
    flock_resume(tree, file);
}

static void file_take(void *context, uint64_t id, struct slice value)
{
    struct past *past = context;
    struct kept_file was;
    struct slice user = kept_read(value, &was, sizeof was);
    /* Releases before 0.7.0 wrote a shorter struct. Their files stay lost, and get ESTALE. */
    bool is_usable = !slice_is_null(user) && was.size > offsetof(struct kept_file, buffered_inode);
    struct principal *caller =
        !is_usable ? NULL : guard_caller_resume(past->tree, user, was.uid, was.opener);
    monitor_enter(past->tree->monitor);
    if (is_usable)
        file_resume(past, id, &was, caller);
    /* If it is among the lost files, their closes must fail, because it may have held records. */
    if (was.buffered_inode != 0 || (!is_usable && was.is_writable))
        kept_file_of(past->tree->kept, id)->is_buffered = true;
    monitor_leave(past->tree->monitor);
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
        inodes_resume(&past);
        monitor_enter(tree->monitor);
        ledger_left_each(ledger, KEPT_ERRORS, errors_take, tree);
        monitor_leave(tree->monitor);
        ledger_left_each(ledger, KEPT_FILE, file_take, &past);
        kept_numbers_left(tree->kept);
        monitor_enter(tree->monitor);
        range_locks_resume(tree);
        sent_back_resume(tree);
        monitor_leave(tree->monitor);
    }
    memory_free(past.inodes);
    return error;
}

static bool lost_alive(struct tree *tree, const struct inode *inode)
{
    (void)tree, (void)inode;
    return false;
}

const struct inode_class lost_class = {
    .name = "lost",
    .mode = S_IFREG | 0600,
    .alive = lost_alive,
};
