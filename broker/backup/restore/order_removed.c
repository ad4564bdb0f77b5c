/* SPDX-License-Identifier: Apache-2.0 */
/* The backup follows a topic that loses records by a slip: a retention that is too short,
 * DeleteRecords, a purge, or a new topic of its name. So the order of one topic looks at earlier
 * checkpoints. It keeps none of them longer, because an erasure looks the same.
 *
 * The probes are the checkpoints 1, 2, 4, ... steps before the chosen one, back to the topic's
 * first. Records are missed if a probe has them, the chosen checkpoint lacks them, and the probe's
 * own retention would still keep them. */
#include "backup/file_retention.h"
#include "backup/restore/ordering.h"
#include "backup/row_times.h"
#include "backup/transfers.h"

enum {
    PARTITIONS_AT_ONCE = 4,
    ROUND_SLACK_MS = 60000 /* A round marks the logs after the time that names its checkpoint. */
};

/* -1: no limit. */
struct retention {
    int64_t ms, bytes;
    bool only_compacts;
};

struct look_back {
    struct ordering *ordering;
    const struct catalog_topic *topic; /* In the chosen checkpoint. */
    struct retention saved;            /* The topic's in that checkpoint. */
    struct retention restored;         /* The one that it gets here. */
    struct checkpoint_name *history;   /* Newest first, from the chosen one on. */
    uint32_t history_count;
    struct checkpoint *probe;
    struct retention probed;
    /* For each partition the first missed offset, or -1: of the probe, and of the best probe. */
    int64_t *missed, *best_missed;
    int64_t best_count; /* The best probe has the most offsets that the chosen checkpoint lacks. */
    uint32_t best;
    bool was_longer; /* Some restored records were saved under a longer retention. */
};

/* ---- retention ---- */

static struct retention retention_under(const struct config_set *first,
                                        const struct config_set *second,
                                        const struct catalog_topic *topic)
{
    const struct config_set *policy = config_set_get(first, "log.cleanup.policy") ? first : second;
    const struct config_set *time = config_set_get(first, "log.retention.ms") ? first : second;
    const struct config_set *size = config_set_get(first, "log.retention.bytes") ? first : second;
    if (strstr(config_topic_value(policy, topic->config, "cleanup.policy", NULL), "delete") == NULL)
        return (struct retention){-1, -1, true};
    return (struct retention){config_topic_number(time, topic->config, "retention.ms"),
                              config_topic_number(size, topic->config, "retention.bytes"), false};
}

/* The image of an older release lacks the values of the nodes' files, so this node's stand in. */
static enum error retention_read(struct ordering *ordering, const struct catalog *image,
                                 const struct catalog_topic *topic, struct retention *ret_retention)
{
    struct config_set *files;
    enum error error = file_retention_read(image, &files);
    if (error != ERROR_NONE)
        return failure_at(&ordering->failure, error, "read the saved retention");
    *ret_retention =
        retention_under(catalog_node_config(image, -1),
                        files != NULL ? files : ordering->broker->static_config, topic);
    config_set_free(files);
    return ERROR_NONE;
}

static bool is_below(int64_t limit, int64_t other)
{
    return limit >= 0 && (other < 0 || limit < other);
}

static bool is_shorter(struct retention retention, struct retention other)
{
    return is_below(retention.ms, other.ms) || is_below(retention.bytes, other.bytes);
}

/* ---- probes ---- */

/* A checkpoint that is damaged or was just removed gives NULL, and no error. */
static enum error other_load_await(struct procedure *self, struct ordering *ordering,
                                   const struct checkpoint_name *name,
                                   struct checkpoint **ret_checkpoint)
{
    struct failure failure;
    enum error error =
        checkpoint_load_await(self, ordering->backup->bucket, name, ret_checkpoint, &failure);
    if (error == ERROR_NONE || restore_error_is_damage(error))
        return ERROR_NONE;
    ordering->failure = failure;
    return error;
}

static const struct checkpoint_row *row_of(const struct look_back *look,
                                           const struct checkpoint *checkpoint, uint32_t partition)
{
    static const struct checkpoint_row empty;
    const struct checkpoint_row *row =
        checkpoint_row_find(checkpoint, &look->topic->id, (int32_t)partition);
    return row != NULL ? row : &empty;
}

/* The probe has the offsets from its start up to this one, and the chosen checkpoint lacks them. */
static int64_t removed_end(const struct look_back *look, uint32_t partition)
{
    int64_t start = row_of(look, look->ordering->checkpoint, partition)->start_offset;
    int64_t end = row_of(look, look->probe, partition)->end_offset;
    return start < end ? start : end;
}

static enum error missed_find_await(struct procedure *self, void *context, size_t index,
                                    struct failure *failure)
{
    struct look_back *look = context;
    const struct checkpoint *chosen = look->ordering->checkpoint;
    const struct checkpoint_row *later = row_of(look, chosen, (uint32_t)index);
    struct row_times times = {.bucket = look->ordering->backup->bucket,
                              .checkpoint = look->probe,
                              .row = row_of(look, look->probe, (uint32_t)index),
                              .end_offset = removed_end(look, (uint32_t)index),
                              .takes_cut_piece = is_shorter(look->saved, look->probed)};
    /* A limit of the size may remove records of any age, but it leaves the newest ones. */
    bool is_by_size = look->probed.bytes >= 0 && !is_shorter(look->saved, look->probed) &&
                      (later->start_offset < later->end_offset || look->probed.bytes == 0);
    look->missed[index] = -1;
    if (times.end_offset <= times.row->start_offset || is_by_size ||
        (look->probed.only_compacts && look->saved.only_compacts))
        return ERROR_NONE;
    if (look->probed.ms < 0) {
        look->missed[index] = times.row->start_offset;
        return ERROR_NONE;
    }
    times.limit_ms = chosen->name.time_ms + ROUND_SLACK_MS - look->probed.ms;
    if (times.limit_ms >= look->probe->name.time_ms)
        return ERROR_NONE;
    enum error error = row_times_await(self, &times, failure);
    look->missed[index] = times.young_offset;
    return error;
}

static enum error probe_compare_await(struct procedure *self, struct look_back *look,
                                      uint32_t place)
{
    struct ordering *ordering = look->ordering;
    uint32_t count = look->topic->partition_count;
    int64_t missed_count = 0;
    enum error error = transfers_await(self, count, PARTITIONS_AT_ONCE, missed_find_await, look,
                                       "look for removed records", &ordering->failure);
    for (uint32_t i = 0; error == ERROR_NONE && i < count; i++) {
        if (look->missed[i] >= 0)
            missed_count += removed_end(look, i) - row_of(look, look->probe, i)->start_offset;
        look->was_longer |= is_shorter(look->restored, look->probed) &&
                            row_of(look, look->probe, i)->end_offset >
                                row_of(look, ordering->checkpoint, i)->start_offset;
    }
    if (missed_count > look->best_count) {
        look->best_count = missed_count;
        look->best = place;
        memcpy(look->best_missed, look->missed, count * sizeof *look->missed);
    }
    return error;
}

static enum error probe_await(struct procedure *self, struct look_back *look, uint32_t place,
                              bool *ret_is_before_topic)
{
    struct ordering *ordering = look->ordering;
    struct catalog *image = NULL;
    enum error error = other_load_await(self, ordering, &look->history[place], &look->probe);
    if (look->probe == NULL)
        return error;
    error = checkpoint_image_open(self->executor, look->probe, &image, &ordering->failure);
    const struct catalog_topic *topic =
        error == ERROR_NONE ? catalog_held_find_id(image, &look->topic->id) : NULL;
    *ret_is_before_topic = error == ERROR_NONE && topic == NULL;
    if (topic != NULL) {
        error = retention_read(ordering, image, topic, &look->probed);
        if (error == ERROR_NONE)
            error = probe_compare_await(self, look, place);
    } else if (restore_error_is_damage(error)) {
        ordering->failure = (struct failure){0};
        error = ERROR_NONE;
    }
    catalog_free(image);
    checkpoint_free(look->probe);
    look->probe = NULL;
    return error;
}

/* Halves the range between a checkpoint that is older than the topic and one that is not, because
 * the topic's first checkpoint may be the only one with its first records or its first retention.
 */
static enum error probes_await(struct procedure *self, struct look_back *look)
{
    uint32_t has_topic = 0, lacks_topic = look->history_count;
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && has_topic + 1 < lacks_topic) {
        uint32_t middle = has_topic + (lacks_topic - has_topic) / 2;
        uint32_t doubled = has_topic == 0 ? 1 : 2 * has_topic;
        uint32_t place = doubled < middle ? doubled : middle;
        bool is_before_topic = false;
        error = probe_await(self, look, place, &is_before_topic);
        *(is_before_topic ? &lacks_topic : &has_topic) = place;
    }
    return error;
}

/* ---- records that the chosen checkpoint lacks ---- */

static bool has_all_missed(const struct look_back *look, const struct checkpoint *checkpoint)
{
    for (uint32_t i = 0; i < look->topic->partition_count; i++)
        if (look->best_missed[i] >= 0 &&
            row_of(look, checkpoint, i)->start_offset > look->best_missed[i])
            return false;
    return true;
}

static bool has_any_missed(const struct look_back *look, const struct checkpoint *checkpoint)
{
    for (uint32_t i = 0; i < look->topic->partition_count; i++)
        if (look->best_missed[i] >= 0 &&
            row_of(look, checkpoint, i)->start_offset <
                row_of(look, look->ordering->checkpoint, i)->start_offset)
            return true;
    return false;
}

/* Moves *place to the newest checkpoint that has what the one there has. A log's start only grows,
 * so the range can be halved. */
static enum error last_find_await(struct procedure *self, struct look_back *look,
                                  bool (*has)(const struct look_back *, const struct checkpoint *),
                                  uint32_t *place)
{
    for (uint32_t lacks = 0; lacks + 1 < *place;) {
        uint32_t middle = lacks + (*place - lacks) / 2;
        struct checkpoint *checkpoint;
        enum error error =
            other_load_await(self, look->ordering, &look->history[middle], &checkpoint);
        if (error != ERROR_NONE)
            return error;
        *(checkpoint != NULL && has(look, checkpoint) ? place : &lacks) = middle;
        checkpoint_free(checkpoint);
    }
    return ERROR_NONE;
}

static enum error missed_doubt_await(struct procedure *self, struct look_back *look)
{
    struct ordering *ordering = look->ordering;
    uint32_t all = look->best;
    enum error error = last_find_await(self, look, has_all_missed, &all);
    uint32_t any = all;
    if (error == ERROR_NONE)
        error = last_find_await(self, look, has_any_missed, &any);
    if (error != ERROR_NONE)
        return error;
    doubt_add(&ordering->doubts, "records",
              "--checkpoint %s --keep-expired restores records that were removed from %s after "
              "it, by a shortened retention or an order to delete them",
              look->history[all].text, ordering->topic);
    if (any != all)
        doubt_add(&ordering->doubts, "records",
                  "records were removed from %s more than once, and the last checkpoint before "
                  "the last removal is %s",
                  ordering->topic, look->history[any].text);
    return ERROR_NONE;
}

static bool has_records(const struct checkpoint *checkpoint, const struct uuid *topic_id)
{
    for (const struct checkpoint_row *row = checkpoint->rows;
         row < checkpoint->rows + checkpoint->row_count; row++)
        if (uuid_equals(&row->topic_id, topic_id) && row->start_offset < row->end_offset)
            return true;
    return false;
}

static uint64_t offsets_of(const struct checkpoint *checkpoint, const struct uuid *topic_id)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < checkpoint->row_count; i++)
        if (uuid_equals(&checkpoint->rows[i].topic_id, topic_id))
            sum += (uint64_t)checkpoint->rows[i].end_offset;
    return sum;
}

/* A deletion and a new topic of the same name empty a topic too, and clients may make that topic by
 * themselves. A topic that was restored in the place of the deleted one has all its offsets. */
static enum error namesake_doubt_await(struct procedure *self, struct ordering *ordering)
{
    const struct checkpoint_gone *gone = order_gone_find(ordering);
    struct checkpoint *last;
    if (gone == NULL || uuid_equals(&gone->topic_id, &ordering->job.source))
        return ERROR_NONE;
    enum error error = other_load_await(self, ordering, &gone->last, &last);
    if (last != NULL && has_records(last, &gone->topic_id) &&
        offsets_of(last, &gone->topic_id) > offsets_of(ordering->checkpoint, &ordering->job.source))
        doubt_add(&ordering->doubts, "records",
                  "--checkpoint %s restores the records of an earlier topic %s, which was deleted "
                  "after it",
                  gone->last.text, ordering->topic);
    checkpoint_free(last);
    return error;
}

/* ---- records that a shortened retention would remove again ---- */

/* Whether the topic has lost records of the chosen checkpoint since. */
static enum error later_removal_find_await(struct procedure *self, struct look_back *look,
                                           bool *ret_is_found)
{
    struct ordering *ordering = look->ordering;
    const struct checkpoint_name *name =
        backup_survey_last(&ordering->survey, &ordering->job.checkpoint.generation, INT64_MAX);
    struct checkpoint *newest = NULL;
    enum error error = ERROR_NONE;
    if (name != NULL && name->time_ms > ordering->job.checkpoint.time_ms)
        error = other_load_await(self, ordering, name, &newest);
    for (uint32_t i = 0; newest != NULL && i < look->topic->partition_count; i++) {
        const struct checkpoint_row *row = row_of(look, ordering->checkpoint, i);
        /* The topic may have been deleted after it lost the records. */
        bool is_deleted = checkpoint_row_find(newest, &look->topic->id, (int32_t)i) == NULL;
        *ret_is_found |= row->start_offset < row->end_offset &&
                         (is_deleted || row->start_offset < row_of(look, newest, i)->start_offset);
    }
    checkpoint_free(newest);
    return error;
}

static enum error shortened_doubt_await(struct procedure *self, struct look_back *look)
{
    struct ordering *ordering = look->ordering;
    bool removes = false;
    enum error error = later_removal_find_await(self, look, &removes);
    for (uint32_t i = 0; error == ERROR_NONE && !removes && look->restored.ms >= 0 &&
                         i < look->topic->partition_count;
         i++) {
        struct row_times times = {.bucket = ordering->backup->bucket,
                                  .checkpoint = ordering->checkpoint,
                                  .row = row_of(look, ordering->checkpoint, i),
                                  .limit_ms = ordering->job.started_ms - look->restored.ms};
        struct failure failure;
        times.end_offset = times.row->end_offset;
        error = row_times_await(self, &times, &failure);
        if (error != ERROR_NONE)
            return failure_because(&ordering->failure, error, "read the times of records: %s",
                                   failure.code != ERROR_NONE ? failure.where : error_text(error));
        removes = times.has_old;
    }
    if (error != ERROR_NONE || !removes)
        return error;
    if ((ordering->job.flags & RESTORE_KEEPS_EXPIRED) == 0) {
        doubt_add(&ordering->doubts, "retention",
                  "the retention of %s was shortened, and would remove restored records again: "
                  "--keep-expired sets retention.ms and retention.bytes to -1",
                  ordering->topic);
        return ERROR_NONE;
    }
    ordering->job.flags |= RESTORE_LIFTS_RETENTION;
    return ERROR_NONE;
}

/* ---- the whole look ---- */

static bool has_lost_its_start(const struct look_back *look)
{
    for (uint32_t i = 0; i < look->topic->partition_count; i++)
        if (row_of(look, look->ordering->checkpoint, i)->start_offset > 0)
            return true;
    return false;
}

enum error order_removed_doubt_await(struct procedure *self, struct ordering *ordering,
                                     bool is_named)
{
    const struct catalog_topic *topic =
        catalog_held_find_id(ordering->image, &ordering->job.source);
    struct look_back look = {.ordering = ordering,
                             .topic = topic,
                             .restored = retention_under(NULL, ordering->broker->config, topic)};
    bool is_empty = !has_records(ordering->checkpoint, &topic->id);
    uint32_t count = topic->partition_count;
    enum error error = retention_read(ordering, ordering->image, topic, &look.saved);
    if (error == ERROR_NONE && !is_named)
        error = namesake_doubt_await(self, ordering);
    bool may_lack = !is_named && has_lost_its_start(&look);
    bool may_expire = !is_empty && (look.restored.ms >= 0 || look.restored.bytes >= 0);
    if (error != ERROR_NONE || (!may_lack && !may_expire))
        return error;

    look.history = backup_survey_history(&ordering->survey, &ordering->job.checkpoint, &self->arena,
                                         &look.history_count);
    look.missed = arena_allocate_array(&self->arena, count, sizeof(int64_t));
    look.best_missed = arena_allocate_array(&self->arena, count, sizeof(int64_t));
    if (look.history == NULL || look.missed == NULL || look.best_missed == NULL)
        return failure_at(&ordering->failure, ERROR_OUT_OF_MEMORY, "look for removed records");
    look.was_longer = is_shorter(look.restored, look.saved);
    error = probes_await(self, &look);
    if (error == ERROR_NONE && may_lack && look.best_count > 0)
        error = missed_doubt_await(self, &look);
    if (error == ERROR_NONE && may_expire && look.was_longer)
        error = shortened_doubt_await(self, &look);
    return error;
}
