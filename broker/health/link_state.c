/* SPDX-License-Identifier: Apache-2.0 */
/* One line for each pair of nodes with a bad link. */
#include "health/link_state.h"

#include "handle/broker.h"
#include "handle/links/bad_links.h"
#include "health/sickness.h"

static void add_link(struct health_lines *lines, const struct broker *broker,
                     const struct bad_link *link)
{
    char from[CLUSTER_NODE_NAME_BYTES], to[CLUSTER_NODE_NAME_BYTES];
    if (sickness_is_cpu(broker, link->from) || sickness_is_cpu(broker, link->to))
        return;
    struct text *finding = health_add(lines, HEALTH_BAD_LINK);
    (void)cluster_node_name(broker->catalog, link->from, from);
    (void)cluster_node_name(broker->catalog, link->to, to);
    if (link->kind == BAD_LINK_TO_CONTROLLER)
        text_add(finding, "%s runs, but does not reach the controller, %s", from, to);
    else if (link->kind == BAD_LINK_SILENT)
        text_add(finding, "no records get through between %s and %s", from, to);
    else
        text_add(finding, "the link between %s and %s is slow, or keeps failing", from, to);
    text_add(health_remedy(lines, "; "),
             "check the network between them: firewalls, routes, the MTU and lost packets. "
             "Their own health tells of names that do not resolve");
}

/* A controller of release 0.7.0 lists both directions. */
static bool is_repeated(const struct bad_links *links, uint32_t at)
{
    for (uint32_t i = 0; i < at; i++) {
        if (links->each[i].from == links->each[at].to && links->each[i].to == links->each[at].from)
            return true;
    }
    return false;
}

void link_state_health(struct health_lines *lines, const struct broker *broker)
{
    struct bad_link own = {.from = broker->node_id, .kind = BAD_LINK_TO_CONTROLLER};
    const struct bad_links *links = bad_links_of(broker->cluster_view);
    if (cluster_goes_on_without(broker, &own.to))
        add_link(lines, broker, &own);
    for (uint32_t i = 0; i < links->count; i++) {
        if (!is_repeated(links, i))
            add_link(lines, broker, &links->each[i]);
    }
}
