/* SPDX-License-Identifier: Apache-2.0 */
/* Stats follow their partitions' leaders, and do not take an unsettled end for the truth. */
#include "client/stats.h"

#include "base/memory.h"
#include "client/peer_fixture.h"
#include "tests/test.h"

/* Partitions 0, 1 and 2 of a topic, led by nodes 1, 2 and 3. Node 3 is next for partition 1. */
struct scene {
    struct broker_fixture *f;
    struct peers peers;
    struct client_stats stats;
    int done;
};

static void scene_begin(struct scene *scene, void **state, int32_t first, uint32_t count)
{
    *scene = (struct scene){.f = *state};
    struct uuid topic_id = fixture_replicated_topic(scene->f, "orders")->id;
    peers_begin(&scene->peers, scene->f);
    assert_int_equal(client_stats_init(&scene->stats, &scene->f->broker, SLICE_NULL, count),
                     ERROR_NONE);
    for (uint32_t i = 0; i < count; i++)
        scene->stats.each[i] = (struct client_stat){topic_id, .index = first + (int32_t)i};
    scene->stats.done = count_context;
    scene->stats.context = &scene->done;
}

static void scene_end(struct scene *scene)
{
    assert_int_equal(scene->done, 1);
    client_stats_done(&scene->stats);
    scene->f->broker.caller = NULL;
}

/* Answers the oldest call, which is for one partition. */
static void answer(struct scene *scene, int64_t high_watermark, bool unsettled)
{
    struct call *call = peers_call(&scene->peers);
    const struct text_stat_request *body = call->body;
    struct text_stat_response *response = peers_response(&scene->peers);
    assert_int_equal(body->topics[0].partitions_count, 1);
    response->topics = arena_allocate(&call->arena, sizeof *response->topics);
    response->topics_count = 1;
    response->topics->partitions =
        arena_allocate(&call->arena, sizeof *response->topics->partitions);
    response->topics->partitions_count = 1;
    *response->topics->partitions = (struct text_stat_response_partition_answer){
        .partition_index = body->topics[0].partitions[0].partition_index,
        .high_watermark = high_watermark,
        .unsettled = unsettled};
    peers_end(&scene->peers, ERROR_NONE);
}

static void answer_unsettled_until_done(struct scene *scene)
{
    while (scene->done == 0) {
        if (!list_empty(&scene->peers.calls))
            answer(scene, 4, true);
        simulated_executor_run_for(scene->f->executor, 10);
    }
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(a_partition_that_moves_is_requested_of_its_next_leader)
{
    struct scene s;
    scene_begin(&s, state, 0, 4);
    client_stats_start(&s.stats, 60000);
    fixture_fence(s.f, 2, true);
    simulated_executor_run_for(s.f->executor, 0);
    answer(&s, 20, false);
    assert_int_equal(peers_call(&s.peers)->node_id, 3);
    answer(&s, 10, false);
    assert_int_equal(s.stats.each[0].answer->high_watermark, 0);
    assert_int_equal(s.stats.each[1].answer->high_watermark, 10);
    assert_int_equal(s.stats.each[2].answer->high_watermark, 20);
    assert_int_equal(s.stats.each[3].error, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    scene_end(&s);
}

TEST(an_unsettled_end_is_waited_for)
{
    struct scene s;
    scene_begin(&s, state, 1, 1);
    client_stats_start(&s.stats, 60000);
    answer(&s, 0, true);
    simulated_executor_run_for(s.f->executor, 10);
    answer(&s, 1000, false);
    assert_int_equal(s.stats.each[0].answer->high_watermark, 1000);
    scene_end(&s);
}

TEST(an_end_that_stays_unsettled_is_shown)
{
    struct scene s;
    scene_begin(&s, state, 1, 1);
    client_stats_start(&s.stats, CLIENT_NO_DEADLINE);
    answer_unsettled_until_done(&s);
    assert_int_equal(s.stats.each[0].answer->high_watermark, 4);
    scene_end(&s);
}

TEST(an_end_that_stays_unsettled_is_not_acted_on)
{
    struct scene s;
    scene_begin(&s, state, 1, 1);
    s.stats.must_be_exact = true;
    client_stats_start(&s.stats, 5000);
    answer_unsettled_until_done(&s);
    assert_null(s.stats.each[0].answer);
    assert_int_equal(s.stats.each[0].error, ERROR_OFFSET_NOT_AVAILABLE);
    scene_end(&s);
}

/* Node 1 has a record that it did not commit as a follower; node 2 may have. */
TEST(a_new_leader_says_that_it_is_unsettled)
{
    struct scene s;
    scene_begin(&s, state, 0, 1);
    fixture_produce_one(s.f, "orders", 0, 1);
    const struct catalog_partition before = fixture_partition(s.f, "orders", 0);
    struct partition_assignment next = {.leader = 1,
                                        .leader_epoch = before.leader_epoch + 2,
                                        .partition_epoch = before.partition_epoch + 2,
                                        .replica_count = 3,
                                        .isr_count = 3,
                                        .replicas = {1, 2, 3},
                                        .isr = {1, 2, 3}};
    struct partition *partition;
    struct partition_config config = broker_partition_config(&s.f->broker, NULL);
    assert_int_equal(partition_table_assign(s.f->broker.partitions, "orders",
                                            &s.stats.each[0].topic_id, 0, &config, &next,
                                            &partition, NULL),
                     ERROR_NONE);
    s.stats.must_be_exact = true;
    client_stats_start(&s.stats, 500);
    simulated_executor_run_for(s.f->executor, 500);
    assert_int_equal(s.stats.each[0].error, ERROR_OFFSET_NOT_AVAILABLE);
    scene_end(&s);
}

TEST(without_memory_each_partition_has_an_answer_or_says_so)
{
    struct broker_fixture *f = *state;
    struct uuid topic_id = fixture_topic(f, "orders", 2)->id;
    simulated_executor_run_for(f->executor, 100);
    bool fired = true;
    for (long refused = 0; fired; refused++) {
        struct client_stats stats;
        int done = 0;
        assert_int_equal(client_stats_init(&stats, &f->broker, SLICE_NULL, 2), ERROR_NONE);
        stats.each[0] = (struct client_stat){topic_id, .index = 0};
        stats.each[1] = (struct client_stat){topic_id, .index = 1};
        stats.done = count_context;
        stats.context = &done;
        memory_fault_arm(refused);
        client_stats_start(&stats, 1000);
        simulated_executor_run_until_idle(f->executor);
        fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_int_equal(done, 1);
        for (uint32_t i = 0; i < 2; i++)
            assert_true(stats.each[i].answer != NULL ||
                        (fired && stats.each[i].error == ERROR_OUT_OF_MEMORY));
        client_stats_done(&stats);
    }
}

TEST(requests_are_sent_in_turns_until_the_cancel)
{
    struct scene s;
    scene_begin(&s, state, 1, 2);
    s.f->broker.executor->turn_size_max = 1;
    client_stats_start(&s.stats, 60000);
    assert_int_equal(s.peers.started, 1);
    client_stats_cancel(&s.stats);
    simulated_executor_run_for(s.f->executor, 10);
    assert_int_equal(s.stats.each[1].error, ERROR_INTERRUPTED);
    scene_end(&s);
}
