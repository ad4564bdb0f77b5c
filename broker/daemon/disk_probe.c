/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the data directory for each cause of sickness, and returns the gravest one. */
#include "daemon/disk_probe.h"

#include "base/clock.h"
#include "base/report.h"
#include "config/node/data_origin.h"
#include "handle/cluster/disk_level.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* A log that cannot create all its files removes them again, so a few inodes always stay free. */
enum { INODES_FEW = 8, INODES_ENOUGH = 32 };

static char *path_of(const struct disk_probe *probe, const char *name, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%s/%s", probe->path, name);
    return out;
}

enum error disk_probe_open(struct disk_probe *probe, const char *path, struct storage *disk,
                           int lock)
{
    char marker[PATH_MAX];
    *probe = (struct disk_probe){.path = path, .lock = lock};
    probe->marker = open(path_of(probe, DATA_RAFT_NAME, marker), O_PATH | O_CLOEXEC);
    if (probe->marker < 0)
        return error_from_errno(errno);
    probe->signs = storage_directory_signs(disk);
    return ERROR_NONE;
}

void disk_probe_add_journal(struct disk_probe *probe, struct storage *disk, int lock)
{
    probe->journal_signs = disk == NULL ? NULL : storage_directory_signs(disk);
    probe->journal_lock = lock;
}

void disk_probe_close(struct disk_probe *probe)
{
    if (probe->signs == NULL)
        return;
    probe->signs->is_gone = false;
    probe->signs = NULL;
    (void)close(probe->marker);
}

bool disk_probe_is_gone(struct disk_probe *probe)
{
    char marker[PATH_MAX];
    struct stat named, held;
    if (probe->signs == NULL)
        return false;
    if (stat(path_of(probe, DATA_RAFT_NAME, marker), &named) == 0 &&
        fstat(probe->marker, &held) == 0)
        probe->signs->is_gone = named.st_dev != held.st_dev || named.st_ino != held.st_ino;
    else if (errno == ENOENT || errno == ENOTDIR || errno == ESTALE)
        probe->signs->is_gone = true;
    else /* The last answer stays, and a test write follows. */
        probe->signs->has_other_error = true;
    return probe->signs->is_gone;
}

/* As in disk_signs_note_call, a shortage excuses a write but not a sync. */
static struct disk_finding test_write(int descriptor)
{
    int64_t begun_ms = clock_now_ms();
    bool is_written = pwrite(descriptor, "\n", 1, 0) >= 0;
    if (!is_written && error_is_shortage(error_from_errno(errno)))
        return (struct disk_finding){0};
    if (!is_written || fdatasync(descriptor) != 0)
        return (struct disk_finding){.cause = VERDICT_DISK_FAILS, .errno_value = errno};
    int64_t took_ms = clock_now_ms() - begun_ms + 1;
    return (struct disk_finding){.sync_ms = took_ms < INT32_MAX ? (int32_t)took_ms : INT32_MAX};
}

/* Btrfs counts no inodes. XFS has none left when it has no blocks, and that is a full disk. */
static bool lacks_inodes(struct disk_probe *probe)
{
    struct statvfs status;
    if (fstatvfs(probe->lock, &status) != 0) {
        probe->signs->has_other_error = true;
        return probe->lacks_inodes;
    }
    enum disk_level level =
        disk_level_of((uint64_t)status.f_blocks * status.f_frsize,
                      (uint64_t)status.f_bavail * status.f_frsize, DISK_HAS_ROOM);
    probe->lacks_inodes = status.f_files > 0 && level != DISK_FULL &&
                          status.f_favail < (probe->lacks_inodes ? INODES_ENOUGH : INODES_FEW);
    return probe->lacks_inodes;
}

/* Old sandboxes answer this call itself with EPERM, so only EACCES counts. */
static bool is_denied(const char *path)
{
    return faccessat(AT_FDCWD, path, R_OK | W_OK, AT_EACCESS) != 0 && errno == EACCES;
}

/* A denied path is reported until the node may read and write both it and its folder. */
static bool has_denied_file(struct disk_probe *probe)
{
    char path[PATH_MAX], shown[DISK_DENIED_PATH_BYTES];
    bool is_known = probe->denied_path[0] != '\0';
    if (!is_known && !disk_signs_take_denied(probe->signs, probe->denied_path))
        return false;
    if (!is_denied(path_of(probe, probe->denied_path, path))) {
        *strrchr(path, '/') = '\0';
        if (!is_denied(path)) {
            probe->denied_path[0] = '\0';
            return false;
        }
    }
    if (!is_known)
        report(REPORT_ERROR, "file_denied", "",
               "path=\"%s\" lost=nothing do=\"let user %u read and write it and its folder; the "
               "disk is not at fault\"",
               report_escape(path, strlen(path), shown, sizeof shown), geteuid());
    return true;
}

struct disk_finding disk_probe_run(struct disk_probe *probe, bool writes)
{
    struct disk_finding finding = {0};
    if (disk_probe_is_gone(probe))
        return (struct disk_finding){.cause = VERDICT_DIRECTORY_GONE};
    if (writes) {
        finding = test_write(probe->lock);
        if (finding.cause != VERDICT_WELL)
            return finding;
        /* Only the delay counts here: a node does without a journal whose disk fails. */
        int32_t journal_ms =
            probe->journal_signs == NULL ? 0 : test_write(probe->journal_lock).sync_ms;
        if (journal_ms > finding.sync_ms)
            finding.sync_ms = journal_ms;
    }
    if (is_denied(probe->path))
        finding.cause = VERDICT_DIRECTORY_DENIED;
    else if (lacks_inodes(probe))
        finding.cause = VERDICT_NO_INODES;
    else if (has_denied_file(probe))
        finding.cause = VERDICT_FILE_DENIED;
    return finding;
}
