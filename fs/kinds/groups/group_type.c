/* SPDX-License-Identifier: Apache-2.0 */
/* .groups/GROUP/.type shows the group's type, and `share` turns an unused group into a queue.
 *
 *   describe --> no offsets? --> set the group's keys --> delete it --> make it as a share group
 *
 * Kafka never changes a group into a share group, hence the deletion. Each step may be repeated, so
 * the next program simply begins again. */
#include "fs/kinds/groups/group_files.h"
#include "handle/groups/group_catalog.h"
#include "wire/api_alter_share_group_offsets.h"
#include "wire/api_incremental_alter_configs.h"

enum { ALTER_CONFIGS_VERSION = 1, ALTER_SHARE_OFFSETS_VERSION = 0 };

/* Kafka's defaults would skip the jobs that are there, and give out aborted ones. */
static const char *const queue_keys[][2] = {
    {"share.auto.offset.reset", "earliest"},
    {"share.isolation.level", "read_committed"},
};
enum { QUEUE_KEYS = sizeof queue_keys / sizeof queue_keys[0] };

/* A user who may not describe one of the group's topics still learns its type. */
static bool type_is_known(const struct node_op *op)
{
    return op->request.error == ERROR_NONE || op->request.error == ERROR_TOPIC_AUTHORIZATION_FAILED;
}

static void type_looked(struct node_op *op)
{
    if (type_is_known(op))
        text_add(&op->text, "%s\n", group_type_name(client_group_type(&op->request)));
    node_op_done(op, type_is_known(op) ? ERROR_NONE : op->request.error);
}

static void type_render(struct node_op *op)
{
    group_look(op, group_id_of(op->op.inode), type_looked);
}

/* ---- making a queue, from the last step to the first ---- */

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

static void made(struct node_op *op)
{
    enum error error = op->request.error;
    if (error == ERROR_GROUP_ID_NOT_FOUND) /* A consumer has made it with another type. */
        refuse_used(op, "members");
    else /* NON_EMPTY_GROUP: it is a share group already. */
        node_op_done(op, error == ERROR_NON_EMPTY_GROUP ? ERROR_NONE : error);
}

static void make(struct node_op *op)
{
    if (!node_op_request(op, API_ALTER_SHARE_GROUP_OFFSETS, ALTER_SHARE_OFFSETS_VERSION))
        return;
    struct alter_share_group_offsets_request *body = op->request.body;
    body->group_id = arena_copy(&op->request.arena, group_id_of(op->op.inode));
    body->topics = WIRE_EMPTY;
    op->request.target = client_to_group(body->group_id);
    op->request.error_of = making_error;
    if (slice_is_null(body->group_id))
        node_op_done(op, ERROR_OUT_OF_MEMORY);
    else
        group_send(op, made);
}

static void deleted(struct node_op *op)
{
    enum error error = op->request.error;
    if (error == ERROR_NONE || error == ERROR_GROUP_ID_NOT_FOUND)
        make(op);
    else if (error == ERROR_NON_EMPTY_GROUP)
        refuse_used(op, "members");
    else
        node_op_done(op, error);
}

static void configured(struct node_op *op)
{
    const struct incremental_alter_configs_response *response = op->request.response;
    if (response->responses_count != 1)
        node_op_done(op, ERROR_UNKNOWN_SERVER);
    else if (node_op_refused(op, response->responses->error_code,
                             response->responses->error_message))
        return;
    else if (op->only_checks)
        node_op_done(op, ERROR_NONE);
    else
        group_delete(op, group_id_of(op->op.inode), deleted);
}

static void configure(struct node_op *op)
{
    if (!node_op_request(op, API_INCREMENTAL_ALTER_CONFIGS, ALTER_CONFIGS_VERSION))
        return;
    struct arena *arena = &op->request.arena;
    struct incremental_alter_configs_request *body = op->request.body;
    struct incremental_alter_configs_request_alter_configs_resource *group =
        arena_allocate(arena, sizeof *group);
    struct incremental_alter_configs_request_alterable_config *keys =
        arena_allocate_array(arena, QUEUE_KEYS, sizeof *keys);
    struct slice id = arena_copy(arena, group_id_of(op->op.inode));
    if (group == NULL || keys == NULL || slice_is_null(id)) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return;
    }
    for (size_t i = 0; i < QUEUE_KEYS; i++) { /* Operation 0 sets a key. */
        keys[i].name = slice_of(queue_keys[i][0]);
        keys[i].value = slice_of(queue_keys[i][1]);
    }
    group->resource_type = CATALOG_RESOURCE_GROUP;
    group->resource_name = id;
    group->configs = keys;
    group->configs_count = QUEUE_KEYS;
    body->resources = group;
    body->resources_count = 1;
    body->validate_only = op->only_checks;
    node_op_start(op, configured);
}

static void offsets_fetched(struct node_op *op)
{
    const group_offsets *offsets = group_fetched(op);
    if (offsets != NULL && offsets->topics_count > 0)
        refuse_used(op, "offsets");
    else if (offsets != NULL)
        configure(op);
}

static void store_looked(struct node_op *op)
{
    bool is_missing = op->request.error == ERROR_GROUP_ID_NOT_FOUND;
    enum group_type type = client_group_type(&op->request);
    if (!type_is_known(op) && !is_missing)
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
        configure(op);
    else if (op->request.error != ERROR_NONE ||
             client_group_description(&op->request)->members_count > 0)
        refuse_used(op, "members");
    else
        group_fetch(op, group_id_of(op->op.inode), SLICE_NULL, -1, offsets_fetched);
}

static void store_look(struct node_op *op)
{
    group_look(op, group_id_of(op->op.inode), store_looked);
}

static enum error probe_error(struct client_request *request)
{
    group_description group;
    enum error error = client_described_at(request, 0, &group);
    return error != ERROR_NONE ? error : error_from_kafka(group.error_code);
}

/* Kafka makes a share group only for a member, which has to name a topic. */
static void topics_known(struct node_op *op)
{
    const struct broker *broker = op->op.tree->broker;
    if (catalog_topic_count(broker->catalog) < tree_can(op->op.tree)->queue_topics_min)
        node_op_fail(op, ERROR_TOPIC_AUTHORIZATION_FAILED,
                     "the mount's user needs DESCRIBE on some topic to make a queue");
    else
        store_look(op);
}

static void probed(struct node_op *op)
{
    if (op->request.error == ERROR_UNSUPPORTED_VERSION)
        node_op_fail(op, ERROR_UNSUPPORTED_VERSION,
                     "this cluster has no share groups: they need topicfs, or Kafka 4.2 or newer "
                     "with the feature share.version");
    else
        node_op_refresh(op, FOREIGN_TOPICS, SLICE_EMPTY, REFRESH_ALWAYS, topics_known);
}

/* Asks the coordinator whether it has share groups, before the group is deleted. Missing
 * rights show only when the steps are taken, and a shell ignores the result of close(2). So the
 * write takes them. */
static void probe(struct node_op *op)
{
    const struct client_describe_api *api = &client_describe_apis[GROUP_SHARE];
    if (!node_op_request(op, api->key, api->version))
        return;
    struct client_request *request = &op->request;
    request->target = client_to_group(arena_copy(&request->arena, group_id_of(op->op.inode)));
    request->error_of = probe_error;
    op->only_checks = false;
    client_describe_name(request, &request->target.key, 1);
    if (slice_is_null(request->target.key))
        node_op_done(op, ERROR_OUT_OF_MEMORY);
    else
        group_send(op, probed);
}

/* The file's row asks for the rights to delete and to configure. Making the group needs READ, as
 * writing in its directory does. */
static void type_store(struct node_op *op)
{
    char reason[GUARD_REASON_BYTES];
    enum error error =
        guard_check(op->op.tree, op->op.caller, op->op.inode->parent, NEED_WRITE, reason);
    if (error != ERROR_NONE)
        op_complete(&op->op, error, reason);
    else if (!client_backend(op->op.tree->broker)->knows_config &&
             slice_equals_text(op->input, group_type_name(GROUP_SHARE)))
        probe(op);
    else
        store_look(op);
}

const struct inode_class group_type_class = {
    .name = "group-type",
    .mode = S_IFREG | 0666,
    .file = &value_file_ops,
    .render = type_render,
    .needs_controller = true,
    .store = type_store,
};
