/* SPDX-License-Identifier: Apache-2.0 */
/* Lines into batches, outside the monitor. */
#include "fs/kinds/records/append_op.h"

#include "base/typed_text.h"
#include "fs/formats/json.h"
#include "fs/formats/raw.h"
#include "fs/kinds/records/append_parts.h"
#include "record/partitioner.h"
#include "record/record_limit.h"
#include "schema/envelope.h"

#include <stdio.h>

/* An empty line takes ten times its size in a batch, so the size of a write is no good bound. */
enum { WHOLE_LINES_MAX = 4000000 };

/* Lives for one attempt. */
struct append_build {
    struct append_op *op;
    struct appender *appender;
    struct append_parts parts;
    size_t taken;  /* Bytes of the request, with the line under way. */
    bool is_first; /* The next line is the first of the open file. */
};

/* ---- one line ---- */

/* The longest value that alone makes a batch of at most `batch_bytes_max`. */
static size_t line_bytes_max(size_t batch_bytes_max)
{
    static const uint8_t some_value[1];
    if (batch_bytes_max <= BATCH_HEADER_BYTES + RECORD_BYTES_MIN)
        return 0;
    size_t size = batch_bytes_max - BATCH_HEADER_BYTES - RECORD_BYTES_MIN;
    for (;; size--) {
        struct record record = {.value = slice_from(some_value, size)};
        if (size == 0 || BATCH_HEADER_BYTES + record_size(&record, 0, 0) <= batch_bytes_max)
            return size;
    }
}

size_t append_line_bytes_max(const struct append_settings *settings,
                             const struct record_format *format)
{
    size_t size = line_bytes_max((size_t)settings->batch_bytes_max);
    return format == NULL ? size : size * format->expansion + format->extra_bytes;
}

/* Whether the line itself is to blame: those before it are stored. */
static bool line_is_refused(enum error error)
{
    return error == ERROR_MALFORMED || error == ERROR_INVALID_RECORD ||
           error == ERROR_INVALID_TIMESTAMP || error == ERROR_MESSAGE_TOO_LARGE ||
           error == ERROR_RECORD_TOO_LARGE;
}

/* Names the refused line of a format, or the blob, and says why. Otherwise `out` stays as it is. */
static void line_reason(const struct open_file *file, uint64_t lines_before, enum error error,
                        char *out, size_t size)
{
    const struct inode_class *class = file->inode->class;
    const char *kind = has_lines(file->inode) ? "line" : "record";
    const struct append_settings *settings = &appender_of(file)->settings;
    bool is_expanded = error == ERROR_RECORD_TOO_LARGE;
    char limit[96];
    (void)snprintf(limit, sizeof limit,
                   "the record is larger than max.%smessage.bytes, which is %d",
                   is_expanded ? "decompressed." : "",
                   is_expanded ? (int)settings->record_limit : settings->batch_bytes_max);
    const char *reason =
        error == ERROR_MESSAGE_TOO_LARGE || is_expanded ? limit : appender_of(file)->input.reason;
    if (format_is_stored(class->format))
        kind = "batch";
    if (class->format != NULL)
        (void)snprintf(out, size, "%s %llu: %s", kind,
                       (unsigned long long)atomic_load(&appender_of(file)->line_count) +
                           lines_before + 1,
                       reason);
    else if (inode_is_blob(file->inode))
        (void)snprintf(out, size, "the record is not stored: %s", reason);
}

/* As the leader checks what Kafka clients send (Kafka: LogValidator.validateTimestamp). */
static bool timestamp_is_allowed(const struct append_settings *settings, int64_t timestamp,
                                 int64_t now_ms)
{
    return settings->append_time || timestamp == TIMESTAMP_NONE ||
           (now_ms - timestamp <= settings->timestamp_before_max_ms &&
            timestamp - now_ms <= settings->timestamp_after_max_ms);
}

/* Takes off what an editor adds: see format_line_begin and crlf. NOT_FOUND: it holds no record. */
static enum error line_prepare(const struct mount_options *options, struct open_file *file,
                               bool is_first, struct slice *line)
{
    const struct record_format *format = file->inode->class->format;
    if (!has_lines(file->inode))
        return ERROR_NONE;
    enum error error = format == NULL
                           ? ERROR_NONE
                           : format_line_begin(format, is_first, line, &appender_of(file)->input);
    if (options->carriage == CARRIAGE_STRIP ||
        (options->carriage == CARRIAGE_DEFAULT && format != NULL))
        *line = typed_without_return(*line);
    return error;
}

/* The topic's rules that need no schema. */
static enum error record_check(struct appender *appender, const struct record *record,
                               int64_t now_ms)
{
    if (appender->settings.compacted && slice_is_null(record->key)) {
        (void)record_input_refuse(&appender->input,
                                  "the topic is compacted: its records need a key");
        return ERROR_INVALID_RECORD;
    }
    if (!timestamp_is_allowed(&appender->settings, record->timestamp, now_ms)) {
        (void)record_input_refuse(&appender->input,
                                  "ts is further from now than message.timestamp.before."
                                  "max.ms or message.timestamp.after.max.ms allows");
        return ERROR_INVALID_TIMESTAMP;
    }
    return ERROR_NONE;
}

/* The record lies in the line or in the appender's `input`, which also gets a refusal's reason. */
static enum error line_to_record(struct open_file *file, struct slice line, int64_t now_ms,
                                 struct record *ret_record)
{
    struct record_input *input = &appender_of(file)->input;
    const struct inode_class *class = file->inode->class;
    *ret_record = (struct record){.timestamp = now_ms, .value = line, .headers = SLICE_EMPTY};
    if (inode_is_blob(file->inode)) {
        ret_record->key = appender_of(file)->blob.key;
    } else if (class->format == NULL) {
        return ERROR_NONE;
    } else {
        enum error error = class->format->read(line, input);
        if (error == ERROR_MALFORMED && has_lines(file->inode) && typed_has_inner_return(line))
            return record_input_refuse(input, TYPED_RETURN_PROBLEM);
        if (error == ERROR_NONE)
            error = json_timestamp_check(input, appender_of(file)->settings.retention_ms, now_ms);
        if (error != ERROR_NONE)
            return error;
        *ret_record = input->record;
        if (!input->has_timestamp)
            ret_record->timestamp = now_ms;
    }
    return record_check(appender_of(file), ret_record, now_ms);
}

/* For `.raw`. A batch without records is stored only while offsets are kept: else it is NULL. */
static enum error line_to_batch(struct open_file *file, struct slice bytes,
                                struct buffer **ret_batch, struct partition_append *ret_append)
{
    struct batch_facts facts;
    struct buffer *batch = NULL;
    enum error error =
        raw_take(bytes, appender_of(file)->settings.compacted, &appender_of(file)->encoders,
                 &appender_of(file)->input, &batch, &facts);
    if (error != ERROR_NONE)
        return error;
    if (!record_limit_allows_batch(appender_of(file)->settings.record_limit, &facts)) {
        buffer_unref(batch);
        return ERROR_RECORD_TOO_LARGE;
    }
    bool keeps_offsets = appender_of(file)->restored_to >= 0;
    if (!keeps_offsets && facts.header.record_count == 0) {
        buffer_unref(batch);
        batch = NULL;
    }
    if (keeps_offsets && facts.header.base_offset < appender_of(file)->restored_to) {
        buffer_unref(batch);
        return record_input_refuse(&appender_of(file)->input,
                                   "its offsets are below those of the previous batch");
    }
    *ret_batch = batch;
    *ret_append = (struct partition_append){.facts = facts,
                                            .is_stored = true,
                                            .keeps_offsets = keeps_offsets,
                                            .end_expected = appender_of(file)->restored_to};
    if (keeps_offsets)
        appender_of(file)->restored_to = batch_last_offset(&facts.header) + 1;
    return ERROR_NONE;
}

/* ---- batches ---- */

/* One that is taken as it is. */
static enum error build_stored(struct append_build *build, struct slice bytes)
{
    struct buffer *buffer = NULL;
    struct partition_append append = {0};
    enum error error = line_to_batch(build->op->file, bytes, &buffer, &append);
    if (error != ERROR_NONE || buffer == NULL)
        return error;
    append.buffer = buffer;
    return append_parts_add_batch(&build->parts, &append, build->taken);
}

static int32_t partition_choose(const struct kept_route *route, struct slice key, int32_t wanted)
{
    if (route->partition_count == 0 || (slice_is_null(key) && wanted < 0))
        return route->partition;
    return wanted >= 0 ? wanted : partition_of_key(key, route->partition_count);
}

static bool lacks_schema(const struct record *record, bool is_key)
{
    struct schema_tag tag;
    struct schema_datum datum;
    return !slice_is_null(is_key ? record->key : record->value) &&
           !schema_envelope_read(record, is_key, &tag, &datum);
}

/* The part of the topic's checks that a client can foresee. */
static enum error schema_names_check(struct append_op *op, const struct record *record)
{
    bool is_key = op->settings.key_needs_schema && lacks_schema(record, true);
    if (!is_key && !(op->settings.value_needs_schema && lacks_schema(record, false)))
        return ERROR_NONE;
    (void)record_input_refuse(&appender_of(op->file)->input,
                              "the topic checks schemas, and this %s names none",
                              is_key ? "key" : "value");
    (void)snprintf(op->reason, sizeof op->reason, "%s", appender_of(op->file)->input.reason);
    return ERROR_INVALID_RECORD;
}

static enum error build_line(struct append_build *build, struct slice line, size_t taken_before)
{
    struct append_op *op = build->op;
    if (format_is_stored(op->op.inode->class->format))
        return build_stored(build, line);
    struct append_item item = {.taken = taken_before};
    enum error error = line_prepare(&op->op.tree->options, op->file, build->is_first, &line);
    build->is_first = false;
    if (error == ERROR_NOT_FOUND)
        return ERROR_NONE;
    if (error == ERROR_NONE)
        error = line_to_record(op->file, line, op->split.now_ms, &item.record);
    if (error == ERROR_NONE && op->trial.checks_tail)
        error = schema_names_check(op, &item.record);
    if (error != ERROR_NONE)
        return error;
    item.receipt = op->receipts == NULL ? NULL : &op->receipts[op->line_count];
    int32_t wanted = item.receipt == NULL ? -1 : item.receipt->wanted_partition;
    if (wanted >= (int32_t)op->route.partition_count)
        return record_input_refuse(&build->appender->input, "there is no partition %d", wanted);
    item.partition = partition_choose(&op->route, item.record.key, wanted);
    item.size = line.size;
    bool has_condition = build->appender->input.condition.is_named;
    if (op->bytes.size == 0 && has_condition)
        return append_conditions_refuse_tail(op);
    if (has_condition)
        error = append_conditions_take(op, item.partition,
                                       op->route.partition_count <= 1 || wanted >= 0 ||
                                           !slice_is_null(item.record.key));
    return error == ERROR_NONE ? append_parts_add(&build->parts, &item) : error;
}

/* A line of values has no key, and the topic wants one. */
static bool is_keyless(const struct append_op *op)
{
    const struct inode_class *class = op->op.inode->class;
    return op->settings.compacted && class->format == NULL && !inode_is_blob(op->op.inode);
}

static void build_start(struct append_build *build, struct append_op *op)
{
    struct appender *appender = appender_of(op->file);
    struct append_settings *settings = &appender->settings;
    if (settings->line_bytes_max == 0)
        settings->line_bytes_max = append_line_bytes_max(settings, op->op.inode->class->format);
    op->settings = *settings;
    op->split = (struct kept_split){executor_wall_clock_ms(tree_executor(op->op.tree)),
                                    settings->batch_bytes_max};
    /* A repeated request makes the same batches as in the previous program. */
    kept_split_resume(op->op.tree->kept, op->id, &op->split);
    op->restored_from = appender->restored_to;
    *build = (struct append_build){
        .op = op, .appender = appender, .is_first = atomic_load(&appender->line_count) == 0};
    /* Buffered records are compressed later, in larger batches. */
    bool is_buffered = op->file->is_buffered && !op->is_durable;
    append_parts_start(&build->parts, op, is_buffered ? NULL : &appender->encoders);
}

/* Ends the batches under way, or drops them if `error` is set. */
static enum error build_end(struct append_build *build, enum error error)
{
    struct append_op *op = build->op;
    error = append_parts_end(&build->parts, error);
    for (struct append_batch *batch = op->batches; batch != NULL; batch = batch->next) {
        if (error == ERROR_NONE && op->op.inode->index < 0 &&
            !appender_set_written(build->appender, batch->sent.partition))
            error = ERROR_OUT_OF_MEMORY;
    }
    /* Nothing can mend a line that has only begun, and shells would miss the error of the close. */
    bool has_line = op->batches != NULL || op->bytes.size > 0;
    return error == ERROR_NONE && has_line && is_keyless(op) ? ERROR_INVALID_RECORD : error;
}

static void line_refused(struct append_op *op, enum error error)
{
    line_reason(op->file, op->line_count, error, op->reason, sizeof op->reason);
    line_encoder_retry(&appender_of(op->file)->encoder);
}

/* Keeps the bytes for the next attempt, since they are only borrowed. */
static enum error bytes_keep(struct append_op *op, struct slice bytes)
{
    if (op->copy.size == 0)
        text_add_bytes(&op->copy, bytes.data, bytes.size);
    return op->copy.failed ? ERROR_OUT_OF_MEMORY : ERROR_PENDING;
}

/* Notes the schemas that the remaining lines lack, so that one fetch brings them all. */
static enum error schemas_want(struct append_op *op, struct lines_cut *cut)
{
    struct appender *appender = appender_of(op->file);
    struct slice line;
    while (appender->encoder.cursor.wanted_count < SCHEMA_WANTS_MAX &&
           lines_cut_next(cut, &line) == ERROR_NONE)
        (void)decoded_format.read(line, &appender->input);
    enum error error = bytes_keep(op, op->bytes);
    op->bytes.data = (const uint8_t *)op->copy.bytes;
    return error;
}

/* Reads the unended line into cut->input. NOT_FOUND: it is no whole object of JSON. */
static enum error rest_read(const struct lines_cut *cut)
{
    struct slice end = typed_trim(cut->rest),
                 kept = cut->joins ? lines_kept(cut->lines) : SLICE_EMPTY;
    if (cut->format == NULL || cut->format->is_decided != json_is_decided || end.size == 0 ||
        end.data[end.size - 1] != '}')
        return ERROR_NOT_FOUND;
    struct text text = {0};
    text_add_bytes(&text, kept.data, kept.size);
    text_add_bytes(&text, cut->rest.data, cut->rest.size);
    struct slice line = typed_without_mark(slice_from(text.bytes, text.size));
    enum error error = text.failed             ? ERROR_OUT_OF_MEMORY
                       : json_is_decided(line) ? cut->format->read(line, cut->input)
                                               : ERROR_NOT_FOUND;
    text_done(&text);
    return error;
}

/* Whether a writer that goes on after this write, whose first line is wrong, would leave a hole.
 * One that writes whole lines may skip the wrong one, but `.decoded` stores nothing behind it.
 * A full buffer ends with a line only by chance, and stdio drops it. */
static bool loses_lines(const struct append_op *op)
{
    const struct record_format *format = op->op.inode->class->format;
    if (format == NULL || !has_lines(op->op.inode) || op->bytes.size == 0)
        return false;
    const uint8_t *end = op->bytes.data + op->bytes.size;
    const uint8_t *newline = memchr(op->bytes.data, '\n', op->bytes.size);
    bool is_buffer =
        appender_of(op->file)->was_full || op->bytes.size % WRITER_BUFFER_BYTES_MIN == 0;
    return newline != NULL && typed_trim(slice_from(newline, (size_t)(end - newline))).size > 0 &&
           (end[-1] != '\n' || is_buffer || format_is_decoded(format));
}

static bool is_object_refused(const struct append_op *op, struct record_input *input)
{
    struct appender *appender = appender_of(op->file);
    struct record record = input->record;
    if (!input->has_timestamp)
        record.timestamp = op->split.now_ms;
    return json_timestamp_check(input, op->settings.retention_ms, op->split.now_ms) != ERROR_NONE ||
           record_check(appender, &record, op->split.now_ms) != ERROR_NONE;
}

/* An object with a condition ends at its last brace, so that its write tells whether it has won. So
 * does one that the topic refuses. A newline that follows makes an empty line, which is no record.
 * Any other object stays unended, but its schema is fetched now. After close(2) a restart meanwhile
 * would lose the line. */
static enum error rest_judge(struct append_op *op, struct lines_cut *cut, struct slice *ret_line)
{
    enum error error = rest_read(cut);
    if (error == ERROR_NOT_FOUND || error == ERROR_OUT_OF_MEMORY || error == ERROR_PENDING)
        return error;
    bool is_ended = op->is_conditional || cut->input->condition.is_named ||
                    (error == ERROR_NONE && is_object_refused(op, cut->input));
    return is_ended ? lines_cut_rest(cut, ret_line) : ERROR_NOT_FOUND;
}

/* As lines_cut_next, but the end of a write may also end a line. */
static enum error line_next(struct append_op *op, struct lines_cut *cut, struct slice *ret_line)
{
    enum error error = lines_cut_next(cut, ret_line);
    if (error != ERROR_NOT_FOUND || cut->rest.size == 0)
        return error;
    if (!op->is_whole)
        return rest_judge(op, cut, ret_line);
    if (!has_lines(op->op.inode))
        return record_input_refuse(&appender_of(op->file)->input, "it is cut short after %zu bytes",
                                   cut->rest.size);
    return lines_cut_rest(cut, ret_line);
}

static enum error too_many_lines_refuse(struct append_op *op)
{
    (void)snprintf(op->reason, sizeof op->reason,
                   "a request has at most %d lines; nothing is stored", WHOLE_LINES_MAX);
    return ERROR_MESSAGE_TOO_LARGE;
}

/* Whether a wrong line also keeps the lines before it from being stored. */
static bool is_all_or_nothing(const struct append_op *op, const struct lines_cut *cut)
{
    return op->is_whole ||
           (cut->taken > 0 && (op->is_conditional || cut->input->condition.is_named));
}

static enum error lines_build(struct append_op *op)
{
    struct append_build build;
    struct lines *lines = &appender_of(op->file)->lines;
    struct lines_cut cut;
    build_start(&build, op);
    lines_cut_start(&cut, lines, op->bytes, op->settings.line_bytes_max);
    lines_cut_check(&cut, op->op.inode->class->format, &build.appender->input);
    struct slice line;
    enum error ended, error = append_conditions_start(op);
    op->line_count = 0;
    for (;; op->line_count++) {
        size_t before = cut.taken;
        ended = line_next(op, &cut, &line);
        if (ended == ERROR_NONE && op->is_whole && op->line_count == WHOLE_LINES_MAX)
            error = too_many_lines_refuse(op);
        if (ended != ERROR_NONE || error != ERROR_NONE)
            break;
        build.taken = cut.taken;
        error = build_line(&build, line, before);
        if (line_is_refused(error)) {
            lines_cut_back(&cut, before);
            ended = error;
            error = ERROR_NONE;
        }
        if (ended != ERROR_NONE || error != ERROR_NONE)
            break;
    }
    if (error == ERROR_NONE && line_is_refused(ended) && is_all_or_nothing(op, &cut)) {
        line_refused(op, ended);
        error = ended;
    } else if (error == ERROR_NONE && line_is_refused(ended) && cut.taken == 0) {
        line_refused(op, ended);
        lines_cut_refuse(&cut, ended);
        build.appender->is_stopped =
            (ended == ERROR_MALFORMED || ended == ERROR_INVALID_RECORD) && loses_lines(op);
        error = ended;
    } else if (error == ERROR_PENDING || ended == ERROR_PENDING) {
        error = schemas_want(op, &cut);
    } else if (error == ERROR_NONE && ended == ERROR_OUT_OF_MEMORY) {
        error = ended;
    }
    op->accepted = ended == ERROR_NOT_FOUND ? op->bytes.size : cut.taken;
    error = build_end(&build, error);
    if (error == ERROR_NONE)
        error = append_conditions_end(op, &cut);
    if (error == ERROR_NONE)
        error = lines_cut_finish(&cut, ended == ERROR_NOT_FOUND, &op->previous);
    if (error != ERROR_NONE) {
        append_batches_free(op);
        build.appender->restored_to = op->restored_from;
    }
    return error;
}

enum error append_build(struct append_op *op)
{
    bool was_conditional = op->is_conditional || appender_of(op->file)->is_conditional;
    enum error error = lines_build(op);
    if (error != ERROR_PENDING)
        appender_of(op->file)->was_full = error == ERROR_NONE && op->accepted < op->bytes.size &&
                                          op->bytes.size % WRITER_BUFFER_BYTES_MIN == 0;
    /* A batch may have been ended before the first line with a condition. */
    return error == ERROR_MESSAGE_TOO_LARGE && op->is_conditional && !was_conditional &&
                   op->line_count > 0
               ? lines_build(op)
               : error;
}

/* The error is that of the write, unless programs would repeat fsync(2) after it for ever. */
static enum error broken_line_refuse(struct append_op *op, size_t size)
{
    enum error error = appender_of(op->file)->failure;
    if (error == ERROR_NONE || error == ERROR_INTERRUPTED)
        error = ERROR_MALFORMED;
    (void)snprintf(op->reason, sizeof op->reason,
                   "the first %zu bytes of a line are not stored, because the write with its rest "
                   "failed: see the reason above",
                   size);
    return error;
}

enum error append_build_tail(struct append_op *op)
{
    struct append_build build;
    struct lines *lines = &appender_of(op->file)->lines;
    bool has_waited = op->copy.size > 0;
    struct slice tail = has_waited ? slice_from(op->copy.bytes, op->copy.size) : lines_kept(lines);
    if (tail.size == 0)
        return ERROR_NONE;
    if (!has_waited && appender_of(op->file)->refused.size > 0)
        return broken_line_refuse(op, tail.size);
    if (!has_lines(op->op.inode) && !inode_is_blob(op->file->inode)) {
        (void)record_input_refuse(&appender_of(op->file)->input, "it is cut short after %zu bytes",
                                  tail.size);
        line_refused(op, ERROR_MALFORMED);
        return ERROR_MALFORMED;
    }
    build_start(&build, op);
    enum error error = build_line(&build, tail, 0);
    if (line_is_refused(error))
        line_refused(op, error);
    if (error == ERROR_PENDING)
        error = bytes_keep(op, tail);
    error = build_end(&build, error);
    append_conditions_of_tail(op);
    blob_end(&build.appender->blob, lines);
    if (!has_waited)
        lines_drop_kept(lines);
    if (error != ERROR_NONE)
        append_batches_free(op);
    return error;
}

enum error append_build_trial(struct append_op *op)
{
    struct append_build build;
    struct slice tail = lines_kept(&appender_of(op->file)->lines);
    if (tail.size == 0 || appender_of(op->file)->refused.size > 0)
        return ERROR_NONE;
    build_start(&build, op);
    enum error error = build_line(&build, tail, 0);
    if (line_is_refused(error))
        line_refused(op, error);
    error = build_end(&build, error);
    if (error != ERROR_NONE)
        append_batches_free(op);
    return error;
}
