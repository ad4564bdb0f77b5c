/* SPDX-License-Identifier: Apache-2.0 */
/* Going on where the program before ended: what the kernel knows is found again by its paths, and
 * open files are as they were. What is not there any more answers ESTALE. */
#ifndef FS_RESUME_H
#define FS_RESUME_H

#include "base/error.h"

struct tree;

/* Before the kernel is heard; outside the monitor. The ledger is not settled yet: when this program
 * ends in between, the next one finds what this one did. OUT_OF_MEMORY. */
enum error resume(struct tree *tree);

#endif
