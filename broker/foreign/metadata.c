/* SPDX-License-Identifier: Apache-2.0 */
/* Sends Metadata requests. Only one is under way at a time, so no answer overtakes another, and
 * callers that arrive meanwhile share the next. No request is sent on a schedule. */
#include "base/assertion.h"
#include "base/backoff.h"
#include "catalog/mirror.h"
#include "foreign/cluster.h"

enum {
    NAMES_MAX = 1000, /* In one request. */
    BODY_BYTES_MAX = 1 << 20,
    PAUSE_FIRST_MS = 25,
    PAUSE_MAX_MS = 1000,
    QUIET_MS = 3000, /* After so long without a request the pauses are short again. */
    PATIENCE_MIN_MS = 2000,
    PATIENCE_MAX_MS = 60000,
    PATIENCE_FOR_ALL_MS = 3000, /* Added for a list of all topics. */
    STREAK_OF_ONE_BROKER = 4,
    FAILURES_FOR_BOOTSTRAP = 3, /* Each third of the failing requests in a row goes to one. */
    FAILURES_TO_GIVE_UP = 6,
    VERSION_WITHOUT_CREATION = 4,
    VERSION_WITH_EPOCHS = 9, /* Kafka's own client does not trust the epochs of older ones. */
};

static struct foreign_refreshing *refreshing_of(struct list *link)
{
    return container_of(link, struct foreign_refreshing, link);
}

static struct foreign_topic *wanted_of(struct list *link)
{
    return container_of(link, struct foreign_topic, wanted);
}

static int64_t pause_ms(uint32_t count)
{
    return backoff_after(count, PAUSE_FIRST_MS, PAUSE_MAX_MS);
}

static bool is_awaited(const struct foreign_metadata *metadata)
{
    list_each(struct foreign_refreshing, refreshing, &metadata->waiting, link)
        if (!refreshing->is_repeated)
            return true;
    return !list_empty(&metadata->urgent);
}

static bool is_wanted(const struct foreign_metadata *metadata)
{
    return metadata->wants_all || metadata->wants_brokers || !list_empty(&metadata->waiting) ||
           !list_empty(&metadata->urgent) || !list_empty(&metadata->wanted);
}

static void schedule(struct foreign_cluster *cluster)
{
    struct foreign_metadata *metadata = &cluster->metadata;
    if (metadata->is_asking || cluster->is_stopping || !is_wanted(metadata))
        return;
    int64_t since_ms = cluster_now_ms(cluster) - metadata->ended_ms;
    if (since_ms > QUIET_MS)
        metadata->streak = metadata->failures = 0;
    int64_t wait_ms = metadata->failures > 0 ? pause_ms(metadata->failures - 1)
                      : is_awaited(metadata) ? 0
                                             : pause_ms(metadata->streak);
    executor_timer_start(cluster->broker.executor, &metadata->timer, wait_ms - since_ms);
}

void metadata_wait(struct foreign_cluster *cluster, struct foreign_refreshing *refreshing)
{
    list_push(&cluster->metadata.waiting, &refreshing->link);
    schedule(cluster);
}

void metadata_want(struct foreign_cluster *cluster, struct foreign_topic *topic)
{
    if (topic == NULL)
        cluster->metadata.wants_brokers = true;
    else if (list_empty(&topic->wanted))
        list_push(&cluster->metadata.wanted, &topic->wanted);
    schedule(cluster);
}

void metadata_hurry(struct foreign_cluster *cluster)
{
    if (timer_running(&cluster->metadata.timer))
        executor_timer_start(cluster->broker.executor, &cluster->metadata.timer, 0);
}

void metadata_want_all(struct foreign_cluster *cluster)
{
    cluster->metadata.wants_all = true;
    schedule(cluster);
}

/* ---- the answer ---- */

static void waiting_again(struct foreign_metadata *metadata, struct list *link)
{
    list_remove(link);
    list_push(&metadata->waiting, link);
}

/* The topic's part of the answer decides for all who wait for that topic. */
static void topic_answered(struct foreign_metadata *metadata, struct slice name, enum error error)
{
    list_each_safe(struct foreign_refreshing, refreshing, &metadata->served, link) {
        if (refreshing->refresh->subject != FOREIGN_TOPIC ||
            !slice_equals(refreshing->refresh->name, name) || error_is_retriable(error))
            continue;
        refreshing->error = error;
        list_remove(&refreshing->link);
        list_push(&metadata->confirming, &refreshing->link);
    }
}

static enum error topics_take(struct foreign_cluster *cluster,
                              const struct metadata_response *response,
                              const struct topic_source *source)
{
    struct foreign_metadata *metadata = &cluster->metadata;
    if (metadata->lists_all) {
        enum error error = topics_take_all(cluster, response, source);
        if (error == ERROR_NONE)
            metadata->topics_ms = source->asked_ms;
        return error;
    }
    for (uint32_t i = 0; i < response->topics_count && i < metadata->body.topics_count; i++)
        topic_answered(metadata, response->topics[i].name,
                       topic_take(cluster, &response->topics[i], source));
    return ERROR_NONE;
}

static bool lists_node(const struct metadata_response *response, int32_t node_id)
{
    for (uint32_t i = 0; i < response->brokers_count; i++) {
        if (response->brokers[i].node_id == node_id)
            return true;
    }
    return false;
}

/* A fenced broker leaves itself out, and its metadata may be old. */
static bool is_fenced(struct foreign_cluster *cluster, const struct foreign_node *node,
                      const struct metadata_response *response)
{
    if (node->id < 0 || lists_node(response, node->id))
        return false;
    for (uint32_t i = 0; i < response->brokers_count; i++) {
        if (catalog_node_find(cluster->broker.catalog, response->brokers[i].node_id) != NULL)
            return true;
    }
    return false; /* All brokers are new, so only this answer leads to them. */
}

/* A broker without a controller may be cut off. It then lists itself and the old topics for ever,
 * so the other brokers are preferred. True: this is its first such answer, which is not taken. */
static bool isolation_begins(struct foreign_cluster *cluster, struct foreign_node *node,
                             const struct metadata_response *response)
{
    bool was_isolated = node->isolation != 0;
    cluster->names_controller |= response->controller_id >= 0;
    bool is_isolated = cluster->names_controller && response->controller_id < 0;
    node->isolation = is_isolated ? ++cluster->isolations : 0;
    if (!is_isolated || was_isolated)
        return false;
    /* A broker that once failed may be back, and was not needed since. It gets another try. */
    for (struct foreign_node *other = cluster->nodes; other != NULL; other = other->hh.next)
        other->trouble[0] = '\0';
    return true;
}

static enum error answer_take(struct foreign_cluster *cluster, struct foreign_node *node,
                              const struct metadata_response *response)
{
    struct foreign_metadata *metadata = &cluster->metadata;
    struct topic_source source = {.node_id = node->id,
                                  .view = node->view == metadata->view ? node->view : 0,
                                  .asked_ms = metadata->sent_ms,
                                  .has_epochs = node_version(node, API_METADATA, INT16_MAX) >=
                                                VERSION_WITH_EPOCHS};
    const char *unfit = NULL;
    if (response->error_code != 0)
        unfit = "the broker sends its clients back to the bootstrap address";
    else if (response->brokers_count == 0)
        unfit = "the broker does not know its cluster yet";
    else if ((node->id >= 0 || cluster->options.keeps_cluster) &&
             cluster_is_other(cluster, response->cluster_id))
        unfit = "a broker of another cluster answers there";
    else if (is_fenced(cluster, node, response))
        unfit = "the broker is fenced";
    if (unfit != NULL) {
        node_lose(node, unfit);
        return ERROR_LEADER_NOT_AVAILABLE;
    }
    if (isolation_begins(cluster, node, response))
        return ERROR_LEADER_NOT_AVAILABLE;
    cluster_adopt(cluster, response->cluster_id);
    node->users++; /* Other brokers may need its room. */
    enum error error = nodes_take(cluster, response);
    node->users--;
    if (error == ERROR_MALFORMED || error == ERROR_TOO_LARGE) {
        node_lose(node, error == ERROR_MALFORMED ? "the broker advertises no valid address"
                                                 : "the cluster has more than 2048 brokers");
        return ERROR_LEADER_NOT_AVAILABLE;
    }
    if (error == ERROR_NONE) {
        cluster->informant = node->view;
        metadata->brokers_ms = source.asked_ms;
        error = topics_take(cluster, response, &source);
    }
    topics_expire(cluster);
    catalog_mirror_commit(cluster->broker.catalog);
    return error;
}

static void succeeded(struct foreign_metadata *metadata, int64_t took_ms)
{
    metadata->failures = 0;
    /* `took_ms` has no bound, because the machine may have been suspended. */
    int64_t needed_ms = took_ms < PATIENCE_MAX_MS / 2 ? 2 * took_ms : PATIENCE_MAX_MS;
    if (metadata->lists_all || metadata->patience_ms == PATIENCE_MIN_MS)
        metadata->patience_ms = needed_ms;
    else if (needed_ms < metadata->patience_ms / 2)
        metadata->patience_ms /= 2;
    if (metadata->patience_ms < PATIENCE_MIN_MS)
        metadata->patience_ms = PATIENCE_MIN_MS;
    list_each_safe(struct foreign_refreshing, refreshing, &metadata->served, link) {
        if (refreshing->refresh->subject == FOREIGN_TOPIC) {
            refreshing->is_repeated = true;
            waiting_again(metadata, &refreshing->link);
            continue;
        }
        refreshing->error = ERROR_NONE;
        list_remove(&refreshing->link);
        list_push(&metadata->confirming, &refreshing->link);
    }
}

/* Queued topics are dropped, so that a mount without a network stops sending. A request that still
 * lacks its route queues the topic again at its next attempt. */
static void failed(struct foreign_metadata *metadata, enum error error, int64_t took_ms)
{
    metadata->failures++;
    /* The broker has told its versions, so it speaks the protocol: the list is beyond the reader's
     * limit, and would be so again. */
    if (error == ERROR_MALFORMED && metadata->lists_all)
        error = ERROR_TOO_LARGE;
    if (took_ms >= metadata->patience_ms && metadata->patience_ms < PATIENCE_MAX_MS)
        metadata->patience_ms *= 2;
    while (list_take(&metadata->urgent) != NULL || list_take(&metadata->wanted) != NULL) {
    }
    if (!error_is_retriable(error) && error != ERROR_MALFORMED)
        refreshes_end(&metadata->served, error);
    while (!list_empty(&metadata->served))
        waiting_again(metadata, metadata->served.next);
}

static bool start_is_hopeless(const struct foreign_cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->options.bootstrap_count; i++)
        if (!node_is_troubled(&cluster->bootstrap[i]))
            return false;
    return !cluster->has_started && cluster->metadata.failures >= FAILURES_TO_GIVE_UP;
}

static void answered(struct call *call)
{
    struct foreign_cluster *cluster = container_of(call, struct foreign_cluster, metadata.call);
    struct foreign_metadata *metadata = &cluster->metadata;
    struct foreign_node *node = node_at(cluster, call->node_id, call->host, call->port);
    enum error error = cluster->is_stopping ? ERROR_CLOSING : call->error;
    metadata->ended_ms = cluster_now_ms(cluster);
    if (error == ERROR_NONE)
        error = answer_take(cluster, node, call->response);
    if (error == ERROR_NONE)
        succeeded(metadata, metadata->ended_ms - metadata->sent_ms);
    else
        failed(metadata, error, metadata->ended_ms - metadata->sent_ms);
    if (cluster->options.gives_up_early && start_is_hopeless(cluster))
        refreshes_end(&metadata->waiting, ERROR_REQUEST_TIMED_OUT);
    while (list_empty(&metadata->urgent) && !list_empty(&metadata->confirming)) {
        struct foreign_refreshing *refreshing = refreshing_of(metadata->confirming.next);
        refresh_end(refreshing, refreshing->error);
    }
    call_done(call);
    arena_done(&metadata->arena);
    metadata->is_asking = false;
    node->users--;
    cluster->busy--;
    schedule(cluster);
}

/* ---- the request ---- */

static bool name_add(struct foreign_metadata *metadata, struct slice name)
{
    struct metadata_request *body = &metadata->body;
    for (uint32_t i = 0; i < body->topics_count; i++)
        if (slice_equals(body->topics[i].name, name))
            return true;
    if (body->topics == WIRE_EMPTY) {
        void *topics = arena_allocate_array(&metadata->arena, NAMES_MAX, sizeof *body->topics);
        if (topics == NULL)
            return false;
        body->topics = topics;
    }
    struct slice copy =
        body->topics_count < NAMES_MAX ? arena_copy(&metadata->arena, name) : SLICE_NULL;
    if (slice_is_null(copy))
        return false;
    metadata_request_topic_init(&body->topics[body->topics_count]);
    body->topics[body->topics_count++].name = copy;
    return true;
}

/* Names that do not fit, also for want of memory, are left for the next request. */
static void body_fill(struct foreign_metadata *metadata)
{
    bool waits = !list_empty(&metadata->waiting);
    metadata->lists_all =
        list_empty(&metadata->urgent) &&
        (waits ? refreshing_of(metadata->waiting.next)->refresh->subject == FOREIGN_TOPICS
               : metadata->wants_all);
    metadata_request_init(&metadata->body);
    metadata->body.allow_auto_topic_creation = false;
    metadata->body.topics = metadata->lists_all ? NULL : WIRE_EMPTY;
    metadata->wants_brokers = false;
    metadata->wants_all = metadata->wants_all && !metadata->lists_all;
    list_each_safe(struct foreign_refreshing, refreshing, &metadata->waiting, link) {
        const struct foreign_refresh *refresh = refreshing->refresh;
        bool is_served = refresh->subject == FOREIGN_TOPIC
                             ? !metadata->lists_all && name_add(metadata, refresh->name)
                             : metadata->lists_all || refresh->subject == FOREIGN_BROKERS;
        if (is_served) {
            list_remove(&refreshing->link);
            list_push(&metadata->served, &refreshing->link);
        }
    }
    struct list *lists[] = {&metadata->urgent, &metadata->wanted};
    for (size_t i = 0; i < 2; i++)
        while (
            !list_empty(lists[i]) &&
            (metadata->lists_all || name_add(metadata, slice_of(wanted_of(lists[i]->next)->name))))
            (void)list_take(lists[i]);
}

/* One broker is asked as long as it answers, because its answers do not go back in time. Another is
 * asked for a second opinion, and when routes stay doubtful: the first may be cut off. Bootstrap
 * addresses get turns in between, since all brokers may have moved and each takes seconds to fail.
 */
static struct node_choice choice_make(struct foreign_cluster *cluster)
{
    struct foreign_metadata *metadata = &cluster->metadata;
    struct node_choice choice = {.preferred = cluster->informant, .allows_bootstrap = true};
    choice.needs_bootstrap =
        metadata->failures % FAILURES_FOR_BOOTSTRAP == FAILURES_FOR_BOOTSTRAP - 1;
    struct list *topics = list_empty(&metadata->urgent) ? &metadata->wanted : &metadata->urgent;
    const struct foreign_topic *first = list_empty(topics) ? NULL : wanted_of(topics->next);
    if (first != NULL && first->strikes > 0) {
        choice.required = first->listed_by;
        choice.avoided = first->struck_by;
    } else if (!is_awaited(metadata) && (metadata->streak + 1) % STREAK_OF_ONE_BROKER == 0) {
        choice.avoided = cluster->informant;
    }
    return choice;
}

static void ask(struct timer *timer)
{
    struct foreign_cluster *cluster = container_of(timer, struct foreign_cluster, metadata.timer);
    struct foreign_metadata *metadata = &cluster->metadata;
    if (!is_wanted(metadata))
        return;
    struct foreign_node *node = node_choose(cluster, choice_make(cluster));
    metadata->streak += !is_awaited(metadata);
    body_fill(metadata);
    metadata->is_asking = true;
    metadata->view = node->view;
    metadata->sent_ms = cluster_now_ms(cluster);
    node->users++;
    cluster->busy++;
    node_call_init(node, &metadata->call, &cluster->caller, API_METADATA, CALL_CONTROL,
                   metadata->patience_ms + (metadata->lists_all ? PATIENCE_FOR_ALL_MS : 0));
    metadata->call.body = &metadata->body;
    metadata->call.done = answered;
    call_start(cluster->broker.executor, &metadata->call);
}

/* ---- the translation ---- */

/* Leaves the topics that were asked for. The list also lacks those that the user may not see. */
static void list_answered(struct exchange *exchange, struct call *sent)
{
    const struct metadata_request *asked = exchange->asked->body;
    struct metadata_response *response = sent->response;
    struct metadata_response_topic *topics =
        arena_allocate_array(&sent->arena, asked->topics_count, sizeof *topics);
    if (topics == NULL) {
        exchange_end(exchange, ERROR_OUT_OF_MEMORY);
        return;
    }
    for (uint32_t i = 0; i < asked->topics_count; i++) {
        metadata_response_topic_init(&topics[i]);
        topics[i].name = asked->topics[i].name;
        topics[i].error_code = error_to_kafka(ERROR_UNKNOWN_TOPIC_OR_PARTITION);
        for (uint32_t k = 0; k < response->topics_count; k++)
            if (slice_equals(response->topics[k].name, topics[i].name))
                topics[i] = response->topics[k];
    }
    response->topics = topics;
    response->topics_count = asked->topics_count;
    exchange_pass(exchange, sent);
}

/* An old broker makes each topic that it is asked for by name, so it is asked for all topics. In
 * version 0 an empty list means all topics too. */
void metadata_translate(struct exchange *exchange)
{
    static const struct metadata_request all = {.topics = NULL};
    const struct metadata_request *asked = exchange->asked->body;
    int16_t version = exchange_version(exchange, API_METADATA, exchange->asked->version);
    if (version >= VERSION_WITHOUT_CREATION || asked->topics == NULL ||
        (asked->topics_count == 0 && version > 0))
        exchange_send(exchange, API_METADATA, version, asked, exchange_pass);
    else
        exchange_send(exchange, API_METADATA, version, &all, list_answered);
}

/* ---- the start and the end ---- */

void metadata_init(struct foreign_cluster *cluster)
{
    struct foreign_metadata *metadata = &cluster->metadata;
    arena_init(&metadata->arena, BODY_BYTES_MAX);
    list_init(&metadata->waiting);
    list_init(&metadata->served);
    list_init(&metadata->confirming);
    list_init(&metadata->urgent);
    list_init(&metadata->wanted);
    metadata->timer.fire = ask;
    metadata->patience_ms = PATIENCE_MIN_MS;
    metadata->ended_ms = metadata->brokers_ms = metadata->topics_ms = FOREIGN_NEVER_MS;
}

void metadata_stop(struct foreign_cluster *cluster)
{
    struct foreign_metadata *metadata = &cluster->metadata;
    executor_timer_stop(cluster->broker.executor, &metadata->timer);
    refreshes_end(&metadata->waiting, ERROR_CLOSING);
    refreshes_end(&metadata->served, ERROR_CLOSING);
    refreshes_end(&metadata->confirming, ERROR_CLOSING);
}
