/* SPDX-License-Identifier: Apache-2.0 */
/* Consumer groups as Kafka's records 3 and 5 to 8, both ways, and the table of the type. */
#include "group/consumer/consumer.h"

#include "group/epochs/runs.h"
#include "wire/consumer_group_records.h"

enum { RECORD_OBSOLETE_TOPICS = 4, RECORD_REGEX = 16 };

typedef struct consumer_group_current_member_assignment_value_topic_partitions current_run;

static bool has_protocols(const struct consumer_member *member,
                          const struct group_protocol *protocols, uint32_t count)
{
    bool is_same = member->protocol_count == count;
    for (uint32_t i = 0; i < count && is_same; i++)
        is_same = slice_equals(member->protocols[i].name, protocols[i].name) &&
                  slice_equals(member->protocols[i].metadata, protocols[i].metadata);
    return is_same;
}

static struct slice copy_to(uint8_t **at, struct slice bytes)
{
    struct slice copy = slice_from(*at, bytes.size);
    if (bytes.size > 0)
        memcpy(*at, bytes.data, bytes.size);
    *at += bytes.size;
    return copy;
}

enum error consumer_member_set_protocols(struct consumer_member *member,
                                         const struct group_protocol *protocols, uint32_t count)
{
    if (has_protocols(member, protocols, count))
        return ERROR_NONE;
    size_t size = count * sizeof *protocols;
    for (uint32_t i = 0; i < count; i++)
        size += protocols[i].name.size + protocols[i].metadata.size;
    struct group_protocol *copy = counted_allocate(size);
    if (copy == NULL)
        return ERROR_OUT_OF_MEMORY;
    uint8_t *at = (uint8_t *)(copy + count);
    for (uint32_t i = 0; i < count; i++) {
        copy[i].name = copy_to(&at, protocols[i].name);
        copy[i].metadata = copy_to(&at, protocols[i].metadata);
    }
    counted_free(member->protocols);
    member->protocols = copy;
    member->protocol_count = count;
    epoch_member_mark(&member->core, EPOCH_RECORD_MEMBER);
    return ERROR_NONE;
}

/* ---- to the log ---- */

static bool encode_member(const struct consumer_member *member, struct arena *arena,
                          struct writer *writer)
{
    const struct epoch_member *core = &member->core;
    struct consumer_group_member_metadata_value_classic_member_metadata classic = {
        .session_timeout_ms = core->classic_session_timeout_ms,
        .supported_protocols = arena_allocate_array(arena, member->protocol_count,
                                                    sizeof *classic.supported_protocols),
        .supported_protocols_count = member->protocol_count};
    if (classic.supported_protocols == NULL)
        return false;
    for (uint32_t i = 0; i < member->protocol_count; i++) {
        classic.supported_protocols[i].name = member->protocols[i].name;
        classic.supported_protocols[i].metadata = member->protocols[i].metadata;
    }
    struct consumer_group_member_metadata_value value = {
        .instance_id = core->instance_id,
        .rack_id = core->rack_id,
        .client_id = core->client_id,
        .client_host = core->client_host,
        .subscribed_topic_names = core->topics.items,
        .subscribed_topic_names_count = core->topics.count,
        .subscribed_topic_regex = slice_is_null(member->pattern) ? SLICE_EMPTY : member->pattern,
        .rebalance_timeout_ms = core->rebalance_timeout_ms,
        .server_assignor = member->assignor,
        .classic_member_metadata = core->classic_session_timeout_ms > 0 ? &classic : NULL};
    consumer_group_member_metadata_value_encode(writer, 0, &value);
    return true;
}

static bool add_epochs(const struct units *units, struct arena *arena, current_run *runs)
{
    int32_t *epochs = arena_allocate_array(arena, units->count, sizeof *epochs);
    for (uint32_t i = 0; epochs != NULL && i < units->count; i++)
        epochs[i] = units->items[i].epoch;
    for (uint32_t first = 0; epochs != NULL && first < units->count; runs++) {
        runs->assignment_epochs = epochs + first;
        runs->assignment_epochs_count = runs->partitions_count;
        first += runs->partitions_count;
    }
    return epochs != NULL;
}

static bool encode_current(const struct epoch_member *member, struct arena *arena,
                           struct writer *writer)
{
    struct consumer_group_current_member_assignment_value value = {.member_epoch = member->epoch,
                                                                   .previous_member_epoch =
                                                                       member->previous_epoch,
                                                                   .state = (int8_t)member->state};
    if (!UNITS_TO_RUNS(&member->assigned, arena, value.assigned_partitions) ||
        !UNITS_TO_RUNS(&member->revoking, arena, value.partitions_pending_revocation) ||
        !add_epochs(&member->assigned, arena, value.assigned_partitions) ||
        !add_epochs(&member->revoking, arena, value.partitions_pending_revocation))
        return false;
    consumer_group_current_member_assignment_value_encode(writer, 0, &value);
    return true;
}

static enum error encode(const struct epoch_group *group, const struct epoch_member *member,
                         enum epoch_record record, struct arena *arena, struct writer *writer)
{
    bool is_encoded = true;
    if (record == EPOCH_RECORD_GROUP) {
        struct consumer_group_metadata_value value = {.epoch = group->epoch,
                                                      .metadata_hash = group->topics_hash};
        consumer_group_metadata_value_encode(writer, 0, &value);
    } else if (record == EPOCH_RECORD_TARGET_EPOCH) {
        struct consumer_group_target_assignment_metadata_value value = {
            .assignment_epoch = group->assignment_epoch,
            .assignment_timestamp = group->assignment_timestamp_ms};
        consumer_group_target_assignment_metadata_value_encode(writer, 0, &value);
    } else if (record == EPOCH_RECORD_TARGET) {
        struct consumer_group_target_assignment_member_value value = {0};
        is_encoded = UNITS_TO_RUNS(&member->target, arena, value.topic_partitions);
        if (is_encoded)
            consumer_group_target_assignment_member_value_encode(writer, 0, &value);
    } else if (record == EPOCH_RECORD_MEMBER) {
        is_encoded = encode_member(consumer_member_of(member), arena, writer);
    } else {
        is_encoded = encode_current(member, arena, writer);
    }
    return is_encoded ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
}

/* ---- from the log ---- */

static enum error
decode_classic(struct consumer_member *member, struct arena *arena,
               const struct consumer_group_member_metadata_value_classic_member_metadata *classic)
{
    uint32_t count = classic == NULL ? 0 : classic->supported_protocols_count;
    struct group_protocol *protocols = arena_allocate_array(arena, count, sizeof *protocols);
    if (protocols == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < count; i++)
        protocols[i] = (struct group_protocol){classic->supported_protocols[i].name,
                                               classic->supported_protocols[i].metadata};
    member->core.classic_session_timeout_ms = count == 0 ? 0 : classic->session_timeout_ms;
    return consumer_member_set_protocols(member, protocols, count);
}

static enum error decode_member(struct consumer_member *member, struct arena *arena,
                                struct reader *reader)
{
    struct epoch_member *core = &member->core;
    struct consumer_group_member_metadata_value value;
    enum error error = consumer_group_member_metadata_value_decode(reader, 0, arena, &value);
    if (error != ERROR_NONE)
        return error;
    const struct {
        struct slice *field, text;
    } texts[] = {{&core->instance_id, value.instance_id},
                 {&core->rack_id, value.rack_id},
                 {&core->client_id, value.client_id},
                 {&core->client_host, value.client_host},
                 {&member->pattern, value.subscribed_topic_regex},
                 {&member->assignor, value.server_assignor}};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0] && error == ERROR_NONE; i++)
        error = epoch_member_set_text(core, texts[i].field, texts[i].text);
    bool changed = false;
    core->rebalance_timeout_ms = value.rebalance_timeout_ms;
    if (error == ERROR_NONE)
        error = epoch_member_set_topics(core, value.subscribed_topic_names,
                                        value.subscribed_topic_names_count, &changed);
    return error == ERROR_NONE ? decode_classic(member, arena, value.classic_member_metadata)
                               : error;
}

/* Kafka before 4.3 stored no epoch for each partition: the member's stands in. */
static void take_epochs(const current_run *runs, uint32_t count, int32_t member_epoch,
                        struct units *units)
{
    uint32_t at = 0;
    for (uint32_t i = 0; i < count; i++) {
        bool has_epochs = runs[i].assignment_epochs_count == runs[i].partitions_count;
        for (uint32_t j = 0; j < runs[i].partitions_count; j++)
            units->items[at++].epoch = has_epochs         ? runs[i].assignment_epochs[j]
                                       : member_epoch > 0 ? member_epoch
                                                          : 0;
    }
}

static enum error decode_current(struct epoch_member *member, struct arena *arena,
                                 struct reader *reader)
{
    struct consumer_group_current_member_assignment_value value;
    enum error error =
        consumer_group_current_member_assignment_value_decode(reader, 0, arena, &value);
    if (error != ERROR_NONE)
        return error;
    struct units assigned = {0};
    struct units revoking = {0};
    error = ERROR_OUT_OF_MEMORY;
    if (UNITS_FROM_RUNS(value.assigned_partitions, &assigned) &&
        UNITS_FROM_RUNS(value.partitions_pending_revocation, &revoking)) {
        take_epochs(value.assigned_partitions, value.assigned_partitions_count, value.member_epoch,
                    &assigned);
        take_epochs(value.partitions_pending_revocation, value.partitions_pending_revocation_count,
                    value.member_epoch, &revoking);
        member->epoch = value.member_epoch;
        member->previous_epoch = value.previous_member_epoch;
        /* A state that a later Kafka adds is reconciled from its lists. */
        member->state = revoking.count > 0             ? MEMBER_UNREVOKED
                        : value.state == MEMBER_STABLE ? MEMBER_STABLE
                                                       : MEMBER_UNRELEASED;
        error = epoch_member_set_units(member, &assigned, &revoking);
    }
    units_free(&assigned);
    units_free(&revoking);
    return error;
}

static enum error decode_target(struct epoch_member *member, struct arena *arena,
                                struct reader *reader)
{
    struct consumer_group_target_assignment_member_value value;
    struct units target = {0};
    enum error error =
        consumer_group_target_assignment_member_value_decode(reader, 0, arena, &value);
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
        return decode_member(consumer_member_of(member), arena, reader);
    if (record == EPOCH_RECORD_CURRENT)
        return decode_current(member, arena, reader);
    if (record == EPOCH_RECORD_TARGET)
        return decode_target(member, arena, reader);
    if (record == EPOCH_RECORD_GROUP) {
        struct consumer_group_metadata_value value;
        enum error error = consumer_group_metadata_value_decode(reader, 0, arena, &value);
        if (error == ERROR_NONE) {
            group->epoch = value.epoch;
            group->topics_hash = value.metadata_hash;
        }
        return error;
    }
    struct consumer_group_target_assignment_metadata_value value;
    enum error error =
        consumer_group_target_assignment_metadata_value_decode(reader, 0, arena, &value);
    if (error == ERROR_NONE) {
        group->assignment_epoch = value.assignment_epoch;
        group->assignment_timestamp_ms = value.assignment_timestamp;
    }
    return error;
}

/* ---- the type ---- */

/* A log of Kafka 4.0 may hold a record 4, which nothing else removes. */
static enum error delete_others(struct epoch_group *group)
{
    enum error error = consumer_regex_delete_all(group);
    return error == ERROR_NONE
               ? epoch_group_add_tombstone(group, RECORD_OBSOLETE_TOPICS, SLICE_NULL)
               : error;
}

static enum error member_leaves(struct epoch_member *member)
{
    consumer_group_of(member->group)->member_left = true;
    return consumer_regex_member_leaves(member);
}

static void member_clear(struct epoch_member *core)
{
    struct consumer_member *member = consumer_member_of(core);
    epoch_text_free(&member->assignor);
    epoch_text_free(&member->pattern);
    counted_free(member->protocols);
}

const struct epoch_type consumer_type = {
    .type = GROUP_CONSUMER,
    .group_bytes = sizeof(struct consumer_group),
    .member_bytes = sizeof(struct consumer_member),
    .records = {[EPOCH_RECORD_GROUP] = 3,
                [EPOCH_RECORD_MEMBER] = 5,
                [EPOCH_RECORD_TARGET_EPOCH] = 6,
                [EPOCH_RECORD_TARGET] = 7,
                [EPOCH_RECORD_CURRENT] = 8},
    .other_record = RECORD_REGEX,
    .encode = encode,
    .decode = decode,
    .decode_other = consumer_regex_decode,
    .delete_others = delete_others,
    .loaded = consumer_regex_loaded,
    .member_clear = member_clear,
    .group_clear = consumer_regex_clear,
    .member_leaves = member_leaves,
    .before_commit = consumer_group_downgrade_if_due,
};
