/* SPDX-License-Identifier: Apache-2.0 */
/* Things that the kernel knows by the numbers they had in an earlier life of the program. Filled
 * before anybody asks; then any thread may look. */
#ifndef FS_FORMER_H
#define FS_FORMER_H

#include "base/error.h"

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

struct former {
    uint64_t number;
    void *_Atomic thing; /* NULL: gone again. */
};

struct former_table {
    struct former *each; /* By number. */
    size_t count;
    size_t capacity;
    void *lost; /* What unknown numbers stand for. */
};

/* Room for so many. OUT_OF_MEMORY. */
enum error former_init(struct former_table *table, size_t capacity, void *lost);
void former_done(struct former_table *table);

/* Numbers come once each, in any order; former_sort follows. */
void former_add(struct former_table *table, uint64_t number, void *thing);
void former_sort(struct former_table *table);

void former_set(struct former_table *table, uint64_t number, void *thing);
void *former_find(const struct former_table *table, uint64_t number);
void former_forget(struct former_table *table, uint64_t number);

#endif
