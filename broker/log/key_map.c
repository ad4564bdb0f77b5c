/* SPDX-License-Identifier: Apache-2.0 */
/* Keys by their hash. */
#include "log/key_map.h"

#include "base/account.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "base/numbers.h"

#include <string.h>

/* ---- SipHash ---- */

struct sip_state {
    uint64_t v0, v1, v2, v3;
};

static uint64_t rotate_left(uint64_t word, unsigned bits)
{
    return word << bits | word >> (64 - bits);
}

static void sip_rounds(struct sip_state *state, int rounds)
{
    for (int i = 0; i < rounds; i++) {
        state->v0 += state->v1;
        state->v2 += state->v3;
        state->v1 = rotate_left(state->v1, 13) ^ state->v0;
        state->v3 = rotate_left(state->v3, 16) ^ state->v2;
        state->v0 = rotate_left(state->v0, 32);
        state->v2 += state->v1;
        state->v0 += state->v3;
        state->v1 = rotate_left(state->v1, 17) ^ state->v2;
        state->v3 = rotate_left(state->v3, 21) ^ state->v0;
        state->v2 = rotate_left(state->v2, 32);
    }
}

static void sip_take(struct sip_state *state, uint64_t word)
{
    state->v3 ^= word;
    sip_rounds(state, 2);
    state->v0 ^= word;
}

/* Up to eight bytes, the first the lowest. */
static uint64_t word_read(const uint8_t *at, size_t size)
{
    uint64_t word = 0;
    for (size_t i = 0; i < size; i++)
        word |= (uint64_t)at[i] << 8 * i;
    return word;
}

struct key_hash key_hash_of(struct key_hash seed, struct slice key)
{
    struct sip_state state = {.v0 = seed.low ^ UINT64_C(0x736f6d6570736575),
                              .v1 = seed.high ^ UINT64_C(0x646f72616e646f6d) ^ 0xee,
                              .v2 = seed.low ^ UINT64_C(0x6c7967656e657261),
                              .v3 = seed.high ^ UINT64_C(0x7465646279746573)};
    size_t at = 0;
    for (; key.size - at >= 8; at += 8)
        sip_take(&state, word_read(key.data + at, 8));
    uint64_t rest = at < key.size ? word_read(key.data + at, key.size - at) : 0;
    sip_take(&state, rest | (uint64_t)key.size << 56);
    struct key_hash hash;
    state.v2 ^= 0xee;
    sip_rounds(&state, 4);
    hash.low = state.v0 ^ state.v1 ^ state.v2 ^ state.v3;
    state.v1 ^= 0xdd;
    sip_rounds(&state, 4);
    hash.high = state.v0 ^ state.v1 ^ state.v2 ^ state.v3;
    return hash;
}

/* ---- the map ---- */

void key_map_init(struct key_map *map, struct key_hash seed)
{
    *map = (struct key_map){.seed = seed};
}

void key_map_done(struct key_map *map)
{
    account_give(ACCOUNT_UPKEEP, map->capacity * KEY_ENTRY_BYTES);
    memory_free(map->entries);
    map->entries = NULL;
    map->capacity = 0;
    map->count = 0;
}

/* At most nine of ten places are taken (Kafka: log.cleaner.io.buffer.load.factor). */
static bool is_full(const struct key_map *map)
{
    return map->count >= map->capacity - map->capacity / 10 - 1;
}

bool key_map_reserve(struct key_map *map, uint64_t keys, uint64_t bytes_max)
{
    ASSERT(map->entries == NULL);
    enum { SHORT_BYTES = 4 << 20 }; /* The keys of one batch of the usual size fit. */
    int64_t room = (int64_t)account_share(ACCOUNT_UPKEEP) - (int64_t)account_held(ACCOUNT_UPKEEP);
    uint64_t capacity =
        (uint64_t)smaller((int64_t)bytes_max, larger(room, SHORT_BYTES)) / KEY_ENTRY_BYTES;
    if (keys < capacity / 2)
        capacity = keys + keys / 8 + 2;
    if (capacity < 2)
        capacity = 2;
    map->entries = memory_allocate_array((size_t)capacity, KEY_ENTRY_BYTES);
    if (map->entries == NULL)
        return false;
    map->capacity = (size_t)capacity;
    account_add(ACCOUNT_UPKEEP, map->capacity * KEY_ENTRY_BYTES);
    return true;
}

/* Where the hash is, or the free place where it would be. */
static struct key_entry *entry_find(const struct key_map *map, struct key_hash hash)
{
    for (size_t place = (size_t)(hash.low % map->capacity);;) {
        struct key_entry *entry = &map->entries[place];
        if (entry->next_offset == 0 ||
            (entry->hash.low == hash.low && entry->hash.high == hash.high))
            return entry;
        place = place + 1 == map->capacity ? 0 : place + 1;
    }
}

bool key_map_put(struct key_map *map, struct slice key, int64_t offset)
{
    struct key_hash hash = key_hash_of(map->seed, key);
    struct key_entry *entry = entry_find(map, hash);
    if (entry->next_offset == 0) {
        if (is_full(map))
            return false;
        entry->hash = hash;
        map->count++;
    }
    if (offset >= entry->next_offset)
        entry->next_offset = offset + 1;
    return true;
}

int64_t key_map_get(const struct key_map *map, struct slice key)
{
    return entry_find(map, key_hash_of(map->seed, key))->next_offset - 1;
}
