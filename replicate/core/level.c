/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster's metadata level: raised once every node supports the next one, so that a cluster is
 * upgraded node by node and changes over at once. */
#include "base/report.h"
#include "replicate/core/controller_state.h"
#include "replicate/core/founding.h"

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

/* upkeep.c registers such a founder after a session. */
static bool lacks_founder(const struct controller *controller)
{
    const struct founding *founding = controller->options.founding;
    for (uint32_t i = 0; founding != NULL && i < founding->member_count; i++) {
        if (catalog_node_find(controller->options.catalog, founding->members[i].node_id) == NULL)
            return true;
    }
    return false;
}

/* A new cluster begins at level 0, where nodes cannot tell their listeners, and leaves it when all
 * founders are heard. A node that served before would name internal addresses to clients, and
 * refuse a topic with a replica on each founder. The wait is bounded: a founder may have died. */
static bool awaits_founders(struct controller *controller, const struct session *session,
                            const struct catalog_node *node)
{
    const struct catalog *catalog = controller->options.catalog;
    int64_t age_ms = executor_wall_clock_ms(controller->options.executor) - node->registered_ms;
    if (catalog_level(catalog) > 0 || session->level == 0 || catalog_topic_count(catalog) > 0)
        return false;
    int64_t wait_ms = FOUNDERS_WAIT_MS;
    if (lacks_founder(controller))
        wait_ms += controller->options.session_timeout_ms;
    if (age_ms < 0 || age_ms >= wait_ms)
        return false;
    level_keep(controller);
    return true;
}

/* Whether the node is fenced and asks to serve. */
static bool is_coming(const struct controller *controller, const struct session *session)
{
    const struct catalog_node *node =
        catalog_node_find(controller->options.catalog, session->node_id);
    return node != NULL && node->fenced && !node->shutting_down && session->beat_ms > 0 &&
           controller_now_ms(controller) - session->beat_ms <
               controller->options.session_timeout_ms;
}

bool level_holds_start(struct controller *controller, struct session *session)
{
    if (!session->has_started && session->returned &&
        controller_now_ms(controller) - session->returned_ms < FOUNDERS_WAIT_MS &&
        catalog_topic_count(controller->options.catalog) == 0) {
        for (const struct session *other = controller->sessions; other != NULL;
             other = other->hh.next) {
            if (is_coming(controller, other))
                return true;
        }
    }
    session->has_started = true;
    return false;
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
