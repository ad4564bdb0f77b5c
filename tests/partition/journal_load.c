/* SPDX-License-Identifier: Apache-2.0 */
/* Load, faults and power cuts for the tests of the journal. */
#include "journal_load.h"

#include "base/report.h"

#include <string.h>

static uint64_t reports_before;

struct report_search {
    const char *text;
    bool is_found;
};

static void line_match(void *context, int64_t wall_clock_ms, const char *line)
{
    struct report_search *search = context;
    (void)wall_clock_ms;
    if (search != NULL && strstr(line, search->text) != NULL)
        search->is_found = true;
}

bool load_was_reported(const char *text)
{
    struct report_search search = {text, false};
    (void)report_each_kept(reports_before, line_match, &search);
    return search.is_found;
}

int load_setup(void **state)
{
    const struct log_identity identity = {.cluster_id = fixture_id(7),
                                          .directory_id = fixture_id(8)};
    reports_before = report_each_kept(0, line_match, NULL);
    (void)partition_fixture_setup(state);
    struct partition_fixture *f = *state;
    assert_int_equal(OUTSIDE(log_directory_identify(f->directory, &identity)), ERROR_NONE);
    fixture_close(f, true);
    f->journal_bytes = LOAD_JOURNAL_BYTES;
    fixture_open(f);
    return 0;
}

struct partition *load_partition(struct partition_fixture *f, int index)
{
    struct partition *partition = partition_table_find(f->table, slice_of("orders"), index);
    return partition != NULL ? partition : fixture_assign(f, "orders", 1, index);
}

int load_try_round(struct partition_fixture *f, int partitions)
{
    static struct fixture_append appends[LOAD_PARTITIONS_MAX];
    int acknowledged = 0;
    for (int i = 0; i < partitions; i++)
        fixture_append_queue(load_partition(f, i), &appends[i], 1, -1, FIXTURE_WAIT_MS);
    simulated_executor_run_writes(f->events);
    fixture_run(f);
    while (timer_running(&f->table->round_timer)) { /* A round waits for more producers. */
        simulated_executor_run_for(f->events, 1);
        fixture_run(f);
    }
    journal_check(f->table);
    for (int i = 0; i < partitions; i++) {
        assert_int_equal(appends[i].done, 1);
        acknowledged += appends[i].append.error == ERROR_NONE;
        fixture_append_done(&appends[i]);
    }
    return acknowledged;
}

void load_rounds(struct partition_fixture *f, int partitions, int rounds)
{
    for (int i = 0; i < rounds; i++)
        assert_int_equal(load_try_round(f, partitions), partitions);
}

void load_power_cut(struct partition_fixture *f)
{
    simulated_storage_power_off(f->disk);
    fixture_close(f, false);
    simulated_storage_crash_losing_all(f->disk);
    fixture_open(f);
    assert_false(load_was_reported("event=journal_damaged"));
}

void load_expect_durable(struct partition_fixture *f, int partitions, int64_t end)
{
    load_power_cut(f);
    for (int i = 0; i < partitions; i++)
        assert_int_equal(fixture_end(load_partition(f, i)), end);
}

void load_fail(struct partition_fixture *f, unsigned operations, const char *path_part)
{
    struct simulated_fault fault = {operations, path_part, 0, ERROR_STORAGE, false};
    simulated_storage_fail(f->disk, &fault);
}

bool load_has_file(struct partition_fixture *f, const char *path)
{
    uint64_t size;
    return simulated_storage_contents(f->disk, path, &size) != NULL;
}
