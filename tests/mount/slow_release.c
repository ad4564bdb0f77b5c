/* SPDX-License-Identifier: Apache-2.0 */
/* Preloaded into topicfs by closed_first.sh. A thread that has read the release of a written file
 * stalls before the program sees that request, as it may on a busy machine. */
#include <dlfcn.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { STALL_NS = 50000000 };

struct release {
    struct fuse_in_header header;
    struct fuse_release_in body;
};

/* The beginning of libfuse's struct. */
struct fuse_buf {
    size_t size;
    int flags;
    void *mem;
};

/* A thread without a processor takes no signal either. */
static void wait_out_stall(void)
{
    struct timespec left = {.tv_nsec = STALL_NS};
    while (nanosleep(&left, &left) != 0)
        continue;
}

int fuse_session_receive_buf(void *session, struct fuse_buf *buffer);

int fuse_session_receive_buf(void *session, struct fuse_buf *buffer)
{
    int (*receive)(void *, struct fuse_buf *);
    void *symbol = dlsym(RTLD_NEXT, "fuse_session_receive_buf");
    memcpy(&receive, &symbol, sizeof receive);
    int size = receive(session, buffer);
    const struct release *request = buffer->mem;
    if (size < (int)sizeof *request || request->header.opcode != FUSE_RELEASE ||
        (request->body.flags & O_ACCMODE) == O_RDONLY)
        return size;
    wait_out_stall();
    /* The script checks that this file is there, so it cannot pass without a stall. */
    const char *witness = getenv("STALL_WITNESS");
    if (witness != NULL)
        (void)close(creat(witness, 0644));
    return size;
}
