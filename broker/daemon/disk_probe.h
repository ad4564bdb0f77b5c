/* SPDX-License-Identifier: Apache-2.0 */
/* Examines the real data directory, below the storage interface. Its test write goes into the lock
 * file, so it needs no inode or descriptor, and costs the same on every node. */
#ifndef BROKER_DAEMON_DISK_PROBE_H
#define BROKER_DAEMON_DISK_PROBE_H

#include "base/disk_signs.h"
#include "base/error.h"
#include "handle/cluster/verdict.h"

struct disk_finding {
    enum verdict_cause cause;
    int errno_value; /* With VERDICT_DISK_FAILS. */
    int32_t sync_ms; /* 0: no test write was made, or it failed. */
};

/* Zero-initialised it is closed. */
struct disk_probe {
    const char *path;
    struct disk_signs *signs, *journal_signs; /* The second is NULL without topicfs.journal.dir. */
    int lock, journal_lock;
    int marker; /* The folder of the metadata log. While it is open, no other gets its inode. */
    bool lacks_inodes;
    char denied_path[DISK_DENIED_PATH_BYTES];
};

/* After the metadata log was opened. The arguments are borrowed until the close. */
enum error disk_probe_open(struct disk_probe *probe, const char *path, struct storage *disk,
                           int lock);
/* `disk` is NULL without topicfs.journal.dir. */
void disk_probe_add_journal(struct disk_probe *probe, struct storage *disk, int lock);
void disk_probe_close(struct disk_probe *probe);

/* These two may wait for the disk. One thread at a time. */
struct disk_finding disk_probe_run(struct disk_probe *probe, bool writes);
/* Whether the path has ceased to lead to this node's files. The storage refuses writes then. */
bool disk_probe_is_gone(struct disk_probe *probe);

#endif
