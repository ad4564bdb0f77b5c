/* SPDX-License-Identifier: Apache-2.0 */
/* Each node tries its rights in the bucket, and reads the format object of its generation. */
#include "backup/rounds/state.h"

#include <stdio.h>

enum { PROBE_BYTES = 16, FORMAT_BYTES_MAX = 1 << 16, CHECK_TIMEOUT_MS = 10000 };

/* ---- rights: put, get, list and remove, in the order of enum bucket_verb ---- */

static void probe_end(struct rounds *rounds, const struct failure *failure)
{
    struct access_check *check = &rounds->access;
    check->failure = failure == NULL ? (struct failure){0} : *failure;
    check->has_passed = failure == NULL;
    check->is_running = false;
    retry_later(rounds, &check->retry, rounds_pause_max_ms(rounds));
    rounds_review_soon(rounds);
}

static void probe_ended(struct bucket_request *request);

static void probe_start(struct rounds *rounds, enum bucket_verb verb)
{
    struct bucket_request *request = &rounds->access.probe;
    bucket_request_init(request, rounds->backup->bucket, verb,
                        verb == BUCKET_LIST ? "probes/" : rounds->access.key);
    request->size = PROBE_BYTES;
    request->timeout_ms = CHECK_TIMEOUT_MS;
    request->done = probe_ended;
    if (verb == BUCKET_PUT) {
        request->body = buffer_new(PROBE_BYTES);
        if (request->body == NULL) {
            (void)failure_at(&request->failure, ERROR_OUT_OF_MEMORY, "check the bucket");
            probe_end(rounds, &request->failure);
            return;
        }
        memset(request->body->data, 'p', PROBE_BYTES);
        request->body->size = PROBE_BYTES;
    }
    bucket_start(request);
}

static void probe_ended(struct bucket_request *request)
{
    struct rounds *rounds = container_of(request, struct rounds, access.probe);
    bool only_reads = request->bucket->is_read_only;
    bool is_sound = request->error == ERROR_NONE || (request->error == ERROR_NOT_FOUND &&
                                                     only_reads && request->verb == BUCKET_GET);
    bucket_request_done(request);
    if (!is_sound)
        probe_end(rounds, &request->failure);
    else if (request->verb == (only_reads ? BUCKET_LIST : BUCKET_REMOVE) ||
             rounds->backup->is_stopped)
        probe_end(rounds, NULL);
    else
        probe_start(rounds, request->verb + 1);
}

void access_review(struct rounds *rounds)
{
    struct access_check *check = &rounds->access;
    if (check->has_passed || check->is_running || check->retry.due_ms > rounds_now_ms(rounds))
        return;
    /* One key for all attempts, so a node without the right to remove leaves one object. */
    if (check->key[0] == '\0')
        (void)snprintf(check->key, sizeof check->key, "probes/%016llx",
                       (unsigned long long)executor_random(rounds->executor));
    check->is_running = true;
    probe_start(rounds, rounds->backup->bucket->is_read_only ? BUCKET_GET : BUCKET_PUT);
}

/* ---- the generation ---- */

void generation_get(struct rounds *rounds, struct bucket_request *request, const struct uuid *id,
                    void (*done)(struct bucket_request *request))
{
    char key[BUCKET_KEY_BYTES];
    object_folder(OBJECT_FORMAT, id, key);
    object_get_init(request, rounds->backup->bucket, key);
    request->size = FORMAT_BYTES_MAX;
    request->timeout_ms = CHECK_TIMEOUT_MS;
    request->done = done;
    bucket_start(request);
}

enum error generation_is_ours(const struct rounds *rounds, const struct bucket_request *request,
                              const struct uuid *id, struct failure *failure)
{
    struct generation generation;
    struct uuid cluster_id = catalog_cluster_id(rounds->broker->catalog);
    *failure = request->error == ERROR_NONE ? (struct failure){0} : request->failure;
    if (request->error != ERROR_NONE)
        return request->error;
    if (!generation_decode(id, slice_from(request->body->data, request->body->size), &generation) ||
        !uuid_equals(&generation.cluster_id, &cluster_id))
        return failure_because(failure, ERROR_CORRUPT_MESSAGE, "%s does not name this cluster",
                               request->key);
    return ERROR_NONE;
}

static void format_ended(struct bucket_request *request)
{
    struct rounds *rounds = container_of(request, struct rounds, check.format);
    struct generation_check *check = &rounds->check;
    enum error error = generation_is_ours(rounds, request, &check->wanted, &check->failure);
    bucket_request_done(request);
    if (error == ERROR_NOT_FOUND) {
        check->failure = (struct failure){0};
        (void)failure_because(&check->failure, error,
                              "%s is missing here, but the controller has it: all nodes need the "
                              "same topicfs.backup.url, and a directory must be shared",
                              request->key);
    }
    if (error == ERROR_NONE)
        check->found = check->wanted;
    else
        retry_later(rounds, &check->retry, rounds_pause_max_ms(rounds));
    check->is_running = false;
    rounds_review_soon(rounds);
}

void generation_review(struct rounds *rounds)
{
    struct generation_check *check = &rounds->check;
    struct uuid noted = generation_noted(rounds->broker->catalog, NOTE_GENERATION);
    struct uuid halted = generation_noted(rounds->broker->catalog, NOTE_HALTED);
    /* The catalog's word is not enough: only the controller looks for a second writer. */
    bool is_wanted =
        !uuid_is_zero(&noted) && !uuid_equals(&noted, &halted) && uuid_equals(&noted, &check->told);
    bool is_found = is_wanted && uuid_equals(&noted, &check->found);
    rounds->backup->generation = is_found ? noted : UUID_ZERO;
    if (!is_wanted || is_found) {
        check->failure = (struct failure){0};
        return;
    }
    if (check->is_running || check->retry.due_ms > rounds_now_ms(rounds))
        return;
    check->is_running = true;
    check->wanted = noted;
    generation_get(rounds, &check->format, &noted, format_ended);
}
