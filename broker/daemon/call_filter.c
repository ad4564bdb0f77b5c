/* SPDX-License-Identifier: Apache-2.0 */
/* A list of denied calls: a list of allowed ones would break with the next C library. */
#include "daemon/call_filter.h"

#include <errno.h>
#include <seccomp.h>
#include <stddef.h>

/* Only in a build with the leak sanitizer, which stops threads by ptrace(2). */
extern void leak_check(void) __asm__("__lsan_do_leak_check") __attribute__((weak));

static const int denied[] = {
    /* Ways out that root's remaining capabilities would allow. */
    SCMP_SYS(ptrace), SCMP_SYS(process_vm_writev), SCMP_SYS(pidfd_getfd),
    SCMP_SYS(open_by_handle_at),
    /* Another view of the system. */
    SCMP_SYS(unshare), SCMP_SYS(setns), SCMP_SYS(mount), SCMP_SYS(umount2), SCMP_SYS(fsopen),
    SCMP_SYS(move_mount), SCMP_SYS(pivot_root), SCMP_SYS(chroot),
    /* Large parts of the kernel that any user can reach. */
    SCMP_SYS(bpf), SCMP_SYS(perf_event_open), SCMP_SYS(userfaultfd), SCMP_SYS(io_uring_setup),
    SCMP_SYS(add_key), SCMP_SYS(request_key), SCMP_SYS(keyctl)};

int call_filter_load(void)
{
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);
    if (filter == NULL)
        return ENOMEM;
    /* Before Linux 5.16 a filter would otherwise slow all code down, against Spectre 4. */
    (void)seccomp_attr_set(filter, SCMP_FLTATR_CTL_SSB, 1);
    int status = seccomp_attr_set(filter, SCMP_FLTATR_API_SYSRAWRC, 1);
    for (size_t i = 0; status == 0 && i < sizeof denied / sizeof denied[0]; i++) {
        if (denied[i] != SCMP_SYS(ptrace) || leak_check == NULL)
            status = seccomp_rule_add(filter, SCMP_ACT_ERRNO(EPERM), denied[i], 0);
    }
    if (status == 0)
        status = seccomp_load(filter);
    seccomp_release(filter);
    return -status;
}
