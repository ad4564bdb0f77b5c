/* SPDX-License-Identifier: Apache-2.0 */
/* Long work that offers its processor to other threads, many times a millisecond.
 *
 * A thread that wakes up often has to wait for the rest of the running thread's time slice, which
 * is longer than a whole produce request. A low priority would prevent that too. But it starves the
 * work on a busy node, and a thread without privileges cannot raise it again for the monitor. A
 * polite thread keeps its priority, and gives away only as much time as it has had itself. */
#ifndef BROKER_BASE_POLITE_H
#define BROKER_BASE_POLITE_H

#include <stdbool.h>
#include <stddef.h>

/* These concern the calling thread. It must not be polite when it enters the monitor. */
void polite_set(bool is_polite);
bool polite_is_set(void);

/* Offers the processor if this thread is polite, and an offer is due. */
void polite_offer(void);

/* The same in a loop over bytes. Returns how many of the `left` ones to take before the next call.
 */
size_t polite_step(size_t left);

#endif
