/* SPDX-License-Identifier: Apache-2.0 */
/* The duties of pid 1 in a container, in a process of their own.
 *
 * Orphans become children of pid 1, and the kernel drops its signals unless it handles them. As a
 * child, the node waits only for processes that it started, and signals act on it at every moment.
 */
#ifndef BROKER_COMMANDS_REAPER_H
#define BROKER_COMMANDS_REAPER_H

#include <stdbool.h>

/* Does nothing and returns false unless this is pid 1. Otherwise it forks and returns true in the
 * child. The parent forwards signals, reaps orphans, and exits with the child's status. */
bool reaper_start(int argc, char **argv);

#endif
