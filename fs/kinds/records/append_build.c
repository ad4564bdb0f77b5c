/* SPDX-License-Identifier: Apache-2.0 */
/* Lines into batches, outside the monitor. */
#include "fs/kinds/records/append_build.h"

#include "base/memory.h"
#include "fs/kinds/records/line_record.h"
#include "record/build.h"

enum {
    /* A batch is read and checked as a whole: one that stays in the processor's cache costs half.
     */
    BATCH_BYTES_WANTED = 256 << 10,
};

void append_batches_free(struct append_op *op)
{
    while (op->batches != NULL) {
        struct append_batch *batch = op->batches;
        op->batches = batch->next;
        buffer_unref(batch->buffer);
        if (batch != &op->first)
            memory_free(batch);
    }
    op->first = (struct append_batch){0};
}

/* What batches are built with; lives for one attempt. */
struct append_build {
    struct append_op *op;
    struct batch_builder builder;
    struct append_batch **end; /* Where the next batch is linked. */
    size_t taken;              /* Bytes of the request, with the line under way. */
    int64_t now_ms;
    bool is_first;       /* The next line is the first of the open file. */
    uint64_t text_bytes; /* Of the batch being built; */
    int32_t newest;      /* the first record with its highest timestamp. */
};

/* Takes the buffer over. `like` says what is known of the batch. */
static enum error link_batch(struct append_build *build, struct buffer *buffer,
                             const struct partition_append *like, size_t taken)
{
    struct append_op *op = build->op;
    struct append_batch *batch = op->batches == NULL ? &op->first : memory_allocate(sizeof *batch);
    if (batch == NULL) {
        buffer_unref(buffer);
        return ERROR_OUT_OF_MEMORY;
    }
    *batch = (struct append_batch){.owner = op, .buffer = buffer, .taken = taken};
    *build->end = batch;
    build->end = &batch->next;
    batch->way.buffer = buffer;
    batch->way.append = *like;
    batch->way.append.buffer = buffer;
    batch->way.append.batch = buffer->data;
    batch->way.append.size = buffer->size;
    batch->way.append.acks = op->op.tree->options.acks;
    batch->way.append.timeout_ms = (int32_t)op->op.tree->options.write_timeout_ms;
    return batch_header_read(buffer->data, buffer->size, &batch->way.append.facts.header);
}

/* Ends the batch under way; `taken` bytes of the request are stored with it. */
static enum error build_batch(struct append_build *build, size_t taken)
{
    struct buffer *buffer;
    bool append_time = build->builder.options.timestamp_type == TIMESTAMP_APPEND;
    struct partition_append append = {
        .facts = {.max_timestamp = append_time ? build->now_ms : build->builder.max_timestamp,
                  .max_timestamp_delta = append_time ? 0 : build->newest,
                  .offsets_in_order = true,
                  .text_bytes = build->text_bytes}};
    build->text_bytes = 0;
    enum error error =
        batch_builder_finish(&build->builder, &appender_of(build->op->file)->encoders, &buffer);
    return error == ERROR_NONE ? link_batch(build, buffer, &append, taken) : error;
}

/* One that is taken as it is. */
static enum error build_stored(struct append_build *build, struct slice bytes)
{
    struct buffer *buffer;
    struct partition_append append = {0};
    enum error error = line_to_batch(build->op->file, bytes, &buffer, &append);
    if (error != ERROR_NONE || buffer == NULL)
        return error;
    return link_batch(build, buffer, &append, build->taken);
}

static enum error build_record(struct append_build *build, struct record *record)
{
    struct batch_builder *builder = &build->builder;
    int32_t place = builder->record_count;
    bool is_newest = place == 0 || record->timestamp > builder->max_timestamp;
    record->offset = place;
    enum error error = batch_builder_append(builder, record);
    if (error == ERROR_NONE && is_newest)
        build->newest = place;
    return error;
}

/* Adds one line, beginning another batch when this one is full. */
static enum error build_line(struct append_build *build, struct slice line, size_t taken_before)
{
    if (format_is_stored(build->op->op.inode->class->format))
        return build_stored(build, line);
    struct record record;
    enum error error =
        line_prepare(&build->op->op.tree->options, build->op->file, build->is_first, &line);
    build->is_first = false;
    if (error == ERROR_NOT_FOUND)
        return ERROR_NONE;
    if (error == ERROR_NONE)
        error = line_to_record(build->op->file, line, build->now_ms, &record);
    if (error != ERROR_NONE)
        return error;
    size_t size = batch_builder_size(&build->builder);
    error = ERROR_TOO_LARGE;
    if (size == 0 || size + line.size <= BATCH_BYTES_WANTED)
        error = build_record(build, &record);
    if (error == ERROR_TOO_LARGE && size > 0) {
        error = build_batch(build, taken_before);
        if (error == ERROR_NONE)
            error = build_record(build, &record);
    }
    if (error == ERROR_NONE)
        build->text_bytes += record.value.size + 1;
    return error == ERROR_TOO_LARGE ? ERROR_MESSAGE_TOO_LARGE : error;
}

/* A line of values has no key, and the topic wants one. */
static bool is_keyless(const struct append_op *op)
{
    const struct inode_class *class = op->op.inode->class;
    return op->settings.compacted && class->format == NULL && !inode_is_blob(op->op.inode);
}

/* `file->writing` is held. */
static void build_start(struct append_build *build, struct append_op *op)
{
    struct append_settings *settings = &appender_of(op->file)->settings;
    if (settings->line_bytes_max == 0)
        settings->line_bytes_max = append_line_bytes_max(settings, op->op.inode->class->format);
    op->settings = *settings;
    int64_t now_ms = executor_wall_clock_ms(tree_executor(op->op.tree));
    struct batch_options options = batch_options_default();
    options.codec = settings->codec;
    options.level = settings->level;
    options.size_bytes_max = (size_t)settings->batch_bytes_max;
    if (settings->append_time) {
        options.timestamp_type = TIMESTAMP_APPEND;
        options.append_timestamp = now_ms;
    }
    op->restored_from = appender_of(op->file)->restored_to;
    *build = (struct append_build){.op = op, .end = &op->batches, .now_ms = now_ms};
    build->is_first = atomic_load(&appender_of(op->file)->line_count) == 0;
    batch_builder_init(&build->builder, &options);
}

static void line_refused(struct append_op *op, enum error error)
{
    line_reason(op->file, error, op->reason, sizeof op->reason);
}

enum error append_build(struct append_op *op)
{
    struct append_build build;
    struct lines *lines = &appender_of(op->file)->lines;
    struct lines_cut cut;
    build_start(&build, op);
    if (op->watch != NULL) /* One partition's share of `all`, which has read the file's start. */
        build.is_first = false;
    lines_cut_start(&cut, lines, op->bytes, op->settings.line_bytes_max);
    lines_cut_check(&cut, op->op.inode->class->format, &appender_of(op->file)->input);
    struct slice line;
    enum error ended, error = ERROR_NONE;
    op->line_count = 0;
    for (;; op->line_count++) {
        size_t before = cut.taken;
        ended = lines_cut_next(&cut, &line);
        if (ended != ERROR_NONE)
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
    if (error == ERROR_NONE && line_is_refused(ended) && cut.taken == 0) {
        line_refused(op, ended);
        lines_cut_refuse(&cut, ended);
        error = ended;
    } else if (error == ERROR_NONE && ended == ERROR_OUT_OF_MEMORY) {
        error = ended;
    }
    op->accepted = ended == ERROR_NOT_FOUND ? op->bytes.size : cut.taken;
    if (error == ERROR_NONE && batch_builder_size(&build.builder) > 0)
        error = build_batch(&build, op->accepted);
    if (error == ERROR_NONE && op->batches != NULL && is_keyless(op))
        error = ERROR_INVALID_RECORD;
    if (error == ERROR_NONE)
        error = lines_cut_finish(&cut, ended == ERROR_NOT_FOUND, &op->previous);
    batch_builder_done(&build.builder);
    if (error != ERROR_NONE) {
        append_batches_free(op);
        appender_of(op->file)->restored_to = op->restored_from;
    }
    return error;
}

enum error append_build_tail(struct append_op *op)
{
    struct append_build build;
    struct lines *lines = &appender_of(op->file)->lines;
    struct slice tail = lines_kept(lines);
    if (tail.size == 0)
        return ERROR_NONE;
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
    if (error == ERROR_NONE && batch_builder_size(&build.builder) > 0)
        error = build_batch(&build, 0);
    if (error == ERROR_NONE && is_keyless(op))
        error = ERROR_INVALID_RECORD;
    batch_builder_done(&build.builder);
    blob_end(&appender_of(op->file)->blob, lines);
    lines_drop_kept(lines);
    if (error != ERROR_NONE)
        append_batches_free(op);
    return error;
}

const char *append_build_reason(const struct append_op *op, enum error error)
{
    if (op->reason[0] != '\0')
        return op->reason;
    return error == ERROR_INVALID_RECORD
               ? "the topic is compacted: its records need a key, and a line has none"
               : NULL;
}
