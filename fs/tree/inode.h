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
#include "base/uuid.h"
#include "fs/formats/value.h"
#include "fs/tree/file_ops.h"

#include <stdatomic.h>
#include <sys/stat.h>

struct kept;
struct node_op;
struct tree;
struct inode;
struct principal;
struct record_format;

/* The Kafka resource that a directory stands for. It holds for everything below it. */
enum inode_scope {
    SCOPE_NONE,
    SCOPE_TOPIC,
    SCOPE_DELETED_TOPIC,
    SCOPE_GROUPS, /* Its names are groups. */
    SCOPE_GROUP,
    SCOPE_GROUP_TOPIC,
};

/* What a kind of inode can do. Operations that are NULL are refused with EPERM; every other one
 * completes its op exactly once, at once or later (fs/tree/op.h). */
struct inode_class {
    const char *name; /* The kind's name; part of the inode number. */
    mode_t mode;      /* Type and permission bits. */
    enum inode_scope scope;
    const struct file_ops *file;        /* Every file has one; NULL for directories. */
    const struct inode_ops *attributes; /* NULL: they are fixed. */
    /* Parameters that only the kinds read. */
    bool is_selection;   /* Shows only the records at a place: P@SEL. */
    bool follows;        /* Reading waits for the next record where others read the end. */
    bool buffers_writes; /* A directory: writes to the files below it are answered early. */
    const struct record_format *format;     /* How records are shown; NULL: their values. */
    enum value_kind value_kind;             /* How the text written to a small file is read. */
    bool (*is_order)(struct slice written); /* This write counts as VALUE_ORDER. May be NULL. */
    size_t value_bytes_max;                 /* 0: VALUE_TEXT_BYTES_MAX. */
    bool render_waits;                      /* `render` runs as the op's procedure. */
    bool needs_controller;                  /* A stored value changes the cluster's metadata. */
    bool stores_emptying; /* A file that is truncated and closed has the value "\n". */
    /* False once what it stands for is gone. NULL: as alive as its parent. */
    bool (*alive)(struct tree *tree, const struct inode *inode);
    /* Whether a user has a right that the table of fs/tree/guard.h does not give. NULL: no. */
    bool (*allows)(struct tree *tree, struct slice principal, const struct inode *inode, int need);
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
     * value_kind). With op->only_checks a store changes nothing, and refuses all that it would
     * refuse later: a shell ignores the result of close(2). */
    void (*render)(struct node_op *op);
    void (*store_await)(struct node_op *op);
    /* Small files whose size is known without rendering them: whoever asks for their attributes
     * need not ask twice. Inside the monitor. */
    size_t (*size)(struct tree *tree, const struct inode *inode);
    /* Files that grow while they are open, as a log does, have this instead of render: what is
     * there now. Inside the monitor. */
    size_t (*read)(struct tree *tree, const struct inode *inode, size_t position, void *out,
                   size_t size);
};

struct inode {
    struct list bucket;
    const struct inode_class *class;
    struct inode *parent;    /* Holds one reference; NULL for the root. */
    struct list directories; /* The directories in it that a look-up can find, */
    struct list sibling;     /* and its own link there. */
    uint64_t identity;       /* A hash of what it is. */
    uint64_t number;         /* st_ino: the identity; of files of records see held_inode.h. */
    struct inode *first;     /* Of one made by inode_renew: the first of its file; one reference. */
    struct inode *named;     /* Of one made by inode_for_writer: the name's; one reference. */
    bool replaced;           /* By inode_renew: names lead to that one. */
    bool is_removed;         /* See inode_set_removed. */
    /* Not 0, and another one for whatever has the same address later: the kernel's file handles
     * (name_to_handle_at(2), NFS) are address and generation. */
    uint32_t generation;
    uint64_t references;    /* Kernel lookups, children, open files and operations under way. */
    uint64_t kernel_number; /* The kernel's nodeid. */
    atomic_uint_fast64_t look_ups; /* How often the kernel was given it; any thread. */
    bool is_former;                /* The kernel has it from another life too: one reference. */
    atomic_bool is_kept;           /* It was written down for the next life. */
    struct uuid topic_id;          /* Of topics and what is inside them, else zero. */
    /* Of topics and groups: the thread whose mkdir(2) made it, MAKER_UNSEEN, or 0. Any thread. */
    atomic_int maker;
    atomic_int restore_signs; /* See restore_note_found. Any thread. */
    /* The thread that last opened it for writing, or set a directory's time; else 0. Any thread. */
    atomic_int writer;
    int32_t index; /* Of partitions, else -1. */
    char *name;    /* What it stands for: topic, group id, configuration key; NUL behind. */
    size_t name_size;
    char *file_name; /* As its directory lists it. */
    _Atomic uint32_t open_files;
    _Atomic uint32_t writers; /* The open files that can write. */
    pid_t holder; /* Only this process finds the inode (held_inode.h); 0: the others do. */
    atomic_uint held_files; /* The open files in a directory that have a `process`. Any thread. */
    pid_t reserved_by;      /* The thread of the last look-up: see fs/tree/own_inode.h. */
    int64_t reserved_until_ms; /* Monotonic. */
    /* These three are for fs/tree/sent_back.c. The times are monotonic. */
    uint32_t name_needers;
    int64_t name_needed_until_ms;
    int64_t name_lent_until_ms;
    void *state; /* Private to class->attributes. */
    char *error; /* The last failed operation on it, for user.kafka.error; may be NULL. */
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
    size_t bytes;        /* What the inodes count as ACCOUNT_FILES. */
    uint32_t generation; /* The last one given. */
    uint64_t life;       /* See kernel_number. */
    struct kept *kept;   /* NULL: the mount ends with the program. */
};

enum { INODE_BUCKETS_MIN = 64, INODE_ROOT_NUMBER = 1 };

enum error inode_table_init(struct inode_table *table);
/* Every inode must be gone but those given away; frees them all. */
void inode_table_done(struct inode_table *table);

/* The mount has ended: calls inode_ops.close for every inode. */
void inode_table_close(struct inode_table *table);

/* Finds or makes the inode and adds a reference for the caller. NULL when out of memory. */
struct inode *inode_get(struct inode_table *table, const struct inode_key *key);

struct inode *inode_ref(struct inode *inode);

/* Another inode for the same thing, with the same number, which is found from now on; one reference
 * for the caller. NULL when out of memory: then all is as before. */
struct inode *inode_renew(struct inode_table *table, struct inode *inode);

/* The same, but no look-up finds it: see sent_back.h. */
struct inode *inode_for_writer(struct inode_table *table, struct inode *inode);

/* After rmdir(2) the kernel shows a directory as empty for as long as it has the inode, which an
 * open file below it can prolong. So if that topic or group comes back, it gets another inode. */
void inode_set_removed(struct inode *inode);

/* A directory of that name that is not removed, or NULL. It adds no reference. */
struct inode *inode_directory_named(const struct inode *parent, const char *file_name);

/* Finds or makes the inode of the same file that belongs to a process. It takes the caller's
 * reference on `inode`, and returns one. NULL when out of memory. */
struct inode *inode_of_holder(struct inode_table *table, struct inode *inode, pid_t holder);

/* The inode that holds what all inodes of a name share: `writer` and `error`. Any thread. */
struct inode *inode_shared(const struct inode *inode);

/* Another number for a file whose positions mean something else in each `life`; 0: the identity. */
uint64_t inode_number_in(const struct inode *inode, uint64_t life);

/* Takes `count` references back. Accepts NULL. */
void inode_unref(struct inode_table *table, struct inode *inode, uint64_t count);

/* "orders/.config/retention.ms", "" for the root; cut off at the size. Returns `out`. */
const char *inode_path(const struct inode *inode, char *out, size_t size);

/* The class's inode_ops; all are NULL where it has none. */
const struct inode_ops *inode_ops_of(const struct inode *inode);

/* What it stands for, as a slice. */
static inline struct slice inode_name(const struct inode *inode)
{
    return slice_from(inode->name, inode->name_size);
}

#endif
