/* SPDX-License-Identifier: Apache-2.0 */
/* Entries one behind the other, published by one store of where they end. */
#include "fs/tree/ledger.h"

#include "base/assertion.h"
#include "base/table.h"

#include <fcntl.h>
#include <linux/falloc.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define LEDGER_MAGIC UINT64_C(0x7265676465536654)
#define OTHER_HALF (UINT64_C(1) << 63)

enum {
    LEDGER_VERSION = 1,
    HEAD_BYTES = 4096,
    HALF_BYTES = 512 << 20, /* Only what was written takes memory. */
    IDLE_BYTES = 1 << 20,   /* Less is not worth copying. */
    /* A half keeps this much of its memory: faulting it in again costs more than a blob's copy. */
    REUSED_BYTES = 2 * IDLE_BYTES,
    RESERVE_BYTES = 1 << 20, /* For drops, when values have taken all else. */
    COUNTED_KINDS = 64,      /* Higher kinds share a count with a lower one. */
};

/* At the beginning of the memory. */
struct head {
    uint64_t magic;
    uint32_t version;
    uint32_t life;
    _Atomic uint64_t published; /* Where the entries end, and in which half: one store is both. */
};

enum verb { VERB_PUT = 1, VERB_ADD, VERB_DROP };

struct entry {
    uint64_t id;
    uint16_t kind;
    uint16_t verb;
    uint32_t size;
    uint8_t bytes[]; /* And up to 7 more. */
};

/* Where a key's value is. */
struct place {
    UT_hash_handle hh;
    struct ledger_key key;
    uint64_t begin; /* Of its VERB_PUT, in the half. */
    uint64_t bytes; /* Of all its entries. */
};

/* A value that was left. */
struct left {
    UT_hash_handle hh;
    struct ledger_key key;
    uint8_t *bytes;
    size_t size;
};

struct ledger {
    pthread_mutex_t lock; /* Recursive: see ledger_begin. */
    uint32_t depth;       /* How often it is held. */
    int file;
    struct head *head;
    uint8_t *half; /* That is written, */
    bool is_other; /* and which one it is. */
    uint64_t end;
    uint64_t live_bytes;
    struct place *places;
    /* Places by kind. A close drops every kind, and most have no value at all. */
    uint32_t place_counts[COUNTED_KINDS];
    struct left *left;
    uint32_t life;
    bool is_settled;
    bool is_frozen;             /* By ledger_freeze, or because the memory is full. */
    atomic_bool is_handed_over; /* By ledger_freeze. */
};

static uint64_t entry_bytes(size_t size)
{
    return sizeof(struct entry) + ((size + 7) & ~(size_t)7);
}

static struct place *place_find(const struct ledger *ledger, struct ledger_key key)
{
    struct place *found = NULL;
    if (ledger->place_counts[key.kind % COUNTED_KINDS] > 0)
        HASH_FIND(hh, ledger->places, &key, sizeof key, found);
    return found;
}

static void place_drop(struct ledger *ledger, struct place *place)
{
    ledger->live_bytes -= place->bytes;
    ledger->place_counts[place->key.kind % COUNTED_KINDS]--;
    HASH_DEL(ledger->places, place);
    memory_free(place);
}

/* ---- writing ---- */

static uint8_t *half_of(const struct ledger *ledger, bool is_other)
{
    return (uint8_t *)ledger->head + HEAD_BYTES + (is_other ? HALF_BYTES : 0);
}

static void publish(struct ledger *ledger)
{
    if (ledger->is_settled)
        atomic_store_explicit(&ledger->head->published,
                              ledger->end | (ledger->is_other ? OTHER_HALF : 0),
                              memory_order_release);
}

static void half_give_back(const struct ledger *ledger, bool is_other)
{
    (void)fallocate(ledger->file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                    HEAD_BYTES + (is_other ? HALF_BYTES : 0) + REUSED_BYTES,
                    HALF_BYTES - REUSED_BYTES);
}

/* What counts goes to the other half. A key's entries keep their order, so whatever lies behind its
 * VERB_PUT belongs to it. */
static void compact(struct ledger *ledger)
{
    uint8_t *other = half_of(ledger, !ledger->is_other);
    uint64_t used = 0;
    for (uint64_t at = 0; at < ledger->end;) {
        const struct entry *entry = (const struct entry *)(ledger->half + at);
        uint64_t bytes = entry_bytes(entry->size);
        struct place *place = place_find(ledger, (struct ledger_key){entry->kind, entry->id});
        if (place != NULL && at >= place->begin && entry->verb != VERB_DROP) {
            memcpy(other + used, entry, bytes);
            if (entry->verb == VERB_PUT)
                place->begin = used;
            used += bytes;
        }
        at += bytes;
    }
    ASSERT(used == ledger->live_bytes);
    ledger->half = other;
    ledger->is_other = !ledger->is_other;
    ledger->end = used;
    publish(ledger);
    half_give_back(ledger, !ledger->is_other);
}

/* Before something is written, and not within what is to be whole. */
static void make_room(struct ledger *ledger)
{
    bool is_outdated = ledger->end > IDLE_BYTES && ledger->end / 2 > ledger->live_bytes;
    bool is_full = ledger->end > HALF_BYTES - RESERVE_BYTES && ledger->end > ledger->live_bytes;
    if (ledger->is_settled && (is_outdated || is_full))
        compact(ledger);
}

/* The next program finds nothing, and begins anew. */
static void give_up(struct ledger *ledger)
{
    ledger->end = 0;
    publish(ledger);
    ledger->is_frozen = true;
}

static void entry_write(struct ledger *ledger, struct ledger_key key, enum verb verb,
                        struct slice value)
{
    struct entry *entry = (struct entry *)(ledger->half + ledger->end);
    *entry = (struct entry){.id = key.id,
                            .kind = (uint16_t)key.kind,
                            .verb = (uint16_t)verb,
                            .size = (uint32_t)value.size};
    if (value.size > 0)
        memcpy(entry->bytes, value.data, value.size);
    ledger->end += entry_bytes(value.size);
}

static void write_drop(struct ledger *ledger, struct ledger_key key)
{
    struct place *place = place_find(ledger, key);
    if (place == NULL)
        return;
    place_drop(ledger, place);
    if (ledger->end + sizeof(struct entry) <= HALF_BYTES)
        entry_write(ledger, key, VERB_DROP, SLICE_EMPTY);
    else
        give_up(ledger); /* Never while compaction finds something: drops have a reserve. */
}

/* NULL: out of memory. */
static struct place *place_add(struct ledger *ledger, struct ledger_key key)
{
    struct place *place = memory_new(sizeof *place);
    place->key = key;
    HASH_ADD(hh, ledger->places, key, sizeof place->key, place);
    if (place->hh.tbl == NULL) {
        memory_free(place);
        return NULL;
    }
    ledger->place_counts[key.kind % COUNTED_KINDS]++;
    return place;
}

static void write_value(struct ledger *ledger, struct ledger_key key, enum verb verb,
                        struct slice value)
{
    struct place *place = place_find(ledger, key);
    uint64_t bytes = entry_bytes(value.size);
    if (bytes > HALF_BYTES - RESERVE_BYTES || ledger->end > HALF_BYTES - RESERVE_BYTES - bytes) {
        write_drop(ledger, key);
        return;
    }
    if (place == NULL) {
        verb = VERB_PUT;
        place = place_add(ledger, key);
        if (place == NULL)
            return;
    }
    if (verb == VERB_PUT) {
        ledger->live_bytes -= place->bytes;
        place->begin = ledger->end;
        place->bytes = 0;
    }
    place->bytes += bytes;
    ledger->live_bytes += bytes;
    entry_write(ledger, key, verb, value);
}

/* ---- the interface ---- */

void ledger_begin(struct ledger *ledger)
{
    (void)pthread_mutex_lock(&ledger->lock);
    if (ledger->depth++ == 0 && !ledger->is_frozen)
        make_room(ledger);
}

void ledger_end(struct ledger *ledger)
{
    if (--ledger->depth == 0 && !ledger->is_frozen)
        publish(ledger);
    (void)pthread_mutex_unlock(&ledger->lock);
}

void ledger_put(struct ledger *ledger, struct ledger_key key, struct slice value)
{
    ledger_begin(ledger);
    if (!ledger->is_frozen)
        write_value(ledger, key, VERB_PUT, value);
    ledger_end(ledger);
}

void ledger_add(struct ledger *ledger, struct ledger_key key, struct slice value)
{
    ledger_begin(ledger);
    if (!ledger->is_frozen)
        write_value(ledger, key, VERB_ADD, value);
    ledger_end(ledger);
}

void ledger_drop(struct ledger *ledger, struct ledger_key key)
{
    ledger_begin(ledger);
    if (!ledger->is_frozen)
        write_drop(ledger, key);
    ledger_end(ledger);
}

void ledger_freeze(struct ledger *ledger)
{
    ledger_begin(ledger);
    if (!ledger->is_frozen)
        publish(ledger);
    ledger->is_frozen = true;
    ledger->is_handed_over = true;
    ledger_end(ledger);
}

bool ledger_is_handed_over(const struct ledger *ledger)
{
    return ledger->is_handed_over;
}

/* ---- what was left ---- */

static struct left *left_find(const struct ledger *ledger, struct ledger_key key)
{
    struct left *found = NULL;
    HASH_FIND(hh, ledger->left, &key, sizeof key, found);
    return found;
}

static void left_drop(struct ledger *ledger, struct left *left)
{
    HASH_DEL(ledger->left, left);
    memory_free(left->bytes);
    memory_free(left);
}

/* NULL: out of memory. */
static struct left *left_add(struct ledger *ledger, struct ledger_key key)
{
    struct left *left = memory_new(sizeof *left);
    left->key = key;
    HASH_ADD(hh, ledger->left, key, sizeof left->key, left);
    if (left->hh.tbl != NULL)
        return left;
    memory_free(left);
    return NULL;
}

static enum error left_take(struct ledger *ledger, const struct entry *entry)
{
    struct ledger_key key = {entry->kind, entry->id};
    struct left *left = left_find(ledger, key);
    if (left != NULL && entry->verb != VERB_ADD) {
        left_drop(ledger, left);
        left = NULL;
    }
    if (entry->verb == VERB_DROP)
        return ERROR_NONE;
    if (left == NULL)
        left = left_add(ledger, key);
    uint8_t *bytes = left == NULL ? NULL : memory_resize(left->bytes, left->size + entry->size + 1);
    if (bytes == NULL)
        return ERROR_OUT_OF_MEMORY;
    if (entry->size > 0)
        memcpy(bytes + left->size, entry->bytes, entry->size);
    left->bytes = bytes;
    left->size += entry->size;
    return ERROR_NONE;
}

/* Reads what was published; what is written goes to the other half. */
static enum error left_read(struct ledger *ledger)
{
    uint64_t published = atomic_load_explicit(&ledger->head->published, memory_order_acquire);
    uint64_t end = published & ~OTHER_HALF;
    bool is_other = (published & OTHER_HALF) != 0;
    const uint8_t *half = half_of(ledger, is_other);
    enum error error = end > HALF_BYTES ? ERROR_UNSUPPORTED_VERSION : ERROR_NONE;
    for (uint64_t at = 0; at < end && error == ERROR_NONE;) {
        const struct entry *entry = (const struct entry *)(half + at);
        if (end - at < sizeof *entry || entry_bytes(entry->size) > end - at)
            return ERROR_UNSUPPORTED_VERSION;
        error = left_take(ledger, entry);
        at += entry_bytes(entry->size);
    }
    ledger->is_other = !is_other;
    ledger->half = half_of(ledger, ledger->is_other);
    return error;
}

struct slice ledger_left(const struct ledger *ledger, struct ledger_key key)
{
    const struct left *left = left_find(ledger, key);
    return left == NULL ? SLICE_NULL : slice_from(left->bytes, left->size);
}

size_t ledger_left_count(const struct ledger *ledger, uint64_t kind)
{
    size_t count = 0;
    for (const struct left *left = ledger->left; left != NULL; left = left->hh.next)
        count += left->key.kind == kind;
    return count;
}

void ledger_left_each(const struct ledger *ledger, uint64_t kind,
                      void (*each)(void *context, uint64_t id, struct slice value), void *context)
{
    for (const struct left *left = ledger->left; left != NULL; left = left->hh.next)
        if (left->key.kind == kind)
            each(context, left->key.id, slice_from(left->bytes, left->size));
}

static void left_done(struct ledger *ledger)
{
    while (ledger->left != NULL)
        left_drop(ledger, ledger->left);
}

void ledger_settle(struct ledger *ledger)
{
    ledger_begin(ledger);
    ASSERT(!ledger->is_settled);
    ledger->is_settled = true;
    ledger->head->life = ledger->life;
    publish(ledger);
    half_give_back(ledger, !ledger->is_other);
    left_done(ledger);
    ledger_end(ledger);
}

/* ---- life ---- */

static enum error memory_make(int *ret_file)
{
    const struct head head = {.magic = LEDGER_MAGIC, .version = LEDGER_VERSION};
    int file = memfd_create("topicfs-kept", MFD_CLOEXEC);
    if (file < 0)
        return ERROR_OUT_OF_MEMORY;
    if (ftruncate(file, HEAD_BYTES + 2 * (off_t)HALF_BYTES) != 0 ||
        pwrite(file, &head, sizeof head, 0) != (ssize_t)sizeof head) {
        (void)close(file);
        return ERROR_OUT_OF_MEMORY;
    }
    *ret_file = file;
    return ERROR_NONE;
}

static enum error memory_map(struct ledger *ledger, int file)
{
    struct stat status;
    size_t size = HEAD_BYTES + 2 * (size_t)HALF_BYTES;
    if (fstat(file, &status) != 0 || (uint64_t)status.st_size != size)
        return ERROR_UNSUPPORTED_VERSION;
    void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_NORESERVE, file, 0);
    if (memory == MAP_FAILED)
        return ERROR_OUT_OF_MEMORY;
    (void)madvise(memory, size, MADV_DONTDUMP); /* It holds what users write. */
    ledger->head = memory;
    bool is_known = ledger->head->magic == LEDGER_MAGIC && ledger->head->version == LEDGER_VERSION;
    return is_known ? ERROR_NONE : ERROR_UNSUPPORTED_VERSION;
}

static void ledger_done(struct ledger *ledger)
{
    while (ledger->places != NULL)
        place_drop(ledger, ledger->places);
    left_done(ledger);
    if (ledger->head != NULL)
        (void)munmap(ledger->head, HEAD_BYTES + 2 * (size_t)HALF_BYTES);
    (void)pthread_mutex_destroy(&ledger->lock);
    memory_free(ledger);
}

enum error ledger_new(int file, struct ledger **ret_ledger)
{
    pthread_mutexattr_t recursive;
    bool is_made = file < 0;
    enum error error = is_made ? memory_make(&file) : ERROR_NONE;
    if (error != ERROR_NONE)
        return error;
    struct ledger *ledger = memory_new(sizeof *ledger);
    (void)pthread_mutexattr_init(&recursive); /* None of these can fail on Linux. */
    (void)pthread_mutexattr_settype(&recursive, PTHREAD_MUTEX_RECURSIVE);
    (void)pthread_mutex_init(&ledger->lock, &recursive);
    (void)pthread_mutexattr_destroy(&recursive);
    ledger->file = file;
    error = memory_map(ledger, file);
    if (error == ERROR_NONE)
        error = left_read(ledger);
    if (error != ERROR_NONE) {
        ledger_done(ledger);
        if (is_made)
            (void)close(file);
        return error;
    }
    ledger->life = ledger->head->life + 1;
    *ret_ledger = ledger;
    return ERROR_NONE;
}

void ledger_free(struct ledger *ledger)
{
    if (ledger == NULL)
        return;
    int file = ledger->file;
    ledger_done(ledger);
    (void)close(file);
}

int ledger_file(const struct ledger *ledger)
{
    return ledger->file;
}

uint32_t ledger_life(const struct ledger *ledger)
{
    return ledger->life;
}
