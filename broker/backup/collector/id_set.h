/* SPDX-License-Identifier: Apache-2.0 */
/* A set of object ids, in at most 64 bytes an id. Zero-initialised is empty. */
#ifndef BROKER_BACKUP_COLLECTOR_ID_SET_H
#define BROKER_BACKUP_COLLECTOR_ID_SET_H

#include "base/error.h"
#include "base/uuid.h"

struct id_set {
    struct uuid *slots; /* A zero id marks a free slot. */
    size_t capacity;    /* A power of two. */
    size_t count;
    bool has_zero;
};

bool id_set_has(const struct id_set *set, const struct uuid *id);
/* OUT_OF_MEMORY. */
enum error id_set_add(struct id_set *set, const struct uuid *id);
void id_set_done(struct id_set *set);

#endif
