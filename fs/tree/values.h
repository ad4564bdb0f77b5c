/* SPDX-License-Identifier: Apache-2.0 */
/* The ledger's entries: for kept.c, which writes it, and resume.c, which reads it.
 *
 * The program that reads may be newer or older than the one that wrote. So each struct begins with
 * its size, new fields come at its end only, where 0 has to mean "not known", and no kind is ever
 * given another meaning. What is longer than a struct lies behind it. */
#ifndef FS_KEPT_VALUES_H
#define FS_KEPT_VALUES_H

#include "base/slice.h"

#include <stdbool.h>
#include <sys/types.h>

enum kept_kind {
    KEPT_FIRST_REQUEST = 1, /* The kernel's bytes; the id is 0. */
    /* By the number of an inode: */
    KEPT_INODE,  /* struct kept_inode, its name behind it. */
    KEPT_ANCHOR, /* struct kept_anchor. */
    /* By that of an open file: */
    KEPT_FILE,     /* struct kept_file, the name of its caller behind it. */
    KEPT_TEXT,     /* The content of a small file. */
    KEPT_WRITE,    /* struct kept_write: its last write(2); bits of partitions behind it. */
    KEPT_LINE,     /* The line that it has left unended. */
    KEPT_VALUE,    /* struct kept_value, what was written to a small file behind it. */
    KEPT_KEY,      /* The key of a blob's record. */
    KEPT_POLL,     /* The kernel's handle, 8 bytes. */
    KEPT_RANGE,    /* For `all`: struct range (fs/kinds/all/range.h). */
    KEPT_WORK,     /* struct kept_work, the member's id behind it. */
    KEPT_TX,       /* struct kept_tx, the names of its group and topic behind it. */
    KEPT_MARK,     /* Unused. */
    KEPT_OFFSETS,  /* For a queue file: struct kept_offset, several. */
    KEPT_CURSOR,   /* For `all`: see fs/kinds/all/all_kept.c. */
    KEPT_LOCK,     /* One byte: LOCK_SH or LOCK_EX. */
    KEPT_ACK,      /* struct kept_ack. */
    KEPT_SUBJECTS, /* For `.decoded`: line_encoder.latest and its set's topic_mark, 16 bytes. */
    KEPT_WRITER,   /* A pid_t: see open_file.writer. */
    KEPT_PIECE,    /* struct kept_value: a newer head for KEPT_VALUE, whose text has only grown. */
    KEPT_KEY_FILE, /* struct kept_key_file, the key behind it. KEPT_TEXT has the value. */
    KEPT_HEADERS,  /* The encoded headers of a key's record. */
    KEPT_PLACE,    /* These two: struct kept_place, and the file's bytes before that place. */
    KEPT_OTHER_PLACE,
    KEPT_BORDERS, /* These two are for `all`: see fs/kinds/all/all_kept.c. */
    KEPT_EXCERPTS,
    KEPT_JOB,       /* For a queue file: struct kept_offset, the line of that record behind it. */
    KEPT_TOLD_ENDS, /* struct told_range (fs/kinds/records/told_ends.h), several. */
    KEPT_FILE_KINDS_END,
    /* By that of a request: */
    KEPT_NUMBERS = 32, /* struct kept_number, one or several. */
    /* By the number in a transactional id of `.tx`: */
    KEPT_TX_ID = 40, /* struct kept_tx_id, the name of its user behind it. */
    /* 41 is unused. */
    /* By the same number as its KEPT_NUMBERS: */
    KEPT_TAIL = 48, /* struct kept_tail, the name of its user and its batch behind it. */
    KEPT_ROUND,     /* struct kept_round, its entries behind it. */
    /* By the number of a buffered file, which may have been closed: */
    KEPT_BEHIND = 56, /* struct kept_behind, the name of its user behind it. */
    /* By the hash of a user's name, which is empty for the owner of the mount: */
    KEPT_ERRORS = 64, /* The name, a NUL, and the lines of that user's `.errors`. */
    /* By the number of an inode: */
    KEPT_USER,    /* The name of the user for whom it was looked up, if each user has another. */
    KEPT_SCHEMAS, /* For `.decoded`: see schema_set_save. */
    KEPT_COUNT,   /* struct kept_count. */
    KEPT_KNOWN = 100, /* struct kept_known. */
    /* The id is 0. The byte 1 says that the kernel passes the locks of fcntl(2) on. */
    KEPT_KEEPS_RANGE_LOCKS = 110,
    KEPT_RANGE_LOCKS, /* By the owner of locks: struct kept_range_lock, several. */
    KEPT_REPEATED,    /* By thread: the identity in its mark, 8 bytes. See sent_back.h. */
};

/* It has no size in front, and cannot grow. */
struct kept_range_lock {
    uint64_t file;
    int64_t first, last;
    int32_t type;
    pid_t process;
};

/* A file of records on which a program may have an inotify watch. */
struct kept_known {
    uint32_t size;
    uint32_t generation;
    uint8_t topic_id[16];
    int32_t index; /* -1: all partitions. */
    uint16_t is_selector;
    uint16_t was_read;
};

/* Raise it when the lines of `.decoded` change, because positions are counted by them. */
enum { KEPT_DECODED_EDITION = 2 };

struct kept_inode {
    uint32_t size;
    uint32_t generation;
    uint64_t parent;
    uint64_t number; /* The inode number that stat(2) reports. */
    uint8_t topic_id[16];
    uint64_t text_base;
    uint8_t is_based;
    uint8_t keeps_number; /* Set only for an inode of a release before 0.7.0, which is refused. */
    uint8_t is_partition; /* The next one and the anchor mean something. */
    int32_t index;
    char class_name[24];
    int64_t base_offset;      /* The log start that text_base stands for. */
    uint64_t decoded_edition; /* KEPT_DECODED_EDITION, for `.decoded`. */
    uint64_t key_size;        /* These two are the attributes of a file in `.keys`. */
    int64_t key_time_ms;
    int64_t holder;         /* See held_inode.h. */
    uint64_t is_removed;    /* See inode_set_removed. */
    uint64_t is_for_writer; /* See inode_for_writer. */
};

/* The last mark of a counted file, and its size. */
struct kept_count {
    uint32_t size;
    uint32_t unused;
    uint64_t text_base;
    uint64_t position;
    uint64_t text;
    int64_t offset;
    uint64_t reach;
};

/* The start of the first record that a reader has not begun: see fs/kinds/records/kept_place.h. */
struct kept_place {
    uint32_t size;
    uint32_t has_own_positions; /* Other readers of the inode count differently. */
    uint64_t sequence;          /* The later of a file's two places has the higher one. */
    uint64_t position;
    uint64_t text;
    int64_t offset;
    uint64_t read_from; /* Where the last read began, */
    uint64_t read_to;   /* and how far the reader has come. */
};

struct kept_anchor {
    uint32_t size;
    uint32_t unused;
    int64_t offset;
    uint64_t text;
};

struct kept_file {
    uint32_t size;
    uid_t uid;
    uint64_t inode;
    pid_t opener;
    uint8_t is_writable;
    uint8_t keeps_positions;
    uint8_t is_rendered;
    uint8_t is_restored;
    uint64_t text_base;
    int64_t first_offset;
    int64_t limit_offset;
    uint64_t end_told;
    uint64_t rewrites;       /* A truncation was refused, so writes are too. */
    uint64_t skips_flush;    /* A close stores nothing, so it need not wait for a node. */
    int64_t process;         /* See open_file.process. */
    uint64_t is_in_doubt;    /* Its end was not proved when it was opened. */
    uint64_t buffered_inode; /* A buffered file has this in place of `inode`. */
    /* So has a file whose writes have a condition. It is then lost to a release that would store
     * them unchecked. */
    uint64_t conditional_inode;
    uint64_t needs_name; /* See sent_back_would_stop. */
};

/* For file_ops.save. */
static inline void kept_file_set_conditional(struct kept_file *file)
{
    file->conditional_inode = file->inode;
    file->inode = 0;
}

struct kept_write {
    uint32_t size;
    pid_t cut_writer;
    uint64_t request;  /* The last write request that was carried out, */
    uint64_t accepted; /* and the bytes that it accepted. */
    uint64_t written_to;
    uint64_t line_count;
    int64_t restored_to;
    uint64_t blob_begin;
    uint8_t is_refusing; /* The rest of the line is refused. */
    uint64_t failed_request;
    int32_t failure; /* These two are errno values. */
    int32_t tail_failure;
    int32_t sticky_plus_one;
    uint8_t has_written_bits;
    uint64_t refused_size; /* These two are a struct line_rest. */
    uint32_t refused_checksum;
    int64_t required_end; /* See struct appender. */
};

/* One step of a batch; the last step counts. It has no size in front, and cannot grow. */
struct kept_number {
    int32_t partition;
    uint32_t
        ordinal; /* Among the request's batches for that partition, with one KEPT_NUMBER bit. */
    int64_t producer_id;
    int32_t sequence;
    int16_t producer_epoch;
};

/* Bits of kept_number.ordinal. */
enum {
    KEPT_NUMBER_STORED = 1 << 30,
    KEPT_NUMBER_IN_DOUBT = 1 << 29,
    KEPT_NUMBER_ROUTE = 1 << 28, /* No batch: a struct kept_route, its count in `sequence`. */
    /* No batch: a struct kept_split, its time in `producer_id` and its size in `sequence`. */
    KEPT_NUMBER_SPLIT = 1 << 27,
    /* No batch: a condition, with its place in `sequence` and its offset in `producer_id`. */
    KEPT_NUMBER_CONDITION = 1 << 26,
};

struct kept_tail {
    uint32_t size;
    int32_t partition;
    uint8_t topic_id[16];
    uint64_t inode;
    uint64_t file; /* It may have been closed. */
    uint64_t text_bytes;
    uint32_t user_bytes;
    uint8_t is_late;
    /* Conditions lie between the name and the batch. `user_bytes` is then UINT32_MAX, so a release
     * that would store the batch unchecked passes over it. */
    uint64_t condition_bytes;
    uint64_t conditional_user_bytes;
};

enum { KEPT_WRITERS_MAX = 8 };

/* See fs/kinds/records/write_behind.h. */
struct kept_behind {
    uint32_t size;
    int32_t failure; /* An errno value. */
    uint8_t topic_id[16];
    uint64_t inode;
    uint64_t stored_records;
    uint64_t last_round;
    uint64_t bytes; /* Of the entries of all rounds. */
    uint32_t round_count;
    uint32_t writer_count; /* The processes with records in them. It may exceed the array. */
    pid_t writers[KEPT_WRITERS_MAX];
};

/* See fs/kinds/records/write_round.h. The fields are those of struct append_settings. */
struct kept_round {
    uint32_t size;
    int32_t batch_bytes_max;
    int32_t batch_bytes_wanted;
    int32_t record_limit;
    int32_t codec;
    int32_t level;
    uint64_t previous;
    uint64_t has_append_time;
};

/* It grows in fs/kinds/all/all_kept.c. */
struct kept_cursor {
    uint32_t size;
    uint8_t end_was_told;
    uint8_t unused;
    uint64_t end_request; /* The read that was told so. */
    uint64_t also_unused[2];
    uint64_t given_to; /* These two are a follower's: see fs/kinds/all/all_reader.c. */
    uint64_t shift;
};

struct kept_work {
    uint32_t size;
    int32_t partition; /* The partition of the record under way; -1: none. */
    int64_t offset;
    uint64_t begin;     /* The record's position in the file, */
    uint64_t given;     /* and how much of its line was read. */
    uint8_t is_partial; /* The line was not read to its end. */
    uint64_t
        is_shared; /* The group is a share group. Wide, so that it lies in no former padding. */
    int64_t generation;       /* See struct client_membership. */
    uint64_t must_be_settled; /* See struct current. */
};

enum kept_offset_kind {
    KEPT_GIVEN_TO = 1,
    KEPT_CONFIRMED,
    KEPT_CLAIMED,
    /* In a share group: a record, and the outcome that is not stored yet. */
    KEPT_HELD,
    KEPT_ACCEPTED,
    KEPT_RELEASED,
    KEPT_REJECTED,
    KEPT_EPOCH, /* Follows KEPT_GIVEN_TO: the leader epoch of those records, or -1. */
    KEPT_DUE,   /* Follows KEPT_RELEASED: when its named delay ends, on the monotonic clock. */
};

/* It has no size, and grows by new kinds. */
struct kept_offset {
    int32_t partition;
    uint32_t kind;
    int64_t offset;
};

/* The start of a line that is not ended yet. */
struct kept_ack_line {
    uint8_t head[48];
    uint8_t size;
    uint8_t is_skipping; /* The rest of the line. */
    uint8_t may_be_cut;
};

struct kept_ack {
    uint32_t size;
    uint64_t request; /* The last write(2), and the line before and after it. */
    struct kept_ack_line before;
    struct kept_ack_line line;
};

enum kept_tx_outcome {
    KEPT_TX_DONE = 1,
    KEPT_TX_FAILED,
    KEPT_TX_IN_DOUBT,
    KEPT_TX_COMMITTING,
};

struct kept_tx {
    uint32_t size;
    uint32_t group_bytes; /* The length of its reader's group; 0: none. */
    uint8_t is_begun;
    uint32_t number;   /* The number in its transactional id. */
    uint64_t request;  /* The last write(2) or fsync(2) of the file, */
    uint64_t accepted; /* the bytes that it took, */
    uint32_t outcome;  /* and its enum kept_tx_outcome. */
};

struct kept_tx_id {
    uint32_t size;
    uint8_t is_committing; /* EndTxn may have been sent with this epoch and id. */
    uint8_t has_late_line; /* The last line is carried out after the last close(2). */
    int16_t producer_epoch;
    int64_t producer_id;
};

struct kept_value {
    uint32_t size;
    uint8_t is_refused;
    int64_t begin;
    uint64_t request;     /* The last write(2), or the close or fsync that took the value. */
    uint64_t size_before; /* The size of the text before that write. */
    int32_t result;       /* The errno of that close or fsync. */
    uint8_t is_taken;     /* `request` is a close or an fsync. */
    uint8_t is_resolved;  /* See value_resolve. `is_refused` is set too. */
    uint8_t is_left;      /* A close has left the value for the release. */
    /* See struct value. With a `failed_size`, `is_refused` is set too. */
    uint64_t unplaced, failed_size;
    int64_t failed_at;
    pid_t last_thread;
    uint8_t is_sealed;
    uint8_t awaits_newline; /* A write has carried out an order without one. */
};

struct kept_key_file {
    uint32_t size;
    int32_t partition;
    int64_t least_timestamp;
    uint64_t request;  /* The last write(2), */
    uint64_t accepted; /* its size, */
    pid_t writer;      /* and its thread. */
    uint8_t is_changed;
    uint8_t is_refused;
    uint8_t is_left; /* A close has left the value for the release. */
    int64_t since;   /* These two are those of struct key_put. */
    uint8_t condition;
    uint8_t deletes; /* The record is a tombstone. */
    /* These fields are for fs/kinds/keys/key_basis.c. */
    uint64_t basis_bytes;   /* So much of the text is the stored value. */
    uint64_t next_position; /* The program's last append ended here. */
    uint16_t losses;        /* The races that its stores have lost. It wraps. */
    uint8_t basis;          /* enum key_basis. */
    uint8_t has_read;
    uint8_t appends; /* It was opened with O_APPEND. */
};

/* Copies as much as both sides know, and gives what lies behind the struct. Null: it is none. */
static inline struct slice kept_read(struct slice value, void *ret_struct, size_t size)
{
    uint32_t written;
    memset(ret_struct, 0, size);
    if (value.size < sizeof written)
        return SLICE_NULL;
    memcpy(&written, value.data, sizeof written);
    if (written < sizeof written || written > value.size)
        return SLICE_NULL;
    memcpy(ret_struct, value.data, written < size ? written : size);
    return slice_from(value.data + written, value.size - written);
}

#endif
