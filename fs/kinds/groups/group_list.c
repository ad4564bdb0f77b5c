/* SPDX-License-Identifier: Apache-2.0 */
/* ls .groups. It fails if a coordinator is silent, because a glob would miss its groups. */
#include "client/group_list.h"

#include "client/await.h"
#include "fs/formats/name.h"
#include "fs/kinds/groups/group_files.h"
#include "fs/sources/lag.h"

enum { RETRY_MS = 200 };

/* Says why groups may be missing. NONE: the list is whole. */
static enum error gap_describe(struct tree *tree, const struct client_group_list *list,
                               struct text *reason)
{
    list_each(const struct client_request, request, &list->gather.requests, link) {
        if (request->error == ERROR_NONE)
            continue;
        if (tree_can(tree)->is_cut_off(tree->broker)) {
            text_add(reason,
                     "this node is cut off from the controller and from the group coordinators");
        } else {
            text_add(reason, "node %d does not list the groups that it coordinates: ",
                     request->target.node_id);
            group_trouble_add(request, reason);
        }
        return error_is_retriable(request->error) ? ERROR_REQUEST_TIMED_OUT : request->error;
    }
    if (list->leaderless == 0)
        return ERROR_NONE;
    text_add(reason, "%u partitions of __consumer_offsets have no leader: see .health",
             list->leaderless);
    return ERROR_REQUEST_TIMED_OUT;
}

void groups_list_add(struct node_op *op, struct slice id)
{
    char name[FILE_NAME_BYTES_MAX + 1];
    if (name_of_group(id, name))
        listing_add(&op->listing, true, name);
}

/* False: groups are missing, and a retry may find them. */
static bool listing_answer(struct node_op *op, const struct client_group_list *list)
{
    struct tree *tree = op->op.tree;
    struct text reason = {0};
    enum error gap = list->error == ERROR_NONE ? gap_describe(tree, list, &reason) : ERROR_NONE;
    if (gap == ERROR_NONE || sources_are_stale_allowed(tree)) {
        for (uint32_t i = 0; i < list->count; i++)
            groups_list_add(op, list->groups[i].id);
        made_groups_list(op, list);
        node_op_done(op, list->error);
    } else if (gap != ERROR_REQUEST_TIMED_OUT || tree_can(tree)->is_cut_off(tree->broker) ||
               group_time_left_ms(op) <= 0) {
        node_op_fail(op, gap, "%s", reason.failed ? error_text(gap) : reason.bytes);
    }
    text_done(&reason);
    return op->op.complete;
}

static void groups_list_run(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    bool has_ended;
    (void)group_time_left_ms(op); /* The time counts from now. */
    do {
        struct client_group_list list = {0};
        if (!node_op_refresh_await(op, FOREIGN_BROKERS, SLICE_EMPTY, REFRESH_LISTING_MS))
            return;
        (void)client_group_list_await(&op->procedure, &list, tree->broker, node_op_user(op),
                                      group_read_wait_ms(tree));
        has_ended = op->op.complete || listing_answer(op, &list);
        client_group_list_done(&list);
    } while (!has_ended && node_op_pause_await(op, RETRY_MS));
}

void groups_list(struct node_op *op)
{
    node_op_spawn(op, groups_list_run);
}
