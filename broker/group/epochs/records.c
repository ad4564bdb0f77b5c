/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the records of a group with epochs. The keys are alike in all types: the record's type,
 * the group's id, and perhaps a second text. */
#include "group/epochs/inside.h"

#include "wire/writer.h"

enum { VALUE_VERSION = 0 };

/* The first record of a group replaces the classic one. Loading lets a classic tombstone end all
 * that came before it, so that one comes first. */
static struct group_write *next_write(struct epoch_group *group)
{
    struct group *base = group->base;
    struct group_write *write = group_sequence_tail(base);
    if (group->is_stored)
        return write;
    if (group_has_classic_record(base) && group_write_metadata(write, true) != ERROR_NONE)
        return NULL;
    group_forget_classic(base);
    group->is_stored = true;
    return write;
}

/* `value` is finished here; NULL for a tombstone. */
static enum error add_record(struct epoch_group *group, int16_t type, struct slice second_key,
                             struct arena *arena, struct writer *value)
{
    struct writer key;
    writer_init(&key);
    write_int16(&key, type);
    write_string(&key, group_id_of(group->base), false, false);
    if (!slice_is_null(second_key))
        write_string(&key, second_key, false, false);
    struct group_write *write = next_write(group);
    if (write != NULL)
        return group_write_record(write, arena, &key, value) == ERROR_NONE ? ERROR_NONE
                                                                           : ERROR_OUT_OF_MEMORY;
    writer_done(&key);
    if (value != NULL)
        writer_done(value);
    return ERROR_OUT_OF_MEMORY;
}

enum error epoch_group_add_tombstone(struct epoch_group *group, int16_t type,
                                     struct slice second_key)
{
    struct arena arena;
    arena_init(&arena, EPOCH_ARENA_BYTES);
    enum error error = add_record(group, type, second_key, &arena, NULL);
    arena_done(&arena);
    return error;
}

enum error epoch_group_add_other(struct epoch_group *group, struct slice second_key,
                                 struct writer *value)
{
    int16_t type = group->type->other_record;
    if (value == NULL)
        return epoch_group_add_tombstone(group, type, second_key);
    struct arena arena;
    arena_init(&arena, EPOCH_ARENA_BYTES);
    struct slice body;
    enum error error = ERROR_OUT_OF_MEMORY;
    if (writer_finish_slice(value, &arena, &body) == ERROR_NONE) {
        struct writer versioned;
        writer_init(&versioned);
        write_int16(&versioned, VALUE_VERSION);
        write_raw(&versioned, body);
        error = add_record(group, type, second_key, &arena, &versioned);
    }
    arena_done(&arena);
    return error;
}

static enum error write_value(struct epoch_group *group, const struct epoch_member *member,
                              enum epoch_record record)
{
    struct arena arena;
    arena_init(&arena, EPOCH_ARENA_BYTES);
    struct writer value;
    writer_init(&value);
    write_int16(&value, VALUE_VERSION);
    enum error error = group->type->encode(group, member, record, &arena, &value);
    if (error == ERROR_NONE)
        error = add_record(group, group->type->records[record],
                           member == NULL ? SLICE_NULL : member->id, &arena, &value);
    else
        writer_done(&value);
    arena_done(&arena);
    return error;
}

static enum error write_if_marked(struct epoch_group *group, enum epoch_record record)
{
    if (record < EPOCH_RECORD_MEMBER)
        return group->changed & 1U << record ? write_value(group, NULL, record) : ERROR_NONE;
    list_each(const struct epoch_member, member, &group->changed_members, changed_link) {
        enum error error =
            member->changed & 1U << record ? write_value(group, member, record) : ERROR_NONE;
        if (error != ERROR_NONE)
            return error;
    }
    return ERROR_NONE;
}

enum error epoch_group_write_marked(struct epoch_group *group)
{
    /* In this order every prefix is a state that the group can go on from. That matters when a
     * change is too large for one batch. */
    static const enum epoch_record order[EPOCH_RECORD_COUNT] = {
        EPOCH_RECORD_GROUP, EPOCH_RECORD_MEMBER, EPOCH_RECORD_TARGET, EPOCH_RECORD_TARGET_EPOCH,
        EPOCH_RECORD_CURRENT};
    enum error error = ERROR_NONE;
    for (int i = 0; i < EPOCH_RECORD_COUNT && error == ERROR_NONE; i++)
        error = write_if_marked(group, order[i]);
    group->changed = 0;
    for (struct list *link; (link = list_take(&group->changed_members)) != NULL;)
        container_of(link, struct epoch_member, changed_link)->changed = 0;
    return error;
}

enum error epoch_member_write_tombstones(struct epoch_member *member)
{
    struct epoch_group *group = member->group;
    enum error error = ERROR_NONE;
    for (int record = EPOCH_RECORD_CURRENT; record >= EPOCH_RECORD_MEMBER && error == ERROR_NONE;
         record--)
        error = epoch_group_add_tombstone(group, group->type->records[record], member->id);
    return error;
}

enum error epoch_group_write_tombstones(struct epoch_group *group)
{
    const int16_t *types = group->type->records;
    enum error error = ERROR_NONE;
    for (struct epoch_member *member = group->members; member != NULL && error == ERROR_NONE;
         member = member->hh.next)
        error = epoch_member_write_tombstones(member);
    if (error == ERROR_NONE)
        error = epoch_group_add_tombstone(group, types[EPOCH_RECORD_TARGET_EPOCH], SLICE_NULL);
    if (error == ERROR_NONE)
        error = group->type->delete_others(group);
    if (error == ERROR_NONE)
        error = epoch_group_add_tombstone(group, types[EPOCH_RECORD_GROUP], SLICE_NULL);
    return error;
}
