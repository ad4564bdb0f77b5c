/* SPDX-License-Identifier: Apache-2.0 */
/* The witness is one line in hexadecimal: id, sequence, and the CRC-32C of the text before it. */
#include "log/journal/journal.h"

#include "base/byteorder.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "log/journal/format.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { WITNESS_CRC_AT = 34, WITNESS_BYTES = WITNESS_CRC_AT + 9 };

static void witness_format(struct journal_witness witness, char ret_text[WITNESS_BYTES + 1])
{
    (void)snprintf(ret_text, WITNESS_BYTES + 1, "%016" PRIx64 " %016" PRIx64 " ", witness.id,
                   witness.sequence);
    (void)snprintf(ret_text + WITNESS_CRC_AT, WITNESS_BYTES + 1 - WITNESS_CRC_AT, "%08" PRIx32 "\n",
                   crc32c(0, ret_text, WITNESS_CRC_AT));
}

enum error journal_witness_store(struct storage *storage, struct journal_witness witness)
{
    char text[WITNESS_BYTES + 1];
    witness_format(witness, text);
    return storage_write_whole(storage, JOURNAL_WITNESS_NAME, text, WITNESS_BYTES);
}

enum error journal_witness_read(struct storage *storage, struct journal_witness *ret_witness,
                                struct failure *failure)
{
    char expected[WITNESS_BYTES + 1], *text;
    size_t size;
    *ret_witness = (struct journal_witness){0};
    enum error error =
        storage_read_whole(storage, JOURNAL_WITNESS_NAME, WITNESS_BYTES, &text, &size);
    if (error == ERROR_NONE) {
        int count =
            sscanf(text, "%16" SCNx64 " %16" SCNx64, &ret_witness->id, &ret_witness->sequence);
        witness_format(*ret_witness, expected);
        error = count == 2 && strcmp(text, expected) == 0 ? ERROR_NONE : ERROR_MALFORMED;
        memory_free(text);
    }
    if (error == ERROR_NONE || error == ERROR_NOT_FOUND)
        return ERROR_NONE;
    return failure_because(failure, error, JOURNAL_WITNESS_NAME ": %s: " JOURNAL_ADVICE,
                           error_text(error));
}

struct disk_check {
    struct storage *disk;
    uint64_t id;
    struct journal_witness witness;
    bool has_files;
    enum error error;
};

/* A file without a sound header was being made, or the replay reports it. */
static void file_check(void *context, const struct storage_entry *entry)
{
    struct disk_check *check = context;
    struct storage_file *file = NULL;
    uint8_t header[JOURNAL_BLOCK_BYTES];
    size_t size = 0;
    if (check->error != ERROR_NONE ||
        strncmp(entry->name, JOURNAL_FILE_PREFIX, strlen(JOURNAL_FILE_PREFIX)) != 0)
        return;
    check->has_files = true;
    check->error = storage_open(check->disk, entry->name, STORAGE_READ, &file);
    if (check->error == ERROR_NONE)
        check->error = storage_read(file, 0, header, sizeof header, &size);
    storage_close(file);
    if (check->error != ERROR_NONE || !journal_header_is_sound(header, size))
        return;
    uint64_t id = load_be64(header + FILE_ID_AT);
    if (id != check->id && id != check->witness.id)
        check->error = ERROR_EXISTS;
}

enum error journal_disk_check(struct storage *storage, struct storage *disk, uint64_t id,
                              bool *ret_has_files, struct failure *failure)
{
    struct disk_check check = {.disk = disk, .id = id};
    enum error error = journal_witness_read(storage, &check.witness, failure);
    if (error != ERROR_NONE)
        return error;
    error = storage_list(disk, "", file_check, &check);
    if (error == ERROR_NONE)
        error = check.error;
    *ret_has_files = check.has_files;
    if (error == ERROR_EXISTS)
        return failure_because(
            failure, error,
            "topicfs.journal.dir has the journal of another node or run: " JOURNAL_ADVICE);
    return error == ERROR_NONE ? error : failure_at(failure, error, "read topicfs.journal.dir");
}
