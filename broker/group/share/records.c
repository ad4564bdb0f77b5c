/* SPDX-License-Identifier: Apache-2.0 */
/* Share groups as Kafka's records 10 to 14, both ways, and the table of the type. */
#include "group/share/share.h"

#include "group/epochs/runs.h"
#include "wire/share_group_records.h"

static enum error encode(const struct epoch_group *group, const struct epoch_member *member,
                         enum epoch_record record, struct arena *arena, struct writer *writer)
{
    if (record == EPOCH_RECORD_GROUP) {
        struct share_group_metadata_value value = {.epoch = group->epoch,
                                                   .metadata_hash = group->topics_hash};
        share_group_metadata_value_encode(writer, 0, &value);
    } else if (record == EPOCH_RECORD_TARGET_EPOCH) {
        struct share_group_target_assignment_metadata_value value = {
            .assignment_epoch = group->assignment_epoch,
            .assignment_timestamp = group->assignment_timestamp_ms};
        share_group_target_assignment_metadata_value_encode(writer, 0, &value);
    } else if (record == EPOCH_RECORD_MEMBER) {
        struct share_group_member_metadata_value value = {
            .rack_id = member->rack_id,
            .client_id = member->client_id,
            .client_host = member->client_host,
            .subscribed_topic_names = member->topics.items,
            .subscribed_topic_names_count = member->topics.count};
        share_group_member_metadata_value_encode(writer, 0, &value);
    } else if (record == EPOCH_RECORD_TARGET) {
        struct share_group_target_assignment_member_value value = {0};
        if (!UNITS_TO_RUNS(&member->target, arena, value.topic_partitions))
            return ERROR_OUT_OF_MEMORY;
        share_group_target_assignment_member_value_encode(writer, 0, &value);
    } else {
        struct share_group_current_member_assignment_value value = {
            .member_epoch = member->epoch, .previous_member_epoch = member->previous_epoch};
        if (!UNITS_TO_RUNS(&member->assigned, arena, value.assigned_partitions))
            return ERROR_OUT_OF_MEMORY;
        share_group_current_member_assignment_value_encode(writer, 0, &value);
    }
    return ERROR_NONE;
}

static enum error decode_member(struct epoch_member *member, struct arena *arena,
                                struct reader *reader)
{
    struct share_group_member_metadata_value value;
    bool changed = false;
    enum error error = share_group_member_metadata_value_decode(reader, 0, arena, &value);
    if (error == ERROR_NONE)
        error = epoch_member_set_text(member, &member->rack_id, value.rack_id);
    if (error == ERROR_NONE)
        error = epoch_member_set_text(member, &member->client_id, value.client_id);
    if (error == ERROR_NONE)
        error = epoch_member_set_text(member, &member->client_host, value.client_host);
    if (error == ERROR_NONE)
        error = epoch_member_set_topics(member, value.subscribed_topic_names,
                                        value.subscribed_topic_names_count, &changed);
    return error;
}

static enum error decode_current(struct epoch_member *member, struct arena *arena,
                                 struct reader *reader)
{
    struct share_group_current_member_assignment_value value;
    struct units assigned = {0};
    enum error error = share_group_current_member_assignment_value_decode(reader, 0, arena, &value);
    if (error == ERROR_NONE && !UNITS_FROM_RUNS(value.assigned_partitions, &assigned))
        error = ERROR_OUT_OF_MEMORY;
    if (error == ERROR_NONE) {
        member->epoch = value.member_epoch;
        member->previous_epoch = value.previous_member_epoch;
        error = epoch_member_set_units(member, &assigned, &(struct units){0});
    }
    units_free(&assigned);
    return error;
}

static enum error decode_target(struct epoch_member *member, struct arena *arena,
                                struct reader *reader)
{
    struct share_group_target_assignment_member_value value;
    struct units target = {0};
    enum error error = share_group_target_assignment_member_value_decode(reader, 0, arena, &value);
    if (error == ERROR_NONE && !UNITS_FROM_RUNS(value.topic_partitions, &target))
        error = ERROR_OUT_OF_MEMORY;
    if (error == ERROR_NONE)
        epoch_member_set_target(member, &target);
    units_free(&target);
    return error;
}

static enum error decode(struct epoch_group *group, struct epoch_member *member,
                         enum epoch_record record, struct arena *arena, struct reader *reader)
{
    if (record == EPOCH_RECORD_MEMBER)
        return decode_member(member, arena, reader);
    if (record == EPOCH_RECORD_CURRENT)
        return decode_current(member, arena, reader);
    if (record == EPOCH_RECORD_TARGET)
        return decode_target(member, arena, reader);
    if (record == EPOCH_RECORD_GROUP) {
        struct share_group_metadata_value value;
        enum error error = share_group_metadata_value_decode(reader, 0, arena, &value);
        if (error == ERROR_NONE) {
            group->epoch = value.epoch;
            group->topics_hash = value.metadata_hash;
        }
        return error;
    }
    struct share_group_target_assignment_metadata_value value;
    enum error error =
        share_group_target_assignment_metadata_value_decode(reader, 0, arena, &value);
    if (error == ERROR_NONE) {
        group->assignment_epoch = value.assignment_epoch;
        group->assignment_timestamp_ms = value.assignment_timestamp;
    }
    return error;
}

static enum error delete_others(struct epoch_group *group)
{
    return epoch_group_add_other(group, SLICE_NULL, NULL);
}

static const char *state_name(const struct epoch_group *group)
{
    return group->member_count == 0 ? "Empty" : "Stable";
}

const struct epoch_type share_type = {
    .type = GROUP_SHARE,
    .group_bytes = sizeof(struct share_group),
    .member_bytes = sizeof(struct epoch_member),
    .is_shared = true,
    .records = {[EPOCH_RECORD_MEMBER] = 10,
                [EPOCH_RECORD_GROUP] = 11,
                [EPOCH_RECORD_TARGET_EPOCH] = 12,
                [EPOCH_RECORD_TARGET] = 13,
                [EPOCH_RECORD_CURRENT] = 14},
    .other_record = 15,
    .encode = encode,
    .decode = decode,
    .decode_other = share_topics_decode,
    .delete_others = delete_others,
    .group_clear = share_topics_clear,
    .assignable = share_topics_assignable,
    .state_name = state_name,
};
