/* SPDX-License-Identifier: Apache-2.0 */
/* The network between two clusters, and each node's mirror_dialer on it. Checked:
 *
 *   a mirror sends only requests that read
 *   no call is under way when its link is closed */
#include "sim/mirrors.h"

#include "base/memory.h"
#include "mirror/dialer.h"
#include "sim/process_memory.h"
#include "sim/simulated_file.h"
#include "wire/api_fetch.h"
#include "wire/api_metadata.h"
#include "wire/api_mirror.h"

#include <stdlib.h>

enum { PLACES = SIDES * SIDE_NODES, FILE_MS_MAX = 30 };
enum client_file { FILE_RIGHT, FILE_MISSING, FILE_OF_OWN_CLUSTER };

/* A node in this network. */
struct place {
    struct mirror_dialer dialer;
    struct side *side;
    struct cluster_node *node;
    struct simulated_caller caller;
    struct list dialed;
    enum client_file file;
};

/* One link, in its node's memory. */
struct dialed {
    struct list link;
    struct caller caller;
    struct place *place;
    struct mirror_link *owner;
    struct cluster *cluster; /* NULL unless the link is open. */
    struct timer timer;
};

struct mirroring_links {
    struct caller_world world;
    struct mirroring *all;
    struct simulated_network *network;
    struct place places[PLACES];
    uint64_t connections;
};

/* ---- what the callers ask ---- */

static struct place *place_at(struct caller_world *world, uint32_t number)
{
    return &container_of(world, struct mirroring_links, world)->places[number];
}

static struct broker *broker_of(struct caller_world *world, uint32_t number)
{
    struct cluster_node *node = place_at(world, number)->node;
    return cluster_node_is_up(node) ? &node->core.broker : NULL;
}

static struct simulated_served *served_of(struct caller_world *world, uint32_t number)
{
    return broker_of(world, number) != NULL ? &place_at(world, number)->node->served : NULL;
}

static struct simulated_caller *caller_of(struct caller_world *world, uint32_t number)
{
    return broker_of(world, number) != NULL ? &place_at(world, number)->caller : NULL;
}

static uint32_t process_of(struct caller_world *world, uint32_t number)
{
    return cluster_node_process(place_at(world, number)->node);
}

static int32_t place_of(struct caller_world *world, uint32_t from, const struct call *call)
{
    (void)world;
    (void)from;
    const struct dialed *dialed = container_of(call->caller, struct dialed, caller);
    struct foreign_address found;
    if (call->node_id >= 0 && !foreign_address_find(dialed->owner->cluster, call->node_id, &found))
        return -1;
    int32_t slot = cluster_slot_at(dialed->cluster, call->node_id >= 0 ? found.host : call->host);
    ASSERT(slot >= 0);
    return (int32_t)dialed->cluster->nodes_before + slot;
}

static bool admits(struct caller_world *world, uint32_t number, int16_t key)
{
    return cluster_node_admits(place_at(world, number)->node, key);
}

/* ---- calls ---- */

static bool only_reads(const struct call *call)
{
    static const char *const beginnings[] = {"ApiVersions", "FindCoordinator",      "List",
                                             "OffsetFetch", "OffsetForLeaderEpoch", "TextStat"};
    const struct metadata_request *metadata = call->body;
    const struct fetch_request *fetch = call->body;
    if (call->api->key == API_METADATA)
        return !metadata->allow_auto_topic_creation || metadata->topics_count == 0;
    if (call->api->key == API_MIRROR)
        return slice_equals_text(((const struct mirror_request *)call->body)->verb, "origins");
    if (call->api->key == API_FETCH)
        return fetch->replica_id < 0;
    for (size_t i = 0; i < sizeof beginnings / sizeof *beginnings; i++)
        if (strncmp(call->api->name, beginnings[i], strlen(beginnings[i])) == 0)
            return true;
    return strstr(call->api->name, "Describe") != NULL;
}

static void call_begins(struct caller *caller, struct call *call)
{
    struct place *place = container_of(caller, struct dialed, caller)->place;
    if (!only_reads(call))
        cluster_fail(place->side->cluster, "the source is sent %s", call->api->name);
    mirroring_shortage(place->node, call->api->key == API_FETCH ? 20 : 5);
    place->caller.base.ops->start(&place->caller.base, call);
}

static void call_cancels(struct caller *caller, struct call *call)
{
    struct place *place = container_of(caller, struct dialed, caller)->place;
    place->caller.base.ops->cancel(&place->caller.base, call);
}

/* ---- the dialer ---- */

static void soon(struct dialed *dialed, void (*fire)(struct timer *timer))
{
    struct place *place = dialed->place;
    dialed->timer.fire = fire;
    executor_timer_start(place->caller.executor, &dialed->timer,
                         random_between(&place->side->all->random, 0, FILE_MS_MAX));
}

static struct mirror_link *dialed_free(struct dialed *dialed)
{
    struct mirror_link *link = dialed->owner;
    list_remove(&dialed->link);
    memory_free(dialed);
    return link;
}

static void file_read(struct timer *timer)
{
    static const struct foreign_address bootstrap[] = {{"node0", CLUSTER_PORT},
                                                       {"node1", CLUSTER_PORT}};
    struct dialed *dialed = container_of(timer, struct dialed, timer);
    struct mirror_link *link = dialed->owner;
    const struct place *place = dialed->place;
    if (place->file == FILE_MISSING) {
        struct failure failure = {0};
        (void)failure_at(&failure, ERROR_NOT_FOUND, "read %s", link->client);
        link->opened(dialed_free(dialed), &failure);
        return;
    }
    mirroring_met(MET_WRONG_CLUSTER, place->file != FILE_RIGHT);
    dialed->cluster = (place->file == FILE_RIGHT ? place->side->other : place->side)->cluster;
    link->caller = &dialed->caller;
    link->bootstrap = bootstrap;
    link->bootstrap_count = sizeof bootstrap / sizeof *bootstrap;
    link->state = dialed;
    link->opened(link, NULL);
}

static enum error link_open(struct mirror_dialer *dialer, struct mirror_link *link)
{
    static const struct caller_ops ops = {.start = call_begins, .cancel = call_cancels};
    struct dialed *dialed = memory_allocate(sizeof *dialed);
    if (dialed == NULL)
        return ERROR_OUT_OF_MEMORY;
    dialed->caller.ops = &ops;
    dialed->place = container_of(dialer, struct place, dialer);
    dialed->owner = link;
    list_push(&dialed->place->dialed, &dialed->link);
    soon(dialed, file_read);
    return ERROR_NONE;
}

static void link_closed(struct timer *timer)
{
    struct mirror_link *link = dialed_free(container_of(timer, struct dialed, timer));
    link->closed(link);
}

static void link_close(struct mirror_dialer *dialer, struct mirror_link *link)
{
    struct place *place = container_of(dialer, struct place, dialer);
    struct dialed *dialed = link->state;
    if (simulated_caller_carries(&place->caller, &dialed->caller))
        cluster_fail(place->side->cluster, "a link is closed during a call");
    mirroring_met(MET_CLEAN_STOP, place->node->state != NODE_SERVING);
    dialed->cluster = NULL;
    soon(dialed, link_closed);
}

static void change_noticed(struct timer *timer)
{
    struct mirror_link *link = container_of(timer, struct dialed, timer)->owner;
    mirroring_met(MET_FILE_CHANGED, true);
    link->changed(link);
}

static void file_change(struct place *place, enum client_file file)
{
    cluster_say(place->side->cluster, "node %u has the client file %d", place->node->number,
                (int)file);
    place->file = file;
    list_each(struct dialed, dialed, &place->dialed, link)
        if (dialed->cluster != NULL)
            soon(dialed, change_noticed);
}

/* ---- nodes ---- */

static struct place *place_of_node(const struct cluster_node *node)
{
    return &node->cluster->mirroring->links->places[node->cluster->nodes_before + node->number];
}

struct mirror_dialer *cluster_mirrors_dialer(const struct cluster_node *node)
{
    return node->cluster->mirroring == NULL ? NULL : &place_of_node(node)->dialer;
}

/* A kernel closes the connections of a process that has ended. */
static void connections_close(struct place *from, uint32_t to)
{
    if (!cluster_node_is_up(from->node) ||
        simulated_network_is_cut(from->caller.network, to, from->caller.node))
        return;
    uint32_t before = process_memory_select(cluster_node_process(from->node));
    for (int channel = 0; channel < CALLER_CHANNELS; channel++)
        if (from->caller.connections[to][channel] != 0)
            simulated_caller_disconnect(&from->caller, from->caller.connections[to][channel]);
    (void)process_memory_select(before);
}

void cluster_mirrors_node_changed(struct cluster_node *node, bool closes_connections)
{
    if (node->cluster->mirroring == NULL)
        return;
    struct mirroring_links *links = node->cluster->mirroring->links;
    struct place *place = place_of_node(node);
    place->caller = (struct simulated_caller){.world = &links->world,
                                              .network = links->network,
                                              .executor = simulated_executor_seam(node->events),
                                              .node = (uint32_t)(place - links->places),
                                              .is_client = true,
                                              .keeps_alive = true,
                                              .next_connection = &links->connections};
    simulated_caller_init(&place->caller);
    list_init(&place->dialed);
    simulated_network_up(links->network, place->caller.node, cluster_node_is_up(node));
    for (int i = 0; closes_connections && i < PLACES; i++)
        connections_close(&links->places[i], place->caller.node);
}

void links_follow_pauses(struct mirroring_links *links)
{
    for (uint32_t i = 0; i < PLACES; i++)
        simulated_network_pause(
            links->network, i,
            simulated_network_is_paused(links->places[i].side->cluster->network, i % SIDE_NODES));
}

/* ---- faults ---- */

void links_cut(struct mirroring_links *links)
{
    cluster_say(links->all->target->cluster, "the link is cut");
    for (uint32_t i = 0; i < PLACES * PLACES; i++)
        simulated_network_cut(links->network, i / PLACES, i % PLACES, true);
}

void links_heal(struct mirroring_links *links)
{
    cluster_say(links->all->target->cluster, "the link is whole");
    simulated_network_heal(links->network);
    *simulated_network_settings(links->network) =
        (struct network_settings){.delay_min_us = 1000, .delay_max_us = 10000};
    for (int i = 0; i < PLACES; i++)
        if (links->places[i].file != FILE_RIGHT)
            file_change(&links->places[i], FILE_RIGHT);
}

void links_disturb(struct mirroring_links *links)
{
    struct random *random = &links->all->random;
    struct network_settings *settings = simulated_network_settings(links->network);
    const struct cluster *target = links->all->target->cluster;
    uint32_t near = target->nodes_before + (uint32_t)random_below(random, SIDE_NODES);
    uint32_t far =
        links->all->source->cluster->nodes_before + (uint32_t)random_below(random, SIDE_NODES);
    uint64_t kind = random_below(random, 10);
    if (kind == 0) {
        links_cut(links);
    } else if (kind == 1) {
        cluster_say(target, "the link is cut from %u to %u", far, near);
        simulated_network_cut(links->network, far, near, true);
    } else if (kind <= 3) {
        cluster_say(target, "the link is slow and lossy");
        settings->delay_max_us = random_between(random, 1000, 200000);
        settings->lost_per_1000 = (uint32_t)random_below(random, 100);
        settings->late_per_1000 = (uint32_t)random_below(random, 10);
    } else if (kind <= 5) {
        file_change(&links->places[near],
                    (enum client_file)random_between(random, FILE_RIGHT, FILE_OF_OWN_CLUSTER));
    } else {
        links_heal(links);
    }
}

/* ---- life ---- */

struct mirroring_links *links_new(struct mirroring *all)
{
    struct mirroring_links *links = simulation_allocate(sizeof *links);
    links->world = (struct caller_world){.joins_clusters = true,
                                         .broker_of = broker_of,
                                         .served_of = served_of,
                                         .caller_of = caller_of,
                                         .process_of = process_of,
                                         .place_of = place_of,
                                         .admits = admits};
    links->all = all;
    links->network = simulated_network_new(random_next(&all->random), all->source->cluster->clock);
    links->connections = UINT64_C(1) << 40; /* Above those inside a cluster. */
    for (int i = 0; i < PLACES; i++) {
        struct side *side = &all->sides[i / SIDE_NODES];
        links->places[i] = (struct place){.dialer = {.open = link_open, .close = link_close},
                                          .side = side,
                                          .node = &side->cluster->nodes[i % SIDE_NODES]};
    }
    return links;
}

void links_free(struct mirroring_links *links)
{
    simulated_network_free(links->network);
    free(links);
}

struct simulated_executor *links_events(struct mirroring_links *links)
{
    return simulated_network_events(links->network);
}
