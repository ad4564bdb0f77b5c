/* SPDX-License-Identifier: Apache-2.0 */
/* .groups/GROUP/.type shows the group's type, and `share` turns an unused group into a queue.
 *
 *   describe --> no offsets? --> set the group's keys --> delete it --> make it as a share group
 *
 * Kafka never changes a group into a share group, hence the deletion. Each step may be repeated, so
 * the next program simply begins again.
 *
 * cp and tar may put a saved queue's offsets back before its .type. The queue then takes them over.
 */
#include "fs/kinds/groups/group_files.h"
#include "handle/groups/group_catalog.h"
#include "wire/api_alter_share_group_offsets.h"

enum { ALTER_SHARE_OFFSETS_VERSION = 0 };

static void type_render_run(struct node_op *op)
{
    if (!group_look_await(op, group_id_of(op->op.inode)))
        return;
    if (group_look_error(op) == ERROR_NONE)
        text_add(&op->text, "%s\n", group_type_name(client_group_type(&op->request)));
    node_op_done(op, group_look_error(op));
}

/* ---- making a queue ---- */

static void refuse_used(struct node_op *op, const char *it_has)
{
    node_op_fail(op, ERROR_NON_EMPTY_GROUP,
                 "only an unused group becomes a share group, and this one has %s: take another "
                 "name, or end its consumers, rmdir it and mkdir it",
                 it_has);
}

static enum error making_error(struct client_request *request)
{
    const struct alter_share_group_offsets_response *response = request->response;
    return error_from_kafka(response->error_code);
}

static void share_group_make_await(struct node_op *op, struct slice id,
                                   const struct share_starts *starts)
{
    struct alter_share_group_offsets_request *body =
        node_op_request(op, API_ALTER_SHARE_GROUP_OFFSETS, ALTER_SHARE_OFFSETS_VERSION);
    body->group_id = id;
    body->topics = WIRE_EMPTY;
    op->request.target = client_to_group(id);
    op->request.error_of = making_error;
    if (!group_send_await(op))
        return;
    enum error error = op->request.error;
    if (error == ERROR_GROUP_ID_NOT_FOUND) /* A consumer has made it with another type. */
        refuse_used(op, "members");
    else if (error == ERROR_NONE && starts->count > 0)
        share_starts_set_await(op, starts);
    else /* NON_EMPTY_GROUP: it is a share group already. */
        node_op_done(op, error == ERROR_NON_EMPTY_GROUP ? ERROR_NONE : error);
}

/* Completes the op, unless the group is to become a queue and is unused. */
static bool change_check_await(struct node_op *op, struct slice id, struct share_starts *ret_starts)
{
    if (!group_look_await(op, id))
        return false;
    bool is_missing = op->request.error == ERROR_GROUP_ID_NOT_FOUND;
    enum group_type type = client_group_type(&op->request);
    if (group_look_error(op) != ERROR_NONE && !is_missing)
        node_op_done(op, op->request.error);
    else if (!is_missing && slice_equals_text(op->input, group_type_name(type)))
        node_op_done(op, ERROR_NONE);
    else if (!slice_equals_text(op->input, group_type_name(GROUP_SHARE)))
        node_op_fail(op, ERROR_INVALID_REQUEST,
                     "only share can be written here. A group gets another type from its first "
                     "member; a share group keeps its type until rmdir");
    else if (!client_may_serve_groups(op->op.tree->broker, GROUP_SHARE))
        node_op_fail(op, ERROR_UNSUPPORTED_VERSION,
                     "share groups are off: see share.version in .cluster/features, and "
                     "group.coordinator.rebalance.protocols");
    else if (is_missing)
        return true;
    else if (op->request.error != ERROR_NONE ||
             client_group_description(&op->request)->members_count > 0)
        refuse_used(op, "members");
    if (op->op.complete)
        return false;
    const group_offsets *offsets = group_fetch_await(op, SLICE_NULL, -1);
    if (offsets == NULL || offsets->topics_count == 0)
        return offsets != NULL;
    if (op->by_maker)
        return share_starts_copy(op, offsets, ret_starts);
    refuse_used(op, "offsets");
    return false;
}

static enum error probe_error(struct client_request *request)
{
    group_description group;
    enum error error = client_described_at(request, 0, &group);
    return error != ERROR_NONE ? error : error_from_kafka(group.error_code);
}

/* Asks a foreign cluster whether it can make a share group, before the group is deleted. */
static bool probe_await(struct node_op *op, struct slice id)
{
    const struct tree *tree = op->op.tree;
    const struct client_describe_api *api = &client_describe_apis[GROUP_SHARE];
    (void)node_op_request(op, api->key, api->version);
    op->request.target = client_to_group(id);
    op->request.error_of = probe_error;
    client_describe_name(&op->request, &id, 1);
    if (!group_send_await(op))
        return false;
    if (op->request.error == ERROR_UNSUPPORTED_VERSION) {
        node_op_fail(op, ERROR_UNSUPPORTED_VERSION,
                     "this cluster has no share groups: they need topicfs, or Kafka 4.2 or newer "
                     "with the feature share.version");
        return false;
    }
    /* Kafka makes a share group only for a member, which has to name a topic. */
    if (node_op_refresh_await(op, FOREIGN_TOPICS, SLICE_EMPTY, REFRESH_ALWAYS) &&
        catalog_topic_count(tree->broker->catalog) < tree_can(tree)->queue_topics_min)
        node_op_fail(op, ERROR_TOPIC_AUTHORIZATION_FAILED,
                     "the mount's user needs DESCRIBE on some topic to make a queue");
    return !op->op.complete;
}

/* The file's row asks for the rights to delete and to configure. Making the group needs READ, as
 * writing in its directory does. */
static void type_store_await(struct node_op *op)
{
    char reason[GUARD_REASON_BYTES];
    struct slice id = group_id_of(op->op.inode);
    enum error error =
        guard_check(op->op.tree, op->op.caller, op->op.inode->parent, NEED_WRITE, reason);
    if (error != ERROR_NONE) {
        op_complete(&op->op, error, reason);
        return;
    }
    if (!client_backend(op->op.tree->broker)->knows_config &&
        slice_equals_text(op->input, group_type_name(GROUP_SHARE))) {
        /* Missing rights show only when the steps are taken, and a shell ignores the result of
         * close(2). So the write takes them. */
        op->only_checks = false;
        if (!probe_await(op, id))
            return;
    }
    struct share_starts starts = {0};
    if (!change_check_await(op, id, &starts) || !queue_configure_await(op, id))
        return;
    if (op->only_checks) {
        offsets_log_check(op);
        return;
    }
    if (!group_delete_await(op, id))
        return;
    error = op->request.error;
    if (error == ERROR_NONE || error == ERROR_GROUP_ID_NOT_FOUND)
        share_group_make_await(op, id, &starts);
    else if (error == ERROR_NON_EMPTY_GROUP)
        refuse_used(op, "members");
    else
        node_op_done(op, error);
}

const struct inode_class group_type_class = {
    .name = "group-type",
    .mode = S_IFREG | 0666,
    .file = &value_file_ops,
    .render_waits = true,
    .render = type_render_run,
    .needs_controller = true,
    .store_await = type_store_await,
};
