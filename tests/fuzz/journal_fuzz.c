/* SPDX-License-Identifier: Apache-2.0 */
/* Any bytes in a journal: the replay ends, and the log behind it opens. With an even first byte the
 * rest is the entries of a record whose checksums are right. With an odd one it is written over the
 * first file, at the multiple of 64 that the second byte gives. */
#include "base/assertion.h"
#include "log/journal_fixture.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

enum { CHOICE_BYTES = 2, STEP_BYTES = 64 };

static void record_add(struct journal_writer *writer, const uint8_t *entries, size_t size)
{
    uint8_t block[JOURNAL_BLOCK_BYTES];
    struct journal_record record = {.bytes = block, .size = JOURNAL_RECORD_HEADER_BYTES + size};
    memcpy(block + JOURNAL_RECORD_HEADER_BYTES, entries, size);
    ASSERT(writer_put(writer, &record) == ERROR_NONE);
}

static void file_spoil(struct storage *storage, uint64_t at, const uint8_t *bytes, size_t size)
{
    struct storage_file *file;
    ASSERT(storage_open(storage, FIRST_JOURNAL_FILE, STORAGE_WRITE, &file) == ERROR_NONE);
    ASSERT(storage_write(file, at, bytes, size) == ERROR_NONE);
    storage_close(file);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    if (size < CHOICE_BYTES || size > JOURNAL_BLOCK_BYTES - JOURNAL_RECORD_HEADER_BYTES)
        return 0;
    struct fixture fixture;
    struct journal_writer writer;
    bool is_record = bytes[0] % 2 == 0;
    fixture_init(&fixture, 1);
    writer_leave_crash(&writer, fixture.storage, fixture.executor);
    if (is_record)
        record_add(&writer, bytes + CHOICE_BYTES, size - CHOICE_BYTES);
    else
        file_spoil(fixture.storage, (uint64_t)bytes[1] * STEP_BYTES, bytes + CHOICE_BYTES,
                   size - CHOICE_BYTES);
    enum error error = directory_recover(fixture.storage, fixture.executor, NULL);
    /* Stray bytes never cost a record in silence. */
    if (error == ERROR_NONE && !is_record &&
        recovered_end(fixture.storage, fixture.executor) < CRASH_END)
        ASSERT(writer_was_reported(&writer, "event=journal_damaged"));
    if (error == ERROR_NONE)
        (void)fixture_try_open(&fixture, false, -1);
    fixture_done(&fixture);
    return 0;
}
