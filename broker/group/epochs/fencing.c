/* SPDX-License-Identifier: Apache-2.0 */
/* Which member, at which epoch, may commit and fetch the offsets of a group with epochs. */
#include "group/epochs/inside.h"

static enum error stale(const struct epoch_member *member)
{
    return member->classic_session_timeout_ms > 0 ? ERROR_ILLEGAL_GENERATION
                                                  : ERROR_STALE_MEMBER_EPOCH;
}

static bool unit_of(const struct epoch_group *group, const struct group_offset *offset,
                    struct unit *ret_unit)
{
    const struct group_coordinator_options *options = epoch_options(group);
    struct slice name = offset->topic;
    if (options->topic_name != NULL)
        name = options->topic_name(options->context, name);
    if (slice_is_null(name))
        return false;
    if (group->type->unit_of != NULL)
        return group->type->unit_of(group, name, offset->partition, ret_unit);
    struct group_topic topic;
    if (!options->catalog->topic_by_name(options->context, name, &topic))
        return false;
    *ret_unit = (struct unit){.source = topic.id, .partition = offset->partition};
    return true;
}

/* A commit can cross the answer that raises the member's epoch. It is good for every unit that the
 * member has held since the epoch that it names (KIP-1251). */
static bool has_held_since(const struct epoch_member *member, const struct group_offset *offset,
                           int32_t epoch)
{
    struct unit unit;
    if (!unit_of(member->group, offset, &unit))
        return false;
    const struct unit *held = units_find(&member->assigned, &unit);
    if (held == NULL)
        held = units_find(&member->revoking, &unit);
    return held != NULL && held->epoch <= epoch;
}

static enum error check_commit(const struct epoch_group *group, const struct group_commit *commit)
{
    int32_t epoch = commit->generation_id;
    if (group->type->is_shared)
        return ERROR_GROUP_ID_NOT_FOUND;
    if (epoch < 0 && group->member_count == 0)
        return ERROR_NONE;
    /* The first versions of TxnOffsetCommit name no member. */
    if (commit->is_transactional && epoch == -1 && commit->member_id.size == 0 &&
        slice_is_null(commit->instance_id))
        return ERROR_NONE;
    const struct epoch_member *member = epoch_member_find(group, commit->member_id);
    if (member == NULL)
        return ERROR_UNKNOWN_MEMBER_ID;
    if (!commit->is_transactional && !commit->knows_epochs &&
        member->classic_session_timeout_ms == 0)
        return ERROR_UNSUPPORTED_VERSION;
    if (epoch == member->epoch)
        return ERROR_NONE;
    if (epoch > member->epoch)
        return stale(member);
    for (uint32_t i = 0; i < commit->offset_count; i++) {
        const struct group_offset *offset = &commit->offsets[i];
        if (offset->error == ERROR_NONE && !has_held_since(member, offset, epoch))
            return stale(member);
    }
    return ERROR_NONE;
}

enum error epoch_group_check_commit(const struct epoch_group *group,
                                    const struct group_commit *commit)
{
    enum error error = check_commit(group, commit);
    if (commit->knows_epochs)
        return error;
    bool is_unknown_to_producers =
        error == ERROR_STALE_MEMBER_EPOCH || error == ERROR_GROUP_ID_NOT_FOUND;
    return commit->is_transactional && is_unknown_to_producers ? ERROR_ILLEGAL_GENERATION : error;
}

enum error epoch_group_check_fetch(const struct epoch_group *group, struct slice member_id,
                                   int32_t epoch)
{
    if (group->type->is_shared || (slice_is_null(member_id) && epoch < 0))
        return ERROR_NONE;
    const struct epoch_member *member = epoch_member_find(group, member_id);
    if (member == NULL)
        return ERROR_UNKNOWN_MEMBER_ID;
    return epoch == member->epoch ? ERROR_NONE : stale(member);
}
