/* SPDX-License-Identifier: Apache-2.0 */
/* The state of an open `.tx`, shared by its file operations (tx.c), its queue of writes (writes.c)
 * and its hand-over (handover.c). Inside the monitor, except where said. */
#ifndef FS_TX_STATE_H
#define FS_TX_STATE_H

#include "client/transaction.h"
#include "fs/kinds/records/kinds_state.h"
#include "fs/kinds/records/line_prover.h"
#include "fs/kinds/transactions/steps.h"
#include "fs/sources/writable.h"
#include "fs/tree/tree.h"
#include "fs/tree/values.h"
#include "handle/ask/backend.h"

#include <pthread.h>

/* A longer unended line is not handed over: its transaction fails after a restart. */
enum { TX_KEPT_LINE_BYTES_MAX = 4096 };

#define TX_RESTART_REASON "the node restarted and aborted the transaction: write it again"
#define TX_DOUBT_REASON                                                                            \
    "the commit was not confirmed, so the transaction may be stored: read before you write it "    \
    "again"

/* A write(2) or fsync(2), as the next program has to know it. */
struct tx_result {
    uint64_t request; /* The kernel's number; 0: none. */
    uint64_t accepted;
    enum kept_tx_outcome outcome;
    struct text line; /* The line that it left unended. */
    bool is_line_lost;
};

struct tx {
    struct list link; /* In tree->kinds->transactions. */
    struct tree *tree;
    struct inode *inode; /* One reference. */
    struct principal *caller;
    uint32_t number; /* Part of the transactional id. */
    struct client_transaction producer;
    struct recent batches; /* Those of the open transaction. */
    bool ends_former;      /* It counts in kinds_state.former_transactions. */
    struct worker *reader; /* NULL: it only writes. */
    struct list writes;    /* struct write_op; the first one is under way. */
    enum error broken;     /* Not NONE: lines are refused until `commit` or `abort`. */
    char broken_reason[REASON_BYTES];
    bool is_aborting;      /* By itself, for no write. */
    bool is_cutting_again; /* The first write's steps are not to be looked at. */
    bool is_paused;        /* The first step waits for the last line of a closed file. */
    struct timer pause;
    struct line_proof proof;       /* Of the first step. */
    struct writable_wait writable; /* Of the first write. */
    enum error outage;             /* It has ended the call under way. */
    uint64_t commit_count;         /* Empty transactions are not counted. */
    bool is_closing;
    bool is_used;            /* Something may have been sent with its transactional id. */
    bool has_late_line;      /* The last line is carried out after the last close(2). */
    struct tx_result last;   /* The last write that ended, or is committing. */
    uint64_t file;           /* As the kernel names it; 0: nothing of it is handed over. */
    uint64_t former_request; /* `last.request` of the previous program. Any thread. */
    /* Around the line begun; the monitor may be entered while it is held. */
    pthread_mutex_t cutting;
    struct lines lines;
    struct record_input input;
    size_t counted_bytes; /* See fs/tree/write_room.h. */
    uint32_t turn;
    atomic_bool drops_line; /* The line begun belongs to a write that failed. */
};

struct write_op {
    struct op op;
    struct list link;
    struct tx *tx;
    struct steps steps;
    size_t counted_bytes; /* See fs/tree/write_room.h. */
    struct tx_result result;
    bool is_repeated;   /* The previous program carried it out: its result is tx->last. */
    bool follows_piece; /* It may belong to the same write(2) as the write before it. */
    bool leaves_commit; /* It ends with `commit` and no newline, and nobody was asked yet. */
    struct text copy;   /* These three are for cutting it again. */
    struct foreign_refresh refresh;
    struct work work;
};

/* ---- ids.c ---- */

void tx_id_of(const struct tree *tree, uint32_t number, char id[TRANSACTION_ID_BYTES]);
/* A free number. Low ones are used again, so __transaction_state does not grow. It prefers ids of
 * one partition of that topic: a commit writes there three times, and writers then share syncs. */
uint32_t tx_number_choose(const struct tree *tree);
bool tx_number_is_taken(const struct tree *tree, uint64_t number);

/* ---- writes.c ---- */

struct tx *tx_new(struct tree *tree, struct inode *inode, struct principal *caller,
                  uint32_t number);
/* Aborts what is open. The struct frees itself when its writes and that abort have ended. */
void tx_end(struct tx *tx);
/* Aborts what is open; writes wait for that. */
void tx_abort(struct tx *tx);

/* A client of the door gets one result for all its lines, so a failure has to name the earlier
 * commits. Returns `reason` or `out`. */
const char *tx_reason_with_commits(const struct tx *tx, enum error error, const char *reason,
                                   char out[REASON_BYTES]);

/* A write without steps; `request` may be NULL. Any thread. */
struct write_op *write_op_new(struct tx *tx, struct fuse_req *request, const char *verb,
                              bool (*reply)(struct op *op));
/* The caller calls op_settle afterwards. */
void write_op_queue(struct write_op *write);
/* The `reply` of a write that answers with a status, or not at all. */
bool write_op_reply_status(struct op *op);
/* The write was cut again, or its steps have the error that prevented it. */
void write_op_continue(struct write_op *write);

/* ---- topics.c ---- */

/* Waits for memory. False: the write's steps have the error. Outside the monitor. */
bool write_op_find_room(struct write_op *write, struct slice bytes);
/* Makes the write's steps. Outside the monitor. */
void write_op_cut(struct write_op *write, struct slice bytes);
/* For steps with PENDING. True: write_op_continue follows. False: they have another error now. */
bool write_op_cut_again(struct write_op *write);
/* Calls write_op_continue at once if the write waits for the catalog. */
void write_op_cut_cancel(struct write_op *write);

/* Checks the right to READ, and proves the versions of a batch with tx->proof. PENDING: `done`
 * comes later. Another error has its reason in tx->proof. */
enum error tx_prove(struct tx *tx, struct step *step,
                    void (*done)(struct line_proof *proof, enum error error));

/* ---- outage.c ---- */

/* Before the first step is sent, or with NULL before a write without further steps succeeds. True:
 * write_op_continue follows, and the steps may have an error then. */
bool tx_outage_holds(struct write_op *write, const struct step *step);
void tx_outage_cancel(struct tx *tx);
/* After a call of the producer. Returns the call's true error. */
enum error tx_outage_leave(struct tx *tx, enum error error);
/* For a close(2) that leaves `commit` to the release. Outside the monitor. */
void tx_outage_answer_close(struct tx *tx, struct fuse_req *request, struct open_file *file);

/* ---- handover.c ---- */

/* Puts the state into the hand-over store: before each answer, and before a commit is sent. */
void tx_note(struct tx *tx);

/* Makes the state of a file that the previous program had open. *ret_tx may be set on error too. */
enum error tx_resume_file(struct tree *tree, struct open_file *file, struct tx **ret_tx);

#endif
