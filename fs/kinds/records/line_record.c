/* SPDX-License-Identifier: Apache-2.0 */
/* What a topic asks of records that a program makes whole. */
#include "fs/kinds/records/line_record.h"

#include "base/typed_text.h"
#include "fs/formats/raw.h"
#include "fs/process/writer.h"

#include <stdio.h>

bool has_lines(const struct inode *inode)
{
    const struct inode_class *class = inode->class;
    return !inode_is_blob(inode) && (class->format == NULL || class->format->measure == NULL);
}

void line_reason(const struct open_file *file, enum error error, char *out, size_t size)
{
    const struct inode_class *class = file->inode->class;
    const char *kind = has_lines(file->inode) ? "line" : "record";
    const char *reason = error == ERROR_MESSAGE_TOO_LARGE
                             ? "the record is larger than max.message.bytes"
                             : appender_of(file)->input.reason;
    if (format_is_stored(class->format))
        kind = "batch";
    if (class->format != NULL)
        (void)snprintf(out, size, "%s %llu: %s", kind,
                       (unsigned long long)atomic_load(&appender_of(file)->line_count) + 1, reason);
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

enum error line_prepare(const struct mount_options *options, struct open_file *file, bool is_first,
                        struct slice *line)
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

enum error line_to_record(struct open_file *file, struct slice line, int64_t now_ms,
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
        if (error != ERROR_NONE)
            return error;
        *ret_record = input->record;
        if (!input->has_timestamp)
            ret_record->timestamp = now_ms;
    }
    if (appender_of(file)->settings.compacted && slice_is_null(ret_record->key)) {
        (void)record_input_refuse(input, "the topic is compacted: its records need a key");
        return ERROR_INVALID_RECORD;
    }
    if (!timestamp_is_allowed(&appender_of(file)->settings, ret_record->timestamp, now_ms)) {
        (void)record_input_refuse(input, "ts is further from now than message.timestamp.before."
                                         "max.ms or message.timestamp.after.max.ms allows");
        return ERROR_INVALID_TIMESTAMP;
    }
    return ERROR_NONE;
}

enum error line_to_batch(struct open_file *file, struct slice bytes, struct buffer **ret_batch,
                         struct partition_append *ret_append)
{
    struct batch_facts facts;
    struct buffer *batch = NULL;
    enum error error =
        raw_take(bytes, appender_of(file)->settings.compacted, &appender_of(file)->encoders,
                 &appender_of(file)->input, &batch, &facts);
    if (error != ERROR_NONE)
        return error;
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

bool line_is_cut(const struct open_file *file)
{
    if (inode_is_blob(file->inode))
        return writer_is_killed(file->opener) || writer_is_killed(appender_of(file)->cut_writer);
    return appender_of(file)->cut_writer != 0 && !writer_is_well(appender_of(file)->cut_writer);
}
