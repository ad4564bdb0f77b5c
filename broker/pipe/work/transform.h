/* SPDX-License-Identifier: Apache-2.0 */
/* One run of the program on the lines of a piece. Inside the monitor. */
#ifndef BROKER_PIPE_WORK_TRANSFORM_H
#define BROKER_PIPE_WORK_TRANSFORM_H

#include "pipe/worker/batch.h"

/* Fills the piece. It ends the piece before a record that the view cannot show. */
enum error pipe_transform_await(struct procedure *self, struct piece *piece);

#endif
