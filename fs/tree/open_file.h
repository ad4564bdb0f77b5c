/* SPDX-License-Identifier: Apache-2.0 */
/* What one open(2) or opendir(2) holds between its operations. */
#ifndef FS_OPEN_FILE_H
#define FS_OPEN_FILE_H

#include "base/text.h"
#include "fs/formats/blob.h"
#include "fs/formats/lines.h"
#include "fs/formats/listing.h"
#include "fs/formats/value.h"
#include "fs/kinds/records/text_cache.h"
#include "fs/kinds/records/text_reader.h"
#include "fs/tree/inode.h"
#include "fs/tree/late.h"

#include <pthread.h>
#include <stdatomic.h>
#include <sys/types.h>

/* What a partition's topic wants of a batch, as last seen. */
struct append_settings {
    int32_t batch_bytes_max; /* max.message.bytes. */
    size_t line_bytes_max;   /* The longest value that fits a batch of that size alone. */
    enum codec codec;
    int32_t level;
    bool append_time;
    bool compacted;
    int64_t timestamp_before_max_ms;
    int64_t timestamp_after_max_ms;
};

struct open_file {
    struct list link;       /* In tree->open_files; inside the monitor. */
    struct inode *inode;    /* Referenced. */
    uint64_t kernel_number; /* By which the kernel names it. */
    struct file_owner *owner;
    struct principal *caller; /* Who opened it: see fs/tree/guard.h. */
    /* The generation of the access rules by which he may read and write it; 0: not looked at. */
    atomic_uint_fast64_t may_read, may_write;
    bool is_writable;
    bool keeps_positions; /* It is read, or written where its user says. */
    bool is_rendered;     /* `text` is what reading gives. */
    pid_t opener;         /* The thread whose open(2) it was. */
    /* A small file of a topic that is being put back: see fs/tree/restore.h. */
    bool is_restored;
    bool is_relisted; /* A directory of another life: its names are to be listed again. */
    bool is_kept;     /* These three: see fs/tree/kept.h. What is written down of its line. */
    uint32_t kept_turn;
    size_t kept_size;
    uint64_t written_request; /* The last write(2) that the program before has carried out, */
    uint64_t written_bytes;   /* and its result. */

    /* Its ftruncate(2) was refused: what is written next is the whole file again, from an editor
     * that does not look (vim). */
    atomic_bool rewrites;

    /* Where a write without O_APPEND appends though others have added records meanwhile: the end as
     * this file was last told it, and the end of its own last write. Any thread. */
    _Atomic uint64_t end_told;
    _Atomic uint64_t written_to;

    struct polled *polled; /* See fs/kinds/records/poll.h. NULL: it was not polled. */

    /* That of the kernel, and those of reads under way that it no longer waits for. Any thread. */
    atomic_uint holds;
    int32_t ask_bytes; /* What is asked of a leader elsewhere; grows while reading goes on. */

    /* Around the reader; the monitor may be entered while it is held. */
    pthread_mutex_t reading;
    struct text_reader reader;
    struct text_cache cache; /* Of partition files. */
    struct codec_context decoders;
    uint64_t text_base;   /* The text position of position 0. */
    int64_t first_offset; /* Of a view: where it begins, else -1, */
    int64_t limit_offset; /* and where it ends; INT64_MAX: with the partition. */

    /* Around what is being written; may be taken inside the monitor, never the other way round. */
    pthread_mutex_t writing;
    struct lines lines;
    struct record_input input;   /* Of files with a format: the line under way. */
    _Atomic uint64_t line_count; /* Taken so far. */
    /* Of stored batches: these keep their offsets, and the log ends here; -1: they get new ones. */
    int64_t restored_to;
    struct value value; /* Of small files. */
    struct blob blob;   /* Of blobs: the record under way, whose bytes are in `lines`. */
    struct codec_context encoders;
    struct append_settings settings;
    /* The thread whose write(2) left the line begun; 0 unless the kernel may have cut that write in
     * pieces and this was not its last. Of blobs the last one that wrote. */
    pid_t cut_writer;

    /* Inside the monitor. `late.inode` is set once a close has left the store to the release. */
    struct late_store late;

    /* Small files: the contents as they were at open. */
    struct text text;
    struct listing listing;        /* Directories. */
    struct worker *worker;         /* See fs/kinds/work/worker.h; NULL: none. */
    struct tx *tx;                 /* See fs/kinds/transactions/tx.h; NULL: none. */
    struct all_reader *all_reader; /* See fs/kinds/all/all_reader.h; NULL: none. */
    struct all_writer *all_writer; /* See fs/kinds/all/all_writer.h; NULL: none. */
    /* The partition's file that its lines go to; NULL: its own. Any thread. */
    struct inode *_Atomic appends_to;
};

static inline struct inode *open_file_target(struct open_file *file)
{
    struct inode *part = atomic_load(&file->appends_to);
    return part != NULL ? part : file->inode;
}

/* How many files a user has open; there while it has any. */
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

/* Inside the monitor. Accepts NULL. While it is held the struct, its reader and its inode stay. */
void open_file_free(struct tree *tree, struct open_file *file);

/* Whether reading it waits at the end: a range that was named has an end. */
static inline bool open_file_follows(const struct open_file *file)
{
    return file->inode->class->follows && file->limit_offset == INT64_MAX;
}

/* Any thread that knows it to be there. */
void open_file_hold(struct open_file *file);
/* Inside the monitor, or outside. */
void open_file_release(struct tree *tree, struct open_file *file);
void open_file_release_outside(struct tree *tree, struct open_file *file);

#endif
