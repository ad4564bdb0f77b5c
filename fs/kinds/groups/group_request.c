/* SPDX-License-Identifier: Apache-2.0 */
/* Requests to a group's coordinator on behalf of an op. */
#include "fs/kinds/groups/group_files.h"
#include "fs/kinds/records/kinds_state.h"
#include "fs/process/inspector.h"
#include "fs/tree/own_inode.h"
#include "handle/ask/backend.h"

enum {
    ATTEMPT_MIN_MS = 50,
    CUT_OFF_WAIT_MS = 2000,
    QUEUED_MS = 100,      /* A look-up that comes so soon after another has waited behind it, */
    QUEUED_WAIT_MS = 100, /* and gets only this much more. */
};

/* It lasts for all requests of the op, and their callbacks use it. */
struct coordinator_wait {
    int64_t cut_off_ms; /* Since when the node has no controller; 0: it has one. */
    bool is_cut_off;    /* The request was given up because the node is cut off. */
    pid_t caller;       /* These two: see caller_look. */
    bool may_write;
};

static struct coordinator_wait *wait_of(struct client_request *request)
{
    static const struct op_state_class class = {.size = sizeof(struct coordinator_wait)};
    return node_op_state(container_of(request, struct node_op, request), &class);
}

struct slice group_id_of(const struct inode *inode)
{
    while (inode->class != &group_class)
        inode = inode->parent;
    return inode_name(inode);
}

static bool only_reads(const struct node_op *op)
{
    const char *verb = op->op.verb;
    if (verb == NULL) /* A look-up or a stat(2). Each writer has an inode of its own. */
        return !own_inode_has_writer(op->op.inode);
    return strcmp(verb, "open") == 0 ? !node_op_opens_to_change(op) : strcmp(verb, "readdir") == 0;
}

int64_t group_read_wait_ms(const struct tree *tree)
{
    return tree_answer_wait_ms(tree, CUT_OFF_WAIT_MS);
}

static bool is_look_up(const struct node_op *op)
{
    return op->op.verb == NULL && op->op.name != NULL && op->op.fuse != NULL;
}

/* The kernel sends the look-ups of one directory in turn, and an outage is waited for once. One
 * look-up gets its whole time again after each timeo, in case the coordinator is only far away. */
static bool has_waited_in_queue(const struct node_op *op, int64_t now_ms)
{
    const struct tree *tree = op->op.tree;
    return is_look_up(op) && now_ms < tree->kinds->group_queue_until_ms &&
           now_ms - tree->kinds->group_waited_ms < tree->options.write_timeout_ms;
}

int64_t group_time_left_ms(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    int64_t now_ms = executor_monotonic_ms(tree_executor(tree));
    int64_t timeo_ms = tree->options.write_timeout_ms;
    if (op->retry_until_ms == 0 && has_waited_in_queue(op, now_ms))
        op->retry_until_ms = now_ms + QUEUED_WAIT_MS;
    else if (op->retry_until_ms == 0)
        op->retry_until_ms =
            now_ms + (only_reads(op) ? tree_answer_wait_ms(tree, timeo_ms) : timeo_ms);
    return op->retry_until_ms - now_ms;
}

/* A node without a controller coordinates nothing and cannot know who does. So a reader waits only
 * as long as an election takes. A writer waits for timeo like any writer. */
static int64_t cut_off_left_ms(struct client_request *request)
{
    struct node_op *op = container_of(request, struct node_op, request);
    struct coordinator_wait *wait = wait_of(request);
    int64_t now_ms = executor_monotonic_ms(request->broker->executor);
    if (!tree_can(op->op.tree)->is_cut_off(request->broker) || op->op.complete || wait->may_write ||
        !only_reads(op)) {
        wait->cut_off_ms = 0;
        return INT64_MAX;
    }
    if (wait->cut_off_ms == 0)
        wait->cut_off_ms = now_ms;
    return wait->cut_off_ms + CUT_OFF_WAIT_MS - now_ms;
}

static enum error attempt_limit(struct client_request *request, int32_t wait_ms)
{
    int64_t left_ms = cut_off_left_ms(request);
    (void)wait_ms;
    int64_t most_ms = client_backend(request->broker)->answer_wait_ms;
    request->attempt_ms = left_ms < most_ms ? left_ms : most_ms;
    if (request->attempt_ms < ATTEMPT_MIN_MS)
        request->attempt_ms = ATTEMPT_MIN_MS;
    return ERROR_NONE;
}

static bool should_retry(struct client_request *request, enum error error)
{
    struct coordinator_wait *wait = wait_of(request);
    wait->is_cut_off = error_is_retriable(error) && cut_off_left_ms(request) <= 0;
    return error_is_retriable(error) && !wait->is_cut_off;
}

void group_timed_out(struct node_op *op, const char *why)
{
    if (op->op.verb == NULL)
        op->op.verb = "lookup"; /* Only ops with a verb get a line in .errors. */
    node_op_fail(op, ERROR_REQUEST_TIMED_OUT, "the group's coordinator does not answer: %s", why);
}

void group_trouble_add(const struct client_request *request, struct text *reason)
{
    if (!client_trouble_add(request->broker, &request->target, reason))
        text_add(reason, "%s", error_text(request->error));
}

static void request_timed_out(struct node_op *op)
{
    struct text why = {0};
    struct tree *tree = op->op.tree;
    int64_t now_ms = executor_monotonic_ms(tree_executor(tree));
    if (is_look_up(op))
        tree->kinds->group_queue_until_ms = now_ms + QUEUED_MS;
    if (is_look_up(op) && now_ms - op->op.started_ns / 1000000 > tree->options.write_timeout_ms / 2)
        tree->kinds->group_waited_ms = now_ms;
    group_trouble_add(&op->request, &why);
    group_timed_out(op, why.failed ? error_text(op->request.error) : why.bytes);
    text_done(&why);
}

/* The kernel looks a path up before it opens, makes or removes it, and does not say which follows.
 * The caller's system call does. A caller that cannot be looked at may be a writer. */
static void caller_look(void *context)
{
    struct coordinator_wait *wait = context;
    struct proc_question question = {.topic = PROC_SYSTEM_CALL, .thread = wait->caller};
    wait->may_write = inspector_ask(&question) != PROC_NO;
}

bool group_send_await(struct node_op *op)
{
    struct coordinator_wait *wait = wait_of(&op->request);
    if (wait == NULL)
        return false;
    op->request.prepare = attempt_limit;
    op->request.should_retry = should_retry;
    do {
        wait->is_cut_off = false;
        if (!node_op_send_await(op, group_time_left_ms(op)))
            return false;
        made_group_answer(op->op.tree, &op->request);
        if (wait->is_cut_off && op->op.verb == NULL && op->op.fuse != NULL) {
            wait->caller = request_thread(op->op.tree, op->op.fuse);
            if (work_await(&op->procedure, WORK_REQUEST, caller_look, wait) != ERROR_NONE)
                return false;
        }
    } while (wait->is_cut_off && wait->may_write);
    if (wait->is_cut_off)
        group_timed_out(op, "this node is cut off from the controller");
    else if (op->request.timed_out)
        request_timed_out(op);
    else if (op->request.error == ERROR_MEMORY_LIMIT)
        node_op_fail(op, ERROR_MEMORY_LIMIT,
                     "the memory limit of the group's coordinator leaves no room for more groups "
                     "or offsets: delete some, or see .health");
    else if (op->request.error == ERROR_UNSUPPORTED_VERSION && op->request.response == NULL)
        node_op_fail(op, ERROR_UNSUPPORTED_VERSION,
                     "the group's coordinator is too old: it has no request %s",
                     op->request.api->name);
    return !op->op.complete;
}

/* Reading must not create the topic of the groups. Without that topic there is no group. */
static bool read_send_await(struct node_op *op)
{
    if (client_groups_exist(op->op.tree->broker))
        return group_send_await(op);
    op->request.error = ERROR_GROUP_ID_NOT_FOUND;
    return true;
}

bool group_look_await(struct node_op *op, struct slice id)
{
    (void)node_op_request(op, API_DESCRIBE_GROUPS, DESCRIBE_GROUPS_VERSION);
    if (client_group_describe_fill(&op->request, id))
        return read_send_await(op);
    node_op_done(op, ERROR_OUT_OF_MEMORY);
    return false;
}

enum error group_look_error(const struct node_op *op)
{
    return op->request.error == ERROR_TOPIC_AUTHORIZATION_FAILED ? ERROR_NONE : op->request.error;
}

const group_description *group_describe_await(struct node_op *op)
{
    if (!group_look_await(op, group_id_of(op->op.inode)))
        return NULL;
    if (op->request.error == ERROR_NONE)
        group_description_rehearse(op, client_group_description(&op->request));
    else
        node_op_done(op, op->request.error);
    return op->op.complete ? NULL : client_group_description(&op->request);
}

const group_offsets *group_fetch_await(struct node_op *op, struct slice topic, int32_t index)
{
    static const group_offsets nothing;
    (void)node_op_request(op, API_OFFSET_FETCH, OFFSET_FETCH_VERSION);
    if (!client_group_positions_fill(&op->request, group_id_of(op->op.inode), topic, index)) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return NULL;
    }
    ((struct offset_fetch_request *)op->request.body)->with_times = true;
    if (!read_send_await(op))
        return NULL;
    if (op->request.error == ERROR_NONE)
        return client_group_offsets(&op->request);
    if (op->request.error == ERROR_GROUP_ID_NOT_FOUND)
        return &nothing;
    node_op_done(op, op->request.error);
    return NULL;
}

bool group_topics_refresh_await(struct node_op *op, const group_offsets *offsets)
{
    struct slice name = SLICE_NULL;
    uint32_t lacking = 0;
    for (uint32_t i = 0; i < offsets->topics_count; i++) {
        const struct offset_fetch_response_topics *topic = &offsets->topics[i];
        const struct catalog_topic *known =
            catalog_topic_find(op->op.tree->broker->catalog, topic->name);
        bool is_known = known != NULL;
        for (uint32_t k = 0; is_known && k < topic->partitions_count; k++)
            is_known = topic->partitions[k].partition_index < (int64_t)known->partition_count;
        name = is_known ? name : topic->name;
        lacking += !is_known;
    }
    if (lacking == 1 && topic_name_valid(name))
        return node_op_refresh_await(op, FOREIGN_TOPIC, name, REFRESH_ALWAYS);
    return lacking == 0 || node_op_refresh_await(op, FOREIGN_TOPICS, SLICE_EMPTY, REFRESH_ALWAYS);
}
