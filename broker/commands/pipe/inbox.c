/* SPDX-License-Identifier: Apache-2.0 */
/* The records lie one behind the other, encoded as in a record batch. */
#include "commands/pipe/inbox.h"

#include "base/assertion.h"

struct entry {
    int64_t offset, timestamp;
    size_t position;
    bool has_append_time;
};

enum error inbox_add(struct inbox *inbox, const struct record *record, bool has_append_time)
{
    const struct entry entry = {record->offset, record->timestamp, inbox->bytes.size,
                                has_append_time};
    char *room = text_room(&inbox->bytes, record_size(record, 0, 0));
    text_add_bytes(&inbox->index, &entry, sizeof entry);
    if (room == NULL || inbox->index.failed)
        return ERROR_OUT_OF_MEMORY;
    inbox->bytes.size += record_write((uint8_t *)room, record, 0, 0);
    inbox->count++;
    return ERROR_NONE;
}

static struct entry entry_at(const struct inbox *inbox, uint32_t index)
{
    struct entry entry;
    ASSERT(index < inbox->count);
    memcpy(&entry, inbox->index.bytes + index * sizeof entry, sizeof entry);
    return entry;
}

struct record inbox_record(const struct inbox *inbox, uint32_t index)
{
    struct record record;
    const struct entry entry = entry_at(inbox, index);
    size_t size = record_read((const uint8_t *)inbox->bytes.bytes + entry.position,
                              inbox->bytes.size - entry.position, &record);
    ASSERT(size > 0);
    record.offset = entry.offset;
    record.timestamp = entry.timestamp;
    return record;
}

bool inbox_has_append_time(const struct inbox *inbox, uint32_t index)
{
    return entry_at(inbox, index).has_append_time;
}

void inbox_done(struct inbox *inbox)
{
    text_done(&inbox->bytes);
    text_done(&inbox->index);
    inbox->count = 0;
}
