/* SPDX-License-Identifier: Apache-2.0 */
/* Reads that go to the leader.
 *
 *   ask --> TextRead --> walk (pool thread) --> answer, or ask for what is behind
 *    '-- a new leader epoch has other text positions: look first (remote.h)
 *
 * A file that is followed has no end: there the read waits until the partition has grown, and walks
 * again. */
#include "fs/kinds/records/remote_read.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "client/request.h"
#include "fs/kinds/records/counted.h"
#include "fs/kinds/records/marks_file.h"
#include "fs/kinds/records/next_piece.h"
#include "fs/kinds/records/read_op.h"
#include "fs/kinds/records/rewrite.h"
#include "fs/kinds/records/schema_fetch.h"
#include "fs/kinds/records/text_position.h"
#include "fs/tree/kept.h"
#include "fs/tree/op.h"
#include "handle/broker.h"
#include "wire/api_text_read.h"
#include <errno.h>

enum {
    ASK_BYTES_FIRST = 256 << 10,
    ASK_BYTES_MOST = 4 << 20,
    BATCH_BYTES_MAX = 128 << 20,
    CALL_TIMEOUT_MS = 5000,
    FOLLOW_MS = 5,       /* How often a leader elsewhere is asked for the next record: at first, */
    FOLLOW_MOST_MS = 50, /* and of a quiet partition. */
};

static bool is_foreign(const struct read_op *read)
{
    return read->op.tree->broker->foreign != NULL;
}

void read_fail(struct read_op *read, enum error error, const char *reason)
{
    if (read->count != NULL)
        read->op.verb = "stat"; /* So that .errors has the reason. */
    op_complete(&read->op, read->used > 0 && !read->needs_all ? ERROR_NONE : error, reason);
}

void read_end(struct read_op *read, enum error error)
{
    char reason[REASON_BYTES];
    struct rewrite *rewrite = read->rewrite;
    foreign_read_end(read);
    if (foreign_read_is_patient(read, error)) {
        if (read->waits)
            foreign_read_wait(read);
        else
            op_complete(&read->op, ERROR_NONE, NULL);
        return;
    }
    /* Also with some bytes in hand: the page cache takes a short read for the end of the file. */
    if (error != ERROR_NONE && error != ERROR_STALE && read->miss.code != ERROR_NONE) {
        if (read->count != NULL)
            read->op.verb = "stat";
        op_complete(&read->op, ERROR_STORAGE, read->miss.where);
        return;
    }
    if (read_damage_reason(read, error, reason) != NULL) {
        read_fail(read, error, reason);
        return;
    }
    if (read->used > 0 && !read->needs_all)
        error = ERROR_NONE;
    if (error == ERROR_NONE && rewrite != NULL)
        error = rewrite_compare(read->file, rewrite, rewrite->bytes,
                                slice_from(read->block, read->used));
    op_complete(&read->op, error, error == ERROR_NOT_PERMITTED ? REWRITE_REASON : NULL);
}

/* ---- walking ---- */

static void walk_run(struct work *work)
{
    struct read_op *read = container_of(work, struct read_op, work);
    size_t got = 0;
    bool counts = read->position == TEXT_POSITION_MAX && !read->from.is_elsewhere;
    read->error = ERROR_NONE;
    read->from.starved = false;
    if (counts)
        marks_file_load(&read->from);
    if (read->block == NULL && (read->block = block_pool_take(&read->op.tree->blocks)) == NULL)
        read->error = ERROR_OUT_OF_MEMORY;
    if (read->from.starved || read->block == NULL)
        return;
    read->error = partition_source_read(&read->from, read->file, read->position + read->used,
                                        read->block + read->used, read->size - read->used, &got);
    if (read->error == ERROR_NONE)
        read->used += got;
    if (counts && read->error == ERROR_NONE && !read->from.source.paused && !read->from.starved)
        marks_file_save(&read->from);
}

/* What was sent held no text (control batches, emptied ones): more is asked for. */
static bool read_widen(struct read_op *read)
{
    if (read->max_bytes > BATCH_BYTES_MAX / 2) {
        read->damage.kind = CLIENT_DAMAGE_NO_PROGRESS;
        return false;
    }
    read->ask_bytes = read->max_bytes * 2;
    return true;
}

static void wait_end(struct read_op *read)
{
    if (read->waited == NULL)
        return;
    partition_wait_remove(&read->wait);
    partition_unref(read->waited);
    read->waited = NULL;
}

static void has_grown(struct task *task)
{
    struct read_op *read = container_of(task, struct read_op, wait.task);
    read->wait.posted = false;
    read->op.started_ns = executor_monotonic_ns(tree_executor(read->op.tree));
    wait_end(read);
    read_walk(read);
}

/* The end of a file that is followed. What came since it was seen is read at once. */
static void read_wait(struct read_op *read)
{
    struct log *log;
    struct tree *tree = read->op.tree;
    struct partition *replica = inode_replica(tree, read->op.inode);
    if (is_foreign(read)) {
        foreign_read_wait(read);
    } else if (replica == NULL) {
        read->op.started_ns = executor_monotonic_ns(tree_executor(tree));
        executor_timer_start(tree_executor(tree), &read->poll, read->follow_ms);
        read->follow_ms =
            read->follow_ms * 2 < FOLLOW_MOST_MS ? read->follow_ms * 2 : FOLLOW_MOST_MS;
    } else if (partition_log(replica, &log) == ERROR_NONE &&
               log_view_end(log, tree_view(tree)) > read->from.text_end) {
        read_walk(read);
    } else {
        read->waited = partition_ref(replica);
        partition_wait_add(replica, &read->wait);
    }
}

static void schemas_fetched(struct schema_fetch *fetch, enum error error, const char *reason)
{
    struct read_op *read = container_of(fetch, struct read_op, fetch);
    read->asked = UINT64_MAX; /* It is no sign of damage if the same place is wanted again. */
    if (error == ERROR_NONE)
        read_walk(read);
    else
        read_fail(read, error, reason);
}

static void schemas_fetch(struct read_op *read)
{
    struct text_source *source = &read->from.source;
    read->fetch.done = schemas_fetched;
    schema_fetch_for_reader(&read->fetch, read->op.tree, read->op.inode, &source->schemas,
                            source->end_offset);
}

static bool is_overgrown(const struct read_op *read)
{
    if (read->count == NULL || !(read->from.starved || read->from.source.paused))
        return false;
    return size_budget_is_spent(read->op.tree, read->count->budget) ||
           (read->count->size_max != 0 &&
            partition_file_of(read->file)->reader.output_position > read->count->size_max);
}

static void walk_done(struct work *work)
{
    struct read_op *read = container_of(work, struct read_op, work);
    open_file_release(read->op.tree, read->file);
    foreign_read_end(read);
    if (!read->op.complete) {
        bool more = read->error == ERROR_NONE && read->used < read->size;
        bool is_at_end = more && read->used == 0 && !read->from.starved;
        if (is_foreign(read))
            foreign_read_walked(read, more && !read->from.starved && !read->from.source.paused);
        if (more && is_overgrown(read))
            read_end(read, ERROR_TOO_LARGE);
        else if (more && read->from.source.schemas.wanted_count > 0)
            schemas_fetch(read);
        else if (more && read->from.source.paused)
            read_walk(read);
        else if (is_at_end && read->waits && open_file_follows(read->file))
            read_wait(read);
        else if (!more || !read->from.starved)
            read_end(read, read->error);
        else if (read->from.is_elsewhere && read->from.wanted == read->asked && !read_widen(read))
            read_end(read, ERROR_CORRUPT_MESSAGE);
        else
            read_ask(read);
    }
    op_unref(&read->op);
}

void read_walk(struct read_op *read)
{
    struct tree *tree = read->op.tree;
    /* A count, or a read that waits, may take long: the time is for each step. */
    read->deadline_ms = executor_monotonic_ms(tree_executor(tree)) + tree->options.write_timeout_ms;
    read->miss.code = ERROR_NONE;
    open_file_hold(read->file);
    atomic_fetch_add_explicit(&read->op.references, 1, memory_order_relaxed);
    read->work.run = walk_run;
    read->work.done = walk_done;
    executor_work(tree_executor(tree), &read->work);
}

/* ---- asking ---- */

static void poll_due(struct timer *timer)
{
    read_ask(container_of(timer, struct read_op, poll));
}

static void look_done(struct remote_look *look)
{
    struct read_op *read = container_of(look, struct read_op, look);
    if (look->error == ERROR_NONE)
        read_ask(read);
    else
        read_end(read, look->error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_STALE : look->error);
}

static int64_t time_left_ms(const struct read_op *read)
{
    int64_t left_ms = read->deadline_ms - executor_monotonic_ms(tree_executor(read->op.tree));
    return left_ms < 0 ? 0 : left_ms;
}

void read_look(struct read_op *read)
{
    const struct inode *inode = read->op.inode;
    read->damage.kind = CLIENT_DAMAGE_NONE;
    read->look = (struct remote_look){.topic_id = inode->topic_id,
                                      .index = inode->index,
                                      .timeout_ms = time_left_ms(read),
                                      .done = look_done};
    remote_look_start(read->op.tree, &read->look);
}

/* What the leader sent, as what is behind `wanted`. */
static enum error answer_take(struct read_op *read, const struct client_request *request,
                              bool *ret_again)
{
    const struct text_read_response *response = request->response;
    size_t needed = 0;
    struct partition_source *from = &read->from;
    enum error error =
        text_piece_new(request->frame, response->records.data, &from->piece, &needed);
    if (error == ERROR_NONE && from->piece != NULL)
        error = text_piece_set_holes(from->piece, response);
    if (error != ERROR_NONE)
        return error;
    if (needed > BATCH_BYTES_MAX)
        return ERROR_CORRUPT_MESSAGE;
    *ret_again = !read_place_note(read, request) || needed > 0;
    if (needed > 0)
        read->ask_bytes = (int32_t)needed;
    partition_file_of(read->file)->round_trip_ms =
        executor_monotonic_ms(tree_executor(read->op.tree)) - read->asked_ms;
    from->given = true;
    from->found = from->wanted;
    if (response->position >= 0)
        from->found = (uint64_t)(response->position - read->shift) + from->wanted_anchor.line_bytes;
    from->batch_text = (uint64_t)(response->batch_position - read->shift);
    from->text_start = (uint64_t)(response->text_start - read->shift);
    if (is_foreign(read) && from->piece != NULL && !*ret_again)
        foreign_read_arrived(read, partition_file_of(read->file)->round_trip_ms);
    return ERROR_NONE;
}

static enum error request_error_of(struct client_request *request)
{
    struct read_op *read = container_of(request, struct read_op, request);
    const struct text_read_response *response = request->response;
    enum error error = error_from_kafka(response->error_code);
    read->miss = (struct failure){0};
    if (response->bucket_trouble.size > 0)
        (void)failure_because(&read->miss, error, "%.*s", SLICE_PRINT(response->bucket_trouble));
    if (error == ERROR_TOPIC_AUTHORIZATION_FAILED && !read->op.complete && !is_foreign(read) &&
        guard_allows(read->op.tree, read->op.caller, read->op.inode, NEED_READ))
        return ERROR_LEADER_NOT_AVAILABLE; /* The leader does not know the rule yet. */
    return error;
}

void read_body_fill(const struct read_op *read, struct text_read_request *body,
                    const struct remote_partition *known, uint64_t text_position, int64_t offset,
                    int32_t max_bytes)
{
    int64_t position = (int64_t)text_position + known->shift;
    body->topic_id = read->op.inode->topic_id;
    body->partition_index = read->op.inode->index;
    body->leader_epoch = known->epoch;
    body->read_uncommitted = read->op.tree->options.read_uncommitted;
    body->takes_holes = true;
    body->position = position < 0 ? 0 : position;
    body->offset = offset;
    body->max_bytes = max_bytes;
}

/* Between nodes the pieces of a file double. */
static int32_t piece_bytes_take(struct partition_file *file)
{
    int32_t size = file->ask_bytes == 0 ? ASK_BYTES_FIRST : file->ask_bytes;
    file->ask_bytes = size < ASK_BYTES_MOST ? 2 * size : size;
    return size;
}

/* PENDING: the leader's text positions are not known in this epoch, or its log is not checked. */
static enum error request_prepare(struct client_request *request, int32_t wait_ms)
{
    struct read_op *read = container_of(request, struct read_op, request);
    struct partition_file *file = partition_file_of(read->file);
    const struct inode *inode = read->op.inode;
    struct tree *tree = read->op.tree;
    const struct remote_partition *known = remote_find(tree, &inode->topic_id, inode->index);
    (void)wait_ms;
    if (request->route.node_id == tree->broker->node_id)
        return ERROR_LEADER_NOT_AVAILABLE; /* The replica here is not ready yet. */
    if (known == NULL || known->epoch < request->route.leader_epoch || read_place_is_due(read))
        return ERROR_PENDING;
    if (read->epoch != known->epoch) /* A new leader may not show all that the old one did yet. */
        read->woken_offset = -1;
    read->epoch = known->epoch;
    read->asked_ms = executor_monotonic_ms(tree_executor(tree));
    read->shift = known->shift;
    read->from.source.end_offset =
        tree_end_offset(tree, known->high_watermark, known->last_stable_offset);
    read->asked = read->from.wanted;
    int32_t size = is_foreign(read) ? foreign_read_bytes(read) : piece_bytes_take(file);
    read->max_bytes = read->ask_bytes > size ? read->ask_bytes : size;
    read_body_fill(read, request->body, known, read->from.wanted, read->from.wanted_anchor.offset,
                   read->max_bytes);
    return ERROR_NONE;
}

/* A replica has come to this node, or the file's topic is gone. */
static bool leader_is_needless(struct read_op *read)
{
    return inode_topic(read->op.tree, read->op.inode) == NULL ||
           inode_replica(read->op.tree, read->op.inode) != NULL;
}

static bool request_should_retry(struct client_request *request, enum error error)
{
    struct read_op *read = container_of(request, struct read_op, request);
    return !read->op.complete && error != ERROR_PENDING && error_is_retriable(error) &&
           !leader_is_needless(read);
}

void read_answered(struct read_op *read, struct client_request *request, enum error error)
{
    bool again = false;
    if (!read->op.complete)
        read_damage_note(read, request);
    if (error == ERROR_NONE && !read->op.complete)
        error = answer_take(read, request, &again);
    client_request_done(request);
    if (!read->op.complete)
        read_refusal_check(read, error);
    if (read->op.complete) /* Otherwise it keeps its turn until the piece is walked. */
        foreign_read_end(read);
    if (!read->op.complete) {
        if (error == ERROR_NONE ? again : leader_is_needless(read))
            read_ask(read);
        else if (error == ERROR_NONE)
            read_walk(read);
        else if (error == ERROR_PENDING)
            read_look(read);
        else
            read_end(read, error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_STALE : error);
    }
}

static void request_ended(struct client_request *request)
{
    struct read_op *read = container_of(request, struct read_op, request);
    if (request->timed_out && is_foreign(read) && !read->op.complete)
        partition_file_of(read->file)->ask_bytes = 0; /* The link may have become slower. */
    read_answered(read, request, request->timed_out ? ERROR_REQUEST_TIMED_OUT : request->error);
    op_unref(&read->op);
}

static void read_elsewhere(struct read_op *read)
{
    struct client_request *request = &read->request;
    const struct principal *caller = read->op.caller;
    enum error error =
        client_request_init(request, read->op.tree->broker,
                            caller == NULL ? SLICE_NULL : slice_of(caller->name), API_TEXT_READ, 0);
    if (error != ERROR_NONE) {
        client_request_done(request);
        read_end(read, error);
        return;
    }
    request->target = client_to_leader(read->op.inode->topic_id, read->op.inode->index);
    request->target.includes_trash = true;
    request->channel = CALL_READ;
    /* A client's link may be slow, and notices a silent broker by itself. */
    request->attempt_ms =
        is_foreign(read) ? read->op.tree->options.write_timeout_ms : CALL_TIMEOUT_MS;
    request->prepare = request_prepare;
    request->error_of = request_error_of;
    request->should_retry = request_should_retry;
    request->done = request_ended;
    atomic_fetch_add_explicit(&read->op.references, 1, memory_order_relaxed);
    client_request_start(request, time_left_ms(read));
}

static void end_give(struct read_op *read)
{
    read->from.given = true;
    read->from.found = read->from.text_start = read->from.wanted;
    read->asked = UINT64_MAX;
    read_walk(read);
}

static void log_awaited(struct log_lookup *lookup)
{
    read_ask(container_of(lookup, struct read_op, lookup));
}

static void read_here(struct read_op *read)
{
    enum error error = partition_await(records_of(read->op.inode)->partition, &read->lookup);
    if (error == ERROR_NONE && read->from.lacks_piece)
        error = partition_source_await(&read->from, &read->lookup, &read->miss);
    bool is_overdue = read->miss.code == ERROR_PENDING && time_left_ms(read) == 0;
    if (!is_overdue && log_lookup_wait(&read->lookup, tree_executor(read->op.tree), log_awaited))
        return;
    log_lookup_end(&read->lookup);
    if (error == ERROR_NONE)
        read_walk(read);
    else
        read_end(read, error);
}

void read_ask(struct read_op *read)
{
    struct tree *tree = read->op.tree;
    struct inode *inode = read->op.inode;
    struct catalog_partition partition;
    const struct catalog_topic *topic = inode_topic(tree, inode);
    text_piece_free(read->from.piece);
    read->from.piece = NULL;
    read->from.given = false;
    if (topic == NULL ||
        !catalog_partition_find(tree->broker->catalog, topic, inode->index, &partition)) {
        read_end(read, ERROR_STALE);
        return;
    }
    read->from.is_elsewhere = inode_replica(tree, inode) == NULL;
    if (!read->from.is_elsewhere && !read_place_is_due(read)) /* It has come meanwhile. */
        read_here(read);
    else if (foreign_end_is_known(read))
        end_give(read);
    else if (is_foreign(read) && read->used > 0 && open_file_follows(read->file))
        read_end(read, ERROR_NONE); /* Records in hand do not wait for a round trip. */
    else if (read_place_is_due(read))
        read_place_check(read, time_left_ms(read));
    else if (!is_foreign(read) || (!next_piece_take(read) && foreign_read_begin(read)))
        read_elsewhere(read);
}

/* ---- the operation, on behalf of a program ---- */

void read_cancel(struct op *op)
{
    struct read_op *read = read_of(op);
    wait_end(read);
    end_wait_stop(&read->end_wait);
    next_piece_leave(read);
    foreign_read_end(read);
    executor_timer_stop(tree_executor(op->tree), &read->poll);
    remote_look_stop(&read->look);
    log_lookup_end(&read->lookup);
    schema_fetch_stop(&read->fetch);
    client_request_cancel(&read->request);
    op_complete(op, ERROR_INTERRUPTED, NULL);
}

static bool read_reply(struct op *op)
{
    struct read_op *read = read_of(op);
    if (op->error != ERROR_NONE)
        return reply_error(op->tree, op->fuse, op->error);
    if (read->rewrite != NULL)
        return reply_written(op->tree, op->fuse, read->rewrite->size);
    if (read->used == 0 && !read->waits && open_file_follows(read->file))
        return reply_errno(op->tree, op->fuse, EAGAIN);
    kept_mark(op->tree, read->file);
    return reply_data(op->tree, op->fuse, read->block, read->used);
}

void read_release(struct op *op)
{
    struct read_op *read = read_of(op);
    block_pool_give(&op->tree->blocks, read->block);
    text_piece_free(read->from.piece);
    memory_free(read->rewrite);
    memory_free(read);
}

/* `read` is zeroed but for its rewrite; NULL when out of memory. */
static void read_start(struct read_op *read, struct tree *tree, struct fuse_req *fuse,
                       struct open_file *file, uint64_t position, uint8_t *block, size_t used,
                       size_t size, const struct partition_source *starved)
{
    if (read == NULL) {
        block_pool_give(&tree->blocks, block);
        (void)reply_error(tree, fuse, ERROR_OUT_OF_MEMORY);
        return;
    }
    op_begin(&read->op, tree, fuse, file->inode, read->rewrite == NULL ? "read" : "write");
    read->op.caller = file->caller;
    read->op.reply = read_reply;
    read->op.replies_outside = true;
    read->op.cancel = read_cancel;
    read->op.release = read_release;
    read->file = file;
    read->position = position;
    read->block = block;
    read->used = used;
    read->size = size;
    read->poll.fire = poll_due;
    read->follow_ms = FOLLOW_MS;
    read->op.is_interruptible = open_file_follows(file);
    list_init(&read->wait.link);
    list_init(&read->wait.task.link);
    read->wait.task.run = has_grown;
    partition_source_init(&read->from, tree, file);
    read->from.wanted = starved->wanted;
    read->from.lacks_piece = starved->lacks_piece;
    read->from.wanted_anchor = starved->wanted_anchor;
    read->deadline_ms = executor_monotonic_ms(tree_executor(tree)) + tree->options.write_timeout_ms;
    monitor_enter(tree->monitor);
    op_enter(&read->op);
    read_ask(read);
    monitor_leave(tree->monitor);
    op_settle(&read->op);
}

void remote_read(struct tree *tree, struct fuse_req *fuse, struct open_file *file,
                 uint64_t position, uint8_t *block, size_t used, size_t size,
                 const struct partition_source *starved, const struct file_io *io)
{
    struct read_op *read = memory_allocate(sizeof *read);
    if (read != NULL) {
        read->waits = io->waits;
        read->needs_all = io->for_page_cache && !open_file_follows(file);
    }
    read_start(read, tree, fuse, file, position, block, used, size, starved);
}

void remote_rewrite(struct tree *tree, struct fuse_req *fuse, struct open_file *file,
                    const struct rewrite *rewrite, const uint8_t *bytes, uint8_t *block,
                    size_t used, const struct partition_source *starved)
{
    struct read_op *read = memory_allocate(sizeof *read);
    struct rewrite *copy = read == NULL ? NULL : memory_allocate_raw(sizeof *copy + rewrite->size);
    if (copy == NULL) {
        memory_free(read);
        read = NULL;
    } else {
        *copy = *rewrite;
        memcpy(copy->bytes, bytes, rewrite->size);
        read->rewrite = copy;
        read->needs_all = true;
    }
    read_start(read, tree, fuse, file, rewrite->position, block, used, rewrite_read_size(rewrite),
               starved);
}
