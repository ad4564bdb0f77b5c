/* SPDX-License-Identifier: Apache-2.0 */
/* The inside of a node's restorer. Only this folder includes it. */
#ifndef BROKER_BACKUP_RESTORE_STATE_H
#define BROKER_BACKUP_RESTORE_STATE_H

#include "backup/origin.h"
#include "backup/restore/job.h"
#include "backup/tiers.h"
#include "base/procedure.h"
#include "handle/proposal.h"
#include "partition/deletion.h"

enum { RESTORE_RETRY_MS = 1000, RESTORE_PROPOSAL_MS = 5000 };

/* One partition of the job. */
struct restore_entry {
    struct uuid topic_id; /* In this cluster. */
    int32_t partition;
    bool is_by_reference;
    bool has_schemas;
    bool hides_producers;
    bool is_of_origin;                /* A refill takes the row from the cluster's origin. */
    const struct checkpoint_row *row; /* Never NULL. */
    const struct checkpoint_extents *extents; /* Of the checkpoint that has the row. */
    int64_t bytes;                            /* To download. */
    int64_t retry_ms;                         /* Monotonic: no copy begins before. */
    struct copy *copy;                        /* NULL: none. */
};

/* The running job's checkpoint, as each node holds it. */
struct restore_plan {
    bool is_ready;
    struct restore_job job; /* As it was when the load began. */
    struct checkpoint *checkpoint;
    struct checkpoint_extents extents;
    /* These two only with RESTORE_USES_ORIGIN. */
    struct checkpoint *origin_checkpoint;
    struct checkpoint_extents origin_extents;
    struct origin origin;
    struct catalog *image;
    bool is_of_small_cluster; /* Its topics are from before a third broker: catalog/growth.h. */
    struct restore_entry *entries;
    uint32_t entry_count;
    struct failure failure; /* Of the last load. */
};

/* Only copy.c changes a stage, and never to an earlier one. download.c chooses the next downloads
 * by the stages. */
enum copy_stage {
    COPY_QUEUED,  /* The procedure has not been started. */
    COPY_OPENING, /* Finds the log's end, reads the manifest, and takes pieces by reference. */
    COPY_PIECES,
    COPY_READY, /* Waits for the next wave of tails. */
    COPY_TAILS,
    COPY_SEALING,
    COPY_OVER, /* It is freed once nothing holds it. */
    COPY_STAGES
};

/* A partition that this node fills as its leader, in one epoch. After any error it ends, and
 * another goes on from the log's end. */
struct copy {
    struct procedure procedure;
    struct procedure progress; /* A child notes the progress, so that appends do not wait. */
    struct list link;          /* In restorer.stages. */
    struct restorer *restorer;
    struct restore_entry *entry;
    struct partition *partition; /* Counted. */
    struct checkpoint_row row;   /* The entry's, unless a refill has found another goal. */
    bool is_comparing; /* A refill: the log's records from `from_offset` on may not be the backup's.
                        */
    bool keeps_transactions; /* A refill: the log lacked nothing. */
    int32_t leader_epoch;
    uint32_t attempt;
    enum copy_stage stage;
    bool awaits_look;  /* copies_keep signals the procedure. */
    uint32_t planned;  /* Its extents that the wave has yet to ask for. */
    struct list parts; /* struct download_part, in the order of offsets. */
    struct partition_wait wait;
    struct manifest *manifest;
    uint32_t next_piece;
    int64_t from_offset; /* The first that the log lacked. */
    int64_t bytes_done, bytes_noted, noted_ms;
    struct failure failure; /* The text of the error that ends it, if that has one. */
    bool is_failed;         /* Trying again would not help. */
    union {
        struct partition_replica_append append;
        struct partition_deletion deletion;
        struct partition_truncation truncation;
    };
};

/* The batches of one partition in a download. */
struct download_part {
    struct list link; /* In copy.parts. */
    struct download *download;
    struct copy *copy; /* NULL: it is released. */
    uint32_t position, size, crc;
    int64_t from_offset, to_offset;
    bool hides_producers;
    enum error error; /* These two are results of the check. */
    struct partition_batches batches;
};

/* A piece, or a range of a tail. */
struct download {
    struct procedure procedure;
    struct restorer *restorer;
    struct bucket_request request;
    bool is_piece;
    struct log_piece piece;
    bool is_ready; /* It has arrived and is checked, or has failed. */
    uint32_t users;
    uint32_t part_count;
    struct download_part parts[];
};

/* The tails' extents of many partitions, in the order of the objects. */
struct restore_wave {
    struct wave_item *items;
    size_t count, next;
};

struct restorer {
    struct backup *backup;
    struct broker *broker;
    struct restore_job job; /* As the catalog has it. */
    struct catalog_watcher watcher;
    struct timer timer;
    struct task pump;
    struct restore_plan plan;
    struct procedure plan_loader;
    struct list orders; /* struct restore_order. */

    /* Of the controller. */
    uint32_t commands_running;
    int64_t commands_retry_ms;
    bool is_step_cut;               /* The step has left something for the next one. */
    struct failure refusal;         /* The job cannot go on. */
    struct restore_groups *groups;  /* NULL: no offsets of groups are being restored. */
    struct restore_order own_order; /* For the refill after a recovery. */
    int64_t order_retry_ms;

    /* Of a leader. */
    struct list stages[COPY_STAGES];
    uint32_t counts[COPY_STAGES];
    uint32_t copy_count;
    int64_t copy_started_ms; /* Monotonic: the last copy left the queue then. */
    uint32_t marks_running;
    struct restore_wave wave;
    uint32_t download_count, downloads_running;
    size_t download_bytes;
    size_t piece_bytes; /* Of the last piece. The next one is probably as large. */
};

static inline int64_t restorer_now_ms(const struct restorer *restorer)
{
    return executor_monotonic_ms(restorer->broker->executor);
}

/* Another try would meet the same object. */
static inline bool restore_error_is_damage(enum error error)
{
    return error == ERROR_NOT_FOUND || error == ERROR_CORRUPT_MESSAGE || error == ERROR_MALFORMED ||
           error == ERROR_TOO_LARGE || error == ERROR_UNSUPPORTED_VERSION ||
           error == ERROR_UNSUPPORTED_FOR_MESSAGE_FORMAT;
}

/* ---- restorer.c ---- */

/* The state is compared again soon. */
void restorer_wake(struct restorer *restorer);
void restorer_pump_soon(struct restorer *restorer);
void restorer_report(struct restorer *restorer, int level, const char *event, const char *topic,
                     int32_t partition, const char *format, ...)
    __attribute__((format(printf, 6, 7)));

/* ---- order.c ---- */

void orders_stop(struct restorer *restorer);

/* order_doubts.c: whether retention deletes all records of a topic of the job's image. */
bool restore_topic_has_expired(const struct broker *broker, const struct catalog *image,
                               const struct restore_job *job, const struct catalog_topic *topic);

/* ---- plan.c ---- */

/* Calls `each` for the topics of the image that the job restores, until it returns false. */
void restore_topic_each(const struct catalog *image, const struct restore_job *job,
                        bool (*each)(void *context, const struct catalog_topic *topic),
                        void *context);
bool plan_is_of(const struct restore_plan *plan, const struct restore_job *job);
/* Loads the running job's plan, and drops another once no copy uses it. */
void plan_keep(struct restorer *restorer);
void plan_free(struct restore_plan *plan);

/* ---- control.c, prepare.c ---- */

/* The controller's next step. */
void control_step(struct restorer *restorer);
/* False: the step has proposed as much as it may. */
bool control_propose(struct restorer *restorer, const struct catalog_command *proposed);
/* The same for a note, unless it has that value. */
bool control_note(struct restorer *restorer, struct catalog_note note, const char *value);
/* Whether the step has proposed nothing, and has left nothing for the next one. */
bool control_is_settled(const struct restorer *restorer);
/* Propose what the catalog still lacks of the plan. The rules on the cluster itself come last. */
void prepare_catalog(struct restorer *restorer);
void prepare_last_rules(struct restorer *restorer);
/* The same for one topic of the plan's image; the context is the restorer. */
bool prepare_topic(void *context, const struct catalog_topic *source);
/* mirrors.c: proposes the notes of the mirrors, once their topics exist. */
void prepare_mirrors(struct restorer *restorer);
/* The topic of this cluster that has the name or the directory. NULL: both are free. */
const struct catalog_topic *prepare_obstacle(const struct restorer *restorer,
                                             const struct catalog_topic *source, struct slice name);
/* Notes the checkpoint that the whole cluster was restored from. */
void prepare_origin(struct restorer *restorer);
/* Notes that the cluster lacks a part of its parent's checkpoint, before its generation begins. */
void prepare_partial(struct restorer *restorer);

/* ---- refill.c, refill_catalog.c: the controller's part of a refill ---- */

/* Orders the refill that a recovered cluster waits for. */
void refill_keep(struct restorer *restorer);
/* Whether the partition is offline, and an unclean election can give it a leader. */
bool refill_can_revive(const struct catalog *catalog, const struct catalog_partition *partition);
/* Whether only the generation that the cluster was restored from can have the row's records.
 * Accepts NULL. */
bool refill_is_unsaved(const struct catalog *catalog, const struct checkpoint_row *row);
/* Whether the job refills from the cluster's origin, for lack of a checkpoint of its own. */
bool refill_is_from_origin(const struct catalog *catalog, const struct restore_job *job);
/* Propose what is still missing: to close the job's partitions, to let their leaders work, and to
 * open every partition. */
void refill_close(struct restorer *restorer);
void refill_release(struct restorer *restorer);
void refill_open(struct restorer *restorer);
/* After a recovery: proposes the changes of metadata that the checkpoint has and the survivors
 * have missed. */
void refill_catalog(struct restorer *restorer);

/* ---- refill_log.c: a leader's part ---- */

/* Sets the copy's row, and the offset to read from. With *ret_needs_mark the caller first notes
 * that the log lacks records, and then calls again. */
enum error refill_begin(struct copy *copy, bool *ret_needs_mark);
/* Moves that offset behind the pieces that the log has. */
void refill_skip_pieces(struct copy *copy);
/* Cuts the log where it differs from the part. */
enum error refill_compare_await(struct copy *copy, const struct download_part *part);

/* ---- groups.c ---- */

/* Starts to give groups their offsets of one topic, unless that has begun. True: it is over, and
 * the remark names the groups that got none. */
bool groups_restore(struct restorer *restorer, struct failure *ret_remark);
/* Why that waits; code NONE: it does not. */
struct failure groups_failure(const struct restorer *restorer);
/* Cancels it when the job has moved on, or this node is no longer the controller. */
void groups_keep(struct restorer *restorer);
bool groups_idle(const struct restorer *restorer);

/* ---- copy.c, seal.c: the awaits run in copy.procedure ---- */

/* Queues and cancels copies as the catalog says, and notes their progress. */
void copies_keep(struct restorer *restorer);
/* Starts the procedure of a queued copy. */
void copy_start(struct copy *copy);
/* The next piece to download. NULL: none is left, and the copy now waits for a wave. */
const struct log_piece *copy_next_piece(struct copy *copy);
/* The download of that piece has begun. */
void copy_piece_requested(struct copy *copy);
/* The wave has planned the downloads of all the copy's extents. */
void copy_wave_joined(struct copy *copy);
void copy_free_if_unused(struct copy *copy);
/* Gives the extents in tails that the copy needs, and none after an error. */
enum error copy_extents(const struct copy *copy, const struct checkpoint_extent **ret_extents,
                        uint32_t *ret_count, struct failure *failure);
/* Waits until the log is open, but makes no log. INTERRUPTED: the copy is no longer wanted. */
enum error copy_offsets_await(struct copy *copy, struct partition_offsets *ret_offsets);
/* Waits until the partition changes, or the restorer looks at the catalog again. */
enum error copy_change_await(struct copy *copy);
enum error copy_append_await(struct copy *copy, const struct partition_batches *batches);
/* Proposes a note of the partition, and waits for the restorer's next look. The proposal may be
 * lost, so the caller repeats this until the catalog has the note. */
enum error copy_note_await(struct copy *copy, const char *kind, const char *value);
/* The text of NOTE_SKIPPED. NULL: there is none. */
const char *copy_skipped_note(const struct copy *copy);
/* Appends an empty batch that takes the log's end from `end_offset` to `to_offset`. */
enum error seal_gap_await(struct copy *copy, int64_t end_offset, int64_t to_offset,
                          int32_t leader_epoch);
/* Appends the batches that a restore makes itself. */
enum error seal_await(struct copy *copy);
/* Opens the partition once its log would survive this node. That cancels the copy, so the result is
 * INTERRUPTED then. */
enum error seal_commit_await(struct copy *copy);

/* ---- download.c ---- */

/* Starts the downloads that fit into the limits. */
void downloads_pump(struct restorer *restorer);
void download_part_release(struct download_part *part);
/* Names the object of a part that has an error. */
struct failure download_failure(const struct download_part *part);

#endif
