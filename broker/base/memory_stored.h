/* SPDX-License-Identifier: Apache-2.0 */
/* Blocks that may be large, and that a stored kind counts. The account adds the heap's large blocks
 * to the stored kinds, so it would count them twice. Any thread. */
#ifndef BROKER_BASE_MEMORY_STORED_H
#define BROKER_BASE_MEMORY_STORED_H

#include <stddef.h>

/* As memory_allocate. */
void *memory_allocate_stored(size_t size);
void memory_free_stored(void *block);

/* What any block of the heap takes there. 0 for NULL. */
size_t memory_block_bytes(const void *block);

#endif
