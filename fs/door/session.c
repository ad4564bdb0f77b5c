/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the steps of a session. */
#include "fs/door/session.h"

#include "base/assertion.h"
#include "fs/tree/activity.h"

#include <errno.h>
#include <stdio.h>

size_t session_bytes(const struct session *session)
{
    struct open_file *file = session->file;
    if (file == NULL)
        return sizeof *session;
    return sizeof *session + sizeof *file + file->ops->state_size + file->text.capacity +
           (file->ops->held_bytes == NULL ? 0 : file->ops->held_bytes(file));
}

void session_clear(struct session *session)
{
    inode_unref(&session->tree->inodes, session->found, 1);
    inode_unref(&session->tree->inodes, session->directory, 1);
    inode_unref(&session->tree->inodes, session->new_directory, 1);
    session->found = session->directory = session->new_directory = NULL;
    text_done(&session->output);
    listing_done(&session->listing);
    session->input_used = 0;
    session->state = SESSION_IDLE;
}

/* The file gets no release, so an unfinished value, line or transaction is not stored. */
void session_end(struct session *session)
{
    ASSERT(!session->is_working);
    session_clear(session);
    open_file_free(session->tree, session->file);
    door_charge(session, 0);
    list_remove(&session->link);
    session->front_end->ended(session);
}

const char *session_stop_reason(const struct session *session)
{
    return session->is_change ? "the node is stopping; the change may be stored"
                              : "the node is stopping";
}

void session_finish(struct session *session)
{
    session->state = SESSION_HAS_RESULT;
    session->front_end->finished(session);
}

void session_fail(struct session *session, int error_number, const char *reason)
{
    session->error_number = error_number;
    (void)snprintf(session->reason, sizeof session->reason, "%s", reason);
    session_finish(session);
}

/* ---- steps ---- */

static void step_cancel(struct session *session)
{
    if (session->is_change)
        return;
    list_each(struct op, op, &session->tree->parked, link) {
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
    activity_begin(session->roster_id);
    session->call(session);
    activity_end();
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

void session_compute(struct session *session, session_function *call)
{
    session->state = SESSION_BUSY;
    session->is_change = true; /* It uses the client's input, so it cannot be evicted. */
    session_step(session, call, session_finish);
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
