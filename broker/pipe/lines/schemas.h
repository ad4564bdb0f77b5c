/* SPDX-License-Identifier: Apache-2.0 */
/* Fetches the schemas for --view decoded. Inside the monitor. */
#ifndef BROKER_PIPE_LINES_SCHEMAS_H
#define BROKER_PIPE_LINES_SCHEMAS_H

#include "pipe/lines/view.h"
#include "pipe/worker/batch.h"

/* Answers all that the lines want. It waits for a registry that is down, since that is no fault of
 * a record. OUT_OF_MEMORY, INTERRUPTED. */
enum error pipe_schemas_await(struct procedure *self, struct pipe_worker *worker,
                              const struct pipe_topic *input, const struct inbox *sample,
                              struct pipe_lines *lines);

/* The same for the records of a table. */
enum error pipe_table_schemas_await(struct procedure *self, struct pipe_worker *worker,
                                    struct schema_cursor *cursor, const struct pipe_topic *topic);

#endif
