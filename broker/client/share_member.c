/* SPDX-License-Identifier: Apache-2.0 */
/* The life of a share member, its turns, and its deliveries. */
#include "client/share_member_state.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "handle/groups/group_catalog.h"

enum {
    SPARE_MS = 1000, /* A release costs the record one of its deliveries, so it waits a little. */
    HOLDS_UP_AFTER_LOCKS = 10,
};

static bool is_spare(const struct client_delivery *delivery)
{
    return !delivery->is_taken && delivery->outcome == CLIENT_RENEW;
}

/* ---- for the other files ---- */

void share_wake(struct client_share *share)
{
    if (list_empty(&share->state->task.link))
        executor_post(share->broker->executor, &share->state->task);
}

bool share_is_due(struct client_share *share, int64_t due_ms)
{
    struct share_member_state *state = share->state;
    if (due_ms > state->now_ms && due_ms < state->next_ms)
        state->next_ms = due_ms;
    return due_ms <= state->now_ms;
}

void share_fail(struct client_share *share, enum error error)
{
    if (share->error == ERROR_NONE)
        share->error = error;
    share_wake(share);
}

void share_await_memory(struct client_share *share, struct client_request *request)
{
    client_request_done(request);
    if (share->state->is_ending) /* The locks and the membership time out. */
        share_fail(share, ERROR_OUT_OF_MEMORY);
    (void)share_is_due(share, share->state->now_ms + CLIENT_MEMORY_WAIT_MS);
}

void *share_request_make(struct client_share *share, struct client_request *request,
                         int16_t api_key, int16_t version)
{
    client_request_init(request, share->broker, share->user, api_key, version);
    request->context = share;
    request->channel = CALL_READ;
    request->lane = share->state->lane.number;
    request->program = slice_of("a file of the mount");
    request->attempt_ms = client_backend(share->broker)->answer_wait_ms;
    request->should_retry = client_never_retry;
    return request->body;
}

struct client_route share_route(const struct client_share *share, int32_t partition)
{
    struct client_route route;
    struct client_target target = client_to_leader(share->topic_id, partition);
    (void)client_target_find(share->broker, &target, &route);
    return route;
}

/* ---- deliveries ---- */

void share_delivery_end(struct client_share *share, struct client_delivery *delivery,
                        enum error error)
{
    ASSERT(delivery->sent_on == NULL);
    share->state->spare_count -= is_spare(delivery);
    list_remove(&delivery->in_member);
    if (delivery->is_taken)
        share->settled(share, delivery, error);
    memory_free(delivery);
}

void share_delivery_remember(struct client_share *share, struct client_delivery *delivery,
                             enum error error)
{
    share->settled(share, delivery, error);
    delivery->is_taken = false;
    delivery->lock = LOCK_REMEMBERED;
    delivery->locked_ms = share_now_ms(share);
    if (delivery->is_wanted_again || delivery->outcome == CLIENT_RELEASE)
        share_delivery_end(share, delivery, ERROR_NONE);
}

static void call_out(struct client_share *share, struct client_delivery *delivery)
{
    if (delivery->was_called_out || !delivery->is_taken || delivery->outcome != CLIENT_RENEW ||
        delivery->lock != LOCK_HELD || share->holds_up == NULL)
        return;
    delivery->was_called_out = true;
    share->holds_up(share, delivery);
}

/* The lock of `known` was lost, and this member has got the record again. True: `known` goes on
 * with the new lock, so that the owner does not get the record twice. */
static bool regain(struct client_share *share, struct client_delivery *known,
                   const struct client_delivery *fresh)
{
    known->came_again = known->sent_on != NULL;
    if (share_is_plain_release(share, known)) { /* Another release would end the new lock. */
        if (known->sent_on == NULL)
            share_delivery_end(share, known, ERROR_NONE);
        return false;
    }
    share->state->fetching.has_regained = true;
    known->lock = LOCK_HELD;
    known->count = fresh->count;
    known->locked_ms = fresh->locked_ms;
    known->leader_epoch = fresh->leader_epoch;
    known->is_sure = fresh->is_sure;
    known->is_doubted = fresh->is_doubted;
    known->goes_alone = known->may_be_stored = false;
    return true;
}

/* A record that has waited holds up no others, so they may be any distance ahead of it. */
static bool nears_window_end(const struct share_settings *settings,
                             const struct client_delivery *held, int64_t offset)
{
    int64_t distance = offset - held->offset;
    bool has_waited =
        held->count > 1 && (settings->retry_delay_ms > 0 || distance >= settings->max_record_locks);
    return distance >= settings->max_record_locks / 2 && !has_waited;
}

void share_delivery_add(struct client_share *share, struct client_delivery *delivery)
{
    struct share_member_state *state = share->state;
    delivery->acquired_ms = share_now_ms(share);
    list_each_safe(struct client_delivery, known, &state->deliveries, in_member) {
        if (known->partition != delivery->partition)
            continue;
        if (nears_window_end(&state->settings, known, delivery->offset))
            call_out(share, known);
        if (known->lock == LOCK_SOUGHT && known->offset > delivery->last_offset)
            state->fetching.has_lower = true;
        if (known->offset == delivery->offset && known->outcome != CLIENT_GAP &&
            delivery->outcome != CLIENT_GAP && regain(share, known, delivery)) {
            memory_free(delivery);
            return;
        }
    }
    list_push(&state->deliveries, &delivery->in_member);
    state->spare_count += is_spare(delivery);
}

/* A new leader knows no locks. */
static void delivery_check(struct client_share *share, struct client_delivery *delivery)
{
    struct share_member_state *state = share->state;
    int32_t leader_epoch = share_route(share, delivery->partition).leader_epoch;
    if (leader_epoch != delivery->leader_epoch) {
        delivery->leader_epoch = leader_epoch;
        delivery->is_sure = false;
        delivery->is_doubted = true;
    }
    if (delivery->outcome != CLIENT_RENEW)
        return;
    int64_t long_ms = (int64_t)HOLDS_UP_AFTER_LOCKS * state->settings.lock_duration_ms;
    if (state->now_ms - delivery->acquired_ms >= long_ms)
        call_out(share, delivery);
    if (state->is_ending || (is_spare(delivery) && !delivery->is_sure) ||
        (is_spare(delivery) && share_is_due(share, delivery->acquired_ms + SPARE_MS))) {
        state->spare_count -= is_spare(delivery);
        delivery->is_unread = !delivery->is_taken;
        delivery->outcome = CLIENT_RELEASE;
    }
}

/* True: no acknowledgement of the settled delivery will be sent. */
static bool is_given_up(struct client_share *share, const struct client_delivery *delivery,
                        enum error *ret_error)
{
    bool is_ending = share->state->is_ending;
    if (share_is_stopped(share)) {
        *ret_error = share->error != ERROR_NONE ? share->error : ERROR_CLOSING;
        return true;
    }
    if (delivery->lock == LOCK_REMEMBERED) {
        *ret_error = ERROR_NONE;
        return is_ending ||
               share_is_due(share, delivery->locked_ms + share->state->settings.lock_duration_ms);
    }
    if (delivery->lock == LOCK_LOST || delivery->lock == LOCK_SOUGHT) {
        bool is_released = share_is_plain_release(share, delivery);
        *ret_error = is_released ? ERROR_NONE : ERROR_STALE;
        return is_ending || is_released;
    }
    *ret_error = ERROR_LEADER_NOT_AVAILABLE;
    return is_ending && share_route(share, delivery->partition).node_id < 0;
}

static void deliveries_check(struct client_share *share)
{
    list_each_safe(struct client_delivery, other, &share->state->deliveries, in_member) {
        enum error error;
        struct client_delivery *delivery = other;
        delivery_check(share, delivery);
        if (delivery->outcome != CLIENT_RENEW && delivery->sent_on == NULL &&
            is_given_up(share, delivery, &error))
            share_delivery_end(share, delivery, error);
    }
}

/* ---- turns ---- */

static void finish(struct client_share *share)
{
    struct share_member_state *state = share->state;
    list_remove(&state->task.link);
    executor_timer_stop(share->broker->executor, &state->timer);
    catalog_unwatch(share->broker->catalog, &state->watcher);
    client_lane_give(share->broker, &state->lane);
    for (size_t i = 0; i < SHARE_RUNS; i++)
        share_run_clear(&state->fetching.runs[i]);
    memory_free(state);
    share->state = NULL;
    share->member_id = SLICE_EMPTY;
    share->ended(share);
}

/* The user may lack the right to read the group's settings, so a leader's word on locks counts. */
static void settings_update(struct client_share *share)
{
    struct share_member_state *state = share->state;
    struct broker *broker = share->broker;
    client_upkeep(broker, &state->topic_upkeep_ms, FOREIGN_TOPIC, share->topic);
    client_upkeep(broker, &state->settings_upkeep_ms, FOREIGN_GROUP_CONFIG, share->group);
    (void)share_is_due(share, state->topic_upkeep_ms);
    broker_share_settings(broker, share->group, &state->settings);
    if (state->told_lock_ms > 0)
        state->settings.lock_duration_ms = state->told_lock_ms;
}

static void turn(struct task *task)
{
    struct share_member_state *state = container_of(task, struct share_member_state, task);
    struct client_share *share = state->share;
    list_init(&task->link);
    state->now_ms = share_now_ms(share);
    state->next_ms = INT64_MAX;
    settings_update(share);
    if (catalog_topic_find_id(share->broker->catalog, &share->topic_id) == NULL &&
        share->error == ERROR_NONE)
        share->error = ERROR_STALE;
    if (share->error != ERROR_NONE && !state->has_told_failure && !state->is_ending) {
        state->has_told_failure = true;
        share->failed(share);
    }
    if (state->spare_count > 0 && !state->is_ending && share->error == ERROR_NONE)
        share->arrived(share);
    deliveries_check(share);
    if (state->lane.number != 0) /* Acknowledgements would wait behind the fetch there. */
        share_peers_go_on(share);
    share_fetch_go_on(share);
    share_peers_go_on(share);
    bool is_over = state->is_ending && list_empty(&state->deliveries);
    bool has_peers = !is_over || share_peers_close(share);
    /* Offsets can be set once the group is empty, and by then Kafka must have dropped its state. */
    bool may_leave = is_over && (state->lane.number == 0 || !has_peers);
    if (!share_heartbeat_go_on(share, may_leave) && !has_peers)
        finish(share);
    else if (state->next_ms != INT64_MAX)
        executor_timer_start(share->broker->executor, &state->timer,
                             state->next_ms - state->now_ms);
}

static void timer_due(struct timer *timer)
{
    share_wake(container_of(timer, struct share_member_state, timer)->share);
}

static void catalog_changed(struct catalog_watcher *watcher, int64_t index)
{
    (void)index;
    share_wake(container_of(watcher, struct share_member_state, watcher)->share);
}

/* ---- the owner's calls ---- */

void client_share_start(struct client_share *share, struct slice former_id)
{
    struct share_member_state *state = share->state = memory_new(sizeof *state);
    if (former_id.size > 0 && former_id.size <= SHARE_ID_BYTES_MAX) {
        memcpy(state->id_bytes, former_id.data, former_id.size);
    } else {
        struct uuid id = uuid_random(share->broker->executor);
        uuid_to_text(&id, state->id_bytes);
    }
    share->member_id = slice_of(state->id_bytes);
    state->share = share;
    client_lane_take(share->broker, &state->lane);
    list_init(&state->deliveries);
    list_init(&state->peers);
    list_init(&state->task.link);
    for (size_t i = 0; i < SHARE_RUNS; i++)
        share_run_init(&state->fetching.runs[i]);
    state->task.run = turn;
    state->timer.fire = timer_due;
    state->watcher.applied = catalog_changed;
    catalog_watch(share->broker->catalog, &state->watcher);
    share_wake(share);
}

void client_share_want(struct client_share *share, uint32_t count)
{
    struct share_member_state *state = share->state;
    state->membership.was_asked = state->membership.was_asked || count > 0;
    if (state->wanted != count)
        share_wake(share);
    state->wanted = count;
}

struct client_delivery *client_share_take(struct client_share *share)
{
    struct share_member_state *state = share->state;
    if (state->spare_count == 0 || share->error != ERROR_NONE)
        return NULL;
    struct list *link = state->deliveries.next;
    while (!is_spare(delivery_of(link)))
        link = link->next;
    delivery_of(link)->is_taken = true;
    state->spare_count--;
    share_wake(share);
    return delivery_of(link);
}

struct client_delivery *client_share_adopt(struct client_share *share, int32_t partition,
                                           int64_t offset, enum client_outcome outcome)
{
    struct client_delivery *delivery = memory_new(sizeof *delivery);
    delivery->partition = partition;
    delivery->offset = delivery->last_offset = offset;
    delivery->outcome = outcome;
    delivery->may_be_stored = outcome != CLIENT_RENEW;
    delivery->acquired_ms = delivery->locked_ms = share_now_ms(share);
    delivery->is_taken = delivery->is_doubted = true;
    list_push(&share->state->deliveries, &delivery->in_member);
    share_wake(share);
    return delivery;
}

void client_share_settle(struct client_share *share, struct client_delivery *delivery,
                         enum client_outcome outcome)
{
    ASSERT(delivery->is_taken && delivery->outcome == CLIENT_RENEW);
    ASSERT(outcome != CLIENT_RENEW && outcome != CLIENT_GAP);
    delivery->outcome = outcome;
    share_wake(share);
}

bool client_share_can_delay(const struct client_share *share,
                            const struct client_delivery *delivery)
{
    int32_t node_id = share_route(share, delivery->partition).node_id;
    list_each(const struct share_peer, peer, &share->state->peers, link)
        if (peer->node_id == node_id && peer->epoch != 0)
            return !peer->lacks_delays;
    return true;
}

void client_share_delay(struct client_delivery *delivery, int64_t due_ms)
{
    ASSERT(delivery->outcome == CLIENT_RELEASE);
    delivery->has_delay = true;
    delivery->due_ms = due_ms;
}

void client_share_return(struct client_share *share, struct client_delivery *delivery)
{
    client_share_settle(share, delivery, CLIENT_RELEASE);
    delivery->is_unread = true;
}

void client_share_end(struct client_share *share, bool leaves)
{
    struct share_member_state *state = share->state;
    ASSERT(!state->is_ending);
    state->is_ending = true;
    state->leaves = leaves;
    state->wanted = 0;
    client_request_cancel(&state->membership.request);
    share_wake(share);
}
