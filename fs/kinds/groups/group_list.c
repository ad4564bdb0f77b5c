/* SPDX-License-Identifier: Apache-2.0 */
/* ls .groups. The groups of a node that does not answer in time are left out, and .errors says so.
 */
#include "client/group_list.h"

#include "client/await.h"
#include "fs/formats/name.h"
#include "fs/kinds/groups/group_files.h"

enum { REASON_TEXT_BYTES = 512 };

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

static void listing_answer(struct node_op *op, const struct client_group_list *list)
{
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

static void groups_list_run(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    struct client_group_list list = {0};
    if (!node_op_refresh_await(op, FOREIGN_BROKERS, SLICE_EMPTY, REFRESH_LISTING_MS))
        return;
    (void)client_group_list_await(&op->procedure, &list, tree->broker, node_op_user(op),
                                  group_read_wait_ms(tree));
    if (!op->op.complete)
        listing_answer(op, &list);
    client_group_list_done(&list);
}

void groups_list(struct node_op *op)
{
    node_op_spawn(op, groups_list_run);
}
