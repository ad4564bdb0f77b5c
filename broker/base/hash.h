/* SPDX-License-Identifier: Apache-2.0 */
/* Hashes that are the same on every machine. They are stored and sent, so they must never change.
 * They do not resist chosen input: a table of clients' names starts from a random seed. */
#ifndef BROKER_BASE_HASH_H
#define BROKER_BASE_HASH_H

#include "base/slice.h"

#define FNV_START UINT64_C(0xcbf29ce484222325)
#define FNV_PRIME UINT64_C(0x100000001b3)

/* FNV-1a of 64 bits. `hash` is FNV_START, a seed, or the hash of the bytes before these. */
static inline uint64_t fnv_add(uint64_t hash, struct slice bytes)
{
    for (size_t i = 0; i < bytes.size; i++)
        hash = (hash ^ bytes.data[i]) * FNV_PRIME;
    return hash;
}

/* SplitMix64's finisher (Steele, Lea, Flood 2014): every input bit reaches every output bit. */
static inline uint64_t hash_mix(uint64_t value)
{
    value = (value ^ value >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    value = (value ^ value >> 27) * UINT64_C(0x94d049bb133111eb);
    return value ^ value >> 31;
}

#endif
