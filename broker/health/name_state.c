/* SPDX-License-Identifier: Apache-2.0 */
/* These lines are notices. While the last address serves nothing is amiss, and otherwise another
 * line has the effect. Only a node's name becomes a fault after an hour, because no restart would
 * find that node again. */
#include "health/name_state.h"

#include "base/host_names.h"
#include "handle/broker.h"
#include "health/notices.h"

enum {
    QUIET_MS = 6000,    /* A resolver turns to its second name server after 5 s. */
    IN_USE_MS = 600000, /* A connection to the last address may last so long without a look-up. */
    RETRIED_MS = 10000  /* A name without any address is asked for again sooner, if it is needed. */
};

struct survey {
    struct health_lines *lines;
    const struct broker *broker;
};

/* The process may have looked a name up in several families. */
static bool is_listed(const struct health_lines *lines, const char *host)
{
    for (const struct health_line *line = lines->first; line != NULL; line = line->next) {
        if (line->kind == HEALTH_NAME_TROUBLE && strcmp(line->subject, host) == 0)
            return true;
    }
    return false;
}

static bool trouble_add(void *context, const struct host_trouble *trouble)
{
    struct survey *survey = context;
    struct health_lines *lines = survey->lines;
    const struct broker *broker = survey->broker;
    bool has_address = trouble->address[0] != '\0';
    char when[TIME_TEXT_BYTES];
    int32_t node_id = -1; /* The node that has this host. */
    catalog_for_nodes(node, broker->catalog)
        if (strcmp(node->host, trouble->host) == 0)
            node_id = node->id;
    if (node_id < 0 && trouble->unused_ms >= (has_address ? IN_USE_MS : RETRIED_MS))
        return false;
    if (trouble->lasted_ms < QUIET_MS || is_listed(lines, trouble->host))
        return true;
    uint32_t before = lines->count;
    struct text *text = health_add_about(lines, HEALTH_NAME_TROUBLE, trouble->host);
    lines->notice_count +=
        lines->count > before && (node_id < 0 || trouble->lasted_ms < HEALTH_NOTICE_MS);
    text_add(text, "%s ", trouble->host);
    if (node_id >= 0)
        text_add(text, "(node %d) ", node_id);
    text_add(text, "%s on node %d since %s",
             trouble->reason == NULL ? "resolves to a wrong address" : "does not resolve",
             broker->node_id,
             text_time(executor_wall_clock_ms(broker->executor) - trouble->lasted_ms, when));
    if (trouble->reason != NULL)
        text_add(text, " (%s)", trouble->reason);
    if (has_address)
        text_add(text, ", and its last address was %s", trouble->address);
    text_add(health_remedy(lines, "; "), "check its entry in the DNS, and the name servers%s",
             has_address ? ", before you restart this node" : "");
    return true;
}

void name_state_health(struct health_lines *lines, const struct broker *broker)
{
    host_trouble_each(trouble_add, &(struct survey){.lines = lines, .broker = broker});
}
