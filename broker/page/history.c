/* SPDX-License-Identifier: Apache-2.0 */
/* Rings of 16-bit points, in an array that is sorted by key. */
#include "page/history.h"

#include "base/byteorder.h"
#include "base/hash.h"
#include "base/memory.h"
#include "base/search.h"

#include <pthread.h>

enum {
    SERIES_MAX = 5000,
    KIND_SHIFT = 56,
    UNKNOWN = 0xffff,
    EVICTIONS_MAX = 100, /* For each kind and step. */
    ALLOCATOR_BYTES = 16,
};

static const uint32_t shares[HISTORY_KINDS] = {[HISTORY_NODE] = 16,
                                               [HISTORY_TOPIC_RECORDS] = 1000,
                                               [HISTORY_TOPIC_BYTES] = 1000,
                                               [HISTORY_GROUP_LAG] = 2800,
                                               [HISTORY_COPY] = 184};

struct series {
    int64_t key;
    float open, last; /* `open` is negative until it is put. */
    uint16_t zeros;   /* Steps since the last point that was not zero. */
    uint16_t points[HISTORY_POINTS];
};

struct share {
    uint32_t count;
    uint32_t refused;      /* Series that found no room in the open step, */
    float largest_refused; /* and the largest of their values. */
    float admits_from;     /* After an eviction: the room is for values of this size. */
    bool was_full[HISTORY_POINTS];
};

struct page_history {
    pthread_mutex_t mutex;
    uint32_t oldest; /* The place in the rings that the open step will take. */
    bool is_measured[HISTORY_POINTS];
    struct share shares[HISTORY_KINDS];
    uint32_t count;
    struct series *series[SERIES_MAX];
};

_Static_assert(sizeof(struct page_history) +
                       SERIES_MAX * (sizeof(struct series) + ALLOCATOR_BYTES) <=
                   HISTORY_BYTES_MAX,
               "the history fits its limit");

/* A float without its sign, rounded to the first 8 bits of its fraction. */
static uint16_t encode(float value)
{
    uint32_t bits;
    memcpy(&bits, &value, sizeof bits);
    return (uint16_t)((bits + (1u << 14)) >> 15);
}

void history_points(const uint8_t encoded[HISTORY_SERIES_BYTES], float ret_points[HISTORY_POINTS])
{
    enum { LARGEST = (127 + 63) << 8 }; /* 2^63: another node may send anything. */
    for (size_t i = 0; i < HISTORY_POINTS; i++) {
        uint32_t point = load_be16(encoded + 2 * i), bits = point << 15;
        memcpy(&ret_points[i], &bits, sizeof bits);
        if (point >= LARGEST)
            ret_points[i] = -1;
    }
}

/* FNV-1a, which is the same on every node. */
int64_t history_key(enum history_kind kind, struct slice name)
{
    uint64_t hash = fnv_add(FNV_START, name);
    hash = (hash ^ hash >> KIND_SHIFT) & ((UINT64_C(1) << KIND_SHIFT) - 1);
    return (int64_t)((uint64_t)kind << KIND_SHIFT | hash);
}

int64_t history_topic_key(enum history_kind kind, const struct uuid *topic_id)
{
    return history_key(kind, slice_from(topic_id, sizeof *topic_id));
}

uint32_t history_kind_of(int64_t key)
{
    return (uint32_t)((uint64_t)key >> KIND_SHIFT);
}

struct page_history *history_new(void)
{
    struct page_history *history = memory_allocate(sizeof *history);
    if (history != NULL)
        (void)pthread_mutex_init(&history->mutex, NULL);
    return history;
}

void history_free(struct page_history *history)
{
    if (history == NULL)
        return;
    for (uint32_t i = 0; i < history->count; i++)
        memory_free(history->series[i]);
    (void)pthread_mutex_destroy(&history->mutex);
    memory_free(history);
}

/* NULL: there is none, and *ret_at is where it would be. */
static struct series *find(const struct page_history *history, int64_t key, uint32_t *ret_at)
{
    uint32_t at = lower_bound(i, 0, history->count, history->series[i]->key < key);
    *ret_at = at;
    return at < history->count && history->series[at]->key == key ? history->series[at] : NULL;
}

/* A series that is not stored was zero, unless it may have been refused. */
static uint16_t absent_point(const struct page_history *history, uint32_t kind, uint32_t place)
{
    bool is_known = kind < HISTORY_KINDS && history->is_measured[place] &&
                    !history->shares[kind].was_full[place];
    return is_known ? 0 : UNKNOWN;
}

static struct series *admit(struct page_history *history, int64_t key, uint32_t at, float value)
{
    uint32_t kind = history_kind_of(key);
    struct share *share = &history->shares[kind];
    bool has_room = share->count < shares[kind] && value >= share->admits_from;
    if (!has_room) {
        share->refused++;
        share->largest_refused = value > share->largest_refused ? value : share->largest_refused;
        return NULL;
    }
    struct series *series = memory_new(sizeof *series);
    series->key = key;
    for (uint32_t i = 0; i < HISTORY_POINTS; i++)
        series->points[i] = absent_point(history, kind, i);
    memmove(&history->series[at + 1], &history->series[at],
            (history->count - at) * sizeof(struct series *));
    history->series[at] = series;
    history->count++;
    share->count++;
    return series;
}

void history_put(struct page_history *history, int64_t key, double value)
{
    uint32_t at;
    (void)pthread_mutex_lock(&history->mutex);
    struct series *series = find(history, key, &at);
    if (series == NULL && value > 0)
        series = admit(history, key, at, (float)value);
    if (series != NULL)
        series->open = value > 0 ? (float)value : 0;
    (void)pthread_mutex_unlock(&history->mutex);
}

double history_last(struct page_history *history, int64_t key)
{
    uint32_t at;
    (void)pthread_mutex_lock(&history->mutex);
    const struct series *series = find(history, key, &at);
    double last = series == NULL ? 0 : series->last;
    (void)pthread_mutex_unlock(&history->mutex);
    return last;
}

static void skip_step(struct page_history *history)
{
    history->is_measured[history->oldest] = false;
    for (uint32_t i = 0; i < history->count; i++)
        history->series[i]->points[history->oldest] = UNKNOWN;
    history->oldest = (history->oldest + 1) % HISTORY_POINTS;
}

/* False: the series is no longer worth its memory. */
static bool series_close(struct page_history *history, struct series *series, bool repeats,
                         uint32_t *evicted)
{
    const struct share *share = &history->shares[history_kind_of(series->key)];
    series->last = series->open >= 0 ? series->open : repeats ? series->last : 0;
    series->open = -1;
    series->points[history->oldest] = encode(series->last);
    series->zeros = series->last > 0 ? 0 : series->zeros + 1;
    bool gives_way = *evicted < share->refused && *evicted < EVICTIONS_MAX &&
                     series->last < share->largest_refused / 2;
    *evicted += gives_way;
    return !gives_way && series->zeros < HISTORY_POINTS;
}

static void share_close(struct share *share, uint32_t place, bool repeats, bool has_evicted)
{
    bool was_full = share->was_full[(place + HISTORY_POINTS - 1) % HISTORY_POINTS];
    share->was_full[place] = share->refused > 0 || (repeats && was_full);
    if (has_evicted) /* The evicted series must not read as zero. */
        memset(share->was_full, true, sizeof share->was_full);
    if (!repeats)
        share->admits_from = has_evicted ? share->largest_refused / 2 : 0;
    share->refused = 0;
    share->largest_refused = 0;
}

void history_close_step(struct page_history *history, uint32_t missed, uint32_t repeated_kinds)
{
    uint32_t evicted[HISTORY_KINDS] = {0}, kept = 0;
    (void)pthread_mutex_lock(&history->mutex);
    for (uint32_t i = 0; i < missed && i < HISTORY_POINTS; i++)
        skip_step(history);
    for (uint32_t i = 0; i < history->count; i++) {
        struct series *series = history->series[i];
        uint32_t kind = history_kind_of(series->key);
        if (series_close(history, series, repeated_kinds >> kind & 1, &evicted[kind])) {
            history->series[kept++] = series;
            continue;
        }
        history->shares[kind].count--;
        memory_free(series);
    }
    history->count = kept;
    for (uint32_t kind = 0; kind < HISTORY_KINDS; kind++)
        share_close(&history->shares[kind], history->oldest, repeated_kinds >> kind & 1,
                    evicted[kind] > 0);
    history->is_measured[history->oldest] = true;
    history->oldest = (history->oldest + 1) % HISTORY_POINTS;
    (void)pthread_mutex_unlock(&history->mutex);
}

struct slice history_copy(struct page_history *history, const int64_t *keys, uint32_t count,
                          struct arena *arena)
{
    count = count < HISTORY_KEYS_MAX ? count : HISTORY_KEYS_MAX;
    uint8_t *encoded = arena_allocate_array(arena, count, HISTORY_SERIES_BYTES), *next = encoded;
    if (encoded == NULL)
        return SLICE_NULL;
    (void)pthread_mutex_lock(&history->mutex);
    for (uint32_t k = 0, at; k < count; k++) {
        const struct series *series = find(history, keys[k], &at);
        for (uint32_t i = 0; i < HISTORY_POINTS; i++, next += 2) {
            uint32_t place = (history->oldest + i) % HISTORY_POINTS;
            store_be16(next, series != NULL
                                 ? series->points[place]
                                 : absent_point(history, history_kind_of(keys[k]), place));
        }
    }
    (void)pthread_mutex_unlock(&history->mutex);
    return slice_from(encoded, (size_t)count * HISTORY_SERIES_BYTES);
}

size_t history_bytes(struct page_history *history)
{
    (void)pthread_mutex_lock(&history->mutex);
    size_t bytes = sizeof *history + history->count * (sizeof(struct series) + ALLOCATOR_BYTES);
    (void)pthread_mutex_unlock(&history->mutex);
    return bytes;
}
