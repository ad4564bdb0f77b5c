/* SPDX-License-Identifier: Apache-2.0 */
/* .acls: the access rules, one a line (secure/acl_line.h). Each line that is written adds a rule,
 * or removes one. All lines are checked before the first one takes effect. */
#include "handle/security/acls.h"
#include "base/assertion.h"
#include "base/typed_text.h"
#include "fs/kinds/directories.h"
#include "fs/kinds/values/small_file.h"
#include "secure/acl_line.h"
#include "wire/api_create_acls.h"
#include "wire/api_delete_acls.h"

enum {
    CREATE_ACLS_VERSION = 3,
    DELETE_ACLS_VERSION = 3,
    TEXT_BYTES_MAX = 4 << 20,
    REQUEST_RULES_MAX = 64, /* DeleteAcls goes through all stored rules for each of them. */
};

/* ---- reading ---- */

static void add_rule(void *context, const struct acl_pattern *pattern, const struct acl_rule *rule)
{
    acl_line_format(pattern, rule, ACL_LINE_LISTED, context);
    text_add(context, "\n");
}

static void acls_render(struct node_op *op)
{
    acls_each(op->op.tree->broker, add_rule, &op->text);
    node_op_done(op, ERROR_NONE);
}

/* ---- checking ---- */

static const char *line_problem(const struct node_op *op, struct slice text)
{
    const struct broker *broker = op->op.tree->broker;
    struct acl_line line;
    const char *problem = acl_line_parse(text, &line);
    if (problem == NULL && !line.removes)
        problem = acls_level_problem(broker, &line.rule);
    /* A stored rule can be written back and removed, even if it matches nothing. */
    if (problem != NULL || acls_value(broker, &line.pattern, &line.rule) != NULL)
        return problem;
    /* The write has found the rule, so the program before has removed it. */
    if (line.removes && op->op.is_again && !op->only_checks)
        return NULL;
    if (line.doubt != NULL && !acls_is_known_user(broker, line.rule.principal))
        return line.doubt;
    return line.removes ? "there is no such rule: cat .acls shows them"
                        : acls_mistake(broker, &line.pattern, &line.rule);
}

/* True when the op was completed. */
static bool input_refused(struct node_op *op)
{
    const struct broker *broker = op->op.tree->broker;
    struct slice text;
    const char *problem = NULL;
    struct typed_text reader = typed_text_start(op->input, TYPED_SETTINGS);
    enum error error = acls_change_problem(broker, &problem);
    if (error != ERROR_NONE) {
        node_op_fail(op, error, "%s", problem);
        return true;
    }
    while (problem == NULL && typed_text_next(&reader, &text))
        problem = line_problem(op, text);
    if (problem == NULL)
        problem = reader.problem;
    if (problem != NULL)
        node_op_fail(op, ERROR_INVALID_REQUEST, "line %u: %s", reader.line, problem);
    return problem != NULL;
}

/* ---- storing: one request for each run of lines that all add or all remove ----
 *
 * A DENY may limit an earlier line, and the node may die between two requests. So a first pass adds
 * such rules, and a second one takes all lines in their order. */

/* op->number lines are done, and op->value bytes. In the first pass it is below 0, and counts from
 * one byte behind the end. */
static struct typed_text reader_resume(const struct node_op *op)
{
    size_t done = (size_t)(op->value < 0 ? op->value + (int64_t)op->input.size + 1 : op->value);
    return (struct typed_text){.rest = slice_from(op->input.data + done, op->input.size - done),
                               .kind = TYPED_SETTINGS,
                               .line = (uint32_t)op->number};
}

static void reader_save(struct node_op *op, struct typed_text reader, bool is_first_pass)
{
    op->value = (is_first_pass ? -1 : (int64_t)op->input.size) - (int64_t)reader.rest.size;
    op->number = reader.line;
}

/* A rule for the cluster keeps its place, because it may take the writer's own right away. */
static bool comes_first(const struct acl_line *line)
{
    return !line->removes && line->rule.permission == ACL_DENY &&
           line->pattern.resource != ACL_CLUSTER;
}

/* False at the end of the pass. The lines were checked before. */
static bool line_next(const struct node_op *op, struct typed_text *reader,
                      struct acl_line *ret_line)
{
    for (struct slice text; typed_text_next(reader, &text);) {
        const char *problem = acl_line_parse(text, ret_line);
        ASSERT(problem == NULL);
        if (op->value >= 0 || comes_first(ret_line))
            return true;
    }
    return false;
}

/* Moves on by one rule. False: it was refused, and the op is complete. */
static bool rule_answered(struct node_op *op, int16_t error_code, struct slice message)
{
    char reason[sizeof op->reason];
    struct acl_line line;
    struct typed_text reader = reader_resume(op);
    bool has_line = line_next(op, &reader, &line);
    ASSERT(has_line);
    reader_save(op, reader, op->value < 0);
    if (error_code == 0)
        return true;
    (void)snprintf(reason, sizeof reason, "line %u: %.*s; cat .acls shows which rules are in force",
                   reader.line, SLICE_PRINT(message));
    return !node_op_refused(op, error_code, slice_of(reason));
}

static void store_next(struct node_op *op);

static void rules_made(struct node_op *op)
{
    const struct create_acls_response *response = op->request.response;
    for (uint32_t i = 0; i < response->results_count; i++)
        if (!rule_answered(op, response->results[i].error_code, response->results[i].error_message))
            return;
    store_next(op);
}

static void rules_removed(struct node_op *op)
{
    const struct delete_acls_response *response = op->request.response;
    for (uint32_t i = 0; i < response->filter_results_count; i++) {
        const struct delete_acls_response_delete_acls_filter_result *result =
            &response->filter_results[i];
        /* A removal that the quorum did not take has its error at the rule. */
        bool has_match = result->matching_acls_count > 0;
        if (has_match ? !rule_answered(op, result->matching_acls[0].error_code,
                                       result->matching_acls[0].error_message)
                      : !rule_answered(op, result->error_code, result->error_message))
            return;
    }
    store_next(op);
}

/* False: out of memory. */
static bool rules_make(struct node_op *op, const struct acl_line *lines, uint32_t count)
{
    struct create_acls_request *body = op->request.body;
    body->creations = arena_allocate_array(&op->request.arena, count, sizeof *body->creations);
    if (body->creations == NULL)
        return false;
    for (uint32_t i = 0; i < count; i++)
        body->creations[i] = (struct create_acls_request_acl_creation){
            .resource_type = (int8_t)lines[i].pattern.resource,
            .resource_name = lines[i].pattern.name,
            .resource_pattern_type = (int8_t)lines[i].pattern.type,
            .principal = lines[i].rule.principal,
            .host = lines[i].rule.host,
            .operation = (int8_t)lines[i].rule.operation,
            .permission_type = (int8_t)lines[i].rule.permission,
        };
    body->creations_count = count;
    node_op_start(op, rules_made);
    return true;
}

static bool rules_remove(struct node_op *op, const struct acl_line *lines, uint32_t count)
{
    struct delete_acls_request *body = op->request.body;
    body->filters = arena_allocate_array(&op->request.arena, count, sizeof *body->filters);
    if (body->filters == NULL)
        return false;
    for (uint32_t i = 0; i < count; i++)
        body->filters[i] = (struct delete_acls_request_delete_acls_filter){
            .resource_type_filter = (int8_t)lines[i].pattern.resource,
            .resource_name_filter = lines[i].pattern.name,
            .pattern_type_filter = (int8_t)lines[i].pattern.type,
            .principal_filter = lines[i].rule.principal,
            .host_filter = lines[i].rule.host,
            .operation = (int8_t)lines[i].rule.operation,
            .permission_type = (int8_t)lines[i].rule.permission,
        };
    body->filters_count = count;
    node_op_start(op, rules_removed);
    return true;
}

static void store_next(struct node_op *op)
{
    struct acl_line first;
    struct typed_text reader = reader_resume(op);
    if (!line_next(op, &reader, &first)) {
        bool was_first_pass = op->value < 0;
        op->value = op->number = 0;
        if (was_first_pass)
            store_next(op);
        else
            node_op_done(op, ERROR_NONE);
        return;
    }
    if (first.removes ? !node_op_request(op, API_DELETE_ACLS, DELETE_ACLS_VERSION)
                      : !node_op_request(op, API_CREATE_ACLS, CREATE_ACLS_VERSION))
        return;
    struct acl_line *lines =
        arena_allocate_array(&op->request.arena, REQUEST_RULES_MAX, sizeof *lines);
    uint32_t count = 0;
    reader = reader_resume(op);
    while (lines != NULL && count < REQUEST_RULES_MAX && line_next(op, &reader, &lines[count]) &&
           lines[count].removes == first.removes)
        count++;
    if (lines == NULL || !(first.removes ? rules_remove : rules_make)(op, lines, count))
        node_op_done(op, ERROR_OUT_OF_MEMORY);
}

/* DENY rules at the top need no first pass. */
static void store_begin(struct node_op *op)
{
    struct acl_line line;
    struct typed_text reader = reader_resume(op);
    for (bool is_at_top = true; is_at_top;)
        is_at_top = line_next(op, &reader, &line) && comes_first(&line);
    reader_save(op, reader, true);
    store_next(op);
}

static void acls_store(struct node_op *op)
{
    if (input_refused(op))
        return;
    if (op->only_checks || op->input.size == 0)
        node_op_done(op, ERROR_NONE);
    else
        store_begin(op);
}

const struct inode_class acls_class = {
    .name = "acls",
    .mode = S_IFREG | 0600,
    .file = &value_file_ops,
    .value_kind = VALUE_DOCUMENT,
    .value_bytes_max = TEXT_BYTES_MAX,
    .needs_controller = true,
    .render = acls_render,
    .store = acls_store,
};
