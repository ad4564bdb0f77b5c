/* SPDX-License-Identifier: Apache-2.0 */
/* The queue of calls for parts of the status pages. */
#include "web/status.h"

#include "base/memory.h"
#include "base/monitor.h"
#include "handle/security/access.h"
#include "page/status/parts.h"
#include "web/call.h"

struct job {
    struct list link;
    struct work work;
    struct web_status *status;
    struct web_call *call;
    const struct status_part *part;
    struct request viewer; /* It only tells the access rules who asks. */
    struct view view;
    struct text html;
};

static void next_begin(struct web_status *status)
{
    struct list *link = status->is_busy ? NULL : list_take(&status->waiting);
    if (link == NULL)
        return;
    struct job *job = container_of(link, struct job, link);
    status->is_busy = true;
    job->call->cut = NULL; /* The thread reads the call's request, so the call must stay. */
    executor_work(monitor_executor(status->listener->monitor), &job->work);
}

static void job_run(struct work *work)
{
    struct job *job = container_of(work, struct job, work);
    struct picture_scope scope = job->part->scope;
    scope.viewer = &job->viewer;
    view_write(&job->view, scope, job->part->write, &job->html);
}

static void job_done(struct work *work)
{
    struct job *job = container_of(work, struct job, work);
    struct web_call *call = job->call;
    job->status->is_busy = false;
    next_begin(job->status);
    call->response->type = HTTP_TYPE_HTML;
    call->response->body = job->html;
    if (job->view.error != ERROR_NONE)
        web_refuse(call, 503, "%s", error_text(job->view.error));
    else if (job->view.is_not_found)
        web_refuse(call, 404, "there is no such %s", job->part->name);
    else
        web_answer(call);
    memory_free(job);
}

static void waiting_cut(struct web_call *call)
{
    struct job *job = call->context;
    list_remove(&job->link);
    memory_free(job);
    web_abort(call);
}

void web_status_init(struct web_status *status, const struct web_listener *listener)
{
    *status = (struct web_status){.listener = listener};
    list_init(&status->waiting);
}

void web_status_serve(struct web_status *status, struct web_call *call,
                      const struct status_part *part)
{
    const struct web_listener *listener = status->listener;
    const struct request viewer = {.broker = listener->broker, .requester = call->requester};
    if (!access_allows(&viewer, ACL_DESCRIBE, ACL_CLUSTER, SLICE_NULL)) {
        web_refuse(call, 403, "health, nodes and plots need DESCRIBE on the cluster");
        return;
    }
    struct job *job = memory_new(sizeof *job);
    *job = (struct job){.work = {.run = job_run, .done = job_done},
                        .status = status,
                        .call = call,
                        .part = part,
                        .viewer = viewer,
                        .view = {.monitor = listener->monitor,
                                 .broker = listener->broker,
                                 .request = call->http,
                                 .is_part = true}};
    call->context = job;
    call->cut = waiting_cut;
    list_push(&status->waiting, &job->link);
    next_begin(status);
}
