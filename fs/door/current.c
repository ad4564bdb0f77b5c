/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the controller how far its catalog is, and waits until this node has applied as much. */
#include "fs/door/current.h"

#include "base/backoff.h"
#include "fs/sources/lag.h"
#include "fs/tree/lockout.h"
#include "handle/broker.h"
#include "partition/partition.h"
#include "wire/api_node_heartbeat.h"

enum {
    STRICT_WAIT_MS = 10000, /* It outlasts the election of a controller. */
    LENIENT_WAIT_MS = 1000,
    ANSWER_MS = 1000,
    PAUSE_MS_MAX = 100,
    STALLED_CHECKS_MAX = 3,
};

static bool leads_to_records(const char *path)
{
    const char *rest = strchrnul(path, '/');
    rest += strspn(rest, "/");
    struct slice second = slice_from(rest, strcspn(rest, "/"));
    return path[0] != '.' && second.size > 0 && !slice_equals_text(second, ".config") &&
           !slice_equals_text(second, ".info");
}

static bool is_strict(const struct session *session)
{
    return (session->action == FILES_OPEN || session->action == FILES_OPEN_DIRECTORY) &&
           (session->front_end->serves_operators ? leads_to_records(session->rest)
                                                 : !path_tells_of_node(session->rest));
}

static bool is_controller(const struct broker *broker)
{
    return broker_controller_id(broker) == broker->node_id &&
           partition_table_is_leased(broker->partitions);
}

/* Every release answers a heartbeat without a registration with the controller's index, and changes
 * nothing. -1: no controller has answered, or the op is complete. */
static int64_t controller_index_await(struct node_op *op)
{
    struct broker *broker = op->op.tree->broker;
    int32_t controller_id = broker_controller_id(broker);
    if (controller_id < 0 || controller_id == broker->node_id)
        return is_controller(broker) ? 0 : -1;
    struct node_heartbeat_request *body = node_op_request(op, API_NODE_HEARTBEAT, 0);
    body->node_id = broker->node_id;
    body->node_epoch = body->applied_index = -1;
    op->request.user = SLICE_NULL;
    op->request.target = client_to_node(controller_id);
    op->request.should_retry = client_never_retry;
    if (!node_op_send_await(op, ANSWER_MS) || op->request.error != ERROR_NONE)
        return -1;
    const struct node_heartbeat_response *response = op->request.response;
    enum error error = error_from_kafka(response->error_code);
    return error == ERROR_STALE_BROKER_EPOCH || error == ERROR_BROKER_ID_NOT_REGISTERED
               ? response->applied_index
               : -1;
}

static void catch_up_run(struct node_op *op)
{
    const struct broker *broker = op->op.tree->broker;
    char cause[CLUSTER_CAUSE_BYTES];
    int64_t index = -1, pause_ms = 0;
    int64_t until_ms = executor_monotonic_ms(broker->executor) +
                       (op->must_be_current ? STRICT_WAIT_MS : LENIENT_WAIT_MS);
    do {
        /* Without a lease no answer is likely, and `topicfs status` reads many files. */
        if (index < 0 && (op->must_be_current || partition_table_is_leased(broker->partitions)))
            index = controller_index_await(op);
        if (op->op.complete)
            return;
        bool is_current = index >= 0 && catalog_applied_index(broker->catalog) >= index;
        bool is_late = executor_monotonic_ms(broker->executor) >= until_ms;
        if (is_current || (!op->must_be_current && (is_late || index < 0)))
            node_op_done(op, ERROR_NONE);
        else if (op->must_be_current && cluster_cause_locked_out(broker, cause))
            node_op_fail(op, ERROR_PENDING, "%s", cause);
        else if (is_late)
            node_op_fail(op, ERROR_PENDING, CUT_OFF_REASON);
        pause_ms = backoff_next(pause_ms, 1, PAUSE_MS_MAX);
    } while (!op->op.complete && node_op_pause_await(op, pause_ms));
}

static void catch_up_start(struct node_op *op)
{
    node_op_spawn(op, catch_up_run);
}

static void catch_up_call(struct session *session)
{
    struct node_op *op = node_op_new(session->tree, session_as_request(session),
                                     session->tree->root, "open", op_reply_status);
    op->must_be_current = is_strict(session);
    node_op_run(op, NEED_SEE, catch_up_start);
}

bool session_may_be_behind(const struct session *session)
{
    const struct broker *broker = session->tree->broker;
    return !session->has_caught_up && !session->accepts_stale &&
           catalog_node_count(broker->catalog) > 1 && !is_controller(broker);
}

void session_catch_up(struct session *session, session_function *then)
{
    session->has_caught_up = true;
    session_step(session, catch_up_call, then);
}

const char *session_check_stall(struct session *session)
{
    /* A step on the pool may be changing the file and the position. */
    const struct open_file *file = session->is_working ? NULL : session->file;
    if (session->accepts_stale || file == NULL || file->is_writable ||
        !(file->inode->class->follows || file->ops->changes_by_reading))
        return NULL;
    const char *reason = session->position == session->checked_position
                             ? source_stall_reason(session->tree, file->inode)
                             : NULL;
    session->checked_position = session->position;
    session->stalled_checks = reason == NULL ? 0 : session->stalled_checks + 1;
    return session->stalled_checks >= STALLED_CHECKS_MAX ? reason : NULL;
}
