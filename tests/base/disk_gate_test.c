/* SPDX-License-Identifier: Apache-2.0 */
/* The gate with real threads, and with reads and write-backs of a real file in $TMPDIR. */
#include "base/disk_gate.h"

#include "base/descriptor_write.h"
#include "base/monitor.h"
#include "base/page_cache.h"
#include "tests/test.h"

#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { LIMIT = 2 * DISK_GATE_UNIT_BYTES, MIB = 1 << 20, FILE_BYTES = 16 * MIB, DAY_MS = 86400000 };

static struct disk_gate gate;
static uint8_t bytes[MIB];
static _Atomic int admissions;

struct reader {
    pthread_t thread;
    uint64_t granted_bytes;
    int place;
};

static int setup(void **state)
{
    (void)state;
    admissions = 0;
    disk_gate_init(&gate);
    gate.hung_ms = DAY_MS;
    disk_gate_limit(&gate, LIMIT, DAY_MS);
    disk_gate_join(&gate);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    disk_gate_join(NULL);
    disk_gate_done(&gate);
    return gate.used_bytes == 0 ? 0 : -1;
}

FIXTURE(setup, teardown);

static void *reader_run(void *argument)
{
    struct reader *reader = argument;
    disk_gate_join(&gate);
    struct disk_piece piece = disk_gate_enter(MIB);
    reader->granted_bytes = piece.bytes;
    reader->place = admissions++;
    disk_gate_leave(piece);
    return NULL;
}

static const struct list *last_in_line(void)
{
    (void)pthread_mutex_lock(&gate.mutex);
    const struct list *last = gate.line.previous;
    (void)pthread_mutex_unlock(&gate.mutex);
    return last;
}

static void reader_line_up(struct reader *reader)
{
    const struct list *last = last_in_line();
    assert_int_equal(pthread_create(&reader->thread, NULL, reader_run, reader), 0);
    while (last_in_line() == last && admissions == 0)
        (void)sched_yield();
    assert_int_equal(admissions, 0);
}

TEST(pieces_take_turns_within_the_limit)
{
    struct reader readers[3];
    struct disk_piece first = disk_gate_enter(MIB);
    for (int i = 0; i < 3; i++)
        reader_line_up(&readers[i]);
    disk_gate_leave(first);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(pthread_join(readers[i].thread, NULL), 0);
        assert_int_equal(readers[i].place, i);
    }
    assert_int_equal(disk_gate_take_peak(&gate), LIMIT);
}

TEST(a_hung_piece_stops_counting)
{
    gate.hung_ms = 1;
    struct disk_piece hung = disk_gate_enter(MIB), next = disk_gate_enter(MIB);
    assert_int_equal(next.bytes, LIMIT);
    disk_gate_leave(hung);
    assert_int_equal(gate.used_bytes, LIMIT);
    disk_gate_leave(next);
}

TEST(opening_the_gate_ends_all_waits)
{
    struct reader reader;
    struct disk_piece first = disk_gate_enter(MIB);
    reader_line_up(&reader);
    disk_gate_limit(&gate, 0, 0);
    assert_int_equal(pthread_join(reader.thread, NULL), 0);
    assert_int_equal(reader.granted_bytes, MIB);
    disk_gate_leave(first);
}

/* A hole that was never read is not cached on any filesystem. */
static int sparse_file(void)
{
    char path[256];
    const char *folder = getenv("TMPDIR");
    (void)snprintf(path, sizeof path, "%s/topicfs-gate-XXXXXX", folder != NULL ? folder : "/tmp");
    int file = mkstemp(path);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(ftruncate(file, FILE_BYTES), 0);
    return file;
}

TEST(uncached_reads_pass_the_gate_and_start_no_read_ahead)
{
    struct page_notes notes = {0};
    int file = sparse_file();
    assert_int_equal(page_cache_read(&notes, file, 0, bytes, MIB), MIB);
    assert_int_equal(disk_gate_take_peak(&gate), LIMIT);
    assert_false(page_cache_has(&notes, file, MIB, 1));
    assert_int_equal(page_cache_load(file, 2ULL * MIB, MIB), MIB);
    assert_int_equal(disk_gate_take_peak(&gate), LIMIT);
    assert_false(page_cache_has(&notes, file, 3ULL * MIB, 1));
    assert_int_equal(page_cache_read(&notes, file, FILE_BYTES - 7, bytes, MIB), 7);
    assert_int_equal(close(file), 0);
}

TEST(write_backs_pass_the_gate_and_cached_reads_do_not)
{
    static uint8_t found[MIB];
    struct sync_state syncs = {.mutex = PTHREAD_MUTEX_INITIALIZER};
    const struct slice parts[] = {slice_from(bytes, 61), slice_from(bytes + 61, MIB - 61)};
    int file = sparse_file();
    for (int i = 0; i < MIB; i++)
        bytes[i] = (uint8_t)(i % 251);
    assert_true(descriptor_write_back(file, &syncs, 0, MIB, true));
    assert_int_equal(disk_gate_take_peak(&gate), LIMIT);
    assert_int_equal(descriptor_write(file, &(bool){false}, 0, parts, 2), MIB);
    assert_int_equal(page_cache_read(&(struct page_notes){0}, file, 0, found, MIB), MIB);
    assert_memory_equal(found, bytes, MIB);
    assert_int_equal(disk_gate_take_peak(&gate), 0);
    assert_int_equal(close(file), 0);
}

struct asking {
    struct work work;
    bool waits;
};

static void asking_run(struct work *work)
{
    container_of(work, struct asking, work)->waits = disk_gate_applies();
}

static void asking_done(struct work *work)
{
    (void)work;
}

TEST(only_cold_reads_and_upkeep_wait)
{
    struct asking askings[WORK_CLASSES];
    struct monitor *monitor;
    assert_int_equal(monitor_new(1, NULL, NULL, &monitor), ERROR_NONE);
    disk_gate_limit(monitor_executor(monitor)->disk_gate, LIMIT, DAY_MS);
    monitor_enter(monitor);
    for (int i = 0; i < WORK_CLASSES; i++) {
        askings[i] = (struct asking){.work = {.run = asking_run, .done = asking_done}};
        executor_work_as(monitor_executor(monitor), (enum work_class)i, &askings[i].work);
    }
    monitor_leave(monitor);
    monitor_free(monitor);
    for (int i = 0; i < WORK_CLASSES; i++)
        assert_int_equal(askings[i].waits, i == WORK_COLD || i == WORK_UPKEEP);
}
