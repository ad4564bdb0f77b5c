/* SPDX-License-Identifier: Apache-2.0 */
/* The leader changes that a command would cause if it were applied now. */
#ifndef BROKER_CATALOG_PREVIEW_H
#define BROKER_CATALOG_PREVIEW_H

#include "catalog/catalog.h"

struct leader_move {
    struct catalog_partition_name partition;
    int32_t leader_epoch; /* The epoch that ends. */
    int32_t leader;
    int32_t successor; /* The leader itself if only the epoch changes. */
};

struct catalog_preview {
    void (*each)(void *context, const struct leader_move *move);
    void *context;
};

/* Whether an encoded command is of a kind that can replace a working leader. */
bool catalog_command_plans_moves(const uint8_t *bytes, size_t size);

/* For such a command only. Changes nothing. A command that would be refused has no moves.
 * OUT_OF_MEMORY. */
enum error catalog_preview(struct catalog *catalog, const struct catalog_command *command,
                           const struct catalog_preview *preview);

#endif
