/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of each action. They do the kernel's part: walk the path, and make the calls that a
 * shell's command would cause. Functions that end in _call run outside the monitor. */
#include "base/report.h"
#include "fs/door/current.h"
#include "fs/door/session.h"
#include "fs/formats/name.h"
#include "fs/kinds/kinds.h"
#include "fs/tree/calls.h"
#include "fs/tree/rehearse.h"

#include <errno.h>
#include <stdio.h>

/* The session takes over all that the op has made, also after a failure. */
static bool results_take(struct op *op)
{
    struct session *session = session_of(op->fuse);
    struct node_op *node = node_op_of(op);
    if (node->found != NULL)
        session->found = node->found;
    node->found = NULL;
    if (session->action == FILES_STAT && op->error == ERROR_NONE && op->name == NULL) {
        session->stat = node->found_stat;
        if (node->text.size > 0)
            session->stat.st_size = (off_t)node->text.size;
    }
    session->file = node->file;
    if (node->file != NULL && op->error == ERROR_NONE) {
        node->file->text = node->text;
        node->text = (struct text){0};
        open_file_count(node->file);
    }
    session->listing = node->listing;
    node->listing = (struct listing){0};
    return op_reply_status(op);
}

/* These return NULL if the request is answered. */
static struct node_op *name_op(struct session *session, const char *verb)
{
    return call_on_name(session->tree, session_as_request(session), session->directory,
                        session->name, verb, results_take);
}

static struct node_op *found_op(struct session *session, const char *verb)
{
    return node_op_new(session->tree, session_as_request(session), session->found, verb,
                       results_take);
}

static void change_step(struct session *session, session_function *call, session_function *then)
{
    session->is_change = true;
    session_step(session, call, then);
}

/* ---- the open file ---- */

static void read_call(struct session *session)
{
    const struct file_io io = {
        .position = session->position, .size = session->read_size, .waits = true};
    session->file->ops->read(session->tree, session_as_request(session), session->file, &io);
}

static void names_read_call(struct session *session)
{
    const struct text *names = &session->file->text;
    size_t left = names->size - (size_t)session->position;
    (void)reply_data(session->tree, session_as_request(session),
                     left > 0 ? names->bytes + session->position : "",
                     left < session->read_size ? left : session->read_size);
}

static bool page_take(struct op *op)
{
    session_of(op->fuse)->listing = node_op_of(op)->listing;
    node_op_of(op)->listing = (struct listing){0};
    return op_reply_status(op);
}

static void page_call(struct session *session)
{
    struct node_op *op = node_op_new(session->tree, session_as_request(session), session->found,
                                     "readdir", page_take);
    op->value = (int64_t)session->page_end;
    node_op_run(op, NEED_LIST, session->found->class->list);
}

static enum error names_add(struct session *session, struct text *names);

static void page_listed(struct session *session)
{
    session->position = session->file->text.size = 0;
    if (session->error_number == 0)
        session->error_number = error_to_errno(names_add(session, &session->file->text));
    if (session->error_number == 0)
        session_step(session, names_read_call, session_finish);
    else
        session_finish(session);
}

static void names_read(struct session *session)
{
    if (session->page_end == 0 || session->position < session->file->text.size) {
        session_step(session, names_read_call, session_finish);
        return;
    }
    session->found = inode_ref(session->file->inode);
    session_step(session, page_call, page_listed);
}

static void write_call(struct session *session)
{
    size_t left = session->input.size - session->input_used;
    const struct file_io io = {
        .position = session->position,
        .bytes = slice_from(
            session->input.data + session->input_used,
            session->is_whole || left < FILES_DATA_BYTES_MAX ? left : FILES_DATA_BYTES_MAX),
        .appends = session->appends || session->is_whole,
        .waits = true,
        .is_whole = session->is_whole,
        .receipts = session->receipts,
    };
    session->written = 0;
    session->file->ops->write(session->tree, session_as_request(session), session->file, &io);
}

/* After a short count the next write gets the error. */
static void write_ended(struct session *session)
{
    session->input_used += session->written;
    session->position += session->written;
    if (session->error_number != 0 || session->input_used == session->input.size)
        session_finish(session);
    else if (session->written == 0)
        session_fail(session, EIO, "the file takes no more bytes");
    else
        change_step(session, write_call, write_ended);
}

static void close_call(struct session *session)
{
    const struct file_ops *ops = session->file->ops;
    if (ops->conclude != NULL)
        ops->conclude(session->tree, session_as_request(session), session->file);
    else if (ops->fsync != NULL)
        ops->fsync(session->tree, session_as_request(session), session->file);
    else
        (void)reply_errno(session->tree, session_as_request(session), 0);
}

bool session_check_rights(const struct session *session, char reason[GUARD_REASON_BYTES])
{
    char path[1024];
    const struct open_file *file = session->file;
    enum need need = file->is_writable                   ? NEED_WRITE
                     : S_ISDIR(file->inode->class->mode) ? NEED_LIST
                                                         : NEED_READ;
    if (rehearsal_generation(session->tree->broker) != 0)
        rehearse_need((struct rehearser){session->tree, session->caller, session->roster_id, 0},
                      file->inode, need);
    if (guard_check(session->tree, session->caller, file->inode, need, reason) == ERROR_NONE)
        return true;
    guard_note(session->tree, session->caller, file->is_writable ? "write" : "read",
               inode_path(file->inode, path, sizeof path), ERROR_TOPIC_AUTHORIZATION_FAILED,
               reason);
    return false;
}

static void file_act(struct session *session)
{
    const struct open_file *file = session->file;
    enum files_action action = session->action;
    char reason[GUARD_REASON_BYTES];
    if (!session_check_rights(session, reason))
        session_fail(session, EACCES, reason);
    else if (action == FILES_CLOSE && file->is_writable)
        change_step(session, close_call, session_finish);
    else if (action == FILES_CLOSE || action == FILES_WAIT ||
             (action == FILES_WRITE && session->input.size == 0))
        session_finish(session);
    else if (action == FILES_READ && S_ISDIR(file->inode->class->mode))
        names_read(session);
    else if (action == FILES_READ && !file->is_writable && file->ops->read != NULL)
        session_step(session, read_call, session_finish);
    else if (action == FILES_WRITE && file->is_writable && file->ops->write != NULL)
        change_step(session, write_call, write_ended);
    else
        session_fail(session, EBADF, "the connection's open file does not take this operation");
}

/* ---- opening ---- */

static void search_open(struct node_op *op)
{
    search_file_open(op, session_of(op->op.fuse)->search);
}

static void open_call(struct session *session)
{
    bool creates = session->found == NULL;
    struct node_op *op = creates ? name_op(session, "create") : found_op(session, "open");
    if (op == NULL)
        return;
    session->appends = session->action == FILES_OPEN_TO_APPEND;
    op->offsets = session->offsets;
    op->must_be_current = session->action == FILES_OPEN && !session->accepts_stale;
    op->uid = session->tree->uid; /* This only counts open files. */
    if (session->action != FILES_OPEN)
        op->flags = O_WRONLY | (session->appends ? O_APPEND : creates ? O_CREAT : O_TRUNC);
    if (creates) {
        op->overwrites = !session->appends;
        op->opens = call_open_inode;
        node_op_run(op, NEED_CHANGE, session->directory->class->make_file);
    } else {
        node_op_run(op, NEED_SEE, session->search == NULL ? call_open : search_open);
    }
}

static void list_call(struct session *session)
{
    struct node_op *op = found_op(session, "readdir");
    node_op_run(op, NEED_LIST, session->found->class->list);
}

/* NOT_FOUND: the caller may not see the name, or its topic was deleted since the listing. */
static enum error name_check(struct session *session, const char *name)
{
    char topic[FILE_NAME_BYTES_MAX + 1];
    struct tree *tree = session->tree;
    struct inode *directory = session->found;
    if (directory->class->entry == NULL || !tree->guard.holds)
        return ERROR_NONE;
    struct inode *inode = directory->class->entry(tree, directory, name);
    if (inode == NULL && directory == tree->root && name[0] != '.' && name_to_topic(name, topic))
        return catalog_topic_find(tree->broker->catalog, slice_of(topic)) == NULL
                   ? ERROR_NOT_FOUND
                   : ERROR_OUT_OF_MEMORY;
    bool is_seen = inode == NULL || guard_allows(tree, session->caller, inode, NEED_SEE);
    inode_unref(&tree->inodes, inode, 1);
    return is_seen ? ERROR_NONE : ERROR_NOT_FOUND;
}

static enum error names_add(struct session *session, struct text *names)
{
    if (!inode_alive(session->tree, session->found))
        return ERROR_STALE;
    const struct listing *page = &session->listing;
    session->page_end =
        page->is_page && page->count > 0 ? listing_position(page, page->count - 1) : 0;
    for (uint32_t i = 0; i < session->listing.count; i++) {
        const char *name = listing_name(&session->listing, i);
        enum error error = name_check(session, name);
        if (error == ERROR_NOT_FOUND)
            continue;
        if (error != ERROR_NONE)
            return error;
        text_add_bytes(names, name, strlen(name));
        if (session->front_end->marks_directories && listing_is_directory(page, i))
            text_add_bytes(names, "/", 1);
        text_add_bytes(names, "", 1);
    }
    return names->failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

static void listed(struct session *session)
{
    if (session->error_number == 0) {
        enum error error =
            open_file_new(session->tree, session->found, session->tree->uid, &session->file);
        if (error == ERROR_NONE)
            error = names_add(session, &session->file->text);
        session->error_number = error_to_errno(error);
    }
    session_finish(session);
}

/* ---- names ---- */

static void stat_call(struct session *session)
{
    struct node_op *op = found_op(session, NULL);
    node_op_run(op, NEED_SEE, call_stat);
}

static void make_directory_call(struct session *session)
{
    struct node_op *op = name_op(session, "mkdir");
    if (op != NULL)
        node_op_run(op, NEED_CHANGE, session->directory->class->make_directory);
}

static void program_describe(const struct session *session, struct node_op *op)
{
    char escaped[sizeof op->program];
    const char *user = session->caller->name;
    struct slice host = guard_host(session->caller);
    (void)snprintf(op->program, sizeof op->program, "%s at %.*s as %s", session->front_end->name,
                   SLICE_PRINT(host), report_escape(user, strlen(user), escaped, sizeof escaped));
}

static void remove_call(struct session *session)
{
    const struct inode_class *class = session->directory->class;
    bool is_directory = S_ISDIR(session->found->class->mode);
    struct node_op *op = name_op(session, is_directory ? "rmdir" : "unlink");
    if (op == NULL)
        return;
    program_describe(session, op);
    node_op_run(op, NEED_CHANGE, is_directory ? class->remove_directory : class->remove_file);
}

static void move_call(struct session *session)
{
    const char *new_name = session->new_name != NULL ? session->new_name : session->name;
    if (session->directory->class->move == NULL) {
        call_refuse_move(session->tree, session_as_request(session), session->directory,
                         session->name);
        return;
    }
    struct node_op *op = name_op(session, "rename");
    if (op == NULL)
        return;
    program_describe(session, op);
    (void)snprintf(op->moves_to, sizeof op->moves_to, "%s", new_name);
    op->moves_into = session->new_directory;
    node_op_run(op, NEED_CHANGE, session->directory->class->move);
}

/* The path leads to `found`. `name` is NULL for the root. */
static void found_act(struct session *session)
{
    enum files_action action = session->action;
    bool is_directory = S_ISDIR(session->found->class->mode);
    if (action == FILES_STAT)
        session_step(session, stat_call, session_finish);
    else if (action == FILES_MAKE_DIRECTORY)
        session_fail(session, EEXIST, "");
    else if (action == FILES_OPEN_DIRECTORY && is_directory)
        session_step(session, list_call, listed);
    else if (action == FILES_OPEN_DIRECTORY)
        session_fail(session, ENOTDIR, "");
    else if (is_directory && action != FILES_REMOVE && action != FILES_MOVE)
        session_fail(session, EISDIR, action == FILES_REMOVE_FILE ? "rm -r removes it" : "");
    else if (session->name == NULL)
        session_fail(session, EBUSY, "the top directory stays");
    else if (action == FILES_MOVE)
        change_step(session, move_call, session_finish);
    else if (action == FILES_REMOVE || action == FILES_REMOVE_FILE)
        change_step(session, remove_call, session_finish);
    else
        session_step(session, open_call, session_finish);
}

/* Only the last name of the path is missing. */
static void missing_act(struct session *session)
{
    if (session->action == FILES_MAKE_DIRECTORY)
        change_step(session, make_directory_call, session_finish);
    else if (session->action == FILES_OPEN_TO_WRITE || session->action == FILES_OPEN_TO_APPEND)
        change_step(session, open_call, session_finish);
    else
        session_finish(session);
}

/* ---- the walk; a move walks its new path first ---- */

static void lookup_call(struct session *session)
{
    struct node_op *op = name_op(session, NULL);
    if (op != NULL)
        node_op_run(op, NEED_SEE, session->directory->class->lookup);
}

/* Skips slashes and the name ".". */
static char *next_name(char *path)
{
    while (path[0] == '/' || (path[0] == '.' && (path[1] == '/' || path[1] == '\0')))
        path++;
    return path;
}

static void walk_begin(struct session *session, char *path)
{
    inode_unref(&session->tree->inodes, session->found, 1);
    session->found = inode_ref(session->tree->root);
    session->error_number = 0;
    session->name = NULL;
    session->rest = next_name(path);
}

static void walk(struct session *session);

static void walk_down(struct session *session)
{
    char *end = strchrnul(session->rest, '/');
    session->name = session->rest;
    session->rest = next_name(end);
    *end = '\0';
    inode_unref(&session->tree->inodes, session->directory, 1);
    session->directory = session->found;
    session->found = NULL;
    if (!S_ISDIR(session->directory->class->mode))
        session_fail(session, ENOTDIR, "");
    else if (strcmp(session->name, "..") == 0)
        session_fail(session, EINVAL, "a path begins at the top, and has no ..");
    else
        session_step(session, lookup_call, walk);
}

/* A read catches up before its walk. Other actions pay for that only if a name is missing. */
static bool action_reads(const struct session *session)
{
    return session->action == FILES_OPEN || session->action == FILES_OPEN_DIRECTORY;
}

static void lookup_repeat(struct session *session)
{
    session_step(session, lookup_call, walk);
}

static void walk(struct session *session)
{
    bool is_missing = session->error_number == ENOENT && session->found == NULL;
    if (is_missing && !action_reads(session) && session_may_be_behind(session)) {
        session_catch_up(session, lookup_repeat);
        return;
    }
    if (session->error_number != 0 && !(is_missing && session->rest[0] == '\0')) {
        session_finish(session);
        return;
    }
    if (session->rest[0] == '\0' && session->action == FILES_MOVE &&
        session->new_directory == NULL) {
        session->new_name = session->name;
        session->new_directory =
            inode_ref(session->name == NULL ? session->tree->root : session->directory);
        walk_begin(session, session->path);
    }
    if (session->found == NULL)
        missing_act(session);
    else if (session->rest[0] != '\0')
        walk_down(session);
    else if (session->front_end->found == NULL || session->front_end->found(session))
        found_act(session);
}

void session_act(struct session *session, enum files_action action)
{
    session->state = SESSION_BUSY;
    session->action = action;
    session->is_change = false;
    if (session->file != NULL) {
        file_act(session);
    } else if (session->action < FILES_OPEN) {
        session_fail(session, ESTALE,
                     "the connection was lost, and the open file with it: the node may have "
                     "restarted, or its clients may hold more than topicfs.clients.bytes.max");
    } else {
        walk_begin(session, session->action == FILES_MOVE ? session->new_path : session->path);
        if (action_reads(session) && session_may_be_behind(session))
            session_catch_up(session, walk);
        else
            walk(session);
    }
}
