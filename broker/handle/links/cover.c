/* SPDX-License-Identifier: Apache-2.0 */
/* Blames the node with the most bad links, until each link has a blamed end. */
#include "handle/links/cover.h"

#include <stddef.h>

struct cover {
    struct bad_links links;
    const struct link_end *ends;
    uint32_t end_count;
    bool has_slow; /* Slow links count too. */
};

static bool is_open(const struct cover *cover, const struct bad_link *link, int32_t node_id)
{
    return link->blamed_id < 0 && bad_link_touches(link, node_id) &&
           (cover->has_slow || link->kind != BAD_LINK_SLOW);
}

static uint32_t open_count(const struct cover *cover, int32_t node_id)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < cover->links.count; i++)
        count += is_open(cover, &cover->links.each[i], node_id);
    return count;
}

static bool is_cheaper(const struct link_end *one, const struct link_end *other)
{
    if (one->cost != other->cost)
        return one->cost < other->cost;
    if (one->is_broker != other->is_broker)
        return other->is_broker;
    return one->node_id > other->node_id;
}

/* NULL: no link is open. */
static const struct link_end *suspect_find(const struct cover *cover)
{
    const struct link_end *suspect = NULL;
    uint32_t most = 0;
    for (const struct link_end *end = cover->ends; end < cover->ends + cover->end_count; end++) {
        uint32_t count = open_count(cover, end->node_id);
        if (count > most || (count == most && suspect != NULL && is_cheaper(end, suspect))) {
            most = count;
            suspect = end;
        }
    }
    return suspect;
}

/* Returns the number of brokers that it has blamed. */
static uint32_t blame(struct cover *cover)
{
    uint32_t brokers = 0;
    for (const struct link_end *suspect; (suspect = suspect_find(cover)) != NULL;) {
        for (uint32_t i = 0; i < cover->links.count; i++) {
            if (is_open(cover, &cover->links.each[i], suspect->node_id))
                cover->links.each[i].blamed_id = suspect->node_id;
        }
        brokers += suspect->is_broker;
    }
    return brokers;
}

/* If more than half of the brokers stepped back, the others could not do their work. The slow links
 * are put up with first, because they may have healed. */
void links_cover(struct bad_links *links, const struct link_end *ends, uint32_t end_count,
                 uint32_t brokers)
{
    for (uint32_t i = 0; i < links->count; i++)
        links->each[i].blamed_id = -1;
    struct cover all = {*links, ends, end_count, true}, silent = {*links, ends, end_count, false};
    if (links->count == BAD_LINKS_MAX)
        return;
    if (2 * blame(&all) <= brokers)
        *links = all.links;
    else if (2 * blame(&silent) <= brokers)
        *links = silent.links;
}
