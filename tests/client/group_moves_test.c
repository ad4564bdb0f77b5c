/* SPDX-License-Identifier: Apache-2.0 */
/* A node of the first releases is upgraded: offsets are found, in Kafka's partition, by themselves.
 */
#include "client/group_moves.h"

#include "handle/broker_fixture.h"
#include "handle/groups/group_moves.h"
#include "tests/test.h"
#include "wire/api_offset_commit.h"
#include "wire/api_offset_fetch.h"

static const char *const groups[] = {"billing", "my-group", "hello"};

static int16_t commit(struct broker_fixture *f, const char *group, int64_t offset)
{
    struct exchange exchange;
    struct offset_commit_request *body = exchange_begin(f, &exchange, API_OFFSET_COMMIT, 7);
    struct offset_commit_request_partition partition = {.committed_offset = offset};
    struct offset_commit_request_topic topic = {
        .name = slice_of("orders"), .partitions = &partition, .partitions_count = 1};
    body->group_id = slice_of(group);
    body->generation_id_or_member_epoch = -1;
    body->topics = &topic;
    body->topics_count = 1;
    const struct offset_commit_response *answer = exchange_run(f, &exchange);
    int16_t code = answer->topics[0].partitions[0].error_code;
    exchange_done(&exchange);
    return code;
}

static int64_t fetch(struct broker_fixture *f, const char *group, int16_t *ret_code)
{
    struct exchange exchange;
    struct offset_fetch_request *body = exchange_begin(f, &exchange, API_OFFSET_FETCH, 7);
    body->group_id = slice_of(group);
    body->topics = NULL;
    const struct offset_fetch_response *answer = exchange_run(f, &exchange);
    *ret_code = answer->error_code;
    int64_t offset =
        answer->topics_count == 0 ? -1 : answer->topics[0].partitions[0].committed_offset;
    exchange_done(&exchange);
    return offset;
}

static void commit_all(struct broker_fixture *f)
{
    (void)fixture_topic(f, "orders", 1);
    for (int64_t i = 0; i < 3; i++) {
        int tries = 0;
        while (commit(f, groups[i], 40 + i) != 0) { /* The offsets topic is being made. */
            assert_true(++tries < 100);
            simulated_executor_run_for(f->executor, 20);
        }
    }
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(offsets_are_found_after_the_change)
{
    struct broker_fixture *f = *state;
    struct group_moves *moves;
    int16_t code;
    commit_all(f);
    moves = group_moves_new(&f->broker);
    simulated_executor_run_for(f->executor, 10);
    assert_int_equal(group_rule_of(&f->broker), GROUP_RULE_OLD);
    fixture_raise_level(f);
    assert_int_equal(group_rule_of(&f->broker), GROUP_RULE_MOVING);
    assert_int_equal(fetch(f, "billing", &code), -1);
    assert_int_not_equal(code, 0); /* Not "no offset": the client asks again. */
    simulated_executor_run_for(f->executor, 10000);
    for (int64_t i = 0; i < 3; i++) {
        assert_int_equal(fetch(f, groups[i], &code), 40 + i);
        assert_int_equal(code, 0);
        assert_int_equal(commit(f, groups[i], 50 + i), 0);
        assert_int_equal(fetch(f, groups[i], &code), 50 + i);
    }
    assert_int_equal(group_rule_of(&f->broker), GROUP_RULE_KAFKA);
    group_moves_stop(moves);
    group_moves_stop(moves);
    simulated_executor_run_for(f->executor, 100);
    assert_true(group_moves_idle(moves));
    group_moves_free(moves);
}
