/* SPDX-License-Identifier: Apache-2.0 */
/* What all implementations of the bucket seam share. */
#include "base/bucket.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/procedure.h"

#include <string.h>

enum { TIMEOUT_MS = 60000 };

bool bucket_key_valid(const char *key)
{
    size_t size = strspn(key, "0123456789abcdefghijklmnopqrstuvwxyz-/");
    return key[size] == '\0' && size < BUCKET_KEY_BYTES && key[0] != '/' &&
           strstr(key, "//") == NULL;
}

void bucket_request_init(struct bucket_request *request, struct bucket *bucket,
                         enum bucket_verb verb, const char *key)
{
    ASSERT(bucket_key_valid(key));
    *request = (struct bucket_request){
        .bucket = bucket, .verb = verb, .size = BUCKET_OBJECT_BYTES_MAX, .timeout_ms = TIMEOUT_MS};
    memcpy(request->key, key, strlen(key) + 1);
}

void bucket_start(struct bucket_request *request)
{
    ASSERT(!request->is_running && request->done != NULL);
    ASSERT((request->verb == BUCKET_PUT) == (request->body != NULL));
    request->is_running = true;
    request->error = ERROR_NONE;
    request->failure = (struct failure){0};
    bool changes = request->verb == BUCKET_PUT || request->verb == BUCKET_REMOVE;
    if (changes && request->bucket->is_read_only)
        bucket_complete(request, failure_because(&request->failure, ERROR_READ_ONLY,
                                                 "the backup is read-only for this cluster"));
    else
        request->bucket->ops->start(request->bucket, request);
}

void bucket_cancel(struct bucket_request *request)
{
    if (request->is_running)
        request->bucket->ops->cancel(request->bucket, request);
}

void bucket_request_done(struct bucket_request *request)
{
    ASSERT(!request->is_running);
    buffer_unref(request->body);
    request->body = NULL;
    memory_free(request->entries);
    request->entries = NULL;
    request->entry_count = 0;
}

static void tell(struct task *task)
{
    struct bucket_request *request = container_of(task, struct bucket_request, task);
    request->done(request);
}

static void error_set(struct bucket_request *request, enum error error)
{
    static const char *const verbs[] = {"put", "get", "list", "remove"};
    request->error = error;
    if (error != ERROR_NONE && request->failure.code == ERROR_NONE)
        (void)failure_at(&request->failure, error, "%s %s", verbs[request->verb], request->key);
}

void bucket_complete(struct bucket_request *request, enum error error)
{
    ASSERT(request->is_running);
    request->is_running = false;
    error_set(request, error);
    struct bucket *bucket = request->bucket;
    bucket->requests++;
    if (error != ERROR_NONE)
        bucket->failed_requests += error != ERROR_NOT_FOUND && error != ERROR_INTERRUPTED;
    else if (request->verb == BUCKET_PUT)
        bucket->bytes_sent += request->body->size;
    else if (request->verb == BUCKET_GET)
        bucket->bytes_received += request->body->size;
    request->task.run = tell;
    executor_post(bucket->executor, &request->task);
}

static void awaited_ended(struct bucket_request *request)
{
    procedure_resume(request->context);
}

static void awaited_cancel(void *request)
{
    bucket_cancel(request);
}

enum error bucket_await(struct procedure *self, struct bucket_request *request)
{
    if (procedure_error(self) == ERROR_NONE) {
        request->done = awaited_ended;
        request->context = self;
        bucket_start(request);
        if (operation_await(self, awaited_cancel, request) == ERROR_NONE)
            return request->error;
    }
    request->failure = (struct failure){0};
    error_set(request, procedure_error(self));
    return request->error;
}
