/* SPDX-License-Identifier: Apache-2.0 */
/* Asking, deciding, agreeing. */
#include "base/assertion.h"
#include "base/memory.h"
#include "replicate/core/bootstrap_state.h"

#include <stdio.h>

/* A connection keeps the identity of its greeting, and this node has no id yet. So it leaves
 * CALL_CONTROL to the sightings: the controller tells only a named node that it was removed. */
#define GUEST_CHANNEL CALL_READ

enum {
    ROUND_MS = 200,
    QUERY_TIMEOUT_MS = 2000,
    JOIN_TIMEOUT_MS = 10000,
    WAITING_REPORT_MS = 5000,
    WAITING_TEXT_BYTES = 400
};

/* ---- ending ---- */

static void bootstrap_free(struct bootstrap *bootstrap)
{
    memory_free(bootstrap->peers);
    memory_free(bootstrap);
}

static void free_when_over(struct bootstrap *bootstrap)
{
    if (bootstrap->stopped && bootstrap->calls == 0)
        bootstrap_free(bootstrap);
}

static void cancel_queries(struct bootstrap *bootstrap)
{
    for (uint32_t i = 0; i < bootstrap->options.address_count; i++) {
        if (bootstrap->peers[i].asked)
            call_cancel(&bootstrap->peers[i].call);
    }
    if (bootstrap->member.asked)
        call_cancel(&bootstrap->member.call);
}

static void done_told(struct task *task)
{
    struct bootstrap *bootstrap = container_of(task, struct bootstrap, done_task);
    bootstrap->options.done(bootstrap->options.context, bootstrap->error, &bootstrap->failure);
}

/* The owner may stop the bootstrap when it is told: so not from inside what still uses it. */
static void finish(struct bootstrap *bootstrap, enum error error, const struct failure *failure)
{
    ASSERT(!bootstrap->finished);
    bootstrap->finished = true;
    executor_timer_stop(bootstrap->options.executor, &bootstrap->timer);
    cancel_queries(bootstrap);
    bootstrap->error = error;
    bootstrap->failure = *failure;
    bootstrap->done_task.run = done_told;
    executor_post(bootstrap->options.executor, &bootstrap->done_task);
}

/* What was agreed is written down, then it counts. */
static void agree(struct bootstrap *bootstrap, const struct founding *agreed)
{
    struct failure failure = {0};
    struct founding founding = *agreed;
    founding.node_uuid = bootstrap->founding->node_uuid;
    founding.agreed = true;
    enum error error = founding_store(bootstrap->options.storage, &founding);
    if (error == ERROR_NONE)
        *bootstrap->founding = founding;
    else
        (void)failure_at(&failure, error, "write topicfs.founding");
    finish(bootstrap, error, &failure);
}

static void found(struct bootstrap *bootstrap)
{
    struct founding founding;
    struct failure failure = {0};
    enum error error = founders_agree(bootstrap, &founding, &failure);
    if (error != ERROR_NONE)
        finish(bootstrap, error, &failure);
    else
        agree(bootstrap, &founding);
}

/* ---- joining ---- */

static void member_copy(struct founding *founding, int32_t node_id, struct slice host, int32_t port,
                        const struct uuid *uuid)
{
    if (founding->member_count == FOUNDING_MEMBERS_MAX || host.size >= FOUNDING_HOST_BYTES)
        return;
    struct founding_member *member = &founding->members[founding->member_count++];
    member->node_id = node_id;
    member->port = port;
    memcpy(member->host, host.data, host.size);
    member->host[host.size] = '\0';
    member->uuid = *uuid;
}

static void joined(struct bootstrap *bootstrap, const struct node_join_response *response)
{
    struct founding founding = {.node_id = response->node_id,
                                .cluster_id = response->cluster_id,
                                .cluster_name = bootstrap->joined_name};
    for (uint32_t i = 0; i < response->members_count; i++)
        member_copy(&founding, response->members[i].node_id, response->members[i].host,
                    response->members[i].port, &UUID_ZERO);
    if (lineage_decode(response->lineage, &founding.lineage)) /* Otherwise it asks again. */
        agree(bootstrap, &founding);
}

/* The controller is somewhere else: there the next time. */
static void redirect(struct bootstrap *bootstrap, const struct node_join_response *response)
{
    for (uint32_t i = 0; i < response->members_count; i++) {
        struct slice host = response->members[i].host;
        if (response->members[i].node_id != response->leader_id ||
            host.size >= sizeof bootstrap->join_at.host)
            continue;
        memcpy(bootstrap->join_at.host, host.data, host.size);
        bootstrap->join_at.host[host.size] = '\0';
        bootstrap->join_at.port = (uint16_t)response->members[i].port;
    }
}

static void join_refused(struct bootstrap *bootstrap, const struct node_join_response *response)
{
    struct failure failure = {0};
    enum error error =
        failure_because(&failure, ERROR_INVALID_CONFIG, "the cluster refused this node: %.*s",
                        SLICE_PRINT(response->error_message));
    finish(bootstrap, error, &failure);
}

/* After a timeout, or when the controller stops, the next request may succeed. */
static bool is_refusal(const struct node_join_response *response)
{
    return response->error_message.data != NULL &&
           response->error_code != error_to_kafka(ERROR_REQUEST_TIMED_OUT) &&
           response->error_code != error_to_kafka(ERROR_CLOSING);
}

static void join_ended(struct call *call)
{
    struct bootstrap *bootstrap = container_of(call, struct bootstrap, join);
    const struct node_join_response *response = call->response;
    bootstrap->joining = false;
    bootstrap->calls--;
    if (!bootstrap->stopped && !bootstrap->finished && call->error == ERROR_NONE) {
        if (response->error_code == 0)
            joined(bootstrap, response);
        else if (response->error_code == error_to_kafka(ERROR_NOT_CONTROLLER))
            redirect(bootstrap, response);
        else if (is_refusal(response))
            join_refused(bootstrap, response);
    }
    call_done(call);
    free_when_over(bootstrap);
}

static void join(struct bootstrap *bootstrap)
{
    if (bootstrap->joining)
        return;
    bootstrap->joining = bootstrap->asked_to_join = true;
    bootstrap->calls++;
    bootstrap->join_request = (struct node_join_request){
        .node_uuid = bootstrap->founding->node_uuid,
        .wanted_node_id = bootstrap->options.wanted_node_id,
        .host = slice_of(bootstrap->options.advertised.host),
        .port = bootstrap->options.advertised.port,
        .rack = bootstrap->rack[0] == '\0' ? SLICE_NULL : slice_of(bootstrap->rack),
    };
    call_init(&bootstrap->join, bootstrap->options.caller, api_find(API_NODE_JOIN), -1,
              GUEST_CHANNEL, JOIN_TIMEOUT_MS);
    bootstrap->join.host = bootstrap->join_at.host;
    bootstrap->join.port = bootstrap->join_at.port;
    bootstrap->join.body = &bootstrap->join_request;
    bootstrap->join.done = join_ended;
    call_start(bootstrap->options.executor, &bootstrap->join);
}

/* ---- asking ---- */

static void refuse_other_cluster(struct bootstrap *bootstrap, const struct bootstrap_peer *peer,
                                 const struct uuid *cluster_id)
{
    struct failure failure = {0};
    struct cluster_name theirs = cluster_name_shown(&peer->cluster_name, cluster_id);
    enum error error = failure_because(
        &failure, ERROR_INVALID_CONFIG, "cluster.id is %s, but %s:%u is in cluster %s",
        bootstrap->options.cluster_name.text, peer->address.host, peer->address.port, theirs.text);
    finish(bootstrap, error, &failure);
}

/* A removed node still has its metadata log, which fits no other cluster or lineage. */
static bool may_join(const struct founding *own, const struct founding *other)
{
    return !own->agreed || (uuid_equals(&own->cluster_id, &other->cluster_id) &&
                            uuid_equals(&own->lineage.id, &other->lineage.id));
}

/* One of a cluster answered: this node is among its founders, or asks to be taken in. */
static void formed_answered(struct bootstrap *bootstrap, const struct bootstrap_peer *peer,
                            const struct cluster_query_response *response)
{
    struct founding founding = {.cluster_id = response->cluster_id,
                                .cluster_name = peer->cluster_name};
    if (!cluster_name_fits(&bootstrap->options.cluster_name, &peer->cluster_name,
                           &response->cluster_id)) {
        refuse_other_cluster(bootstrap, peer, &response->cluster_id);
        return;
    }
    if (!lineage_decode(response->lineage, &founding.lineage) ||
        !may_join(bootstrap->founding, &founding))
        return;
    for (uint32_t i = 0; i < response->members_count; i++)
        member_copy(&founding, response->members[i].node_id, response->members[i].host,
                    response->members[i].port, &response->members[i].node_uuid);
    const struct founding_member *own =
        founding_member_of(&founding, &bootstrap->founding->node_uuid);
    if (own != NULL && !bootstrap->founding->agreed) {
        /* It was counted among the founders before it knew; the log of all of them begins alike.
         * Or it was taken in, and did not hear the answer: its log comes from the others.
         * The catalog may show it under a founder's id that it took over with an empty disk. */
        bool may_be_founder = response->as_founded || peer->wanted_node_id == ID_NOT_TOLD;
        founding.founder = may_be_founder && founding.lineage.count == 0 &&
                           !bootstrap->asked_to_join &&
                           (uint64_t)response->list_hash == bootstrap->list_hash &&
                           founders_are_listed(bootstrap, &founding, response->as_founded);
        founding.node_id = own->node_id;
        agree(bootstrap, &founding);
        return;
    }
    if (!bootstrap->joining) {
        bootstrap->joined_name = peer->cluster_name;
        bootstrap->join_at = peer->address;
        for (uint32_t i = 0; i < founding.member_count; i++) {
            const struct bootstrap_address *own_address = &bootstrap->options.advertised;
            /* The leader that the peer knows may be this node, before it lost its disk. */
            if (founding.members[i].node_id != response->leader_id ||
                (founding.members[i].port == own_address->port &&
                 strcmp(founding.members[i].host, own_address->host) == 0))
                continue;
            memcpy(bootstrap->join_at.host, founding.members[i].host,
                   sizeof bootstrap->join_at.host);
            bootstrap->join_at.port = (uint16_t)founding.members[i].port;
        }
    }
    join(bootstrap);
}

static bool is_self(const struct bootstrap *bootstrap, const struct bootstrap_peer *peer)
{
    return bootstrap->options.self >= 0 && peer == &bootstrap->peers[bootstrap->options.self];
}

static void answer_note(struct bootstrap *bootstrap, struct bootstrap_peer *peer,
                        const struct cluster_query_response *response)
{
    if (!cluster_name_read(response->cluster_name, &peer->cluster_name)) {
        peer->error = ERROR_MALFORMED;
        return;
    }
    if (is_self(bootstrap, peer)) {
        bootstrap->heard_at_self = response->node_uuid;
        return;
    }
    peer->formed = response->formed;
    peer->has_leader = response->leader_id >= 0;
    peer->list_hash = (uint64_t)response->list_hash;
    peer->uuid = response->node_uuid;
    peer->wanted_node_id = response->wanted_node_id;
    if (peer == &bootstrap->member && !response->formed) /* It has lost its disk too. */
        peer->address.port = 0;
}

static void query_ended(struct call *call)
{
    struct bootstrap_peer *peer = container_of(call, struct bootstrap_peer, call);
    struct bootstrap *bootstrap = peer->bootstrap;
    const struct cluster_query_response *response = call->response;
    peer->asked = false;
    bootstrap->calls--;
    if (!bootstrap->stopped && !bootstrap->finished) {
        peer->answered = true;
        peer->error = call->error;
        if (call->error == ERROR_NONE)
            answer_note(bootstrap, peer, response);
        if (peer->error == ERROR_NONE && response->formed)
            formed_answered(bootstrap, peer, response);
        else if (founders_are_ready(bootstrap))
            found(bootstrap);
    }
    call_done(call);
    free_when_over(bootstrap);
}

static void query(struct bootstrap *bootstrap, struct bootstrap_peer *peer)
{
    peer->answered = false;
    peer->asked = true;
    bootstrap->calls++;
    peer->query = (struct cluster_query_request){
        .list_hash = (int64_t)bootstrap->list_hash,
        .node_uuid = bootstrap->founding->node_uuid,
        .address = slice_of(bootstrap->own_address),
        .joins = bootstrap->options.self < 0,
    };
    call_init(&peer->call, bootstrap->options.caller, api_find(API_CLUSTER_QUERY), -1,
              GUEST_CHANNEL, QUERY_TIMEOUT_MS);
    peer->call.host = peer->address.host;
    peer->call.port = peer->address.port;
    peer->call.body = &peer->query;
    peer->call.done = query_ended;
    call_start(bootstrap->options.executor, &peer->call);
}

static void report_waiting(struct bootstrap *bootstrap)
{
    int64_t now_ms = executor_monotonic_ms(bootstrap->options.executor);
    if (now_ms - bootstrap->reported_ms < WAITING_REPORT_MS)
        return;
    bootstrap->reported_ms = now_ms;
    char text[WAITING_TEXT_BYTES] = "";
    size_t used = 0;
    for (uint32_t i = 0; i < bootstrap->options.address_count; i++) {
        const struct bootstrap_peer *peer = &bootstrap->peers[i];
        const char *why = founders_hindrance(bootstrap, peer);
        if (why == NULL || used >= sizeof text - 1)
            continue;
        int size = snprintf(text + used, sizeof text - used, "%s%s:%u (%s)", used > 0 ? ", " : "",
                            peer->address.host, peer->address.port, why);
        used += size < 0 ? 0 : (size_t)size;
    }
    const struct bootstrap_address *member = &bootstrap->member.address;
    if (used == 0 && member->port != 0)
        (void)snprintf(text, sizeof text,
                       "%s:%u (its cluster exists and must take this node in; if it has no "
                       "majority, see topicfs recover)",
                       member->host, member->port);
    else if (used == 0 && bootstrap->options.needs_joiner && !bootstrap->joiner_asked)
        (void)snprintf(text, sizeof text, "the first broker");
    bootstrap->options.waiting(bootstrap->options.context,
                               text[0] == '\0' ? "the other nodes" : text);
}

static void round_begin(struct timer *timer)
{
    struct bootstrap *bootstrap = container_of(timer, struct bootstrap, timer);
    if (founders_are_ready(bootstrap)) { /* A founder alone on its list asks nobody. */
        found(bootstrap);
        return;
    }
    report_waiting(bootstrap);
    for (uint32_t i = 0; i < bootstrap->options.address_count; i++) {
        struct bootstrap_peer *peer = &bootstrap->peers[i];
        if ((bootstrap->options.asks_itself || !is_self(bootstrap, peer)) && !peer->asked)
            query(bootstrap, peer);
    }
    if (bootstrap->member.address.port != 0 && !bootstrap->member.asked)
        query(bootstrap, &bootstrap->member);
    executor_timer_start(bootstrap->options.executor, &bootstrap->timer, ROUND_MS);
}

/* Only members of a cluster tell their incarnation. */
void bootstrap_asked(struct bootstrap *bootstrap, const struct cluster_query_request *request)
{
    bootstrap->joiner_asked = bootstrap->joiner_asked || request->joins;
    if (bootstrap->options.is_kafkas_list && !uuid_is_zero(&request->incarnation_id) &&
        (uint64_t)request->list_hash == bootstrap->list_hash && !bootstrap->member.asked)
        (void)bootstrap_address_read(request->address, &bootstrap->member.address);
}

/* ---- life ---- */

enum error bootstrap_new(const struct bootstrap_options *options, struct founding *founding,
                         struct bootstrap **ret_bootstrap)
{
    ASSERT(options->address_count > 0 && options->address_count <= FOUNDING_MEMBERS_MAX);
    struct bootstrap_peer *peers = memory_allocate_array(options->address_count, sizeof *peers);
    if (peers == NULL)
        return ERROR_OUT_OF_MEMORY;
    struct bootstrap *bootstrap = memory_new(sizeof *bootstrap);
    bootstrap->options = *options;
    memcpy(bootstrap->addresses, options->addresses,
           options->address_count * sizeof *options->addresses);
    bootstrap->options.addresses = bootstrap->addresses;
    bootstrap->founding = founding;
    bootstrap->peers = peers;
    bootstrap->member.bootstrap = bootstrap;
    bootstrap->timer.fire = round_begin;
    list_init(&bootstrap->done_task.link);
    bootstrap->list_hash = bootstrap_list_hash(options->addresses, options->address_count);
    (void)snprintf(bootstrap->own_address, sizeof bootstrap->own_address, "%s:%u",
                   options->advertised.host, options->advertised.port);
    if (options->rack != NULL)
        (void)snprintf(bootstrap->rack, sizeof bootstrap->rack, "%s", options->rack);
    for (uint32_t i = 0; i < options->address_count; i++) {
        peers[i].bootstrap = bootstrap;
        peers[i].address = options->addresses[i];
        peers[i].wanted_node_id =
            (int32_t)i == options->self ? options->wanted_node_id : ID_NOT_TOLD;
        if ((int32_t)i == options->self)
            peers[i].uuid = founding->node_uuid;
    }
    *ret_bootstrap = bootstrap;
    return ERROR_NONE;
}

void bootstrap_start(struct bootstrap *bootstrap)
{
    bootstrap->started_ms = executor_monotonic_ms(bootstrap->options.executor);
    bootstrap->reported_ms = bootstrap->started_ms;
    executor_timer_start(bootstrap->options.executor, &bootstrap->timer, 0);
}

void bootstrap_stop(struct bootstrap *bootstrap)
{
    if (bootstrap == NULL)
        return;
    bootstrap->stopped = true;
    list_remove(&bootstrap->done_task.link);
    executor_timer_stop(bootstrap->options.executor, &bootstrap->timer);
    cancel_queries(bootstrap);
    if (bootstrap->joining)
        call_cancel(&bootstrap->join);
    free_when_over(bootstrap);
}
