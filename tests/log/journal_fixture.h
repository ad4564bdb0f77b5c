/* SPDX-License-Identifier: Apache-2.0 */
/* A journal of two files that a test writes by hand, for the log of FIXTURE_DIRECTORY. */
#ifndef TESTS_LOG_JOURNAL_FIXTURE_H
#define TESTS_LOG_JOURNAL_FIXTURE_H

#include "log/fixture.h"
#include "log/journal/format.h"

#define FIRST_SEGMENT FIXTURE_DIRECTORY "/00000000000000000000.log"
#define FIRST_JOURNAL_FILE JOURNAL_FILE_PREFIX "0"
#define SECOND_JOURNAL_FILE JOURNAL_FILE_PREFIX "1"
#define TICKET_PATH FIXTURE_DIRECTORY "/" TICKET_FILE_NAME

enum {
    WRITER_FILES = 2,
    WRITER_RECORDS_PER_FILE = 3,
    WRITER_FILE_BYTES = (WRITER_RECORDS_PER_FILE + 1) * JOURNAL_BLOCK_BYTES,
    WRITER_TICKET = 0x71,
    /* The log of writer_leave_crash has one record a batch. */
    CRASH_IN_PLACE = 2,
    CRASH_JOURNALED = 5,
    CRASH_END = CRASH_IN_PLACE + CRASH_JOURNALED,
};

struct journal_writer {
    struct storage *storage;
    struct journal_mark mark;
    uint64_t sequence; /* Of the last record. Each takes one block, in a ring. */
    uint64_t live_from;
};

/* Makes the files, and names them in meta.properties. Each journal gets another id. */
enum error writer_begin(struct journal_writer *writer, struct storage *storage);

/* Writes the next record, of which `record` has the bytes and the size. */
enum error writer_put(struct journal_writer *writer, struct journal_record *record);

/* Makes the log's new bytes durable with one record. */
enum error writer_commit(struct journal_writer *writer, struct log *log);

/* Appends two records and syncs each in place; the log has the ticket then. */
enum error log_give_ticket(struct log *log, uint64_t ticket);

/* Leaves what a power cut would: the segment has only the records that were synced in place. */
void writer_leave_crash(struct journal_writer *writer, struct storage *storage,
                        struct executor *executor);

/* Opens and closes the data directory, which replays the journal. */
enum error directory_recover(struct storage *storage, struct executor *executor,
                             struct failure *failure);

/* Opens the log, checks its records, and returns its end. */
int64_t recovered_end(struct storage *storage, struct executor *executor);

bool writer_was_reported(const struct journal_writer *writer, const char *event);
bool file_exists(struct storage *storage, const char *path);
void file_resize(struct storage *storage, const char *path, uint64_t size);

#endif
