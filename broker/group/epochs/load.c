/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the records of groups with epochs back. Compaction removes older records, so the log may
 * show a member before its group, or two owners of a unit for a while (KAFKA-19862). Nothing is
 * checked or counted until the whole partition is read. */
#include "group/epochs/inside.h"

#include "group/consumer/consumer.h"
#include "group/share/share.h"
#include "group/streams/streams.h"
#include "wire/reader.h"

static const struct epoch_type *const types[] = {
    &consumer_type,
    &share_type,
    &streams_type,
};

const struct epoch_type *epoch_type_of_record(int16_t number, enum epoch_record *ret_record)
{
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        for (int record = 0; record <= EPOCH_RECORD_COUNT; record++) {
            *ret_record = (enum epoch_record)record;
            if (number ==
                (record == EPOCH_RECORD_COUNT ? types[i]->other_record : types[i]->records[record]))
                return types[i];
        }
    }
    return NULL;
}

/* The newest record decides the type. Offsets that came before it stay (KAFKA-20254). */
static struct epoch_group *group_for_value(struct group_coordinator *coordinator, int32_t shard,
                                           struct slice id, const struct epoch_type *type)
{
    struct group *base = group_stored_find(coordinator, shard, id);
    if (base == NULL)
        base = group_stored_make(coordinator, shard, id);
    if (base == NULL)
        return NULL;
    if (base->epochs != NULL && base->epochs->type == type)
        return base->epochs;
    epoch_group_free(base->epochs);
    group_forget_classic(base);
    struct epoch_group *group = epoch_group_new(base, type);
    if (group != NULL)
        group->is_stored = group->is_loading = true;
    return group;
}

static enum error apply_tombstone(struct epoch_group *group, enum epoch_record record,
                                  struct reader *key, struct arena *arena)
{
    if (record == EPOCH_RECORD_COUNT)
        return group->type->decode_other(group, key, arena, NULL);
    if (record == EPOCH_RECORD_GROUP)
        epoch_group_free(group);
    if (record < EPOCH_RECORD_MEMBER)
        return ERROR_NONE;
    struct epoch_member *member = epoch_member_find(group, read_string(key, false, false));
    if (member == NULL)
        return ERROR_NONE;
    if (record == EPOCH_RECORD_MEMBER) {
        epoch_member_free(member);
    } else if (record == EPOCH_RECORD_TARGET) {
        units_free(&member->target);
    } else {
        units_free(&member->assigned);
        units_free(&member->revoking);
        member->state = MEMBER_STABLE;
        member->epoch = EPOCH_JOIN;
    }
    return ERROR_NONE;
}

static enum error apply_value(struct epoch_group *group, enum epoch_record record,
                              struct reader *key, struct arena *arena, struct reader *value)
{
    if (record == EPOCH_RECORD_COUNT)
        return group->type->decode_other(group, key, arena, value);
    if (record < EPOCH_RECORD_MEMBER)
        return group->type->decode(group, NULL, record, arena, value);
    struct slice id = read_string(key, false, false);
    if (!reader_good(key))
        return ERROR_MALFORMED;
    struct epoch_member *member = epoch_member_find(group, id);
    if (member == NULL)
        member = epoch_member_new(group, id);
    if (member == NULL)
        return ERROR_OUT_OF_MEMORY;
    enum error error = group->type->decode(group, member, record, arena, value);
    if (error == ERROR_NONE)
        member->loaded |= 1U << record;
    return error;
}

enum error epoch_record_apply(struct group_coordinator *coordinator, int32_t shard, int16_t type,
                              struct reader *key, struct arena *arena, struct slice value)
{
    enum epoch_record record;
    const struct epoch_type *group_type = epoch_type_of_record(type, &record);
    if (group_type == NULL)
        return ERROR_UNSUPPORTED_VERSION;
    struct slice id = read_string(key, false, false);
    if (!reader_good(key))
        return ERROR_MALFORMED;
    if (slice_is_null(value)) {
        struct group *base = group_stored_find(coordinator, shard, id);
        if (base == NULL || base->epochs == NULL || base->epochs->type != group_type)
            return ERROR_NONE;
        enum error error = apply_tombstone(base->epochs, record, key, arena);
        group_drop_if_unused(base);
        return error;
    }
    struct reader reader;
    reader_init(&reader, value);
    if (read_int16(&reader) != 0 || !reader_good(&reader))
        return ERROR_UNSUPPORTED_VERSION;
    struct epoch_group *group = group_for_value(coordinator, shard, id, group_type);
    return group == NULL ? ERROR_OUT_OF_MEMORY : apply_value(group, record, key, arena, &reader);
}

static enum error start_members(struct epoch_group *group)
{
    enum error error = ERROR_NONE;
    for (struct epoch_member *member = group->members, *next; member != NULL && error == ERROR_NONE;
         member = next) {
        next = member->hh.next;
        if (!(member->loaded & 1U << EPOCH_RECORD_MEMBER)) {
            error = epoch_member_remove(member, "the log has only a part of its records");
            continue;
        }
        member->must_reconcile = true;
        epoch_member_restart_session(member);
        epoch_member_watch_revocation(member);
    }
    return error;
}

void epoch_group_loaded(struct epoch_group *group)
{
    enum error error = ERROR_NONE;
    epoch_group_read_settings(group);
    /* An epoch must never be given out twice, whichever records are missing. */
    if (group->epoch < group->assignment_epoch)
        group->epoch = group->assignment_epoch;
    group->is_indexed = true;
    for (struct epoch_member *member = group->members; member != NULL && error == ERROR_NONE;
         member = member->hh.next)
        error = epoch_member_index(member);
    if (error == ERROR_NONE && group->type->loaded != NULL)
        error = group->type->loaded(group);
    group->is_loading = false;
    if (error == ERROR_NONE)
        error = start_members(group);
    epoch_group_commit(group, NULL, error == ERROR_NONE ? ERROR_NONE : ERROR_OUT_OF_MEMORY);
}
