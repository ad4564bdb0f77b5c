/* SPDX-License-Identifier: Apache-2.0 */
/* "ok", or what is wrong, a line each: the cause first (a node, a disk), then what it does to
 * partitions. Each line names the node, since when, and what to do. */
#include "health/health.h"

#include "catalog/ids.h"
#include "catalog/lost_nodes.h"
#include "handle/broker.h"
#include "handle/cluster/cluster_cause.h"
#include "handle/cluster/cluster_view.h"
#include "handle/cluster/quorum_describe.h"
#include "handle/cluster/verdict.h"
#include "handle/links/bad_links.h"
#include "health/aftermath.h"
#include "health/backup_state.h"
#include "health/clocks.h"
#include "health/clone_state.h"
#include "health/damage_state.h"
#include "health/hanging.h"
#include "health/limit_state.h"
#include "health/link_state.h"
#include "health/login_state.h"
#include "health/memory_state.h"
#include "health/mirror_state.h"
#include "health/mistakes.h"
#include "health/name_state.h"
#include "health/obstacles.h"
#include "health/producers.h"
#include "health/rack_loss.h"
#include "health/scrub_state.h"
#include "health/setting_state.h"
#include "health/sickness.h"
#include "health/standing.h"
#include "health/token_change.h"
#include "share/leader.h"

#include <stdio.h>

/* ---- this node ---- */

static void add_disk(struct health_lines *lines, struct broker *broker, int32_t node_id,
                     struct disk_dated disk, uint64_t total, uint64_t free)
{
    enum disk_level level = disk.level;
    char node[CLUSTER_NODE_NAME_BYTES] = "this node";
    char when[TIME_TEXT_BYTES];
    char free_text[16];
    char total_text[16];
    if (level == DISK_HAS_ROOM)
        return;
    if (node_id != broker->node_id)
        (void)cluster_node_name(broker->catalog, node_id, node);

    text_add(health_add(lines, level == DISK_FULL ? HEALTH_DISK_FULL : HEALTH_DISK_ALMOST_FULL),
             "%s has %s of %s free, since %s", node, cluster_bytes_text(free, free_text),
             cluster_bytes_text(total, total_text), text_time(disk.since_ms, when));
    if (level == DISK_FULL)
        text_add(health_remedy(lines, ": "), "free space; writes resume automatically");
    else
        text_add(health_remedy(lines, ": "),
                 "delete topics, also in %s, lower retention.ms or retention.bytes, or enlarge the "
                 "disk before it is full",
                 HEALTH_FILE(lines, "ls", ".trash"));
}

static void add_stall(struct health_lines *lines, const struct broker *broker)
{
    enum { STALL_MS = 2000 };
    char when[TIME_TEXT_BYTES];
    int64_t since_ms = partition_table_stalled_since(broker->partitions);
    int64_t stall_ms = executor_write_stall_ms(broker->executor);
    if (since_ms < 0 && stall_ms >= STALL_MS)
        since_ms = executor_wall_clock_ms(broker->executor) - stall_ms;
    if (since_ms >= 0 && !sickness_is_cpu(broker, broker->node_id)) {
        text_add(health_add(lines, HEALTH_DISK_HANGS), "node %d since %s", broker->node_id,
                 text_time(since_ms, when));
        text_add(health_remedy(lines, ": "),
                 "check its disk (dmesg, iostat); writing goes on by itself when the disk answers");
    }
}

static void add_shortages(struct health_lines *lines, struct broker *broker)
{
    /* A node alone looks only every few seconds by itself. */
    shortage_look(broker->shortages, executor_monotonic_ms(broker->executor),
                  executor_wall_clock_ms(broker->executor));
    limits_write_health(lines, broker);
    memory_write_health(lines, broker);
}

/* Clients trust nobody whose certificate has ended. */
static void add_certificate(struct health_lines *lines, const struct broker *broker)
{
    enum { WARN_MS = 14 * 24 * 3600 * 1000 };
    int64_t left_ms = broker->certificate_ends_ms - executor_system_clock_ms(broker->executor);
    char when[TIME_TEXT_BYTES];
    if (broker->certificate_listener == NULL || left_ms > WARN_MS)
        return;
    text_add(
        health_add(lines, left_ms > 0 ? HEALTH_CERTIFICATE_EXPIRES : HEALTH_CERTIFICATE_EXPIRED),
        "that of listener %s, %s", broker->certificate_listener,
        text_time(broker->certificate_ends_ms, when));
    text_add(health_remedy(lines, ": "),
             "put a new one into its keystore; it is read without a restart");
}

static void add_set_aside(struct health_lines *lines, const struct broker *broker, int32_t node_id)
{
    char node[CLUSTER_NODE_NAME_BYTES];
    text_add(health_add(lines, HEALTH_SET_ASIDE),
             "%s keeps records or metadata that the cluster has lost, a replica that was copied "
             "anew, or a damaged journal",
             cluster_node_name(broker->catalog, node_id, node));
    text_add(health_remedy(lines, ". "),
             "See them with topicfs set-aside list, then restore or discard them: see AFTER A "
             "DISASTER in topicfs-cluster(7)");
}

static void add_journal(struct health_lines *lines, const struct broker *broker, int32_t node_id)
{
    char node[CLUSTER_NODE_NAME_BYTES];
    text_add(health_add(lines, HEALTH_JOURNAL_FAILS), "%s cannot write to topicfs.journal.dir",
             cluster_node_name(broker->catalog, node_id, node));
    text_add(health_remedy(lines, "; "),
             "stop the node cleanly, and replace that disk or remove the key");
}

static void add_dead_letters(struct health_lines *lines, const struct broker *broker)
{
    int64_t count = share_leader_figures(broker->share_leader).letters_stuck;
    if (count > 0) {
        text_add(health_add(lines, HEALTH_DEAD_LETTERS),
                 "%lld record%s of share groups cannot be copied", (long long)count,
                 count == 1 ? "" : "s");
        text_add(health_remedy(lines, ": "), "%s says why", HEALTH_ERRORS_FILE(lines));
    }
}

static void add_own_state(struct health_lines *lines, struct broker *broker)
{
    if (broker->stopping)
        (void)health_add(lines, HEALTH_STOPPING);
    standing_write_reading(lines, broker);
    if (broker->no_mount != NULL && broker->no_mount_is_fault)
        text_add(health_add(lines, HEALTH_NOT_MOUNTED), "%s", broker->no_mount);
    link_state_health(lines, broker);
    sickness_write_health(lines, broker);
    add_stall(lines, broker);
    add_shortages(lines, broker);
    clocks_write_health(lines, broker);
    name_state_health(lines, broker);
    producers_write_health(lines, broker);
}

static void add_own_health(struct health_lines *lines, struct broker *broker, uint32_t offline)
{
    struct storage_space space;
    if (offline > 0) {
        text_add(health_add(lines, HEALTH_DEGRADED), "%u partition%s on this node cannot be opened",
                 offline, offline == 1 ? "" : "s");
        text_add(health_remedy(lines, ": "), "%s says why", HEALTH_ERRORS_FILE(lines));
    }
    add_certificate(lines, broker);
    login_state_health(lines, broker);
    add_dead_letters(lines, broker);
    if (partition_table_journal_disk_fails(broker->partitions))
        add_journal(lines, broker, broker->node_id);
    if (broker->has_set_aside)
        add_set_aside(lines, broker, broker->node_id);
    token_change_health(lines, broker);
    if (storage_space(broker->storage, &space) != ERROR_NONE)
        return;
    disk_date(&broker->own_disk, space.total_bytes, space.free_bytes,
              executor_wall_clock_ms(broker->executor));
    add_disk(lines, broker, broker->node_id, broker->own_disk, space.total_bytes, space.free_bytes);
}

/* ---- other nodes ---- */

struct health {
    struct health_lines *lines;
    struct broker *broker;
    uint32_t offline_left, under_replicated_left; /* So many more partitions may get a line. */
    bool is_detailed;
    bool lists_internal, lists_offline; /* These choose the partitions of one pass. */
    uint32_t offline, under_replicated; /* A partition is told of once. */
    uint32_t too_few;                   /* Partitions below min.insync.replicas. */
    bool lacks_nodes;                   /* One of those has a node that is down. */
    uint32_t comparing;                 /* Partitions whose leader does not serve yet. */
    uint32_t lost;                      /* Partitions whose last current copy is gone. */
};

static void add_node_health(struct health *health, const struct catalog_node *node)
{
    struct broker *broker = health->broker;
    struct cluster_node_view view;
    char name[CLUSTER_NODE_NAME_BYTES];
    char when[TIME_TEXT_BYTES];
    if (node->id == broker->node_id || broker->cluster_view == NULL ||
        !cluster_view_node(broker->cluster_view, node->id, &view))
        return;
    (void)cluster_node_name(broker->catalog, node->id, name);
    if (view.report.journal_fails)
        add_journal(health->lines, broker, node->id);
    if (view.report.has_set_aside)
        add_set_aside(health->lines, broker, node->id);
    int32_t successor = lost_node_successor(broker->catalog, node->id);
    if (successor >= 0) {
        text_add(health_add(health->lines, HEALTH_NODE_DOWN),
                 "%s since %s: its disk is gone, and node %d runs at its address", name,
                 text_time(view.fenced_since_ms, when), successor);
        text_add(health_remedy(health->lines, ". "),
                 "It is removed by itself when other nodes have its replicas");
    } else if (node->fenced && !verdict_of(broker->cluster_view, node->id).steps_back) {
        text_add(health_add(health->lines, HEALTH_NODE_DOWN), "%s since %s", name,
                 text_time(view.fenced_since_ms, when));
        struct text *remedy = health_remedy(health->lines, ": ");
        if (bad_links_node_runs(broker->cluster_view, node->id)) {
            text_add(remedy, "it runs, but is fenced; its own health says why");
            return;
        }
        text_add(remedy, "start it, or check its machine and network; if it is gone for good: ");
        char path[32];
        (void)snprintf(path, sizeof path, ".brokers/%d/.ctl", node->id);
        health_command_add(health->lines, remedy, "drain", path);
        text_add(remedy, ", then ");
        health_command_add(health->lines, remedy, "remove", path);
    } else {
        add_disk(health->lines, broker, node->id,
                 (struct disk_dated){view.disk, view.disk_since_ms},
                 (uint64_t)view.report.disk_total_bytes, (uint64_t)view.report.disk_free_bytes);
    }
}

/* ---- partitions ---- */

/* As its leader decides it for acks=all. */
static bool has_too_few_in_sync(const struct catalog_partition *partition, int32_t min_insync)
{
    uint32_t counted = partition->replica_count - catalog_partition_arriving(partition);
    return partition->leader >= 0 && partition->isr_count < counted &&
           (int64_t)partition->isr_count < min_insync;
}

static void count_topic_health(struct health *health, const struct catalog_topic *topic)
{
    int32_t min_insync = broker_min_insync_replicas(health->broker, topic->config);
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        struct catalog_partition partition;
        if (!catalog_partition_find(health->broker->catalog, topic, (int32_t)i, &partition))
            continue;
        health->offline += partition.leader < 0;
        health->lost += lost_node_had_last_copy(health->broker->catalog, &partition);
        health->comparing += partition.comparing;
        health->under_replicated +=
            partition.leader >= 0 && cluster_partition_under_replicated(&partition);
        if (has_too_few_in_sync(&partition, min_insync)) {
            health->too_few++;
            int32_t down_id = catalog_replica_down(health->broker->catalog, &partition);
            health->lacks_nodes |=
                down_id >= 0 && !bad_links_node_runs(health->broker->cluster_view, down_id);
        }
    }
}

static uint32_t count_awaited(const struct catalog *catalog, int32_t node_id)
{
    uint32_t count = 0;
    struct catalog_partition partition;
    catalog_for_topics(topic, catalog)
        for (int32_t i = 0; catalog_partition_find(catalog, topic, i, &partition); i++)
            for (uint32_t k = 0; partition.leader < 0 && k < partition.elr_count; k++)
                count += partition.elr[k] == node_id;
    return count;
}

static void add_awaited(const struct health *health, const struct catalog_node *node)
{
    const struct catalog *catalog = health->broker->catalog;
    uint32_t awaited = 0;
    char name[CLUSTER_NODE_NAME_BYTES];
    if (node->fenced && !lost_node_is_gone(catalog, node->id))
        awaited = count_awaited(catalog, node->id);
    if (awaited > 0) {
        text_add(health_add(health->lines, HEALTH_WAITING),
                 "for %s, which has all acknowledged records of %u partition%s without a leader",
                 cluster_node_name(catalog, node->id, name), awaited, awaited == 1 ? "" : "s");
        text_add(health_remedy(health->lines, ": "),
                 bad_links_node_runs(health->broker->cluster_view, node->id)
                     ? "it runs, so check its network"
                     : "start it; if it is gone, see AFTER A DISASTER in topicfs-cluster(7)");
    }
}

static void add_since(struct text *text, const struct health *health,
                      const struct catalog_topic *topic, int32_t index)
{
    char when[TIME_TEXT_BYTES];
    int64_t since_ms =
        health->broker->cluster_view == NULL
            ? -1
            : cluster_view_unwell_since(health->broker->cluster_view, &topic->id, index);
    if (since_ms >= 0)
        text_add(text, " since %s", text_time(since_ms, when));
}

/* "offline: orders/0 has no leader since 2026-08-23T10:00:00Z", "under-replicated: orders/0 has 2
 * of 3 replicas in sync: 1,3 since ...". */
static bool add_partition_health(const struct health *health, const struct catalog_topic *topic,
                                 const struct catalog_partition *partition)
{
    struct text *text;
    uint32_t wanted = partition->replica_count - partition->adding_count;
    if (partition->leader < 0) {
        text = health_add_about(health->lines, HEALTH_OFFLINE, topic->name);
        text_add(text, "%s/%d has no leader", topic->name, partition->index);
    } else if (cluster_partition_under_replicated(partition) &&
               (health->is_detailed || !sickness_explains(health->broker, topic, partition))) {
        /* Replicas that a reassignment adds count in neither number. */
        uint32_t added = 0;
        for (uint32_t i = 0; i < partition->isr_count; i++)
            added += ids_contain(partition->adding, partition->adding_count, partition->isr[i]);
        text = health_add_about(health->lines, HEALTH_UNDER_REPLICATED, topic->name);
        text_add(text, "%s/%d has %u of %u replicas in sync", topic->name, partition->index,
                 partition->isr_count - added, wanted);
        if (added > 0)
            text_add(text, ", and %u being added", added);
        for (uint32_t i = 0; i < partition->isr_count; i++)
            text_add(text, "%s%d", i > 0 ? "," : ": ", partition->isr[i]);
    } else {
        return false;
    }
    add_since(text, health, topic, partition->index);
    return true;
}

static bool add_topic_health(struct health *health, const struct catalog_topic *topic)
{
    if (topic->internal != health->lists_internal)
        return true;
    uint32_t *left = health->lists_offline ? &health->offline_left : &health->under_replicated_left;
    for (uint32_t i = 0; *left > 0 && i < topic->partition_count; i++) {
        struct catalog_partition partition;
        if (catalog_partition_find(health->broker->catalog, topic, (int32_t)i, &partition) &&
            (partition.leader < 0) == health->lists_offline)
            *left -= add_partition_health(health, topic, &partition);
    }
    return *left > 0;
}

/* The list may be cut, so the user's topics come first, and offline partitions before the others.
 */
static void add_each_partition(struct health *health)
{
    for (int pass = 0; pass < 4; pass++) {
        health->lists_internal = pass >= 2;
        health->lists_offline = pass % 2 == 0;
        if ((health->lists_offline ? health->offline : health->under_replicated) > 0)
            catalog_for_topics(topic, health->broker->catalog)
                if (!add_topic_health(health, topic))
                    break;
    }
}

static void add_partitions(struct health *health)
{
    struct broker *broker = health->broker;
    uint32_t offline = 0, under_replicated = 0;
    if (broker->cluster_view == NULL)
        return;
    cluster_view_partitions(broker->cluster_view, &offline, &under_replicated);
    if (offline == 0 && under_replicated == 0 && !cluster_view_has_eligible(broker->cluster_view))
        return;
    catalog_for_topics(topic, broker->catalog)
        count_topic_health(health, topic);
    if (health->too_few > 0) {
        text_add(health_add(health->lines, HEALTH_WRITES_REFUSED),
                 "by %u partition%s with fewer replicas in sync than min.insync.replicas",
                 health->too_few, health->too_few == 1 ? "" : "s");
        text_add(health_remedy(health->lines, "; "),
                 health->lacks_nodes
                     ? "start the nodes that have the other replicas"
                     : "all their nodes are up, so read .health on those that are out of sync");
    }
    if (health->comparing > 0) {
        text_add(health_add(health->lines, HEALTH_WRITES_REFUSED),
                 "by %u partition%s whose new leader compares its log with the other replicas",
                 health->comparing, health->comparing == 1 ? "" : "s");
        text_add(health_remedy(health->lines, "; "), "this ends within 30 seconds");
    }
    if (health->offline > 0)
        catalog_for_nodes(node, broker->catalog)
            add_awaited(health, node);
    if (health->lost > 0) {
        text_add(health_add(health->lines, HEALTH_DISK_LOST),
                 "the last current copy of %u offline partition%s was on a node that was replaced "
                 "or removed",
                 health->lost, health->lost == 1 ? "" : "s");
        struct text *remedy = health_remedy(health->lines, ". ");
        text_add(remedy, "Run topicfs backup restore --offline, or give the lost records up: ");
        health_command_add(health->lines, remedy, "true",
                           "TOPIC/.config/unclean.leader.election.enable");
    }
    if (health->offline == 0 && health->under_replicated == 0)
        return;
    text_add(health_add(health->lines, HEALTH_DEGRADED),
             "%u partition%s without a leader, %u under-replicated", health->offline,
             health->offline == 1 ? "" : "s", health->under_replicated);
    if (!health->is_detailed && health->under_replicated > HEALTH_UNDER_REPLICATED_MAX) {
        health->under_replicated_left = HEALTH_UNDER_REPLICATED_MAX;
        text_add(health_remedy(health->lines, "; "), "%s lists them",
                 HEALTH_FILE(health->lines, "cat", ".cluster/health-details"));
    }
    add_each_partition(health);
}

/* ---- after a recovery ---- */

static void add_apart(struct health_lines *lines, const struct broker *broker)
{
    struct quorum_describe *quorum = broker->quorum_describe;
    const char *host;
    int32_t port;
    if (quorum != NULL && quorum->ops->apart != NULL && quorum->ops->apart(quorum, &host, &port)) {
        text_add(health_add(lines, HEALTH_RECOVERED_APART),
                 "this node and the node at %s:%d were recovered separately. They are two "
                 "clusters, and both take writes",
                 host, (int)port);
        text_add(health_remedy(lines, ". "),
                 "Keep one; stop the nodes of the other, and start them with an empty log.dirs");
    }
}

/* ---- all of it ---- */

enum { TURN_PARTITIONS = 4000 };

/* From STAGE_NODES on each may go through all partitions or topics once or twice. */
enum {
    STAGE_START,
    STAGE_REPLICAS,
    STAGE_NODES,
    STAGE_PARTITIONS,
    STAGE_NOTES,
    STAGE_TOPICS,
    STAGE_RACKS,
    STAGE_COPIES,
    STAGES
};

/* False: more are left. */
static bool replicas_look(struct health_survey *survey, struct broker *broker,
                          uint32_t partitions_max)
{
    for (uint32_t left = executor_turn_size(broker->executor, TURN_PARTITIONS); left > 0; left--) {
        struct partition *partition = partition_cursor_next(broker->partitions, &survey->cursor);
        if (partition == NULL)
            return true;
        damage_survey(survey, broker, partition, partitions_max);
        scrub_survey(survey, partition, partitions_max);
        hanging_find(&survey->hanging, partition);
    }
    return false;
}

static void add_nodes(struct health_survey *survey, struct broker *broker)
{
    struct health_lines *lines = &survey->lines;
    struct health health = {.lines = lines, .broker = broker};
    add_own_health(lines, broker, survey->offline);
    setting_state_health(lines, broker);
    add_apart(lines, broker);
    clone_write_health(lines, broker);
    hanging_write_health(lines, &survey->hanging);
    standing_write_health(lines, broker);
    if (broker_controller_id(broker) >= 0) { /* Else the state of other nodes is unknown. */
        catalog_for_nodes(node, broker->catalog)
            add_node_health(&health, node);
        obstacles_write_health(lines, broker);
    }
}

static bool notes_look(struct health_survey *survey, const struct broker *broker)
{
    struct note_check *check = &survey->notes;
    if (!notes_check(broker->catalog, check, TURN_PARTITIONS))
        return false;
    if (check->malformed_count == 0)
        return true;
    struct text *text = health_add(&survey->lines, HEALTH_METADATA_MALFORMED);
    text_add(text, "%s, so %s", check->first, check->effect);
    if (check->malformed_count > 1)
        text_add(text, " (%u notes are malformed)", check->malformed_count);
    text_add(health_remedy(&survey->lines, "; "),
             "upgrade this node if a later release wrote the note, or else report a bug");
    return true;
}

/* False: the stage has not ended. */
static bool stage_run(struct health_survey *survey, struct broker *broker, uint32_t partitions_max)
{
    struct health_lines *lines = &survey->lines;
    switch (survey->stage) {
    case STAGE_START:
        survey->hanging.before_ms =
            executor_expiry_clock_ms(broker->executor) -
            config_node_number(broker->config, "transaction.max.timeout.ms");
        add_own_state(lines, broker);
        break;
    case STAGE_REPLICAS:
        return replicas_look(survey, broker, partitions_max);
    case STAGE_NODES:
        add_nodes(survey, broker);
        break;
    case STAGE_PARTITIONS:
        add_partitions(&(struct health){.lines = lines,
                                        .broker = broker,
                                        .offline_left = partitions_max,
                                        .under_replicated_left = partitions_max,
                                        .is_detailed = survey->is_detailed});
        break;
    case STAGE_NOTES:
        return notes_look(survey, broker);
    case STAGE_TOPICS:
        aftermath_write_health(lines, broker);
        scrub_write_health(lines, broker, partitions_max);
        break;
    case STAGE_RACKS:
        rack_loss_write_health(lines, broker);
        break;
    default:
        backup_write_health(lines, broker);
        mirror_write_health(lines, broker);
        mistakes_write_health(lines, broker);
    }
    return true;
}

bool health_survey_turn(struct health_survey *survey, struct broker *broker,
                        uint32_t partitions_max)
{
    bool is_small = catalog_partition_count(broker->catalog) <
                    executor_turn_size(broker->executor, TURN_PARTITIONS);
    while (survey->stage < STAGES) {
        survey->stage += stage_run(survey, broker, partitions_max);
        if (!is_small)
            break;
    }
    return survey->stage == STAGES;
}

void health_survey_done(struct health_survey *survey)
{
    health_lines_done(&survey->lines);
    hanging_done(&survey->hanging);
}
