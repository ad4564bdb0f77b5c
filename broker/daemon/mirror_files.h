/* SPDX-License-Identifier: Apache-2.0 */
/* The daemon's mirror_dialer. A client file can name commands and secrets, so only the files that
 * the operator has put into topicfs.mirror.dir are read. */
#ifndef BROKER_DAEMON_MIRROR_FILES_H
#define BROKER_DAEMON_MIRROR_FILES_H

#include "base/monitor.h"
#include "mirror/dialer.h"

struct mirror_files {
    struct mirror_dialer dialer;
    struct monitor *monitor;
    struct broker *broker;
    const char *directory;
};

/* The pointers are borrowed. It holds nothing while no link is open. */
struct mirror_dialer *mirror_files_init(struct mirror_files *files, struct monitor *monitor,
                                        struct broker *broker, const char *directory);

#endif
