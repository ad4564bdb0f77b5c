/* SPDX-License-Identifier: Apache-2.0 */
/* AddRaftVoter and RemoveRaftVoter: the cluster chooses for itself, and says so. */
#include "handle/broker_fixture.h"
#include "tests/test.h"
#include "wire/api_add_raft_voter.h"
#include "wire/api_remove_raft_voter.h"
#include "wire/api_unregister_controller.h"

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(voters_are_not_for_clients_to_choose)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    for (int16_t version = 0; version <= 1; version++) {
        struct add_raft_voter_request *body =
            exchange_begin(f, &exchange, API_ADD_RAFT_VOTER, version);
        body->cluster_id = SLICE_NULL;
        body->listeners = WIRE_EMPTY;
        const struct add_raft_voter_response *added = exchange_run(f, &exchange);
        assert_kafka_error(added->error_code, ERROR_UNSUPPORTED_VERSION);
        assert_true(added->error_message.size > 0);
        exchange_done(&exchange);
    }
    struct remove_raft_voter_request *body = exchange_begin(f, &exchange, API_REMOVE_RAFT_VOTER, 0);
    body->cluster_id = SLICE_NULL;
    const struct remove_raft_voter_response *removed = exchange_run(f, &exchange);
    assert_kafka_error(removed->error_code, ERROR_UNSUPPORTED_VERSION);
    exchange_done(&exchange);
    (void)exchange_begin(f, &exchange, API_UNREGISTER_CONTROLLER, 0);
    const struct unregister_controller_response *unregistered = exchange_run(f, &exchange);
    assert_kafka_error(unregistered->error_code, ERROR_UNSUPPORTED_VERSION);
    exchange_done(&exchange);
}

TEST(another_clusters_id_is_told_first)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    struct remove_raft_voter_request *body = exchange_begin(f, &exchange, API_REMOVE_RAFT_VOTER, 0);
    body->cluster_id = slice_of("other");
    const struct remove_raft_voter_response *answer = exchange_run(f, &exchange);
    assert_kafka_error(answer->error_code, ERROR_INCONSISTENT_CLUSTER_ID);
    exchange_done(&exchange);
}
