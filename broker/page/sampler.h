/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the node's history, on a thread that wakes every HISTORY_STEP_MS. */
#ifndef BROKER_PAGE_SAMPLER_H
#define BROKER_PAGE_SAMPLER_H

#include "base/error.h"

struct broker;
struct monitor;
struct sampler;

/* Sets broker->history. Outside the monitor. With `monitor` NULL (in tests) no thread is started.
 * OUT_OF_MEMORY. */
enum error sampler_open(struct monitor *monitor, struct broker *broker,
                        struct sampler **ret_sampler);

/* Takes one sample. The thread calls it. */
void sampler_step(struct sampler *sampler);

/* Outside the monitor, when no page is being written. Accepts NULL. */
void sampler_close(struct sampler *sampler);

#endif
