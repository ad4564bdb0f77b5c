/* SPDX-License-Identifier: Apache-2.0 */
/* A cancel does not wait for the disk. */
#include "log/lookup_await.h"

static void lookup_answered(struct log_lookup *lookup)
{
    procedure_resume(container_of(lookup, struct awaited_lookup, lookup)->waiter);
}

static void lookup_cancel(void *lookup)
{
    log_lookup_end(lookup);
    lookup_answered(lookup);
}

bool log_lookup_await(struct procedure *self, struct awaited_lookup *awaited)
{
    awaited->waiter = self;
    if (procedure_error(self) == ERROR_NONE &&
        log_lookup_wait(&awaited->lookup, self->executor, lookup_answered) &&
        operation_await(self, lookup_cancel, &awaited->lookup) == ERROR_NONE)
        return true;
    log_lookup_end(&awaited->lookup);
    return false;
}
