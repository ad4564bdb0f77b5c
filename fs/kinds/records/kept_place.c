/* SPDX-License-Identifier: Apache-2.0 */
/* Saves the places of readers, and resumes at them. */
#include "fs/kinds/records/kept_place.h"

#include "fs/kinds/records/partition_read.h"

enum { STEP_BACK_BYTES = TEXT_TRAIL_BYTES / 2 };

static const enum kept_kind slot_kinds[2] = {KEPT_PLACE, KEPT_OTHER_PLACE};

static bool has_format(const struct open_file *file)
{
    return file->inode->class->format != NULL;
}

static int latest_of(const struct kept_places *places)
{
    return places->slots[1].saved.sequence > places->slots[0].saved.sequence;
}

static struct mark mark_of(const struct kept_place *place)
{
    return (struct mark){place->position, place->text, place->offset};
}

static bool slot_has(const struct place_slot *slot, uint64_t position)
{
    return slot->saved.sequence != 0 && position >= slot->begin && position <= slot->saved.position;
}

/* ---- saving ---- */

static void slot_put(struct kept *kept, const struct open_file *file, int index)
{
    uint8_t given[TEXT_TRAIL_BYTES];
    const struct text_reader *reader = &partition_file_of(file)->reader;
    const struct place_slot *slot = &partition_file_of(file)->places.slots[index];
    const struct ledger_key key = {slot_kinds[index], file->kernel_number};
    size_t size = (size_t)(reader->next_position - slot->begin);
    size_t copied = text_trail_copy(&reader->trail, slot->begin, given, size);
    ASSERT(copied == size);
    kept_begin(kept);
    kept_put_with(kept, slot_kinds[index], key.id, &slot->saved, sizeof slot->saved,
                  slice_from(given, size));
    if (reader->newline_due)
        ledger_add(kept_ledger(kept), key, reader->value);
    if (reader->newline_due && !has_format(file))
        ledger_add(kept_ledger(kept), key, slice_of("\n"));
    kept_end(kept);
}

/* The first byte to save: as far before `end` as a program may step back, if the trail has it. */
static uint64_t bytes_begin(const struct text_reader *reader, uint64_t end)
{
    uint64_t begin = end > STEP_BACK_BYTES ? end - STEP_BACK_BYTES : 0;
    if (reader->trail.end != reader->next_position || begin > reader->next_position)
        return reader->next_position;
    return begin > reader->trail.begin ? begin : reader->trail.begin;
}

void kept_place_save(struct tree *tree, struct open_file *file, uint64_t begin, uint64_t end)
{
    struct mark mark;
    const struct text_reader *reader = &partition_file_of(file)->reader;
    struct kept_places *places = &partition_file_of(file)->places;
    if (tree->kept == NULL || !text_reader_mark(reader, has_format(file), &mark) ||
        mark.offset < 0 || reader->is_seeking || reader->measures ||
        (has_format(file) && reader->output_position != reader->next_position))
        return;
    int index = latest_of(places);
    const struct place_slot *latest = &places->slots[index];
    if (latest->saved.offset == mark.offset && latest->saved.position == mark.position &&
        slot_has(latest, bytes_begin(reader, end)) && reader->newline_due)
        return; /* A long record is saved once, however many reads it takes. */
    const struct kept_place place = {.size = sizeof place,
                                     .has_own_positions = reader->marked_position == UINT64_MAX,
                                     .sequence = latest->saved.sequence + 1,
                                     .position = mark.position,
                                     .text = mark.text,
                                     .offset = mark.offset,
                                     .read_from = begin,
                                     .read_to = reader->next_position};
    if (latest->begin <= begin) /* It has to stay, in case this read is asked again. */
        index = !index;
    places->slots[index].saved = place;
    places->slots[index].begin = bytes_begin(reader, end);
    slot_put(tree->kept, file, index);
}

void kept_count_save(struct tree *tree, const struct inode *inode)
{
    struct marks *marks = records_of(inode)->marks;
    uint64_t base = inode_text_base(inode);
    struct mark last = {.offset = -1};
    if (!inode->is_kept)
        return;
    marks_find(marks, base, TEXT_POSITION_MAX, &last);
    const struct kept_count count = {.size = sizeof count,
                                     .text_base = base,
                                     .position = last.position,
                                     .text = last.text,
                                     .offset = last.offset,
                                     .reach = marks_end_of(marks, base).size};
    kept_put(tree->kept, KEPT_COUNT, inode->kernel_number, &count, sizeof count);
}

/* ---- resuming ---- */

/* Returns the place's bytes. Its sequence is 0 if there is no such place. */
static struct slice place_read(struct tree *tree, uint64_t file_number, int index,
                               struct kept_place *ret_place)
{
    struct slice value = kept_left(tree->kept, slot_kinds[index], file_number);
    struct slice bytes = kept_read(value, ret_place, sizeof *ret_place);
    if (!slice_is_null(bytes) && bytes.size <= ret_place->position &&
        ret_place->position - ret_place->read_to <= bytes.size)
        return bytes;
    *ret_place = (struct kept_place){0};
    return SLICE_EMPTY;
}

bool kept_place_left(struct tree *tree, uint64_t file_number, struct mark *ret_mark)
{
    struct kept_places places = {0};
    for (int i = 0; i < 2; i++)
        (void)place_read(tree, file_number, i, &places.slots[i].saved);
    const struct kept_place *latest = &places.slots[latest_of(&places)].saved;
    *ret_mark = mark_of(latest);
    return latest->sequence != 0;
}

static void count_resume(struct tree *tree, struct open_file *file, const struct kept_place *place)
{
    struct kept_count count;
    struct inode_records *records = records_of(file->inode);
    uint64_t base = inode_text_base(file->inode);
    struct slice value = kept_left(tree->kept, KEPT_COUNT, file->inode->kernel_number);
    if (records->marks == NULL)
        records->marks = marks_new();
    if (!file->keeps_positions || base != partition_file_of(file)->text_base)
        return;
    if (!slice_is_null(kept_read(value, &count, sizeof count)) && count.text_base == base) {
        marks_add(records->marks, base, count.offset,
                  &(struct mark){count.position, count.text, count.offset});
        (void)marks_reach(records->marks, base, count.reach);
    }
    const struct mark mark = mark_of(place);
    if (!place->has_own_positions)
        marks_add(records->marks, base, mark.offset, &mark);
    partition_file_counted(file->inode, marks_reach(records->marks, base, mark.position));
    kept_count_save(tree, file->inode);
}

static enum error reader_put(struct tree *tree, struct open_file *file,
                             const struct place_slot *slot, uint64_t position)
{
    struct text_reader *reader = &partition_file_of(file)->reader;
    const struct mark mark = mark_of(&slot->saved);
    enum error error = text_reader_resume(
        reader, has_format(file), &mark, slice_from(slot->bytes.bytes, slot->bytes.size), position);
    if (slot->saved.has_own_positions)
        reader->marked_position = UINT64_MAX;
    read_size_note(tree, file);
    return error;
}

enum error kept_place_resume(struct tree *tree, struct open_file *file)
{
    struct partition_file *state = partition_file_of(file);
    for (int i = 0; i < 2; i++) {
        struct place_slot *slot = &state->places.slots[i];
        struct slice bytes = place_read(tree, file->kernel_number, i, &slot->saved);
        if (slot->saved.sequence == 0)
            continue;
        slot->saved.size = sizeof slot->saved;
        slot->begin = slot->saved.position - bytes.size;
        text_add_bytes(&slot->bytes, bytes.data, bytes.size);
        if (slot->bytes.failed)
            return ERROR_OUT_OF_MEMORY;
        kept_put_with(tree->kept, slot_kinds[i], file->kernel_number, &slot->saved,
                      sizeof slot->saved, bytes);
    }
    const struct place_slot *latest = &state->places.slots[latest_of(&state->places)];
    if (has_format(file))
        count_resume(tree, file, &latest->saved);
    if (latest->saved.sequence == 0)
        return ERROR_NONE;
    state->places.awaits_read = true;
    state->read_from = latest->saved.read_from;
    /* A place without bytes before it may be that of a reader that has not read yet. */
    state->read_to = latest->begin < latest->saved.read_to ? latest->saved.read_to : 0;
    return reader_put(tree, file, latest, latest->saved.read_to); /* poll(2) needs a place too. */
}

static void bytes_free(struct kept_places *places)
{
    places->awaits_read = false;
    text_done(&places->slots[0].bytes);
    text_done(&places->slots[1].bytes);
}

/* NULL: the program has sought another position. */
static const struct place_slot *slot_for(const struct kept_places *places, uint64_t position)
{
    const struct place_slot *latest = &places->slots[latest_of(places)];
    const struct place_slot *earlier = &places->slots[!latest_of(places)];
    if (slot_has(latest, position))
        return latest;
    bool is_between =
        earlier->saved.sequence != 0 && position >= earlier->begin && position < latest->begin;
    return is_between ? earlier : NULL;
}

enum error kept_place_choose(struct tree *tree, struct open_file *file, uint64_t position)
{
    struct partition_file *state = partition_file_of(file);
    if (!state->places.awaits_read)
        return ERROR_NONE;
    /* A program that rewinds wants the file as it is now. */
    const struct place_slot *slot = position == 0 ? NULL : slot_for(&state->places, position);
    enum error error = ERROR_NONE;
    if (slot != NULL) {
        text_reader_done(&state->reader, &tree->blocks);
        error = reader_put(tree, file, slot, position);
    }
    if (error == ERROR_NONE)
        bytes_free(&state->places);
    return error;
}

/* An interrupted read may have saved a place after the file was closed. */
void kept_place_done(struct tree *tree, struct open_file *file)
{
    struct kept_places *places = &partition_file_of(file)->places;
    bytes_free(places);
    if (places->slots[latest_of(places)].saved.sequence == 0)
        return;
    kept_drop(tree->kept, KEPT_PLACE, file->kernel_number);
    kept_drop(tree->kept, KEPT_OTHER_PLACE, file->kernel_number);
}
