/* SPDX-License-Identifier: Apache-2.0 */
/* Ops that wait for the registry. The registry outlives the mount, so a call lets go of its op when
 * the mount ends. */
#include "fs/kinds/schemas/schemas.h"
#include "fs/kinds/schemas/written.h"
#include "fs/tree/kept.h"
#include "handle/security/access.h"
#include "registry/rights.h"

enum { LOOK_MS = 50, ARENA_BYTES_MAX = 256 << 20 };

struct schemas_call {
    struct node_op *op; /* Referenced. NULL: the mount has ended. */
    struct broker *broker;
    struct timer look;
    struct registry_wait wait;
    struct registry_question question;
    void (*each)(struct node_op *op, const struct registry_item *item);
    void (*next)(struct node_op *op, bool has_items);
    bool has_items;
    struct registry_request request;
    struct arena arena; /* The texts of the request. */
    struct work work;
    enum error error;
    struct schema_problem problem;
};

static void op_leave(struct schemas_call *call)
{
    executor_timer_stop(call->broker->executor, &call->look);
    if (call->op == NULL)
        return;
    struct tree *tree = call->op->op.tree;
    op_unref(&call->op->op);
    call->op = NULL;
    atomic_fetch_sub_explicit(&tree->operations, 1, memory_order_release);
}

static bool is_awaited(const struct schemas_call *call)
{
    return call->op != NULL && !call->op->op.complete;
}

static void look(struct timer *timer)
{
    struct schemas_call *call = container_of(timer, struct schemas_call, look);
    if (is_awaited(call) && call->op->op.tree->closing)
        node_op_done(call->op, ERROR_CLOSING);
    if (is_awaited(call))
        executor_timer_start(call->broker->executor, timer, LOOK_MS);
    else
        op_leave(call);
}

static struct schemas_call *call_new(struct node_op *op)
{
    struct schemas_call *call = memory_allocate(sizeof *call);
    if (call == NULL) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return NULL;
    }
    call->op = op;
    call->broker = op->op.tree->broker;
    call->look.fire = look;
    arena_init(&call->arena, ARENA_BYTES_MAX);
    atomic_fetch_add_explicit(&op->op.references, 1, memory_order_relaxed);
    atomic_fetch_add_explicit(&op->op.tree->operations, 1, memory_order_relaxed);
    executor_timer_start(call->broker->executor, &call->look, LOOK_MS);
    return call;
}

static void call_end(struct schemas_call *call, enum error error, struct slice reason)
{
    if (is_awaited(call) && error != ERROR_NONE && reason.size > 0)
        node_op_fail(call->op, error, "%.*s", SLICE_PRINT(reason));
    else if (is_awaited(call))
        node_op_done(call->op, error);
    op_leave(call);
    registry_request_done(&call->request);
    arena_done(&call->arena);
    memory_free(call);
}

static bool slice_keep(struct schemas_call *call, struct slice *slice)
{
    bool is_null = slice_is_null(*slice);
    *slice = arena_copy(&call->arena, *slice);
    return is_null || !slice_is_null(*slice);
}

static void item_given(struct registry_question *question, const struct registry_item *item)
{
    struct schemas_call *call = container_of(question, struct schemas_call, question);
    call->has_items = true;
    if (is_awaited(call) && call->each != NULL)
        call->each(call->op, item);
}

static void asked(struct registry_question *question, enum error error, const char *reason)
{
    struct schemas_call *call = container_of(question, struct schemas_call, question);
    if (error == ERROR_NONE && is_awaited(call))
        call->next(call->op, call->has_items);
    call_end(call, error, slice_of(reason));
}

void schemas_ask(struct node_op *op, const struct registry_question *wanted,
                 void (*each)(struct node_op *op, const struct registry_item *item),
                 void (*next)(struct node_op *op, bool has_items))
{
    struct schemas_call *call = call_new(op);
    if (call == NULL)
        return;
    call->each = each;
    call->next = next;
    call->question = *wanted;
    call->question.each = item_given;
    call->question.done = asked;
    if (slice_keep(call, &call->question.subject))
        registry_ask(call->broker->registry, &call->question);
    else
        call_end(call, ERROR_OUT_OF_MEMORY, SLICE_NULL);
}

static void answered(struct registry_request *request)
{
    struct schemas_call *call = container_of(request, struct schemas_call, request);
    const char *message = request->message.size == 0 ? "" : request->message.bytes;
    call_end(call, request->error,
             slice_from(message, request->error == ERROR_NOT_FOUND ? 0 : strcspn(message, "\n")));
}

static struct schemas_call *request_new(struct node_op *op, const struct registry_request *wanted)
{
    struct schemas_call *call = call_new(op);
    if (call == NULL)
        return NULL;
    struct registry_request *request = &call->request;
    *request = *wanted;
    request->principal = op->op.user == NULL ? SLICE_NULL : slice_of(op->op.user->name);
    request->host = guard_host(op->op.user);
    request->done = answered;
    if (slice_keep(call, &request->subject) && slice_keep(call, &request->text) &&
        slice_keep(call, &request->settings.compatibility) && slice_keep(call, &request->principal))
        return call;
    call_end(call, ERROR_OUT_OF_MEMORY, SLICE_NULL);
    return NULL;
}

void schemas_change(struct node_op *op, const struct registry_request *wanted)
{
    struct schemas_call *call = request_new(op, wanted);
    if (call != NULL)
        registry_request_start(call->broker->registry, &call->request);
}

static void written_run(struct work *work)
{
    struct schemas_call *call = container_of(work, struct schemas_call, work);
    call->error = written_read(call->request.text, &call->arena, &call->request, &call->problem);
}

/* False: the op has failed. */
static bool references_allowed(struct schemas_call *call)
{
    const struct registry_user user = {.broker = call->broker, .principal = node_op_user(call->op)};
    const struct registry_reference *denied =
        registry_denied_reference(call->broker->registry, &user, &call->request);
    if (denied == NULL)
        return true;
    struct registry_demand demand = registry_demand_of(RIGHT_READ, denied->subject);
    node_op_fail(call->op,
                 demand.resource == ACL_TOPIC ? ERROR_TOPIC_AUTHORIZATION_FAILED
                                              : ERROR_CLUSTER_AUTHORIZATION_FAILED,
                 "%.*s needs %s on %s %.*s for a reference", SLICE_PRINT(user.principal),
                 acl_word_name(ACL_WORD_OPERATION, (int)demand.operation),
                 acl_word_name(ACL_WORD_RESOURCE, (int)demand.resource), SLICE_PRINT(demand.name));
    return false;
}

static void references_known(struct registry_wait *wait, enum error error)
{
    struct schemas_call *call = container_of(wait, struct schemas_call, wait);
    if (error == ERROR_NONE && is_awaited(call) && references_allowed(call))
        registry_request_start(call->broker->registry, &call->request);
    else
        call_end(call, error, SLICE_NULL);
}

static void written_done(struct work *work)
{
    struct schemas_call *call = container_of(work, struct schemas_call, work);
    call->look.fire = look;
    call->wait.done = references_known;
    if (!is_awaited(call) ||
        (call->error != ERROR_NONE && call->problem.is_cut_off && call->op->may_go_on))
        call_end(call, ERROR_NONE, SLICE_NULL);
    else if (call->error != ERROR_NONE)
        call_end(call, call->error, slice_of(call->problem.reason));
    else if (call->request.reference_count > 0 && call->op->op.caller != NULL)
        registry_refresh(call->broker->registry, &call->wait);
    else
        registry_request_start(call->broker->registry, &call->request);
}

/* The mount waits for its own job of the pool, which is short. */
static void look_later(struct timer *timer)
{
    executor_timer_start(container_of(timer, struct schemas_call, look)->broker->executor, timer,
                         LOOK_MS);
}

void schemas_register(struct node_op *op, struct slice subject)
{
    const struct registry_request wanted = {
        .action = REGISTRY_REGISTER, .subject = subject, .text = op->input};
    struct schemas_call *call = request_new(op, &wanted);
    if (call == NULL)
        return;
    call->look.fire = look_later;
    call->work = (struct work){.run = written_run, .done = written_done};
    executor_work(call->broker->executor, &call->work);
}

void schemas_resume(struct tree *tree)
{
    if (slice_is_null(kept_left(tree->kept, KEPT_SCHEMA_CHANGE, 0)))
        return;
    kept_drop(tree->kept, KEPT_SCHEMA_CHANGE, 0);
    registry_end_transaction(tree->broker->registry);
}
