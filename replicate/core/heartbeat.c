/* SPDX-License-Identifier: Apache-2.0 */
/* Beats: one at a time, to whoever leads, each with what follows from its answer.
 *
 *   beat -> (call) -> answered -> its news applied -> lease until sent + 0.8 * session timeout
 *     ^                  |
 *     '---- interval ----'   sooner: a new leader, nobody answered, a shutdown waits
 */
#include "replicate/core/heartbeat.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "handle/cluster/cluster_view.h"
#include "handle/nodes/membership.h"
#include "replicate/core/lease.h"
#include "replicate/core/next_controller.h"
#include "replicate/core/node_news.h"
#include "replicate/core/releases.h"
#include "replicate/core/witnesses.h"
#include "wire/api_node_heartbeat.h"

#include <stdio.h>

enum {
    SHUTDOWN_INTERVAL_MS = 20,
    RETRY_MS_MIN = 20,
    NODES_INTERVAL_MS = 5000 /* How often to ask what the controller knows of the others. */
};

enum shutdown_phase { SHUTDOWN_NONE, SHUTDOWN_TRANSFERRING, SHUTDOWN_ASKING, SHUTDOWN_ENDED };

struct heartbeat {
    struct heartbeat_options options;
    struct quorum_watcher quorum_watcher;
    int64_t epoch; /* -1: not registered, no beats. */
    struct timer beat_timer;
    struct timer lease_timer;
    struct lease lease;
    struct witnesses witnesses;
    bool lease_told; /* What the owner was told last. */
    bool fenced;
    int64_t lease_lost_ms; /* When the owner was last told so, or this was made. */
    int32_t silent_id;     /* The leader that was asked and has not answered since; -1: none. */
    int64_t silent_since_ms;
    int64_t nodes_asked_ms;
    bool knows_nodes;
    int32_t hinted_leader_id;
    bool calling;
    int64_t sent_ms;
    int64_t sent_epoch;
    int32_t asked_id;      /* The controller that the last beat went to; -1: none yet. */
    int32_t clock_node_id; /* Whose clock the last answer told, for the next beat. */
    int64_t clock_term;
    int64_t clock_ms;
    struct call call;
    struct node_heartbeat_request request;
    struct node_heartbeat_request_link_complaint complaints[LINK_COMPLAINTS_MAX];
    bool stopped;
    enum shutdown_phase shutdown;
    struct timer shutdown_timer;
    struct task shutdown_task;
    bool shutdown_answering;
    int64_t answered_ms;    /* A controller last answered, or the beats or the shutdown began. */
    int64_t answered_index; /* What the controller had applied when it answered. */
    enum error shutdown_error;
    void (*shutdown_done)(void *context, enum error error);
    void *shutdown_context;
    bool transferring;
    struct quorum_change transfer;
};

/* Leases depend on this time, so it is never the one at which the stay began. */
static int64_t now_ms(const struct heartbeat *heartbeat)
{
    return executor_monotonic_ns(heartbeat->options.executor) / 1000000;
}

static void beat_in(struct heartbeat *heartbeat, int64_t delay_ms)
{
    if (!heartbeat->stopped && heartbeat->epoch >= 0)
        executor_timer_start(heartbeat->options.executor, &heartbeat->beat_timer, delay_ms);
}

/* ---- what the answers come to ---- */

/* A log that stood still brings the news of what was answered and the fence that came after it at
 * once: this node need not wait for the next answer to believe its own catalog. */
static bool knows_itself_fenced(const struct heartbeat *heartbeat)
{
    const struct catalog_node *self =
        catalog_node_find(heartbeat->options.catalog, heartbeat->options.node_id);
    return self != NULL && self->epoch == heartbeat->epoch && self->fenced && !self->shutting_down;
}

static int64_t lease_until_ms(const struct heartbeat *heartbeat)
{
    int64_t from_ms =
        lease_from_ms(&heartbeat->lease, catalog_applied_index(heartbeat->options.catalog));
    if (from_ms == LEASE_NONE || knows_itself_fenced(heartbeat))
        return 0;
    int64_t until_ms = from_ms + heartbeat->options.session_timeout_ms * LEASE_PERCENT / 100;
    int64_t limit_ms = witnesses_limit_ms(&heartbeat->witnesses);
    return until_ms < limit_ms ? until_ms : limit_ms;
}

static void tell_lease(struct heartbeat *heartbeat)
{
    bool held = heartbeat_lease_held(heartbeat);
    struct heartbeat_events *events = heartbeat->options.events;
    if (heartbeat->stopped)
        return;
    if (held)
        executor_timer_start(heartbeat->options.executor, &heartbeat->lease_timer,
                             lease_until_ms(heartbeat) - now_ms(heartbeat));
    if (held == heartbeat->lease_told)
        return;
    heartbeat->lease_told = held;
    if (!held)
        heartbeat->lease_lost_ms = now_ms(heartbeat);
    if (events->lease != NULL)
        events->lease(events, held);
}

static void lease_timer_fired(struct timer *timer)
{
    tell_lease(container_of(timer, struct heartbeat, lease_timer));
}

static void witnessed(struct witnesses *witnesses)
{
    tell_lease(container_of(witnesses, struct heartbeat, witnesses));
}

static void tell_fenced(struct heartbeat *heartbeat, bool fenced)
{
    struct heartbeat_events *events = heartbeat->options.events;
    if (fenced == heartbeat->fenced || heartbeat->stopped)
        return;
    heartbeat->fenced = fenced;
    if (events->fenced != NULL)
        events->fenced(events, fenced);
}

static void shutdown_end(struct heartbeat *heartbeat, enum error error)
{
    if (heartbeat->shutdown == SHUTDOWN_NONE || heartbeat->shutdown == SHUTDOWN_ENDED)
        return;
    heartbeat->shutdown = SHUTDOWN_ENDED;
    heartbeat->shutdown_error = error;
    heartbeat->shutdown_answering = true;
    executor_timer_stop(heartbeat->options.executor, &heartbeat->shutdown_timer);
    executor_post(heartbeat->options.executor, &heartbeat->shutdown_task);
}

/* The registration this node beats under is not the one in force: no beats until the owner has
 * registered and started again. */
static void registration_lost(struct heartbeat *heartbeat, enum error error)
{
    struct heartbeat_events *events = heartbeat->options.events;
    heartbeat->epoch = -1;
    lease_init(&heartbeat->lease);
    executor_timer_stop(heartbeat->options.executor, &heartbeat->beat_timer);
    tell_lease(heartbeat);
    tell_fenced(heartbeat, true);
    if (heartbeat->stopped)
        return;
    if (error == ERROR_STALE_BROKER_EPOCH && events->stale_epoch != NULL)
        events->stale_epoch(events);
    if (error == ERROR_BROKER_ID_NOT_REGISTERED && events->unregistered != NULL)
        events->unregistered(events);
}

static int64_t retry_ms(const struct heartbeat *heartbeat)
{
    int64_t delay_ms = heartbeat->options.interval_ms / 10;
    return delay_ms < RETRY_MS_MIN ? RETRY_MS_MIN : delay_ms;
}

/* Sooner while something is waited for: to serve, or to be let go. Also after a lost connection,
 * which the controller may notice later than this node. */
static int64_t next_ms(const struct heartbeat *heartbeat)
{
    int64_t interval_ms = heartbeat->options.interval_ms;
    int64_t sooner_ms = interval_ms;
    if (heartbeat->shutdown == SHUTDOWN_ASKING)
        sooner_ms = SHUTDOWN_INTERVAL_MS;
    else if (heartbeat->fenced ||
             now_ms(heartbeat) - heartbeat->witnesses.lost_ms < WITNESS_LEASE_MS)
        sooner_ms = retry_ms(heartbeat);
    return sooner_ms < interval_ms ? sooner_ms : interval_ms;
}

/* Whoever was away may have lost what it led: it hears of that before it serves. The word of a
 * controller, also this node's own, counts from when it certainly was one; so that this is not long
 * ago, the next beat soon brings it the proof. */
static void take_opinion(struct heartbeat *heartbeat, const struct membership_answer *answer)
{
    heartbeat->answered_ms = now_ms(heartbeat);
    witnesses_note_answer(&heartbeat->witnesses, heartbeat->asked_id, heartbeat->sent_ms);
    bool proved = answer->proved_ms_ago >= 0 && answer->proved_ms_ago <= heartbeat->sent_ms;
    if (answer->fenced)
        lease_init(&heartbeat->lease);
    else if (proved)
        lease_answered(&heartbeat->lease, heartbeat->sent_ms - answer->proved_ms_ago,
                       heartbeat->answered_index,
                       catalog_applied_index(heartbeat->options.catalog));
    bool settled = answer->fenced || heartbeat_lease_held(heartbeat);
    if (settled)
        tell_fenced(heartbeat, answer->fenced);
    bool fresh = proved && answer->proved_ms_ago <= heartbeat->options.interval_ms / 2;
    beat_in(heartbeat,
            settled && (fresh || answer->fenced) ? next_ms(heartbeat) : retry_ms(heartbeat));
    tell_lease(heartbeat);
    if (heartbeat->options.events->answered != NULL && !heartbeat->stopped)
        heartbeat->options.events->answered(heartbeat->options.events);
    if (answer->should_shutdown)
        shutdown_end(heartbeat, ERROR_NONE);
}

static void take_answer(struct heartbeat *heartbeat, const struct membership_answer *answer)
{
    if (heartbeat->sent_epoch != heartbeat->epoch) {
        beat_in(heartbeat, 0); /* It was about an older registration. */
        return;
    }
    switch (answer->error) {
    case ERROR_NONE:
        take_opinion(heartbeat, answer);
        return;
    case ERROR_STALE_BROKER_EPOCH:
    case ERROR_BROKER_ID_NOT_REGISTERED:
        registration_lost(heartbeat, answer->error);
        return;
    default:
        beat_in(heartbeat, retry_ms(heartbeat));
    }
}

/* ---- asking ---- */

static void take_nodes(struct heartbeat *heartbeat, const struct node_heartbeat_response *response)
{
    /* An older controller lets such a node serve. */
    const struct node_heartbeat_response_node *old = releases_find_too_old(
        response, heartbeat->options.node_id, heartbeat->options.session_timeout_ms);
    if (old != NULL)
        release_report_too_old(old->node_id, old->software_version);
    if (heartbeat->options.view == NULL)
        return;
    heartbeat->knows_nodes |=
        response->nodes_count >= catalog_node_count(heartbeat->options.catalog);
    node_news_take_reports(heartbeat->options.view, response);
}

static void call_ended(struct call *call)
{
    struct heartbeat *heartbeat = container_of(call, struct heartbeat, call);
    const struct node_heartbeat_response *response = call->response;
    struct membership_answer answer = {.error = call->error};
    heartbeat->calling = false;
    if (call->error != ERROR_NONE) {
        heartbeat->hinted_leader_id = -1;
    } else {
        answer.error = error_from_kafka(response->error_code);
        answer.fenced = response->fenced;
        heartbeat->answered_index = response->applied_index;
        answer.should_shutdown = response->should_shutdown;
        answer.proved_ms_ago = response->proved_ms_ago;
        heartbeat->clock_node_id = call->node_id;
        heartbeat->clock_term = response->term;
        heartbeat->clock_ms = response->clock_ms;
        if (answer.error == ERROR_NOT_CONTROLLER && response->leader_id != call->node_id)
            heartbeat->hinted_leader_id = response->leader_id;
        if (!heartbeat->stopped)
            take_nodes(heartbeat, response);
        if (!heartbeat->stopped && answer.error == ERROR_NONE)
            node_news_take_troubles(heartbeat->options.view, heartbeat->options.catalog, response);
        if (answer.error != ERROR_NOT_CONTROLLER)
            heartbeat->silent_id = -1;
    }
    bool redirected = call->error == ERROR_INTERRUPTED;
    call_done(call);
    if (heartbeat->stopped)
        return;
    if (redirected)
        beat_in(heartbeat, 0);
    else
        take_answer(heartbeat, &answer);
}

static void request_fill(struct heartbeat *heartbeat)
{
    struct node_heartbeat_request *request = &heartbeat->request;
    const struct heartbeat_options *options = &heartbeat->options;
    int64_t now = now_ms(heartbeat);
    node_heartbeat_request_init(request);
    request->node_id = options->node_id;
    request->node_epoch = heartbeat->epoch;
    request->applied_index = catalog_applied_index(options->catalog);
    ASSERT(!catalog_is_paused(options->catalog)); /* Timers run on the thread that applies. */
    request->image_hash = (int64_t)catalog_hash(options->catalog);
    request->wall_clock_ms = executor_system_clock_ms(options->executor);
    request->software_version = slice_of(options->version);
    request->token_id = options->tokens.current;
    request->retiring_token_id = options->tokens.retiring;
    request->metadata_level = CATALOG_LEVEL_NEWEST;
    request->has_set_aside = options->has_set_aside != NULL && *options->has_set_aside;
    request->journal_fails =
        options->journal_fails != NULL && options->journal_fails(options->context);
    request->disk_total_bytes = -1;
    request->disk_free_bytes = -1;
    if (options->disk != NULL)
        options->disk(options->context, &request->disk_total_bytes, &request->disk_free_bytes);
    if (options->obstacle != NULL)
        request->obstacle = (int8_t)options->obstacle(options->context);
    if (options->room != NULL)
        node_news_add_room(options->room(options->context), request);
    request->complaints = heartbeat->complaints;
    node_news_add_own(options->view, request);
    request->wants_shutdown = heartbeat->shutdown >= SHUTDOWN_ASKING;
    request->wants_nodes = now - heartbeat->nodes_asked_ms >= NODES_INTERVAL_MS;
    if (options->naming != NULL) {
        request->naming = options->naming->digests;
        request->naming_count = NAMING_KINDS;
        /* The first logins must already be judged with the other nodes' naming. */
        request->wants_nodes |= !heartbeat->knows_nodes;
    }
    if (request->wants_nodes)
        heartbeat->nodes_asked_ms = now;
    heartbeat->sent_ms = now;
    heartbeat->sent_epoch = heartbeat->epoch;
}

static void ask_here(struct heartbeat *heartbeat)
{
    struct membership *membership = heartbeat->options.membership;
    struct membership_answer answer = {.error = ERROR_NONE};
    heartbeat->answered_index = 0;
    heartbeat->asked_id = heartbeat->options.node_id;
    heartbeat->silent_id = -1;
    request_fill(heartbeat);
    membership->ops->heartbeat(membership, &heartbeat->request, &answer);
    take_answer(heartbeat, &answer);
}

/* Only while this node follows whoever told its clock: it has not voted for another since. */
static void echo_fill(struct heartbeat *heartbeat, int32_t leader_id)
{
    struct quorum *quorum = heartbeat->options.quorum;
    if (heartbeat->clock_node_id != leader_id || quorum_leader_id(quorum) != leader_id ||
        heartbeat->clock_term != quorum_term(quorum))
        return;
    heartbeat->request.echoed_term = heartbeat->clock_term;
    heartbeat->request.echoed_clock_ms = heartbeat->clock_ms;
}

static void ask_at(struct heartbeat *heartbeat, int32_t leader_id)
{
    int64_t timeout_ms = heartbeat->options.session_timeout_ms / 2;
    if (timeout_ms < heartbeat->options.interval_ms)
        timeout_ms = heartbeat->options.interval_ms;
    request_fill(heartbeat);
    echo_fill(heartbeat, leader_id);
    heartbeat->asked_id = leader_id;
    if (heartbeat->silent_id != leader_id) {
        heartbeat->silent_id = leader_id;
        heartbeat->silent_since_ms = now_ms(heartbeat);
    }
    call_init(&heartbeat->call, heartbeat->options.caller, api_find(API_NODE_HEARTBEAT), leader_id,
              CALL_CONTROL, timeout_ms);
    heartbeat->call.body = &heartbeat->request;
    heartbeat->call.done = call_ended;
    heartbeat->calling = true;
    call_start(heartbeat->options.executor, &heartbeat->call);
}

static int32_t leader_elsewhere(const struct heartbeat *heartbeat)
{
    int32_t leader_id = quorum_leader_id(heartbeat->options.quorum);
    if (leader_id < 0)
        leader_id = heartbeat->hinted_leader_id;
    return leader_id == heartbeat->options.node_id ? -1 : leader_id;
}

static void beat(struct timer *timer)
{
    struct heartbeat *heartbeat = container_of(timer, struct heartbeat, beat_timer);
    if (heartbeat->calling || heartbeat->epoch < 0)
        return; /* The answer goes on. */
    /* The last node of a cluster that stops has nobody to ask. */
    if (heartbeat->shutdown != SHUTDOWN_NONE &&
        now_ms(heartbeat) - heartbeat->answered_ms > heartbeat->options.session_timeout_ms)
        shutdown_end(heartbeat, ERROR_REQUEST_TIMED_OUT);
    if (quorum_leads(heartbeat->options.quorum))
        ask_here(heartbeat);
    else if (leader_elsewhere(heartbeat) >= 0)
        ask_at(heartbeat, leader_elsewhere(heartbeat));
    else
        beat_in(heartbeat, retry_ms(heartbeat));
}

/* A new controller hears of this node at once. */
static void quorum_changed(struct quorum_watcher *watcher)
{
    struct heartbeat *heartbeat = container_of(watcher, struct heartbeat, quorum_watcher);
    struct quorum *quorum = heartbeat->options.quorum;
    int32_t leader_id = quorum_leader_id(quorum);
    if (leader_id < 0 || (leader_id == heartbeat->options.node_id && !quorum_leads(quorum)))
        return;
    heartbeat->hinted_leader_id = -1;
    if (heartbeat->calling && heartbeat->call.node_id != leader_id)
        call_cancel(&heartbeat->call);
    else if (!heartbeat->calling)
        beat_in(heartbeat, 0);
}

/* ---- controlled shutdown ---- */

static void shutdown_answer(struct task *task)
{
    struct heartbeat *heartbeat = container_of(task, struct heartbeat, shutdown_task);
    heartbeat->shutdown_answering = false;
    heartbeat->shutdown_done(heartbeat->shutdown_context, heartbeat->shutdown_error);
}

static void shutdown_late(struct timer *timer)
{
    shutdown_end(container_of(timer, struct heartbeat, shutdown_timer), ERROR_REQUEST_TIMED_OUT);
}

static void shutdown_ask(struct heartbeat *heartbeat)
{
    if (heartbeat->shutdown != SHUTDOWN_TRANSFERRING)
        return;
    heartbeat->shutdown = SHUTDOWN_ASKING;
    if (!heartbeat->calling)
        beat_in(heartbeat, 0);
}

/* Whether another leads now or not: who leads is asked. */
static void transferred(struct quorum_change *change)
{
    struct heartbeat *heartbeat = container_of(change, struct heartbeat, transfer);
    heartbeat->transferring = false;
    shutdown_ask(heartbeat);
}

void heartbeat_shutdown(struct heartbeat *heartbeat, int64_t timeout_ms,
                        void (*done)(void *context, enum error error), void *context)
{
    ASSERT(heartbeat->shutdown == SHUTDOWN_NONE);
    ASSERT(!heartbeat->stopped);
    heartbeat->shutdown = SHUTDOWN_TRANSFERRING;
    heartbeat->answered_ms = now_ms(heartbeat);
    heartbeat->shutdown_done = done;
    heartbeat->shutdown_context = context;
    executor_timer_start(heartbeat->options.executor, &heartbeat->shutdown_timer, timeout_ms);
    if (!quorum_leads(heartbeat->options.quorum) || !next_controller_exists(&heartbeat->options)) {
        shutdown_ask(heartbeat);
        return;
    }
    heartbeat->transfer =
        (struct quorum_change){.kind = QUORUM_TRANSFER,
                               .node_id = next_controller_choose(&heartbeat->options),
                               .done = transferred};
    list_init(&heartbeat->transfer.link);
    list_init(&heartbeat->transfer.task.link);
    heartbeat->transferring = true;
    quorum_change_start(heartbeat->options.quorum, &heartbeat->transfer);
}

/* ---- life ---- */

struct heartbeat *heartbeat_new(const struct heartbeat_options *options)
{
    struct heartbeat *heartbeat = memory_new(sizeof *heartbeat);
    heartbeat->options = *options;
    heartbeat->epoch = -1;
    heartbeat->fenced = true;
    heartbeat->hinted_leader_id = heartbeat->clock_node_id = heartbeat->silent_id = -1;
    heartbeat->asked_id = -1;
    witnesses_init(&heartbeat->witnesses, &heartbeat->options, witnessed);
    heartbeat->lease_lost_ms = now_ms(heartbeat);
    lease_init(&heartbeat->lease);
    heartbeat->nodes_asked_ms = executor_monotonic_ms(options->executor) - NODES_INTERVAL_MS;
    heartbeat->beat_timer.fire = beat;
    heartbeat->lease_timer.fire = lease_timer_fired;
    heartbeat->shutdown_timer.fire = shutdown_late;
    heartbeat->shutdown_task.run = shutdown_answer;
    list_init(&heartbeat->shutdown_task.link);
    heartbeat->quorum_watcher.changed = quorum_changed;
    quorum_watch(options->quorum, &heartbeat->quorum_watcher);
    return heartbeat;
}

void heartbeat_start(struct heartbeat *heartbeat, int64_t epoch)
{
    ASSERT(epoch >= 0);
    ASSERT(!heartbeat->stopped);
    heartbeat->epoch = epoch;
    heartbeat->answered_ms = now_ms(heartbeat);
    if (!heartbeat->calling)
        beat_in(heartbeat, 0);
}

void heartbeat_connection_ended(struct heartbeat *heartbeat, int32_t node_id)
{
    if (heartbeat->stopped ||
        !witnesses_note_loss(&heartbeat->witnesses, heartbeat->asked_id, node_id))
        return;
    executor_timer_start(heartbeat->options.executor, &heartbeat->lease_timer, 0);
    if (!heartbeat->calling)
        beat_in(heartbeat, 1); /* Its answer counts only if it was sent after the loss. */
}

bool heartbeat_lease_held(const struct heartbeat *heartbeat)
{
    return now_ms(heartbeat) < lease_until_ms(heartbeat);
}

bool heartbeat_fenced(const struct heartbeat *heartbeat)
{
    return heartbeat->fenced;
}

/* A failover takes the lease away for a moment: half a session without it is more than that. */
struct cluster_standing heartbeat_standing(const struct heartbeat *heartbeat)
{
    bool held = heartbeat->lease_told || heartbeat_lease_held(heartbeat);
    int64_t unleased_ms = held ? 0 : now_ms(heartbeat) - heartbeat->lease_lost_ms;
    return (struct cluster_standing){
        .fenced = heartbeat->fenced,
        .lease_is_lost = unleased_ms >= heartbeat->options.session_timeout_ms / 2,
        .misses_controller = witnesses_miss_controller(&heartbeat->witnesses),
        .is_unanswered = heartbeat->epoch >= 0 && now_ms(heartbeat) - heartbeat->answered_ms >=
                                                      heartbeat->options.session_timeout_ms,
        .unleased_ms = unleased_ms,
        .controller_index = heartbeat->answered_index,
    };
}

bool heartbeat_leader_is_silent(const struct heartbeat *heartbeat)
{
    return heartbeat->silent_id >= 0 &&
           heartbeat->silent_id == quorum_leader_id(heartbeat->options.quorum) &&
           now_ms(heartbeat) - heartbeat->silent_since_ms >= heartbeat->options.session_timeout_ms;
}

void heartbeat_stop(struct heartbeat *heartbeat)
{
    heartbeat->stopped = true;
    executor_timer_stop(heartbeat->options.executor, &heartbeat->beat_timer);
    executor_timer_stop(heartbeat->options.executor, &heartbeat->lease_timer);
    shutdown_end(heartbeat, ERROR_CLOSING);
    witnesses_stop(&heartbeat->witnesses);
    if (heartbeat->calling)
        call_cancel(&heartbeat->call);
}

bool heartbeat_idle(const struct heartbeat *heartbeat)
{
    return !heartbeat->calling && !heartbeat->transferring && !heartbeat->shutdown_answering &&
           witnesses_idle(&heartbeat->witnesses);
}

void heartbeat_free(struct heartbeat *heartbeat)
{
    if (heartbeat == NULL)
        return;
    quorum_unwatch(&heartbeat->quorum_watcher);
    executor_timer_stop(heartbeat->options.executor, &heartbeat->beat_timer);
    executor_timer_stop(heartbeat->options.executor, &heartbeat->lease_timer);
    executor_timer_stop(heartbeat->options.executor, &heartbeat->shutdown_timer);
    if (heartbeat->calling)
        call_done(&heartbeat->call);
    witnesses_done(&heartbeat->witnesses);
    memory_free(heartbeat);
}
