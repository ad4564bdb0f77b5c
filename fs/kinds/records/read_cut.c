/* SPDX-License-Identifier: Apache-2.0 */
/* Reads of a partition file whose records the log has lost. The file has a place
 * (client/place.h). It is checked after a setback, and on a foreign cluster with each new leader.
 */
#include "fs/kinds/records/read_op.h"

#include "fs/kinds/records/reason.h"
#include "fs/kinds/records/text_position.h"
#include "handle/broker.h"
#include "wire/api_text_read.h"

void read_refusal_check(struct read_op *read, enum error error)
{
    const struct partition_source *from = &read->from;
    if (error == ERROR_OFFSET_OUT_OF_RANGE && from->source.text_is_offsets)
        read_fail(read, ERROR_STALE,
                  "the partition now ends before the reader's offset: its log was cut or made "
                  "anew; open the file again");
    else if (error == ERROR_NONE && read->op.tree->options.fails_below_start &&
             read->count == NULL && read->position + read->used > 0 &&
             text_is_before(from->found, from->text_start))
        read_fail(read, ERROR_STORAGE,
                  "the next record was deleted before it was read, and auto.offset.reset=error "
                  "forbids going on at the partition's start; open the file again");
}

bool open_file_is_set_back(struct tree *tree, const struct open_file *file)
{
    const struct client_place *place = &partition_file_of(file)->place;
    return place->offset > 0 && inode_setback_epoch(tree, file->inode) > place->leader_epoch;
}

void open_file_rely(struct tree *tree, struct open_file *file, int64_t offset, int32_t epoch)
{
    struct client_place *place = &partition_file_of(file)->place;
    if (tree->broker->foreign != NULL || offset <= place->offset || epoch < 0)
        return;
    if (place->offset == 0)
        place->leader_epoch = inode_setback_epoch(tree, file->inode);
    place->offset = offset;
    place->epoch = epoch;
}

static struct client_place *place_of(const struct read_op *read)
{
    return read->op.tree->broker->foreign != NULL ? open_file_place(read->file)
                                                  : &partition_file_of(read->file)->place;
}

bool read_place_is_due(const struct read_op *read)
{
    if (read->op.tree->broker->foreign == NULL)
        return open_file_is_set_back(read->op.tree, read->file);
    const struct inode *inode = read->op.inode;
    const struct remote_partition *known =
        remote_find(read->op.tree, &inode->topic_id, inode->index);
    return known != NULL && client_place_is_due(open_file_place(read->file), known->epoch);
}

bool read_place_note(struct read_op *read, const struct client_request *request)
{
    const struct text_read_request *body = request->body;
    const struct text_piece *piece = read->from.piece;
    struct client_place *place = open_file_place(read->file);
    if (read->op.tree->broker->foreign == NULL) {
        if (read_place_is_due(read))
            return false;
        if (piece != NULL)
            open_file_rely(read->op.tree, read->file, piece->end_offset, body->leader_epoch);
        return true;
    }
    if (client_place_is_due(place, body->leader_epoch))
        return false;
    if (piece != NULL)
        client_place_note(place, piece->end_offset, piece->last_epoch, body->leader_epoch);
    return true;
}

static enum error check_prepare(struct client_request *request, int32_t wait_ms)
{
    const struct read_op *read = container_of(request, struct read_op, request);
    const struct inode *inode = read->op.inode;
    const struct remote_partition *known =
        remote_find(read->op.tree, &inode->topic_id, inode->index);
    (void)wait_ms;
    if (read->op.tree->broker->foreign == NULL) {
        client_place_check_fill(request, place_of(read), request->route.leader_epoch);
        return ERROR_NONE;
    }
    if (known == NULL || known->epoch < request->route.leader_epoch)
        return ERROR_PENDING;
    client_place_check_fill(request, open_file_place(read->file), known->epoch);
    return ERROR_NONE;
}

static bool check_should_retry(struct client_request *request, enum error error)
{
    const struct read_op *read = container_of(request, struct read_op, request);
    return !read->op.complete && error != ERROR_PENDING && error_is_retriable(error);
}

static void check_answered(struct read_op *read)
{
    char reason[REASON_BYTES];
    const struct inode *inode = read->op.inode;
    int64_t cut_offset = -1;
    enum error error = read->request.timed_out
                           ? ERROR_REQUEST_TIMED_OUT
                           : client_place_check_end(&read->request, place_of(read), &cut_offset);
    client_request_done(&read->request);
    if (cut_offset >= 0) {
        foreign_read_end(read);
        read_fail(read, ERROR_STALE, reason_of_cut(inode, inode->index, cut_offset, reason));
    } else if (error == ERROR_NONE) {
        read_ask(read);
    } else if (error == ERROR_PENDING) {
        read_look(read);
    } else {
        read_end(read, error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_STALE : error);
    }
}

static void check_ended(struct client_request *request)
{
    struct read_op *read = container_of(request, struct read_op, request);
    if (read->op.complete)
        client_request_done(request);
    else
        check_answered(read);
    op_unref(&read->op);
}

void read_place_check(struct read_op *read, int64_t timeout_ms)
{
    struct client_request *request = &read->request;
    const struct inode *inode = read->op.inode;
    enum error error = client_place_check_init(request, read->op.tree->broker, inode->topic_id,
                                               inode_name(topic_around(inode)), inode->index);
    if (error != ERROR_NONE) {
        client_request_done(request);
        read_end(read, error);
        return;
    }
    request->prepare = check_prepare;
    request->should_retry = check_should_retry;
    request->done = check_ended;
    atomic_fetch_add_explicit(&read->op.references, 1, memory_order_relaxed);
    client_request_start(request, timeout_ms);
}
