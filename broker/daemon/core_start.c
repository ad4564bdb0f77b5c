/* SPDX-License-Identifier: Apache-2.0 */
/* A core's start is the procedure start_run. It ends with the first heartbeat, and the node has
 * started once the controller has unfenced it. core_stop_cluster cancels the procedure. */
#include "backup/backup.h"
#include "catalog/roles.h"
#include "catalog/unclean.h"
#include "daemon/core.h"
#include "daemon/takeover/takeover.h"
#include "handle/cluster/cluster_view.h"
#include "handle/links/prober.h"
#include "handle/proposal.h"
#include "handle/topics/catch_up.h"
#include "mirror/mirrors.h"
#include "replicate/core/releases.h"
#include "replicate/core/timekeeper.h"

#include <stdio.h>

enum { FOUNDERS_FOR_REPLICAS = 3, REGISTER_RETRY_MS = 200, RECOVERY_PAUSE_MS = 1 };

static void tell_started(struct core *core, enum error error, const char *step)
{
    if (core->is_started || core->cluster_stopped)
        return;
    core->is_started = true;
    if (error == ERROR_NONE) {
        backup_start(core->backup);
        mirrors_start(core->mirrors);
    }
    core->options.started(core->options.context, error, step);
}

/* `step` names the proposal in the message of a failed start. */
static enum error propose_await(struct core *core, const struct catalog_command *command,
                                const char *step)
{
    core->step = step;
    return proposal_await(&core->start, &core->broker, command, PROPOSAL_WITHOUT_DEADLINE, NULL);
}

/* ---- heartbeat ---- */

static struct core *core_of(struct heartbeat_events *events)
{
    return container_of(events, struct core, events);
}

static void lease_changed(struct heartbeat_events *events, bool held)
{
    partition_table_lease(core_of(events)->broker.partitions, held);
}

static bool lease_held(struct partition_lease *lease)
{
    const struct core *core = container_of(lease, struct core, lease);
    return core->heartbeat == NULL || heartbeat_lease_held(core->heartbeat);
}

static void fence_changed(struct heartbeat_events *events, bool fenced)
{
    if (!fenced)
        tell_started(core_of(events), ERROR_NONE, NULL);
}

static void unregistered(struct heartbeat_events *events)
{
    struct core *core = core_of(events);
    if (!core->cluster_stopped)
        core->options.removed(core->options.context);
}

/* Another registration of this id came between, or ours is not known any more as it was: this
 * process has lost nothing. */
static void stale_epoch(struct heartbeat_events *events)
{
    core_register_again(core_of(events));
}

static void controller_answered(struct heartbeat_events *events)
{
    core_links_answered(core_of(events));
}

static void disk_look(void *context, int64_t *ret_total_bytes, int64_t *ret_free_bytes)
{
    struct storage_space space;
    if (storage_space(((struct core *)context)->options.storage, &space) != ERROR_NONE)
        return;
    *ret_total_bytes = (int64_t)space.total_bytes;
    *ret_free_bytes = (int64_t)space.free_bytes;
}

static enum write_obstacle obstacle_look(void *context)
{
    return cluster_own_obstacle(&((struct core *)context)->broker);
}

static bool journal_look(void *context)
{
    return partition_table_journal_disk_fails(((struct core *)context)->broker.partitions);
}

static struct memory_room room_look(void *context)
{
    return room_of_own_node(&((struct core *)context)->broker);
}

static void heartbeat_make(struct core *core)
{
    const struct config_set *config = core->options.config;
    core->events = (struct heartbeat_events){.lease = lease_changed,
                                             .fenced = fence_changed,
                                             .unregistered = unregistered,
                                             .stale_epoch = stale_epoch,
                                             .answered = controller_answered};
    struct heartbeat_options options = {
        .executor = core->options.executor,
        .caller = core->options.caller,
        .quorum = core->options.quorum,
        .catalog = core->options.catalog,
        .membership = core->broker.membership,
        .view = core->broker.cluster_view,
        .events = &core->events,
        .node_id = core->options.node_id,
        .interval_ms = config_node_number(config, "broker.heartbeat.interval.ms"),
        .session_timeout_ms = config_node_number(config, "broker.session.timeout.ms"),
        .version = core->options.version,
        .tokens = core->broker.tokens,
        .naming = core->broker.naming.digests[NAMING_AUTHORIZER] == NAMING_UNKNOWN
                      ? NULL
                      : &core->broker.naming,
        .disk = disk_look,
        .has_set_aside = &core->broker.has_set_aside,
        .obstacle = obstacle_look,
        .journal_fails = journal_look,
        .room = room_look,
        .context = core,
    };
    core->lease.held = lease_held;
    partition_table_lease_source(core->broker.partitions, &core->lease);
    core->heartbeat = heartbeat_new(&options);
}

/* ---- registering ---- */

static enum error register_await(struct core *core, bool clean)
{
    const struct core_options *options = &core->options;
    const struct log_identity *identity = log_directory_identity(options->directory);
    const char *durability = config_node_value(options->config, "topicfs.durability", NULL);
    struct catalog_command command = {
        .kind = CATALOG_NODE_REGISTER,
        .node = {.id = options->node_id,
                 .port = options->port,
                 .fenced = options->caller != NULL,
                 .sync_default = strcmp(durability, "fsync") == 0,
                 .incarnation_id = uuid_random(options->executor),
                 .directory_id = identity->directory_id,
                 .registered_ms = executor_wall_clock_ms(options->executor)},
        .node_id = options->node_id,
        .clean = clean,
    };
    if (options->caller != NULL)
        command.node.stored_epoch =
            core->conflict.is_found || log_directory_is_incomplete(options->directory)
                ? CATALOG_STORED_SET_ASIDE
                : log_directory_registration(options->directory);
    (void)snprintf(command.node.host, sizeof command.node.host, "%s", options->host);
    (void)snprintf(command.node.rack, sizeof command.node.rack, "%s",
                   options->rack == NULL ? "" : options->rack);
    struct catalog_outcome outcome;
    enum error error =
        proposal_await(&core->start, &core->broker, &command, PROPOSAL_WITHOUT_DEADLINE, &outcome);
    if (error == ERROR_NONE) {
        core->node_epoch = outcome.index;
        listeners_registered(&core->listeners, core->node_epoch);
    }
    return error;
}

/* The next heartbeat asks for an outcome that is not known. It comes after a pause: where this node
 * is the controller and its disk is full, both would be refused again without end. */
static void register_again_run(struct procedure *self)
{
    struct core *core = container_of(self, struct core, start);
    if (register_await(core, true) == ERROR_NONE ||
        pause_await(self, REGISTER_RETRY_MS) == ERROR_NONE)
        heartbeat_start(core->heartbeat, core->node_epoch);
}

void core_register_again(struct core *core)
{
    if (!procedure_is_running(&core->start) && !core->cluster_stopped)
        procedure_start(&core->start, core->options.executor, register_again_run, NULL);
}

/* Only the clean mark says that nothing is missing. A directory without partitions may have had
 * some whose names a power cut took away, and was in sync with them. */
static enum error register_first_await(struct core *core, int64_t until_ms)
{
    bool clean = log_directory_was_clean(core->options.directory) && !core->conflict.is_found;
    enum error error;
    core->step = "register the node";
    /* The session of this node's last life, at another address, may not be over yet. */
    while ((error = register_await(core, clean)) == ERROR_DUPLICATE_BROKER_REGISTRATION &&
           executor_monotonic_ms(core->options.executor) < until_ms)
        (void)pause_await(&core->start, REGISTER_RETRY_MS);
    return error;
}

static enum error registration_store(void *context)
{
    const struct core *core = context;
    return log_registration_store(core->options.storage, core->node_epoch);
}

/* An old copy of the disk lacks the registration. The node starts even if it cannot be stored,
 * because only a running node can clear a full disk. The cluster then expects the registration that
 * the disk held before. */
static void registration_confirm_await(struct core *core)
{
    struct catalog_command command = {.kind = CATALOG_NODE_STORED,
                                      .node_id = core->options.node_id,
                                      .node_epoch = core->node_epoch};
    if (work_result_await(&core->start, WORK_LOG, registration_store, core) != ERROR_NONE)
        return;
    log_directory_note_registration(core->options.directory, core->node_epoch);
    (void)propose_await(core, &command, "confirm the registration");
}

static enum error register_in_cluster_await(struct core *core, int64_t until_ms)
{
    core->step = "set the logs aside, as " CONFLICT_FILE " asks";
    enum error error = core_conflict_begin_await(core);
    if (error == ERROR_NONE)
        error = register_first_await(core, until_ms);
    if (error == ERROR_NONE && core->conflict.is_found) {
        core->step = "finish setting the logs aside";
        error = core_conflict_end_await(core);
    }
    if (error != ERROR_NONE)
        return error;
    registration_confirm_await(core);
    return procedure_error(&core->start);
}

/* ---- the cluster ---- */

/* The rest of the node relies on the newest metadata level. In a cluster the controller raises it
 * (replicate/core/level.c). */
static enum error level_await(struct core *core)
{
    const struct core_options *options = &core->options;
    if (options->caller != NULL) {
        struct releases_options releases = {
            .caller = options->caller,
            .quorum = options->quorum,
            .catalog = options->catalog,
            .node_id = options->node_id,
            .version = options->version,
            .session_timeout_ms = config_node_number(options->config, "broker.session.timeout.ms")};
        core->step = "compare the releases";
        return releases_check_await(&core->start, &releases, &core->refusal);
    }
    struct catalog_command command = {.kind = CATALOG_FEATURE_SET,
                                      .feature = slice_of(catalog_level_feature),
                                      .feature_level = CATALOG_LEVEL_NEWEST};
    if (catalog_level(options->catalog) >= CATALOG_LEVEL_NEWEST)
        return ERROR_NONE;
    return propose_await(core, &command, "raise the metadata level");
}

/* Before the registration, so that a controller is never taken for a broker. */
static enum error roles_store_await(struct core *core)
{
    const struct core_options *options = &core->options;
    char name[ROLES_NOTE_BYTES];
    bool allows_unclean = config_node_boolean(options->config, UNCLEAN_KEY);
    struct catalog_command command = {
        .kind = CATALOG_FEATURE_SET,
        .feature = roles_note(options->node_id, name),
        .feature_level = (int16_t)(options->roles | (allows_unclean ? ROLES_ALLOWS_UNCLEAN : 0))};
    if (roles_of(options->catalog, options->node_id) == command.feature_level)
        return ERROR_NONE;
    return propose_await(core, &command, "store the node's roles");
}

/* Three brokers that found together want three replicas from the first topic on. */
static enum error defaults_set_await(struct core *core)
{
    static const char *const values[][2] = {{"default.replication.factor", "3"},
                                            {"min.insync.replicas", "2"}};
    struct catalog_pair pairs[2];
    uint32_t count = 0;
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        enum config_source source;
        (void)config_node_value(core->options.config, values[i][0], &source);
        if (source == CONFIG_SOURCE_DEFAULT)
            pairs[count++] = (struct catalog_pair){.key = slice_of(values[i][0]),
                                                   .value = slice_of(values[i][1])};
    }
    const struct founding *founding = core->options.founding;
    if (founding == NULL || founding->member_count < FOUNDERS_FOR_REPLICAS || count == 0 ||
        (core->options.roles & ROLES_CONTROLLER_ONLY) != 0 ||
        catalog_node_config(core->options.catalog, -1) != NULL)
        return ERROR_NONE;
    struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                      .resource = CATALOG_RESOURCE_NODE,
                                      .resource_name = SLICE_EMPTY,
                                      .pairs = pairs,
                                      .pair_count = count};
    return propose_await(core, &command, "set the cluster's defaults");
}

static enum error cluster_name_await(struct core *core)
{
    const struct log_identity *identity = log_directory_identity(core->options.directory);
    struct uuid cluster_id = catalog_cluster_id(core->options.catalog);
    if (uuid_is_zero(&cluster_id)) {
        struct catalog_command command = {.kind = CATALOG_CLUSTER_INIT,
                                          .cluster_id = identity->cluster_id};
        enum error error = propose_await(core, &command, "found the cluster");
        return error == ERROR_NONE ? defaults_set_await(core) : error;
    }
    core->step = "compare raft and meta.properties";
    if (!uuid_equals(&cluster_id, &identity->cluster_id))
        return ERROR_INCONSISTENT_CLUSTER_ID;
    /* The founder that named the cluster may be slow to set the defaults. */
    return catalog_node_count(core->options.catalog) == 0 ? defaults_set_await(core) : ERROR_NONE;
}

/* ---- the start ---- */

static enum error partitions_open_await(struct core *core)
{
    const struct core_options *options = &core->options;
    core->step = "take up the partitions";
    enum error error = core_leftovers_free_await(core);
    if (error == ERROR_NONE)
        error = core_open(core);
    bool recovers = !options->fresh && !log_directory_was_clean(options->directory);
    if (error == ERROR_NONE && recovers && !partition_table_recover(core->broker.partitions)) {
        do
            error = pause_await(&core->start, RECOVERY_PAUSE_MS);
        while (error == ERROR_NONE && !partition_table_recover_on(core->broker.partitions));
    }
    if (error == ERROR_NONE && options->caller != NULL)
        error = core_join_replication(core);
    if (error == ERROR_NONE && options->caller != NULL)
        heartbeat_make(core);
    return error;
}

static void start_run(struct procedure *self)
{
    struct core *core = container_of(self, struct core, start);
    const struct core_options *options = &core->options;
    core->step = "compare the clocks";
    enum error error = timekeeper_first_await(self, core->timekeeper);
    if (error == ERROR_NONE)
        error = level_await(core);
    int64_t until_ms = executor_monotonic_ms(options->executor) +
                       2 * config_node_number(options->config, "broker.session.timeout.ms");
    if (error == ERROR_NONE)
        error = cluster_name_await(core);
    if (error == ERROR_NONE)
        error = roles_store_await(core);
    if (error == ERROR_NONE)
        error = core_access_store_await(core);
    if (error == ERROR_NONE)
        error = core_agreement_store_await(core);
    if (error == ERROR_NONE)
        error = options->caller != NULL ? register_in_cluster_await(core, until_ms)
                                        : register_first_await(core, until_ms);
    /* No partition of Apache Kafka's is opened before its settings are in the catalog. */
    if (error == ERROR_NONE && options->takeover != NULL) {
        core->step = "take over Apache Kafka's metadata";
        error = takeover_await(self, options->takeover, &core->broker, options->directory);
    }
    if (error == ERROR_NONE)
        error = partitions_open_await(core);
    if (error != ERROR_NONE) {
        tell_started(core, error, core->step);
        return;
    }
    core->opened = true;
    core->gate.broker = &core->broker;
    core_disk_start(core);
    core_agreement_start(core);
    if (core->heartbeat != NULL)
        heartbeat_start(core->heartbeat, core->node_epoch);
    else
        tell_started(core, ERROR_NONE, NULL);
}

static int32_t controller_id(const struct broker *broker)
{
    const struct core *core = container_of(broker, struct core, broker);
    if (core->heartbeat != NULL && heartbeat_leader_is_silent(core->heartbeat))
        return -1;
    return quorum_leader_id(broker->controller_context);
}

static struct cluster_standing standing(const struct broker *broker)
{
    const struct core *core = container_of(broker, struct core, broker);
    return core->heartbeat != NULL ? heartbeat_standing(core->heartbeat)
                                   : (struct cluster_standing){.fenced = true};
}

static void cluster_parts_make(struct core *core)
{
    struct broker *broker = &core->broker;
    const struct core_options *options = &core->options;
    core_route_make(core);
    struct controller_options controller = {
        .executor = options->executor,
        .quorum = options->quorum,
        .catalog = options->catalog,
        .local = handovers_proposer(core->handovers),
        .view = broker->cluster_view,
        .config = &broker->config,
        .static_config = options->config,
        .founding = options->founding,
        .broker = broker,
        .node_id = options->node_id,
        .session_timeout_ms = config_node_number(options->config, "broker.session.timeout.ms"),
    };
    core->controller = controller_new(&controller);
    struct listeners_options listeners = {
        .executor = options->executor,
        .catalog = options->catalog,
        .listeners = options->listeners,
        .count = options->listener_count,
        .node_id = options->node_id,
    };
    listeners_start(&core->listeners, &listeners);
    broker->catch_up = catch_up_new(broker);
    broker->caller = options->caller;
    broker->membership = controller_membership(core->controller);
    broker->controller_id = controller_id;
    broker->standing = standing;
    broker->controller_context = options->quorum;
}

static void timekeeper_make(struct core *core)
{
    struct timekeeper_options options = {
        .executor = core->options.executor,
        .caller = core->options.caller,
        .quorum = core->options.quorum,
        .catalog = core->options.catalog,
        .view = core->broker.cluster_view,
        .node_id = core->options.node_id,
        .call_timeout_ms = config_node_number(core->options.config, "broker.session.timeout.ms"),
    };
    core->timekeeper = timekeeper_new(&options);
    core->broker.clock = timekeeper_state(core->timekeeper);
}

void core_init(struct core *core, struct executor *executor, struct catalog *catalog,
               const struct config_set *config)
{
    *core = (struct core){.node_epoch = -1};
    core->broker.executor = executor;
    core->broker.catalog = catalog;
    core->broker.config = core->broker.static_config = config;
    core->broker.node_id = -1;
    core_leftovers_watch(core, catalog);
}

enum error core_start(struct core *core, const struct core_options *options)
{
    struct broker *broker = &core->broker;
    core->options = *options;
    broker->storage = options->storage;
    broker->data_directory = options->data_directory;
    broker->node_id = options->node_id;
    broker->cluster_name = log_directory_identity(options->directory)->cluster_name;
    room_gate_init(&core->gate, options->local);
    catalog_set_proposer(options->catalog, &core->gate.proposer);
    enum error error = cluster_view_new(options->executor, options->catalog, &broker->cluster_view);
    if (error != ERROR_NONE)
        return error;
    if (options->caller != NULL) {
        cluster_parts_make(core);
        core->prober = prober_new(broker);
    }
    timekeeper_make(core);
    procedure_start(&core->start, options->executor, start_run, NULL);
    return ERROR_NONE;
}
