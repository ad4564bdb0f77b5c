/* SPDX-License-Identifier: Apache-2.0 */
/* The kind "blob": the bytes that an open file is given are one record. It is stored as an unended
 * line is (append_tail). A blob has no `finish`: the record of a living writer is not whole. */
#include "base/memory.h"
#include "fs/kinds/all/all_file.h"
#include "fs/kinds/records/append.h"
#include "fs/sources/appending.h"
#include "fs/sources/writable.h"
#include "fs/tree/close_wait.h"
#include "fs/tree/write_room.h"

/* A key costs its length, and the growth of the lengths around it. */
enum { KEY_EXTRA_BYTES = 10 };

/* Under file->writing. */
static size_t bytes_max(const struct open_file *file)
{
    size_t size = append_line_bytes_max(&appender_of(file)->settings, NULL);
    size_t key = slice_is_null(appender_of(file)->blob.key)
                     ? 0
                     : appender_of(file)->blob.key.size + KEY_EXTRA_BYTES;
    return size > key ? size - key : 0;
}

static const char *put_reason(enum error error)
{
    return error == ERROR_NOT_PERMITTED
               ? "what was written before fsync(2) is a record, and records do not change"
               : NULL;
}

/* The bytes by which the record grows if it ends at `end`. Under file->writing. */
static size_t growth_to(const struct open_file *file, uint64_t end)
{
    const struct appender *appender = appender_of(file);
    uint64_t now = appender->blob.begin + lines_kept(&appender->lines).size;
    return end <= now || end - appender->blob.begin > bytes_max(file) ? 0 : (size_t)(end - now);
}

/* The rest of the record must not be stored without this piece. Under file->writing. */
static void piece_lose(struct appender *appender)
{
    lines_done(&appender->lines);
    appender->lines.refusing = ERROR_MEMORY_LIMIT;
}

static void record_lose(struct tree *tree, struct open_file *file, enum error error)
{
    struct appender *appender = appender_of(file);
    (void)pthread_mutex_lock(&appender->writing);
    lines_done(&appender->lines);
    appender->lines.refusing = error;
    appender_save(tree, file, 0, 0);
    (void)pthread_mutex_unlock(&appender->writing);
}

static void blob_write(struct tree *tree, struct fuse_req *request, struct open_file *file,
                       const struct file_io *io)
{
    char limit[ACCOUNT_TEXT_BYTES];
    struct appender *appender = appender_of(file);
    (void)pthread_mutex_lock(&appender->writing);
    size_t kept = lines_kept(&appender->lines).size;
    size_t growth = io->appends ? io->bytes.size : growth_to(file, io->position + io->bytes.size);
    (void)pthread_mutex_unlock(&appender->writing);
    bool has_room = growth == 0 || write_room_find(tree, request, growth, kept + growth, limit);
    (void)pthread_mutex_lock(&appender->writing);
    if (!has_room)
        piece_lose(appender);
    appender->cut_writer = request_thread(tree, request);
    enum error error = blob_put(&appender->blob, &appender->lines, io->position, io->appends,
                                io->bytes, bytes_max(file));
    appender_save(tree, file, error == ERROR_NONE ? op_asked() : 0, io->bytes.size);
    (void)pthread_mutex_unlock(&appender->writing);
    if (error == ERROR_NONE)
        writable_answer(
            tree, request, file,
            &(struct writable_place){file->inode->topic_id, file->inode->index, record_lose},
            (int64_t)io->bytes.size);
    else
        reply_refusal(tree, request, file->inode, "write", NULL, error,
                      has_room ? put_reason(error) : limit);
}

static void blob_truncate(struct node_op *op)
{
    if (op->file == NULL) {
        node_op_fail(op, ERROR_NOT_PERMITTED, TRUNCATE_REASON);
        return;
    }
    char limit[ACCOUNT_TEXT_BYTES];
    struct appender *appender = appender_of(op->file);
    (void)pthread_mutex_lock(&appender->writing);
    size_t growth = growth_to(op->file, op->number);
    bool has_room = write_room_allows(growth, growth, limit);
    if (!has_room)
        piece_lose(appender);
    enum error error =
        blob_resize(&appender->blob, &appender->lines, op->number, bytes_max(op->file));
    appender_save(op->op.tree, op->file, 0, 0);
    (void)pthread_mutex_unlock(&appender->writing);
    if (error == ERROR_NONE)
        op->truncated(op);
    else
        op_complete(&op->op, error, has_room ? put_reason(error) : limit);
}

/* A close that may not be the last: the record is checked, and stays for the release. */
static void leave_record(struct tree *tree, struct fuse_req *request, struct open_file *file,
                         pid_t closer)
{
    monitor_enter(tree->monitor);
    late_begin(tree, &file->late, file->inode, LATE_RELEASE_MS);
    monitor_leave(tree->monitor);
    append_check(tree, request, file,
                 (struct close_check){.checks_tail = open_file_is_used_by(file, closer)});
}

/* The record is stored at the last close (writer_close_kind). Nothing is stored when its writer was
 * killed. */
static void blob_flush(struct tree *tree, struct fuse_req *request, struct open_file *file)
{
    struct appender *appender = appender_of(file);
    pid_t closer = request_thread(tree, request);
    enum close_kind kind = CLOSE_OF_COPY;
    if (appender_has_tail(appender) && !appender_drops_cut_tail(tree, file))
        kind = close_kind_or_wait(tree, request, file, 0);
    else if (op_asked_again() && appender->blob.begin > 0)
        kind = CLOSE_LAST; /* The previous program may have begun to store the record. */
    if (kind == CLOSE_BEFORE_EXEC)
        return;
    if (kind == CLOSE_LAST)
        append_close(tree, request, file);
    else if (kind == CLOSE_UNKNOWN)
        leave_record(tree, request, file, closer);
    else
        (void)reply_error(tree, request, ERROR_NONE);
}

static bool is_preferred(const struct open_file *newer, const struct open_file *older,
                         const struct inode *inode)
{
    return newer->inode == inode || older->inode != inode;
}

/* The key is for the record that `thread` writes, or its parent process, or else the only writer.
 * Of a process's files the one with this inode counts, else the newest: the release of one that it
 * has closed may still be on its way. NULL: there is no such record. Inside the monitor. */
static struct open_file *file_of_caller(struct tree *tree, const struct inode *inode, pid_t thread,
                                        pid_t parent)
{
    struct open_file *any = NULL, *own = NULL, *parents = NULL;
    uint32_t count = 0;
    list_each(struct open_file, file, &tree->open_files, link) {
        if (inode_shared(file->inode) != inode_shared(inode) || !file->is_writable)
            continue;
        if (file->opener == thread && (own == NULL || is_preferred(file, own, inode)))
            own = file;
        if (parent != 0 && file->opener == parent &&
            (parents == NULL || is_preferred(file, parents, inode)))
            parents = file;
        any = file;
        count++;
    }
    if (own != NULL || parents != NULL)
        return own != NULL ? own : parents;
    return count == 1 ? any : NULL;
}

/* Under the `writing` lock. */
static void kept_key(struct tree *tree, const struct open_file *file)
{
    struct slice key = appender_of(file)->blob.key;
    if (slice_is_null(key))
        kept_drop(tree->kept, KEPT_KEY, file->kernel_number);
    else
        kept_put(tree->kept, KEPT_KEY, file->kernel_number, key.data, key.size);
}

static void blob_set_key(struct tree *tree, struct fuse_req *request, struct inode *inode,
                         struct slice key)
{
    pid_t thread = request_thread(tree, request);
    pid_t parent = writer_parent(thread);
    struct slice copy = SLICE_NULL;
    if (!slice_is_null(key)) {
        copy =
            slice_from(memory_allocate_raw(key.size + 1), key.size); /* An empty key is not null. */
        if (copy.data == NULL) {
            (void)reply_error(tree, request, ERROR_OUT_OF_MEMORY);
            return;
        }
        if (key.size > 0)
            memcpy((void *)copy.data, key.data, key.size);
    }
    monitor_enter(tree->monitor);
    struct open_file *file = file_of_caller(tree, inode, thread, parent);
    if (file != NULL) {
        (void)pthread_mutex_lock(&appender_of(file)->writing);
        blob_done(&appender_of(file)->blob);
        appender_of(file)->blob.key = copy;
        kept_key(tree, file);
        (void)pthread_mutex_unlock(&appender_of(file)->writing);
    }
    monitor_leave(tree->monitor);
    if (file != NULL) {
        (void)reply_error(tree, request, ERROR_NONE);
        return;
    }
    memory_free((void *)copy.data);
    reply_refusal(
        tree, request, inode, "setxattr", NULL, ERROR_INVALID_REQUEST,
        "a key is for the record that is being written: set it between open and close, from "
        "the process that opened the file");
}

/* An open waits for the topic's limit on a record's size, because write(2) needs it. */
struct opening {
    struct settings_wait wait;
    struct node_op *op;
    struct inode *inode;
};

static void opening_end(struct settings_wait *wait)
{
    struct opening *opening = container_of(wait, struct opening, wait);
    if (appender_open(opening->op, opening->inode) != NULL)
        node_op_done(opening->op, ERROR_NONE);
}

static void opening_stop(void *state)
{
    topic_settings_wait_stop(&((struct opening *)state)->wait);
}

static void blob_open(struct node_op *op, struct inode *inode)
{
    static const struct op_state_class class = {sizeof(struct opening), opening_stop, NULL};
    if ((op->flags & O_ACCMODE) == O_RDONLY) {
        node_op_fail(op, ERROR_NOT_PERMITTED,
                     "this file is write-only: each open and close stores one record. Read the "
                     "records in .bin");
        return;
    }
    struct opening *opening = node_op_state(op, &class);
    if (opening == NULL)
        return;
    *opening = (struct opening){.wait = {.done = opening_end}, .op = op, .inode = inode};
    if (!topic_settings_wait(op->op.tree, &inode->topic_id, &opening->wait))
        opening_end(&opening->wait);
}

/* A file that is open to read and to write has nothing to read. */
static void blob_read(struct tree *tree, struct fuse_req *request, struct open_file *file,
                      const struct file_io *io)
{
    (void)file, (void)io;
    (void)reply_data(tree, request, "", 0);
}

static enum error blob_resume(struct tree *tree, struct open_file *file,
                              const struct kept_file *saved)
{
    struct slice key = kept_left(tree->kept, KEPT_KEY, file->kernel_number);
    (void)saved;
    if (!slice_is_null(key))
        appender_of(file)->blob.key = slice_from(memory_copy_text(key.data, key.size), key.size);
    if (slice_is_null(key) != slice_is_null(appender_of(file)->blob.key))
        return ERROR_OUT_OF_MEMORY;
    appender_resume(tree, file);
    kept_key(tree, file);
    return ERROR_NONE;
}

const struct file_ops blob_file_ops = {
    .name = "blob",
    .has_own_inodes = true,
    .state_size = sizeof(struct appender),
    .init = appender_init,
    .open = blob_open,
    .truncate = blob_truncate,
    .held_bytes = appender_held_bytes,
    .read = blob_read,
    .write = blob_write,
    .fsync = append_sync,
    .flush = blob_flush,
    .abandon = appender_abandon,
    .release = appender_release,
    .set_key = blob_set_key,
    .resume = blob_resume,
    .done = appender_done,
};
