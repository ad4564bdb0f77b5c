/* SPDX-License-Identifier: Apache-2.0 */
/* The kind "ack": .groups/GROUP/TOPIC/ack. Each line acknowledges a record that a reader of `claim`
 * holds, or in a share group releases or rejects it. The writer needs no descriptor of
 * that reader, and is no member. A mount knows its own readers, and the door knows those of the
 * same user on all nodes. */
#include "base/memory.h"
#include "base/typed_text.h"
#include "fs/kinds/records/appender.h"
#include "fs/kinds/work/ack_relay.h"
#include "fs/kinds/work/line_end.h"
#include "fs/sources/writable.h"
#include "fs/tree/kept.h"
#include "fs/tree/principals.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    /* A killed writer that the node cannot see leaves a line cut off after a full buffer. */
    BUFFER_UNIT_BYTES = 512,
};

enum ack_call {
    ACK_WRITE,
    ACK_END,   /* fsync(2), or the release: the last line counts without a newline. */
    ACK_CHECK, /* close(2): the last line is only checked, because a process may still continue it.
                */
};

struct ack_op {
    struct op op;
    enum ack_call call;
    size_t size;
    struct acks acks;
    struct ack_relay relay;
    struct line_end *end; /* In the file; valid while the lines are applied. */
    struct open_file *file;
    struct writable_wait writable;
    bool is_repeated; /* The program before has applied its lines. */
};

struct ack_file {
    struct kept_ack kept;
    struct line_end end; /* It only serves to refuse a mistake, so a restart may lose it. */
};

static struct kept_ack *state_of(const struct open_file *file)
{
    return &((struct ack_file *)file->state)->kept;
}

/* ---- lines ---- */

/* A reader of a share group forgets a record once its outcome is stored. The program before may
 * have done that for this write, and only its answer was lost. */
static bool was_settled_before(const struct ack_op *ack)
{
    if (!ack->is_repeated)
        return false;
    list_each(struct open_file, file, &ack->op.tree->open_files, link) {
        const struct worker *worker = acks_reader(&ack->acks, file);
        if (worker != NULL && worker->shared.queue != NULL)
            return true;
    }
    return false;
}

static const char *line_problem(struct slice head, struct slice text)
{
    if (typed_has_nul(head))
        return TYPED_NUL_PROBLEM;
    bool releases = verdict_take(&text).outcome == CLIENT_RELEASE;
    (void)typed_word(&text);
    if (releases && text.size > 0) /* More than an id is left. */
        return BAD_DELAY_REASON;
    return "write one PARTITION:OFFSET a line, such as 0:17, as it stands before the tab in claim, "
           "or whole lines of claim or claim.json";
}

static void line_apply(struct ack_op *ack, const struct kept_ack_line *line, bool only_checks)
{
    struct record_id id;
    struct verdict verdict;
    struct slice head = slice_from(line->head, line->size);
    struct slice text = typed_trim(typed_without_mark(head));
    if (text.size == 0 ? !line->is_skipping : text.data[0] == '#')
        return;
    if (line->size == sizeof line->head ||
        !ack_line_parse(typed_without_comment(text), &verdict, &id)) {
        if (acks_fail(&ack->acks, ERROR_INVALID_REQUEST))
            (void)snprintf(ack->acks.reason, sizeof ack->acks.reason, "%s",
                           line_problem(head, text));
        return;
    }
    verdict.ends_in_delay = verdict.outcome == CLIENT_RELEASE && !verdict.has_delay &&
                            line->is_skipping && line_end_is_delay(ack->end);
    verdict.sum_before = ack->end->sum_before;
    if (verdict.ends_in_delay && ack->end->is_json) {
        if (acks_fail(&ack->acks, ERROR_INVALID_REQUEST))
            (void)snprintf(ack->acks.reason, sizeof ack->acks.reason, "%s", BAD_DELAY_REASON);
        return;
    }
    if (only_checks ? acks_check(&ack->acks, id, verdict)
                    : acks_apply(&ack->acks, id, verdict) || was_settled_before(ack))
        return;
    if (!slice_is_null(ack->acks.user))
        ack_relay_add(&ack->relay, id, verdict);
    else if (acks_fail(&ack->acks, ERROR_STALE))
        (void)snprintf(ack->acks.reason, sizeof ack->acks.reason,
                       "no reader of claim on this mount holds %" PRId32 ":%" PRId64
                       ": its reader has ended or lost the partition, or it was never given or is "
                       "settled. Keep claim open until its records are acknowledged",
                       id.partition, id.offset);
}

static bool head_drop_end(struct kept_ack_line *line, const char *end)
{
    bool has_end = slice_ends_with(slice_from(line->head, line->size), end);
    if (has_end)
        line->size -= (uint8_t)strlen(end);
    return has_end;
}

/* A line of claim.json is reduced to its id while it comes, because it may have any length. */
static void head_add(struct kept_ack_line *line, uint8_t byte)
{
    if (byte != '"' && slice_ends_with(slice_from(line->head, line->size), "{\"topic\":\""))
        return;
    line->head[line->size++] = byte;
    (void)head_drop_end(line, "{\"topic\":\"\",\"partition\":");
    if (head_drop_end(line, ",\"offset\":"))
        line->head[line->size++] = ':';
    line->is_skipping = head_drop_end(line, ",\"tstype\"");
}

/* A tab ends the id, so that a whole line of `claim` can be written back. */
static void lines_apply(struct ack_op *ack, struct kept_ack_line *line, struct slice bytes)
{
    for (size_t i = 0; i < bytes.size; i++) {
        if (bytes.data[i] == '\n') {
            line_apply(ack, line, false);
            *line = (struct kept_ack_line){0};
        } else if (line->is_skipping) {
            line_end_add(ack->end, bytes.data[i]);
        } else if (bytes.data[i] == '\t' || line->size == sizeof line->head) {
            line->is_skipping = true;
            *ack->end = (struct line_end){0};
        } else {
            head_add(line, bytes.data[i]);
            *ack->end = (struct line_end){.is_json = line->is_skipping};
        }
    }
    line->may_be_cut = line->size > 0 && !line->is_skipping && bytes.size % BUFFER_UNIT_BYTES == 0;
}

static bool ends_in_id(struct slice text)
{
    size_t at = text.size;
    while (at > 0 && text.data[at - 1] >= '0' && text.data[at - 1] <= '9')
        at--;
    return at < text.size && at > 0 && text.data[at - 1] == ':';
}

/* Shells ignore the result of close(2), so the write refuses an unended line that no further byte
 * can mend. The door has no such close. */
static void unended_check(struct ack_op *ack, const struct kept_ack_line *line)
{
    struct record_id id;
    struct verdict verdict;
    struct slice text = typed_trim(typed_without_mark(slice_from(line->head, line->size)));
    if (!slice_is_null(ack->acks.user) || ack->is_repeated || !ends_in_id(text))
        return;
    if (!line->is_skipping && ack_line_parse(text, &verdict, &id) &&
        acks_hold_longer_id(&ack->acks, id))
        return;
    struct kept_ack_line head = *line;
    head.is_skipping = false; /* What follows the id is not complete yet. */
    line_apply(ack, &head, true);
}

/* ---- operations ---- */

static void ack_end(struct acks *acks)
{
    op_complete(&container_of(acks, struct ack_op, acks)->op, acks->error,
                acks->reason[0] != '\0' ? acks->reason : NULL);
}

static void ack_cancel(struct op *op)
{
    struct ack_op *ack = container_of(op, struct ack_op, op);
    writable_wait_stop(&ack->writable);
    acks_cancel(&ack->acks);
    ack_relay_cancel(&ack->relay);
    op_complete(op, ERROR_INTERRUPTED, NULL);
}

static void ack_free(struct op *op)
{
    memory_free(container_of(op, struct ack_op, op));
}

static bool ack_reply(struct op *op)
{
    if (op->fuse == NULL)
        return true;
    if (op->error != ERROR_NONE || container_of(op, struct ack_op, op)->call != ACK_WRITE)
        return reply_error(op->tree, op->fuse, op->error);
    return reply_written(op->tree, op->fuse, container_of(op, struct ack_op, op)->size);
}

/* The store has the unended line as it was before the write too, in case the kernel repeats it. */
static void write_apply(struct ack_op *ack, struct open_file *file, struct slice bytes)
{
    struct kept_ack *state = state_of(file);
    ack->is_repeated = ack->op.request != 0 && ack->op.request == state->request;
    if (!ack->is_repeated)
        state->before = state->line;
    state->request = ack->op.request;
    state->line = state->before;
    lines_apply(ack, &state->line, bytes);
    unended_check(ack, &state->line);
    if (ack->acks.error != ERROR_NONE) /* The writer takes the whole write for failed. */
        state->line = (struct kept_ack_line){0};
    kept_put(ack->op.tree->kept, KEPT_ACK, file->kernel_number, state, sizeof *state);
}

static void last_line_apply(struct ack_op *ack, const struct kept_ack_line *line)
{
    if (!line->may_be_cut)
        line_apply(ack, line, ack->call == ACK_CHECK);
    else if (acks_fail(&ack->acks, ERROR_INVALID_REQUEST))
        (void)snprintf(ack->acks.reason, sizeof ack->acks.reason,
                       "the last line may be cut off and does not count: end it with a newline");
}

/* A mirror takes no records, but its readers can acknowledge. */
static void writable_decided(struct writable_wait *wait, enum error error)
{
    char reason[REASON_BYTES];
    struct ack_op *ack = container_of(wait, struct ack_op, writable);
    struct kept_ack *state = state_of(ack->file);
    if (error != ERROR_NONE && error != ERROR_MIRRORED) {
        state->line = (struct kept_ack_line){0};
        kept_put(ack->op.tree->kept, KEPT_ACK, ack->file->kernel_number, state, sizeof *state);
        if (acks_fail(&ack->acks, error))
            (void)snprintf(ack->acks.reason, sizeof ack->acks.reason,
                           "the last line does not count: %.220s",
                           writable_reason(ack->op.tree, ack->op.inode, -1, error, reason));
    }
    acks_release(&ack->acks);
}

/* A line that only the release will apply waits for an outage now. No client can ask a coordinator
 * whether it would store, so the topic's leader answers for it. */
static void hold_end(struct ack_op *ack, struct open_file *file)
{
    ack->file = file;
    ack->writable.done = writable_decided;
    if (ack->call == ACK_END || state_of(file)->line.size == 0 || ack->acks.error != ERROR_NONE ||
        !writable_wait(ack->op.tree, &ack->writable, &ack->acks.topic_id, -1, CLIENT_WRITE_LATER))
        acks_release(&ack->acks);
}

/* Without a request it is the release. */
static void ack_run(struct tree *tree, struct fuse_req *request, struct open_file *file,
                    enum ack_call call, struct slice bytes)
{
    struct ack_op *ack = memory_new(sizeof *ack);
    const char *verb = call == ACK_END && request != NULL ? "fsync" : "close";
    op_begin(&ack->op, tree, request, file->inode, call == ACK_WRITE ? "write" : verb);
    ack->call = call;
    ack->op.caller = file->caller;
    ack->op.reply = ack_reply;
    ack->op.is_late = request == NULL;
    ack->op.cancel = ack_cancel;
    ack->op.release = ack_free;
    ack->size = bytes.size;
    ack->end = &((struct ack_file *)file->state)->end;
    monitor_enter(tree->monitor);
    op_enter(&ack->op);
    ack->acks = (struct acks){
        .tree = tree,
        .group = inode_name(file->inode->parent->parent),
        .topic_id = file->inode->topic_id,
        .user = tree->guard.visitors != NULL ? principal_user(file->caller) : SLICE_NULL,
        .done = ack_end,
    };
    ack->relay = (struct ack_relay){.op = &ack->op, .acks = &ack->acks};
    acks_begin(&ack->acks);
    if (call == ACK_WRITE)
        write_apply(ack, file, bytes);
    else if (call == ACK_END && request != NULL && !state_of(file)->line.may_be_cut)
        write_apply(ack, file, slice_of("\n"));
    else
        last_line_apply(ack, &state_of(file)->line);
    ack_relay_send(&ack->relay);
    hold_end(ack, file);
    monitor_leave(tree->monitor);
    op_settle(&ack->op);
}

static void ack_write(struct tree *tree, struct fuse_req *request, struct open_file *file,
                      const struct file_io *io)
{
    ack_run(tree, request, file, ACK_WRITE, io->bytes);
}

static void ack_fsync(struct tree *tree, struct fuse_req *request, struct open_file *file)
{
    ack_run(tree, request, file, ACK_END, SLICE_EMPTY);
}

static void ack_flush(struct tree *tree, struct fuse_req *request, struct open_file *file)
{
    if (open_file_close_seems_last(tree, file, request_thread(tree, request)))
        ack_run(tree, request, file, ACK_CHECK, SLICE_EMPTY);
    else
        (void)reply_error(tree, request, ERROR_NONE);
}

static void ack_release(struct tree *tree, struct open_file *file)
{
    if (state_of(file)->line.size > 0)
        ack_run(tree, NULL, file, ACK_END, SLICE_EMPTY);
}

static void ack_conclude(struct tree *tree, struct fuse_req *request, struct open_file *file)
{
    ack_run(tree, request, file, ACK_WRITE, slice_of("\n"));
}

static void ack_init(struct open_file *file)
{
    state_of(file)->size = sizeof(struct kept_ack);
    file->skips_flush = true;
}

static void ack_open(struct node_op *op, struct inode *inode)
{
    if ((op->flags & O_ACCMODE) != O_WRONLY)
        node_op_fail(op, ERROR_NOT_PERMITTED, "ack can only be written: read records from claim");
    else if (open_file_begin(op, inode) != NULL)
        node_op_done(op, ERROR_NONE);
}

/* As O_TRUNC, unless it would seem to take an unended line back. */
static void ack_truncate(struct node_op *op)
{
    if (op->file != NULL && op->number == 0 && state_of(op->file)->line.size == 0)
        op->truncated(op);
    else
        node_op_fail(op, ERROR_NOT_PERMITTED, "truncating takes no acknowledgement back");
}

static void ack_save(struct tree *tree, struct open_file *file, struct kept_file *saved)
{
    (void)saved;
    kept_put(tree->kept, KEPT_ACK, file->kernel_number, state_of(file), sizeof(struct kept_ack));
}

/* The beginning of an id is the id of another record. */
static void ack_abandon(struct tree *tree, struct open_file *file)
{
    monitor_enter(tree->monitor);
    if (state_of(file)->line.size > 0)
        appender_note(tree, file, ERROR_INTERRUPTED,
                      "the writer was killed: its unfinished line does not count");
    state_of(file)->line = (struct kept_ack_line){0};
    ack_save(tree, file, NULL);
    monitor_leave(tree->monitor);
}

static enum error ack_resume(struct tree *tree, struct open_file *file,
                             const struct kept_file *saved)
{
    struct kept_ack *state = state_of(file);
    (void)saved;
    (void)kept_read(kept_left(tree->kept, KEPT_ACK, file->kernel_number), state, sizeof *state);
    ack_init(file);
    bool fits = state->line.size <= sizeof state->line.head &&
                state->before.size <= sizeof state->before.head;
    return fits ? ERROR_NONE : ERROR_MALFORMED;
}

const struct file_ops ack_file_ops = {
    .name = "ack",
    .changes_by_reading = true,
    .state_size = sizeof(struct ack_file),
    .has_own_inodes = true,
    .init = ack_init,
    .open = ack_open,
    .truncate = ack_truncate,
    .write = ack_write,
    .fsync = ack_fsync,
    .flush = ack_flush,
    .abandon = ack_abandon,
    .release = ack_release,
    .conclude = ack_conclude,
    .save = ack_save,
    .resume = ack_resume,
};
