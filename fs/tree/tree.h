/* SPDX-License-Identifier: Apache-2.0 */
/* The files of a node: what every operation works on. Inside the monitor, except where said. */
#ifndef FS_TREE_H
#define FS_TREE_H

#include "fs/tree/abilities.h"
#include "fs/tree/errors.h"
#include "fs/tree/guard.h"
#include "fs/tree/holders.h"
#include "fs/tree/inode.h"
#include "fs/tree/op.h"
#include "fs/tree/options.h"
#include "fs/tree/pool.h"
#include "fs/tree/prune.h"
#include "fs/tree/tidying.h"

#include "base/monitor.h"
#include "fs/tree/kernel_ops.h"
#include "log/log.h"

#include <stdatomic.h>

enum { READ_BYTES_WANTED = 1 << 20 /* The most that the kernel asks for at once. */ };

enum presence { PRESENCE_ABSENT, PRESENCE_BY_NAME, PRESENCE_LISTED };

/* A directory that has such rows in abilities.names has only these fixed entries. */
struct client_name {
    const char *directory; /* inode_class.name. */
    const char *name;
    enum presence read_only; /* With -o write every row is as on a node. */
    bool needs_registry;
};

/* The parts of a tree that the layers above it supply. */
struct tree_setup {
    const struct kernel_ops *kernel;
    const struct inode_class *root;
    const struct guard_row *rules; /* Ended by a NULL name. */
    /* Why an operation failed, for `.errors`. NULL: the error's own text says it all. */
    const char *(*explain)(struct tree *tree, const struct inode *inode, enum error error,
                           char out[REASON_BYTES]);
    const struct abilities *(*abilities)(const struct broker *);
};

struct tree {
    const struct kernel_ops *kernel;
    struct fuse_session *session;
    struct receivers *receivers; /* Private to fs/kernel/. NULL: no thread reads requests. */
    struct admission *admission; /* See fs/kernel/gate.h. NULL: it keeps no user out. */
    const char *(*explain)(struct tree *, const struct inode *, enum error, char[REASON_BYTES]);
    const struct abilities *(*abilities)(const struct broker *);
    struct kinds_state *kinds;   /* Private to fs/kinds/. */
    struct appending *appending; /* fs/sources/appending.h */
    struct sources *sources;     /* Private to fs/sources/. */
    struct monitor *monitor;
    struct broker *broker;
    struct mount_options options;
    const char *source; /* The brokers that a mount without a node was given. */
    struct inode_table inodes;
    struct prune_ring prune_ring;
    struct remover removers[REMOVERS_MAX];
    struct inode *root;
    atomic_uint replies_deferred; /* Not sent yet: they need the session and their open files. */
    struct list parked;           /* struct op. */
    struct list late_stores;      /* See fs/tree/late.h. */
    struct list after_close;      /* struct op: see op.follows_close. */
    atomic_uint unended_files;    /* See open_file.is_unended. */
    struct list open_files;       /* struct open_file. */
    uint32_t open_file_count;
    uint32_t open_files_max; /* topicfs.mount.open.files.max. */
    struct list file_owners; /* struct file_owner. */
    struct list range_locks; /* See fs/tree/range_lock.h. */
    atomic_uint range_lock_count;
    bool keeps_range_locks;           /* The kernel passes the locks of fcntl(2) on. */
    struct repeat_mark *repeat_marks; /* See fs/tree/sent_back.h. */
    atomic_uint operations;           /* Ops not freed yet; any thread. */
    struct error_list errors;
    struct guard guard; /* Access rules. */
    struct kept *kept;  /* For the next program; NULL: the mount ends with this one. */
    struct holders holders;
    struct block_pool blocks; /* Any thread. */
    int64_t started_ms;       /* Wall clock. */
    struct catalog_watcher topics_watcher;
    int64_t topics_changed_ms;  /* When a name came to the root or went; wall clock. */
    bool closing;               /* Operations that still wait end at once. */
    uint32_t first_transaction; /* The trees of one node must not share transactional ids. */
    uid_t uid;
    gid_t gid;
};

enum error tree_init(struct tree *tree, struct monitor *monitor, struct broker *broker,
                     const struct mount_options *options, const struct tree_setup *setup);

/* No op, no open file and no session is left. */
void tree_done(struct tree *tree);

static inline struct executor *tree_executor(struct tree *tree)
{
    return monitor_executor(tree->monitor);
}

/* With -o bg the row may change until the cluster has answered. Any thread. */
static inline const struct abilities *tree_can(const struct tree *tree)
{
    return tree->abilities(tree->broker);
}

/* How long to wait for an answer. Over a slow link, where a login may come first, that is timeo. */
static inline int64_t tree_answer_wait_ms(const struct tree *tree, int64_t fast_link_ms)
{
    return tree_can(tree)->answer_wait_ms(tree, fast_link_ms);
}

/* ---- answers to the kernel: false when it no longer wanted them ---- */

static inline bool reply_errno(const struct tree *tree, struct fuse_req *request, int number)
{
    return tree->kernel->reply_errno(request, number) == 0;
}

static inline bool reply_error(const struct tree *tree, struct fuse_req *request, enum error error)
{
    return reply_errno(tree, request, error_to_errno(error));
}

static inline bool reply_written(const struct tree *tree, struct fuse_req *request, size_t count)
{
    return tree->kernel->reply_written(request, count) == 0;
}

static inline bool reply_data(const struct tree *tree, struct fuse_req *request, const void *bytes,
                              size_t size)
{
    return tree->kernel->reply_data(request, bytes, size) == 0;
}

/* Precedes the answer to a failed request. Both pointers may be NULL. */
static inline void reply_reason(const struct tree *tree, struct fuse_req *request,
                                const char *reason)
{
    if (request != NULL && reason != NULL && tree->kernel->tell_reason != NULL)
        tree->kernel->tell_reason(request, reason);
}

/* Fails a request that has no op, and keeps the reason for `.errors`. `name` may be NULL. Outside
 * the monitor. */
void reply_refusal(struct tree *tree, struct fuse_req *request, const struct inode *inode,
                   const char *verb, const char *name, enum error error, const char *reason);

static inline pid_t request_thread(const struct tree *tree, struct fuse_req *request)
{
    return tree->kernel->origin(request).thread;
}

/* ---- inodes ---- */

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

void stat_set_time(struct stat *stat, int64_t wall_clock_ms);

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

/* Looks `name` up among fixed entries (ended by a NULL name); true when the op was completed. */
bool fixed_lookup(struct node_op *op, const struct fixed_entry *entries);
void fixed_list(struct node_op *op, const struct fixed_entry *entries);

extern const struct inode_class lost_class; /* fs/tree/resume.c: of another life, and gone */

/* The catalog's entry of a topic inode, or of anything inside one; NULL when it was deleted. One
 * that lies in the trash is found by the inodes in .trash/ only. */
const struct catalog_topic *inode_topic(struct tree *tree, const struct inode *inode);

/* The topic's directory that an inode is or lies in; NULL: in none. Any thread. */
const struct inode *topic_around(const struct inode *inode);

#endif
