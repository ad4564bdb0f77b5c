/* SPDX-License-Identifier: Apache-2.0 */
/* Dials while a name hangs, fails, is gone, is out of date or has moved. The node that answers is
 * at 127.0.0.1. */
#include "base/name_server.h"
#include "peer_fixture.h"

#include "base/host_names.h"
#include "tests/test.h"
#include "wire/api_heartbeat.h"

#include <poll.h>
#include <unistd.h>

#define HERE "127.0.0.1"
#define ELSEWHERE "127.0.0.2"

enum { WAIT_MS = 20000, FOR_EVER_MS = 600000 };

static int elsewhere_listen(uint16_t port)
{
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), one = 1;
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons(port),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK + 1)};
    (void)setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
    assert_int_equal(bind(listener, (const struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(listener, 64), 0);
    return listener;
}

static bool is_readable(int descriptor, int wait_ms)
{
    return poll(&(struct pollfd){descriptor, POLLIN, 0}, 1, wait_ms) == 1;
}

/* Each has peers of its own, as a lane of the replication has. */
static void node_start(struct asker *asker, const char *host, uint16_t port, int64_t timeout_ms)
{
    asker_init(asker, port);
    asker->host = host;
    asker->attempt_timeout_ms = timeout_ms;
    asker_start(asker);
}

/* Returns how a new node's first call ends. */
static enum error node_call(const char *host, uint16_t port, int *ret_refusals)
{
    struct asker asker;
    struct asked asked;
    node_start(&asker, host, port, FOR_EVER_MS);
    ask_read(&asker, &asked, CALL_CONTROL, 7, 100);
    enum error error = asked_wait(&asked);
    *ret_refusals = atomic_load(&asker.refused_count);
    asker_stop(&asker);
    return error;
}

static void node_expect(const char *host, uint16_t port, enum error error, int refusals)
{
    int refused;
    assert_int_equal(node_call(host, port, &refused), error);
    assert_int_equal(refused, refusals);
}

TEST(a_node_is_reached_whatever_its_name_does)
{
    static const char *const faults[][2] = {{"hangs.test", NAME_HANGS},
                                            {"fails.test", NAME_FAILS},
                                            {"gone.test", NAME_IS_GONE},
                                            {"outdated.test", ELSEWHERE}};
    struct answerer answerer;
    answerer_init(&answerer);
    answerer_start(&answerer);
    for (size_t i = 0; i < sizeof faults / sizeof *faults; i++) {
        name_set(faults[i][0], HERE);
        node_expect(faults[i][0], answerer.port, ERROR_NONE, 0);
        name_set(faults[i][0], faults[i][1]);
        for (int lane = 0; lane < 3; lane++)
            node_expect(faults[i][0], answerer.port, ERROR_NONE, 0);
    }
    assert_int_equal(name_lookups("hangs.test"), 2);
    answerer_stop(&answerer);
}

TEST(only_a_refusal_at_the_current_address_counts)
{
    static const char *const faults[] = {NAME_FAILS, NAME_IS_GONE, NAME_HANGS};
    struct answerer answerer;
    answerer_init(&answerer);
    answerer_start(&answerer);
    name_set("refuses.test", HERE);
    node_expect("refuses.test", answerer.port, ERROR_NONE, 0);
    answerer_stop(&answerer);
    node_expect("refuses.test", answerer.port, ERROR_LEADER_NOT_AVAILABLE, 1);
    for (size_t i = 0; i < sizeof faults / sizeof *faults; i++) {
        name_set("refuses.test", faults[i]);
        node_expect("refuses.test", answerer.port, ERROR_LEADER_NOT_AVAILABLE, 0);
    }
}

TEST(a_late_answer_serves_the_next_dial)
{
    struct answerer answerer;
    struct asker asker;
    struct asked asked;
    answerer_init(&answerer);
    answerer_start(&answerer);
    name_set("late.test", NAME_HANGS);
    node_start(&asker, "late.test", answerer.port, 50);
    ask_read(&asker, &asked, CALL_CONTROL, 7, 100);
    assert_int_equal(asked_wait(&asked), ERROR_LEADER_NOT_AVAILABLE);
    asker_stop(&asker);
    struct host_question question = {0};
    assert_int_equal(host_ask(&question, "late.test", HOST_USABLE), ERROR_NONE);
    name_set("late.test", HERE);
    host_wait(&question, WAIT_MS);
    host_question_end(&question);
    assert_int_equal(name_lookups("late.test"), 1);
    name_set("late.test", NAME_HANGS);
    node_expect("late.test", answerer.port, ERROR_NONE, 0);
    answerer_stop(&answerer);
}

/* The old address accepts connections and never answers. */
TEST(a_node_follows_its_name)
{
    struct answerer answerer;
    struct asker asker;
    struct asked asked;
    answerer_init(&answerer);
    answerer_start(&answerer);
    int listener = elsewhere_listen(answerer.port);
    name_set("moves.test", ELSEWHERE);
    name_settle("moves.test", HOST_USABLE);
    name_set("moves.test", NAME_HANGS);
    node_start(&asker, "moves.test", answerer.port, FOR_EVER_MS);
    ask_read(&asker, &asked, CALL_CONTROL, 7, 100);
    assert_true(is_readable(listener, WAIT_MS));
    name_set("moves.test", HERE);
    assert_int_equal(asked_wait(&asked), ERROR_NONE);
    asker_stop(&asker);
    answerer_stop(&answerer);
    (void)close(listener);
}

/* ---- a client ---- */

struct client {
    struct asker asker; /* Only its monitor and peers are used. */
    atomic_int greetings, greetings_of_gone_name;
};

static enum error greet(void *context, struct greeting *greeting)
{
    struct client *client = context;
    client->greetings++;
    client->greetings_of_gone_name += greeting->is_name_gone;
    return failure_because(&greeting->failure, ERROR_NETWORK, "no");
}

static void client_expect(const char *host, uint16_t port, bool greets, bool is_gone)
{
    struct client client = {0};
    struct asked asked = {0};
    struct heartbeat_request body;
    heartbeat_request_init(&body);
    assert_int_equal(monitor_new(1, NULL, NULL, &client.asker.monitor), ERROR_NONE);
    const struct peers_options options = {
        .monitor = client.asker.monitor, .context = &client, .client.greet = greet};
    assert_int_equal(peers_open(&options, &client.asker.peers, NULL), ERROR_NONE);
    call_init(&asked.call, peers_caller(client.asker.peers), api_find(API_HEARTBEAT), -1,
              CALL_CONTROL, WAIT_MS);
    asked.call.host = host;
    asked.call.port = port;
    asked.call.body = &body;
    asked_begin(&client.asker, &asked);
    assert_int_equal(asked_wait(&asked), ERROR_LEADER_NOT_AVAILABLE);
    asker_stop(&client.asker);
    assert_int_equal(client.greetings > 0, greets);
    assert_int_equal(client.greetings_of_gone_name, is_gone ? client.greetings : 0);
}

TEST(a_client_greets_no_address_that_the_name_has_left)
{
    static const struct {
        const char *answer;
        bool greets, is_gone;
    } steps[] = {{NAME_FAILS, true, false}, {NAME_IS_GONE, true, true}, {ELSEWHERE, false, false}};
    struct answerer answerer;
    answerer_init(&answerer);
    answerer_start(&answerer);
    name_set("client.test", HERE);
    node_expect("client.test", answerer.port, ERROR_NONE, 0); /* A mirror runs in a node. */
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        name_set("client.test", steps[i].answer);
        name_settle("client.test", HOST_USABLE);
        client_expect("client.test", answerer.port, steps[i].greets, steps[i].is_gone);
    }
    name_set("client.test", HERE);
    name_settle("client.test", HOST_USABLE);
    name_set("client.test", NAME_HANGS);
    client_expect("client.test", answerer.port, true, false);
    answerer_stop(&answerer);
}
