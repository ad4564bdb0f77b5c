/* SPDX-License-Identifier: Apache-2.0 */
/* No fault in one file changes a checkpointed offset, and no crash is taken for damage. */
#include "log/checkpoint_store.h"
#include "log/directory.h"
#include "log/fixture.h"

#include "base/memory.h"
#include "base/report.h"
#include "sim/sweep.h"
#include "tests/test.h"

#define STARTS "log-start-offset-checkpoint"
#define SUMS CHECKSUMS_FOLDER "/sums"
#define MARK ".kafka_cleanshutdown"
#define WITH_COPY(name) name, CHECKSUMS_FOLDER "/" name

enum { FILE_BYTES_MAX = 100 };
enum fault { MISSING, OLDER, UNREADABLE, ZEROED, CUT, FLIPPED, FAULTS };

static struct simulated_executor *events;

static struct log_directory *opened(struct storage *storage)
{
    struct log_directory *directory;
    assert_int_equal(
        log_directory_open(storage, NULL, NULL, simulated_executor_seam(events), &directory, NULL),
        ERROR_NONE);
    return directory;
}

static enum error offsets_write(struct log_directory *directory, int64_t offset)
{
    enum error error = log_directory_set(directory, "t", 0, offset, offset, offset);
    if (error == ERROR_NONE)
        error = log_directory_note_cleaned(directory, "t", 0, offset);
    return error == ERROR_NONE ? log_directory_checkpoint(directory) : error;
}

/* Returns the era, as the next function does. */
static uint64_t run_to(struct storage *storage, int64_t offset, bool is_clean)
{
    struct log_directory *directory = opened(storage);
    uint64_t era = log_directory_era(directory);
    assert_int_equal(offsets_write(directory, offset), ERROR_NONE);
    if (is_clean)
        assert_int_equal(log_directory_mark_clean(directory), ERROR_NONE);
    log_directory_close(directory);
    return era;
}

static uint64_t offsets_expect(struct storage *storage, int64_t low, int64_t high)
{
    struct log_directory *directory = opened(storage);
    uint64_t era = log_directory_era(directory);
    assert_in_range(log_directory_recovery_point(directory, "t", 0), low, high);
    assert_in_range(log_directory_start_offset(directory, "t", 0), low, high);
    assert_in_range(log_directory_high_watermark(directory, "t", 0), low, high);
    assert_in_range(log_directory_cleaned_offset(directory, "t", 0), low, high);
    log_directory_close(directory);
    return era;
}

static void text_put(struct storage *storage, const char *path, const char *text)
{
    assert_int_equal(storage_write_whole(storage, path, text, strlen(text)), ERROR_NONE);
}

/* ---- crashes and errors ---- */

static void first_run(struct storage *storage, void *era)
{
    *(uint64_t *)era = run_to(storage, 10, true);
}

static enum error second_run(struct storage *storage, void *era)
{
    struct log_directory *directory;
    (void)era;
    enum error error =
        log_directory_open(storage, NULL, NULL, simulated_executor_seam(events), &directory, NULL);
    if (error != ERROR_NONE)
        return error;
    (void)offsets_write(directory, 11); /* The next checkpoint must cope with its failure. */
    error = offsets_write(directory, 12);
    log_directory_close(directory);
    return error;
}

static void third_run(struct storage *storage, void *era, enum error got)
{
    assert_int_equal(offsets_expect(storage, got == ERROR_NONE ? 12 : 10, 12), *(uint64_t *)era);
}

static void offsets_check(struct storage *storage, void *era, enum error got)
{
    (void)era;
    (void)offsets_expect(storage, got == ERROR_NONE ? 12 : 10, 12);
}

static void report_refuse(void *context, int64_t wall_clock_ms, const char *line)
{
    (void)context;
    (void)wall_clock_ms;
    fail_msg("%s", line);
}

TEST(crashes_and_errors_raise_no_alarm)
{
    uint64_t era;
    /* A copy may fail, and the sums are written again. */
    struct sweep sweep = {first_run, second_run, third_run, &era, .may_succeed = true};
    (void)sweep_memory(&sweep);
    sweep.operations = SIMULATED_CHANGE & ~SIMULATED_OPEN;
    (void)sweep_faults(&sweep);
    sweep.operations = SIMULATED_SYNC | SIMULATED_SYNC_DIRECTORY | SIMULATED_RENAME;
    (void)sweep_crashes(&sweep, 10);
    sweep.operations = SIMULATED_CHANGE & ~SIMULATED_OPEN;
    sweep.check = offsets_check; /* A failed write may tear the sums, which ends the era. */
    (void)sweep_crashes(&sweep, 10);
    (void)report_each_kept(0, report_refuse, NULL);
}

/* ---- damage ---- */

/* Returns the size of the sound file. */
static size_t fault_try(const char *path, enum fault fault, size_t at)
{
    struct simulated_storage *disk = simulated_storage_new(1);
    struct storage *storage = simulated_storage_seam(disk);
    struct simulated_fault unreadable = {SIMULATED_READ, path, 0, ERROR_STORAGE, true};
    char *older, *text;
    size_t size;
    uint64_t era = run_to(storage, 10, true);
    assert_int_equal(storage_read_whole(storage, path, FILE_BYTES_MAX, &older, &size), ERROR_NONE);
    (void)run_to(storage, 20, at % 2 == 0);
    assert_int_equal(storage_read_whole(storage, path, FILE_BYTES_MAX, &text, &size), ERROR_NONE);
    if (fault == ZEROED)
        memset(text, 0, size);
    if (fault == FLIPPED)
        text[at] ^= 1;
    assert_int_equal(fault == MISSING
                         ? storage_remove(storage, path)
                         : storage_write_whole(storage, path, fault == OLDER ? older : text,
                                               fault == CUT ? at : size),
                     ERROR_NONE);
    if (fault == UNREADABLE && strchr(path, '/') != NULL) /* A bare name matches the copy too. */
        simulated_storage_fail(disk, &unreadable);
    uint64_t next_era = offsets_expect(storage, 20, 20);
    assert_int_equal(next_era != era, strcmp(path, SUMS) == 0);
    simulated_storage_fail_end(disk);

    /* It was mended: the next fault is survived too, and so is a downgrade. */
    text_put(storage, STARTS, "0\n1\nt 0 90\n");
    assert_int_equal(offsets_expect(storage, 20, 20), next_era);
    assert_int_equal(storage_remove(storage, CHECKSUMS_FOLDER), ERROR_NONE);
    assert_int_not_equal(offsets_expect(storage, 20, 20), next_era);
    memory_free(older);
    memory_free(text);
    simulated_storage_free(disk);
    return size;
}

TEST(a_fault_in_one_file_changes_no_offset)
{
    static const char *const paths[] = {
        SUMS, WITH_COPY(STARTS), WITH_COPY("recovery-point-offset-checkpoint"),
        WITH_COPY("replication-offset-checkpoint"), WITH_COPY("cleaner-offset-checkpoint")};
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        for (enum fault fault = MISSING; fault < FAULTS; fault++) {
            size_t size = fault_try(paths[i], fault, 0);
            for (size_t at = 1; at < (fault >= CUT ? size : 2); at++)
                (void)fault_try(paths[i], fault, at);
        }
    }
}

TEST(a_full_disk_has_checksums_without_copies)
{
    struct simulated_storage *disk = simulated_storage_new(1);
    struct storage *storage = simulated_storage_seam(disk);
    struct storage_space space;
    simulated_storage_limit(disk, 1000);
    uint64_t era = run_to(storage, 10, false);
    text_put(storage, STARTS, "0\n1\nt 0 90\n");
    assert_int_equal(storage_space(storage, &space), ERROR_NONE);
    simulated_storage_limit(disk, space.total_bytes - space.free_bytes);
    struct log_directory *directory = opened(storage);
    assert_int_equal(log_directory_era(directory), era);
    assert_int_equal(log_directory_start_offset(directory, "t", 0), -1);
    assert_int_equal(log_directory_high_watermark(directory, "t", 0), 10);
    log_directory_close(directory);
    simulated_storage_free(disk);
}

TEST(the_mark_of_an_earlier_stop_does_not_count)
{
    struct simulated_storage *disk = simulated_storage_new(1);
    struct storage *storage = simulated_storage_seam(disk);
    (void)run_to(storage, 10, true);
    log_directory_close(opened(storage));
    text_put(storage, MARK, "{}");
    struct log_directory *directory = opened(storage);
    assert_false(log_directory_was_clean(directory));
    log_directory_close(directory);
    simulated_storage_free(disk);
}

int main(void)
{
    events = simulated_executor_new(1, NULL);
    int failed = tests_run(NULL, NULL);
    simulated_executor_free(events);
    return failed;
}
