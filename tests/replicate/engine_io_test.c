/* SPDX-License-Identifier: Apache-2.0 */
/* What leaves a node while its disk refuses something, and that it goes on by itself. */
#include "replicate/engine/engine_io.h"

#include "base/byteorder.h"
#include "base/memory.h"
#include "replicate/engine/host.h"
#include "replicate/engine/raft_snapshot.h"
#include "replicate/engine/state.h"
#include "sim/simulated_executor.h"
#include "sim/simulated_storage.h"
#include "tests/test.h"

#include <stdio.h>

enum { LONG_MS = 20000 };

/* Node 1, alone or of three; the two others are what the test makes of them. */
struct fixture {
    struct simulated_storage *disk;
    struct simulated_executor *events;
    struct executor *executor;
    struct catalog *catalog;
    struct engine_io *io;
    struct engine *engine;
    struct engine_host host;
    struct carrier carrier;
    struct task turn, carrier_closed;
    void (*closed)(void *context);
    void *closed_context;
    bool turn_posted, is_closed;
    int votes_asked; /* Not only beforehand. */
    int votes_given;
    uint64_t term; /* Of the last message. */
    struct awaited {
        struct catalog_proposal proposal;
        int done;
    } awaited;
};

static void turn_run(struct task *task)
{
    struct fixture *fixture = container_of(task, struct fixture, turn);
    fixture->turn_posted = false;
    engine_io_turn(fixture->io, fixture->engine);
}

static void wake(void *context)
{
    struct fixture *fixture = context;
    if (fixture->turn_posted)
        return;
    fixture->turn_posted = true;
    fixture->turn.run = turn_run;
    executor_post(fixture->executor, &fixture->turn);
}

static void host_wake(struct engine_host *host)
{
    wake(container_of(host, struct fixture, host));
}

static void host_release(struct engine_host *host)
{
    engine_released(container_of(host, struct fixture, host)->engine);
}

static void host_free(struct engine_host *host)
{
    engine_io_free(container_of(host, struct fixture, host)->io);
}

static void carrier_listen(struct carrier *carrier)
{
    (void)carrier;
}

static void decode(const struct letter *letter, struct raft_message *ret_message)
{
    size_t header_size, payload_size;
    assert_int_equal(message_header_size(letter->bytes, &header_size), ERROR_NONE);
    assert_int_equal(message_decode(letter->bytes, letter->bytes + MESSAGE_PREAMBLE_BYTES,
                                    header_size, ret_message, &payload_size),
                     ERROR_NONE);
    if (payload_size > 0)
        message_drop(ret_message);
}

static void receive(struct fixture *fixture, struct raft_message *message)
{
    message->server_id = 2;
    message->server_address = "two:1";
    fixture->carrier.receive(fixture->carrier.context, message, SLICE_EMPTY);
}

static void carrier_send(struct carrier *carrier, struct letter *letter)
{
    struct fixture *fixture = container_of(carrier, struct fixture, carrier);
    struct raft_message message;
    decode(letter, &message);
    if (message.type == RAFT_REQUEST_VOTE) {
        fixture->term = message.request_vote.term;
        fixture->votes_asked += !message.request_vote.pre_vote;
        /* Asked beforehand, member 2 would vote for it. */
        struct raft_message would = {
            .type = RAFT_REQUEST_VOTE_RESULT,
            .request_vote_result = {
                .version = 2, .term = fixture->term, .vote_granted = true, .pre_vote = true}};
        if (message.request_vote.pre_vote && letter->to == 2)
            receive(fixture, &would);
    } else if (message.type == RAFT_REQUEST_VOTE_RESULT) {
        fixture->votes_given += message.request_vote_result.vote_granted;
        fixture->term = message.request_vote_result.term;
    }
    letter_free(letter);
}

static void carrier_closed_run(struct task *task)
{
    struct fixture *fixture = container_of(task, struct fixture, carrier_closed);
    fixture->closed(fixture->closed_context);
}

static void carrier_close(struct carrier *carrier, void (*closed)(void *context), void *context)
{
    struct fixture *fixture = container_of(carrier, struct fixture, carrier);
    fixture->closed = closed;
    fixture->closed_context = context;
    fixture->carrier_closed.run = carrier_closed_run;
    executor_post(fixture->executor, &fixture->carrier_closed);
}

static void start(struct fixture *fixture, bool alone)
{
    struct engine_member members[3];
    for (uint32_t i = 0; i < 3; i++) {
        members[i] = (struct engine_member){.id = i + 1, .role = ENGINE_VOTER};
        snprintf(members[i].address, sizeof members[i].address, "%s:1",
                 i == 0   ? "one"
                 : i == 1 ? "two"
                          : "three");
    }
    struct engine_options options = {.executor = fixture->executor,
                                     .catalog = fixture->catalog,
                                     .node_id = 1,
                                     .address = "one:1",
                                     .bootstrap = true,
                                     .members = members,
                                     .member_count = alone ? 1 : 3};
    struct engine_io_options io = {.storage = simulated_storage_seam(fixture->disk),
                                   .directory = "raft",
                                   .executor = fixture->executor,
                                   .carrier = alone ? NULL : &fixture->carrier,
                                   .wake = wake,
                                   .context = fixture};
    struct failure failure = {.code = ERROR_NONE};
    assert_int_equal(engine_io_new(&io, &fixture->io, &failure), ERROR_NONE);
    assert_int_equal(engine_new(&options, &fixture->host, &fixture->engine), ERROR_NONE);
    assert_int_equal(engine_begin(fixture->engine, &options, engine_io_raft(fixture->io), &failure),
                     ERROR_NONE);
    catalog_set_proposer(fixture->catalog, engine_proposer(fixture->engine));
    wake(fixture);
}

static int setup(void **state)
{
    struct fixture *fixture = memory_allocate(sizeof *fixture);
    assert_non_null(fixture);
    fixture->disk = simulated_storage_new(1);
    fixture->events = simulated_executor_new(1, NULL);
    fixture->executor = simulated_executor_seam(fixture->events);
    assert_int_equal(catalog_new(fixture->executor, &fixture->catalog), ERROR_NONE);
    fixture->host =
        (struct engine_host){.wake = host_wake, .release = host_release, .free = host_free};
    fixture->carrier =
        (struct carrier){.listen = carrier_listen, .send = carrier_send, .close = carrier_close};
    *state = fixture;
    return 0;
}

static void closed(void *context)
{
    ((struct fixture *)context)->is_closed = true;
}

static bool is_closed(void *context)
{
    return ((struct fixture *)context)->is_closed;
}

/* Also while the disk refuses everything. */
static int teardown(void **state)
{
    struct fixture *fixture = *state;
    engine_close(fixture->engine, closed, fixture);
    assert_true(simulated_executor_run_until(fixture->events, is_closed, fixture, LONG_MS));
    engine_free(fixture->engine);
    simulated_executor_run_until_idle(fixture->events);
    catalog_free(fixture->catalog);
    simulated_executor_free(fixture->events);
    simulated_storage_free(fixture->disk);
    memory_free(fixture);
    return 0;
}

FIXTURE(setup, teardown);

static void refuse(struct fixture *fixture, const char *path_part, enum error error)
{
    const struct simulated_fault fault = {
        .operations = SIMULATED_CHANGE, .path_part = path_part, .error = error, .persistent = true};
    simulated_storage_fail(fixture->disk, &fault);
}

static bool never(void *context)
{
    (void)context;
    return false;
}

static void run_long(struct fixture *fixture)
{
    (void)simulated_executor_run_until(fixture->events, never, fixture, LONG_MS);
}

static uint64_t term_on_disk(struct fixture *fixture)
{
    uint64_t size;
    const uint8_t *vote = simulated_storage_contents(fixture->disk, "raft/vote", &size);
    return load_be64(vote + 8);
}

/* A candidate's vote for itself is on the disk before anybody is asked for his. */
TEST(a_candidate_whose_vote_is_not_stored_asks_nobody)
{
    struct fixture *fixture = *state;
    start(fixture, false);
    refuse(fixture, "vote", ERROR_STORAGE);
    run_long(fixture);
    assert_int_equal(fixture->votes_asked, 0);
    simulated_storage_fail_end(fixture->disk);
    run_long(fixture);
    assert_true(fixture->votes_asked > 0);
    assert_true(term_on_disk(fixture) >= fixture->term - 1); /* The last may be asked beforehand. */
}

static void ask(struct fixture *fixture, uint64_t term)
{
    struct raft_message message = {.type = RAFT_REQUEST_VOTE,
                                   .request_vote = {.version = 2,
                                                    .term = term,
                                                    .candidate_id = 2,
                                                    .last_log_index = 9,
                                                    .last_log_term = term - 1,
                                                    .disrupt_leader = true}};
    receive(fixture, &message);
}

/* Who is asked says yes when the disk holds it, and not before. */
TEST(a_vote_that_is_not_stored_is_not_given)
{
    struct fixture *fixture = *state;
    start(fixture, false);
    refuse(fixture, "vote", ERROR_DISK_FULL);
    ask(fixture, 50);
    run_long(fixture);
    assert_int_equal(fixture->votes_given, 0);
    simulated_storage_fail_end(fixture->disk);
    run_long(fixture);
    assert_int_equal(fixture->votes_given, 1);
    assert_true(term_on_disk(fixture) >= 50);
}

static void awaited_done(struct catalog_proposal *proposal)
{
    container_of(proposal, struct awaited, proposal)->done++;
}

static bool is_answered(void *context)
{
    return ((struct fixture *)context)->awaited.done > 0;
}

static void propose_command(struct fixture *fixture, struct catalog_command command)
{
    fixture->awaited = (struct awaited){.proposal.done = awaited_done};
    catalog_propose(fixture->catalog, &command, &fixture->awaited.proposal);
}

static void propose(struct fixture *fixture)
{
    propose_command(fixture, (struct catalog_command){.kind = CATALOG_NODE_ID_TAKE});
}

static enum error make_partitions(struct fixture *fixture)
{
    const struct catalog_assignment one = {.replicas = {1}, .replica_count = 1};
    propose_command(fixture, (struct catalog_command){.kind = CATALOG_PARTITIONS_ADD,
                                                      .assignments = &one,
                                                      .assignment_count = 1});
    assert_true(simulated_executor_run_until(fixture->events, is_answered, fixture, LONG_MS));
    return fixture->awaited.proposal.outcome.error;
}

/* Whoever has little space is not filled up with zeros, and may still do everything else. */
TEST(a_disk_without_the_room_is_left_its_space_and_takes_no_partitions)
{
    struct fixture *fixture = *state;
    enum { SMALL = 6 << 20, LARGE = 48 << 20 };
    struct storage_space space;
    simulated_storage_limit(fixture->disk, SMALL);
    start(fixture, true);
    run_long(fixture);
    assert_int_equal(storage_space(simulated_storage_seam(fixture->disk), &space), ERROR_NONE);
    assert_true(space.free_bytes > SMALL / 10 * 9);
    assert_int_equal(make_partitions(fixture), ERROR_DISK_FULL);
    propose(fixture);
    assert_true(simulated_executor_run_until(fixture->events, is_answered, fixture, LONG_MS));
    assert_int_equal(fixture->awaited.proposal.outcome.error, ERROR_NONE);

    simulated_storage_limit(fixture->disk, LARGE);
    assert_int_equal(make_partitions(fixture), ERROR_UNKNOWN_TOPIC_ID); /* It is applied. */
}

/* Whatever the disk refuses, nothing is answered before it is stored, and all is afterwards. */
TEST(what_the_disk_refuses_is_answered_when_it_takes_it)
{
    struct fixture *fixture = *state;
    start(fixture, true);
    run_long(fixture);
    static const enum error errors[] = {ERROR_STORAGE, ERROR_DISK_FULL, ERROR_OUT_OF_MEMORY};
    for (int i = 0; i < 3; i++) {
        refuse(fixture, "entries", errors[i]);
        propose(fixture);
        run_long(fixture);
        assert_int_equal(fixture->awaited.done, 0);
        simulated_storage_fail_end(fixture->disk);
        assert_true(simulated_executor_run_until(fixture->events, is_answered, fixture, LONG_MS));
        assert_int_equal(fixture->awaited.proposal.outcome.error, ERROR_NONE);
    }
}

/* A snapshot that cannot be written holds up no command. */
TEST(a_snapshot_that_is_refused_holds_nothing_up)
{
    struct fixture *fixture = *state;
    start(fixture, true);
    run_long(fixture);
    refuse(fixture, "snapshot", ERROR_STORAGE);
    for (int i = 0; i < 1200; i++) {
        propose(fixture);
        assert_true(simulated_executor_run_until(fixture->events, is_answered, fixture, LONG_MS));
    }
    uint64_t size;
    assert_null(simulated_storage_contents(fixture->disk, "raft/snapshot", &size));
    simulated_storage_fail_end(fixture->disk);
    run_long(fixture);
    assert_non_null(simulated_storage_contents(fixture->disk, "raft/snapshot", &size));
}

/* The teardown closes it. */
/* ---- members ---- */

/* Entry 2 changes the members; that it was committed this node does not hear. */
static void change_members(struct fixture *fixture)
{
    struct raft_entry *entry = raft_calloc(1, sizeof *entry);
    struct raft_configuration members;
    raft_configuration_init(&members);
    assert_int_equal(raft_configuration_add(&members, 1, "one:1", RAFT_VOTER), 0);
    assert_int_equal(raft_configuration_add(&members, 2, "two:1", RAFT_VOTER), 0);
    *entry = (struct raft_entry){.term = 1, .type = RAFT_CHANGE};
    assert_int_equal(raft_configuration_encode(&members, &entry->buf), 0);
    raft_configuration_close(&members);
    entry->batch = entry->buf.base;
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES,
                                   .append_entries = {.term = 1,
                                                      .prev_log_index = 1,
                                                      .prev_log_term = 1,
                                                      .leader_commit = 1,
                                                      .entries = entry,
                                                      .n_entries = 1}};
    receive(fixture, &message);
    simulated_executor_run_for(fixture->events, 100);
}

/* A leader's snapshot of later, when other members had taken their place. */
static void send_snapshot(struct fixture *fixture)
{
    struct raft_message message = {
        .type = RAFT_INSTALL_SNAPSHOT,
        .install_snapshot = {.term = 1, .last_index = 50, .last_term = 1, .conf_index = 40}};
    struct raft_install_snapshot *install = &message.install_snapshot;
    uint8_t *bytes;
    size_t size;
    raft_configuration_init(&install->conf);
    assert_int_equal(raft_configuration_add(&install->conf, 1, "one:1", RAFT_STANDBY), 0);
    assert_int_equal(raft_configuration_add(&install->conf, 2, "two:1", RAFT_VOTER), 0);
    assert_int_equal(raft_configuration_add(&install->conf, 4, "four:1", RAFT_VOTER), 0);
    assert_int_equal(catalog_snapshot(fixture->catalog, &bytes, &size), ERROR_NONE);
    assert_true(entry_encode(bytes, size, 0, 1, &install->data));
    memory_free(bytes);
    receive(fixture, &message);
    simulated_executor_run_for(fixture->events, 100);
}

/* Else the next start would count other voters than the rest, and two nodes could lead one term. */
TEST(a_snapshot_keeps_the_members_it_came_with)
{
    struct fixture *fixture = *state;
    struct raft_snapshot *snapshot;
    start(fixture, false);
    change_members(fixture);
    send_snapshot(fixture);
    assert_int_equal(raft_snapshot_read(simulated_storage_seam(fixture->disk), "raft", &snapshot),
                     ERROR_NONE);
    assert_int_equal(snapshot->index, 50);
    assert_int_equal(snapshot->configuration_index, 40);
    assert_int_equal(snapshot->configuration.n, 3);
    assert_int_equal(snapshot->configuration.servers[0].role, RAFT_STANDBY);
    raft_snapshot_free(snapshot);
}

TEST(an_engine_closes_on_a_broken_disk)
{
    struct fixture *fixture = *state;
    start(fixture, true);
    run_long(fixture);
    refuse(fixture, NULL, ERROR_STORAGE);
    propose(fixture);
    run_long(fixture);
    assert_int_equal(fixture->awaited.done, 0);
}
