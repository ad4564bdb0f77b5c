/* SPDX-License-Identifier: Apache-2.0 */
/* All heap memory of the program comes from here. Any thread. A block of a fixed small size is
 * always granted. Any other may be refused, by the account (account.h) or by a test, and the caller
 * then reports ERROR_OUT_OF_MEMORY. */
#ifndef BROKER_BASE_MEMORY_H
#define BROKER_BASE_MEMORY_H

#include <stddef.h>

enum { MEMORY_FIXED_BYTES_MAX = (32 << 10) - 1 };

/* Compiles only if `size` is a constant of at most `most`. */
#define MEMORY_CHECK_FIXED(size, most)                                                             \
    ((void)(struct {                                                                               \
        _Static_assert((size) <= (most), "too large for a block that is never refused");           \
        char unused;                                                                               \
    } *)NULL)

/* Zero-filled, and never NULL. The argument is a sizeof. If the system refuses, the reserve of
 * shortage.h is spent. If it refuses again, the program ends with a crash report. */
#define memory_new(size) (MEMORY_CHECK_FIXED(size, MEMORY_FIXED_BYTES_MAX), memory_take_fixed(size))
void *memory_take_fixed(size_t size) __attribute__((returns_nonnull));

/* As memory_allocate, for a caller that can do with less. A test's fault does not hit it. */
void *memory_allocate_optional(size_t size);

/* Zero-filled; NULL when refused. size 0 is allowed and gives a pointer to free. */
void *memory_allocate(size_t size);

/* Contents not initialised: for large blocks that are written whole. */
void *memory_allocate_raw(size_t size);

/* count * size zero-filled bytes; NULL when refused or when the product overflows. */
void *memory_allocate_array(size_t count, size_t size);

/* Contents kept up to the smaller size, the rest is not zeroed. NULL: the old block stays. */
void *memory_resize(void *block, size_t size);

/* A copy of `size` bytes and a NUL behind them. */
char *memory_copy_text(const void *bytes, size_t size);

/* Accepts NULL. */
void memory_free(void *block);

/* For tests: refuses one allocation after `countdown` more have been granted; a negative number
 * ends it. memory_fault_fired tells whether it has happened since. */
void memory_fault_arm(long countdown);
int memory_fault_fired(void);

/* What a test's own helpers take is not refused: between these two nothing is counted. The first
 * gives what the second wants. */
long memory_fault_pause(void);
void memory_fault_resume(long countdown);

#endif
