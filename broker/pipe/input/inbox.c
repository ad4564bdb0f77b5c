/* SPDX-License-Identifier: Apache-2.0 */
/* The records lie one behind the other, encoded as in a record batch. */
#include "pipe/input/inbox.h"

#include "base/assertion.h"

/* Makes room for an entry behind its bytes and its note. The caller fills it in place, because a
 * copy of a struct that was just written field by field stalls the processor. NULL: no memory. */
static struct inbox_entry *entry_add(struct inbox *inbox)
{
    if (inbox->bytes.failed || inbox->notes.failed ||
        inbox->bytes.size + inbox->notes.size > UINT32_MAX ||
        text_room(&inbox->index, sizeof(struct inbox_entry)) == NULL)
        return NULL;
    inbox->index.size += sizeof(struct inbox_entry);
    return inbox_entry(inbox, inbox->count++);
}

enum error inbox_add(struct inbox *inbox, const struct record_place *place,
                     const struct record *record)
{
    char *room = text_room(&inbox->bytes, record_size(record, 0, 0));
    size_t size = room == NULL ? 0 : record_write((uint8_t *)room, record, 0, 0);
    inbox->bytes.size += size;
    struct inbox_entry *entry = entry_add(inbox);
    if (entry == NULL)
        return ERROR_OUT_OF_MEMORY;
    *entry = (struct inbox_entry){.offset = record->offset,
                                  .timestamp = record->timestamp,
                                  .position = (uint32_t)(inbox->bytes.size - size),
                                  .size = (uint32_t)size,
                                  .note_position = (uint32_t)inbox->notes.size,
                                  .partition = place->partition,
                                  .has_append_time = place->has_append_time};
    return ERROR_NONE;
}

struct inbox_entry *inbox_copy(struct inbox *inbox, const struct inbox_entry *other,
                               const void *bytes, const void *note)
{
    text_add_bytes(&inbox->bytes, bytes, other->size);
    text_add_bytes(&inbox->notes, note, other->note_size);
    struct inbox_entry *entry = entry_add(inbox);
    if (entry == NULL)
        return NULL;
    *entry = *other;
    entry->position = (uint32_t)inbox->bytes.size - other->size;
    entry->note_position = (uint32_t)inbox->notes.size - other->note_size;
    return entry;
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

struct inbox_sizes inbox_measure(const struct inbox *inbox)
{
    return (struct inbox_sizes){inbox->bytes.size, inbox->notes.size, inbox->index.size};
}

void inbox_reserve(struct inbox *inbox, const struct inbox_sizes *sizes)
{
    (void)text_reserve(&inbox->bytes, sizes->bytes);
    (void)text_reserve(&inbox->notes, sizes->notes);
    (void)text_reserve(&inbox->index, sizes->index);
}

void inbox_clear(struct inbox *inbox)
{
    inbox->bytes.size = inbox->notes.size = inbox->index.size = inbox->count = 0;
}

void inbox_done(struct inbox *inbox)
{
    text_done(&inbox->bytes);
    text_done(&inbox->notes);
    text_done(&inbox->index);
    inbox->count = 0;
}
