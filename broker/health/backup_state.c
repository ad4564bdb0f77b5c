/* SPDX-License-Identifier: Apache-2.0 */
/* The age of the backup is the time since it last had everything. An idle cluster's is not old. */
#include "health/backup_state.h"

#include "base/series.h"
#include "catalog/note_kinds.h"
#include "catalog/restoring.h"
#include "handle/broker.h"
#include "handle/cluster/backup_service.h"
#include "handle/topics/tier_keys.h"

enum { INTERVALS_LEAST = 3, DAMAGES_SHOWN = 10 };

static int64_t age_of(const struct broker *broker, int64_t then_ms)
{
    int64_t since_ms = then_ms > 0 ? then_ms : broker->backup->status.started_ms;
    int64_t age_ms = executor_wall_clock_ms(broker->executor) - since_ms;
    return age_ms > 0 ? age_ms : 0;
}

struct backup_figures backup_figures_take(const struct broker *broker)
{
    if (broker->backup == NULL)
        return (struct backup_figures){.has_bucket = false};
    const struct backup_status *status = &broker->backup->status;
    int64_t max_ms = config_node_number(broker->config, "topicfs.backup.age.max.ms");
    int64_t least_ms =
        INTERVALS_LEAST * config_node_number(broker->config, "topicfs.backup.interval.ms");
    return (struct backup_figures){.has_bucket = true,
                                   .is_written = !status->bucket->is_read_only,
                                   .has_checkpoint = status->current_ms > 0,
                                   .age_ms = age_of(broker, status->current_ms),
                                   .whole_age_ms = age_of(broker, status->whole_ms),
                                   .age_max_ms = max_ms > least_ms ? max_ms : least_ms,
                                   .requests = status->bucket->requests,
                                   .failed_requests = status->bucket->failed_requests,
                                   .bytes_sent = status->bucket->bytes_sent,
                                   .bytes_received = status->bucket->bytes_received,
                                   .backlog_bytes = status->backlog_bytes,
                                   .cache_bytes = status->cache_bytes};
}

/* The text may come from the bucket's server, and must stay on its line. */
static void add_cause(struct text *text, const struct failure *failure)
{
    for (const char *at = failure->where; *at != '\0'; at++)
        text_add_bytes(text, (unsigned char)*at < ' ' || *at == 0x7f ? " " : at, 1);
}

static void add_age(struct health_lines *lines, const struct broker *broker)
{
    const struct backup_status *status = &broker->backup->status;
    struct backup_figures figures = backup_figures_take(broker);
    char when[TIME_TEXT_BYTES];
    if (!figures.is_written || figures.whole_age_ms <= figures.age_max_ms)
        return;
    struct text *text = health_add(lines, HEALTH_BACKUP_BEHIND);
    if (!figures.has_checkpoint)
        text_add(text, "it has not been complete for %lld s or longer",
                 (long long)(figures.age_ms / 1000));
    else if (figures.age_ms > figures.age_max_ms)
        text_add(text, "by %lld s, since %s", (long long)(figures.age_ms / 1000),
                 text_time(status->current_ms, when));
    else
        text_add(text, "no checkpoint has had whole transactions for %lld s",
                 (long long)(figures.whole_age_ms / 1000));
    if (status->round.code != ERROR_NONE) {
        text_add(text, ": ");
        add_cause(text, &status->round);
    }
    text_add(health_remedy(lines, "; "),
             "it catches up by itself, see MONITORING in topicfs-backup(7)");
}

static void add_damages(struct health_lines *lines, const struct broker *broker)
{
    uint32_t count = 0;
    for (const struct backup_damage *damage = broker->backup->status.damages; damage != NULL;
         damage = damage->next) {
        const struct catalog_topic *topic =
            catalog_topic_find_id(broker->catalog, &damage->topic_id);
        if (topic == NULL || ++count > DAMAGES_SHOWN)
            continue;
        struct text *text = health_add_about(lines, HEALTH_BACKUP_FAILS, topic->name);
        text_add(text, "reads, on node %d: %s/%d: ", broker->node_id, topic->name,
                 damage->partition);
        add_cause(text, &damage->failure);
        text_add(health_remedy(lines, "; "), "put the object back, and read its records again");
    }
    if (count > DAMAGES_SHOWN) {
        text_add(health_add(lines, HEALTH_BACKUP_FAILS), "reads, on node %d: %u more pieces",
                 broker->node_id, count - DAMAGES_SHOWN);
        text_add(health_remedy(lines, "; "), "run topicfs backup verify");
    }
}

/* Other topics need no bucket: the backup may have been switched off on purpose. */
static void add_bucket_need(struct health_lines *lines, const struct broker *broker)
{
    catalog_for_topics(topic, broker->catalog) {
        if (!tier_keys_enabled(topic->config))
            continue;
        for (int32_t i = 0; i < (int32_t)topic->partition_count; i++) {
            struct catalog_note note = {NOTE_MANIFEST, topic->id, i};
            if (catalog_note_find(broker->catalog, note) == NULL)
                continue;
            text_add(
                health_add(lines, HEALTH_BACKUP_FAILS),
                "reads, on node %d: it was started without topicfs.backup.url, and cannot read "
                "the old records of tiered topics such as %s",
                broker->node_id, topic->name);
            text_add(health_remedy(lines, "; "), "set it and restart the node");
            return;
        }
    }
}

/* An empty cluster beside another cluster's backup is how a restore begins. With topics of its own
 * the same state is a fault, because nothing saves them. */
static bool awaits_restore(const struct broker *broker, enum backup_job job)
{
    if (!broker->backup->status.found_stranger[job])
        return false;
    catalog_for_topics(topic, broker->catalog)
        if (topic->name[0] != '_')
            return false;
    return true;
}

static void add_closed(struct health_lines *lines, const struct broker *broker)
{
    uint32_t closed = 0;
    const char *advice = broker->backup == NULL ? "set topicfs.backup.url and restart this node"
                                                : "see topicfs backup status";
    if (catalog_awaits_refill(broker->catalog)) {
        text_add(health_add(lines, HEALTH_RESTORING),
                 "all partitions are closed until the recovered cluster has read its backup");
        text_add(health_remedy(lines, "; "), "%s", advice);
        return;
    }
    if (catalog_note_find(broker->catalog, catalog_cluster_note(NOTE_RESTORE)) != NULL)
        catalog_for_topics(topic, broker->catalog)
            for (int32_t i = 0; i < (int32_t)topic->partition_count; i++)
                closed += catalog_is_restoring(broker->catalog, &topic->id, i);
    if (closed > 0) {
        text_add(health_add(lines, HEALTH_RESTORING),
                 "%u partition%s closed until the backup's records are copied", closed,
                 closed == 1 ? " is" : "s are");
        text_add(health_remedy(lines, "; "), "%s", advice);
    }
}

static void accepted_add(struct text *text, const struct catalog *catalog)
{
    uint32_t count = 0;
    catalog_for_held(topic, catalog) {
        for (int32_t i = 0; i < (int32_t)topic->partition_count; i++) {
            const struct catalog_note place = {NOTE_ACCEPTED, topic->id, i};
            struct accepted_note note;
            if (note_find(catalog, place, &note) == NOTE_FOUND && ++count <= DAMAGES_SHOWN)
                text_add(text, "%s %s/%d@%lld:%lld", count == 1 ? "; losses were accepted in" : ",",
                         topic->name, i, (long long)note.offset, (long long)note.end_offset);
        }
    }
    if (count > DAMAGES_SHOWN)
        text_add(text, " and %u more", count - DAMAGES_SHOWN);
}

static void add_ahead(struct health_lines *lines, const struct broker *broker)
{
    const char *ahead = catalog_note_find(broker->catalog, catalog_cluster_note(NOTE_AHEAD));
    if (ahead != NULL) {
        struct text *text = health_add(lines, HEALTH_BACKUP_AHEAD);
        text_add(text, "%s", ahead);
        accepted_add(text, broker->catalog);
        text_add(health_remedy(lines, "; "),
                 "topicfs backup list names all such partitions. Restore them, with topicfs "
                 "set-aside restore if a node has set them aside, and end this with topicfs backup "
                 "repair --give-up: see AFTER A DISASTER in topicfs-cluster(7)");
    }
}

static void add_losses(struct health_lines *lines, const struct broker *broker)
{
    struct text losses = {0};
    broker->backup->write_losses(broker->backup, &losses);
    lines->refused.failed = lines->refused.failed || losses.failed;
    for (char *rest = losses.bytes; rest != NULL && *rest != '\0';)
        text_add(health_add(lines, HEALTH_BACKUP_FAILS), "%s", strsep(&rest, "\n"));
    text_done(&losses);
}

void backup_write_health(struct health_lines *lines, const struct broker *broker)
{
    add_closed(lines, broker);
    if (broker->backup == NULL) {
        add_bucket_need(lines, broker);
        return;
    }
    bool waits = false;
    for (enum backup_job job = 0; job < BACKUP_JOBS; job++) {
        const struct failure *trouble = &broker->backup->status.troubles[job];
        if (trouble->code == ERROR_NONE)
            continue;
        struct text *text;
        if (awaits_restore(broker, job)) {
            waits = true;
            text = health_add(lines, HEALTH_BACKUP_WAITS);
            text_add(text, "this cluster is empty, and ");
        } else {
            text = health_add(lines, HEALTH_BACKUP_FAILS);
            text_add(text, "%s, on node %d: ", backup_job_name(job), broker->node_id);
        }
        add_cause(text, trouble);
    }
    if (broker->backup->status.troubles[BACKUP_JOB_CHECK].code != ERROR_NONE)
        add_losses(lines, broker);
    add_damages(lines, broker);
    add_ahead(lines, broker);
    if (!waits)
        add_age(lines, broker);
}

void backup_write_file(struct text *text, const struct broker *broker)
{
    if (broker->backup == NULL) {
        text_add(text, "url none\n");
        return;
    }
    const struct backup_status *status = &broker->backup->status;
    struct backup_figures figures = backup_figures_take(broker);
    text_add(text, "url %s\nmode %s\ncheckpoint %s\n", status->bucket->url,
             figures.is_written ? "write" : "read-only",
             status->checkpoint[0] == '\0' ? "-" : status->checkpoint);
    if (figures.is_written && figures.has_checkpoint)
        text_add(text, "age_seconds %lld\n", (long long)(figures.age_ms / 1000));
    else
        text_add(text, "age_seconds -\n");
}

void backup_write_metrics(struct text *text, const struct backup_figures *figures)
{
    if (!figures->has_bucket)
        return;
    if (figures->is_written) {
        series_one(text, "topicfs_backup_age_seconds", "gauge",
                   "Time since the backup last had every committed record. It is absent with "
                   "topicfs.backup.read.only=true.",
                   figures->age_ms / 1000);
        series_one(text, "topicfs_backup_whole_age_seconds", "gauge",
                   "Age of the backup, counting only whole checkpoints, in which each transaction "
                   "is complete or left out. The metric is absent with "
                   "topicfs.backup.read.only=true.",
                   figures->whole_age_ms / 1000);
        series_one(text, "topicfs_backup_age_max_seconds", "gauge",
                   "The limit for topicfs_backup_whole_age_seconds, above which .health says "
                   "backup behind. It is absent with topicfs.backup.read.only=true.",
                   figures->age_max_ms / 1000);
        series_one(
            text, "topicfs_backup_backlog_bytes", "gauge",
            "Bytes in the partitions that this node leads that are not uploaded as pieces yet. The "
            "metric is absent with topicfs.backup.read.only=true.",
            figures->backlog_bytes);
    }
    series_one(text, "topicfs_backup_requests_total", "counter",
               "Requests of this node to the bucket, without their retries.",
               (int64_t)figures->requests);
    series_one(text, "topicfs_backup_failed_requests_total", "counter",
               "Requests to the bucket that failed after their retries.",
               (int64_t)figures->failed_requests);
    series_one(text, "topicfs_backup_sent_bytes_total", "counter",
               "Bytes that this node has uploaded to the bucket.", (int64_t)figures->bytes_sent);
    series_one(text, "topicfs_backup_received_bytes_total", "counter",
               "Bytes that this node has read from the bucket.", (int64_t)figures->bytes_received);
    series_one(text, "topicfs_backup_cache_bytes", "gauge",
               "Bytes of tiered records that this node has in its cache.", figures->cache_bytes);
}
