/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster's part in a failure. A node knows the state of the others, and a client knows only
 * its own connections. */
#include "fs/sources/failures.h"

#include "base/report.h"
#include "catalog/mirroring.h"
#include "catalog/restoring.h"
#include "handle/broker.h"
#include "handle/cluster/cluster_cause.h"
#include "handle/cluster/verdict.h"

#include <stdio.h>

_Static_assert((int)REASON_BYTES == (int)CLUSTER_CAUSE_BYTES, "causes are reasons");

static void finding_add(const struct client_damage *damage, const struct abilities *can,
                        struct text *text)
{
    const char *sender = can->server_word;
    if (damage->kind == CLIENT_DAMAGE_REPORTED)
        text_add(text, "%s %d found the records damaged%s", sender, damage->node_id,
                 can->damage_advice);
    else if (damage->kind == CLIENT_DAMAGE_RECEIVED)
        text_add(text, "this mount found a damaged batch among the records from %s %d%s", sender,
                 damage->node_id, can->has_replicas ? ": see its .health" : "");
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
    finding_add(damage, tree_can(tree), &text);
    (void)snprintf(out, REASON_BYTES, "%s",
                   text.failed ? error_text(ERROR_CORRUPT_MESSAGE) : text.bytes);
    text_done(&text);
    return out;
}

/* ---- on a node ---- */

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

static bool has_bad_link(const struct broker *broker)
{
    return verdict_of(broker->cluster_view, broker->node_id).cause == VERDICT_NETWORK;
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
                       "timeo): %s; see .health",
                       partition.leader, leader == NULL ? "?" : leader->host,
                       (long long)tree->options.write_timeout_ms / 1000,
                       has_bad_link(tree->broker)
                           ? "this node has a bad link, so use another node's mount"
                           : "check that it runs, and that this node reaches it");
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

const char *failure_explain_as_node(struct tree *tree, const struct inode *inode, int32_t index,
                                    enum error error, char out[REASON_BYTES])
{
    const struct broker *broker = tree->broker;
    if (error_is_retriable(error) && cluster_cause_no_controller(broker, out))
        return out;
    if (error_is_retriable(error))
        return index >= 0 ? reason_of_partition(tree, inode, index, error, out) : NULL;
    if (error == ERROR_MIRRORED)
        return mirrored_refusal(broker->catalog, inode->topic_id, out);
    /* As another node answered: of its own disk this one knows more. */
    if (error == ERROR_STORAGE && index >= 0 && disks_are_full(tree, inode, index, out))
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

void request_fail_as_node(struct node_op *op, const struct client_target *target, enum error error,
                          bool maybe_applied)
{
    (void)target, (void)maybe_applied; /* The node's own handler has failed. */
    node_op_done(op, error);
}

/* ---- as a client ---- */

static const char too_old[] = "the cluster's brokers are too old for this, or do not offer it";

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

static const char *reason_of_silence(struct tree *tree, const struct inode *inode, int32_t index,
                                     enum error error, char out[REASON_BYTES])
{
    struct text text = {0}, trouble = {0};
    struct client_route route = {.node_id = -1};
    struct client_target target = {.kind = CLIENT_TO_ANY_NODE};
    if (index >= 0) {
        target = client_to_leader(inode->topic_id, index);
        (void)client_target_find(tree->broker, &target, &route); /* The route says it all. */
    }
    const struct catalog_node *leader = catalog_node_find(tree->broker->catalog, route.node_id);
    text_add(&text, "%s",
             index >= 0 && leader == NULL ? "the partition has no leader" : cause_of(error));
    if (leader != NULL)
        text_add(&text, "; its leader, broker %d, advertises %s:%d", leader->id, leader->host,
                 leader->port);
    if (client_trouble_add(tree->broker, &target, &trouble) && !trouble.failed)
        text_add(&text, "; %s", trouble.bytes);
    (void)snprintf(out, REASON_BYTES, "%s", text.failed ? error_text(error) : text.bytes);
    text_done(&trouble);
    text_done(&text);
    return out;
}

const char *reason_of_look(struct tree *tree, const struct inode *inode, int32_t index,
                           char out[REASON_BYTES])
{
    struct catalog_partition partition = {.leader = -1};
    (void)catalog_partition_find(tree->broker->catalog, inode_topic(tree, inode), index,
                                 &partition);
    struct client_damage damage = {CLIENT_DAMAGE_REPORTED, partition.leader, index, -1};
    return reason_of_damage(tree, &inode->topic_id, &damage, out);
}

const char *failure_explain_as_client(struct tree *tree, const struct inode *inode, int32_t index,
                                      enum error error, char out[REASON_BYTES])
{
    if (error_is_retriable(error) || error == ERROR_SASL_AUTHENTICATION_FAILED)
        return reason_of_silence(tree, inode, index, error, out);
    if (error == ERROR_CORRUPT_MESSAGE && index >= 0)
        return reason_of_look(tree, inode, index, out);
    if (error == ERROR_UNSUPPORTED_VERSION)
        return too_old;
    return error == ERROR_CLOSING ? "the mount is ending" : NULL;
}

void request_fail_as_client(struct node_op *op, const struct client_target *target,
                            enum error error, bool maybe_applied)
{
    struct text reason = {0};
    bool is_unreached = error_is_retriable(error) || error == ERROR_SASL_AUTHENTICATION_FAILED;
    if (is_unreached && target->kind == CLIENT_TO_ANY_NODE && !maybe_applied)
        text_add(&reason, "no metadata from the cluster at %s: ", op->op.tree->source);
    if (error == ERROR_UNSUPPORTED_VERSION)
        text_add(&reason, "%s", too_old);
    else if (!is_unreached || !client_trouble_add(op->op.tree->broker, target, &reason))
        text_add(&reason, "%s",
                 error_is_retriable(error) ? "the cluster has given no usable answer within timeo"
                                           : error_text(error));
    node_op_fail(op, error, "%s%s", maybe_applied ? "it may have been carried out: " : "",
                 reason.failed ? error_text(error) : reason.bytes);
    text_done(&reason);
}

void failure_report_as_client(const char *verb, const char *path, enum error error,
                              const char *reason)
{
    char subject[REPORT_LINE_BYTES / 4], said[REPORT_LINE_BYTES];
    char shown[sizeof subject - 20];
    if (reason == NULL)
        reason = error_text(error);
    (void)report_escape(path, strlen(path), shown, sizeof shown);
    (void)snprintf(subject, sizeof subject, "call=%.10s errno=%.15s", verb,
                   strerrorname_np(error_to_errno(error)));
    report(REPORT_NOTICE, "call_failed", subject, "reason=\"%s: %s\"", shown,
           report_escape(reason, strlen(reason), said, sizeof said));
}
