/* SPDX-License-Identifier: Apache-2.0 */
/* No call stops a read-ahead that has begun. But a marked page starts nothing if a whole window
 * after it is cached already, so these loads reach further than the kernel would. */
#include "base/gated_read.h"

#include "base/disk_gate.h"
#include "base/page_cache.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

enum {
    ADVICE_BYTES = 128 << 10, /* The kernel cuts larger advice to the device's read-ahead. */
    LEAST_BYTES = 16 << 10,
    SEQUENTIAL_BYTES = 64 << 10,
    STEP_BYTES = 1 << 20,
    WINDOW_BYTES_MAX = 8 << 20,
    OVERTAKEN_WINDOWS = 5, /* The kernel is up to two double windows ahead of a reader. */
};

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static bool piece_load(int descriptor, uint64_t begin, uint64_t end)
{
    char last;
    for (uint64_t at = begin; at < end; at += ADVICE_BYTES)
        (void)posix_fadvise(descriptor, (off_t)at, (off_t)smaller(ADVICE_BYTES, end - at),
                            POSIX_FADV_WILLNEED);
    return pread(descriptor, &last, 1, (off_t)end - 1) == 1;
}

static bool range_load(int descriptor, uint64_t at, uint64_t end)
{
    bool is_sound = true;
    while (is_sound && at < end) {
        at = page_cache_end(descriptor, at, end);
        if (at >= end)
            break;
        struct disk_piece piece = disk_gate_enter(end - at);
        is_sound = piece_load(descriptor, at, at + piece.bytes);
        disk_gate_leave(piece);
        at += piece.bytes;
    }
    return is_sound;
}

/* The setting of the disk, or of a partition's disk. Other filesystems get a guess. */
static uint64_t kernel_ahead_bytes(dev_t device)
{
    static const char *const folders[] = {"bdi", "../bdi"};
    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++) {
        char path[80], text[16] = "";
        (void)snprintf(path, sizeof path, "/sys/dev/block/%u:%u/%s/read_ahead_kb", major(device),
                       minor(device), folders[i]);
        int file = open(path, O_RDONLY | O_CLOEXEC);
        if (file < 0)
            continue;
        ssize_t size = read(file, text, sizeof text - 1);
        (void)close(file);
        if (size > 0)
            return smaller(strtoull(text, NULL, 10) << 10, WINDOW_BYTES_MAX);
    }
    return STEP_BYTES;
}

/* It loads from the far end, because waiting for a nearer piece may meet the marked page. */
void gated_read_overtake(int descriptor, uint64_t at)
{
    struct stat status;
    if (fstat(descriptor, &status) != 0)
        return;
    uint64_t end = smaller(at + OVERTAKEN_WINDOWS * kernel_ahead_bytes(status.st_dev),
                           (uint64_t)status.st_size);
    (void)posix_fadvise(descriptor, 0, 0, POSIX_FADV_NORMAL);
    while (end > at) {
        uint64_t begin = end - smaller(end - at, STEP_BYTES);
        if (!range_load(descriptor, begin, end))
            return;
        end = begin;
    }
}

static bool is_cached(int descriptor, uint64_t at, uint64_t end)
{
    return page_cache_end(descriptor, at, end) >= end;
}

void gated_read_load(int descriptor, uint64_t at, uint64_t size)
{
    struct stat status;
    if (fstat(descriptor, &status) != 0)
        return;
    uint64_t end = smaller(at + size, (uint64_t)status.st_size), least = LEAST_BYTES;
    at = page_cache_end(descriptor, at, end);
    if (at >= end)
        return;
    if (size >= SEQUENTIAL_BYTES ||
        (at > 0 && is_cached(descriptor, at - smaller(at, SEQUENTIAL_BYTES), at)))
        least = kernel_ahead_bytes(status.st_dev) + STEP_BYTES / 2;
    if (end < at + least)
        end = smaller(at + least, (uint64_t)status.st_size);
    /* A page that arrives unasked shows that the kernel is reading ahead. */
    uint64_t next = end + (uint64_t)getpagesize();
    bool had_next = is_cached(descriptor, next, next + 1);
    if (range_load(descriptor, at, end) && !had_next && is_cached(descriptor, next, next + 1))
        gated_read_overtake(descriptor, end);
}

long gated_read_thread_blocks(void)
{
    struct rusage usage;
    return getrusage(RUSAGE_THREAD, &usage) == 0 ? usage.ru_inblock : 0;
}
