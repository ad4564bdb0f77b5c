/* SPDX-License-Identifier: Apache-2.0 */
/* Decides what a Metadata answer changes in the catalog. Brokers lag behind their controller, so an
 * answer that takes something back (a topic, partitions, a leader epoch) is a strike, and counts
 * only when it is confirmed. */
#include "base/assertion.h"
#include "catalog/mirror.h"
#include "foreign/cluster.h"

enum {
    LAG_MS = 5000,     /* Two brokers are not expected to lag by more. */
    BURIED_MS = 30000, /* A deleted topic that is listed for longer has come back. */
    STRIKES_URGENT = 3,
};

struct foreign_topic *topic_find(struct foreign_cluster *cluster, struct slice name)
{
    struct foreign_topic *topic = NULL;
    if (name.size > 0 && name.size <= TOPIC_NAME_BYTES_MAX)
        HASH_FIND(hh, cluster->topics, name.data, (unsigned)name.size, topic);
    return topic;
}

struct uuid foreign_topic_id(struct broker *broker, struct slice name)
{
    const struct foreign_topic *topic = topic_find(cluster_of(broker), name);
    return topic != NULL ? topic->id : UUID_ZERO;
}

static const struct catalog_topic *shown_of(struct foreign_cluster *cluster,
                                            const struct foreign_topic *topic)
{
    return catalog_topic_find(cluster->broker.catalog, slice_of(topic->name));
}

bool topic_is_mirrored(const struct foreign_cluster *cluster, struct slice name)
{
    const struct foreign_options *options = &cluster->options;
    return topic_name_valid(name) &&
           (options->hides_topic == NULL || !options->hides_topic(options->context, name));
}

/* It begins as a buried one, so that it expires if it never enters the catalog. */
static struct foreign_topic *topic_get(struct foreign_cluster *cluster, struct slice name)
{
    struct foreign_topic *topic = topic_find(cluster, name);
    if (topic != NULL)
        return topic;
    topic = memory_allocate(sizeof *topic + name.size + 1);
    if (topic == NULL)
        return NULL;
    memcpy(topic->name, name.data, name.size);
    HASH_ADD_KEYPTR(hh, cluster->topics, topic->name, (unsigned)name.size, topic);
    if (topic->hh.tbl == NULL) {
        memory_free(topic);
        return NULL;
    }
    topic->described_ms = topic->deleted_ms = FOREIGN_NEVER_MS;
    list_init(&topic->wanted);
    list_push(&cluster->buried, &topic->buried);
    return topic;
}

static void topic_bury(struct foreign_cluster *cluster, struct foreign_topic *topic,
                       uint64_t missed_by)
{
    const struct catalog_topic *shown = shown_of(cluster, topic);
    cluster->made_up_count -= topic->is_made_up;
    topic->deleted_id = topic->id;
    topic->deleted_ms = cluster_now_ms(cluster);
    topic->missed_by = missed_by;
    topic->id = UUID_ZERO;
    topic->is_made_up = topic->is_denied = false;
    topic->strikes = 0;
    list_remove(&topic->wanted);
    list_remove(&topic->buried);
    list_push(&cluster->buried, &topic->buried);
    if (shown != NULL)
        catalog_mirror_topic_remove(cluster->broker.catalog, shown);
}

static void topic_free(struct foreign_cluster *cluster, struct foreign_topic *topic)
{
    ASSERT(cluster->topics != NULL);
    list_remove(&topic->wanted);
    list_remove(&topic->buried);
    HASH_DEL(cluster->topics, topic);
    memory_free(topic);
}

void topics_expire(struct foreign_cluster *cluster)
{
    list_each_safe(struct foreign_topic, topic, &cluster->buried, buried) {
        if (cluster_now_ms(cluster) - topic->deleted_ms < BURIED_MS)
            return;
        topic_free(cluster, topic);
    }
}

void topics_clear(struct foreign_cluster *cluster)
{
    for (struct foreign_topic *topic = cluster->topics, *next; topic != NULL; topic = next) {
        next = topic->hh.next;
        topic_bury(cluster, topic, 0);
        topic_free(cluster, topic);
    }
}

void topic_note_deleted(struct foreign_cluster *cluster, struct slice name)
{
    struct foreign_topic *topic = topic_find(cluster, name);
    if (topic == NULL || shown_of(cluster, topic) == NULL)
        return;
    topic_bury(cluster, topic, 0);
    catalog_mirror_commit(cluster->broker.catalog);
}

void topic_note_created(struct foreign_cluster *cluster, struct slice name, const struct uuid *id)
{
    struct foreign_topic *topic = topic_find(cluster, name);
    if (topic == NULL)
        return;
    if (!uuid_is_zero(id) && !uuid_is_zero(&topic->id) && !uuid_equals(id, &topic->id))
        topic_note_deleted(cluster, name);
    if (uuid_is_zero(&topic->deleted_id)) /* The new topic cannot be told from the deleted one. */
        topic->deleted_ms = FOREIGN_NEVER_MS;
}

static bool is_lately_deleted(struct foreign_cluster *cluster, const struct foreign_topic *topic)
{
    return topic != NULL && cluster_now_ms(cluster) - topic->deleted_ms < BURIED_MS;
}

bool topic_may_linger(struct foreign_cluster *cluster, struct slice name)
{
    const struct foreign_topic *topic = topic_find(cluster, name);
    return is_lately_deleted(cluster, topic) && topic->missed_by == 0 &&
           shown_of(cluster, topic) == NULL;
}

/* ---- answers that take something back ---- */

static void ask_again(struct foreign_cluster *cluster, struct foreign_topic *topic)
{
    struct foreign_metadata *metadata = &cluster->metadata;
    list_remove(&topic->wanted);
    list_push(topic->strikes < STRIKES_URGENT ? &metadata->urgent : &metadata->wanted,
              &topic->wanted);
}

static bool is_witness(const struct foreign_topic *topic, const struct topic_source *source)
{
    return source->view != 0 && source->view == topic->listed_by;
}

/* True: the answer is confirmed. Otherwise the cluster is asked again. */
static bool strike(struct foreign_cluster *cluster, struct foreign_topic *topic,
                   const struct topic_source *source, bool may_confirm)
{
    int64_t now_ms = cluster_now_ms(cluster);
    if (topic->strikes == 0 || now_ms - topic->last_strike_ms > BURIED_MS) {
        topic->strikes = 0;
        topic->first_strike_ms = now_ms;
        topic->struck_by_id = -1;
    }
    bool is_second_opinion = catalog_node_count(cluster->broker.catalog) == 1
                                 ? topic->strikes > 0
                                 : topic->struck_by_id >= 0 && source->node_id >= 0 &&
                                       source->node_id != topic->struck_by_id;
    bool is_settled = source->asked_ms - topic->changed_ms >= LAG_MS;
    bool has_lasted = topic->strikes >= STRIKES_URGENT && now_ms - topic->first_strike_ms >= LAG_MS;
    if (may_confirm &&
        (is_witness(topic, source) || (is_second_opinion && is_settled) || has_lasted))
        return true;
    topic->strikes++;
    topic->last_strike_ms = now_ms;
    topic->struck_by = source->view;
    if (source->node_id >= 0)
        topic->struck_by_id = source->node_id;
    ask_again(cluster, topic);
    return false;
}

static void topic_missed(struct foreign_cluster *cluster, struct foreign_topic *topic,
                         const struct topic_source *source)
{
    if (topic == NULL)
        return;
    topic->described_ms = source->asked_ms;
    if (shown_of(cluster, topic) == NULL)
        topic->missed_by = source->view;
    else if (strike(cluster, topic, source, true))
        topic_bury(cluster, topic, source->view);
}

/* Open files stay valid, because the right may be given back. The leaders refuse their requests. */
static void topic_denied(struct foreign_cluster *cluster, struct foreign_topic *topic,
                         const struct topic_source *source)
{
    if (topic == NULL || shown_of(cluster, topic) == NULL)
        return;
    topic->is_denied = true;
    topic->strikes = 0;
    topic->described_ms = source->asked_ms;
}

/* ---- answers with partitions ---- */

struct taking {
    const struct metadata_response_topic *answer;
    const struct metadata_response_partition **by_index;
    bool has_epochs;
    bool lowers_epochs;
    bool has_changed;
};

/* LEADER_NOT_AVAILABLE: partitions are missing, as they are while a topic is being made. */
static enum error partitions_sort(struct taking *taking)
{
    uint32_t count = taking->answer->partitions_count;
    if (count == 0)
        return ERROR_LEADER_NOT_AVAILABLE;
    if (count > CATALOG_TOPIC_PARTITIONS_MAX)
        return ERROR_TOO_LARGE;
    taking->by_index = memory_allocate_array(count, sizeof(struct metadata_response_partition *));
    if (taking->by_index == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < count; i++) {
        int32_t index = taking->answer->partitions[i].partition_index;
        if (index >= 0 && (uint32_t)index >= count)
            return ERROR_LEADER_NOT_AVAILABLE;
        if (index < 0 || taking->by_index[index] != NULL)
            return ERROR_MALFORMED;
        taking->by_index[index] = &taking->answer->partitions[i];
    }
    return ERROR_NONE;
}

static int32_t epoch_of(const struct taking *taking, int32_t index)
{
    int32_t epoch = taking->by_index[index]->leader_epoch;
    return taking->has_epochs && epoch >= 0 ? epoch : -1;
}

static bool is_older(const struct taking *taking, const struct catalog_partition *partition)
{
    int32_t epoch = epoch_of(taking, partition->index);
    return epoch >= 0 && epoch < partition->leader_epoch;
}

static bool has_older_leader(struct foreign_cluster *cluster, const struct catalog_topic *shown,
                             const struct taking *taking)
{
    struct catalog_partition partition;
    for (int32_t i = 0; catalog_partition_find(cluster->broker.catalog, shown, i, &partition); i++)
        if (taking->by_index[i]->leader_id >= 0 && is_older(taking, &partition))
            return true;
    return false;
}

static uint32_t ids_copy(int32_t *to, const int32_t *from, uint32_t count)
{
    uint32_t kept = count < CATALOG_REPLICAS_MAX ? count : CATALOG_REPLICAS_MAX;
    if (kept > 0)
        memcpy(to, from, kept * sizeof *to);
    return kept;
}

static void partition_update(void *context, struct catalog_partition *partition)
{
    struct taking *taking = context;
    const struct metadata_response_partition *answer = taking->by_index[partition->index];
    if (is_older(taking, partition) && !taking->lowers_epochs)
        return;
    int32_t epoch = epoch_of(taking, partition->index);
    if (epoch != partition->leader_epoch || partition->replica_count == 0)
        taking->has_changed = true;
    partition->leader = answer->leader_id < 0 ? -1 : answer->leader_id;
    partition->leader_epoch = epoch;
    partition->replica_count =
        ids_copy(partition->replicas, answer->replica_nodes, answer->replica_nodes_count);
    partition->isr_count = ids_copy(partition->isr, answer->isr_nodes, answer->isr_nodes_count);
}

static enum error topic_show(struct foreign_cluster *cluster, struct foreign_topic *topic,
                             struct taking *taking)
{
    const struct metadata_response_topic *answer = taking->answer;
    struct catalog *catalog = cluster->broker.catalog;
    const struct catalog_topic *shown = shown_of(cluster, topic);
    bool makes_up = shown == NULL && (uuid_is_zero(&answer->topic_id) ||
                                      catalog_topic_find_id(catalog, &answer->topic_id) != NULL);
    struct reported_topic mirrored = {.name = answer->name,
                                      .id = shown != NULL ? shown->id
                                            : makes_up    ? uuid_random(cluster->broker.executor)
                                                          : answer->topic_id,
                                      .is_internal =
                                          answer->is_internal || strncmp(topic->name, "__", 2) == 0,
                                      .seen_ms = executor_wall_clock_ms(cluster->broker.executor),
                                      .partition_count = answer->partitions_count,
                                      .update = partition_update,
                                      .context = taking};
    enum error error = catalog_mirror_topic(catalog, &mirrored);
    if (error != ERROR_NONE)
        return error;
    if (makes_up) {
        topic->is_made_up = true;
        cluster->made_up_count++;
    }
    if (!uuid_is_zero(&answer->topic_id))
        topic->id = answer->topic_id;
    if (taking->has_changed)
        topic->changed_ms = cluster_now_ms(cluster);
    list_remove(&topic->buried);
    return ERROR_NONE;
}

static bool differ(const struct uuid *a, const struct uuid *b)
{
    return !uuid_is_zero(a) && !uuid_is_zero(b) && !uuid_equals(a, b);
}

/* Whether the answer shows a topic that is known to be deleted. */
static bool is_left_over(struct foreign_cluster *cluster, const struct foreign_topic *topic,
                         const struct uuid *id, const struct topic_source *source)
{
    if (!is_lately_deleted(cluster, topic) || differ(id, &topic->deleted_id))
        return false;
    if (shown_of(cluster, topic) != NULL)
        return differ(id, &topic->id) && !uuid_is_zero(&topic->deleted_id);
    return source->view == 0 || source->view != topic->missed_by;
}

static enum error topic_listed(struct foreign_cluster *cluster, struct foreign_topic *topic,
                               struct taking *taking, const struct topic_source *source)
{
    const struct metadata_response_topic *answer = taking->answer;
    const struct catalog_topic *shown = shown_of(cluster, topic);
    topic->described_ms = source->asked_ms;
    topic->is_denied = false;
    if (is_left_over(cluster, topic, &answer->topic_id, source))
        return ERROR_NONE;
    bool is_another = shown != NULL && (differ(&answer->topic_id, &topic->id) ||
                                        answer->partitions_count < shown->partition_count);
    if (is_another || (shown != NULL && has_older_leader(cluster, shown, taking))) {
        if (!strike(cluster, topic, source, true))
            return is_another ? ERROR_NONE : topic_show(cluster, topic, taking);
        /* Without ids, epochs that begin again are the only sign of another topic. */
        if (is_another || (uuid_is_zero(&topic->id) && is_witness(topic, source)))
            topic_bury(cluster, topic, source->view);
        taking->lowers_epochs = true;
    }
    enum error error = topic_show(cluster, topic, taking);
    if (error == ERROR_NONE) {
        topic->strikes = 0;
        topic->listed_by = source->view;
    }
    return error;
}

enum error topic_take(struct foreign_cluster *cluster, const struct metadata_response_topic *answer,
                      const struct topic_source *source)
{
    enum error error = error_from_kafka(answer->error_code);
    if (!topic_is_mirrored(cluster, answer->name))
        return ERROR_NONE;
    if (error == ERROR_UNKNOWN_TOPIC_OR_PARTITION || error == ERROR_INVALID_TOPIC) {
        topic_missed(cluster, topic_find(cluster, answer->name), source);
        return ERROR_NONE;
    }
    if (error == ERROR_TOPIC_AUTHORIZATION_FAILED)
        topic_denied(cluster, topic_find(cluster, answer->name), source);
    if (error != ERROR_NONE && error != ERROR_LEADER_NOT_AVAILABLE)
        return error;
    struct taking taking = {.answer = answer, .has_epochs = source->has_epochs};
    error = partitions_sort(&taking);
    if (error == ERROR_NONE) {
        struct foreign_topic *topic = topic_get(cluster, answer->name);
        error = topic == NULL ? ERROR_OUT_OF_MEMORY : topic_listed(cluster, topic, &taking, source);
    }
    memory_free(taking.by_index);
    return error;
}

enum error topics_take_all(struct foreign_cluster *cluster,
                           const struct metadata_response *response,
                           const struct topic_source *source)
{
    uint32_t left_out = 0;
    struct slice example = SLICE_NULL;
    cluster->topic_round++;
    for (uint32_t i = 0; i < response->topics_count; i++) {
        struct slice name = response->topics[i].name;
        enum error error = topic_take(cluster, &response->topics[i], source);
        if (error == ERROR_OUT_OF_MEMORY)
            return error;
        if ((error == ERROR_MALFORMED || error == ERROR_TOO_LARGE || !topic_name_valid(name)) &&
            left_out++ == 0)
            example = name;
        struct foreign_topic *topic = topic_find(cluster, name);
        if (topic != NULL)
            topic->list_round = cluster->topic_round;
    }
    if (left_out > 0)
        cluster_warn(cluster, example, ERROR_INVALID_TOPIC,
                     "%u topics are left out: a topic needs a name that Kafka allows, and at most "
                     "%d partitions that are numbered from 0",
                     left_out, CATALOG_TOPIC_PARTITIONS_MAX);
    /* The list also lacks topics that this user may not describe. Only a question by name tells. */
    for (struct foreign_topic *topic = cluster->topics; topic != NULL; topic = topic->hh.next)
        if (topic->list_round != cluster->topic_round && !topic->is_denied &&
            shown_of(cluster, topic) != NULL)
            (void)strike(cluster, topic, source, false);
    return ERROR_NONE;
}
