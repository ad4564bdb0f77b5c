/* SPDX-License-Identifier: Apache-2.0 */
/* Turns a store with blocking calls into a bucket, with threads of its own. */
#ifndef BROKER_S3_WORKERS_H
#define BROKER_S3_WORKERS_H

#include "base/bucket.h"
#include "base/monitor.h"

struct workers;

/* One request as a store sees it. It outlives a request that was cancelled or has timed out. */
struct job {
    /* A copy. The store reads the question from it, and fills body, entries and failure. */
    struct bucket_request request;
    int64_t deadline_ms; /* By clock_now_ms. No further attempt begins after it. */
    uint64_t random;
};

struct store {
    /* On any number of threads at once. `session` belongs to the calling thread, and is NULL at
     * first. */
    enum error (*perform)(struct store *store, void **session, struct job *job);
    void (*session_free)(struct store *store, void *session); /* Only if it is not NULL. */
    void (*free)(struct store *store);
    _Atomic bool expires_objects, keeps_versions; /* See bucket_habits. */
};

/* Takes the store, also after an error. */
enum error workers_new(struct store *store, struct monitor *monitor, const char *url,
                       struct bucket **ret_bucket);
const struct store *workers_store(struct bucket *bucket);
void workers_free(struct bucket *bucket);

/* The request has ended, so the store may stop. */
bool job_is_abandoned(const struct job *job);

/* Bytes have moved: the request's time begins again. */
void job_progress(struct job *job);

/* False: the job was abandoned meanwhile. */
bool job_wait(struct job *job, int64_t delay_ms);

/* Writes the request's failure from the reason, the verb and the key. Returns `error`. */
enum error job_fail(struct job *job, enum error error, const char *reason);

/* Adds an entry to the result of a LIST that has room for it. OUT_OF_MEMORY. */
enum error job_add_entry(struct job *job, const char *key, int64_t size, int64_t modified_ms);

#define BUCKET_IS_FULL "the bucket is full: see `topicfs backup prune`"

#endif
