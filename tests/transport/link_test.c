/* SPDX-License-Identifier: Apache-2.0 */
/* Calls over real connections: their order, and every way they end. */
#include "peer_fixture.h"
#include "tests/test.h"

struct both {
    struct answerer answerer;
    struct asker asker;
};

static void both_start(struct both *both)
{
    answerer_init(&both->answerer);
    answerer_start(&both->answerer);
    asker_init(&both->asker, both->answerer.port);
    asker_start(&both->asker);
}

static void both_stop(struct both *both)
{
    asker_stop(&both->asker);
    answerer_stop(&both->answerer);
}

static enum error stat_outcome(struct both *both, enum call_channel channel)
{
    struct asked asked;
    ask_stat(&both->asker, &asked, channel, 5, 0, 10000);
    return asked_wait(&asked);
}

/* A thousand started together are all answered, each with its own answer, over one connection; on
 * the channel of replicas in their order. */
TEST(calls_are_answered_in_their_order)
{
    enum { COUNT = 1000 };
    static struct asked asked[COUNT];
    for (int channel = 0; channel < CALL_CHANNELS; channel++) {
        struct both both;
        both_start(&both);
        for (int i = 0; i < COUNT; i++)
            ask_stat(&both.asker, &asked[i], (enum call_channel)channel, i, 0, 10000);
        for (int i = 0; i < COUNT; i++)
            assert_int_equal(asked_wait(&asked[i]), ERROR_NONE);
        for (int i = 1; i < COUNT; i++)
            assert_true(channel != CALL_REPLICA || asked[i].order > asked[i - 1].order);
        assert_int_equal(net_connection_count(both.answerer.net), 1);
        both_stop(&both);
    }
}

/* A channel has a connection of its own: what waits on one holds nothing back on another, and but
 * on the one of replicas not even there. */
TEST(only_replicas_wait_for_what_is_before_them)
{
    struct both both;
    both_start(&both);
    for (int channel = 0; channel < CALL_CHANNELS; channel++) {
        struct asked waiting;
        struct asked next;
        ask_stat(&both.asker, &waiting, (enum call_channel)channel, 1, 10000, 10000);
        wait_answerer(&both.answerer, answerer_parked, 1);
        ask_stat(&both.asker, &next, (enum call_channel)channel, 2, 0, 10000);
        if (channel == CALL_REPLICA) {
            wait_answerer(&both.answerer, answerer_served, 2 * channel + 2);
            assert_false(atomic_load(&next.over));
        } else {
            assert_int_equal(asked_wait(&next), ERROR_NONE);
        }
        assert_false(atomic_load(&waiting.over));
        answerer_release(&both.answerer);
        assert_int_equal(asked_wait(&waiting), ERROR_NONE);
        if (channel == CALL_REPLICA)
            assert_int_equal(asked_wait(&next), ERROR_NONE);
    }
    assert_int_equal(net_connection_count(both.answerer.net), CALL_CHANNELS);
    both_stop(&both);
}

/* More than a client may have under way: a node's connection takes them. */
TEST(a_node_may_wait_for_much)
{
    enum { COUNT = 500 };
    static struct asked asked[COUNT];
    struct both both;
    both_start(&both);
    for (int i = 0; i < COUNT; i++)
        ask_stat(&both.asker, &asked[i], CALL_READ, i, 10000, 10000);
    wait_answerer(&both.answerer, answerer_parked, COUNT);
    assert_int_equal(stat_outcome(&both, CALL_READ), ERROR_NONE);
    answerer_release(&both.answerer);
    for (int i = 0; i < COUNT; i++)
        assert_int_equal(asked_wait(&asked[i]), ERROR_NONE);
    both_stop(&both);
}

/* Nobody answers in time: the connection is taken for dead and made anew; what else was on its way
 * may have been carried out. */
TEST(a_call_without_an_answer_times_out)
{
    struct both both;
    both_start(&both);
    struct asked slow;
    struct asked other;
    ask_stat(&both.asker, &other, CALL_REPLICA, 1, 10000, 10000);
    wait_answerer(&both.answerer, answerer_parked, 1);
    ask_stat(&both.asker, &slow, CALL_REPLICA, 1, 10000, 100);
    assert_int_equal(asked_wait(&slow), ERROR_REQUEST_TIMED_OUT);
    assert_int_equal(asked_wait(&other), ERROR_NETWORK);
    wait_at_least(&both.asker.lost_count, 1);
    wait_answerer(&both.answerer, answerer_cancelled, 2);
    assert_int_equal(stat_outcome(&both, CALL_REPLICA), ERROR_NONE);
    both_stop(&both);
}

/* One call times out while others are answered: the connection stays, and the late answer is thrown
 * away. */
TEST(a_late_answer_is_thrown_away)
{
    struct both both;
    both_start(&both);
    /* Connects first, or the call's time may end before it is sent. */
    assert_int_equal(stat_outcome(&both, CALL_READ), ERROR_NONE);
    struct asked slow;
    ask_stat(&both.asker, &slow, CALL_READ, 1, 10000, 200);
    wait_answerer(&both.answerer, answerer_parked, 1);
    while (!atomic_load(&slow.over))
        assert_int_equal(stat_outcome(&both, CALL_READ), ERROR_NONE);
    assert_int_equal(asked_wait(&slow), ERROR_REQUEST_TIMED_OUT);
    answerer_release(&both.answerer);
    assert_int_equal(stat_outcome(&both, CALL_READ), ERROR_NONE);
    assert_int_equal(atomic_load(&both.asker.lost_count), 0);
    both_stop(&both);
}

/* A cancelled call ends at once; its connection goes on without it. */
TEST(a_cancelled_call_ends_at_once)
{
    struct both both;
    both_start(&both);
    struct asked asked;
    ask_stat(&both.asker, &asked, CALL_READ, 1, 10000, 10000);
    wait_answerer(&both.answerer, answerer_parked, 1);
    asked_cancel(&asked);
    asked_cancel(&asked);
    wait_flag(&asked.over);
    asked_cancel(&asked); /* After the end: nothing. */
    assert_int_equal(asked_wait(&asked), ERROR_INTERRUPTED);
    assert_int_equal(stat_outcome(&both, CALL_READ), ERROR_NONE);
    answerer_release(&both.answerer);
    assert_int_equal(stat_outcome(&both, CALL_READ), ERROR_NONE);
    assert_int_equal(atomic_load(&both.asker.lost_count), 0);
    both_stop(&both);
}

/* Cancelled at whatever point it has reached: ends once, as itself or interrupted. */
TEST(calls_can_be_cancelled_at_any_time)
{
    enum { COUNT = 2000 };
    static struct asked asked[COUNT];
    struct both both;
    both_start(&both);
    int ended[ERROR_COUNT] = {0};
    for (int i = 0; i < COUNT; i++) {
        ask_stat(&both.asker, &asked[i], (enum call_channel)(i % CALL_CHANNELS), i, 0, 10000);
        if (i >= i % 50)
            asked_cancel(&asked[i - i % 50]);
    }
    for (int i = 0; i < COUNT; i++)
        ended[asked_wait(&asked[i])]++;
    assert_int_equal(ended[ERROR_NONE] + ended[ERROR_INTERRUPTED], COUNT);
    assert_int_equal(stat_outcome(&both, CALL_CONTROL), ERROR_NONE);
    both_stop(&both);
}

/* Nobody listens: certainly not sent, and whoever cares is told that the process is gone. */
TEST(a_node_that_is_not_there_is_told_at_once)
{
    struct both both;
    both_start(&both);
    answerer_stop(&both.answerer);
    for (int i = 0; i < 3; i++)
        assert_int_equal(stat_outcome(&both, CALL_CONTROL), ERROR_LEADER_NOT_AVAILABLE);
    assert_true(atomic_load(&both.asker.refused_count) > 0);
    answerer_restart(&both.answerer);
    int tries = 0;
    while (stat_outcome(&both, CALL_CONTROL) != ERROR_NONE)
        assert_true(tries++ < 100);
    both_stop(&both);
}

/* The catalog knows no such node, yet. */
TEST(an_unknown_node_is_not_asked)
{
    struct both both;
    both_start(&both);
    atomic_store(&both.asker.port, 0);
    assert_int_equal(stat_outcome(&both, CALL_CONTROL), ERROR_LEADER_NOT_AVAILABLE);
    atomic_store(&both.asker.port, both.answerer.port);
    assert_int_equal(stat_outcome(&both, CALL_CONTROL), ERROR_NONE);
    both_stop(&both);
}

/* The node dies with calls on their way: they may have been carried out; that it is dead is known
 * without another call; it is found again when it is back. */
TEST(a_node_that_dies_is_noticed_and_found_again)
{
    struct both both;
    both_start(&both);
    both.answerer.dies = true;
    for (int life = 0; life < 3; life++) {
        struct asked asked[2];
        int refused = atomic_load(&both.asker.refused_count);
        for (int tries = 0; stat_outcome(&both, CALL_PRODUCE) != ERROR_NONE; tries++)
            assert_true(tries < 100);
        ask_stat(&both.asker, &asked[0], CALL_PRODUCE, 1, 10000, 10000);
        ask_stat(&both.asker, &asked[1], CALL_PRODUCE, 2, 10000, 10000);
        wait_answerer(&both.answerer, answerer_parked, 2);
        answerer_stop(&both.answerer);
        assert_int_equal(asked_wait(&asked[0]), ERROR_NETWORK);
        assert_int_equal(asked_wait(&asked[1]), ERROR_NETWORK);
        wait_at_least(&both.asker.refused_count, refused + 1);
        answerer_restart(&both.answerer);
    }
    assert_true(atomic_load(&both.asker.lost_count) >= 3);
    both_stop(&both);
}

/* Attempts come later and later: a dead node is not hammered. */
TEST(attempts_keep_a_distance)
{
    struct both both;
    both_start(&both);
    answerer_stop(&both.answerer);
    struct timespec before;
    struct timespec after;
    (void)clock_gettime(CLOCK_MONOTONIC, &before);
    for (int i = 0; i < 6; i++) /* 0, then at least half of 20, 40, 80, 160, 320 ms. */
        assert_int_equal(stat_outcome(&both, CALL_CONTROL), ERROR_LEADER_NOT_AVAILABLE);
    (void)clock_gettime(CLOCK_MONOTONIC, &after);
    int64_t took_ms =
        (after.tv_sec - before.tv_sec) * 1000 + (after.tv_nsec - before.tv_nsec) / 1000000;
    assert_true(took_ms >= 300);
    answerer_restart(&both.answerer);
    both_stop(&both);
}

static atomic_int left_count, closed_count;

static void peer_left(struct broker *broker, int32_t node_id, bool has_closed)
{
    (void)broker;
    (void)node_id;
    (void)atomic_fetch_add(&closed_count, has_closed);
    (void)atomic_fetch_add(&left_count, 1);
}

enum ending { ANSWERER_ENDS, ASKER_ENDS, ASKER_GIVES_UP };

/* Whether the other node is told of a close, which lets it fence this one early. */
static bool counts_as_close(enum ending ending, bool has_proxy)
{
    struct both both;
    struct wire wire = {0};
    struct asked slow;
    atomic_store(&left_count, 0);
    atomic_store(&closed_count, 0);
    answerer_init(&both.answerer);
    both.answerer.peer_left = peer_left;
    answerer_start(&both.answerer);
    wire_start(&wire, both.answerer.port);
    asker_init(&both.asker, has_proxy ? wire.port : both.answerer.port);
    asker_start(&both.asker);
    assert_int_equal(stat_outcome(&both, CALL_CONTROL), ERROR_NONE);
    if (ending == ANSWERER_ENDS) {
        answerer_stop(&both.answerer);
    } else if (ending == ASKER_ENDS) {
        asker_stop(&both.asker);
    } else {
        ask_stat(&both.asker, &slow, CALL_CONTROL, 1, 10000, 100);
        assert_int_not_equal(asked_wait(&slow), ERROR_NONE);
    }
    wait_at_least(ending == ANSWERER_ENDS ? &both.asker.lost_count : &left_count, 1);
    bool counts = atomic_load(&closed_count) + atomic_load(&both.asker.closed_count) > 0;
    if (ending != ASKER_ENDS)
        asker_stop(&both.asker);
    wire_stop(&wire);
    if (ending != ANSWERER_ENDS)
        answerer_stop(&both.answerer);
    return counts;
}

/* A proxy may keep the other side open, and the node there its lease (invariant 16). */
TEST(only_the_end_of_the_node_itself_counts_as_a_close)
{
    assert_true(counts_as_close(ANSWERER_ENDS, false));
    assert_true(counts_as_close(ASKER_ENDS, false));
    assert_false(counts_as_close(ANSWERER_ENDS, true));
    assert_false(counts_as_close(ASKER_ENDS, true));
    assert_false(counts_as_close(ASKER_GIVES_UP, false));
}

/* Asks by address, and returns whom the answerer took the asker for. */
static int32_t peer_at_address(struct asker *asker, const struct answerer *answerer, uint16_t port)
{
    struct asked asked = {0};
    call_init(&asked.call, peers_caller(asker->peers), api_find(API_TEXT_READ), -1, CALL_CONTROL,
              10000);
    asked.call.host = "127.0.0.1";
    asked.call.port = port;
    asked.call.body = &asked.body.text_read;
    asked_begin(asker, &asked);
    assert_int_equal(asked_wait(&asked), ERROR_NONE);
    return answerer->last_peer;
}

/* That node may become the controller, which does not tell a guest that it was removed. */
TEST(a_member_stays_no_guest_of_a_node_that_has_joined)
{
    struct answerer answerer;
    struct asker asker;
    struct wire wire = {0};
    answerer_init(&answerer);
    struct peer_identity joined = answerer.keeper.identity;
    answerer.keeper.identity.cluster_id = UUID_ZERO;
    answerer.keeper.identity.node_id = -1;
    answerer_start(&answerer);
    wire_start(&wire, answerer.port);
    asker_init(&asker, 0);
    asker_start(&asker);
    assert_int_equal(peer_at_address(&asker, &answerer, wire.port), PEER_GUEST);
    monitor_enter(answerer.monitor);
    answerer.keeper.identity = joined;
    monitor_leave(answerer.monitor);
    for (int i = 0; i < 3; i++)
        assert_int_equal(peer_at_address(&asker, &answerer, wire.port), asker.identity.node_id);
    assert_int_equal(atomic_load(&wire.connections), 2);
    asker_stop(&asker);
    wire_stop(&wire);
    answerer_stop(&answerer);
}
