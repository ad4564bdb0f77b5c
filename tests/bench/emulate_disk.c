/* SPDX-License-Identifier: Apache-2.0 */
/* `emulate_disk FILE` mounts a disk image over FILE. The image is in memory, and answers like a
 * cloud volume: reads and writes share one queue, and their latencies overlap.
 *
 * It takes one order at a time from its input, answers each with a line, and ends with the input.
 *
 *   limit MICROSECONDS MIB OPERATIONS    the latency, and the two rates a second; 0 is no limit
 *   save                                 remembers the contents
 *   restore                              returns to the remembered contents */
#define FUSE_USE_VERSION 314
#include "measure.h"

#include <errno.h>
#include <fuse_lowlevel.h>
#include <poll.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <unistd.h>

enum {
    CHUNK_BYTES = 64 << 10,
    CHUNKS = 512 << 10, /* 32 GiB */
    READ_CHUNKS_MAX = 256,
    QUEUE_MAX = 4096,
    OPERATION_BYTES = 256 << 10, /* A larger request counts as several operations. */
    CREDIT_NS = 10000000,        /* A rested disk may run this far ahead of its rates. */
    SECOND_NS = 1000000000,
};

struct rate {
    uint64_t per_second;
    uint64_t spent_until_ns;
};

struct operation {
    fuse_req_t request;
    size_t position;
    size_t size;
    bool is_read;
    uint64_t due_ns;
};

struct disk {
    char *chunks[CHUNKS]; /* NULL stands for zeros. */
    char *saved[CHUNKS];  /* A chunk that is in both arrays is copied before it is changed. */
    char zeros[CHUNK_BYTES];
    uint64_t latency_ns;
    struct rate bytes;
    struct rate operations;
    struct operation queue[QUEUE_MAX];
    uint64_t taken;
    uint64_t answered;
};

/* ---- the contents ---- */

/* Returns the longest piece of the range that lies in one chunk. */
static struct iovec piece_at(struct disk *disk, size_t position, size_t end)
{
    size_t index = position / CHUNK_BYTES, within = position % CHUNK_BYTES;
    if (index >= CHUNKS)
        fail("a request beyond the end of the disk");
    char *chunk = disk->chunks[index] != NULL ? disk->chunks[index] : disk->zeros;
    return (struct iovec){chunk + within, MIN(CHUNK_BYTES - within, end - position)};
}

static char *chunk_for_writing(struct disk *disk, size_t index)
{
    char *chunk = disk->chunks[index];
    if (chunk != NULL && chunk != disk->saved[index])
        return chunk;
    char *copy = malloc(CHUNK_BYTES);
    if (copy == NULL)
        fail("allocate a chunk of the disk");
    memcpy(copy, chunk != NULL ? chunk : disk->zeros, CHUNK_BYTES);
    disk->chunks[index] = copy;
    return copy;
}

/* Stores zeros if `bytes` is NULL. Unchanged chunks take no new memory. */
static void contents_store(struct disk *disk, size_t position, const char *bytes, size_t size)
{
    for (size_t at = position; at < position + size;) {
        struct iovec piece = piece_at(disk, at, position + size);
        const char *from = bytes != NULL ? bytes + (at - position) : disk->zeros;
        if (memcmp(piece.iov_base, from, piece.iov_len) != 0)
            memcpy(chunk_for_writing(disk, at / CHUNK_BYTES) + at % CHUNK_BYTES, from,
                   piece.iov_len);
        at += piece.iov_len;
    }
}

static void contents_replace(char **to, char *const *from)
{
    for (size_t i = 0; i < CHUNKS; i++) {
        if (to[i] != from[i])
            free(to[i]);
        to[i] = from[i];
    }
}

/* ---- the queue ---- */

/* Returns the time at which the rate allows `amount` more. */
static uint64_t rate_spend(struct rate *rate, uint64_t amount, uint64_t now_ns)
{
    if (rate->per_second == 0)
        return now_ns;
    rate->spent_until_ns =
        MAX(rate->spent_until_ns, now_ns - CREDIT_NS) + amount * SECOND_NS / rate->per_second;
    return MAX(rate->spent_until_ns, now_ns);
}

static void queue_add(fuse_req_t request, off_t position, size_t size, bool is_read)
{
    struct disk *disk = fuse_req_userdata(request);
    if (disk->taken - disk->answered == QUEUE_MAX)
        fail("more than %d requests in flight", QUEUE_MAX);
    uint64_t now_ns = measure_now_ns();
    uint64_t bytes_ns = rate_spend(&disk->bytes, size, now_ns);
    uint64_t operations_ns = rate_spend(&disk->operations, howmany(size, OPERATION_BYTES), now_ns);
    disk->queue[disk->taken++ % QUEUE_MAX] = (struct operation){
        request, (size_t)position, size, is_read, MAX(bytes_ns, operations_ns) + disk->latency_ns};
}

static int read_answer(struct disk *disk, const struct operation *operation)
{
    struct iovec pieces[READ_CHUNKS_MAX];
    int count = 0;
    for (size_t at = operation->position, end = at + operation->size; at < end; count++) {
        if (count == READ_CHUNKS_MAX)
            fail("a read of %zu bytes", operation->size);
        pieces[count] = piece_at(disk, at, end);
        at += pieces[count].iov_len;
    }
    return fuse_reply_iov(operation->request, pieces, count);
}

/* Answers the operations that are due, and returns the nanoseconds to wait for the next one. */
static uint64_t queue_serve(struct disk *disk)
{
    for (; disk->answered < disk->taken; disk->answered++) {
        const struct operation *next = &disk->queue[disk->answered % QUEUE_MAX];
        uint64_t now_ns = measure_now_ns();
        if (next->due_ns > now_ns)
            return next->due_ns - now_ns;
        errno = -(next->is_read ? read_answer(disk, next)
                                : fuse_reply_write(next->request, next->size));
        if (errno != 0)
            fail("answer the kernel");
    }
    return SECOND_NS;
}

/* ---- the kernel's requests ---- */

static void on_init(void *disk, struct fuse_conn_info *connection)
{
    (void)disk;
    connection->max_background = connection->congestion_threshold = QUEUE_MAX / 2;
}

static void on_getattr(fuse_req_t request, fuse_ino_t inode, struct fuse_file_info *file)
{
    (void)file;
    struct stat status = {.st_ino = inode,
                          .st_mode = S_IFREG | 0600,
                          .st_nlink = 1,
                          .st_size = (off_t)CHUNKS * CHUNK_BYTES};
    (void)fuse_reply_attr(request, &status, 1e6);
}

static void on_open(fuse_req_t request, fuse_ino_t inode, struct fuse_file_info *file)
{
    (void)inode;
    file->direct_io = 1;
    (void)fuse_reply_open(request, file);
}

static void on_read(fuse_req_t request, fuse_ino_t inode, size_t size, off_t position,
                    struct fuse_file_info *file)
{
    (void)inode;
    (void)file;
    queue_add(request, position, size, true);
}

static void on_write(fuse_req_t request, fuse_ino_t inode, const char *bytes, size_t size,
                     off_t position, struct fuse_file_info *file)
{
    (void)inode;
    (void)file;
    queue_add(request, position, size, false);
    contents_store(fuse_req_userdata(request), (size_t)position, bytes, size);
}

/* A loop device sends this to discard or to zero a range. */
static void on_fallocate(fuse_req_t request, fuse_ino_t inode, int mode, off_t position, off_t size,
                         struct fuse_file_info *file)
{
    (void)inode;
    (void)mode;
    (void)file;
    contents_store(fuse_req_userdata(request), (size_t)position, NULL, (size_t)size);
    (void)fuse_reply_err(request, 0);
}

/* ---- orders ---- */

static uint64_t order_number(char **rest)
{
    const char *word = strsep(rest, " \n");
    return (uint64_t)measure_number(word != NULL ? word : "");
}

/* Returns false if the sender has gone. */
static bool order_take(struct disk *disk)
{
    char line[128] = "", *rest = line;
    if (read(STDIN_FILENO, line, sizeof line - 1) <= 0)
        return false;
    const char *verb = strsep(&rest, " \n");
    if (strcmp(verb, "limit") == 0) {
        disk->latency_ns = order_number(&rest) * 1000;
        disk->bytes = (struct rate){.per_second = order_number(&rest) << 20};
        disk->operations = (struct rate){.per_second = order_number(&rest)};
    } else if (strcmp(verb, "save") == 0) {
        contents_replace(disk->saved, disk->chunks);
    } else if (strcmp(verb, "restore") == 0) {
        contents_replace(disk->chunks, disk->saved);
    } else {
        fail("%s: limit, save or restore is wanted", verb);
    }
    return write(STDOUT_FILENO, "\n", 1) == 1;
}

static void serve(struct disk *disk, struct fuse_session *session)
{
    struct fuse_buf buffer = {0};
    while (!fuse_session_exited(session)) {
        struct pollfd inputs[] = {{.fd = STDIN_FILENO, .events = POLLIN},
                                  {.fd = fuse_session_fd(session), .events = POLLIN}};
        uint64_t wait_ns = queue_serve(disk);
        struct timespec timeout = {(time_t)(wait_ns / SECOND_NS), (long)(wait_ns % SECOND_NS)};
        if (ppoll(inputs, 2, &timeout, NULL) < 0 && errno != EINTR)
            fail("ppoll");
        if (inputs[0].revents != 0 && !order_take(disk))
            break;
        int size = inputs[1].revents != 0 ? fuse_session_receive_buf(session, &buffer) : 0;
        if (size > 0)
            fuse_session_process_buf(session, &buffer);
        else if (size < 0 && size != -EINTR)
            fail("read the kernel's request");
    }
}

int main(int argc, char **argv)
{
    static const struct fuse_lowlevel_ops calls = {
        .init = on_init,
        .getattr = on_getattr,
        .open = on_open,
        .read = on_read,
        .write = on_write,
        .fallocate = on_fallocate,
    };
    static struct disk disk;
    if (argc != 2)
        fail("usage: emulate_disk FILE");
    char *words[] = {argv[0], (char[]){"-oallow_other"}};
    struct fuse_args arguments = FUSE_ARGS_INIT(2, words);
    struct fuse_session *session = fuse_session_new(&arguments, &calls, sizeof calls, &disk);
    if (session == NULL || fuse_session_mount(session, argv[1]) != 0)
        fail("mount over %s", argv[1]);
    (void)prctl(PR_SET_TIMERSLACK, 1UL);
    /* If memory is short, this process must not wait for write-back to its own disk. */
    (void)prctl(PR_SET_IO_FLUSHER, 1UL, 0UL, 0UL, 0UL);
    serve(&disk, session);
    fuse_session_unmount(session);
    fuse_session_destroy(session);
    return 0;
}
