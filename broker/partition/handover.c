/* SPDX-License-Identifier: Apache-2.0 */
/* Holds appends while the next leader catches up. */
#include "partition/replica.h"

static bool is_successor(const struct partition *partition)
{
    return partition->handover.successor == partition->table->options.node_id;
}

enum error handover_admit(const struct partition *partition, enum error error)
{
    enum handover_step step = partition->handover.step;
    if (step == HANDOVER_NONE)
        return error;
    if (error == ERROR_NOT_LEADER_OR_FOLLOWER)
        return is_successor(partition) ? ERROR_PENDING : error;
    if (error != ERROR_NONE && error != ERROR_PENDING)
        return error;
    return step == HANDOVER_SWITCH && !is_successor(partition) ? ERROR_NOT_LEADER_OR_FOLLOWER
                                                               : ERROR_PENDING;
}

void handover_end(struct partition *partition)
{
    partition->handover.step = HANDOVER_NONE;
    executor_timer_stop(partition->table->options.executor, &partition->handover.expiry);
}

static void call_off(struct partition *partition)
{
    if (partition->handover.step == HANDOVER_NONE)
        return;
    handover_end(partition);
    appends_resume(partition);
    queue_start(partition);
}

static void expired(struct timer *timer)
{
    call_off(container_of(timer, struct partition, handover.expiry));
}

/* NULL: this node leads on, or has not heard of that replica yet. */
static struct follower *successor_find(const struct partition *partition)
{
    struct followers *followers = is_successor(partition) ? NULL : partition->followers;
    for (uint32_t i = 0; followers != NULL && i < followers->count; i++) {
        if (followers->each[i].node_id == partition->handover.successor)
            return &followers->each[i];
    }
    return NULL;
}

/* A successor that hangs has to catch up anew, so it leaves the ISR. The controller then chooses
 * another one or calls the move off. */
static void successor_watch(struct partition *partition, struct follower *successor, int64_t now_ms)
{
    struct handover *handover = &partition->handover;
    if (successor->end_offset != handover->copied_offset) {
        handover->copied_offset = successor->end_offset;
        handover->copied_ms = now_ms;
    }
    if (now_ms - handover->copied_ms < HANDOVER_STALL_MS &&
        now_ms - handover->begun_ms < HANDOVER_WAIT_MS)
        return;
    successor->caught_up_ms = CAUGHT_UP_NEVER;
    isr_consider(partition);
}

/* A leader with a bad link must not drop its last follower, or nobody could lead next. */
static bool is_beyond_reach(const struct partition *partition, const struct follower *successor)
{
    return step_back_is_cut(partition) && step_back_is_unreached(partition, successor->node_id) &&
           partition_isr_size(partition) == 2;
}

static bool leader_is_ready(struct partition *partition, int64_t now_ms)
{
    /* Its appends cannot end, and it is not the successor's fault if that copies nothing. */
    if (partition->table->step_back.disk_fails)
        return true;
    struct follower *successor = successor_find(partition);
    int64_t end_offset = loan_position(partition).end_offset;
    if (successor != NULL && successor->end_offset < end_offset &&
        partition->high_watermark < end_offset && !is_beyond_reach(partition, successor)) {
        successor_watch(partition, successor, now_ms);
        return false;
    }
    partition->handover.copied_ms = now_ms;
    if (!list_empty(&partition->queue.waiting) || !list_empty(&partition->queue.running))
        return false;
    /* An append that still waits for its commit would be refused, and then stored a second time.
     * Behind a bad link it would never be committed. */
    return ((list_empty(&partition->appends) || step_back_is_cut(partition)) &&
            list_empty(&partition->synced)) ||
           now_ms - partition->handover.begun_ms >= HANDOVER_WAIT_MS;
}

bool partition_hand_over(struct partition *partition, enum handover_step step, int32_t leader_epoch,
                         int32_t successor)
{
    struct executor *executor = partition->table->options.executor;
    struct handover *handover = &partition->handover;
    int64_t now_ms = executor_monotonic_ms(executor);
    if (leader_epoch < partition->leader_epoch || partition->table->closing || partition->deleted)
        return true;
    if (step == HANDOVER_NONE) {
        call_off(partition);
        return true;
    }
    if (handover->step == HANDOVER_NONE || handover->successor != successor)
        handover->begun_ms = handover->copied_ms = now_ms;
    handover->step = step;
    handover->leader_epoch = leader_epoch;
    handover->successor = successor;
    handover->expiry.fire = expired;
    executor_timer_start(executor, &handover->expiry, HANDOVER_EXPIRY_MS);
    if (step == HANDOVER_SWITCH && !is_successor(partition))
        queue_refuse_held(partition, ERROR_NOT_LEADER_OR_FOLLOWER);
    return !partition_leads(partition) || leader_is_ready(partition, now_ms);
}

/* On a bad link a yield may take longer than the step lasts. */
bool partition_may_be_succeeded(const struct partition *partition)
{
    const struct partition_table *table = partition->table;
    return partition->role == PARTITION_LEADER &&
           ((partition->handover.step == HANDOVER_SWITCH && !is_successor(partition)) ||
            (partition->isr_changing &&
             followers_hold(table->step_back.nodes, table->step_back.node_count,
                            table->options.node_id)));
}

static bool members_have_all(const struct partition *partition)
{
    int64_t end_offset = loan_position(partition).end_offset;
    if (partition->high_watermark >= end_offset || !step_back_is_cut(partition))
        return partition->high_watermark >= end_offset;
    for (uint32_t i = 0; i < partition->followers->count; i++) {
        const struct follower *follower = &partition->followers->each[i];
        if (follower->in_isr && follower->node_id != partition->table->options.node_id &&
            follower->end_offset < end_offset &&
            !step_back_is_unreached(partition, follower->node_id))
            return false;
    }
    return true;
}

bool handover_prepare_yield(struct partition *partition)
{
    enum { ANY_SUCCESSOR = -1 };
    const struct handover *handover = &partition->handover;
    if (handover->step != HANDOVER_NONE && handover->successor != ANY_SUCCESSOR)
        return false;                        /* The controller is moving this leader already. */
    if (handover->step == HANDOVER_SWITCH) { /* The last yield was refused. */
        call_off(partition);
        return false;
    }
    bool is_ready =
        partition_hand_over(partition, HANDOVER_CATCH_UP, partition->leader_epoch, ANY_SUCCESSOR) &&
        members_have_all(partition);
    int64_t now_ms = executor_monotonic_ms(partition->table->options.executor);
    if (!is_ready && now_ms - handover->begun_ms < HANDOVER_WAIT_MS)
        return false;
    (void)partition_hand_over(partition, HANDOVER_SWITCH, partition->leader_epoch, ANY_SUCCESSOR);
    return true;
}
