/* SPDX-License-Identifier: Apache-2.0 */
/* Writing a journal by hand, and looking at what a replay made of it. */
#include "log/journal_fixture.h"

#include "base/report.h"
#include "log/properties.h"

#include <inttypes.h>
#include <stdio.h>

enum error writer_begin(struct journal_writer *writer, struct storage *storage)
{
    static uint64_t ids; /* Reports about one journal come once a second at most. */
    const struct log_identity identity = {.cluster_id = {{1}}, .node_id = 1, .directory_id = {{2}}};
    *writer = (struct journal_writer){storage, {random_mix(++ids) | 1, WRITER_FILES}, 0, 1};
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; error == ERROR_NONE && i < WRITER_FILES; i++) {
        struct storage_file *file = NULL;
        error = journal_file_make(storage,
                                  (struct journal_header){writer->mark.id, i, WRITER_FILE_BYTES}, 0,
                                  WRITER_FILE_BYTES, &file);
        storage_close(file);
    }
    return error == ERROR_NONE ? properties_store(storage, &identity, &writer->mark) : error;
}

enum error writer_put(struct journal_writer *writer, struct journal_record *record)
{
    char name[FILE_PATH_BYTES];
    struct storage_file *file = NULL;
    uint64_t block = 1 + writer->sequence % WRITER_RECORDS_PER_FILE;
    struct journal_head head = {
        (uint32_t)(writer->sequence / WRITER_RECORDS_PER_FILE % WRITER_FILES), writer->sequence};
    journal_file_name(head.file, name);
    record->id = writer->mark.id;
    record->sequence = ++writer->sequence;
    record->live_from = writer->live_from;
    enum error error = storage_open(writer->storage, name, STORAGE_WRITE, &file);
    if (error == ERROR_NONE && block == 2)
        error = journal_head_store(writer->storage, record->id, WRITER_FILE_BYTES, head);
    if (error == ERROR_NONE)
        error = journal_record_write(record, file, block * JOURNAL_BLOCK_BYTES);
    storage_close(file);
    return error;
}

enum error writer_commit(struct journal_writer *writer, struct log *log)
{
    uint8_t bytes[JOURNAL_BLOCK_BYTES];
    struct journal_record record = {.bytes = bytes, .size = JOURNAL_RECORD_HEADER_BYTES};
    struct journal_entry entry;
    assert_true(log_journal_qualifies(log));
    assert_true(log_journal_begin(log, sizeof bytes / 2, &entry));
    journal_record_add(&record, &entry);
    enum error error = entry.error == ERROR_NONE ? writer_put(writer, &record) : entry.error;
    log_journal_end(error == ERROR_NONE ? log : NULL, &entry);
    return error;
}

enum error log_give_ticket(struct log *log, uint64_t ticket)
{
    struct log_sync sync = {0};
    enum error error = fixture_try_append(log, 1, 0);
    if (error == ERROR_NONE)
        error = fixture_sync(log);
    if (error == ERROR_NONE)
        error = fixture_try_append(log, 1, 0);
    if (error != ERROR_NONE)
        return error;
    assert_true(log_sync_begin(log, &sync));
    log_sync_add_ticket(&sync, ticket);
    log_sync_run(&sync);
    return log_sync_end(log, &sync);
}

static struct log *log_of(struct storage *storage, struct executor *executor)
{
    struct log_config config = fixture_config();
    struct log *log;
    assert_int_equal(fixture_open_on(storage, executor, &config, false, -1, &log), ERROR_NONE);
    return log;
}

void writer_leave_crash(struct journal_writer *writer, struct storage *storage,
                        struct executor *executor)
{
    assert_int_equal(writer_begin(writer, storage), ERROR_NONE);
    struct log *log = log_of(storage, executor);
    assert_int_equal(log_give_ticket(log, WRITER_TICKET), ERROR_NONE);
    int64_t synced_bytes = log_size_bytes(log);
    for (int i = 0; i < CRASH_JOURNALED; i++) {
        fixture_append(log, 1, 0);
        assert_int_equal(writer_commit(writer, log), ERROR_NONE);
    }
    log_discard(log);
    file_resize(storage, FIRST_SEGMENT, (uint64_t)synced_bytes);
}

enum error directory_recover(struct storage *storage, struct executor *executor,
                             struct failure *failure)
{
    struct log_directory *directory;
    enum error error = log_directory_open(storage, NULL, NULL, executor, &directory, failure);
    if (error == ERROR_NONE)
        log_directory_close(directory);
    return error;
}

int64_t recovered_end(struct storage *storage, struct executor *executor)
{
    struct log *log = log_of(storage, executor);
    assert_true(log_damage(log).offset < 0);
    int64_t end = fixture_verify(log, log_start_offset(log));
    log_discard(log);
    return end;
}

struct report_search {
    char text[REPORT_LINE_BYTES];
    const char *event;
    bool is_found;
};

static void line_match(void *context, int64_t wall_clock_ms, const char *line)
{
    struct report_search *search = context;
    (void)wall_clock_ms;
    if (strstr(line, search->text) != NULL && strstr(line, search->event) != NULL)
        search->is_found = true;
}

bool writer_was_reported(const struct journal_writer *writer, const char *event)
{
    struct report_search search = {.event = event};
    (void)snprintf(search.text, sizeof search.text, "journal=%016" PRIx64, writer->mark.id);
    (void)report_each_kept(0, line_match, &search);
    return search.is_found;
}

bool file_exists(struct storage *storage, const char *path)
{
    struct storage_file *file = NULL;
    enum error error = storage_open(storage, path, STORAGE_READ, &file);
    storage_close(file);
    return error == ERROR_NONE;
}

void file_resize(struct storage *storage, const char *path, uint64_t size)
{
    struct storage_file *file;
    assert_int_equal(storage_open(storage, path, STORAGE_WRITE, &file), ERROR_NONE);
    assert_int_equal(storage_truncate(file, size), ERROR_NONE);
    assert_int_equal(storage_sync(file), ERROR_NONE);
    storage_close(file);
}
