/* SPDX-License-Identifier: Apache-2.0 */
/* Who is alive, as far as the controller hears:
 *
 *   heartbeat: caught up --NODE_FENCE off--> serves --silent, refused, its log stands still-->
 *                                                                                NODE_FENCE on
 *              wants to stop --NODE_SHUTDOWN--> all others know --NODE_FENCE on, may go
 *
 * Each proposal carries the registration's epoch, so that it cannot meet a later incarnation. */
#include "base/assertion.h"
#include "base/report.h"
#include "replicate/core/controller_state.h"
#include "replicate/core/lease.h"
#include "replicate/core/node_news.h"
#include "replicate/core/releases.h"
#include "wire/api_node_heartbeat.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct session *session_find(const struct controller *controller, int32_t node_id)
{
    struct session *session;
    HASH_FIND_INT(controller->sessions, &node_id, session);
    return session;
}

static struct session *session_make(struct controller *controller, int32_t node_id)
{
    struct session *session = memory_new(sizeof *session);
    session->node_id = node_id;
    session->epoch = session->echoed_ms = -1;
    HASH_ADD_INT(controller->sessions, node_id, session);
    if (session->hh.tbl == NULL) {
        memory_free(session);
        return NULL;
    }
    return session;
}

void sessions_free(struct controller *controller)
{
    struct session *session;
    struct session *next;
    HASH_ITER(hh, controller->sessions, session, next)
    {
        HASH_DEL(controller->sessions, session);
        memory_free(session);
    }
}

/* ---- the timer: when the next one will have been silent for too long ---- */

static int64_t silent_due_ms(const struct controller *controller, const struct session *session)
{
    int64_t due_ms = session->heard_ms + controller->options.session_timeout_ms;
    if (due_ms < controller->grace_until_ms)
        due_ms = controller->grace_until_ms;
    if (session->unreachable_due_ms > 0 && session->unreachable_due_ms < due_ms)
        due_ms = session->unreachable_due_ms;
    return due_ms;
}

/* A node that is heard and does not get on with the log has no lease (lease.h): others are to lead.
 * One that is slow is waited for, since it gets on. */
static bool is_behind(const struct session *session)
{
    return session->image_is_stale || session->applied_index < session->owed_index;
}

static int64_t fence_due_ms(const struct controller *controller, const struct session *session)
{
    int64_t due_ms = silent_due_ms(controller, session);
    int64_t owed_due_ms = session->owed_since_ms + controller->options.session_timeout_ms;
    if (owed_due_ms < controller->grace_until_ms)
        owed_due_ms = controller->grace_until_ms;
    return is_behind(session) && owed_due_ms < due_ms ? owed_due_ms : due_ms;
}

/* What a beat answered now gives begins to count when the node gets on, at the latest just before
 * it is fenced, and lasts for LEASE_PERCENT of a session. */
bool session_may_lease(const struct controller *controller, int32_t node_id)
{
    const struct session *session = session_find(controller, node_id);
    int64_t behind_ms_max = controller->options.session_timeout_ms * (100 - LEASE_PERCENT) / 100;
    return session == NULL || !is_behind(session) ||
           controller_now_ms(controller) - session->owed_since_ms < behind_ms_max;
}

/* Later than needed never; sooner does no harm. */
void session_timer_at(struct controller *controller, int64_t due_ms)
{
    bool running = timer_running(&controller->session_timer);
    if (due_ms < controller_now_ms(controller)) /* Else forgive_pause would take it for a pause. */
        due_ms = controller_now_ms(controller);
    if (!controller->active || (running && controller->session_due_ms <= due_ms))
        return;
    controller->session_due_ms = due_ms;
    executor_timer_start(controller->options.executor, &controller->session_timer,
                         due_ms - controller_now_ms(controller));
}

/* ---- deciding ---- */

static void fence_decided(struct controller *controller, int32_t node_id,
                          const struct catalog_outcome *outcome)
{
    struct session *session = session_find(controller, node_id);
    (void)outcome; /* A refusal is looked at again by the timer and the next heartbeat. */
    if (session == NULL)
        return;
    session->deciding = session->fencing = false;
    session_timer_at(controller, controller_now_ms(controller) + CONTROLLER_UNREACHABLE_MS / 3);
}

static void propose_fence(struct controller *controller, struct session *session, bool fenced)
{
    struct catalog_command command = {.kind = CATALOG_NODE_FENCE,
                                      .node_id = session->node_id,
                                      .node_epoch = session->epoch,
                                      .fenced = fenced};
    if (session->deciding)
        return;
    session->deciding = true;
    controller_decide(controller, &command, session->node_id, fence_decided);
    session->fencing = fenced;
}

static void shutdown_decided(struct controller *controller, int32_t node_id,
                             const struct catalog_outcome *outcome)
{
    struct session *session = session_find(controller, node_id);
    if (session == NULL)
        return;
    session->deciding = false;
    if (outcome->error == ERROR_NONE)
        session->shutdown_index = outcome->index;
}

static void propose_shutdown(struct controller *controller, struct session *session)
{
    struct catalog_command command = {
        .kind = CATALOG_NODE_SHUTDOWN, .node_id = session->node_id, .node_epoch = session->epoch};
    if (session->deciding)
        return;
    session->deciding = true;
    controller_decide(controller, &command, session->node_id, shutdown_decided);
}

/* ---- keeping step with the catalog ---- */

static void follow_node(struct controller *controller, const struct catalog_node *node)
{
    int64_t now_ms = controller_now_ms(controller);
    struct session *session = session_find(controller, node->id);
    if (session == NULL)
        session = session_make(controller, node->id);
    if (session == NULL)
        return; /* Without memory: the next change or heartbeat makes it. */
    if (session->epoch != node->epoch) {
        bool deciding = session->deciding;
        bool fencing = session->fencing;
        int64_t away_since_ms = session->away_since_ms;
        int64_t away_index = session->away_index;
        *session = (struct session){.node_id = node->id,
                                    .hh = session->hh,
                                    .epoch = node->epoch,
                                    .heard_ms = now_ms,
                                    .applied_index = -1,
                                    .owed_index = -1,
                                    .echoed_ms = session->echoed_ms,
                                    .deciding = deciding,
                                    .fencing = fencing,
                                    .away_since_ms = away_since_ms,
                                    .away_index = away_index};
    }
    session->was_registered = true;
    session->left_ms = 0;
    if (node->fenced && session->away_since_ms == 0) {
        session->away_since_ms = now_ms;
        session->away_index = catalog_applied_index(controller->options.catalog);
    } else if (!node->fenced && session->away_since_ms != 0) {
        session->away_since_ms = 0;
        session->returned = true;
        session->returned_ms = now_ms;
    }
    if (!node->draining)
        session->drained = false;
    session_timer_at(controller, fence_due_ms(controller, session));
}

void sessions_follow(struct controller *controller)
{
    struct session *session;
    struct session *next;
    catalog_for_nodes(node, controller->options.catalog)
        follow_node(controller, node);
    HASH_ITER(hh, controller->sessions, session, next)
    {
        bool registered = catalog_node_find(controller->options.catalog, session->node_id) != NULL;
        if (!registered && session->left_ms == 0) {
            session->epoch = -1;
            session->left_ms = controller_now_ms(controller);
        }
    }
}

/* A founder is a member before it has registered; one that never does loses its place at last. */
void sessions_see_member(struct controller *controller, int32_t node_id)
{
    if (session_find(controller, node_id) != NULL ||
        catalog_node_find(controller->options.catalog, node_id) != NULL)
        return;
    struct session *session = session_make(controller, node_id);
    if (session != NULL)
        session->left_ms = controller_now_ms(controller);
}

/* A leader that was lost has most likely been silent for a while: it gets as long as its lease may
 * last, which a majority may have proved until it voted for another, and no longer. */
static int64_t lost_leader_ms(const struct controller *controller)
{
    return controller->options.session_timeout_ms * LEASE_PERCENT / 100;
}

void sessions_begin(struct controller *controller)
{
    struct session *session;
    struct session *next;
    int64_t now_ms = controller_now_ms(controller);
    HASH_ITER(hh, controller->sessions, session, next)
    {
        bool lost_leader = session->node_id == controller->last_leader_id;
        session->heard_ms = now_ms;
        if (lost_leader)
            session->heard_ms -=
                controller->options.session_timeout_ms - lost_leader_ms(controller);
        session->applied_index = session->owed_index = session->echoed_ms = -1;
        session->shutdown_index = 0;
        session->image = IMAGE_UNKNOWN;
        session->image_is_stale = false;
    }
    departures_begin(controller);
    sessions_follow(controller);
}

void sessions_end(struct controller *controller)
{
    executor_timer_stop(controller->options.executor, &controller->session_timer);
}

/* A process that was stopped did not hear what was said meanwhile: that time counts for nobody. */
static void forgive_pause(struct controller *controller, int64_t now_ms)
{
    int64_t late_ms = now_ms - controller->session_due_ms;
    struct session *session;
    struct session *next;
    if (late_ms < controller->options.session_timeout_ms / 4)
        return;
    HASH_ITER(hh, controller->sessions, session, next)
    {
        session->heard_ms += late_ms;
        if (session->heard_ms > now_ms)
            session->heard_ms = now_ms;
        session->owed_since_ms += late_ms;
        if (session->owed_since_ms > now_ms)
            session->owed_since_ms = now_ms;
        if (session->unreachable_due_ms > 0)
            session->unreachable_due_ms += late_ms;
    }
}

/* A thread that waits for this node's disk may hold the heartbeats of others unread. Their silence
 * counts once it is back. If it does not come back, another controller takes over (core_disk.c). */
static void forgive_stall(struct controller *controller, int64_t now_ms)
{
    int64_t session_ms = controller->options.session_timeout_ms;
    int64_t heard_ms = now_ms - session_ms / 2;
    if (executor_write_stall_ms(controller->options.executor) < session_ms / 4)
        return;
    for (struct session *session = controller->sessions; session != NULL;
         session = session->hh.next) {
        if (session->heard_ms < heard_ms)
            session->heard_ms = heard_ms;
        if (session->owed_since_ms < heard_ms)
            session->owed_since_ms = heard_ms;
    }
}

void sessions_forgive_apply(struct controller *controller, int64_t took_ms)
{
    int64_t session_ms = controller->options.session_timeout_ms;
    int64_t grace_ms = session_ms + 2 * (took_ms < 2 * session_ms ? took_ms : 2 * session_ms);
    int64_t until_ms = controller_now_ms(controller) + grace_ms;
    if (took_ms >= session_ms / 8 && until_ms > controller->grace_until_ms)
        controller->grace_until_ms = until_ms;
}

/* The operator's line: that it is fenced is told like of any other, why only here. */
static void report_standstill(struct controller *controller, struct session *session,
                              int64_t now_ms)
{
    if (session->stands_still || session->image_is_stale ||
        silent_due_ms(controller, session) <= now_ms)
        return;
    session->stands_still = true;
    char subject[32];
    snprintf(subject, sizeof subject, "node=%d", session->node_id);
    report(REPORT_WARNING, "node_stands_still", subject,
           "applied=%lld controller_applied=%lld for_ms=%lld do=\"check the disk of that node: it "
           "answers, but does not follow the metadata log\"",
           (long long)session->applied_index, (long long)session->owed_index,
           (long long)(now_ms - session->owed_since_ms));
    if (controller->options.view != NULL)
        cluster_view_note(
            controller->options.view,
            "node %d answers, but does not follow the metadata log behind index %lld: "
            "check its disk",
            session->node_id, (long long)session->applied_index);
}

/* The metadata shows a silent node as a leader until its fence is committed. Most voters may have
 * no room for that. */
static void tell_if_overdue(struct controller *controller, const struct session *session,
                            int64_t now_ms)
{
    int64_t overdue_ms = now_ms - silent_due_ms(controller, session);
    if (controller->options.view != NULL &&
        overdue_ms >= controller->options.session_timeout_ms / 2)
        cluster_view_set_obstacle(controller->options.view, session->node_id, OBSTACLE_NOT_FENCED);
}

void session_timer_fired(struct timer *timer)
{
    struct controller *controller = container_of(timer, struct controller, session_timer);
    int64_t now_ms = controller_now_ms(controller);
    struct session *session;
    struct session *next;
    forgive_pause(controller, now_ms);
    forgive_stall(controller, now_ms);
    HASH_ITER(hh, controller->sessions, session, next)
    {
        const struct catalog_node *node =
            catalog_node_find(controller->options.catalog, session->node_id);
        if (node == NULL || node->fenced || session->epoch != node->epoch)
            continue;
        if (fence_due_ms(controller, session) <= now_ms) {
            report_standstill(controller, session, now_ms);
            tell_if_overdue(controller, session, now_ms);
            propose_fence(controller, session, true);
        }
        /* Also when it could not be proposed: again soon. */
        int64_t due_ms = fence_due_ms(controller, session);
        session_timer_at(controller,
                         due_ms > now_ms ? due_ms : now_ms + CONTROLLER_UNREACHABLE_MS / 3);
    }
}

/* ---- who follows this controller ---- */

void session_echo(struct controller *controller, const struct node_heartbeat_request *request)
{
    struct session *session = session_find(controller, request->node_id);
    if (session == NULL || request->echoed_term != quorum_term(controller->options.quorum) ||
        request->echoed_clock_ms > controller_now_ms(controller) ||
        request->echoed_clock_ms <= session->echoed_ms)
        return;
    session->echoed_ms = request->echoed_clock_ms;
}

/* Into the `count` latest so far, the latest first. */
static void echo_sort_in(int64_t *echoes, uint32_t count, int64_t echoed_ms)
{
    for (uint32_t i = 0; i < count; i++) {
        if (echoed_ms > echoes[i]) {
            int64_t later_ms = echoed_ms;
            echoed_ms = echoes[i];
            echoes[i] = later_ms;
        }
    }
}

int64_t session_proved_ms_ago(const struct controller *controller)
{
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    int64_t echoes[QUORUM_MEMBERS_MAX];
    uint32_t voters = 0;
    uint32_t count = quorum_members(controller->options.quorum, members, QUORUM_MEMBERS_MAX);
    for (uint32_t i = 0; i < count && i < QUORUM_MEMBERS_MAX; i++) {
        const struct session *session = session_find(controller, members[i].node_id);
        if (members[i].role != QUORUM_VOTER)
            continue;
        int64_t echoed_ms = session == NULL ? -1 : session->echoed_ms;
        if (members[i].node_id == controller->options.node_id)
            echoed_ms = controller_now_ms(controller);
        echoes[voters] = -1;
        echo_sort_in(echoes, ++voters, echoed_ms);
    }
    int64_t proved_ms = voters == 0 ? -1 : echoes[voters / 2];
    return proved_ms < 0 ? -1 : controller_now_ms(controller) - proved_ms;
}

/* ---- heartbeats ---- */

static void compare_clocks(struct controller *controller, struct session *session,
                           const struct node_heartbeat_request *request)
{
    int64_t ahead_ms =
        request->wall_clock_ms - executor_wall_clock_ms(controller->options.executor);
    int64_t apart_ms = ahead_ms < 0 ? -ahead_ms : ahead_ms;
    if (session->skewed) {
        session->skewed = apart_ms > CONTROLLER_CLOCKS_APART_MS / 2;
        return;
    }
    /* Heartbeats that were held up look like a slow clock, but only for a moment. */
    int64_t now_ms = controller_now_ms(controller);
    if (ahead_ms >= -CONTROLLER_CLOCKS_APART_MS)
        session->slow_since_ms = 0;
    else if (session->slow_since_ms == 0)
        session->slow_since_ms = now_ms;
    session->skewed =
        ahead_ms > CONTROLLER_CLOCKS_APART_MS ||
        (session->slow_since_ms != 0 &&
         now_ms - session->slow_since_ms >= controller->options.session_timeout_ms / 2);
    if (!session->skewed)
        return;
    char subject[32];
    snprintf(subject, sizeof subject, "node=%d", session->node_id);
    report(REPORT_WARNING, "clock_skew", subject,
           "ahead_ms=%lld do=\"set its clock (NTP): record timestamps and retention depend on it\"",
           (long long)ahead_ms);
}

static void follow_progress(struct controller *controller, struct session *session,
                            int64_t applied_index)
{
    bool moved = applied_index != session->applied_index;
    session->applied_index = applied_index;
    if (session->image_is_stale) {
        session_timer_at(controller, fence_due_ms(controller, session));
        return;
    }
    if (applied_index >= session->owed_index) {
        session->owed_index = catalog_applied_index(controller->options.catalog);
        session->stands_still = false;
    } else if (!moved) {
        return;
    }
    session->owed_since_ms = controller_now_ms(controller);
    if (is_behind(session))
        session_timer_at(controller, fence_due_ms(controller, session));
}

/* Its leaderships have moved where they could; it may go once the new leaders know (Kafka's
 * BrokerHeartbeatManager: SHUTDOWN_NOW). Those that do not come back are fenced meanwhile. */
static bool may_go(const struct controller *controller, const struct session *session)
{
    catalog_for_nodes(node, controller->options.catalog) {
        if (node->id == session->node_id || node->id == controller->options.node_id || node->fenced)
            continue;
        const struct session *other = session_find(controller, node->id);
        if (other == NULL || other->applied_index < session->shutdown_index)
            return false;
    }
    return true;
}

static void heartbeat_shutdown_wanted(struct controller *controller, struct session *session,
                                      const struct catalog_node *node,
                                      struct membership_answer *answer)
{
    if (!node->shutting_down) {
        propose_shutdown(controller, session);
        return;
    }
    if (session->shutdown_index == 0) /* Another controller proposed it. */
        session->shutdown_index = catalog_applied_index(controller->options.catalog);
    answer->should_shutdown = may_go(controller, session);
    if (answer->should_shutdown && !node->fenced)
        propose_fence(controller, session, true);
}

void session_heartbeat(struct controller *controller, const struct node_heartbeat_request *request,
                       struct membership_answer *ret_answer)
{
    const struct catalog_node *node =
        catalog_node_find(controller->options.catalog, request->node_id);
    struct session *session = session_find(controller, request->node_id);
    if (releases_is_question(request)) {
        ret_answer->error = ERROR_INVALID_REQUEST;
        return;
    }
    if (node == NULL) {
        ret_answer->error = ERROR_BROKER_ID_NOT_REGISTERED;
        return;
    }
    if (request->node_epoch != node->epoch) {
        ret_answer->error = ERROR_STALE_BROKER_EPOCH;
        return;
    }
    if (session == NULL || session->epoch != node->epoch) {
        follow_node(controller, node);
        session = session_find(controller, request->node_id);
    }
    if (session == NULL) {
        ret_answer->error = ERROR_OUT_OF_MEMORY;
        return;
    }
    session->heard_ms = session->beat_ms = controller_now_ms(controller);
    departure_forget(controller, session);
    follow_progress(controller, session, request->applied_index);
    node_news_take_heartbeat(controller->options.view, request,
                             executor_wall_clock_ms(controller->options.executor));
    node_news_take_complaints(controller->options.view, controller->options.node_id,
                              controller->options.session_timeout_ms / 4, request);
    session_compare_image(controller, session, request);
    compare_clocks(controller, session, request);
    ret_answer->error = ERROR_NONE;
    ret_answer->fenced = node->fenced || session->fencing || level_holds_start(controller, session);
    if (catalog_is_paused(controller->options.catalog))
        return; /* The node's state may be ahead of the applied index. Its next beat comes soon. */
    if (request->wants_shutdown)
        heartbeat_shutdown_wanted(controller, session, node, ret_answer);
    else if (node->fenced && !node->shutting_down && request->applied_index >= node->epoch &&
             request->applied_index >= session->away_index && !session->image_is_stale &&
             level_lets_serve(controller, session, node, request) &&
             !regrowth_awaits_survivors(controller))
        propose_fence(controller, session, false);
}

enum error session_registration_check(struct controller *controller,
                                      const struct catalog_node *node)
{
    const struct catalog_node *known = catalog_node_find(controller->options.catalog, node->id);
    const struct session *session = session_find(controller, node->id);
    if (known == NULL || known->fenced || session == NULL ||
        silent_due_ms(controller, session) <= controller_now_ms(controller) ||
        uuid_equals(&known->incarnation_id, &node->incarnation_id))
        return ERROR_NONE;
    /* The same disk at the same address: the process was started again. */
    if (uuid_equals(&known->directory_id, &node->directory_id) && known->port == node->port &&
        strcmp(known->host, node->host) == 0)
        return ERROR_NONE;
    char subject[32];
    char host[REPORT_LINE_BYTES];
    snprintf(subject, sizeof subject, "node=%d", node->id);
    report_escape(node->host, strlen(node->host), host, sizeof host);
    report(REPORT_WARNING, "registration_refused", subject,
           "at=%.150s:%d reason=\"a node with this id is alive at %.150s:%d\"", host, node->port,
           known->host, known->port);
    return ERROR_DUPLICATE_BROKER_REGISTRATION;
}

int64_t session_away_ms(void *context, int32_t node_id)
{
    const struct controller *controller = context;
    const struct session *session = session_find(controller, node_id);
    bool registered = catalog_node_find(controller->options.catalog, node_id) != NULL;
    if (session == NULL)
        return 0;
    if (!registered && session->was_registered)
        return INT64_MAX;
    if (!registered)
        return controller_now_ms(controller) - session->left_ms;
    return session->away_since_ms == 0 ? 0 : controller_now_ms(controller) - session->away_since_ms;
}
