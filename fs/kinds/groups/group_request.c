/* SPDX-License-Identifier: Apache-2.0 */
/* Requests to a group's coordinator on behalf of an op. */
#include "fs/kinds/groups/group_files.h"
#include "fs/process/inspector.h"
#include "fs/tree/own_inode.h"
#include "handle/ask/backend.h"

enum { ATTEMPT_MIN_MS = 50, CUT_OFF_WAIT_MS = 2000 };

struct coordinator_wait {
    void (*answered)(struct node_op *op);
    int64_t cut_off_ms; /* Since when the node has no controller; 0: it has one. */
    bool is_cut_off;    /* The request was given up because the node is cut off. */
    struct node_op *op; /* These four: see caller_ask. */
    struct work work;
    struct proc_question question;
    bool may_write;
};

static const struct op_state_class wait_class = {.size = sizeof(struct coordinator_wait)};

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
        return !own_inode_is_taken(op->op.tree, op->op.inode);
    return strcmp(verb, "open") == 0 ? !node_op_opens_to_change(op) : strcmp(verb, "readdir") == 0;
}

int64_t group_read_wait_ms(const struct tree *tree)
{
    return tree_answer_wait_ms(tree, CUT_OFF_WAIT_MS);
}

int64_t group_time_left_ms(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    int64_t now_ms = executor_monotonic_ms(tree_executor(tree));
    int64_t timeo_ms = tree->options.write_timeout_ms;
    if (op->retry_until_ms == 0)
        op->retry_until_ms =
            now_ms + (only_reads(op) ? tree_answer_wait_ms(tree, timeo_ms) : timeo_ms);
    return op->retry_until_ms - now_ms;
}

/* A node without a controller coordinates nothing and cannot know who does. So a reader waits only
 * as long as an election takes. A writer waits for timeo like any writer. */
static int64_t cut_off_left_ms(struct client_request *request)
{
    struct node_op *op = container_of(request, struct node_op, request);
    struct coordinator_wait *wait = request->context;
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
    struct coordinator_wait *wait = request->context;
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
    group_trouble_add(&op->request, &why);
    group_timed_out(op, why.failed ? error_text(op->request.error) : why.bytes);
    text_done(&why);
}

static void reader_refuse(struct node_op *op)
{
    group_timed_out(op, "this node is cut off from the controller");
}

static void caller_look(struct work *work)
{
    struct coordinator_wait *wait = container_of(work, struct coordinator_wait, work);
    wait->may_write = inspector_ask(&wait->question) != PROC_NO;
}

static void caller_looked(struct work *work)
{
    node_op_wake(container_of(work, struct coordinator_wait, work)->op);
}

static void caller_known(struct node_op *op)
{
    struct coordinator_wait *wait = op->request.context;
    wait->is_cut_off = false;
    if (wait->may_write)
        group_send(op, wait->answered);
    else
        reader_refuse(op);
}

/* The kernel looks a path up before it opens, makes or removes it, and does not say which follows.
 * The caller's system call does. A caller that cannot be looked at may be a writer. */
static void caller_ask(struct node_op *op)
{
    struct coordinator_wait *wait = op->request.context;
    wait->op = op;
    wait->question = (struct proc_question){.topic = PROC_SYSTEM_CALL,
                                            .thread = request_thread(op->op.tree, op->op.fuse)};
    wait->work = (struct work){.run = caller_look, .done = caller_looked};
    node_op_wait(op, caller_known);
    executor_work(tree_executor(op->op.tree), &wait->work);
}

static void request_ended(struct node_op *op)
{
    const struct coordinator_wait *wait = op->request.context;
    made_group_answer(op->op.tree, &op->request);
    if (wait->is_cut_off && op->op.verb == NULL && op->op.fuse != NULL)
        caller_ask(op);
    else if (wait->is_cut_off)
        reader_refuse(op);
    else if (op->request.timed_out)
        request_timed_out(op);
    else if (op->request.error == ERROR_UNSUPPORTED_VERSION && op->request.response == NULL)
        node_op_fail(op, ERROR_UNSUPPORTED_VERSION,
                     "the group's coordinator is too old: it has no request %s",
                     op->request.api->name);
    else
        wait->answered(op);
}

void group_send(struct node_op *op, void (*answered)(struct node_op *op))
{
    struct coordinator_wait *wait = node_op_state(op, &wait_class);
    if (wait == NULL)
        return;
    wait->answered = answered;
    op->request.context = wait;
    op->request.prepare = attempt_limit;
    op->request.should_retry = should_retry;
    node_op_send(op, group_time_left_ms(op), request_ended);
}

/* Reading must not create the topic of the groups. Without that topic there is no group. */
static void send_if_groups_exist(struct node_op *op, void (*answered)(struct node_op *op))
{
    if (client_groups_exist(op->op.tree->broker)) {
        group_send(op, answered);
        return;
    }
    op->request.error = ERROR_GROUP_ID_NOT_FOUND;
    answered(op);
}

void group_look(struct node_op *op, struct slice id, void (*answered)(struct node_op *op))
{
    if (!node_op_request(op, API_DESCRIBE_GROUPS, DESCRIBE_GROUPS_VERSION))
        return;
    if (client_group_describe_fill(&op->request, id))
        send_if_groups_exist(op, answered);
    else
        node_op_done(op, ERROR_OUT_OF_MEMORY);
}

void group_fetch(struct node_op *op, struct slice id, struct slice topic, int32_t index,
                 void (*answered)(struct node_op *op))
{
    if (!node_op_request(op, API_OFFSET_FETCH, OFFSET_FETCH_VERSION))
        return;
    if (client_group_positions_fill(&op->request, id, topic, index))
        send_if_groups_exist(op, answered);
    else
        node_op_done(op, ERROR_OUT_OF_MEMORY);
}

const group_offsets *group_fetched(struct node_op *op)
{
    static const group_offsets nothing;
    if (op->request.error == ERROR_NONE)
        return client_group_offsets(&op->request);
    if (op->request.error == ERROR_GROUP_ID_NOT_FOUND)
        return &nothing;
    node_op_done(op, op->request.error);
    return NULL;
}

void group_topics_refresh(struct node_op *op, void (*then)(struct node_op *op))
{
    const group_offsets *offsets = group_fetched(op);
    struct slice name = SLICE_NULL;
    uint32_t lacking = 0;
    if (offsets == NULL)
        return;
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
    if (lacking == 0)
        then(op);
    else if (lacking == 1 && topic_name_valid(name))
        node_op_refresh(op, FOREIGN_TOPIC, name, REFRESH_ALWAYS, then);
    else
        node_op_refresh(op, FOREIGN_TOPICS, SLICE_EMPTY, REFRESH_ALWAYS, then);
}
