/* SPDX-License-Identifier: Apache-2.0 */
/* The GET checks the object's checksum, and the pool compares the payload with the manifest. */
#include "backup/piece_get.h"

#include "base/account.h"

/* Shorter than the timeouts of clients and of the mount, so that they get the bucket's reason. */
enum { GET_TIMEOUT_MS = 10000 };

void piece_request_init(struct bucket_request *request, struct bucket *bucket,
                        const struct log_piece *piece)
{
    char key[BUCKET_KEY_BYTES];
    object_key(OBJECT_PIECE, &piece->generation, &piece->id, key);
    object_get_init(request, bucket, key);
    request->size = piece->object_bytes;
    request->timeout_ms = GET_TIMEOUT_MS;
}

bool download_met_damage(enum error error)
{
    return error == ERROR_NOT_FOUND || error == ERROR_CORRUPT_MESSAGE || error == ERROR_TOO_LARGE ||
           error == ERROR_MALFORMED || error == ERROR_UNSUPPORTED_VERSION;
}

struct piece_get {
    struct bucket_request request;
    struct log_piece piece;
};

static enum error payload_check(void *context)
{
    const struct piece_get *get = context;
    const struct buffer *body = get->request.body;
    return log_piece_check(&get->piece, slice_from(body->data, body->size));
}

enum error piece_get_await(struct procedure *self, struct bucket *bucket,
                           const struct log_piece *piece, struct buffer **ret_payload,
                           struct failure *ret_failure)
{
    struct piece_get get = {.piece = *piece};
    piece_request_init(&get.request, bucket, piece);
    account_add(ACCOUNT_COPIES, piece->object_bytes);
    enum error error = bucket_await(self, &get.request);
    *ret_failure = get.request.failure;
    if (error == ERROR_NONE &&
        (error = work_result_await(self, WORK_UPKEEP, payload_check, &get)) != ERROR_NONE)
        (void)failure_at(ret_failure, error, "check %s against its manifest", get.request.key);
    ret_failure->code = error;
    if (error == ERROR_NONE && ret_payload != NULL)
        *ret_payload = buffer_ref(get.request.body);
    bucket_request_done(&get.request);
    account_give(ACCOUNT_COPIES, piece->object_bytes);
    return error;
}
