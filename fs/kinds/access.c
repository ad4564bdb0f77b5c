/* SPDX-License-Identifier: Apache-2.0 */
/* .access/: files that say what a user may do with a resource, and why. The path is the question.
 *
 *   .access/topic/orders                                      the caller
 *   .access/User:bob/Group:ops/Host:10.0.0.7/topic/orders     anybody: no node stores memberships
 */
#include "base/hex.h"
#include "base/typed_text.h"
#include "fs/formats/name.h"
#include "fs/kinds/directories.h"
#include "fs/kinds/values/small_file.h"
#include "handle/security/rehearsal.h"
#include "handle/security/user_origin.h"
#include "secure/acl_line.h"
#include "secure/authorizer.h"
#include "secure/user_groups.h"

#include <stdlib.h>

#define HOST_TYPE "Host:"

enum { DEPTH_MAX = 64 };

static const struct inode_class subject_class, type_class, verdicts_class;

static const struct fixed_entry entries[] = {
    {"cluster", &verdicts_class, false},
    {"group", &type_class, false},
    {"topic", &type_class, false},
    {"transactional-id", &type_class, false},
    {NULL, NULL, false},
};

/* ---- the question ---- */

struct question {
    struct requester user; /* The principal is null for the owner of the mount. */
    enum acl_resource resource;
    struct slice name;
    bool shows_rules;
    bool shows_reasons;
    char address[ACL_ADDRESS_BYTES];
    struct buffer *groups;
};

/* The text behind a type such as "User:". Null: the name has another type. */
static struct slice behind(struct slice name, const char *type)
{
    size_t size = strlen(type);
    return name.size > size && memcmp(name.data, type, size) == 0
               ? slice_from(name.data + size, name.size - size)
               : SLICE_NULL;
}

static bool address_read(struct slice name, char ret_address[ACL_ADDRESS_BYTES])
{
    const struct acl_rule rule = {.permission = ACL_ALLOW, .host = behind(name, HOST_TYPE)};
    return rule.host.size > 0 && acl_rule_address(&rule, ret_address);
}

static void resource_read(const struct inode *file, struct question *question)
{
    const char *type = file->parent->file_name;
    question->resource = file->parent->class != &type_class ? ACL_CLUSTER
                         : strcmp(type, "topic") == 0       ? ACL_TOPIC
                         : strcmp(type, "group") == 0       ? ACL_GROUP
                                                            : ACL_TRANSACTIONAL_ID;
    question->name =
        question->resource == ACL_CLUSTER ? slice_of(ACL_CLUSTER_NAME) : inode_name(file);
}

/* False: out of memory. */
static bool user_read(const struct node_op *op, struct question *question)
{
    struct user_groups_draft draft = {0};
    const struct inode *at = op->op.inode->parent;
    if (at->class == &type_class)
        at = at->parent;
    if (at->class != &subject_class) {
        const struct principal *caller = op->op.caller != NULL ? op->op.caller : op->op.rehearsed;
        requester_ask_for_user(&question->user, principal_user(caller));
        return true;
    }
    requester_ask_for_user(&question->user, slice_of(ACL_USER_TYPE "*"));
    for (; at->class == &subject_class; at = at->parent) {
        if (principal_is_group(inode_name(at))) /* The text shows if the groups are partial. */
            (void)user_groups_add(&draft, behind(inode_name(at), ACL_GROUP_TYPE));
        else if (address_read(inode_name(at), question->address))
            question->user.client_host = slice_of(question->address);
        else
            question->user.principal = inode_name(at);
    }
    question->groups = user_groups_finish(&draft);
    question->user.groups = user_groups_of(question->groups);
    return question->groups != NULL;
}

/* ---- the answer ---- */

static void user_write(const struct requester *user, struct text *text)
{
    struct slice address = behind(user->client_host, "/");
    if (slice_is_null(address))
        address = user->client_host;
    text_add(text, "# ");
    typed_escape_principal(text, user->principal, false);
    text_add(text, " at %.*s\n", SLICE_PRINT(address));
    for (struct slice group = user_groups_next(user->groups, SLICE_NULL); !slice_is_null(group);
         group = user_groups_next(user->groups, group)) {
        text_add(text, "# ");
        typed_escape_principal(text, group, false);
        text_add(text, "\n");
    }
    if (user_groups_are_partial(user->groups))
        text_add(text, "# Not all groups are known, so every group's DENY rules apply.\n");
}

static const char *reason_text(const struct question *question,
                               const struct authorizer_decision *decision)
{
    if (!decision->is_allowed && !question->shows_reasons)
        return "no rule allows it, or a DENY rule applies";
    switch (decision->reason) {
    case AUTHORIZER_SUPER_USER:
        return "the user is in super.users";
    case AUTHORIZER_RULE:
        return decision->is_allowed ? "an ALLOW rule applies" : "a DENY rule applies";
    case AUTHORIZER_UNRULED:
        return "the resource has no rules, and allow.everyone.if.no.acl.found is true";
    case AUTHORIZER_NO_MATCH:
        break;
    }
    return "no rule allows it";
}

static enum error verdict_write(const struct broker *broker, const struct question *question,
                                enum acl_operation operation, struct text *text)
{
    struct authorizer_decision decision;
    text_add(text, "%-17s", acl_word_name(ACL_WORD_OPERATION, (int)operation));
    bool is_rehearsed = rehearsal_generation(broker) != 0;
    if ((broker->access == NULL && !is_rehearsed) || slice_is_null(question->user.principal)) {
        text_add(text, "allowed  %s\n",
                 broker->access == NULL ? "the node has no authorizer"
                                        : "root and the owner of the mount need no rule");
        return ERROR_NONE;
    }
    enum error error = access_decide(broker, &question->user, operation, question->resource,
                                     question->name, &decision);
    if (error != ERROR_NONE)
        return error;
    const char *verdict = decision.is_allowed ? "allowed" : "denied";
    if (is_rehearsed)
        text_add(text, "allowed  the node has no authorizer; would be %s: ", verdict);
    else
        text_add(text, "%-9s", verdict);
    if (decision.reason == AUTHORIZER_RULE && question->shows_rules)
        acl_line_format(decision.pattern, decision.rule, ACL_LINE_QUOTED, text);
    else
        text_add(text, "%s", reason_text(question, &decision));
    text_add(text, "\n");
    return ERROR_NONE;
}

/* No topic is named "*". A user with CREATE on a prefix could not find that right by any name. */
static void creation_write(struct node_op *op, const struct question *question)
{
    const struct request asking = {.broker = op->op.tree->broker, .requester = question->user};
    if (question->resource == ACL_TOPIC && slice_equals_text(question->name, "*") &&
        access_allows_some(&asking, ACL_CREATE, ACL_TOPIC))
        text_add(&op->text, "# CREATE is allowed for some names.\n");
}

/* A user who may see neither the resource nor the rules does not learn whether a rule names it. */
static void verdicts_render(struct node_op *op)
{
    const struct broker *broker = op->op.tree->broker;
    struct question question = {.shows_rules = guard_sees_cluster(op->op.tree, op->op.caller)};
    resource_read(op->op.inode, &question);
    question.shows_reasons =
        question.shows_rules || access_allows_user(broker, node_op_user(op), ACL_DESCRIBE,
                                                   question.resource, question.name);
    enum error error = user_read(op, &question) ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
    if (!slice_is_null(question.user.principal))
        user_write(&question.user, &op->text);
    if (question.groups != NULL && access_reads_groups(broker))
        text_add(&op->text, "# Only the groups in this path count, not those that the user has.\n");
    for (int i = ACL_READ; error == ERROR_NONE && i <= ACL_TWO_PHASE_COMMIT; i++)
        if (acl_operation_is_asked(question.resource, (enum acl_operation)i))
            error = verdict_write(broker, &question, (enum acl_operation)i, &op->text);
    if (error == ERROR_NONE)
        creation_write(op, &question);
    buffer_unref(question.groups);
    node_op_done(op, error);
}

static const struct inode_class verdicts_class = {
    .name = "access-verdicts",
    .mode = S_IFREG | 0444,
    .file = &report_file_ops,
    .render = verdicts_render,
};

/* ---- the directories ---- */

/* Any byte may be written as %XX, and only '/' and '%' must. Null: an escape is wrong. */
static struct slice name_decode(const char *name, char out[FILE_NAME_BYTES_MAX + 1])
{
    size_t size = 0;
    for (; *name != '\0' && size < FILE_NAME_BYTES_MAX; size++) {
        out[size] = *name++;
        if (out[size] != '%')
            continue;
        int escaped = hex_pair(name);
        if (escaped < 0)
            return SLICE_NULL;
        out[size] = (char)escaped;
        name += 2;
    }
    return *name == '\0' ? slice_from(out, size) : SLICE_NULL;
}

static void child_find(struct node_op *op, const struct inode_class *class, struct slice name)
{
    struct inode_key key = {class, op->op.inode, NULL, -1, name, op->name};
    if (slice_is_null(name))
        node_op_done(op, ERROR_NOT_FOUND);
    else
        node_op_found(op, inode_get(&op->op.tree->inodes, &key));
}

static void type_lookup(struct node_op *op)
{
    char name[FILE_NAME_BYTES_MAX + 1];
    child_find(op, &verdicts_class, name_decode(op->name, name));
}

/* Every name has a file, also that of a topic which is not made yet. */
static void type_list(struct node_op *op)
{
    node_op_done(op, ERROR_NONE);
}

static const struct inode_class type_class = {
    .name = "access-type",
    .mode = S_IFDIR | 0555,
    .lookup = type_lookup,
    .list = type_list,
};

/* A path has at most one user and one host. */
static bool subject_fits(const struct inode *directory, struct slice name)
{
    char address[ACL_ADDRESS_BYTES];
    const char *type = address_read(name, address) ? HOST_TYPE : ACL_USER_TYPE;
    bool is_first = true;
    uint32_t depth = 0;
    for (; directory->class == &subject_class; directory = directory->parent, depth++)
        is_first = is_first && behind(inode_name(directory), type).size == 0;
    return depth < DEPTH_MAX &&
           (behind(name, ACL_GROUP_TYPE).size > 0 || (is_first && behind(name, type).size > 0));
}

static void access_lookup(struct node_op *op)
{
    char bytes[FILE_NAME_BYTES_MAX + 1];
    struct slice name = name_decode(op->name, bytes);
    if (!fixed_lookup(op, entries))
        child_find(op, &subject_class, subject_fits(op->op.inode, name) ? name : SLICE_NULL);
}

static void access_list(struct node_op *op)
{
    fixed_list(op, entries);
    node_op_done(op, ERROR_NONE);
}

static struct inode *access_entry(struct tree *tree, struct inode *directory, const char *name)
{
    return fixed_inode(tree, directory, entries, name);
}

static const struct inode_class subject_class = {
    .name = "access-of",
    .mode = S_IFDIR | 0555,
    .lookup = access_lookup,
    .list = access_list,
    .entry = access_entry,
};

const struct inode_class access_class = {
    .name = "access",
    .mode = S_IFDIR | 0555,
    .lookup = access_lookup,
    .list = access_list,
    .entry = access_entry,
};
