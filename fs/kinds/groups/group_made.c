/* SPDX-License-Identifier: Apache-2.0 */
/* Kafka has no empty groups, so a foreign mount remembers those that mkdir has made. It forgets one
 * as soon as the cluster knows it. */
#include "base/memory.h"
#include "fs/kinds/groups/group_files.h"
#include "fs/kinds/records/kinds_state.h"

enum { MADE_GROUPS_MAX = 1000 };

struct made_group {
    struct list link; /* In kinds_state.made_groups. */
    struct slice id;
    uint8_t bytes[];
};

static struct made_group *made_find(const struct tree *tree, struct slice id)
{
    list_each(struct made_group, group, &tree->kinds->made_groups, link)
        if (slice_equals(group->id, id))
            return group;
    return NULL;
}

static void made_forget(struct made_group *made)
{
    list_remove(&made->link);
    memory_free(made);
}

bool made_group_add(struct node_op *op, struct slice id)
{
    struct list *groups = &op->op.tree->kinds->made_groups;
    if (list_length(groups) == MADE_GROUPS_MAX) {
        node_op_fail(op, ERROR_TOO_MANY_OPEN_FILES,
                     "a mount keeps at most %d groups that have neither offsets nor members: use "
                     "or remove some",
                     MADE_GROUPS_MAX);
        return false;
    }
    struct made_group *made = memory_allocate(sizeof *made + id.size);
    if (made == NULL) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return false;
    }
    memcpy(made->bytes, id.data, id.size);
    made->id = slice_from(made->bytes, id.size);
    list_push(groups, &made->link);
    return true;
}

void made_group_answer(struct tree *tree, struct client_request *request)
{
    struct made_group *made = made_find(tree, request->target.key);
    int key = (int)request->api->key;
    bool describes =
        request->result != NULL && key == client_describe_apis[client_group_type(request)].key;
    bool is_missing = request->error == ERROR_GROUP_ID_NOT_FOUND;
    if (made == NULL || (!describes && key != API_DELETE_GROUPS && key != API_OFFSET_DELETE))
        return;
    if (is_missing && describes)
        *(group_description *)request->result =
            (group_description){.group_id = request->target.key, .group_state = slice_of("Empty")};
    if (is_missing)
        request->error = ERROR_NONE;
    if (request->error == ERROR_NONE && (!is_missing || key == API_DELETE_GROUPS))
        made_forget(made);
}

void made_groups_list(struct node_op *op, const struct client_group_list *listed)
{
    list_each_safe(struct made_group, made, &op->op.tree->kinds->made_groups, link) {
        if (client_group_list_has(listed, made->id))
            made_forget(made);
        else
            groups_list_add(op, made->id);
    }
}

void made_groups_free(struct tree *tree)
{
    while (!list_empty(&tree->kinds->made_groups))
        made_forget(container_of(tree->kinds->made_groups.next, struct made_group, link));
}
