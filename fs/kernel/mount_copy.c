/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the copy with open_tree(2). None of these calls sends a request to the mount. */
#include "fs/kernel/mount_copy.h"

#include "fs/process/companion.h"
#include "fs/process/parcel.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>

static int copy_open(const char *point)
{
    return open_tree(AT_FDCWD, point, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
}

/* The namespaces end with this process, so they keep no other filesystem in use. */
static void namespace_run(int socket, const void *point)
{
    int copy = unshare(CLONE_NEWUSER | CLONE_NEWNS) == 0 ? copy_open(point) : -1;
    (void)parcel_send(socket, "", 1, (const int[]){copy, -1, -1});
}

static int copy_open_in_namespace(const char *point)
{
    char nothing;
    int files[PARCEL_FILES_MAX];
    struct companion process;
    if (companion_start(&process, "topicfs-copy", namespace_run, point, NULL) != ERROR_NONE)
        return -1;
    bool has_answered = parcel_receive(process.socket, &nothing, 1, files);
    companion_end(&process);
    return has_answered ? files[0] : -1;
}

/* -o ro marks both the filesystem and its mount. The mark of the mount is enough. */
static bool make_writable(int copy)
{
    struct mount_attr writable = {.attr_clr = MOUNT_ATTR_RDONLY};
    if (mount_setattr(copy, "", AT_EMPTY_PATH, &writable, sizeof writable) != 0)
        return false;
    int filesystem = fspick(copy, "", FSPICK_EMPTY_PATH | FSPICK_CLOEXEC);
    if (filesystem < 0)
        return false;
    bool is_writable = fsconfig(filesystem, FSCONFIG_SET_FLAG, "rw", NULL, 0) == 0 &&
                       fsconfig(filesystem, FSCONFIG_CMD_RECONFIGURE, NULL, NULL, 0) == 0;
    (void)close(filesystem);
    return is_writable;
}

int mount_copy_open(const char *point, bool is_read_only)
{
    int copy = copy_open(point);
    if (!is_read_only)
        return copy >= 0 ? copy : copy_open_in_namespace(point);
    if (copy < 0 || make_writable(copy))
        return copy;
    (void)close(copy);
    return -1;
}
