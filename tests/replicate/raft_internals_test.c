/* SPDX-License-Identifier: Apache-2.0 */
/* Each assumption of raft_internals.h, against libraft alone. The test is member 1's io, and plays
 * the other members. */
#include "replicate/engine/raft_internals.h"
#include "tests/test.h"

enum { TIMEOUT_MS = 1000, TERM = 5, PENDING_MAX = 32 };

static struct member {
    struct raft raft;
    struct raft_io io;
    struct raft_fsm machine;
    struct raft_configuration members;
    raft_io_tick_cb tick;
    raft_io_recv_cb receive;
    raft_time now_ms;
    raft_term stored_term;
    raft_id stored_vote;
    struct raft_message last_sent;
    int sent_count, pending_count;
    struct {
        struct raft_io_send *send;
        struct raft_io_append *append;
        struct raft_io_snapshot_put *put;
    } pending[PENDING_MAX];
    unsigned snapshot_members;
    char completed[8]; /* A letter for each callback. */
} m;

/* ---- the io and the state machine ---- */

#define UNUSED __attribute__((unused))

static int io_init(UNUSED struct raft_io *io, UNUSED raft_id id, UNUSED const char *address)
{
    return 0;
}

static void io_close(struct raft_io *io, raft_io_close_cb closed)
{
    closed(io);
}

static struct raft_entry *members_entry(raft_term term)
{
    struct raft_entry *entry = raft_calloc(1, sizeof *entry);
    *entry = (struct raft_entry){.term = term, .type = RAFT_CHANGE};
    assert_int_equal(raft_configuration_encode(&m.members, &entry->buf), 0);
    entry->batch = entry->buf.base;
    return entry;
}

static int io_load(UNUSED struct raft_io *io, raft_term *term, raft_id *vote,
                   struct raft_snapshot **snapshot, raft_index *start, struct raft_entry *entries[],
                   size_t *count)
{
    *term = TERM;
    *vote = 0;
    *snapshot = NULL;
    *start = 1;
    *entries = members_entry(1);
    *count = 1;
    return 0;
}

static int io_start(UNUSED struct raft_io *io, UNUSED unsigned ms, raft_io_tick_cb tick,
                    raft_io_recv_cb receive)
{
    m.tick = tick;
    m.receive = receive;
    return 0;
}

static int io_set_term(UNUSED struct raft_io *io, raft_term term)
{
    m.stored_term = term;
    return 0;
}

static int io_set_vote(UNUSED struct raft_io *io, raft_id id)
{
    m.stored_vote = id;
    return 0;
}

static int pending_next(void)
{
    assert_true(m.pending_count < PENDING_MAX);
    return m.pending_count++;
}

static int io_send(UNUSED struct raft_io *io, struct raft_io_send *request,
                   const struct raft_message *message, raft_io_send_cb sent)
{
    m.last_sent = *message;
    m.sent_count++;
    request->cb = sent;
    m.pending[pending_next()].send = request;
    return 0;
}

static int io_append(UNUSED struct raft_io *io, struct raft_io_append *request,
                     UNUSED const struct raft_entry entries[], UNUSED unsigned count,
                     raft_io_append_cb stored)
{
    request->cb = stored;
    m.pending[pending_next()].append = request;
    return 0;
}

static int io_truncate(UNUSED struct raft_io *io, UNUSED raft_index index)
{
    return 0;
}

/* As guard.c does it. */
static int io_snapshot_put(UNUSED struct raft_io *io, UNUSED unsigned trailing,
                           struct raft_io_snapshot_put *request,
                           const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb stored)
{
    const struct raft_snapshot taken = *snapshot;
    internals_set_snapshot_members(snapshot, m.members, snapshot->index);
    m.snapshot_members = snapshot->configuration.n;
    internals_set_snapshot_members(snapshot, taken.configuration, taken.configuration_index);
    request->cb = stored;
    m.pending[pending_next()].put = request;
    return 0;
}

static raft_time io_time(UNUSED struct raft_io *io)
{
    return m.now_ms;
}

static int io_random(UNUSED struct raft_io *io, int min, UNUSED int max)
{
    return min;
}

static int machine_apply(UNUSED struct raft_fsm *machine, UNUSED const struct raft_buffer *command,
                         void **result)
{
    *result = &m;
    return 0;
}

static int machine_snapshot(UNUSED struct raft_fsm *machine, struct raft_buffer *buffers[],
                            unsigned *count)
{
    *buffers = raft_malloc(sizeof **buffers);
    **buffers = (struct raft_buffer){raft_calloc(1, 8), 8};
    *count = 1;
    return 0;
}

/* ---- steps ---- */

static void io_complete(void)
{
    for (int i = 0; i < m.pending_count; i++) {
        if (m.pending[i].send != NULL)
            m.pending[i].send->cb(m.pending[i].send, 0);
        else if (m.pending[i].append != NULL)
            m.pending[i].append->cb(m.pending[i].append, 0);
        else
            m.pending[i].put->cb(m.pending[i].put, 0);
    }
    memset(m.pending, 0, sizeof m.pending);
    m.pending_count = 0;
}

static void start(int own_role, int others_role)
{
    m = (struct member){
        .io = {.version = 1,
               .init = io_init,
               .close = io_close,
               .load = io_load,
               .start = io_start,
               .set_term = io_set_term,
               .set_vote = io_set_vote,
               .send = io_send,
               .append = io_append,
               .truncate = io_truncate,
               .snapshot_put = io_snapshot_put,
               .time = io_time,
               .random = io_random},
        .machine = {.version = 1, .apply = machine_apply, .snapshot = machine_snapshot}};
    assert_int_equal(raft_configuration_add(&m.members, 1, "1", own_role), 0);
    assert_int_equal(raft_configuration_add(&m.members, 2, "2", others_role), 0);
    assert_int_equal(raft_configuration_add(&m.members, 3, "3", others_role), 0);
    assert_int_equal(raft_init(&m.raft, &m.io, &m.machine, 1, "1"), 0);
    raft_set_election_timeout(&m.raft, TIMEOUT_MS);
    raft_set_pre_vote(&m.raft, true);
    raft_set_capacity_threshold(&m.raft, 0);
    assert_int_equal(raft_start(&m.raft), 0);
    io_complete();
}

static int stop(UNUSED void **state)
{
    raft_close(&m.raft, NULL);
    raft_configuration_close(&m.members);
    return 0;
}

FIXTURE(NULL, stop);

static void tick_after(raft_time ms)
{
    m.now_ms += ms;
    m.tick(&m.io);
    io_complete();
}

static void receive_from(raft_id id, struct raft_message message)
{
    message.server_id = id;
    message.server_address = id == 2 ? "2" : "3";
    m.receive(&m.io, &message);
    io_complete();
}

/* Member 2 leads. Without an entry this is a heartbeat. */
static void leader_sends(struct raft_entry *entry)
{
    const struct raft_append_entries append = {.term = TERM,
                                               .prev_log_index = 1,
                                               .prev_log_term = 1,
                                               .entries = entry,
                                               .n_entries = entry != NULL};
    receive_from(2, (struct raft_message){.type = RAFT_APPEND_ENTRIES, .append_entries = append});
}

static bool votes_for(raft_id id)
{
    const struct raft_request_vote vote = {
        .version = 2, .term = TERM, .candidate_id = id, .last_log_index = 1, .last_log_term = 1};
    int before = m.sent_count;
    receive_from(id, (struct raft_message){.type = RAFT_REQUEST_VOTE, .request_vote = vote});
    assert_int_equal(m.sent_count, before + 1);
    assert_int_equal(m.last_sent.type, RAFT_REQUEST_VOTE_RESULT);
    return m.last_sent.request_vote_result.vote_granted;
}

/* ---- terms and votes ---- */

TEST(the_only_voter_leads_the_term_that_it_finds)
{
    start(RAFT_VOTER, RAFT_VOTER);
    assert_true(votes_for(2));
    m.members.servers[1].role = m.members.servers[2].role = RAFT_SPARE;
    leader_sends(members_entry(TERM));
    internals_next_term(&m.raft);
    assert_int_equal(m.stored_term, TERM + 1);
    assert_int_equal(raft_voted_for(&m.raft), 0);
    tick_after(raft_timeout(&m.raft));
    assert_int_equal(raft_state(&m.raft), RAFT_LEADER);
    assert_int_equal(raft_current_term(&m.raft), TERM + 1);
}

TEST(a_written_vote_excludes_other_candidates)
{
    start(RAFT_VOTER, RAFT_VOTER);
    internals_vote_for(&m.raft, 2);
    assert_int_equal(m.stored_vote, 2);
    assert_false(votes_for(3));
    assert_true(votes_for(2));
}

TEST(a_follower_votes_only_without_a_leader)
{
    raft_id leader;
    const char *address;
    start(RAFT_VOTER, RAFT_VOTER);
    leader_sends(NULL);
    assert_false(votes_for(3));
    internals_set_leader(&m.raft, 0);
    assert_true(votes_for(3));
    internals_set_leader(&m.raft, 2);
    assert_false(votes_for(3));
    raft_leader(&m.raft, &leader, &address);
    assert_int_equal(leader, 2);
    assert_string_equal(address, "2");
}

TEST(a_follower_obeys_the_written_leader)
{
    const struct raft_message order = {
        .type = RAFT_TIMEOUT_NOW,
        .timeout_now = {.term = TERM, .last_log_index = 1, .last_log_term = 1}};
    start(RAFT_VOTER, RAFT_VOTER);
    receive_from(2, order);
    assert_int_equal(raft_state(&m.raft), RAFT_FOLLOWER);
    internals_set_leader(&m.raft, 2);
    receive_from(2, order);
    assert_int_equal(raft_state(&m.raft), RAFT_CANDIDATE);
    assert_true(m.last_sent.request_vote.disrupt_leader);
}

TEST(a_standby_votes_while_it_has_a_voters_role)
{
    start(RAFT_STANDBY, RAFT_VOTER);
    assert_false(votes_for(2));
    assert_int_equal(internals_set_own_role(&m.raft, RAFT_VOTER), RAFT_STANDBY);
    assert_true(votes_for(2));
    assert_int_equal(m.stored_vote, 2);
    assert_int_equal(internals_set_own_role(&m.raft, RAFT_STANDBY), RAFT_VOTER);
    assert_false(votes_for(2));
}

/* It is a follower before the first round, and a candidate before the second. */
TEST(an_expired_timer_begins_one_round_of_pre_votes)
{
    start(RAFT_VOTER, RAFT_VOTER);
    leader_sends(NULL);
    for (int round = 0; round < 2; round++) {
        m.sent_count = 0;
        internals_expire_election_timer(&m.raft);
        tick_after(0);
        assert_int_equal(m.sent_count, 2);
        assert_int_equal(m.last_sent.type, RAFT_REQUEST_VOTE);
        assert_true(m.last_sent.request_vote.pre_vote);
        tick_after(TIMEOUT_MS - 1);
        assert_int_equal(m.sent_count, 2);
    }
    assert_int_equal(raft_current_term(&m.raft), TERM);
}

/* ---- requests and snapshots ---- */

static void completion_note(char letter, int status)
{
    m.completed[strlen(m.completed)] = (char)(status == 0 ? letter : '!');
}

static void applied(UNUSED struct raft_apply *request, int status, void *result)
{
    assert_true(status != 0 || result == &m);
    completion_note('a', status);
}

static void barrier_passed(UNUSED struct raft_barrier *request, int status)
{
    completion_note('b', status);
}

static void changed(UNUSED struct raft_change *request, int status)
{
    completion_note('c', status);
}

static void transferred(UNUSED struct raft_transfer *request)
{
    completion_note('t', 0);
}

static void command_submit(struct raft_apply *request)
{
    const struct raft_buffer command = {raft_calloc(1, 8), 8};
    assert_int_equal(raft_apply(&m.raft, request, &command, 1, applied), 0);
    io_complete();
}

TEST(completed_requests_wait_and_are_called_once_in_order)
{
    struct raft_apply apply = {0};
    struct raft_barrier barrier = {0};
    struct raft_change change = {0};
    start(RAFT_VOTER, RAFT_SPARE);
    command_submit(&apply);
    assert_int_equal(raft_barrier(&m.raft, &barrier, barrier_passed), 0);
    io_complete();
    assert_int_equal(raft_remove(&m.raft, &change, 3, changed), 0);
    io_complete();
    assert_string_equal(m.completed, "");
    internals_complete_requests(&m.raft);
    internals_complete_requests(&m.raft);
    assert_string_equal(m.completed, "abc");
}

TEST(failed_requests_and_transfers_wait_there_too)
{
    struct raft_apply apply = {0};
    struct raft_transfer transfer = {0};
    const struct raft_request_vote_result vote = {
        .version = 2, .term = TERM + 1, .vote_granted = true};
    const struct raft_append_entries heartbeat = {
        .term = TERM + 2, .prev_log_index = 1, .prev_log_term = 1};
    start(RAFT_VOTER, RAFT_VOTER);
    raft_set_pre_vote(&m.raft, false);
    tick_after(raft_timeout(&m.raft));
    receive_from(
        2, (struct raft_message){.type = RAFT_REQUEST_VOTE_RESULT, .request_vote_result = vote});
    command_submit(&apply);
    assert_int_equal(raft_transfer(&m.raft, &transfer, 2, transferred), 0);
    receive_from(2,
                 (struct raft_message){.type = RAFT_APPEND_ENTRIES, .append_entries = heartbeat});
    assert_string_equal(m.completed, "");
    internals_complete_requests(&m.raft);
    assert_string_equal(m.completed, "!t");
}

TEST(other_members_in_a_snapshot_reach_only_the_io)
{
    struct raft_apply apply = {0};
    start(RAFT_VOTER, RAFT_SPARE);
    assert_int_equal(raft_configuration_add(&m.members, 4, "4", RAFT_SPARE), 0);
    raft_set_snapshot_threshold(&m.raft, 2);
    command_submit(&apply);
    internals_complete_requests(&m.raft);
    tick_after(0);
    assert_int_equal(m.snapshot_members, 4);
    assert_int_equal(m.raft.trail.snapshot.index, apply.index);
    assert_int_equal(m.raft.configuration_committed.n, 3);
}
