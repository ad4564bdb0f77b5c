/* SPDX-License-Identifier: Apache-2.0 */
/* Counts syncs, and tells a wrong owner from a bad disk. */
#include "base/disk_signs.h"

#include "base/clock.h"
#include "base/error.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

int64_t disk_signs_sync_begin(struct disk_signs *signs)
{
    signs->syncs_running++;
    return clock_now_ms();
}

void disk_signs_sync_end(struct disk_signs *signs, int64_t begun_ms)
{
    if (clock_now_ms() - begun_ms >= DISK_SLOW_MS)
        signs->slow_syncs++;
    signs->syncs++;
    signs->syncs_running--;
}

/* A shortage only delays a write, but a failed sync has lost bytes whatever its errno is. The block
 * layer has its own ENOSPC and ENOMEM, for example when the pool of a thin volume is used up. */
void disk_signs_note_call(struct disk_signs *signs, enum disk_call call, int errno_value)
{
    if (call != DISK_CALL_SYNC && error_is_shortage(error_from_errno(errno_value)))
        return;
    if (call == DISK_CALL_READ)
        signs->has_other_error = true;
    else
        signs->write_errno = errno_value;
}

void disk_signs_note_path(struct disk_signs *signs, const char *path, int errno_value)
{
    static const char roots_own[] = "lost+found";
    if (errno_value != EACCES && errno_value != EPERM) {
        signs->has_other_error = true;
    } else if (strncmp(path, roots_own, strlen(roots_own)) != 0) {
        (void)pthread_mutex_lock(&signs->mutex);
        (void)snprintf(signs->denied_path, sizeof signs->denied_path, "%s", path);
        (void)pthread_mutex_unlock(&signs->mutex);
    }
}

bool disk_signs_take_denied(struct disk_signs *signs, char ret_path[DISK_DENIED_PATH_BYTES])
{
    (void)pthread_mutex_lock(&signs->mutex);
    bool has_path = signs->denied_path[0] != '\0';
    if (has_path)
        memcpy(ret_path, signs->denied_path, DISK_DENIED_PATH_BYTES);
    signs->denied_path[0] = '\0';
    (void)pthread_mutex_unlock(&signs->mutex);
    return has_path;
}
