/* SPDX-License-Identifier: Apache-2.0 */
/* The state of a reader, for all_reader.c and all_file.c. Inside the monitor. */
#ifndef FS_ALL_READER_STATE_H
#define FS_ALL_READER_STATE_H

#include "fs/kinds/all/all_stream.h"

/* Merging `range` gives the stream's bytes from `position` on. */
struct checkpoint {
    struct range *range; /* NULL: there is none. */
    uint64_t position;
};

struct all_reader {
    struct all_stream_owner owner;
    struct tree *tree;
    struct open_file *file;
    struct range *range; /* From where to where it was read, or is to be. */
    struct all_stream *stream;
    bool follows;        /* At the end a read waits for the next record. */
    bool as_they_come;   /* The stream has no end. */
    bool is_over;        /* The stream has given all it has. */
    bool end_was_told;   /* The last read gave nothing. */
    bool reading;        /* From the stream, */
    bool passing;        /* and what comes is passed over. */
    struct list waiting; /* struct read_op, in the order they came. */
    uint8_t *window;
    size_t window_size;
    /* The door has many followers, which never step back. Their window holds one read of this
     * size, so the stream is never ahead of them. 0 for other readers. */
    size_t exact_size;
    uint64_t end;                 /* The position behind the window. */
    uint64_t given_to;            /* Where the last read ended. */
    uint64_t end_request;         /* The kernel's number for the read that was told the end. */
    uint64_t shift;               /* A follower's position in the stream, minus that in the file. */
    uint64_t merged_before;       /* Where the window of the previous program ended. */
    struct checkpoint checkpoint; /* Not behind any read that the kernel may repeat. */
    struct checkpoint candidate;  /* Takes its place when a read begins behind it. */
    bool is_merged;               /* `range` ends at merged_to(). */
    bool has_failed;              /* The last read of the stream has. */
    bool has_moved;               /* The stream has, since the last candidate. */
    bool is_kept;                 /* The hand-over store is up to date. */
    struct node_op *look;         /* Asks where the partitions end now; NULL: not under way. */
    struct timer timer;           /* Looks for partitions that were added. */
};

#endif
