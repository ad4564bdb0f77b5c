/* SPDX-License-Identifier: Apache-2.0 */
/* Measures the waits, and decides which of them are worth a complaint. */
#include "handle/links/link_waits.h"

#include "base/numbers.h"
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
    DELAY_FACTOR = 16, /* A request and its answer pass about so many turns of threads. */
    SLOWER_FACTOR = 8,
    LOAD_FACTOR = 4
};

static int64_t now_ms(const struct cluster_view *view)
{
    return executor_monotonic_ms(view->executor);
}

static struct link_peer *peer_find(const struct cluster_view *view, int32_t node_id)
{
    struct known_node *node = view == NULL ? NULL : view_node_find(view, node_id);
    return node == NULL ? NULL : &node->link;
}

static struct link_exchange *exchange_find(struct cluster_view *view, int32_t node_id,
                                           enum link_traffic traffic)
{
    struct link_peer *peer = peer_find(view, node_id);
    return peer == NULL ? NULL : &peer->traffic[traffic];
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

/* `probes` is the same end's wait for probes, or NULL. One outage may hold up several fetches, so
 * it counts only there. */
static void wait_end(const struct cluster_view *view, struct link_wait *wait,
                     const struct link_wait *probes)
{
    int64_t waited_ms = stands_still(view) ? 0 : overdue_ms(view, wait);
    int64_t most_ms = view->link_watch.conditions.session_ms * WAIT_PERCENT_MAX / 100;
    wait->is_waiting = false;
    wait->longest_ms = larger(wait->longest_ms, smaller(waited_ms, 2 * most_ms));
    if (!is_long(view, waited_ms))
        return;
    if (probes != NULL &&
        (is_long(view, overdue_ms(view, probes)) || probes->slow_ms > wait->due_ms))
        return;
    wait->late_ms = smaller(wait->late_ms + smaller(waited_ms, most_ms), 2 * most_ms);
    wait->slow_ms = now_ms(view);
}

static void answer_end(const struct cluster_view *view, struct link_peer *peer,
                       enum link_traffic traffic)
{
    wait_end(view, &peer->traffic[traffic].for_answer,
             traffic == LINK_PROBES ? NULL : &peer->traffic[LINK_PROBES].for_answer);
}

void link_wait_for_answer(struct cluster_view *view, int32_t node_id, enum link_traffic traffic,
                          int64_t hold_ms)
{
    struct link_exchange *exchange = exchange_find(view, node_id, traffic);
    if (exchange == NULL || exchange->for_answer.is_waiting)
        return;
    exchange->for_answer.is_waiting = true;
    exchange->for_answer.due_ms =
        now_ms(view) + hold_ms + (exchange->is_connected ? 0 : CONNECTING_MS);
}

void link_wait_note_call(struct cluster_view *view, int32_t node_id, enum link_traffic traffic,
                         bool was_answered)
{
    struct link_exchange *exchange = exchange_find(view, node_id, traffic);
    if (exchange == NULL)
        return;
    if (was_answered)
        answer_end(view, peer_find(view, node_id), traffic);
    else if (exchange->is_connected && !is_long(view, overdue_ms(view, &exchange->for_answer)))
        exchange->for_answer.due_ms = now_ms(view) + CONNECTING_MS;
    exchange->is_connected = was_answered;
}

void link_wait_for_request(struct cluster_view *view, int32_t node_id, enum link_traffic traffic,
                           int64_t hold_ms, int64_t bytes)
{
    struct link_exchange *exchange = exchange_find(view, node_id, traffic);
    if (exchange == NULL)
        return;
    exchange->for_request.is_waiting = true;
    exchange->for_request.due_ms = now_ms(view) + hold_ms;
    exchange->for_request.bytes += bytes;
}

void link_wait_end_request(struct cluster_view *view, int32_t node_id, enum link_traffic traffic)
{
    struct link_peer *peer = peer_find(view, node_id);
    if (peer != NULL)
        wait_end(view, &peer->traffic[traffic].for_request,
                 traffic == LINK_PROBES ? NULL : &peer->traffic[LINK_PROBES].for_request);
}

/* ---- fetches ---- */

void link_wait_note_flow(struct cluster_view *view, int32_t leader_id)
{
    struct link_exchange *fetches = exchange_find(view, leader_id, LINK_FETCHES);
    if (fetches != NULL)
        fetches->flowed_ms = now_ms(view);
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
        answer_end(view, peer, LINK_FETCHES);
}

bool link_leader_is_late(const struct cluster_view *view, int32_t leader_id)
{
    const struct link_peer *peer = peer_find(view, leader_id);
    if (peer == NULL)
        return false;
    const struct link_exchange *fetches = &peer->traffic[LINK_FETCHES];
    const struct link_wait *wait = &fetches->for_answer;
    int64_t session_ms = view->link_watch.conditions.session_ms;
    if (peer->outdated_ms > 0 && now_ms(view) - peer->outdated_ms < session_ms)
        return true;
    return wait->is_waiting &&
           (!fetches->is_connected || is_long(view, now_ms(view) - wait->due_ms) ||
            wait->late_ms + peer->traffic[LINK_PROBES].for_answer.late_ms >= session_ms);
}

/* ---- probes ---- */

void link_note_prober(struct cluster_view *view, int32_t node_id, bool has_closed)
{
    struct link_exchange *probes = exchange_find(view, node_id, LINK_PROBES);
    if (probes == NULL)
        return;
    probes->is_connected = !has_closed;
    if (!probes->for_request.is_waiting) /* Its first probe may never arrive. */
        link_wait_for_request(view, node_id, LINK_PROBES, CONNECTING_MS, 0);
}

void link_note_standing(struct cluster_view *view, int32_t node_id, bool is_cut_off)
{
    struct link_peer *peer = peer_find(view, node_id);
    if (peer == NULL)
        return;
    peer->heard_ms = now_ms(view);
    peer->cut_off_ms = is_cut_off ? now_ms(view) : 0;
}

bool link_probes_are_connected(const struct cluster_view *view, int32_t node_id)
{
    const struct link_peer *peer = peer_find(view, node_id);
    return peer != NULL && peer->traffic[LINK_PROBES].is_connected;
}

bool link_take_dial_test(struct cluster_view *view, int32_t node_id)
{
    struct link_peer *peer = peer_find(view, node_id);
    if (peer == NULL)
        return false;
    const struct link_exchange *fetches = &peer->traffic[LINK_FETCHES];
    bool had_tested = peer->has_tested_dial;
    peer->has_tested_dial = fetches->for_answer.is_waiting && !fetches->is_connected;
    return peer->has_tested_dial && !had_tested;
}

/* ---- all links ---- */

static bool is_recent(const struct cluster_view *view, int64_t then_ms)
{
    return then_ms > 0 && now_ms(view) - then_ms < HEARD_MS;
}

void link_note_heard(struct cluster_view *view, int32_t node_id)
{
    struct link_peer *peer = peer_find(view, node_id);
    if (peer != NULL)
        peer->heard_ms = now_ms(view);
}

bool link_is_heard(const struct cluster_view *view, int32_t node_id)
{
    const struct link_peer *peer = peer_find(view, node_id);
    return peer != NULL && is_recent(view, peer->heard_ms);
}

int64_t link_patience_ms(const struct cluster_view *view)
{
    return view == NULL || stands_still(view)
               ? 0
               : view->link_watch.conditions.session_ms / 2 + allowed_ms(view);
}

bool link_may_complain(const struct cluster_view *view)
{
    return view != NULL && !stands_still(view) && now_ms(view) >= view->link_watch.excused_until_ms;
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
    bool is_isolated = conditions->is_unleased;
    for (struct known_node *node = view->nodes; node != NULL; node = node->hh.next) {
        is_isolated = is_isolated && now_ms(view) - node->link.heard_ms >= conditions->session_ms;
        for (int i = 0; i < LINK_TRAFFICS; i++) {
            wait_age(view, &node->link.traffic[i].for_answer, fades);
            wait_age(view, &node->link.traffic[i].for_request, fades);
        }
    }
    /* After an outage the connections come back one by one. The last one is no bad link. */
    if (is_isolated)
        watch->excused_until_ms = now_ms(view) + 2 * conditions->session_ms;
    watch->looked_ms = now_ms(view);
    if (fades)
        watch->faded_ms = now_ms(view);
}

/* ---- complaining ---- */

static int64_t blamed_ms(const struct cluster_view *view, const struct link_wait *wait)
{
    int64_t waited_ms = overdue_ms(view, wait);
    return link_may_complain(view) && is_long(view, waited_ms) ? waited_ms : 0;
}

/* An answer to a fetch may flow for long. A probe that is still awaited only shows silence, as that
 * of a dead node does. */
static bool is_late(const struct cluster_view *view, enum link_traffic traffic,
                    const struct link_wait *wait)
{
    const struct link_conditions *conditions = &view->link_watch.conditions;
    int64_t present_ms = traffic == LINK_FETCHES ? blamed_ms(view, wait) : 0;
    if (conditions->lag_max_ms > conditions->session_ms)
        return present_ms >= conditions->lag_max_ms;
    return wait->late_ms + present_ms >= conditions->session_ms;
}

/* `flowed_ms` is when a part of the awaited message came. */
static bool is_silent(const struct cluster_view *view, const struct link_wait *wait,
                      int64_t flowed_ms)
{
    const struct link_conditions *conditions = &view->link_watch.conditions;
    int64_t patience_ms = larger(conditions->session_ms / 2, conditions->lag_max_ms);
    return blamed_ms(view, wait) >= patience_ms && now_ms(view) - flowed_ms >= patience_ms;
}

/* Where all links are slow, or only one follower has much to copy, slowness is no fault. A
 * follower that has begun to fetch since the last long wait says nothing about that time. */
static bool another_is_prompt(const struct cluster_view *view, enum link_traffic traffic,
                              const struct link_wait *slow)
{
    int64_t slow_ms = larger(slow->longest_ms, overdue_ms(view, slow));
    bool is_slow_now = is_long(view, overdue_ms(view, slow));
    for (const struct known_node *node = view->nodes; node != NULL; node = node->hh.next) {
        const struct link_wait *other = &node->link.traffic[traffic].for_request;
        if (other->is_waiting && other != slow && (is_slow_now || other->idle_ms < slow->slow_ms) &&
            other->bytes >= slow->bytes / LOAD_FACTOR &&
            larger(other->longest_ms, overdue_ms(view, other)) <= slow_ms / SLOWER_FACTOR)
            return true;
    }
    return false;
}

static uint8_t signs_of(const struct cluster_view *view, const struct link_peer *peer,
                        enum link_traffic traffic)
{
    const struct link_exchange *exchange = &peer->traffic[traffic];
    uint8_t signs = 0;
    if (is_silent(view, &exchange->for_answer, exchange->flowed_ms))
        signs |= LINK_NO_ANSWER;
    if (is_silent(view, &exchange->for_request, 0))
        signs |= LINK_NO_REQUEST;
    if (is_late(view, traffic, &exchange->for_answer))
        signs |= LINK_ANSWERS_LATE;
    if (is_late(view, traffic, &exchange->for_request) &&
        another_is_prompt(view, traffic, &exchange->for_request))
        signs |= LINK_REQUESTS_LATE;
    return signs;
}

void link_waits_complain(const struct cluster_view *view, struct link_complaints *ret_complaints)
{
    ret_complaints->count = 0;
    if (view == NULL || stands_still(view))
        return;
    for (const struct known_node *node = view->nodes;
         node != NULL && ret_complaints->count < LINK_COMPLAINTS_MAX; node = node->hh.next) {
        struct link_complaint complaint = {.node_id = node->id,
                                           .signs = {signs_of(view, &node->link, LINK_PROBES),
                                                     signs_of(view, &node->link, LINK_FETCHES)},
                                           .is_cut_off = is_recent(view, node->link.cut_off_ms)};
        if (complaint.signs[LINK_PROBES] != 0 || complaint.signs[LINK_FETCHES] != 0 ||
            complaint.is_cut_off)
            ret_complaints->each[ret_complaints->count++] = complaint;
    }
}
