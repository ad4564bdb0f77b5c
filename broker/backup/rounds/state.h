/* SPDX-License-Identifier: Apache-2.0 */
/* The inside of the rounds, shared by the files of this folder only. */
#ifndef BROKER_BACKUP_ROUNDS_STATE_H
#define BROKER_BACKUP_ROUNDS_STATE_H

#include "backup/inventory.h"
#include "backup/listing.h"
#include "backup/rounds.h"
#include "backup/survey.h"
#include "backup/transfers.h"
#include "client/gather.h"
#include "handle/proposal.h"
#include "wire/api_backup_round.h"

enum step { STEP_HOLD, STEP_MARK, STEP_SAVE, STEP_STATUS, STEP_ASK };

/* Tails of one lane hold extents of about the same size. The lane is a byte of the id. */
enum { TAIL_LANES = 4, TAIL_LANE_AT = 1 };

static inline uint32_t tail_lane(const struct tail_name *tail)
{
    return tail->id.bytes[TAIL_LANE_AT] % TAIL_LANES;
}

/* When a job that has failed is tried again. */
struct retry {
    int64_t due_ms, pause_ms;
};

/* ---- access.c: on every node ---- */

struct access_check {
    struct procedure procedure;
    char key[BUCKET_KEY_BYTES];
    bool has_passed;
    struct retry retry;
    struct failure failure;
};

struct generation_check {
    struct uuid told;  /* The controller runs rounds in it. */
    struct uuid found; /* This node has read its format object. */
    struct uuid wanted;
    struct procedure procedure;
    struct retry retry;
    struct failure failure;
};

/* ---- marks.c, tails.c: a node's part of a round ---- */

struct mark {
    struct checkpoint_row row; /* As far as it is saved: the end moves from `from` to `end`. */
    int32_t leader_epoch;
    bool is_made; /* Otherwise the controller keeps the last row. */
    bool restarts;
    bool has_lost; /* The log lacks records of the last row. */
    bool lacks_witness;
    int64_t from, end;
    int32_t end_epoch;
    uint32_t log_generation;
    int64_t bytes; /* An estimate of those between the row's end and `end`. */
    uint32_t first_tail, tail_count;
};

struct marking {
    int64_t round_id;
    struct uuid generation;
    struct mark *marks;
    uint32_t count;
    uint32_t first;        /* The first mark of the running step. */
    struct mark *previous; /* The last round's marks, sorted. */
    uint32_t previous_count;
    bool holds;
    struct request *request; /* The step under way; NULL: none. */
    int64_t deadline_ms;
    struct timer timer;
    struct failure behind; /* Why the first mark is not made, or not saved to its end. */
    struct procedure upload;
    uint64_t tail_number; /* The last one used. */
    int64_t base_ms;      /* The time of the checkpoint that the round builds on; 0: none. */
    int64_t sent_bytes, left_bytes;
};

/* ---- opening.c: on the controller ---- */

struct opening {
    struct procedure procedure;
    bool is_open;
    struct uuid generation;
    struct uuid noted;               /* The catalog's, when the attempt began. */
    struct checkpoint *base;         /* NULL: there is none yet. */
    char last_key[BUCKET_KEY_BYTES]; /* Of the newest checkpoint, even a damaged one; or "". */
    int64_t last_ms;
    struct retry retry;
    struct failure failure;
    bool sees_stranger;  /* The running attempt has found only another cluster's backup. */
    bool found_stranger; /* That is the cause of `failure`, if there is one. */
};

/* ---- copies.c: on the controller ---- */

struct copies {
    struct procedure procedure;
    int64_t due_ms;
    int64_t last_ms;     /* opening.last_ms at the last review. */
    uint64_t others_sum; /* It changes with the other generations in the bucket. */
    uint32_t readings;   /* Of their format objects, since it has changed. */
    int64_t newest_ms;   /* When the last copy of this cluster was made; 0: none is known. */
};

/* ---- witness.c: on the controller ---- */

struct witness {
    struct procedure procedure;
    bool is_due;
    bool has_looked; /* Since the generation was opened. */
    bool is_origin, is_compared;
    int64_t gap_after_ms, gap_before_ms; /* To be noted, unless the second is 0. */
    struct checkpoint_name name;
    struct checkpoint *checkpoint; /* NULL: there is none, or it cannot be read. */
    struct retry retry;
};

/* ---- round.c, assembly.c: on the controller ---- */

/* A partition that the round is about; with partition -1 a topic that is being restored. */
struct entry {
    struct checkpoint_row row;                      /* Only its name, for sorting. */
    const struct backup_round_response_row *answer; /* NULL: the last row stays. */
    uint32_t tail_base;                             /* Where the tails of its node begin. */
};

struct round_node {
    int32_t id;
    bool has_failed, takes_part, holds;
    struct client_request *request; /* The request of the running step. */
};

enum round_stage { ROUND_HOLD, ROUND_GROUPS, ROUND_RECORDS, ROUND_SAVE };

struct round {
    struct procedure procedure;
    int64_t id, started_ms, deadline_ms;
    enum round_stage stage;
    struct client_gather gather;
    struct round_node *nodes;
    uint32_t node_count;
    struct entry *entries;
    uint32_t entry_count, entry_capacity;
    int64_t coordinators; /* A sum that rises with each election of a transaction coordinator. */
    bool is_held, is_torn, is_complete;
    bool lacks_schemas;               /* The log of `_schemas` was not compared. */
    const struct checkpoint *witness; /* May be NULL. */
    bool has_new_restore;             /* A topic to be restored was made since it began. */
    bool is_final;                    /* Only the operator can help. */
    struct failure failure;           /* The first reason. */
    struct checkpoint *next;
    bool has_stale_base; /* The last checkpoint is not the newest one in the bucket. */
};

/* ---- status.c ---- */

struct telling {
    struct procedure procedure;
    struct client_gather gather;
    bool is_due;
    int64_t told_ms;
    struct procedure question;
    int64_t heard_ms; /* The controller's last status, or the last question for it. */
    bool has_asked;
    int32_t asked_id;   /* A new controller is asked at once. */
    struct list saves;  /* struct rounds_save by task.link. */
    int64_t sent_bytes; /* Of all nodes; -1: not known. */
    /* A wrong setting of another node. It stays this node's trouble when its own work succeeds. */
    struct failure setting;
};

/* ---- age.c ---- */

struct age_note {
    struct proposal proposal;
    bool is_running;
    struct retry retry;
};

/* ---- watch.c: on the controller ---- */

struct watch {
    struct procedure procedure;
    bool is_checked; /* A check has had a verdict since the generation was opened. */
    int64_t ended_ms;
    uint64_t checks_begun, progress;
    uint64_t read_check; /* The last one that has read every object. */
    /* rounds_begun when the last check ended, and when a repair was last under way. */
    uint64_t ended_round, repair_round;
    bool has_turned; /* Replicas have had turns since the last check began. */
    struct inventory inventory;
    struct id_set lost_tails;
    bool reopens; /* The format object or the newest checkpoint is missing. */
    struct retry retry;
    struct failure failure; /* Why the last check has no verdict. */
};

struct rounds {
    struct backup *backup;
    struct broker *broker;
    struct executor *executor;
    struct timer timer;
    struct catalog_watcher watcher;
    bool is_watching, is_paused;
    bool saw_malformed_note; /* It may have been replaced or removed since. */
    struct access_check access;
    struct generation_check check;
    struct marking marking;
    struct opening opening;
    struct copies copies;
    struct witness witness;
    struct round round;
    struct telling telling;
    struct age_note age;
    uint32_t ahead_proposals; /* Under way. */
    struct watch watch;
    uint64_t rounds_begun;
    uint64_t complete_round; /* The last one that has saved everything. */
    int64_t round_begun_ms;
    struct retry round_retry; /* pause_ms is 0 after a good round. */
    /* A single node that stops runs the round of this number until then; 0: it does not. */
    int64_t last_chance_ms;
    uint64_t last_round;
};

/* ---- rounds.c ---- */

static inline int64_t rounds_now_ms(const struct rounds *rounds)
{
    return executor_monotonic_ms(rounds->executor);
}
int64_t rounds_setting(const struct rounds *rounds, const char *key);
bool rounds_is_controller(const struct rounds *rounds);
/* Compares the state with what it should be, soon. */
void rounds_review_soon(struct rounds *rounds);
/* The pause doubles, up to `most_ms`. */
void retry_later(const struct rounds *rounds, struct retry *retry, int64_t most_ms);
/* The longest pause after a passing failure. */
int64_t rounds_pause_max_ms(const struct rounds *rounds);

/* ---- access.c ---- */

void access_review(struct rounds *rounds);
/* Sets backup->generation from what is known. */
void generation_review(struct rounds *rounds);

enum format_verdict {
    FORMAT_OURS,
    FORMAT_MISSING,
    FORMAT_DAMAGED,
    FORMAT_FOREIGN, /* It does not name this cluster. */
    FORMAT_UNKNOWN  /* The request has failed. */
};
/* Reads a generation's format object. The failure explains each verdict but FORMAT_OURS. */
enum format_verdict format_check_await(struct procedure *self, const struct rounds *rounds,
                                       const struct uuid *id, struct failure *ret_failure);

/* ---- marks.c ---- */

void marking_handle(struct rounds *rounds, struct request *request);
/* Ends the hold and the step under way, if they belong to that round. */
void marking_end(struct rounds *rounds, int64_t round_id);
void marking_answer(struct rounds *rounds, const struct failure *failure);
/* Notes why a partition is behind, unless another one is. */
void marking_behind(struct rounds *rounds, const struct mark *mark, enum error error,
                    const char *why);
void marking_free(struct marking *marking);

/* ---- tails.c ---- */

/* Uploads the records of the marks, and answers the step. */
void tails_run(struct procedure *self);

/* ---- opening.c ---- */

/* One attempt to open the generation. The controller's review starts it. */
void opening_run(struct procedure *self);
/* Forgets the generation's checkpoints, and cancels an attempt. Not while a round runs. */
void opening_close(struct rounds *rounds);
/* Whether the operator has told the cluster to leave that generation. */
bool opening_is_left(const struct rounds *rounds, const struct uuid *generation);

/* ---- copies.c ---- */

/* Starts a look for clusters that were restored from this one, if that is due. */
void copies_review(struct rounds *rounds);
void copies_look_await(struct procedure *self, struct rounds *rounds);
/* Whether one of them is newer than the last checkpoint. */
bool copies_want_checkpoint(const struct rounds *rounds);

/* ---- witness.c ---- */

/* The generation has been opened. */
void witness_begin(struct rounds *rounds);
/* Looks for a witness if that is due. Not while a round runs. False: the next round must wait. */
bool witness_review(struct rounds *rounds);
/* Cancels the search, and forgets the witness. Not while a round runs. */
void witness_close(struct rounds *rounds);
/* The row that the running round compares with the partition's log. NULL: none. */
const struct checkpoint_row *witness_row(const struct rounds *rounds, const struct uuid *topic_id,
                                         int32_t partition);
/* The round has saved everything in a whole checkpoint. */
void witness_was_compared(struct rounds *rounds);

/* ---- round.c ---- */

void round_start(struct rounds *rounds);
static inline bool round_is_running(const struct rounds *rounds)
{
    return procedure_is_running(&rounds->round.procedure);
}
/* Gives up on nodes that were fenced meanwhile, and on a round that takes too long. */
void round_review(struct rounds *rounds);
/* Notes why the round is not the best, unless it has a reason. */
void round_note(struct round *round, enum error error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* ---- plan.c ---- */

/* Lists the nodes, and decides whether commits are held. OUT_OF_MEMORY. */
enum error plan_begin(struct rounds *rounds);
/* Makes the requests of the round's stage from the catalog as it is now. OUT_OF_MEMORY. */
enum error plan_stage(struct rounds *rounds);
/* Whether the partition is in the trash and has no leader. Deleting is how an operator gives up a
 * lost partition, so it holds up no checkpoint. */
bool plan_is_given_up(const struct catalog *catalog, const struct catalog_topic *topic,
                      int32_t index);
/* round.coordinators as it is now; 0: the cluster has no transactions. */
int64_t plan_coordinators(const struct catalog *catalog);

/* ---- assembly.c ---- */

/* Makes round.next from the last checkpoint and the nodes' answers; NULL if nothing has changed.
 * The round's failure says why it could not. */
enum error assembly_make(struct rounds *rounds);

/* ---- gone.c ---- */

/* Fills next->live and next->gone. OUT_OF_MEMORY. */
enum error gone_fill(const struct rounds *rounds, const struct checkpoint *base,
                     struct checkpoint *next);
/* Adds a topic that `saved` has and the cluster lacks to next->gone, which has room. */
void gone_add(const struct rounds *rounds, const struct checkpoint *saved,
              const struct checkpoint_gone *topic, struct checkpoint *next);
bool gone_has_expired(const struct rounds *rounds, const struct checkpoint *base);

/* ---- ahead.c ---- */

/* The whole cluster may have gone back. Groups have gone with it, but clients keep schema ids. */
void ahead_skip_schema_ids(struct rounds *rounds);
/* Whether the round's witness has records or topics that the cluster lacks and has not reported. */
bool ahead_has_news(const struct rounds *rounds);
/* Adds the partitions that have lost records of `base` or the witness to next->gone, and reports
 * them. OUT_OF_MEMORY; INTERRUPTED: the loss is being noted, and the next round goes on. */
enum error ahead_fill(struct rounds *rounds, const struct checkpoint *base,
                      struct checkpoint *next);

/* ---- age.c ---- */

/* Takes the noted times that this node lacks. The controller also writes or removes the note. */
void age_review(struct rounds *rounds);

/* ---- watch.c ---- */

/* Every node shows the noted losses. The controller also starts a check that is due. */
void watch_review(struct rounds *rounds);
/* The generation has been opened. */
void watch_begin(struct rounds *rounds);
/* A note of this partition has changed. */
void watch_noted(struct rounds *rounds, const struct catalog_note *note);
void watch_cancel(struct rounds *rounds);
/* The code is NONE unless the last check has found objects missing. */
struct failure watch_losses(const struct rounds *rounds);
/* The tails of the last checkpoint up to the newest one that is missing. */
uint32_t watch_doubted_tails(const struct rounds *rounds);

/* ---- status.c ---- */

void status_review(struct rounds *rounds);
void status_handle(struct rounds *rounds, struct request *request);
/* A round has ended, or the generation could not be opened. NULL: all is saved and whole. */
void status_settle(struct rounds *rounds, const struct failure *failure, bool is_final);
/* Whether a save waits for a round, and not for a check. */
bool saves_want_round(struct rounds *rounds);
/* Whether a repair waits for a check that reads every object. */
bool saves_want_reading(struct rounds *rounds);
/* The saves wait for work that goes on. */
void saves_prolong(struct rounds *rounds);
/* Refuses the saves for which the check that ends now is the last word. */
void saves_refuse_checked(struct rounds *rounds, const struct failure *failure);
void saves_refuse(struct rounds *rounds, const struct failure *failure);

#endif
