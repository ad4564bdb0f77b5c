/* SPDX-License-Identifier: Apache-2.0 */
/* The brokers and the bootstrap addresses: where they are, and which of them answer. */
#include "foreign/cluster.h"

#include "base/assertion.h"
#include "catalog/mirror.h"

#include <stdio.h>
#include <sys/param.h>

enum { SILENT_MS = 1500, TROUBLES_SHOWN = 3, TROUBLE_FRESH_MS = 2000 };

static void node_init(struct foreign_cluster *cluster, struct foreign_node *node, int32_t id)
{
    node->cluster = cluster;
    node->id = id;
    node->view = ++cluster->views;
    node->failed_ms = FOREIGN_NEVER_MS;
    node->asking_version = FOREIGN_ASKING_VERSION;
    list_init(&node->waiting);
}

enum error nodes_init(struct foreign_cluster *cluster)
{
    const struct foreign_options *options = &cluster->options;
    cluster->answered_ms = FOREIGN_NEVER_MS;
    cluster->salt = executor_random(options->executor);
    cluster->bootstrap =
        memory_allocate_array(options->bootstrap_count, sizeof *cluster->bootstrap);
    if (cluster->bootstrap == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < options->bootstrap_count; i++) {
        node_init(cluster, &cluster->bootstrap[i], -1);
        cluster->bootstrap[i].address = options->bootstrap[i];
    }
    return ERROR_NONE;
}

void nodes_done(struct foreign_cluster *cluster)
{
    struct foreign_node *node = cluster->nodes;
    HASH_CLEAR(hh, cluster->nodes);
    for (struct foreign_node *next; node != NULL; node = next) {
        next = node->hh.next;
        memory_free(node);
    }
    memory_free(cluster->bootstrap);
}

struct foreign_node *node_find(struct foreign_cluster *cluster, int32_t id)
{
    struct foreign_node *node;
    HASH_FIND(hh, cluster->nodes, &id, sizeof id, node);
    return node;
}

struct foreign_node *node_at(struct foreign_cluster *cluster, int32_t id, const char *host,
                             uint16_t port)
{
    if (id >= 0 || host == NULL)
        return node_find(cluster, id);
    for (uint32_t i = 0; i < cluster->options.bootstrap_count; i++) {
        struct foreign_node *node = &cluster->bootstrap[i];
        if (node->address.port == port && strcmp(node->address.host, host) == 0)
            return node;
    }
    return NULL;
}

bool foreign_address_find(struct foreign_cluster *cluster, int32_t node_id,
                          struct foreign_address *ret_address)
{
    const struct foreign_node *node = node_find(cluster, node_id);
    if (node != NULL)
        *ret_address = node->address;
    return node != NULL;
}

/* ---- the cluster's list ---- */

static bool is_listed(const struct foreign_node *node)
{
    return node->list_round == node->cluster->node_round;
}

static bool is_printable(struct slice text)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] < ' ' || text.data[i] == 0x7f)
            return false;
    return true;
}

/* A broker that has left the list is kept while there is room, because the list may be stale. */
static bool room_make(struct foreign_cluster *cluster)
{
    if (HASH_COUNT(cluster->nodes) < FOREIGN_NODES_MAX)
        return true;
    for (struct foreign_node *node = cluster->nodes; node != NULL; node = node->hh.next) {
        if (node->users == 0 && catalog_node_find(cluster->broker.catalog, node->id) == NULL) {
            HASH_DEL(cluster->nodes, node);
            memory_free(node);
            return true;
        }
    }
    return false;
}

enum error node_learn(struct foreign_cluster *cluster, int32_t id, struct slice host, int32_t port)
{
    if (id < 0 || host.size == 0 || host.size >= FOREIGN_HOST_BYTES || !is_printable(host) ||
        port <= 0 || port > UINT16_MAX)
        return ERROR_MALFORMED;
    struct foreign_node *node = node_find(cluster, id);
    if (node == NULL) {
        if (!room_make(cluster))
            return ERROR_TOO_LARGE;
        node = memory_new(sizeof *node);
        node_init(cluster, node, id);
        HASH_ADD(hh, cluster->nodes, id, sizeof node->id, node);
        if (node->hh.tbl == NULL) {
            memory_free(node);
            return ERROR_OUT_OF_MEMORY;
        }
    }
    if (node->address.port == port && slice_equals_text(host, node->address.host))
        return ERROR_NONE;
    node->address = (struct foreign_address){.port = (uint16_t)port};
    memcpy(node->address.host, host.data, host.size);
    node_lose(node, "");
    return ERROR_NONE;
}

static enum error node_take(struct foreign_cluster *cluster,
                            const struct metadata_response_broker *broker)
{
    enum error error = node_learn(cluster, broker->node_id, broker->host, broker->port);
    if (error != ERROR_NONE)
        return error;
    struct catalog_node shown = {.id = broker->node_id, .port = broker->port};
    memcpy(shown.host, broker->host.data, broker->host.size);
    if (is_printable(broker->rack))
        (void)snprintf(shown.rack, sizeof shown.rack, "%.*s", SLICE_PRINT(broker->rack));
    return catalog_mirror_node(cluster->broker.catalog, &shown);
}

enum error nodes_take(struct foreign_cluster *cluster, const struct metadata_response *response)
{
    uint32_t taken = 0;
    if (response->brokers_count > FOREIGN_NODES_MAX / 2)
        return ERROR_TOO_LARGE;
    for (uint32_t i = 0; i < response->brokers_count; i++) {
        enum error error = node_take(cluster, &response->brokers[i]);
        if (error != ERROR_NONE && error != ERROR_MALFORMED)
            return error;
        taken += error == ERROR_NONE;
    }
    if (taken == 0)
        return ERROR_MALFORMED;
    cluster->node_round++;
    for (uint32_t i = 0; i < response->brokers_count; i++) {
        struct foreign_node *node = node_find(cluster, response->brokers[i].node_id);
        if (node != NULL)
            node->list_round = cluster->node_round;
    }
    for (struct foreign_node *node = cluster->nodes; node != NULL; node = node->hh.next)
        if (!is_listed(node))
            catalog_mirror_node_remove(cluster->broker.catalog, node->id);
    cluster->controller_id = response->controller_id;
    return ERROR_NONE;
}

/* ---- calls and their failures ---- */

static void trouble_set(struct foreign_node *node, const char *reason)
{
    (void)snprintf(node->trouble, sizeof node->trouble, "%s", reason);
    node->answers = false;
    node->failed_ms = reason[0] == '\0' ? FOREIGN_NEVER_MS : cluster_now_ms(node->cluster);
}

void node_lose(struct foreign_node *node, const char *reason)
{
    trouble_set(node, reason);
    node->is_known = false;
    node->view = ++node->cluster->views;
}

void foreign_link_report(struct foreign_cluster *cluster, int32_t node_id, const char *host,
                         uint16_t port, const char *reason)
{
    struct foreign_node *node = node_at(cluster, node_id, host, port);
    if (node != NULL && reason != NULL)
        node_lose(node, reason);
    else if (node != NULL)
        node->trouble[0] = '\0';
}

void foreign_link_throttle(struct foreign_cluster *cluster, int32_t node_id, const char *host,
                           uint16_t port, const struct api *api, int64_t ms)
{
    struct foreign_node *node = node_at(cluster, node_id, host, port);
    int64_t now_ms = cluster_now_ms(cluster);
    char notice[THROTTLE_NOTICE_BYTES];
    if (node == NULL)
        return;
    throttle_add(&node->throttle, now_ms, ms);
    if (throttle_notice(&node->throttle, now_ms, api, ms, notice))
        cluster_warn(cluster, SLICE_NULL, ERROR_THROTTLING_QUOTA_EXCEEDED, "%s:%u: %s", host, port,
                     notice);
}

void node_call_init(struct foreign_node *node, struct call *call, struct caller *caller,
                    enum api_key key, enum call_channel channel, int64_t timeout_ms)
{
    call_init(call, caller, api_find((int16_t)key), node->id, channel, timeout_ms);
    if (node->id < 0) {
        call->host = node->address.host;
        call->port = node->address.port;
    }
}

void node_call_start(struct foreign_node *node, struct call *call)
{
    if (call->lane == 0 && node->unanswered++ == 0)
        node->silent_since_ms = cluster_now_ms(node->cluster);
    call_start(node->cluster->broker.executor, call);
}

void node_call_ended(struct foreign_node *node, const struct call *call)
{
    enum error error = call->error;
    node->unanswered -= call->lane == 0;
    if (error == ERROR_NONE) {
        trouble_set(node, "");
        node->answers = true;
        node->silent_since_ms = node->cluster->answered_ms = cluster_now_ms(node->cluster);
        return;
    }
    bool is_lost = error == ERROR_NETWORK || error == ERROR_MALFORMED;
    bool is_late = error == ERROR_REQUEST_TIMED_OUT && call->lane == 0;
    if (!is_lost && !is_late && error != ERROR_LEADER_NOT_AVAILABLE &&
        error != ERROR_SASL_AUTHENTICATION_FAILED)
        return;
    if (node->trouble[0] != '\0') /* The link has told the cause, which says more. */
        node->failed_ms = cluster_now_ms(node->cluster);
    else if (is_lost)
        node_lose(node, error == ERROR_NETWORK ? "the connection was lost"
                                               : "the answer is not of Kafka's protocol");
    else
        trouble_set(node, error == ERROR_SASL_AUTHENTICATION_FAILED ? error_text(error)
                                                                    : "no answer in time");
}

bool node_is_silent(const struct foreign_node *node)
{
    int64_t since_ms = MAX(node->silent_since_ms, node->throttle.until_ms);
    return node->unanswered > 0 && cluster_now_ms(node->cluster) - since_ms >= SILENT_MS;
}

bool node_is_troubled(const struct foreign_node *node)
{
    return node->trouble[0] != '\0' || node_is_silent(node);
}

bool node_trouble_add(const struct foreign_node *node, struct text *reason)
{
    bool is_ipv6 = strchr(node->address.host, ':') != NULL;
    bool is_throttled = throttle_left_ms(&node->throttle, cluster_now_ms(node->cluster)) > 0;
    if (node->trouble[0] == '\0' && node->unanswered == 0)
        return false;
    if (node->id >= 0)
        text_add(reason, "broker %d at ", node->id);
    text_add(reason, "%s%s%s:%u: %s", is_ipv6 ? "[" : "", node->address.host, is_ipv6 ? "]" : "",
             node->address.port,
             node->trouble[0] != '\0' ? node->trouble
             : is_throttled           ? "a quota delays this client"
                                      : "no answer in time");
    return true;
}

/* While another node answers, a failed one is not tried again, so it may be back for long. */
static bool trouble_is_outdated(const struct foreign_node *node)
{
    return node->unanswered == 0 && node->failed_ms + TROUBLE_FRESH_MS < node->cluster->answered_ms;
}

static void trouble_list(const struct foreign_node *node, struct text *reason, uint32_t *count)
{
    bool has_failed = node_is_troubled(node) || (node->unanswered > 0 && !node->answers);
    if (!has_failed || trouble_is_outdated(node) || *count >= TROUBLES_SHOWN)
        return;
    if ((*count)++ > 0)
        text_add(reason, "; ");
    (void)node_trouble_add(node, reason);
}

bool nodes_trouble_add(struct foreign_cluster *cluster, struct text *reason)
{
    uint32_t count = 0;
    for (struct foreign_node *node = cluster->nodes; node != NULL; node = node->hh.next)
        if (is_listed(node))
            trouble_list(node, reason, &count);
    for (uint32_t i = 0; i < cluster->options.bootstrap_count; i++)
        trouble_list(&cluster->bootstrap[i], reason, &count);
    return count > 0;
}

/* ---- choosing one ---- */

enum rank {
    RANK_REQUIRED,
    RANK_ANSWERS,
    RANK_BOOTSTRAP_ANSWERS, /* Before RANK_UNTRIED: advertised addresses may lead nowhere. */
    RANK_UNTRIED,
    RANK_ISOLATED,
    RANK_AVOIDED,
    RANK_BOOTSTRAP_UNTRIED,
    RANK_TROUBLED,
};

static enum rank rank_of(const struct foreign_node *node, const struct node_choice *choice)
{
    if (node_is_troubled(node))
        return RANK_TROUBLED;
    if (node->isolation != 0)
        return RANK_ISOLATED;
    if (node->view == choice->required)
        return RANK_REQUIRED;
    /* A bootstrap address may be the avoided broker under another name. */
    if (node->view == choice->avoided || (node->id < 0 && node->answers && choice->avoided != 0))
        return RANK_AVOIDED;
    if (node->id < 0)
        return node->answers ? RANK_BOOTSTRAP_ANSWERS : RANK_BOOTSTRAP_UNTRIED;
    return node->answers ? RANK_ANSWERS : RANK_UNTRIED;
}

static int64_t failed_ms_of(const struct foreign_node *node)
{
    return node_is_silent(node) ? INT64_MAX : node->failed_ms;
}

static uint64_t lot_of(const struct foreign_node *node)
{
    return ((uint64_t)node->id ^ node->cluster->salt) * UINT64_C(0x9e3779b97f4a7c15);
}

static bool is_better(const struct foreign_node *node, const struct foreign_node *best,
                      const struct node_choice *choice)
{
    if (best == NULL)
        return true;
    enum rank rank = rank_of(node, choice), best_rank = rank_of(best, choice);
    if (rank != best_rank)
        return rank < best_rank;
    if (rank == RANK_TROUBLED) /* So each gets its turn. */
        return failed_ms_of(node) < failed_ms_of(best);
    if (rank == RANK_ISOLATED)
        return node->isolation < best->isolation;
    if (node->view == choice->preferred || best->view == choice->preferred)
        return node->view == choice->preferred;
    return lot_of(node) < lot_of(best);
}

struct foreign_node *node_choose(struct foreign_cluster *cluster, struct node_choice choice)
{
    struct foreign_node *best = NULL;
    for (struct foreign_node *node = cluster->nodes; node != NULL; node = node->hh.next)
        if (!choice.needs_bootstrap && is_listed(node) && is_better(node, best, &choice))
            best = node;
    for (uint32_t i = 0; choice.allows_bootstrap && i < cluster->options.bootstrap_count; i++) {
        struct foreign_node *node = &cluster->bootstrap[i];
        bool is_repeated = node_at(cluster, -1, node->address.host, node->address.port) != node;
        if (!is_repeated && is_better(node, best, &choice))
            best = node;
    }
    return best;
}
