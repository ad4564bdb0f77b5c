/* SPDX-License-Identifier: Apache-2.0 */
/* The controller's work after a recovery (catalog/survivors.h). It waits a moment for all
 * survivors, and removes the note of each topic that has its replicas back. balance.c adds them. */
#include "catalog/survivors.h"
#include "replicate/core/controller_state.h"

enum { SURVIVOR_WAIT_MS = 5000 };

bool regrowth_awaits_survivors(const struct controller *controller)
{
    catalog_for_nodes(node, controller->options.catalog) {
        const struct session *session = session_find(controller, node->id);
        if (session != NULL && survivors_awaited(controller->options.catalog, node) &&
            controller_now_ms(controller) - session->heard_ms < SURVIVOR_WAIT_MS)
            return true;
    }
    return false;
}

static void note_removed(struct controller *controller, int32_t node_id,
                         const struct catalog_outcome *outcome)
{
    (void)node_id;
    controller->regrowing = false;
    if (outcome->error == ERROR_NONE && controller->active)
        regrowth_keep(controller);
}

void regrowth_keep(struct controller *controller)
{
    if (controller->regrowing)
        return;
    struct catalog_command command = {.kind = CATALOG_FEATURE_SET,
                                      .feature = survivors_spent_note(controller->options.catalog)};
    if (!slice_is_null(command.feature)) {
        controller->regrowing = true;
        controller_decide(controller, &command, -1, note_removed);
    }
}
