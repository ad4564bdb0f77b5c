/* SPDX-License-Identifier: Apache-2.0 */
/* Preloaded into User-Mode Linux by kernel_tls.sh, so that it runs on a processor with AMX.
 *
 * It restores a process's vector registers from a buffer of a fixed size. A host with AMX has more
 * registers and refuses that buffer, so the guest panics in its first process. This library pads
 * the buffer with zeros, as for registers that were never used. A host ignores the bytes beyond
 * its own size. */
#include <dlfcn.h>
#include <elf.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/types.h>
#include <sys/uio.h>

/* A host with AMX needs 11,008 bytes. */
enum { PADDED_SIZE = 16384 };

static long (*real_ptrace)(enum __ptrace_request, ...);

/* This runs before the guest starts, because its stacks are too small for dlsym. */
__attribute__((constructor)) static void find_ptrace(void)
{
    void *symbol = dlsym(RTLD_NEXT, "ptrace");
    if (symbol == NULL)
        abort();
    memcpy(&real_ptrace, &symbol, sizeof real_ptrace);
}

long ptrace(enum __ptrace_request request, ...)
{
    va_list arguments;
    va_start(arguments, request);
    pid_t pid = va_arg(arguments, pid_t);
    void *address = va_arg(arguments, void *);
    void *data = va_arg(arguments, void *);
    va_end(arguments);

    const struct iovec *given = data;
    if (request != PTRACE_SETREGSET || (uintptr_t)address != NT_X86_XSTATE ||
        given->iov_len >= PADDED_SIZE)
        return real_ptrace(request, pid, address, data);

    /* Only one thread of the guest makes this call, and always with the same size. */
    static char padded[PADDED_SIZE];
    memcpy(padded, given->iov_base, given->iov_len);
    struct iovec whole = {.iov_base = padded, .iov_len = sizeof padded};
    return real_ptrace(request, pid, address, &whole);
}
