/* SPDX-License-Identifier: Apache-2.0 */
/* Starts a knock, which frees itself. */
#include "wire/knock.h"

#include "base/memory.h"

static void knock_ended(struct call *call)
{
    call_done(call);
    memory_free(call);
}

void knock(struct executor *executor, struct caller *caller)
{
    if (caller == NULL)
        return;
    struct call *call = memory_new(sizeof *call);
    call_init(call, caller, api_find(API_API_VERSIONS), -1, CALL_PROBE, 0);
    call->done = knock_ended;
    call_start(executor, call);
}
