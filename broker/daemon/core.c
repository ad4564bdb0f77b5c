/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of a node's core: made, and ended in the opposite order. */
#include "daemon/core.h"

#include "aside/service.h"
#include "backup/backup.h"
#include "base/assertion.h"
#include "client/audit_log.h"
#include "client/group_logs.h"
#include "client/group_moves.h"
#include "client/settling.h"
#include "client/share_link.h"
#include "group/group.h"
#include "handle/ask/batcher.h"
#include "handle/cluster/cluster_view.h"
#include "handle/groups/group_catalog.h"
#include "handle/groups/group_moves.h"
#include "handle/groups/offset_names.h"
#include "handle/links/prober.h"
#include "handle/nodes/replica_session.h"
#include "handle/records/fetch_session.h"
#include "handle/share/share_state.h"
#include "handle/topics/catch_up.h"
#include "handle/topics/topic_creation.h"
#include "handle/topics/trash.h"
#include "handle/transactions/coordination.h"
#include "mirror/mirrors.h"
#include "partition/footprint.h"
#include "registry/checks/checks.h"
#include "registry/registry.h"
#include "replicate/core/timekeeper.h"

#include <stdio.h>

enum { FETCH_BACKOFF_MS_MIN = 20 };

/* ---- making ---- */

static uint32_t offsets_partition_count(void *context, bool create)
{
    return offsets_topic_partitions(context, create);
}

static void partitions_make(struct core *core)
{
    const struct core_options *options = &core->options;
    const struct config_set *config = options->config;
    isr_changes_init(&core->isr, options->executor, options->catalog, options->node_id);
    struct partition_table_options table = {
        .storage = options->storage,
        .executor = options->executor,
        .directory = options->directory,
        .reporter = options->reporter,
        .quorum = &core->isr.quorum,
        .node_id = options->node_id,
        .replica_lag_time_max_ms = config_node_number(config, "replica.lag.time.max.ms"),
        .retention_check_interval_ms =
            config_node_number(config, "log.retention.check.interval.ms"),
        .checkpoint_interval_ms =
            config_node_number(config, "log.flush.offset.checkpoint.interval.ms"),
        .queued_bytes_max = (size_t)config_node_number(config, "topicfs.write.queue.bytes.max"),
        .cleaner = broker_cleaner_options(config),
        .scrub_interval_ms = config_node_number(config, "topicfs.scrub.interval.ms"),
        .journal_bytes = config_node_number(config, "topicfs.journal.bytes"),
    };
    core->broker.partitions = partition_table_new(&table);
}

static enum group_rule group_rule(void *context)
{
    return group_rule_of(context);
}

static struct slice topic_name(void *context, struct slice kept)
{
    const struct broker *broker = context;
    return offsets_topic_name(broker->catalog, kept);
}

static int64_t groups_trash_retention_ms(void *context)
{
    return trash_retention_ms(context);
}

static void groups_make(struct core *core)
{
    const struct config_set *config = core->options.config;
    struct group_coordinator_options groups = {
        .executor = core->options.executor,
        .partitions = core->broker.partitions,
        .config =
            {
                .initial_rebalance_delay_ms =
                    config_node_number(config, "group.initial.rebalance.delay.ms"),
                .min_session_timeout_ms =
                    config_node_number(config, "group.min.session.timeout.ms"),
                .max_session_timeout_ms =
                    config_node_number(config, "group.max.session.timeout.ms"),
                .offsets_retention_ms = group_offsets_retention_ms(config),
                .offsets_retention_check_interval_ms =
                    config_node_number(config, "offsets.retention.check.interval.ms"),
                .commit_timeout_ms = config_node_number(config, "offsets.commit.timeout.ms"),
                .max_size = (int32_t)config_node_number(config, "group.max.size"),
                .offset_metadata_max_bytes =
                    (int32_t)config_node_number(config, "offset.metadata.max.bytes"),
            },
        .offsets_partition_count = offsets_partition_count,
        .rule = group_rule,
        .catalog = &broker_group_catalog,
        .topic_name = topic_name,
        .trash_retention_ms = groups_trash_retention_ms,
        .member_removed = core->options.member_removed,
        .context = &core->broker,
    };
    core->broker.groups = group_coordinator_new(&groups);
    core->group_logs = group_logs_new(&core->broker, core->options.reporter);
    core->group_moves = group_moves_new(&core->broker);
}

static enum error parts_make(struct core *core)
{
    struct broker *broker = &core->broker;
    broker->set_aside = aside_serve;
    partitions_make(core);
    groups_make(core);
    transactions_make(broker);
    if (core->options.takeover != NULL)
        transaction_coordinator_take_over(broker->transactions);
    core->settling = settling_new(broker, core->options.reporter);
    share_state_make(broker, core->options.reporter);
    broker->fetch_sessions = fetch_sessions_new(
        broker->executor, (uint32_t)config_node_number(
                              core->options.config, "max.incremental.fetch.session.cache.slots"));
    broker->replica_sessions = replica_sessions_new(broker->executor, broker->partitions);
    enum error error = broker_follow_catalog(broker, &core->follower);
    if (error != ERROR_NONE)
        return error;
    broker->audit = audit_log_new(broker);
    share_link_new(broker, core->options.reporter);
    broker->registry = registry_new(broker);
    broker->write_checks = schema_checks_new(broker);
    core->trash_keeper = trash_keeper_new(broker);
    if (core->options.bucket != NULL)
        core->backup = backup_new(broker, core->options.bucket, core->options.reporter);
    if (core->options.mirror_dialer != NULL)
        core->mirrors = mirrors_new(broker, core->options.mirror_dialer, core->options.reporter);
    return ERROR_NONE;
}

enum error core_open(struct core *core)
{
    struct log_directory *directory = core->options.directory;
    enum error error = parts_make(core);
    /* The catalog of a node that only reads may lack the newest topics. */
    if (error == ERROR_NONE && log_directory_was_clean(directory) && !core->broker.only_reads)
        partition_table_sort(core->broker.partitions);
    return error;
}

/* ---- replication ---- */

void core_route_make(struct core *core)
{
    const struct core_options *options = &core->options;
    struct handovers_options handovers = {.broker = &core->broker,
                                          .caller = options->caller,
                                          .quorum = options->quorum,
                                          .local = &core->gate.proposer};
    core->handovers = handovers_new(&handovers);
    struct route_options route = {
        .executor = options->executor,
        .caller = options->caller,
        .quorum = options->quorum,
        .catalog = options->catalog,
        .local = handovers_proposer(core->handovers),
        .node_id = options->node_id,
    };
    core->route = route_new(&route);
    catalog_set_proposer(options->catalog, route_proposer(core->route));
}

static int64_t own_epoch(void *context)
{
    return ((const struct core *)context)->node_epoch;
}

static enum fetch_throttle throttle_of(void *context, const char *topic, int32_t index)
{
    const struct core *core = context;
    if (broker_replica_throttled(&core->broker, topic, index,
                                 "follower.replication.throttled.replicas"))
        return FETCH_THROTTLED;
    return broker_replica_arrives(&core->broker, topic, index) ? FETCH_BALANCED : FETCH_FREE;
}

/* As it is in force: static, and over it what was altered since. */
static struct fetchers_config fetchers_config_of(const struct core *core)
{
    const struct config_set *config = core->broker.config;
    bool is_fixed = config_set_get(config, "num.replica.fetchers") != NULL;
    int64_t fixed = config_node_number(config, "num.replica.fetchers");
    int32_t lanes = fixed < REPLICA_LANE_MAX ? (int32_t)fixed : REPLICA_LANE_MAX;
    return (struct fetchers_config){
        .wait_max_ms = config_node_number(config, "replica.fetch.wait.max.ms"),
        .fetch_max_bytes = (int32_t)config_node_number(config, "replica.fetch.max.bytes"),
        .response_max_bytes =
            (int32_t)config_node_number(config, "replica.fetch.response.max.bytes"),
        .backoff_min_ms = FETCH_BACKOFF_MS_MIN,
        .backoff_max_ms = config_node_number(config, "replica.fetch.backoff.ms"),
        .request_timeout_ms = config_node_number(config, "replica.socket.timeout.ms"),
        .throttled_rate = config_node_number(config, "follower.replication.throttled.rate"),
        .balance_rate = config_node_number(config, "topicfs.balance.bytes.per.second"),
        .early_bytes_max = core->options.fetch_early_bytes_max,
        .lanes_min = is_fixed ? lanes : 0,
        .lanes_max = is_fixed ? lanes : core->options.fetch_lanes_max,
        .lane_rate = core->options.fetch_lane_rate,
    };
}

/* Which replicas are throttled the fetchers ask themselves. */
static void config_changed(struct catalog_watcher *watcher, enum catalog_resource resource,
                           struct slice name)
{
    struct core *core = container_of(watcher, struct core, watcher);
    (void)name;
    if (resource != CATALOG_RESOURCE_TOPIC && resource != CATALOG_RESOURCE_NODE)
        return;
    struct fetchers_config config = fetchers_config_of(core);
    fetchers_configure(core->fetchers, &config);
}

enum error core_join_replication(struct core *core)
{
    struct fetchers_options options = {
        .executor = core->options.executor,
        .caller = core->options.caller,
        .partitions = core->broker.partitions,
        .reporter = core->options.reporter,
        .view = core->broker.cluster_view,
        .config = fetchers_config_of(core),
        .node_id = core->options.node_id,
        .node_epoch = own_epoch,
        .throttle = throttle_of,
        .context = core,
    };
    partition_table_lease(core->broker.partitions, false); /* Until the controller has answered. */
    enum error error = fetchers_new(&options, &core->fetchers);
    if (error != ERROR_NONE)
        return error;
    replica_sums_start(&core->sums, &core->broker, core->options.reporter);
    /* Behind the follower of the catalog, which keeps broker.config. */
    core->watcher = (struct catalog_watcher){.config_changed = config_changed};
    catalog_watch(core->options.catalog, &core->watcher);
    core->watching = true;
    return ERROR_NONE;
}

void core_node_unreachable(struct core *core, int32_t node_id)
{
    if (core->controller != NULL && !core->cluster_stopped)
        controller_node_unreachable(core->controller, node_id);
}

void core_connection_ended(struct core *core, int32_t node_id, bool was_closed)
{
    if (core->heartbeat != NULL)
        heartbeat_connection_ended(core->heartbeat, node_id);
    if (was_closed && core->controller != NULL && !core->cluster_stopped)
        controller_node_closed(core->controller, node_id);
}

/* ---- ending ---- */

bool core_hand_over(struct core *core, int64_t timeout_ms,
                    void (*done)(void *context, enum error error), void *context)
{
    if (core->heartbeat == NULL || core->cluster_stopped)
        return false;
    core_disk_stop(core);
    heartbeat_shutdown(core->heartbeat, timeout_ms, done, context);
    return true;
}

void core_stop_requests(struct core *core)
{
    core->broker.stopping = true;
    catch_up_stop(core->broker.catch_up);
    backup_stop(core->backup);
    mirrors_stop(core->mirrors);
    group_logs_stop(core->group_logs);
    settling_stop(core->settling);
    group_moves_stop(core->group_moves);
    trash_keeper_stop(core->trash_keeper);
    if (core->broker.groups != NULL && !core->stopping)
        group_coordinator_stop(core->broker.groups);
    if (core->broker.transactions != NULL && !core->stopping)
        transaction_coordinator_stop(core->broker.transactions);
    share_state_stop(&core->broker);
    batchers_stop(&core->broker);
    replica_sessions_stop(core->broker.replica_sessions);
    audit_log_stop(core->broker.audit);
    share_link_stop(&core->broker);
    schema_checks_stop(core->broker.write_checks);
    registry_stop(core->broker.registry);
    core->stopping = true;
}

void core_stop_cluster(struct core *core)
{
    if (core->cluster_stopped)
        return;
    core->cluster_stopped = true;
    isr_changes_stop(&core->isr);
    replica_sums_stop(&core->sums);
    core_disk_stop(core);
    procedure_cancel(&core->start);
    core_agreement_stop(core);
    listeners_stop(&core->listeners);
    timekeeper_stop(core->timekeeper);
    prober_stop(core->prober);
    if (core->heartbeat != NULL)
        heartbeat_stop(core->heartbeat);
    if (core->controller != NULL)
        controller_stop(core->controller);
    if (core->watching)
        catalog_unwatch(core->options.catalog, &core->watcher);
    core->watching = false;
    if (core->fetchers != NULL)
        fetchers_stop(core->fetchers);
    if (core->route != NULL)
        route_stop(core->route);
    handovers_stop(core->handovers);
}

bool core_quiet(const struct core *core)
{
    return (core->heartbeat == NULL || heartbeat_idle(core->heartbeat)) &&
           (core->controller == NULL || controller_idle(core->controller)) &&
           (core->fetchers == NULL || fetchers_idle(core->fetchers)) && !core->disk.transferring &&
           batchers_idle(&core->broker) && (core->route == NULL || route_idle(core->route)) &&
           handovers_idle(core->handovers) && catch_up_idle(core->broker.catch_up) &&
           audit_log_idle(core->broker.audit) && share_state_quiet(&core->broker) &&
           share_link_idle(&core->broker) && registry_idle(core->broker.registry) &&
           schema_checks_idle(core->broker.write_checks) && backup_idle(core->backup) &&
           mirrors_idle(core->mirrors) && group_logs_idle(core->group_logs) &&
           settling_idle(core->settling) && timekeeper_idle(core->timekeeper) &&
           prober_idle(core->prober) && core->sums.under_way == 0 && core->broker.page_waiters == 0;
}

static void cluster_parts_free(struct core *core)
{
    heartbeat_free(core->heartbeat);
    core->heartbeat = NULL;
    fetchers_free(core->fetchers);
    core->fetchers = NULL;
    core->broker.membership = NULL;
    catch_up_free(core->broker.catch_up);
    core->broker.catch_up = NULL;
    controller_free(core->controller);
    core->controller = NULL;
}

void core_stop(struct core *core)
{
    ASSERT(core_quiet(core));
    core_stop_requests(core);
    core_stop_cluster(core);
    cluster_parts_free(core);
    backup_free(core->backup);
    core->backup = NULL;
    mirrors_free(core->mirrors);
    core->mirrors = NULL;
    share_link_free(&core->broker);
    audit_log_free(core->broker.audit);
    core->broker.audit = NULL;
    broker_follow_stop(core->follower);
    core->follower = NULL;
    if (core->broker.groups == NULL && core->broker.transactions == NULL &&
        core->broker.partitions != NULL)
        partition_table_stop(core->broker.partitions);
}

/* Before the partitions: what they know last is still being written. */
static bool coordinators_end(struct core *core)
{
    struct broker *broker = &core->broker;
    if (broker->groups == NULL && broker->transactions == NULL)
        return true;
    if ((broker->groups != NULL && !group_coordinator_idle(broker->groups)) ||
        (broker->transactions != NULL && !transaction_coordinator_idle(broker->transactions)) ||
        !share_state_idle(broker))
        return false;
    share_state_free(broker);
    group_coordinator_free(broker->groups);
    broker->groups = NULL;
    transaction_coordinator_free(broker->transactions);
    broker->transactions = NULL;
    partition_table_stop(broker->partitions);
    return true;
}

bool core_idle(struct core *core)
{
    struct broker *broker = &core->broker;
    ASSERT(core->stopping);
    if (procedure_is_running(&core->start) || procedure_is_running(&core->agreement.keeping) ||
        core->disk.proposing || core->disk.is_listing || core->verdict.is_probing ||
        !listeners_idle(&core->listeners) || !group_moves_idle(core->group_moves) ||
        !trash_keeper_idle(core->trash_keeper) || !registry_idle(broker->registry) ||
        !schema_checks_idle(broker->write_checks) || !isr_changes_idle(&core->isr))
        return false;
    if (!coordinators_end(core))
        return false;
    return broker->partitions == NULL || partition_table_idle(broker->partitions);
}

static void offline_note(void *has_offline, struct partition *partition)
{
    *(bool *)has_offline |=
        partition_role(partition) == PARTITION_OFFLINE || partition_is_unloaded(partition);
}

enum error core_close(struct core *core, bool clean)
{
    struct broker *broker = &core->broker;
    ASSERT(broker->groups == NULL);
    core_leftovers_done(core);
    timekeeper_free(core->timekeeper);
    prober_free(core->prober);
    core->timekeeper = NULL;
    broker->clock = NULL;
    schema_checks_free(broker->write_checks);
    broker->write_checks = NULL;
    registry_free(broker->registry);
    broker->registry = NULL;
    group_logs_free(core->group_logs);
    core->group_logs = NULL;
    settling_free(core->settling);
    core->settling = NULL;
    group_moves_free(core->group_moves);
    core->group_moves = NULL;
    trash_keeper_free(core->trash_keeper);
    core->trash_keeper = NULL;
    replica_sessions_free(broker->replica_sessions);
    broker->replica_sessions = NULL;
    fetch_sessions_free(broker->fetch_sessions);
    broker->fetch_sessions = NULL;
    cluster_view_free(broker->cluster_view);
    broker->cluster_view = NULL;
    core->gate.broker = NULL;
    if (core->gate.next != NULL)
        catalog_set_proposer(core->options.catalog, core->options.local);
    route_free(core->route);
    core->route = NULL;
    handovers_free(core->handovers);
    core->handovers = NULL;
    if (broker->partitions == NULL)
        return ERROR_NONE;
    /* The last crash still counts if the cluster has not been told of it, or if a log could not
     * be recovered and so has old checkpoints. */
    bool has_offline = false;
    partition_table_each(broker->partitions, offline_note, &has_offline);
    if ((broker->only_reads || has_offline) && !log_directory_was_clean(core->options.directory))
        clean = false;
    bool all_clean = partition_table_close(broker->partitions, clean);
    broker->partitions = NULL;
    if (all_clean)
        return log_directory_mark_clean(core->options.directory);
    enum error error = log_directory_checkpoint(core->options.directory);
    return error == ERROR_NONE && clean ? ERROR_STORAGE : error;
}
