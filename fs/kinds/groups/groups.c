/* SPDX-License-Identifier: Apache-2.0 */
/* Consumer groups as directories: .groups/GROUP/{.state,.members,.protocol,.coordinator}; .lag is
 * fs/kinds/groups/group_lag.c, their offsets are the files of fs/kinds/groups/group_offsets.c. */
#include "fs/formats/name.h"
#include "fs/kinds/groups/group_files.h"
#include "fs/kinds/work/worker.h"
#include "fs/tree/calls.h"
#include "fs/tree/rehearse.h"
#include "wire/api_delete_groups.h"
#include "wire/api_offset_commit.h"

enum { DELETE_GROUPS_VERSION = 2, OFFSET_COMMIT_VERSION = 9 };

/* ---- .groups/GROUP/.state, .members, .coordinator ---- */

static void add_escaped(struct text *text, struct slice value)
{
    char shown[256];
    text_add(text, "%s", report_escape(value.data, value.size, shown, sizeof shown));
}

static void state_render_run(struct node_op *op)
{
    const group_description *group = group_describe_await(op);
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

static void members_render_run(struct node_op *op)
{
    const group_description *group = group_describe_await(op);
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

static void protocol_render_run(struct node_op *op)
{
    const group_description *group = group_describe_await(op);
    if (group == NULL)
        return;
    add_escaped(&op->text, group->protocol_data);
    text_add(&op->text, "\n");
    node_op_done(op, ERROR_NONE);
}

/* A coordinator that the catalog does not name is known only after a request to it. */
static void coordinator_render_run(struct node_op *op)
{
    if (!client_backend(op->op.tree->broker)->sees_internal_topics &&
        !group_look_await(op, group_id_of(op->op.inode)))
        return;
    struct client_route route; /* -1 without a coordinator. */
    struct client_target target = client_to_group(group_id_of(op->op.inode));
    (void)client_target_find(op->op.tree->broker, &target, &route);
    text_add(&op->text, "%d\n", route.node_id);
    node_op_done(op, ERROR_NONE);
}

static const struct inode_class state_class = {
    .name = "group-state",
    .mode = S_IFREG | 0444,
    .file = &report_file_ops,
    .render_waits = true,
    .render = state_render_run,
};
static const struct inode_class members_class = {
    .name = "group-members",
    .mode = S_IFREG | 0444,
    .file = &report_file_ops,
    .render_waits = true,
    .render = members_render_run,
};
static const struct inode_class protocol_class = {
    .name = "group-protocol",
    .mode = S_IFREG | 0444,
    .file = &report_file_ops,
    .render_waits = true,
    .render = protocol_render_run,
};
static const struct inode_class coordinator_class = {
    .name = "group-coordinator",
    .mode = S_IFREG | 0444,
    .file = &report_file_ops,
    .render_waits = true,
    .render = coordinator_render_run,
};

/* ---- .groups/GROUP/ ---- */

/* A copy of a group holds only what can be put back: its offsets, and the .type of a queue. */
static const struct fixed_entry group_entries[] = {
    {".config", &group_config_class, true},
    {".coordinator", &coordinator_class, true},
    {".lag", &group_lag_class, true},
    {".members", &members_class, true},
    {".protocol", &protocol_class, true},
    {".queue", &group_queue_class, true},
    {".state", &state_class, true},
    {".type", &group_type_class, true},
    {NULL, NULL, false},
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
    if (!fixed_lookup(op, group_entries) && !restored_entry_lookup(op))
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
    if (catalog_topic_find(op->op.tree->broker->catalog, topic) == NULL)
        return;
    rehearse_shown_topic(&op->op, topic);
    listing_add(&op->listing, true, name);
}

static void group_list_run(struct node_op *op)
{
    const group_offsets *offsets = group_fetch_await(op, SLICE_NULL, -1);
    if (offsets == NULL || !group_topics_refresh_await(op, offsets))
        return;
    for (uint32_t i = 0; i < offsets->topics_count; i++)
        list_topic(op, offsets->topics[i].name);
    /* The request that has found offsets shows the type. */
    if (offsets->topics_count == 0 && !group_look_await(op, group_id_of(op->op.inode)))
        return;
    enum error error = group_look_error(op);
    /* rm -r deletes a queue that has no offsets, as it does any such group. */
    if (error == ERROR_NONE && client_group_type(&op->request) == GROUP_SHARE && !call_is_by_rm(op))
        listing_add(&op->listing, false, ".type");
    node_op_done(op, error == ERROR_GROUP_ID_NOT_FOUND ? ERROR_NONE : error);
}

static void group_make_file(struct node_op *op)
{
    if (strcmp(op->name, ".type") == 0) /* See fs/tree/restore.h. */
        group_lookup(op);
    else
        node_op_fail(
            op, ERROR_NOT_PERMITTED,
            "a group takes no new files: write its offsets to TOPIC/N, and give rsync --inplace");
}

static void group_remove_file(struct node_op *op)
{
    tidying_note_refusal(op);
    node_op_fail(op, ERROR_NOT_PERMITTED, "this is part of the group: rmdir deletes the group");
}

static void group_list(struct node_op *op)
{
    node_op_spawn(op, group_list_run);
}

const struct inode_class group_class = {
    .name = "group",
    .mode = S_IFDIR | 0777,
    .scope = SCOPE_GROUP,
    .attributes = &group_directory_attributes,
    .lookup = group_lookup,
    .list = group_list,
    .make_directory = group_make_directory,
    .remove_directory = share_topic_remove,
    .make_file = group_make_file,
    .remove_file = group_remove_file,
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
static void group_found(struct node_op *op, struct slice id, pid_t maker)
{
    struct inode_key key = {&group_class, op->op.inode, NULL, -1, id, op->name};
    struct inode *group = inode_get(&op->op.tree->inodes, &key);
    if (group != NULL && maker != 0)
        atomic_store(&group->maker, maker);
    node_op_found(op, group);
}

static void groups_lookup_run(struct node_op *op)
{
    char id[FILE_NAME_BYTES_MAX + 1];
    struct slice name;
    if (!group_id_parse(op, ERROR_NOT_FOUND, id, &name) || !group_look_await(op, name))
        return;
    if (group_look_error(op) == ERROR_NONE)
        group_found(op, name, 0);
    else
        node_op_done(op, op->request.error);
}

static void groups_lookup(struct node_op *op)
{
    char id[FILE_NAME_BYTES_MAX + 1];
    struct slice name;
    struct tree *tree = op->op.tree;
    if (restored_entry_lookup(op) || !group_id_parse(op, ERROR_NOT_FOUND, id, &name))
        return;
    /* Over a slow link a description would cost each `echo ID > ack` up to three round trips. */
    if (op->finds != NULL || (!tree_can(tree)->has_fast_link && workers_are_in_group(tree, name)))
        group_found(op, name, 0);
    else
        node_op_spawn(op, groups_lookup_run);
}

/* ---- mkdir ---- */

enum { MAKE_AGAIN_MS = 50 };

static enum error empty_commit_error(struct client_request *request)
{
    const struct offset_commit_response *response = request->response;
    bool has_one = response->topics_count == 1 && response->topics[0].partitions_count == 1;
    return has_one ? error_from_kafka(response->topics[0].partitions[0].error_code) : ERROR_NONE;
}

/* A commit of nothing makes the group. Its answer has no error but that of the memory limit, so the
 * group is looked at again. */
static bool empty_commit_await(struct node_op *op, struct slice id)
{
    struct offset_commit_request *body =
        node_op_request(op, API_OFFSET_COMMIT, OFFSET_COMMIT_VERSION);
    body->group_id = id;
    body->member_id = SLICE_EMPTY;
    body->topics = WIRE_EMPTY;
    op->request.target = client_to_group(id);
    op->request.error_of = empty_commit_error;
    return group_send_await(op) && group_look_await(op, id);
}

static bool missing_group_make_await(struct node_op *op, struct slice id)
{
    while (empty_commit_await(op, id)) {
        enum error error = group_look_error(op);
        if (error == ERROR_NONE)
            return true;
        if (error != ERROR_GROUP_ID_NOT_FOUND)
            node_op_done(op, error);
        else if (!tree_can(op->op.tree)->keeps_empty_groups)
            return made_group_add(op, id);
        else if (group_time_left_ms(op) <= 0)
            group_timed_out(op, error_text(ERROR_NOT_COORDINATOR));
        /* The coordinator was loading, or has moved. */
        if (op->op.complete || !node_op_pause_await(op, MAKE_AGAIN_MS))
            break;
    }
    return false;
}

static void group_make_run(struct node_op *op)
{
    char id[FILE_NAME_BYTES_MAX + 1];
    struct slice name;
    if (!group_id_parse(op, ERROR_INVALID_GROUP_ID, id, &name))
        return;
    if (name.size == 0) {
        node_op_fail(op, ERROR_INVALID_GROUP_ID, "the empty group id cannot be used");
        return;
    }
    if (!group_look_await(op, name))
        return;
    enum error error = group_look_error(op);
    /* The kernel repeats a request that the program before may have carried out. */
    if (error == ERROR_NONE && !op->op.is_again)
        node_op_done(op, ERROR_EXISTS);
    else if (error != ERROR_NONE && error != ERROR_GROUP_ID_NOT_FOUND)
        node_op_done(op, error);
    else if (error == ERROR_NONE || missing_group_make_await(op, name))
        group_found(op, name, op->thread);
}

static void groups_make_directory(struct node_op *op)
{
    node_op_spawn(op, group_make_run);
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

bool group_delete_await(struct node_op *op, struct slice id)
{
    struct delete_groups_request *body =
        node_op_request(op, API_DELETE_GROUPS, DELETE_GROUPS_VERSION);
    body->groups_names = &id;
    body->groups_names_count = 1;
    op->request.target = client_to_group(id);
    op->request.error_of = deletion_error;
    op->request.program = op->program[0] == '\0' ? SLICE_NULL : slice_of(op->program);
    return group_send_await(op);
}

/* EBUSY while the group has members. */
static void group_remove_run(struct node_op *op)
{
    char id[FILE_NAME_BYTES_MAX + 1];
    struct slice name;
    if (!group_id_parse(op, ERROR_NOT_FOUND, id, &name))
        return;
    if (!client_groups_exist(op->op.tree->broker))
        node_op_done(op, ERROR_GROUP_ID_NOT_FOUND);
    else if (group_delete_await(op, name))
        node_op_done(op, op->request.error);
}

static void groups_remove_directory(struct node_op *op)
{
    node_op_spawn(op, group_remove_run);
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
