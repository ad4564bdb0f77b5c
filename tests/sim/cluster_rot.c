/* SPDX-License-Identifier: Apache-2.0 */
/* Bits that rot and files that get lost in a simulated cluster, and whether the cluster heals.
 *
 * A replica rots only where the promise covers it: another one in sync or eligible has the records
 * on a sound disk. It rots below the recovery point: above it what a power cut leaves cannot be
 * told from rot. */
#include "sim/cluster_rot.h"

#include "base/assertion.h"
#include "log/file_name.h"
#include "record/batch.h"
#include "sim/combined.h"
#include "sim/process_memory.h"
#include "sim/repairs.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { PATH_BYTES = 200 };

static const char topic_name[] = "t";

static struct partition *replica_of(const struct cluster_node *node, int32_t index)
{
    if (node->catalog == NULL || node->dead || !core_is_open(&node->core))
        return NULL;
    return cluster_replica(node, index);
}

/* One file with that suffix of a segment that begins below `end`, each as likely as the others. */
struct some_file {
    struct random *random;
    const char *directory;
    const char *suffix;
    int64_t end;
    char path[PATH_BYTES];
    uint32_t seen;
};

static void file_found(void *context, const struct storage_entry *entry)
{
    struct some_file *some = context;
    const char *suffix;
    int64_t base;
    if (!file_name_parse(entry->name, &base, &suffix) || strcmp(suffix, some->suffix) != 0 ||
        base >= some->end)
        return;
    if (random_below(some->random, ++some->seen) == 0)
        (void)snprintf(some->path, PATH_BYTES, "%s/%s", some->directory, entry->name);
}

/* A bit that the checksum covers, of a batch below `end`. False: none was met. */
static bool flip_bit(struct cluster_node *node, int32_t index, int64_t end)
{
    char directory[PATH_BYTES];
    struct random *random = &node->cluster->random;
    struct some_file file = {
        .random = random, .directory = directory, .suffix = ".log", .end = INT64_MAX};
    (void)snprintf(directory, sizeof directory, "%s-%d", topic_name, index);
    (void)OUTSIDE(storage_list(simulated_storage_seam(node->disk), directory, file_found, &file));
    struct batch_header header;
    uint64_t size;
    uint64_t at = 0;
    const uint8_t *bytes = simulated_storage_contents(node->disk, file.path, &size);
    while (bytes != NULL && batch_header_read(bytes + at, size - at, &header) == ERROR_NONE &&
           batch_last_offset(&header) < end) {
        if (random_chance(random, 1, 6)) {
            uint64_t position = at + (uint64_t)random_between(random, BATCH_ATTRIBUTES_AT,
                                                              (int64_t)header.size - 1);
            cluster_say(node->cluster, "node %d: t-%d rots at offset %" PRId64,
                        node->founding.node_id, index, header.base_offset);
            simulated_storage_rot(node->disk, file.path, position,
                                  (unsigned)random_below(random, 8));
            return true;
        }
        at += header.size;
    }
    return false;
}

/* The node is killed, and loses a segment, an index or its list of segments. False: it has none. */
static bool lose_file(struct cluster_node *node, int32_t index, int64_t end)
{
    static const char *const suffixes[] = {
        ".log", ".log", ".log", ".log", ".index", ".timeindex", ".lineindex", ".txnindex", NULL};
    char directory[PATH_BYTES];
    struct storage *storage = simulated_storage_seam(node->disk);
    struct some_file file = {.random = &node->cluster->random, .directory = directory, .end = end};
    uint64_t size;
    (void)snprintf(directory, sizeof directory, "%s-%d", topic_name, index);
    file.suffix = suffixes[random_below(file.random, sizeof suffixes / sizeof *suffixes)];
    if (file.suffix != NULL)
        (void)OUTSIDE(storage_list(storage, directory, file_found, &file));
    else
        (void)snprintf(file.path, PATH_BYTES, "%s-%d/topicfs.segments", topic_name, index);
    if (simulated_storage_contents(node->disk, file.path, &size) == NULL)
        return false;
    cluster_node_crash(node, false);
    cluster_say(node->cluster, "node %u loses %s", node->number, file.path);
    enum error error = storage_remove(storage, file.path);
    if (error == ERROR_NONE)
        error = storage_sync_directory(storage, directory);
    ASSERT(error == ERROR_NONE);
    return true;
}

void cluster_rot_act(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    int32_t index = (int32_t)random_below(&cluster->random, CLUSTER_PARTITIONS);
    struct partition *replica = replica_of(node, index);
    if (replica == NULL || !partition_has_log(replica) || !cluster_can_rot(node))
        return;
    int64_t synced = log_directory_recovery_point(node->directory, topic_name, index);
    bool loses = cluster_loses_files(cluster);
    if (loses && (synced <= 0 || node->disk_failed || !cluster_can_crash(node)))
        return;
    if (!(loses ? lose_file(node, index, synced) : flip_bit(node, index, synced)))
        return;
    cluster->rotten[node->founding.node_id][index] = true;
    cluster->harmed[node->number][index] = true;
    cluster->rots++;
    /* Found at the start, or while it runs. */
    if (!loses && random_chance(&cluster->random, 1, 3) && cluster_can_crash(node))
        cluster_node_crash(node, false);
}

/* Fails the run if the node reports damage that the run has not caused, or any difference between
 * replicas. */
void cluster_rot_reported(struct cluster_node *node, const char *event, const char *topic, int at,
                          const char *detail)
{
    struct cluster *cluster = node->cluster;
    size_t size = strcspn(topic, "@"); /* In the trash a time follows the name. */
    bool is_harmed = size == strlen(topic_name) && strncmp(topic, topic_name, size) == 0 &&
                     at < CLUSTER_PARTITIONS && cluster->harmed[node->number][at];
    if (seed_has_repairs(cluster->seed))
        is_harmed = repairs_have_harmed(node, topic);
    /* A survivor's metadata may name a manifest that an older copy of the bucket lacks. */
    if (cluster->combined != NULL && strcmp(event, "restore_damaged") == 0)
        is_harmed = combined_names_withheld(cluster->combined, detail);
    if (strcmp(event, "replicas_differ") == 0)
        cluster_fail(cluster, "node %u finds that the replicas of %s-%d differ: %s", node->number,
                     topic, at, detail);
    if (strstr(event, "_damaged") != NULL && strcmp(event, "piece_damaged") != 0 && !is_harmed)
        cluster_fail(cluster, "node %u reports %s for %s-%d without a cause", node->number, event,
                     topic, at);
}

/* Whether it is as it was written: also where the rotten part was cut off, or went with the
 * replica. */
static bool is_sound(struct cluster_node *node, int32_t index)
{
    struct log_damage damage = {.offset = 0};
    struct log *log;
    struct partition *replica = replica_of(node, index);
    if (replica == NULL)
        return node->state == NODE_SERVING;
    uint32_t before = process_memory_select(node->number + 1);
    bool sound =
        !partition_has_log(replica) ||
        (partition_log(replica, &log) == ERROR_NONE && log_damage(log).offset < 0 &&
         OUTSIDE(log_verify(log, 0, SIZE_MAX, &damage)) == ERROR_NONE && damage.offset < 0);
    (void)process_memory_select(before);
    return sound && partition_damage(replica) < 0;
}

bool cluster_rot_healed(struct cluster *cluster)
{
    bool healed = true;
    for (int32_t id = 0; id < CLUSTER_NODE_IDS; id++) {
        for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++) {
            if (!cluster->rotten[id][i])
                continue;
            struct cluster_node *node = &cluster->nodes[cluster->slots[id]];
            bool gone = node->founding.node_id != id || node->removed;
            cluster->rotten[id][i] = !gone && !is_sound(node, i);
            if (cluster->rotten[id][i] && cluster_check_is_replica(cluster, i, id))
                healed = false;
        }
    }
    return healed && cluster_check_in_sync(cluster);
}
