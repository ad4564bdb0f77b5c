/* SPDX-License-Identifier: Apache-2.0 */
/* The kernel's own structs (linux/fuse.h): requests read, answers and notices written. */
#include "fs/kernel/device.h"

#include <fcntl.h>
#include <linux/fuse.h>
#include <sys/ioctl.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

/* Newer than the headers of Debian 12. */
#define REQUEST_AGAIN (UINT64_C(1) << 63)
#define CAN_ASK_AGAIN (UINT32_C(1) << 7) /* In flags2. */

enum { NOTICE_ASK_AGAIN = 7, ROOT_SECONDS = 1 };

struct device_mark device_mark_of(struct slice request)
{
    struct fuse_in_header header;
    struct fuse_poll_in poll;
    struct fuse_interrupt_in interrupt;
    struct fuse_flush_in flush;
    uint32_t open_flags; /* The first field of both requests that open a file. */
    struct device_mark mark = {.opcode = 0};
    if (request.size < sizeof header)
        return mark;
    memcpy(&header, request.data, sizeof header);
    const uint8_t *body = request.data + sizeof header;
    size_t size = request.size - sizeof header;
    mark = (struct device_mark){.opcode = header.opcode,
                                .request = header.unique & ~REQUEST_AGAIN,
                                .answer_to = header.unique,
                                .is_again = (header.unique & REQUEST_AGAIN) != 0,
                                .is_release = header.opcode == FUSE_RELEASE,
                                .node = header.nodeid,
                                .thread = (pid_t)header.pid};
    if ((header.opcode == FUSE_OPEN || header.opcode == FUSE_CREATE) && size >= sizeof open_flags) {
        memcpy(&open_flags, body, sizeof open_flags);
        mark.opens_to_write = (open_flags & O_ACCMODE) != O_RDONLY;
    }
    if (header.opcode == FUSE_POLL && size >= sizeof poll) {
        memcpy(&poll, body, sizeof poll);
        mark.waits_for_poll = (poll.flags & FUSE_POLL_SCHEDULE_NOTIFY) != 0;
        mark.poll_file = poll.fh;
        mark.poll_handle = poll.kh;
    }
    if (header.opcode == FUSE_FLUSH && size >= sizeof flush) {
        memcpy(&flush, body, sizeof flush);
        mark.flushed_file = flush.fh;
        mark.lock_owner = flush.lock_owner;
    }
    if (header.opcode == FUSE_INTERRUPT && size >= sizeof interrupt) {
        memcpy(&interrupt, body, sizeof interrupt);
        mark.interrupts = interrupt.unique;
    }
    return mark;
}

bool device_mark_has_answer(const struct device_mark *mark)
{
    return mark->opcode != FUSE_FORGET && mark->opcode != FUSE_BATCH_FORGET &&
           mark->opcode != FUSE_INTERRUPT;
}

bool device_mark_only_reads(const struct device_mark *mark)
{
    return mark->opcode == FUSE_READ || mark->opcode == FUSE_POLL;
}

bool device_mark_wants_root(const struct device_mark *mark)
{
    return mark->opcode == FUSE_GETATTR && mark->node == FUSE_ROOT_ID;
}

bool device_can_ask_again(struct slice first_request)
{
    struct fuse_init_in init;
    if (first_request.size < sizeof(struct fuse_in_header) + sizeof init)
        return false;
    memcpy(&init, first_request.data + sizeof(struct fuse_in_header), sizeof init);
    return (init.flags & FUSE_INIT_EXT) && (init.flags2 & CAN_ASK_AGAIN);
}

static void device_write(int device, uint64_t answer_to, int32_t error, const void *body,
                         size_t size)
{
    struct fuse_out_header header = {
        .len = (uint32_t)(sizeof header + size), .error = error, .unique = answer_to};
    const struct iovec parts[2] = {{&header, sizeof header}, {(void *)(uintptr_t)body, size}};
    (void)!writev(device, parts, size > 0 ? 2 : 1); /* Refused when nobody waits any more. */
}

void device_ask_again(int device)
{
    device_write(device, 0, NOTICE_ASK_AGAIN, NULL, 0);
}

void device_wake_poll(int device, uint64_t poll_handle)
{
    const struct fuse_notify_poll_wakeup_out body = {.kh = poll_handle};
    device_write(device, 0, FUSE_NOTIFY_POLL, &body, sizeof body);
}

void device_prune(int device, const uint64_t inodes[PRUNE_INODES])
{
    enum { NOTIFY_PRUNE = 9 }; /* Protocol 7.45, which Debian's headers lack. */
    struct {
        uint32_t count, unused[3];
        uint64_t inodes[PRUNE_INODES];
    } body = {.count = PRUNE_INODES};
    memcpy(body.inodes, inodes, sizeof body.inodes);
    device_write(device, 0, NOTIFY_PRUNE, &body, sizeof body);
}

bool device_clone(int device)
{
    uint32_t from = (uint32_t)device;
    int clone = open("/dev/fuse", O_RDWR | O_CLOEXEC);
    bool cloned = clone >= 0 && ioctl(clone, FUSE_DEV_IOC_CLONE, &from) == 0 &&
                  dup3(clone, device, O_CLOEXEC) >= 0;
    if (clone >= 0)
        (void)close(clone);
    return cloned;
}

void device_answer_error(int device, uint64_t answer_to, int error)
{
    device_write(device, answer_to, -error, NULL, 0);
}

void device_answer_root(int device, uint64_t answer_to, mode_t mode, uid_t uid, gid_t gid)
{
    uint64_t now = (uint64_t)time(NULL);
    const struct fuse_attr_out body = {.attr_valid = ROOT_SECONDS,
                                       .attr = {.ino = FUSE_ROOT_ID,
                                                .atime = now,
                                                .mtime = now,
                                                .ctime = now,
                                                .mode = mode,
                                                .nlink = 2,
                                                .uid = uid,
                                                .gid = gid,
                                                .blksize = 4096}};
    device_write(device, answer_to, 0, &body, sizeof body);
}
