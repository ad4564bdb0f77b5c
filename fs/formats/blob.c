/* SPDX-License-Identifier: Apache-2.0 */
/* The record under way, and who sets its key. It is stored as an unended line is (append_tail). */
#include "fs/formats/blob.h"

#include "base/memory.h"
#include "fs/kernel/ops.h"
#include "fs/kinds/all/all_writer.h"
#include "fs/kinds/records/append.h"
#include "fs/kinds/records/line_record.h"
#include "fs/tree/kept.h"

/* Of a record with a key: its length, and what lengths around it grow by. */
enum { KEY_EXTRA_BYTES = 10 };

/* ---- the record ---- */

static enum error refuse(struct lines *lines, enum error error)
{
    lines_drop_kept(lines);
    lines->refusing = error;
    return error;
}

enum error blob_put(const struct blob *blob, struct lines *lines, uint64_t position, bool appends,
                    struct slice piece, size_t size_max)
{
    if (lines->refusing != ERROR_NONE)
        return lines->refusing;
    uint64_t at = appends ? lines->kept_size : position - blob->begin;
    if (!appends && position < blob->begin)
        return ERROR_NOT_PERMITTED;
    if (at > size_max || piece.size > size_max - at)
        return refuse(lines, ERROR_MESSAGE_TOO_LARGE);
    if (lines_put_at(lines, (size_t)at, piece) != ERROR_NONE)
        return refuse(lines, ERROR_OUT_OF_MEMORY);
    return ERROR_NONE;
}

enum error blob_resize(const struct blob *blob, struct lines *lines, uint64_t size, size_t size_max)
{
    if (size == blob->begin) {
        lines_drop_kept(lines);
        lines->refusing = ERROR_NONE;
        return ERROR_NONE;
    }
    if (size > blob->begin && size - blob->begin < lines->kept_size) {
        lines->kept_size = (size_t)(size - blob->begin);
        lines->turn++;
        return ERROR_NONE;
    }
    return blob_put(blob, lines, size, false, SLICE_EMPTY, size_max);
}

void blob_end(struct blob *blob, const struct lines *lines)
{
    blob->begin += lines->kept_size;
    blob_done(blob);
}

void blob_done(struct blob *blob)
{
    memory_free((void *)blob->key.data);
    blob->key = SLICE_NULL;
}

/* ---- on behalf of the kernel ---- */

/* Under file->writing. */
static size_t bytes_max(const struct open_file *file)
{
    size_t size = append_line_bytes_max(&file->settings, NULL);
    size_t key = slice_is_null(file->blob.key) ? 0 : file->blob.key.size + KEY_EXTRA_BYTES;
    return size > key ? size - key : 0;
}

static void answer_refused(struct fuse_req *request, const struct open_file *file, const char *verb,
                           enum error error)
{
    ops_refuse(request, file->inode->kernel_number, verb, NULL, error,
               error == ERROR_NOT_PERMITTED
                   ? "what was written before fsync(2) is a record, and records do not change"
                   : NULL);
}

void blob_write(struct fuse_req *request, struct open_file *file, struct slice piece,
                uint64_t position, bool appends)
{
    size_t accepted;
    if (kept_was_written(file, op_asked(), &accepted)) {
        (void)fuse_reply_write(request, accepted);
        return;
    }
    (void)pthread_mutex_lock(&file->writing);
    file->cut_writer = fuse_req_ctx(request)->pid;
    enum error error =
        blob_put(&file->blob, &file->lines, position, appends, piece, bytes_max(file));
    kept_write(tree_of(request), file, &file->lines, error == ERROR_NONE ? op_asked() : 0,
               piece.size);
    (void)pthread_mutex_unlock(&file->writing);
    if (error == ERROR_NONE)
        (void)fuse_reply_write(request, piece.size);
    else
        answer_refused(request, file, "write", error);
}

bool blob_truncate(struct fuse_req *request, struct open_file *file, uint64_t size)
{
    (void)pthread_mutex_lock(&file->writing);
    enum error error = blob_resize(&file->blob, &file->lines, size, bytes_max(file));
    kept_write(tree_of(request), file, &file->lines, 0, 0);
    (void)pthread_mutex_unlock(&file->writing);
    if (error != ERROR_NONE)
        answer_refused(request, file, "truncate", error);
    return error == ERROR_NONE;
}

void blob_sync(struct tree *tree, struct fuse_req *request, struct open_file *file)
{
    monitor_enter(tree->monitor);
    all_writer_end_line(tree, file);
    monitor_leave(tree->monitor);
    append_sync(tree, request, file);
}

/* A close that may not be the last: the record is checked, and stays for the release. */
static void leave_record(struct tree *tree, struct fuse_req *request, struct open_file *file,
                         pid_t closer)
{
    char reason[200];
    struct record record;
    bool checks = !writer_is_other_process(closer, file->opener);
    monitor_enter(tree->monitor);
    late_begin(tree, &file->late, file->inode, LATE_RELEASE_MS);
    enum error error = inode_alive(tree, file->inode) ? ERROR_NONE : ERROR_STALE;
    int64_t now_ms = executor_wall_clock_ms(tree_executor(tree));
    (void)pthread_mutex_lock(&file->writing);
    if (error == ERROR_NONE && checks)
        error = line_to_record(file, lines_kept(&file->lines), now_ms, &record);
    if (error != ERROR_NONE && error != ERROR_STALE)
        line_reason(file, error, reason, sizeof reason);
    (void)pthread_mutex_unlock(&file->writing);
    monitor_leave(tree->monitor);
    if (error == ERROR_NONE)
        (void)fuse_reply_err(request, 0);
    else
        ops_refuse(request, file->inode->kernel_number, "close", NULL, error,
                   error == ERROR_STALE ? NULL : reason);
}

void blob_flush(struct tree *tree, struct fuse_req *request, struct open_file *file, pid_t closer)
{
    uint64_t number = file->inode->number;
    (void)pthread_mutex_lock(&file->writing);
    bool is_begun = lines_kept(&file->lines).size > 0;
    bool is_cut = is_begun && line_is_cut(file);
    (void)pthread_mutex_unlock(&file->writing);
    if (is_cut) {
        append_tail(tree, file); /* Which says so. */
        (void)pthread_mutex_lock(&file->writing);
        (void)refuse(&file->lines, ERROR_INTERRUPTED);
        (void)pthread_mutex_unlock(&file->writing);
    }
    enum close_kind kind =
        is_begun && !is_cut ? writer_close_kind(closer, file->opener, number) : CLOSE_OF_COPY;
    if (kind == CLOSE_LAST)
        blob_sync(tree, request, file);
    else if (kind == CLOSE_UNKNOWN)
        leave_record(tree, request, file, closer);
    else
        (void)fuse_reply_err(request, 0);
}

/* Whose record it is; NULL: nobody writes there, or several, and none of them is the caller. Inside
 * the monitor. */
static struct open_file *file_of_caller(struct tree *tree, const struct inode *inode, pid_t thread,
                                        pid_t parent)
{
    struct open_file *any = NULL, *parents = NULL;
    uint32_t count = 0;
    list_for_each(link, &tree->open_files)
    {
        struct open_file *file = container_of(link, struct open_file, link);
        if (file->inode != inode || !file->is_writable)
            continue;
        if (file->opener == thread)
            return file;
        if (parent != 0 && file->opener == parent)
            parents = file;
        any = file;
        count++;
    }
    if (parents != NULL)
        return parents;
    return count == 1 ? any : NULL;
}

void blob_set_key(struct tree *tree, struct fuse_req *request, struct inode *inode, pid_t thread,
                  struct slice key)
{
    pid_t parent = writer_parent(thread);
    struct slice copy = SLICE_NULL;
    if (!slice_is_null(key)) {
        copy = slice_from(memory_allocate_raw(key.size + 1), key.size); /* Empty is not null. */
        if (copy.data == NULL) {
            (void)fuse_reply_err(request, ENOMEM);
            return;
        }
        if (key.size > 0)
            memcpy((void *)copy.data, key.data, key.size);
    }
    monitor_enter(tree->monitor);
    struct open_file *file = file_of_caller(tree, inode, thread, parent);
    if (file != NULL) {
        (void)pthread_mutex_lock(&file->writing);
        blob_done(&file->blob);
        file->blob.key = copy;
        kept_key(tree, file);
        (void)pthread_mutex_unlock(&file->writing);
    }
    monitor_leave(tree->monitor);
    if (file != NULL) {
        (void)fuse_reply_err(request, 0);
        return;
    }
    memory_free((void *)copy.data);
    ops_refuse(request, inode->kernel_number, "setxattr", NULL, ERROR_INVALID_REQUEST,
               "a key is for the record that is being written: set it between open and close, from "
               "the process that opened the file");
}
