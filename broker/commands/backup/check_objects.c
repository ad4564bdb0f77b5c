/* SPDX-License-Identifier: Apache-2.0 */
/* Writes, compares and removes the objects of a bucket's check. It removes only keys that it has
 * written, and never takes one from a listing, because the server is not trusted yet. */
#include "backup/listing.h"
#include "backup/transfers.h"
#include "commands/backup/check.h"

bool check_error_is_inconclusive(enum error error)
{
    return error == ERROR_NETWORK || error == ERROR_REQUEST_TIMED_OUT ||
           error == ERROR_INTERRUPTED || error == ERROR_OUT_OF_MEMORY;
}

void check_key(size_t object, char ret_key[BUCKET_KEY_BYTES])
{
    if (object < CHECK_LISTED)
        (void)snprintf(ret_key, BUCKET_KEY_BYTES, "%s", object == CHECK_SMALL ? "small" : "large");
    else
        (void)snprintf(ret_key, BUCKET_KEY_BYTES, CHECK_LISTED_FOLDER "%04zu/object",
                       object - CHECK_LISTED);
}

static uint8_t byte_at(size_t size, size_t position)
{
    return (uint8_t)((size + position) * UINT64_C(0x9e3779b97f4a7c15) >> 56);
}

enum error check_put_await(struct procedure *self, struct check *check, size_t object, size_t size,
                           struct failure *failure)
{
    struct bucket_request put;
    char key[BUCKET_KEY_BYTES];
    check_key(object, key);
    if (check->signal != 0 || procedure_error(self) != ERROR_NONE)
        return failure_at(failure, ERROR_INTERRUPTED, "write %s", key);
    bucket_request_init(&put, check->folder, BUCKET_PUT, key);
    put.body = buffer_new(size);
    if (put.body == NULL)
        return failure_at(failure, ERROR_OUT_OF_MEMORY, "write %s", key);
    for (size_t i = 0; i < size; i++)
        put.body->data[i] = byte_at(size, i);
    put.body->size = size;

    check->has_written = true;
    enum error error = transfer_await(self, &put, failure);
    check->has_unanswered_upload |= check_error_is_inconclusive(error);
    if (error == ERROR_NONE || check_error_is_inconclusive(error))
        check->objects[object] = CHECK_STORED;
    else if (check->objects[object] == CHECK_ABSENT)
        check->objects[object] = CHECK_REFUSED;
    return error;
}

enum error check_get_await(struct procedure *self, struct check *check, size_t object, size_t size,
                           size_t position, size_t count, struct failure *failure)
{
    struct bucket_request get;
    char key[BUCKET_KEY_BYTES];
    check_key(object, key);
    bucket_request_init(&get, check->folder, BUCKET_GET, key);
    get.is_range = count != size;
    get.position = position;
    get.size = count;
    enum error error = bucket_await(self, &get);
    *failure = get.failure;
    if (error == ERROR_NONE) {
        size_t same = 0;
        while (same < get.body->size && get.body->data[same] == byte_at(size, position + same))
            same++;
        if (same != count)
            error = failure_because(failure, ERROR_CORRUPT_MESSAGE,
                                    "the answer differs from the written object at byte %zu",
                                    position + same);
    }
    bucket_request_done(&get);
    return error;
}

enum error check_request_await(struct procedure *self, struct check *check, enum bucket_verb verb,
                               size_t object, struct failure *failure)
{
    struct bucket_request request;
    char key[BUCKET_KEY_BYTES];
    check_key(object, key);
    bucket_request_init(&request, check->folder, verb, key);
    return transfer_await(self, &request, failure);
}

/* ---- cleaning up ---- */

static void left_note(struct check *check, size_t object)
{
    check->objects[object] = CHECK_STORED;
    if (check->removal_failure.code == ERROR_NONE)
        (void)failure_because(&check->removal_failure, ERROR_EXISTS,
                              "the bucket still shows objects after their removal");
}

/* The other objects are still tried after a refusal, but not if the server is away. */
static enum error object_clean_await(struct procedure *self, void *context, size_t object,
                                     struct failure *failure)
{
    struct check *check = context;
    if (check->objects[object] == CHECK_ABSENT)
        return ERROR_NONE;
    enum error error = check_request_await(self, check, BUCKET_REMOVE, object, failure);
    if (error == ERROR_NONE)
        check->objects[object] = CHECK_ABSENT;
    else if (check->objects[object] == CHECK_STORED)
        check->removal_failure = *failure;
    if (error == ERROR_NONE && (check->failed & STEP_BIT(STEP_REMOVE))) {
        error = check_request_await(self, check, BUCKET_GET, object, failure);
        if (error == ERROR_NONE)
            left_note(check, object);
    }
    return check_error_is_inconclusive(error) ? error : ERROR_NONE;
}

static enum error left_list_await(struct procedure *self, struct check *check,
                                  struct failure *failure)
{
    struct bucket_listing listing = {.bucket = check->folder};
    const struct bucket_entry *entry;
    for (size_t seen = 0;
         seen < CHECK_OBJECTS && (entry = bucket_listing_next_await(self, &listing)) != NULL;
         seen++) {
        for (size_t object = 0; object < CHECK_OBJECTS; object++) {
            char key[BUCKET_KEY_BYTES];
            check_key(object, key);
            if (strcmp(key, entry->key) == 0)
                left_note(check, object);
        }
    }
    return bucket_listing_end(&listing, failure);
}

enum error check_clean_await(struct procedure *self, void *context, struct failure *failure)
{
    struct check *check = context;
    enum error error = transfers_await(self, CHECK_OBJECTS, CHECK_LANES, object_clean_await, check,
                                       "remove the objects", failure);
    if (error == ERROR_NONE && !(check->failed & (STEP_BIT(STEP_LIST) | STEP_BIT(STEP_ENTRY))))
        error = left_list_await(self, check, failure);
    if (error != ERROR_NONE)
        return error;
    *failure = check->removal_failure;
    return failure->code;
}
