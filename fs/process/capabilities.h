/* SPDX-License-Identifier: Apache-2.0 */
/* The capabilities of this process (capabilities(7)), as masks of CAPABILITY(CAP_...). */
#ifndef FS_CAPABILITIES_H
#define FS_CAPABILITIES_H

#include <linux/capability.h>
#include <stdbool.h>
#include <stdint.h>

#define CAPABILITY(number) (UINT64_C(1) << (number))

bool capabilities_have(uint64_t wanted);

/* Gives up all others, for the programs that it executes too. Call it before any thread is started.
 * False: errno says why not. */
bool capabilities_keep(uint64_t kept);

#endif
