/* SPDX-License-Identifier: Apache-2.0 */
/* What a node gives up once its directories are there and another process mounts for it
 * (fs/kernel/mounter.h): privileges that only its start needed, and writing to the rest of the
 * system.
 *
 * The second takes a view of the file system of its own, which others do not see and which follows
 * what is mounted and unmounted on the machine. Where nothing is followed (a container) there is
 * none: it would keep disks busy that were unmounted. Nor can a node that is not root's make one.
 */
#ifndef BROKER_DAEMON_CONFINEMENT_H
#define BROKER_DAEMON_CONFINEMENT_H

#include "base/error.h"

struct settings;

/* Before any thread is started: threads have the rights of whoever started them. */
enum error confine(const struct settings *settings, struct failure *failure);

/* Only the first part: capabilities and system calls. */
enum error confine_rights(struct failure *failure);

#endif
