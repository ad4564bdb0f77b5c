/* SPDX-License-Identifier: Apache-2.0 */
/* The state of one open(2) or opendir(2) between its operations. */
#ifndef FS_OPEN_FILE_H
#define FS_OPEN_FILE_H

#include "base/text.h"
#include "fs/formats/listing.h"
#include "fs/process/last_close.h"
#include "fs/tree/inode.h"
#include "fs/tree/late.h"

#include <stdatomic.h>
#include <sys/types.h>

struct fuse_pollhandle;

enum { WRITER_BUFFER_BYTES_MIN = 1024 /* That of musl's stdio. */ };

struct open_file {
    struct list link;           /* In tree->open_files; inside the monitor. */
    struct inode *inode;        /* Referenced. */
    const struct file_ops *ops; /* The class's; all are NULL for a directory. */
    void *state;                /* Private to `ops`. */
    uint64_t kernel_number;     /* By which the kernel names it. */
    struct file_owner *owner;
    struct principal *caller; /* The user that opened it: see fs/tree/guard.h. */
    /* The generation of the access rules by which he may read and write it; 0: not looked at. */
    atomic_uint_fast64_t may_read, may_write;
    _Atomic uint64_t roster_id; /* See fs/tree/activity.h; 0: the client is not known yet. */
    bool is_writable;
    bool skips_flush;     /* Set by `init`: its file_ops.flush only checks, and stores nothing. */
    bool is_buffered;     /* Its writes are answered early, so a close(2) may wait for them. */
    bool keeps_positions; /* It is read, or written where its user says. */
    bool needs_name;      /* See sent_back_would_stop. */
    bool is_rendered;     /* `text` is what reading gives. */
    pid_t opener;         /* The thread whose open(2) it was. */
    pid_t process;        /* The opener's, if it holds a layout (held_inode.h); else 0. */
    bool is_looked_up_again;   /* By the opener: see is_by_appender. */
    bool is_relisted;          /* A directory whose names this program has not listed yet. */
    bool is_kept;              /* See fs/tree/kept.h. */
    uint64_t written_request;  /* The last write(2) that the program before has carried out, */
    uint64_t written_bytes;    /* and its result. */
    _Atomic uint64_t end_told; /* The size that this file was last told. Any thread. */
    atomic_bool was_read;
    atomic_bool gets_pages; /* It may be read through the page cache: see splice_is_refused. */
    /* The kernel may have taken the size 0 through this file: see splice_note_use. */
    atomic_bool has_lowered_size;
    atomic_bool seeks; /* The program has sought the end, or has begun to read behind the start. */

    /* Its release may store something, such as a last line without a newline. Any thread. */
    atomic_bool is_unended;
    /* The last process that left a line or a value unfinished, and its thread. Any thread. */
    _Atomic pid_t writer, writer_thread;
    /* The last write looks like a full buffer, and its process has not closed the file since. */
    atomic_bool expects_more;
    atomic_bool is_closed_by_opener; /* Known only while its inode has another open file. */

    /* One for the kernel, and one for each interrupted read that still runs. Any thread. */
    atomic_uint holds;

    /* Inside the monitor. */
    uint8_t lock;                        /* LOCK_SH or LOCK_EX of flock(2); 0: none. */
    struct fuse_pollhandle *poll_handle; /* NULL: no program waits in poll(2). */
    /* `late.inode` is set once a close has left the store to the release. */
    struct late_store late;

    size_t counted_bytes;   /* See open_file_count. */
    struct text text;       /* Small files: the contents as they were at open. */
    struct listing listing; /* Directories. */
};

/* Counts a user's open files. It is freed with the last one. */
struct file_owner {
    struct list link; /* In tree->file_owners. */
    uid_t uid;
    uint32_t open_files;
};

/* Zeroed with a reference on the inode, put into tree->open_files, counted for its user, open for
 * its owner (caller: NULL). Inside the
 * monitor. OUT_OF_MEMORY; TOO_MANY_OPEN_FILES when the mount holds topicfs.mount.open.files.max, or
 * this user half of that (the node's own user and root may have all: they can look what is wrong).
 */
enum error open_file_new(struct tree *tree, struct inode *inode, uid_t uid,
                         struct open_file **ret_file);

/* Counts the file in the account, after its text or its listing has changed. The rest of a reader's
 * memory is that of its holder. One thread at a time. */
void open_file_count(struct open_file *file);

/* Whether memory is too short for a user's open. `reason` has REASON_BYTES. Inside the monitor. */
bool open_file_lacks_memory(struct tree *tree, const struct inode *inode, bool reads, char *reason);

/* The same for the text that an open for reading has rendered. */
bool open_file_lacks_memory_for_text(const struct open_file *file, const struct text *text,
                                     char *reason);

/* Such a file is never refused for memory. */
bool inode_tells_of_memory(const struct inode *inode);

#define OPEN_FILES_REASON                                                                          \
    "topicfs.mount.open.files.max, or one user's half of it, is reached: close files or raise it"

/* Inside the monitor. Accepts NULL. While it is held the struct, its state and its inode stay. */
void open_file_free(struct tree *tree, struct open_file *file);

/* For file_ops.open: makes op->file as op->flags say. NULL: the op has failed and is complete. */
struct open_file *open_file_begin(struct node_op *op, struct inode *inode);

/* Says once how a new file is used. */
void open_file_set_use(struct open_file *file, bool is_writable, bool needs_name);

/* For file_ops.open of a file that can only be read. True: the op was refused and is complete. */
bool open_file_refuses_writing(struct node_op *op);

/* Whether close(2) may store what was written. */
bool open_file_has_flush(const struct open_file *file);

/* Whether the thread may belong to the process that opened the file, or to the one that left a line
 * unfinished. Others have only inherited the file. These two read /proc: outside the monitor. */
bool open_file_is_used_by(const struct open_file *file, pid_t thread);

/* Whether the close(2) in which the thread waits is the last, as far as the node can tell. That is
 * enough to report an unfinished line, but not to store it. */
bool open_file_close_seems_last(struct tree *tree, struct open_file *file, pid_t closer);

/* close_kind_of for this file, whose flush is at hand. Outside the monitor. */
enum close_kind open_file_close_kind(struct tree *tree, struct open_file *file, pid_t closer,
                                     pid_t last_child);

/* Any thread, while the kernel has the file. */
void open_file_set_unended(struct tree *tree, struct open_file *file, bool is_unended);

/* Wakes the programs that wait for the file in poll(2). Inside the monitor. */
void open_file_wake(struct tree *tree, struct open_file *file);

/* Any thread that knows it to be there. */
void open_file_hold(struct open_file *file);
/* Inside the monitor, or outside. */
void open_file_release(struct tree *tree, struct open_file *file);
void open_file_release_outside(struct tree *tree, struct open_file *file);

#endif
