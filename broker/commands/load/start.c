/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the topic against the file, and decides from the ledger at which row the load begins. */
#include "commands/load/load.h"

#include "client/await.h"
#include "client/writing.h"
#include "handle/broker.h"

#include <stdlib.h>

enum { DEFAULT_MESSAGE_BYTES = 1048588, LOOKS = 25, LOOK_MS = 200, ROWS_AT_ONCE = 10000 };

/* ---- the topic ---- */

static const struct catalog_topic *topic_of(const struct load *load)
{
    return catalog_topic_find(load->process.broker->catalog, slice_of(load->topic.name));
}

/* NOT_FOUND: there is no such topic. */
static enum error refresh_await(struct procedure *self, struct load *load,
                                enum foreign_subject subject)
{
    enum error error = client_refresh_await(self, load->process.broker, subject,
                                            slice_of(load->topic.name), LOAD_REQUEST_MS);
    const struct catalog_topic *topic = topic_of(load);
    return error == ERROR_NONE && (topic == NULL || topic->partition_count == 0) ? ERROR_NOT_FOUND
                                                                                 : error;
}

static enum error size_check(struct load *load, long long limit)
{
    if (limit <= 0 || load->largest_bytes <= (size_t)limit)
        return ERROR_NONE;
    return load_refuse(
        load,
        "%s, line %lld: the record needs %zu bytes, but the limit is %lld. %s %s a "
        "higher max.message.bytes",
        load->source.input.name, (long long)load->largest_line, load->largest_bytes, limit,
        load->topic.partition_count == 0 ? "Create the topic yourself, and give" : "Give",
        load->topic.name);
}

static enum error create_await(struct procedure *self, struct load *load)
{
    struct create_topics_request_creatable_topic wanted = {.name = slice_of(load->topic.name),
                                                           .num_partitions = -1,
                                                           .replication_factor = -1,
                                                           .assignments = WIRE_EMPTY,
                                                           .configs = WIRE_EMPTY};
    enum error error = size_check(load, DEFAULT_MESSAGE_BYTES);
    if (error == ERROR_NONE)
        error = client_topic_create_await(self, load->process.broker, &wanted, LOAD_REQUEST_MS);
    if (error == ERROR_NONE)
        load_say(load, "created the topic %s", load->topic.name);
    if (error != ERROR_NONE && error != ERROR_TOPIC_ALREADY_EXISTS)
        return error;
    error = refresh_await(self, load, FOREIGN_TOPIC);
    /* A broker learns of a new topic late. */
    for (int looks = 0; error == ERROR_NOT_FOUND && looks < LOOKS; looks++) {
        (void)pause_await(self, LOOK_MS);
        error = refresh_await(self, load, FOREIGN_TOPIC);
    }
    return error == ERROR_NOT_FOUND ? ERROR_UNKNOWN_TOPIC_OR_PARTITION : error;
}

static enum error topic_open_await(struct procedure *self, struct load *load, bool *ret_is_missing)
{
    enum error error = refresh_await(self, load, FOREIGN_TOPIC);
    *ret_is_missing = error == ERROR_NOT_FOUND;
    if (*ret_is_missing)
        error = create_await(self, load);
    if (error == ERROR_NONE) {
        load->topic.id = topic_of(load)->id;
        load->topic.partition_count = topic_of(load)->partition_count;
    }
    return error;
}

static enum error settings_check_await(struct procedure *self, struct load *load)
{
    enum error error = refresh_await(self, load, FOREIGN_TOPIC_CONFIG);
    if (error == ERROR_TOPIC_AUTHORIZATION_FAILED) {
        load_say(load, "this user lacks DESCRIBE_CONFIGS on %s, so the size limit is not checked",
                 load->topic.name);
        return ERROR_NONE;
    }
    if (error == ERROR_NOT_FOUND || (error == ERROR_NONE && topic_of(load)->config == NULL))
        error = ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    if (error != ERROR_NONE)
        return error;
    const char *policy = config_set_get(topic_of(load)->config, "cleanup.policy");
    const char *limit = config_set_get(topic_of(load)->config, "max.message.bytes");
    if (policy != NULL && strstr(policy, "compact") != NULL && load->source.options->key == NULL)
        return load_refuse(load, "%s is compacted, so each record needs a key: add --key COLUMN",
                           load->topic.name);
    return size_check(load, limit == NULL ? 0 : strtoll(limit, NULL, 10));
}

/* ---- the first row ---- */

struct passing {
    struct load_source *source;
    int64_t rows;
    bool has_more;
};

static void rows_pass(void *context)
{
    struct passing *passing = context;
    struct load_source *source = passing->source;
    for (int i = 0; i < ROWS_AT_ONCE && passing->has_more; i++)
        passing->has_more = source->digest.rows < passing->rows && load_source_next(source);
}

/* Reads as many rows as the digest has. False: they differ from it, or the load has ended. */
static bool rows_pass_await(struct procedure *self, struct load *load, struct load_digest digest)
{
    struct load_input *input = &load->source.input;
    struct passing passing = {&load->source, digest.rows, digest.rows <= load->whole.rows};
    while (passing.has_more && work_await(self, WORK_COLD, rows_pass, &passing) == ERROR_NONE)
        progress_show(&load->progress, "passing the stored rows", input_position(input),
                      input->opened.st_size);
    if (input_has_failed(input))
        (void)load_refuse(load, "%s", input->problem);
    return !passing.has_more && digest_equals(load->source.digest, digest);
}

static bool resume_await(struct procedure *self, struct load *load, struct load_digest stored)
{
    if (!rows_pass_await(self, load, stored)) {
        if (procedure_error(self) == ERROR_NONE)
            (void)load_refuse(load, "%s: the file has changed while it was read",
                              load->source.input.name);
        return false;
    }
    load->stored_rows = stored.rows;
    load_say(load, "%s has the first %lld rows from an earlier load", load->topic.name,
             (long long)stored.rows);
    return true;
}

/* The topic has rows of another file of this name: a daily export, or an earlier state of it. */
static bool namesake_judge_await(struct procedure *self, struct load *load,
                                 const struct ledger_entry *other)
{
    const char *name = load->source.input.name, *topic = load->topic.name;
    long long rows = other->stored.rows;
    bool is_finished = load_ledger_is_finished(other);
    bool begins_alike = rows_pass_await(self, load, other->stored);
    if (load->has_failed || procedure_error(self) != ERROR_NONE)
        return false;
    if (begins_alike && load->is_rest)
        return resume_await(self, load, other->stored);
    if (begins_alike)
        (void)load_refuse(load,
                          "%s has changed since %s load, but still begins with the %lld row%s that "
                          "%s got. To store only the others, add --rest. To store all, add --again",
                          name, is_finished ? "its last" : "an interrupted", rows, plural(rows),
                          topic);
    else if (!is_finished)
        (void)load_refuse(
            load,
            "%s or the options have changed since an interrupted load, which stored "
            "%lld of %lld rows in %s. Finish that load first, or delete the topic. To "
            "store all rows of this file behind those, add --again",
            name, rows, (long long)other->whole.rows, topic);
    else if (load->is_rest)
        (void)load_refuse(load, "%s does not begin with the %lld row%s of its last load into %s",
                          name, rows, plural(rows), topic);
    else if (!load_source_restart(&load->source))
        (void)load_refuse(load, "%s", load->source.input.problem);
    else
        load_say(load, "%s keeps the %lld row%s from an earlier load of a different %s", topic,
                 rows, plural(rows), name);
    return !load->has_failed;
}

bool load_start_await(struct procedure *self, struct load *load)
{
    struct ledger_entry namesake = {0};
    enum error error;
    bool is_missing;
    do
        error = topic_open_await(self, load, &is_missing);
    while (load_retry_await(self, load, error, is_missing ? "create" : "find",
                            is_missing ? "CREATE" : "WRITE"));
    if (error != ERROR_NONE)
        return false;
    do {
        error = settings_check_await(self, load);
        if (error == ERROR_NONE)
            error = load_fence_await(self, load, &load->known);
        if (error == ERROR_NONE)
            error = load_entry_await(self, load, load->groups.of_name, &namesake);
    } while (load_retry_await(self, load, error, "begin a load into", "READ"));
    if (error != ERROR_NONE)
        return false;
    if (load->known.stored.rows > 0 && !digest_equals(load->known.whole, load->whole)) {
        (void)load_refuse(load, "the group %s describes other rows. To store these, delete it",
                          load->groups.of_records);
        return false;
    }
    if (!load_ledger_is_finished(&load->known))
        return resume_await(self, load, load->known.stored);
    if (load->is_again || load->whole.rows == 0)
        return true;
    if (load->known.stored.rows > 0) {
        load->stored_rows = load->whole.rows;
        return true;
    }
    return namesake.stored.rows == 0 || namesake_judge_await(self, load, &namesake);
}
