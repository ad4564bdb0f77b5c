/* SPDX-License-Identifier: Apache-2.0 */
/* capget(2) and capset(2), which the C library does not wrap. */
#include "fs/process/capabilities.h"

#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { WORD_BITS = 32, CAPABILITIES_MAX = 64 };

static bool sets_call(long call, struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3])
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    return syscall(call, &header, sets) == 0;
}

bool capabilities_have(uint64_t wanted)
{
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {0};
    return sets_call(SYS_capget, sets) &&
           (((uint64_t)sets[1].effective << WORD_BITS | sets[0].effective) & wanted) == wanted;
}

bool capabilities_keep(uint64_t kept)
{
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {0};
    /* Lowering the bound needs CAP_SETPCAP. A process without it relies on no_new_privs. */
    for (int number = 0; number < CAPABILITIES_MAX; number++) {
        if (!(kept & CAPABILITY(number)))
            (void)prctl(PR_CAPBSET_DROP, number, 0, 0, 0);
    }
    if (!sets_call(SYS_capget, sets))
        return false;
    /* The kernel takes a capability out of the ambient set along with these. */
    for (int i = 0; i < _LINUX_CAPABILITY_U32S_3; i++) {
        uint32_t word = (uint32_t)(kept >> WORD_BITS * i);
        sets[i].permitted &= word;
        sets[i].effective &= word;
        sets[i].inheritable &= word;
    }
    return sets_call(SYS_capset, sets);
}
