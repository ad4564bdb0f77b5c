/* SPDX-License-Identifier: Apache-2.0 */
/* One message each way; which files came is said in front of it. */
#include "fs/process/parcel.h"

#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

bool parcel_send(int socket, const void *bytes, size_t size, const int files[PARCEL_FILES_MAX])
{
    int sent[PARCEL_FILES_MAX];
    uint8_t there[PARCEL_FILES_MAX];
    size_t count = 0;
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof sent)] = {0};
    for (size_t i = 0; i < PARCEL_FILES_MAX; i++) {
        there[i] = files[i] >= 0;
        if (files[i] >= 0)
            sent[count++] = files[i];
    }
    struct iovec parts[2] = {{there, sizeof there}, {(void *)(uintptr_t)bytes, size}};
    struct msghdr message = {.msg_iov = parts, .msg_iovlen = 2};
    if (count > 0) {
        message.msg_control = control;
        message.msg_controllen = CMSG_SPACE(count * sizeof sent[0]);
        struct cmsghdr *header = CMSG_FIRSTHDR(&message);
        header->cmsg_level = SOL_SOCKET;
        header->cmsg_type = SCM_RIGHTS;
        header->cmsg_len = CMSG_LEN(count * sizeof sent[0]);
        memcpy(CMSG_DATA(header), sent, count * sizeof sent[0]);
    }
    return sendmsg(socket, &message, MSG_NOSIGNAL) == (ssize_t)(sizeof there + size);
}

/* The files that came, in their order. */
static size_t files_of(struct msghdr *message, int ret_files[PARCEL_FILES_MAX])
{
    const struct cmsghdr *header = CMSG_FIRSTHDR(message);
    if (header == NULL || header->cmsg_level != SOL_SOCKET || header->cmsg_type != SCM_RIGHTS)
        return 0;
    size_t count = (header->cmsg_len - CMSG_LEN(0)) / sizeof ret_files[0];
    memcpy(ret_files, CMSG_DATA(header), count * sizeof ret_files[0]);
    return count;
}

bool parcel_receive(int socket, void *bytes, size_t size, int ret_files[PARCEL_FILES_MAX])
{
    int came[PARCEL_FILES_MAX];
    uint8_t there[PARCEL_FILES_MAX] = {0};
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof came)];
    struct iovec parts[2] = {{there, sizeof there}, {bytes, size}};
    struct msghdr message;
    ssize_t got;
    do {
        message = (struct msghdr){.msg_iov = parts,
                                  .msg_iovlen = 2,
                                  .msg_control = control,
                                  .msg_controllen = sizeof control};
        got = recvmsg(socket, &message, MSG_CMSG_CLOEXEC);
    } while (got < 0 && errno == EINTR);
    size_t count = got < 0 ? 0 : files_of(&message, came), taken = 0;
    bool is_whole = got == (ssize_t)(sizeof there + size) && !(message.msg_flags & MSG_CTRUNC);
    for (size_t i = 0; i < PARCEL_FILES_MAX; i++)
        ret_files[i] = is_whole && there[i] && taken < count ? came[taken++] : -1;
    while (taken < count)
        (void)close(came[taken++]);
    return is_whole;
}
