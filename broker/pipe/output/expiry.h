/* SPDX-License-Identifier: Apache-2.0 */
/* Finds results that their topic's retention would delete at once. Inside the monitor. */
#ifndef BROKER_PIPE_OUTPUT_EXPIRY_H
#define BROKER_PIPE_OUTPUT_EXPIRY_H

#include "pipe/worker/batch.h"

/* Warns, or fails the worker. Call it before the piece's first record is sent. */
enum error pipe_expiry_check(const struct piece *piece);

#endif
