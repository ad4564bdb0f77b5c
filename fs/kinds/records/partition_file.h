/* SPDX-License-Identifier: Apache-2.0 */
/* Partition files: extent, opening and reading of `topic/N` and of the views `topic/N@SEL`. */
#ifndef FS_PARTITION_FILE_H
#define FS_PARTITION_FILE_H

#include "fs/kinds/records/appender.h"
#include "fs/kinds/records/foreign_read.h"
#include "fs/kinds/records/replica.h"
#include "fs/kinds/records/text_cache.h"
#include "fs/kinds/records/text_reader.h"

extern const struct file_ops partition_file_ops; /* partition_ops.c */
extern const struct inode_class partition_class; /* TOPIC/N */
extern const struct inode_class view_class;      /* TOPIC/N@SEL */

/* The state of an open partition file. */
struct partition_file {
    struct appender appender;
    /* An ftruncate(2) was refused. The next write is the whole file again, from an editor
     * that does not look (vim). */
    atomic_bool rewrites;
    bool pins;             /* See foreign_file.h. */
    struct polled *polled; /* See poll.h. NULL: it was not polled. */
    int32_t ask_bytes;     /* The fetch size for a remote leader; grows while reading goes on. */
    int64_t round_trip_ms; /* The last fetch took so long. */
    struct foreign_reader foreign;
    struct client_place place; /* On a foreign cluster use open_file_place. */

    /* Around the reader; the monitor may be entered while it is held. */
    pthread_mutex_t reading;
    struct text_reader reader;
    struct text_cache cache;
    struct codec_context decoders;
    uint64_t text_base;   /* The text position of position 0. */
    int64_t first_offset; /* The start of a view, else -1, */
    int64_t limit_offset; /* and where it ends; INT64_MAX: with the partition. */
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

/* The readers below `.follow` share an inode. Any other shares its place with the counts of its own
 * inode. Inside the monitor. */
static inline struct client_place *open_file_place(const struct open_file *file)
{
    return file->inode->class->follows ? &partition_file_of(file)->place
                                       : &records_of(file->inode)->place;
}

/* On a node (read_cut.c), inside the monitor: the reader relies on the records before `offset`, of
 * which none is newer than `epoch`. After a setback it reads no more until that is checked. */
void open_file_rely(struct tree *tree, struct open_file *file, int64_t offset, int32_t epoch);
bool open_file_is_set_back(struct tree *tree, const struct open_file *file);

/* Puts the position of a format's reader into the hand-over store. */
void kept_mark(struct tree *tree, struct open_file *file);
/* The same for the inode's anchor, which is known anew. Inside the monitor. */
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

/* Where the partition begins now, in the file's text. False while that is not known. Inside the
 * monitor. */
bool partition_file_start(struct tree *tree, struct inode *inode, uint64_t *ret_text,
                          int64_t *ret_offset);

/* The inode that a fresh look-up of a partition file's name gives, in place of `inode`, whose
 * reference is taken over. When the log's start has moved since the positions were fixed, they are
 * fixed anew, so that the size is what can be read; whoever reads the file keeps `inode` and with
 * it his positions. The number is then another one, unless somebody reads the file: `tail -F` would
 * begin again. Inside the monitor. */
struct inode *partition_file_renew(struct tree *tree, struct inode *inode);

/* Makes position 0 the start of now. No reader may have begun. Inside the monitor. */
void partition_file_rebase(struct tree *tree, struct inode *inode);

/* Sets st_size, and st_blocks for a file without holes. */
void stat_set_size(struct stat *stat, uint64_t size);

/* Whether somebody reads the file, or counts it. Inside the monitor. */
bool partition_file_is_read(struct tree *tree, const struct inode *inode);

/* False for a moment after the node started: it does not know yet which of its replica's records
 * are committed, and would show too few. A node that is cut off from the others shows what it knows
 * soon. Inside the monitor. */
bool partition_file_is_settled(struct tree *tree, struct inode *inode);

/* Where an open file begins and ends in the text view, after node_op_look. Inside the monitor. */
enum error partition_file_open(struct tree *tree, struct open_file *file);

enum {
    /* How old what a leader said may be when a file is looked at, and how long it is waited for:
     * longer than a dead leader takes to be replaced, shorter than anybody waits for `ls`. */
    PARTITION_STAT_AGE_MS = 500,
    PARTITION_STAT_WAIT_MS = 3000,
};

/* Where an open file's reader gets batches from: this node's replica, or what its leader sent. */
struct partition_source {
    struct text_source source;
    struct open_file *file; /* NULL: no reader gets the records. */
    struct tree *tree;
    struct inode *inode;
    bool is_elsewhere; /* Only what was given is looked at, and the monitor is not entered. */
    bool given;        /* The next seven say what is behind `wanted`. */
    uint64_t text_end; /* Of this node's replica, when it was looked at last. */
    uint64_t wanted;   /* Text position: what was given, and what is to be asked for; */
    struct text_anchor wanted_anchor; /* the same among the records. */
    uint64_t found;                   /* Where that is by now. */
    struct text_piece *piece;         /* Owned; NULL: `wanted` is the end. */
    uint64_t batch_text;
    uint64_t text_start;
    bool at_end;
    bool starved; /* Result: reading goes on once the leader was asked for `wanted`, or the log is
                     here. */
    bool lacks_piece; /* Starved, because a piece from the bucket is not here. */
};
void partition_source_init(struct partition_source *from, struct tree *tree,
                           struct open_file *file);

/* After lacks_piece: looks for `wanted` in this node's replica, so that its piece is downloaded.
 * Sets `miss` if that piece is not there. Inside the monitor. */
enum error partition_source_await(struct partition_source *from, struct log_lookup *lookup,
                                  struct failure *miss);

/* As text_reader_read, under partition_file_of(file)->reading; starved it gives what there was
 * before. Outside the monitor. */
enum error partition_source_read(struct partition_source *from, struct open_file *file,
                                 uint64_t position, uint8_t *out, size_t size, size_t *ret_size);

/* Fills partition_file_of(file)->cache with `size` bytes from `position` on, or fewer; what goes
 * wrong is told by the read that wants them. Under file->reading. */
void partition_source_fill(struct partition_source *from, struct open_file *file, uint64_t position,
                           size_t size);

/* A read came upon a damaged batch at or soon behind that text position: if it is this node's
 * replica that is damaged, that is seen to. Outside the monitor. */
void partition_file_suspect(struct tree *tree, struct inode *inode, uint64_t text_position);

/* Of views: their places, to look for; the search in this node's replica; what was found. */
void view_places(struct tree *tree, const struct inode *inode, struct remote_look *look);
enum error view_places_find(struct tree *tree, struct inode *inode, struct remote_look *look,
                            struct log_lookup *lookup);
void view_looked(struct inode *inode, const struct remote_look *look);

/* The place a selector means, for a leader elsewhere to find. */
struct selector;
struct remote_place place_elsewhere(const struct selector *selector);

/* A file with a format was gone through from where it begins now. Inside the monitor. */
void partition_file_counted(struct inode *inode, uint64_t size);

/* Starts CreatePartitions on behalf of the op; false when the op is complete already. */
bool topic_grow(struct node_op *op, const char *topic, int32_t count,
                void (*answered)(struct node_op *op));
/* For `answered`. True: the op is complete. */
bool topic_growth_refused(struct node_op *op);

#endif
