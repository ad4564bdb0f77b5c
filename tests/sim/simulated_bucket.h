/* SPDX-License-Identifier: Apache-2.0 */
/* The bucket seam in memory (see base/bucket.h): one store of objects, and a view of it for each
 * node's executor. Without faults a request takes only works, so run_until_idle ends it.
 *
 *   store = simulated_store_new(seed); view = simulated_bucket_new(store, events);
 *   code under test gets simulated_bucket_seam(view)
 *
 * The program aborts when a key is ever written with other bytes than before. */
#ifndef TESTS_SIM_SIMULATED_BUCKET_H
#define TESTS_SIM_SIMULATED_BUCKET_H

#include "base/bucket.h"
#include "base/slice.h"
#include "sim/simulated_executor.h"

struct simulated_store;
struct simulated_bucket;

/* All zero is a bucket without faults. Chances are of 1000 requests. */
struct simulated_store_faults {
    int64_t latency_ms;   /* Each way takes 0 .. this long. */
    uint32_t fail_chance; /* NETWORK, before or after it was carried out. */
    uint32_t hang_chance; /* REQUEST_TIMED_OUT at the request's timeout. */
    uint32_t slow_chance; /* One way takes up to slow_ms. */
    int64_t slow_ms;
    /* A PUT or REMOVE that failed by chance, was cancelled or lost its node may be carried out up
     * to this much later. 0: never. */
    int64_t late_ms;
    /* A request that arrives so long after its start ends with NETWORK. It bounds how late a paused
     * node can act, as the expiry of a signature does. 0: no limit. */
    int64_t expiry_ms;
    uint32_t page_entries_max; /* A LIST gives 1 .. this many. 0: BUCKET_ENTRIES_MAX. */
    bool is_away;              /* Requests wait for its return, or end with NETWORK. */
    enum error refusal;        /* Every request ends with it at once. */
    /* Requests whose key contains it wait, without a timeout, until it is NULL again. */
    const char *held;
    bool holds_only_puts;
};

struct simulated_store_counts {
    uint64_t requests;
    uint64_t by_verb[BUCKET_REMOVE + 1];
    uint64_t failed; /* By any fault. */
    uint64_t late;   /* Carried out after their end. */
};

struct simulated_object {
    char key[BUCKET_KEY_BYTES];
    uint8_t *bytes; /* A test may change them. */
    size_t size;    /* A test may lower it. */
    int64_t modified_ms;
    uint32_t uses; /* These two are the test's own. */
    int64_t used_ms;
};

/* Each may be NULL. They run in the process of whichever node made the store act. */
struct simulated_store_watcher {
    /* Not NONE: the request ends with this error, and is not carried out. */
    enum error (*refuse)(void *context, const struct bucket_request *request);
    void (*stored)(void *context, const struct simulated_object *object);   /* It is new. */
    void (*removing)(void *context, const struct simulated_object *object); /* By a request. */
    void *context;
};

struct simulated_store *simulated_store_new(uint64_t seed);
/* After its views. Accepts NULL. */
void simulated_store_free(struct simulated_store *store);
/* To be changed at any time. */
struct simulated_store_faults *simulated_store_faults(struct simulated_store *store);
struct simulated_store_watcher *simulated_store_watcher(struct simulated_store *store);
const struct simulated_store_counts *simulated_store_counts(const struct simulated_store *store);

/* The `nth` request from now on (1: the next; 0: none) ends with `error`, once. With
 * `is_carried_out` only its answer is lost. */
void simulated_store_fail(struct simulated_store *store, uint64_t nth, enum error error,
                          bool is_carried_out);
/* Whether that request is still to come. */
bool simulated_store_will_fail(const struct simulated_store *store);

/* Carries out the late requests that are due at this time of the wall clock. Every request does so
 * too. Returns how many still wait. */
size_t simulated_store_advance(struct simulated_store *store, int64_t wall_clock_ms);
/* The latest time that the store has heard of. */
int64_t simulated_store_now_ms(const struct simulated_store *store);

/* ---- for tests: no faults, no counts, no watcher ---- */

/* NULL: there is none. An object stays where it is until it is removed. */
struct simulated_object *simulated_store_find(struct simulated_store *store, const char *key);
/* The first object behind `after` (NULL: the first of all) whose key contains `part`. */
struct simulated_object *simulated_store_next(struct simulated_store *store, const char *part,
                                              const struct simulated_object *after);
/* These two are about the objects whose keys contain `part`, such as "/pieces/" or "". */
size_t simulated_store_count(struct simulated_store *store, const char *part);
uint64_t simulated_store_hash(struct simulated_store *store, const char *part);
/* May replace other bytes. */
struct simulated_object *simulated_store_put(struct simulated_store *store, const char *key,
                                             struct slice bytes);
/* These two need an object that exists. Damage flips one bit; again, it mends it. */
void simulated_store_remove(struct simulated_store *store, const char *key);
void simulated_store_damage(struct simulated_store *store, const char *key, size_t position);

/* ---- a node's view ---- */

struct simulated_bucket *simulated_bucket_new(struct simulated_store *store,
                                              struct simulated_executor *events);
/* No request may run. Accepts NULL. */
void simulated_bucket_free(struct simulated_bucket *view);
struct bucket *simulated_bucket_seam(struct simulated_bucket *view);
size_t simulated_bucket_running(const struct simulated_bucket *view);
/* As is_away, for this node alone. */
void simulated_bucket_cut(struct simulated_bucket *view, bool is_cut);
/* Right before or after simulated_executor_drop_all: no request of the node ever ends. The view
 * serves the node's next life. */
void simulated_bucket_crash(struct simulated_bucket *view);

#endif
