/* SPDX-License-Identifier: Apache-2.0 */
/* The state of an inode that stands for a partition. Inside the monitor, except where said. */
#ifndef FS_INODE_RECORDS_H
#define FS_INODE_RECORDS_H

#include "base/assertion.h"
#include "fs/formats/schema_set.h"
#include "fs/kinds/records/kinds_state.h"
#include "fs/sources/source.h"

/* Where a view begins or ends. */
struct view_edge {
    uint64_t text;
    int64_t offset;
};
#define VIEW_OPEN ((struct view_edge){UINT64_MAX, INT64_MAX}) /* It follows the partition. */

/* See hidden_size_is_polled. */
struct size_asks {
    uint64_t reach; /* How far the file had been read at the first of them. */
    int64_t first_ms;
    uint32_t count;
    bool is_polled;
};

struct inode_records {
    struct source source; /* Use source_of. */

    /* The text position that is position 0 of the file. It is fixed when the inode becomes known,
     * so that sizes never shrink. */
    uint64_t text_base;
    bool based;            /* text_base is set. */
    bool has_base_offset;  /* False after a hand-over with the offset 0. */
    pid_t number_told_to;  /* This thread's stat(2) has asked no leader: see layout_number_set. */
    int64_t base_offset;   /* The log start that text_base stands for. */
    int32_t setback_epoch; /* The partition's, at that time. */
    struct view_edge view_from; /* Selections: as node_op_look found them last. */
    struct view_edge view_to;
    /* A reader of values has got so many bytes more than the layout has, as from a new leader that
     * has compacted less. The size includes them. Any thread. */
    _Atomic uint64_t surplus;
    /* The end of the furthest record that a reader has begun. A leader's last word on its end may
     * be older than that record. Any thread. */
    _Atomic uint64_t reach;
    int64_t kept_anchor_offset; /* The anchor in the hand-over store. */
    uint64_t text_end_seen;
    int64_t modified_ms; /* When the text was seen to grow; 0: not looked at yet. */

    /* Counted files (counted.h): the size when it was last counted, and from where. */
    uint64_t counted_size;
    uint64_t counted_base;
    bool size_is_wanted;          /* A reader may rely on the size that the kernel holds. */
    atomic_bool is_size_in_doubt; /* At the last look-up. Any thread. */
    struct marks *marks;          /* NULL: none, or no memory for them. */
    /* See pinned_file.h. */
    uint32_t pins;      /* The readers that have it open, also those of a selection on a node. */
    pid_t looked_up_by; /* The thread of the last look-up, until its stat(2) or open(2). */
    int64_t counted_ms; /* Monotonic: when stat(2) counted all of the file; 0: it has not. */
    struct size_asks asks;
    struct size_excess excess;
    /* Files of `.decoded`: see schema_fetch.h. Any thread may use the set. */
    struct schema_set schemas;

    /* See growth.h and notifier.h. Any thread may use the atomic fields. */
    atomic_bool is_watched;
    atomic_bool has_pages; /* It was read through the page cache while watched. */
    struct watched *watched;
    _Atomic uint64_t stated_size; /* The size that the kernel got last. */
    _Atomic int64_t paged_ms;     /* Monotonic: the last read for the page cache; 0: none. */
};

/* Files of one partition, of all partitions, and blobs have it. Any thread. */
static inline struct inode_records *records_of(const struct inode *inode)
{
    ASSERT(inode->state != NULL && !S_ISDIR(inode->class->mode));
    return inode->state;
}

/* The text position of byte 0. */
static inline uint64_t inode_text_base(const struct inode *inode)
{
    const struct inode_records *records = records_of(inode);
    return inode->class->is_selection ? records->view_from.text : records->text_base;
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

/* The source of a partition file. */
static inline struct source *source_of(struct tree *tree, struct inode *inode)
{
    return source_bind(&records_of(inode)->source, tree, inode, inode->index);
}

static inline struct source_extent inode_extent(struct tree *tree, struct inode *inode)
{
    return source_extent(source_of(tree, inode));
}

#endif
