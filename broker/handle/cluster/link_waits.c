/* SPDX-License-Identifier: Apache-2.0 */
/* Measures the waits, and decides which of them are worth a complaint. */
#include "handle/cluster/link_waits.h"

#include "handle/cluster/cluster_view_state.h"

enum {
    PAUSE_MS = 1000,
    CONNECTING_MS = 3000, /* For a name and a handshake, which take long on a busy machine. */
    HEARD_MS = 5000,      /* Nodes ask for each other's clocks more often than that. */
    FADE_MS = 4000,       /* Then a quarter is forgotten. */
    /* The sum of late waits drains by this share of the time. One wait adds at most 60 % of a
     * session, and a whole session makes a complaint. So that takes two waits within 16 s. */
    DRAIN_SHARE = 40,
    WAIT_PERCENT_MAX = 60,
    RELAPSE_MS = 16000,
    DELAY_FACTOR = 16, /* A request and its answer pass about so many turns of threads. */
    SLOWER_FACTOR = 8,
    LOAD_FACTOR = 4
};

static int64_t now_ms(const struct cluster_view *view)
{
    return executor_monotonic_ms(view->executor);
}

static int64_t smaller(int64_t one, int64_t other)
{
    return one < other ? one : other;
}

static int64_t larger(int64_t one, int64_t other)
{
    return one > other ? one : other;
}

static struct link_peer *peer_find(struct cluster_view *view, int32_t node_id)
{
    struct known_node *node = view == NULL ? NULL : view_node_find(view, node_id);
    return node == NULL ? NULL : &node->link;
}

/* ---- measuring ---- */

/* On an overloaded machine a message waits for threads, which looks like the network. */
static int64_t allowed_ms(const struct cluster_view *view)
{
    const struct link_watch *watch = &view->link_watch;
    return smaller(DELAY_FACTOR * watch->delay_ms, 2 * watch->conditions.session_ms);
}

static int64_t overdue_ms(const struct cluster_view *view, const struct link_wait *wait)
{
    return wait->is_waiting ? larger(now_ms(view) - wait->due_ms - allowed_ms(view), 0) : 0;
}

static bool is_long(const struct cluster_view *view, int64_t waited_ms)
{
    return waited_ms >= view->link_watch.conditions.session_ms / 4;
}

/* The other node is not to blame for the time in which this one could not listen. */
static bool stands_still(const struct cluster_view *view)
{
    const struct link_watch *watch = &view->link_watch;
    return watch->conditions.is_stalled || now_ms(view) - watch->looked_ms > PAUSE_MS;
}

static void wait_end(const struct cluster_view *view, struct link_wait *wait)
{
    int64_t waited_ms = stands_still(view) ? 0 : overdue_ms(view, wait);
    int64_t most_ms = view->link_watch.conditions.session_ms * WAIT_PERCENT_MAX / 100;
    wait->is_waiting = false;
    wait->longest_ms = larger(wait->longest_ms, smaller(waited_ms, 2 * most_ms));
    if (!is_long(view, waited_ms))
        return;
    wait->late_ms = smaller(wait->late_ms + smaller(waited_ms, most_ms), 2 * most_ms);
    wait->slow_ms = now_ms(view);
}

void link_wait_for_answer(struct cluster_view *view, int32_t leader_id, int64_t hold_ms)
{
    struct link_peer *peer = peer_find(view, leader_id);
    if (peer == NULL || peer->for_answer.is_waiting)
        return;
    peer->for_answer.is_waiting = true;
    peer->for_answer.due_ms = now_ms(view) + hold_ms + (peer->is_connected ? 0 : CONNECTING_MS);
}

void link_wait_note_call(struct cluster_view *view, int32_t leader_id, bool was_answered)
{
    struct link_peer *peer = peer_find(view, leader_id);
    if (peer == NULL)
        return;
    if (was_answered)
        wait_end(view, &peer->for_answer);
    else if (peer->is_connected && !is_long(view, overdue_ms(view, &peer->for_answer)))
        peer->for_answer.due_ms = now_ms(view) + CONNECTING_MS;
    peer->is_connected = was_answered;
}

void link_wait_note_flow(struct cluster_view *view, int32_t leader_id)
{
    struct link_peer *peer = peer_find(view, leader_id);
    if (peer != NULL)
        peer->flowed_ms = now_ms(view);
}

void link_note_outdated(struct cluster_view *view, int32_t leader_id)
{
    struct link_peer *peer = peer_find(view, leader_id);
    if (peer != NULL)
        peer->outdated_ms = now_ms(view);
}

void link_wait_end_answer(struct cluster_view *view, int32_t leader_id)
{
    struct link_peer *peer = peer_find(view, leader_id);
    if (peer != NULL)
        wait_end(view, &peer->for_answer);
}

void link_wait_for_request(struct cluster_view *view, int32_t follower_id, int64_t hold_ms,
                           int64_t bytes)
{
    struct link_peer *peer = peer_find(view, follower_id);
    if (peer == NULL)
        return;
    peer->for_request.is_waiting = true;
    peer->for_request.due_ms = now_ms(view) + hold_ms;
    peer->for_request.bytes += bytes;
}

void link_wait_end_request(struct cluster_view *view, int32_t follower_id)
{
    struct link_peer *peer = peer_find(view, follower_id);
    if (peer == NULL)
        return;
    wait_end(view, &peer->for_request);
    link_note_heard(view, follower_id);
}

void link_note_heard(struct cluster_view *view, int32_t node_id)
{
    struct known_node *node = view == NULL ? NULL : view_node_find(view, node_id);
    if (node != NULL && node->seen.fenced)
        node->link.heard_ms = now_ms(view);
}

void link_note_cut_off(struct cluster_view *view, int32_t node_id)
{
    struct known_node *node = view == NULL ? NULL : view_node_find(view, node_id);
    if (node != NULL && node->seen.fenced)
        node->link.cut_off_ms = now_ms(view);
}

bool link_leader_is_late(const struct cluster_view *view, int32_t leader_id)
{
    const struct known_node *node = view == NULL ? NULL : view_node_find(view, leader_id);
    const struct link_wait *wait = node == NULL ? NULL : &node->link.for_answer;
    if (node != NULL && node->link.outdated_ms > 0 &&
        now_ms(view) - node->link.outdated_ms < view->link_watch.conditions.session_ms)
        return true;
    return wait != NULL && wait->is_waiting &&
           (!node->link.is_connected || is_long(view, now_ms(view) - wait->due_ms) ||
            wait->late_ms >= view->link_watch.conditions.session_ms);
}

int64_t link_patience_ms(const struct cluster_view *view)
{
    return view == NULL || stands_still(view)
               ? 0
               : view->link_watch.conditions.session_ms / 2 + allowed_ms(view);
}

void link_outages_note(const struct cluster_view *view, struct link_outages *outages, bool is_out)
{
    if (is_out && !outages->is_out)
        outages->has_relapsed =
            outages->ended_ms > 0 && now_ms(view) - outages->ended_ms < RELAPSE_MS;
    if (!is_out && outages->is_out)
        outages->ended_ms = now_ms(view);
    outages->is_out = is_out;
}

bool link_outages_recur(const struct cluster_view *view, const struct link_outages *outages)
{
    return outages->has_relapsed &&
           (outages->is_out || now_ms(view) - outages->ended_ms < RELAPSE_MS);
}

/* ---- forgetting ---- */

static void wait_age(const struct cluster_view *view, struct link_wait *wait, bool fades)
{
    if (stands_still(view))
        wait->due_ms = larger(wait->due_ms, now_ms(view));
    if (!wait->is_waiting)
        wait->idle_ms = now_ms(view);
    if (!fades || is_long(view, overdue_ms(view, wait)))
        return;
    wait->late_ms = larger(wait->late_ms - FADE_MS / DRAIN_SHARE, 0);
    wait->longest_ms = wait->longest_ms * 3 / 4;
    wait->bytes = wait->bytes * 3 / 4;
}

void link_waits_look(struct cluster_view *view, const struct link_conditions *conditions)
{
    if (view == NULL)
        return;
    struct link_watch *watch = &view->link_watch;
    bool fades = now_ms(view) - watch->faded_ms >= FADE_MS;
    int64_t delay_ms = now_ms(view) - watch->looked_ms - LINK_LOOK_MS;
    watch->conditions = *conditions;
    if (fades)
        watch->delay_ms /= 2;
    if (watch->looked_ms > 0)
        watch->delay_ms = larger(watch->delay_ms, smaller(delay_ms, LINK_LOOK_MS));
    /* After an outage the connections come back one by one. The last one is no bad link. */
    if (conditions->is_cut_off)
        watch->excused_until_ms = now_ms(view) + 2 * conditions->session_ms;
    for (struct known_node *node = view->nodes; node != NULL; node = node->hh.next) {
        wait_age(view, &node->link.for_answer, fades);
        wait_age(view, &node->link.for_request, fades);
    }
    if (!stands_still(view))
        link_outages_note(view, &watch->silences,
                          conditions->is_cut_off && conditions->is_unanswered);
    watch->looked_ms = now_ms(view);
    if (fades)
        watch->faded_ms = now_ms(view);
}

/* ---- complaining ---- */

static int64_t blamed_ms(const struct cluster_view *view, const struct link_wait *wait)
{
    int64_t waited_ms = overdue_ms(view, wait);
    return now_ms(view) >= view->link_watch.excused_until_ms && is_long(view, waited_ms) ? waited_ms
                                                                                         : 0;
}

static bool is_late(const struct cluster_view *view, const struct link_wait *wait)
{
    const struct link_conditions *conditions = &view->link_watch.conditions;
    if (conditions->lag_max_ms > conditions->session_ms)
        return blamed_ms(view, wait) >= conditions->lag_max_ms;
    return wait->late_ms + blamed_ms(view, wait) >= conditions->session_ms;
}

static bool leader_is_silent(const struct cluster_view *view, const struct link_peer *peer)
{
    const struct link_conditions *conditions = &view->link_watch.conditions;
    int64_t patience_ms = larger(conditions->session_ms / 2, conditions->lag_max_ms);
    return blamed_ms(view, &peer->for_answer) >= patience_ms &&
           now_ms(view) - peer->flowed_ms >= patience_ms;
}

/* Where all links are slow, or only one follower has much to copy, slowness is no fault. A
 * follower that has begun to fetch since the last long wait says nothing about that time. */
static bool another_is_prompt(const struct cluster_view *view, const struct link_wait *slow)
{
    int64_t slow_ms = larger(slow->longest_ms, overdue_ms(view, slow));
    bool is_slow_now = is_long(view, overdue_ms(view, slow));
    for (const struct known_node *node = view->nodes; node != NULL; node = node->hh.next) {
        const struct link_wait *other = &node->link.for_request;
        if (other->is_waiting && other != slow && (is_slow_now || other->idle_ms < slow->slow_ms) &&
            other->bytes >= slow->bytes / LOAD_FACTOR &&
            larger(other->longest_ms, overdue_ms(view, other)) <= slow_ms / SLOWER_FACTOR)
            return true;
    }
    return false;
}

static uint8_t signs_of(const struct cluster_view *view, const struct known_node *node)
{
    const struct link_peer *peer = &node->link;
    uint8_t signs = 0;
    if (node->is_self)
        return link_outages_recur(view, &view->link_watch.silences) ? LINK_CONTROLLER_UNSTEADY : 0;
    if (leader_is_silent(view, peer))
        signs |= LINK_LEADER_SILENT;
    if (is_late(view, &peer->for_answer))
        signs |= LINK_LEADER_LATE;
    /* A follower that cannot connect has never begun a wait here. */
    if (now_ms(view) >= view->link_watch.excused_until_ms && !node->seen.fenced &&
        (!peer->for_request.is_waiting || blamed_ms(view, &peer->for_request) > 0))
        signs |= LINK_FOLLOWER_SILENT;
    if (is_late(view, &peer->for_request) && another_is_prompt(view, &peer->for_request))
        signs |= LINK_FOLLOWER_LATE;
    if (node->seen.fenced && peer->heard_ms > 0 && now_ms(view) - peer->heard_ms < HEARD_MS)
        signs |= LINK_HEARD;
    if (node->seen.fenced && peer->cut_off_ms > 0 && now_ms(view) - peer->cut_off_ms < HEARD_MS)
        signs |= LINK_CUT_OFF;
    return signs;
}

void link_waits_complain(const struct cluster_view *view, struct link_complaints *ret_complaints)
{
    ret_complaints->count = 0;
    if (view == NULL || stands_still(view))
        return;
    for (const struct known_node *node = view->nodes;
         node != NULL && ret_complaints->count < LINK_COMPLAINTS_MAX; node = node->hh.next) {
        uint8_t signs = signs_of(view, node);
        if (signs != 0)
            ret_complaints->each[ret_complaints->count++] =
                (struct link_complaint){node->id, signs};
    }
}
