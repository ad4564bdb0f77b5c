/* SPDX-License-Identifier: Apache-2.0 */
/* A core's start, step by step; each step that waits names the next.
 *
 *   core_start -> cluster_named -> defaults_set -> registered -> recovered -> heartbeat -> started
 *                                                    ^
 *                     the controller lost sight of us: stale epoch
 */
#include "backup/backup.h"
#include "base/assertion.h"
#include "catalog/roles.h"
#include "catalog/unclean.h"
#include "daemon/core.h"
#include "daemon/takeover/takeover.h"
#include "handle/cluster/cluster_view.h"
#include "handle/security/access.h"
#include "handle/topics/catch_up.h"
#include "mirror/mirrors.h"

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

/* ---- proposing, one at a time ---- */

static void proposal_done(struct catalog_proposal *proposal)
{
    struct core *core = container_of(proposal, struct core, proposal);
    core->proposing = false;
    if (!core->cluster_stopped)
        core->next(core);
}

static void propose(struct core *core, struct catalog_command *command, const char *step,
                    void (*next)(struct core *core))
{
    ASSERT(!core->proposing);
    core->proposing = true;
    core->step = step;
    core->next = next;
    core->proposal.done = proposal_done;
    catalog_propose(core->options.catalog, command, &core->proposal);
}

static bool proposal_failed(struct core *core)
{
    if (core->proposal.outcome.error == ERROR_NONE)
        return false;
    tell_started(core, core->proposal.outcome.error, core->step);
    return true;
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

static void register_node(struct core *core, bool clean);

/* Another registration of this id came between, or ours is not known any more as it was: this
 * process has lost nothing. */
static void stale_epoch(struct heartbeat_events *events)
{
    core_register_again(core_of(events));
}

void core_register_again(struct core *core)
{
    if (!core->proposing && !core->cluster_stopped)
        register_node(core, true);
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

static enum error heartbeat_make(struct core *core)
{
    const struct config_set *config = core->options.config;
    core->events = (struct heartbeat_events){.lease = lease_changed,
                                             .fenced = fence_changed,
                                             .unregistered = unregistered,
                                             .stale_epoch = stale_epoch};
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
        .disk = disk_look,
        .has_set_aside = &core->broker.has_set_aside,
        .obstacle = obstacle_look,
        .context = core,
    };
    core->lease.held = lease_held;
    partition_table_lease_source(core->broker.partitions, &core->lease);
    return heartbeat_new(&options, &core->heartbeat);
}

/* ---- registering ---- */

static void register_first(struct core *core);

static void register_again(struct timer *timer)
{
    register_first(container_of(timer, struct core, register_timer));
}

/* The session of this node's last life, at another address, may not be over yet. */
static bool registration_waits(struct core *core)
{
    struct executor *executor = core->options.executor;
    if (core->proposal.outcome.error != ERROR_DUPLICATE_BROKER_REGISTRATION ||
        executor_monotonic_ms(executor) >= core->register_until_ms)
        return false;
    core->register_timer.fire = register_again;
    executor_timer_start(executor, &core->register_timer, REGISTER_RETRY_MS);
    return true;
}

/* The partitions are there as the last life left them. */
static void recovered(struct core *core, enum error error)
{
    if (error == ERROR_NONE && core->options.caller != NULL)
        error = core_join_replication(core);
    if (error == ERROR_NONE && core->options.caller != NULL)
        error = heartbeat_make(core);
    if (error != ERROR_NONE) {
        tell_started(core, error, "take up the partitions");
        return;
    }
    core->opened = true;
    core_disk_start(core);
    if (core->heartbeat != NULL)
        heartbeat_start(core->heartbeat, core->node_epoch);
    else
        tell_started(core, ERROR_NONE, NULL);
}

static void recovery_go_on(struct timer *timer)
{
    struct core *core = container_of(timer, struct core, recovery_timer);
    if (partition_table_recover_on(core->broker.partitions))
        recovered(core, ERROR_NONE);
    else
        executor_timer_start(core->options.executor, timer, RECOVERY_PAUSE_MS);
}

static void beat_again(struct timer *timer)
{
    const struct core *core = container_of(timer, struct core, register_timer);
    heartbeat_start(core->heartbeat, core->node_epoch);
}

/* An outcome not known is asked for by the next heartbeat. Not at once: where this node is the
 * controller and its disk is full, both would be refused again without end. */
static void registered_again(struct core *core)
{
    if (core->proposal.outcome.error == ERROR_NONE) {
        core->node_epoch = core->proposal.outcome.index;
        listeners_registered(&core->listeners, core->node_epoch);
        heartbeat_start(core->heartbeat, core->node_epoch);
        return;
    }
    core->register_timer.fire = beat_again;
    executor_timer_start(core->options.executor, &core->register_timer, REGISTER_RETRY_MS);
}

static void take_up(struct core *core)
{
    enum error error = core_open(core);
    bool recovers = !core->options.fresh && !log_directory_was_clean(core->options.directory);
    if (error != ERROR_NONE || !recovers || partition_table_recover(core->broker.partitions)) {
        recovered(core, error);
        return;
    }
    core->recovery_timer.fire = recovery_go_on;
    executor_timer_start(core->options.executor, &core->recovery_timer, RECOVERY_PAUSE_MS);
}

/* ---- Apache Kafka's metadata: no partition is opened before its settings are in ---- */

static void taken_over(void *context, enum error error)
{
    struct core *core = context;
    core->proposing = false;
    if (error != ERROR_NONE)
        tell_started(core, error, "take over Apache Kafka's metadata");
    else if (!core->cluster_stopped)
        take_up(core);
}

static void take_over(struct core *core)
{
    const struct core_options *options = &core->options;
    if (options->takeover == NULL) {
        take_up(core);
        return;
    }
    core->proposing = true;
    takeover_run(options->takeover, options->catalog, options->directory, taken_over, core);
}

static void levelled(struct core *core)
{
    if (!proposal_failed(core))
        take_over(core);
}

/* ---- the registration on the disk: an old copy of the disk lacks it ---- */

static void store_run(struct work *work)
{
    struct core *core = container_of(work, struct core, store);
    core->store_error = log_registration_store(core->options.storage, core->node_epoch);
}

/* The node starts whatever comes of it: a full disk can be cleared only by a node that runs. The
 * cluster then expects the registration that the disk held before. */
static void store_done(struct work *work)
{
    struct core *core = container_of(work, struct core, store);
    core->proposing = false;
    if (core->cluster_stopped)
        return;
    if (core->store_error == ERROR_NONE)
        log_directory_note_registration(core->options.directory, core->node_epoch);
    if (core->store_error != ERROR_NONE ||
        catalog_level(core->options.catalog) < CATALOG_LEVEL_RECOVERY) {
        take_over(core);
        return;
    }
    struct catalog_command command = {.kind = CATALOG_NODE_STORED,
                                      .node_id = core->options.node_id,
                                      .node_epoch = core->node_epoch};
    propose(core, &command, "confirm the registration", take_over);
}

static void store_registration(struct core *core)
{
    core->proposing = true;
    core->store = (struct work){.run = store_run, .done = store_done};
    executor_work_as(core->options.executor, WORK_LOG, &core->store);
}

static void conflict_ended(struct core *core, enum error error)
{
    if (error != ERROR_NONE)
        tell_started(core, error, "finish setting the logs aside");
    else
        store_registration(core);
}

/* In a cluster the controller sees to the metadata level (replicate/core/level.c). */
static void registered(struct core *core)
{
    if (core->opened) {
        registered_again(core);
        return;
    }
    if (registration_waits(core) || proposal_failed(core))
        return;
    core->node_epoch = core->proposal.outcome.index;
    listeners_registered(&core->listeners, core->node_epoch);
    if (core->conflict.is_found) {
        core_conflict_end(core, conflict_ended);
        return;
    }
    if (core->options.caller != NULL) {
        store_registration(core);
        return;
    }
    if (catalog_level(core->options.catalog) >= CATALOG_LEVEL_NEWEST) {
        take_over(core);
        return;
    }
    struct catalog_command command = {.kind = CATALOG_FEATURE_SET,
                                      .feature = slice_of(catalog_level_feature),
                                      .feature_level = CATALOG_LEVEL_NEWEST};
    propose(core, &command, "raise the metadata level", levelled);
}

static void register_node(struct core *core, bool clean)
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
    if (options->caller != NULL && catalog_level(options->catalog) >= CATALOG_LEVEL_RECOVERY)
        command.node.stored_epoch =
            core->conflict.is_found || log_directory_is_incomplete(options->directory)
                ? CATALOG_STORED_SET_ASIDE
                : log_directory_registration(options->directory);
    (void)snprintf(command.node.host, sizeof command.node.host, "%s", options->host);
    (void)snprintf(command.node.rack, sizeof command.node.rack, "%s",
                   options->rack == NULL ? "" : options->rack);
    propose(core, &command, "register the node", registered);
}

static void conflict_looked_for(struct core *core, enum error error)
{
    if (error != ERROR_NONE)
        tell_started(core, error, "set the logs aside, as " CONFLICT_FILE " asks");
    else
        register_first(core);
}

/* Only the clean mark says that nothing is missing. A directory without partitions may have had
 * some whose names a power cut took away, and was in sync with them. */
static void register_first(struct core *core)
{
    if (core->options.caller != NULL && !core->conflict.is_looked_for)
        core_conflict_begin(core, conflict_looked_for);
    else
        register_node(core,
                      log_directory_was_clean(core->options.directory) && !core->conflict.is_found);
}

/* ---- the cluster ---- */

static void roles_told(struct core *core)
{
    if (!proposal_failed(core))
        register_first(core);
}

/* Before the registration, so that a controller is never taken for a broker. */
static void tell_roles(struct core *core)
{
    const struct core_options *options = &core->options;
    char name[ROLES_NOTE_BYTES];
    bool allows_unclean = config_node_boolean(options->config, UNCLEAN_KEY);
    struct catalog_command command = {
        .kind = CATALOG_FEATURE_SET,
        .feature = roles_note(options->node_id, name),
        .feature_level = (int16_t)(options->roles | (allows_unclean ? ROLES_ALLOWS_UNCLEAN : 0))};
    if (roles_of(options->catalog, options->node_id) == command.feature_level)
        register_first(core);
    else
        propose(core, &command, "store the node's roles", roles_told);
}

static void denial_set(struct core *core)
{
    if (!proposal_failed(core))
        tell_roles(core);
}

/* A cluster is new until its first node registers. So a crash cannot lose the mark, and founders
 * that are configured alike all see it before they serve. */
static void set_denial(struct core *core)
{
    if (!core->options.founds_denying || catalog_node_count(core->options.catalog) > 0) {
        tell_roles(core);
        return;
    }
    struct catalog_command command = {.kind = CATALOG_FEATURE_SET,
                                      .feature = slice_of(ACCESS_DEFAULT_FEATURE),
                                      .feature_level = 1};
    propose(core, &command, "deny by default", denial_set);
}

static void defaults_set(struct core *core)
{
    if (!proposal_failed(core))
        set_denial(core);
}

/* Three brokers that found together want three replicas from the first topic on. */
static void set_defaults(struct core *core)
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
        catalog_node_config(core->options.catalog, -1) != NULL) {
        set_denial(core);
        return;
    }
    struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                      .resource = CATALOG_RESOURCE_NODE,
                                      .resource_name = SLICE_EMPTY,
                                      .pairs = pairs,
                                      .pair_count = count};
    propose(core, &command, "set the cluster's defaults", defaults_set);
}

static void cluster_named(struct core *core)
{
    if (!proposal_failed(core))
        set_defaults(core);
}

static void name_cluster(struct core *core)
{
    const struct log_identity *identity = log_directory_identity(core->options.directory);
    struct uuid cluster_id = catalog_cluster_id(core->options.catalog);
    if (uuid_is_zero(&cluster_id)) {
        struct catalog_command command = {.kind = CATALOG_CLUSTER_INIT,
                                          .cluster_id = identity->cluster_id};
        propose(core, &command, "found the cluster", cluster_named);
    } else if (!uuid_equals(&cluster_id, &identity->cluster_id)) {
        tell_started(core, ERROR_INCONSISTENT_CLUSTER_ID, "compare raft and meta.properties");
    } else if (catalog_node_count(core->options.catalog) == 0) {
        set_defaults(core); /* The founder that named the cluster may be slow to set them. */
    } else {
        set_denial(core);
    }
}

/* ---- beginning ---- */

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

static enum error cluster_parts_make(struct core *core)
{
    struct broker *broker = &core->broker;
    const struct core_options *options = &core->options;
    enum error error = core_route_make(core);
    if (error != ERROR_NONE)
        return error;
    struct controller_options controller = {
        .executor = options->executor,
        .quorum = options->quorum,
        .catalog = options->catalog,
        .local = handovers_proposer(core->handovers),
        .view = broker->cluster_view,
        .config = &broker->config,
        .static_config = options->config,
        .founding = options->founding,
        .node_id = options->node_id,
        .session_timeout_ms = config_node_number(options->config, "broker.session.timeout.ms"),
    };
    error = controller_new(&controller, &core->controller);
    if (error != ERROR_NONE)
        return error;
    struct listeners_options listeners = {
        .executor = options->executor,
        .catalog = options->catalog,
        .listeners = options->listeners,
        .count = options->listener_count,
        .node_id = options->node_id,
    };
    listeners_start(&core->listeners, &listeners);
    error = catch_up_new(broker, &broker->catch_up);
    if (error != ERROR_NONE)
        return error;
    broker->caller = options->caller;
    broker->membership = controller_membership(core->controller);
    broker->controller_id = controller_id;
    broker->standing = standing;
    broker->controller_context = options->quorum;
    return ERROR_NONE;
}

void core_init(struct core *core, struct executor *executor, struct catalog *catalog,
               const struct config_set *config)
{
    *core = (struct core){.node_epoch = -1};
    core->broker.executor = executor;
    core->broker.catalog = catalog;
    core->broker.config = config;
    core->broker.node_id = -1;
}

enum error core_start(struct core *core, const struct core_options *options)
{
    struct broker *broker = &core->broker;
    core->options = *options;
    core->register_until_ms = executor_monotonic_ms(options->executor) +
                              2 * config_node_number(options->config, "broker.session.timeout.ms");
    broker->storage = options->storage;
    broker->data_directory = options->data_directory;
    broker->node_id = options->node_id;
    broker->cluster_name = log_directory_identity(options->directory)->cluster_name;
    catalog_set_proposer(options->catalog, options->local);
    enum error error = cluster_view_new(options->executor, options->catalog, &broker->cluster_view);
    if (error == ERROR_NONE && options->caller != NULL)
        error = cluster_parts_make(core);
    if (error == ERROR_NONE)
        name_cluster(core);
    return error;
}
