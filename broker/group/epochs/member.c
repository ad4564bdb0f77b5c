/* SPDX-License-Identifier: Apache-2.0 */
/* One member of a group with epochs: its fields, its places in the group's tables, its marks. */
#include "group/epochs/inside.h"

#include "base/assertion.h"

struct epoch_member *epoch_member_find(const struct epoch_group *group, struct slice id)
{
    struct epoch_member *member = NULL;
    if (!slice_is_null(id))
        HASH_FIND(hh, group->members, id.data, id.size, member);
    return member;
}

struct epoch_member *epoch_member_find_instance(const struct epoch_group *group,
                                                struct slice instance_id)
{
    struct epoch_member *member = NULL;
    if (!slice_is_null(instance_id))
        HASH_FIND(by_instance, group->instances, instance_id.data, instance_id.size, member);
    return member;
}

void epoch_text_free(struct slice *text)
{
    counted_free((void *)text->data);
    *text = SLICE_NULL;
}

static bool text_replace(struct slice *field, struct slice text)
{
    char *copy = slice_is_null(text) ? NULL : counted_copy_text(text.data, text.size);
    if (copy == NULL && !slice_is_null(text))
        return false;
    epoch_text_free(field);
    *field = slice_from(copy, text.size);
    return true;
}

static bool enter_id(struct epoch_member *member, struct slice id)
{
    if (!text_replace(&member->id, id) || slice_is_null(member->id))
        return false;
    HASH_ADD_KEYPTR(hh, member->group->members, member->id.data, member->id.size, member);
    member->group->member_count += member->hh.tbl != NULL;
    return member->hh.tbl != NULL;
}

static void withdraw_id(struct epoch_member *member)
{
    if (member->hh.tbl == NULL)
        return;
    HASH_DELETE(hh, member->group->members, member);
    member->hh.tbl = NULL;
    member->group->member_count--;
}

static enum error enter_instance(struct epoch_member *member)
{
    struct epoch_group *group = member->group;
    struct slice id = member->instance_id;
    if (!group->is_indexed || slice_is_null(id) || epoch_member_find_instance(group, id) != NULL)
        return ERROR_NONE;
    HASH_ADD_KEYPTR(by_instance, group->instances, id.data, id.size, member);
    return member->by_instance.tbl != NULL ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
}

static void withdraw_instance(struct epoch_member *member)
{
    if (epoch_member_find_instance(member->group, member->instance_id) == member)
        HASH_DELETE(by_instance, member->group->instances, member);
}

struct epoch_member *epoch_member_new(struct epoch_group *group, struct slice id)
{
    ASSERT(!slice_is_null(id) && epoch_member_find(group, id) == NULL);
    struct epoch_member *member = counted_allocate(group->type->member_bytes);
    if (member == NULL)
        return NULL;
    member->group = group;
    member->previous_epoch = -1;
    member->rebalance_timeout_ms = -1;
    list_init(&member->changed_link);
    if (enter_id(member, id))
        return member;
    epoch_text_free(&member->id);
    counted_free(member);
    return NULL;
}

void epoch_member_free(struct epoch_member *member)
{
    struct epoch_group *group = member->group;
    if (group->type->member_clear != NULL)
        group->type->member_clear(member);
    if (group->joining == member)
        group->joining = NULL;
    executor_timer_stop(epoch_options(group)->executor, &member->session_timer);
    executor_timer_stop(epoch_options(group)->executor, &member->rebalance_timer);
    if (group->is_indexed) {
        epoch_member_release_units(member);
        epoch_group_release_topics(group, &member->topics);
    }
    withdraw_instance(member);
    withdraw_id(member);
    list_remove(&member->changed_link);
    struct slice *texts[] = {&member->id, &member->instance_id, &member->rack_id,
                             &member->client_id, &member->client_host};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        epoch_text_free(texts[i]);
    names_free(&member->topics);
    units_free(&member->target);
    units_free(&member->assigned);
    units_free(&member->revoking);
    counted_free(member);
}

enum error epoch_member_index(struct epoch_member *member)
{
    enum error error = enter_instance(member);
    if (error == ERROR_NONE)
        error = epoch_group_hold_topics(member->group, &member->topics);
    return error == ERROR_NONE ? epoch_member_hold_units(member) : error;
}

void epoch_member_mark(struct epoch_member *member, enum epoch_record record)
{
    ASSERT(record >= EPOCH_RECORD_MEMBER);
    if (!member->group->is_indexed) /* It is being loaded. */
        return;
    if (member->changed == 0)
        list_push(&member->group->changed_members, &member->changed_link);
    member->changed |= 1U << record;
}

static void mark_all(struct epoch_member *member)
{
    epoch_member_mark(member, EPOCH_RECORD_MEMBER);
    epoch_member_mark(member, EPOCH_RECORD_TARGET);
    epoch_member_mark(member, EPOCH_RECORD_CURRENT);
}

struct epoch_member *epoch_member_add(struct epoch_group *group, struct slice id)
{
    struct epoch_member *member = epoch_member_new(group, id);
    if (member != NULL)
        mark_all(member);
    return member;
}

enum error epoch_member_rename(struct epoch_member *member, struct slice id)
{
    ASSERT(epoch_member_find(member->group, id) == NULL);
    enum error error = epoch_member_write_tombstones(member);
    if (error != ERROR_NONE)
        return error;
    withdraw_id(member);
    if (!enter_id(member, id)) {
        epoch_member_free(member);
        return ERROR_OUT_OF_MEMORY;
    }
    mark_all(member);
    return ERROR_NONE;
}

enum error epoch_member_remove(struct epoch_member *member, const char *reason)
{
    struct epoch_group *group = member->group;
    const struct group_coordinator_options *options = epoch_options(group);
    enum error error = ERROR_NONE;
    if (options->member_removed != NULL)
        options->member_removed(group_id_of(group->base), member->id, reason);
    if (group->type->member_leaves != NULL)
        error = group->type->member_leaves(member);
    if (error == ERROR_NONE)
        error = epoch_member_write_tombstones(member);
    epoch_member_free(member);
    epoch_group_raise(group);
    return error;
}

enum error epoch_member_set_text(struct epoch_member *member, struct slice *field,
                                 struct slice text)
{
    if (slice_equals(*field, text))
        return ERROR_NONE;
    epoch_member_mark(member, EPOCH_RECORD_MEMBER);
    return text_replace(field, text) ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
}

enum error epoch_member_set_instance(struct epoch_member *member, struct slice instance_id)
{
    if (slice_equals(member->instance_id, instance_id))
        return ERROR_NONE;
    withdraw_instance(member);
    enum error error = epoch_member_set_text(member, &member->instance_id, instance_id);
    return error == ERROR_NONE ? enter_instance(member) : error;
}

void epoch_member_set_number(struct epoch_member *member, int32_t *field, int32_t number)
{
    if (*field != number)
        epoch_member_mark(member, EPOCH_RECORD_MEMBER);
    *field = number;
}

enum error epoch_member_set_topics(struct epoch_member *member, const struct slice *topics,
                                   uint32_t count, bool *ret_changed)
{
    struct epoch_group *group = member->group;
    struct names names;
    size_t size = 0;
    for (uint32_t i = 0; i < count && count <= EPOCH_TOPICS_MAX; i++)
        size += topics[i].size;
    if (group->is_indexed && (count > EPOCH_TOPICS_MAX || size > EPOCH_NAMES_BYTES_MAX))
        return ERROR_TOO_LARGE;
    if (!names_make(topics, count, &names))
        return ERROR_OUT_OF_MEMORY;
    bool is_same = names_equal(&names, &member->topics);
    enum error error =
        is_same ? ERROR_NONE : epoch_group_room_for_topics(group, &names, &member->topics);
    if (!is_same && group->is_indexed && error == ERROR_NONE)
        error = epoch_group_hold_topics(group, &names);
    if (is_same || error != ERROR_NONE) {
        names_free(&names);
        return error;
    }
    if (group->is_indexed)
        epoch_group_release_topics(group, &member->topics);
    names_free(&member->topics);
    member->topics = names;
    member->must_reconcile = true;
    epoch_member_mark(member, EPOCH_RECORD_MEMBER);
    *ret_changed = true;
    return ERROR_NONE;
}

void epoch_member_set_matched(struct epoch_member *member, const struct names *matched)
{
    member->matched = matched;
    member->must_reconcile = true;
}

enum error epoch_member_set_client(struct epoch_member *member, const struct group_call *call,
                                   struct slice rack_id)
{
    struct slice id = slice_is_null(call->client_id) ? SLICE_EMPTY : call->client_id;
    struct slice host = slice_is_null(call->client_host) ? SLICE_EMPTY : call->client_host;
    enum error error = epoch_group_room(member->group, id.size, member->client_id.size);
    if (error == ERROR_NONE)
        error = epoch_member_set_text(member, &member->client_id, id);
    if (error == ERROR_NONE)
        error = epoch_member_set_text(member, &member->client_host, host);
    if (error == ERROR_NONE && !slice_is_null(rack_id))
        error = epoch_member_set_text(member, &member->rack_id, rack_id);
    return error;
}

bool epoch_is_blank(struct slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] > ' ')
            return false;
    }
    return !slice_is_null(text);
}

bool epoch_copy_text(struct arena *arena, struct slice text, struct slice *ret_copy)
{
    *ret_copy = arena_copy(arena, text);
    return slice_is_null(text) || !slice_is_null(*ret_copy);
}

struct slice *epoch_copy_names(struct arena *arena, const struct names *names)
{
    struct slice *copies = arena_allocate_array(arena, names->count, sizeof *copies);
    for (uint32_t i = 0; copies != NULL && i < names->count; i++) {
        if (!epoch_copy_text(arena, names->items[i], &copies[i]))
            return NULL;
    }
    return copies;
}
