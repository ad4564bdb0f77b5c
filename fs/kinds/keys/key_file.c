/* SPDX-License-Identifier: Apache-2.0 */
/* The kind "key". An open file has a copy of the value, which it edits as any file. If the copy has
 * changed, the last close(2) or an fsync(2) appends it as one record. key_basis.c handles the races
 * of such copies. The state of a writer is used inside the monitor only. */
#include "fs/kinds/keys/key_file.h"

#include "client/produce.h"
#include "fs/kinds/keys/key_draft.h"
#include "fs/kinds/records/appender.h"
#include "fs/kinds/values/small_file.h"
#include "fs/sources/writable.h"
#include "fs/tree/activity.h"
#include "fs/tree/close_wait.h"
#include "fs/tree/write_room.h"

enum { STORING_LOOK_MS = 5 };

bool key_file_is_changed(const struct open_file *file)
{
    return key_file_of(file)->is_changed && key_file_of(file)->refused == ERROR_NONE;
}

struct version key_file_version(const struct open_file *file)
{
    return key_file_of(file)->version;
}

enum { REFUSED_AS_LOSER = 2 }; /* In `kept.is_refused`, so that EEXIST outlasts a restart. */

/* A value that is being stored counts as changed: the kernel repeats that request. */
static void state_save(struct tree *tree, struct open_file *file)
{
    struct key_file *state = key_file_of(file);
    state->kept.size = sizeof state->kept;
    state->kept.is_changed = state->is_changed || state->is_storing;
    bool has_lost = state->refused == ERROR_EXISTS || state->refused == ERROR_DUPLICATE_RESOURCE;
    state->kept.is_refused = has_lost ? REFUSED_AS_LOSER : state->refused != ERROR_NONE;
    if (file->is_writable && !list_empty(&file->link))
        kept_put_with(tree->kept, KEPT_KEY_FILE, file->kernel_number, &state->kept,
                      sizeof state->kept, key_bytes(&state->key));
}

void key_file_save(struct tree *tree, struct open_file *file)
{
    const struct text *headers = &key_file_of(file)->headers;
    if (list_empty(&file->link))
        return;
    kept_begin(tree->kept);
    kept_put(tree->kept, KEPT_TEXT, file->kernel_number, file->text.bytes, file->text.size);
    kept_put(tree->kept, KEPT_HEADERS, file->kernel_number, headers->bytes, headers->size);
    state_save(tree, file);
    kept_end(tree->kept);
}

void key_file_refuse(struct tree *tree, struct open_file *file, enum error error)
{
    key_file_of(file)->refused = error;
    state_save(tree, file);
}

static void op_end(struct node_op *op)
{
    node_op_done(op, ERROR_NONE);
}

static struct node_op *file_op_new(struct tree *tree, struct fuse_req *request,
                                   struct open_file *file, const char *verb,
                                   bool (*reply)(struct op *op))
{
    struct node_op *op = node_op_new(tree, request, file->inode, verb, reply);
    op->file = file;
    op->op.caller = file->caller;
    return op;
}

/* ---- reading and editing ---- */

static struct text *text_of(struct open_file *file)
{
    struct key_draft *draft = key_draft_of(file->inode);
    return draft != NULL ? &draft->text : &file->text;
}

static bool reply_read(struct op *op)
{
    struct slice bytes = key_bytes(&node_op_of(op)->text);
    return op->error != ERROR_NONE ? op_reply_status(op)
                                   : activity_reply_records(op, bytes.data, bytes.size);
}

static void read_start(struct node_op *op)
{
    const struct text *text = text_of(op->file);
    if (key_draft_of(op->file->inode) == NULL && !key_file_of(op->file)->kept.has_read) {
        key_file_of(op->file)->kept.has_read = true;
        state_save(op->op.tree, op->file);
    }
    size_t left = (uint64_t)op->value < text->size ? text->size - (size_t)op->value : 0;
    if (left > 0)
        text_add_bytes(&op->text, text->bytes + op->value, left < op->number ? left : op->number);
    node_op_done(op, ERROR_NONE);
}

void key_file_read(struct tree *tree, struct fuse_req *request, struct open_file *file,
                   const struct file_io *io)
{
    if (!file->is_writable && key_draft_of(file->inode) == NULL) {
        small_file_read(tree, request, file, io);
        return;
    }
    struct node_op *op = file_op_new(tree, request, file, "read", reply_read);
    op->value = (int64_t)io->position;
    op->number = io->size;
    node_op_run(op, NEED_READ, read_start);
}

static void edit_save(const struct node_op *op, size_t old_size, size_t at)
{
    struct tree *tree = op->op.tree;
    struct open_file *file = op->file;
    struct key_file *state = key_file_of(file);
    const struct text *text = &file->text;
    state->is_changed = true;
    state->kept.writer = op->thread;
    state->kept.request = state->refused == ERROR_NONE ? op->op.request : 0;
    state->kept.accepted = op->input.size;
    key_inode_of(file->inode)->size = text->size;
    open_file_set_unended(tree, file, true);
    if (tree->kept == NULL)
        return;
    kept_begin(tree->kept);
    if (at < old_size || old_size == 0)
        kept_put(tree->kept, KEPT_TEXT, file->kernel_number, text->bytes, text->size);
    else if (text->size > old_size)
        ledger_add(kept_ledger(tree->kept), (struct ledger_key){KEPT_TEXT, file->kernel_number},
                   slice_from(text->bytes + old_size, text->size - old_size));
    state_save(tree, file);
    kept_end(tree->kept);
}

bool key_file_edit(struct node_op *op, struct slice bytes, uint64_t at, uint64_t size)
{
    char reason[REASON_BYTES] = KEY_EARLIER_CALL_REASON;
    struct open_file *file = op->file;
    struct key_draft *draft = key_draft_of(file->inode);
    enum error *refused = draft != NULL ? &draft->refused : &key_file_of(file)->refused;
    struct text *text = text_of(file);
    size_t old_size = text->size;
    uint64_t value_size = size - (size > 0 && key_is_versioned(file->inode)); /* Less a newline. */
    bool has_first = draft == NULL && at == 0 && bytes.size > 0;
    if (*refused == ERROR_NONE || size == 0)
        *refused =
            key_put_check(op->op.tree, file->inode,
                          draft != NULL ? SLICE_NULL : key_bytes(&key_file_of(file)->key),
                          draft != NULL ? SLICE_EMPTY : key_bytes(&key_file_of(file)->headers),
                          value_size, has_first ? bytes.data[0] : -1, reason);
    size_t hole = at > old_size ? at - old_size : 0; /* A write has waited for its own bytes. */
    if (*refused == ERROR_NONE && !write_room_allows(hole, hole, reason))
        *refused = ERROR_MEMORY_LIMIT;
    if (*refused == ERROR_NONE && size > old_size && !text_reserve(text, size - old_size))
        *refused = ERROR_OUT_OF_MEMORY;
    if (*refused == ERROR_NONE) {
        if (at > old_size)
            memset(text->bytes + old_size, 0, at - old_size);
        if (bytes.size > 0)
            memcpy(text->bytes + at, bytes.data, bytes.size);
        text->size = size;
    }
    write_room_set_lasting(draft != NULL ? &draft->counted_bytes
                                         : &key_file_of(file)->counted_bytes,
                           text->capacity, text->size);
    if (draft == NULL)
        edit_save(op, old_size, at);
    if (*refused == ERROR_NONE)
        return true;
    op_complete(&op->op, *refused, *refused == ERROR_OUT_OF_MEMORY ? NULL : reason);
    return false;
}

void key_file_await_partition(struct node_op *op)
{
    writable_complete(op, &(struct writable_place){op->op.inode->topic_id,
                                                   key_file_of(op->file)->kept.partition,
                                                   key_file_refuse});
}

static bool reply_edited(struct op *op)
{
    return op->error != ERROR_NONE ? op_reply_status(op)
                                   : reply_written(op->tree, op->fuse, node_op_of(op)->input.size);
}

static void draft_write(struct node_op *op)
{
    uint64_t size = text_of(op->file)->size;
    uint64_t at = (op->flags & O_APPEND) ? size : op->number;
    if (key_file_edit(op, op->input, at, at + op->input.size > size ? at + op->input.size : size))
        node_op_done(op, ERROR_NONE);
}

/* The rest of the value must not be stored without this piece. */
static void piece_lose(struct tree *tree, struct open_file *file, enum error error)
{
    struct key_draft *draft = key_draft_of(file->inode);
    monitor_enter(tree->monitor);
    if (draft != NULL)
        draft->refused = error;
    else
        key_file_refuse(tree, file, error);
    monitor_leave(tree->monitor);
}

void key_file_write(struct tree *tree, struct fuse_req *request, struct open_file *file,
                    const struct file_io *io)
{
    char limit[ACCOUNT_TEXT_BYTES];
    if (!write_room_find(tree, request, io->bytes.size, io->position + io->bytes.size, limit)) {
        piece_lose(tree, file, ERROR_MEMORY_LIMIT);
        reply_refusal(tree, request, file->inode, "write", NULL, ERROR_MEMORY_LIMIT, limit);
        return;
    }
    if (io->is_durable && key_draft_of(file->inode) == NULL)
        key_file_of(file)->is_durable = true;
    open_file_hold(file);
    struct node_op *op = file_op_new(tree, request, file, "write", reply_edited);
    op->input = io->bytes; /* An op of a writer starts at once. */
    op->number = io->position;
    op->flags = io->appends ? O_APPEND : 0;
    op->thread = request_thread(tree, request);
    node_op_run(op, NEED_WRITE,
                key_is_versioned(file->inode)       ? key_versioned_write
                : key_draft_of(file->inode) != NULL ? draft_write
                                                    : key_basis_write);
    open_file_release_outside(tree, file);
}

static void key_write_refused(struct tree *tree, struct open_file *file, struct slice bytes)
{
    (void)bytes;
    piece_lose(tree, file, ERROR_TOPIC_AUTHORIZATION_FAILED);
}

void key_file_truncate(struct node_op *op)
{
    if (op->file == NULL)
        node_op_fail(op, ERROR_NOT_PERMITTED, "a key is cut through an open file: use ftruncate");
    else if (key_is_versioned(op->op.inode))
        key_versioned_truncate(op);
    else if (key_draft_of(op->op.inode) == NULL)
        key_basis_truncate(op);
    else if (key_file_edit(op, SLICE_EMPTY, op->number, op->number))
        op->truncated(op);
}

/* ---- storing ---- */

static void handed_over(struct tree *tree, struct open_file *file)
{
    key_file_of(file)->is_storing = false;
    state_save(tree, file);
}

/* The key exists now, or its next condition begins behind the file's own record. */
static void stored(struct tree *tree, struct open_file *file, enum error error, int64_t offset)
{
    struct key_file *state = key_file_of(file);
    bool has_version = offset >= 0 && !state->kept.deletes;
    state->version = has_version
                         ? (struct version){state->kept.partition, offset, file->inode->topic_id}
                         : VERSION_NONE;
    if (error != ERROR_NONE)
        state->refused = error;
    else
        key_basis_stored(state);
    if (error == ERROR_NONE && state->kept.condition == KEY_CONDITION_WISHED)
        state->kept.condition = KEY_CONDITION_NONE;
    if (offset >= 0)
        state->kept.since = offset + 1;
    handed_over(tree, file);
}

static void sync_run(struct node_op *op)
{
    (void)node_op_request(op, API_TEXT_STAT, 0);
    client_sync_fill(&op->request, op->op.inode->topic_id, key_file_of(op->file)->kept.partition);
    /* With acks=all the next leader has the records too. */
    if (op->op.tree->options.acks == -1)
        op->request.should_retry = client_retry_write;
    if (!node_op_send_await(op, op->op.tree->options.write_timeout_ms))
        return;
    if (op->request.error == ERROR_NONE)
        node_op_done(op, ERROR_NONE);
    else
        node_op_fail(op, op->request.error,
                     "the record is stored, but is not known to be on stable storage: %s",
                     error_text(op->request.error));
}

static void sync_start(struct node_op *op)
{
    if (!(op->flags & O_SYNC) || !tree_can(op->op.tree)->syncs)
        node_op_done(op, ERROR_NONE);
    else
        node_op_spawn(op, sync_run);
}

static void store_later_run(struct node_op *op)
{
    if (node_op_pause_await(op, STORING_LOOK_MS))
        key_file_store(op);
}

static struct slice value_of(const struct open_file *file)
{
    struct slice value = key_bytes(&file->text);
    if (key_is_versioned(file->inode) && slice_ends_with(value, "\n"))
        value.size--;
    return key_file_of(file)->kept.deletes ? SLICE_NULL : value;
}

void key_file_store(struct node_op *op)
{
    struct open_file *file = op->file;
    struct key_file *state = key_file_of(file);
    if (state->is_storing &&
        (op->op.fuse != NULL ||
         state->kept.basis != KEY_BASIS_NONE)) { /* An interrupted call has begun it. */
        node_op_spawn(op, store_later_run);
    } else if (state->refused != ERROR_NONE) {
        op->op.verb = NULL; /* The first reason stays the last line of .errors. */
        op->op.caller = NULL;
        node_op_done(op, state->refused);
    } else if (!state->is_changed) {
        sync_start(op);
    } else {
        const struct key_version place = {.partition = state->kept.partition,
                                          .timestamp = state->kept.least_timestamp};
        /* Without conditions, only the empty value of touch(1) has a basis. */
        bool depends = state->kept.basis != KEY_BASIS_NONE && tree_can(op->op.tree)->has_conditions;
        state->is_changed = false;
        state->is_storing = true;
        state->storing_bytes = file->text.size;
        key_put_start(&(struct key_put){
            op, key_bytes(&state->key), value_of(file), key_bytes(&state->headers), &place, 1, file,
            handed_over, stored, sync_start,
            depends ? KEY_CONDITION_NEEDED : (enum key_condition)state->kept.condition,
            state->kept.since, .lost = depends ? key_basis_lost : NULL,
            .losses = state->kept.losses});
    }
}

static void store_at_end(struct node_op *op)
{
    if (key_is_versioned(op->file->inode))
        key_versioned_end(op);
    else
        key_file_store(op);
}

/* The call has reported a failure, so no later one may store the text. */
static void loser_end(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    struct key_file *state = key_file_of(op->file);
    if (!op->op.inside)
        monitor_enter(tree->monitor);
    if (state->loser == op && !tree->closing) { /* Otherwise the next program repeats the call. */
        state->loser = NULL;
        stored(tree, op->file, op->op.error, -1);
    }
    if (!op->op.inside)
        monitor_leave(tree->monitor);
}

static bool reply_stored(struct op *op)
{
    if (op->error != ERROR_NONE)
        loser_end(node_op_of(op));
    return op_reply_status(op);
}

static bool reply_released(struct op *op)
{
    if (op->inside)
        open_file_release(op->tree, node_op_of(op)->file);
    else
        open_file_release_outside(op->tree, node_op_of(op)->file);
    return true;
}

static void key_fsync(struct tree *tree, struct fuse_req *request, struct open_file *file)
{
    struct node_op *op = file_op_new(tree, request, file, "fsync", reply_stored);
    /* The door's close of a conditional write ends with acks=all, as a post to a partition does. A
     * sync would also wait for the records of all other writers. */
    op->flags = tree->guard.visitors != NULL && key_is_versioned(file->inode) ? 0 : O_SYNC;
    node_op_run(op, NEED_READ,
                !file->is_writable              ? op_end
                : key_is_versioned(file->inode) ? key_versioned_sync
                                                : key_file_store);
}

static void key_abandon(struct tree *tree, struct open_file *file)
{
    monitor_enter(tree->monitor);
    if (key_file_is_changed(file)) {
        key_file_refuse(tree, file, ERROR_OPERATION_NOT_ATTEMPTED);
        appender_note(tree, file, ERROR_INTERRUPTED,
                      "the writer was killed: the key keeps its value");
    }
    monitor_leave(tree->monitor);
}

/* Whether a value is to be stored. That of a killed writer is dropped. */
static bool has_value(struct tree *tree, struct open_file *file)
{
    monitor_enter(tree->monitor);
    bool is_due = key_file_is_changed(file);
    pid_t writer = key_file_of(file)->kept.writer;
    monitor_leave(tree->monitor);
    if (!is_due ||
        (!writer_is_killed(file->opener) && (writer == file->opener || !writer_is_killed(writer))))
        return is_due;
    key_abandon(tree, file);
    return false;
}

/* In `timeout 1 sort > KEY` the killed command has neither opened nor written the file. A later
 * command may still write a value, so only the last close drops an empty one. */
static bool is_empty_after_kill(struct tree *tree, struct open_file *file, pid_t closer)
{
    bool is_killed = closer != 0 && atomic_load(&file->writer) == 0 && writer_is_killed(closer);
    monitor_enter(tree->monitor);
    key_file_of(file)->saw_kill |= is_killed;
    bool is_empty = key_file_of(file)->saw_kill && file->text.size == 0;
    monitor_leave(tree->monitor);
    return is_empty;
}

static void release_expect(struct node_op *op)
{
    late_begin(op->op.tree, &op->file->late, op->file->inode, LATE_RELEASE_MS);
    key_file_of(op->file)->kept.is_left = true;
    state_save(op->op.tree, op->file);
    key_file_await_partition(op);
}

/* Nobody hears of a condition that fails at the release. So a close that may be the last for its
 * program decides. A shell has closed a copy before the first write. An append waits for the
 * release, which no signal interrupts while it repeats a race. So does a line of `.versioned`,
 * whose rest may still come. */
static bool close_decides(struct tree *tree, struct open_file *file, pid_t closer,
                          enum close_kind kind)
{
    struct key_file *state = key_file_of(file);
    monitor_enter(tree->monitor);
    bool is_exclusive = state->kept.condition == KEY_CONDITION_WISHED;
    bool has_text = file->text.size > 0, is_first = !state->saw_close;
    bool is_edit = state->kept.basis == KEY_BASIS_EDIT;
    state->saw_close = true;
    monitor_leave(tree->monitor);
    if (kind == CLOSE_UNKNOWN)
        return is_exclusive || is_edit;
    return kind == CLOSE_OF_COPY && is_exclusive && has_text && is_first &&
           !writer_is_other_process(closer, file->opener);
}

static void key_flush(struct tree *tree, struct fuse_req *request, struct open_file *file)
{
    enum close_kind kind = CLOSE_LAST;
    if (has_value(tree, file)) {
        pid_t closer = request_thread(tree, request);
        kind = close_kind_or_wait(tree, request, file, key_file_of(file)->last_child);
        if (kind == CLOSE_BEFORE_EXEC)
            return;
        if (close_decides(tree, file, closer, kind))
            kind = CLOSE_LAST;
        if (is_empty_after_kill(tree, file, closer) && kind == CLOSE_LAST)
            key_abandon(tree, file);
    }
    struct node_op *op = file_op_new(tree, request, file, "close", reply_stored);
    op->flags = key_file_of(file)->is_durable ? O_SYNC : 0;
    node_op_run(op, NEED_WRITE,
                kind == CLOSE_LAST      ? store_at_end
                : kind == CLOSE_UNKNOWN ? release_expect
                                        : op_end);
}

static void key_release(struct tree *tree, struct open_file *file)
{
    if (!file->is_writable || !has_value(tree, file))
        return;
    if (is_empty_after_kill(tree, file, 0)) {
        key_abandon(tree, file);
        return;
    }
    open_file_hold(file);
    struct node_op *op = file_op_new(tree, NULL, file, "close", reply_released);
    op->op.is_late = true; /* Readers wait also while it repeats a lost race. */
    node_op_run(op, NEED_WRITE, store_at_end);
}

/* ---- the hand-over ---- */

static void key_save(struct tree *tree, struct open_file *file, struct kept_file *saved)
{
    const struct text *headers = &key_file_of(file)->headers;
    (void)saved;
    if (file->is_writable && headers->size > 0)
        kept_put(tree->kept, KEPT_HEADERS, file->kernel_number, headers->bytes, headers->size);
    state_save(tree, file);
}

static enum error key_resume(struct tree *tree, struct open_file *file,
                             const struct kept_file *saved)
{
    struct key_file *state = key_file_of(file);
    struct slice key = kept_read(kept_left(tree->kept, KEPT_KEY_FILE, file->kernel_number),
                                 &state->kept, sizeof state->kept);
    key_inode_of(file->inode)->size = file->text.size;
    if (slice_is_null(key))
        return saved->is_writable ? ERROR_STALE : ERROR_NONE;
    text_add_bytes(&state->key, key.data, key.size);
    struct slice headers = kept_left(tree->kept, KEPT_HEADERS, file->kernel_number);
    if (headers.size > 0)
        text_add_bytes(&state->headers, headers.data, headers.size);
    state->is_changed = state->kept.is_changed;
    state->refused = state->kept.is_refused ? ERROR_OPERATION_NOT_ATTEMPTED : ERROR_NONE;
    if (state->kept.is_refused == REFUSED_AS_LOSER)
        state->refused = ERROR_EXISTS;
    /* A write that stores is not done before its record is. */
    bool is_undone = key_is_versioned(file->inode) && (state->is_changed || state->kept.is_refused);
    file->written_request = is_undone ? 0 : state->kept.request;
    file->written_bytes = state->kept.accepted;
    if (state->is_changed && state->kept.is_left)
        late_begin(tree, &file->late, file->inode, REPEATED_RELEASE_MS);
    return state->key.failed || state->headers.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

/* Otherwise the hand-over store would keep every key that `grep -r` has read. */
static void key_close(struct tree *tree, struct open_file *file)
{
    struct inode *inode = file->inode;
    if (!file->is_writable && inode->open_files == 1 &&
        inode->kernel_number == kernel_number(tree->inodes.life, inode)) {
        kept_inode_gone(tree->kept, inode);
        inode->is_kept = false;
    }
}

static void key_done(struct tree *tree, struct open_file *file)
{
    (void)tree;
    text_done(&key_file_of(file)->key);
    text_done(&key_file_of(file)->headers);
    write_room_set_lasting(&key_file_of(file)->counted_bytes, 0, 0);
}

static size_t key_held_bytes(struct open_file *file)
{
    return key_file_of(file)->key.capacity + key_file_of(file)->headers.capacity;
}

const struct file_ops key_file_ops = {
    .name = "key",
    .state_size = sizeof(struct key_file),
    .has_own_inodes = true,
    .open = key_file_open,
    .truncate = key_file_truncate,
    .held_bytes = key_held_bytes,
    .read = key_file_read,
    .write = key_file_write,
    .write_refused = key_write_refused,
    .fsync = key_fsync,
    .flush = key_flush,
    .abandon = key_abandon,
    .release = key_release,
    .save = key_save,
    .resume = key_resume,
    .close = key_close,
    .done = key_done,
};
