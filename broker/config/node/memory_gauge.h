/* SPDX-License-Identifier: Apache-2.0 */
/* Gives the account of memory its limit, and the kernel's figure for what is in use. */
#ifndef BROKER_CONFIG_NODE_MEMORY_GAUGE_H
#define BROKER_CONFIG_NODE_MEMORY_GAUGE_H

/* Under a cgroup's limit the whole group is measured, because the kernel kills for its sum. Else
 * the limit is the machine's memory, and the process alone is measured.
 *
 * Call it after the last fork, and before threads start and files are forbidden. `proc` is
 * "/proc/self". */
void memory_gauge_open(const char *proc);

#endif
