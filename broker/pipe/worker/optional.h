/* SPDX-License-Identifier: Apache-2.0 */
/* Warns of an optional field that no record has, which is probably mistyped. Inside the monitor. */
#ifndef BROKER_PIPE_WORKER_OPTIONAL_H
#define BROKER_PIPE_WORKER_OPTIONAL_H

#include <stdbool.h>
#include <stdint.h>

struct pipe_worker;
struct stamping;

struct optional_log {
    uint32_t found_fields; /* See stamp.h. */
    int64_t note_count;
    bool has_judged;
};

/* Adds what a stamping has seen, and judges once there are many records. */
void pipe_optional_note(struct pipe_worker *worker, const struct stamping *stamping);
/* For the end of a short run. */
void pipe_optional_judge(struct pipe_worker *worker);

#endif
