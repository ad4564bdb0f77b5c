/* SPDX-License-Identifier: Apache-2.0 */
/* The copy of a log's tail is whole when the call succeeds, whatever fails or crashes. */
#include "base/memory.h"
#include "log/fixture.h"
#include "log/set_aside.h"
#include "sim/sweep.h"
#include "tests/test.h"

enum { BATCHES = 30, RECORDS = 3, FROM = 31 };

static const char copy_path[] = "set-aside/orders-3/77/00000000000000000030.log";

static enum error open_log(struct storage *storage, struct simulated_executor *time, bool clean,
                           struct log **ret_log)
{
    struct log_config config = fixture_config();
    config.segment_bytes = 1000;
    return fixture_open_on(storage, simulated_executor_seam(time), &config, clean, -1, ret_log);
}

static void prepare(struct storage *storage, void *context)
{
    struct log *log;
    assert_int_equal(open_log(storage, context, false, &log), ERROR_NONE);
    for (int i = 0; i < BATCHES; i++)
        fixture_append(log, RECORDS, 1);
    assert_int_equal(fixture_sync(log), ERROR_NONE);
    log_close(log, true);
}

static enum error copy(struct storage *storage, void *context)
{
    struct log *log;
    char path[SET_ASIDE_PATH_BYTES];
    enum error error = open_log(storage, context, true, &log);
    if (error != ERROR_NONE)
        return error;
    error = set_aside_tail(log, FROM, 77, path);
    if (error == ERROR_NONE)
        assert_string_equal(path, copy_path);
    log_close(log, false);
    return error;
}

static void check_copy(struct storage *storage, void *context, enum error got)
{
    (void)context;
    char *text;
    size_t size;
    if (got != ERROR_NONE)
        return;
    assert_int_equal(storage_read_whole(storage, copy_path, 1 << 20, &text, &size), ERROR_NONE);
    int64_t next = FROM - FROM % RECORDS;
    struct batch_header header;
    for (size_t at = 0; at < size; at += header.size) {
        const uint8_t *bytes = (const uint8_t *)text + at;
        assert_int_equal(batch_header_read(bytes, size - at, &header), ERROR_NONE);
        assert_true(batch_crc_valid(bytes, header.size));
        assert_int_equal(header.base_offset, next);
        next += RECORDS;
    }
    assert_int_equal(next, BATCHES * RECORDS);
    memory_free(text);
}

TEST(the_tail_is_copied_over_several_segments)
{
    struct fixture f;
    fixture_init(&f, 1);
    bool any = true;
    prepare(f.storage, f.time);
    assert_int_equal(set_aside_look(f.storage, &any), ERROR_NONE);
    assert_false(any);

    assert_int_equal(copy(f.storage, f.time), ERROR_NONE);
    simulated_storage_crash_losing_all(f.disk);

    check_copy(f.storage, NULL, ERROR_NONE);
    assert_int_equal(set_aside_look(f.storage, &any), ERROR_NONE);
    assert_true(any);
    /* A second copy of the same name does not replace the first. */
    assert_int_equal(copy(f.storage, f.time), ERROR_EXISTS);
    check_copy(f.storage, NULL, ERROR_NONE);
    fixture_done(&f);
}

TEST(no_fault_passes_for_a_whole_copy)
{
    struct simulated_executor *time = simulated_executor_new(5, NULL);
    /* Opening a log survives the loss of an index. */
    struct sweep sweep = {.prepare = prepare,
                          .scenario = copy,
                          .check = check_copy,
                          .context = time,
                          .may_succeed = true};
    assert_true(sweep_faults(&sweep) > 10);
    assert_true(sweep_memory(&sweep) > 5);
    assert_true(sweep_crashes(&sweep, 3) > 10);
    simulated_executor_free(time);
}
