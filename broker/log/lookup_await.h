/* SPDX-License-Identifier: Apache-2.0 */
/* A lookup for a procedure.
 *
 *   do
 *       error = attempt(&awaited.lookup);
 *   while (log_lookup_await(self, &awaited)); */
#ifndef BROKER_LOG_LOOKUP_AWAIT_H
#define BROKER_LOG_LOOKUP_AWAIT_H

#include "base/procedure.h"
#include "log/lookup.h"

/* Zero-initialised. */
struct awaited_lookup {
    struct log_lookup lookup;
    struct procedure *waiter;
};

/* True: the attempt was pending, and is to be repeated now. Otherwise the lookup is ended: either
 * nothing was pending and no other code has run, or procedure_error is set. */
bool log_lookup_await(struct procedure *self, struct awaited_lookup *awaited);

#endif
