/* SPDX-License-Identifier: Apache-2.0 */
/* Converts between the fields of NodeHeartbeat and the view's structs. */
#include "replicate/core/node_news.h"

#include "base/report.h"
#include "handle/cluster/verdict.h"
#include "handle/links/bad_links.h"

#include <stdio.h>

void node_news_add_own(const struct cluster_view *view, struct node_heartbeat_request *request)
{
    struct verdict verdict = verdict_of(view, request->node_id);
    request->cause = (int8_t)verdict.cause;
    request->cause_detail = verdict.detail;
    request->steps_back = verdict.steps_back;
    request->sync_ms = verdict.sync_ms;
    struct link_complaints complaints;
    link_waits_complain(view, &complaints);
    request->complaints_count = complaints.count;
    for (uint32_t i = 0; i < complaints.count; i++)
        request->complaints[i] = (struct node_heartbeat_request_link_complaint){
            .node_id = complaints.each[i].node_id,
            .probe_signs = (int8_t)complaints.each[i].signs[LINK_PROBES],
            .fetch_signs = (int8_t)complaints.each[i].signs[LINK_FETCHES],
            .is_cut_off = complaints.each[i].is_cut_off};
}

void node_news_add_room(struct memory_room room, struct node_heartbeat_request *request)
{
    request->memory_limit_bytes = room.limit_bytes;
    request->partitions_room_bytes = room.partitions_bytes;
    request->metadata_room_bytes = room.metadata_bytes;
    request->is_almost_full = room.is_almost_full;
}

void node_news_take_complaints(struct cluster_view *view, int32_t controller_id,
                               int64_t interval_ms, const struct node_heartbeat_request *request)
{
    struct link_complaints complaints = {0};
    for (uint32_t i = 0; i < request->complaints_count && i < LINK_COMPLAINTS_MAX; i++) {
        const struct node_heartbeat_request_link_complaint *told = &request->complaints[i];
        complaints.each[complaints.count++] =
            (struct link_complaint){told->node_id,
                                    {(uint8_t)told->probe_signs, (uint8_t)told->fetch_signs},
                                    told->is_cut_off};
    }
    bad_links_judge(view, controller_id, interval_ms, request->node_id, &complaints);
}

void node_news_take_heartbeat(struct cluster_view *view,
                              const struct node_heartbeat_request *request, int64_t heard_ms)
{
    struct cluster_node_report heard = {
        .disk_total_bytes = request->disk_total_bytes,
        .disk_free_bytes = request->disk_free_bytes,
        .applied_index = request->applied_index,
        .has_set_aside = request->has_set_aside,
        .journal_fails = request->journal_fails,
        .tokens = {request->token_id, request->retiring_token_id},
        .naming = naming_from(request->naming, request->naming_count),
        .memory = {request->memory_limit_bytes, request->partitions_room_bytes,
                   request->metadata_room_bytes, request->is_almost_full},
        .heard_ms = heard_ms,
    };
    if (view == NULL)
        return;
    report_escape(request->software_version.data, request->software_version.size, heard.version,
                  sizeof heard.version);
    cluster_view_report(view, request->node_id, &heard);
    cluster_view_set_obstacle(view, request->node_id, (enum write_obstacle)request->obstacle);
    verdict_set_heard(view, request->node_id,
                      (struct verdict){.cause = (enum verdict_cause)request->cause,
                                       .detail = request->cause_detail,
                                       .steps_back = request->steps_back,
                                       .sync_ms = request->sync_ms});
}

void node_news_take_reports(struct cluster_view *view,
                            const struct node_heartbeat_response *response)
{
    for (uint32_t i = 0; i < response->nodes_count; i++) {
        const struct node_heartbeat_response_node *node = &response->nodes[i];
        struct cluster_node_report report = {
            .disk_total_bytes = node->disk_total_bytes,
            .disk_free_bytes = node->disk_free_bytes,
            .applied_index = node->applied_index,
            .heard_ms = node->heard_ms,
            .has_set_aside = node->has_set_aside,
            .journal_fails = node->journal_fails,
            .tokens = {node->token_id, node->retiring_token_id},
            .naming = naming_from(node->naming, node->naming_count),
            .memory = {node->memory_limit_bytes, node->partitions_room_bytes,
                       node->metadata_room_bytes, node->is_almost_full},
        };
        snprintf(report.version, sizeof report.version, "%.*s",
                 SLICE_PRINT(node->software_version));
        cluster_view_report(view, node->node_id, &report);
    }
}

static void verdict_take(struct cluster_view *view, const struct node_heartbeat_response *response,
                         const struct catalog_node *node)
{
    struct verdict verdict = {0};
    for (uint32_t i = 0; i < response->verdicts_count; i++) {
        const struct node_heartbeat_response_node_verdict *told = &response->verdicts[i];
        if (told->node_id == node->id)
            verdict = (struct verdict){.cause = (enum verdict_cause)told->cause,
                                       .detail = told->cause_detail,
                                       .steps_back = told->steps_back,
                                       .sync_ms = told->sync_ms};
    }
    verdict_set_heard(view, node->id, verdict);
}

void node_news_take_troubles(struct cluster_view *view, const struct catalog *catalog,
                             const struct node_heartbeat_response *response)
{
    if (view == NULL)
        return;
    cluster_view_clear_obstacles(view);
    for (uint32_t i = 0; i < response->obstacles_count; i++)
        cluster_view_set_obstacle(view, response->obstacles[i].node_id,
                                  (enum write_obstacle)response->obstacles[i].obstacle);
    catalog_for_nodes(node, catalog)
        verdict_take(view, response, node);
    struct bad_links links = {0};
    for (uint32_t i = 0; i < response->bad_links_count && i < BAD_LINKS_MAX; i++) {
        const struct node_heartbeat_response_bad_link *told = &response->bad_links[i];
        if (told->kind >= BAD_LINK_SILENT && told->kind <= BAD_LINK_TO_CONTROLLER)
            links.each[links.count++] = (struct bad_link){told->from, told->to, told->blamed_id,
                                                          (enum bad_link_kind)told->kind};
    }
    bad_links_set(view, &links);
}
