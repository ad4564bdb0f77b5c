/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the other voters again and again, with a heartbeat that names no registration. */
#include "replicate/core/witnesses.h"

#include "base/memory.h"
#include "replicate/core/controller.h"

enum { ASK_INTERVAL_MS = 40, NEVER = -1 };

_Static_assert((int)WITNESS_LEASE_MS < (int)CONTROLLER_UNREACHABLE_MS,
               "the lease ends before the fence");

struct witness {
    struct list link;
    struct witnesses *witnesses;
    struct call call;
    int32_t node_id;
    bool is_voter;  /* When the doubt began. */
    bool is_missed; /* It is asked until it answers, so that a refusal of its port is noticed. */
    bool is_asked;
    bool has_answered;
    int64_t asked_ms;
    int64_t until_ms; /* It supports the lease until then. */
};

/* Leases depend on this time, so it is never the one at which the stay began. */
static int64_t now_ms(const struct witnesses *witnesses)
{
    return executor_monotonic_ns(witnesses->options->executor) / 1000000;
}

static struct witness *witness_at(const struct list *link)
{
    return container_of(link, struct witness, link);
}

static struct witness *witness_find(const struct witnesses *witnesses, int32_t node_id)
{
    list_each(struct witness, other, &witnesses->voters, link)
        if (other->node_id == node_id)
            return other;
    return NULL;
}

bool witnesses_miss_controller(const struct witnesses *witnesses)
{
    return witnesses->controller_id >= 0 && witnesses->controller_id != witnesses->options->node_id;
}

static void witness_withdraw(struct witness *witness)
{
    if (witness != NULL && witness->until_ms == INT64_MAX)
        witness->until_ms = now_ms(witness->witnesses) + WITNESS_LEASE_MS;
}

static bool confirms(const struct witnesses *witnesses,
                     const struct node_heartbeat_response *answer)
{
    if (answer->leader_id == witnesses->options->node_id)
        return true;
    if (!witnesses_miss_controller(witnesses))
        return false;
    if (answer->leader_id == witnesses->controller_id)
        return answer->misses_controller;
    /* A new controller that this node cannot reach may take it for dead too. */
    const struct witness *elected = witness_find(witnesses, answer->leader_id);
    return answer->leader_id < 0 || (elected != NULL && elected->has_answered);
}

static void answered(struct call *call)
{
    struct witness *witness = container_of(call, struct witness, call);
    struct witnesses *witnesses = witness->witnesses;
    witness->is_asked = false;
    witness->has_answered = call->error == ERROR_NONE;
    witness->is_missed = witness->is_missed && !witness->has_answered;
    if (!witness->has_answered || !confirms(witnesses, call->response))
        witness_withdraw(witness);
    else if (witness->until_ms < witness->asked_ms + WITNESS_LEASE_MS)
        witness->until_ms = witness->asked_ms + WITNESS_LEASE_MS;
    call_done(call);
    witnesses->changed(witnesses);
}

static void ask(struct timer *timer)
{
    struct witnesses *witnesses = container_of(timer, struct witnesses, timer);
    const struct heartbeat_options *options = witnesses->options;
    if (now_ms(witnesses) - witnesses->lost_ms >= WITNESS_SESSIONS * options->session_timeout_ms) {
        witnesses->controller_id = -1; /* Any lease from before the loss has ended. */
        witnesses->changed(witnesses);
        return;
    }
    executor_timer_start(options->executor, timer, ASK_INTERVAL_MS);
    list_each(struct witness, witness, &witnesses->voters, link) {
        if (!(witness->is_voter || witness->is_missed) || witness->is_asked)
            continue;
        call_init(&witness->call, options->caller, api_find(API_NODE_HEARTBEAT), witness->node_id,
                  CALL_CONTROL, options->session_timeout_ms);
        witness->call.body = &witnesses->question;
        witness->call.done = answered;
        witness->is_asked = true;
        witness->asked_ms = now_ms(witnesses);
        call_start(options->executor, &witness->call);
    }
}

static struct witness *witness_get(struct witnesses *witnesses, int32_t node_id)
{
    struct witness *witness = witness_find(witnesses, node_id);
    if (witness == NULL) {
        witness = memory_new(sizeof *witness);
        witness->witnesses = witnesses;
        witness->node_id = node_id;
        list_push(&witnesses->voters, &witness->link);
    }
    return witness;
}

static void witness_add(struct witnesses *witnesses, int32_t node_id)
{
    struct witness *witness = witness_get(witnesses, node_id);
    witness->is_voter = true;
    witness->has_answered = false;
    /* A controller counts on a voter until it has a reason not to. */
    witness->until_ms = witnesses_miss_controller(witnesses) ? NEVER : INT64_MAX;
}

static void doubt_begin(struct witnesses *witnesses, int32_t controller_id)
{
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t count = quorum_members(witnesses->options->quorum, members, QUORUM_MEMBERS_MAX);
    uint32_t voters = 0, own = 0;
    witnesses->controller_id = controller_id;
    witnesses->begun_ms = now_ms(witnesses);
    list_each(struct witness, other, &witnesses->voters, link)
        other->is_voter = other->is_missed = false;
    for (uint32_t i = 0; i < count && i < QUORUM_MEMBERS_MAX; i++) {
        if (members[i].role != QUORUM_VOTER)
            continue;
        voters++;
        if (members[i].node_id == witnesses->options->node_id)
            own = 1;
        else if (members[i].node_id != controller_id)
            witness_add(witnesses, members[i].node_id);
    }
    witnesses->needed = voters / 2 + 1 - own;
    executor_timer_start(witnesses->options->executor, &witnesses->timer, 0);
}

/* The lease outlasts the controller that gave it. Until this node has sent a heartbeat to the next
 * one, any node may be that one, or may take this node for it. */
static bool is_between_controllers(const struct witnesses *witnesses, int32_t controller_id)
{
    return controller_id >= 0 && quorum_leader_id(witnesses->options->quorum) != controller_id;
}

bool witnesses_note_loss(struct witnesses *witnesses, int32_t controller_id, int32_t node_id)
{
    if (controller_id != node_id && controller_id != witnesses->options->node_id &&
        !is_between_controllers(witnesses, controller_id))
        return false;
    if (witnesses->controller_id < 0)
        doubt_begin(witnesses, controller_id);
    witnesses->lost_ms = now_ms(witnesses);
    struct witness *lost = witness_get(witnesses, node_id);
    lost->is_missed = true;
    witness_withdraw(lost);
    return true;
}

static bool misses_voter(const struct witnesses *witnesses)
{
    list_each(struct witness, other, &witnesses->voters, link)
        if (other->is_voter && other->is_missed)
            return true;
    return false;
}

/* This node has lost a voter during its own election, so its own answer proves nothing. The lease
 * keeps its limit until most voters confirm that they follow this node. */
static void doubt_continue_as_controller(struct witnesses *witnesses)
{
    int64_t limit_ms = witnesses_limit_ms(witnesses);
    doubt_begin(witnesses, witnesses->options->node_id);
    witnesses->begun_ms = limit_ms - WITNESS_LEASE_MS;
    list_each(struct witness, other, &witnesses->voters, link)
        other->until_ms = NEVER;
}

void witnesses_note_answer(struct witnesses *witnesses, int32_t controller_id, int64_t sent_ms)
{
    if (controller_id == witnesses->options->node_id && witnesses_miss_controller(witnesses) &&
        misses_voter(witnesses))
        doubt_continue_as_controller(witnesses);
    bool is_own_word =
        controller_id == witnesses->options->node_id && controller_id == witnesses->controller_id;
    if (is_own_word || sent_ms <= witnesses->lost_ms)
        return;
    witnesses->controller_id = -1;
    executor_timer_stop(witnesses->options->executor, &witnesses->timer);
}

int64_t witnesses_limit_ms(const struct witnesses *witnesses)
{
    if (witnesses->controller_id < 0 || witnesses->needed == 0)
        return INT64_MAX;
    int64_t limit_ms = witnesses->begun_ms + WITNESS_LEASE_MS;
    list_each(struct witness, other, &witnesses->voters, link) {
        int64_t until_ms = other->until_ms;
        uint32_t count = 0;
        list_each(struct witness, each, &witnesses->voters, link)
            count += each->is_voter && each->until_ms >= until_ms;
        if (count >= witnesses->needed && until_ms > limit_ms)
            limit_ms = until_ms;
    }
    return limit_ms;
}

void witnesses_init(struct witnesses *witnesses, const struct heartbeat_options *options,
                    void (*changed)(struct witnesses *witnesses))
{
    *witnesses = (struct witnesses){.options = options,
                                    .changed = changed,
                                    .timer = {.fire = ask},
                                    .controller_id = -1,
                                    .lost_ms = -CONTROLLER_UNREACHABLE_MS};
    list_init(&witnesses->voters);
    node_heartbeat_request_init(&witnesses->question);
    witnesses->question.node_id = options->node_id;
    witnesses->question.node_epoch = -1;
    witnesses->question.software_version = SLICE_EMPTY;
}

void witnesses_stop(struct witnesses *witnesses)
{
    executor_timer_stop(witnesses->options->executor, &witnesses->timer);
    list_each(struct witness, other, &witnesses->voters, link)
        if (other->is_asked)
            call_cancel(&other->call);
}

bool witnesses_idle(const struct witnesses *witnesses)
{
    list_each(struct witness, other, &witnesses->voters, link)
        if (other->is_asked)
            return false;
    return true;
}

void witnesses_done(struct witnesses *witnesses)
{
    executor_timer_stop(witnesses->options->executor, &witnesses->timer);
    for (struct list *link; (link = list_take(&witnesses->voters)) != NULL;) {
        if (witness_at(link)->is_asked)
            call_done(&witness_at(link)->call);
        memory_free(witness_at(link));
    }
}
