/* SPDX-License-Identifier: Apache-2.0 */
/* Finding the cluster, and the threads and sockets that reach it. */
#include "daemon/node_cluster.h"

#include "base/assertion.h"
#include "base/report.h"
#include "daemon/node.h"
#include "daemon/tokenless.h"
#include "replicate/recovery/changeover.h"
#include "wire/api_node_heartbeat.h"

#include <stdio.h>
#include <string.h>

/* A running member asks a listed address again within this time. */
enum { LISTEN_MS = 1500 };

static struct executor *executor_of(struct node *node)
{
    return monitor_executor(node->control.monitor);
}

/* ---- what others are told ---- */

static enum peer_standing standing_of(void *context, const struct peer_identity *peer)
{
    struct node *node = context;
    const struct catalog_node *known = catalog_node_find(node->catalog, peer->node_id);
    /* Without a leader the catalog may be behind, and the peer may have taken the id over since.
     * That peer may be the leader. */
    if (known == NULL || quorum_leader_id(&node->cluster.quorum.quorum) < 0)
        return PEER_STANDING_UNKNOWN;
    return uuid_equals(&known->directory_id, &peer->node_uuid) ? PEER_STANDING_GOOD
                                                               : PEER_STANDING_STALE;
}

/* ---- where others are ---- */

static bool registered_address(struct node *node, int32_t node_id,
                               struct bootstrap_address *ret_address)
{
    const struct catalog_node *known = catalog_node_find(node->core.broker.catalog, node_id);
    const struct founding_member *member = founding_member_find(&node->cluster.founding, node_id);
    if (known == NULL && member == NULL)
        return false;
    ret_address->port = (uint16_t)(known != NULL ? known->port : member->port);
    (void)snprintf(ret_address->host, sizeof ret_address->host, "%s",
                   known != NULL ? known->host : member->host);
    return true;
}

static bool address_of(void *context, int32_t node_id, char ret_host[PEER_HOST_BYTES],
                       uint16_t *ret_port)
{
    struct node *node = context;
    struct sightings *sightings = node->cluster.sightings;
    struct bootstrap_address address;
    struct bootstrap_address seen;
    bool known = registered_address(node, node_id, &address);
    if (sightings != NULL && sightings_find(sightings, node_id, known ? &address : NULL, &seen)) {
        address = seen;
        known = true;
    }
    if (!known)
        return false;
    (void)snprintf(ret_host, PEER_HOST_BYTES, "%s", address.host);
    *ret_port = address.port;
    return true;
}

/* A node with a session is where it registered. */
static bool may_have_moved(void *context, int32_t node_id, const struct uuid *node_uuid)
{
    struct node *node = context;
    const struct catalog_node *known = catalog_node_find(node->catalog, node_id);
    if (known == NULL)
        return true;
    if (node_uuid != NULL && !uuid_equals(&known->directory_id, node_uuid))
        return false;
    return known->fenced || quorum_leader_id(&node->cluster.quorum.quorum) < 0;
}

static void node_lost(void *context, int32_t node_id, enum peer_loss loss)
{
    struct node *node = context;
    if (loss == PEER_REFUSED)
        core_node_unreachable(&node->core, node_id);
    else
        core_connection_ended(&node->core, node_id, loss == PEER_CLOSED);
}

void node_cluster_peer_left(struct broker *broker, int32_t node_id, bool has_closed)
{
    core_connection_ended(container_of(broker, struct core, broker), node_id, has_closed);
}

static void parted(void *context, struct slice address)
{
    struct node *node = context;
    if (node->cluster.sightings != NULL)
        sightings_ask(node->cluster.sightings, address);
}

void node_cluster_raft_accepted(void *context, int descriptor, int32_t node_id, const char *address)
{
    struct node *node = context;
    monitor_enter(node->control.monitor);
    if (node->cluster.sightings != NULL)
        sightings_note(node->cluster.sightings, node_id, slice_of(address));
    monitor_leave(node->control.monitor);
    transport_accept(node->cluster.transport, descriptor, node_id, address);
}

/* ---- opening ---- */

/* Neither file has a checksum. With another cluster's id the node would wait for ever. */
static enum error founding_check(struct node *node)
{
    const struct founding *founding = &node->cluster.founding;
    const struct log_identity *known = log_directory_identity(node->data.directory);
    if (!founding->agreed || !data_is_identified(&node->data))
        return ERROR_NONE;
    if (!uuid_equals(&founding->node_uuid, &known->directory_id))
        return failure_because(
            &node->failure, ERROR_MALFORMED,
            "node.uuid in topicfs.founding differs from directory.id in meta.properties");
    if (uuid_equals(&founding->cluster_id, &known->cluster_id))
        return ERROR_NONE;
    return failure_at(&node->failure, ERROR_INCONSISTENT_CLUSTER_ID,
                      "compare topicfs.founding and meta.properties");
}

/* A node that was alone until now is a cluster of one that others may join. */
static enum error founding_take(struct node *node)
{
    struct founding *founding = &node->cluster.founding;
    enum error error = founding_load(node->data.storage, founding, &node->failure);
    if (error == ERROR_NONE)
        error = founding_check(node);
    if (error == ERROR_NONE)
        return changeover_finish(node->data.storage, founding, &node->failure);
    if (error != ERROR_NOT_FOUND)
        return error;
    *founding = (struct founding){.node_id = -1};
    if (data_is_identified(&node->data)) {
        const struct log_identity *known = log_directory_identity(node->data.directory);
        founding->node_uuid = known->directory_id;
        founding->agreed = true;
        founding->node_id = known->node_id;
        founding->cluster_id = known->cluster_id;
        founding->cluster_name = known->cluster_name;
    } else {
        founding->node_uuid = uuid_random(executor_of(node));
    }
    error = founding_store(node->data.storage, founding);
    if (error != ERROR_NONE)
        return failure_at(&node->failure, error, "write topicfs.founding");
    return ERROR_NONE;
}

struct peer_identity node_cluster_identity(const struct founding *founding)
{
    return (struct peer_identity){.cluster_id = founding->cluster_id,
                                  .node_id = founding->agreed ? founding->node_id : -1,
                                  .node_uuid = founding->node_uuid,
                                  .recovery_id = founding->lineage.id};
}

/* A listener that asks clients for certificates asks nodes, too. */
struct tls_context *node_cluster_certificates(const struct settings *settings,
                                              const struct certificates *certificates)
{
    struct tls_context *context = certificates->contexts[settings->node_listener];
    return context == NULL || tls_context_node_auth(context) == TLS_CLIENTS_UNKNOWN ? NULL
                                                                                    : context;
}

static enum error links_open(struct node *node)
{
    struct node_cluster *cluster = &node->cluster;
    struct peers_options options = {
        .monitor = node->control.monitor,
        .prover = node_prover_init(&cluster->prover, node->control.monitor, &cluster->doorkeeper),
        .address = address_of,
        .lost = node_lost,
        .context = node,
    };
    enum error error = lane_threads_open(&cluster->links, &options, &node->failure);
    if (error != ERROR_NONE)
        return error;
    char address[ENDPOINT_HOST_BYTES + 16];
    (void)snprintf(address, sizeof address, "%s:%d",
                   node->settings->advertised[node->settings->node_listener].host,
                   node_advertised_port(node));
    struct engine_transport_options transport = {
        .loop = &node->control.loop, .peers = cluster->links.peers[0], .address = address};
    error = transport_new(&transport, &cluster->transport);
    if (error != ERROR_NONE)
        return failure_at(&node->failure, error, "make Raft's transport");
    return ERROR_NONE;
}

enum error node_cluster_tokens(const struct settings *settings, struct peer_token *ret_token,
                               struct peer_token *ret_retiring, struct failure *failure)
{
    static const char public_token[] = "topicfs nodes without a token";
    const char *path = settings->cluster.token_file;
    if (path == NULL) {
        ASSERT(settings->container);
        *ret_token = (struct peer_token){.size = sizeof public_token - 1};
        memcpy(ret_token->bytes, public_token, ret_token->size);
        return ERROR_NONE;
    }
    enum peer_token_place place =
        settings->container ? PEER_TOKEN_IN_CONTAINER : PEER_TOKEN_ON_MACHINE;
    enum error error = peer_token_read(path, place, ret_token, failure);
    if (error != ERROR_NONE)
        return error;
    return peer_token_read_retiring(path, place, ret_token, ret_retiring, failure);
}

/* The tokens are read at the start only. So a restart ends every connection that a retired token
 * has proved. */
static enum error tokens_read(struct node *node)
{
    struct node_cluster *cluster = &node->cluster;
    struct broker *broker = &node->core.broker;
    const char *path = node->settings->cluster.token_file;
    enum error error = node_cluster_tokens(node->settings, &cluster->token,
                                           &cluster->retiring_token, &node->failure);
    if (error == ERROR_NONE)
        error = peer_token_id(&cluster->token, &broker->tokens.current);
    if (error == ERROR_NONE)
        error = peer_token_id(cluster->token.retiring, &broker->tokens.retiring);
    if (error == ERROR_NONE)
        error = tokenless_check(node->settings, &cluster->admits_no_node, &node->failure);
    if (error == ERROR_NONE && path == NULL && !cluster->admits_no_node)
        report(
            REPORT_WARNING, "nodes_without_token", "",
            "reason=\"every host that reaches the listeners between nodes can join this cluster\" "
            "lost=nothing do=\"give all nodes the same secret file in topicfs.token.file\"");
    if (error != ERROR_NONE || cluster->token.retiring == NULL)
        return error;
    broker->retiring_since_ms = executor_system_clock_ms(executor_of(node));
    report(REPORT_WARNING, "token_retiring", "",
           "reason=\"the token in %s.retiring is still accepted\" lost=nothing do=\"finish the "
           "change of the token: .cluster/token has the next step\"",
           path);
    return ERROR_NONE;
}

enum error node_cluster_open(struct node *node)
{
    struct node_cluster *cluster = &node->cluster;
    const struct cluster_settings *settings = &node->settings->cluster;
    enum error error = tokens_read(node);
    if (error == ERROR_NONE)
        error = data_blame(&node->data, founding_take(node));
    if (error == ERROR_NONE)
        error = node_instance_read(node);
    if (error == ERROR_NONE)
        error = data_check_cluster(node->settings, &cluster->founding.cluster_name,
                                   &cluster->founding.cluster_id, &node->failure);
    if (error != ERROR_NONE)
        return error;
    cluster->incarnation_id = uuid_random(executor_of(node));
    cluster->list_hash = bootstrap_list_hash(settings->nodes, settings->node_count);
    engine_quorum_init(&cluster->quorum, executor_of(node));
    cluster->doorkeeper = (struct peer_doorkeeper){
        .token = &cluster->token,
        .parted = parted,
        .stranger_met = node_haste_stranger_met,
        .certificates = node_cluster_certificates(node->settings, &node->certificates),
        .identity = node_cluster_identity(&cluster->founding),
        .standing = standing_of,
        .context = node};
    cluster->formation.ops = &node_formation_ops;
    node->core.broker.doorkeeper = &cluster->doorkeeper;
    node->core.broker.formation = &cluster->formation;
    quorum_description_init(&cluster->description, &cluster->quorum, &cluster->sightings, settings,
                            &node->core.broker);
    node->core.broker.quorum_describe = &cluster->description.describe;
    return links_open(node);
}

/* ---- finding ---- */

/* Inside the monitor. */
static void search_ended(void *context, enum error error, const struct failure *failure)
{
    struct node *node = context;
    node->cluster.bootstrap_failure = *failure;
    control_event_end(&node->cluster_found, error);
}

struct bootstrap_address node_cluster_advertised(struct node *node)
{
    struct bootstrap_address address = {.port = (uint16_t)node_advertised_port(node)};
    (void)snprintf(address.host, sizeof address.host, "%s",
                   node->settings->advertised[node->settings->node_listener].host);
    return address;
}

/* ---- of a node that is in a cluster ---- */

static void removed(void *context)
{
    node_removed(context);
}

static bool lacks_lease(void *context)
{
    const struct core *core = &((struct node *)context)->core;
    return core_is_open(core) && !core->cluster_stopped &&
           !partition_table_is_leased(core->broker.partitions);
}

static void sightings_make(struct node *node)
{
    struct node_cluster *cluster = &node->cluster;
    const struct cluster_settings *settings = &node->settings->cluster;
    struct sightings_options options = {
        .executor = executor_of(node),
        .caller = &cluster->links.caller,
        .addresses = settings->nodes,
        .address_count = settings->node_count,
        .self = settings->self,
        .advertised = node_cluster_advertised(node),
        .is_kafkas_list = settings->kafka_key != NULL,
        .reminds = settings->kafka_key != NULL && settings->self < 0 && settings->node_count < 3,
        .node_id = cluster->founding.node_id,
        .cluster_id = cluster->founding.cluster_id,
        .node_uuid = cluster->founding.node_uuid,
        .incarnation_id = cluster->incarnation_id,
        .looked = search_ended,
        .removed = removed,
        .original_met = node_minority_original_met,
        .lacks_lease = lacks_lease,
        .plausible = may_have_moved,
        .lineage = &cluster->founding.lineage,
        .lineage_met = node_minority_lineage_met,
        .context = node,
    };
    cluster->formation.lineage = lineage_encode(&cluster->founding.lineage, cluster->lineage_bytes);
    cluster->sightings = sightings_new(&options);
}

/* ---- of one that is not yet ---- */

static void bootstrap_done(void *context, enum error error, const struct failure *failure)
{
    struct node *node = context;
    struct node_cluster *cluster = &node->cluster;
    struct failure reason = *failure; /* It is the bootstrap's own. */
    cluster->doorkeeper.identity = node_cluster_identity(&cluster->founding);
    bootstrap_stop(cluster->bootstrap);
    cluster->bootstrap = NULL;
    if (error == ERROR_NONE)
        sightings_make(node);
    search_ended(node, error, &reason);
}

static void bootstrap_waits(void *context, const char *text)
{
    struct node *node = context;
    char line[500];
    (void)snprintf(line, sizeof line, "waiting for %s", text);
    background_note(node->background, line);
    probes_set_unready(&node->http->probes, "%s", line);
    report(REPORT_INFO, "cluster_waiting", "", "for=\"%s\" lost=nothing", text);
}

static enum error bootstrap_begin(struct node *node)
{
    struct node_cluster *cluster = &node->cluster;
    const struct cluster_settings *settings = &node->settings->cluster;
    struct bootstrap_options options = {
        .executor = executor_of(node),
        .storage = node->data.storage,
        .caller = &cluster->links.caller,
        .addresses = settings->nodes,
        .address_count = settings->node_count,
        .self = settings->self,
        .wanted_node_id =
            cluster->founding.agreed ? cluster->founding.node_id : settings->wanted_node_id,
        .advertised = node_cluster_advertised(node),
        .rack = config_node_value(node->settings->config, "broker.rack", NULL),
        .cluster_name = settings->name,
        .is_kafkas_list = settings->kafka_key != NULL,
        .asks_itself = settings->kafka_key != NULL && settings->node_count > 1,
        .needs_joiner = (settings->roles & ROLES_CONTROLLER_ONLY) != 0,
        .listen_ms = settings->kafka_key != NULL && !node->is_hasty ? LISTEN_MS : 0,
        .waiting = bootstrap_waits,
        .done = bootstrap_done,
        .context = node,
    };
    enum error error = bootstrap_new(&options, &cluster->founding, &cluster->bootstrap);
    if (error == ERROR_NONE)
        bootstrap_start(cluster->bootstrap);
    return error;
}

/* CLOSING: the node is to stop. */
static enum error search(struct node *node, bool is_member)
{
    struct node_cluster *cluster = &node->cluster;
    monitor_enter(node->control.monitor);
    node_cluster_stop_finding(node);
    node->cluster_found = (struct control_event){.control = &node->control};
    enum error error = is_member ? ERROR_NONE : bootstrap_begin(node);
    if (is_member) {
        sightings_make(node);
        sightings_start(cluster->sightings);
    }
    monitor_leave(node->control.monitor);
    if (error != ERROR_NONE)
        return error;
    return node_wait(node, &node->cluster_found, CONTROL_FOREVER) ? node->cluster_found.error
                                                                  : ERROR_CLOSING;
}

bool node_cluster_find(struct node *node)
{
    enum error error = search(node, node->cluster.founding.agreed);
    /* The node keeps its id and data. Its new registration has no in-sync or eligible place. */
    while (error == ERROR_BROKER_ID_NOT_REGISTERED && node->is_new_instance) {
        report(REPORT_NOTICE, "node_rejoins", "",
               "node=%d reason=\"it was removed, and has another TOPICFS_INSTANCE now\"",
               node->cluster.founding.node_id);
        error = search(node, false);
    }
    if (error == ERROR_BROKER_ID_NOT_REGISTERED) {
        node_stop_removed(node);
    } else if (error != ERROR_NONE && node->state == NODE_STARTING) {
        node->failure = node->cluster.bootstrap_failure;
        node_start_failed(node, error, "find the cluster");
    }
    return error == ERROR_NONE;
}

void node_cluster_stop_finding(struct node *node)
{
    bootstrap_stop(node->cluster.bootstrap);
    node->cluster.bootstrap = NULL;
    sightings_stop(node->cluster.sightings);
    node->cluster.sightings = NULL;
}

/* ---- Raft ---- */

void node_cluster_engine_options(struct node *node, struct engine_options *options,
                                 struct engine_member *ret_members)
{
    struct node_cluster *cluster = &node->cluster;
    const struct founding *founding = &cluster->founding;
    bool first = !data_is_identified(&node->data);
    options->node_id = engine_id_of_node(founding->node_id);
    options->bootstrap = first && founding->founder;
    /* Only a directory that never had a log may wait for one: an empty voter could undo what was
     * agreed. */
    options->join = (first && !founding->founder) || founding->step == FOUNDING_JOINING;
    options->election_timeout_ms = (uint32_t)config_node_number(
        node->settings->config, "controller.quorum.election.timeout.ms");
    options->carrier = transport_carrier(cluster->transport);
    if (!options->bootstrap)
        return;
    options->members = ret_members;
    options->member_count = founding->member_count;
    for (uint32_t i = 0; i < founding->member_count; i++) {
        ret_members[i] = (struct engine_member){
            .id = engine_id_of_node(founding->members[i].node_id), .role = ENGINE_VOTER};
        (void)snprintf(ret_members[i].address, sizeof ret_members[i].address, "%s:%d",
                       founding->members[i].host, founding->members[i].port);
    }
}

enum error node_cluster_identify(struct node *node)
{
    struct founding *founding = &node->cluster.founding;
    enum error error = changeover_joined(node->data.storage, founding, &node->failure);
    if (error != ERROR_NONE || data_is_identified(&node->data))
        return error;
    struct log_identity identity = {.cluster_id = founding->cluster_id,
                                    .node_id = founding->node_id,
                                    .directory_id = founding->node_uuid,
                                    .cluster_name = founding->cluster_name};
    return data_identify(node->settings, &node->data, &identity, &node->failure);
}

/* ---- ending ---- */

void node_cluster_free_transport(struct node *node)
{
    transport_free(node->cluster.transport);
    node->cluster.transport = NULL;
}

void node_cluster_done(struct node *node)
{
    lane_threads_done(&node->cluster.links);
    lane_threads_done(&node->alone.links);
    peer_token_done(&node->cluster.token);
    peer_token_done(&node->cluster.retiring_token);
}

/* ---- the gate ---- */

/* Without a token anybody can claim to be a node. That must not lead past a listener's login. */
static bool admits_nodes(const struct settings *settings, const char *listener)
{
    return settings->cluster.token_file != NULL || settings->cluster.node_count == 0 ||
           (listener != NULL &&
            (settings_is_controllers(settings, listener) ||
             strcmp(listener, settings->listeners[settings->node_listener].name) == 0));
}

bool node_admits(const struct request *request)
{
    const struct node *node = container_of(request->broker, struct node, core.broker);
    switch (request->api->key) {
    case API_PEER_HELLO:
    case API_PEER_PROOF:
        return !node->cluster.admits_no_node &&
               admits_nodes(node->settings, request->requester.listener_name);
    case API_CLUSTER_QUERY:
        return true;
    case API_NODE_HEARTBEAT: /* Nodes that start together compare their clocks first. */
        if (request->requester.peer_node_id >= 0 &&
            ((const struct node_heartbeat_request *)request->body)->wants_clock)
            return true;
        break;
    default:
        break;
    }
    if (request->requester.nodes_only && request->requester.peer_node_id == PEER_CLIENT)
        return false;
    if (request->broker->only_reads && request->requester.peer_node_id != PEER_CLIENT)
        return false;
    return request->api->key == API_API_VERSIONS || core_is_open(&node->core);
}
