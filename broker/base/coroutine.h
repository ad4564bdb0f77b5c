/* SPDX-License-Identifier: Apache-2.0 */
/* A function on a stack of its own, which can stop and go on later, on any thread. Only
 * procedure.c and the simulator use this file. */
#ifndef BROKER_BASE_COROUTINE_H
#define BROKER_BASE_COROUTINE_H

#include <stdbool.h>

/* Only the pages that were touched take memory. */
enum { COROUTINE_STACK_BYTES = 1 << 20 };

struct coroutine;

/* The function begins at the first coroutine_enter. NULL: the system has refused a stack. */
struct coroutine *coroutine_new(const void *owner, void (*function)(void *), void *argument);

/* Runs the function until it yields. True: it has returned, and the coroutine is freed. */
bool coroutine_enter(struct coroutine *coroutine);

/* Returns from coroutine_enter. The caller must be on the coroutine's stack. */
void coroutine_yield(struct coroutine *coroutine);

/* For a simulated crash: frees the owner's coroutines where they stand. */
void coroutines_drop(const void *owner);

#endif
