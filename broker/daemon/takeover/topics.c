/* SPDX-License-Identifier: Apache-2.0 */
/* Compares Kafka's topics with the partition directories. A directory that no topic owns is left to
 * the partition table, which sets it aside as a stray. */
#include "daemon/takeover/plan.h"
#include "log/checkpoint_table.h"
#include "log/partition_name.h"

#include <stdio.h>

#define RECOVERY_POINTS_NAME "recovery-point-offset-checkpoint"
#define HIGH_WATERMARKS_NAME "replication-offset-checkpoint"

/* Kafka makes a partition's directory within this time of its record. */
enum { CREATION_MS_MAX = 60000 };

struct comparison {
    struct takeover *takeover;
    struct kraft_image *image;
    struct checkpoint_table checkpoints;
    int64_t written_ms; /* When the newest of the recent partitions with records was made. */
};

static bool is_partition(const struct storage_entry *entry, char ret_topic[PARTITION_TOPIC_BYTES],
                         int32_t *ret_index)
{
    return entry->is_directory && partition_name_parse(entry->name, ret_topic, ret_index) &&
           strcmp(ret_topic, KRAFT_TOPIC) != 0 && topic_name_valid(slice_of(ret_topic));
}

static void use_note(void *context, const struct storage_entry *entry)
{
    char topic[PARTITION_TOPIC_BYTES];
    int32_t index;
    if (is_partition(entry, topic, &index) || strcmp(entry->name, RECOVERY_POINTS_NAME) == 0)
        *(bool *)context = true;
}

enum error plan_directory_was_used(struct storage *storage, bool *ret_was_used)
{
    *ret_was_used = false;
    return storage_list(storage, "", use_note, ret_was_used);
}

/* ---- the directories ---- */

static void later_segment_note(void *context, const struct storage_entry *entry)
{
    if (slice_ends_with(slice_of(entry->name), ".log") &&
        entry->name[strspn(entry->name, "0")] != '.')
        *(bool *)context = true;
}

/* A directory that cannot be read counts as written. */
static bool was_written(struct storage *storage, const char *directory)
{
    char path[LOG_DIRECTORY_NAME_BYTES + 32];
    struct storage_file *file = NULL;
    uint64_t size = 0;
    bool has_later = false;
    if (storage_list(storage, directory, later_segment_note, &has_later) != ERROR_NONE || has_later)
        return true;
    (void)snprintf(path, sizeof path, "%s/%020d.log", directory, 0);
    enum error error = storage_open(storage, path, STORAGE_READ, &file);
    if (error == ERROR_NONE)
        error = storage_size(file, &size);
    storage_close(file);
    return error == ERROR_NONE ? size > 0 : error != ERROR_NOT_FOUND;
}

static bool is_recent(const struct kraft_image *image, const struct kraft_partition *partition)
{
    return partition->created_ms >= image->last_ms - CREATION_MS_MAX;
}

/* Without metadata every directory is a partition. */
static enum error topic_infer(struct kraft_image *image, const char *name, int32_t index,
                              const struct log_origin *origin)
{
    struct kraft_topic *topic = kraft_topic_find(image, slice_of(name));
    enum error error = ERROR_NONE;
    if (topic == NULL)
        error = kraft_topic_add(image, slice_of(name), &origin->topic_id, &topic);
    if (error == ERROR_MALFORMED)
        return failure_because(image->failure, error, "another topic has the same id");
    if (error != ERROR_NONE)
        return error;
    if (!uuid_is_zero(&origin->topic_id) && !uuid_is_zero(&topic->id) &&
        !uuid_equals(&origin->topic_id, &topic->id))
        return failure_because(image->failure, ERROR_MALFORMED,
                               "the partitions of this topic have different topic ids: move those "
                               "of the deleted topic away");
    if (uuid_is_zero(&topic->id))
        topic->id = origin->topic_id;
    return kraft_topic_reach(image, topic, index);
}

static void stray_judge(struct comparison *comparison, const char *directory,
                        const struct log_origin *origin)
{
    struct takeover *takeover = comparison->takeover;
    const struct kraft_topic *owner = kraft_topic_find_id(comparison->image, &origin->topic_id);
    if ((owner == NULL || !owner->is_removed) && was_written(takeover->source.storage, directory))
        doubt_add(&takeover->doubts, TAKEOVER_TOPICS,
                  "%s has records that will not be served, because the metadata lacks this "
                  "partition: its topic was deleted, or the metadata is older than the directory",
                  directory);
}

static enum error directory_compare(struct comparison *comparison, const char *directory,
                                    const char *name, int32_t index)
{
    struct takeover *takeover = comparison->takeover;
    struct kraft_image *image = comparison->image;
    struct log_origin origin = {.leader_epoch = -1};
    enum error error = log_origin_read(takeover->source.storage, directory, &origin);
    if (error != ERROR_NONE && error != ERROR_NOT_FOUND)
        return error;
    if (origin.leader_epoch > INT32_MAX / 2)
        return ERROR_MALFORMED;
    error = takeover->lacks_metadata ? topic_infer(image, name, index, &origin) : ERROR_NONE;
    if (error != ERROR_NONE)
        return error;
    struct kraft_topic *topic = kraft_topic_find(image, slice_of(name));
    if (topic == NULL || (uint32_t)index >= topic->partition_count) {
        stray_judge(comparison, directory, &origin);
        return ERROR_NONE;
    }
    struct kraft_partition *partition = &topic->partitions[index];
    if (!uuid_is_zero(&origin.topic_id) && !uuid_equals(&origin.topic_id, &topic->id)) {
        partition->has_namesake = true;
        stray_judge(comparison, directory, &origin);
        return ERROR_NONE;
    }
    partition->is_found = true;
    if (origin.leader_epoch > partition->leader_epoch)
        partition->leader_epoch = origin.leader_epoch;
    if (is_recent(image, partition) && partition->created_ms > comparison->written_ms &&
        was_written(takeover->source.storage, directory))
        comparison->written_ms = partition->created_ms;
    return ERROR_NONE;
}

static void name_collect(void *context, const struct storage_entry *entry)
{
    char topic[PARTITION_TOPIC_BYTES];
    int32_t index;
    if (is_partition(entry, topic, &index))
        text_add_bytes(context, entry->name, strlen(entry->name) + 1);
}

static enum error directories_compare(struct comparison *comparison)
{
    struct text names = {0};
    enum error error = storage_list(comparison->takeover->source.storage, "", name_collect, &names);
    if (error == ERROR_NONE && names.failed)
        error = ERROR_OUT_OF_MEMORY;
    for (size_t at = 0; error == ERROR_NONE && at < names.size;) {
        const char *directory = names.bytes + at;
        char topic[PARTITION_TOPIC_BYTES];
        int32_t index;
        at += strlen(directory) + 1;
        if (partition_name_parse(directory, topic, &index))
            error = directory_compare(comparison, directory, topic, index);
        if (error != ERROR_NONE)
            (void)failure_at(comparison->image->failure, error, "%s", directory);
    }
    text_done(&names);
    return error;
}

/* ---- the topics ---- */

/* Like Kafka, this passes over a checkpoint that it cannot understand. */
static enum error checkpoint_load(struct comparison *comparison, enum checkpoint_kind kind,
                                  const char *name)
{
    enum error error = checkpoint_table_load(&comparison->checkpoints, kind,
                                             comparison->takeover->source.storage, name);
    if (error == ERROR_NONE || error == ERROR_NOT_FOUND || error == ERROR_MALFORMED ||
        error == ERROR_TOO_LARGE)
        return ERROR_NONE;
    return failure_at(comparison->image->failure, error, "%s", name);
}

/* Whether Kafka ended between the partition's record and its directory. */
static bool is_unmade(const struct comparison *comparison, const struct kraft_topic *topic,
                      int32_t index)
{
    const struct kraft_partition *partition = &topic->partitions[index];
    const struct checkpoint_table *table = &comparison->checkpoints;
    bool is_checkpointed =
        checkpoint_table_get(table, topic->name, index, CHECKPOINT_RECOVERY_POINT) >= 0 ||
        checkpoint_table_get(table, topic->name, index, CHECKPOINT_HIGH_WATERMARK) >= 0;
    return partition->is_known && is_recent(comparison->image, partition) &&
           partition->created_ms > comparison->written_ms &&
           (!is_checkpointed || partition->has_namesake);
}

/* NULL: the directory has all of the partition. */
static const char *partition_problem(const struct comparison *comparison,
                                     const struct kraft_topic *topic, int32_t index)
{
    const struct kraft_partition *partition = &topic->partitions[index];
    const struct uuid *own = &comparison->takeover->source.identity.directory_id;
    bool is_elsewhere = !uuid_is_zero(own) && !uuid_is_zero(&partition->directory_id) &&
                        !uuid_equals(own, &partition->directory_id);
    if (partition->is_known && !partition->is_here)
        return "is on another broker: this directory holds only a part of the cluster";
    if (partition->is_shared)
        return "has replicas on other brokers of the cluster, which may have later records";
    if (is_elsewhere && partition->is_found)
        return "was in another of several log.dirs, so its deleted records may return";
    if (is_elsewhere)
        return "is in another of several log.dirs, and would begin empty";
    if (!partition->is_found && !is_unmade(comparison, topic, index))
        return "is missing, and would begin empty: it may be on another broker, or in another of "
               "several log.dirs";
    return NULL;
}

static void topic_plan(struct comparison *comparison, const struct kraft_topic *topic)
{
    struct takeover *takeover = comparison->takeover;
    int32_t leader_epoch = -1;
    for (int32_t i = 0; i < (int32_t)topic->partition_count; i++) {
        const char *problem = partition_problem(comparison, topic, i);
        if (problem != NULL)
            doubt_add(&takeover->doubts, TAKEOVER_PARTITIONS, "%s-%d %s", topic->name, i, problem);
        if (topic->partitions[i].leader_epoch > leader_epoch)
            leader_epoch = topic->partitions[i].leader_epoch;
    }
    struct takeover_step *step = plan_topic_settings(
        takeover, topic->name, kraft_topic_settings(comparison->image, topic->name));
    if (step == NULL)
        return;
    step->topic_id = topic->id;
    step->partition_count = topic->partition_count;
    /* Clients pass over a leader whose epoch is below one that they have seen. */
    step->leader_epoch = leader_epoch + 1;
    takeover->topic_count++;
}

static enum error assignments_make(struct takeover *takeover, const struct kraft_image *image)
{
    uint32_t most = 1;
    for (const struct kraft_topic *topic = image->topics; topic != NULL; topic = topic->hh.next) {
        if (topic->partition_count > CATALOG_COMMAND_PARTITIONS_MAX)
            return failure_because(image->failure, ERROR_TOO_LARGE,
                                   "topic %.100s has more than %d partitions", topic->name,
                                   CATALOG_COMMAND_PARTITIONS_MAX);
        most = topic->partition_count > most ? topic->partition_count : most;
    }
    takeover->assignments = memory_allocate_array(most, sizeof *takeover->assignments);
    if (takeover->assignments == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < most; i++)
        takeover->assignments[i] =
            (struct catalog_assignment){.replicas = {image->node_id}, .replica_count = 1};
    return ERROR_NONE;
}

void plan_topics(struct takeover *takeover, struct kraft_image *image)
{
    struct comparison comparison = {.takeover = takeover, .image = image, .written_ms = INT64_MIN};
    checkpoint_table_init(&comparison.checkpoints);
    enum error error =
        checkpoint_load(&comparison, CHECKPOINT_RECOVERY_POINT, RECOVERY_POINTS_NAME);
    if (error == ERROR_NONE)
        error = checkpoint_load(&comparison, CHECKPOINT_HIGH_WATERMARK, HIGH_WATERMARKS_NAME);
    if (error == ERROR_NONE)
        error = directories_compare(&comparison);
    if (error == ERROR_NONE)
        error = assignments_make(takeover, image);
    for (const struct kraft_topic *topic = image->topics;
         plan_holds(takeover, error) && topic != NULL; topic = topic->hh.next)
        topic_plan(&comparison, topic);
    checkpoint_table_done(&comparison.checkpoints);
}
