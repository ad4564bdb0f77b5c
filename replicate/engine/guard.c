/* SPDX-License-Identifier: Apache-2.0 */
/* Between libraft and its io: what the engine must know of their talk, and what libraft 0.22.1 gets
 * wrong and can be kept from. Each of the latter was found by tests/sim, and comes back
 * there when it is taken out here. A refused snapshot that counts as a success and a hidden
 * pre-vote term need a network that reorders messages; our connections keep the order.
 *
 *   libraft --load, start, send, snapshot_put, snapshot_get--> guard --> io
 *           <------- tick, guard_receive, snapshot_got ------- guard <-- */
#include "base/memory.h"
#include "replicate/engine/raft_internals.h"
#include "replicate/engine/state.h"

static struct engine *engine_of(struct raft_io *io)
{
    return container_of((struct raft *)io->data, struct engine, raft);
}

/* ---- the only voter ---- */

static bool votes_alone(const struct raft *raft, const struct raft_configuration *members)
{
    bool votes = false;
    for (unsigned i = 0; i < members->n; i++) {
        if (members->servers[i].role != RAFT_VOTER)
            continue;
        if (members->servers[i].id != raft->id)
            return false;
        votes = true;
    }
    return votes;
}

/* The same of what was loaded. */
static int starts_alone(const struct raft *raft, const struct raft_snapshot *snapshot,
                        const struct raft_entry *entries, size_t count, bool *ret_alone)
{
    *ret_alone = snapshot != NULL && votes_alone(raft, &snapshot->configuration);
    while (count > 0 && entries[count - 1].type != RAFT_CHANGE)
        count--;
    if (count == 0)
        return 0;
    struct raft_configuration members;
    raft_configuration_init(&members);
    int status = raft_configuration_decode(&entries[count - 1].buf, &members);
    if (status == 0)
        *ret_alone = votes_alone(raft, &members);
    raft_configuration_close(&members);
    return status;
}

/* libraft makes the only voter the leader without a new term, at its start and at a timeout. What
 * it sent to standbys before it was stored, or what another sent who led that term before it was
 * removed, would then differ under one index and term: a new term it is. */
static int new_term_alone(struct raft_io *io, raft_term *term, raft_id *voted_for)
{
    int status = io->set_term(io, *term + 1);
    *term += 1;
    *voted_for = 0;
    return status;
}

static void elect_alone(struct engine *engine, struct raft_io *io)
{
    struct raft *raft = &engine->raft;
    if (raft_state(raft) == RAFT_FOLLOWER && votes_alone(raft, &raft->configuration) &&
        io->time(io) >= raft_timeout(raft))
        internals_next_term(raft);
}

/* ---- snapshots ---- */

static void snapshot_remember(struct engine *engine, const struct raft_snapshot *snapshot)
{
    struct guard *guard = &engine->guard;
    unsigned at = guard->snapshot_count++ % GUARD_SNAPSHOTS;
    guard->snapshots[at].index = snapshot->index;
    guard->snapshots[at].term = snapshot->term;
}

static int load(struct raft_io *io, raft_term *term, raft_id *voted_for,
                struct raft_snapshot **snapshot, raft_index *start_index,
                struct raft_entry *entries[], size_t *n_entries)
{
    struct engine *engine = engine_of(io);
    int status =
        engine->guard.io.load(io, term, voted_for, snapshot, start_index, entries, n_entries);
    if (status != 0)
        return status;
    if (*snapshot != NULL)
        snapshot_remember(engine, *snapshot);
    bool alone;
    status = starts_alone(&engine->raft, *snapshot, *entries, *n_entries, &alone);
    if (status == 0 && alone)
        status = new_term_alone(io, term, voted_for);
    return status;
}

/* libraft may take a snapshot when it has applied a change of the members, and not yet made it the
 * committed one (legacy.c, legacyHandleEvent): the snapshot would have the members before it. After
 * a restart the change would be forgotten, or be one that is never committed and keeps all others
 * from being made. A snapshot from the leader, which leaves no entry behind it, has the right ones.
 * An io encodes the members before it returns. */
static int snapshot_put(struct raft_io *io, unsigned trailing, struct raft_io_snapshot_put *request,
                        const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb stored)
{
    struct engine *engine = engine_of(io);
    const struct raft_snapshot taken = *snapshot;
    uint64_t change = engine->raft.configuration_uncommitted_index;
    if (trailing > 0 && change != 0 && change <= snapshot->index)
        internals_set_snapshot_members(snapshot, engine->raft.configuration, change);
    snapshot_remember(engine, snapshot);
    int status = engine->guard.io.snapshot_put(io, trailing, request, snapshot, stored);
    internals_set_snapshot_members(snapshot, taken.configuration, taken.configuration_index);
    return status;
}

/* libraft hides its term when it refuses a pre-vote of a lower one: members with longer logs and
 * members with higher terms would then refuse each other for ever. */
static void term_tell(const struct engine *engine, struct raft_request_vote_result *result)
{
    uint64_t term = raft_current_term(&engine->raft);
    if (result->pre_vote && !result->vote_granted && result->term < term)
        result->term = term;
}

/* libraft never sets the index that goes with a refusal of an older term (recv_append_entries.c),
 * and who leads this term by then would go on from there. What it sets in other refusals: */
static void refusal_end(struct engine *engine, struct raft_append_entries_result *result)
{
    uint64_t last = raft_last_index(&engine->raft);
    if (result->rejected > 0)
        result->last_log_index = last < result->rejected ? last : result->rejected - 1;
}

/* libraft keeps a pointer to the receiver's address while it reads a snapshot, and frees that text
 * at a change of the members. NULL: the receiver is no member any more. */
static const char *address_now(const struct raft *raft, raft_id id)
{
    for (unsigned i = 0; i < raft->configuration.n; i++)
        if (raft->configuration.servers[i].id == id)
            return raft->configuration.servers[i].address;
    return NULL;
}

/* A snapshot that was taken while an older one was about to be sent goes out with the older one's
 * term (legacy.c, legacyLoadSnapshotCb); who installs it refuses what comes after, and dies. */
static int send(struct raft_io *io, struct raft_io_send *request,
                const struct raft_message *message, raft_io_send_cb sent)
{
    struct engine *engine = engine_of(io);
    struct raft_message told = *message;
    for (unsigned i = 0; message->type == RAFT_INSTALL_SNAPSHOT && i < GUARD_SNAPSHOTS; i++)
        if (engine->guard.snapshots[i].index == message->install_snapshot.last_index)
            told.install_snapshot.last_term = engine->guard.snapshots[i].term;
    if (message->type == RAFT_INSTALL_SNAPSHOT)
        told.server_address = address_now(&engine->raft, message->server_id);
    if (message->type == RAFT_REQUEST_VOTE)
        old_disk_round_begin(engine);
    if (message->type == RAFT_REQUEST_VOTE_RESULT)
        term_tell(engine, &told.request_vote_result);
    if (message->type == RAFT_APPEND_ENTRIES_RESULT)
        refusal_end(engine, &told.append_entries_result);
    if (message->type == RAFT_APPEND_ENTRIES)
        commit_told(engine, message);
    if (message->type == RAFT_APPEND_ENTRIES_RESULT) {
        engine->guard.answer = told.append_entries_result;
        engine->guard.answered_id = told.server_id;
    }
    return engine->guard.io.send(io, request, &told, sent);
}

/* libraft frees what it never set when a snapshot cannot be read (legacy.c, legacyLoadSnapshotCb):
 * it is not told, and the read is tried again at the next tick. */
struct snapshot_read {
    struct raft_io_snapshot_get own;
    struct list link;
    struct engine *engine;
    struct raft_io_snapshot_get *request;
    raft_io_snapshot_get_cb got;
};

static void snapshot_got(struct raft_io_snapshot_get *own, struct raft_snapshot *snapshot,
                         int status)
{
    struct snapshot_read *read = container_of(own, struct snapshot_read, own);
    if (status != 0) {
        list_push(&read->engine->guard.reads, &read->link);
        return;
    }
    read->got(read->request, snapshot, status);
    memory_free(read);
}

static int snapshot_get(struct raft_io *io, struct raft_io_snapshot_get *request,
                        raft_io_snapshot_get_cb got)
{
    struct engine *engine = engine_of(io);
    struct snapshot_read *read = memory_new(sizeof *read);
    read->engine = engine;
    read->request = request;
    read->got = got;
    int status = engine->guard.io.snapshot_get(io, &read->own, snapshot_got);
    if (status != 0)
        memory_free(read);
    return status;
}

void guard_tick(struct raft_io *io)
{
    struct engine *engine = engine_of(io);
    struct list again;
    if (engine->old_disk.history.aside != 0)
        return; /* It neither campaigns nor leads any more. */
    list_move(&engine->guard.reads, &again);
    for (struct list *link; (link = list_take(&again)) != NULL;) {
        struct snapshot_read *read = container_of(link, struct snapshot_read, link);
        if (engine->guard.io.snapshot_get(io, &read->own, snapshot_got) != 0)
            list_push(&engine->guard.reads, &read->link);
    }
    elect_alone(engine, io);
    engine->guard.tick(io);
}

void guard_done(struct engine *engine)
{
    for (struct list *link; (link = list_take(&engine->guard.reads)) != NULL;)
        memory_free(container_of(link, struct snapshot_read, link));
}

/* Two that must not reach libraft; the leader sends such a snapshot again. One that comes while it
 * takes one of its own makes it dereference NULL (legacy.c, takeSnapshotCb). One of an older term
 * is answered with success and an index that was never set (recv_install_snapshot.c): this term's
 * leader would count entries as stored that are not. */
static bool install_is_refused(struct engine *engine, struct raft_install_snapshot *install)
{
    if (engine->raft.legacy.closing ||
        (!engine->raft.legacy.snapshot_taking && install->term >= raft_current_term(&engine->raft)))
        return false;
    raft_configuration_close(&install->conf);
    raft_free(install->data.base);
    return true;
}

/* ---- entries ---- */

/* After a quiet tick libraft only probes its followers (timeout.c, checkContactQuorum), and a new
 * entry would wait for the next heartbeat. So that heartbeat is due at once. */
int guard_apply(struct engine *engine, struct raft_apply *apply, const struct raft_buffer *buffer,
                raft_apply_cb done)
{
    struct raft *raft = &engine->raft;
    unsigned heartbeat_ms = raft->heartbeat_timeout;
    raft_time now_ms = engine->io->time(engine->io);
    if (now_ms - engine->guard.proposed_ms >= heartbeat_ms)
        raft_set_heartbeat_timeout(raft, 0);
    engine->guard.proposed_ms = now_ms;
    int status = raft_apply(raft, apply, buffer, 1, done);
    raft_set_heartbeat_timeout(raft, heartbeat_ms);
    return status;
}

/* libraft takes its commit index back when entries older than that come late (replication.c,
 * replicationAppend), and then calls a snapshot of what it has applied one of less. */
static void commit_keep(struct engine *engine, struct raft_append_entries *append)
{
    uint64_t commit = raft_commit_index(&engine->raft);
    if (append->leader_commit > commit && append->prev_log_index + append->n_entries < commit)
        append->leader_commit = commit;
}

/* The same of the very first entries: what is refused is told by its index, and none is success. */
static void refusal_show(struct engine *engine, struct raft_append_entries *append)
{
    if (append->term < raft_current_term(&engine->raft) && append->prev_log_index == 0)
        append->prev_log_index = 1;
}

/* Entries from before the first one kept are taken for new ones (replication.c,
 * checkConflictingEntries). They are part of this node's snapshot, so the leader has them as they
 * are: it is told how far that goes. */
static void old_entries_skip(struct engine *engine, struct raft_append_entries *append)
{
    const struct raft_trail *trail = &engine->raft.trail;
    if (append->n_entries == 0 || append->prev_log_index >= trail->offset ||
        engine->raft.snapshot.installing)
        return;
    raft_free(append->entries[0].batch);
    raft_free(append->entries);
    append->entries = NULL;
    append->n_entries = 0;
    append->prev_log_index = trail->snapshot.index;
    append->prev_log_term = trail->snapshot.term;
}

/* libraft remembers a change of the members under the index of the first entry that came with it
 * (replication.c, replicationAppend), and then never learns that it was committed: the next
 * snapshot brings the members before it back. It comes first, therefore; the leader sends the rest
 * again. */
static void change_put_first(struct raft_append_entries *append)
{
    for (unsigned i = 1; i < append->n_entries; i++)
        if (append->entries[i].type == RAFT_CHANGE)
            append->n_entries = i;
}

static void leader_commit_learn(struct engine *engine, uint64_t term, uint64_t index)
{
    if (term >= raft_current_term(&engine->raft) && index > engine->guard.leader_commit)
        engine->guard.leader_commit = index;
}

/* Where a member no longer asks for votes libraft takes a byte of its leader's address for a flag
 * (recv_request_vote_result.c, in_pre_vote): one time in 256 it then believes a term that nobody is
 * in, and leaves its leader. */
static bool vote_is_late(struct engine *engine, const struct raft_message *message)
{
    return message->type == RAFT_REQUEST_VOTE_RESULT && raft_state(&engine->raft) != RAFT_CANDIDATE;
}

/* Who does not vote never misses a leader: for libraft it has the last one for ever, and refuses
 * whoever wants to be the next. Gives the leader it is to forget while it is asked; 0: none. */
static raft_id lost_leader(struct engine *engine, struct raft_io *io)
{
    const struct raft *raft = &engine->raft;
    bool silent = io->time(io) - engine->guard.leader_heard_ms >= raft->election_timeout;
    return silent && raft->state == RAFT_FOLLOWER ? raft->follower_state.current_leader.id : 0;
}

/* A member may have been made a voter by an entry that it did not get, and who has the entry needs
 * its vote to tell it: a leader and the one it promoted, both down then, would stay without a
 * leader for ever. So every member answers who asks (Raft's dissertation, 4.1). libraft's standbys
 * and spares do not, but it decides for them as for voters. Whose votes count is for the candidate
 * to know. */
static void vote_asked(struct engine *engine, struct raft_io *io, struct raft_message *message)
{
    struct raft *raft = &engine->raft;
    int role = internals_set_own_role(raft, RAFT_VOTER);
    raft_id lost = role == RAFT_VOTER ? 0 : lost_leader(engine, io);
    if (lost != 0)
        internals_set_leader(raft, 0);
    engine->guard.receive(io, message);
    if (lost != 0 && raft->state == RAFT_FOLLOWER)
        internals_set_leader(raft, lost); /* What it stores still is reported there. */
    (void)internals_set_own_role(raft, role);
}

static void leader_hear(struct engine *engine, struct raft_io *io, uint64_t term)
{
    if (term >= raft_current_term(&engine->raft))
        engine->guard.leader_heard_ms = io->time(io);
}

void guard_receive(struct engine *engine, struct raft_message *message)
{
    struct raft_io *io = engine->io;
    if (vote_is_late(engine, message) || !succession_admits(engine, message))
        return;
    if (message->type == RAFT_REQUEST_VOTE) {
        vote_asked(engine, io, message);
        return;
    }
    if (message->type == RAFT_INSTALL_SNAPSHOT) {
        struct raft_install_snapshot *install = &message->install_snapshot;
        leader_hear(engine, io, install->term);
        if (install_is_refused(engine, install))
            return;
        leader_commit_learn(engine, install->term, install->last_index);
        image_take(engine, install);
    }
    if (message->type == RAFT_APPEND_ENTRIES_RESULT && !commit_heed(engine, message))
        return;
    if (message->type == RAFT_APPEND_ENTRIES) {
        struct raft_append_entries *append = &message->append_entries;
        leader_hear(engine, io, append->term);
        leader_commit_learn(engine, append->term, append->leader_commit);
        old_entries_skip(engine, append);
        change_put_first(append);
        commit_keep(engine, append);
        refusal_show(engine, append);
    }
    engine->guard.receive(io, message);
}

static int start(struct raft_io *io, unsigned ms, raft_io_tick_cb tick, raft_io_recv_cb receive)
{
    struct engine *engine = engine_of(io);
    engine->guard.tick = tick;
    engine->guard.receive = receive;
    return engine->guard.io.start(io, ms, guard_tick, receive);
}

void guard_install(struct engine *engine, struct raft_io *io)
{
    engine->guard.io = *io;
    io->load = load;
    io->start = start;
    io->send = send;
    io->snapshot_put = snapshot_put;
    io->snapshot_get = snapshot_get;
}
