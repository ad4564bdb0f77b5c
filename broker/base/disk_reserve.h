/* SPDX-License-Identifier: Apache-2.0 */
/* The part of a real disk that is neither used nor available. storage_directory.c reads it. */
#ifndef BROKER_BASE_DISK_RESERVE_H
#define BROKER_BASE_DISK_RESERVE_H

#include "base/storage.h"

/* The bytes that the filesystem keeps back, such as those for root. 0: none, or not known. */
uint64_t storage_reserved_bytes(struct storage *storage);

#endif
