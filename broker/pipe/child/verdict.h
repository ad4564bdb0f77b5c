/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a run of the program has succeeded, and puts its failure into words. Pure. */
#ifndef BROKER_PIPE_CHILD_VERDICT_H
#define BROKER_PIPE_CHILD_VERDICT_H

#include "pipe/child/child.h"

enum { COMPLAINT_BYTES = 400 };

/* The end of the program's standard error, where a traceback names the error. Zero-initialised. */
struct complaint {
    char tail[COMPLAINT_BYTES];
    size_t size, total;
};

void complaint_add(struct complaint *complaint, const char *bytes, size_t size);

/* Sets the outcome and its cause, unless the run has failed already. Returns false. */
bool verdict_fail(struct child_run *run, enum child_outcome outcome, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Judges a kept program that has answered. */
void verdict_give_answered(const struct child_program *program, struct child_run *run,
                           const struct complaint *complaint);

/* Judges a program that has ended by itself. */
void verdict_give(const struct child_program *program, struct child_run *run,
                  const struct complaint *complaint, size_t unread_bytes);

#endif
