/* SPDX-License-Identifier: Apache-2.0 */
/* Writes inputs for journal_fuzz into the directory named by its argument: a record's entries, and
 * the beginnings of a file and of a record. */
#include "base/byteorder.h"
#include "log/journal_fixture.h"

#include <limits.h>
#include <stdio.h>

static bool seed_write(const char *directory, uint8_t kind, uint8_t step, struct slice bytes)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/journal-%u-%u", directory, kind, step);
    FILE *file = fopen(path, "wb");
    if (file == NULL)
        return false;
    bool is_written = fputc(kind, file) != EOF && fputc(step, file) != EOF &&
                      fwrite(bytes.data, 1, bytes.size, file) == bytes.size;
    return fclose(file) == 0 && is_written;
}

int main(int argc, char **argv)
{
    if (argc != 2)
        return 2;
    struct fixture fixture;
    struct journal_writer writer;
    uint64_t size;
    fixture_init(&fixture, 1);
    writer_leave_crash(&writer, fixture.storage, fixture.executor);
    const uint8_t *file = simulated_storage_contents(fixture.disk, FIRST_JOURNAL_FILE, &size);
    const uint8_t *record = file + JOURNAL_BLOCK_BYTES;
    struct slice entries =
        slice_from(record + JOURNAL_RECORD_HEADER_BYTES, load_be32(record + RECORD_SIZE_AT));
    bool is_written = seed_write(argv[1], 0, 0, entries) &&
                      seed_write(argv[1], 1, 0, slice_from(file, FILE_CRC_AT + 4)) &&
                      seed_write(argv[1], 1, 128, slice_from(record, JOURNAL_RECORD_HEADER_BYTES));
    fixture_done(&fixture);
    return is_written ? 0 : 1;
}
