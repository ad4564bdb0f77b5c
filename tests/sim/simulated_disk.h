/* SPDX-License-Identifier: Apache-2.0 */
/* All files of a simulated disk at once. */
#ifndef TESTS_SIM_SIMULATED_DISK_H
#define TESTS_SIM_SIMULATED_DISK_H

#include "sim/simulated_storage.h"

/* `bytes` is NULL for a directory. */
void simulated_disk_walk(struct simulated_storage *disk,
                         void (*each)(void *context, const char *path, const uint8_t *bytes,
                                      uint64_t size),
                         void *context);

/* A new disk with the same files, all of them synced. */
struct simulated_storage *simulated_disk_copy(struct simulated_storage *disk, uint64_t seed);

#endif
