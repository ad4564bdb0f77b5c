/* SPDX-License-Identifier: Apache-2.0 */
/* What an open engine is made of; private to this folder. */
#ifndef REPLICATE_ENGINE_STATE_H
#define REPLICATE_ENGINE_STATE_H

#include "base/list.h"
#include "replicate/engine/history.h"
#include "replicate/engine/host.h"

#include <pthread.h>
#include <raft.h>
#include <stdatomic.h>

enum { GUARD_SNAPSHOTS = 4, GUARD_TOLD_MAX = ENGINE_MEMBERS_MAX };

/* One proposal on its way through libraft. Owned by the loop's thread until its callback. */
struct submission {
    struct raft_apply apply;
    struct list link;
    struct engine *engine;
    uint64_t term;
    struct catalog_proposal *proposal; /* NULL once it was answered. */
};

/* What a member was sent last, by a leader (commit_tell.c). */
struct told_member {
    raft_id id;
    uint64_t term;
    uint64_t last_index, last_term; /* Behind the entries. */
    uint64_t commit;
    uint64_t stored; /* Said to be, in that term. */
    unsigned char version;
    /* For old_disk.c: */
    uint64_t heard_term;
    struct raft_request_vote_result vote; /* In this member's present round as a candidate. */
    bool vote_is_doubtful;
};

/* Since when messages of another history have been coming. */
struct conflict_time {
    bool runs;
    raft_time since_ms, last_ms;
};

/* What old_disk.c knows. */
struct old_disk {
    struct history history;
    const struct history *leader_history; /* While libraft handles the leader's message. */
    uint64_t renewal_term;                /* Its leader is asked to begin a new term. */
    uint64_t goal, goal_term; /* The index to catch up with, and the term in which it was set. */
    struct conflict_time leader_conflict, vote_conflict;
    raft_time unproven_until_ms; /* After a start; 0 once it has followed a leader. */
    bool answers_conflict;       /* While libraft answers a candidate of another history. */
    bool reported; /* That the disk is old. A new node's empty disk is not reported. */
};

/* The state of succession.c. */
struct succession {
    _Atomic uint64_t gone_id; /* News for the engine's thread; 0: none. */
    raft_time until_ms;
    bool gives_way;
};

/* What stands between libraft and its io (guard.c). */
struct guard {
    struct raft_io io; /* The functions of the io itself. */
    raft_io_tick_cb tick;
    raft_io_recv_cb receive;
    struct list reads;         /* Of snapshots, to be tried again. */
    raft_time leader_heard_ms; /* By the io's clock. */
    raft_time proposed_ms;
    uint64_t leader_commit; /* What the leader said is committed; 0: it said nothing yet. */
    struct {
        uint64_t index, term;
    } snapshots[GUARD_SNAPSHOTS]; /* The last ones stored or loaded. */
    unsigned snapshot_count;
    struct told_member told[GUARD_TOLD_MAX];
    unsigned told_count;
    uint64_t commit_told;                     /* As of when the members were told of it. */
    struct raft_append_entries_result answer; /* The last that this member sent; to: */
    raft_id answered_id;
};

struct engine {
    struct raft raft;
    struct raft_io *io; /* NULL until libraft was made. */
    struct raft_fsm machine;
    struct raft_barrier barrier; /* Of a leadership's beginning: what it has is applied. */
    uint64_t barrier_term;
    uint64_t settled_term; /* Of the last barrier that was reached; 0: none. */
    struct catalog_proposer proposer;
    struct engine_host *host;
    struct monitor *monitor; /* NULL: one thread. */
    struct executor *executor;
    struct catalog *catalog;
    void (*ready)(void *context, enum error error); /* NULL once it was called. */
    void (*changed)(void *context, const struct engine_state *state);
    void *context;
    void (*closed)(void *context);
    void *closed_context;
    bool barrier_sent;
    bool raft_closed;
    bool released;
    struct list submitted; /* struct submission in log order; the engine's thread's. */
    struct list mailbox;   /* struct catalog_proposal; guarded by the monitor. */
    bool closing;          /* Guarded by the monitor. */
    uint32_t submitted_count;
    struct catalog_pause pause;
    int64_t pause_due_ns;  /* Within the apply that runs. */
    int64_t busy_since_ms; /* That apply has been counted in busy_ms up to here. */
    int64_t busy_ms;       /* Spent in applies since the last commit_repeat. */
    bool restore_failed;
    uint64_t snapshot_index;
    unsigned snapshot_threshold, snapshot_trailing;
    size_t snapshot_bytes; /* Of the last one that was taken. */
    /* The bytes of libraft's entries in memory: those after the last snapshot, and the rest. */
    size_t fresh_bytes, trailing_bytes;
    bool is_log_large;

    struct guard guard;
    struct old_disk old_disk;
    struct succession succession;

    struct list changes;                 /* struct engine_change; guarded by the monitor. */
    struct engine_change *change;        /* The one under way; the engine's thread's. */
    struct raft_change raft_change;      /* Its. */
    struct raft_transfer *raft_transfer; /* Its; of its own, as it may outlive a change. */

    pthread_mutex_t state_lock;
    struct engine_state state;     /* A copy for other threads; guarded by state_lock, as are: */
    struct engine_member *members; /* member_count of them. */
    uint32_t member_count;
    uint64_t members_seen[3]; /* What tells that they changed. */
};

static inline void engine_monitor_enter(struct engine *engine)
{
    if (engine->monitor != NULL)
        monitor_enter(engine->monitor);
}

static inline void engine_monitor_leave(struct engine *engine)
{
    if (engine->monitor != NULL)
        monitor_leave(engine->monitor);
}

/* What a status of libraft is to us. */
enum error error_of_raft(int status);

/* ---- guard.c ---- */

/* After raft_init, before anything else is asked of libraft. */
void guard_install(struct engine *engine, struct raft_io *io);
void guard_done(struct engine *engine);
void guard_tick(struct raft_io *io);
/* As raft_apply. */
int guard_apply(struct engine *engine, struct raft_apply *apply, const struct raft_buffer *buffer,
                raft_apply_cb done);

/* Hands a message to libraft, which takes it over. */
void guard_receive(struct engine *engine, struct raft_message *message);

/* ---- succession.c ---- */

void succession_turn(struct engine *engine);
/* False: the message is not to reach libraft. */
bool succession_admits(struct engine *engine, const struct raft_message *message);

/* ---- old_disk.c ---- */

enum { OLD_DISK_NOTE_BYTES_MAX = 32 + HISTORY_BYTES_MAX };

/* Before raft_start, which may send messages already, and after it. */
void old_disk_open(struct engine *engine);
void old_disk_begin(struct engine *engine);
void old_disk_turn(struct engine *engine);

/* The note that goes with a message; returns its size. */
size_t old_disk_note_write(struct engine *engine, const struct raft_message *message,
                           uint8_t ret_note[OLD_DISK_NOTE_BYTES_MAX]);

/* Every message comes here first. Takes it over. */
void old_disk_receive(struct engine *engine, struct raft_message *message, struct slice note);

/* This member asks for votes: those of earlier rounds no longer count. */
void old_disk_round_begin(struct engine *engine);

/* ---- history_keep.c ---- */

/* Brings engine->old_disk.history up to date. `leader` is the history of the leader whose message
 * libraft has just taken, or NULL. */
void history_follow(struct engine *engine, const struct history *leader);

/* ---- commit_tell.c ---- */

/* NULL: there is no room for another. */
struct told_member *commit_member(struct engine *engine, raft_id id);

/* What a member has acknowledged to this leader in this term; 0 on a node that does not lead. */
uint64_t commit_stored_by(struct engine *engine, raft_id id);

/* A message of entries on its way to a member. */
void commit_told(struct engine *engine, const struct raft_message *message);

/* What a member says it has stored, or refuses. False: it is not to reach libraft. */
bool commit_heed(struct engine *engine, const struct raft_message *message);

/* Tells the members what is committed, when it moved since. Outside the monitor. */
void commit_tell(struct engine *engine);

/* A sign of life from within a long apply: a leader repeats its last heartbeats, and a follower its
 * last answer. They tell nothing new. Outside the monitor. */
void commit_repeat(struct engine *engine);

/* ---- image.c ---- */

/* A status of libraft. */
int image_send(struct engine *engine, uint64_t id, const char *address);

/* Takes the image of a snapshot that libraft is about to ignore. */
void image_take(struct engine *engine, const struct raft_install_snapshot *install);

/* ---- members.c ---- */

/* Starts the next change when none is under way. Outside the monitor. */
void changes_turn(struct engine *engine);

/* Those that wait end with CLOSING. Outside the monitor. */
void changes_close(struct engine *engine);

/* Copies the members for other threads when they changed. */
void members_publish(struct engine *engine);

/* The configuration to found a cluster with; close it afterwards also on error. A status of
 * libraft. */
int members_configure(const struct engine_options *options, struct raft_configuration *ret_members);

/* ---- machine.c: the state machine that libraft drives ---- */

void machine_init(struct engine *engine);

/* Ends the proposal of a submission, if it was not ended yet. Inside the monitor. */
void submission_answer(struct submission *submission, const struct catalog_outcome *outcome);

/* ---- command_entry.c: log entries and snapshots as libraft wants them ----
 *
 *   size 4 | index 4 | term 8 | bytes | zeros up to a multiple of 8
 *
 * Of the index the lower half; 0 in a snapshot, and in what programs of format 1 wrote. */

enum { ENTRY_HEADER_BYTES = 16 };

/* raft_malloc'ed; false without memory. */
bool entry_encode(const uint8_t *bytes, size_t size, uint64_t index, uint64_t term,
                  struct raft_buffer *ret_buffer);

/* Points into the buffer; false when it is no such entry. */
bool entry_decode(const struct raft_buffer *buffer, const uint8_t **ret_bytes, size_t *ret_size,
                  uint64_t *ret_term);

/* False: the entry was made for another place in the log. */
bool entry_belongs(const struct raft_buffer *buffer, uint64_t index);

#endif
