/* SPDX-License-Identifier: Apache-2.0 */
/* Sorted sets of what a group assigns, and of topic names. Pure. */
#ifndef BROKER_GROUP_EPOCHS_UNITS_H
#define BROKER_GROUP_EPOCHS_UNITS_H

#include "base/error.h"
#include "base/slice.h"
#include "base/uuid.h"

enum unit_role { UNIT_ACTIVE, UNIT_STANDBY, UNIT_WARMUP };

/* A partition of a topic, or a task of a streams group. */
struct unit {
    struct uuid source; /* The topic's id. A streams group makes one up for each subtopology. */
    int32_t partition;
    int32_t role;  /* enum unit_role. A partition is UNIT_ACTIVE. */
    int32_t epoch; /* The member's epoch when it was given the unit. No part of the identity. */
};

/* Zero-initialised is empty. Sorted by role, source and partition, except between units_add and
 * units_sort. */
struct units {
    struct unit *items;
    uint32_t count, capacity;
};

int unit_compare(const struct unit *a, const struct unit *b);

/* Appends. False: out of memory. */
bool units_add(struct units *units, struct unit unit);
/* Also drops duplicates. */
void units_sort(struct units *units);
/* NULL: it is not among them. */
const struct unit *units_find(const struct units *units, const struct unit *unit);
bool units_equal(const struct units *a, const struct units *b);
/* `ret_copy` must be empty. False: out of memory. */
bool units_copy(const struct units *units, struct units *ret_copy);
void units_free(struct units *units);
/* The index behind the last unit that has the role and the source of the one at `first`. */
uint32_t units_run_end(const struct units *units, uint32_t first);
/* The number of such runs. */
uint32_t units_run_count(const struct units *units);

/* Sorted, without duplicates, in one block of memory. Zero-initialised is empty. */
struct names {
    struct slice *items;
    uint32_t count;
};

/* Copies and sorts. False: out of memory. */
bool names_make(const struct slice *items, uint32_t count, struct names *ret_names);
bool names_contain(const struct names *names, struct slice name);
bool names_equal(const struct names *a, const struct names *b);
void names_free(struct names *names);

#endif
