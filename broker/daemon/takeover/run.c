/* SPDX-License-Identifier: Apache-2.0 */
/* The part of a takeover that changes the directory and the catalog. */
#include "base/report.h"
#include "base/reserve_file.h"
#include "catalog/restoring.h"
#include "config/node/data_origin.h"
#include "daemon/takeover/plan.h"
#include "log/properties.h"

#include <stdio.h>

#define KRAFT_ADOPTED KRAFT_TOPIC ".adopted"
#define KAFKAS_PROPERTIES_NAME PROPERTIES_NAME ".kafka"

/* ---- the beginning ---- */

/* The accepted doubts and the notes, a line each. */
static void remarks_show(const struct takeover *takeover, struct text *text)
{
    doubts_show(&takeover->doubts, TAKEOVER_ACCEPT_KEY "=", text);
    if (takeover->notes.size > 0)
        text_add_bytes(text, takeover->notes.bytes, takeover->notes.size);
}

/* Under ZooKeeper the file has another form, and may lack the cluster's id. */
static enum error properties_convert(struct takeover *takeover)
{
    struct log_identity identity = takeover->source.identity;
    char *text = NULL;
    size_t size = 0;
    enum error error =
        storage_read_whole(takeover->storage, PROPERTIES_NAME, PROPERTIES_BYTES_MAX, &text, &size);
    if (error == ERROR_NONE)
        error = storage_write_whole(takeover->storage, KAFKAS_PROPERTIES_NAME, text, size);
    memory_free(text);
    if (uuid_is_zero(&identity.cluster_id))
        identity.cluster_id = uuid_random(takeover->executor);
    if (uuid_is_zero(&identity.directory_id))
        identity.directory_id = uuid_random(takeover->executor);
    if (error != ERROR_NONE)
        return error;
    return properties_store(takeover->storage, &identity, &(struct journal_mark){0});
}

enum error takeover_begin(struct takeover *takeover, struct storage *storage,
                          struct executor *executor)
{
    /* Left by a takeover that was cut off, or by one after which Kafka ran again. */
    static const char *const stale[] = {DATA_TAKEN_OVER_NAME, RESERVE_FILE_NAME, DATA_RAFT_NAME};
    struct text text = {0};
    takeover->storage = storage;
    takeover->executor = executor;
    text_add(&text, "This directory was Apache Kafka's.\n");
    remarks_show(takeover, &text);
    enum error error =
        text.failed ? ERROR_OUT_OF_MEMORY
                    : storage_write_whole(storage, DATA_TAKING_OVER_NAME, text.bytes, text.size);
    text_done(&text);
    for (size_t i = 0; error == ERROR_NONE && i < sizeof stale / sizeof stale[0]; i++) {
        error = storage_remove(storage, stale[i]);
        error = error == ERROR_NOT_FOUND ? ERROR_NONE : error;
    }
    if (error == ERROR_NONE)
        error = storage_sync_directory(storage, "");
    if (error == ERROR_NONE && takeover->source.is_of_zookeeper)
        error = properties_convert(takeover);
    return error;
}

/* ---- the end ---- */

static void entry_ignore(void *context, const struct storage_entry *entry)
{
    (void)context;
    (void)entry;
}

/* Under its own name an earlier release would take the log for the sign of a takeover to come. If
 * the new name is taken, the log is a stray directory like any other. */
static enum error log_rename(struct storage *storage)
{
    enum error error = storage_list(storage, KRAFT_ADOPTED, entry_ignore, NULL);
    if (error != ERROR_NOT_FOUND)
        return error;
    error = storage_rename(storage, KRAFT_DIRECTORY, KRAFT_ADOPTED);
    if (error == ERROR_NONE)
        return storage_sync_directory(storage, "");
    return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}

enum error takeover_settle(struct storage *storage, bool is_earlier)
{
    static const char text[] = "An earlier release took this directory over from Apache Kafka.\n";
    if (is_earlier) {
        report(REPORT_WARNING, "taken_over_without_metadata", "",
               "reason=\"an earlier release took this directory over from Apache Kafka\" "
               "lost=\"Kafka's dynamic settings, access rules, users and quotas\" do=\"set them "
               "again, the retention of topics first, unless you have done so\"");
        /* A full disk must not stop the node. The next start then warns again. */
        (void)storage_write_whole(storage, DATA_TAKEN_OVER_NAME, text, sizeof text - 1);
    }
    return log_rename(storage);
}

static void remarks_report(const struct takeover *takeover)
{
    struct text text = {0};
    remarks_show(takeover, &text);
    for (size_t at = 0; at < text.size;) {
        const char *line = text.bytes + at;
        size_t size = strcspn(line, "\n");
        char escaped[REPORT_LINE_BYTES - 120];
        char subject[sizeof escaped + 16];
        (void)snprintf(subject, sizeof subject, "what=\"%s\"",
                       report_escape(line, size, escaped, sizeof escaped));
        report(strncmp(line, "note", 4) == 0 ? REPORT_NOTICE : REPORT_WARNING, "takeover_differs",
               subject, "file=" DATA_TAKEN_OVER_NAME);
        at += size + 1;
    }
    text_done(&text);
}

static void end_run(struct work *work)
{
    struct takeover *takeover = container_of(work, struct takeover, work);
    struct storage *storage = takeover->storage;
    if (plan_holds(takeover,
                   storage_rename(storage, DATA_TAKING_OVER_NAME, DATA_TAKEN_OVER_NAME)) &&
        plan_holds(takeover, storage_sync_directory(storage, "")))
        (void)plan_holds(takeover, log_rename(storage));
}

static void end_report(const struct takeover *takeover)
{
    remarks_report(takeover);
    if (takeover->lacks_metadata)
        report(REPORT_WARNING, "apache_kafka_taken_over", "",
               "topics=%u lost=\"all settings, access rules, users and quotas\" do=\"set them "
               "again: until then nothing expires, and an authorizer admits only super users\"",
               takeover->topic_count);
    else
        report(REPORT_NOTICE, "apache_kafka_taken_over", "",
               "topics=%u access_rules=%u passwords=%u quotas=%u", takeover->topic_count,
               takeover->rule_count, takeover->credential_count, takeover->quota_count);
}

static void end_done(struct work *work)
{
    struct takeover *takeover = container_of(work, struct takeover, work);
    log_directory_note_absent(takeover->directory, KRAFT_TOPIC, 0);
    if (takeover->error == ERROR_NONE)
        end_report(takeover);
    takeover->done(takeover->context, takeover->error);
}

/* ---- the commands ---- */

static void proposal_done(struct catalog_proposal *proposal);

static void propose(struct takeover_proposal *slot, const struct catalog_command *command)
{
    slot->takeover->proposing_count++;
    slot->proposal = (struct catalog_proposal){.done = proposal_done};
    catalog_propose(slot->takeover->catalog, command, &slot->proposal);
}

static void step_propose(struct takeover_proposal *slot)
{
    struct takeover *takeover = slot->takeover;
    const struct takeover_step *step = takeover->steps;
    struct catalog_command command = {.pairs = step->pairs, .pair_count = step->pair_count};
    takeover->steps = step->next;
    if (step->resource == CATALOG_RESOURCE_TOPIC) {
        command.kind = CATALOG_TOPIC_CREATE;
        command.topic_name = step->name;
        command.topic_id =
            uuid_is_zero(&step->topic_id) ? uuid_random(takeover->executor) : step->topic_id;
        command.leader_epoch = step->leader_epoch;
        command.assignments = takeover->assignments;
        command.assignment_count = step->partition_count;
    } else {
        command.kind = CATALOG_CONFIG_SET;
        command.resource = step->resource;
        command.resource_name = step->name;
    }
    propose(slot, &command);
}

static void proposal_done(struct catalog_proposal *proposal)
{
    struct takeover_proposal *slot = container_of(proposal, struct takeover_proposal, proposal);
    struct takeover *takeover = slot->takeover;
    takeover->proposing_count--;
    if (plan_holds(takeover, proposal->outcome.error) && takeover->steps != NULL)
        step_propose(slot);
    if (takeover->proposing_count > 0)
        return;
    if (takeover->error != ERROR_NONE) {
        takeover->done(takeover->context, takeover->error);
        return;
    }
    takeover->work = (struct work){.run = end_run, .done = end_done};
    executor_work_as(takeover->executor, WORK_LOG, &takeover->work);
}

void takeover_run(struct takeover *takeover, struct catalog *catalog,
                  struct log_directory *directory, void (*done)(void *context, enum error error),
                  void *context)
{
    takeover->catalog = catalog;
    takeover->directory = directory;
    takeover->done = done;
    takeover->context = context;
    for (size_t i = 0; i < TAKEOVER_PROPOSALS_MAX; i++)
        takeover->proposals[i].takeover = takeover;
    struct catalog_command ids =
        catalog_producer_ids_command(takeover->source.identity.node_id, takeover->producer_id_next);
    propose(&takeover->proposals[0], &ids);
    for (size_t i = 1; i < TAKEOVER_PROPOSALS_MAX && takeover->steps != NULL; i++)
        step_propose(&takeover->proposals[i]);
}
