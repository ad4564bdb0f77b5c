/* SPDX-License-Identifier: Apache-2.0 */
/* The counters of the kinds, the kernel's total, and the rule that shares the rest. */
#include "base/account.h"

#include "base/clock.h"
#include "base/numbers.h"
#include "base/shortage.h"

#include <errno.h>
#include <inttypes.h>
#include <malloc.h>
#include <stdatomic.h>
#include <stdio.h>

enum {
    MIB = 1 << 20,
    PROGRAM_BYTES = 4 * MIB, /* An idle node, which no kind counts. */
    FOLLOW_BYTES = 32 << 10,
    TINY_BYTES = 128 << 10,
    MEASURE_MS = 100,
    MEASURE_SHORT_MS = 5, /* Before a refusal the total must be fresh. */
    TRIM_MS = 100,
    TRIM_TIME_PART = 20,
    /* A kind may hold so many quarters of what it leaves free. */
    SPARE_QUARTERS = 2,
    FLIGHT_QUARTERS = 4,
    STORED_QUARTERS = 32,
};

static const struct {
    const char *label;
    enum account_class class;
    int most_mib;
} rows[ACCOUNT_KINDS] = {
#define ACCOUNT_KIND_ROW(name, label, class, most_mib) {label, ACCOUNT_CLASS_##class, most_mib},
    ACCOUNT_KIND_ROWS(ACCOUNT_KIND_ROW)
#undef ACCOUNT_KIND_ROW
};

static struct {
    int64_t (*measure)(void);
    int64_t limit;
    int64_t ceiling; /* The rest is for the program's pages, the page cache and small blocks. */
    int64_t mark;    /* Of stored kinds. The rest is for a start, and for work in flight. */
    atomic_bool guards_heap;
    atomic_uint peers;
    atomic_int refused;
    _Atomic int64_t held[ACCOUNT_KINDS];
    _Atomic int64_t blocks; /* The large blocks of the heap, of whatever kind. */
    _Atomic int64_t measured, promised_then, measured_ms, next_trim_ms;
} account;

struct sums {
    int64_t stored, moving, passing;
    int64_t promised; /* Some of it is not touched yet, so the kernel does not show it. */
    int64_t used;
};

static bool is_stored(enum account_kind kind)
{
    return rows[kind].class == ACCOUNT_CLASS_STORED || rows[kind].class == ACCOUNT_CLASS_MOVING;
}

static int64_t held_by(enum account_kind kind)
{
    return larger(atomic_load_explicit(&account.held[kind], memory_order_relaxed), 0);
}

/* One thread measures, and the others go on with the last total. */
static void measure_if_older(int64_t age_ms, int64_t promised)
{
    int64_t now_ms = clock_now_ms(), then_ms = account.measured_ms;
    if (now_ms - then_ms < age_ms ||
        !atomic_compare_exchange_strong(&account.measured_ms, &then_ms, now_ms))
        return;
    account.measured = larger(account.measure(), 0);
    account.promised_then = promised;
}

static struct sums sums_take(int64_t age_ms)
{
    struct sums sums = {0};
    for (enum account_kind kind = 0; kind < ACCOUNT_KINDS; kind++) {
        int64_t held = held_by(kind);
        *(is_stored(kind) ? &sums.stored : &sums.passing) += held;
        sums.moving += rows[kind].class == ACCOUNT_CLASS_MOVING ? held : 0;
    }
    sums.promised = sums.stored + larger(sums.passing, account.blocks);
    measure_if_older(age_ms, sums.promised);
    sums.used = larger(account.measured + larger(sums.promised - account.promised_then, 0),
                       PROGRAM_BYTES + sums.promised);
    return sums;
}

/* The allocator keeps freed pages, and the kernel counts them. So they go before any refusal. */
static struct sums sums_take_afresh(void)
{
    int64_t now_ms = clock_now_ms(), due_ms = account.next_trim_ms;
    if (account.measured < account.ceiling / 4 || now_ms < due_ms ||
        !atomic_compare_exchange_strong(&account.next_trim_ms, &due_ms, INT64_MAX))
        return sums_take(MEASURE_SHORT_MS);
    (void)malloc_trim(0);
    int64_t end_ms = clock_now_ms();
    account.next_trim_ms = end_ms + larger((end_ms - now_ms) * TRIM_TIME_PART, TRIM_MS);
    return sums_take(0);
}

/* ---- the process ---- */

void account_open(int64_t limit_bytes, int64_t (*measure)(void))
{
    (void)shortage_keep_reserve(); /* If it fails, each entrance tries again. */
    account.measure = measure;
    account.limit = limit_bytes;
    account.ceiling = limit_bytes - limit_bytes / 16 - smaller(limit_bytes / 8, 6 * (int64_t)MIB);
    account.mark = larger(limit_bytes - 16 * (int64_t)MIB, 4 * (int64_t)MIB) / 16 * 11;
    account.guards_heap = false;
    account.refused = ACCOUNT_OTHER;
    account.measured_ms = clock_now_ms() - MEASURE_MS;
}

void account_guard_heap(void)
{
    account.guards_heap = account.measure != NULL;
}

void account_set_peers(uint32_t count)
{
    account.peers = count;
}

/* ---- counting ---- */

void account_add(enum account_kind kind, size_t bytes)
{
    (void)atomic_fetch_add_explicit(&account.held[kind], (int64_t)bytes, memory_order_relaxed);
}

void account_give(enum account_kind kind, size_t bytes)
{
    (void)atomic_fetch_sub_explicit(&account.held[kind], (int64_t)bytes, memory_order_relaxed);
}

void account_set(enum account_kind kind, size_t *counted, size_t bytes)
{
    if (bytes > *counted)
        account_add(kind, bytes - *counted);
    else if (bytes < *counted)
        account_give(kind, *counted - bytes);
    *counted = bytes;
}

void account_follow(enum account_kind kind, size_t *counted, size_t bytes)
{
    if (bytes == 0 || bytes >= *counted + FOLLOW_BYTES || bytes + FOLLOW_BYTES <= *counted)
        account_set(kind, counted, bytes);
}

/* ---- asking ---- */

/* Stored kinds are judged by their counts, so that work in flight does not change the answer. The
 * kernel's total still stops them if the counts are too low, or if other programs share the limit.
 */
static int64_t free_for(enum account_kind kind, const struct sums *sums)
{
    if (!shortage_keep_reserve())
        return 0;
    if (!is_stored(kind))
        return account.ceiling - sums->used;
    uint32_t peers = account.peers;
    int64_t taken_over = peers == 0 ? 0 : sums->moving / peers;
    int64_t lasting = sums->used - (sums->promised - sums->stored);
    return smaller(account.mark - sums->stored, account.ceiling - lasting) - taken_over;
}

static int64_t share_of(enum account_kind kind, const struct sums *sums)
{
    int64_t quarters = is_stored(kind)                           ? STORED_QUARTERS
                       : rows[kind].class == ACCOUNT_CLASS_SPARE ? SPARE_QUARTERS
                                                                 : FLIGHT_QUARTERS;
    int64_t share = larger(free_for(kind, sums) + held_by(kind), 0) / (quarters + 4) * quarters;
    return rows[kind].most_mib == 0 ? share : smaller(share, (int64_t)rows[kind].most_mib * MIB);
}

static bool fits(size_t bytes, int64_t room)
{
    return room >= 0 && bytes <= (uint64_t)room;
}

static bool admits(enum account_kind kind, size_t bytes, struct sums sums)
{
    int64_t held = held_by(kind);
    bool is_first = held == 0 && rows[kind].class == ACCOUNT_CLASS_FLIGHT;
    return fits(bytes, is_first ? free_for(kind, &sums) : share_of(kind, &sums) - held);
}

/* However full the node is, an operator must be able to connect, list and delete. */
static bool stays_tiny(enum account_kind kind, size_t bytes)
{
    return rows[kind].class == ACCOUNT_CLASS_FLIGHT && shortage_keep_reserve() &&
           fits(bytes, TINY_BYTES - held_by(kind));
}

bool account_admits(enum account_kind kind, size_t bytes)
{
    return account.measure == NULL || stays_tiny(kind, bytes) ||
           admits(kind, bytes, sums_take(MEASURE_MS)) || admits(kind, bytes, sums_take_afresh());
}

bool account_take(enum account_kind kind, size_t bytes)
{
    bool is_admitted = account_admits(kind, bytes);
    if (is_admitted)
        account_add(kind, bytes);
    return is_admitted;
}

size_t account_share(enum account_kind kind)
{
    if (account.measure == NULL)
        return rows[kind].most_mib == 0 ? INT64_MAX : (size_t)rows[kind].most_mib * MIB;
    struct sums sums = sums_take(MEASURE_MS);
    if (share_of(kind, &sums) <= held_by(kind))
        sums = sums_take_afresh();
    return (size_t)share_of(kind, &sums);
}

size_t account_held(enum account_kind kind)
{
    return (size_t)held_by(kind);
}

bool account_could_fit(size_t bytes)
{
    return account.measure == NULL ||
           fits(bytes, account.ceiling - PROGRAM_BYTES - sums_take(MEASURE_MS).stored);
}

static bool fits_below(size_t bytes, int64_t top)
{
    return shortage_keep_reserve() && (fits(bytes, top - sums_take(MEASURE_MS).used) ||
                                       fits(bytes, top - sums_take_afresh().used));
}

bool account_may_load(size_t bytes)
{
    return account.measure == NULL || fits_below(bytes, account.ceiling - account.limit / 32);
}

/* ---- telling ---- */

const char *account_label(enum account_kind kind)
{
    return kind == ACCOUNT_OTHER ? "other" : rows[kind].label;
}

const char *account_refuse(enum account_kind kind, char *text)
{
    account.refused = (int)kind;
    shortage_note(ENOMEM);
    if (text != NULL)
        (void)snprintf(text, ACCOUNT_TEXT_BYTES,
                       "the memory limit of %" PRId64 " MiB leaves no room for more %s, which "
                       "take %" PRId64 " MiB",
                       account.limit / MIB, account_label(kind), (held_by(kind) + MIB - 1) / MIB);
    return text;
}

struct account_view account_look(void)
{
    struct account_view view = {.largest = ACCOUNT_OTHER, .refused = ACCOUNT_OTHER};
    if (account.measure == NULL)
        return view;
    struct sums sums = sums_take(MEASURE_MS);
    if (sums.used > account.ceiling - account.ceiling / 4)
        sums = sums_take_afresh();
    view.limit_bytes = account.limit;
    view.used_bytes = sums.used;
    view.refused = (enum account_kind)account.refused;
    view.held_bytes[ACCOUNT_OTHER] = sums.used - sums.stored - sums.passing;
    for (enum account_kind kind = 0; kind < ACCOUNT_KINDS; kind++) {
        view.held_bytes[kind] = held_by(kind);
        if (view.held_bytes[kind] > view.held_bytes[view.largest])
            view.largest = kind;
        if (is_stored(kind) && share_of(kind, &sums) - view.held_bytes[kind] < account.mark / 10)
            view.is_almost_full = true;
    }
    return view;
}

/* ---- the heap ---- */

/* The kinds stop at the ceiling. So what they were granted, and what nodes send each other, finds
 * room above it. */
bool account_grants_block(size_t bytes)
{
    if (!account.guards_heap || fits_below(bytes, (account.ceiling + account.limit) / 2))
        return true;
    account.refused = ACCOUNT_OTHER;
    return false;
}

void account_count_blocks(int64_t change)
{
    (void)atomic_fetch_add_explicit(&account.blocks, change, memory_order_relaxed);
}
