/* SPDX-License-Identifier: Apache-2.0 */
/* Sends one probe at a time to each node, four times in a session. */
#include "handle/links/prober.h"

#include "base/memory.h"
#include "handle/broker.h"
#include "handle/links/bad_links.h"
#include "handle/nodes/membership.h"
#include "handle/request.h"
#include "wire/api_node_heartbeat.h"
#include "wire/call.h"

enum {
    TURNS_PER_SESSION = 4,
    TURN_PROBES = 4, /* In a larger cluster a round takes several turns. */
    PADDING_ROUNDS = 4,
    PADDING_BYTES = 9216, /* More than a jumbo frame. */
    DIAL_ROUNDS = 120     /* A firewall may stop only new connections. */
};

struct prober {
    struct broker *broker;
    struct timer timer;
    struct list probes; /* Those under way. */
    int64_t session_ms;
    uint64_t turn;
    bool is_stopped;
};

struct probe {
    struct list link;
    struct prober *prober;
    struct call call;
    struct node_heartbeat_request request;
};

/* -1: this node has no lease. */
static int32_t leased_from(const struct broker *broker)
{
    bool is_leased = broker->membership != NULL && broker->partitions != NULL &&
                     partition_table_is_leased(broker->partitions);
    return is_leased ? broker->membership->ops->leader_id(broker->membership) : -1;
}

static bool is_cut_off(const struct broker *broker)
{
    return cluster_standing_of(broker).is_unanswered && link_may_complain(broker->cluster_view);
}

/* ---- answering ---- */

void probe_answer(struct request *request, struct node_heartbeat_response *response)
{
    const struct node_heartbeat_request *body = request->body;
    struct cluster_view *view = request->broker->cluster_view;
    int32_t node_id = request->requester.peer_node_id;
    response->leased_from = leased_from(request->broker);
    response->is_cut_off = is_cut_off(request->broker);
    bad_links_note_witness(view, body->leased_from);
    if (body->next_probe_ms <= 0)
        return;
    link_note_standing(view, node_id, body->is_cut_off);
    link_wait_end_request(view, node_id, LINK_PROBES);
    link_wait_for_request(view, node_id, LINK_PROBES, body->next_probe_ms, 0);
    response->sends_probes = true;
    request->close_after = body->wants_close;
}

/* ---- asking ---- */

static void answer_note(struct cluster_view *view, const struct probe *probe)
{
    const struct node_heartbeat_response *answer = probe->call.response;
    int32_t node_id = probe->call.node_id;
    bad_links_note_witness(view, answer->leased_from);
    link_note_standing(view, node_id, answer->is_cut_off);
    if (answer->sends_probes)
        link_note_prober(view, node_id, probe->request.wants_close);
}

static void probe_ended(struct call *call)
{
    struct probe *probe = container_of(call, struct probe, call);
    struct cluster_view *view = probe->prober->broker->cluster_view;
    if (!probe->prober->is_stopped) {
        link_wait_note_call(view, call->node_id, LINK_PROBES, call->error == ERROR_NONE);
        if (call->error == ERROR_NONE)
            answer_note(view, probe);
    }
    call_done(call);
    list_remove(&probe->link);
    memory_free(probe);
}

static bool is_under_way(const struct prober *prober, int32_t node_id)
{
    list_each(const struct probe, probe, &prober->probes, link) {
        if (probe->call.node_id == node_id)
            return true;
    }
    return false;
}

/* A probe after a failed one is padded too. Otherwise a small one would end the wait. */
static void probe_send(struct prober *prober, int32_t node_id, uint64_t round, int64_t round_ms)
{
    static const uint8_t zeros[PADDING_BYTES];
    struct broker *broker = prober->broker;
    struct cluster_view *view = broker->cluster_view;
    struct probe *probe = memory_new(sizeof *probe);
    struct node_heartbeat_request *request = &probe->request;
    node_heartbeat_request_init(request);
    request->node_id = broker->node_id;
    request->node_epoch = -1;
    request->software_version = SLICE_EMPTY;
    request->wants_clock = true;
    request->leased_from = leased_from(broker);
    request->is_cut_off = is_cut_off(broker);
    request->next_probe_ms = round_ms < INT32_MAX ? (int32_t)round_ms : INT32_MAX;
    request->wants_close = link_take_dial_test(view, node_id) || round % DIAL_ROUNDS == 0;
    if (round % PADDING_ROUNDS == 0 || !link_probes_are_connected(view, node_id))
        request->padding = slice_from(zeros, sizeof zeros);
    probe->prober = prober;
    list_push(&prober->probes, &probe->link);
    call_init(&probe->call, broker->caller, api_find(API_NODE_HEARTBEAT), node_id, CALL_PROBE,
              prober->session_ms);
    probe->call.body = request;
    probe->call.ends_lane = request->wants_close;
    probe->call.done = probe_ended;
    link_wait_for_answer(view, node_id, LINK_PROBES, prober->session_ms / TURNS_PER_SESSION);
    call_start(broker->executor, &probe->call);
}

static void turn_take(struct timer *timer)
{
    struct prober *prober = container_of(timer, struct prober, timer);
    const struct broker *broker = prober->broker;
    int64_t turn_ms = prober->session_ms / TURNS_PER_SESSION + 1;
    uint32_t count = catalog_node_count(broker->catalog), place = 0;
    uint32_t turns = count < 2 ? 1 : (count - 2) / TURN_PROBES + 1;
    catalog_for_nodes(node, broker->catalog) {
        if (node->id == broker->node_id)
            continue;
        bool is_due = place++ % turns == prober->turn % turns;
        if (is_due && !catalog_node_has_stopped(node) && !is_under_way(prober, node->id))
            probe_send(prober, node->id, 1 + prober->turn / turns, turns * turn_ms);
    }
    prober->turn++;
    executor_timer_start(broker->executor, timer, turn_ms);
}

/* ---- life ---- */

struct prober *prober_new(struct broker *broker)
{
    struct prober *prober = memory_new(sizeof *prober);
    prober->broker = broker;
    prober->session_ms = config_node_number(broker->config, "broker.session.timeout.ms");
    prober->timer.fire = turn_take;
    list_init(&prober->probes);
    executor_timer_start(broker->executor, &prober->timer, prober->session_ms / TURNS_PER_SESSION);
    return prober;
}

void prober_stop(struct prober *prober)
{
    if (prober == NULL)
        return;
    prober->is_stopped = true;
    executor_timer_stop(prober->broker->executor, &prober->timer);
    list_each(struct probe, probe, &prober->probes, link)
        call_cancel(&probe->call);
}

bool prober_idle(const struct prober *prober)
{
    return prober == NULL || list_empty(&prober->probes);
}

void prober_free(struct prober *prober)
{
    if (prober == NULL)
        return;
    executor_timer_stop(prober->broker->executor, &prober->timer);
    memory_free(prober);
}
