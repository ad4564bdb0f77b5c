/* SPDX-License-Identifier: Apache-2.0 */
/* The interface of fs/tree/kernel_ops.h, implemented with libfuse. */
#include "fs/kernel/device.h"
#include "fs/kernel/ops.h"

static struct request_origin origin_of(fuse_req_t request)
{
    const struct fuse_ctx *caller = fuse_req_ctx(request);
    return (struct request_origin){caller->uid, caller->gid, caller->pid, NULL};
}

/* Notifications fail only when the kernel has forgotten the file, or the mount has gone. */
static void wake_poll(struct fuse_pollhandle *handle)
{
    (void)fuse_lowlevel_notify_poll(handle);
    fuse_pollhandle_destroy(handle);
}

static void drop_pages(struct fuse_session *session, uint64_t inode, uint64_t position)
{
    (void)fuse_lowlevel_notify_inval_inode(session, inode, (off_t)position, 0);
}

static void raise_size(struct fuse_session *session, uint64_t inode, uint64_t size)
{
    char newline = '\n';
    struct fuse_bufvec byte = FUSE_BUFVEC_INIT(1);
    byte.buf[0].mem = &newline;
    (void)fuse_lowlevel_notify_store(session, inode, (off_t)size - 1, &byte, 0);
}

static void prune(struct fuse_session *session, const uint64_t inodes[PRUNE_INODES])
{
    device_prune(fuse_session_fd(session), inodes);
}

const struct kernel_ops libfuse_ops = {
    .reply_errno = fuse_reply_err,
    .reply_written = fuse_reply_write,
    .reply_data = fuse_reply_buf,
    .origin = origin_of,
    .groups = fuse_req_getgroups,
    .on_interrupt = fuse_req_interrupt_func,
    .wake_poll = wake_poll,
    .drop_pages = drop_pages,
    .raise_size = raise_size,
    .prune = prune,
};
