/* SPDX-License-Identifier: Apache-2.0 */
/* The list of groups is sorted and whole, or says that memory ran out. */
#include "client/group_list.h"

#include "base/memory.h"
#include "client/peer_fixture.h"
#include "page/commit_fixture.h"
#include "tests/test.h"

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(groups_come_with_their_offsets)
{
    struct broker_fixture *f = *state;
    (void)fixture_topic(f, "orders", 1);
    commit_offset(f, slice_of("shipping"), "orders", 0, 7);
    commit_offset(f, slice_of("billing"), "orders", 0, 5);
    simulated_executor_run_for(f->executor, 100);
    bool fired = true;
    for (long refused = 0; fired; refused++) {
        int done = 0;
        struct client_group_list list = {
            .with_offsets = true, .done = count_context, .context = &done};
        memory_fault_arm(refused);
        client_group_list_start(&list, &f->broker, SLICE_NULL, 1000);
        simulated_executor_run_until_idle(f->executor);
        fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_int_equal(done, 1);
        if (list.error != ERROR_OUT_OF_MEMORY || !fired) {
            assert_int_equal(list.error, ERROR_NONE);
            assert_int_equal(list.count, 2);
            assert_slice(list.groups[0].id, "billing");
            assert_int_equal(list.groups[1].offsets->topics[0].partitions[0].committed_offset, 7);
        }
        client_group_list_done(&list);
    }
}

TEST(a_node_that_does_not_answer_is_named)
{
    struct broker_fixture *f = *state;
    int done = 0;
    struct client_group_list list = {
        .skips_own_node = true, .done = count_context, .context = &done};
    (void)fixture_replicated_topic(f, "__consumer_offsets");
    client_group_list_start(&list, &f->broker, SLICE_NULL, 1000);
    fixture_fence(f, 2, true); /* Its groups move, so the list is made again without it. */
    simulated_executor_run_for(f->executor, 2000);
    assert_int_equal(done, 1);
    assert_int_equal(list.error, ERROR_NONE);
    const struct client_request *request =
        container_of(list.gather.requests.next, struct client_request, link);
    assert_ptr_equal(request->link.next, &list.gather.requests);
    assert_int_equal(request->target.node_id, 3);
    assert_int_equal(request->error, ERROR_LEADER_NOT_AVAILABLE);
    client_group_list_done(&list);
}
