/* SPDX-License-Identifier: Apache-2.0 */
/* Objects in memory, and requests that travel to them and back in virtual time. */
#include "sim/simulated_bucket.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "sim/simulated_file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { RETRY_MS = 50, CHANCES = 1000 };

/* It stays when its object is removed, so that the key is known to be used. */
struct slot {
    struct simulated_object object; /* `bytes` is NULL while there is none. */
    uint64_t written_hash;
};

struct simulated_store {
    struct slot **slots; /* By key. */
    size_t slot_count;
    struct random random;
    struct simulated_store_faults faults;
    struct simulated_store_watcher watcher;
    struct simulated_store_counts counts;
    struct list late; /* Of struct flight. */
    size_t late_count;
    int64_t now_ms;
    uint64_t fails_in;
    enum error fails_with;
    bool fails_after;
};

struct simulated_bucket {
    struct bucket base;
    struct simulated_store *store;
    struct simulated_executor *events;
    struct list flights;
    bool is_cut;
};

/* One request. It has its own copy of what the store needs, because it may outlive its node. */
struct flight {
    struct list link;
    struct simulated_bucket *view;
    struct bucket_request *request;
    enum bucket_verb verb;
    struct simulated_object object;
    struct timer timer;
    struct work work;
    void (*next)(struct flight *flight);
    int64_t deadline_ms; /* Monotonic; of a late one by the wall clock. */
    enum error planned;  /* The fault that it will meet. */
    bool fails_after;    /* The fault comes after it was carried out. */
    bool may_be_late;
    bool is_carried_out;
    bool is_cancelled;
    enum error error;
};

/* ---- objects ---- */

static size_t slot_position(const struct simulated_store *store, const char *key)
{
    size_t low = 0, high = store->slot_count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (strcmp(store->slots[middle]->object.key, key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct slot *slot_find(const struct simulated_store *store, const char *key)
{
    size_t at = slot_position(store, key);
    bool is_found = at < store->slot_count && strcmp(store->slots[at]->object.key, key) == 0;
    return is_found ? store->slots[at] : NULL;
}

static struct slot *slot_make(struct simulated_store *store, const char *key)
{
    struct slot *slot = slot_find(store, key);
    if (slot != NULL)
        return slot;
    ASSERT(bucket_key_valid(key));
    size_t at = slot_position(store, key), count = store->slot_count++;
    if ((count & (count - 1)) == 0) {
        struct slot **slots = realloc(store->slots, (2 * count + 1) * sizeof(struct slot *));
        ASSERT(slots != NULL);
        store->slots = slots;
    }
    memmove(store->slots + at + 1, store->slots + at, (count - at) * sizeof(struct slot *));
    slot = store->slots[at] = simulation_allocate(sizeof *slot);
    memcpy(slot->object.key, key, strlen(key) + 1);
    return slot;
}

static void bytes_copy(struct simulated_object *object, const void *bytes, size_t size)
{
    uint8_t *copy = simulation_allocate(size + 1);
    if (size > 0)
        memcpy(copy, bytes, size);
    free(object->bytes);
    object->bytes = copy;
    object->size = size;
}

struct simulated_object *simulated_store_find(struct simulated_store *store, const char *key)
{
    struct slot *slot = slot_find(store, key);
    return slot == NULL || slot->object.bytes == NULL ? NULL : &slot->object;
}

struct simulated_object *simulated_store_next(struct simulated_store *store, const char *part,
                                              const struct simulated_object *after)
{
    size_t at = after == NULL ? 0 : slot_position(store, after->key) + 1;
    for (; at < store->slot_count; at++) {
        struct simulated_object *object = &store->slots[at]->object;
        if (object->bytes != NULL && strstr(object->key, part) != NULL)
            return object;
    }
    return NULL;
}

size_t simulated_store_count(struct simulated_store *store, const char *part)
{
    size_t count = 0;
    for (struct simulated_object *object = NULL;
         (object = simulated_store_next(store, part, object)) != NULL;)
        count++;
    return count;
}

uint64_t simulated_store_hash(struct simulated_store *store, const char *part)
{
    uint64_t hash = 0;
    for (struct simulated_object *object = NULL;
         (object = simulated_store_next(store, part, object)) != NULL;) {
        hash = simulated_hash(hash, object->key, strlen(object->key));
        hash = simulated_hash(hash, object->bytes, object->size);
    }
    return hash;
}

struct simulated_object *simulated_store_put(struct simulated_store *store, const char *key,
                                             struct slice bytes)
{
    struct slot *slot = slot_make(store, key);
    bytes_copy(&slot->object, bytes.data, bytes.size);
    slot->object.modified_ms = store->now_ms;
    return &slot->object;
}

void simulated_store_remove(struct simulated_store *store, const char *key)
{
    struct simulated_object *object = simulated_store_find(store, key);
    ASSERT(object != NULL);
    free(object->bytes);
    object->bytes = NULL;
}

void simulated_store_damage(struct simulated_store *store, const char *key, size_t position)
{
    struct simulated_object *object = simulated_store_find(store, key);
    ASSERT(object != NULL && position < object->size);
    object->bytes[position] ^= 0x10;
}

/* ---- what requests do ---- */

static void put(struct simulated_store *store, const struct simulated_object *sent)
{
    struct slot *slot = slot_make(store, sent->key);
    uint64_t hash = simulated_hash(sent->size, sent->bytes, sent->size) | 1;
    if (slot->written_hash != 0 && slot->written_hash != hash) {
        printf("\nBROKEN: the key %s is written again with other bytes\n", sent->key);
        (void)fflush(stdout);
        abort();
    }
    bool is_new = slot->object.bytes == NULL;
    slot->written_hash = hash;
    (void)simulated_store_put(store, sent->key, slice_from(sent->bytes, sent->size));
    if (is_new && store->watcher.stored != NULL)
        store->watcher.stored(store->watcher.context, &slot->object);
}

static void change(struct simulated_store *store, const struct flight *flight)
{
    const struct simulated_object *object = simulated_store_find(store, flight->object.key);
    if (flight->verb == BUCKET_PUT) {
        put(store, &flight->object);
    } else if (object != NULL) {
        if (store->watcher.removing != NULL)
            store->watcher.removing(store->watcher.context, object);
        simulated_store_remove(store, flight->object.key);
    }
}

static enum error get(struct simulated_store *store, struct bucket_request *request)
{
    const struct simulated_object *object = simulated_store_find(store, request->key);
    if (object == NULL)
        return ERROR_NOT_FOUND;
    size_t size = request->is_range ? request->size : object->size;
    uint64_t position = request->is_range ? request->position : 0;
    if (size > request->size)
        return ERROR_TOO_LARGE;
    if (position > object->size || size > object->size - position)
        return ERROR_MALFORMED;
    request->body = buffer_new(size);
    if (request->body == NULL)
        return ERROR_OUT_OF_MEMORY;
    memcpy(request->body->data, object->bytes + position, size);
    request->body->size = size;
    return ERROR_NONE;
}

static enum error list(struct simulated_store *store, struct bucket_request *request)
{
    static struct bucket_entry found[BUCKET_ENTRIES_MAX];
    uint32_t count = 0, count_max = store->faults.page_entries_max;
    ASSERT(count_max <= BUCKET_ENTRIES_MAX);
    count_max = count_max == 0 ? BUCKET_ENTRIES_MAX
                               : (uint32_t)random_between(&store->random, 1, count_max);
    size_t prefix = strlen(request->key);
    ASSERT(prefix == 0 || request->key[prefix - 1] == '/');
    request->is_truncated = false;
    const char *first = strcmp(request->after, request->key) > 0 ? request->after : request->key;
    for (size_t at = slot_position(store, first); at < store->slot_count; at++) {
        const struct simulated_object *object = &store->slots[at]->object;
        if (strncmp(object->key, request->key, prefix) != 0)
            break;
        struct bucket_entry entry = {.size = (int64_t)object->size,
                                     .modified_ms = object->modified_ms};
        const char *slash = request->lists_folders ? strchr(object->key + prefix, '/') : NULL;
        if (slash != NULL)
            entry = (struct bucket_entry){0};
        memcpy(entry.key, object->key,
               slash == NULL ? strlen(object->key) : (size_t)(slash + 1 - object->key));
        if (object->bytes == NULL ||
            strcmp(entry.key, count == 0 ? request->after : found[count - 1].key) <= 0)
            continue;
        request->is_truncated = count == count_max;
        if (request->is_truncated)
            break;
        found[count++] = entry;
    }
    if (count == 0)
        return ERROR_NONE;
    request->entries = memory_allocate_array(count, sizeof *found);
    if (request->entries == NULL)
        return ERROR_OUT_OF_MEMORY;
    memcpy(request->entries, found, count * sizeof *found);
    request->entry_count = count;
    return ERROR_NONE;
}

static void flight_free(struct flight *flight)
{
    free(flight->object.bytes);
    free(flight);
}

size_t simulated_store_advance(struct simulated_store *store, int64_t wall_clock_ms)
{
    if (wall_clock_ms > store->now_ms)
        store->now_ms = wall_clock_ms;
    list_each_safe(struct flight, flight, &store->late, link) {
        if (flight->deadline_ms > store->now_ms)
            continue;
        list_remove(&flight->link);
        store->late_count--;
        store->counts.late++;
        change(store, flight);
        flight_free(flight);
    }
    return store->late_count;
}

int64_t simulated_store_now_ms(const struct simulated_store *store)
{
    return store->now_ms;
}

/* ---- the way of a request ---- */

/* The store's clock has no node's skew. */
static void store_follow_clock(struct simulated_bucket *view)
{
    const struct simulated_clock *clock = simulated_executor_clock(view->events);
    (void)simulated_store_advance(view->store, clock->wall_at_zero_ms + clock->now_ns / 1000000);
}

static bool flight_changes(const struct flight *flight)
{
    return flight->verb == BUCKET_PUT || flight->verb == BUCKET_REMOVE;
}

/* The node knows nothing of it any more. */
static void flight_leave(struct flight *flight)
{
    struct simulated_store *store = flight->view->store;
    executor_timer_stop(flight->view->base.executor, &flight->timer);
    list_remove(&flight->link);
    if (!flight_changes(flight) || flight->is_carried_out || !flight->may_be_late ||
        store->faults.late_ms == 0 || random_chance(&store->random, 1, 3)) {
        flight_free(flight);
        return;
    }
    store_follow_clock(flight->view);
    flight->deadline_ms = store->now_ms + random_between(&store->random, 0, store->faults.late_ms);
    list_push(&store->late, &flight->link);
    store->late_count++;
}

static void flight_end(struct flight *flight)
{
    struct bucket_request *request = flight->request;
    enum error error = flight->error;
    flight_leave(flight);
    request->implementation = NULL;
    bucket_complete(request, error);
}

static void flight_continue(struct flight *flight)
{
    if (flight->is_cancelled && flight->next != flight_end) {
        flight->error = ERROR_INTERRUPTED;
        flight->next = flight_end;
        if (!flight_changes(flight)) {
            buffer_unref(flight->request->body);
            flight->request->body = NULL;
        }
    }
    flight->next(flight);
}

static void timer_fired(struct timer *timer)
{
    flight_continue(container_of(timer, struct flight, timer));
}

static void work_run(struct work *work)
{
    struct flight *flight = container_of(work, struct flight, work);
    struct bucket_request *request = flight->request;
    if (flight->next != flight_end || flight->error != ERROR_NONE || request->arrived == NULL)
        return;
    request->arrived(request);
    flight->error = request->error;
}

static void work_done(struct work *work)
{
    flight_continue(container_of(work, struct flight, work));
}

static void flight_wait(struct flight *flight, int64_t ms, void (*next)(struct flight *flight))
{
    flight->next = next;
    if (ms > 0)
        executor_timer_start(flight->view->base.executor, &flight->timer, ms);
    else
        executor_work(flight->view->base.executor, &flight->work);
}

static int64_t way_ms(struct simulated_store *store)
{
    bool is_slow = random_chance(&store->random, store->faults.slow_chance, 2 * (uint64_t)CHANCES);
    return random_between(&store->random, 0,
                          is_slow ? store->faults.slow_ms : store->faults.latency_ms);
}

static void flight_return(struct flight *flight)
{
    flight_wait(flight, 0, flight_end);
}

static void flight_arrive(struct flight *flight)
{
    struct simulated_store *store = flight->view->store;
    int64_t left_ms = flight->deadline_ms - executor_monotonic_ms(flight->view->base.executor);
    bool is_away = store->faults.is_away || flight->view->is_cut;
    store_follow_clock(flight->view);
    if ((store->faults.held != NULL && strstr(flight->object.key, store->faults.held) != NULL &&
         (!store->faults.holds_only_puts || flight->request->verb == BUCKET_PUT)) ||
        (is_away && left_ms > 0)) {
        flight_wait(flight, RETRY_MS, flight_arrive);
        return;
    }
    if (store->faults.expiry_ms > 0 &&
        flight->request->timeout_ms - left_ms > store->faults.expiry_ms) {
        is_away = true;
        flight->may_be_late = false;
    }
    if (is_away) {
        flight->planned = ERROR_NETWORK;
        flight->fails_after = false;
    }
    flight->is_carried_out = flight->planned == ERROR_NONE || flight->fails_after;
    flight->error = flight->planned;
    store->counts.failed += flight->planned != ERROR_NONE;
    if (flight->is_carried_out && flight_changes(flight))
        change(store, flight);
    else if (flight->planned == ERROR_NONE)
        flight->error = (flight->verb == BUCKET_GET ? get : list)(store, flight->request);
    int64_t ms =
        flight->planned == ERROR_REQUEST_TIMED_OUT && flight->may_be_late ? left_ms : way_ms(store);
    flight_wait(flight, ms, ms > 0 ? flight_return : flight_end);
}

static void flight_plan(struct flight *flight, struct simulated_store *store)
{
    bool is_chosen = store->fails_in == 1;
    store->fails_in -= store->fails_in > 0;
    if (is_chosen) {
        flight->planned = store->fails_with;
        flight->fails_after = store->fails_after;
        return;
    }
    flight->planned = store->faults.refusal;
    if (flight->planned == ERROR_NONE && store->watcher.refuse != NULL)
        flight->planned = store->watcher.refuse(store->watcher.context, flight->request);
    if (flight->planned != ERROR_NONE)
        return;
    flight->may_be_late = true;
    flight->fails_after = random_chance(&store->random, 1, 3);
    if (random_chance(&store->random, store->faults.fail_chance, CHANCES))
        flight->planned = ERROR_NETWORK;
    else if (random_chance(&store->random, store->faults.hang_chance, CHANCES))
        flight->planned = ERROR_REQUEST_TIMED_OUT;
}

static void view_start(struct bucket *bucket, struct bucket_request *request)
{
    struct simulated_bucket *view = container_of(bucket, struct simulated_bucket, base);
    ASSERT(!simulated_executor_is_outside());
    ASSERT(bucket_key_valid(request->key) && request->entries == NULL);
    struct flight *flight = simulation_allocate(sizeof *flight);
    *flight = (struct flight){.view = view,
                              .request = request,
                              .verb = request->verb,
                              .timer.fire = timer_fired,
                              .work = {.run = work_run, .done = work_done},
                              .deadline_ms =
                                  executor_monotonic_ms(bucket->executor) + request->timeout_ms};
    memcpy(flight->object.key, request->key, sizeof request->key);
    if (request->verb == BUCKET_PUT)
        bytes_copy(&flight->object, request->body->data, request->body->size);
    request->implementation = flight;
    list_push(&view->flights, &flight->link);
    view->store->counts.requests++;
    view->store->counts.by_verb[request->verb]++;
    flight_plan(flight, view->store);
    flight_wait(flight, way_ms(view->store), flight_arrive);
}

static void view_cancel(struct bucket *bucket, struct bucket_request *request)
{
    struct flight *flight = request->implementation;
    flight->is_cancelled = true;
    if (timer_running(&flight->timer))
        executor_timer_start(bucket->executor, &flight->timer, 0);
}

/* ---- stores and views ---- */

struct simulated_store *simulated_store_new(uint64_t seed)
{
    struct simulated_store *store = simulation_allocate(sizeof *store);
    random_seed(&store->random, seed);
    list_init(&store->late);
    store->now_ms = SIMULATED_WALL_CLOCK_MS;
    return store;
}

void simulated_store_free(struct simulated_store *store)
{
    if (store == NULL)
        return;
    list_each_safe(struct flight, flight, &store->late, link)
        flight_free(flight);
    for (size_t i = 0; i < store->slot_count; i++) {
        free(store->slots[i]->object.bytes);
        free(store->slots[i]);
    }
    free(store->slots);
    free(store);
}

struct simulated_store_faults *simulated_store_faults(struct simulated_store *store)
{
    return &store->faults;
}

struct simulated_store_watcher *simulated_store_watcher(struct simulated_store *store)
{
    return &store->watcher;
}

const struct simulated_store_counts *simulated_store_counts(const struct simulated_store *store)
{
    return &store->counts;
}

void simulated_store_fail(struct simulated_store *store, uint64_t nth, enum error error,
                          bool is_carried_out)
{
    store->fails_in = nth;
    store->fails_with = error;
    store->fails_after = is_carried_out;
}

bool simulated_store_will_fail(const struct simulated_store *store)
{
    return store->fails_in > 0;
}

struct simulated_bucket *simulated_bucket_new(struct simulated_store *store,
                                              struct simulated_executor *events)
{
    static const struct bucket_ops ops = {.start = view_start, .cancel = view_cancel};
    struct simulated_bucket *view = simulation_allocate(sizeof *view);
    view->base = (struct bucket){
        .ops = &ops, .executor = simulated_executor_seam(events), .url = "s3://simulated"};
    view->store = store;
    view->events = events;
    list_init(&view->flights);
    return view;
}

void simulated_bucket_free(struct simulated_bucket *view)
{
    ASSERT(view == NULL || list_empty(&view->flights));
    free(view);
}

struct bucket *simulated_bucket_seam(struct simulated_bucket *view)
{
    return &view->base;
}

size_t simulated_bucket_running(const struct simulated_bucket *view)
{
    return list_length(&view->flights);
}

void simulated_bucket_cut(struct simulated_bucket *view, bool is_cut)
{
    view->is_cut = is_cut;
}

void simulated_bucket_crash(struct simulated_bucket *view)
{
    list_each_safe(struct flight, flight, &view->flights, link)
        flight_leave(flight);
}
