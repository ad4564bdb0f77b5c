/* SPDX-License-Identifier: Apache-2.0 */
/* Raft between three nodes in one process, over their real listeners and proved connections. */
#include "replicate/engine/transport.h"

#include "base/memory.h"
#include "base/storage.h"
#include "replicate/engine/carrier.h"
#include "replicate/engine/engine.h"
#include "replicate/engine/sender.h"
#include "tests/test.h"
#include "tests/transport/peer_fixture.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

enum { NODES = 3, WAIT_MS_MAX = 20000, ELECTION_MS = 400 };

struct member {
    struct answerer answerer;
    struct asker asker;
    struct engine_transport *transport;
    struct catalog *catalog;
    struct engine *engine;
    struct storage *storage;
    char directory[100];
    char address[64];
    bool up;
};

struct cluster {
    uv_loop_t loop;
    uv_timer_t tick; /* Runs the monitors' timers, and ends every wait of the loop. */
    char root[64];
    struct member members[NODES];
};

static void ticked(uv_timer_t *timer)
{
    struct cluster *cluster = timer->data;
    for (int i = 0; cluster != NULL && i < NODES; i++)
        if (cluster->members[i].up)
            monitor_run_timers(cluster->members[i].asker.monitor);
}

static void member_up(struct cluster *cluster, int number)
{
    struct member *member = &cluster->members[number];
    asker_init(&member->asker, 0);
    member->asker.identity.node_id = number;
    member->asker.identity.node_uuid = (struct uuid){{(uint8_t)(number + 1)}};
    asker_start(&member->asker);
    struct engine_transport_options transport = {
        .loop = &cluster->loop, .peers = member->asker.peers, .address = member->address};
    assert_int_equal(transport_new(&transport, &member->transport), ERROR_NONE);
    member->answerer.raft_accepted = transport_accept;
    member->answerer.raft_context = member->transport;
    answerer_restart(&member->answerer);

    struct engine_member members[NODES];
    for (int i = 0; i < NODES; i++) {
        members[i] = (struct engine_member){.id = (uint64_t)i + 1, .role = ENGINE_VOTER};
        snprintf(members[i].address, sizeof members[i].address, "%s", cluster->members[i].address);
    }
    assert_int_equal(catalog_new(monitor_executor(member->asker.monitor), &member->catalog),
                     ERROR_NONE);
    assert_int_equal(storage_directory_open(member->directory, &member->storage), ERROR_NONE);
    struct engine_options options = {
        .loop = &cluster->loop,
        .monitor = member->asker.monitor,
        .catalog = member->catalog,
        .storage = member->storage,
        .directory = "raft",
        .node_id = (uint64_t)number + 1,
        .address = member->address,
        .bootstrap = true,
        .members = members,
        .member_count = NODES,
        .election_timeout_ms = ELECTION_MS,
        .carrier = transport_carrier(member->transport),
    };
    struct failure failure = {0};
    if (engine_open(&options, &member->engine, &failure) != ERROR_NONE)
        fail_msg("%s", failure.where);
    catalog_set_proposer(member->catalog, engine_proposer(member->engine));
    member->up = true;
}

static void set_flag(void *context)
{
    *(bool *)context = true;
}

static void member_down(struct cluster *cluster, int number)
{
    struct member *member = &cluster->members[number];
    bool closed = false;
    engine_close(member->engine, set_flag, &closed);
    while (!closed)
        uv_run(&cluster->loop, UV_RUN_ONCE);
    engine_free(member->engine);
    answerer_stop(&member->answerer);
    transport_free(member->transport);
    catalog_free(member->catalog);
    asker_stop(&member->asker);
    storage_directory_close(member->storage);
    member->up = false;
}

/* A port that is free and will be the member's through all its lives. */
static void member_init(struct cluster *cluster, int number)
{
    struct member *member = &cluster->members[number];
    answerer_init(&member->answerer);
    member->answerer.keeper.identity.node_id = number;
    member->answerer.keeper.identity.node_uuid = (struct uuid){{(uint8_t)(number + 1)}};
    answerer_start(&member->answerer);
    answerer_stop(&member->answerer);
    snprintf(member->address, sizeof member->address, "127.0.0.1:%u", member->answerer.port);
    snprintf(member->directory, sizeof member->directory, "%s/%d", cluster->root, number);
}

static struct cluster *cluster_start(void)
{
    struct cluster *cluster = memory_allocate(sizeof *cluster);
    assert_non_null(cluster);
    snprintf(cluster->root, sizeof cluster->root, "/tmp/transport_test.XXXXXX");
    assert_non_null(mkdtemp(cluster->root));
    assert_int_equal(uv_loop_init(&cluster->loop), 0);
    assert_int_equal(uv_timer_init(&cluster->loop, &cluster->tick), 0);
    cluster->tick.data = cluster;
    assert_int_equal(uv_timer_start(&cluster->tick, ticked, 5, 5), 0);
    for (int i = 0; i < NODES; i++)
        member_init(cluster, i);
    for (int i = 0; i < NODES; i++)
        member_up(cluster, i);
    return cluster;
}

static void directory_remove(const char *path)
{
    DIR *directory = opendir(path);
    if (directory == NULL)
        return;
    for (struct dirent *entry; (entry = readdir(directory)) != NULL;) {
        char child[600];
        snprintf(child, sizeof child, "%s/%s", path, entry->d_name);
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
            unlink(child) != 0)
            directory_remove(child);
    }
    closedir(directory);
    rmdir(path);
}

static void cluster_stop(struct cluster *cluster)
{
    for (int i = 0; i < NODES; i++) {
        if (cluster->members[i].up)
            member_down(cluster, i);
    }
    uv_close((uv_handle_t *)&cluster->tick, NULL);
    uv_run(&cluster->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&cluster->loop), 0);
    directory_remove(cluster->root);
    memory_free(cluster);
}

static bool timed_out(struct cluster *cluster, uint64_t since)
{
    uv_run(&cluster->loop, UV_RUN_ONCE);
    return uv_now(&cluster->loop) - since > WAIT_MS_MAX;
}

/* The number of the member that leads. */
static int wait_leader(struct cluster *cluster)
{
    uint64_t since = uv_now(&cluster->loop);
    while (!timed_out(cluster, since)) {
        for (int i = 0; i < NODES; i++) {
            if (cluster->members[i].up &&
                engine_state(cluster->members[i].engine).role == ENGINE_LEADER)
                return i;
        }
    }
    fail_msg("nobody leads after %d ms", WAIT_MS_MAX);
    return -1;
}

struct awaited {
    struct catalog_proposal proposal;
    atomic_int done;
};

static void awaited_done(struct catalog_proposal *proposal)
{
    atomic_store(&container_of(proposal, struct awaited, proposal)->done, 1);
}

/* Proposes on whoever leads until it is committed. */
static void commit_one(struct cluster *cluster)
{
    for (int tries = 0; tries < 100; tries++) {
        struct member *leader = &cluster->members[wait_leader(cluster)];
        struct awaited awaited = {.proposal.done = awaited_done};
        struct catalog_command command = {.kind = CATALOG_NODE_ID_TAKE};
        command.id.bytes[0] = (uint8_t)(tries + 1);
        monitor_enter(leader->asker.monitor);
        catalog_propose(leader->catalog, &command, &awaited.proposal);
        monitor_leave(leader->asker.monitor);
        uint64_t since = uv_now(&cluster->loop);
        while (atomic_load(&awaited.done) == 0) {
            if (timed_out(cluster, since))
                fail_msg("no answer to a proposal in %d ms", WAIT_MS_MAX);
        }
        if (awaited.proposal.outcome.error == ERROR_NONE)
            return;
    }
    fail_msg("nothing is committed");
}

/* Every member that is up applies as much as the first of them, to the same image. */
static void wait_equal(struct cluster *cluster, int64_t index)
{
    uint64_t since = uv_now(&cluster->loop);
    for (int i = 0; i < NODES; i++) {
        struct member *member = &cluster->members[i];
        while (member->up && catalog_applied_index(member->catalog) < index) {
            if (timed_out(cluster, since))
                fail_msg("node %d has applied %d of %d", i,
                         (int)catalog_applied_index(member->catalog), (int)index);
        }
    }
}

static int64_t commit_some(struct cluster *cluster, int count)
{
    for (int i = 0; i < count; i++)
        commit_one(cluster);
    return catalog_applied_index(cluster->members[wait_leader(cluster)].catalog);
}

/* Three nodes find each other by name, elect, and apply the same. */
TEST(three_nodes_elect_and_replicate)
{
    struct cluster *cluster = cluster_start();
    wait_equal(cluster, commit_some(cluster, 50));
    uint64_t hash = catalog_hash(cluster->members[0].catalog);
    assert_int_equal(catalog_hash(cluster->members[1].catalog), hash);
    assert_int_equal(catalog_hash(cluster->members[2].catalog), hash);
    cluster_stop(cluster);
}

/* The leader goes, the others elect another; it comes back and catches up. */
TEST(a_leader_that_went_is_replaced_and_catches_up)
{
    struct cluster *cluster = cluster_start();
    wait_equal(cluster, commit_some(cluster, 3));
    int first = wait_leader(cluster);
    member_down(cluster, first);
    int64_t index = commit_some(cluster, 3);
    assert_int_not_equal(wait_leader(cluster), first);
    member_up(cluster, first);
    wait_equal(cluster, index);
    wait_equal(cluster, commit_some(cluster, 3));
    cluster_stop(cluster);
}

/* Reliability 68. A member sends the messages of a leader and of a candidate of a past term. */
TEST(messages_of_an_old_term_change_nothing)
{
    struct cluster *cluster = cluster_start();
    int first = wait_leader(cluster);
    int64_t old_index = commit_some(cluster, 3);
    raft_term old_term = engine_state(cluster->members[first].engine).term;
    member_down(cluster, first);
    int64_t index = commit_some(cluster, 3);
    member_up(cluster, first);
    wait_equal(cluster, index);
    int leader = wait_leader(cluster);
    struct carrier *carrier = transport_carrier(cluster->members[leader].transport);
    uint64_t nothing = 0;
    /* Accepted, it would replace an entry that the new leader has committed. */
    struct raft_entry entry = {
        .term = old_term, .type = RAFT_BARRIER, .buf = {&nothing, sizeof nothing}};
    struct raft_message messages[] = {
        {.type = RAFT_APPEND_ENTRIES,
         .append_entries = {.term = old_term,
                            .prev_log_index = (raft_index)old_index,
                            .prev_log_term = old_term,
                            .leader_commit = (raft_index)index + 100,
                            .entries = &entry,
                            .n_entries = 1}},
        {.type = RAFT_REQUEST_VOTE,
         .request_vote = {.version = 2,
                          .term = old_term,
                          .candidate_id = (raft_id)first + 1,
                          .disrupt_leader = true}},
    };
    for (int i = 0; i < 4; i++) {
        struct letter *letter;
        int to = (leader + 1 + i / 2) % NODES;
        messages[i % 2].server_id = (raft_id)to + 1;
        messages[i % 2].server_address = cluster->members[to].address;
        assert_int_equal(letter_new(&messages[i % 2], SLICE_EMPTY, &letter), ERROR_NONE);
        carrier->send(carrier, letter);
    }
    wait_equal(cluster, commit_some(cluster, 3)); /* On the same connections, behind them. */
    for (int i = 0; i < NODES; i++) {
        assert_true(engine_state(cluster->members[i].engine).term > old_term);
        assert_int_equal(catalog_hash(cluster->members[i].catalog),
                         catalog_hash(cluster->members[leader].catalog));
    }
    cluster_stop(cluster);
}

static void refreshed(struct engine_change *change)
{
    change->link.next = NULL; /* The engine's own until now. */
}

/* Its log is the leader's and its image is not, as after a fault of memory: it takes the leader's,
 * and goes on from there. */
TEST(a_member_whose_image_differs_takes_the_leaders)
{
    struct cluster *cluster = cluster_start();
    wait_equal(cluster, commit_some(cluster, 20));
    struct member *leader = &cluster->members[wait_leader(cluster)];
    struct member *other = &cluster->members[(wait_leader(cluster) + 1) % NODES];
    struct catalog *empty;
    uint8_t *bytes;
    size_t size;
    assert_int_equal(catalog_new(monitor_executor(other->asker.monitor), &empty), ERROR_NONE);
    assert_int_equal(catalog_snapshot(empty, &bytes, &size), ERROR_NONE);
    monitor_enter(other->asker.monitor);
    assert_int_equal(catalog_restore(other->catalog, bytes, size), ERROR_NONE);
    monitor_leave(other->asker.monitor);
    memory_free(bytes);
    catalog_free(empty);

    struct engine_change change = {.done = refreshed};
    monitor_enter(leader->asker.monitor);
    engine_refresh(leader->engine, &change, (uint64_t)(other - cluster->members) + 1);
    monitor_leave(leader->asker.monitor);
    uint64_t since = uv_now(&cluster->loop);
    while (catalog_hash(other->catalog) != catalog_hash(leader->catalog))
        assert_false(timed_out(cluster, since));
    wait_equal(cluster, commit_some(cluster, 20));
    assert_int_equal(catalog_hash(other->catalog), catalog_hash(leader->catalog));
    cluster_stop(cluster);
}

/* A node with another token is left alone: the two others are a quorum. */
TEST(a_node_without_the_token_takes_no_part)
{
    struct cluster *cluster = cluster_start();
    member_down(cluster, 2);
    cluster->members[2].answerer.token.bytes[0]++;
    member_up(cluster, 2);
    int64_t index = commit_some(cluster, 3);
    for (int i = 0; i < 100; i++)
        uv_run(&cluster->loop, UV_RUN_ONCE);
    /* It may hear the others, whose token is not its own: no. It hears nobody. */
    assert_true(catalog_applied_index(cluster->members[2].catalog) < index);
    cluster_stop(cluster);
}

/* Closed while connections are being made to what never answers. */
TEST(closing_in_the_middle_of_connecting_leaves_nothing)
{
    struct cluster *cluster = cluster_start();
    commit_one(cluster);
    member_down(cluster, 1);
    member_down(cluster, 2);
    struct wire wires[2]; /* Somebody listens in their place and says nothing. */
    for (int i = 0; i < 2; i++)
        wire_start_at(&wires[i], cluster->members[0].answerer.port,
                      cluster->members[i + 1].answerer.port);
    atomic_store(&wires[0].mode, WIRE_STALL);
    atomic_store(&wires[1].mode, WIRE_STALL);
    uint64_t since = uv_now(&cluster->loop);
    while (atomic_load(&wires[0].connections) == 0 || atomic_load(&wires[1].connections) == 0)
        assert_false(timed_out(cluster, since));
    cluster_stop(cluster);
    wire_stop(&wires[0]);
    wire_stop(&wires[1]);
}

/* What the other end of a connection got: the terms of votes that are asked for. */
static uint64_t term_read(uv_loop_t *loop, int descriptor)
{
    uint8_t bytes[MESSAGE_PREAMBLE_BYTES + 40];
    struct raft_message message;
    size_t payload_size;
    int arrived = 0;
    uint64_t since = uv_now(loop);
    assert_int_equal(ioctl(descriptor, FIONREAD, &arrived), 0);
    while (arrived < (int)sizeof bytes) {
        uv_run(loop, UV_RUN_ONCE);
        assert_int_equal(ioctl(descriptor, FIONREAD, &arrived), 0);
        assert_true(uv_now(loop) - since < WAIT_MS_MAX);
    }
    assert_int_equal(recv(descriptor, bytes, sizeof bytes, 0), sizeof bytes);
    assert_int_equal(
        message_decode(bytes, bytes + MESSAGE_PREAMBLE_BYTES, 40, &message, &payload_size),
        ERROR_NONE);
    return message.request_vote.term;
}

static struct letter *term_letter(const char *address, uint64_t term)
{
    struct letter *letter;
    struct raft_message message = {.type = RAFT_REQUEST_VOTE,
                                   .server_id = 3,
                                   .server_address = address,
                                   .request_vote = {.version = 2, .term = term}};
    assert_int_equal(letter_new(&message, SLICE_EMPTY, &letter), ERROR_NONE);
    return letter;
}

static int wait_accepted(uv_loop_t *loop, struct answerer *answerer)
{
    int descriptor;
    while ((descriptor = atomic_exchange(&answerer->raft_descriptor, -1)) < 0)
        uv_run(loop, UV_RUN_ONCE);
    return descriptor;
}

/* A system takes the first write to a connection whose other end has gone, and loses it. */
TEST(messages_to_a_node_that_was_restarted_arrive_in_order)
{
    struct answerer answerer;
    struct asker asker;
    uv_loop_t loop;
    uv_timer_t tick = {.data = NULL};
    answerer_init(&answerer);
    answerer_start(&answerer);
    asker_init(&asker, answerer.port);
    asker_start(&asker);
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(uv_timer_init(&loop, &tick), 0);
    assert_int_equal(uv_timer_start(&tick, ticked, 5, 5), 0);
    char address[64];
    snprintf(address, sizeof address, "127.0.0.1:%u", answerer.port);
    struct engine_transport_options options = {
        .loop = &loop, .peers = asker.peers, .address = "127.0.0.1:1"};
    struct engine_transport *transport;
    assert_int_equal(transport_new(&options, &transport), ERROR_NONE);
    struct carrier *carrier = transport_carrier(transport);

    uint64_t term = 1;
    for (int round = 0; round < 5; round++) {
        for (uint64_t i = 0; i < 3; i++)
            carrier->send(carrier, term_letter(address, term + i));
        int other_end = wait_accepted(&loop, &answerer);
        for (uint64_t i = 0; i < 3; i++)
            assert_int_equal(term_read(&loop, other_end), term + i);
        term += 3;
        close(other_end);
        for (int turns = 0; turns < 5; turns++)
            uv_run(&loop, UV_RUN_ONCE);
    }

    bool closed = false;
    carrier->close(carrier, set_flag, &closed);
    while (!closed)
        uv_run(&loop, UV_RUN_ONCE);
    uv_close((uv_handle_t *)&tick, NULL);
    transport_free(transport);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    asker_stop(&asker);
    answerer_stop(&answerer);
}

static void pair_connect(struct sender *sender)
{
    int *other_end = sender->context;
    int ends[2];
    assert_int_equal(*other_end, -1);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    *other_end = ends[1];
    sender_connected(sender, ends[0]);
}

static void address_free(struct sender *sender)
{
    memory_free(sender->address);
}

/* Raft names a member that has moved by its first address and by its present one, in any order. */
TEST(only_a_new_address_ends_a_connection)
{
    static const struct {
        const char *address;
        bool is_new;
    } steps[] = {{"a:1", false}, {"b:1", true}, {"a:1", false}, {"b:1", false},
                 {"a:1", false}, {"c:1", true}, {"a:1", false}, {"c:1", false}};
    uv_loop_t loop;
    int other_end = -1;
    assert_int_equal(uv_loop_init(&loop), 0);
    struct sender sender = {.loop = &loop,
                            .connect = pair_connect,
                            .closed = address_free,
                            .context = &other_end,
                            .address = memory_copy_text("a:1", 3)};
    sender_init(&sender);
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        sender_send(&sender, term_letter(steps[i].address, i));
        assert_int_equal(sender.tcp == NULL, steps[i].is_new);
        assert_string_equal(sender.address, steps[i].address);
        if (steps[i].is_new) {
            close(other_end);
            other_end = -1;
        }
        uv_run(&loop, UV_RUN_NOWAIT);
        assert_int_equal(term_read(&loop, other_end), i);
    }
    sender_close(&sender);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    close(other_end);
}
