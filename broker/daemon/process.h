/* SPDX-License-Identifier: Apache-2.0 */
/* The limits and the allocator's settings of a process that serves: a node, or topicfs-mount. */
#ifndef BROKER_DAEMON_PROCESS_H
#define BROKER_DAEMON_PROCESS_H

/* Allows many open files, forbids core dumps and ignores SIGPIPE. */
void process_prepare(void);

#endif
