/* SPDX-License-Identifier: Apache-2.0 */
/* The directory `set-aside` in the data directory. It holds data that conflicts with the cluster's
 * and may exist nowhere else. Only the operator removes it (broker/aside). These functions block.
 */
#ifndef BROKER_LOG_SET_ASIDE_H
#define BROKER_LOG_SET_ASIDE_H

#include "log/log.h"

#include <string.h>

#define SET_ASIDE_DIRECTORY "set-aside"

/* Begins the name of a log that is kept until its replica is copied anew. No topic has a "+". */
#define FORMER_LOG_PREFIX "topicfs.former+"

static inline bool set_aside_is_former(const char *name)
{
    return strncmp(name, FORMER_LOG_PREFIX, strlen(FORMER_LOG_PREFIX)) == 0;
}

/* Restored batches have producer ids of a range that no node gives, and mirrors do not count. */
#define ASIDE_PRODUCER_IDS (INT64_C(0x5A) << 56)

static inline bool set_aside_is_restorer(int64_t producer_id)
{
    return producer_id >> 56 == ASIDE_PRODUCER_IDS >> 56;
}

enum { SET_ASIDE_PATH_BYTES = 400 };

/* Copies the batches from the one that holds `offset` to the end of the log into one segment file,
 * "set-aside/orders-3/WALL_CLOCK_MS/00000000000000000100.log", on stable storage when it returns.
 * The name gives the first offset that counts: the first batch may begin below the log start.
 * After an error no part of that file is left. `offset` is below the end. */
enum error set_aside_tail(struct log *log, int64_t offset, int64_t wall_clock_ms,
                          char ret_path[SET_ASIDE_PATH_BYTES]);

/* Makes the directory unless it is there; its name is on stable storage then. */
enum error set_aside_make(struct storage *storage);

/* Whether the directory holds anything. */
enum error set_aside_look(struct storage *storage, bool *ret_any);

#endif
