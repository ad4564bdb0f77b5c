/* SPDX-License-Identifier: Apache-2.0 */
/* System calls that a node never needs and an intruder would: they fail with EPERM (seccomp). */
#ifndef BROKER_DAEMON_CALL_FILTER_H
#define BROKER_DAEMON_CALL_FILTER_H

/* For this thread and all that it starts. 0, or an errno: a kernel or a container may refuse. */
int call_filter_load(void);

#endif
