/* SPDX-License-Identifier: Apache-2.0 */
/* The operator of a combined seed acts only on what health says, as the manual tells. Checked:
 *
 *   that is enough to make every partition serve, and health ok again */
#include "sim/combined.h"

#include "backup/losses.h"
#include "backup/rounds.h"
#include "catalog/ids.h"
#include "health/lines_text.h"
#include "log/set_aside.h"
#include "partition/replica.h"
#include "sim/process_memory.h"
#include "sim/simulated_disk.h"
#include "sim/simulated_file.h"

#include <stdio.h>

enum {
    HEALTH_BYTES = 16384,
    NAME_BYTES = 64,
    PATH_BYTES = 512,
    OFFLINE_MS = 2500 /* Longer than a failover. */
};

/* ---- health ---- */

/* The lines of all nodes that serve. */
static void health_read(struct combined *all, char ret_text[HEALTH_BYTES])
{
    ret_text[0] = '\0';
    for (uint32_t i = 0; i < COMBINED_NODES; i++) {
        struct cluster_node *node = &all->cluster->nodes[i];
        struct text text = {0};
        size_t used = strlen(ret_text);
        if (node->state != NODE_SERVING)
            continue;
        uint32_t before = process_memory_select(i + 1);
        health_write(&text, &node->core.broker, HEALTH_PARTITIONS_MAX);
        ASSERT(!text.failed && used + text.size < HEALTH_BYTES);
        memcpy(ret_text + used, text.bytes, text.size + 1);
        text_done(&text);
        (void)process_memory_select(before);
    }
}

bool combined_is_healthy(struct combined *all)
{
    char health[HEALTH_BYTES];
    health_read(all, health);
    return strcmp(health, "ok\nok\nok\n") == 0;
}

void combined_health_tell(struct combined *all)
{
    char health[HEALTH_BYTES];
    health_read(all, health);
    printf("\n%s", health);
}

/* ---- restores ---- */

struct ordering {
    struct restore_order order;
    bool is_done;
};

static void ordered(struct restore_order *order)
{
    container_of(order, struct ordering, order)->is_done = true;
}

enum error combined_order(struct combined *all,
                          void (*give)(struct backup *backup, struct restore_order *order),
                          struct restore_order *order)
{
    struct cluster_node *node = combined_controller(all);
    struct ordering run = {.order = *order};
    run.order.done = ordered;
    uint32_t before = process_memory_select(node->number + 1);
    give(node->core.backup, &run.order);
    (void)process_memory_select(before);
    if (!combined_answer_wait(node, &run.is_done))
        return ERROR_NETWORK;
    order->name = run.order.name;
    order->is_doubted = run.order.is_doubted;
    cluster_say(all->cluster, "combined: %s %s: %s %s",
                give == restore_cancel ? "cancel" : "restore", order->name.text,
                error_name(run.order.error), run.order.failure.where);
    return run.order.error;
}

enum restore_state combined_restore_state(struct combined *all)
{
    struct cluster_node *node = combined_controller(all);
    struct restore_progress progress;
    uint32_t before = process_memory_select(node->number + 1);
    restore_progress(node->core.backup, &progress);
    (void)process_memory_select(before);
    return progress.state;
}

/* ---- remedies ---- */

/* The order gives up only what the nodes that are away have. */
static bool refill(struct combined *all, const struct combined_log *offline)
{
    struct restore_order order = {.is_offline = true,
                                  .topic = offline->topic,
                                  .has_partition = true,
                                  .partition = offline->partition};
    if (combined_order(all, restore_begin, &order) != ERROR_NONE)
        return false;
    for (struct combined_log *log = all->logs; log < all->logs + COMBINED_LOGS; log++) {
        if (strcmp(log->topic, offline->topic) == 0 && log->partition == offline->partition) {
            log->given_up |= all->away;
            log->may_go_back = false;
        }
    }
    for (int64_t since_ms = cluster_now_ms(all->cluster);
         combined_restore_state(all) != RESTORE_DONE;)
        combined_wait(all, since_ms, "a refill does not end");
    combined_seen(SEEN_REFILL, true);
    return true;
}

/* For the topic, or as a default of the cluster or of each node. */
static bool unclean_set(struct combined *all, const char *topic, bool is_allowed)
{
    static const char key[] = "unclean.leader.election.enable";
    const char *value = is_allowed ? "true" : "false";
    char id[NAME_BYTES];
    if (all->unclean_place != UNCLEAN_OF_NODES)
        return all->unclean_place == UNCLEAN_OF_TOPIC
                   ? combined_set(all, OF_TOPIC, topic, key, value)
                   : combined_set(all, OF_CLUSTER, "", key, value);
    for (struct cluster_node *node = all->cluster->nodes;
         node < all->cluster->nodes + COMBINED_NODES; node++) {
        (void)snprintf(id, sizeof id, "%d", node->founding.node_id);
        if (node->state == NODE_SERVING && !combined_set(all, OF_CLUSTER, id, key, value))
            return false;
    }
    return true;
}

static void offline_mend(struct combined *all, const char *line)
{
    char topic[NAME_BYTES];
    struct combined_log offline = {.topic = topic};
    int64_t since_ms = cluster_now_ms(all->cluster);
    int fields = sscanf(line, "offline: %63[^/]/%d", topic, &offline.partition);
    ASSERT(fields == 2);
    if (!combined_log_is_there(all, &offline) || combined_leader(all, &offline, NULL) >= 0 ||
        (combined_chance(all, 2) && refill(all, &offline)))
        return;
    for (struct combined_log *log = all->logs; log < all->logs + COMBINED_LOGS; log++) {
        if ((strcmp(log->topic, topic) == 0 || all->unclean_place != UNCLEAN_OF_TOPIC) &&
            combined_leader(all, log, NULL) < 0) {
            log->is_elected = true;
            log->given_up |= all->away | HELD_BY_CHECKPOINT;
            log->may_go_back = false;
        }
    }
    while (!unclean_set(all, topic, true) || combined_leader(all, &offline, NULL) < 0)
        combined_wait(all, since_ms, "an unclean election finds no leader");
    while (!unclean_set(all, topic, false))
        combined_wait(all, since_ms, "unclean elections cannot be switched off");
    all->elections++;
}

/* The replica that leads by the controller's catalog; NULL: none runs. */
static struct partition *leader_of(struct combined *all, const struct uuid *topic_id, int32_t index,
                                   int32_t leader)
{
    int32_t slot = leader < 0 ? -1 : all->cluster->slots[leader];
    if (slot < 0 || all->cluster->nodes[slot].state != NODE_SERVING ||
        all->cluster->nodes[slot].founding.node_id != leader)
        return NULL;
    return partition_table_find_id(all->cluster->nodes[slot].core.broker.partitions, topic_id,
                                   index);
}

static void last_aside_find(void *context, const char *path, const uint8_t *bytes, uint64_t size)
{
    (void)bytes;
    (void)size;
    if (strstr(path, SET_ASIDE_DIRECTORY) == path)
        (void)snprintf(context, PATH_BYTES, "%s", path);
}

static void aside_remove(struct cluster_node *node)
{
    while (node->core.broker.has_set_aside) {
        char path[PATH_BYTES] = "";
        simulated_disk_walk(node->disk, last_aside_find, path);
        if (path[0] == '\0')
            return;
        enum error error = OUTSIDE(storage_remove(simulated_storage_seam(node->disk), path));
        ASSERT(error == ERROR_NONE);
    }
}

static void generation_leave(struct combined *all, const char *setting)
{
    char value[NAME_BYTES];
    int fields = sscanf(setting, "leave.generation=%63[0-9a-f]", value);
    ASSERT(fields == 1);
    combined_seen(SEEN_LEFT,
                  combined_set(all, OF_CLUSTER, "", "topicfs.backup.leave.generation", value));
}

struct repairing {
    struct rounds_save save;
    struct losses_order order;
    bool is_done;
};

static void saved(struct rounds_save *save)
{
    container_of(save, struct repairing, save)->is_done = true;
}

static void given_up(struct losses_order *order)
{
    container_of(order, struct repairing, order)->is_done = true;
    text_done(&order->named);
}

/* As `topicfs backup repair`, or with a name as its --give-up. */
static void repair(struct combined *all, const char *name)
{
    struct cluster_node *node = combined_controller(all);
    struct repairing run = {.save = {.repairs = true, .done = saved},
                            .order = {.topic = name, .partition = -1, .done = given_up}};
    uint32_t before = process_memory_select(node->number + 1);
    if (name == NULL)
        rounds_save_start(node->core.backup, &run.save);
    else
        losses_give_up(node->core.backup, &run.order);
    (void)process_memory_select(before);
    (void)combined_answer_wait(node, &run.is_done);
    cluster_say(all->cluster, "combined: repair %s: %s%s", name == NULL ? "" : name,
                run.save.failure.where, run.order.failure.where);
}

static void pieces_give_up(struct combined *all, struct combined_log *log)
{
    struct uuid id;
    struct loss loss;
    if (combined_leader(all, log, &id) < 0 ||
        !losses_of(combined_controller(all)->catalog, &id, log->partition, &loss))
        return;
    combined_search(all, NULL);
    for (uint32_t i = 0; i < all->record_count; i++) {
        struct combined_record *record = &all->records[i];
        if (record->log != log)
            continue;
        record->is_named |= loss_next(&loss, record->offset) == record->offset &&
                            (record->found & HELD_ON_DISKS) == 0;
        if (record->transaction != 0 && loss_next(&loss, record->offset) != INT64_MAX)
            record->fate = ENDS_UNKNOWN; /* Its marker may be among them. */
    }
    repair(all, log->topic);
}

static void backup_mend(struct combined *all, const char *health)
{
    const char *ahead = strstr(health, "backup ahead: "),
               *setting = strstr(health, "leave.generation=");
    const char *lost = strstr(health, "--give-up ");
    bool lacks_generation = strstr(health, "bring it back") != NULL;
    char name[NAME_BYTES];
    if (ahead != NULL && sscanf(strstr(ahead, "checkpoint "), "checkpoint %63[^; ]", name) == 1) {
        combined_pass(all, COMBINED_AGE_MS); /* Nobody types faster than a round takes. */
        repair(all, name);
    } else if ((lost != NULL || lacks_generation || strstr(health, ": not found") != NULL) &&
               all->versions.count > 0) {
        cluster_say(all->cluster, "combined: the objects are put back");
        combined_seen(SEEN_PUT_BACK, true);
        combined_bucket_put_back(all, &all->versions);
    } else if (strstr(health, "backup fails: restore") != NULL &&
               combined_restore_state(all) == RESTORE_STUCK) {
        (void)combined_order(all, restore_begin, &(struct restore_order){0});
    } else if (strstr(health, "restore --cancel") != NULL) {
        (void)combined_order(all, restore_cancel, &(struct restore_order){0});
    } else if (lost != NULL && !lacks_generation && all->lacks_versions) {
        for (struct combined_log *log = all->logs; log < all->logs + COMBINED_LOGS; log++)
            if (strstr(lost, log->topic) == strchr(lost, ' ') + 1)
                pieces_give_up(all, log);
    } else if (lacks_generation && all->lacks_versions) {
        repair(all, NULL);
    } else if (setting != NULL && !lacks_generation) {
        generation_leave(all, setting);
    }
}

/* Whether a node that is away has all replicas of the partition, but for those that a move has just
 * added. The operator then waits for it. */
static bool is_away(const struct combined *all, const struct catalog_partition *partition)
{
    for (uint32_t i = 0; i < partition->replica_count; i++)
        if ((all->away >> all->cluster->slots[partition->replicas[i]] & 1) == 0 &&
            (partition->replicas[i] == partition->leader ||
             !ids_contain(partition->adding, partition->adding_count, partition->replicas[i])))
            return false;
    return true;
}

bool combined_log_is_there(struct combined *all, struct combined_log *log)
{
    const struct catalog *catalog = combined_controller(all)->catalog;
    const struct catalog_topic *topic = catalog_topic_find(catalog, slice_of(log->topic));
    struct catalog_partition found;
    bool exists = topic != NULL && catalog_partition_find(catalog, topic, log->partition, &found);
    log->is_away = exists && is_away(all, &found);
    return exists && !log->is_away;
}

void combined_operate(struct combined *all)
{
    char health[HEALTH_BYTES];
    int64_t now_ms = cluster_now_ms(all->cluster);
    health_read(all, health);
    uint64_t hash = simulated_hash(1, health, strlen(health));
    if (hash != all->health_hash)
        cluster_say(all->cluster, "combined: health is\n%s", health);
    all->health_hash = hash;
    const char *line = strstr(health, "offline: ");
    if (line == NULL || all->offline_since_ms == 0)
        all->offline_since_ms = line == NULL ? 0 : now_ms;
    for (; line != NULL && now_ms - all->offline_since_ms > OFFLINE_MS;
         line = strstr(line + 1, "offline: "))
        offline_mend(all, line);
    backup_mend(all, health);
    if (strstr(health, "read its records again") != NULL)
        for (int i = LOG_TIERED; i <= LOG_EXPIRING; i++)
            (void)combined_read(all, &all->logs[i], &(struct combined_reading){.offset = 0});
    if (strstr(health, "set aside: ") != NULL && cluster_is_whole(all->cluster)) {
        combined_owed_check(all, HELD_ASIDE);
        for (uint32_t i = 0; i < COMBINED_NODES; i++)
            aside_remove(&all->cluster->nodes[i]);
    }
}

/* ---- waiting ---- */

/* A new leader's high watermark may lag, and a reader would take that for the log's end. */
static bool topics_serve(struct combined *all, const struct catalog *catalog)
{
    struct catalog_partition found;
    catalog_for_topics(topic, catalog) {
        for (int32_t i = 0; catalog_partition_find(catalog, topic, i, &found); i++) {
            const struct partition *partition = leader_of(all, &topic->id, i, found.leader);
            if (!is_away(all, &found) &&
                (partition == NULL || found.comparing || !partition_leads(partition) ||
                 (partition->log != NULL &&
                  partition->high_watermark < log_end_offset(partition->log))))
                return false;
        }
    }
    return true;
}

static bool serves(struct combined *all)
{
    struct checkpoint_name name;
    const struct catalog *catalog = combined_controller(all)->catalog;
    for (uint32_t i = 0; i < COMBINED_NODES; i++)
        if ((all->away >> i & 1) == 0 && all->cluster->nodes[i].state != NODE_SERVING)
            return false;
    return topics_serve(all, catalog) && !restore_checkpoint(catalog, &name);
}

static bool has_its_nodes(struct combined *all)
{
    const struct catalog *catalog = combined_controller(all)->catalog;
    if (!cluster_is_whole(all->cluster) || catalog_node_count(catalog) != COMBINED_NODES)
        return false;
    for (uint32_t i = 0; i < COMBINED_NODES; i++) {
        struct quorum_member members[CLUSTER_NODE_IDS];
        uint32_t count =
            quorum_members(&all->cluster->nodes[i].quorum.quorum, members, CLUSTER_NODE_IDS);
        for (uint32_t k = 0; k < count; k++)
            if (count != COMBINED_NODES || members[k].role != QUORUM_VOTER)
                return false;
    }
    return serves(all);
}

static void operate_until(struct combined *all, bool (*holds)(struct combined *all),
                          const char *otherwise)
{
    for (int64_t since_ms = cluster_now_ms(all->cluster); !holds(all);) {
        combined_operate(all);
        combined_wait(all, since_ms, otherwise);
    }
    all->offline_since_ms = 0;
}

void combined_await_service(struct combined *all)
{
    operate_until(all, serves, "not every partition serves again");
}

void combined_await_nodes(struct combined *all)
{
    operate_until(all, has_its_nodes, "not every replica and voter returns");
}

/* Health may be ok while the backup is younger than its limit, so it has to stay ok for longer. */
void combined_await_health(struct combined *all)
{
    struct cluster *cluster = all->cluster;
    int64_t since_ms = cluster_now_ms(cluster), unwell_ms = since_ms;
    (void)combined_transaction_end(all);
    while (cluster_now_ms(cluster) <= unwell_ms + COMBINED_AGE_MS ||
           cluster_now_ms(cluster) <= all->bucket_changed_ms + COMBINED_CHECK_MS) {
        combined_wait(all, since_ms, "health does not become ok");
        if (combined_is_healthy(all)) {
            combined_backup_check(all);
        } else {
            combined_operate(all);
            unwell_ms = cluster_now_ms(cluster);
        }
    }
    combined_owed_check(all, HELD_ASIDE);
    combined_owed_check(all, HELD_BY_CHECKPOINT);
}
