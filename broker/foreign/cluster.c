/* SPDX-License-Identifier: Apache-2.0 */
/* Opens and closes a foreign cluster, and finds the broker for a target. */
#include "foreign/cluster.h"

#include "base/assertion.h"
#include "base/crc32c.h"
#include "foreign/watch.h"

#include <stdarg.h>
#include <stdio.h>

enum {
    TEXT_WAIT_MS = 2000, /* A broker that takes longer at the start has no say in is_topicfs. */
    WARNING_BYTES = 640,
};

void cluster_warn(struct foreign_cluster *cluster, struct slice topic, enum error error,
                  const char *format, ...)
{
    char line[WARNING_BYTES];
    va_list arguments;
    if (cluster->options.warn == NULL)
        return;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    cluster->options.warn(cluster->options.context, topic, error, line);
}

/* ---- the cluster's id ---- */

static uint64_t identity_of(struct slice cluster_id)
{
    return (uint64_t)cluster_id.size << 32 | crc32c(0, cluster_id.data, cluster_id.size);
}

bool cluster_is_other(const struct foreign_cluster *cluster, struct slice cluster_id)
{
    return cluster->has_identity && cluster_id.size > 0 &&
           identity_of(cluster_id) != cluster->identity;
}

void cluster_adopt(struct foreign_cluster *cluster, struct slice cluster_id)
{
    struct cluster_name former = cluster->broker.cluster_name;
    bool is_other = cluster_is_other(cluster, cluster_id);
    if (cluster_id.size == 0 || (cluster->has_identity && !is_other))
        return;
    cluster->has_identity = true;
    cluster->identity = identity_of(cluster_id);
    if (!cluster_name_read(cluster_id, &cluster->broker.cluster_name))
        (void)cluster_name_read(slice_of("unprintable"), &cluster->broker.cluster_name);
    if (!is_other)
        return;
    cluster_warn(cluster, SLICE_NULL, ERROR_STALE,
                 "the bootstrap address now belongs to cluster %s and no longer to %s: the mount "
                 "shows the new cluster, and files that were open are stale",
                 cluster->broker.cluster_name.text, former.text);
    cluster->foreign.backend.replacements++;
    topics_clear(cluster);
    coordinators_clear(cluster);
    settings_clear(cluster);
    cluster->feature_count = 0;
    cluster->features_epoch = -1;
    cluster->metadata.topics_ms = FOREIGN_NEVER_MS;
    for (struct foreign_node *node = cluster->nodes; node != NULL; node = node->hh.next)
        node_lose(node, "");
}

/* ---- targets ---- */

static bool is_coordinated(const struct client_target *target)
{
    return target->kind == CLIENT_TO_GROUP || target->kind == CLIENT_TO_TRANSACTION;
}

static int32_t any_broker(struct foreign_cluster *cluster)
{
    struct foreign_node *node =
        node_choose(cluster, (struct node_choice){.preferred = cluster->informant});
    return node == NULL ? -1 : node->id;
}

static int32_t target_node_find(struct broker *broker, const struct client_target *target,
                                enum error *ret_refusal)
{
    *ret_refusal = cluster_of(broker)->is_stopping ? ERROR_CLOSING : ERROR_NONE;
    if (*ret_refusal != ERROR_NONE)
        return -1;
    if (is_coordinated(target))
        return coordinator_find(cluster_of(broker), target, ret_refusal);
    return target->kind == CLIENT_TO_ANY_NODE ? any_broker(cluster_of(broker)) : -1;
}

static int32_t route_of(struct foreign_cluster *cluster, const struct client_target *target)
{
    struct client_route route;
    (void)client_target_find(&cluster->broker, target, &route);
    return route.node_id;
}

static void route_want(struct foreign_cluster *cluster, const struct client_target *target)
{
    if (target->kind != CLIENT_TO_LEADER) {
        metadata_want(cluster, NULL);
        return;
    }
    const struct catalog_topic *topic =
        catalog_topic_find_id(cluster->broker.catalog, &target->topic_id);
    if (topic != NULL)
        metadata_want(cluster, topic_find(cluster, slice_of(topic->name)));
}

static void target_provide(struct broker *broker, const struct client_target *target)
{
    struct foreign_cluster *cluster = cluster_of(broker);
    if (is_coordinated(target))
        coordinator_provide(cluster, target, false);
    else if (route_of(cluster, target) < 0)
        route_want(cluster, target);
}

/* Only the right broker gives these errors. */
static bool confirms_route(enum error error)
{
    return error == ERROR_COORDINATOR_LOAD_IN_PROGRESS || error == ERROR_CONCURRENT_TRANSACTIONS ||
           error == ERROR_UNSTABLE_OFFSET_COMMIT || error == ERROR_OFFSET_NOT_AVAILABLE;
}

static void target_doubt(struct broker *broker, const struct client_target *target,
                         enum error error)
{
    struct foreign_cluster *cluster = cluster_of(broker);
    if (error == ERROR_PENDING) {
        const struct foreign_node *node = node_find(cluster, route_of(cluster, target));
        if (node == NULL || !node_is_silent(node))
            return;
    }
    if (confirms_route(error))
        return;
    if (is_coordinated(target))
        coordinator_provide(cluster, target, true);
    else
        route_want(cluster, target);
}

static bool trouble_add(struct broker *broker, const struct client_target *target,
                        struct text *reason)
{
    struct foreign_cluster *cluster = cluster_of(broker);
    int32_t id = target->kind == CLIENT_TO_ANY_NODE ? -1 : route_of(cluster, target);
    if (id < 0)
        return nodes_trouble_add(cluster, reason);
    const struct foreign_node *node = node_find(cluster, id);
    if (node != NULL)
        return node_trouble_add(node, reason);
    text_add(reason, "the cluster tells no address for broker %d", id);
    return true;
}

static int64_t throttled_ms(struct broker *broker, int32_t node_id)
{
    struct foreign_cluster *cluster = cluster_of(broker);
    const struct foreign_node *node = node_find(cluster, node_id);
    return node == NULL ? 0 : throttle_spent_ms(&node->throttle, cluster_now_ms(cluster));
}

static bool topic_is_denied(struct broker *broker, struct slice name)
{
    const struct foreign_topic *topic = topic_find(cluster_of(broker), name);
    return topic != NULL && topic->is_denied;
}

static enum error watch_start(struct broker *broker, struct foreign_watch *watch)
{
    return watches_add(cluster_of(broker)->watches, watch);
}

/* The cluster refuses the login or lacks the request. */
static bool is_refused_unsent(enum error error)
{
    return error == ERROR_SASL_AUTHENTICATION_FAILED || error == ERROR_UNSUPPORTED_VERSION;
}

static const struct client_backend backend = {
    .node_find = target_node_find,
    .target_provide = target_provide,
    .target_doubt = target_doubt,
    .is_fresh = refresh_is_fresh,
    .refresh_start = refresh_start,
    .refresh_stop = refresh_stop,
    .refresh_soon = refresh_soon,
    .topic_is_denied = topic_is_denied,
    .watch_start = watch_start,
    .watch_stop = watches_remove,
    .trouble_add = trouble_add,
    .throttled_ms = throttled_ms,
    .is_refused_unsent = is_refused_unsent,
    /* Enough for a new connection and its login, and less than a classic member's session. */
    .answer_wait_ms = 8000,
    /* A second Fetch would only queue behind the first. The link itself notices a silent broker. */
    .fetch_grace_ms = 3600000,
};

/* Some services never name a controller. The mount would take that for the lack of a quorum. */
static int32_t controller_id(const struct broker *broker)
{
    struct foreign_cluster *cluster = cluster_of(broker);
    return cluster->names_controller ? cluster->controller_id : any_broker(cluster);
}

/* ---- the start ---- */

static void start_finish(struct timer *timer)
{
    struct foreign_cluster *cluster = container_of(timer, struct foreign_cluster, start_timer);
    for (struct foreign_node *node = cluster->nodes; node != NULL; node = node->hh.next)
        if (node->was_asked && !node->offers_text)
            cluster->foreign.backend.is_topicfs = false;
    cluster->has_started = true;
    refreshes_release(cluster);
    cluster->options.started(cluster->options.context, ERROR_NONE, NULL);
}

void cluster_start_consider(struct foreign_cluster *cluster)
{
    if (!timer_running(&cluster->start_timer))
        return;
    for (struct foreign_node *node = cluster->nodes; node != NULL; node = node->hh.next)
        if (node->is_asking)
            return;
    executor_timer_start(cluster->broker.executor, &cluster->start_timer, 0);
}

static void start_fail(struct foreign_cluster *cluster, enum error error)
{
    struct text reason = {0};
    if (error == ERROR_UNSUPPORTED_VERSION)
        text_add(&reason, "the broker offers no version of Metadata that this client has");
    else if (!nodes_trouble_add(cluster, &reason))
        text_add(&reason, "%s",
                 error == ERROR_REQUEST_TIMED_OUT
                     ? "no bootstrap address has named a broker in time"
                     : error_text(error));
    cluster->options.started(cluster->options.context, error,
                             reason.failed ? error_text(error) : reason.bytes);
    text_done(&reason);
}

static void brokers_known(struct foreign_refresh *refresh, enum error error)
{
    struct foreign_cluster *cluster = container_of(refresh, struct foreign_cluster, start);
    if (error != ERROR_NONE) {
        start_fail(cluster, error);
        return;
    }
    bool is_topicfs = !cluster->options.ignores_text;
    for (uint32_t i = 0; i < cluster->options.bootstrap_count; i++)
        if (cluster->bootstrap[i].was_asked && !cluster->bootstrap[i].offers_text)
            is_topicfs = false;
    cluster->foreign.backend.is_topicfs = is_topicfs;
    for (struct foreign_node *node = cluster->nodes; is_topicfs && node != NULL;
         node = node->hh.next)
        versions_ask(node, CALL_CONTROL);
    cluster->start_timer.fire = start_finish;
    executor_timer_start(cluster->broker.executor, &cluster->start_timer,
                         is_topicfs ? TEXT_WAIT_MS : 0);
}

static enum error prefix_make(struct foreign_cluster *cluster)
{
    char unique[UUID_TEXT_BYTES];
    struct text prefix = {0};
    const char *given = cluster->options.transactional_id;
    struct uuid id = uuid_random(cluster->broker.executor);
    uuid_to_text(&id, unique);
    text_add(&prefix, "%s-%s-", given != NULL ? given : "topicfs-mount", unique);
    cluster->foreign.backend.transactional_prefix = cluster->transactional_prefix = prefix.bytes;
    return prefix.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

static enum error broker_init(struct foreign_cluster *cluster)
{
    struct broker *broker = &cluster->broker;
    struct partition_table_options table = {.executor = broker->executor,
                                            .node_id = FOREIGN_OWN_NODE_ID};
    broker->node_id = FOREIGN_OWN_NODE_ID;
    broker->foreign = &cluster->foreign;
    broker->caller = &cluster->caller;
    broker->controller_id = controller_id;
    enum error error = catalog_new(broker->executor, &broker->catalog);
    if (error != ERROR_NONE)
        return error;
    broker->config = broker->static_config = cluster->config = config_set_new();
    broker->partitions = partition_table_new(&table);
    partition_table_stop(broker->partitions); /* It stays empty, so it needs no timers. */
    return ERROR_NONE;
}

enum error foreign_open(const struct foreign_options *options, struct foreign_cluster **ret_cluster)
{
    ASSERT(options->bootstrap_count > 0);
    struct foreign_cluster *cluster = memory_new(sizeof *cluster);
    cluster->options = *options;
    cluster->foreign.backend = backend;
    cluster->foreign.backend.lanes = &cluster->foreign.lanes;
    cluster->caller.ops = &exchange_caller_ops;
    cluster->broker.executor = options->executor;
    cluster->controller_id = -1;
    cluster->features_epoch = -1;
    cluster->start = (struct foreign_refresh){
        .subject = FOREIGN_BROKERS, .timeout_ms = options->start_timeout_ms, .done = brokers_known};
    list_init(&cluster->exchanges);
    list_init(&cluster->buried);
    list_init(&cluster->early);
    metadata_init(cluster);
    enum error error = broker_init(cluster);
    if (error == ERROR_NONE)
        error = prefix_make(cluster);
    if (error == ERROR_NONE)
        error = nodes_init(cluster);
    if (error == ERROR_NONE) {
        cluster->watches = watches_new(&cluster->broker);
        error = refresh_start(&cluster->broker, &cluster->start);
    }
    if (error != ERROR_NONE) {
        foreign_free(cluster);
        return error;
    }
    *ret_cluster = cluster;
    return ERROR_NONE;
}

struct broker *foreign_broker(struct foreign_cluster *cluster)
{
    return &cluster->broker;
}

/* ---- the end ---- */

void foreign_stop(struct foreign_cluster *cluster)
{
    if (cluster == NULL || cluster->is_stopping)
        return;
    cluster->is_stopping = true;
    cluster->broker.stopping = true;
    refresh_stop(&cluster->broker, &cluster->start);
    executor_timer_stop(cluster->broker.executor, &cluster->start_timer);
    watches_stop(cluster->watches);
    refreshes_end(&cluster->early, ERROR_CLOSING);
    metadata_stop(cluster);
    coordinators_clear(cluster);
    settings_clear(cluster);
    exchanges_stop(cluster);
    for (struct foreign_node *node = cluster->nodes; node != NULL; node = node->hh.next)
        if (node->is_asking)
            call_cancel(&node->question);
    for (uint32_t i = 0; i < cluster->options.bootstrap_count; i++)
        if (cluster->bootstrap[i].is_asking)
            call_cancel(&cluster->bootstrap[i].question);
}

bool foreign_is_idle(const struct foreign_cluster *cluster)
{
    return cluster == NULL || (cluster->busy == 0 && list_empty(&cluster->exchanges) &&
                               watches_are_idle(cluster->watches));
}

void foreign_free(struct foreign_cluster *cluster)
{
    if (cluster == NULL)
        return;
    ASSERT(foreign_is_idle(cluster));
    watches_free(cluster->watches);
    topics_clear(cluster);
    nodes_done(cluster);
    (void)partition_table_close(cluster->broker.partitions, false);
    catalog_free(cluster->broker.catalog);
    config_set_free(cluster->config);
    memory_free(cluster->transactional_prefix);
    memory_free(cluster);
}
