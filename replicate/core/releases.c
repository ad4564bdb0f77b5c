/* SPDX-License-Identifier: Apache-2.0 */
/* A starting node asks the controller which releases the nodes run.
 *
 * A controller before 0.8.0 tells that only in the answer to a registered node's heartbeat. So the
 * question is a heartbeat of the node's last registration, with an applied index of 0, which keeps
 * the node fenced. It also tells that controller which level this node supports.
 *
 * A later controller refuses the question. It raises the level and fences old nodes by itself. */
#include "replicate/core/releases.h"

#include "base/report.h"

#include <stdio.h>
#include <string.h>

enum { VERSION_BYTES = 32, LOOK_MS = 20, ASK_MS = 200 };

bool release_is_too_old(struct slice version)
{
    char text[VERSION_BYTES];
    (void)snprintf(text, sizeof text, "%.*s", SLICE_PRINT(version));
    return version.size > 0 && strverscmp(text, RELEASE_OLDEST_PEER) < 0;
}

void release_report_too_old(int32_t node_id, struct slice version)
{
    char subject[32], shown[VERSION_BYTES];
    (void)snprintf(subject, sizeof subject, "node=%d", node_id);
    report(REPORT_ERROR, "node_too_old", subject,
           "release=\"%s\" do=\"start it with the release that the other nodes have\"",
           report_escape(version.data, version.size, shown, sizeof shown));
}

/* NULL: the controller has not heard the node within a session. */
static const struct node_heartbeat_response_node *
heard_find(const struct node_heartbeat_response *response, int32_t node_id,
           int64_t session_timeout_ms)
{
    for (uint32_t i = 0; i < response->nodes_count; i++) {
        const struct node_heartbeat_response_node *node = &response->nodes[i];
        if (node->node_id == node_id &&
            node->heard_ms > response->wall_clock_ms - session_timeout_ms)
            return node;
    }
    return NULL;
}

const struct node_heartbeat_response_node *
releases_find_too_old(const struct node_heartbeat_response *response, int32_t own_id,
                      int64_t session_timeout_ms)
{
    for (uint32_t i = 0; i < response->nodes_count; i++) {
        const struct node_heartbeat_response_node *node = &response->nodes[i];
        if (node->node_id != own_id && release_is_too_old(node->software_version) &&
            heard_find(response, node->node_id, session_timeout_ms) != NULL)
            return node;
    }
    return NULL;
}

bool releases_is_question(const struct node_heartbeat_request *request)
{
    return request->applied_index == 0 && request->wants_nodes;
}

/* ---- the check ---- */

struct check {
    const struct releases_options *options;
    struct procedure *self;
    struct call call;
    bool is_answered;  /* The controller has told all that it will. */
    int32_t absent_id; /* The last node that was reported as awaited; -1: none. */
    int64_t patient_until_ms;
};

static bool is_patient(const struct check *check)
{
    return executor_monotonic_ms(check->self->executor) < check->patient_until_ms;
}

/* -1: the controller has heard all other nodes. */
static int32_t absent_find(const struct releases_options *options,
                           const struct node_heartbeat_response *response)
{
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t count = quorum_members(options->quorum, members, QUORUM_MEMBERS_MAX);
    catalog_for_nodes(node, options->catalog) {
        if (node->id != options->node_id &&
            heard_find(response, node->id, options->session_timeout_ms) == NULL)
            return node->id;
    }
    for (uint32_t i = 0; i < count && i < QUORUM_MEMBERS_MAX; i++) {
        if (catalog_node_find(options->catalog, members[i].node_id) == NULL)
            return members[i].node_id;
    }
    return -1;
}

/* A controller of 0.7.0 raises the level only when it has heard every node. */
static void absent_report(struct check *check, const struct node_heartbeat_response *response)
{
    int16_t level = catalog_level(check->options->catalog);
    int32_t absent_id = absent_find(check->options, response);
    if (level >= CATALOG_LEVEL_NEWEST || absent_id < 0 || absent_id == check->absent_id)
        return;
    check->absent_id = absent_id;
    report(REPORT_WARNING, "level_awaited", "",
           "reason=\"node %d keeps topicfs.version at %d, and this release needs %d\" "
           "lost=nothing do=\"start or remove node %d\"",
           absent_id, level, CATALOG_LEVEL_NEWEST, absent_id);
}

static enum error answer_take(struct check *check, const struct node_heartbeat_response *response,
                              struct failure *failure)
{
    const struct releases_options *options = check->options;
    enum error refusal = error_from_kafka(response->error_code);
    if (refusal != ERROR_NONE) {
        check->is_answered = refusal != ERROR_NOT_CONTROLLER;
        return ERROR_NONE;
    }
    const struct node_heartbeat_response_node *old =
        releases_find_too_old(response, options->node_id, options->session_timeout_ms);
    if (old != NULL)
        return failure_because(failure, ERROR_UNSUPPORTED_VERSION,
                               "node %d runs topicfs %.*s. Upgrade every node to " //
                               RELEASE_OLDEST_PEER
                               " first, or stop all nodes and upgrade them together",
                               old->node_id, SLICE_PRINT(old->software_version));
    /* A controller that has just started may not have heard itself yet. */
    check->is_answered =
        heard_find(response, check->call.node_id, options->session_timeout_ms) != NULL ||
        !is_patient(check);
    if (check->is_answered)
        absent_report(check, response);
    return ERROR_NONE;
}

static void answered(struct call *call)
{
    procedure_resume(container_of(call, struct check, call)->self);
}

static void cancel(void *call)
{
    call_cancel(call);
}

/* A call that fails is no error, because the caller asks again. */
static enum error ask_await(struct check *check, int32_t controller_id, int64_t epoch,
                            struct failure *failure)
{
    const struct releases_options *options = check->options;
    struct procedure *self = check->self;
    struct node_heartbeat_request request;
    if (procedure_error(self) != ERROR_NONE)
        return procedure_error(self);
    node_heartbeat_request_init(&request);
    request.node_id = options->node_id;
    request.node_epoch = epoch;
    request.wall_clock_ms = executor_system_clock_ms(self->executor);
    request.software_version = slice_of(options->version);
    request.disk_total_bytes = request.disk_free_bytes = -1;
    request.metadata_level = CATALOG_LEVEL_NEWEST;
    request.wants_nodes = true;
    call_init(&check->call, options->caller, api_find(API_NODE_HEARTBEAT), controller_id,
              CALL_CONTROL, options->session_timeout_ms / 2);
    check->call.body = &request;
    check->call.done = answered;
    call_start(self->executor, &check->call);
    enum error error = operation_await(self, cancel, &check->call);
    if (error == ERROR_NONE && check->call.error == ERROR_NONE)
        error = answer_take(check, check->call.response, failure);
    call_done(&check->call);
    return error;
}

enum error releases_check_await(struct procedure *self, const struct releases_options *options,
                                struct failure *failure)
{
    struct check check = {.options = options,
                          .self = self,
                          .absent_id = -1,
                          .patient_until_ms =
                              executor_monotonic_ms(self->executor) + options->session_timeout_ms};
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE) {
        const struct catalog_node *own = catalog_node_find(options->catalog, options->node_id);
        int32_t controller_id = quorum_leader_id(options->quorum);
        /* A founder is not registered yet. An older controller registers it after a session. */
        bool can_ask = own != NULL && controller_id != options->node_id;
        if (can_ask && controller_id >= 0)
            error = ask_await(&check, controller_id, own->epoch, failure);
        if (error != ERROR_NONE || ((check.is_answered || !can_ask) &&
                                    catalog_level(options->catalog) >= CATALOG_LEVEL_NEWEST))
            break;
        error = pause_await(self, check.absent_id < 0 ? LOOK_MS : ASK_MS);
    }
    return error;
}
