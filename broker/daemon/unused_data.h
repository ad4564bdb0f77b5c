/* SPDX-License-Identifier: Apache-2.0 */
/* A data directory that a node has run on alone, and that holds nothing of a user. The package's
 * first start leaves one. To join a cluster the node moves those files to `topicfs.unused.N`.
 * They do not go to set-aside/, which would ask the operator to look at them. All functions block.
 */
#ifndef BROKER_DAEMON_UNUSED_DATA_H
#define BROKER_DAEMON_UNUSED_DATA_H

#include "daemon/data.h"

/* `stored` is the image of the directory's metadata log. */
bool unused_data_is(const struct data *data, const struct catalog *stored);

/* Decides the move, and reports it with this reason. */
enum error unused_data_leave(const struct data *data, const char *reason, struct failure *failure);

/* Carries out a move that was decided. Call it while the data directory is not open. */
enum error unused_data_finish(const struct data *data, struct failure *failure);

#endif
