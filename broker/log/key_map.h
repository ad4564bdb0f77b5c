/* SPDX-License-Identifier: Apache-2.0 */
/* The newest offset of each key of the part of a log that is being compacted (Kafka:
 * SkimpyOffsetMap), in memory that does not grow.
 *
 *   | 16 bytes hash of the key | int64 offset + 1 |  = 24 bytes a key, open addressing
 *
 * Keys themselves are not kept. Two that share a hash would make one record of two: it is SipHash
 * with 128 bits and a secret seed, so that neither chance nor a client brings that about. One
 * thread at a time. */
#ifndef BROKER_LOG_KEY_MAP_H
#define BROKER_LOG_KEY_MAP_H

#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct key_hash {
    uint64_t low, high;
};

/* SipHash-2-4 with 128 bits of output (Aumasson, Bernstein 2012). */
struct key_hash key_hash_of(struct key_hash seed, struct slice key);

struct key_entry {
    struct key_hash hash;
    int64_t next_offset; /* 0: a free place. */
};

struct key_map {
    struct key_entry *entries; /* NULL while there are none. */
    size_t capacity;
    size_t count;
    struct key_hash seed;
};

enum { KEY_ENTRY_BYTES = sizeof(struct key_entry) };

/* Allocates nothing. */
void key_map_init(struct key_map *map, struct key_hash seed);
void key_map_done(struct key_map *map);

/* Makes room for `keys` keys, or for as many as `bytes_max` and the share of upkeep hold. False
 * without memory. */
bool key_map_reserve(struct key_map *map, uint64_t keys, uint64_t bytes_max);

/* Notes an offset, the larger one counts. False when it is a new key's and the map is full. */
bool key_map_put(struct key_map *map, struct slice key, int64_t offset);

/* -1: the key is not there. */
int64_t key_map_get(const struct key_map *map, struct slice key);

#endif
