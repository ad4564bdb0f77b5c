/* SPDX-License-Identifier: Apache-2.0 */
/* Appends a key's value or its tombstones, once even if the node restarts meanwhile. */
#include "base/assertion.h"
#include "base/memory.h"
#include "catalog/mirroring.h"
#include "fs/kinds/keys/key_op.h"
#include "fs/kinds/records/append_op.h"
#include "fs/kinds/records/reason.h"
#include "fs/tree/activity.h"
#include "record/build.h"
#include "record/record_limit.h"

#include <stdio.h>

static struct record record_of(struct slice key, struct slice value, struct slice headers)
{
    struct record record = {.key = key, .value = value, .headers = headers};
    for (struct slice name, content; record_header_next(&headers, &name, &content);)
        record.header_count++;
    return record;
}

static bool header_names_schema(struct slice headers, bool is_key)
{
    struct schema_tag tag;
    struct schema_datum datum;
    const struct record bare = record_of(SLICE_EMPTY, SLICE_EMPTY, headers);
    return schema_envelope_read(&bare, is_key, &tag, &datum);
}

enum error key_put_check(struct tree *tree, const struct inode *inode, struct slice key,
                         struct slice headers, uint64_t size, int first_byte,
                         char ret_reason[REASON_BYTES])
{
    const struct catalog_topic *topic = inode_topic(tree, inode);
    const struct record record = record_of(key, slice_from("", size), headers);
    const struct append_settings settings = append_settings_of(tree, inode);
    size_t most = (size_t)settings.batch_bytes_max;
    struct schema_rules rules = {0};
    if (mirrored_is_closed(tree->broker->catalog, &inode->topic_id, 0)) {
        (void)mirrored_refusal(tree->broker->catalog, inode->topic_id, ret_reason);
        return ERROR_MIRRORED;
    }
    if (size > most || record_size(&record, 0, 0) > most ||
        BATCH_HEADER_BYTES + record_size(&record, 0, 0) > most) {
        ret_reason[0] = '\0';
        (void)reason_of_records(tree, inode, 0, ERROR_MESSAGE_TOO_LARGE, ret_reason);
        return ERROR_MESSAGE_TOO_LARGE;
    }
    if (!record_limit_allows(settings.record_limit, settings.codec, record_size(&record, 0, 0))) {
        (void)snprintf(ret_reason, REASON_BYTES, "%s", error_text(ERROR_RECORD_TOO_LARGE));
        return ERROR_RECORD_TOO_LARGE;
    }
    if (topic != NULL && tree->broker->write_checks != NULL)
        rules = schema_rules_of(tree->broker->config, topic->config);
    bool is_key = rules.key.checks_id && !slice_is_null(key) &&
                  (key.size < SCHEMA_PREFIX_BYTES || key.data[0] != 0) &&
                  !header_names_schema(headers, true);
    if (!is_key &&
        !(rules.value.checks_id && first_byte > 0 && !header_names_schema(headers, false)))
        return ERROR_NONE;
    (void)snprintf(ret_reason, REASON_BYTES,
                   "the topic checks schemas, and this %s names none: append it to .decoded/all",
                   is_key ? "key" : "value");
    return ERROR_INVALID_RECORD;
}

bool key_put_place(struct key_op *key, struct key_version *ret_place)
{
    struct key_name name;
    struct node_op *op = key->op;
    const struct key_found *found = &key->query.found;
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    (void)key_name_read(key->query.name, &name);
    if (topic == NULL) {
        node_op_done(op, ERROR_STALE);
    } else if (name.is_shortened && found->version_count == 0) {
        node_op_fail(op, ERROR_NAME_TOO_LONG,
                     "this name stands for a long key that the topic lacks: append it to .kv/all");
    } else {
        *ret_place =
            (struct key_version){.partition = key_found_partition(found, topic->partition_count)};
        /* It has to beat the key's records in other partitions. */
        if (found->version_count > 1 && found->latest.timestamp < INT64_MAX)
            ret_place->timestamp = found->latest.timestamp + 1;
        return true;
    }
    return false;
}

static enum error batch_add(struct append_op *append, struct append_batch **end,
                            const struct key_put *put, const struct key_version *place)
{
    struct batch_builder builder;
    struct codec_context codecs;
    struct batch_options options = batch_options_default();
    const struct append_settings *settings = &append->settings;
    int64_t time_ms = executor_wall_clock_ms(tree_executor(append->op.tree));
    options.codec = settings->codec;
    options.level = settings->level;
    options.size_bytes_max = (size_t)settings->batch_bytes_max;
    if (settings->append_time) {
        options.timestamp_type = TIMESTAMP_APPEND;
        options.append_timestamp = time_ms;
    } else if (!slice_is_null(put->value) && place->timestamp > time_ms) {
        time_ms = place->timestamp;
    }
    struct partition_append built = {.facts = {.max_timestamp = time_ms,
                                               .offsets_in_order = true,
                                               .text_bytes = put->value.size + 1}};
    codec_context_init(&codecs);
    batch_builder_init(&builder, &options);
    struct record record = record_of(put->key, put->value, put->headers);
    record.timestamp = time_ms;
    enum error error = batch_builder_append(&builder, &record);
    if (error == ERROR_NONE &&
        !record_limit_allows(settings->record_limit, settings->codec,
                             batch_builder_size(&builder) - BATCH_HEADER_BYTES))
        error = ERROR_RECORD_TOO_LARGE;
    if (error == ERROR_NONE)
        error = batch_builder_finish(&builder, &codecs, &built.buffer);
    batch_builder_done(&builder);
    codec_context_done(&codecs);
    if (error != ERROR_NONE)
        return error == ERROR_TOO_LARGE ? ERROR_MESSAGE_TOO_LARGE : error;
    struct append_batch *batch = append_batch_add(append, end, place->partition, &built);
    batch->ordinal = 2U * put->losses + slice_is_null(put->value);
    struct partition_append *sent = &batch->sent.append;
    return batch_header_read(sent->batch, sent->size, &sent->facts.header);
}

bool key_put_is_repeated(const struct op *op)
{
    struct kept_route route = {.partition = -1};
    kept_route_resume(op->tree->kept, op->request, &route);
    return route.partition >= 0;
}

static void condition_add(struct append_batch *batch, const struct key_put *put)
{
    ASSERT(batch != NULL); /* A put with a condition begins with a place that is no tombstone. */
    const struct op *op = &put->op->op;
    struct kept_condition kept = {.since = put->since};
    bool is_dropped = put->lost == NULL &&
                      !kept_condition_resume(op->tree->kept, op->request, 0, &kept) &&
                      key_put_is_repeated(op);
    if (put->condition == KEY_CONDITION_NEEDED ||
        (put->condition == KEY_CONDITION_WISHED && batch->sent.append.acks == -1 && !is_dropped))
        write_conditions_add(&batch->conditions, &(struct write_condition){kept.since, put->key});
}

static void send_without_condition(struct append_op *append)
{
    struct kept *kept = append->op.tree->kept;
    const struct client_batch *sent = &append->batches->sent;
    const struct partition_append again = {.buffer = buffer_ref(sent->append.buffer),
                                           .facts = sent->append.facts};
    int32_t partition = sent->partition;
    append_batches_free(append);
    (void)append_batch_add(append, &append->batches, partition, &again);
    kept_begin(kept);
    kept_batches_drop(kept, append->id);
    if (append->op.is_late)
        append_tail_save(append);
    kept_end(kept);
    append_send(append);
}

static void put_finish(struct append_op *append, const struct append_outcome *outcome)
{
    struct key_put *put = append->context;
    struct tree *tree = append->op.tree;
    struct node_op *op = put->op;
    enum error error = outcome->error;
    const char *reason = error == ERROR_NONE ? NULL : outcome->reason;
    if (error == ERROR_UNSUPPORTED_VERSION && put->condition == KEY_CONDITION_WISHED &&
        !outcome->has_stored) {
        put->condition = KEY_CONDITION_NONE;
        send_without_condition(append);
        return;
    }
    int64_t offset = error == ERROR_NONE && append->batches != NULL &&
                             append->batches->sent.append.end_offset > 0
                         ? append->batches->sent.append.base_offset
                         : -1;
    /* A program repeats an interrupted write(2), which would then be stored behind itself. */
    bool is_unheard = error == ERROR_NONE && op->op.complete &&
                      put->condition == KEY_CONDITION_NEEDED && put->lost == NULL;
    /* Retention or compaction may have passed the condition of a file that was open for long. */
    bool has_lost = put->lost != NULL && !op->op.complete &&
                    (error == ERROR_DUPLICATE_RESOURCE ||
                     (error == ERROR_OFFSET_OUT_OF_RANGE && !outcome->has_stored));
    kept_begin(tree->kept);
    kept_drop(tree->kept, KEPT_TAIL, append->id);
    kept_batches_drop(tree->kept, append->id);
    if (put->file != NULL && !has_lost)
        put->stored(tree, put->file, is_unheard ? ERROR_REQUEST_TIMED_OUT : error, offset);
    kept_end(tree->kept);
    if (put->file != NULL)
        open_file_release(tree, put->file);
    /* Only one of the two ops writes the failure to .errors. */
    op_complete(&append->op, op->op.complete ? error : ERROR_NONE, reason);
    if (!op->op.complete && has_lost)
        put->lost(op);
    else if (!op->op.complete && error == ERROR_NONE)
        put->then(op);
    else if (!op->op.complete)
        op_complete(&op->op, error, reason);
    op_unref(&op->op);
    memory_free(put);
}

static bool put_reply(struct op *op)
{
    (void)op;
    return true;
}

/* The op is entered. */
static struct append_op *append_new(const struct key_put *put)
{
    struct op *op = &put->op->op;
    struct key_put *putting = memory_new(sizeof *putting);
    struct append_op *append = append_op_new(op->tree, NULL, op->inode, op->verb);
    *putting = *put;
    putting->key = putting->value = putting->headers = SLICE_NULL; /* They were only borrowed. */
    atomic_fetch_add_explicit(&op->references, 1, memory_order_relaxed);
    if (put->file != NULL)
        open_file_hold(put->file);
    append->context = putting;
    append->finish = put_finish;
    append->settings = append_settings_of(op->tree, op->inode);
    append->id = op->request != 0 && !put->is_unrepeated
                     ? op->request
                     : kernel_number(kept_life(op->tree->kept), append);
    append->is_durable =
        put->condition == KEY_CONDITION_NEEDED && (put->lost != NULL || (put->op->flags & O_SYNC));
    append->op.reply = put_reply;
    append->op.caller = op->caller;
    bool has_writer = put->file != NULL && put->file->roster_id != 0;
    append->op.roster_id = has_writer ? put->file->roster_id : activity_client_of(op);
    append->op.is_late = op->fuse == NULL;
    op_enter(&append->op);
    return append;
}

void key_put_start(const struct key_put *put)
{
    struct tree *tree = put->op->op.tree;
    struct append_op *append = append_new(put);
    enum error error = ERROR_NONE;
    struct append_batch **end = &append->batches;
    for (uint32_t i = 0; i < put->place_count && error == ERROR_NONE; i++) {
        if (put->places[i].size >= 0)
            error = batch_add(append, end, put, &put->places[i]);
        end = *end == NULL ? end : &(*end)->next;
    }
    if (error == ERROR_NONE && put->condition != KEY_CONDITION_NONE)
        condition_add(append->batches, put);
    if (error == ERROR_NONE && append->op.is_late) {
        kept_begin(tree->kept);
        append_tail_save(append);
        put->handed_over(tree, put->file);
        kept_end(tree->kept);
    }
    if (error == ERROR_NONE)
        append_send(append);
    else
        append_refuse(append, error);
    op_settle(&append->op);
}
