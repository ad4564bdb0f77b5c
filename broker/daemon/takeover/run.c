/* SPDX-License-Identifier: Apache-2.0 */
/* The part of a takeover that changes the directory and the catalog. */
#include "base/procedure.h"
#include "base/report.h"
#include "base/reserve_file.h"
#include "catalog/restoring.h"
#include "config/node/data_origin.h"
#include "daemon/migrations/earlier_takeover.h"
#include "daemon/takeover/plan.h"
#include "handle/proposal.h"
#include "log/properties.h"

#include <stdio.h>

#define KRAFT_ADOPTED KRAFT_TOPIC ".adopted"
#define KAFKAS_PROPERTIES_NAME PROPERTIES_NAME ".kafka"

enum { PROPOSALS_MAX = 256 }; /* They are under way at once, so that they share their syncs. */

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
    if (is_earlier)
        earlier_takeover_mark(storage);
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

static enum error end_mark(void *storage)
{
    enum error error = storage_rename(storage, DATA_TAKING_OVER_NAME, DATA_TAKEN_OVER_NAME);
    if (error == ERROR_NONE)
        error = storage_sync_directory(storage, "");
    return error == ERROR_NONE ? log_rename(storage) : error;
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

/* ---- the commands ---- */

static enum error next_step_await(struct procedure *self, void *context, size_t index)
{
    struct takeover *takeover = context;
    (void)index;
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
    return proposal_await(self, takeover->broker, &command, PROPOSAL_WITHOUT_DEADLINE, NULL);
}

enum error takeover_await(struct procedure *self, struct takeover *takeover, struct broker *broker,
                          struct log_directory *directory)
{
    struct catalog_command ids =
        catalog_producer_ids_command(takeover->source.identity.node_id, takeover->producer_id_next);
    size_t count = 0;
    for (const struct takeover_step *step = takeover->steps; step != NULL; step = step->next)
        count++;
    takeover->broker = broker;
    enum error error = proposal_await(self, broker, &ids, PROPOSAL_WITHOUT_DEADLINE, NULL);
    if (error == ERROR_NONE)
        error = each_await(self, count, PROPOSALS_MAX, next_step_await, takeover);
    if (error != ERROR_NONE)
        return error;
    /* Once the end is marked, no later start would report the differences. */
    procedure_shield(self, true);
    error = work_result_await(self, WORK_LOG, end_mark, takeover->storage);
    procedure_shield(self, false);
    log_directory_note_absent(directory, KRAFT_TOPIC, 0);
    if (error != ERROR_NONE)
        return error;
    end_report(takeover);
    return procedure_error(self);
}
