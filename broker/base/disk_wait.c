/* SPDX-License-Identifier: Apache-2.0 */
/* Each thread has its own state. */
#include "base/disk_wait.h"

#include "base/assertion.h"

/* Aligned as in monitor.c. */
static _Thread_local _Alignas(64) enum { ALLOWED, FORBIDDEN, REFUSED } own;

void disk_wait_forbid(void)
{
    ASSERT(own == ALLOWED);
    own = FORBIDDEN;
}

bool disk_wait_allow(void)
{
    bool was_refused = own == REFUSED;
    own = ALLOWED;
    return was_refused;
}

bool disk_wait_is_forbidden(void)
{
    return own != ALLOWED;
}

bool disk_wait_was_refused(void)
{
    return own == REFUSED;
}

enum error disk_wait_refuse(void)
{
    ASSERT(own != ALLOWED);
    own = REFUSED;
    return ERROR_PENDING;
}
