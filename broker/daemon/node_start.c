/* SPDX-License-Identifier: Apache-2.0 */
/* The start of a node. node_start at the end of this file has the order of the steps. */
#include "daemon/node.h"

#include "base/account.h"
#include "base/assertion.h"
#include "base/numbers.h"
#include "base/report.h"
#include "base/report_output.h"
#include "config/node/access_settings.h"
#include "config/node/settings_mistakes.h"
#include "daemon/admitted.h"
#include "daemon/naming_digests.h"
#include "daemon/notify.h"
#include "daemon/reserve.h"
#include "daemon/unused_keys.h"
#include "handle/clients/roster.h"
#include "handle/records/produce_effort.h"
#include "handle/share/share_fetch.h"
#include "net/address.h"
#include "s3/open.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

enum {
    /* Checking less than this costs less than the way to the pool and back, and is soon over. */
    FETCH_EARLY_BYTES_MAX = 256 << 10,
    /* About a fifth of what a thread can take, so that partitions of unequal load fit. */
    FETCH_LANE_RATE = 128 << 20,
};

/* ---- the port ---- */

bool node_is_for_controllers(const struct settings *settings, const char *listener)
{
    return settings->cluster.kafka_key != NULL && settings_is_controllers(settings, listener);
}

static bool gate_admit(struct request *request)
{
    return node_admits(request) && handle_admit(request);
}

static void gate_start(struct request *request)
{
    if (node_admits(request)) {
        handle_start(request);
        return;
    }
    const struct node *node = container_of(request->broker, struct node, core.broker);
    bool is_refused =
        request->requester.nodes_only && request->requester.peer_node_id == PEER_CLIENT;
    if (is_refused && node_is_for_controllers(node->settings, request->requester.listener_name))
        report(REPORT_WARNING, "client_refused", "",
               "from=%.*s reason=\"this is a controller's listener\" do=\"connect to a broker\"",
               SLICE_PRINT(request->requester.client_host));
    else if (is_refused)
        report(
            REPORT_WARNING, "client_refused", "",
            "from=%.*s reason=\"this listener serves only nodes, because it has no logins and is "
            "not bound to loopback\" do=\"connect to a listener that has logins or is bound to "
            "127.0.0.1, or set topicfs.insecure=true\"",
            SLICE_PRINT(request->requester.client_host));
    request->close_connection = true;
    request_complete(request);
}

static bool in_cluster(const struct node *node)
{
    return node->settings->cluster.node_count > 0;
}

/* A name that does not resolve is refused when the port is bound. */
static bool endpoint_is_loopback(const struct endpoint *endpoint)
{
    struct address address;
    return address_resolve(endpoint->host, endpoint->port, &address, NULL) == ERROR_NONE &&
           address_is_loopback(&address);
}

static bool is_for_nodes(const struct node *node, const struct endpoint *listener)
{
    const struct settings *settings = node->settings;
    return node_is_for_controllers(settings, listener->name) ||
           (in_cluster(node) && !settings->insecure && !settings_know_clients(settings, listener) &&
            !endpoint_is_loopback(listener));
}

static enum error port_open(struct node *node)
{
    const struct settings *settings = node->settings;
    struct net_listener_options listeners[ENDPOINTS_MAX];
    ASSERT(settings->listener_count > 0 || settings->backup_files != NULL);
    enum error error = certificates_open(settings, &node->certificates, &node->failure);
    if (error == ERROR_NONE)
        error = access_settings_check(settings, &node->failure);
    if (error == ERROR_NONE)
        error = token_keys_open(settings, &node->token_keys, &node->failure);
    if (error == ERROR_NONE)
        error = keytabs_open(settings, &node->keytabs, &node->failure);
    if (error == ERROR_NONE)
        error = admitted_open(settings, &node->admission, &node->failure);
    if (error != ERROR_NONE)
        return error;
    for (uint32_t i = 0; i < settings->listener_count; i++)
        listeners[i] = (struct net_listener_options){
            .name = settings->listeners[i].name,
            .host = settings->listeners[i].host,
            .port = settings->listeners[i].port,
            .advertised_host = settings->advertised[i].host,
            .advertised_port = settings->advertised[i].port,
            .protocol = settings->listeners[i].protocol,
            .tls = node->certificates.contexts[i],
            .oauth = node->token_keys.listeners[i],
            .gssapi = node->keytabs.listeners[i],
            .limits = settings_listener_limits(settings, settings->listeners[i].name),
            .nodes_only = is_for_nodes(node, &settings->listeners[i]),
            .tells_neighbours = settings->tells_neighbours,
            .is_localhost = strcmp(settings->listeners[i].host, "localhost") == 0 ||
                            strcmp(settings->listeners[i].host, "127.0.0.1") == 0,
        };
    struct net_options options = {
        .monitor = node->control.monitor,
        .broker = &node->core.broker,
        .handler = {handle_supports, gate_admit, produce_prepare_within, gate_start,
                    handle_disconnect},
        .listeners = listeners,
        .listener_count = settings->listener_count,
        .limits = settings->limits,
        .admission = node->admission,
        .holds_clients = in_cluster(node),
        .raft_accepted = in_cluster(node) ? node_cluster_raft_accepted : NULL,
        .raft_context = node,
        .peer_left = node_cluster_peer_left,
        .answers_late = share_fetch_answers_late,
    };
    options.limits.io_threads = node->threads.io_threads;
    return net_open(&options, &node->net, &node->failure);
}

/* Off loopback only who proves himself is let in, unless the operator says otherwise: clients by
 * SASL, nodes of a cluster by its token. */
static enum error port_check(struct node *node)
{
    const struct settings *settings = node->settings;
    for (uint32_t i = 0; i < settings->listener_count; i++) {
        if (!settings->insecure && !in_cluster(node) && !net_is_loopback(node->net, i) &&
            !settings_know_clients(settings, &settings->listeners[i]))
            return failure_because(
                &node->failure, ERROR_INVALID_CONFIG,
                "listener %s://%s:%u is not loopback and has no authentication: give it SASL by "
                "listener.security.protocol.map, or set topicfs.insecure=true",
                settings->listeners[i].name, settings->listeners[i].host,
                settings->listeners[i].port);
    }
    return ERROR_NONE;
}

int32_t node_advertised_port(const struct node *node)
{
    int32_t port = node->settings->advertised[node->settings->node_listener].port;
    return port != 0 ? port : net_port(node->net, node->settings->node_listener);
}

/* ---- the engine ---- */

static void engine_ready(void *node, enum error error)
{
    control_event_end(&((struct node *)node)->engine_ready, error);
}

/* The next start sets the metadata log and the replicas aside. */
static void conflict_run(struct control_call *call)
{
    struct node *node = container_of(call, struct node, conflict_found);
    if (node->state == NODE_STARTING || node->state == NODE_RUNNING)
        node_restart(node);
}

/* Inside the monitor. */
static void engine_changed(void *context, const struct engine_state *state)
{
    struct node *node = context;
    if (in_cluster(node))
        engine_quorum_changed(&node->cluster.quorum, state);
    if (state->conflicts && node->conflict_found.run == NULL) {
        node->conflict_found.run = conflict_run;
        control_post(&node->control, &node->conflict_found);
    }
}

static enum error engine_begin(struct node *node)
{
    const struct settings *settings = node->settings;
    char address[ENDPOINT_HOST_BYTES + 16];
    struct engine_member members[FOUNDING_MEMBERS_MAX];
    (void)snprintf(address, sizeof address, "%s:%d",
                   settings->advertised[settings->node_listener].host, node_advertised_port(node));
    struct engine_options options = {
        .loop = &node->control.loop,
        .monitor = node->control.monitor,
        .catalog = node->catalog,
        .storage = node->data.storage,
        .directory = "raft",
        .node_id = engine_id_of_node(settings->node_id),
        .address = address,
        .bootstrap = node->data.fresh || node->data.takeover != NULL,
        .changed = engine_changed,
        .ready = engine_ready,
        .context = node,
    };
    if (in_cluster(node))
        node_cluster_engine_options(node, &options, members);
    enum error error = engine_open(&options, &node->engine, &node->failure);
    if (data_blame(&node->data, error) != ERROR_NONE)
        return failure_at(&node->failure, error, "open %s", settings->data_directory);
    monitor_enter(node->control.monitor);
    node->cluster.quorum.engine = node->engine;
    catalog_set_proposer(node->catalog, engine_proposer(node->engine));
    if (in_cluster(node))
        sightings_attend(node->cluster.sightings, &node->cluster.quorum.quorum);
    monitor_leave(node->control.monitor);
    return ERROR_NONE;
}

static enum error port_serve(struct node *node)
{
    enum error error = net_start(node->net, &node->failure);
    if (error != ERROR_NONE)
        return failure_at(&node->failure, error, "serve the port");
    node->net_started = true;
    return ERROR_NONE;
}

static void member_removed(struct slice group_id, struct slice member_id, const char *reason)
{
    char group[REPORT_LINE_BYTES / 4];
    char member[REPORT_LINE_BYTES / 4];
    char subject[sizeof group + 16];
    (void)snprintf(subject, sizeof subject, "group=\"%s\"",
                   report_escape(group_id.data, group_id.size, group, sizeof group));
    report(REPORT_INFO, "member_removed", subject, "member=\"%s\" reason=\"%s\"",
           report_escape(member_id.data, member_id.size, member, sizeof member), reason);
}

/* Inside the monitor, on any thread. */
static void config_changed(const struct broker *broker)
{
    const struct core *core = container_of(broker, const struct core, broker);
    const struct node *node = container_of(core, const struct node, core);
    net_limit_connections(node->net,
                          (uint32_t)config_node_number(broker->config, "max.connections"),
                          (uint32_t)config_node_number(broker->config, "max.connections.per.ip"));
}

/* A mounted backup has the mirrors of its cluster in its catalog, and must not run them. */
static struct mirror_dialer *mirror_dialer_of(struct node *node)
{
    if (node->settings->backup_files != NULL)
        return NULL;
    return mirror_files_init(&node->mirror_files, node->control.monitor, &node->core.broker,
                             config_node_value(node->settings->config, "topicfs.mirror.dir", NULL));
}

static enum error parts_open(struct node *node)
{
    struct executor *executor = monitor_executor(node->control.monitor);
    node->started_ns = executor_monotonic_ns(executor);
    enum error error = port_open(node);
    if (error == ERROR_NONE)
        error = port_check(node);
    if (error == ERROR_NONE)
        error = bucket_open(node->settings->config, node->control.monitor, &node->bucket,
                            &node->failure);
    if (error == ERROR_NONE)
        error = node_haste_decide(node);
    if (error == ERROR_NONE)
        error = node_alone_open_data(node);
    if (error == ERROR_NONE)
        error = registry_port_bind(node);
    if (error == ERROR_NONE)
        error = web_port_bind(node);
    if (error != ERROR_NONE)
        return error;
    error = catalog_new(executor, &node->catalog);
    if (error != ERROR_NONE)
        return failure_at(&node->failure, error, "make the catalog");
    core_init(&node->core, executor, node->catalog, node->settings->config);
    node->core.broker.roster = roster_new(executor);
    if (node->core.broker.roster == NULL)
        return failure_at(&node->failure, ERROR_OUT_OF_MEMORY, "make the list of clients");
    hashing_init(&node->hashing, executor,
                 smaller(node->cpu.millicores, 1000 * node->settings->budgets.resources.cores));
    node->core.broker.hashing = &node->hashing;
    node->core.broker.config_without_effect = unused_key_report;
    node->core.broker.config_changed = config_changed;
    node->core.broker.decompressed_bytes_max =
        (size_t)config_node_number(node->settings->config, "topicfs.batch.decompressed.bytes.max");
    node->core.broker.token_listeners = node->token_keys.open;
    node->core.broker.token_listener_count = node->token_keys.open_count;
    node->core.broker.naming = naming_digests(node->settings, &node->token_keys);
    certificates_watch(&node->certificates, &node->control.loop, node->control.monitor,
                       &node->core.broker);
    if (!in_cluster(node))
        return ERROR_NONE;
    error = node_cluster_open(node);
    return error == ERROR_NONE ? node_alone_open(node) : error;
}

/* ---- serving ---- */

static void partition_reported(struct partition_reporter *reporter, int level, const char *event,
                               const char *topic, int32_t partition, const char *detail)
{
    (void)reporter;
    char subject[REPORT_LINE_BYTES];
    /* Reports are limited by subject. A group must not hide another, nor a sum the next. */
    const char *end = strncmp(detail, "group=\"", 7) == 0 ? strstr(detail + 7, "\" ") : NULL;
    if (topic[0] == '\0') {
        (void)snprintf(subject, sizeof subject, "%.*s", end == NULL ? 0 : (int)(end + 1 - detail),
                       detail);
        report((enum report_level)level, event, subject, "%s", end == NULL ? detail : end + 2);
        return;
    }
    if (end != NULL)
        end = strncmp(end, "\" first=", 8) == 0 ? strchr(end + 2, ' ') : end + 1;
    else if (strncmp(detail, "offsets=", 8) == 0) /* Nor one damaged object the next. */
        end = strchr(detail, ' ');
    (void)snprintf(subject, sizeof subject, "topic=%s partition=%d%s%.*s", topic, partition,
                   end == NULL ? "" : " ", end == NULL ? 0 : (int)(end - detail), detail);
    report((enum report_level)level, event, subject, "%s", end == NULL ? detail : end + 1);
}

static void reserve_run(struct work *work)
{
    reserve_keep(container_of(work, struct node, reserve_work)->settings->data_directory);
}

static void reserve_done(struct work *work)
{
    work->run = NULL;
}

/* On the pool: this thread sends the quorum's heartbeats. */
static void reserve_due(uv_timer_t *timer)
{
    struct node *node = timer->data;
    monitor_enter(node->control.monitor);
    if (node->reserve_work.run == NULL) {
        node->reserve_work = (struct work){.run = reserve_run, .done = reserve_done};
        executor_work_as(monitor_executor(node->control.monitor), WORK_UPKEEP, &node->reserve_work);
    }
    monitor_leave(node->control.monitor);
}

static void reserve_begin(struct node *node)
{
    reserve_keep(node->settings->data_directory);
    node->reserve_timer_opened = uv_timer_init(&node->control.loop, &node->reserve_timer) == 0;
    node->reserve_timer.data = node;
    if (node->reserve_timer_opened)
        (void)uv_timer_start(&node->reserve_timer, reserve_due, RESERVE_CHECK_MS, RESERVE_CHECK_MS);
}

static void serve(struct node *node)
{
    reserve_take_back(node->settings->data_directory);
    admitted_decide(node);
    node->files =
        files_door_open(node->control.monitor, &node->core.broker, &node->settings->mount_options);
    enum error error = node->net_started ? ERROR_NONE : port_serve(node);
    if (error == ERROR_NONE)
        error = registry_port_serve(node);
    if (error == ERROR_NONE)
        error = web_port_serve(node);
    if (error != ERROR_NONE) {
        node_start_failed(node, error, "serve the port");
        return;
    }
    error = node_mount(node);
    if (error != ERROR_NONE) {
        node_start_failed(node, error, "mount");
        return;
    }
    node->state = NODE_RUNNING;
    net_release_clients(node->net);
    registry_port_report(node);
    web_port_report(&node->web_port);
    reserve_begin(node);
    http_port_show_pages(node->http, node->control.monitor, &node->core.broker,
                         node->web_port.web != NULL);
    node_readiness_update(node);
    unsigned port = node->settings->listener_count == 0 ? 0 : net_port(node->net, 0);
    int64_t took_ns = executor_monotonic_ns(node->core.broker.executor) - node->started_ns;
    report(REPORT_INFO, "node_started", "",
           "node=%d port=%u data=%s mount=%s partitions=%u clean=%s took_ms=%lld",
           node->core.broker.node_id, port, node->settings->data_directory,
           node->mount == NULL ? "none" : node->settings->mount_point,
           catalog_partition_count(node->catalog),
           node->data.fresh || log_directory_was_clean(node->data.directory) ? "yes" : "no",
           (long long)(took_ns / 1000000));
    unused_keys_report_static(node->settings);
    settings_mistakes_report(node->settings);
    budgets_report(&node->settings->budgets, node->settings->config);
    thread_shares_report(&node->threads);
    account_guard_heap();
    if (node->settings->kept_to_machine)
        report(REPORT_WARNING, "listener_local", "",
               "reason=\"a listener without a host serves this machine only\" lost=nothing "
               "do=\"set topicfs.insecure=true to let every machine in\"");
    node_access_report(node);
    node_alone_report(node);
    monitor_enter(node->control.monitor);
    shadowed_passwords_watch(&node->shadowed_passwords, node->settings, node->core.broker.catalog);
    unused_keys_report_stored(&node->core.broker);
    producer_expiry_start(
        &node->producer_expiry, node->core.broker.partitions,
        config_node_number(node->settings->config, "producer.id.expiration.check.interval.ms"));
    dead_rules_watch(&node->dead_rules, &node->core.broker);
    node_access_watch(node);
    node_clone_consider(node);
    monitor_leave(node->control.monitor);
    notify_service_manager("READY=1");
    if (node->settings->container)
        notify_container_ready(node->core.broker.node_id);
    service_status_begin(&node->service_status, &node->control.loop, node->control.monitor,
                         &node->core.broker);
    background_ready(node->background);
    report_output_start();
}

/* ---- the core ---- */

/* Inside the monitor, on any thread. */
static void core_started(void *context, enum error error, const char *step)
{
    struct node *node = context;
    node->core_step = step;
    control_event_end(&node->core_started, error);
}

static void core_removed(void *context)
{
    node_removed(context);
}

/* What clients are told. The listener on loopback that a node of a list has besides is not another
 * one (settings.c): the first of a name counts. */
static uint32_t tell_listeners(struct node *node)
{
    const struct settings *settings = node->settings;
    struct catalog_node self = {.listener_count = 0};
    for (uint32_t i = 0; i < settings->listener_count; i++) {
        const struct endpoint *advertised = &settings->advertised[i];
        struct catalog_listener *told = &self.listeners[self.listener_count];
        if (catalog_listener_find(&self, advertised->name) != NULL)
            continue;
        (void)snprintf(told->name, sizeof told->name, "%s", advertised->name);
        (void)snprintf(told->host, sizeof told->host, "%s", advertised->host);
        told->port = advertised->port != 0 ? advertised->port : net_port(node->net, i);
        self.listener_count++;
    }
    memcpy(node->told, self.listeners, sizeof node->told);
    return self.listener_count;
}

static enum error core_begin(struct node *node)
{
    const struct settings *settings = node->settings;
    const struct log_identity *identity = log_directory_identity(node->data.directory);
    bool cluster = in_cluster(node);
    bool only_reads = node->minority.catalog != NULL;
    node->reporter.report = partition_reported;
    uint32_t listener_count = tell_listeners(node);
    enum error error = node_gates_describe(node);
    if (error != ERROR_NONE)
        return error;
    struct core_options options = {
        .executor = monitor_executor(node->control.monitor),
        .storage = node->data.storage,
        .probe = &node->probe,
        .cpu = &node->cpu,
        .directory = node->data.directory,
        .catalog = only_reads ? node->minority.catalog : node->catalog,
        .local = engine_proposer(node->engine),
        .config = settings->config,
        .data_directory = settings->data_directory,
        .node_id = identity->node_id,
        .host = settings->advertised[settings->node_listener].host,
        .port = node_advertised_port(node),
        .listeners = node->told,
        .listener_count = listener_count,
        .rack = config_node_value(settings->config, "broker.rack", NULL),
        .version = TOPICFS_VERSION,
        .member_removed = member_removed,
        .reporter = &node->reporter,
        .fresh = node->data.fresh,
        .roles = settings->cluster.roles,
        .access = node_access_options(node),
        .shared_keys = node->gates->described,
        .takeover = node->data.takeover,
        .bucket = node->bucket,
        .mirror_dialer = mirror_dialer_of(node),
        .fetch_early_bytes_max = FETCH_EARLY_BYTES_MAX,
        .fetch_lanes_max = node->threads.replica_threads,
        .fetch_lane_rate = FETCH_LANE_RATE,
        .caller = cluster ? &node->cluster.links.caller : NULL,
        .quorum = cluster ? &node->cluster.quorum.quorum : NULL,
        .founding = node->cluster.founding.founder ? &node->cluster.founding : NULL,
        .started = core_started,
        .removed = core_removed,
        .context = node,
    };
    storage_directory_guard(node->data.disk, node->control.monitor);
    monitor_enter(node->control.monitor);
    if (cluster && !only_reads)
        node_clone_prepare(node);
    node->core.broker.has_crashed = data_has_crashed(&node->data);
    error =
        only_reads ? core_start_reading(&node->core, &options) : core_start(&node->core, &options);
    monitor_leave(node->control.monitor);
    return error;
}

/* An error stops the node. Returns whether the start goes on. */
static bool step_take(struct node *node, enum error error, const char *step)
{
    if (error != ERROR_NONE)
        node_start_failed(node, error, step);
    return node->state == NODE_STARTING;
}

/* An unused node asks before it answers. A growing node would take it for another cluster. */
static bool cluster_enter(struct node *node)
{
    http_port_announce(node->http); /* The node may wait for the others for long. */
    if (node->alone.is_unused && !node_alone_look(node))
        return false;
    /* The other nodes ask before there is a cluster. */
    return step_take(node, port_serve(node), "start") &&
           (node->alone.is_unused || node_alone_look(node)) && node_cluster_find(node);
}

void node_start(struct node *node)
{
    node->engine_ready.control = node->core_started.control = &node->control;
    if (!step_take(node, parts_open(node), "start"))
        return;
    if (in_cluster(node) && !cluster_enter(node))
        return;
    if (!step_take(node, engine_begin(node), "start") ||
        !step_take(node, data_watch(node->settings, &node->data, &node->probe), "watch log.dirs"))
        return;
    if (in_cluster(node) && (node->alone.is_stray || node_minority_wait_for_leader(node))) {
        if (step_take(node, core_begin(node), "put the node together") && node_access_confirm(node))
            serve(node);
        return;
    }
    if (!node_wait(node, &node->engine_ready, CONTROL_FOREVER) ||
        !step_take(node, node->engine_ready.error, "start the metadata quorum"))
        return;
    /* The node is a member of the quorum, and its catalog holds all that was committed before. */
    node_instance_store(node);
    enum error error = in_cluster(node) ? node_cluster_identify(node) : node_applied_check(node);
    if (!step_take(node, error, "say whose data this is"))
        return;
    if (!step_take(node, core_begin(node), "put the node together") ||
        !node_wait(node, &node->core_started, CONTROL_FOREVER) ||
        !step_take(node, node->core_started.error, node->core_step) || !node_access_confirm(node))
        return;
    if (node->settings->backup_files == NULL ||
        step_take(node, node->settings->backup_files_restore(node), "read the backup"))
        serve(node);
}
