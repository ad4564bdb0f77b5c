/* SPDX-License-Identifier: Apache-2.0 */
/* Operations that these files never allow. Each is answered, because a missing operation says
 * "Function not implemented". */
#include "fs/kernel/ops.h"

static void ops_link(fuse_req_t request, fuse_ino_t number, fuse_ino_t new_parent,
                     const char *new_name)
{
    (void)new_name;
    (void)new_parent;
    ops_refuse(request, number, "link", NULL, ERROR_NOT_PERMITTED, "no links here");
}

static void ops_symlink(fuse_req_t request, const char *target, fuse_ino_t parent, const char *name)
{
    (void)target;
    ops_refuse(request, parent, "symlink", name, ERROR_NOT_PERMITTED, "no links here");
}

/* Room is refused with EPERM, not EOPNOTSUPP: on that the C library's posix_fallocate writes a
 * zero byte into every block, and each would be stored. Holes and the like are what it means. */
static void ops_fallocate(fuse_req_t request, fuse_ino_t number, int mode, off_t offset,
                          off_t length, struct fuse_file_info *info)
{
    (void)offset;
    (void)length;
    (void)info;
    if (mode != 0) {
        (void)fuse_reply_err(request, EOPNOTSUPP);
        return;
    }
    ops_refuse(request, number, "fallocate", NULL, ERROR_NOT_PERMITTED, "append only");
}

void ops_fill_refused(struct fuse_lowlevel_ops *ops)
{
    ops->link = ops_link;
    ops->symlink = ops_symlink;
    ops->fallocate = ops_fallocate;
}
