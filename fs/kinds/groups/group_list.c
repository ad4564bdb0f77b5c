/* SPDX-License-Identifier: Apache-2.0 */
/* ls .groups. The groups of a node that does not answer in time are left out, and .errors says so.
 */
#include "client/group_list.h"

#include "fs/formats/name.h"
#include "fs/kinds/groups/group_files.h"

enum { REASON_TEXT_BYTES = 512 };

static void list_cancel(void *state)
{
    client_group_list_cancel(state);
}

static void list_done(void *state)
{
    client_group_list_done(state);
}

static const struct op_state_class list_class = {
    .size = sizeof(struct client_group_list), .cancel = list_cancel, .done = list_done};

/* False: a node is missing and this one has no controller, so the list is of no use. */
static bool note_missing(struct tree *tree, const struct client_group_list *list)
{
    char reason[REASON_TEXT_BYTES];
    int64_t now_ms = executor_wall_clock_ms(tree_executor(tree));
    list_for_each(link, &list->gather.requests)
    {
        const struct client_request *request = container_of(link, struct client_request, link);
        if (request->error == ERROR_NONE)
            continue;
        if (tree_can(tree)->is_cut_off(tree->broker))
            return false;
        struct text why = {0};
        group_trouble_add(request, &why);
        (void)snprintf(
            reason, sizeof reason, "the groups that node %d coordinates are left out: %s",
            request->target.node_id, why.failed ? error_text(request->error) : why.bytes);
        text_done(&why);
        errors_add(&tree->errors, now_ms, "readdir", ".groups", request->error, reason);
    }
    if (list->leaderless == 0)
        return true;
    (void)snprintf(reason, sizeof reason,
                   "groups are left out: %u partitions of __consumer_offsets have no leader",
                   list->leaderless);
    errors_add(&tree->errors, now_ms, "readdir", ".groups", ERROR_COORDINATOR_NOT_AVAILABLE,
               reason);
    return true;
}

void groups_list_add(struct node_op *op, struct slice id)
{
    char name[FILE_NAME_BYTES_MAX + 1];
    if (name_of_group(id, name))
        listing_add(&op->listing, true, name);
}

static void groups_listed(struct node_op *op)
{
    const struct client_group_list *list = node_op_state(op, &list_class);
    if (list->error == ERROR_NONE && !note_missing(op->op.tree, list)) {
        node_op_fail(op, ERROR_REQUEST_TIMED_OUT,
                     "this node is cut off from the controller and from the group coordinators");
        return;
    }
    for (uint32_t i = 0; i < list->count; i++)
        groups_list_add(op, list->groups[i].id);
    made_groups_list(op, list);
    node_op_done(op, list->error);
}

static void nodes_known(struct node_op *op)
{
    struct client_group_list *list = node_op_state(op, &list_class);
    if (list == NULL)
        return;
    list->done = node_op_wake;
    list->context = op;
    node_op_wait(op, groups_listed);
    client_group_list_start(list, op->op.tree->broker, node_op_user(op),
                            group_read_wait_ms(op->op.tree));
}

void groups_list(struct node_op *op)
{
    node_op_refresh(op, FOREIGN_BROKERS, SLICE_EMPTY, REFRESH_LISTING_MS, nodes_known);
}
