/* SPDX-License-Identifier: Apache-2.0 */
/* Reads each replica of each partition, from the highest start among them. Checked:
 *
 *   all have the same records, and the same aborted and open transactions
 *   of a compacted log, all have the same latest committed value for each key
 *   a replica's index of transactions agrees with the markers in its log
 *
 * This shares no code with the product's own comparison. */
#include "sim/cluster_contents.h"

#include "base/arena.h"
#include "base/assertion.h"
#include "catalog/ids.h"
#include "log/tier.h"
#include "record/walk.h"
#include "sim/process_memory.h"
#include "sim/simulated_file.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { READ_BYTES = 1 << 20, PATIENCE_MS = 180000, TURN_MS = 130 };

static const char *const fate_texts[] = {"committed", "aborted", "open"};

struct holder {
    struct cluster_node *node;
    struct log *log; /* NULL: nothing was ever stored. */
    struct contents contents;
};

/* One attempt at one partition. No time passes during it. */
struct comparing {
    struct cluster *cluster;
    const char *topic;
    int32_t index;
    const struct contents_owed *owed; /* May be NULL. */
    bool is_compacted;
    int64_t start, end;
    struct holder holders[CATALOG_REPLICAS_MAX];
    uint32_t count;
};

uint64_t content_hash(struct slice bytes)
{
    return slice_is_null(bytes) ? 0 : simulated_hash(1, bytes.data, bytes.size) | UINT64_C(1) << 63;
}

void contents_add(struct contents *contents, const struct content *content)
{
    if (contents->count == contents->capacity) {
        contents->capacity = 2 * contents->capacity + 64;
        contents->each = simulation_resize(contents->each, contents->capacity * sizeof *content);
    }
    contents->each[contents->count++] = *content;
}

/* ---- reading ---- */

static bool is_lost(const struct comparing *comparing, int64_t offset)
{
    const struct contents_owed *owed = comparing->owed;
    return owed != NULL && offset >= owed->lost_offset && offset < owed->lost_end;
}

static void transaction_end(struct contents *contents, struct content *marker,
                            const struct record *record)
{
    struct control_record control;
    enum error error = control_record_read(record, &control);
    ASSERT(error == ERROR_NONE && control.is_transaction_end);
    marker->fate = control.is_commit ? CONTENT_COMMITTED : CONTENT_ABORTED;
    for (size_t i = contents->count; i > 0; i--) {
        struct content *earlier = &contents->each[i - 1];
        if (earlier->producer_id != marker->producer_id)
            continue;
        if (earlier->is_marker)
            break;
        earlier->fate = marker->fate;
    }
}

static void batch_take(struct contents *contents, const struct batch_header *header, int64_t from)
{
    struct record_walk walk;
    struct record record;
    bool is_transactional = batch_is_transactional(header);
    (void)record_walk_init(&walk, header, NULL, CODEC_DECOMPRESSED_BYTES_MAX);
    while (record_walk_next(&walk, &record)) {
        struct content content = {.offset = record.offset,
                                  .timestamp = record.timestamp,
                                  .producer_id = is_transactional ? header->producer_id : -1,
                                  .key = content_hash(record.key),
                                  .value = content_hash(record.value),
                                  .fate = is_transactional ? CONTENT_OPEN : CONTENT_COMMITTED,
                                  .is_marker = batch_is_control(header)};
        if (content.is_marker)
            transaction_end(contents, &content, &record);
        if (record.offset >= from)
            contents_add(contents, &content);
    }
    ASSERT(walk.error == ERROR_NONE);
    record_walk_done(&walk);
}

/* Returns the next offset, or the same one if nothing can be read there. */
static int64_t batches_take(struct holder *holder, int64_t offset)
{
    struct log_slice slice = {0};
    struct batch_header header;
    size_t size = 0;
    if (OUTSIDE(log_read(holder->log, offset, READ_BYTES, true, LOG_READ_END, NULL, &slice)) !=
        ERROR_NONE)
        return offset;
    if (slice.size == 0)
        return INT64_MAX;
    uint8_t *bytes = simulation_allocate(slice.size);
    if (OUTSIDE(storage_read(slice.file, slice.position, bytes, slice.size, &size)) != ERROR_NONE)
        size = 0;
    for (size_t at = 0; batch_header_read(bytes + at, size - at, &header) == ERROR_NONE &&
                        batch_crc_valid(bytes + at, header.size);
         at += header.size) {
        batch_take(&holder->contents, &header, offset);
        offset = batch_last_offset(&header) + 1;
    }
    free(bytes);
    log_slice_release(&slice);
    return offset;
}

static enum content_fate fate_in_index(const struct log *log, const struct content *content,
                                       const struct log_aborted *aborted, uint32_t count)
{
    struct log_producer producer;
    for (uint32_t i = 0; i < count; i++)
        if (aborted[i].producer_id == content->producer_id &&
            aborted[i].first_offset <= content->offset && content->offset <= aborted[i].last_offset)
            return CONTENT_ABORTED;
    bool is_open = log_producer_find(log, content->producer_id, &producer) &&
                   producer.current_transaction_start_offset >= 0 &&
                   producer.current_transaction_start_offset <= content->offset;
    return is_open ? CONTENT_OPEN : CONTENT_COMMITTED;
}

static void index_check(const struct comparing *comparing, const struct holder *holder)
{
    struct arena arena;
    struct log_aborted *aborted = NULL;
    uint32_t count = 0;
    arena_init(&arena, READ_BYTES);
    enum error error = log_aborted_between(holder->log, comparing->start, comparing->end, &arena,
                                           &aborted, &count);
    ASSERT(error == ERROR_NONE);
    for (size_t i = 0; i < holder->contents.count; i++) {
        const struct content *content = &holder->contents.each[i];
        if (content->is_marker || content->producer_id < 0)
            continue;
        enum content_fate fate = fate_in_index(holder->log, content, aborted, count);
        if (fate != content->fate)
            cluster_fail(comparing->cluster,
                         "%s-%d: node %u takes the %s record at %" PRId64 " for %s",
                         comparing->topic, comparing->index, holder->node->number,
                         fate_texts[content->fate], content->offset, fate_texts[fate]);
    }
    arena_done(&arena);
}

static void producer_note(void *context, const struct log_producer *producer)
{
    struct contents *contents = context;
    if (producer->current_transaction_start_offset >= 0)
        contents->open_producers +=
            simulated_hash(1, &producer->producer_id, sizeof producer->producer_id);
}

static bool holder_read(const struct comparing *comparing, struct holder *holder)
{
    if (holder->log == NULL)
        return true;
    for (int64_t offset = comparing->start; offset < comparing->end;) {
        int64_t next = is_lost(comparing, offset) ? offset + 1 : batches_take(holder, offset);
        if (next == offset)
            return false;
        offset = next;
    }
    if (holder->contents.count > 0)
        index_check(comparing, holder);
    log_producer_each(holder->log, producer_note, &holder->contents);
    return true;
}

/* ---- comparing ---- */

static bool outlasts_compaction(const struct contents *contents, size_t at)
{
    const struct content *content = &contents->each[at];
    if (content->is_marker || content->fate == CONTENT_ABORTED)
        return false;
    if (content->fate == CONTENT_OPEN || content->key == 0)
        return true;
    for (const struct content *later = content + 1; later < contents->each + contents->count;
         later++)
        if (later->key == content->key && later->fate == CONTENT_COMMITTED && !later->is_marker)
            return false;
    return content->value != 0;
}

/* The next record that every replica must have. At the end its offset is INT64_MAX. */
static struct content content_next(const struct comparing *comparing,
                                   const struct contents *contents, size_t *at)
{
    while (*at < contents->count) {
        const struct content *content = &contents->each[(*at)++];
        if (!content->is_marker && !is_lost(comparing, content->offset) &&
            (!comparing->is_compacted || outlasts_compaction(contents, *at - 1)))
            return *content;
    }
    return (struct content){.offset = INT64_MAX};
}

static void holder_compare(const struct comparing *comparing, const struct holder *holder,
                           const struct contents *model, const char *model_name)
{
    size_t own_at = 0, model_at = 0;
    for (struct content own = {0}; own.offset != INT64_MAX;) {
        struct content other = content_next(comparing, model, &model_at);
        own = content_next(comparing, &holder->contents, &own_at);
        if (own.offset == other.offset && own.timestamp == other.timestamp &&
            own.key == other.key && own.value == other.value && own.fate == other.fate)
            continue;
        const struct content *first = own.offset <= other.offset ? &own : &other;
        cluster_fail(comparing->cluster,
                     "%s-%d: node %u %s the %s record at %" PRId64 ", unlike %s", comparing->topic,
                     comparing->index, holder->node->number, first == &own ? "has" : "lacks",
                     fate_texts[first->fate], first->offset, model_name);
    }
    if (holder->contents.open_producers != model->open_producers)
        cluster_fail(comparing->cluster, "%s-%d: node %u has other open transactions than %s",
                     comparing->topic, comparing->index, holder->node->number, model_name);
}

/* This and the next two functions return why the comparison must wait, or NULL. */
static const char *holder_add(struct comparing *comparing, struct cluster_node *node,
                              const struct uuid *topic_id)
{
    struct log *log = NULL;
    struct partition *replica =
        partition_table_find_id(node->core.broker.partitions, topic_id, comparing->index);
    uint32_t before = process_memory_select(cluster_node_process(node));
    bool is_open = replica != NULL &&
                   (!partition_has_log(replica) || partition_log(replica, &log) == ERROR_NONE);
    (void)process_memory_select(before);
    if (!is_open)
        return "a log does not open";
    int64_t end = log == NULL ? 0 : log_end_offset(log);
    if (comparing->count > 0 && end != comparing->end)
        return "the logs end at different offsets";
    comparing->end = end;
    if (log != NULL && log_local_start(log) > comparing->start)
        comparing->start = log_local_start(log);
    if (log != NULL && log_start_offset(log) > comparing->start)
        comparing->start = log_start_offset(log);
    comparing->is_compacted = partition_config(replica)->compacted;
    comparing->holders[comparing->count++] = (struct holder){.node = node, .log = log};
    return NULL;
}

static const char *holders_find(struct comparing *comparing, const struct uuid *topic_id,
                                const struct catalog_partition *partition)
{
    const char *obstacle = NULL;
    for (uint32_t i = 0; obstacle == NULL && i < comparing->cluster->node_count; i++) {
        struct cluster_node *node = &comparing->cluster->nodes[i];
        int32_t id = node->founding.node_id;
        if (node->removed || node->spared ||
            !ids_contain(partition->replicas, partition->replica_count, id))
            continue;
        if (node->state != NODE_SERVING || !ids_contain(partition->isr, partition->isr_count, id))
            return "a replica is not in sync";
        obstacle = holder_add(comparing, node, topic_id);
    }
    return obstacle;
}

static const char *holders_compare(struct comparing *comparing)
{
    bool is_read = true;
    for (uint32_t i = 0; is_read && i < comparing->count; i++) {
        struct holder *holder = &comparing->holders[i];
        uint32_t before = process_memory_select(cluster_node_process(holder->node));
        is_read = holder_read(comparing, holder);
        (void)process_memory_select(before);
        if (is_read && i > 0)
            holder_compare(comparing, holder, &comparing->holders[0].contents, "the first replica");
    }
    const char *obstacle = is_read ? NULL : "a replica cannot be read";
    if (is_read && comparing->owed != NULL) {
        if (comparing->count == 0 || comparing->holders[0].contents.open_producers != 0)
            obstacle = "a transaction stays open, or no replica is left";
        else
            holder_compare(comparing, comparing->holders, &comparing->owed->contents, "the ledger");
    }
    for (uint32_t i = 0; i < comparing->count; i++)
        free(comparing->holders[i].contents.each);
    return obstacle;
}

struct contents cluster_contents_read(struct cluster_node *node, int32_t index)
{
    struct comparing comparing = {.cluster = node->cluster, .topic = "t", .index = index};
    const char *obstacle = holder_add(&comparing, node, &cluster_topic(node->catalog)->id);
    uint32_t before = process_memory_select(cluster_node_process(node));
    if (obstacle != NULL || !holder_read(&comparing, comparing.holders))
        cluster_fail(node->cluster, "t-%d cannot be read on node %u", index, node->number);
    (void)process_memory_select(before);
    return comparing.holders[0].contents;
}

/* ---- all partitions ---- */

struct tour {
    struct cluster *cluster;
    const struct catalog *catalog;
    const struct contents_owed *owed;
    size_t owed_count;
    bool is_last, is_complete;
};

static void topic_compare(struct tour *tour, const struct catalog_topic *topic)
{
    struct catalog_partition partition;
    for (int32_t i = 0; catalog_partition_find(tour->catalog, topic, i, &partition); i++) {
        struct comparing comparing = {.cluster = tour->cluster, .topic = topic->name, .index = i};
        for (size_t k = 0; k < tour->owed_count; k++)
            if (strcmp(tour->owed[k].topic, topic->name) == 0)
                comparing.owed = &tour->owed[k];
        const char *obstacle = holders_find(&comparing, &topic->id, &partition);
        if (obstacle == NULL)
            obstacle = holders_compare(&comparing);
        if (obstacle != NULL && tour->is_last)
            cluster_fail(tour->cluster, "%s-%d is not compared: %s", topic->name, i, obstacle);
        tour->is_complete &= obstacle == NULL;
    }
}

void cluster_contents_compare(struct cluster *cluster, const struct contents_owed *owed,
                              size_t owed_count)
{
    struct tour tour = {.cluster = cluster, .owed = owed, .owed_count = owed_count};
    int64_t began_ms = cluster_now_ms(cluster);
    cluster_say(cluster, "the replicas are compared");
    while (!tour.is_last) {
        int32_t controller = cluster_controller(cluster);
        int64_t waited_ms = cluster_now_ms(cluster) - began_ms;
        tour.is_last = waited_ms > PATIENCE_MS;
        if (tour.is_last && cluster->verbose)
            cluster_tell(cluster);
        if (controller >= 0) {
            tour.catalog = cluster->nodes[controller].catalog;
            tour.is_complete = true;
            catalog_for_held(topic, tour.catalog)
                topic_compare(&tour, topic);
            if (tour.is_complete)
                return;
        }
        cluster_restart_all(cluster);
        cluster_run_for(cluster, TURN_MS + waited_ms / 8);
    }
    cluster_fail(cluster, "the cluster has no controller");
}
