/* SPDX-License-Identifier: Apache-2.0 */
/* The requests of one job to a registry. They block, and go on with the next URL while one is away.
 * A thread of threads.c.
 *
 * After an error the talk has a reason that names the registry. The errors are NETWORK and
 * REQUEST_TIMED_OUT, those of EACCES, UNKNOWN_SERVER for nonsense, INVALID_CONFIG, INVALID_REQUEST,
 * CLOSING and OUT_OF_MEMORY. None of them says anything about a schema. */
#ifndef BROKER_REGISTRY_REMOTE_TALK_H
#define BROKER_REGISTRY_REMOTE_TALK_H

#include "registry/remote/access.h"
#include "registry/remote/answer.h"

/* All talks with one registry share it. Times are by clock_now_ms. */
struct talk_habits {
    atomic_int_fast64_t held_ms;    /* After status 429 no request is sent before this time. */
    atomic_int_fast64_t paced_ms;   /* The turn of the next paced request. */
    atomic_size_t longest_versions; /* A page of versions that is shorter was not cut off. */
};

struct talk {
    const struct registry_access *access;
    struct channel channel;
    atomic_uint *preferred; /* The URL to begin with. */
    int64_t deadline_ms;    /* By clock_now_ms. */
    char *reason;           /* SCHEMA_REASON_BYTES. */
    struct talk_habits *habits;
    bool is_paced;
    bool is_patient; /* One pause that the registry asks for moves the deadline. */

    /* The last request, and its answer. */
    const char *method;
    struct text path;
    const struct registry_url *url;
    bool is_in_doubt; /* An attempt without an answer may have been carried out. */
    long status;
    int32_t code;              /* The error_code of a refusal, or 0. */
    const struct jvalue *root; /* NULL: a refusal without JSON. */
    struct arena arena;
};

/* The path is `before`, the escaped subject unless that is null, and the formatted `after`. A null
 * body is none. NONE: the status is 2xx with JSON, or 4xx for another reason than the login. */
enum error talk_send(struct talk *talk, const char *method, struct slice body, const char *before,
                     struct slice subject, const char *after, ...)
    __attribute__((format(printf, 6, 7)));
#define talk_get(talk, ...) talk_send(talk, "GET", SLICE_NULL, __VA_ARGS__)

static inline bool talk_succeeded(const struct talk *talk)
{
    return talk->status / 100 == 2;
}

/* A bare 404 may come from a wrong path or a proxy, so only the API's own codes count. */
static inline bool talk_is_absent(const struct talk *talk)
{
    return talk->status == 404 && talk->code / 100 == 404;
}

/* Both return the error. The first quotes the registry's refusal. */
enum error talk_refused(struct talk *talk, enum error error);
enum error talk_unexpected(struct talk *talk);

/* Asks for all pages of the subject's version numbers, or of the subjects if it is null. `take`
 * finds an array in talk->root, and says whether more can be learnt from another page. A subject
 * that does not exist has no page. */
enum error talk_list(struct talk *talk, struct slice subject, bool with_deleted,
                     enum error (*take)(void *context, struct talk *talk, bool *ret_goes_on),
                     void *context);

/* After talk_send. It holds until the next request. NOT_FOUND, without a reason. */
enum error talk_version_read(struct talk *talk, struct answer_version *ret_version);
/* Asks for a version, which has an id and a number then. -1 is the latest. NOT_FOUND. */
enum error talk_version_get(struct talk *talk, struct slice subject, int32_t number,
                            bool with_deleted, struct answer_version *ret_version);

void talk_done(struct talk *talk);

#endif
