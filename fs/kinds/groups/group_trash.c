/* SPDX-License-Identifier: Apache-2.0 */
/* .trash/.groups/: deleted offsets, one directory GROUP@TIME for each deletion. They can be read,
 * brought back (mv .trash/.groups/billing@TIME .groups/billing) or deleted for good (rmdir). */
#include "handle/groups/group_trash.h"

#include "client/await.h"
#include "client/gather.h"
#include "fs/formats/name.h"
#include "fs/kinds/groups/group_files.h"
#include "fs/kinds/records/kinds_state.h"
#include "group/trash.h"
#include "partition/state_log.h"
#include "wire/api_restore_topic.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

typedef struct restore_topic_response_deleted_group deleted_group;

enum { ASK_AGAIN_MS = 50, RESTORED_NAME_MS = 5000, ARENA_BYTES = 64 << 20 };

/* ---- names ---- */

/* "billing@2026-08-23T10:11:12.345Z". An id without a file name of its own is shown by its hash. */
static const char *entry_name(const deleted_group *entry, char out[FILE_NAME_BYTES_MAX + 1])
{
    char time[TIME_TEXT_BYTES];
    if (!name_of_group(entry->group, out))
        (void)snprintf(out, FILE_NAME_BYTES_MAX + 1, "%%~long-%08x", state_log_hash(entry->group));
    size_t size = strlen(out);
    (void)snprintf(out + size, FILE_NAME_BYTES_MAX + 1 - size, "@%.19s.%03dZ",
                   text_time(entry->deleted_ms, time), (int)(entry->deleted_ms % 1000));
    return out;
}

/* 0: no entry can have that name. */
static int64_t name_time_ms(const char *name)
{
    struct tm parts = {0};
    const char *at = strrchr(name, '@');
    const char *rest = at == NULL ? NULL : strptime(at, "@%Y-%m-%dT%H:%M:%S.", &parts);
    if (rest == NULL || strspn(rest, "0123456789") != 3)
        return 0;
    return (int64_t)timegm(&parts) * 1000 + strtol(rest, NULL, 10);
}

/* ---- asking the coordinators ---- */

static enum error response_error(struct client_request *request)
{
    const struct restore_topic_response *response = request->response;
    return error_from_kafka(response->error_code);
}

static struct client_request *node_request(struct client_gather *gather, int32_t node_id,
                                           uint32_t partition_count)
{
    list_each(struct client_request, other, &gather->requests, link)
        if (other->target.node_id == node_id)
            return other;
    struct client_request *request = client_gather_add(gather, API_RESTORE_TOPIC, 0);
    struct restore_topic_request *body = request->body;
    body->group_action = GROUP_TRASH_LIST;
    body->partitions =
        arena_allocate_array(&request->arena, partition_count, sizeof *body->partitions);
    request->target = client_to_node(node_id);
    request->channel = CALL_READ;
    request->error_of = response_error;
    request->should_retry = client_never_retry; /* Another node may lead by then. */
    return body->partitions == NULL ? NULL : request;
}

/* Each request names the partitions that its node must answer for, so no move hides an entry. */
static enum error requests_add(struct client_gather *gather)
{
    const struct catalog *catalog = gather->broker->catalog;
    const struct catalog_topic *topic = catalog_topic_find(catalog, slice_of("__consumer_offsets"));
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        struct catalog_partition partition = {.leader = -1};
        (void)catalog_partition_find(catalog, topic, (int32_t)i, &partition);
        if (partition.leader < 0) {
            error = ERROR_COORDINATOR_NOT_AVAILABLE;
            continue;
        }
        struct client_request *request =
            node_request(gather, partition.leader, topic->partition_count);
        if (request == NULL)
            return ERROR_OUT_OF_MEMORY;
        struct restore_topic_request *body = request->body;
        body->partitions[body->partitions_count++] = (int32_t)i;
    }
    return error;
}

/* Asks every coordinator once. An error means that the answers are not complete. */
static enum error round_await(struct node_op *op, struct client_gather *gather, int64_t deleted_ms)
{
    client_gather_init(gather, op->op.tree->broker, node_op_user(op));
    enum error error = requests_add(gather);
    if (error == ERROR_OUT_OF_MEMORY) {
        client_gather_done(gather);
        client_gather_init(gather, op->op.tree->broker, node_op_user(op));
        return error;
    }
    list_each(struct client_request, request, &gather->requests, link) {
        ((struct restore_topic_request *)request->body)->deleted_ms = deleted_ms;
        client_gather_send(request, group_read_wait_ms(op->op.tree));
    }
    (void)client_gather_await(&op->procedure, gather);
    list_each(struct client_request, other, &gather->requests, link) {
        if (error == ERROR_NONE)
            error = other->error;
    }
    return error;
}

/* Stops at the first entry for which `visit` is true, and returns it. */
static const deleted_group *entries_visit(struct client_gather *gather, void *context,
                                          bool (*visit)(void *context, const deleted_group *entry))
{
    list_each(const struct client_request, request, &gather->requests, link) {
        const struct restore_topic_response *response = request->response;
        for (uint32_t i = 0; request->error == ERROR_NONE && i < response->groups_count; i++)
            if (visit(context, &response->groups[i]))
                return &response->groups[i];
    }
    return NULL;
}

static bool is_named(void *name, const deleted_group *entry)
{
    char own[FILE_NAME_BYTES_MAX + 1];
    return strcmp(entry_name(entry, own), name) == 0;
}

/* Asks until all have answered, or until one has the entry `name`, which may be NULL. The caller
 * frees the gather in any case. */
static bool entries_await(struct node_op *op, struct client_gather *gather, char *name)
{
    for (;;) {
        enum error error = round_await(op, gather, name == NULL ? 0 : name_time_ms(name));
        if (op->op.complete)
            return false;
        if (error == ERROR_NONE || (name != NULL && entries_visit(gather, name, is_named) != NULL))
            return true;
        if (!error_is_retriable(error))
            node_op_done(op, error);
        else if (group_time_left_ms(op) <= 0 ||
                 tree_can(op->op.tree)->is_cut_off(op->op.tree->broker))
            node_op_fail(op, ERROR_REQUEST_TIMED_OUT, "a coordinator of groups does not answer: %s",
                         error_text(error));
        if (op->op.complete || !node_op_pause_await(op, ASK_AGAIN_MS))
            return false;
        client_gather_done(gather);
    }
}

static struct slice slice_keep(struct node_op *op, struct slice bytes)
{
    uint8_t *copy = op->op.complete ? NULL : node_op_allocate(op, bytes.size + 1, 1);
    if (copy != NULL && bytes.size > 0)
        memcpy(copy, bytes.data, bytes.size);
    return slice_from(copy, bytes.size);
}

/* The entry's id and offsets live as long as the procedure. */
static bool entry_await(struct node_op *op, char *name, deleted_group *ret_entry)
{
    struct client_gather gather = {0};
    const deleted_group *found = name_time_ms(name) > 0 && entries_await(op, &gather, name)
                                     ? entries_visit(&gather, name, is_named)
                                     : NULL;
    if (found != NULL) {
        *ret_entry = (deleted_group){.deleted_ms = found->deleted_ms};
        ret_entry->group = slice_keep(op, found->group);
        ret_entry->offsets = slice_keep(op, found->offsets);
    } else if (!op->op.complete) {
        node_op_done(op, ERROR_NOT_FOUND);
    }
    client_gather_done(&gather);
    return found != NULL && !op->op.complete;
}

static void entries_show_await(struct node_op *op,
                               bool (*show)(void *op, const deleted_group *entry))
{
    struct client_gather gather = {0};
    if (entries_await(op, &gather, NULL)) {
        (void)entries_visit(&gather, op, show);
        node_op_done(op, ERROR_NONE);
    }
    client_gather_done(&gather);
}

/* ---- .trash/.groups/GROUP@TIME/ ---- */

static void offsets_render_run(struct node_op *op)
{
    deleted_group entry;
    struct deleted_offsets_value value;
    struct arena arena;
    if (!entry_await(op, op->op.inode->parent->name, &entry))
        return;
    arena_init(&arena, ARENA_BYTES);
    enum error error = group_trash_decode(entry.offsets, &arena, &value);
    text_add(&op->text, "topic\tpartition\toffset\n");
    for (uint32_t i = 0; error == ERROR_NONE && i < value.offsets_count; i++) {
        const deleted_offset *offset = &value.offsets[i];
        const struct catalog_topic *topic =
            deleted_offset_topic(op->op.tree->broker->catalog, offset);
        if (topic != NULL && offset->offset >= 0)
            text_add(&op->text, "%s\t%d\t%lld\n", topic->name, offset->partition,
                     (long long)offset->offset);
    }
    arena_done(&arena);
    node_op_done(op, error);
}

static const struct inode_class offsets_class = {
    .name = "trash-offsets",
    .mode = S_IFREG | 0444,
    .file = &report_file_ops,
    .render_waits = true,
    .render = offsets_render_run,
};

static const struct fixed_entry entry_files[] = {{"offsets", &offsets_class, false},
                                                 {NULL, NULL, false}};

static void entry_lookup(struct node_op *op)
{
    if (!fixed_lookup(op, entry_files))
        node_op_done(op, ERROR_NOT_FOUND);
}

static void entry_list(struct node_op *op)
{
    fixed_list(op, entry_files);
    node_op_done(op, ERROR_NONE);
}

/* After a rename the kernel would take this directory for the group. */
static void entry_describe(const struct inode *inode, struct inode_entry *entry)
{
    (void)inode;
    entry->name_seconds = 0;
}

static const struct inode_ops entry_attributes = {.describe = entry_describe};

static const struct inode_class entry_class = {
    .name = "trash-group",
    .mode = S_IFDIR | 0555,
    .attributes = &entry_attributes,
    .lookup = entry_lookup,
    .list = entry_list,
};

/* ---- .trash/.groups/.list ---- */

static bool line_add(void *context, const deleted_group *entry)
{
    struct node_op *op = context;
    char name[FILE_NAME_BYTES_MAX + 1], deleted[TIME_TEXT_BYTES], until[TIME_TEXT_BYTES];
    text_add(&op->text, "%s\t%s\t%s\t%.*s\n", entry_name(entry, name),
             text_time(entry->deleted_ms, deleted), text_time(entry->until_ms, until),
             SLICE_PRINT(entry->deleted_by));
    return false;
}

static void list_render_run(struct node_op *op)
{
    text_add(&op->text, "group\tdeleted\tkept until\tby\n");
    entries_show_await(op, line_add);
}

/* It has the name, and so the access rules, of the list of topics. */
static const struct inode_class list_class = {
    .name = "trash-list",
    .mode = S_IFREG | 0444,
    .file = &report_file_ops,
    .render_waits = true,
    .render = list_render_run,
};

/* ---- .trash/.groups/ ---- */

static const struct fixed_entry entries[] = {{".list", &list_class, true}, {NULL, NULL, false}};

static void entry_found(struct node_op *op)
{
    struct inode_key key = {&entry_class, op->op.inode, NULL, -1, slice_of(op->name), NULL};
    node_op_found(op, inode_get(&op->op.tree->inodes, &key));
}

void restored_entry_note(const struct node_op *op)
{
    struct kinds_state *kinds = op->op.tree->kinds;
    if (strcmp(op->moves_to, op->name) != 0)
        return;
    (void)snprintf(kinds->restored_name, sizeof kinds->restored_name, "%s", op->name);
    kinds->restored_until_ms = executor_monotonic_ms(tree_executor(op->op.tree)) + RESTORED_NAME_MS;
}

bool restored_entry_lookup(struct node_op *op)
{
    const struct kinds_state *kinds = op->op.tree->kinds;
    if (strcmp(op->name, kinds->restored_name) != 0 ||
        executor_monotonic_ms(tree_executor(op->op.tree)) >= kinds->restored_until_ms)
        return false;
    entry_found(op);
    return true;
}

static void lookup_run(struct node_op *op)
{
    deleted_group entry;
    if (entry_await(op, op->name, &entry))
        entry_found(op);
}

static void trash_groups_lookup(struct node_op *op)
{
    if (fixed_lookup(op, entries))
        return;
    if (op->finds != NULL)
        entry_found(op);
    else
        node_op_spawn(op, lookup_run);
}

static bool name_add(void *context, const deleted_group *entry)
{
    struct node_op *op = context;
    char name[FILE_NAME_BYTES_MAX + 1];
    listing_add(&op->listing, true, entry_name(entry, name));
    return false;
}

static void list_run(struct node_op *op)
{
    entries_show_await(op, name_add);
}

static void trash_groups_list(struct node_op *op)
{
    node_op_spawn(op, list_run);
}

/* Sends an action to the coordinator of `id`. The result is in op->request.error. */
static bool action_await(struct node_op *op, enum group_trash_action action, struct slice id,
                         const deleted_group *entry)
{
    struct restore_topic_request *body = node_op_request(op, API_RESTORE_TOPIC, 0);
    body->group_action = (int8_t)action;
    body->group = id;
    body->deleted_ms = entry->deleted_ms;
    body->offsets = action == GROUP_TRASH_RESTORE ? entry->offsets : SLICE_EMPTY;
    op->request.target = client_to_group(id);
    op->request.error_of = response_error;
    op->request.program = slice_of(op->program);
    return group_send_await(op);
}

/* An entry that is gone meanwhile is as good. */
static void discard_await(struct node_op *op, const deleted_group *entry)
{
    if (action_await(op, GROUP_TRASH_DISCARD, entry->group, entry))
        node_op_done(op, op->request.error == ERROR_GROUP_ID_NOT_FOUND ? ERROR_NONE
                                                                       : op->request.error);
}

static void remove_run(struct node_op *op)
{
    deleted_group entry;
    if (entry_await(op, op->name, &entry))
        discard_await(op, &entry);
}

static void trash_groups_remove_directory(struct node_op *op)
{
    node_op_spawn(op, remove_run);
}

/* mv(1) takes EEXIST and EINVAL for statements about the paths, and would say something wrong. */
static void restore_refuse(struct node_op *op)
{
    const struct restore_topic_response *response = op->request.response;
    enum error error = op->request.error;
    if (error == ERROR_NON_EMPTY_GROUP)
        group_refuse_members(op);
    else if (response != NULL && error == ERROR_TOPIC_ALREADY_EXISTS)
        node_op_fail(op, ERROR_NOT_EMPTY, "%.*s", SLICE_PRINT(response->error_message));
    else if (response != NULL && error == ERROR_INVALID_REQUEST)
        node_op_fail(op, ERROR_NOT_PERMITTED, "%.*s", SLICE_PRINT(response->error_message));
    else
        node_op_done(op, error);
}

/* op->topic_name has the file name of the group; empty: the entry's own group. The entry stays
 * until the group has the offsets. */
static void restore_run(struct node_op *op)
{
    char buffer[FILE_NAME_BYTES_MAX + 1];
    deleted_group entry;
    if (!entry_await(op, op->name, &entry))
        return;
    struct slice id = entry.group;
    if (op->topic_name[0] != '\0') {
        id.data = (const uint8_t *)buffer;
        if (!name_to_group(op->topic_name, buffer, &id.size)) {
            node_op_fail(op, ERROR_NOT_PERMITTED, "%s is not the name of a group", op->topic_name);
            return;
        }
    }
    if (!action_await(op, GROUP_TRASH_RESTORE, id, &entry))
        return;
    if (op->request.error != ERROR_NONE) {
        restore_refuse(op);
        return;
    }
    discard_await(op, &entry);
    if (op->op.error == ERROR_NONE)
        restored_entry_note(op);
}

/* mv(1) moves into a directory that is there, and keeps the name. As for topics, the caller needs
 * the right to read the trash. */
static void trash_groups_move(struct node_op *op)
{
    char reason[GUARD_REASON_BYTES];
    const struct inode *into = op->moves_into;
    bool keeps_name = strcmp(op->moves_to, op->name) == 0;
    enum error error = guard_check(op->op.tree, op->op.caller, op->op.inode, NEED_READ, reason);
    if (error != ERROR_NONE) {
        op_complete(&op->op, error, reason);
    } else if (into->class == &groups_class || (into->class == &group_class && keeps_name)) {
        const char *given = keeps_name ? "" : op->moves_to;
        (void)snprintf(op->topic_name, sizeof op->topic_name, "%s",
                       into->class == &group_class ? into->file_name : given);
        node_op_spawn(op, restore_run);
    } else {
        node_op_fail(op, ERROR_NOT_PERMITTED,
                     "deleted offsets are restored to a group: mv them to .groups/GROUP");
    }
}

const struct inode_class trash_groups_class = {
    .name = "trash-groups",
    .mode = S_IFDIR | 0777,
    .lookup = trash_groups_lookup,
    .list = trash_groups_list,
    .remove_directory = trash_groups_remove_directory,
    .move = trash_groups_move,
};
