/* SPDX-License-Identifier: Apache-2.0 */
/* The retention that the nodes' files set. A restore compares it between checkpoints, so the
 * catalog must have it: a cluster's has the agreed values, and a node that runs alone stores a
 * note. */
#ifndef BROKER_BACKUP_FILE_RETENTION_H
#define BROKER_BACKUP_FILE_RETENTION_H

#include "base/procedure.h"
#include "handle/broker.h"

/* Before the node's first checkpoint. It does nothing in a cluster. */
enum error file_retention_store_await(struct procedure *self, struct broker *broker,
                                      struct failure *failure);

/* The caller frees the node keys. They are NULL if the image is of an older release. */
enum error file_retention_read(const struct catalog *image, struct config_set **ret_keys);

#endif
