/* SPDX-License-Identifier: Apache-2.0 */
/* The filesystem nodes that the kernel or an open file knows of, and what each kind of them can do.
 *
 * An inode is found by (parent, class, name, topic id): a topic deleted and made again is another
 * inode. It lives while the kernel's lookup count, its children and its open files hold it, and its
 * number is a hash of what it is, so the same thing has the same number in the next life. The
 * number the kernel uses (nodeid) is the struct's address, or what it was in an earlier life of the
 * program (fs/tree/kept.h). Inside the monitor, except reading the fields that never change.
 *
 * A partition file may have several inodes: when retention has moved its positions while somebody
 * reads it, the reader's inode stays as it is and the name gets another one (inode_renew). */
#ifndef FS_INODE_H
#define FS_INODE_H

#include "base/list.h"
#include "base/slice.h"
#include "fs/formats/value.h"
#include "log/lookup.h"
#include "partition/partition.h"

#include <stdatomic.h>
#include <sys/stat.h>

struct kept;
struct node_op;
struct tree;
struct inode;
struct marks;
struct principal;
struct record_format;

/* What a kind of inode can do. Operations that are NULL are refused with EPERM; every other one
 * completes its op exactly once, at once or later (fs/tree/op.h). */
struct inode_class {
    const char *name;  /* Of the kind; part of the inode number. */
    mode_t mode;       /* Type and permission bits. */
    bool is_partition; /* Records of a partition: read by fs/kinds/records/text_reader.h, not
                          rendered. */
    bool is_all;       /* Records of all partitions of a topic: fs/kinds/all/all_file.h. */
    bool is_selection; /* Only those at a place in it: P@SEL. */
    bool follows;      /* Reading waits for the next record where others read the end. */
    const struct record_format *format; /* How it shows them; NULL: their values. */
    bool is_blob;   /* What is written between open and close is one record: fs/formats/blob.h. */
    bool is_worker; /* Whoever opens it is a member of its group: fs/kinds/work/worker.h. */
    bool is_tx;     /* Whoever writes it is a producer: fs/kinds/transactions/tx.h. */
    enum value_kind value_kind; /* Of small files: how the written text is read. */
    size_t value_bytes_max;     /* 0: VALUE_TEXT_BYTES_MAX. */
    bool needs_controller;      /* A stored value changes the cluster's metadata. */
    /* False once what it stands for is gone. NULL: as alive as its parent. */
    bool (*alive)(struct tree *tree, const struct inode *inode);
    /* Directories; the name is op->name. */
    void (*lookup)(struct node_op *op);
    void (*list)(struct node_op *op);
    /* What a listed name stands for, where that is known at once: readdir(3) then tells numbers,
     * and attributes without a question for each name. One reference; NULL: it has to be looked up.
     */
    struct inode *(*entry)(struct tree *tree, struct inode *directory, const char *name);
    void (*make_directory)(struct node_op *op);
    void (*remove_directory)(struct node_op *op);
    void (*move)(struct node_op *op); /* To op->moves_to in op->moves_into. NULL: names stay. */
    void (*make_file)(struct node_op *op);
    void (*remove_file)(struct node_op *op);
    /* Small files: the whole contents into op->text; the value written is op->input (see
     * value_kind). With op->only_checks `store` changes nothing, and refuses all that it would
     * refuse later: a shell ignores the result of close(2). */
    void (*render)(struct node_op *op);
    void (*store)(struct node_op *op);
    /* Small files whose size is known without rendering them: whoever asks for their attributes
     * need not ask twice. Inside the monitor. */
    size_t (*size)(struct tree *tree, const struct inode *inode);
    /* Files that grow while they are open, as a log does, have this instead of render: what is
     * there now. Inside the monitor. */
    size_t (*read)(struct tree *tree, const struct inode *inode, size_t position, void *out,
                   size_t size);
};

/* Where a view begins or ends. */
struct view_edge {
    uint64_t text;
    int64_t offset;
};
#define VIEW_OPEN ((struct view_edge){UINT64_MAX, INT64_MAX}) /* It follows the partition. */

struct measuring {
    struct log_lookup lookup;
    struct tree *tree;
    struct inode *inode;
};

struct inode {
    struct list bucket;
    const struct inode_class *class;
    struct inode *parent; /* Holds one reference; NULL for the root. */
    uint64_t identity;    /* A hash of what it is. */
    uint64_t number;      /* st_ino: the identity; of partition files see partition_file_renew. */
    struct inode *first;  /* Of one made by inode_renew: the first of its file; one reference. */
    bool replaced;        /* By inode_renew: names lead to that one. */
    /* Not 0, and another one for whatever has the same address later: the kernel's file handles
     * (name_to_handle_at(2), NFS) are address and generation. */
    uint32_t generation;
    uint64_t references;    /* Kernel lookups, children, open files and operations under way. */
    uint64_t kernel_number; /* The kernel's nodeid. */
    atomic_uint_fast64_t look_ups; /* How often the kernel was given it; any thread. */
    bool is_former;                /* The kernel has it from another life too: one reference. */
    atomic_bool is_kept;           /* It was written down for the next life. */
    struct uuid topic_id;          /* Of topics and what is inside them, else zero. */
    /* Of topics and groups: the thread whose mkdir(2) made it, else 0. Any thread. */
    atomic_int maker;
    /* The thread that last opened it for writing, or set a directory's time; else 0. Any thread. */
    atomic_int writer;
    int32_t index; /* Of partitions, else -1. */
    char *name;    /* What it stands for: topic, group id, configuration key; NUL behind. */
    size_t name_size;
    char *file_name; /* As its directory lists it. */
    /* Of partition files: counted; NULL: this node has no replica, or none to go by yet. Looked up
     * with inode_replica (fs/tree/tree.h) whenever it is used: replicas come and go. */
    struct partition *partition;
    bool has_base_offset; /* Not in an inode of the program before. */
    int64_t base_offset;  /* The log start that text_base stands for. */
    int64_t local_shift;  /* The replica's text positions less the file's; 0 unless it came late. */
    struct measuring *measuring; /* Owned; NULL unless that shift waits for the disk. */
    /* A place the replica had when it was last looked at: where the file goes on elsewhere. */
    int64_t anchor_offset;
    uint64_t anchor_text;
    struct view_edge view_from; /* Of views, as node_op_look found them last. */
    struct view_edge view_to;
    /* Partition files: the text position that is position 0 of the file, fixed when the inode
     * became known, so that sizes never shrink (filesystem.md 0.5). */
    uint64_t text_base;
    uint64_t text_end_seen;
    /* Of files with a format: how large the file was when it was last counted, and from where. */
    uint64_t counted_size;
    uint64_t counted_base;
    struct range *counted_range; /* Of `all`: what was counted; may be NULL. */
    struct marks *marks;         /* NULL: none, or no memory for them. */
    bool deleted_name_explained; /* Of topics: .errors says it once. */
    int64_t *told_ends;          /* Of topics: see fs/kinds/records/notifier.h. */
    uint32_t told_count;
    int64_t told_end;    /* The same of a replaced partition file. */
    int64_t modified_ms; /* When the text was seen to grow; 0: not looked at yet. */
    bool based;
    uint32_t open_files;
    atomic_bool is_watched; /* See fs/kinds/records/growth.h. Any thread may read it. */
    atomic_bool has_pages;  /* It was read through the page cache while watched. Any thread. */
    struct watched *watched;
    bool keeps_number; /* Its positions have moved, but somebody reads the file. */
    struct lane *lane; /* Of partition files that were written: fs/kinds/records/lane.h. */
    char *error;       /* The last failed operation on it, for user.kafka.error; may be NULL. */
    const struct principal *error_of; /* For whom that was; NULL: he may do everything. */
};

struct inode_key {
    const struct inode_class *class;
    struct inode *parent;
    const struct uuid *topic_id; /* NULL: the parent's. */
    int32_t index;
    struct slice name;
    const char *file_name; /* NULL: the name. */
};

struct inode_table {
    struct list *buckets;
    size_t bucket_count; /* A power of two. */
    size_t count;
    uint32_t generation; /* The last one given. */
    uint64_t life;       /* See kernel_number. */
    struct kept *kept;   /* NULL: the mount ends with the program. */
};

enum { INODE_BUCKETS_MIN = 64, INODE_ROOT_NUMBER = 1 };

enum error inode_table_init(struct inode_table *table);
/* Every inode must be gone but those given away; frees them all. */
void inode_table_done(struct inode_table *table);

/* Gives the partitions back that inodes hold: the mount has ended and no operation will look at
 * them. */
void inode_table_release_partitions(struct inode_table *table);

/* Finds or makes the inode and adds a reference for the caller. NULL when out of memory. */
struct inode *inode_get(struct inode_table *table, const struct inode_key *key);

struct inode *inode_ref(struct inode *inode);
/* Accepts an inode that has none. */
void inode_measuring_end(struct inode *inode);

/* Another inode for the same thing, with the same number, which is found from now on; one reference
 * for the caller. NULL when out of memory: then all is as before. */
struct inode *inode_renew(struct inode_table *table, struct inode *inode);

/* Another number for a file whose positions mean something else in each `life`; 0: the identity. */
uint64_t inode_number_in(const struct inode *inode, uint64_t life);

/* Takes `count` references back. Accepts NULL. */
void inode_unref(struct inode_table *table, struct inode *inode, uint64_t count);

/* "orders/.config/retention.ms", "" for the root; cut off at the size. Returns `out`. */
const char *inode_path(const struct inode *inode, char *out, size_t size);

/* All records of a partition, whatever their format. */
static inline bool inode_is_whole(const struct inode *inode)
{
    return inode->class->is_partition && !inode->class->is_selection;
}

/* What it stands for, as a slice. */
static inline struct slice inode_name(const struct inode *inode)
{
    return slice_from(inode->name, inode->name_size);
}

#endif
