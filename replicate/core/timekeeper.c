/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the other nodes for their clocks in rounds. A round ends when all have answered, or after
 * ROUND_MS. Later answers are dropped, because a delay would look like a slow clock. */
#include "replicate/core/timekeeper.h"

#include "base/memory.h"
#include "base/report.h"
#include "handle/cluster/verdict.h"
#include "handle/links/bad_links.h"
#include "replicate/core/clock_vote.h"
#include "wire/api_node_heartbeat.h"

enum {
    ROUND_MS = 2000,
    PAUSE_MS = 2000,
    HASTY_PAUSE_MS = 200, /* During the first HASTE_MS without a confirmed time. */
    HASTE_MS = 30000,
    READ_ATTEMPTS = 3
};

struct question {
    struct timekeeper *keeper;
    struct call call;
    bool is_open;
    uint64_t round_number;
};

struct timekeeper {
    struct timekeeper_options options;
    struct clock_vote vote;
    struct clock_round round, last_round;
    uint64_t round_number;
    int64_t round_began_ms;
    int32_t node_ids[CLOCKS_MAX]; /* The nodes that round_begin has counted. */
    uint32_t awaited;             /* Questions of this round; 0: between rounds. */
    bool had_majority, has_judged, is_stopped;
    struct procedure *waiter;
    struct timer timer;
    struct node_heartbeat_request request;
    struct question questions[CLOCKS_MAX];
};

static int64_t now_ms(const struct timekeeper *keeper)
{
    return executor_monotonic_ns(keeper->options.executor) / 1000000;
}

/* A pause of the process between the two clocks' readings would look like a jump. */
static int64_t own_origin_ms(const struct timekeeper *keeper)
{
    for (int attempt = 1;; attempt++) {
        int64_t before_ms = now_ms(keeper);
        int64_t system_ms = executor_system_clock_ms(keeper->options.executor);
        if (now_ms(keeper) - before_ms <= 1 || attempt == READ_ATTEMPTS)
            return system_ms - before_ms;
    }
}

/* ---- judging ---- */

static void changes_report(const struct timekeeper *keeper, const struct clock_state *before)
{
    const struct clock_state *state = &keeper->vote.state;
    int64_t ahead_ms = clock_state_ahead_ms(state, keeper->options.node_id);
    bool was_wrong = clock_state_ahead_ms(before, keeper->options.node_id) != 0;
    bool had_jumped = before->doubt == CLOCK_DOUBT_JUMPED;
    verdict_note_clock(keeper->options.view, ahead_ms != 0, ahead_ms);
    if (ahead_ms != 0 && !was_wrong)
        report(REPORT_WARNING, "clock_wrong", "",
               "ahead_ms=%lld lost=nothing do=\"set this machine's clock (NTP); the node uses the "
               "cluster's time meanwhile\"",
               (long long)ahead_ms);
    else if (state->doubt == CLOCK_DOUBT_JUMPED && !had_jumped)
        report(REPORT_WARNING, "clock_jumped", "",
               "ahead_ms=%lld lost=nothing do=\"if the new time is wrong, set this machine's clock "
               "within %lld minutes; then data expires by it\"",
               (long long)state->jump_ms, (long long)(state->wait_ms / 60000));
    else if ((was_wrong || had_jumped) && ahead_ms == 0 && state->doubt == CLOCK_DOUBT_NONE)
        report(REPORT_NOTICE, "clock_accepted", "", "reason=\"the node uses its own clock again\"");
}

/* Other threads read meanwhile, so expiry is released last. */
static void publish(const struct timekeeper *keeper)
{
    const struct clock_vote *vote = &keeper->vote;
    struct kept_time *kept = &keeper->options.executor->time;
    kept->origin_ms = vote->origin_ms + vote->lead_ms;
    kept->expiry_origin_ms = vote->expiry_origin_ms;
    kept->follows_forward = keeper->round.node_count == 1 || !vote->state.is_confirmed;
    kept->expiry_waits = !keeper->has_judged || vote->state.doubt == CLOCK_DOUBT_UNCONFIRMED;
    kept->is_kept = true;
}

static void judge(struct timekeeper *keeper)
{
    const struct clock_state before = keeper->vote.state;
    clock_vote_take(&keeper->vote, &keeper->round, now_ms(keeper));
    keeper->has_judged = true;
    publish(keeper);
    changes_report(keeper, &before);
    if (keeper->waiter != NULL)
        procedure_signal(keeper->waiter);
}

static void round_end(struct timekeeper *keeper)
{
    const struct clock_state *state = &keeper->vote.state;
    keeper->round_number++;
    keeper->awaited = 0;
    keeper->had_majority = clock_round_has_majority(&keeper->round);
    judge(keeper);
    bool hurries = state->doubt == CLOCK_DOUBT_UNCONFIRMED &&
                   now_ms(keeper) - state->doubt_since_ms < HASTE_MS;
    executor_timer_start(keeper->options.executor, &keeper->timer,
                         hurries ? HASTY_PAUSE_MS : PAUSE_MS);
}

/* ---- asking ---- */

/* Differences of such times cannot overflow. */
static bool is_time(int64_t clock_ms)
{
    return clock_ms >= 0 && clock_ms < INT64_MAX / 4;
}

/* The answer's delay counts as none, so a reading is never ahead of its clock. */
static void reading_add(struct timekeeper *keeper, const struct call *call)
{
    const struct node_heartbeat_response *answer = call->response;
    int64_t arrived_ms = now_ms(keeper);
    /* A node that refuses the question leaves the field 0. */
    if (arrived_ms - keeper->round_began_ms > ROUND_MS || answer->wall_clock_ms == 0 ||
        !is_time(answer->wall_clock_ms))
        return;
    bad_links_note_witness(keeper->options.view, answer->leased_from);
    bool is_confirmed = is_time(answer->agreed_clock_ms);
    keeper->round.readings[keeper->round.count++] = (struct clock_reading){
        .node_id = call->node_id,
        .origin_ms = answer->wall_clock_ms - arrived_ms,
        .is_confirmed = is_confirmed,
        .confirmed_origin_ms = is_confirmed ? answer->agreed_clock_ms - arrived_ms : 0};
}

static void answered(struct call *call)
{
    struct question *question = container_of(call, struct question, call);
    struct timekeeper *keeper = question->keeper;
    bool counts = !keeper->is_stopped && question->round_number == keeper->round_number;
    if (counts && call->error == ERROR_NONE)
        reading_add(keeper, call);
    call_done(call);
    question->is_open = false;
    if (!counts)
        return;
    if (--keeper->awaited == 0)
        round_end(keeper);
    else if (!keeper->vote.state.is_confirmed && clock_round_has_majority(&keeper->round))
        judge(keeper); /* A start does not wait for a silent node. */
}

/* A node that owes an earlier answer is left out. */
static void ask(struct timekeeper *keeper, int32_t node_id)
{
    const struct timekeeper_options *options = &keeper->options;
    struct question *question = NULL;
    for (uint32_t i = 0; i < CLOCKS_MAX; i++) {
        if (!keeper->questions[i].is_open)
            question = &keeper->questions[i];
        else if (keeper->questions[i].call.node_id == node_id)
            return;
    }
    if (question == NULL)
        return;
    *question =
        (struct question){.keeper = keeper, .is_open = true, .round_number = keeper->round_number};
    call_init(&question->call, options->caller, api_find(API_NODE_HEARTBEAT), node_id, CALL_CONTROL,
              options->call_timeout_ms);
    question->call.body = &keeper->request;
    question->call.done = answered;
    keeper->awaited++;
    call_start(options->executor, &question->call);
}

static bool has_answered(const struct clock_round *round, int32_t node_id)
{
    for (uint32_t i = 0; i < round->count; i++) {
        if (round->readings[i].node_id == node_id)
            return true;
    }
    return false;
}

/* A node that is known to be down is asked only when its clock is needed, and then for as long as
 * it answers. If this node is cut off, it may not know that the fence has ended. */
static void node_add(struct timekeeper *keeper, int32_t node_id)
{
    for (uint32_t i = 0; i < keeper->round.node_count; i++) {
        if (keeper->node_ids[i] == node_id)
            return;
    }
    if (keeper->round.node_count == CLOCKS_MAX)
        return;
    keeper->node_ids[keeper->round.node_count++] = node_id;
    const struct catalog_node *node = catalog_node_find(keeper->options.catalog, node_id);
    if (!keeper->had_majority || (node != NULL && !node->fenced) ||
        has_answered(&keeper->last_round, node_id))
        ask(keeper, node_id);
}

/* The clocks of the voters count, and then those of the other nodes that serve. */
static void round_begin(struct timekeeper *keeper)
{
    const struct timekeeper_options *options = &keeper->options;
    keeper->round_began_ms = now_ms(keeper);
    keeper->last_round = keeper->round;
    keeper->round = (struct clock_round){
        .readings = {{.node_id = options->node_id, .origin_ms = own_origin_ms(keeper)}},
        .count = 1,
        .node_count = 1};
    if (options->caller != NULL) {
        struct quorum_member members[QUORUM_MEMBERS_MAX];
        uint32_t count = quorum_members(options->quorum, members, QUORUM_MEMBERS_MAX);
        for (uint32_t i = 0; i < count && i < QUORUM_MEMBERS_MAX; i++) {
            if (members[i].role == QUORUM_VOTER)
                node_add(keeper, members[i].node_id);
        }
        catalog_for_nodes(node, options->catalog)
            if (!node->fenced)
                node_add(keeper, node->id);
        /* A cluster of two has one voter. If that starts first, it must wait for the other clock.
         */
        bool starts = !keeper->has_judged || keeper->vote.state.doubt == CLOCK_DOUBT_UNCONFIRMED;
        if (starts && keeper->round.node_count == 1 && count > 1)
            keeper->round.node_count = 2;
    }
    if (keeper->awaited == 0)
        round_end(keeper);
    else
        executor_timer_start(options->executor, &keeper->timer, ROUND_MS);
}

static void timer_fired(struct timer *timer)
{
    struct timekeeper *keeper = container_of(timer, struct timekeeper, timer);
    if (keeper->awaited > 0)
        round_end(keeper);
    else
        round_begin(keeper);
}

/* ---- life ---- */

struct timekeeper *timekeeper_new(const struct timekeeper_options *options)
{
    struct timekeeper *keeper = memory_new(sizeof *keeper);
    keeper->options = *options;
    keeper->timer.fire = timer_fired;
    keeper->node_ids[0] = options->node_id;
    node_heartbeat_request_init(&keeper->request);
    keeper->request.node_id = options->node_id;
    keeper->request.node_epoch = -1;
    keeper->request.software_version = SLICE_EMPTY;
    keeper->request.wants_clock = true;
    keeper->vote.origin_ms = own_origin_ms(keeper);
    keeper->vote.young_until_ms = now_ms(keeper) + CLOCK_WAIT_MS;
    publish(keeper);
    round_begin(keeper);
    return keeper;
}

enum error timekeeper_first_await(struct procedure *self, struct timekeeper *keeper)
{
    enum error error = ERROR_NONE;
    keeper->waiter = self;
    while (error == ERROR_NONE && !keeper->has_judged)
        error = signal_await(self, PROCEDURE_FOREVER);
    keeper->waiter = NULL;
    return error;
}

const struct clock_state *timekeeper_state(const struct timekeeper *keeper)
{
    return &keeper->vote.state;
}

void timekeeper_stop(struct timekeeper *keeper)
{
    if (keeper == NULL)
        return;
    keeper->is_stopped = true;
    executor_timer_stop(keeper->options.executor, &keeper->timer);
    for (uint32_t i = 0; i < CLOCKS_MAX; i++) {
        if (keeper->questions[i].is_open)
            call_cancel(&keeper->questions[i].call);
    }
}

bool timekeeper_idle(const struct timekeeper *keeper)
{
    for (uint32_t i = 0; keeper != NULL && i < CLOCKS_MAX; i++) {
        if (keeper->questions[i].is_open)
            return false;
    }
    return true;
}

void timekeeper_free(struct timekeeper *keeper)
{
    if (keeper == NULL)
        return;
    executor_timer_stop(keeper->options.executor, &keeper->timer);
    keeper->options.executor->time.is_kept = false;
    memory_free(keeper);
}
