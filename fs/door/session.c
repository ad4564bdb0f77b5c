/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the steps of a session, and answers its requests. */
#include "fs/door/session.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "handle/security/quotas.h"
#include "wire/api_files.h"

#include <errno.h>
#include <stdio.h>

/* ---- requests ---- */

void files_refuse(struct request *request, int error_number, const char *reason)
{
    struct files_response *response = request->response;
    response->error_number = (int16_t)error_number;
    response->reason = slice_of(reason);
    request_complete(request);
}

static struct files_call *call_of(const struct request *request)
{
    return request->handler_state;
}

/* No step is under way, so no other thread changes the file. */
static size_t session_bytes(const struct session *session)
{
    struct open_file *file = session->file;
    return sizeof *session + sizeof *file + file->ops->state_size + file->text.capacity +
           (file->ops->held_bytes == NULL ? 0 : file->ops->held_bytes(file));
}

static struct request *request_take(struct session *session)
{
    struct request *request = session->request;
    session->request = NULL;
    executor_timer_stop(tree_executor(session->tree), &session->pending);
    return request;
}

static void pending_answer(struct request *request)
{
    struct files_response *response = request->response;
    struct session *session = call_of(request)->session;
    response->is_pending = true;
    /* A write has its input, and the batches that are made of it. */
    call_of(request)->held_bytes = session->held_bytes + 2 * session->input.size;
    request_complete(request_take(session));
}

static void pending_due(struct timer *timer)
{
    pending_answer(container_of(timer, struct session, pending)->request);
}

static void action_clear(struct session *session)
{
    inode_unref(&session->tree->inodes, session->found, 1);
    inode_unref(&session->tree->inodes, session->directory, 1);
    inode_unref(&session->tree->inodes, session->new_directory, 1);
    session->found = session->directory = session->new_directory = NULL;
    text_done(&session->input);
    text_done(&session->output);
    listing_done(&session->listing);
    session->input_used = 0;
    session->is_change = false;
    session->state = SESSION_IDLE;
}

/* The file gets no release, so an unfinished value, line or transaction is not stored. */
void session_end(struct session *session)
{
    ASSERT(!session->is_working);
    if (session->request != NULL)
        files_refuse(request_take(session), EINTR,
                     session->is_change ? "the node is stopping; the change may be stored"
                                        : "the node is stopping");
    action_clear(session);
    open_file_free(session->tree, session->file);
    list_remove(&session->link);
    memory_free(session);
}

static void result_answer(struct session *session)
{
    struct request *request = request_take(session);
    struct files_response *response = request->response;
    const struct text *output = &session->output;
    response->error_number = (int16_t)session->error_number;
    response->reason = arena_copy(&request->arena, slice_of(session->reason));
    response->data = output->size == 0
                         ? SLICE_EMPTY
                         : arena_copy(&request->arena, slice_from(output->bytes, output->size));
    response->mode = (int32_t)session->stat.st_mode;
    response->size = session->stat.st_size;
    response->modified_ms =
        (int64_t)session->stat.st_mtim.tv_sec * 1000 + session->stat.st_mtim.tv_nsec / 1000000;
    bool is_whole = !slice_is_null(response->reason) && !slice_is_null(response->data);
    bool ends = !is_whole || session->error_number != 0 || session->action == FILES_CLOSE ||
                session->file == NULL;
    call_of(request)->held_bytes = session->held_bytes = ends ? 0 : session_bytes(session);
    request_end(request, is_whole);
    if (ends)
        session_end(session);
    else
        action_clear(session);
}

void session_finish(struct session *session)
{
    session->state = SESSION_HAS_RESULT;
    if (session->request != NULL)
        result_answer(session);
}

void session_fail(struct session *session, int error_number, const char *reason)
{
    session->error_number = error_number;
    (void)snprintf(session->reason, sizeof session->reason, "%s", reason);
    session_finish(session);
}

static bool path_copy(struct slice path, char out[FILES_PATH_BYTES_MAX + 1])
{
    (void)snprintf(out, FILES_PATH_BYTES_MAX + 1, "%.*s", SLICE_PRINT(path));
    return strlen(out) == path.size;
}

static void action_take(struct session *session, const struct files_request *body)
{
    int64_t allowed = quotas_fetch_bytes(session->request, FILES_DATA_BYTES_MAX);
    session->state = SESSION_BUSY;
    session->read_size = allowed > 0 ? (size_t)allowed : 1;
    if (body->action < 0 || body->action >= FILES_ACTIONS) {
        session_fail(session, EOPNOTSUPP, "this node does not know the operation");
    } else if (!path_copy(body->path, session->path) ||
               !path_copy(body->new_path, session->new_path)) {
        session_fail(session, ENAMETOOLONG, "a path has at most 2047 bytes, and no NUL");
    } else if (body->data.size > FILES_DATA_BYTES_MAX) {
        session_fail(session, EMSGSIZE, "a request writes at most 512 KiB");
    } else {
        session->action = (enum files_action)body->action;
        if (body->data.size > 0)
            text_add_bytes(&session->input, body->data.data, body->data.size);
        if (session->input.failed)
            session_fail(session, ENOMEM, "");
        else
            action_begin(session);
    }
}

void session_serve(struct session *session, struct request *request)
{
    ASSERT(session->request == NULL);
    session->request = request;
    call_of(request)->session = session;
    request->cancel = pending_answer;
    session->pending.fire = pending_due;
    executor_timer_start(tree_executor(session->tree), &session->pending, FILES_PENDING_MS);
    if (session->state == SESSION_IDLE)
        action_take(session, request->body);
    else if (session->state == SESSION_HAS_RESULT)
        result_answer(session);
}

/* ---- steps ---- */

static void step_cancel(struct session *session)
{
    if (session->is_change)
        return;
    list_for_each(link, &session->tree->parked)
    {
        struct op *op = container_of(link, struct op, link);
        if (op->fuse == session_as_request(session)) {
            op->cancel(op);
            return;
        }
    }
}

static void step_end(struct session *session)
{
    if (session->is_stopped)
        return;
    if (session->is_cut)
        session_end(session);
    else
        session->then(session);
}

static void step_answered(struct task *task)
{
    step_end(container_of(task, struct session, answer));
}

static void step_run(struct work *work)
{
    struct session *session = container_of(work, struct session, work);
    session->call(session);
}

static void step_ran(struct work *work)
{
    struct session *session = container_of(work, struct session, work);
    session->is_working = false;
    if (session->is_answered)
        step_end(session);
    else if (session->is_cut)
        step_cancel(session);
}

void session_step(struct session *session, session_function *call, session_function *then)
{
    session->call = call;
    session->then = then;
    session->is_working = true;
    session->is_answered = false;
    session->reason[0] = '\0';
    session->work = (struct work){.run = step_run, .done = step_ran};
    executor_work(tree_executor(session->tree), &session->work);
}

void session_cut(struct session *session)
{
    session->is_cut = true;
    if (session->state != SESSION_BUSY)
        session_end(session);
    else if (!session->is_working)
        step_cancel(session);
}

/* ---- the tree's answers: within the step's call, or else inside the monitor ---- */

static int errno_take(struct fuse_req *request, int number)
{
    struct session *session = session_of(request);
    ASSERT(!session->is_answered);
    session->error_number = number;
    session->is_answered = true;
    if (!session->is_working) {
        session->answer.run = step_answered;
        executor_post(tree_executor(session->tree), &session->answer);
    }
    return 0;
}

static int written_take(struct fuse_req *request, size_t count)
{
    session_of(request)->written = count;
    return errno_take(request, 0);
}

static int data_take(struct fuse_req *request, const char *bytes, size_t size)
{
    struct session *session = session_of(request);
    if (size > 0)
        text_add_bytes(&session->output, bytes, size);
    session->position += size;
    return errno_take(request, session->output.failed ? ENOMEM : 0);
}

static void reason_take(struct fuse_req *request, const char *reason)
{
    struct session *session = session_of(request);
    (void)snprintf(session->reason, sizeof session->reason, "%s", reason);
}

static struct request_origin origin_of(struct fuse_req *request)
{
    return (struct request_origin){
        .uid = (uid_t)-1, .gid = (gid_t)-1, .visitor = session_of(request)->caller};
}

const struct kernel_ops session_kernel_ops = {
    .reply_errno = errno_take,
    .reply_written = written_take,
    .reply_data = data_take,
    .tell_reason = reason_take,
    .replies_inside = true,
    .origin = origin_of,
};
