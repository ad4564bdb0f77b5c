/* SPDX-License-Identifier: Apache-2.0 */
/* The controller raises the cluster's metadata level, and decides whether a node may serve. */
#include "replicate/core/controller_state.h"
#include "replicate/core/founding.h"
#include "replicate/core/releases.h"

enum { FOUNDERS_WAIT_MS = 3000 };

static void levelled(struct controller *controller, int32_t node_id,
                     const struct catalog_outcome *outcome)
{
    (void)node_id;
    (void)outcome; /* A refusal is proposed again with the next upkeep. */
    controller->levelling = false;
}

/* Absent nodes are not awaited: every release that may run beside this one supports the level. */
void level_keep(struct controller *controller)
{
    if (controller->levelling || catalog_level(controller->options.catalog) >= CATALOG_LEVEL_NEWEST)
        return;
    struct catalog_command command = {.kind = CATALOG_FEATURE_SET,
                                      .feature = slice_of(catalog_level_feature),
                                      .feature_level = CATALOG_LEVEL_NEWEST};
    controller->levelling = true;
    controller_decide(controller, &command, -1, levelled);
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

static bool has_heard_all_members(const struct controller *controller)
{
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t count = quorum_members(controller->options.quorum, members, QUORUM_MEMBERS_MAX);
    for (uint32_t i = 0; i < count && i < QUORUM_MEMBERS_MAX; i++) {
        const struct session *session = session_find(controller, members[i].node_id);
        if (session == NULL || session->beat_ms == 0)
            return false;
    }
    return true;
}

static bool is_new_cluster(const struct catalog *catalog)
{
    catalog_for_nodes(node, catalog) {
        if (!node->fenced)
            return false;
    }
    return catalog_topic_count(catalog) == 0;
}

/* A node that served before all founders are there would refuse a topic with a replica on each of
 * them. The wait is bounded, because a founder may have died. */
static bool awaits_founders(const struct controller *controller, const struct catalog_node *node)
{
    int64_t age_ms = executor_wall_clock_ms(controller->options.executor) - node->registered_ms;
    int64_t wait_ms = FOUNDERS_WAIT_MS;
    if (lacks_founder(controller))
        wait_ms += controller->options.session_timeout_ms;
    return age_ms >= 0 && age_ms < wait_ms && is_new_cluster(controller->options.catalog) &&
           !has_heard_all_members(controller);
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
                      const struct catalog_node *node, const struct node_heartbeat_request *request)
{
    int16_t level = catalog_level(controller->options.catalog);
    if (!release_is_too_old(request->software_version) && request->metadata_level >= level)
        return level >= CATALOG_LEVEL_NEWEST && node->listener_count > 0 &&
               !awaits_founders(controller, node);
    if (!session->too_old)
        release_report_too_old(session->node_id, request->software_version);
    session->too_old = true;
    return false;
}
