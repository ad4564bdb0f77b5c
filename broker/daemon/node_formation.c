/* SPDX-License-Identifier: Apache-2.0 */
/* Answers CLUSTER_QUERY: what this node knows about its cluster. */
#include "base/report.h"
#include "daemon/node.h"

#include <stdio.h>
#include <string.h>

static struct node *of_formation(struct formation *formation)
{
    return container_of(formation, struct node, cluster.formation);
}

/* The registered nodes know more than the founders did. */
static enum error members_from_catalog(struct node *node, struct arena *arena,
                                       struct cluster_query_response *response)
{
    uint32_t count = catalog_node_count(node->catalog);
    if (count == 0)
        return ERROR_NONE;
    response->members = arena_allocate_array(arena, count, sizeof *response->members);
    if (response->members == NULL)
        return ERROR_OUT_OF_MEMORY;
    response->members_count = 0;
    catalog_for_nodes(known, node->catalog) {
        struct cluster_query_response_member *member =
            &response->members[response->members_count++];
        cluster_query_response_member_init(member);
        member->node_id = known->id;
        member->host = arena_copy(arena, slice_of(known->host));
        member->port = known->port;
        member->node_uuid = known->directory_id;
        if (member->host.data == NULL)
            return ERROR_OUT_OF_MEMORY;
    }
    return ERROR_NONE;
}

/* The copy stops and says why. The person who made it may read this node's log instead. */
static void copy_seen(struct node_cluster *cluster, struct slice address)
{
    char text[sizeof cluster->copy_address];
    (void)report_escape(address.data, address.size, text, sizeof text);
    if (strcmp(text, cluster->copy_address) == 0)
        return;
    (void)snprintf(cluster->copy_address, sizeof cluster->copy_address, "%s", text);
    report(REPORT_WARNING, "data_copied", "",
           "at=%s reason=\"a node was started there on a copy of this node's data\" lost=nothing "
           "do=\"to add a node start it with an empty log.dirs, unless .health says node cloned\"",
           text);
}

/* Only the controller knows. A joining node is registered, or a member of the quorum before that.
 */
static bool was_removed(struct node *node, int32_t node_id)
{
    struct quorum *quorum = &node->cluster.quorum.quorum;
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    if (node_id < 0 || quorum->ops == NULL || !quorum_leads(quorum) ||
        catalog_node_find(node->catalog, node_id) != NULL)
        return false;
    uint32_t count = quorum_members(quorum, members, QUORUM_MEMBERS_MAX);
    for (uint32_t i = 0; i < count && i < QUORUM_MEMBERS_MAX; i++) {
        if (members[i].node_id == node_id)
            return false;
    }
    return true;
}

static enum error query_answered(struct formation *formation, struct arena *arena,
                                 int32_t peer_node_id, const struct cluster_query_request *request,
                                 struct cluster_query_response *ret_response)
{
    struct node *node = of_formation(formation);
    struct node_cluster *cluster = &node->cluster;
    enum error error = bootstrap_answer(&cluster->founding, node->settings->cluster.wanted_node_id,
                                        cluster->list_hash, arena, ret_response);
    ret_response->incarnation_id = cluster->incarnation_id;
    if (!cluster->founding.agreed)
        ret_response->cluster_name = slice_of(node->settings->cluster.name.text);
    if (cluster->bootstrap != NULL)
        bootstrap_asked(cluster->bootstrap, request);
    if (error != ERROR_NONE || !cluster->founding.agreed)
        return error;
    /* A voter asks its own address before it founds, and that request may arrive afterwards. */
    bool is_own_request =
        node->settings->cluster.kafka_key != NULL && uuid_is_zero(&request->incarnation_id);
    if (!is_own_request && uuid_equals(&request->node_uuid, &cluster->founding.node_uuid) &&
        !uuid_equals(&request->incarnation_id, &cluster->incarnation_id)) {
        copy_seen(cluster, request->address);
        node_clone_consider(node);
    }
    if (peer_node_id >= 0 && cluster->sightings != NULL)
        sightings_note(cluster->sightings, peer_node_id, request->address);
    if (request->apart && cluster->sightings != NULL)
        sightings_ask(cluster->sightings, request->address);
    if (cluster->quorum.quorum.ops != NULL)
        ret_response->leader_id = quorum_leader_id((struct quorum *)&cluster->quorum.quorum);
    ret_response->disk_is_old = engine_quorum_is_old(&cluster->quorum);
    if (core_is_open(&node->core)) {
        ret_response->metadata_index = catalog_applied_index(node->core.broker.catalog);
        ret_response->metadata_term = catalog_applied_term(node->core.broker.catalog);
    }
    ret_response->asker_removed = was_removed(node, peer_node_id);
    /* A founder that was not registered yet must find itself among the founders. A member
     * needs the present addresses, and only a member tells its incarnation. */
    if (cluster->founding.founder && uuid_is_zero(&request->incarnation_id) &&
        founding_member_of(&cluster->founding, &request->node_uuid) != NULL)
        return ERROR_NONE;
    ret_response->as_founded = false;
    return members_from_catalog(node, arena, ret_response);
}

const struct formation_ops node_formation_ops = {query_answered};
