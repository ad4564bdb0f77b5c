/* SPDX-License-Identifier: Apache-2.0 */
/* Reads from a foreign cluster: the link may be slow, and a thousand files may be open.
 *
 *   turn --> TextRead, or the next piece (next_piece.h) --> walk --> the file holds the piece
 *                     '-- the end of a followed file: a watch          '-- idle, or others need
 *                                                                          the memory: it rests
 *
 * Inside the monitor. */
#ifndef FS_FOREIGN_READ_H
#define FS_FOREIGN_READ_H

#include "base/error.h"
#include "base/executor.h"

#include <stddef.h>

struct open_file;
struct read_op;
struct tree;

/* The state of the whole mount. */
struct foreign_readers {
    struct tree *tree;
    struct list holding; /* struct foreign_reader.link, by their last fetch. */
    size_t held_bytes;
    uint32_t streaming_count;
    uint32_t next_piece_count;
    struct timer sweep;
    struct list asking; /* struct read_op.turn_link: these have their turn. */
    uint32_t asking_count;
    struct list queued;
};

/* The state of an open partition file. */
struct foreign_reader {
    struct list link;
    struct open_file *file;
    size_t held_bytes;
    bool is_streaming;       /* It is holding, and its last piece followed the one before. */
    uint64_t swept_position; /* Where it was at the last sweep. UINT64_MAX: it has fetched since. */
    int64_t next_offset;     /* Behind its last piece; 0: there was none. */
    int32_t batch_bytes;     /* The size of a batch in that piece. */
    struct next_piece *next; /* NULL: none was asked for. */
    bool has_met_end;
    int64_t read_to_offset; /* With has_met_end: no record before it is left to read. */
};

void foreign_readers_init(struct foreign_readers *readers, struct tree *tree);

/* These two also accept a file of a node's tree. */
void foreign_reader_init(struct foreign_reader *reader, struct open_file *file);
void foreign_reader_close(struct tree *tree, struct foreign_reader *reader);

/* False: the read is queued, and read_ask comes again in its turn or at its deadline. */
bool foreign_read_begin(struct read_op *read);
/* Gives the turn on, or leaves the queue. It accepts any read. */
void foreign_read_end(struct read_op *read);

/* How much the file asks for next. */
int32_t foreign_read_bytes(struct read_op *read);

/* The read has got from.piece, which took `took_ms`. */
void foreign_read_arrived(struct read_op *read, int64_t took_ms);

/* After a walk: counts the memory that the file holds, and frees that of others if need be. */
void foreign_read_walked(struct read_op *read, bool is_at_end);

/* Whether the read is at the end without asking. False on a node. */
bool foreign_end_is_known(struct read_op *read);

/* At the end of a followed file. read_ask comes when there may be more. */
void foreign_read_wait(struct read_op *read);

/* Whether a follower outlasts this failure. */
bool foreign_read_is_patient(const struct read_op *read, enum error error);

#endif
