/* SPDX-License-Identifier: Apache-2.0 */
/* Sentences put together from the catalog, the quorum and what nodes last said of themselves. */
#include "handle/cluster/cluster_cause.h"

#include "handle/broker.h"
#include "handle/cluster/cluster_view.h"
#include "handle/cluster/quorum_describe.h"
#include "handle/cluster/verdict.h"
#include "handle/links/bad_links.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum { VOTERS_MAX = 64 };

/* A sentence under construction; it stays terminated and drops what does not fit. */
struct sentence {
    char *text;
    size_t used;
};

__attribute__((format(printf, 2, 3))) static void add(struct sentence *sentence, const char *format,
                                                      ...)
{
    size_t room = CLUSTER_CAUSE_BYTES - sentence->used;
    va_list arguments;
    va_start(arguments, format);
    int size = vsnprintf(sentence->text + sentence->used, room, format, arguments);
    va_end(arguments);
    if (size > 0)
        sentence->used += (size_t)size < room ? (size_t)size : room - 1;
}

const char *cluster_node_name(const struct catalog *catalog, int32_t node_id,
                              char out[CLUSTER_NODE_NAME_BYTES])
{
    const struct catalog_node *node = catalog_node_find(catalog, node_id);
    if (node == NULL)
        (void)snprintf(out, CLUSTER_NODE_NAME_BYTES, "node %d", node_id);
    else
        (void)snprintf(out, CLUSTER_NODE_NAME_BYTES, "node %d (%s:%d)", node_id, node->host,
                       node->port);
    return out;
}

const char *cluster_bytes_text(uint64_t bytes, char out[16])
{
    static const char *const units[] = {"bytes", "KiB", "MiB", "GiB", "TiB", "PiB"};
    double value = (double)bytes;
    size_t unit = 0;
    for (; value >= 1024 && unit + 1 < sizeof units / sizeof *units; unit++)
        value /= 1024;
    (void)snprintf(out, 16, unit == 0 ? "%.0f %s" : "%.1f %s", value, units[unit]);
    return out;
}

/* ---- no controller ---- */

static void add_other_voters(struct sentence *sentence, const struct broker *broker,
                             const struct quorum_voter *voters, uint32_t count, bool only_silent)
{
    char name[CLUSTER_NODE_NAME_BYTES];
    const char *before = "";
    for (uint32_t i = 0; i < count; i++) {
        if ((only_silent && !voters[i].silent) || voters[i].node_id == broker->node_id)
            continue;
        add(sentence, "%s%s", before, cluster_node_name(broker->catalog, voters[i].node_id, name));
        if (voters[i].refuses)
            add(sentence, " with another token or other security settings");
        before = ", ";
    }
}

static void add_old_voters(struct sentence *sentence, const struct broker *broker,
                           const struct quorum_voter *voters, uint32_t count)
{
    char name[CLUSTER_NODE_NAME_BYTES];
    for (uint32_t i = 0; i < count; i++)
        if (voters[i].is_old && !voters[i].silent)
            add(sentence, "The disk of %s is old, so its vote counts only when all voters run. ",
                cluster_node_name(broker->catalog, voters[i].node_id, name));
}

/* False: no node of another cluster keeps this one from taking writes. */
static bool stranger_describe(struct quorum_describe *quorum, struct controller_absence *absence)
{
    const char *host;
    int32_t port;
    if (!quorum_stranger(quorum, &host, &port))
        return false;
    *absence = (struct controller_absence){.lacks_majority = true}; /* No leader will come. */
    add(&(struct sentence){.text = absence->finding},
        "this node has only run alone, and %s:%d in its list of nodes is in another cluster, so it "
        "takes no writes",
        host, (int)port);
    add(&(struct sentence){.text = absence->remedy},
        "To join that cluster, stop this node, move its data out of log.dirs, and start it again. "
        "To keep it apart, take that cluster's nodes off its list");
    return true;
}

bool cluster_controller_absence(const struct broker *broker, struct controller_absence *ret_absence)
{
    struct quorum_describe *quorum = broker->quorum_describe;
    struct quorum_voter voters[VOTERS_MAX];
    struct sentence sentence = {.text = ret_absence->finding},
                    remedy = {.text = ret_absence->remedy};
    if (broker_controller_id(broker) >= 0)
        return false;
    if (stranger_describe(quorum, ret_absence))
        return true;
    uint32_t count = quorum == NULL ? 0 : quorum->ops->voters(quorum, voters, VOTERS_MAX);
    uint32_t silent = 0, old = 0, refusing = 0;
    int32_t controller_id;
    bool votes = false;
    for (uint32_t i = 0; i < count; i++) {
        silent += voters[i].silent;
        refusing += voters[i].refuses;
        old += voters[i].is_old && !voters[i].silent;
        votes = votes || voters[i].node_id == broker->node_id;
    }
    ret_absence->lacks_majority = silent > 0 && 2 * (count - silent - old) <= count;
    ret_absence->is_locked_out = 2 * refusing > count;
    if (ret_absence->is_locked_out) {
        add(&sentence, "%u of %u voters run, but refuse this node's token or its security settings",
            refusing, count);
        add(&remedy, "Copy their topicfs.token.file to this node, and restart it. The report "
                     "node_not_reached in its log has their answer");
        return true;
    }
    if (cluster_goes_on_without(broker, &controller_id)) {
        ret_absence->lacks_majority = false;
        add(&sentence, "this node is cut off from the controller, and the others go on without it");
        add(&remedy, "Check the network between it and node %d", controller_id);
        return true;
    }
    if (!ret_absence->lacks_majority) {
        add(&sentence, "the voters are electing one, half of them or more are down, or this node "
                       "is cut off from them");
        /* A node that is no voter asks only the addresses of its list, so others may be down too.
         */
        bool only_silent = votes && silent > 0;
        add(&remedy, "If this lasts, check its network%s",
            only_silent ? ", and whether the voters that it does not reach are running: "
            : count > 0 ? " and the voters: "
                        : "");
        add_other_voters(&remedy, broker, voters, count, only_silent);
        return true;
    }
    add(&sentence, "this node reaches %u of %u voters of the metadata quorum%s; %u are needed. ",
        count - silent, count, votes ? ", itself included" : "", count / 2 + 1);
    add_old_voters(&sentence, broker, voters, count);
    add(&sentence, "Not reached: ");
    add_other_voters(&sentence, broker, voters, count, true);
    add(&remedy, "Start them, or check the network between");
    return true;
}

bool cluster_cause_no_controller(const struct broker *broker, char out[CLUSTER_CAUSE_BYTES])
{
    struct controller_absence absence;
    if (!cluster_controller_absence(broker, &absence))
        return false;
    const char *kind = absence.lacks_majority ? "no majority" : "no controller";
    if (quorum_stranger(broker->quorum_describe, NULL, NULL))
        kind = "other cluster";
    add(&(struct sentence){.text = out}, "%s: %s. %s", kind, absence.finding, absence.remedy);
    return true;
}

bool cluster_cause_locked_out(const struct broker *broker, char out[CLUSTER_CAUSE_BYTES])
{
    struct controller_absence absence;
    return broker->quorum_describe != NULL && cluster_controller_absence(broker, &absence) &&
           absence.is_locked_out && cluster_cause_no_controller(broker, out);
}

/* ---- no lease ---- */

struct cluster_standing cluster_standing_of(const struct broker *broker)
{
    return broker->standing != NULL ? broker->standing(broker) : (struct cluster_standing){0};
}

bool cluster_goes_on_without(const struct broker *broker, int32_t *ret_controller_id)
{
    struct cluster_standing standing = cluster_standing_of(broker);
    int64_t session_ms = config_node_number(broker->config, "broker.session.timeout.ms");
    /* A controller that cannot connect to this node still answers its heartbeats. */
    bool is_unreached = standing.controller_index > 0 && standing.unleased_ms >= 2 * session_ms &&
                        broker_controller_id(broker) < 0;
    if (!standing.lease_is_lost || (!standing.is_unanswered && !is_unreached))
        return false;
    *ret_controller_id = bad_links_witnessed(broker->cluster_view, standing.unleased_ms);
    return *ret_controller_id >= 0 && *ret_controller_id != broker->node_id;
}

enum write_obstacle cluster_own_obstacle(const struct broker *broker)
{
    struct cluster_standing standing = cluster_standing_of(broker);
    int64_t session_ms = config_node_number(broker->config, "broker.session.timeout.ms");
    return partition_table_obstacle(broker->partitions, 2 * session_ms, standing.lease_is_lost);
}

/* ---- missing replicas ---- */

/* False when nothing keeps the node from having a replica in sync. */
static bool add_node_trouble(struct sentence *sentence, const struct broker *broker,
                             int32_t node_id)
{
    char name[CLUSTER_NODE_NAME_BYTES];
    struct cluster_node_view view;
    const char *before = sentence->used == 0 ? "" : ", ";
    bool known =
        broker->cluster_view != NULL && cluster_view_node(broker->cluster_view, node_id, &view);
    bool steps_back = verdict_of(broker->cluster_view, node_id).steps_back;
    if (known && !steps_back && view.state != CLUSTER_NODE_FENCED && view.disk != DISK_FULL)
        return false;
    add(sentence, "%s%s %s", before, cluster_node_name(broker->catalog, node_id, name),
        !known                                               ? "was removed from the cluster"
        : steps_back                                         ? "has stepped back"
        : bad_links_node_runs(broker->cluster_view, node_id) ? "is cut off"
        : view.state == CLUSTER_NODE_FENCED                  ? "is down"
                                                             : "has a full disk");
    return true;
}

bool cluster_cause_replicas(const struct broker *broker, const struct catalog_partition *partition,
                            char out[CLUSTER_CAUSE_BYTES])
{
    struct sentence sentence = {.text = out};
    bool found = false;
    out[0] = '\0';
    for (uint32_t i = 0; i < partition->replica_count; i++)
        found = add_node_trouble(&sentence, broker, partition->replicas[i]) || found;
    return found;
}
