/* SPDX-License-Identifier: Apache-2.0 */
/* A group's description and offsets come from its coordinator. */
#include "client/groups.h"

#include "client/peer_fixture.h"
#include "page/commit_fixture.h"
#include "tests/test.h"

static enum error run(struct broker_fixture *f, struct client_request *request)
{
    int done = 0;
    request->done = count_done;
    request->context = &done;
    client_request_start(request, 1000);
    simulated_executor_run_for(f->executor, 1000);
    request->context = NULL;
    assert_int_equal(done, 1);
    return request->error;
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(a_group_is_described_or_not_found)
{
    struct broker_fixture *f = *state;
    struct client_request request;
    (void)fixture_topic(f, "orders", 2);
    commit_offset(f, slice_of("billing"), "orders", 1, 5);
    client_request_init(&request, &f->broker, SLICE_NULL, API_DESCRIBE_GROUPS,
                        DESCRIBE_GROUPS_VERSION);
    assert_true(client_group_describe_fill(&request, slice_of("billing")));
    assert_int_equal(run(f, &request), ERROR_NONE);
    assert_slice(client_group_description(&request)->group_state, "Empty");
    assert_true(client_group_describe_fill(&request, slice_of("other")));
    assert_int_equal(run(f, &request), ERROR_GROUP_ID_NOT_FOUND);
    client_request_done(&request);
}

TEST(offsets_come_for_one_partition_or_all)
{
    struct broker_fixture *f = *state;
    struct client_request request;
    (void)fixture_topic(f, "orders", 2);
    commit_offset(f, slice_of("billing"), "orders", 1, 5);
    client_request_init(&request, &f->broker, SLICE_NULL, API_OFFSET_FETCH, OFFSET_FETCH_VERSION);
    assert_true(client_group_offsets_fill(&request, slice_of("billing"), SLICE_NULL, -1));
    assert_int_equal(run(f, &request), ERROR_NONE);
    assert_int_equal(client_group_offsets(&request)->topics[0].partitions[0].committed_offset, 5);
    assert_true(client_group_offsets_fill(&request, slice_of("billing"), slice_of("orders"), 0));
    assert_int_equal(run(f, &request), ERROR_NONE);
    assert_int_equal(client_group_offsets(&request)->topics[0].partitions[0].committed_offset, -1);
    client_request_done(&request);
}
