/* SPDX-License-Identifier: Apache-2.0 */
/* The requests that wait, and the question that they share. */
#include "handle/topics/catch_up.h"

#include "base/memory.h"
#include "handle/topics/unknown_topics.h"
#include "wire/api_node_heartbeat.h"
#include "wire/call.h"

struct waiting {
    struct list link; /* In the order they came. */
    struct request *request;
    int64_t until_ms;
    bool asked;
    int64_t index; /* To be applied here; -1: not answered yet. */
};

struct catch_up {
    struct broker *broker;
    struct catalog_watcher watcher;
    struct list waiting;
    struct timer timer;
    struct call call;
    struct node_heartbeat_request question;
    bool calling;
    int64_t asked_ms;
    bool stopped;
};

static int64_t now_ms(const struct catch_up *catch_up)
{
    return executor_monotonic_ms(catch_up->broker->executor);
}

static struct waiting *waiting_of(struct list *link)
{
    return container_of(link, struct waiting, link);
}

static void look_in(struct catch_up *catch_up, int64_t delay_ms)
{
    executor_timer_start(catch_up->broker->executor, &catch_up->timer, delay_ms < 0 ? 0 : delay_ms);
}

static void release(struct waiting *waiting)
{
    struct request *request = waiting->request;
    list_remove(&waiting->link);
    request->cancel = NULL;
    handle_start(request);
}

/* ---- the question ---- */

static void answered(struct call *call)
{
    struct catch_up *catch_up = container_of(call, struct catch_up, call);
    const struct node_heartbeat_response *response = call->response;
    enum error error = call->error;
    if (error == ERROR_NONE)
        error = error_from_kafka(response->error_code);
    /* Only the controller knows that the registration is not this node's. Nobody else's word
     * counts: then the requests are handled as things are. */
    bool heard = error == ERROR_STALE_BROKER_EPOCH || error == ERROR_BROKER_ID_NOT_REGISTERED;
    int64_t index = heard ? response->applied_index : 0;
    catch_up->calling = false;
    call_done(call);
    list_each(struct waiting, waiting, &catch_up->waiting, link)
        if (waiting->asked && waiting->index < 0)
            waiting->index = index;
    if (!catch_up->stopped)
        look_in(catch_up, 0);
}

/* A heartbeat under no registration changes nothing, and is answered with how far the controller is
 * by every release. False while there is no other node to ask. */
static bool ask(struct catch_up *catch_up)
{
    struct broker *broker = catch_up->broker;
    int32_t controller_id = broker_controller_id(broker);
    catch_up->asked_ms = now_ms(catch_up);
    if (controller_id < 0 || controller_id == broker->node_id)
        return false;
    list_each(struct waiting, other, &catch_up->waiting, link)
        other->asked = true;
    node_heartbeat_request_init(&catch_up->question);
    catch_up->question.node_id = broker->node_id;
    catch_up->question.node_epoch = -1;
    catch_up->question.applied_index = -1;
    call_init(&catch_up->call, broker->caller, api_find(API_NODE_HEARTBEAT), controller_id,
              CALL_CONTROL, CATCH_UP_MS_MAX);
    catch_up->call.body = &catch_up->question;
    catch_up->call.done = answered;
    catch_up->calling = true;
    call_start(broker->executor, &catch_up->call);
    return true;
}

/* ---- who waits ---- */

/* Whether a Produce of the request's connection waits in front of `place`. A producer's batches
 * must not overtake each other. The queues of nodes keep their order themselves. */
static bool has_produce_before(const struct catch_up *catch_up, const struct list *place,
                               const struct request *request)
{
    const struct requester *requester = &request->requester;
    if (request->api->key != API_PRODUCE || requester->peer_node_id != PEER_CLIENT ||
        requester->connection_id == 0)
        return false;
    for (struct list *link = place->previous; link != &catch_up->waiting; link = link->previous) {
        const struct request *earlier = waiting_of(link)->request;
        if (earlier->api->key == API_PRODUCE &&
            earlier->requester.connection_id == requester->connection_id)
            return true;
    }
    return false;
}

static bool is_over(const struct catch_up *catch_up, const struct waiting *waiting)
{
    return waiting->until_ms <= now_ms(catch_up) ||
           (waiting->index >= 0 &&
            waiting->index <= catalog_applied_index(catch_up->broker->catalog));
}

static void look(struct timer *timer)
{
    struct catch_up *catch_up = container_of(timer, struct catch_up, timer);
    bool unasked = false;
    list_each_safe(struct waiting, waiting, &catch_up->waiting, link) {
        if (is_over(catch_up, waiting) &&
            !has_produce_before(catch_up, &waiting->link, waiting->request))
            release(waiting);
        else
            unasked = unasked || !waiting->asked;
    }
    if (list_empty(&catch_up->waiting))
        return;
    int64_t ask_ms = catch_up->asked_ms + CATCH_UP_APART_MS;
    if (unasked && !catch_up->calling && ask_ms <= now_ms(catch_up)) {
        unasked = !ask(catch_up);
        ask_ms = catch_up->asked_ms + CATCH_UP_APART_MS;
    }
    int64_t due_ms = waiting_of(catch_up->waiting.next)->until_ms;
    if (unasked && !catch_up->calling && ask_ms < due_ms)
        due_ms = ask_ms;
    look_in(catch_up, due_ms - now_ms(catch_up));
}

/* Inside apply nothing may be handled: the timer does it. */
static void applied(struct catalog_watcher *watcher, int64_t index)
{
    struct catch_up *catch_up = container_of(watcher, struct catch_up, watcher);
    list_each(struct waiting, other, &catch_up->waiting, link) {
        int64_t awaited = other->index;
        if (awaited >= 0 && awaited <= index) {
            look_in(catch_up, 0);
            return;
        }
    }
}

static void cancelled(struct request *request)
{
    struct catch_up *catch_up = request->broker->catch_up;
    list_each_safe(struct waiting, other, &catch_up->waiting, link) {
        if (other->request == request) {
            release(other);
            return;
        }
    }
}

bool catch_up_is_due(const struct request *request)
{
    const struct broker *broker = request->broker;
    if (broker->catch_up == NULL || broker->catch_up->stopped || request->caught_up)
        return false;
    int32_t controller_id = broker_controller_id(broker);
    return controller_id >= 0 && controller_id != broker->node_id && unknown_topics_named(request);
}

bool catch_up_holds_earlier(const struct request *request)
{
    const struct catch_up *catch_up = request->broker->catch_up;
    return catch_up != NULL && !request->caught_up &&
           has_produce_before(catch_up, &catch_up->waiting, request);
}

void catch_up_start(struct request *request)
{
    struct catch_up *catch_up = request->broker->catch_up;
    struct waiting *waiting = arena_new(&request->arena, sizeof *waiting);
    request->caught_up = true;
    *waiting = (struct waiting){
        .request = request, .until_ms = now_ms(catch_up) + CATCH_UP_MS_MAX, .index = -1};
    if (!unknown_topics_named(request)) { /* It only keeps its place, and needs no question. */
        waiting->asked = true;
        waiting->index = 0;
    }
    request->cancel = cancelled;
    list_push(&catch_up->waiting, &waiting->link);
    if (!catch_up->calling)
        look_in(catch_up, catch_up->asked_ms + CATCH_UP_APART_MS - now_ms(catch_up));
}

/* ---- life ---- */

struct catch_up *catch_up_new(struct broker *broker)
{
    struct catch_up *catch_up = memory_new(sizeof *catch_up);
    catch_up->broker = broker;
    catch_up->asked_ms = now_ms(catch_up) - CATCH_UP_APART_MS;
    list_init(&catch_up->waiting);
    catch_up->timer.fire = look;
    catch_up->watcher.applied = applied;
    catalog_watch(broker->catalog, &catch_up->watcher);
    return catch_up;
}

void catch_up_stop(struct catch_up *catch_up)
{
    if (catch_up == NULL || catch_up->stopped)
        return;
    catch_up->stopped = true;
    catalog_unwatch(catch_up->broker->catalog, &catch_up->watcher);
    executor_timer_stop(catch_up->broker->executor, &catch_up->timer);
    list_each_safe(struct waiting, other, &catch_up->waiting, link)
        release(other);
    if (catch_up->calling)
        call_cancel(&catch_up->call);
}

bool catch_up_idle(const struct catch_up *catch_up)
{
    return catch_up == NULL || !catch_up->calling;
}

void catch_up_free(struct catch_up *catch_up)
{
    if (catch_up == NULL)
        return;
    if (!catch_up->stopped) /* Crashed in a simulation: nobody is answered. */
        catalog_unwatch(catch_up->broker->catalog, &catch_up->watcher);
    if (catch_up->calling)
        call_done(&catch_up->call);
    memory_free(catch_up);
}
