/* SPDX-License-Identifier: Apache-2.0 */
/* Opening and releasing a file that appends, and its state in the hand-over store. */
#include "fs/kinds/records/appender.h"

#include "base/array.h"
#include "base/memory.h"
#include "base/report.h"
#include "base/typed_text.h"
#include "fs/kinds/records/append.h"
#include "fs/tree/write_room.h"
#include "handle/broker.h"

void appender_init(struct open_file *file)
{
    struct appender *appender = appender_of(file);
    (void)pthread_mutex_init(&appender->writing, NULL); /* Cannot fail with default attributes. */
    codec_context_init(&appender->encoders);
    appender->restored_to = -1;
    appender->sticky = -1;
    line_encoder_init(&appender->encoder);
    appender->input.encoder = &appender->encoder;
    appender->input.checks_conditions = true;
    if (format_is_decoded(file->inode->class->format))
        appender->input.topic = topic_around(file->inode)->name;
    list_init(&appender->tail_waiters);
    file->skips_flush = has_lines(file->inode); /* An unended line is a record. */
}

void appender_done(struct tree *tree, struct open_file *file)
{
    struct appender *appender = appender_of(file);
    (void)tree;
    write_behind_free(appender->behind);
    lines_done(&appender->lines);
    record_input_done(&appender->input);
    line_encoder_done(&appender->encoder);
    blob_done(&appender->blob);
    memory_free(appender->written);
    codec_context_done(&appender->encoders);
    write_room_set_lasting(&appender->counted_bytes, 0, 0);
    (void)pthread_mutex_destroy(&appender->writing);
}

size_t appender_encoders_trim(struct codec_context *encoders)
{
    enum { ZSTD_ENCODER_BYTES = 1 << 20 }; /* An estimate. */
    size_t bytes = (encoders->scratch == NULL ? 0 : encoders->scratch->capacity) +
                   (encoders->zstd_encoder == NULL ? 0 : ZSTD_ENCODER_BYTES);
    if (bytes == 0 || !write_room_is_tight())
        return bytes;
    codec_context_done(encoders);
    codec_context_init(encoders);
    return 0;
}

/* Under the `writing` lock. */
static size_t buffer_bytes(struct appender *appender)
{
    return appender->lines.kept_capacity + appender->input.room_size +
           appender->encoder.bytes[0].capacity + appender->encoder.bytes[1].capacity +
           appender_encoders_trim(&appender->encoders);
}

size_t appender_held_bytes(struct open_file *file)
{
    struct appender *appender = appender_of(file);
    (void)pthread_mutex_lock(&appender->writing);
    size_t size = buffer_bytes(appender);
    (void)pthread_mutex_unlock(&appender->writing);
    return size;
}

/* An editor opens a file for both, and would store what it has read once more. */
static bool selection_refuses(struct node_op *op, const struct inode *inode)
{
    int64_t end;
    if (!view_names_end(op->op.tree, inode, &end) || (op->flags & O_ACCMODE) != O_WRONLY)
        node_op_fail(op, ERROR_NOT_PERMITTED,
                     "this file can only be read. Of the selectors only PARTITION@OFFSET can be "
                     "written, with >>: it appends if no record has come at or after that offset");
    else if (format_is_stored(inode->class->format))
        node_op_fail(op, ERROR_INVALID_REQUEST,
                     "copied batches take no condition: write their records to .json or .bin");
    else if (write_behind_is_named(inode))
        node_op_fail(op, ERROR_INVALID_REQUEST, CONDITION_BUFFERED_REASON);
    else
        return false;
    return true;
}

bool appender_refuses(struct node_op *op, const struct inode *inode)
{
    if (!node_op_opens_to_change(op))
        return false;
    if (inode->class->is_selection && selection_refuses(op, inode))
        return true;
    const struct catalog_topic *topic = inode_topic(op->op.tree, inode);
    const char *refusal =
        format_is_stored(inode->class->format) ? tree_can(op->op.tree)->raw_refusal : NULL;
    if (refusal != NULL)
        node_op_fail(op, ERROR_NOT_PERMITTED, "%s", refusal);
    else if (topic == NULL)
        node_op_done(op, ERROR_STALE);
    else if (topic->deleted_ms != 0)
        node_op_fail(op, ERROR_NOT_PERMITTED,
                     "the topic is deleted: bring it back with mv before you write to it");
    else if (topic->internal)
        node_op_fail(op, ERROR_NOT_PERMITTED, "internal topics are written by the node");
    else
        return false;
    return true;
}

struct open_file *appender_open(struct node_op *op, struct inode *inode)
{
    struct open_file *file = appender_refuses(op, inode) ? NULL : open_file_begin(op, inode);
    if (file == NULL)
        return NULL;
    struct appender *appender = appender_of(file);
    appender->settings = append_settings_of(op->op.tree, inode);
    appender->is_conditional =
        file->is_writable && view_names_end(op->op.tree, inode, &appender->required_end);
    if (!appender->is_conditional)
        write_behind_open(op);
    return file;
}

static bool close_waits(struct tree *tree, struct open_file *file, pid_t closer)
{
    monitor_enter(tree->monitor);
    const struct kept_behind state = *write_behind_state(appender_of(file)->behind);
    monitor_leave(tree->monitor);
    return kept_behind_holds_close(&state, file->opener, closer);
}

/* More bytes may make a record of it. */
static bool line_is_undecided(struct open_file *file)
{
    struct appender *appender = appender_of(file);
    const struct record_format *format = file->inode->class->format;
    if (format == NULL)
        return false;
    (void)pthread_mutex_lock(&appender->writing);
    bool is_decided = format->is_decided != NULL &&
                      format->is_decided(typed_without_mark(lines_kept(&appender->lines)));
    (void)pthread_mutex_unlock(&appender->writing);
    return !is_decided;
}

void appender_note_thread(struct appender *appender, pid_t thread)
{
    if (atomic_exchange(&appender->last_thread, thread) != thread)
        atomic_store(&appender->others_lines, atomic_load(&appender->line_count));
}

/* A command that has written whole lines copies a text, so its unfinished line is that text's last.
 * The shell that has opened the file for it would ignore the failure of the last close. */
static bool closer_has_copied_lines(struct open_file *file, pid_t closer)
{
    struct appender *appender = appender_of(file);
    return closer == atomic_load(&appender->last_thread) &&
           atomic_load(&appender->line_count) > atomic_load(&appender->others_lines) &&
           writer_is_other_process(closer, file->opener);
}

static bool is_conditional_and_sound(struct appender *appender)
{
    (void)pthread_mutex_lock(&appender->writing);
    bool is_sound = !appender->is_stopped;
    (void)pthread_mutex_unlock(&appender->writing);
    return appender->is_conditional && is_sound;
}

void appender_flush(struct tree *tree, struct fuse_req *request, struct open_file *file)
{
    pid_t closer = request_thread(tree, request);
    bool has_tail = appender_has_tail(appender_of(file));
    if (has_tail && !has_lines(file->inode) && open_file_close_seems_last(tree, file, closer)) {
        (void)reply_error(tree, request, ERROR_MALFORMED);
        return;
    }
    /* Only the leader can tell whether the last line of `N@OFFSET` wins. */
    if (has_tail && has_lines(file->inode) && is_conditional_and_sound(appender_of(file)) &&
        open_file_is_used_by(file, closer) && open_file_close_seems_last(tree, file, closer)) {
        append_close(tree, request, file);
        return;
    }
    struct close_check check = {
        .awaits_records = file->is_buffered && close_waits(tree, file, closer),
        .checks_tail = has_tail && has_lines(file->inode) && open_file_is_used_by(file, closer)};
    check.may_be_mended = check.checks_tail && line_is_undecided(file) &&
                          !closer_has_copied_lines(file, closer) &&
                          !open_file_close_seems_last(tree, file, closer);
    if (check.awaits_records || check.checks_tail)
        append_check(tree, request, file, check);
    else
        (void)reply_error(tree, request, ERROR_NONE);
}

bool appender_set_written(struct appender *appender, int32_t partition)
{
    size_t at = (size_t)partition / 8;
    if (!array_extend(appender->written, appender->written_size, at + 1))
        return false;
    appender->written[at] |= (uint8_t)(1U << (partition % 8));
    return true;
}

bool appender_has_written(const struct appender *appender, int32_t partition)
{
    size_t at = (size_t)partition / 8;
    return appender->has_written_any ||
           (at < appender->written_size && (appender->written[at] & 1U << (partition % 8)) != 0);
}

/* ---- the tail ---- */

bool appender_has_tail(struct appender *appender)
{
    (void)pthread_mutex_lock(&appender->writing);
    bool has_tail = lines_kept(&appender->lines).size > 0;
    (void)pthread_mutex_unlock(&appender->writing);
    return has_tail;
}

void appender_note(struct tree *tree, struct open_file *file, enum error error, const char *reason)
{
    char path[1024];
    guard_note(tree, file->caller, "close", inode_path(file->inode, path, sizeof path), error,
               reason);
}

void appender_abandon(struct tree *tree, struct open_file *file)
{
    struct appender *appender = appender_of(file);
    if (!appender_has_tail(appender))
        return;
    (void)pthread_mutex_lock(&appender->writing);
    lines_drop_kept(&appender->lines);
    appender->refused = (struct line_rest){0};
    if (!has_lines(file->inode)) /* The next command of a script begins a new line. */
        appender->lines.refusing = ERROR_INTERRUPTED;
    appender_save(tree, file, 0, 0);
    (void)pthread_mutex_unlock(&appender->writing);
    monitor_enter(tree->monitor);
    appender_note(tree, file, ERROR_INTERRUPTED,
                  has_lines(file->inode)
                      ? "the writer was killed: its unfinished line is not stored, nor is the "
                        "output that it still had in its buffer"
                      : "the writer was killed: the record it had begun is not stored");
    monitor_leave(tree->monitor);
}

/* Whether the writer was killed inside a write(2) that the kernel had cut, or anywhere in a blob.
 */
static bool line_is_cut(const struct open_file *file)
{
    if (inode_is_blob(file->inode))
        return writer_is_killed(file->opener) || writer_is_killed(appender_of(file)->cut_writer);
    return atomic_load(&file->expects_more) && appender_of(file)->cut_writer != 0 &&
           !writer_is_well(appender_of(file)->cut_writer);
}

bool appender_drops_cut_tail(struct tree *tree, struct open_file *file)
{
    struct appender *appender = appender_of(file);
    (void)pthread_mutex_lock(&appender->writing);
    bool is_cut = line_is_cut(file);
    (void)pthread_mutex_unlock(&appender->writing);
    if (is_cut)
        appender_abandon(tree, file);
    return is_cut;
}

void appender_release(struct tree *tree, struct open_file *file)
{
    if (!appender_has_tail(appender_of(file)) || appender_drops_cut_tail(tree, file))
        return;
    monitor_enter(tree->monitor);
    if (guard_allows(tree, file->caller, file->inode, NEED_WRITE))
        append_tail(tree, file, 0);
    else
        appender_note(tree, file, ERROR_TOPIC_AUTHORIZATION_FAILED,
                      "what was written last is not stored: no access rule allows it any more");
    monitor_leave(tree->monitor);
}

void appender_finish(struct tree *tree, struct open_file *file)
{
    if (!atomic_load(&file->expects_more))
        append_tail(tree, file, 0);
    else if (appender_has_tail(appender_of(file)))
        report(REPORT_WARNING, "tail_not_stored", "",
               "error=\"the mount has ended\" lost=\"the unfinished line of a program that was "
               "still writing\" do=\"stop writers before the mount\"");
}

/* ---- the hand-over ---- */

enum { REFUSING_ALL = 2 }; /* In kept_write.is_refusing. Earlier releases take it as 1. */

/* A line that has only grown is not written again: its new bytes are added. */
static void line_put(struct kept *kept, struct open_file *file)
{
    struct appender *appender = appender_of(file);
    const struct lines *lines = &appender->lines;
    struct ledger *ledger = kept_ledger(kept);
    struct ledger_key key = {KEPT_LINE, file->kernel_number};
    struct slice line = lines_kept(lines);
    size_t before = appender->kept_size;
    bool has_grown = lines->turn == appender->kept_turn && line.size >= before;
    if (line.size == before && has_grown)
        return;
    if (line.size == 0)
        ledger_drop(ledger, key);
    else if (has_grown && before > 0)
        ledger_add(ledger, key, slice_from(line.data + before, line.size - before));
    else
        ledger_put(ledger, key, line);
    appender->kept_turn = lines->turn;
    appender->kept_size = line.size;
}

void appender_save(struct tree *tree, struct open_file *file, uint64_t request, size_t accepted)
{
    struct appender *appender = appender_of(file);
    write_room_set_lasting(&appender->counted_bytes, buffer_bytes(appender),
                           lines_kept(&appender->lines).size);
    if (tree->kept == NULL)
        return;
    const struct kept_write value = {
        .size = sizeof value,
        .cut_writer = appender->cut_writer,
        .request = request,
        .accepted = accepted,
        .written_to = atomic_load(&appender->written_to),
        .line_count = atomic_load(&appender->line_count),
        .restored_to = appender->restored_to,
        .blob_begin = appender->blob.begin,
        .is_refusing = appender->is_stopped ? REFUSING_ALL : appender->lines.refusing != ERROR_NONE,
        .failed_request = appender->failed_request,
        .failure = error_to_errno(appender->failure),
        .tail_failure = error_to_errno(appender->tail_error),
        .sticky_plus_one = appender->sticky + 1,
        .has_written_bits = !appender->has_written_any,
        .refused_size = appender->refused.size,
        .refused_checksum = appender->refused.checksum,
        .required_end = appender->required_end,
    };
    kept_begin(tree->kept);
    kept_put_with(tree->kept, KEPT_WRITE, file->kernel_number, &value, sizeof value,
                  slice_from(appender->written, appender->written_size));
    line_put(tree->kept, file);
    kept_end(tree->kept);
}

void appender_save_failure(struct tree *tree, struct open_file *file, uint64_t request,
                           enum error error)
{
    appender_of(file)->failed_request = request;
    appender_of(file)->failure = error;
    appender_save(tree, file, 0, 0);
}

bool appender_repeats_failure(struct tree *tree, struct fuse_req *fuse, struct open_file *file,
                              const char *verb)
{
    struct appender *appender = appender_of(file);
    if (!op_asked_again())
        return false;
    (void)pthread_mutex_lock(&appender->writing);
    enum error error = appender->failed_request == op_asked() ? appender->failure : ERROR_NONE;
    (void)pthread_mutex_unlock(&appender->writing);
    if (error != ERROR_NONE)
        reply_refusal(tree, fuse, file->inode, verb, NULL, error,
                      "the call failed just before a restart, and its records may be stored: read "
                      "the topic before you write again");
    return error != ERROR_NONE;
}

enum error error_with_errno(int errno_value)
{
    for (enum error error = ERROR_NONE; error < ERROR_COUNT; error++) {
        if (error_to_errno(error) == errno_value)
            return error;
    }
    return ERROR_UNKNOWN_SERVER;
}

static void written_resume(struct open_file *file, const struct kept_write *was, struct slice bits)
{
    struct appender *appender = appender_of(file);
    if (bits.size > 0)
        appender->written = (uint8_t *)memory_copy_text(bits.data, bits.size);
    appender->written_size = appender->written == NULL ? 0 : bits.size;
    appender->has_written_any =
        file->inode->index < 0 && (!was->has_written_bits || appender->written_size != bits.size);
    appender->sticky = was->sticky_plus_one - 1;
}

static void subjects_resume(struct tree *tree, struct open_file *file)
{
    struct line_encoder *encoder = &appender_of(file)->encoder;
    struct slice latest = kept_left(tree->kept, KEPT_SUBJECTS, file->kernel_number);
    if (latest.size != sizeof encoder->latest + sizeof encoder->set.topic_mark)
        return;
    memcpy(encoder->latest, latest.data, sizeof encoder->latest);
    memcpy(&encoder->set.topic_mark, latest.data + sizeof encoder->latest,
           sizeof encoder->set.topic_mark);
    kept_put(tree->kept, KEPT_SUBJECTS, file->kernel_number, latest.data, latest.size);
}

void appender_resume(struct tree *tree, struct open_file *file)
{
    struct kept_write was;
    struct appender *appender = appender_of(file);
    struct lines *lines = &appender->lines;
    struct slice line = kept_left(tree->kept, KEPT_LINE, file->kernel_number);
    struct slice write = kept_left(tree->kept, KEPT_WRITE, file->kernel_number);
    appender->settings = append_settings_of(tree, file->inode);
    atomic_store(&appender->written_to, atomic_load(&file->end_told));
    subjects_resume(tree, file);
    appender->is_conditional =
        file->is_writable && view_names_end(tree, file->inode, &appender->required_end);
    struct slice bits = kept_read(write, &was, sizeof was);
    if (slice_is_null(bits))
        return;
    written_resume(file, &was, bits);
    if (line.size > 0 && lines_put_at(lines, 0, line) != ERROR_NONE)
        lines->refusing = ERROR_OUT_OF_MEMORY;
    if (was.is_refusing)
        lines->refusing = ERROR_MESSAGE_TOO_LARGE;
    appender->refused = (struct line_rest){was.refused_size, was.refused_checksum};
    appender->is_stopped = was.is_refusing == REFUSING_ALL;
    appender->cut_writer = was.cut_writer;
    appender->follows_piece = append_may_be_cut(was.accepted);
    appender->restored_to = was.restored_to;
    appender->required_end = was.required_end;
    appender->blob.begin = was.blob_begin;
    appender->failed_request = was.failed_request;
    appender->failure = error_with_errno(was.failure);
    appender->tail_error = error_with_errno(was.tail_failure);
    file->written_request = was.request;
    file->written_bytes = was.accepted;
    atomic_store(&appender->written_to, was.written_to);
    atomic_store(&appender->line_count, was.line_count);
    appender_save(tree, file, was.request, was.accepted);
}
