/* SPDX-License-Identifier: Apache-2.0 */
/* The records lie one behind the other, encoded as in a record batch. */
#include "pipe/input/inbox.h"

#include "base/assertion.h"

/* The entry's bytes and its note are the last ones. */
static enum error entry_add(struct inbox *inbox, struct inbox_entry entry)
{
    if (inbox->bytes.failed || inbox->notes.failed ||
        inbox->bytes.size + inbox->notes.size > UINT32_MAX ||
        text_room(&inbox->index, sizeof entry) == NULL)
        return ERROR_OUT_OF_MEMORY;
    entry.position = (uint32_t)inbox->bytes.size - entry.size;
    entry.note_position = (uint32_t)inbox->notes.size - entry.note_size;
    inbox->index.size += sizeof entry;
    *inbox_entry(inbox, inbox->count++) = entry;
    return ERROR_NONE;
}

enum error inbox_add(struct inbox *inbox, const struct record_place *place,
                     const struct record *record)
{
    char *room = text_room(&inbox->bytes, record_size(record, 0, 0));
    size_t size = room == NULL ? 0 : record_write((uint8_t *)room, record, 0, 0);
    inbox->bytes.size += size;
    return entry_add(inbox, (struct inbox_entry){.offset = record->offset,
                                                 .timestamp = record->timestamp,
                                                 .size = (uint32_t)size,
                                                 .partition = place->partition,
                                                 .has_append_time = place->has_append_time});
}

enum error inbox_copy(struct inbox *inbox, struct inbox_entry entry, const void *bytes,
                      const void *note)
{
    text_add_bytes(&inbox->bytes, bytes, entry.size);
    text_add_bytes(&inbox->notes, note, entry.note_size);
    return entry_add(inbox, entry);
}

struct inbox_entry *inbox_entry(const struct inbox *inbox, uint32_t index)
{
    void *entries = inbox->index.bytes;
    ASSERT(index < inbox->count);
    return (struct inbox_entry *)entries + index;
}

struct record inbox_record(const struct inbox *inbox, uint32_t index)
{
    struct record record;
    const struct inbox_entry *entry = inbox_entry(inbox, index);
    size_t size = record_read((const uint8_t *)inbox->bytes.bytes + entry->position,
                              inbox->bytes.size - entry->position, &record);
    ASSERT(size == entry->size);
    record.offset = entry->offset;
    record.timestamp = entry->timestamp;
    return record;
}

struct slice inbox_note(const struct inbox *inbox, uint32_t index)
{
    const struct inbox_entry *entry = inbox_entry(inbox, index);
    return entry->note_size == 0
               ? SLICE_EMPTY
               : slice_from(inbox->notes.bytes + entry->note_position, entry->note_size);
}

void inbox_done(struct inbox *inbox)
{
    text_done(&inbox->bytes);
    text_done(&inbox->notes);
    text_done(&inbox->index);
    inbox->count = 0;
}
