/* SPDX-License-Identifier: Apache-2.0 */
/* The journal's bytes on disk, for the code that writes them and the code that replays them. */
#ifndef BROKER_LOG_JOURNAL_FORMAT_H
#define BROKER_LOG_JOURNAL_FORMAT_H

#include "log/file_name.h"
#include "log/journal/journal.h"

#define JOURNAL_FILE_PREFIX "topicfs.journal."
#define JOURNAL_MAGIC "TFSJRNL1"
#define JOURNAL_ADVICE "see FILES in topicfs(1)"

/* Positions of fields. Each header ends with the CRC-32C of the fields before it. */
enum { FILE_ID_AT = 8, FILE_INDEX_AT = 16, FILE_SIZE_AT = 20, FILE_CRC_AT = 24 };
/* The head follows the file header. It has its own CRC-32C, because earlier releases wrote none. */
enum { HEAD_FILE_AT = 28, HEAD_SEQUENCE_AT = 32, HEAD_CRC_AT = 40 };
enum {
    RECORD_SEQUENCE_AT = 8,
    RECORD_LIVE_FROM_AT = 16,
    RECORD_SIZE_AT = 24,
    RECORD_BODY_CRC_AT = 28,
    RECORD_CRC_AT = 32,
};
enum {
    ENTRY_BASE_OFFSET_AT = 8,
    ENTRY_POSITION_AT = 16,
    ENTRY_SIZE_AT = 20,
    ENTRY_NAME_SIZE_AT = 24,
    ENTRY_HEADER_BYTES = 26,
};

enum { JOURNAL_OPEN_FLAGS = STORAGE_WRITE | STORAGE_ONE_OF_MANY | STORAGE_UNCACHED };

void journal_file_name(uint32_t index, char ret_name[FILE_PATH_BYTES]);

bool journal_header_is_sound(const uint8_t *header, size_t size);
/* Takes a sound header. False: the head is damaged, or an earlier release wrote the file. */
bool journal_head_parse(const uint8_t *header, struct journal_head *ret_head);
/* The header is not synced. */
enum error journal_header_write(struct storage_file *file, struct journal_header header);

/* 0 when the directory has none. MALFORMED: it has rotted. */
enum error journal_ticket_read(struct storage *storage, const char *directory,
                               uint64_t *ret_ticket);

#endif
