/* SPDX-License-Identifier: Apache-2.0 */
/* NodeHeartbeat: a node is alive. The controller's opinion of it is the answer, and with WantsNodes
 * what the controller has heard of all. */
#include "handle/cluster/clock_state.h"
#include "handle/cluster/cluster_view.h"
#include "handle/cluster/verdict.h"
#include "handle/handlers.h"
#include "handle/links/bad_links.h"
#include "handle/links/prober.h"
#include "handle/nodes/membership.h"
#include "wire/api_node_heartbeat.h"

struct told_nodes {
    struct request *request;
    struct node_heartbeat_response *response;
    bool refused;
};

static void tell_node(struct told_nodes *nodes, const struct catalog_node *node)
{
    struct cluster_node_report report;
    if (!cluster_view_reported(nodes->request->broker->cluster_view, node->id, &report))
        return;
    struct node_heartbeat_response_node *told =
        &nodes->response->nodes[nodes->response->nodes_count++];
    node_heartbeat_response_node_init(told);
    told->node_id = node->id;
    told->software_version = arena_copy(&nodes->request->arena, slice_of(report.version));
    told->disk_total_bytes = report.disk_total_bytes;
    told->disk_free_bytes = report.disk_free_bytes;
    told->applied_index = report.applied_index;
    told->heard_ms = report.heard_ms;
    told->has_set_aside = report.has_set_aside;
    told->journal_fails = report.journal_fails;
    told->memory_limit_bytes = report.memory.limit_bytes;
    told->partitions_room_bytes = report.memory.partitions_bytes;
    told->metadata_room_bytes = report.memory.metadata_bytes;
    told->is_almost_full = report.memory.is_almost_full;
    told->token_id = report.tokens.current;
    told->retiring_token_id = report.tokens.retiring;
    nodes->refused = nodes->refused || told->software_version.data == NULL;
    if (report.naming.digests[NAMING_AUTHORIZER] == NAMING_UNKNOWN)
        return;
    told->naming = arena_new(&nodes->request->arena, sizeof report.naming.digests);
    told->naming_count = NAMING_KINDS;
    memcpy(told->naming, report.naming.digests, sizeof report.naming.digests);
}

static bool tell_nodes(struct request *request, struct node_heartbeat_response *response)
{
    const struct catalog *catalog = request->broker->catalog;
    struct told_nodes nodes = {.request = request, .response = response};
    response->nodes =
        arena_allocate_array(&request->arena, catalog_node_count(catalog), sizeof *response->nodes);
    if (response->nodes == NULL)
        return false;
    catalog_for_nodes(node, catalog)
        tell_node(&nodes, node);
    return !nodes.refused;
}

static void tell_obstacle(struct told_nodes *nodes, const struct catalog_node *node)
{
    struct node_heartbeat_response *response = nodes->response;
    const struct broker *broker = nodes->request->broker;
    enum write_obstacle obstacle = cluster_view_obstacle(broker->cluster_view, node->id);
    if (obstacle == OBSTACLE_NONE || nodes->refused)
        return;
    if (response->obstacles_count == 0)
        response->obstacles =
            arena_allocate_array(&nodes->request->arena, catalog_node_count(broker->catalog),
                                 sizeof *response->obstacles);
    nodes->refused = response->obstacles == NULL;
    if (nodes->refused)
        return;
    struct node_heartbeat_response_node_obstacle *told =
        &response->obstacles[response->obstacles_count++];
    node_heartbeat_response_node_obstacle_init(told);
    told->node_id = node->id;
    told->obstacle = (int8_t)obstacle;
}

static void tell_verdict(struct told_nodes *nodes, const struct catalog_node *node)
{
    struct node_heartbeat_response *response = nodes->response;
    const struct broker *broker = nodes->request->broker;
    struct verdict verdict = verdict_of(broker->cluster_view, node->id);
    if ((verdict.cause == VERDICT_WELL && verdict.sync_ms == 0) || nodes->refused)
        return;
    if (response->verdicts_count == 0)
        response->verdicts =
            arena_allocate_array(&nodes->request->arena, catalog_node_count(broker->catalog),
                                 sizeof *response->verdicts);
    nodes->refused = response->verdicts == NULL;
    if (nodes->refused)
        return;
    response->verdicts[response->verdicts_count++] =
        (struct node_heartbeat_response_node_verdict){.node_id = node->id,
                                                      .cause = (int8_t)verdict.cause,
                                                      .cause_detail = verdict.detail,
                                                      .steps_back = verdict.steps_back,
                                                      .sync_ms = verdict.sync_ms};
}

static bool tell_bad_links(struct request *request, struct node_heartbeat_response *response)
{
    const struct bad_links *links = bad_links_of(request->broker->cluster_view);
    if (links->count == 0)
        return true;
    response->bad_links =
        arena_allocate_array(&request->arena, links->count, sizeof *response->bad_links);
    if (response->bad_links == NULL)
        return false;
    for (const struct bad_link *link = links->each; link < links->each + links->count; link++)
        response->bad_links[response->bad_links_count++] =
            (struct node_heartbeat_response_bad_link){.from = link->from,
                                                      .to = link->to,
                                                      .blamed_id = link->blamed_id,
                                                      .kind = (int8_t)link->kind};
    return true;
}

/* Every answer has them, so that all nodes know within two heartbeats. Mostly there is none. */
static bool tell_obstacles(struct request *request, struct node_heartbeat_response *response)
{
    struct told_nodes nodes = {.request = request, .response = response};
    catalog_for_nodes(node, request->broker->catalog)
        tell_obstacle(&nodes, node);
    catalog_for_nodes(node, request->broker->catalog)
        tell_verdict(&nodes, node);
    return !nodes.refused && tell_bad_links(request, response);
}

void handle_node_heartbeat(struct request *request)
{
    const struct node_heartbeat_request *body = request->body;
    const struct broker *broker = request->broker;
    struct membership *membership = broker->membership;
    struct node_heartbeat_response *response = request_response(request);
    response->nodes = NULL;
    response->wall_clock_ms = executor_system_clock_ms(broker->executor);
    link_note_heard(broker->cluster_view, request->requester.peer_node_id);
    if (body->wants_clock) { /* The core may not be open yet. */
        const struct clock_state *clock = broker->clock;
        if (clock != NULL && clock->is_confirmed && clock->doubt == CLOCK_DOUBT_NONE)
            response->agreed_clock_ms = executor_expiry_clock_ms(broker->executor);
        probe_answer(request, response);
        request_complete(request);
        return;
    }
    struct membership_answer answer = {.error = ERROR_NOT_CONTROLLER,
                                       .fenced = true,
                                       .term = -1,
                                       .clock_ms = -1,
                                       .proved_ms_ago = -1};
    if (body->node_id != request->requester.peer_node_id)
        answer.error = ERROR_INVALID_REQUEST; /* In the name of another node. */
    else if (membership != NULL)
        membership->ops->heartbeat(membership, body, &answer);
    response->error_code = error_to_kafka(answer.error);
    response->leader_id = membership != NULL ? membership->ops->leader_id(membership) : -1;
    response->misses_controller =
        broker->standing != NULL && broker->standing(broker).misses_controller;
    response->fenced = answer.fenced;
    response->should_shutdown = answer.should_shutdown;
    response->applied_index = catalog_applied_index(broker->catalog);
    response->term = answer.term;
    response->clock_ms = answer.clock_ms;
    response->proved_ms_ago = answer.proved_ms_ago;
    if (answer.error == ERROR_NONE && broker->cluster_view != NULL &&
        (!tell_obstacles(request, response) ||
         (body->wants_nodes && !tell_nodes(request, response)))) {
        request_fail(request);
        return;
    }
    request_complete(request);
}
