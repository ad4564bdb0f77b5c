/* SPDX-License-Identifier: Apache-2.0 */
/* Extended attributes user.kafka.* of topics and partitions: computed, and read only. */
#include "fs/kinds/records/op_look.h"
#include "fs/kinds/records/partition_file.h"
#include "handle/broker.h"

#include <stdio.h>

enum { VALUE_BYTES_MAX = 512 };

/* What values are made from; partition things are there for partition files only. */
struct xattr_subject {
    struct inode *inode;
    const struct principal *caller; /* NULL: he may know everything. */
    const struct catalog_topic *topic;
    bool is_partition;
    struct catalog_partition partition;
    struct partition_offsets offsets;
    bool has_offsets;
};

typedef bool xattr_value(const struct xattr_subject *subject, char out[VALUE_BYTES_MAX]);

static bool value_topic_id(const struct xattr_subject *subject, char out[VALUE_BYTES_MAX])
{
    uuid_to_text(&subject->topic->id, out);
    return true;
}

static bool value_leader(const struct xattr_subject *subject, char out[VALUE_BYTES_MAX])
{
    (void)snprintf(out, VALUE_BYTES_MAX, "%d", subject->partition.leader);
    return subject->is_partition;
}

static bool print_nodes(const int32_t *nodes, uint32_t count, char out[VALUE_BYTES_MAX])
{
    size_t used = 0;
    out[0] = '\0';
    for (uint32_t i = 0; i < count; i++)
        used += (size_t)snprintf(out + used, VALUE_BYTES_MAX - used, "%s%d", i > 0 ? "," : "",
                                 nodes[i]);
    return true;
}

static bool value_replicas(const struct xattr_subject *subject, char out[VALUE_BYTES_MAX])
{
    return subject->is_partition &&
           print_nodes(subject->partition.replicas, subject->partition.replica_count, out);
}

static bool value_isr(const struct xattr_subject *subject, char out[VALUE_BYTES_MAX])
{
    return subject->is_partition &&
           print_nodes(subject->partition.isr, subject->partition.isr_count, out);
}

static bool print_offset(const struct xattr_subject *subject, int64_t offset,
                         char out[VALUE_BYTES_MAX])
{
    (void)snprintf(out, VALUE_BYTES_MAX, "%lld", (long long)offset);
    return subject->has_offsets;
}

static bool value_high_watermark(const struct xattr_subject *subject, char out[VALUE_BYTES_MAX])
{
    return print_offset(subject, subject->offsets.high_watermark, out);
}

static bool value_start(const struct xattr_subject *subject, char out[VALUE_BYTES_MAX])
{
    return print_offset(subject, subject->offsets.log_start_offset, out);
}

static bool value_stable(const struct xattr_subject *subject, char out[VALUE_BYTES_MAX])
{
    return print_offset(subject, subject->offsets.last_stable_offset, out);
}

static bool value_error(const struct xattr_subject *subject, char out[VALUE_BYTES_MAX])
{
    const struct inode *inode = inode_shared(subject->inode);
    /* As in .errors: the owner sees all failures, a user his own. */
    if (inode->error == NULL ||
        (subject->caller != NULL &&
         !slice_equals(principal_user(subject->caller), principal_user(inode->error_of))))
        return false;
    (void)snprintf(out, VALUE_BYTES_MAX, "%s", inode->error);
    return true;
}

static const struct {
    const char *name;
    xattr_value *value;
    bool is_offset; /* The leader knows it, not the catalog. */
} rows[] = {
    {"user.kafka.topic.id", value_topic_id, false}, {"user.kafka.leader", value_leader, false},
    {"user.kafka.replicas", value_replicas, false}, {"user.kafka.isr", value_isr, false},
    {"user.kafka.hwm", value_high_watermark, true}, {"user.kafka.start", value_start, true},
    {"user.kafka.lso", value_stable, true},         {"user.kafka.error", value_error, false},
};

/* From this node's replica, or as its leader said when the file was looked at last. */
static void subject_measure(struct tree *tree, struct inode *inode, struct xattr_subject *subject)
{
    const struct source *source = source_of(tree, inode);
    struct source_extent extent = source_extent(source);
    subject->offsets = extent.offsets;
    /* Over a slow link a list of the names asks no leader. partition_getxattr gets the values. */
    subject->has_offsets =
        extent.state == EXTENT_UNUSED || !tree_can(tree)->has_fast_link ||
        (extent.state == EXTENT_KNOWN && (!extent.may_lag || source_is_settled(source)));
}

/* Inside the monitor. False for inodes that have none. */
static bool subject_of(struct tree *tree, struct inode *inode, const struct principal *caller,
                       struct xattr_subject *ret_subject)
{
    *ret_subject = (struct xattr_subject){.inode = inode, .caller = caller};
    ret_subject->topic = inode_topic(tree, inode);
    if (ret_subject->topic == NULL)
        return false;
    if (inode_is_partition(inode)) {
        ret_subject->is_partition = catalog_partition_find(
            tree->broker->catalog, ret_subject->topic, inode->index, &ret_subject->partition);
        subject_measure(tree, inode, ret_subject);
    }
    return true;
}

static void pairs_add(struct tree *tree, struct inode *inode, const struct principal *caller,
                      struct text *pairs)
{
    struct xattr_subject subject;
    char value[VALUE_BYTES_MAX];
    if (!subject_of(tree, inode, caller, &subject))
        return;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (!rows[i].value(&subject, value))
            continue;
        text_add_bytes(pairs, rows[i].name, strlen(rows[i].name) + 1);
        text_add_bytes(pairs, value, strlen(value) + 1);
    }
}

void records_xattrs(struct tree *tree, struct inode *inode, const struct principal *caller,
                    struct text *pairs)
{
    tree_block_for_log(tree, &inode->topic_id, inode->index);
    pairs_add(tree, inode, caller, pairs);
}

static void xattrs_looked(struct node_op *op)
{
    enum error error = op_look_of(op)->find.error;
    if (error == ERROR_NONE)
        pairs_add(op->op.tree, op->op.inode, op->op.caller, &op->text);
    node_op_done(op, error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_STALE : error);
}

void partition_getxattr(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    bool is_offset = false;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        is_offset = is_offset || (rows[i].is_offset && strcmp(rows[i].name, op->name) == 0);
    struct op_look *look = op_look_of(op);
    if (look == NULL)
        return;
    look->allowed_lag = sources_may_doubt(tree) ? LAG_NONE : LAG_ANY;
    if (is_offset)
        node_op_look(op, op->op.inode, PARTITION_STAT_AGE_MS, tree->options.answer_timeout_ms,
                     xattrs_looked);
    else
        xattrs_looked(op);
}
