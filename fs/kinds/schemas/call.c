/* SPDX-License-Identifier: Apache-2.0 */
/* Ops that wait for the registry. Its calls cannot be cancelled, so the procedure of an interrupted
 * op waits for the answer, or for the registry's stop. */
#include "fs/kinds/schemas/schemas.h"
#include "fs/kinds/schemas/written.h"
#include "fs/tree/kept.h"
#include "handle/security/access.h"
#include "registry/rights.h"

enum { ARENA_BYTES_MAX = 256 << 20 };

/* ---- questions ---- */

struct awaited_question {
    struct registry_question question;
    struct node_op *op;
    void (*each)(struct node_op *op, const struct registry_item *item);
    bool has_items;
};

static void item_given(struct registry_question *question, const struct registry_item *item)
{
    struct awaited_question *awaited = container_of(question, struct awaited_question, question);
    awaited->has_items = true;
    if (!awaited->op->op.complete && awaited->each != NULL)
        awaited->each(awaited->op, item);
}

static void question_ended(struct registry_question *question, enum error error, const char *reason)
{
    struct node_op *op = container_of(question, struct awaited_question, question)->op;
    if (error != ERROR_NONE && !op->op.complete)
        node_op_fail(op, error, "%s", reason);
    procedure_resume(&op->procedure);
}

bool schemas_ask_await(struct node_op *op, const struct registry_question *wanted,
                       void (*each)(struct node_op *op, const struct registry_item *item))
{
    struct awaited_question awaited = {.question = *wanted, .op = op, .each = each};
    awaited.question.each = item_given;
    awaited.question.done = question_ended;
    registry_ask(op->op.tree->broker->registry, &awaited.question);
    (void)operation_await(&op->procedure, NULL, NULL);
    if (!op->op.complete && wanted->kind == QUESTION_VERSION && !awaited.has_items)
        node_op_done(op, ERROR_NOT_FOUND);
    return !op->op.complete;
}

/* ---- changes ---- */

struct awaited_change {
    struct registry_request request;
    struct procedure *waiter;
};

static void change_ended(struct registry_request *request)
{
    procedure_resume(container_of(request, struct awaited_change, request)->waiter);
}

void schemas_change_await(struct node_op *op, const struct registry_request *wanted)
{
    struct awaited_change awaited = {*wanted, &op->procedure};
    struct registry_request *request = &awaited.request;
    request->principal = op->op.user == NULL ? SLICE_NULL : slice_of(op->op.user->name);
    request->host = guard_host(op->op.user);
    request->done = change_ended;
    registry_request_start(op->op.tree->broker->registry, request);
    if (operation_await(&op->procedure, NULL, NULL) == ERROR_NONE) {
        const char *message = request->message.bytes;
        if (request->error == ERROR_NONE || request->error == ERROR_NOT_FOUND ||
            request->message.size == 0)
            node_op_done(op, request->error);
        else
            node_op_fail(op, request->error, "%.*s", (int)strcspn(message, "\n"), message);
    }
    registry_request_done(request);
}

struct registration {
    struct registry_request request;
    struct arena arena; /* The texts of the request. */
    struct schema_problem problem;
    bool only_parses; /* A Protobuf file has no end but its close(2). */
};

static enum error registration_parse(void *context)
{
    struct registration *own = context;
    if (!own->only_parses)
        return written_read(own->request.text, &own->arena, &own->request, &own->problem);
    struct schema *schema = NULL;
    enum error error =
        schema_parse(SCHEMA_PROTOBUF, own->request.text, NULL, 0, &schema, &own->problem);
    if (error == ERROR_NONE)
        schema_release(schema);
    if (error == ERROR_OUT_OF_MEMORY)
        return schema_refuse(&own->problem, error, "there is no memory to parse the schema");
    return error == ERROR_MALFORMED ? ERROR_INVALID_RECORD : error;
}

/* Fails the op if its user may not read a schema that the request refers to. */
static bool references_check_await(struct node_op *op, const struct registry_request *request)
{
    struct broker *broker = op->op.tree->broker;
    if (request->reference_count == 0 || op->op.caller == NULL)
        return true;
    enum error error = registry_refresh_await(&op->procedure, broker->registry);
    if (error != ERROR_NONE && !op->op.complete)
        node_op_done(op, error);
    if (error != ERROR_NONE)
        return false;
    const struct registry_user user = {.broker = broker, .principal = node_op_user(op)};
    const struct registry_reference *denied =
        registry_denied_reference(broker->registry, &user, request);
    if (denied == NULL)
        return true;
    struct registry_demand demand = registry_demand_of(RIGHT_READ, denied->subject);
    node_op_fail(op,
                 demand.resource == ACL_TOPIC ? ERROR_TOPIC_AUTHORIZATION_FAILED
                                              : ERROR_CLUSTER_AUTHORIZATION_FAILED,
                 "%.*s needs %s on %s %.*s for a reference", SLICE_PRINT(user.principal),
                 acl_word_name(ACL_WORD_OPERATION, (int)demand.operation),
                 acl_word_name(ACL_WORD_RESOURCE, (int)demand.resource), SLICE_PRINT(demand.name));
    return false;
}

void schemas_register_await(struct node_op *op, struct slice subject)
{
    struct registration own = {
        .request = {.action = REGISTRY_REGISTER, .subject = subject, .text = op->input},
        .only_parses = op->may_go_on && written_is_protobuf(op->input)};
    if (own.only_parses && !op->seems_whole) { /* A full buffer may end within a word. */
        const uint8_t *newline = memrchr(op->input.data, '\n', op->input.size);
        own.request.text.size = newline == NULL ? 0 : (size_t)(newline + 1 - op->input.data);
    }
    arena_init(&own.arena, ARENA_BYTES_MAX);
    enum error error = work_result_await(&op->procedure, WORK_REQUEST, registration_parse, &own);
    if (!op->op.complete) {
        if (error == ERROR_NONE ? own.only_parses : own.problem.is_cut_off && op->may_go_on)
            node_op_done(op, ERROR_NONE);
        else if (error != ERROR_NONE)
            node_op_fail(op, error, "%s", own.problem.reason);
        else if (references_check_await(op, &own.request))
            schemas_change_await(op, &own.request);
    }
    arena_done(&own.arena);
}
