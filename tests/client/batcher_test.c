/* SPDX-License-Identifier: Apache-2.0 */
/* The batcher groups, shares, retries and cancels. Partitions 1 and 2 are led by nodes 2 and 3. */
#include "handle/ask/batcher.h"

#include "client/peer_fixture.h"
#include "handle/cluster/cluster_cause.h"
#include "tests/test.h"

static struct {
    struct peers peers;
    struct uuid topic_id;
    struct batcher_kind kind;
    uint32_t filled; /* The items of the last request. */
} rig;

struct job {
    struct batcher batcher;
    struct asked {
        struct batcher_item item;
        int32_t partition;
        int attempts;
        enum error error;
    } each[4];
    int done;
};

static enum error target_of(const struct batcher_item *item, struct client_target *ret_target)
{
    *ret_target = client_to_leader(rig.topic_id, container_of(item, struct asked, item)->partition);
    return ERROR_NONE;
}

static bool fill(struct client_request *request, struct batcher_item **items, uint32_t count)
{
    (void)request, (void)items;
    rig.filled = count;
    return true;
}

static enum error read_answer(struct batcher_item *item, const struct client_request *request,
                              uint32_t position)
{
    (void)item, (void)position;
    return request->error;
}

static enum batcher_verdict conclude(struct batcher_item *item, enum error error)
{
    struct asked *asked = container_of(item, struct asked, item);
    asked->attempts++;
    asked->error = error;
    if (error == ERROR_REQUEST_TIMED_OUT)
        batcher_cancel(item->batcher);
    return error_is_retriable(error) ? BATCHER_RETRY : BATCHER_FINAL;
}

static void job_ended(struct batcher *batcher)
{
    container_of(batcher, struct job, batcher)->done++;
}

static void rig_begin(struct broker_fixture *f, uint32_t shared_requests_max)
{
    rig.topic_id = fixture_replicated_topic(f, "orders")->id;
    rig.kind = (struct batcher_kind){.api_key = API_TEXT_STAT,
                                     .items_max = 2,
                                     .shared_requests_max = shared_requests_max,
                                     .backoff_first_ms = 1000,
                                     .backoff_max_ms = 4000,
                                     .target_of = target_of,
                                     .fill = fill,
                                     .read_answer = read_answer,
                                     .conclude = conclude};
    peers_begin(&rig.peers, f);
}

/* Each digit is the partition of an item. */
static void job_start(struct job *job, const char *digits, int64_t timeout_ms)
{
    *job = (struct job){0};
    batcher_init(&job->batcher, &rig.peers.f->broker, &rig.kind, job_ended);
    for (size_t i = 0; digits[i] != '\0'; i++) {
        job->each[i].partition = digits[i] - '0';
        batcher_add(&job->batcher, &job->each[i].item);
    }
    batcher_start(&job->batcher, timeout_ms);
    assert_int_equal(job->done, 0);
}

static void run(int64_t ms)
{
    simulated_executor_run_for(rig.peers.f->executor, ms);
}

static void answer_as(int32_t node_id)
{
    assert_int_equal(peers_call(&rig.peers)->node_id, node_id);
    (void)peers_response(&rig.peers);
    peers_end(&rig.peers, ERROR_NONE);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(only_the_failed_items_are_sent_again)
{
    struct job job;
    rig_begin(*state, 0);
    job_start(&job, "1211", CLIENT_NO_DEADLINE);
    assert_int_equal(rig.peers.started, 3);
    peers_end(&rig.peers, ERROR_NETWORK);
    answer_as(2);
    run(1000);
    assert_int_equal(rig.peers.started, 4); /* Node 3 has not answered yet. */
    assert_int_equal(rig.filled, 2);
    answer_as(3);
    answer_as(2);
    assert_int_equal(job.each[2].attempts, 2);
    assert_int_equal(job.each[3].attempts, 1);
    assert_int_equal(job.done, 1);
}

TEST(a_new_leader_or_the_deadline_ends_the_back_off)
{
    struct job job;
    rig_begin(*state, 0);
    job_start(&job, "1", 500);
    peers_end(&rig.peers, ERROR_NETWORK);
    fixture_fence(*state, 2, true);
    run(0);
    assert_int_equal(peers_call(&rig.peers)->node_id, 3);
    peers_end(&rig.peers, ERROR_NETWORK);
    run(500);
    assert_int_equal(job.each[0].attempts, 2);
    assert_int_equal(job.done, 1);
}

static struct cluster_standing cut_off(const struct broker *broker)
{
    (void)broker;
    return (struct cluster_standing){.lease_is_lost = true};
}

static bool fill_for_leader(struct client_request *request, struct batcher_item **items,
                            uint32_t count)
{
    (void)count;
    return target_of(items[0], &request->target) == ERROR_NONE;
}

TEST(a_node_that_guesses_the_leader_backs_off)
{
    struct broker_fixture *f = *state;
    struct job job;
    rig_begin(f, 0);
    rig.kind.fill = fill_for_leader;
    f->broker.standing = cut_off;
    job_start(&job, "1", CLIENT_NO_DEADLINE);
    peers_end(&rig.peers, ERROR_NETWORK);
    run(999);
    assert_int_equal(rig.peers.started, 1);
    run(1);
    answer_as(3);
    assert_int_equal(job.done, 1);
}

TEST(a_cancel_leaves_a_shared_request_to_the_others)
{
    struct job jobs[4];
    rig_begin(*state, 1);
    for (int i = 0; i < 4; i++)
        job_start(&jobs[i], "1", CLIENT_NO_DEADLINE);
    batcher_cancel(&jobs[1].batcher);
    answer_as(2);
    assert_int_equal(rig.filled, 2);
    batcher_cancel(&jobs[2].batcher);
    run(0);
    assert_int_equal(jobs[2].done, 1);
    memset(jobs[2].each, 0xff, sizeof jobs[2].each);
    answer_as(2);
    assert_int_equal(rig.peers.started, 2);
    assert_int_equal(jobs[1].each[0].attempts, 0);
    assert_int_equal(jobs[3].each[0].error, ERROR_NONE);
    for (int i = 0; i < 4; i++)
        assert_int_equal(jobs[i].done, 1);
}

TEST(an_item_may_cancel_its_batcher)
{
    struct job job;
    rig_begin(*state, 0);
    job_start(&job, "112", CLIENT_NO_DEADLINE);
    peers_end(&rig.peers, ERROR_REQUEST_TIMED_OUT);
    assert_int_equal(job.each[1].attempts + job.each[2].attempts, 0);
    assert_true(list_empty(&rig.peers.calls));
    assert_int_equal(job.done, 1);
}

TEST(the_stop_ends_shared_requests)
{
    struct broker_fixture *f = *state;
    struct job job;
    rig_begin(f, 1);
    job_start(&job, "111", CLIENT_NO_DEADLINE);
    f->broker.stopping = true;
    batchers_stop(&f->broker);
    assert_false(batchers_idle(&f->broker));
    run(0);
    assert_true(batchers_idle(&f->broker));
    assert_int_equal(job.each[0].error, ERROR_INTERRUPTED);
    assert_int_equal(job.each[2].error, ERROR_CLOSING);
    assert_int_equal(job.done, 1);
}
