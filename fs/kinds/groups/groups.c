/* SPDX-License-Identifier: Apache-2.0 */
/* Consumer groups as directories: .groups/GROUP/{.state,.members,.protocol,.coordinator}; .lag is
 * fs/kinds/groups/group_lag.c, their offsets are the files of fs/kinds/groups/group_offsets.c. */
#include "fs/formats/name.h"
#include "fs/kinds/groups/group_files.h"
#include "fs/kinds/work/worker.h"
#include "wire/api_delete_groups.h"
#include "wire/api_offset_commit.h"

enum { DELETE_GROUPS_VERSION = 2, OFFSET_COMMIT_VERSION = 9 };

/* ---- .groups/GROUP/.state, .members, .coordinator ---- */

/* NULL: the request has failed, and the op is complete. */
static const group_description *description_of(struct node_op *op)
{
    if (op->request.error == ERROR_NONE)
        return client_group_description(&op->request);
    node_op_done(op, op->request.error);
    return NULL;
}

static void add_escaped(struct text *text, struct slice value)
{
    char shown[256];
    text_add(text, "%s", report_escape(value.data, value.size, shown, sizeof shown));
}

static void state_looked(struct node_op *op)
{
    const group_description *group = description_of(op);
    if (group == NULL)
        return;
    text_add(&op->text, "state\tprotocol-type\tprotocol\tcoordinator\tmembers\n");
    add_escaped(&op->text, group->group_state);
    text_add(&op->text, "\t");
    add_escaped(&op->text, group->protocol_type);
    text_add(&op->text, "\t");
    add_escaped(&op->text, group->protocol_data);
    text_add(&op->text, "\t%d\t%u\n", op->request.route.node_id, group->members_count);
    node_op_done(op, ERROR_NONE);
}

static void state_render(struct node_op *op)
{
    group_look(op, group_id_of(op->op.inode), state_looked);
}

static void members_looked(struct node_op *op)
{
    const group_description *group = description_of(op);
    if (group == NULL)
        return;
    text_add(&op->text, "member\tinstance\tclient\thost\n");
    for (uint32_t i = 0; i < group->members_count; i++) {
        add_escaped(&op->text, group->members[i].member_id);
        text_add(&op->text, "\t");
        add_escaped(&op->text, group->members[i].group_instance_id);
        text_add(&op->text, "\t");
        add_escaped(&op->text, group->members[i].client_id);
        text_add(&op->text, "\t");
        add_escaped(&op->text, group->members[i].client_host);
        text_add(&op->text, "\n");
    }
    node_op_done(op, ERROR_NONE);
}

static void members_render(struct node_op *op)
{
    group_look(op, group_id_of(op->op.inode), members_looked);
}

static void protocol_looked(struct node_op *op)
{
    const group_description *group = description_of(op);
    if (group == NULL)
        return;
    add_escaped(&op->text, group->protocol_data);
    text_add(&op->text, "\n");
    node_op_done(op, ERROR_NONE);
}

static void protocol_render(struct node_op *op)
{
    group_look(op, group_id_of(op->op.inode), protocol_looked);
}

static void coordinator_known(struct node_op *op)
{
    struct client_route route; /* -1 without a coordinator. */
    struct client_target target = client_to_group(group_id_of(op->op.inode));
    (void)client_target_find(op->op.tree->broker, &target, &route);
    text_add(&op->text, "%d\n", route.node_id);
    node_op_done(op, ERROR_NONE);
}

/* A coordinator that the catalog does not name is known only after a request to it. */
static void coordinator_render(struct node_op *op)
{
    if (!client_backend(op->op.tree->broker)->sees_internal_topics)
        group_look(op, group_id_of(op->op.inode), coordinator_known);
    else
        coordinator_known(op);
}

static const struct inode_class state_class = {
    .name = "group-state",
    .mode = S_IFREG | 0444,
    .file = &report_file_ops,
    .render = state_render,
};
static const struct inode_class members_class = {
    .name = "group-members",
    .mode = S_IFREG | 0444,
    .file = &report_file_ops,
    .render = members_render,
};
static const struct inode_class protocol_class = {
    .name = "group-protocol",
    .mode = S_IFREG | 0444,
    .file = &report_file_ops,
    .render = protocol_render,
};
static const struct inode_class coordinator_class = {
    .name = "group-coordinator",
    .mode = S_IFREG | 0444,
    .file = &report_file_ops,
    .render = coordinator_render,
};

/* ---- .groups/GROUP/ ---- */

/* Not listed: who copies a group has its offsets, and can put them back. */
static const struct fixed_entry group_entries[] = {
    {".config", &group_config_class, true}, {".coordinator", &coordinator_class, true},
    {".lag", &group_lag_class, true},       {".members", &members_class, true},
    {".protocol", &protocol_class, true},   {".state", &state_class, true},
    {".type", &group_type_class, true},     {NULL, NULL, false},
};

/* Runs `then` when the catalog knows whether the op's name is a topic. */
static void named_topic_refresh(struct node_op *op, void (*then)(struct node_op *op))
{
    char name[FILE_NAME_BYTES_MAX + 1];
    struct tree *tree = op->op.tree;
    if (!name_to_topic(op->name, name)) {
        then(op);
    } else if (catalog_topic_find(tree->broker->catalog, slice_of(name)) == NULL) {
        node_op_refresh(op, FOREIGN_TOPIC, slice_of(name), REFRESH_ALWAYS, then);
    } else {
        tree_refresh_soon(tree, FOREIGN_TOPIC, slice_of(name), REFRESH_LISTING_MS);
        then(op);
    }
}

/* Any topic may be entered: that is how an offset for it is written. */
static void topic_enter(struct node_op *op)
{
    char name[FILE_NAME_BYTES_MAX + 1];
    struct tree *tree = op->op.tree;
    const struct catalog_topic *topic = NULL;
    if (name_to_topic(op->name, name))
        topic = catalog_topic_find(tree->broker->catalog, slice_of(name));
    if (topic == NULL) {
        node_op_done(op, ERROR_NOT_FOUND);
        return;
    }
    struct inode_key key = {&group_topic_class,    op->op.inode, &topic->id, -1,
                            slice_of(topic->name), op->name};
    node_op_found(op, inode_get(&tree->inodes, &key));
}

static void group_lookup(struct node_op *op)
{
    if (!fixed_lookup(op, group_entries))
        named_topic_refresh(op, topic_enter);
}

static void group_make_directory(struct node_op *op)
{
    char name[FILE_NAME_BYTES_MAX + 1];
    const struct catalog_topic *topic = NULL;
    if (name_to_topic(op->name, name))
        topic = catalog_topic_find(op->op.tree->broker->catalog, slice_of(name));
    if (topic != NULL && guard_sees_topic(op->op.tree, op->op.caller, topic))
        group_lookup(op); /* Only who made the group comes so far. */
    else
        node_op_fail(op, ERROR_NOT_PERMITTED, "there is no such topic: make the topic first");
}

static void list_topic(struct node_op *op, struct slice topic)
{
    char given[FILE_NAME_BYTES_MAX + 1], name[FILE_NAME_BYTES_MAX + 1];
    if (topic.size > FILE_NAME_BYTES_MAX - 3)
        return;
    memcpy(given, topic.data, topic.size);
    given[topic.size] = '\0';
    name_of_topic(given, name);
    if (catalog_topic_find(op->op.tree->broker->catalog, topic) != NULL)
        listing_add(&op->listing, true, name);
}

static void group_list_topics(struct node_op *op)
{
    const group_offsets *offsets = group_fetched(op);
    if (offsets == NULL)
        return;
    for (uint32_t i = 0; i < offsets->topics_count; i++)
        list_topic(op, offsets->topics[i].name);
    fixed_list(op, group_entries);
    node_op_done(op, ERROR_NONE);
}

static void group_list_fetched(struct node_op *op)
{
    group_topics_refresh(op, group_list_topics);
}

static void group_list(struct node_op *op)
{
    group_fetch(op, inode_name(op->op.inode), SLICE_NULL, -1, group_list_fetched);
}

const struct inode_class group_class = {
    .name = "group",
    .mode = S_IFDIR | 0777,
    .scope = SCOPE_GROUP,
    .lookup = group_lookup,
    .list = group_list,
    .make_directory = group_make_directory,
    .remove_directory = share_topic_remove,
};

/* ---- .groups/ ---- */

/* False when the op was completed: no group can have that file name. */
static bool group_id_parse(struct node_op *op, enum error error,
                           char ret_id[FILE_NAME_BYTES_MAX + 1], struct slice *ret_slice)
{
    size_t size;
    if (name_to_group(op->name, ret_id, &size)) {
        *ret_slice = slice_from(ret_id, size);
        return true;
    }
    node_op_fail(op, error, "group ids are escaped: bytes outside A-Za-z0-9._+:@=- as %%XX");
    return false;
}

/* `maker`: the thread that has just made it, else 0. */
static void group_found(struct node_op *op, pid_t maker)
{
    char id[FILE_NAME_BYTES_MAX + 1];
    struct slice name;
    if (!group_id_parse(op, ERROR_NOT_FOUND, id, &name))
        return;
    struct inode_key key = {&group_class, op->op.inode, NULL, -1, name, op->name};
    struct inode *group = inode_get(&op->op.tree->inodes, &key);
    if (group != NULL && maker != 0)
        atomic_store(&group->maker, maker);
    node_op_found(op, group);
}

static void groups_looked(struct node_op *op)
{
    /* The user may still use the group's other topics. */
    if (op->request.error == ERROR_TOPIC_AUTHORIZATION_FAILED || description_of(op) != NULL)
        group_found(op, 0);
}

static void groups_lookup(struct node_op *op)
{
    char id[FILE_NAME_BYTES_MAX + 1];
    struct slice name;
    struct tree *tree = op->op.tree;
    if (!group_id_parse(op, ERROR_NOT_FOUND, id, &name))
        return;
    /* Over a slow link a description would cost each `echo ID > ack` up to three round trips. */
    if (op->finds != NULL || (!tree_can(tree)->has_fast_link && workers_are_in_group(tree, name)))
        group_found(op, 0);
    else
        group_look(op, name, groups_looked);
}

/* ---- mkdir ---- */

enum { MAKING = 1, MAKE_AGAIN_MS = 50 }; /* op->number: a commit was sent. */

static void group_make(struct node_op *op);

static void group_make_here(struct node_op *op)
{
    if (made_group_add(op, op->request.target.key))
        group_found(op, op->thread);
}

static void groups_make_looked(struct node_op *op)
{
    enum error error = op->request.error;
    if (error == ERROR_TOPIC_AUTHORIZATION_FAILED)
        error = ERROR_NONE;
    /* The kernel repeats a request that the program before may have carried out. */
    if (error == ERROR_NONE && (op->number == MAKING || op->op.is_again))
        group_found(op, op->thread);
    else if (error != ERROR_GROUP_ID_NOT_FOUND)
        node_op_done(op, error == ERROR_NONE ? ERROR_EXISTS : error);
    else if (op->number != MAKING)
        group_make(op);
    else if (!tree_can(op->op.tree)->keeps_empty_groups)
        group_make_here(op);
    else if (group_time_left_ms(op) > 0) /* The coordinator was loading, or has moved. */
        node_op_again(op, MAKE_AGAIN_MS, group_make);
    else
        group_timed_out(op, error_text(ERROR_NOT_COORDINATOR));
}

static void groups_make_directory(struct node_op *op)
{
    char id[FILE_NAME_BYTES_MAX + 1];
    struct slice name;
    if (!group_id_parse(op, ERROR_INVALID_GROUP_ID, id, &name))
        return;
    if (name.size == 0)
        node_op_fail(op, ERROR_INVALID_GROUP_ID, "the empty group id cannot be used");
    else
        group_look(op, name, groups_make_looked);
}

/* A commit of nothing makes the group. Its answer has no place for an error, so the group is looked
 * at again. */
static void group_make(struct node_op *op)
{
    char id[FILE_NAME_BYTES_MAX + 1];
    struct slice name;
    if (!group_id_parse(op, ERROR_INVALID_GROUP_ID, id, &name))
        return;
    if (!node_op_request(op, API_OFFSET_COMMIT, OFFSET_COMMIT_VERSION))
        return;
    struct offset_commit_request *body = op->request.body;
    body->group_id = arena_copy(&op->request.arena, name);
    body->member_id = SLICE_EMPTY;
    body->topics = WIRE_EMPTY;
    op->request.target = client_to_group(body->group_id);
    op->number = MAKING;
    if (slice_is_null(body->group_id))
        node_op_done(op, ERROR_OUT_OF_MEMORY);
    else
        group_send(op, groups_make_directory);
}

/* ---- rmdir ---- */

static enum error deletion_error(struct client_request *request)
{
    const struct delete_groups_response *response = request->response;
    if (response->results_count != 1)
        return ERROR_NETWORK;
    enum error error = error_from_kafka(response->results[0].error_code);
    /* An earlier attempt has deleted it, and its answer was lost. */
    return error == ERROR_GROUP_ID_NOT_FOUND && request->maybe_applied ? ERROR_NONE : error;
}

static void group_deleted(struct node_op *op)
{
    node_op_done(op, op->request.error);
}

void group_delete(struct node_op *op, struct slice name, void (*answered)(struct node_op *op))
{
    if (!node_op_request(op, API_DELETE_GROUPS, DELETE_GROUPS_VERSION))
        return;
    struct arena *arena = &op->request.arena;
    struct delete_groups_request *body = op->request.body;
    body->groups_names = arena_allocate_array(arena, 1, sizeof body->groups_names[0]);
    struct slice copy = arena_copy(arena, name);
    if (body->groups_names == NULL || slice_is_null(copy)) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return;
    }
    body->groups_names[0] = copy;
    body->groups_names_count = 1;
    op->request.target = client_to_group(copy);
    op->request.error_of = deletion_error;
    group_send(op, answered);
}

/* EBUSY while the group has members. */
static void groups_remove_directory(struct node_op *op)
{
    char id[FILE_NAME_BYTES_MAX + 1];
    struct slice name;
    if (!group_id_parse(op, ERROR_NOT_FOUND, id, &name))
        return;
    if (client_groups_exist(op->op.tree->broker))
        group_delete(op, name, group_deleted);
    else
        node_op_done(op, ERROR_GROUP_ID_NOT_FOUND);
}

const struct inode_class groups_class = {
    .name = "groups",
    .mode = S_IFDIR | 0777,
    .scope = SCOPE_GROUPS,
    .lookup = groups_lookup,
    .list = groups_list,
    .make_directory = groups_make_directory,
    .remove_directory = groups_remove_directory,
};
