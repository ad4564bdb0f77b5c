/* SPDX-License-Identifier: Apache-2.0 */
/* Lines into steps. */
#include "fs/kinds/transactions/steps.h"

#include "base/memory.h"
#include "base/typed_text.h"
#include "fs/formats/json.h"
#include "record/partitioner.h"

#include <stdarg.h>
#include <stdio.h>

/* Lives for one write. */
struct cutter {
    struct steps *steps;
    struct record_input *input;
    struct step_topics *topics;
    uint32_t turn;
    int64_t now_ms;
};

__attribute__((format(printf, 3, 4))) static enum error
refuse(struct cutter *cutter, enum error error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(cutter->input->reason, sizeof cutter->input->reason, format, arguments);
    va_end(arguments);
    return error;
}

static void step_free(struct step *step)
{
    batch_builder_done(&step->builder);
    buffer_unref(step->batch);
    line_conditions_done(&step->conditions);
    memory_free(step);
}

/* With copies of the names. */
static struct step *step_new(enum step_kind kind, struct slice group, struct slice topic)
{
    struct step *step = memory_allocate(sizeof *step + group.size + topic.size);
    if (step == NULL)
        return NULL;
    step->kind = kind;
    if (group.size > 0)
        memcpy(step->names, group.data, group.size);
    if (topic.size > 0)
        memcpy(step->names + group.size, topic.data, topic.size);
    step->group = slice_from(step->names, group.size);
    step->topic = slice_from(step->names + group.size, topic.size);
    return step;
}

/* NULL: the error says why. */
static struct step *step_add(struct cutter *cutter, enum step_kind kind, struct slice group,
                             struct slice topic, enum error *ret_error)
{
    if (cutter->steps->count == STEPS_MAX) {
        *ret_error = refuse(cutter, ERROR_MESSAGE_TOO_LARGE,
                            "one write has at most %d partitions, batches and offsets", STEPS_MAX);
        return NULL;
    }
    struct step *step = step_new(kind, group, topic);
    if (step == NULL) {
        *ret_error = ERROR_OUT_OF_MEMORY;
        return NULL;
    }
    list_push(&cutter->steps->list, &step->link);
    cutter->steps->count++;
    return step;
}

/* ---- records ---- */

static enum error batch_end(struct step *step)
{
    struct codec_context codecs;
    codec_context_init(&codecs);
    enum error error = batch_builder_finish(&step->builder, &codecs, &step->batch);
    codec_context_done(&codecs);
    return error;
}

/* The batch of that partition that records are added to. */
static struct step *batch_find(const struct cutter *cutter, const struct uuid *topic_id,
                               int32_t partition)
{
    list_each(struct step, step, &cutter->steps->list, link)
        if (step->kind == STEP_BATCH && step->batch == NULL && step->partition == partition &&
            uuid_equals(&step->topic_id, topic_id))
            return step;
    return NULL;
}

static enum error batch_begin(struct cutter *cutter, const struct step_topic *topic,
                              int32_t partition, struct step **ret_step)
{
    enum error error = ERROR_NONE;
    struct batch_options options = batch_options_default();
    struct step *step = step_add(cutter, STEP_BATCH, SLICE_EMPTY, SLICE_EMPTY, &error);
    if (step == NULL)
        return error;
    options.is_transactional = true;
    options.codec = topic->codec;
    options.level = codec_level_default(topic->codec);
    options.size_bytes_max = (size_t)topic->batch_bytes_max;
    batch_builder_init(&step->builder, &options);
    step->topic_id = topic->id;
    step->partition = partition;
    *ret_step = step;
    return ERROR_NONE;
}

/* A line with an offset was read somewhere, perhaps from another topic. Its partition says where it
 * stood, and not where its key belongs. But if_end means the partition that the line names. */
static bool line_was_read(const struct cutter *cutter, const struct json_place *place)
{
    return place->offset >= 0 && place->partition >= 0 && !cutter->input->condition.has_end;
}

static enum error partition_choose(struct cutter *cutter, const struct json_place *place,
                                   const struct step_topic *topic, int32_t *ret_partition)
{
    struct slice key = cutter->input->record.key;
    if (line_was_read(cutter, place)) { /* Records without a key keep their order. */
        *ret_partition = slice_is_null(key) ? (int32_t)(place->partition % topic->partition_count)
                                            : partition_of_key(key, topic->partition_count);
        return ERROR_NONE;
    }
    if (place->partition >= topic->partition_count)
        return refuse(
            cutter, ERROR_UNKNOWN_TOPIC_OR_PARTITION,
            "%.*s has no partition %lld: leave the field partition out, and the key chooses one",
            (int)place->topic.size, (const char *)place->topic.data, (long long)place->partition);
    if (place->partition >= 0)
        *ret_partition = (int32_t)place->partition;
    else if (slice_is_null(key))
        *ret_partition = (int32_t)(cutter->turn % topic->partition_count);
    else
        *ret_partition = partition_of_key(key, topic->partition_count);
    return ERROR_NONE;
}

/* Adds the line's record to the open batch of its partition, or to a new one. */
static enum error record_add(struct cutter *cutter, const struct step_topic *topic,
                             int32_t partition, struct step **ret_step)
{
    enum error error = ERROR_NONE;
    struct record record = cutter->input->record;
    if (!cutter->input->has_timestamp)
        record.timestamp = cutter->now_ms;
    struct step *step = *ret_step = batch_find(cutter, &topic->id, partition);
    if (step != NULL) {
        record.offset = step->builder.record_count;
        error = batch_builder_append(&step->builder, &record);
        if (error != ERROR_TOO_LARGE)
            return error;
        error = batch_end(step); /* It goes into the next one. */
    }
    if (error == ERROR_NONE)
        error = batch_begin(cutter, topic, partition, ret_step);
    if (error != ERROR_NONE)
        return error;
    record.offset = 0;
    error = batch_builder_append(&(*ret_step)->builder, &record);
    return error == ERROR_TOO_LARGE
               ? refuse(cutter, ERROR_MESSAGE_TOO_LARGE,
                        "the record is larger than max.message.bytes, which is %d",
                        topic->batch_bytes_max)
               : error;
}

static enum error record_take(struct cutter *cutter, const struct json_place *place)
{
    int32_t partition = -1;
    struct step_topic topic;
    struct step *step = NULL;
    if (!place->has_payload)
        return refuse(cutter, ERROR_MALFORMED, "payload is missing: it is a string or null");
    if (!cutter->topics->find(cutter->topics, place->topic, &topic))
        return refuse(cutter, ERROR_UNKNOWN_TOPIC_OR_PARTITION,
                      "there is no topic %.*s to write to", (int)place->topic.size,
                      (const char *)place->topic.data);
    enum error error = partition_choose(cutter, place, &topic, &partition);
    if (error == ERROR_NONE)
        error = json_timestamp_check(cutter->input, topic.retention_ms, cutter->now_ms);
    if (error == ERROR_NONE)
        error = record_add(cutter, &topic, partition, &step);
    if (error == ERROR_NONE && cutter->input->condition.is_named)
        error = line_conditions_add(&step->conditions, cutter->input, partition,
                                    place->partition >= 0 || topic.partition_count == 1 ||
                                        !slice_is_null(cutter->input->record.key));
    if (error != ERROR_NONE)
        return error;
    return batch_builder_size(&step->builder) >= (size_t)topic.batch_bytes_wanted ||
                   line_conditions_are_full(&step->conditions)
               ? batch_end(step)
               : ERROR_NONE;
}

/* ---- offsets ---- */

static enum error offset_take(struct cutter *cutter, const struct json_place *place)
{
    enum error error = ERROR_NONE;
    if (place->has_payload)
        return refuse(cutter, ERROR_MALFORMED, "a line is a record or has a group, not both");
    if (cutter->input->condition.is_named)
        return refuse(cutter, ERROR_MALFORMED, "a condition belongs to a record, not to a group");
    if (place->partition < 0 && place->offset < 0) {
        struct step_topic topic;
        if (cutter->topics->may_be_behind &&
            !cutter->topics->find(cutter->topics, place->topic, &topic))
            return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
        (void)step_add(cutter, STEP_READ, place->group, place->topic, &error);
        return error;
    }
    if (place->partition < 0 || place->partition > INT32_MAX || place->offset < 0)
        return refuse(cutter, ERROR_MALFORMED,
                      "a group's line has a partition and an offset, or neither: then it is read");
    list_each(struct step, step, &cutter->steps->list, link) {
        if (step->kind == STEP_OFFSET && step->partition == place->partition &&
            slice_equals(step->group, place->group) && slice_equals(step->topic, place->topic)) {
            step->offset = place->offset;
            return ERROR_NONE;
        }
    }
    struct step *step = step_add(cutter, STEP_OFFSET, place->group, place->topic, &error);
    if (step == NULL)
        return error;
    step->partition = (int32_t)place->partition;
    step->offset = place->offset;
    return ERROR_NONE;
}

/* ---- lines ---- */

bool steps_line_ends(struct slice line)
{
    line = typed_trim(typed_without_mark(line));
    return slice_equals_text(line, "commit") || slice_equals_text(line, "abort");
}

static enum error line_take(struct cutter *cutter, struct slice line, bool *ret_ends)
{
    struct json_place place;
    enum error error = format_line_begin(&json_format, false, &line, cutter->input);
    if (error != ERROR_NONE)
        return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
    *ret_ends = steps_line_ends(line);
    if (*ret_ends) {
        enum step_kind kind = typed_trim(line).data[0] == 'c' ? STEP_COMMIT : STEP_ABORT;
        (void)step_add(cutter, kind, SLICE_EMPTY, SLICE_EMPTY, &error);
        return error;
    }
    error = json_place_read(line, cutter->input, &place);
    if (error == ERROR_MALFORMED && typed_has_inner_return(line))
        return record_input_refuse(cutter->input, TYPED_RETURN_PROBLEM);
    if (error != ERROR_NONE)
        return error;
    if (slice_is_null(place.topic))
        return refuse(cutter, ERROR_MALFORMED, "topic is missing: a string");
    return slice_is_null(place.group) ? record_take(cutter, &place) : offset_take(cutter, &place);
}

/* Also of a write whose lines were not all looked at. */
static bool last_line_ends(struct slice bytes)
{
    struct slice text = typed_trim(bytes);
    if (text.size == 0)
        return false;
    const uint8_t *end = text.data + text.size;
    const uint8_t *newline = memrchr(text.data, '\n', text.size);
    const uint8_t *begin = newline == NULL ? text.data : newline + 1;
    return memchr(end, '\n', (size_t)(bytes.data + bytes.size - end)) != NULL &&
           steps_line_ends(slice_from(begin, (size_t)(end - begin)));
}

static enum error batches_end(struct steps *steps)
{
    enum error error = ERROR_NONE;
    list_each(struct step, step, &steps->list, link)
        if (error == ERROR_NONE && step->kind == STEP_BATCH && step->batch == NULL)
            error = batch_end(step);
    return error;
}

void steps_cut(struct steps *ret_steps, struct lines *lines, struct record_input *input,
               struct slice bytes, struct step_topics *topics, uint32_t turn, int64_t now_ms)
{
    struct slice line;
    struct lines_cut cut;
    struct lines previous = {0};
    bool ends = false;
    uint32_t count = 0;
    struct cutter cutter = {ret_steps, input, topics, turn, now_ms};
    *ret_steps = (struct steps){.error = ERROR_NONE};
    list_init(&ret_steps->list);
    input->reason[0] = '\0';
    input->checks_conditions = true;
    lines_cut_start(&cut, lines, bytes, STEP_LINE_BYTES_MAX);
    lines_cut_check(&cut, &json_place_format, input);
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && !ends) {
        error = lines_cut_next(&cut, &line);
        count += error != ERROR_NOT_FOUND;
        if (error == ERROR_NONE)
            error = line_take(&cutter, line, &ends);
        else if (error == ERROR_MESSAGE_TOO_LARGE)
            (void)refuse(&cutter, error, "a line has at most %d bytes", STEP_LINE_BYTES_MAX);
    }
    bool is_whole = error == ERROR_NOT_FOUND; /* No line is left: what is, is kept. */
    if (is_whole || error == ERROR_NONE)
        error = batches_end(ret_steps);
    ret_steps->accepted = is_whole ? bytes.size : cut.taken;
    /* The lines behind a `commit` are lost if the write fails, so their transaction has failed too.
     */
    ret_steps->ends = (ends && typed_trim(cut.rest).size == 0) || last_line_ends(bytes);
    if (error == ERROR_NONE)
        error = lines_cut_finish(&cut, is_whole, &previous);
    lines_done(&previous);
    if (error == ERROR_NONE)
        return;
    if (error == ERROR_UNKNOWN_TOPIC_OR_PARTITION && topics->may_be_behind) {
        steps_done(ret_steps);
        ret_steps->error = ERROR_PENDING;
        return;
    }
    (void)snprintf(ret_steps->reason, sizeof ret_steps->reason, "line %u of the write: %.160s",
                   count, input->reason[0] != '\0' ? input->reason : error_text(error));
    steps_done(ret_steps);
    ret_steps->error = error;
    cut.taken = 0; /* The transaction is lost: nothing of the write counts. */
    lines_cut_refuse(&cut, error);
}

bool steps_put_offset(struct steps *steps, struct slice group, struct slice topic,
                      int32_t partition, int64_t offset)
{
    struct step *step = step_new(STEP_OFFSET, group, topic);
    if (step == NULL)
        return false;
    step->is_of_reader = true;
    step->partition = partition;
    step->offset = offset;
    list_push(steps->list.next, &step->link); /* Before the first one. */
    return true;
}

void steps_drop_first(struct steps *steps)
{
    struct list *link = list_take(&steps->list);
    if (link != NULL)
        step_free(container_of(link, struct step, link));
}

void steps_done(struct steps *steps)
{
    while (!list_empty(&steps->list))
        steps_drop_first(steps);
}
