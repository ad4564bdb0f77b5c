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

#include <stdlib.h>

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
    struct slice text;
    const char *problem = NULL;
    struct typed_text reader = typed_text_start(op->input, TYPED_SETTINGS);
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

struct rule_batch {
    struct acl_line lines[REQUEST_RULES_MAX];
    uint32_t numbers[REQUEST_RULES_MAX];
    uint32_t count;
};

/* A rule for the cluster keeps its place, because it may take the writer's own right away. */
static bool comes_first(const struct acl_line *line)
{
    return !line->removes && line->rule.permission == ACL_DENY &&
           line->pattern.resource != ACL_CLUSTER;
}

/* False at the end of the text. The lines were checked before. */
static bool line_next(struct typed_text *reader, struct acl_line *ret_line)
{
    struct slice text;
    if (!typed_text_next(reader, &text))
        return false;
    const char *problem = acl_line_parse(text, ret_line);
    ASSERT(problem == NULL);
    return true;
}

/* Takes the pass's next lines that all add or all remove. False at its end. */
static bool batch_next(struct typed_text *reader, bool is_first_pass, struct rule_batch *batch)
{
    struct typed_text ahead = *reader;
    batch->count = 0;
    while (batch->count < REQUEST_RULES_MAX && line_next(&ahead, &batch->lines[batch->count])) {
        const struct acl_line *line = &batch->lines[batch->count];
        if (is_first_pass && !comes_first(line))
            continue;
        if (line->removes != batch->lines[0].removes)
            break;
        batch->numbers[batch->count++] = ahead.line;
        *reader = ahead;
    }
    return batch->count > 0;
}

/* Fails the op unless the code is 0. */
static void rule_result_take(struct node_op *op, uint32_t line, int16_t error_code,
                             struct slice message)
{
    char reason[sizeof op->reason];
    if (error_code == 0)
        return;
    (void)snprintf(reason, sizeof reason, "line %u: %.*s; cat .acls shows which rules are in force",
                   line, SLICE_PRINT(message));
    (void)node_op_refused(op, error_code, slice_of(reason));
}

static bool rules_make_await(struct node_op *op, const struct rule_batch *batch)
{
    const struct acl_line *lines = batch->lines;
    struct create_acls_request_acl_creation creations[REQUEST_RULES_MAX];
    struct create_acls_request *body = node_op_request(op, API_CREATE_ACLS, CREATE_ACLS_VERSION);
    for (uint32_t i = 0; i < batch->count; i++)
        creations[i] = (struct create_acls_request_acl_creation){
            .resource_type = (int8_t)lines[i].pattern.resource,
            .resource_name = lines[i].pattern.name,
            .resource_pattern_type = (int8_t)lines[i].pattern.type,
            .principal = lines[i].rule.principal,
            .host = lines[i].rule.host,
            .operation = (int8_t)lines[i].rule.operation,
            .permission_type = (int8_t)lines[i].rule.permission,
        };
    body->creations = creations;
    body->creations_count = batch->count;
    const struct create_acls_response *response = node_op_response_await(op);
    if (response == NULL)
        return false;
    if (response->results_count != batch->count)
        node_op_done(op, ERROR_UNKNOWN_SERVER);
    for (uint32_t i = 0; i < batch->count && !op->op.complete; i++)
        rule_result_take(op, batch->numbers[i], response->results[i].error_code,
                         response->results[i].error_message);
    return !op->op.complete;
}

static bool rules_remove_await(struct node_op *op, const struct rule_batch *batch)
{
    const struct acl_line *lines = batch->lines;
    struct delete_acls_request_delete_acls_filter filters[REQUEST_RULES_MAX];
    struct delete_acls_request *body = node_op_request(op, API_DELETE_ACLS, DELETE_ACLS_VERSION);
    for (uint32_t i = 0; i < batch->count; i++)
        filters[i] = (struct delete_acls_request_delete_acls_filter){
            .resource_type_filter = (int8_t)lines[i].pattern.resource,
            .resource_name_filter = lines[i].pattern.name,
            .pattern_type_filter = (int8_t)lines[i].pattern.type,
            .principal_filter = lines[i].rule.principal,
            .host_filter = lines[i].rule.host,
            .operation = (int8_t)lines[i].rule.operation,
            .permission_type = (int8_t)lines[i].rule.permission,
        };
    body->filters = filters;
    body->filters_count = batch->count;
    const struct delete_acls_response *response = node_op_response_await(op);
    if (response == NULL)
        return false;
    if (response->filter_results_count != batch->count)
        node_op_done(op, ERROR_UNKNOWN_SERVER);
    for (uint32_t i = 0; i < batch->count && !op->op.complete; i++) {
        const struct delete_acls_response_delete_acls_filter_result *result =
            &response->filter_results[i];
        /* A removal that the quorum did not take has its error at the rule. */
        if (result->matching_acls_count > 0)
            rule_result_take(op, batch->numbers[i], result->matching_acls[0].error_code,
                             result->matching_acls[0].error_message);
        else
            rule_result_take(op, batch->numbers[i], result->error_code, result->error_message);
    }
    return !op->op.complete;
}

static bool pass_await(struct node_op *op, struct typed_text reader, bool is_first_pass)
{
    for (struct rule_batch batch; batch_next(&reader, is_first_pass, &batch);) {
        if (batch.lines[0].removes ? !rules_remove_await(op, &batch)
                                   : !rules_make_await(op, &batch))
            return false;
    }
    return true;
}

/* ---- an edited listing ----
 *
 * Writing only adds rules, so a line that was deleted in an editor keeps its right. The writer must
 * hear of that. A text counts as a listing if it repeats a stored rule with the listing's tab, or
 * has no rule at all.
 *
 * bash writes each line by itself, and ignores the close. No write shows that further lines follow,
 * so each that may be the last must leave the listing complete. */

struct omission {
    const struct broker *broker;
    uintptr_t *named; /* The addresses of the stored values of the text's rules, sorted. */
    size_t named_count;
    uint32_t count;
    struct text first;
};

static int address_compare(const void *left, const void *right)
{
    const uintptr_t *a = left, *b = right;
    return (*a > *b) - (*a < *b);
}

static void omission_note(void *context, const struct acl_pattern *pattern,
                          const struct acl_rule *rule)
{
    struct omission *omission = context;
    uintptr_t value = (uintptr_t)acls_value(omission->broker, pattern, rule);
    if (bsearch(&value, omission->named, omission->named_count, sizeof value, address_compare))
        return;
    if (omission->count++ == 0)
        acl_line_format(pattern, rule, ACL_LINE_QUOTED, &omission->first);
}

/* A comment may precede new rules, unless it is a line of the listing. */
static bool awaits_rules(const struct node_op *op)
{
    return op->may_go_on && memchr(op->input.data, '#', op->input.size) != NULL &&
           memchr(op->input.data, '\t', op->input.size) == NULL;
}

/* Fails the op if the input is a listing that lacks stored rules. False: the op is complete. */
static bool omission_check(struct node_op *op)
{
    struct omission omission = {.broker = op->op.tree->broker};
    struct typed_text reader = typed_text_start(op->input, TYPED_SETTINGS), counter = reader;
    struct acl_line line;
    struct slice text;
    bool is_listing = false;
    while (typed_text_next(&counter, &text))
        continue;
    omission.named = node_op_allocate(op, counter.line + 1, sizeof *omission.named);
    if (omission.named == NULL)
        return false;
    while (typed_text_next(&reader, &text) && acl_line_parse(text, &line) == NULL) {
        const char *value = acls_value(omission.broker, &line.pattern, &line.rule);
        omission.named[omission.named_count++] = (uintptr_t)value;
        is_listing |= value != NULL && !line.removes && memchr(text.data, '\t', text.size) != NULL;
    }
    if (!is_listing && (omission.named_count > 0 || awaits_rules(op)))
        return true;
    qsort(omission.named, omission.named_count, sizeof *omission.named, address_compare);
    acls_each(omission.broker, omission_note, &omission);
    if (omission.count > 0)
        node_op_fail(op, ERROR_INVALID_REQUEST,
                     "nothing was changed, because a rule stays when its line is left out (%u "
                     "here): append with >> to keep such rules, or remove each, as in echo "
                     "'remove %s' > .acls",
                     omission.count, omission.first.failed ? "RULE" : omission.first.bytes);
    text_done(&omission.first);
    return omission.count == 0;
}

static void acls_store_await(struct node_op *op)
{
    struct acl_line line;
    struct typed_text whole = typed_text_start(op->input, TYPED_SETTINGS), rest = whole;
    if (input_refused(op))
        return;
    /* A repeated store finds its own new rules stored. */
    if (op->overwrites && (!op->may_go_on || op->seems_whole) && !op->op.is_again &&
        !omission_check(op))
        return;
    /* DENY rules at the top need no first pass. */
    for (bool is_at_top = true; is_at_top;)
        is_at_top = line_next(&rest, &line) && comes_first(&line);
    if (!op->only_checks && (!pass_await(op, rest, true) || !pass_await(op, whole, false)))
        return;
    node_op_done(op, ERROR_NONE);
}

const struct inode_class acls_class = {
    .name = "acls",
    .mode = S_IFREG | 0600,
    .file = &value_file_ops,
    .value_kind = VALUE_DOCUMENT,
    .value_bytes_max = TEXT_BYTES_MAX,
    .needs_controller = true,
    .stores_emptying = true,
    .render = acls_render,
    .store_await = acls_store_await,
};
