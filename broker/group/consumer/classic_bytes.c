/* SPDX-License-Identifier: Apache-2.0 */
/* ConsumerProtocolSubscription and ConsumerProtocolAssignment, to and from a consumer group. */
#include "group/consumer/classic_bytes.h"

#include "wire/reader.h"
#include "wire/writer.h"

enum { PROTOCOL_VERSION_MAX = 3 };

/* Later versions only add fields at the end. */
static int16_t read_version(struct reader *reader, struct slice bytes)
{
    reader_init(reader, slice_is_null(bytes) ? SLICE_EMPTY : bytes);
    int16_t version = read_int16(reader);
    if (version < 0)
        reader_fail(reader, ERROR_MALFORMED);
    return version < 0 ? 0 : version > PROTOCOL_VERSION_MAX ? PROTOCOL_VERSION_MAX : version;
}

static enum error malformed_unless_memory(enum error error)
{
    return error == ERROR_NONE || error == ERROR_OUT_OF_MEMORY ? error : ERROR_MALFORMED;
}

enum error classic_subscription_read(struct slice bytes, struct arena *arena,
                                     struct consumer_protocol_subscription *ret_subscription)
{
    struct reader reader;
    int16_t version = read_version(&reader, bytes);
    return malformed_unless_memory(
        consumer_protocol_subscription_decode(&reader, version, arena, ret_subscription));
}

enum error classic_assignment_read(struct slice bytes, struct arena *arena,
                                   struct consumer_protocol_assignment *ret_assignment)
{
    consumer_protocol_assignment_init(ret_assignment);
    if (bytes.size == 0)
        return ERROR_NONE;
    struct reader reader;
    int16_t version = read_version(&reader, bytes);
    return malformed_unless_memory(
        consumer_protocol_assignment_decode(&reader, version, arena, ret_assignment));
}

static bool add_partitions(const struct epoch_group *group, struct slice name,
                           const int32_t *partitions, uint32_t count, struct units *units)
{
    const struct group_coordinator_options *options = &group->base->coordinator->options;
    struct group_topic topic;
    if (!options->catalog->topic_by_name(options->context, name, &topic))
        return true;
    for (uint32_t i = 0; i < count; i++) {
        struct unit unit = {.source = topic.id, .partition = partitions[i], .epoch = group->epoch};
        if ((uint32_t)partitions[i] < topic.partition_count && !units_add(units, unit))
            return false;
    }
    return true;
}

bool classic_owned_add(const struct epoch_group *group,
                       const struct consumer_protocol_subscription *subscription,
                       struct units *units)
{
    for (uint32_t i = 0; i < subscription->owned_partitions_count; i++) {
        const struct consumer_protocol_subscription_topic_partition *one =
            &subscription->owned_partitions[i];
        if (!add_partitions(group, one->topic, one->partitions, one->partitions_count, units))
            return false;
    }
    units_sort(units);
    return true;
}

bool classic_assignment_add(const struct epoch_group *group,
                            const struct consumer_protocol_assignment *assignment,
                            struct units *units)
{
    for (uint32_t i = 0; i < assignment->assigned_partitions_count; i++) {
        const struct consumer_protocol_assignment_topic_partition *one =
            &assignment->assigned_partitions[i];
        if (!add_partitions(group, one->topic, one->partitions, one->partitions_count, units))
            return false;
    }
    units_sort(units);
    return true;
}

enum error classic_assignment_write(const struct consumer_member *member, const struct units *units,
                                    struct arena *arena, struct slice *ret_bytes)
{
    const struct group_coordinator_options *options =
        &member->core.group->base->coordinator->options;
    struct consumer_protocol_assignment assignment;
    consumer_protocol_assignment_init(&assignment);
    assignment.assigned_partitions =
        arena_allocate_array(arena, units_run_count(units), sizeof *assignment.assigned_partitions);
    int32_t *partitions = arena_allocate_array(arena, units->count, sizeof *partitions);
    if (assignment.assigned_partitions == NULL || partitions == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < units->count; i++)
        partitions[i] = units->items[i].partition;
    for (uint32_t at = 0, end; at < units->count; at = end) {
        struct group_topic topic;
        end = units_run_end(units, at);
        if (options->catalog->topic_by_id(options->context, &units->items[at].source, &topic))
            assignment.assigned_partitions[assignment.assigned_partitions_count++] =
                (struct consumer_protocol_assignment_topic_partition){.topic = topic.name,
                                                                      .partitions = partitions + at,
                                                                      .partitions_count = end - at};
    }
    struct reader reader;
    int16_t version = read_version(
        &reader, member->protocol_count > 0 ? member->protocols[0].metadata : SLICE_EMPTY);
    struct writer writer;
    writer_init(&writer);
    write_int16(&writer, version);
    consumer_protocol_assignment_encode(&writer, version, &assignment);
    return writer_finish_slice(&writer, arena, ret_bytes);
}

enum error classic_member_describe(struct consumer_member *member, const struct group_join *join,
                                   const struct consumer_protocol_subscription *subscription,
                                   bool *ret_changed)
{
    struct epoch_member *core = &member->core;
    epoch_member_set_number(core, &core->rebalance_timeout_ms, join->rebalance_timeout_ms);
    epoch_member_set_number(core, &core->classic_session_timeout_ms,
                            join->session_timeout_ms > 0 ? join->session_timeout_ms : 1);
    enum error error = consumer_member_set_protocols(member, join->protocols, join->protocol_count);
    if (error == ERROR_NONE && !slice_is_null(join->instance_id))
        error = epoch_member_set_instance(core, join->instance_id);
    if (error == ERROR_NONE && subscription->rack_id.size > 0)
        error = epoch_member_set_text(core, &core->rack_id, subscription->rack_id);
    if (error == ERROR_NONE)
        error = epoch_member_set_text(core, &core->client_id, join->client_id);
    if (error == ERROR_NONE)
        error = epoch_member_set_text(core, &core->client_host, join->client_host);
    if (error == ERROR_NONE)
        error = consumer_regex_subscribe(member, SLICE_EMPTY, ret_changed);
    if (error == ERROR_NONE)
        error = epoch_member_set_topics(core, subscription->topics, subscription->topics_count,
                                        ret_changed);
    return error;
}
