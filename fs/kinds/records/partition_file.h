/* SPDX-License-Identifier: Apache-2.0 */
/* Partition files: extent and opening of `topic/N` and of the views `topic/N@SEL`. */
#ifndef FS_PARTITION_FILE_H
#define FS_PARTITION_FILE_H

#include "fs/kinds/records/appender.h"
#include "fs/kinds/records/inode_records.h"
#include "fs/kinds/records/kept_place.h"
#include "fs/kinds/records/read_memory.h"
#include "fs/kinds/records/text_cache.h"
#include "fs/kinds/records/text_reader.h"
#include "fs/kinds/records/told_ends.h"

extern const struct file_ops partition_file_ops; /* partition_ops.c */
extern const struct inode_class partition_class; /* TOPIC/N */
extern const struct inode_class view_class;      /* TOPIC/N@SEL */

/* The state of an open partition file. */
struct partition_file {
    struct appender appender;
    /* An ftruncate(2) was refused. The next write is the whole file again, from an editor
     * that does not look (vim). */
    atomic_bool rewrites;
    struct told_ends told; /* See rewrite.h. Under the appender's `writing` lock. */
    bool pins;             /* See pinned_file.h. */
    struct polled *polled; /* See poll.h. NULL: it was not polled. */
    struct source_cursor cursor;
    struct holder holder;
    atomic_size_t measured_bytes; /* What the reader held when the holder was last counted. */
    atomic_size_t unpacked_bytes; /* See unpacking.wanted. */
    bool has_program;             /* It is open for a program, and not for a count. */
    bool is_counted;              /* A count of its inode has ended since it was opened. */
    bool must_miss_nothing;       /* See reader_must_miss_nothing. */
    bool has_met_end;             /* Noted only where followers wait through watches. */
    int64_t read_to_offset;       /* With has_met_end: no record before it is left to read. */

    /* Around the reader; the monitor may be entered while it is held. */
    atomic_uint cold_reads; /* They may hold `reading` while they wait for the disk. */
    pthread_mutex_t reading;
    struct text_reader reader;
    struct text_cache cache;
    struct codec_context decoders;
    struct kept_places places;
    struct mark waited_at; /* The last start of a follower's read between two records. */
    bool has_begun;        /* It was read, or comes from the previous program. */
    _Atomic uint64_t read_from, read_to; /* The bytes of the last read(2) that got any. */
    uint64_t log_start_text;             /* Where the log began when the layout was fixed. */
    bool is_compacted;                   /* The log was when the file was opened. */
    int64_t opened_ns;                   /* Monotonic. Its byte positions are those of that time. */
    uint64_t text_base;                  /* The text position of position 0. */
    int64_t first_offset;                /* The start of a view, else -1, */
    int64_t limit_offset;                /* and where it ends; INT64_MAX: with the partition. */
};

static inline struct partition_file *partition_file_of(const struct open_file *file)
{
    return file->state;
}

/* Whether reading it waits at the end: a range that was named has an end. */
static inline bool open_file_follows(const struct open_file *file)
{
    return file->inode->class->follows && partition_file_of(file)->limit_offset == INT64_MAX;
}

/* Whether the file that the op opens fails when its next record was deleted. Readers on a mount,
 * and followers of `topicfs files`, go on at the log's start instead. */
bool reader_must_miss_nothing(const struct node_op *op, bool follows);
/* Whether a caller of the door, or the mount's operator, has asked for outdated records. */
bool reader_accepts_stale(const struct node_op *op);

/* Opens a new file's cursor. Inside the monitor. */
void partition_file_connect(struct tree *tree, struct open_file *file);

/* Puts the inode's anchor into the hand-over store. Inside the monitor. */
void kept_anchor(struct kept *kept, const struct inode *inode);
/* Takes the anchors of the previous program, before its inodes. Inside the monitor. */
void partition_anchors_resume(struct tree *tree);

/* The number of a partition file's bytes, and whether the log could be opened. Moves the inode's
 * base when it is not set. */
enum error partition_file_extent(struct tree *tree, struct inode *inode, uint64_t *ret_size);

/* The size that a look-up states for a file that has to be counted, so that open(2) need not wait.
 */
#define VIEW_SIZE_UNKNOWN (INT64_C(1) << 46)

/* For inode_ops.found. The size of "0@7:8" is the length of one record, so even a look-up needs
 * READ. True: the op is complete. */
bool selection_is_refused(struct node_op *op);

/* Whether a thread asks through a descriptor that it has opened only to append. It need not wait
 * until the file is counted: fopen(3) with "a" asks for the end, which means nothing then. */
bool is_by_appender(const struct node_op *op);

/* inode_ops.xattrs of partitions and topics (xattr.c). */
void records_xattrs(struct tree *tree, struct inode *inode, const struct principal *caller,
                    struct text *pairs);
void partition_getxattr(struct node_op *op);

/* A directory with a topic's partitions (partition_names.c): the look-up of N or N@SEL, as an inode
 * of one of the classes, and the list of all N. Without `whole` N is N@end. The topic is there. */
void partition_lookup(struct node_op *op, const struct inode_class *whole,
                      const struct inode_class *selection);
void partitions_list(struct node_op *op);

/* touch N: adds partition N, which must be the next, but for whoever puts a copy of the topic back
 * in whatever order: then those before it are added too. */
void partition_make(struct node_op *op, const struct inode_class *whole);

/* Whether SEL is a place or a range. */
bool view_name_valid(struct tree *tree, const char *selector);

/* The inode that a fresh look-up of a partition file's name gives, in place of `inode`, whose
 * reference is taken over. When the log's start has moved since the positions were fixed, they are
 * fixed anew under another number, so that the size is what can be read. Readers keep `inode`, and
 * with it their positions. Inside the monitor. */
struct inode *partition_file_renew(struct tree *tree, struct inode *inode);

/* The facts of a partition that decide at which bytes its records lie in a file. */
struct layout {
    int32_t index;
    int64_t first_offset; /* Where a selection begins, or 0. */
    int64_t log_start_offset;
    uint64_t text_start;
    bool is_compacted;
};

/* Different layouts have different codes. 0: no record was removed. These three run inside the
 * monitor. */
uint64_t layout_code(struct tree *tree, const struct inode *inode, const struct layout *layout);
/* Gives the inode the number for this code. A holder's inode keeps its number. So does one whose
 * number a thread was just told, because cp compares the numbers before and after open(2). */
void layout_number_set(struct inode *inode, uint64_t code);
/* Does both for the present layout of one partition. */
void partition_file_renumber(struct tree *tree, struct inode *inode);

/* Makes position 0 the start of now. No reader may have begun. Inside the monitor. */
void partition_file_rebase(struct tree *tree, struct inode *inode);

/* Sets st_size, and st_blocks for a file without holes. */
void stat_set_size(struct stat *stat, uint64_t size);

/* Whether somebody reads the file, or counts it. Inside the monitor. */
bool partition_file_is_read(struct tree *tree, const struct inode *inode);

/* The same, or another thread may be about to open an inode that readers pin. */
bool partition_file_is_taken(struct tree *tree, const struct inode *inode, pid_t thread);

/* Where an open file begins and ends in the text view, after node_op_look. Inside the monitor. */
enum error partition_file_open(struct tree *tree, struct open_file *file);

/* How old a leader's answer may be for stat(2). */
enum { PARTITION_STAT_AGE_MS = 500 };

/* A selection's places to look for, and the results. */
void view_places(struct tree *tree, const struct inode *inode, struct source_find *find);
void view_looked(struct inode *inode, const struct source_find *find);

/* Checks an offset of node_op.offsets against the ends of its log. STALE, with op->reason. */
enum error view_offset_check(struct node_op *op, int32_t partition, int64_t offset,
                             int64_t log_start, int64_t log_end);

/* The place that a selector means. */
struct selector;
struct source_place selector_place(const struct selector *selector);

/* A file with a format was gone through from where it begins now. Inside the monitor. */
void partition_file_counted(struct inode *inode, uint64_t size);

/* Raises the number of partitions of the op's topic to `count`. */
bool topic_grow_await(struct node_op *op, int32_t count);

#endif
