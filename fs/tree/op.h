/* SPDX-License-Identifier: Apache-2.0 */
/* One file operation under way: it owns the one answer that the kernel is owed.
 *
 *   worker thread      op_begin -> monitor_enter -> work -> monitor_leave -> op_settle
 *                                                    |                           |
 *   completed in that stay:  op_complete             '---------------> reply here, outside
 *   completed later:         op_complete ... reply there, inside the monitor, by whoever runs it
 *
 * An op that is not complete when its thread leaves is parked: the kernel's interrupt finds it in
 * tree->parked. The kernel interrupts for any signal, and only once: an op goes on waiting, as a
 * call on a local file does, and is cancelled as soon as a signal is to end its caller. A daemon
 * that ignored that would leave processes nobody can kill. */
#ifndef FS_OP_H
#define FS_OP_H

#include "base/procedure.h"
#include "fs/formats/listing.h"
#include "fs/process/writer.h"
#include "fs/tree/guard.h"
#include "fs/tree/inode.h"
#include "fs/tree/open_file.h"
#include "fs/tree/range_lock.h"
#include "fs/tree/restore.h"
#include "handle/ask/request.h"

#include <fcntl.h>
#include <stdatomic.h>

struct fuse_req;

struct op {
    struct list link; /* In tree->parked until complete. */
    struct tree *tree;
    struct fuse_req *fuse;
    uint64_t request;    /* The kernel's number for it; 0: it has none. */
    bool is_again;       /* See op_asked_again. */
    struct inode *inode; /* Referenced until complete. */
    struct inode *sized; /* The answer may raise the size that the kernel knows of it; or NULL. */
    /* For whom: see fs/tree/guard.h. NULL: he may do everything. */
    struct principal *caller;
    const struct principal *user;      /* Who changes something, for the audit; NULL: not known. */
    const struct principal *rehearsed; /* See fs/tree/rehearse.h. */
    uint64_t roster_id;                /* See fs/tree/activity.h; 0: the client is not known. */
    const struct api *asked;           /* The last request made for it; NULL: none. */
    const char *verb;                  /* "write", "mkdir": for .errors. */
    const char *name;                  /* The entry's name in a directory op, else NULL. */
    bool is_interruptible;             /* Any signal ends it, as it does a read of a pipe. */
    bool is_hidden;       /* It has failed as absent, because the caller may not see it. */
    bool removes_name;    /* An unlink, rmdir or rename. */
    bool waits_for_lock;  /* It is a node_op of fs/tree/flock.h. */
    bool complete;        /* Inside the monitor. */
    bool inside;          /* `reply` is being called inside the monitor. */
    bool replies_outside; /* Its `reply` needs no monitor, so it is deferred. */
    bool is_late;         /* It stores after close(2) has returned; set before op_enter. */
    bool follows_close;   /* A release began it; set before op_enter. */
    bool is_in_line;      /* Appends of files that are opened now come behind it anyway. */
    struct late_store late;
    struct list after_close; /* In tree->after_close, if it follows a close. */
    struct task replying;
    struct timer interrupt; /* Runs when a signal came that is no reason to end. */
    atomic_uint state;      /* OP_COMPLETE, OP_LEFT. */
    atomic_uint references; /* The answer's and that of whatever is still under way. */
    enum error error;
    int64_t started_ns;
    /* Answers the kernel from op->error and the results; called once, on any thread, inside the
     * monitor or outside. Returns false when the kernel no longer wanted it. */
    bool (*reply)(struct op *op);
    /* Inside the monitor, on a parked op: makes it complete soon, at once when tree->closing. Comes
     * when the caller is being stopped, and for what is left when the mount closes. */
    void (*cancel)(struct op *op);
    /* Frees the struct that embeds the op, when the last reference goes. */
    void (*release)(struct op *op);
};

/* The number of the request that this thread begins to carry out, which libfuse does not tell; it
 * is the same when the kernel asks another program again. */
void op_ask(uint64_t request, bool is_again);
uint64_t op_asked(void);
/* It was asked of another program, which may have carried it out. */
bool op_asked_again(void);

/* Fills the common part. Outside the monitor. */
void op_begin(struct op *op, struct tree *tree, struct fuse_req *fuse, struct inode *inode,
              const char *verb);

/* Inside the monitor, first thing: parks it and takes the inode reference. */
void op_enter(struct op *op);

/* Makes an entered op late, and one that follows a close, unless it is that already. */
void op_follow_close(struct op *op);

/* Inside the monitor, exactly once. `reason` (NULL: the error's own text) goes to .errors. */
void op_complete(struct op *op, enum error error, const char *reason);

/* The end of op_complete, unless inode_ops.defers_answer. Inside the monitor. */
void op_answer(struct op *op);

/* Outside the monitor, last thing the worker does: replies if complete, else leaves the op parked
 * with its interrupt registered. The op is not the caller's afterwards. */
void op_settle(struct op *op);

void op_ref(struct op *op);
void op_unref(struct op *op);

/* An op's `reply` that says 0 or the error. */
bool op_reply_status(struct op *op);

/* Ends the wait of every parked op (the mount is going). Inside the monitor. */
void op_cancel_all(struct tree *tree);

/* ---- operations on names, directories and small files ---- */

struct node_op {
    struct op op;
    char name[256];
    struct text text;       /* render's result. */
    struct listing listing; /* list's result. */
    struct slice input;     /* store's input; lies in input_text. */
    struct text input_text;
    struct inode *found;  /* lookup's and make's result: one reference. */
    struct inode **finds; /* Set: that alone is wanted, and nobody is asked. */
    struct stat found_stat;
    struct open_file *file;          /* Being opened or read; may be NULL. */
    int flags;                       /* open(2)'s. */
    uid_t uid;                       /* Who opens. */
    pid_t thread;                    /* Who makes a directory, or opens. */
    pid_t process;                   /* For open_file.process. */
    const struct inode_class *makes; /* See partition_make. */
    bool by_maker;                   /* See restore_is_by_maker. */
    bool only_checks;       /* store: says what it would be refused for, and changes nothing. */
    bool overwrites;        /* store: opened without O_APPEND. make_file: with O_TRUNC. */
    bool may_go_on;         /* The check is of a write(2): more may follow. */
    bool seems_whole;       /* That write is no full buffer, so it may be its program's last. */
    bool is_resolved;       /* store: the input is what the program before gave value_resolve. */
    enum creation creation; /* Of a lookup: see restore_creation. */
    void (*truncated)(struct node_op *op);                  /* See file_ops.truncate. */
    void (*opens)(struct node_op *op, struct inode *inode); /* Set: what was found is opened too. */
    char topic_name[256];                                   /* The topic that is changed, */
    char program[WRITER_TEXT_BYTES + 16]; /* and who deletes it, for the cluster's events. */
    char moves_to[256];                   /* The new name of a rename, */
    const struct inode *moves_into;       /* and its directory; only compared. */
    char reason[400];                     /* Why it failed, "" : the error says it. */
    uint64_t number;                      /* For the class. */
    int64_t value;                        /* The same. */
    struct client_request request;        /* The one under way, or answered. */
    struct procedure procedure;           /* These two: see node_op_spawn. */
    void (*run)(struct node_op *op);
    struct op_state *states;           /* See node_op_state. */
    void (*start)(struct node_op *op); /* These two: see node_op_run. */
    enum need need;
    /* Opens a follower that must miss no record. Unless the count is 0, it begins at these offsets
     * and not where its name says. May be NULL. */
    const struct next_offsets *offsets;
    bool must_be_current;   /* An open fails unless the file shows every acknowledged record. */
    int64_t retry_until_ms; /* Monotonic; 0: nothing was retried yet. */

    bool may_go_back; /* These two are for fs/tree/sent_back.h. */
    bool needs_name;
    struct range_lock range; /* For range_lock_run. */
};

/* Zeroed and begun. `fuse` may be NULL. */
struct node_op *node_op_new(struct tree *tree, struct fuse_req *fuse, struct inode *inode,
                            const char *verb, bool (*reply)(struct op *op));

static inline struct node_op *node_op_of(struct op *op)
{
    return container_of(op, struct node_op, op);
}

/* Runs `start` inside the monitor and settles the op; ESTALE when what the inode stands for is
 * gone, EACCES or ENOENT when the caller may not do to it what the op needs, EPERM when `start` is
 * NULL. Outside the monitor. */
void node_op_run(struct node_op *op, enum need need, void (*start)(struct node_op *op));

/* A kind's private part of an op, for code without a stack, such as the paths of records. */
struct op_state_class {
    size_t size;
    void (*cancel)(void *state); /* Stops the work that the op waits for. May be NULL. */
    void (*done)(void *state);   /* Frees what it holds. Any thread; may be NULL. */
};

/* Finds the op's state of that class, or makes a zeroed one. NULL: out of memory, and the op is
 * complete. */
void *node_op_state(struct node_op *op, const struct op_state_class *class);

/* Whether the flags of an open(2) ask to write or to empty the file. */
static inline bool node_op_opens_to_change(const struct node_op *op)
{
    return (op->flags & O_ACCMODE) != O_RDONLY || (op->flags & O_TRUNC);
}

/* The end of inode_ops.found. */
void node_op_found_end(struct node_op *op);

/* Completion: with the found inode (its reference is taken over; NULL means out of memory); with an
 * error; with an error and a printf-formatted reason. */
void node_op_found(struct node_op *op, struct inode *found);
void node_op_done(struct node_op *op, enum error error);
void node_op_fail(struct node_op *op, enum error error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* ---- ops that wait ---- */

/* Goes on with `run` as the op's procedure (base/procedure.h), unless the op is cancelled first.
 * If the procedure itself calls this, `run` follows its present function.
 *
 * A cancel completes the op at once, and the procedure ends later. Until then the op, its inode
 * and the tree's memory stay, but op->file and op->found may be gone. So an await that takes an op
 * returns false or NULL if the op is complete, whether it was cancelled or has failed. Its caller
 * then only frees what it holds. An await without a result completes the op. */
void node_op_spawn(struct node_op *op, void (*run)(struct node_op *op));

bool node_op_pause_await(struct node_op *op, int64_t delay_ms);

/* A zeroed array that lives as long as the procedure. NULL: the op has failed. */
void *node_op_allocate(struct node_op *op, size_t count, size_t size);

/* Runs the class's `render`, as a procedure if it waits. */
void node_op_render(struct node_op *op, const struct inode_class *class);

/* Replaces op->request, and returns its body with the defaults of the message. The body may point
 * into the stack, the op and its inode, but not into the catalog. */
void *node_op_request(struct node_op *op, int16_t api_key, int16_t version);

/* Copies the name of the inode's topic to op->topic_name. It differs from the inode's own name if
 * the topic came back from the trash under another one. False: the op has failed with ESTALE. */
bool node_op_copy_topic_name(struct node_op *op);

/* Sends that request to the cluster, and returns the response. Without one the op fails. */
const void *node_op_response_await(struct node_op *op);

/* Sends it to the target that the caller has set. A failure is left in request.error. */
bool node_op_send_await(struct node_op *op, int64_t timeout_ms);

/* The user whose rights are checked for the op's requests. */
struct slice node_op_user(const struct node_op *op);

/* Completes with a Kafka error code of a response; its message is the reason. Nothing happens and
 * false is returned when the code is 0. */
bool node_op_refused(struct node_op *op, int16_t error_code, struct slice message);

/* The same for what adds partitions: a policy it violates is the quota (EDQUOT). */
bool node_op_creation_refused(struct node_op *op, int16_t error_code, struct slice message);

#endif
