/* SPDX-License-Identifier: Apache-2.0 */
/* Each node tries its rights in the bucket, and reads the format object of its generation. */
#include "backup/rounds/state.h"

#include <stdio.h>

enum { PROBE_BYTES = 16, FORMAT_BYTES_MAX = 1 << 16, CHECK_TIMEOUT_MS = 10000 };

/* ---- rights: put, get, list and remove, in the order of enum bucket_verb ---- */

static enum error probe_await(struct procedure *self, struct rounds *rounds, enum bucket_verb verb,
                              struct failure *failure)
{
    struct bucket *bucket = rounds->backup->bucket;
    struct bucket_request request;
    bucket_request_init(&request, bucket, verb,
                        verb == BUCKET_LIST ? "probes/" : rounds->access.key);
    request.size = PROBE_BYTES;
    request.timeout_ms = CHECK_TIMEOUT_MS;
    if (verb == BUCKET_PUT) {
        request.body = buffer_new(PROBE_BYTES);
        if (request.body == NULL)
            return failure_at(failure, ERROR_OUT_OF_MEMORY, "check the bucket");
        memset(request.body->data, 'p', PROBE_BYTES);
        request.body->size = PROBE_BYTES;
    }
    enum error error = transfer_await(self, &request, failure);
    if (error == ERROR_NOT_FOUND && bucket->is_read_only && verb == BUCKET_GET)
        *failure = (struct failure){0};
    return failure->code;
}

static void access_check_run(struct procedure *self)
{
    struct rounds *rounds = container_of(self, struct rounds, access.procedure);
    bool only_reads = rounds->backup->bucket->is_read_only;
    enum bucket_verb verb = only_reads ? BUCKET_GET : BUCKET_PUT;
    enum bucket_verb last = only_reads ? BUCKET_LIST : BUCKET_REMOVE;
    struct failure failure = {0};
    while (probe_await(self, rounds, verb, &failure) == ERROR_NONE && verb != last)
        verb++;
    rounds->access.failure = failure;
    rounds->access.has_passed = failure.code == ERROR_NONE;
    retry_later(rounds, &rounds->access.retry, rounds_pause_max_ms(rounds));
    rounds_review_soon(rounds);
}

void access_review(struct rounds *rounds)
{
    struct access_check *check = &rounds->access;
    if (check->has_passed || procedure_is_running(&check->procedure) ||
        check->retry.due_ms > rounds_now_ms(rounds))
        return;
    /* One key for all attempts, so a node without the right to remove leaves one object. */
    if (check->key[0] == '\0')
        (void)snprintf(check->key, sizeof check->key, "probes/%016llx",
                       (unsigned long long)executor_random(rounds->executor));
    procedure_start(&check->procedure, rounds->executor, access_check_run, NULL);
}

/* ---- the generation ---- */

enum format_verdict format_check_await(struct procedure *self, const struct rounds *rounds,
                                       const struct uuid *id, struct failure *ret_failure)
{
    char key[BUCKET_KEY_BYTES];
    struct bucket_request get;
    object_folder(OBJECT_FORMAT, id, key);
    object_get_init(&get, rounds->backup->bucket, key);
    get.size = FORMAT_BYTES_MAX;
    get.timeout_ms = CHECK_TIMEOUT_MS;
    enum error error = bucket_await(self, &get);

    struct generation generation;
    struct uuid cluster_id = catalog_cluster_id(rounds->broker->catalog);
    enum format_verdict verdict = FORMAT_OURS;
    *ret_failure = (struct failure){0};
    if (error != ERROR_NONE) {
        *ret_failure = get.failure;
        verdict = error == ERROR_NOT_FOUND         ? FORMAT_MISSING
                  : error == ERROR_CORRUPT_MESSAGE ? FORMAT_DAMAGED
                                                   : FORMAT_UNKNOWN;
    } else if (!generation_decode(id, slice_from(get.body->data, get.body->size), &generation) ||
               !uuid_equals(&generation.cluster_id, &cluster_id)) {
        (void)failure_because(ret_failure, ERROR_CORRUPT_MESSAGE, "%s does not name this cluster",
                              key);
        verdict = FORMAT_FOREIGN;
    }
    bucket_request_done(&get);
    return verdict;
}

static void generation_check_run(struct procedure *self)
{
    struct rounds *rounds = container_of(self, struct rounds, check.procedure);
    struct generation_check *check = &rounds->check;
    enum format_verdict verdict = format_check_await(self, rounds, &check->wanted, &check->failure);
    if (verdict == FORMAT_MISSING) {
        char key[BUCKET_KEY_BYTES];
        object_folder(OBJECT_FORMAT, &check->wanted, key);
        check->failure = (struct failure){0};
        (void)failure_because(&check->failure, ERROR_NOT_FOUND,
                              "%s is missing here, but the controller has it: all nodes need the "
                              "same topicfs.backup.url, and a directory must be shared",
                              key);
    }
    if (verdict == FORMAT_OURS)
        check->found = check->wanted;
    else
        retry_later(rounds, &check->retry, rounds_pause_max_ms(rounds));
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
    if (procedure_is_running(&check->procedure) || check->retry.due_ms > rounds_now_ms(rounds))
        return;
    check->wanted = noted;
    procedure_start(&check->procedure, rounds->executor, generation_check_run, NULL);
}
