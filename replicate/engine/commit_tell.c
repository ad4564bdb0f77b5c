/* SPDX-License-Identifier: Apache-2.0 */
/* The leader tells what is committed at once. libraft tells it with the next entries or the next
 * heartbeat, a fifth of an election timeout later: so long a new leader of a partition would not
 * know that it leads, and whoever asked another node would wait for its answer.
 *
 *   raft --entries--> guard: what each member was sent last --> members
 *   commit index moves --> engine_turn --> no entries, behind what was sent last --> members
 *
 * It is a heartbeat like any other: a member that did not get what came before refuses it, and
 * libraft takes it from there. */
#include "base/memory.h"
#include "replicate/engine/state.h"

static struct told_member *member_find(struct guard *guard, raft_id id)
{
    for (unsigned i = 0; i < guard->told_count; i++)
        if (guard->told[i].id == id)
            return &guard->told[i];
    return NULL;
}

/* Members beyond the room there is hear of commits by heartbeats. */
struct told_member *commit_member(struct engine *engine, raft_id id)
{
    struct guard *guard = &engine->guard;
    struct told_member *member = member_find(guard, id);
    if (member != NULL || guard->told_count == GUARD_TOLD_MAX)
        return member;
    member = &guard->told[guard->told_count++];
    *member = (struct told_member){.id = id};
    return member;
}

uint64_t commit_stored_by(struct engine *engine, raft_id id)
{
    const struct told_member *member = member_find(&engine->guard, id);
    bool counts = member != NULL && raft_state(&engine->raft) == RAFT_LEADER &&
                  member->term == raft_current_term(&engine->raft);
    return counts ? member->stored : 0;
}

void commit_told(struct engine *engine, const struct raft_message *message)
{
    struct told_member *member = commit_member(engine, message->server_id);
    const struct raft_append_entries *sent = &message->append_entries;
    if (member == NULL)
        return;
    member->version = sent->version;
    if (member->term != sent->term)
        member->stored = 0;
    member->term = sent->term;
    member->last_index = sent->prev_log_index + sent->n_entries;
    member->last_term =
        sent->n_entries == 0 ? sent->prev_log_term : sent->entries[sent->n_entries - 1].term;
    member->commit = sent->leader_commit;
}

/* A member may refuse for a moment what it has stored before: it was sent anew, and is being
 * written. libraft, where it probes, then goes back to what it knows to be there (progress.c,
 * progressMaybeDecrement), counts less than nothing as under way, and never sends that member an
 * entry again. */
bool commit_heed(struct engine *engine, const struct raft_message *message)
{
    const struct raft_append_entries_result *result = &message->append_entries_result;
    struct told_member *member = member_find(&engine->guard, message->server_id);
    if (member == NULL || member->term != result->term)
        return true;
    if (result->rejected > 0)
        return result->rejected > member->stored;
    if (result->last_log_index > member->stored)
        member->stored = result->last_log_index;
    return true;
}

static void told(struct raft_io_send *request, int status)
{
    (void)status; /* The next heartbeat tells it. */
    memory_free(request);
}

static void message_send(struct engine *engine, const struct raft_message *message)
{
    struct raft_io_send *request = memory_new(sizeof *request);
    if (engine->guard.io.send(engine->io, request, message, told) != 0)
        memory_free(request);
}

static void commit_send(struct engine *engine, struct told_member *member,
                        const struct raft_server *server, uint64_t commit)
{
    struct raft_message message = {
        .type = RAFT_APPEND_ENTRIES,
        .server_id = server->id,
        .server_address = server->address,
        .append_entries = {.version = member->version,
                           .term = member->term,
                           .prev_log_index = member->last_index,
                           .prev_log_term = member->last_term,
                           .leader_commit = commit},
    };
    member->commit = commit;
    message_send(engine, &message);
}

void commit_tell(struct engine *engine)
{
    struct raft *raft = &engine->raft;
    uint64_t commit = raft_commit_index(raft);
    if (raft_state(raft) != RAFT_LEADER || commit == engine->guard.commit_told)
        return;
    engine->guard.commit_told = commit;
    for (unsigned i = 0; i < raft->configuration.n; i++) {
        const struct raft_server *server = &raft->configuration.servers[i];
        struct told_member *member = member_find(&engine->guard, server->id);
        /* Its end is where it hears of it with what it is still to be sent. */
        if (server->id == raft->id || member == NULL || member->term != raft_current_term(raft) ||
            member->commit >= commit || member->last_index < commit)
            continue;
        commit_send(engine, member, server, commit);
    }
}

void commit_repeat(struct engine *engine)
{
    struct raft *raft = &engine->raft;
    struct guard *guard = &engine->guard;
    bool has_answer = raft_state(raft) == RAFT_FOLLOWER && guard->answer.rejected == 0 &&
                      guard->answer.term == raft_current_term(raft);
    for (unsigned i = 0; i < raft->configuration.n; i++) {
        const struct raft_server *server = &raft->configuration.servers[i];
        struct told_member *member = member_find(guard, server->id);
        if (member != NULL && commit_stored_by(engine, server->id) > 0)
            commit_send(engine, member, server, member->commit);
        else if (has_answer && server->id == guard->answered_id)
            message_send(engine, &(struct raft_message){.type = RAFT_APPEND_ENTRIES_RESULT,
                                                        .server_id = server->id,
                                                        .server_address = server->address,
                                                        .append_entries_result = guard->answer});
    }
}
