/* SPDX-License-Identifier: Apache-2.0 */
/* The state of an inode that stands for a partition, and this node's replica behind it. Inside the
 * monitor, except where said. */
#ifndef FS_REPLICA_H
#define FS_REPLICA_H

#include "base/assertion.h"
#include "client/place.h"
#include "fs/formats/schema_set.h"
#include "fs/kinds/records/kinds_state.h"
#include "log/lookup.h"
#include "partition/partition.h"

/* Where a view begins or ends. */
struct view_edge {
    uint64_t text;
    int64_t offset;
};
#define VIEW_OPEN ((struct view_edge){UINT64_MAX, INT64_MAX}) /* It follows the partition. */

/* See foreign_size_is_polled. */
struct size_asks {
    uint64_t reach; /* How far the file had been read at the first of them. */
    int64_t first_ms;
    uint32_t count;
    bool is_polled;
};

struct inode_records {
    /* Counted; NULL: this node has no replica, or none to go by yet. Looked up with inode_replica
     * whenever it is used: replicas come and go. */
    struct partition *partition;
    int64_t local_shift; /* The replica's text positions less the file's; 0 unless it came late. */
    struct measuring *measuring; /* Owned; NULL unless that shift waits for the disk. */
    /* A place the replica had when it was last looked at: where the file goes on elsewhere. */
    int64_t anchor_offset;
    uint64_t anchor_text;

    /* The text position that is position 0 of the file. It is fixed when the inode becomes known,
     * so that sizes never shrink. */
    uint64_t text_base;
    bool based;                 /* text_base is set. */
    bool has_base_offset;       /* An older program did not hand it over. */
    bool keeps_number;          /* Its positions have moved, but the file is being read. */
    int64_t base_offset;        /* The log start that text_base stands for. */
    int32_t setback_epoch;      /* The partition's, at that time. */
    struct view_edge view_from; /* Selections: as node_op_look found them last. */
    struct view_edge view_to;
    uint64_t text_end_seen;
    int64_t modified_ms; /* When the text was seen to grow; 0: not looked at yet. */

    /* Counted files (counted.h): the size when it was last counted, and from where. */
    uint64_t counted_size;
    uint64_t counted_base;
    bool size_is_wanted; /* A reader may rely on the size that the kernel holds. */
    struct marks *marks; /* NULL: none, or no memory for them. */
    /* See foreign_file.h. */
    uint32_t pins;      /* The readers that have it open. */
    pid_t looked_up_by; /* The thread of the last look-up, until its stat(2) or open(2). */
    int64_t counted_ms; /* Monotonic: when stat(2) counted all of the file; 0: it has not. */
    struct size_asks asks;
    struct size_excess excess;
    struct client_place place; /* Its reader, its marks and its size rely on these records. */
    /* Files of `.decoded`: see schema_fetch.h. Any thread may use the set. */
    struct schema_set schemas;

    /* See growth.h and notifier.h. Any thread may read the two flags. */
    atomic_bool is_watched;
    atomic_bool has_pages; /* It was read through the page cache while watched. */
    struct watched *watched;
    int64_t told_end;
};

/* Files of one partition, of all partitions, and blobs have it. Any thread. */
static inline struct inode_records *records_of(const struct inode *inode)
{
    ASSERT(inode->state != NULL && !S_ISDIR(inode->class->mode));
    return inode->state;
}

extern const struct inode_ops partition_attributes; /* partition_stat.c */
extern const struct inode_ops blob_attributes;      /* Nothing can be read there. */

/* Whether it shows the records of one partition, in any format. */
static inline bool inode_is_partition(const struct inode *inode)
{
    return inode->class->attributes == &partition_attributes;
}

/* Whether all that is written between open(2) and close(2) is one record. */
static inline bool inode_is_blob(const struct inode *inode)
{
    return inode->class->attributes == &blob_attributes;
}

/* inode_ops.close and inode_ops.done for this state. */
void inode_records_close(struct inode *inode);
void inode_records_done(struct inode *inode);

/* This node's replica behind a partition's inode; NULL: it has none, or none to go by yet (it is
 * being given one). Held by the inode: valid until the monitor is left. */
struct partition *inode_replica(struct tree *tree, struct inode *inode);

/* The partition's last setback (catalog/setback.h). 0: none, or its topic is deleted. */
int32_t inode_setback_epoch(struct tree *tree, const struct inode *inode);

/* Open files whose replica was removed hand in their anchors. Before an anchor is used. */
void tree_leave_replicas(struct tree *tree);

/* For the few operations that are no ops and need a replica's log: while it is being opened or is
 * lent, the thread leaves the monitor and waits. Never on a pool thread. */
void tree_block_for_log(struct tree *tree, const struct uuid *topic_id, int32_t index);

/* This node leads the partition: where it has no replica to go by, that is a matter of moments. */
bool inode_is_led_here(struct tree *tree, const struct inode *inode);

#endif
