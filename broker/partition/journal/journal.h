/* SPDX-License-Identifier: Apache-2.0 */
/* The node's use of the journal (README.md). The rest of this module includes only this header. */
#ifndef BROKER_PARTITION_JOURNAL_JOURNAL_H
#define BROKER_PARTITION_JOURNAL_JOURNAL_H

#include "base/executor.h"
#include "log/directory.h"
#include "log/journal/journal.h"
#include "partition/pacer.h"
#include "partition/sync_choice.h"

struct partition;
struct partition_table;

struct journal_file {
    struct list link;
    struct storage_file *file;
    uint64_t first_sequence;
    uint32_t pins; /* Partitions whose oldest entry that is not synced in place lies here. */
    uint32_t index;
    /* | header | records of the last turn | records of earlier turns | zeros |
     *                                     ^ turn_bytes               ^ used_bytes */
    uint32_t turn_bytes;
    uint32_t used_bytes;
    int64_t turn_ms;    /* No entry of the last turn is older, on the monotonic clock. */
    int64_t earlier_ms; /* No entry of an earlier turn is older. */
    bool has_entries;   /* It is valid for the file that is being written. */
};

struct journal_ring {
    struct storage *storage; /* Has the files. */
    struct list live;        /* struct journal_file, oldest first; the last one is written. */
    struct list retired;     /* Not needed, but the last record on disk does not say so yet. */
    struct list spare;
    uint32_t live_count;
    uint32_t file_bytes; /* 0: the journal is turned off. */
    uint32_t files_max;
    uint32_t files_wanted; /* The present load needs so many. */
    uint32_t files_limit;  /* The files from this index on are to be given back. */
    uint32_t pin_count;
    uint64_t position; /* The next record goes here in the last live file. */
    struct journal_mark mark;
    bool cannot_begin; /* The first file could not be made. */
    bool must_turn;    /* The next record begins another file, if one is spare. */
    bool is_full_told;
    bool is_held; /* A flush has met the pin of a log that has failed. */
};

/* See care.c. Its times are monotonic. */
struct journal_care {
    struct timer timer;
    uint32_t files_ready; /* An idle node grows the ring to so many files. */
    unsigned refusals;    /* This and the next two are from the last look. */
    uint64_t looked_bytes;
    bool was_light;
    int64_t period_ms; /* The load is counted since then, when `period_bytes` were journaled. */
    uint64_t period_bytes;
    int64_t needed_ms; /* The load has asked for at most `files_peak` since then. */
    uint32_t files_peak;
    int64_t retry_ms;
};

/* See chores.c. */
struct journal_chore {
    struct paced_job job;
    enum chore_kind { CHORE_REUSE, CHORE_GROW, CHORE_ERASE, CHORE_SHRINK } kind;
    bool is_under_way;
    struct journal_file *erasing; /* It stays in its list, but gets no records. */
    uint32_t from, at, piece_end, end;
    uint32_t files_max;
    struct log_identity identity;
    /* While `work` is under way its thread owns the rest, and the directory's kept journal. */
    struct work work;
    struct journal_mark mark; /* meta.properties is to have it. */
    struct list files;        /* They are joining or leaving the ring. */
    struct storage_file *making;
    enum error error;
};

/* While `work` is under way its thread owns the rest, and the members' entries. */
struct draft_part {
    struct work work;
    struct partition_table *table;
    struct list members;
    struct journal_part copy;
};

/* A record's memory, and the entries that are copied into it before its turn. */
enum { DRAFT_PARTS_MAX = 64 };
struct journal_draft {
    uint8_t *bytes;
    size_t size; /* Reserved for the parts, behind the header. */
    uint32_t part_count;
    uint32_t copying_count;
    bool is_due; /* Its turn has come, so it gets no more parts. */
    struct draft_part parts[DRAFT_PARTS_MAX];
};

/* See witness.c. While `work` is under way its thread owns `stored` and `error`. */
struct witness_writer {
    struct timer timer;
    struct work work;
    uint64_t sequence; /* The last record that is on stable storage. */
    struct journal_witness stored;
    enum error error;
    bool is_writing;
    bool is_failure_told;
};

struct journal {
    struct witness_writer witness;
    struct journal_ring ring;
    struct journal_care care;
    struct journal_chore chore;
    struct sync_choice choice;
    struct sync_figures figures;
    uint32_t flushing_count; /* Syncs in place under way that write journaled bytes again. */
    struct journal_draft drafts[2];
    struct journal_draft *next; /* The draft of the next record. */
    struct list wanted; /* struct partition by journal.link, counted: for the next record. */
    struct task task;
    bool is_writing;
    bool has_failed;   /* The last record did. No partition uses the journal until it resumes. */
    int64_t resume_ms; /* Monotonic: the next attempt is not before it. */
    int64_t begun_ms;
    int64_t begun_ns;  /* The record went to the disk then, with its parts copied. */
    bool is_rewriting; /* With is_writing: the work is `rewrite`, and nobody waits for it. */
    struct journal_rewrite rewrite;
    int64_t rewrite_after_ms; /* Monotonic. */
    int64_t rewrite_pause_ms; /* It doubles with each rewrite that fails. */
    /* While a record is written, the pool thread owns these and the members' entries. */
    struct work work;
    struct journal_draft *written;
    struct list members; /* The partitions that are in no part. */
    struct journal_record record;
    uint8_t *record_memory; /* Holds both drafts. */
    size_t record_room;
    struct storage_file *file;
    uint64_t position;
    struct journal_head head; /* Names `file`. */
    enum error error;
};

struct partition_journal {
    struct list link;
    struct journal_entry entry;
    bool is_member;                 /* It is in the record that is being written, or in a draft. */
    bool is_rewritten;              /* The rewrite that is under way has its ticket. */
    bool writes_ticket;             /* The sync in place that is under way does. */
    struct journal_file *pin;       /* NULL: no entry since the last sync in place began. */
    struct journal_file *flush_pin; /* The pin that the sync in place releases if it succeeds. */
    struct sync_load load;
    /* Counts of the bytes that were handed to the log. They serve only the choice and metrics. */
    uint64_t writing_bytes;
    uint64_t appended_bytes;
    uint64_t durable_bytes;
    uint64_t entry_reach; /* `appended_bytes` when the entry began, and the sync in place. */
    uint64_t sync_reach;
    uint64_t unflushed_bytes; /* Journaled since the last sync in place began, and before it. */
    uint64_t flushing_bytes;
};

void journal_init(struct partition_table *table);
/* Has the next record make the log durable. False: it has to be synced in place. */
bool journal_sync(struct partition *partition);
void journal_done(struct partition_table *table);

/* Whether logs should get tickets. The first call has the first files made. */
bool ring_prepare(struct partition_table *table);

/* A sync in place has begun that covers the whole log; it has succeeded. */
void pin_flush_begin(struct partition *partition);
void pin_flush_end(struct partition *partition);
/* The segments need no entry any more. */
void pins_release(struct partition *partition);
bool is_pinning(const struct partition *partition);
/* Whether a sync would release an older file. The ring notes a pin that is stuck. */
bool pin_needs_flush(struct partition *partition);
/* No sync will release its pins. */
bool pin_is_stuck(const struct partition *partition);

/* Asserts the invariants of README.md. It visits every partition, so only tests call it. */
void journal_check(struct partition_table *table);

#endif
