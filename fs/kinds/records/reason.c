/* SPDX-License-Identifier: Apache-2.0 */
/* Reasons that name the cause, the limit and the way out. */
#include "fs/kinds/records/reason.h"

#include "catalog/restoring.h"
#include "client/foreign.h"
#include "fs/kinds/records/append.h"
#include "fs/tree/tree.h"
#include "handle/broker.h"
#include "handle/cluster/cluster_cause.h"

#include <stdio.h>

_Static_assert((int)REASON_BYTES == (int)CLUSTER_CAUSE_BYTES, "causes are reasons");

/* "node 2 (b:9092) and node 3 (c:9092)": those of the replicas that the controller finds away. */
static uint32_t name_away(const struct catalog *catalog, const struct catalog_partition *partition,
                          char *out, size_t size)
{
    uint32_t count = 0;
    size_t used = 0;
    out[0] = '\0';
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        const struct catalog_node *node = catalog_node_find(catalog, partition->replicas[i]);
        if (node != NULL && !node->fenced)
            continue;
        if (used < size)
            used += (size_t)snprintf(out + used, size - used, "%snode %d%s%s",
                                     count > 0 ? ", " : "", partition->replicas[i],
                                     node == NULL ? "" : " at ", node == NULL ? "" : node->host);
        count++;
    }
    return count;
}

/* The partition is not led, or not by enough. */
static const char *reason_of_partition(struct tree *tree, const struct inode *inode, int32_t index,
                                       enum error error, char out[REASON_BYTES])
{
    char away[200];
    struct catalog_partition partition;
    const struct catalog *catalog = tree->broker->catalog;
    const struct catalog_topic *topic = inode_topic(tree, inode);
    if (topic == NULL || !catalog_partition_find(catalog, topic, index, &partition))
        return NULL;
    uint32_t away_count = name_away(catalog, &partition, away, sizeof away);
    const struct catalog_node *leader = catalog_node_find(catalog, partition.leader);
    if (error == ERROR_NOT_ENOUGH_REPLICAS || error == ERROR_NOT_ENOUGH_REPLICAS_AFTER_APPEND)
        (void)snprintf(out, REASON_BYTES,
                       "%u of %u replicas are in sync, fewer than min.insync.replicas; away: %s: "
                       "start them, or see .health",
                       partition.isr_count, partition.replica_count,
                       away_count > 0 ? away : "none");
    else if (partition.leader < 0)
        (void)snprintf(
            out, REASON_BYTES,
            "no node leads the partition: all eligible replicas are down (%s): start one",
            away_count > 0 ? away : "or damaged, see .health");
    else if (catalog_is_restoring(catalog, &topic->id, index) || catalog_awaits_refill(catalog))
        (void)snprintf(out, REASON_BYTES,
                       "the partition is being restored: see topicfs backup status");
    else if (partition.leader == tree->broker->node_id)
        (void)snprintf(out, REASON_BYTES,
                       "its records were not acknowledged within %lld s (mount option timeo); "
                       "replicas that are away: %s; see .health",
                       (long long)tree->options.write_timeout_ms / 1000,
                       away_count > 0 ? away : "none");
    else
        (void)snprintf(out, REASON_BYTES,
                       "its leader, node %d at %s, did not answer within %lld s (mount option "
                       "timeo): check that it runs; see .health",
                       partition.leader, leader == NULL ? "?" : leader->host,
                       (long long)tree->options.write_timeout_ms / 1000);
    return out;
}

static bool disks_are_full(struct tree *tree, const struct inode *inode, int32_t index,
                           char out[REASON_BYTES])
{
    struct catalog_partition partition;
    const struct catalog *catalog = tree->broker->catalog;
    const struct catalog_topic *topic = inode_topic(tree, inode);
    return topic != NULL && catalog_partition_find(catalog, topic, index, &partition) &&
           cluster_cause_replicas(tree->broker, &partition, out);
}

/* ---- a cluster that this process is no node of ---- */

/* The texts of base/error.h speak of "this node". */
static const char *cause_of(enum error error)
{
    if (error == ERROR_NETWORK || error == ERROR_REQUEST_TIMED_OUT ||
        error == ERROR_LEADER_NOT_AVAILABLE)
        return "no answer in time (mount option timeo)";
    if (error == ERROR_NOT_LEADER_OR_FOLLOWER || error == ERROR_NOT_COORDINATOR)
        return "the brokers have not agreed in time which of them serves this";
    return error_text(error);
}

static void trouble_add(struct tree *tree, struct client_target target, struct text *text)
{
    struct foreign *foreign = tree->broker->foreign;
    struct text trouble = {0};
    if (foreign->ops->trouble_add(foreign, &target, &trouble) && !trouble.failed)
        text_add(text, "; %s", trouble.bytes);
    text_done(&trouble);
}

static void leader_trouble_add(struct tree *tree, const struct catalog_topic *topic, int32_t index,
                               enum error error, struct text *text)
{
    struct catalog_partition partition = {.leader = -1};
    (void)catalog_partition_find(tree->broker->catalog, topic, index, &partition);
    const struct catalog_node *leader = catalog_node_find(tree->broker->catalog, partition.leader);
    if (leader == NULL)
        text_add(text, "the partition has no leader");
    else
        text_add(text, "%s; its leader, broker %d, advertises %s:%d", cause_of(error), leader->id,
                 leader->host, leader->port);
    trouble_add(tree, client_to_leader(topic->id, index), text);
}

/* The op may have asked any broker. */
static void cluster_trouble_add(struct tree *tree, enum error error, struct text *text)
{
    text_add(text, "%s", cause_of(error));
    trouble_add(tree, (struct client_target){.kind = CLIENT_TO_ANY_NODE}, text);
}

static const char *reason_of_silence(struct tree *tree, const struct inode *inode, int32_t index,
                                     enum error error, char out[REASON_BYTES])
{
    struct text text = {0};
    const struct catalog_topic *topic = index < 0 ? NULL : inode_topic(tree, inode);
    if (topic != NULL)
        leader_trouble_add(tree, topic, index, error, &text);
    else
        cluster_trouble_add(tree, error, &text);
    (void)snprintf(out, REASON_BYTES, "%s", text.failed ? error_text(error) : text.bytes);
    text_done(&text);
    return out;
}

/* ---- both ---- */

static void finding_add(const struct client_damage *damage, bool is_foreign, struct text *text)
{
    const char *sender = is_foreign ? "broker" : "node";
    if (damage->kind == CLIENT_DAMAGE_REPORTED && is_foreign)
        text_add(text, "broker %d found the records damaged (CORRUPT_MESSAGE): see its log",
                 damage->node_id);
    else if (damage->kind == CLIENT_DAMAGE_REPORTED)
        text_add(text,
                 "node %d found the records damaged, or missing in the bucket: see its .health",
                 damage->node_id);
    else if (damage->kind == CLIENT_DAMAGE_RECEIVED)
        text_add(text, "this mount found a damaged batch among the records from %s %d", sender,
                 damage->node_id);
    else
        text_add(text, "this mount found only earlier records in the answers of %s %d", sender,
                 damage->node_id);
}

const char *reason_of_damage(struct tree *tree, const struct uuid *topic_id,
                             const struct client_damage *damage, char out[REASON_BYTES])
{
    struct text text = {0};
    const struct catalog_topic *topic = catalog_held_find_id(tree->broker->catalog, topic_id);
    if (damage->kind == CLIENT_DAMAGE_NONE || topic == NULL)
        return NULL;
    text_add(&text, "%s/%d, ", topic->name, damage->partition);
    if (damage->offset >= 0)
        text_add(&text, "offset %lld: ", (long long)damage->offset);
    else
        text_add(&text, "offset not known: ");
    finding_add(damage, tree->broker->foreign != NULL, &text);
    (void)snprintf(out, REASON_BYTES, "%s",
                   text.failed ? error_text(ERROR_CORRUPT_MESSAGE) : text.bytes);
    text_done(&text);
    return out;
}

const char *reason_of_cut(const struct inode *inode, int32_t index, int64_t offset,
                          char out[REASON_BYTES])
{
    (void)snprintf(
        out, REASON_BYTES,
        "%s/%d: its log was cut at offset %lld, before the reader's offset; open the file again",
        topic_around(inode)->name, index, (long long)offset);
    return out;
}

/* A read explains damage itself. Here the leader has refused to look up an offset or a time. */
static const char *reason_of_look(struct tree *tree, const struct inode *inode, int32_t index,
                                  char out[REASON_BYTES])
{
    struct catalog_partition partition = {.leader = -1};
    (void)catalog_partition_find(tree->broker->catalog, inode_topic(tree, inode), index,
                                 &partition);
    struct client_damage damage = {CLIENT_DAMAGE_REPORTED, partition.leader, index, -1};
    return reason_of_damage(tree, &inode->topic_id, &damage, out);
}

const char *reason_of_records(struct tree *tree, const struct inode *inode, int32_t index,
                              enum error error, char out[REASON_BYTES])
{
    const struct broker *broker = tree->broker;
    bool is_partition = index >= 0 && inode_topic(tree, inode) != NULL;
    if (broker->foreign != NULL &&
        (error_is_retriable(error) || error == ERROR_SASL_AUTHENTICATION_FAILED))
        return reason_of_silence(tree, inode, index, error, out);
    if (error_is_retriable(error) && cluster_cause_no_controller(broker, out))
        return out;
    if (error_is_retriable(error))
        return is_partition ? reason_of_partition(tree, inode, index, error, out) : NULL;
    if (error == ERROR_MESSAGE_TOO_LARGE && is_partition) {
        struct append_settings settings = append_settings_of(tree, inode);
        if (settings.is_guessed)
            (void)snprintf(out, REASON_BYTES,
                           "a record may have %zu bytes here, as the mount cannot read "
                           "max.message.bytes: that needs DESCRIBE_CONFIGS on the topic",
                           append_line_bytes_max(&settings, NULL));
        else
            (void)snprintf(out, REASON_BYTES,
                           "a record may have %zu bytes here, as max.message.bytes is %d: "
                           "echo NUMBER > %s/.config/max.message.bytes allows longer ones",
                           append_line_bytes_max(&settings, NULL), settings.batch_bytes_max,
                           topic_around(inode)->file_name);
        return out;
    }
    if (broker->foreign != NULL && error == ERROR_CORRUPT_MESSAGE && is_partition)
        return reason_of_look(tree, inode, index, out);
    if (broker->foreign != NULL)
        return error == ERROR_CLOSING ? "the mount is ending" : NULL;
    /* As another node answered: of its own disk this one knows more. */
    if (error == ERROR_STORAGE && is_partition && disks_are_full(tree, inode, index, out))
        return out;
    if (error == ERROR_DISK_FULL) {
        (void)snprintf(
            out, REASON_BYTES,
            "no space left on the disk of %s: free some, add a disk, or keep records for "
            "less time: echo MILLISECONDS > TOPIC/.config/retention.ms",
            broker->data_directory);
        return out;
    }
    return NULL;
}

const char *reason_of(struct tree *tree, const struct inode *inode, enum error error,
                      char out[REASON_BYTES])
{
    int32_t index = inode_is_partition(inode) ? inode->index : -1;
    if (inode_is_blob(inode)) /* Settings are the same for all partitions. */
        index = inode->index < 0 ? 0 : inode->index;
    return reason_of_records(tree, inode, index, error, out);
}
