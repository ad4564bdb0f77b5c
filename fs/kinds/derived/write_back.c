/* SPDX-License-Identifier: Apache-2.0 */
/* The files take turns in the order in which they were published. Nothing becomes durable here. */
#include "fs/kinds/derived/write_back.h"

#include "base/clock.h"
#include "base/descriptor_write.h"
#include "fs/kinds/derived/cache_state.h"

#include <fcntl.h>
#include <unistd.h>

/* By default the kernel writes a page when it is 30 s old. */
enum { CALM_MS = 5000, URGENT_MS = 20000 };

static struct derived_cache *cache_of(struct write_back *write_back)
{
    return container_of(write_back, struct derived_cache, write_back);
}

/* A descriptor of its own lets the cache evict the file meanwhile. */
static void piece_run(struct work *work)
{
    struct write_back *write_back = container_of(work, struct write_back, work);
    struct derived_cache *cache = cache_of(write_back);
    char name[DERIVED_NAME_BYTES];
    int descriptor = -1;
    uint64_t at = 0;
    (void)pthread_mutex_lock(&cache->lock);
    write_back->has_written = !list_empty(&cache->unwritten);
    if (write_back->has_written) {
        struct derived_file *file =
            container_of(cache->unwritten.next, struct derived_file, unwritten_link);
        memcpy(name, file->name, sizeof name);
        descriptor = openat(cache->directory, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
        write_back->published_ms = file->published_ms;
        at = file->written_bytes;
        file->written_bytes += write_back->piece_bytes;
        if (descriptor < 0 || file->written_bytes >= file->size)
            list_remove(&file->unwritten_link);
    }
    (void)pthread_mutex_unlock(&cache->lock);
    if (descriptor < 0)
        return; /* The kernel writes the rest in its own time. */
    struct sync_state syncs = {.mutex = PTHREAD_MUTEX_INITIALIZER};
    if (!descriptor_write_back(descriptor, &syncs, at, write_back->piece_bytes, true))
        derived_cache_remove(cache, name); /* The disk may lack its bytes, so it is made again. */
    (void)close(descriptor);
}

static void piece_done(struct work *work)
{
    struct write_back *write_back = container_of(work, struct write_back, work);
    pacer_done(write_back->pacer, &write_back->job);
    if (!write_back->is_stopped && (write_back->has_written || write_back->has_new_files))
        pacer_ask(write_back->pacer, &write_back->job);
    else
        write_back->is_busy = false;
}

static void piece_turn(struct paced_job *job, uint32_t bytes)
{
    struct write_back *write_back = container_of(job, struct write_back, job);
    write_back->piece_bytes = bytes;
    write_back->has_new_files = false;
    write_back->work = (struct work){.run = piece_run, .done = piece_done};
    executor_work_as(write_back->pacer->executor, WORK_LOG, &write_back->work);
}

static uint32_t piece_urgency(struct paced_job *job)
{
    const struct write_back *write_back = container_of(job, struct write_back, job);
    int64_t late_ms = clock_now_ms() - write_back->published_ms - CALM_MS;
    if (!write_back->has_written || late_ms <= 0)
        return PACE_CALM;
    return late_ms < URGENT_MS - CALM_MS ? (uint32_t)(PACE_URGENT * late_ms / (URGENT_MS - CALM_MS))
                                         : PACE_URGENT;
}

void write_back_wake(struct write_back *write_back)
{
    write_back->has_new_files = true;
    if (write_back->pacer == NULL || write_back->is_stopped || write_back->is_busy)
        return;
    write_back->is_busy = true;
    write_back->job = (struct paced_job){.turn = piece_turn, .urgency = piece_urgency};
    pacer_ask(write_back->pacer, &write_back->job);
}
