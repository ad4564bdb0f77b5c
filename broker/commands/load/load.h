/* SPDX-License-Identifier: Apache-2.0 */
/* The state of a load whose file has been checked, and the steps that store it. */
#ifndef BROKER_COMMANDS_LOAD_LOAD_H
#define BROKER_COMMANDS_LOAD_LOAD_H

#include "client/transaction.h"
#include "commands/backup/progress.h"
#include "commands/client_process.h"
#include "commands/load/ledger.h"
#include "pipe/output/outbox.h"

enum { LOAD_REQUEST_MS = 30000 };

struct load {
    /* From the command line and the check. */
    struct tool *tool;
    const char *path;
    struct load_source source;
    struct ledger_file file;
    struct load_digest first; /* The digest of the first row. */
    size_t largest_bytes;     /* Of a batch with the largest record alone. */
    int64_t largest_line;
    bool is_again, is_rest;
    int64_t patience_ms; /* It gives up after so long without progress. */
    enum codec codec;
    struct pipe_topic topic;
    struct progress progress;

    /* The rest is used inside the monitor. */
    struct client_process process;
    struct procedure procedure;
    struct client_transaction transaction;
    struct ledger_groups groups;
    struct ledger_entry known; /* The last one seen in the group of the records. */
    struct ledger_origin origin;
    bool may_lack_rows;  /* The topic has deleted records since the origin. */
    int64_t stored_rows; /* So many of the first rows are in the topic. */
    int64_t added_rows;  /* This run has stored so many. */
    int64_t failing_since_ms, pause_ms;
    bool is_stopping, has_failed, is_complete;
};

/* store.c: connects, and stores the rows that the topic lacks. False: it has said why not. */
bool load_store(struct load *load);

/* ---- calls.c ---- */

void load_say(struct load *load, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Only the first failure is printed. Returns INTERRUPTED. */
enum error load_refuse(struct load *load, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Judges the result of an attempt to `verb` the topic. True: it has paused, and the caller tries
 * again. Otherwise an error has ended the load. */
bool load_retry_await(struct procedure *self, struct load *load, enum error error, const char *verb,
                      const char *right);

void load_transaction_init(struct load *load);

/* Waits for commits that are under way. */
enum error load_entry_await(struct procedure *self, struct load *load, const char *group,
                            struct ledger_entry *ret_entry);

/* Ends the open transaction of any load of these records, and then reads how far they have come. */
enum error load_fence_await(struct procedure *self, struct load *load,
                            struct ledger_entry *ret_entry);

/* ---- history.c ---- */

/* What the cluster knows about earlier loads that this file may continue or repeat. */
struct load_history {
    /* The loads with the same first row, and the last one of this name. By their stored rows. */
    struct ledger_entry *entries;
    uint32_t count;
    struct ledger_entry namesake;
    struct ledger_offsets offsets; /* The present ones. */
};

/* Replaces a zeroed or earlier result. The caller frees the entries in any case. */
enum error load_history_await(struct procedure *self, struct load *load,
                              struct load_history *history);

/* ---- resume.c ---- */

/* Brings the source to the first row that the topic lacks. False: the load has ended. */
bool load_resume_await(struct procedure *self, struct load *load,
                       const struct load_history *history);

/* ---- start.c ---- */

/* Finds or creates the topic, checks it, and resumes. False: the load has ended. */
bool load_start_await(struct procedure *self, struct load *load);

#endif
