/* SPDX-License-Identifier: Apache-2.0 */
/* Which probes node 0 sends, and what it makes of the answers. */
#include "handle/links/prober.h"

#include "base/memory.h"
#include "handle/broker.h"
#include "handle/cluster/cluster_view.h"
#include "handle/links/link_waits.h"
#include "sim/simulated_executor.h"
#include "tests/test.h"
#include "wire/api_node_heartbeat.h"
#include "wire/call.h"

#include <stdio.h>
#include <stdlib.h>

enum { NODES_MAX = 17, SESSION_MS = 2000 };

struct peer {
    bool loses_padding, sends_probes;
    int probes, padded, closing;
    int32_t next_probe_ms;
    struct node_heartbeat_response answer;
};

struct fixture {
    struct simulated_executor *events;
    struct broker broker;
    struct caller caller;
    struct prober *prober;
    struct peer peers[NODES_MAX];
    int64_t index;
};

static void call_answer(struct caller *caller, struct call *call)
{
    struct fixture *f = container_of(caller, struct fixture, caller);
    const struct node_heartbeat_request *probe = call->body;
    struct peer *peer = &f->peers[call->node_id];
    bool is_lost = peer->loses_padding && probe->padding.size > 0;
    peer->probes++;
    peer->padded += probe->padding.size > 9000;
    peer->closing += probe->wants_close && call->ends_lane;
    peer->next_probe_ms = probe->next_probe_ms;
    node_heartbeat_response_init(&peer->answer);
    peer->answer.sends_probes = peer->sends_probes;
    call->response = is_lost ? NULL : &peer->answer;
    call_complete(f->broker.executor, call, is_lost ? ERROR_REQUEST_TIMED_OUT : ERROR_NONE);
}

static void call_has_ended(struct caller *caller, struct call *call)
{
    (void)caller;
    (void)call;
}

static void apply(struct fixture *f, const struct catalog_command *command)
{
    uint8_t *bytes;
    size_t size;
    assert_int_equal(catalog_command_encode(command, &bytes, &size), ERROR_NONE);
    assert_int_equal(catalog_apply(f->broker.catalog, ++f->index, 1, bytes, size).error,
                     ERROR_NONE);
    memory_free(bytes);
}

static struct fixture *begin(void **state, int32_t count)
{
    static const struct caller_ops ops = {.start = call_answer, .cancel = call_has_ended};
    struct fixture *f = *state = calloc(1, sizeof *f);
    struct broker *broker = &f->broker;
    f->events = simulated_executor_new(3, NULL);
    f->caller.ops = &ops;
    broker->caller = &f->caller;
    broker->executor = simulated_executor_seam(f->events);
    assert_int_equal(catalog_new(broker->executor, &broker->catalog), ERROR_NONE);
    apply(f, &(struct catalog_command){.kind = CATALOG_CLUSTER_INIT, .cluster_id = {{1}}});
    for (int32_t id = 0; id < count; id++) {
        struct catalog_command command = {.kind = CATALOG_NODE_REGISTER,
                                          .node = {.id = id, .port = 9092}};
        (void)snprintf(command.node.host, sizeof command.node.host, "10.0.0.%d", id);
        apply(f, &command);
    }
    assert_int_equal(cluster_view_new(broker->executor, broker->catalog, &broker->cluster_view),
                     ERROR_NONE);
    f->prober = prober_new(broker);
    return f;
}

static void run(struct fixture *f, int64_t ms)
{
    for (; ms > 0; ms -= LINK_LOOK_MS) {
        simulated_executor_run_for(f->events, LINK_LOOK_MS);
        link_waits_look(f->broker.cluster_view,
                        &(struct link_conditions){.session_ms = SESSION_MS});
    }
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    prober_stop(f->prober);
    run(f, SESSION_MS);
    assert_true(prober_idle(f->prober));
    prober_free(f->prober);
    cluster_view_free(f->broker.cluster_view);
    catalog_free(f->broker.catalog);
    simulated_executor_free(f->events);
    free(f);
    return 0;
}

FIXTURE(NULL, teardown);

TEST(every_fourth_probe_is_padded_and_one_in_a_minute_ends_the_connection)
{
    struct fixture *f = begin(state, 5);
    run(f, 62000);
    assert_int_equal(f->peers[0].probes, 0);
    for (int id = 1; id < 5; id++) {
        assert_in_range(f->peers[id].probes, 123, 124);
        assert_in_range(f->peers[id].padded, 31, 32);
        assert_int_equal(f->peers[id].closing, 1);
    }
}

TEST(the_rate_falls_in_a_large_cluster)
{
    struct fixture *f = begin(state, NODES_MAX);
    run(f, 20000);
    for (int id = 1; id < NODES_MAX; id++) {
        assert_in_range(f->peers[id].probes, 9, 10);
        assert_in_range(f->peers[id].next_probe_ms, 2000, 2010);
    }
}

/* Node 1 is of release 0.7.0. Node 2 says that it sends probes, and none arrives. */
TEST(lost_padding_and_missing_probes_make_complaints)
{
    struct fixture *f = begin(state, 4);
    struct link_complaints complaints;
    f->peers[2].sends_probes = true;
    run(f, 5000);
    f->peers[3].loses_padding = true;
    run(f, 7000);
    link_waits_complain(f->broker.cluster_view, &complaints);
    assert_int_equal(complaints.count, 2);
    assert_int_equal(complaints.each[0].node_id, 2);
    assert_true(complaints.each[0].signs[LINK_PROBES] & LINK_NO_REQUEST);
    assert_int_equal(complaints.each[1].node_id, 3);
    assert_true(complaints.each[1].signs[LINK_PROBES] & LINK_NO_ANSWER);
}
