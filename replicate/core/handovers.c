/* SPDX-License-Identifier: Apache-2.0 */
/* One round at a time: a command, its moves, and polls of the nodes that take part. */
#include "replicate/core/handovers.h"

#include "base/array.h"
#include "base/assertion.h"
#include "base/report.h"
#include "base/table.h"
#include "catalog/preview.h"
#include "handle/nodes/hand_over.h"
#include "partition/handover.h"

enum { POLL_TIMEOUT_MS = 1000, PAUSE_MS_MIN = 2, PAUSE_MS_MAX = 100, MOVES_IN_A_TURN = 2000 };

struct delayed {
    struct list link;
    struct handovers *handovers;
    struct catalog_proposal *proposal;
    struct catalog_proposal submitted;
    struct arena arena;
    struct catalog_command command; /* Points into the proposal's bytes. */
};

struct move {
    UT_hash_handle hh;
    struct leader_move now;
    struct leader_move polled; /* `now` at the last poll. */
    bool is_wanted;            /* By the last preview. */
    bool was_wanted;           /* At the last poll. */
};

struct poll {
    struct list link;
    struct handovers *handovers;
    struct call call;
    struct hand_over_request request;
    uint32_t capacity;
    bool asks_leader; /* Only a leader's answer is needed. */
};

enum phase { PHASE_IDLE, PHASE_CATCH_UP, PHASE_SWITCH, PHASE_COMMIT, PHASE_CALL_OFF };

struct handovers {
    struct handovers_options options;
    struct catalog_proposer proposer;
    struct timer timer;
    struct list waiting; /* struct delayed, for later rounds. */
    struct list round;   /* struct delayed. */
    struct list polls;   /* Under way. */
    struct move *moves;
    enum phase phase;
    int64_t begun_ms;
    int64_t previewed_index; /* The applied index at the round's last preview; -1: none. */
    bool is_ready;           /* All leaders said so in the last poll. */
    bool polls_are_due;      /* The last turn was a large preview. */
    bool lacks_memory;
    bool may_commit; /* A command of the round has an unknown outcome. */
    bool is_stopped;
};

static int64_t round_age_ms(const struct handovers *handovers)
{
    return executor_monotonic_ms(handovers->options.broker->executor) - handovers->begun_ms;
}

static void advance_in(struct handovers *handovers, int64_t delay_ms)
{
    if (!handovers->is_stopped && list_empty(&handovers->polls))
        executor_timer_start(handovers->options.broker->executor, &handovers->timer, delay_ms);
}

/* ---- commands ---- */

static void delayed_free(struct delayed *delayed)
{
    list_remove(&delayed->link);
    arena_done(&delayed->arena);
    memory_free(delayed);
}

static void refuse(struct handovers *handovers, struct catalog_proposal *proposal, enum error error)
{
    struct catalog_outcome outcome = {.error = error, .producer_id_first = -1, .node_id_taken = -1};
    catalog_proposal_complete(handovers->options.broker->catalog, proposal, &outcome);
}

static void refuse_all(struct handovers *handovers, struct list *commands, enum error error)
{
    list_each_safe(struct delayed, delayed, commands, link) {
        refuse(handovers, delayed->proposal, error);
        delayed_free(delayed);
    }
}

static void decided(struct catalog_proposal *submitted)
{
    struct delayed *delayed = container_of(submitted, struct delayed, submitted);
    struct handovers *handovers = delayed->handovers;
    if (submitted->outcome.index <= 0 && submitted->outcome.error != ERROR_DISK_FULL)
        handovers->may_commit = true;
    catalog_proposal_complete(handovers->options.broker->catalog, delayed->proposal,
                              &submitted->outcome);
    delayed_free(delayed);
    if (list_empty(&handovers->round))
        advance_in(handovers, 0);
}

static void round_submit(struct handovers *handovers)
{
    handovers->phase = PHASE_COMMIT;
    list_each(struct delayed, delayed, &handovers->round, link) {
        delayed->submitted = (struct catalog_proposal){
            .bytes = delayed->proposal->bytes, .size = delayed->proposal->size, .done = decided};
        delayed->proposal->bytes = NULL;
        list_init(&delayed->submitted.link);
        list_init(&delayed->submitted.task.link);
        handovers->options.local->submit(handovers->options.local, &delayed->submitted);
    }
    advance_in(handovers, PAUSE_MS_MAX);
}

static bool shares_round(const struct delayed *delayed)
{
    enum catalog_command_kind kind = delayed->command.kind;
    return kind == CATALOG_REASSIGN || kind == CATALOG_ISR_CHANGE || kind == CATALOG_ISR_CHANGES;
}

/* ---- moves ---- */

static void move_note(void *context, const struct leader_move *found)
{
    struct handovers *handovers = context;
    struct move *move;
    HASH_FIND(hh, handovers->moves, &found->partition, sizeof found->partition, move);
    if (move == NULL) {
        move = memory_new(sizeof *move);
        move->now = *found;
        HASH_ADD(hh, handovers->moves, now.partition, sizeof found->partition, move);
        if (move->hh.tbl == NULL) {
            memory_free(move);
            handovers->lacks_memory = true;
            return;
        }
    }
    move->now = *found;
    move->is_wanted = true;
}

static void moves_unwant(struct handovers *handovers)
{
    for (struct move *move = handovers->moves; move != NULL; move = move->hh.next)
        move->is_wanted = false;
}

/* Nodes may have been fenced, or have left an ISR. True: the last poll did not cover all moves. */
static bool moves_refresh(struct handovers *handovers)
{
    const struct catalog_preview preview = {move_note, handovers};
    int64_t index = catalog_applied_index(handovers->options.broker->catalog);
    if (handovers->previewed_index == index)
        return false;
    handovers->previewed_index = index;
    moves_unwant(handovers);
    list_each(const struct delayed, delayed, &handovers->round, link)
        if (catalog_preview(handovers->options.broker->catalog, &delayed->command, &preview) !=
            ERROR_NONE)
            handovers->lacks_memory = true;
    for (const struct move *move = handovers->moves; move != NULL; move = move->hh.next) {
        if (move->is_wanted &&
            (!move->was_wanted || move->now.leader_epoch != move->polled.leader_epoch ||
             move->now.successor != move->polled.successor))
            return true;
    }
    return false;
}

static bool epoch_has_ended(const struct catalog *catalog, const struct leader_move *move)
{
    const struct catalog_topic *topic = catalog_held_find_id(catalog, &move->partition.topic_id);
    struct catalog_partition partition;
    return topic == NULL ||
           !catalog_partition_find(catalog, topic, move->partition.index, &partition) ||
           partition.leader_epoch != move->leader_epoch;
}

static void moves_free(struct handovers *handovers)
{
    struct move *move, *next;
    HASH_ITER(hh, handovers->moves, move, next)
    {
        HASH_DEL(handovers->moves, move);
        memory_free(move);
    }
}

/* ---- polls ---- */

static void polls_ended(struct handovers *handovers)
{
    int64_t pause_ms = PAUSE_MS_MIN + round_age_ms(handovers) / 8;
    bool commits = handovers->phase == PHASE_COMMIT;
    if (pause_ms > PAUSE_MS_MAX || commits)
        pause_ms = PAUSE_MS_MAX;
    bool goes_on = list_empty(&handovers->round) || (handovers->is_ready && !commits);
    advance_in(handovers, goes_on ? 0 : pause_ms);
}

static void poll_end(struct poll *poll, bool is_ready)
{
    if (!is_ready && poll->asks_leader)
        poll->handovers->is_ready = false;
    list_remove(&poll->link);
    call_done(&poll->call);
    memory_free(poll->request.moves);
    memory_free(poll);
}

static void poll_answered(struct call *call)
{
    struct poll *poll = container_of(call, struct poll, call);
    struct handovers *handovers = poll->handovers;
    const struct hand_over_response *response = call->response;
    poll_end(poll, call->error == ERROR_NONE && response->is_ready);
    polls_ended(handovers);
}

static struct poll *poll_of(struct handovers *handovers, int32_t node_id)
{
    list_each(struct poll, known, &handovers->polls, link)
        if (known->call.node_id == node_id)
            return known;
    struct poll *poll = memory_new(sizeof *poll);
    poll->handovers = handovers;
    hand_over_request_init(&poll->request);
    poll->request.moves = NULL;
    call_init(&poll->call, handovers->options.caller, api_find(API_HAND_OVER), node_id,
              CALL_CONTROL, POLL_TIMEOUT_MS);
    poll->call.body = &poll->request;
    poll->call.done = poll_answered;
    list_push(&handovers->polls, &poll->link);
    return poll;
}

static bool poll_reserve(struct poll *poll)
{
    return array_room(poll->request.moves, poll->capacity, poll->request.moves_count, 1);
}

static void poll_add(struct handovers *handovers, int32_t node_id, const struct leader_move *move,
                     enum handover_step step)
{
    struct poll *poll = poll_of(handovers, node_id);
    if (!poll_reserve(poll)) {
        handovers->lacks_memory = true;
        return;
    }
    poll->asks_leader = poll->asks_leader || (node_id == move->leader && step != HANDOVER_NONE);
    poll->request.moves[poll->request.moves_count++] =
        (struct hand_over_request_move){.topic_id = move->partition.topic_id,
                                        .partition_index = move->partition.index,
                                        .leader_epoch = move->leader_epoch,
                                        .successor = move->successor,
                                        .step = (int8_t)step};
}

/* Gives the step for the wanted moves, and calls off those that are not wanted any more. A move
 * that has happened is never called off, because its old leader may not have applied it yet. */
static void polls_start(struct handovers *handovers, enum handover_step step)
{
    struct broker *broker = handovers->options.broker;
    for (struct move *move = handovers->moves; move != NULL; move = move->hh.next) {
        if (move->is_wanted)
            poll_add(handovers, move->now.leader, &move->now, step);
        else if (move->was_wanted && !epoch_has_ended(broker->catalog, &move->now))
            poll_add(handovers, move->now.leader, &move->now, HANDOVER_NONE);
        if (move->is_wanted && step == HANDOVER_SWITCH && move->now.successor != move->now.leader)
            poll_add(handovers, move->now.successor, &move->now, step);
        move->polled = move->now;
        move->was_wanted = move->is_wanted;
    }
    handovers->is_ready = true;
    list_each_safe(struct poll, poll, &handovers->polls, link) {
        if (poll->call.node_id == broker->node_id)
            poll_end(poll, hand_over_take(broker, &poll->request));
        else
            call_start(broker->executor, &poll->call);
    }
    polls_ended(handovers);
}

/* ---- a round ---- */

static void round_call_off(struct handovers *handovers)
{
    handovers->phase = PHASE_CALL_OFF;
    if (handovers->may_commit) /* The steps expire instead. */
        moves_free(handovers);
    moves_unwant(handovers);
    polls_start(handovers, HANDOVER_NONE);
}

static void round_prepare(struct handovers *handovers)
{
    bool has_changed = handovers->polls_are_due || moves_refresh(handovers);
    handovers->polls_are_due =
        has_changed && !handovers->polls_are_due && HASH_COUNT(handovers->moves) > MOVES_IN_A_TURN;
    if (handovers->polls_are_due) {
        handovers->phase = PHASE_CATCH_UP;
        advance_in(handovers, 0);
        return;
    }
    bool is_ready = handovers->is_ready && !has_changed;
    if (handovers->lacks_memory || !quorum_leads(handovers->options.quorum)) {
        refuse_all(handovers, &handovers->round,
                   handovers->lacks_memory ? ERROR_OUT_OF_MEMORY : ERROR_NOT_CONTROLLER);
        round_call_off(handovers);
    } else if (is_ready && handovers->phase == PHASE_SWITCH) {
        round_submit(handovers);
    } else if (is_ready) {
        handovers->phase = PHASE_SWITCH;
        polls_start(handovers, HANDOVER_SWITCH);
    } else if (round_age_ms(handovers) < HANDOVERS_WAIT_MS) {
        handovers->phase = PHASE_CATCH_UP;
        polls_start(handovers, HANDOVER_CATCH_UP);
    } else {
        report(REPORT_WARNING, "handover_late", "",
               "waited_ms=%lld reason=\"a leader does not answer, or its successor does not catch "
               "up\" lost=\"perhaps the newest records with acks=1\" do=\"read .health\"",
               (long long)round_age_ms(handovers));
        round_submit(handovers);
    }
}

/* A preview does not see the other commands of its round. So only reassignments and changes
 * of ISRs share one. */
static void round_begin(struct handovers *handovers)
{
    moves_free(handovers);
    handovers->phase = PHASE_IDLE;
    struct list *first = list_take(&handovers->waiting);
    if (first == NULL)
        return;
    list_push(&handovers->round, first);
    while (!list_empty(&handovers->waiting) &&
           shares_round(container_of(first, struct delayed, link)) &&
           shares_round(container_of(handovers->waiting.next, struct delayed, link)))
        list_push(&handovers->round, list_take(&handovers->waiting));
    handovers->begun_ms = executor_monotonic_ms(handovers->options.broker->executor);
    handovers->previewed_index = -1;
    handovers->is_ready = handovers->lacks_memory = handovers->may_commit = false;
    round_prepare(handovers);
}

static void advance(struct timer *timer)
{
    struct handovers *handovers = container_of(timer, struct handovers, timer);
    ASSERT(list_empty(&handovers->polls));
    switch (handovers->phase) {
    case PHASE_IDLE:
    case PHASE_CALL_OFF:
        round_begin(handovers);
        break;
    case PHASE_CATCH_UP:
    case PHASE_SWITCH:
        round_prepare(handovers);
        break;
    case PHASE_COMMIT: /* The step must not expire during a slow commit. */
        if (list_empty(&handovers->round))
            round_call_off(handovers);
        else if (round_age_ms(handovers) < 2 * (int64_t)HANDOVERS_WAIT_MS)
            polls_start(handovers, HANDOVER_SWITCH);
        break;
    }
}

/* ---- the proposer ---- */

static void move_found(void *context, const struct leader_move *move)
{
    (void)move;
    *(bool *)context = true;
}

/* PENDING: the command waits for its round. */
static enum error delay(struct handovers *handovers, struct catalog_proposal *proposal)
{
    struct delayed *delayed = memory_new(sizeof *delayed);
    delayed->handovers = handovers;
    delayed->proposal = proposal;
    list_init(&delayed->link);
    arena_init(&delayed->arena, SIZE_MAX); /* Bounded by the command's own bytes. */
    bool moves = false;
    const struct catalog_preview preview = {move_found, &moves};
    enum error error =
        catalog_command_decode(proposal->bytes, proposal->size, &delayed->arena, &delayed->command);
    /* An earlier command may yet give this one something to move. */
    bool is_behind = !list_empty(&handovers->round) || !list_empty(&handovers->waiting);
    if (is_behind && !shares_round(delayed))
        moves = true;
    else if (error == ERROR_NONE)
        error = catalog_preview(handovers->options.broker->catalog, &delayed->command, &preview);
    if (error != ERROR_NONE || !moves) {
        delayed_free(delayed);
        return error;
    }
    list_push(&handovers->waiting, &delayed->link);
    if (handovers->phase == PHASE_IDLE)
        advance_in(handovers, 0);
    return ERROR_PENDING;
}

static void submit(struct catalog_proposer *proposer, struct catalog_proposal *proposal)
{
    struct handovers *handovers = container_of(proposer, struct handovers, proposer);
    enum error error = ERROR_NONE;
    if (!handovers->is_stopped && catalog_command_plans_moves(proposal->bytes, proposal->size))
        error = delay(handovers, proposal);
    if (error == ERROR_NONE)
        handovers->options.local->submit(handovers->options.local, proposal);
    else if (error != ERROR_PENDING)
        refuse(handovers, proposal, error);
}

struct handovers *handovers_new(const struct handovers_options *options)
{
    struct handovers *handovers = memory_new(sizeof *handovers);
    handovers->options = *options;
    handovers->proposer.submit = submit;
    handovers->timer.fire = advance;
    list_init(&handovers->waiting);
    list_init(&handovers->round);
    list_init(&handovers->polls);
    return handovers;
}

struct catalog_proposer *handovers_proposer(struct handovers *handovers)
{
    return &handovers->proposer;
}

void handovers_stop(struct handovers *handovers)
{
    if (handovers == NULL)
        return;
    handovers->is_stopped = true;
    executor_timer_stop(handovers->options.broker->executor, &handovers->timer);
    refuse_all(handovers, &handovers->waiting, ERROR_CLOSING);
    if (handovers->phase != PHASE_COMMIT)
        refuse_all(handovers, &handovers->round, ERROR_CLOSING);
    list_each(struct poll, other, &handovers->polls, link)
        call_cancel(&other->call);
}

bool handovers_idle(const struct handovers *handovers)
{
    return handovers == NULL || (list_empty(&handovers->waiting) && list_empty(&handovers->round) &&
                                 list_empty(&handovers->polls));
}

void handovers_free(struct handovers *handovers)
{
    if (handovers == NULL)
        return;
    ASSERT(handovers_idle(handovers));
    executor_timer_stop(handovers->options.broker->executor, &handovers->timer);
    moves_free(handovers);
    memory_free(handovers);
}
