/* SPDX-License-Identifier: Apache-2.0 */
/* Moves a cluster's files out of the way, within the data directory, so that the node starts as a
 * new one. All functions block.
 *
 *   the directory `moving` is made --> the entries move into it --> it gets its final name
 *
 * The first step decides. After a crash the next start does the rest. */
#ifndef BROKER_DAEMON_DATA_MOVE_H
#define BROKER_DAEMON_DATA_MOVE_H

#include "base/storage.h"

struct data_move {
    const char *parent; /* Of the next two; "" is the data directory. */
    const char *moving, *moved;
    bool (*takes)(const char *name); /* Whether this entry of the data directory moves. */
};

/* It does nothing unless `moving` exists. Call it before the data directory is opened. */
enum error data_move_finish(struct storage *storage, const struct data_move *move);

/* Whether the directory has an entry that `takes` accepts. NOT_FOUND: it does not exist. */
enum error data_move_look(struct storage *storage, const char *path,
                          bool (*takes)(const char *name), bool *ret_any);

#endif
