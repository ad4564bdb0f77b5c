/* SPDX-License-Identifier: Apache-2.0 */
/* One attempt at a TextRead that no read has asked for yet. */
#include "fs/kinds/records/next_piece.h"

#include "base/memory.h"
#include "fs/kinds/records/kinds_state.h"
#include "fs/kinds/records/read_op.h"
#include "wire/api_text_read.h"

enum { NEXT_PIECES_MAX = 8 }; /* So many files at a time keep any link busy. */

struct next_piece {
    struct client_request request;
    struct tree *tree;
    bool is_dropped; /* It is freed when its request ends. */
    struct read_op *waiter;
    int64_t shift;
    int64_t end_offset; /* The partition's end, as it was known. */
    int64_t asked_ms;
    int64_t took_ms;
};

static const struct text_read_request *body_of(const struct next_piece *next)
{
    return next->request.body;
}

static void next_free(struct next_piece *next)
{
    next->tree->kinds->foreign_readers.next_piece_count--;
    client_request_done(&next->request);
    memory_free(next);
}

static void next_ended(struct client_request *request)
{
    struct next_piece *next = container_of(request, struct next_piece, request);
    struct tree *tree = next->tree;
    struct read_op *waiter = next->waiter;
    next->took_ms = executor_monotonic_ms(tree_executor(tree)) - next->asked_ms;
    if (next->is_dropped) {
        next_free(next);
    } else if (waiter != NULL) {
        next_piece_leave(waiter);
        read_ask(waiter);
    }
    atomic_fetch_sub_explicit(&tree->operations, 1, memory_order_release);
}

void next_piece_ask(struct read_op *read)
{
    struct tree *tree = read->op.tree;
    const struct inode *inode = read->op.inode;
    const struct text_source *source = &read->from.source;
    struct foreign_reader *reader = &partition_file_of(read->file)->foreign;
    const struct remote_partition *known = remote_find(tree, &inode->topic_id, inode->index);
    int64_t offset = read->from.piece->end_offset;
    if (reader->next != NULL || known == NULL || offset >= source->end_offset ||
        offset >= source->limit_offset ||
        tree->kinds->foreign_readers.next_piece_count >= NEXT_PIECES_MAX)
        return;
    struct next_piece *next = memory_allocate(sizeof *next);
    if (next == NULL)
        return;
    struct client_request *request = &next->request;
    next->tree = tree;
    tree->kinds->foreign_readers.next_piece_count++;
    if (client_request_init(request, tree->broker, SLICE_NULL, API_TEXT_READ, 0) != ERROR_NONE) {
        next_free(next);
        return;
    }
    /* A node goes by the offset, and says in its response where that is in its text. */
    read_body_fill(read, request->body, known,
                   source->text_is_offsets ? (uint64_t)offset : read->from.wanted, offset,
                   foreign_read_bytes(read));
    request->target = client_to_leader(inode->topic_id, inode->index);
    request->channel = CALL_READ;
    request->should_retry = client_never_retry;
    request->done = next_ended;
    next->shift = known->shift;
    next->end_offset = source->end_offset;
    next->asked_ms = executor_monotonic_ms(tree_executor(tree));
    reader->next = next;
    /* The tree waits for it as for an operation. */
    atomic_fetch_add_explicit(&tree->operations, 1, memory_order_relaxed);
    client_request_start(request, tree->options.write_timeout_ms);
}

static bool is_at_place(const struct next_piece *next, const struct partition_source *from)
{
    if (from->source.text_is_offsets)
        return body_of(next)->offset == (int64_t)from->wanted;
    return body_of(next)->offset == from->wanted_anchor.offset &&
           from->wanted_anchor.line_bytes == 0;
}

static bool has_records(const struct next_piece *next, const struct partition_source *from)
{
    const struct text_read_response *response = next->request.response;
    return next->request.error == ERROR_NONE && response->error_code == 0 &&
           response->records.data.size > 0 &&
           (from->source.text_is_offsets || response->position >= 0);
}

bool next_piece_take(struct read_op *read)
{
    struct foreign_reader *reader = &partition_file_of(read->file)->foreign;
    struct next_piece *next = reader->next;
    if (next == NULL || next->waiter != NULL)
        return false;
    bool is_running = next->request.is_running;
    if (!is_at_place(next, &read->from) || (!is_running && !has_records(next, &read->from))) {
        next_piece_drop(reader);
        return false;
    }
    if (is_running) {
        next->waiter = read;
        read->awaited = next;
        return true;
    }
    reader->next = NULL;
    read->shift = next->shift;
    read->from.source.end_offset = next->end_offset;
    read->asked = read->from.wanted;
    read->max_bytes = body_of(next)->max_bytes;
    read->asked_ms = executor_monotonic_ms(tree_executor(next->tree)) - next->took_ms;
    read_answered(read, &next->request, ERROR_NONE);
    next_free(next);
    return true;
}

void next_piece_leave(struct read_op *read)
{
    if (read->awaited != NULL)
        read->awaited->waiter = NULL;
    read->awaited = NULL;
}

void next_piece_drop(struct foreign_reader *reader)
{
    struct next_piece *next = reader->next;
    if (next == NULL || next->waiter != NULL)
        return;
    reader->next = NULL;
    next->is_dropped = true;
    if (next->request.is_running)
        client_request_cancel(&next->request);
    else
        next_free(next);
}

size_t next_piece_bytes(const struct foreign_reader *reader)
{
    return reader->next == NULL ? 0 : (size_t)body_of(reader->next)->max_bytes;
}
