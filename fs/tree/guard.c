/* SPDX-License-Identifier: Apache-2.0 */
/* Decisions by the table, and what a refusal says. */
#include "fs/tree/guard.h"

#include "base/memory.h"
#include "fs/formats/name.h"
#include "fs/tree/activity.h"
#include "fs/tree/tree.h"
#include "fs/tree/visitors.h"
#include "handle/broker.h"
#include "handle/cluster/files_request.h"
#include "handle/security/audit.h"
#include "handle/security/made_names.h"
#include "handle/security/user_origin.h"
#include "secure/acl_line.h"

#include <errno.h>
#include <stdio.h>
#include <sys/param.h>

enum { WAITING_LOOK_MS = 10 };

#define HIDDEN_REASON "the user was told that it does not exist: "

/* ---- who ---- */

/* The further groups cost a look at /proc, so they are read only if a line may need them. */
static size_t caller_groups(struct tree *tree, struct fuse_req *request,
                            gid_t ret_groups[PRINCIPAL_GROUPS_MAX])
{
    enum { MORE_MAX = PRINCIPAL_GROUPS_MAX - 1 };
    ret_groups[0] = tree->kernel->origin(request).gid;
    int more = principals_have_groups(tree->guard.principals)
                   ? tree->kernel->groups(request, MORE_MAX, ret_groups + 1)
                   : 0;
    return 1 + (size_t)(more < 0 ? 0 : MIN(more, MORE_MAX));
}

struct principal *guard_user(struct tree *tree, struct fuse_req *request)
{
    gid_t groups[PRINCIPAL_GROUPS_MAX];
    struct request_origin caller = tree->kernel->origin(request);
    if (tree->guard.principals == NULL)
        return caller.visitor;
    size_t count = caller_groups(tree, request, groups);
    return principals_find(tree->guard.principals, caller.uid, groups, count);
}

static bool needs_rules(const struct tree *tree, uid_t uid)
{
    return tree->guard.principals != NULL &&
           (tree->options.root_squash || (uid != 0 && uid != tree->uid));
}

static bool is_ruled(const struct tree *tree, uid_t uid)
{
    return tree->guard.holds && needs_rules(tree, uid);
}

struct principal *guard_account(struct tree *tree, struct fuse_req *request, uid_t uid)
{
    gid_t groups[PRINCIPAL_GROUPS_MAX];
    if (!needs_rules(tree, uid))
        return NULL;
    if (!tree->guard.holds)
        principals_read_deferred(tree->guard.principals);
    size_t count = caller_groups(tree, request, groups);
    return principals_account(tree->guard.principals, uid, groups, count);
}

struct principal *guard_caller(struct tree *tree, struct fuse_req *request)
{
    struct request_origin origin = tree->kernel->origin(request);
    if (origin.visitor != NULL || !is_ruled(tree, origin.uid))
        return origin.visitor;
    return guard_account(tree, request, origin.uid);
}

struct principal *guard_caller_resume(struct tree *tree, struct slice user, uid_t uid, pid_t opener)
{
    return is_ruled(tree, uid)
               ? principals_account_resume(tree->guard.principals, user, uid, opener)
               : NULL;
}

struct principal *guard_user_of(struct tree *tree, const struct inode *inode)
{
    return tree->guard.visitors != NULL ? visitors_find(tree->guard.visitors, inode_name(inode))
                                        : principals_named(tree->guard.principals, inode->name);
}

struct slice guard_host(const struct principal *user)
{
    struct requester requester = {0};
    requester_ask_for_user(&requester, principal_user(user));
    struct slice host = requester.client_host; /* "/10.0.0.7" */
    return host.size == 0 ? host : slice_from(host.data + 1, host.size - 1);
}

/* ---- what ---- */

const struct guard_row *guard_row_of(const struct guard_row *rows, const struct inode *inode)
{
    for (; inode != NULL && rows != NULL; inode = inode->parent)
        for (const struct guard_row *row = rows; row->class_name != NULL; row++)
            if (strcmp(row->class_name, inode->class->name) == 0)
                return row;
    return NULL;
}

const struct guard_row *guard_row_for(const struct tree *tree, const struct inode *inode)
{
    const struct guard_row *row = guard_row_of(tree->guard.stricter_rows, inode);
    return row != NULL ? row : guard_row_of(tree->guard.rows, inode);
}

struct slice guard_name_around(const struct inode *inode, enum acl_resource resource)
{
    if (resource == ACL_CLUSTER)
        return slice_of(ACL_CLUSTER_NAME);
    for (; inode != NULL; inode = inode->parent) {
        enum inode_scope scope = inode->class->scope;
        bool is_topic =
            scope == SCOPE_TOPIC || scope == SCOPE_GROUP_TOPIC || scope == SCOPE_DELETED_TOPIC;
        if (resource == ACL_TOPIC ? is_topic : scope == SCOPE_GROUP)
            return inode_name(inode);
    }
    return SLICE_NULL;
}

static bool is_met(struct tree *tree, const struct principal *caller, const struct inode *inode,
                   const struct guard_demand *demand)
{
    struct slice name = guard_name_around(inode, demand->resource);
    return !slice_is_null(name) && access_allows_user(tree->broker, principal_user(caller),
                                                      demand->operation, demand->resource, name);
}

static bool lacks_login(struct tree *tree, const struct principal *caller,
                        const struct inode *inode, enum need need)
{
    const struct guard_row *row = guard_row_of(tree->guard.login_rows, inode);
    return row != NULL && row->demands[need][0].resource != 0 && !tree->guard.holds &&
           strcmp(caller->name, "User:ANONYMOUS") == 0 &&
           !config_node_boolean(tree->broker->config, "topicfs.trash.anonymous");
}

/* The first demand that the caller does not meet; NULL: it is allowed. */
static const struct guard_demand *demand_unmet(struct tree *tree, const struct principal *caller,
                                               const struct inode *inode, enum need need)
{
    static const struct guard_demand everything = {ACL_CLUSTER, ACL_ALL};
    const struct guard_row *row = guard_row_for(tree, inode);
    /* The root has a row. Any DENY rule may be meant for an unnamed user. */
    if (row == NULL || lacks_login(tree, caller, inode, need) || principal_is_unnamed(caller))
        return &everything;
    if (inode->class->allows != NULL &&
        inode->class->allows(tree, principal_user(caller), inode, (int)need))
        return NULL;
    for (int i = 0; i < GUARD_DEMANDS_MAX; i++) {
        const struct guard_demand *demand = &row->demands[need][i];
        if (demand->resource != 0 && !is_met(tree, caller, inode, demand))
            return demand;
    }
    return NULL;
}

bool guard_allows(struct tree *tree, const struct principal *caller, const struct inode *inode,
                  enum need need)
{
    return caller == NULL || demand_unmet(tree, caller, inode, need) == NULL;
}

bool guard_sees_topic(struct tree *tree, const struct principal *caller,
                      const struct catalog_topic *topic)
{
    return caller == NULL || access_allows_user(tree->broker, principal_user(caller), ACL_DESCRIBE,
                                                ACL_TOPIC, slice_of(topic->name));
}

bool guard_sees_cluster(struct tree *tree, const struct principal *caller)
{
    return caller == NULL || access_allows_user(tree->broker, principal_user(caller), ACL_DESCRIBE,
                                                ACL_CLUSTER, SLICE_NULL);
}

struct guard_totals guard_totals(struct tree *tree, const struct principal *caller, int32_t node_id)
{
    struct guard_totals totals = {0};
    const struct catalog *catalog = tree->broker->catalog;
    const struct catalog_topic *topic = catalog_topic_next(catalog, SLICE_NULL);
    for (; topic != NULL; topic = catalog_topic_next(catalog, slice_of(topic->name))) {
        if (!guard_sees_topic(tree, caller, topic))
            continue;
        totals.topics++;
        totals.partitions += topic->partition_count;
        for (uint32_t i = 0; node_id >= 0 && i < topic->partition_count; i++) {
            struct catalog_partition partition;
            if (!catalog_partition_find(catalog, topic, (int32_t)i, &partition))
                continue;
            totals.leaders += partition.leader == node_id;
            for (uint32_t k = 0; k < partition.replica_count; k++)
                totals.replicas += partition.replicas[k] == node_id;
        }
    }
    return totals;
}

bool guard_file_allows(struct tree *tree, struct open_file *file, enum need need)
{
    if (file->caller == NULL)
        return true;
    atomic_uint_fast64_t *known = need == NEED_READ ? &file->may_read : &file->may_write;
    uint64_t generation = access_generation(tree->broker) + principal_changes(file->caller);
    if (atomic_load(known) == generation)
        return true;
    monitor_enter(tree->monitor);
    bool allowed = guard_allows(tree, file->caller, file->inode, need);
    monitor_leave(tree->monitor);
    if (allowed)
        atomic_store(known, generation);
    return allowed;
}

/* ---- refusals ---- */

static enum error error_about(enum acl_resource resource)
{
    return resource == ACL_TOPIC   ? ERROR_TOPIC_AUTHORIZATION_FAILED
           : resource == ACL_GROUP ? ERROR_GROUP_AUTHORIZATION_FAILED
                                   : ERROR_CLUSTER_AUTHORIZATION_FAILED;
}

/* A user who may see neither the resource nor the rules does not learn whether a rule names it. */
static void explain(struct tree *tree, const struct principal *caller,
                    const struct guard_demand *demand, struct slice name, bool is_for_owner,
                    char ret_reason[GUARD_REASON_BYTES])
{
    struct text line = {0};
    caller = principal_now(caller);
    struct acl_pattern pattern = made_name_pattern(demand->resource, name, SLICE_EMPTY);
    struct acl_rule rule = {ACL_ALLOW, demand->operation, slice_of("*"), slice_of(caller->name)};
    int size = -1;
    bool may_know = name.size > 0 && (is_for_owner || guard_sees_cluster(tree, caller) ||
                                      access_allows_user(tree->broker, principal_user(caller),
                                                         ACL_DESCRIBE, demand->resource, name));
    if (may_know && access_denies_user(tree->broker, principal_user(caller), demand->operation,
                                       demand->resource, name)) {
        (void)snprintf(ret_reason, GUARD_REASON_BYTES,
                       "a DENY rule forbids %s to %s, whatever other rules allow; the owner of the "
                       "mount finds it in .acls",
                       acl_word_name(ACL_WORD_OPERATION, (int)demand->operation), caller->name);
        return;
    }
    /* A rule for this user would let in everybody who has no login. */
    if (strcmp(caller->name, "User:ANONYMOUS") == 0) {
        (void)snprintf(
            ret_reason, GUARD_REASON_BYTES,
            "no access rule allows it to %s, who has no name or login; a command logs in with "
            "--command-config FILE",
            caller->name);
        return;
    }
    if (name.size > 0)
        acl_line_format(&pattern, &rule, ACL_LINE_QUOTED, &line);
    if (line.size > 0 && !line.failed)
        size = snprintf(ret_reason, GUARD_REASON_BYTES,
                        "no access rule allows it to %s; this one does%s: echo '%s' > .acls",
                        caller->name, may_know ? "" : ", unless a DENY rule applies", line.bytes);
    text_done(&line);
    if (size < 0 || size >= GUARD_REASON_BYTES) /* Half a command would be no help. */
        (void)snprintf(ret_reason, GUARD_REASON_BYTES, "no access rule allows it to %s",
                       caller->name);
}

const char *guard_explain_lack(struct tree *tree, const struct principal *caller,
                               struct guard_demand demand, struct slice name,
                               char ret_reason[GUARD_REASON_BYTES])
{
    explain(tree, caller, &demand, name, false, ret_reason);
    return ret_reason;
}

enum error guard_check(struct tree *tree, const struct principal *caller, const struct inode *inode,
                       enum need need, char ret_reason[GUARD_REASON_BYTES])
{
    const struct guard_demand *unmet =
        caller == NULL ? NULL : demand_unmet(tree, caller, inode, need);
    if (unmet == NULL)
        return ERROR_NONE;
    if (principal_is_unnamed(caller)) {
        (void)snprintf(ret_reason, GUARD_REASON_BYTES,
                       "the system's name service does not name %s, so the access rules cannot be "
                       "applied: repair it, or map the uid in the principals file",
                       principal_now(caller)->name);
        return ERROR_SASL_AUTHENTICATION_FAILED;
    }
    if (lacks_login(tree, caller, inode, need))
        (void)snprintf(ret_reason, GUARD_REASON_BYTES,
                       "deleted topics need a login, or the node's topicfs.trash.anonymous=true");
    else
        explain(tree, caller, unmet, guard_name_around(inode, unmet->resource), false, ret_reason);
    return guard_allows(tree, caller, inode, NEED_SEE) ? error_about(unmet->resource)
                                                       : ERROR_NOT_FOUND;
}

/* What a request is about that makes or removes a name in a directory. */
static struct slice name_asked(const struct op *op, enum acl_resource resource, char *out)
{
    size_t size;
    if (op->name == NULL)
        return SLICE_NULL;
    if (resource == ACL_TOPIC && op->inode->parent == NULL && name_to_topic(op->name, out))
        return slice_of(out);
    if (resource == ACL_GROUP && op->inode->class->scope == SCOPE_GROUPS &&
        name_to_group(op->name, out, &size))
        return slice_from(out, size);
    return SLICE_NULL;
}

/* The right that the op's last request needs, of the kind that its error names. False: none. */
static bool demand_asked(const struct op *op, struct guard_demand *ret_demand)
{
    for (uint32_t i = 0; i < access_row_count && op->asked != NULL; i++) {
        const struct access_row *row = &access_rows[i];
        if (row->api == op->asked->key && row->resource != 0 &&
            error_about(row->resource) == op->error) {
            *ret_demand = (struct guard_demand){row->resource, row->operation};
            return true;
        }
    }
    return false;
}

struct slice guard_name_of_op(const struct op *op, enum acl_resource resource, char *out)
{
    struct slice found = name_asked(op, resource, out);
    return slice_is_null(found) ? guard_name_around(op->inode, resource) : found;
}

const char *guard_explain(const struct op *op, char ret_reason[GUARD_REASON_BYTES])
{
    char name[FILE_NAME_BYTES_MAX + 1];
    struct guard_demand demand;
    if (!demand_asked(op, &demand))
        return NULL;
    explain(op->tree, op->caller, &demand, guard_name_of_op(op, demand.resource, name), false,
            ret_reason);
    return ret_reason;
}

/* The same from the file's row, for ops whose requests the client makes by itself. */
static bool demand_of_row(const struct op *op, struct guard_demand *ret_demand)
{
    static const char *const reading[] = {"open", "read", "readdir"};
    const struct guard_row *row = guard_row_of(op->tree->guard.rows, op->inode);
    enum need need = op->verb == NULL ? NEED_SEE : NEED_WRITE;
    for (size_t i = 0; op->verb != NULL && i < sizeof reading / sizeof reading[0]; i++)
        need = strcmp(op->verb, reading[i]) == 0 ? NEED_READ : need;
    for (int i = 0; row != NULL && i < GUARD_DEMANDS_MAX; i++) {
        *ret_demand = row->demands[need][i];
        if (ret_demand->resource != 0 && error_about(ret_demand->resource) == op->error)
            return true;
    }
    return false;
}

const char *guard_explain_refusal(const struct op *op, const char *reason,
                                  char ret_reason[GUARD_REASON_BYTES])
{
    char buffer[FILE_NAME_BYTES_MAX + 1];
    struct guard_demand demand;
    bool names_right = reason != NULL && strstr(reason, "the mount's user") != NULL;
    if (names_right || (!demand_asked(op, &demand) && !demand_of_row(op, &demand)))
        return reason;
    struct slice name = guard_name_of_op(op, demand.resource, buffer);
    (void)snprintf(ret_reason, GUARD_REASON_BYTES,
                   "the mount's user lacks %s on the %s%.*s%s%.500s",
                   acl_word_name(ACL_WORD_OPERATION, (int)demand.operation),
                   demand.resource == ACL_TOPIC   ? "topic "
                   : demand.resource == ACL_GROUP ? "group "
                                                  : "cluster ",
                   SLICE_PRINT(name), reason == NULL ? "" : ": ", reason == NULL ? "" : reason);
    return ret_reason;
}

/* The door has no owner, so its refusals go to the owner of the node's mount. */
static void owner_tell(struct tree *tree, const char *verb, const char *path, enum error error,
                       const char *reason)
{
    const struct files_service *door = tree->broker->files;
    struct error_list *list = &tree->errors;
    if (tree->guard.visitors != NULL)
        list = door != NULL && error_to_errno(error) == EACCES ? door->owner_errors : NULL;
    if (list != NULL)
        errors_add(list, executor_wall_clock_ms(tree_executor(tree)), verb, path, error, reason);
}

static void refusal_audit(struct tree *tree, struct principal *caller, const char *verb,
                          const char *path, enum error error)
{
    caller = principal_with_errors(caller);
    audit_tell(tree->broker, &(struct audit_event){.principal = slice_of(caller->name),
                                                   .host = guard_host(caller),
                                                   .operation = verb,
                                                   .resource_type = "FILE",
                                                   .resource = slice_of(path),
                                                   .outcome = error});
}

void guard_note_own(struct tree *tree, struct principal *caller, const char *verb, const char *path,
                    enum error error, const char *reason)
{
    caller = principal_with_errors(caller);
    if (caller->errors.kept == NULL && tree->kept != NULL)
        errors_keep(&caller->errors, tree->kept, caller->name, SLICE_EMPTY);
    errors_add(&caller->errors, executor_wall_clock_ms(tree_executor(tree)), verb, path, error,
               reason);
}

void guard_note(struct tree *tree, struct principal *caller, const char *verb, const char *path,
                enum error error, const char *reason)
{
    owner_tell(tree, verb, path, error, reason);
    if (tree_can(tree)->failure_report != NULL)
        tree_can(tree)->failure_report(verb, path, error, reason);
    if (caller == NULL)
        return;
    guard_note_own(tree, caller, verb, path, error, reason);
    if (error_to_errno(error) == EACCES)
        refusal_audit(tree, caller, verb, path, error);
}

void guard_note_hidden(struct op *op, const struct inode *hidden)
{
    char path[1024], bytes[FILE_NAME_BYTES_MAX + 1];
    char reason[sizeof HIDDEN_REASON + GUARD_REASON_BYTES] = HIDDEN_REASON;
    struct tree *tree = op->tree;
    struct guard_demand asked;
    const struct guard_demand *demand =
        hidden != NULL ? demand_unmet(tree, op->caller, hidden, NEED_SEE) : NULL;
    if (hidden == NULL && (demand_asked(op, &asked) || demand_of_row(op, &asked)))
        demand = &asked;
    if (demand == NULL)
        return;
    struct slice name = hidden != NULL ? guard_name_around(hidden, demand->resource)
                                       : guard_name_of_op(op, demand->resource, bytes);
    const char *verb = op->verb != NULL ? op->verb : op->name != NULL ? "lookup" : "stat";
    enum error error = error_about(demand->resource);
    size_t size = strlen(inode_path(op->inode, path, sizeof path));
    if (op->name != NULL)
        (void)snprintf(path + size, sizeof path - size, "%s%s", size > 0 ? "/" : "", op->name);
    explain(tree, op->caller, demand, name, true, reason + sizeof HIDDEN_REASON - 1);
    op->is_hidden = true;
    owner_tell(tree, verb, path, error, reason);
    refusal_audit(tree, op->caller, verb, path, error);
    activity_note_denial(op, verb, demand->resource, name, error);
}

void guard_refuse(struct op *op, const struct inode *inode, enum error error, const char *reason)
{
    if (error == ERROR_NOT_FOUND)
        guard_note_hidden(op, inode);
    op_complete(op, error, reason);
}

void guard_audit(const struct op *op, const char *resource_type, struct slice resource,
                 struct slice change, enum error outcome)
{
    const struct audit_event event = {
        .principal = op->user == NULL ? SLICE_NULL : slice_of(op->user->name),
        .host = guard_host(op->user),
        .operation = "write",
        .resource_type = resource_type,
        .resource = resource,
        .change = change,
        .outcome = outcome,
    };
    audit_tell(op->tree->broker, &event);
}

/* ---- attributes ---- */

/* Those of the owner stay; the others' are the caller's. */
void guard_stat(struct tree *tree, const struct principal *caller, struct inode *inode,
                struct stat *ret_stat)
{
    mode_t allowed = 0;
    inode_stat(tree, inode, ret_stat);
    if (caller == NULL)
        return;
    mode_t mode = ret_stat->st_mode;
    bool is_directory = S_ISDIR(mode);
    if (guard_allows(tree, caller, inode, is_directory ? NEED_LIST : NEED_READ))
        allowed |= is_directory ? 05 : 04;
    else if (inode->class->size != NULL) /* The length of a value is part of the value. */
        ret_stat->st_size = 0;
    if ((mode & 0200) && guard_allows(tree, caller, inode, is_directory ? NEED_CHANGE : NEED_WRITE))
        allowed |= 02;
    allowed &= mode >> 6;
    ret_stat->st_mode = (mode & ~(mode_t)077) | allowed << 3 | allowed;
}

/* ---- rules that change ---- */

/* The first reader that waits for records which he may no longer read. */
static struct op *reader_outlawed(struct tree *tree)
{
    list_each(struct op, op, &tree->parked, link)
        if (op->is_interruptible && !guard_allows(tree, op->caller, op->inode, NEED_READ))
            return op;
    return NULL;
}

static void look_at_readers(struct timer *timer)
{
    struct guard *guard = container_of(timer, struct guard, timer);
    struct tree *tree = container_of(guard, struct tree, guard);
    for (struct op *op; (op = reader_outlawed(tree)) != NULL;)
        op->cancel(op); /* Which completes it; op_complete says why. */
}

/* Many may change one after the other. */
static void rules_changed(struct catalog_watcher *watcher, enum catalog_resource resource,
                          struct slice name)
{
    struct guard *guard = container_of(watcher, struct guard, watcher);
    struct tree *tree = container_of(guard, struct tree, guard);
    (void)name;
    if (resource == CATALOG_RESOURCE_ACL && guard->timer.slot == NULL)
        executor_timer_start(tree_executor(tree), &guard->timer, WAITING_LOOK_MS);
}

void guard_start(struct tree *tree, struct principals *principals, bool holds)
{
    struct guard *guard = &tree->guard;
    *guard = (struct guard){.rows = guard->rows,
                            .principals = principals,
                            .holds = holds,
                            .watcher = {.config_changed = rules_changed},
                            .timer = {.fire = look_at_readers}};
    if (principals != NULL && tree->broker->files != NULL)
        tree->broker->files->owner_errors = &tree->errors;
    if (holds)
        catalog_watch(tree->broker->catalog, &guard->watcher);
}

void guard_stop(struct tree *tree)
{
    struct guard *guard = &tree->guard;
    if (guard->holds) {
        executor_timer_stop(tree_executor(tree), &guard->timer);
        catalog_unwatch(tree->broker->catalog, &guard->watcher);
    }
    if (guard->principals != NULL && tree->broker->files != NULL)
        tree->broker->files->owner_errors = NULL;
    guard->holds = false;
    guard->principals = NULL;
}
