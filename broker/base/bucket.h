/* SPDX-License-Identifier: Apache-2.0 */
/* The object storage seam: an S3 bucket, a directory, or memory in the simulator.
 *
 *   bucket_request_init -> (fill) -> bucket_start -> ... -> done -> bucket_request_done
 *
 * The contract of executor.h holds. Keys are relative to the configured prefix, and hold only
 * 0-9, a-z, '-' and '/'. A PUT is atomic and durable when it succeeds. A PUT or a REMOVE that
 * failed may still be carried out later, so a key is never used for other bytes. */
#ifndef BROKER_BASE_BUCKET_H
#define BROKER_BASE_BUCKET_H

#include "base/buffer.h"
#include "base/error.h"
#include "base/executor.h"

enum {
    BUCKET_KEY_BYTES = 128, /* With the NUL. */
    BUCKET_OBJECT_BYTES_MAX = 1 << 30,
    BUCKET_ENTRIES_MAX = 1000
};

enum bucket_verb { BUCKET_PUT, BUCKET_GET, BUCKET_LIST, BUCKET_REMOVE };

struct bucket_entry {
    char key[BUCKET_KEY_BYTES]; /* A folder ends with '/'. */
    int64_t size;
    int64_t modified_ms; /* By the bucket's clock. */
};

struct bucket;
struct procedure;

struct bucket_request {
    struct list link; /* These three are the implementation's own until done. */
    struct task task;
    void *implementation;
    bool is_running; /* From bucket_start until bucket_complete. */
    struct bucket *bucket;
    enum bucket_verb verb;
    char key[BUCKET_KEY_BYTES]; /* LIST: a folder with its '/', or "". */
    /* PUT: the object. GET: the result. The request holds one reference. */
    struct buffer *body;
    /* GET: the whole object, or TOO_LARGE above `size` bytes. With is_range: exactly `size` bytes
     * from `position` on, or MALFORMED if the object ends before. */
    size_t size;
    bool is_range;
    uint64_t position;
    char after[BUCKET_KEY_BYTES]; /* LIST: only later keys; "": from the first. */
    bool lists_folders;           /* LIST: only what lies directly in the folder. */
    /* The implementation retries passing failures within this time. A transfer that makes progress
     * may take longer. */
    int64_t timeout_ms;
    /* May be NULL. Runs after a success, outside the monitor and before `done`: for checksums. It
     * may set `error`, and must not wait for the disk. */
    void (*arrived)(struct bucket_request *request);
    void (*done)(struct bucket_request *request);
    void *context; /* The owner's. */

    /* NOT_FOUND: no such object (a REMOVE succeeds then). NOT_PERMITTED: the credentials, a right,
     * the region, the clock, or a missing bucket. NETWORK, REQUEST_TIMED_OUT: the bucket is away.
     * STORAGE or a shortage: a directory's disk. TOO_LARGE, MALFORMED, OUT_OF_MEMORY, INTERRUPTED.
     */
    enum error error;
    struct failure failure; /* For the operator: names the key and the cause, and no secret. */
    /* LIST: in byte order, at most BUCKET_ENTRIES_MAX, and at least one if is_truncated. Keys that
     * this seam could not have written are left out. */
    struct bucket_entry *entries;
    uint32_t entry_count;
    bool is_truncated;
};

struct bucket_ops {
    void (*start)(struct bucket *, struct bucket_request *);
    void (*cancel)(struct bucket *, struct bucket_request *);
};

struct bucket {
    const struct bucket_ops *ops;
    struct executor *executor;
    const char *url;   /* For messages: "s3://name/prefix" or a path. */
    bool is_read_only; /* A PUT or a REMOVE ends with READ_ONLY, and does not reach `ops`. */
    uint64_t requests, failed_requests, bytes_sent, bytes_received; /* Retries do not count. */
};

/* Zeroes the request, and sets a timeout of one minute and the largest size. */
void bucket_request_init(struct bucket_request *request, struct bucket *bucket,
                         enum bucket_verb verb, const char *key);

/* Inside the monitor. */
void bucket_start(struct bucket_request *request);

/* Inside the monitor. `done` still comes, soon. Accepts a request that has ended, and a zeroed one.
 */
void bucket_cancel(struct bucket_request *request);

/* The same for a procedure. Returns request->error, and uses the request's `done` and `context`. */
enum error bucket_await(struct procedure *self, struct bucket_request *request);

/* Frees the body and the entries; not while it runs. Accepts a zeroed request and a freed one. */
void bucket_request_done(struct bucket_request *request);

/* For implementations, inside the monitor: ends a request and posts its `done`. An error without a
 * text in request->failure gets one. */
void bucket_complete(struct bucket_request *request, enum error error);

bool bucket_key_valid(const char *key);

#endif
