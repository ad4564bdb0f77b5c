/* SPDX-License-Identifier: Apache-2.0 */
/* Names each wrong clock, and says how long expiry still waits for a doubted one. */
#include "health/clocks.h"

#include "handle/broker.h"
#include "handle/cluster/clock_state.h"
#include "handle/cluster/verdict.h"

#include <stdlib.h>

/* Every node lacks a confirmed time just after its start, which is no reason for a line. */
enum { MINUTE_MS = 60000, UNCONFIRMED_QUIET_MS = MINUTE_MS };

static void distance_add(struct text *text, int64_t ahead_ms)
{
    static const struct {
        const char *name;
        long long ms;
    } units[] = {{"days", 86400000}, {"hours", 3600000}, {"minutes", MINUTE_MS}, {"seconds", 1000}};
    size_t i = 0;
    while (i + 1 < sizeof units / sizeof *units && llabs(ahead_ms) < units[i].ms * 19 / 10)
        i++;
    text_add(text, "%lld %s %s", (llabs(ahead_ms) + units[i].ms / 2) / units[i].ms, units[i].name,
             ahead_ms > 0 ? "ahead of" : "behind");
}

static void add_wrong(struct health_lines *lines, const struct broker *broker,
                      const struct wrong_clock *clock)
{
    char name[CLUSTER_NODE_NAME_BYTES];
    bool is_confirmed = broker->clock->is_confirmed;
    struct text *text = health_add(lines, HEALTH_CLOCK_WRONG);
    text_add(text, "%s is ", cluster_node_name(broker->catalog, clock->node_id, name));
    distance_add(text, clock->ahead_ms);
    text_add(text, " %s", is_confirmed ? "the cluster's time" : "this node");
    if (verdict_of(broker->cluster_view, clock->node_id).steps_back)
        text_add(text, ", and has stepped back");
    text_add(health_remedy(lines, "; "), "set %s, for example with NTP",
             is_confirmed ? "its clock" : "the wrong one of the two clocks");
}

/* This node does not compare all clocks of a large cluster, and a verdict outlasts its cause. */
static void add_stepped_back(struct health_lines *lines, const struct broker *broker,
                             const struct catalog_node *node)
{
    struct verdict verdict = verdict_of(broker->cluster_view, node->id);
    char name[CLUSTER_NODE_NAME_BYTES];
    if (verdict.cause != VERDICT_CLOCK || clock_state_ahead_ms(broker->clock, node->id) != 0)
        return;
    text_add(health_add(lines, HEALTH_CLOCK_WRONG), "%s has reported a wrong clock",
             cluster_node_name(broker->catalog, node->id, name));
    text_add(health_remedy(lines, "; "),
             "it returns by itself once its clock has been right for a while");
}

void clocks_write_health(struct health_lines *lines, const struct broker *broker)
{
    const struct clock_state *state = broker->clock;
    if (state == NULL)
        return;
    for (uint32_t i = 0; i < state->wrong_count; i++)
        add_wrong(lines, broker, &state->wrong[i]);
    catalog_for_nodes(node, broker->catalog)
        add_stepped_back(lines, broker, node);
    int64_t waited_ms = executor_monotonic_ms(broker->executor) - state->doubt_since_ms;
    long long minutes = (state->wait_ms - waited_ms + MINUTE_MS - 1) / MINUTE_MS;
    if (state->doubt == CLOCK_DOUBT_JUMPED) {
        struct text *text = health_add(lines, HEALTH_CLOCK_JUMPED);
        text_add(text, "the clock of node %d is ", broker->node_id);
        distance_add(text, state->jump_ms);
        text_add(text, " its former time, and is accepted in %lld min", minutes);
        text_add(health_remedy(lines, "; "),
                 "if it is wrong, set it before then, and before you restart the node");
    } else if (state->doubt == CLOCK_DOUBT_UNCONFIRMED &&
               (state->wrong_count > 0 || waited_ms >= UNCONFIRMED_QUIET_MS)) {
        text_add(health_add(lines, HEALTH_CLOCK_UNCONFIRMED),
                 "no majority of the clocks agree, so nothing expires on node %d for %lld min",
                 broker->node_id, minutes);
        text_add(health_remedy(lines, "; "),
                 "set the clocks before then, and start the nodes that are down");
    }
}
