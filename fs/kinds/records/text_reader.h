/* SPDX-License-Identifier: Apache-2.0 */
/* Reading a partition's records as bytes through one open file: values, each with a '\n' behind it,
 * or what a format makes of whole records (fs/formats/format.h).
 *
 *   segment file   [ batch | batch | batch ....... | batch ]      slice: what is still to be read
 *                          |<- window ->|                         read in large pieces, checked
 *                            value, value, value                  walk: where the last read ended
 *
 * A read that begins where the last one ended goes on without a look-up. Such a reader is anchored
 * to the records, not to positions: when retention removes the head below it, it goes on at the new
 * log start, once, without a gap in what it returns; when compaction takes
 * records out before or around it, at the next record that is left. Every batch's CRC is
 * checked: damage is an error, never data. One thread at a time, outside the monitor.
 *
 * Partitions are searched by the text of values. A format's records are longer there than here, and
 * nobody knows by how much: marks (fs/kinds/records/marks.h) say which record a position is near,
 * and what lies between is counted and dropped.
 *
 * Another Kafka is searched by offsets. A text position is an offset then, and values are a format
 * like the others (fs/kinds/records/counted.h). */
#ifndef FS_TEXT_READER_H
#define FS_TEXT_READER_H

#include "fs/formats/decoded.h"
#include "fs/kinds/records/marks.h"
#include "fs/kinds/records/text_trail.h"
#include "fs/sources/source.h"
#include "log/log.h"
#include "record/unpacking.h"

struct text_reader {
    bool sequential;           /* next_position and text_position mean something: */
    uint64_t next_position;    /* where in the file the last read ended, and */
    uint64_t text_position;    /* where in the text view that is, */
    struct text_anchor anchor; /* and among the records. */
    bool is_seeking; /* It was placed by a byte position, and has given out nothing since. */
    bool located;    /* The window and what follows belong to text_position. */
    struct batch_window window;
    uint64_t skip_bytes; /* The text before text_position that is still to be dropped. */
    bool walking;
    struct record_walk walk;
    int64_t batch_end;   /* The offset behind the batch that is walked. */
    int64_t next_offset; /* Behind the last record that was begun; -1: none was yet. */
    struct slice value;  /* Of the record being given out. */
    uint64_t line_bytes; /* Of its line, given out or dropped. */
    bool newline_due;    /* Its '\n' was not given out yet. */
    struct text_trail trail;
    /* The file has about so many bytes for each byte of its batches, or more. 0: as many. */
    uint64_t packing;
    uint64_t batch_position; /* The output_position at the start of the batch that is walked, */
    size_t batch_bytes;      /* and its size. 0: there is none. */

    /* Of a format; text_position is then that of the next record to be begun. */
    struct text line;         /* The record's; `value` is what is left of it. */
    uint64_t output_position; /* In the file, of the next byte of a line: below next_position lines
                                 are dropped. At the end it says how large the file is. */
    uint64_t marked_position; /* Of the last mark; UINT64_MAX: positions here are no longer those
                                 that others count. */
    int64_t shown_offset;     /* Of stored batches: behind the last one given out; -1: none was. */
    struct mark latest;       /* Of the record that was begun last, while positions are shared. */
    int64_t counted_from;     /* The offset of the mark where it began. */
    bool restarts;            /* Its place is gone: the next record is the log's first. */
    /* The position of the log's first record is found by the distance to the first mark left. */
    bool measures;
    struct mark log_start, first_left;
};

/* Where a reader gets places from. */
struct text_source {
    struct block_pool *pool;
    struct codec_context *codecs;
    uint64_t base;        /* The text position of position 0. */
    int64_t first_offset; /* Of position 0, where that is a place the user named; -1: log start. */
    int64_t limit_offset; /* Where it ends; INT64_MAX: with the partition. */
    int64_t start_offset; /* The log start when positions were fixed; 0: not known. */
    int64_t end_offset;   /* Of the partition, as seen by `locate`. */
    uint64_t surplus;     /* See inode_records.surplus. */
    bool needs_position;  /* A seek has to give the very bytes of its position, or fail. */
    bool is_compacted;
    bool text_is_offsets; /* Needs a format. The first batch may begin before the position. */
    const struct record_format *format; /* NULL: values. */
    struct record_place place;          /* For the format. */
    struct marks *marks;                /* For the format; may be NULL. */
    struct schema_cursor schemas;       /* For `.decoded`. */
    bool may_wait;                      /* For the disk. */
    struct unpacking unpacking;

    /* Result: there is much to drop before `position`, or `schemas` wants some. The same read goes
     * on afterwards. */
    bool paused;
    bool has_lost_position; /* Result, with STALE: the records at the position were removed. */
    bool is_cold;           /* Result: it has paused because it needs `may_wait`. */
    bool lacks_memory;      /* Result: it has paused because it needs `unpacking.wanted`. */
    int64_t failed_offset;  /* Result, with an error: the first offset not read. -1: not known. */
    enum error failure;     /* Result: set also if the read succeeds with the bytes before it. */
    /* Gives the batches at a point. The reader takes them over. */
    enum error (*locate)(struct text_source *source, const struct source_point *at,
                         struct source_batches *ret_batches);
};

/* Fills `out` from `position` of the file; fewer bytes only at the end or before damage. An error
 * comes only when there is nothing before it. */
enum error text_reader_read(struct text_reader *reader, struct text_source *source,
                            uint64_t position, uint8_t *out, size_t size, size_t *ret_size);

/* These seven are in text_place.c. An unlocated reader begins at the mark, to read `position`. */
void text_reader_begin(struct text_reader *reader, const struct mark *mark, uint64_t position);
/* The same at the nearest place that the file's layout knows. */
void text_reader_place(struct text_reader *reader, const struct text_source *source,
                       uint64_t position);

/* Whether the reader has passed removed records, so that its positions are not the layout's. */
bool text_reader_has_own_positions(const struct text_reader *reader,
                                   const struct text_source *source);

/* Where the first record begins that the reader has not begun. False: it has no place. */
bool text_reader_mark(const struct text_reader *reader, bool has_format, struct mark *ret_mark);

/* Gives back its batches, and keeps its place and the rest of its line. False: not now. */
bool text_reader_rest(struct text_reader *reader, struct block_pool *pool);

/* Whether it reads straight on, and its next record was deleted after it had found its slice. */
bool text_reader_is_at_deleted(const struct text_reader *reader);

/* A zeroed reader goes on at `position`, from another reader's mark and the file's bytes `before`
 * that mark. The position must not lie before those bytes. OUT_OF_MEMORY. */
enum error text_reader_resume(struct text_reader *reader, bool has_format, const struct mark *mark,
                              struct slice before, uint64_t position);

/* Forgets the place in the segment, and the line at hand; the position stays. */
void text_reader_unlocate(struct text_reader *reader, struct block_pool *pool);

/* Gives everything back; a zeroed reader again. */
void text_reader_done(struct text_reader *reader, struct block_pool *pool);

#endif
