/* SPDX-License-Identifier: Apache-2.0 */
/* The plan only informs. The recovered cluster compares again, with the logs themselves. */
#include "commands/recover/recover_backup.h"

#include "backup/origin.h"
#include "catalog/survivors.h"
#include "commands/backup/offline.h"
#include "log/checkpoint_table.h"

struct comparison {
    const struct recovery *recovery;
    struct text *text;
    struct offline offline;
    struct checkpoint *checkpoint;
    const struct catalog *image;  /* The checkpoint's. */
    struct checkpoint_table ends; /* The high watermarks that this node has written down. */
    bool has_newer_metadata;
    uint32_t count;
};

bool recover_backup_is_configured(const struct config_set *config)
{
    const char *url = config_node_value(config, "topicfs.backup.url", NULL);
    return url != NULL && url[0] != '\0' &&
           !config_node_boolean(config, "topicfs.backup.read.only");
}

static void topic_compare(struct comparison *comparison, const struct catalog_topic *saved)
{
    bool is_known = catalog_held_find_id(comparison->recovery->catalog, &saved->id) != NULL;
    uint64_t offsets = 0;
    for (int32_t i = 0; i < (int32_t)saved->partition_count; i++) {
        const struct checkpoint_row *row =
            checkpoint_row_find(comparison->checkpoint, &saved->id, i);
        int64_t end = is_known ? checkpoint_table_get(&comparison->ends, saved->directory, i,
                                                      CHECKPOINT_HIGH_WATERMARK)
                               : 0;
        if (row != NULL && row->end_offset > end)
            offsets +=
                (uint64_t)(row->end_offset - (end > row->start_offset ? end : row->start_offset));
    }
    if (is_known ? offsets == 0 : !comparison->has_newer_metadata)
        return;
    comparison->count++;
    text_add(comparison->text, "  %s: %s %llu offsets\n", saved->name,
             is_known ? "up to" : "the topic, with", (unsigned long long)offsets);
}

static void deletion_describe(const struct comparison *comparison,
                              const struct catalog_topic *topic)
{
    if (survivors_missed_deletion(comparison->image, comparison->checkpoint->name.time_ms, topic))
        text_add(comparison->text, "  %s: its deletion, so the topic goes into the trash\n",
                 topic->name);
}

static enum error checkpoint_compare(struct comparison *comparison, struct failure *failure)
{
    const struct recovery *recovery = comparison->recovery;
    const struct checkpoint *checkpoint = comparison->checkpoint;
    struct catalog *image;
    char time[TIME_TEXT_BYTES];
    enum error error =
        checkpoint_image_open(comparison->offline.bucket->executor, checkpoint, &image, failure);
    if (error == ERROR_NONE) {
        comparison->has_newer_metadata =
            survivors_missed(image, catalog_applied_term(recovery->catalog),
                             catalog_applied_index(recovery->catalog));
        text_add(
            comparison->text,
            "\nThe backup's newest checkpoint is %s of %s.\nIt has this beyond the node's disk:\n",
            checkpoint->name.text, text_time(checkpoint->name.time_ms, time));
        catalog_for_topics(saved, image)
            topic_compare(comparison, saved);
        comparison->image = image;
        if (comparison->has_newer_metadata && recovery->refills)
            catalog_for_topics(topic, recovery->catalog)
                deletion_describe(comparison, topic);
        if (comparison->has_newer_metadata)
            text_add(comparison->text,
                     "  newer metadata: settings, users, access rules and mirrors\n");
        else if (comparison->count == 0)
            text_add(comparison->text, "  nothing\n");
    }
    if (image != NULL)
        catalog_free(image);
    return error;
}

/* The cluster may have begun a generation that this node has not heard of. */
static void generations_describe(const struct comparison *comparison, int64_t after_ms)
{
    const struct backup_survey *survey = &comparison->offline.survey;
    struct uuid cluster_id = catalog_cluster_id(comparison->recovery->catalog);
    for (uint32_t i = 0; i < survey->generation_count; i++) {
        const struct generation *generation = &survey->generations[i].generation;
        const struct checkpoint_name *last = backup_survey_last(survey, &generation->id, INT64_MAX);
        char hex[OBJECT_HEX_BYTES];
        object_hex(&generation->id, hex);
        if (last != NULL && last->time_ms > after_ms &&
            uuid_equals(&generation->cluster_id, &cluster_id))
            text_add(
                comparison->text,
                "\nGENERATION %.8s OF THE BACKUP IS NEWER, and this node does not know it. It "
                "stays as it is.\nConsider restoring its checkpoint %s onto new nodes instead.\n",
                hex, last->text);
    }
}

static enum error bucket_compare(struct comparison *comparison, struct failure *failure)
{
    struct offline *offline = &comparison->offline;
    struct uuid own = generation_noted(comparison->recovery->catalog, NOTE_GENERATION);
    if (offline->failure.code != ERROR_NONE)
        return failure_because(failure, offline->failure.code, "%s", offline->failure.where);
    const struct checkpoint_name *last = backup_survey_last(&offline->survey, &own, INT64_MAX);
    generations_describe(comparison, last == NULL ? 0 : last->time_ms);
    struct origin origin;
    if (origin_of(comparison->recovery->catalog, &origin)) {
        text_add(comparison->text,
                 "\nPartitions that were not saved since the cluster's restore are refilled from "
                 "checkpoint %s.\n",
                 origin.name.text);
        if (last == NULL)
            return ERROR_NONE;
    }
    if (last == NULL) {
        text_add(comparison->text,
                 "\nTHE BACKUP HAS NO CHECKPOINT in this cluster's generation.\n");
        return ERROR_NONE;
    }
    comparison->checkpoint = offline_checkpoint_load(offline, last);
    if (comparison->checkpoint == NULL)
        return failure_because(failure, offline->failure.code, "%s", offline->failure.where);
    enum error error = checkpoint_compare(comparison, failure);
    checkpoint_free(comparison->checkpoint);
    return error;
}

void recover_backup_describe(const struct recovery *recovery, const struct config_set *config,
                             struct text *text)
{
    struct comparison comparison = {.recovery = recovery, .text = text};
    struct uuid own = generation_noted(recovery->catalog, NOTE_GENERATION);
    struct failure failure = {0};
    if (recovery->lacks_backup) {
        if (!uuid_is_zero(&own))
            text_add(text, "\nTHE CLUSTER HAS HAD A BACKUP, but this configuration writes none. "
                           "Set topicfs.backup.url\nand plan again to get its records back.\n");
        return;
    }
    checkpoint_table_init(&comparison.ends);
    /* Without the file every record counts as one that the node may lack. */
    (void)checkpoint_table_load(&comparison.ends, CHECKPOINT_HIGH_WATERMARK, recovery->storage,
                                "replication-offset-checkpoint");
    enum error error = offline_survey(&comparison.offline, config, &failure);
    if (error == ERROR_NONE) {
        error = bucket_compare(&comparison, &failure);
        offline_close(&comparison.offline);
    }
    checkpoint_table_done(&comparison.ends);
    if (error != ERROR_NONE)
        text_add(text, "\nTHE BACKUP CANNOT BE READ: %s\n",
                 failure.code == ERROR_NONE ? error_text(error) : failure.where);
    if (recovery->refills)
        text_add(text,
                 "After the start each partition is closed until it has the backup's records.\n"
                 "`topicfs backup restore --cancel` then gives them up instead.\n");
}
