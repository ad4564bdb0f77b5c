/* SPDX-License-Identifier: Apache-2.0 */
/* Writing and recovering a log where the kernel claims pages of 4, 16 and 64 KiB. */
#include "base/lost_pages.h"
#include "base/page_size.h"
#include "base/tree_removal.h"
#include "log/journal_fixture.h"
#include "tests/test.h"

#include <fcntl.h>
#include <stdlib.h>

enum { LOST_COUNT = 3, LOST_APART_BYTES = 2 << 20 };

static int page = 4096;
static bool is_dropped[LOST_COUNT];

int fake_page_size(void) __asm__("getpagesize");
int fake_advice(int descriptor, size_t at, size_t size, int advice) __asm__("posix_fadvise64");

int fake_page_size(void)
{
    return page;
}

/* Each folio is as large as it can be, and is dropped only as a whole. The disk has zeros. */
int fake_advice(int descriptor, size_t at, size_t size, int advice)
{
    assert_int_equal(advice, POSIX_FADV_DONTNEED);
    for (size_t i = 0; i < LOST_COUNT; i++) {
        size_t lost = i * LOST_APART_BYTES, folio = lost - lost % huge_page_bytes();
        if (!is_dropped[i] && at <= folio && at + size >= folio + huge_page_bytes()) {
            assert_int_equal(pwrite(descriptor, "", 1, (off_t)lost), 1);
            is_dropped[i] = true;
        }
    }
    return 0;
}

/* The first byte is a zero, so that the difference is not at the start of a large folio. */
TEST(the_pages_of_a_failed_sync_are_written_again)
{
    char root[] = "/tmp/topicfs-pages-XXXXXX";
    struct storage *storage;
    struct storage_file *file;
    assert_non_null(mkdtemp(root));
    int directory = open(root, O_RDONLY);
    lost_pages_mark(directory);
    assert_int_equal(close(directory), 0);
    assert_int_equal(storage_directory_open(root, &storage), ERROR_NONE);
    assert_int_equal(storage_open(storage, "a", STORAGE_WRITE | STORAGE_CREATE, &file), ERROR_NONE);
    for (size_t i = 0; i < LOST_COUNT; i++) {
        assert_int_equal(storage_write(file, i * LOST_APART_BYTES, &(char){(char)i}, 1),
                         ERROR_NONE);
        is_dropped[i] = false;
    }
    assert_int_equal(lost_pages_rewrite(file, "a", 0, (LOST_COUNT - 1) * LOST_APART_BYTES + 1),
                     ERROR_NONE);
    for (size_t i = 0, size; i < LOST_COUNT; i++) {
        uint8_t byte;
        assert_true(is_dropped[i]);
        assert_int_equal(storage_read(file, i * LOST_APART_BYTES, &byte, 1, &size), ERROR_NONE);
        assert_int_equal(byte, i);
    }
    storage_close(file);
    storage_directory_close(storage);
    assert_int_equal(tree_remove(AT_FDCWD, root), ERROR_NONE);
}

static void append_bytes(struct log *log, int64_t bytes)
{
    for (int64_t end = log_size_bytes(log) + bytes; log_size_bytes(log) < end;)
        fixture_append(log, 1, 0);
}

TEST(a_range_is_written_up_to_the_end_of_a_page)
{
    struct fixture fixture;
    struct log_sync sync = {0};
    fixture_init(&fixture, 1);
    fixture_open(&fixture, false, -1);
    append_bytes(fixture.log, page + page / 2);
    assert_true(log_sync_begin_range(fixture.log, UINT32_MAX, &sync));
    assert_int_equal(sync.range_at + sync.range_size, page);
    log_sync_run(&sync);
    assert_int_equal(log_sync_end(fixture.log, &sync), ERROR_NONE);
    fixture_done(&fixture);
}

TEST(a_replay_writes_each_page_once)
{
    struct fixture fixture;
    struct journal_writer writer;
    bool is_damaged;
    fixture_init(&fixture, 1);
    assert_int_equal(writer_begin(&writer, fixture.storage), ERROR_NONE);
    fixture_open(&fixture, false, -1);
    assert_int_equal(log_give_ticket(fixture.log, WRITER_TICKET), ERROR_NONE);
    for (int i = 0; i < WRITER_FILES * WRITER_RECORDS_PER_FILE; i++) {
        append_bytes(fixture.log, 1500);
        assert_int_equal(writer_commit(&writer, fixture.log), ERROR_NONE);
    }
    int64_t end = log_end_offset(fixture.log), size = log_size_bytes(fixture.log);
    simulated_storage_crash_losing_all(fixture.disk);
    uint64_t before = simulated_storage_counters(fixture.disk).writes;
    assert_int_equal(journal_replay(fixture.storage, fixture.storage, &writer.mark, NULL, NULL,
                                    &is_damaged, NULL),
                     ERROR_NONE);
    assert_int_equal(simulated_storage_counters(fixture.disk).writes - before,
                     (size + page - 1) / page);
    assert_int_equal(recovered_end(fixture.storage, fixture.executor), end);
    fixture_done(&fixture);
}

int main(void)
{
    int failed = 0;
    for (; page <= 64 << 10; page *= 4)
        failed += tests_run(NULL, NULL);
    return failed;
}
