/* SPDX-License-Identifier: Apache-2.0 */
/* The files of a node: what every operation works on. Inside the monitor, except where said. */
#ifndef FS_TREE_H
#define FS_TREE_H

#include "fs/kinds/records/lane.h"
#include "fs/kinds/records/remote.h"
#include "fs/tree/errors.h"
#include "fs/tree/guard.h"
#include "fs/tree/inode.h"
#include "fs/tree/op.h"
#include "fs/tree/options.h"
#include "fs/tree/pool.h"

#include "base/monitor.h"

#include <stdatomic.h>

struct tree {
    struct monitor *monitor;
    struct broker *broker;
    struct mount_options options;
    struct inode_table inodes;
    struct inode *root;
    atomic_uint replies_deferred; /* Not sent yet: they need the session and their open files. */
    struct list parked;           /* struct op. */
    struct list late_stores;      /* See fs/tree/late.h. */
    struct list open_files;       /* struct open_file. */
    struct list transactions;     /* struct tx: open files, and aborts under way. */
    uint32_t open_file_count;
    uint32_t open_files_max; /* topicfs.mount.open.files.max. */
    struct list file_owners; /* struct file_owner. */
    atomic_uint operations;  /* Ops not freed yet; any thread. */
    struct error_list errors;
    struct guard guard; /* Access rules. */
    struct lane_producer *producer;
    struct registry *schemas;  /* fs/kinds/schemas/registry.h */
    struct notifier *notifier; /* NULL: watchers are not told. */
    struct growth *growth;     /* NULL: the kernel is not told. */
    struct kept *kept;         /* For the next program; NULL: the mount ends with this one. */
    struct remotes remotes;
    struct block_pool blocks; /* Any thread. */
    int64_t started_ms;       /* Wall clock. */
    struct catalog_watcher topics_watcher;
    int64_t topics_changed_ms; /* When a name came to the root or went; wall clock. */
    bool reads_metrics;        /* See fs/kinds/status/metrics.c. */
    bool closing;              /* Whoever still waits is to end at once. */
    uid_t uid;
    gid_t gid;
};

enum error tree_init(struct tree *tree, struct monitor *monitor, struct broker *broker,
                     const struct mount_options *options);

/* No op, no open file and no session is left. */
void tree_done(struct tree *tree);

static inline struct executor *tree_executor(struct tree *tree)
{
    return monitor_executor(tree->monitor);
}

/* Which records the mount shows (-o isolation), */
static inline enum log_view tree_view(const struct tree *tree)
{
    return tree->options.read_uncommitted ? LOG_VIEW_ALL : LOG_VIEW_COMMITTED;
}

/* and the offset where they end. */
static inline int64_t tree_end_offset(const struct tree *tree, int64_t high_watermark,
                                      int64_t last_stable_offset)
{
    return tree->options.read_uncommitted ? high_watermark : last_stable_offset;
}

/* False once the topic, or whatever it or a parent stands for, is gone. */
bool inode_alive(struct tree *tree, const struct inode *inode);

/* stat(2) of everything but the size of rendered files. */
void inode_stat(struct tree *tree, struct inode *inode, struct stat *ret_stat);

/* The inode of a fixed entry: `name` of this class under `parent`; a reference for the caller. */
struct inode *inode_fixed(struct tree *tree, struct inode *parent, const struct inode_class *class,
                          const char *name);

/* A small file or directory that is always there. */
struct fixed_entry {
    const char *name;
    const struct inode_class *class;
    bool unlisted;
};

/* The inode of the fixed entry `name`, with a reference; NULL: there is none, or no memory. */
struct inode *fixed_inode(struct tree *tree, struct inode *directory,
                          const struct fixed_entry *entries, const char *name);

/* What the root has besides topics (fs/kinds/root.c); ended by a NULL name. */
const struct fixed_entry *root_entries(void);

/* Looks `name` up among fixed entries (ended by a NULL name); true when the op was completed. */
bool fixed_lookup(struct node_op *op, const struct fixed_entry *entries);
void fixed_list(struct node_op *op, const struct fixed_entry *entries);

/* ---- the families ---- */

extern const struct inode_class root_class;        /* fs/kinds/root.c */
extern const struct inode_class topic_class;       /* fs/kinds/topic.c */
extern const struct inode_class trash_class;       /* fs/kinds/trash.c */
extern const struct inode_class schemas_class;     /* fs/kinds/schemas/schemas.c */
extern const struct inode_class trash_topic_class; /* fs/kinds/topic.c: a deleted one, in .trash/ */
extern const struct inode_class partition_class;   /* fs/kinds/records/partition_file.c */
extern const struct inode_class view_class;        /* fs/kinds/records/partition_file.c: P@SEL */
extern const struct inode_class follow_class;      /* fs/kinds/view.c: .follow/ */
extern const struct inode_class topic_info_class;  /* fs/kinds/status/info.c */
extern const struct inode_class topic_config_class; /* fs/kinds/status/config_files.c: .config/ */
extern const struct inode_class node_config_class;  /* fs/kinds/status/config_files.c: .config */
extern const struct inode_class health_class;       /* fs/kinds/status/status.c */
extern const struct inode_class metrics_class;      /* fs/kinds/status/metrics.c */
extern const struct inode_class help_class;         /* fs/kinds/status/help.c */
extern const struct inode_class errors_class;       /* fs/kinds/status/status.c */
extern const struct inode_class own_errors_class;   /* fs/kinds/status/status.c */
extern const struct inode_class brokers_class;      /* fs/kinds/status/status.c */
extern const struct inode_class cluster_class;      /* fs/kinds/status/cluster_files.c */
extern const struct inode_class groups_class;       /* fs/kinds/groups/groups.c */
extern const struct inode_class users_class;        /* fs/kinds/users.c */
extern const struct inode_class acls_class;         /* fs/kinds/acls.c */
extern const struct inode_class lost_class; /* fs/tree/resume.c: of another life, and gone */

/* DeleteTopics of op->topic_name; completes the op. */
void topic_delete(struct node_op *op);

/* When the topic was last written to: the time of its newest record, or of its creation. */
int64_t topic_modified_ms(struct tree *tree, const struct catalog_topic *topic);

/* False while one of its logs here is being opened or is lent; `lookup` may be NULL. */
bool topic_logs_await(struct tree *tree, const struct catalog_topic *topic,
                      struct log_lookup *lookup);

/* How many of its partitions this node has no replica of. */
uint32_t topic_partitions_elsewhere(struct tree *tree, const struct catalog_topic *topic);

/* The catalog's entry of a topic inode, or of anything inside one; NULL when it was deleted. One
 * that lies in the trash is found by the inodes in .trash/ only. */
const struct catalog_topic *inode_topic(struct tree *tree, const struct inode *inode);

/* The topic's directory that an inode is or lies in; NULL: in none. Any thread. */
const struct inode *topic_around(const struct inode *inode);

/* This node's replica behind a partition's inode; NULL: it has none, or none to go by yet (it is
 * being given one). Held by the inode: valid until the monitor is left. */
struct partition *inode_replica(struct tree *tree, struct inode *inode);

/* Open files whose replica was removed hand in their anchors. Before an anchor is used. */
void tree_leave_replicas(struct tree *tree);

/* For the few operations that are no ops and need a replica's log: while it is being opened or is
 * lent, the thread leaves the monitor and waits. Never on a pool thread. */
void tree_block_for_log(struct tree *tree, const struct uuid *topic_id, int32_t index);

/* This node leads the partition: where it has no replica to go by, that is a matter of moments. */
bool inode_is_led_here(struct tree *tree, const struct inode *inode);

/* The number of a partition file's bytes, and whether the log could be opened. Moves the inode's
 * base when it is not set. */
enum error partition_file_extent(struct tree *tree, struct inode *inode, uint64_t *ret_size);

#endif
