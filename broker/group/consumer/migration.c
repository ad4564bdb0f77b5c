/* SPDX-License-Identifier: Apache-2.0 */
/* Turns a classic group into a consumer group and back, while its members go on reading. */
#include "group/consumer/classic_bytes.h"
#include "group/consumer/classic_members.h"

/* A classic group is one record, and failing to write it would fail the whole partition. */
enum { CLASSIC_RECORD_BYTES_MAX = 8 << 20, CLASSIC_MEMBER_OVERHEAD_BYTES = 32 };
enum { MIGRATION_ARENA_BYTES = 256 << 20 };

/* ---- upgrade ---- */

struct decoded_member {
    struct consumer_protocol_subscription subscription;
    struct consumer_protocol_assignment assignment;
};

static enum error refuse_upgrade(const struct group *base, struct group_call *call, const char *why)
{
    return group_call_refuse(call, ERROR_GROUP_ID_NOT_FOUND,
                             "Cannot upgrade classic group %.*s to consumer group because %s.",
                             SLICE_PRINT(group_id_of(base)), why);
}

static enum error decode_member(const struct group_member *member, struct arena *arena,
                                struct decoded_member *ret_decoded)
{
    const struct group_protocol *protocol =
        member_protocol(member, slice_of(member->group->protocol_name));
    if (protocol == NULL && member->protocol_count == 0)
        return ERROR_MALFORMED;
    enum error error = classic_subscription_read(protocol != NULL ? protocol->metadata
                                                                  : member->protocols->metadata,
                                                 arena, &ret_decoded->subscription);
    if (error != ERROR_NONE)
        return error;
    return classic_assignment_read(slice_from(member->assignment, member->assignment_size), arena,
                                   &ret_decoded->assignment);
}

static enum error decode_members(const struct group *base, struct group_call *call,
                                 struct arena *arena, struct decoded_member *decoded)
{
    list_each(struct group_member, member, &base->members, link) {
        enum error error = decode_member(member, arena, decoded);
        if (error == ERROR_MALFORMED)
            return refuse_upgrade(base, call, "the embedded consumer protocol is malformed");
        if (error != ERROR_NONE)
            return error;
        if (decoded->assignment.user_data.size > 0)
            return refuse_upgrade(base, call, "an unsupported custom assignor is in use");
        decoded++;
    }
    return ERROR_NONE;
}

/* A cooperative member may still own partitions that its last assignment took away. It holds them
 * until its next JoinGroup says otherwise. */
static enum error adopt_partitions(struct epoch_member *member,
                                   const struct decoded_member *decoded)
{
    struct units target = {0}, assigned = {0}, none = {0};
    enum error error = ERROR_OUT_OF_MEMORY;
    if (classic_assignment_add(member->group, &decoded->assignment, &target) &&
        units_copy(&target, &assigned) &&
        classic_owned_add(member->group, &decoded->subscription, &assigned)) {
        epoch_member_set_target(member, &target);
        error = epoch_member_set_units(member, &assigned, &none);
    }
    units_free(&target);
    units_free(&assigned);
    return error;
}

static struct group_join join_of(const struct group_member *member)
{
    return (struct group_join){.instance_id = slice_of(member->instance_id),
                               .client_id = slice_of(member->client_id),
                               .client_host = slice_of(member->client_host),
                               .session_timeout_ms = member->session_timeout_ms,
                               .rebalance_timeout_ms = member->rebalance_timeout_ms,
                               .protocols = member->protocols,
                               .protocol_count = member->protocol_count};
}

static enum error adopt_member(struct epoch_group *group, const struct group_member *classic,
                               const struct decoded_member *decoded)
{
    if (epoch_member_find(group, slice_of(classic->id)) != NULL)
        return ERROR_EXISTS; /* A stored record can name a member twice. */
    struct epoch_member *member = epoch_member_add(group, slice_of(classic->id));
    if (member == NULL)
        return ERROR_OUT_OF_MEMORY;
    struct group_join join = join_of(classic);
    bool is_changed = false;
    member->epoch = member->previous_epoch = group->epoch;
    enum error error = classic_member_describe(consumer_member_of(member), &join,
                                               &decoded->subscription, &is_changed);
    epoch_member_restart_session(member);
    return error == ERROR_NONE ? adopt_partitions(member, decoded) : error;
}

/* Nothing is written yet, so after a failure the group is classic as before. */
static enum error convert(struct group *base, struct group_call *call,
                          const struct decoded_member *decoded)
{
    struct epoch_group *group = epoch_group_prepare(base, &consumer_type);
    if (group == NULL)
        return ERROR_OUT_OF_MEMORY;
    if (base->generation_id > group->epoch)
        group->epoch = group->assignment_epoch = base->generation_id;
    enum error error = ERROR_NONE;
    for (struct list *link = base->members.next; link != &base->members && error == ERROR_NONE;
         link = link->next)
        error = adopt_member(group, container_of(link, struct group_member, link), decoded++);
    if (error != ERROR_NONE) {
        (void)epoch_group_delete(group); /* It has no records, so this cannot fail. */
        if (error == ERROR_EXISTS)
            return refuse_upgrade(base, call, "two of its members have one id");
        return error == ERROR_TOO_LARGE
                   ? refuse_upgrade(base, call, "it subscribes to too many topics")
                   : error;
    }
    group_dismiss_classic(base);
    consumer_group_of(group)->member_left = true; /* The join may still be refused. */
    return ERROR_NONE;
}

enum error consumer_group_upgrade(struct group *base, struct slice instance_id,
                                  struct group_call *call, struct epoch_group **ret_group)
{
    const struct group_coordinator_options *options = &base->coordinator->options;
    struct group_settings settings;
    options->catalog->settings(options->context, group_id_of(base), GROUP_CONSUMER, &settings);
    if (!(settings.migration & GROUP_MAY_UPGRADE))
        return refuse_upgrade(base, call, "online upgrade is disabled");
    if (!group_is_of_consumers(base))
        return refuse_upgrade(base, call, "the group does not use the consumer embedded protocol");
    if ((int64_t)base->member_count > settings.max_size)
        return refuse_upgrade(base, call, "the group size exceeds the consumer group maximum size");
    if ((int64_t)base->member_count == settings.max_size &&
        member_find_instance(base, instance_id) == NULL)
        return group_call_refuse(
            call, ERROR_GROUP_MAX_SIZE_REACHED,
            "The consumer group has reached its maximum capacity of %d members.",
            settings.max_size);
    struct arena arena;
    arena_init(&arena, MIGRATION_ARENA_BYTES);
    struct decoded_member *decoded =
        arena_allocate_array(&arena, base->member_count, sizeof *decoded);
    enum error error =
        decoded == NULL ? ERROR_OUT_OF_MEMORY : decode_members(base, call, &arena, decoded);
    if (error == ERROR_NONE)
        error = convert(base, call, decoded);
    arena_done(&arena);
    *ret_group = base->epochs;
    return error;
}

/* ---- downgrade ---- */

static bool may_downgrade(const struct epoch_group *group)
{
    if (!(group->settings.migration & GROUP_MAY_DOWNGRADE) || group->member_count == 0 ||
        (int64_t)group->member_count > group->base->coordinator->options.config.max_size)
        return false;
    for (const struct epoch_member *member = group->members; member != NULL;
         member = member->hh.next) {
        if (member->classic_session_timeout_ms == 0 ||
            consumer_member_of(member)->protocol_count == 0)
            return false;
    }
    return true;
}

/* The assignment has all partitions that the member may own, in case of another upgrade. */
static enum error release_member(const struct consumer_member *member, struct arena *arena)
{
    const struct epoch_member *core = &member->core;
    struct group_join join = {.instance_id = core->instance_id,
                              .client_id = core->client_id,
                              .client_host = core->client_host,
                              .session_timeout_ms = core->classic_session_timeout_ms,
                              .rebalance_timeout_ms = core->rebalance_timeout_ms,
                              .protocols = member->protocols,
                              .protocol_count = member->protocol_count};
    struct group_member *classic = member_new(core->group->base, core->id, &join);
    struct units held = {0};
    struct slice bytes;
    bool has_memory = classic != NULL && units_copy(&core->assigned, &held);
    for (uint32_t i = 0; has_memory && i < core->revoking.count; i++)
        has_memory = units_add(&held, core->revoking.items[i]);
    units_sort(&held);
    has_memory = has_memory &&
                 classic_assignment_write(member, &held, arena, &bytes) == ERROR_NONE &&
                 member_set_assignment(classic, bytes) == ERROR_NONE;
    units_free(&held);
    return has_memory ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
}

/* The next rebalance holds the vote. Until then any protocol that all members know will do. */
static enum error name_protocol(struct group *base)
{
    const struct group_member *first = container_of(base->members.next, struct group_member, link);
    uint32_t at = first->protocol_count - 1;
    for (uint32_t i = first->protocol_count; i-- > 0;)
        at = members_all_know(base, first->protocols[i].name) ? i : at;
    struct slice name = first->protocols[at].name;
    base->protocol_name = counted_copy_text(name.data, name.size);
    base->protocol_type = counted_copy_text(CLASSIC_PROTOCOL_TYPE, strlen(CLASSIC_PROTOCOL_TYPE));
    return base->protocol_name != NULL && base->protocol_type != NULL ? ERROR_NONE
                                                                      : ERROR_OUT_OF_MEMORY;
}

/* The generation is the members' newest epoch, so that those at it keep their partitions. */
static enum error release_members(const struct epoch_group *group)
{
    struct group *base = group->base;
    struct arena arena;
    enum error error = ERROR_NONE;
    arena_init(&arena, MIGRATION_ARENA_BYTES);
    base->generation_id = 1;
    for (const struct epoch_member *member = group->members; member != NULL && error == ERROR_NONE;
         member = member->hh.next) {
        error = release_member(consumer_member_of(member), &arena);
        if (member->epoch > base->generation_id)
            base->generation_id = member->epoch;
        arena_reset(&arena);
    }
    arena_done(&arena);
    return error == ERROR_NONE ? name_protocol(base) : error;
}

static bool fits_one_record(const struct group *base)
{
    size_t bytes = 0;
    list_each(const struct group_member, member, &base->members, link) {
        const struct group_protocol *protocol =
            member_protocol(member, slice_of(base->protocol_name));
        bytes += CLASSIC_MEMBER_OVERHEAD_BYTES + strlen(member->id) + strlen(member->client_id) +
                 strlen(member->client_host) + slice_of(member->instance_id).size +
                 (protocol != NULL ? protocol->metadata.size : 0) + member->assignment_size;
    }
    return bytes <= CLASSIC_RECORD_BYTES_MAX;
}

enum error consumer_group_downgrade_if_due(struct epoch_group *group)
{
    struct group *base = group->base;
    bool is_due = consumer_group_of(group)->member_left && may_downgrade(group);
    consumer_group_of(group)->member_left = false;
    if (!is_due)
        return ERROR_NONE;
    int32_t generation_id = base->generation_id; /* Above 0 while an upgrade is not stored. */
    group_forget_classic(base);
    enum error error = release_members(group);
    if (error != ERROR_NONE || !fits_one_record(base)) {
        group_forget_classic(base);
        base->generation_id = generation_id;
        return error;
    }
    error = epoch_group_delete(group);
    if (error != ERROR_NONE)
        return error;
    /* The record names no leader, which tells the next coordinator that a rebalance is due. */
    group_become(base, GROUP_STABLE);
    struct group_write *write = group_sequence_tail(base);
    if (group_write_metadata(write, false) != ERROR_NONE)
        return ERROR_OUT_OF_MEMORY;
    list_each(struct group_member, member, &base->members, link)
        member_session_restart(member);
    group_rebalance_prepare(base);
    return ERROR_NONE;
}

bool classic_group_is_reclaimable(const struct group *base)
{
    return base->epochs->member_count == 0 && !base->epochs->type->is_shared;
}

enum error classic_group_reclaim(struct group *base)
{
    /* The retention of the offsets starts anew, as in any classic group that has become empty. */
    base->state_timestamp_ms = executor_wall_clock_ms(base->coordinator->options.executor);
    return epoch_group_delete(base->epochs);
}
