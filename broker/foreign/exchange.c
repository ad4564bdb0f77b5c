/* SPDX-License-Identifier: Apache-2.0 */
/* The caller of a foreign cluster: runs each call through its translation. */
#include "base/arena_join.h"
#include "base/assertion.h"
#include "foreign/cluster.h"
#include "foreign/fetched.h"
#include "foreign/old_apis.h"
#include "wire/knock.h"

enum {
    EXCHANGE_ARENA_BYTES_MAX = 256 << 20,
    METADATA_ARENA_BYTES_MAX = 256 << 20, /* For two million partitions of three replicas. */
    LINK_GRACE_MS = 100,
    METADATA_WITH_TOPIC_IDS = 10,
};

struct running {
    struct exchange exchange;
    struct list link;    /* In cluster->exchanges. */
    struct list waiting; /* In node->waiting. */
    struct foreign_node *node;
    const struct translation *translation;
    struct list sent;  /* struct sent. */
    struct call *kept; /* The client's response points into this one. */
    uint32_t under_way;
    uint32_t carried;    /* Requests that the broker may have carried out in the client's name. */
    int64_t deadline_ms; /* By the clock of the node's throttle. */
    struct timer timer;
    struct task finishing;
    bool is_started;
    bool is_overdue;
    bool has_ended;
    enum error error;
};

struct sent {
    struct call call;
    struct list link;
    struct running *running;
    void (*answered)(struct exchange *exchange, struct call *sent);
    bool is_under_way;
};

static struct running *running_of(const struct exchange *exchange)
{
    return container_of(exchange, struct running, exchange);
}

/* ---- the end ---- */

/* The link borrows the client's body, so the client hears of the end after the link has let go. */
static void finish(struct task *task)
{
    struct running *running = container_of(task, struct running, finishing);
    struct exchange *exchange = &running->exchange;
    struct call *asked = exchange->asked;
    if (running->is_started && running->translation->ended != NULL)
        running->translation->ended(exchange);
    if (running->error != ERROR_NONE) {
        asked->response = NULL;
    } else if (running->kept != NULL) {
        arena_join(&asked->arena, &running->kept->arena);
        asked->frame = running->kept->frame;
        running->kept->frame = NULL;
    }
    list_each(struct sent, sent, &running->sent, link)
        call_done(&sent->call);
    asked->implementation = NULL;
    call_complete(exchange->broker->executor, asked, running->error);
    running->node->users--;
    list_remove(&running->link);
    arena_done(&exchange->arena);
    memory_free(running);
}

static void finish_consider(struct running *running)
{
    if (running->under_way > 0)
        return;
    running->finishing.run = finish;
    executor_post(running->exchange.broker->executor, &running->finishing);
}

void exchange_end(struct exchange *exchange, enum error error)
{
    struct running *running = running_of(exchange);
    if (running->has_ended)
        return;
    running->has_ended = true;
    running->error = error;
    list_remove(&running->waiting);
    executor_timer_stop(exchange->broker->executor, &running->timer);
    list_each(struct sent, sent, &running->sent, link)
        if (sent->is_under_way)
            call_cancel(&sent->call);
    finish_consider(running);
}

void exchange_pass(struct exchange *exchange, struct call *sent)
{
    ASSERT(sent->api->key == exchange->asked->api->key);
    if (running_of(exchange)->has_ended)
        return;
    running_of(exchange)->kept = sent;
    exchange->asked->response = sent->response;
    exchange_end(exchange, ERROR_NONE);
}

void *exchange_response(struct exchange *exchange, struct call *sent)
{
    struct call *asked = exchange->asked;
    void *response = arena_take_fixed(&asked->arena, asked->api->response.size);
    asked->api->response.init(response);
    if (!running_of(exchange)->has_ended) {
        running_of(exchange)->kept = sent;
        asked->response = response;
    }
    return response;
}

/* Requests under way have the same deadline. The link ends them, because only it knows whether they
 * were sent, and it has to notice a dead connection. */
static void deadline_passed(struct timer *timer)
{
    struct running *running = container_of(timer, struct running, timer);
    int64_t delay_ms = throttle_delay_ms(
        &running->node->throttle, cluster_now_ms(running->exchange.cluster), running->deadline_ms);
    if (delay_ms > 0) {
        executor_timer_start(running->exchange.broker->executor, timer, delay_ms);
        return;
    }
    if (running->under_way > 0 && !running->is_overdue) {
        running->is_overdue = true;
        executor_timer_start(running->exchange.broker->executor, timer, LINK_GRACE_MS);
        return;
    }
    exchange_end(&running->exchange,
                 running->is_started ? ERROR_REQUEST_TIMED_OUT : ERROR_LEADER_NOT_AVAILABLE);
}

/* ---- requests ---- */

int16_t exchange_version(const struct exchange *exchange, enum api_key key, int16_t most)
{
    return node_version(running_of(exchange)->node, key, most);
}

int64_t exchange_time_left_ms(const struct exchange *exchange)
{
    const struct running *running = running_of(exchange);
    int64_t left_ms = running->deadline_ms - throttle_clock_ms(&running->node->throttle,
                                                               cluster_now_ms(exchange->cluster));
    return left_ms > 0 ? left_ms : 0;
}

bool exchange_has_topic_ids(const struct exchange *exchange)
{
    return exchange->cluster->made_up_count == 0 &&
           exchange_version(exchange, API_METADATA, INT16_MAX) >= METADATA_WITH_TOPIC_IDS;
}

static void sent_ended(struct call *call)
{
    struct sent *sent = container_of(call, struct sent, call);
    struct running *running = sent->running;
    enum error error = call->error;
    sent->is_under_way = false;
    running->under_way--;
    if (call->caller != &running->exchange.cluster->caller)
        node_call_ended(running->node, call);
    if (error == ERROR_LEADER_NOT_AVAILABLE && call->api->key == running->exchange.asked->api->key)
        running->carried--;
    if (running->has_ended)
        finish_consider(running);
    else if (error == ERROR_NONE)
        sent->answered(&running->exchange, call);
    else if (error == ERROR_LEADER_NOT_AVAILABLE && running->carried > 0)
        exchange_end(&running->exchange, ERROR_NETWORK); /* "Certainly not sent" would be wrong. */
    else
        exchange_end(&running->exchange, error);
}

/* The caller starts it. NULL: the exchange has ended. */
static struct call *sent_add(struct exchange *exchange, struct foreign_node *node,
                             struct caller *caller, enum api_key key, int16_t version)
{
    struct running *running = running_of(exchange);
    if (running->has_ended)
        return NULL;
    struct sent *sent = version < 0 ? NULL : arena_allocate(&exchange->arena, sizeof *sent);
    if (sent == NULL) {
        exchange_end(exchange, version < 0 ? ERROR_UNSUPPORTED_VERSION : ERROR_OUT_OF_MEMORY);
        return NULL;
    }
    int64_t left_ms = exchange_time_left_ms(exchange);
    node_call_init(node, &sent->call, caller, key, exchange->asked->channel,
                   left_ms > 0 ? left_ms : 1);
    sent->call.version = version;
    sent->call.done = sent_ended;
    sent->running = running;
    sent->is_under_way = true;
    list_push(&running->sent, &sent->link);
    running->under_way++;
    running->carried += key == exchange->asked->api->key;
    return &sent->call;
}

void exchange_send(struct exchange *exchange, enum api_key key, int16_t version, const void *body,
                   void (*answered)(struct exchange *exchange, struct call *sent))
{
    struct foreign_node *node = running_of(exchange)->node;
    struct call *call = sent_add(exchange, node, exchange->cluster->options.link, key, version);
    if (call == NULL)
        return;
    if (version < call->api->version_min)
        call->api = old_api_find(key);
    ASSERT(call->api != NULL && api_supports(call->api, version));
    if (key == API_METADATA)
        arena_init(&call->arena, METADATA_ARENA_BYTES_MAX);
    call->lane = exchange->lane;
    call->ends_lane = exchange->asked->ends_lane;
    call->body = body;
    if (key == API_FETCH && exchange->asked->arrived != fetched_keep)
        call->arrived = fetched_convert;
    container_of(call, struct sent, call)->answered = answered;
    node_call_start(node, call);
}

/* The request is an exchange of its own, so that broker's versions and cluster are checked. */
void exchange_send_to(struct exchange *exchange, int32_t node_id, enum api_key key, int16_t version,
                      const void *body,
                      void (*answered)(struct exchange *exchange, struct call *sent))
{
    struct foreign_cluster *cluster = exchange->cluster;
    struct foreign_node *node = node_find(cluster, node_id);
    if (node == NULL) {
        metadata_want(cluster, NULL);
        exchange_end(exchange, ERROR_NETWORK);
        return;
    }
    struct call *call = sent_add(exchange, node, &cluster->caller, key, version);
    if (call == NULL)
        return;
    call->body = body;
    container_of(call, struct sent, call)->answered = answered;
    call_start(exchange->broker->executor, call);
}

/* ---- the start ---- */

static void translation_start(struct running *running)
{
    const struct translation *translation = running->translation;
    struct exchange *exchange = &running->exchange;
    running->is_started = true;
    if (translation->start != NULL) {
        translation->start(exchange);
        return;
    }
    enum api_key key = (enum api_key)exchange->asked->api->key;
    int16_t version = exchange_version(exchange, key, exchange->asked->version);
    exchange_send(exchange, key, version < translation->version_min ? -1 : version,
                  exchange->asked->body, exchange_pass);
}

void exchanges_release(struct foreign_node *node, enum error error)
{
    for (struct list *link; (link = list_take(&node->waiting)) != NULL;) {
        struct running *running = container_of(link, struct running, waiting);
        if (error == ERROR_NONE)
            translation_start(running);
        else
            exchange_end(&running->exchange, error);
    }
}

static const struct translation *translation_find(enum api_key key)
{
    static const struct translation *const tables[] = {produce_translations, fetch_translations,
                                                       text_translations, group_translations,
                                                       admin_translations};
    for (size_t i = 0; i < sizeof tables / sizeof tables[0]; i++)
        for (const struct translation *row = tables[i]; row->version_min >= 0; row++)
            if (row->key == key)
                return row;
    return NULL;
}

/* With KRaft every broker forwards such requests, and the controller that Metadata names is a
 * random broker, which may hang by now. */
static struct foreign_node *node_for(struct foreign_cluster *cluster, const struct call *call,
                                     const struct translation *translation)
{
    struct foreign_node *controller = translation->goes_to_controller && cluster->needs_controller
                                          ? node_find(cluster, cluster->controller_id)
                                          : NULL;
    if (controller != NULL && !node_is_silent(controller) &&
        (!node_is_troubled(controller) || cluster_now_ms(cluster) - controller->failed_ms > 1000))
        return controller;
    return node_at(cluster, call->node_id, call->host, call->port);
}

static enum error running_new(struct foreign_cluster *cluster, struct call *call,
                              struct running **ret_running)
{
    static const struct translation untranslated; /* For exchange_send_to. */
    const struct translation *translation =
        call->done == sent_ended ? &untranslated : translation_find(call->api->key);
    if (cluster->is_stopping)
        return ERROR_CLOSING;
    if (translation == NULL)
        return ERROR_UNSUPPORTED_VERSION;
    struct foreign_node *node = node_for(cluster, call, translation);
    if (node == NULL)
        return ERROR_LEADER_NOT_AVAILABLE;
    struct running *running = memory_new(sizeof *running);
    running->exchange = (struct exchange){
        .cluster = cluster, .broker = &cluster->broker, .asked = call, .lane = call->lane};
    arena_init(&running->exchange.arena, EXCHANGE_ARENA_BYTES_MAX);
    running->node = node;
    running->translation = translation;
    list_init(&running->sent);
    list_init(&running->finishing.link);
    list_push(&cluster->exchanges, &running->link);
    node->users++;
    *ret_running = running;
    return ERROR_NONE;
}

static void caller_start(struct caller *caller, struct call *call)
{
    struct foreign_cluster *cluster = container_of(caller, struct foreign_cluster, caller);
    struct running *running = NULL;
    if (call_is_knock(call)) {
        metadata_hurry(cluster);
        call->caller = cluster->options.link;
        call_start(cluster->broker.executor, call);
        return;
    }
    enum error error = running_new(cluster, call, &running);
    call->implementation = running;
    if (error != ERROR_NONE) {
        call_complete(cluster->broker.executor, call, error);
        return;
    }
    struct foreign_node *node = running->node;
    int64_t timeout_ms = call->timeout_ms < INT64_MAX / 4 ? call->timeout_ms : INT64_MAX / 4;
    bool is_first = list_empty(&node->waiting);
    running->deadline_ms = throttle_clock_ms(&node->throttle, cluster_now_ms(cluster)) + timeout_ms;
    running->timer.fire = deadline_passed;
    executor_timer_start(cluster->broker.executor, &running->timer, timeout_ms);
    list_push(&node->waiting, &running->waiting);
    if (is_first && node->is_known)
        exchanges_release(node, ERROR_NONE);
    else if (!node->is_known)
        versions_ask(node, call->channel);
}

static void caller_cancel(struct caller *caller, struct call *call)
{
    struct running *running = call->implementation;
    (void)caller;
    if (running != NULL)
        exchange_end(&running->exchange, ERROR_INTERRUPTED);
}

const struct caller_ops exchange_caller_ops = {.start = caller_start, .cancel = caller_cancel};

void exchanges_stop(struct foreign_cluster *cluster)
{
    list_each(struct running, other, &cluster->exchanges, link)
        exchange_end(&other->exchange, ERROR_CLOSING);
}
