/* SPDX-License-Identifier: Apache-2.0 */
/* Whether the real storage may use syncfs(2), and what it would cost. storage_directory.c says why.
 */
#ifndef BROKER_BASE_SYNCFS_H
#define BROKER_BASE_SYNCFS_H

#include <stdbool.h>
#include <stdint.h>

/* On the filesystem of that open directory. */
bool syncfs_is_trusted(int root);

/* On tmpfs and ramfs a sync writes nothing. */
bool filesystem_is_in_memory(int root);

/* The bytes that the kernel has yet to write to any disk; a huge number: unknown. `memory_facts` is
 * the open /proc/meminfo, or -1. */
uint64_t syncfs_unwritten_bytes(int memory_facts);

#endif
