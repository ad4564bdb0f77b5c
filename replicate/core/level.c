/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster's metadata level: raised once every node supports the next one, so that a cluster is
 * upgraded node by node and changes over at once. */
#include "base/report.h"
#include "replicate/core/controller_state.h"

#include <stdio.h>

enum { FOUNDERS_WAIT_MS = 3000 };

static void levelled(struct controller *controller, int32_t node_id,
                     const struct catalog_outcome *outcome)
{
    (void)node_id;
    (void)outcome; /* A refusal is proposed again with the next upkeep. */
    controller->levelling = false;
}

struct levels {
    const struct controller *controller;
    int16_t lowest;
};

static void consider(struct levels *levels, int32_t node_id)
{
    const struct session *session = session_find(levels->controller, node_id);
    int16_t level = session == NULL ? 0 : session->level;
    if (level < levels->lowest)
        levels->lowest = level;
}

static void consider_node(void *context, const struct catalog_node *node)
{
    consider(context, node->id);
}

/* All registered nodes and all members of the quorum count. A node that is away holds the others up
 * until it is heard again, or unregistered: it may come back as it was. */
void level_keep(struct controller *controller)
{
    const struct catalog *catalog = controller->options.catalog;
    struct levels levels = {.controller = controller, .lowest = CATALOG_LEVEL_NEWEST};
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    if (controller->levelling || catalog_level(catalog) >= CATALOG_LEVEL_NEWEST)
        return;
    catalog_node_each(catalog, consider_node, &levels);
    uint32_t count = quorum_members(controller->options.quorum, members, QUORUM_MEMBERS_MAX);
    for (uint32_t i = 0; i < count && i < QUORUM_MEMBERS_MAX; i++)
        consider(&levels, members[i].node_id);
    if (levels.lowest <= catalog_level(catalog))
        return;
    struct catalog_command command = {.kind = CATALOG_FEATURE_SET,
                                      .feature = slice_of(catalog_level_feature),
                                      .feature_level = levels.lowest};
    controller->levelling = controller_decide(controller, &command, -1, levelled) == ERROR_NONE;
}

/* A new cluster begins at level 0, where nodes cannot tell their listeners, and leaves it when all
 * founders are heard. A node that served before would name internal addresses to clients, and
 * refuse a topic with a replica on each founder. The wait is bounded: a founder may have died. */
static bool awaits_founders(struct controller *controller, const struct session *session,
                            const struct catalog_node *node)
{
    const struct catalog *catalog = controller->options.catalog;
    int64_t age_ms = executor_wall_clock_ms(controller->options.executor) - node->registered_ms;
    if (catalog_level(catalog) > 0 || session->level == 0 || catalog_topic_count(catalog) > 0 ||
        age_ms < 0 || age_ms >= FOUNDERS_WAIT_MS)
        return false;
    level_keep(controller);
    return true;
}

bool level_lets_serve(struct controller *controller, struct session *session,
                      const struct catalog_node *node)
{
    int16_t level = catalog_level(controller->options.catalog);
    if (awaits_founders(controller, session, node))
        return false;
    if (session->level >= level)
        return level < CATALOG_LEVEL_LISTENERS || node->listener_count > 0;
    if (session->too_old)
        return false;
    session->too_old = true;
    char subject[32];
    snprintf(subject, sizeof subject, "node=%d", session->node_id);
    report(REPORT_ERROR, "node_too_old", subject,
           "supports=%d cluster=%d do=\"start it with the release that the other nodes have\"",
           session->level, level);
    return false;
}
