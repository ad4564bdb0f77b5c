/* SPDX-License-Identifier: Apache-2.0 */
/* Every kind of note, with its struct. The type of the struct chooses the format:
 *
 *   struct gaps gaps;
 *   if (note_find(catalog, catalog_cluster_note(NOTE_GAPS), &gaps) == NOTE_MALFORMED) ... */
#ifndef BROKER_CATALOG_NOTE_KINDS_H
#define BROKER_CATALOG_NOTE_KINDS_H

#include "catalog/fork_note.h"
#include "catalog/manifest_head.h"
#include "catalog/mirroring.h"
#include "catalog/note_codec.h"

enum {
    NOTE_SHORT_BYTES = 128, /* Room for a note of up to four numbers and an id. */
    NOTE_CHECKPOINT_BYTES = 32,
    GAPS_MAX = 32,
    LOSS_RANGES_MAX = 32,
    NOTE_REWINDS_MAX = 4
};

/* The note is one text, so its users need no codec. */
struct text_note {
    struct slice text;
};

/* See deletions.h. */
struct deletion_note {
    int64_t time_ms;
    struct uuid topic_id;
};

#define NOTE_DIFFERS "differs" /* See differences.h. */
struct difference_note {
    int64_t offset;
    bool is_open_transaction; /* Otherwise some nodes have a committed record there. */
    uint32_t having_count, lacking_count;
    int32_t having[CATALOG_REPLICAS_MAX], lacking[CATALOG_REPLICAS_MAX];
};

/* ---- the backup ---- */

/* A sentence for the operator about objects that the bucket lacks. */
#define NOTE_MISSING "missing"

/* The cluster writes no more to this generation, because another cluster does. */
#define NOTE_HALTED "halted"
struct generation_note {
    struct uuid id;
};

#define NOTE_PARENT "parent" /* Set by a restore of the whole cluster. */
struct parent_note {
    struct uuid generation;
    int64_t checkpoint_ms;
    bool is_partial; /* The restore left something out. */
};

/* See backup/origin.h. */
struct origin_note {
    struct uuid generation;
    char checkpoint[NOTE_CHECKPOINT_BYTES];
    bool hides_producers;
};

/* These times of struct backup_status, while the backup is behind. */
#define NOTE_BEHIND "behind"
struct behind_note {
    int64_t current_ms, whole_ms, started_ms;
};

/* The checkpoint has records below `end_offset` that the partition has lost. */
struct ahead_note {
    char topic[TOPIC_NAME_BYTES_MAX + 1];
    int32_t partition;
    int64_t end_offset;
    char checkpoint[NOTE_CHECKPOINT_BYTES];
};

/* The operator has accepted a loss of records between these offsets, and later uploads may replace
 * the backup's copy of them. The controller names the checkpoint that it keeps. `.health` shows the
 * note beside NOTE_AHEAD, and the controller removes it after that one. */
#define NOTE_ACCEPTED "accepted"
#define ACCEPTED_UNNAMED "-"
struct accepted_note {
    int64_t offset;
    int64_t end_offset;
    char checkpoint[NOTE_CHECKPOINT_BYTES];
};

#define NOTE_GAPS "gaps" /* See backup/gaps.h. */
struct gaps {
    uint32_t count;
    struct gap {
        int64_t after_ms, before_ms;
    } each[GAPS_MAX]; /* Oldest first. */
};

#define NOTE_LOST "lost" /* See backup/losses.h. */
struct loss {
    uint32_t flags;
    uint32_t checksum; /* Of the ids of the lost objects. */
    uint32_t range_count;
    struct loss_range {
        int64_t from_offset, to_offset; /* Without to_offset. */
    } ranges[LOSS_RANGES_MAX];          /* In order. */
    uint32_t tried_count;
    int32_t tried[CATALOG_REPLICAS_MAX]; /* The nodes that have had their turn. */
};

/* ---- restores: see restoring.h and backup/restore/job.h ---- */

enum { NOTE_RESTORE_KIND_MAX = 2, NOTE_RESTORE_STATE_MAX = 6 };

struct restore_note {
    bool closes_all;
    int32_t refill_kind;      /* 0: it is no refill. */
    int32_t refill_partition; /* The index plus one. 0: any. */
    int32_t state;
    uint32_t attempt, flags;
    int64_t started_ms, bytes;
    uint32_t partitions;
    struct uuid generation;
    char checkpoint[NOTE_CHECKPOINT_BYTES];
    int64_t checkpoint_ms;
    bool is_whole;
    struct uuid source, target;
    char topic[TOPIC_NAME_BYTES_MAX + 1]; /* "*": the whole cluster. */
    struct slice failure;
};

struct restoring_note {
    int64_t bytes;
    uint32_t failed_attempt;
    struct slice failure;
};

struct recovered_note {
    int64_t term, index;
};

/* ---- mirrors ---- */

#define NOTE_SCHEMAS "schemas." /* With a mirror's name. Its value is the source's cluster id. */

#define MIRROR_RATE_MAX (INT64_C(1) << 40)

/* See mirror/definition.h. */
struct definition_note {
    struct slice client, topics, groups;
    bool copies_schemas, copies_acls, copies_quotas;
    int64_t bytes_per_second, lag_max_ms;
    struct slice state, cluster_id;
    bool had_open_source, is_paused_for_rules;
};

/* See struct mirrored_partition. */
struct copy_note {
    uint32_t turn;
    int64_t state, offset;
    int32_t leader_epoch;
    struct slice remark;
};

/* A topic that the mirror has switched. A switch without the source adds a second, forced entry. */
struct opened_entry {
    bool is_forced;
    char topic[TOPIC_NAME_BYTES_MAX + 1];
};

#define NOTE_LEDGER "ledger." /* With a shard and a cluster id: see mirror/state/ledger.h. */
struct ledger_entry {
    char sign;
    uint64_t id, value;
};

#define NOTE_CONTACT "contact." /* With a mirror's name: the last known state of its source. */
struct contact_note {
    int64_t records_ms, groups_ms, late_records;
};

#define NOTE_PASSES "passes." /* With a mirror's name: see handle/groups/mirror_offsets.h. */
struct passes_note {
    int64_t fence;
};

#define NOTE_FORCED "forced" /* The source's last known state at a switch without it. */
struct mirror_loss {
    int64_t source_end_offset; /* -1: not known. */
    int64_t records_ms, groups_ms;
};

/* See mirror/missed.h. The times are on the wall clock, and 0 means that it has not happened. */
#define NOTE_MISSED "missed"
struct mirror_missed {
    /* The last offsets that were deleted there first. `deleted_end` is behind them. */
    int64_t deleted_ms, deleted_offset, deleted_end;
    /* Tombstones may have been compacted away from this offset on. */
    int64_t compacted_ms, compacted_offset;
    bool is_avoidable; /* The lag was so long that a new copy would hardly repeat it. */
};

/* Tells whether a topic's logs were cut since safe offsets were stored. A rewind sets it to
 * OFFSETS_REWOUND beforehand. */
#define NOTE_OFFSETS "offsets"
#define OFFSETS_REWOUND "0 -1"
struct offsets_note {
    int64_t turn, setbacks;
};

/* The groups that a switch without the source has left at the start of one of a topic's logs. */
#define NOTE_REPEATED "repeated"
struct repeated_note {
    uint32_t count;
    struct slice names; /* The first few, for the operator. */
};

#define NOTE_DRILL "drill" /* See mirror/control/drills.c. */
struct drill_note {
    int64_t switched_ms;
};

#define NOTE_REWINDS "rewinds" /* See partition/rewinds.h. */
struct rewinds_note {
    uint32_t count;
    struct noted_rewind {
        int32_t epoch;
        int64_t offset;
    } each[NOTE_REWINDS_MAX]; /* Oldest first. */
};

/* ---- reading and writing: note_codec.h has the contracts ---- */

/* clang-format off */
#define NOTE_STRUCTS(X)                                                                            \
    X(ahead_note) X(behind_note) X(contact_note) X(copy_note) X(definition_note) X(deletion_note)  \
    X(difference_note)                                                                             \
    X(fork_note) X(gaps) X(generation_note) X(ledger_entry) X(loss) X(manifest_head)               \
    X(mirror_loss) X(mirror_missed) X(mirrored_topic) X(offsets_note) X(opened_entry)              \
    X(origin_note) X(parent_note) X(passes_note) X(recovered_note) X(repeated_note)                \
    X(restore_note) X(restoring_note) X(rewinds_note) X(text_note) X(drill_note) X(accepted_note)
/* clang-format on */

#define NOTE_FORMAT_DECLARE(tag) extern const struct note_format tag##_format;
NOTE_STRUCTS(NOTE_FORMAT_DECLARE)

#define NOTE_FORMAT_CASE(tag) , struct tag : &tag##_format
#define NOTE_FORMAT_OF(value) _Generic(*(value)NOTE_STRUCTS(NOTE_FORMAT_CASE))

#define note_read(text, ret_value) note_decode(NOTE_FORMAT_OF(ret_value), text, ret_value, NULL)
#define note_find(catalog, place, ret_value) note_read(catalog_note_find(catalog, place), ret_value)
#define note_next(rest, ret_entry) note_decode_next(NOTE_FORMAT_OF(ret_entry), rest, ret_entry)
#define note_write(value, ret_text, capacity)                                                      \
    note_encode(NOTE_FORMAT_OF(value), value, ret_text, capacity)

#define NOTE_VALUE_MEMBER(tag) struct tag as_##tag;
union note_value {
    NOTE_STRUCTS(NOTE_VALUE_MEMBER)
};

/* ---- the table ---- */

enum note_scope {
    NOTE_OF_CLUSTER,
    NOTE_OF_MIRROR, /* Also kept with the cluster, but `name` is only the start of its name. */
    NOTE_OF_TOPIC,
    NOTE_OF_PARTITION
};

struct note_kind {
    const char *name;
    enum note_scope scope;
    const struct note_format *format;
    const char *if_malformed; /* Tells the operator how the cluster then acts. */
};

/* The last row has no name. */
extern const struct note_kind note_kinds[];
/* The `if_malformed` of the kinds for which notes_check_backup fails. */
extern const char note_stops_backup[];

/* NULL: a later release has added the kind. */
const struct note_kind *note_kind_of(struct catalog_note place);

#endif
