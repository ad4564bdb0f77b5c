/* SPDX-License-Identifier: Apache-2.0 */
/* The type of streams groups: records 17 to 23 of __consumer_offsets in Kafka's schemas, and the
 * functions that the core calls. */
#include "group/streams/inside.h"

#include "wire/reader.h"

#include <stdlib.h>

/* A member's state is stored as one more than its enum epoch_member_state. */
enum { STORED_STABLE = 1 };

static const char standbys_key[] = "num.standby.replicas";

/* ---- writing ---- */

static bool encode_group(const struct streams_group *group, struct arena *arena,
                         struct writer *writer)
{
    struct streams_group_metadata_value_last_assignment_config standbys = {
        slice_of(standbys_key), arena_format(arena, "%d", group->standby_replicas)};
    struct streams_group_metadata_value value = {
        .stored_description_topology_epoch = -1,
        .failed_description_topology_epoch = -1,
        .epoch = group->core.epoch,
        .metadata_hash = group->core.topics_hash,
        .validated_topology_epoch = group->ready_topology_epoch,
        .last_assignment_configs = &standbys,
        .last_assignment_configs_count = 1,
    };
    streams_group_metadata_value_encode(writer, 0, &value);
    return !slice_is_null(standbys.value);
}

static bool encode_target_epoch(const struct epoch_group *group, struct writer *writer)
{
    struct streams_group_target_assignment_metadata_value value = {group->assignment_epoch,
                                                                   group->assignment_timestamp_ms};
    streams_group_target_assignment_metadata_value_encode(writer, 0, &value);
    return true;
}

static bool encode_member(const struct streams_member *member, struct arena *arena,
                          struct writer *writer)
{
    struct streams_group_member_metadata_value_endpoint endpoint = {member->host,
                                                                    (uint16_t)member->port};
    struct streams_group_member_metadata_value value = {
        .instance_id = member->core.instance_id,
        .rack_id = member->core.rack_id,
        .client_id = member->core.client_id,
        .client_host = member->core.client_host,
        .rebalance_timeout_ms = member->core.rebalance_timeout_ms,
        .topology_epoch = member->topology_epoch,
        .process_id = member->process->id,
        .user_endpoint = slice_is_null(member->host) ? NULL : &endpoint,
    };
    value.client_tags = streams_member_tags(member, arena, &value.client_tags_count);
    if (value.client_tags == NULL)
        return false;
    streams_group_member_metadata_value_encode(writer, 0, &value);
    return true;
}

static bool encode_target(const struct topology *topology, const struct units *target,
                          struct arena *arena, struct writer *writer)
{
    struct streams_group_target_assignment_member_value value;
    if (!TASKS_LIST(value.active_tasks, topology, target, UNIT_ACTIVE, arena) ||
        !TASKS_LIST(value.standby_tasks, topology, target, UNIT_STANDBY, arena) ||
        !TASKS_LIST(value.warmup_tasks, topology, target, UNIT_WARMUP, arena))
        return false;
    streams_group_target_assignment_member_value_encode(writer, 0, &value);
    return true;
}

static void add_epochs(struct streams_group_current_member_assignment_value_task_ids *list,
                       uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        list[i].assignment_epochs = list[i].partitions + list[i].partitions_count;
        list[i].assignment_epochs_count = list[i].partitions_count;
    }
}

static bool encode_current(const struct topology *topology, const struct epoch_member *member,
                           struct arena *arena, struct writer *writer)
{
    const struct units *assigned = &member->assigned, *revoking = &member->revoking;
    struct streams_group_current_member_assignment_value value = {
        .member_epoch = member->epoch,
        .previous_member_epoch = member->previous_epoch,
        .state = (int8_t)(STORED_STABLE + member->state),
    };
    if (!TASKS_LIST(value.active_tasks, topology, assigned, UNIT_ACTIVE, arena) ||
        !TASKS_LIST(value.standby_tasks, topology, assigned, UNIT_STANDBY, arena) ||
        !TASKS_LIST(value.warmup_tasks, topology, assigned, UNIT_WARMUP, arena) ||
        !TASKS_LIST(value.active_tasks_pending_revocation, topology, revoking, UNIT_ACTIVE,
                    arena) ||
        !TASKS_LIST(value.standby_tasks_pending_revocation, topology, revoking, UNIT_STANDBY,
                    arena) ||
        !TASKS_LIST(value.warmup_tasks_pending_revocation, topology, revoking, UNIT_WARMUP, arena))
        return false;
    add_epochs(value.active_tasks, value.active_tasks_count);
    add_epochs(value.active_tasks_pending_revocation, value.active_tasks_pending_revocation_count);
    streams_group_current_member_assignment_value_encode(writer, 0, &value);
    return true;
}

static enum error encode(const struct epoch_group *core, const struct epoch_member *member,
                         enum epoch_record record, struct arena *arena, struct writer *value)
{
    const struct streams_group *group = streams_group_of(core);
    bool encoded;
    if (record == EPOCH_RECORD_GROUP)
        encoded = encode_group(group, arena, value);
    else if (record == EPOCH_RECORD_TARGET_EPOCH)
        encoded = encode_target_epoch(core, value);
    else if (record == EPOCH_RECORD_MEMBER)
        encoded = encode_member(streams_member_of(member), arena, value);
    else if (record == EPOCH_RECORD_TARGET)
        encoded = encode_target(group->topology, &member->target, arena, value);
    else
        encoded = encode_current(group->topology, member, arena, value);
    return encoded ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
}

/* ---- reading ---- */

static enum error decode_group(struct streams_group *group, struct arena *arena,
                               struct reader *reader)
{
    struct streams_group_metadata_value value;
    enum error error = streams_group_metadata_value_decode(reader, 0, arena, &value);
    if (error != ERROR_NONE)
        return error;
    group->core.epoch = value.epoch;
    group->core.topics_hash = value.metadata_hash;
    group->ready_topology_epoch = value.validated_topology_epoch;
    group->standby_replicas = -1; /* Not known: the next heartbeat assigns again. */
    for (uint32_t i = 0; i < value.last_assignment_configs_count; i++) {
        if (!slice_equals_text(value.last_assignment_configs[i].key, standbys_key))
            continue;
        struct slice text = arena_copy(arena, value.last_assignment_configs[i].value);
        if (slice_is_null(text))
            return ERROR_OUT_OF_MEMORY;
        group->standby_replicas = (int32_t)strtol((const char *)text.data, NULL, 10);
    }
    return ERROR_NONE;
}

static enum error decode_target_epoch(struct epoch_group *group, struct arena *arena,
                                      struct reader *reader)
{
    struct streams_group_target_assignment_metadata_value value;
    enum error error =
        streams_group_target_assignment_metadata_value_decode(reader, 0, arena, &value);
    if (error != ERROR_NONE)
        return error;
    group->assignment_epoch = value.assignment_epoch;
    group->assignment_timestamp_ms = value.assignment_timestamp;
    return ERROR_NONE;
}

static enum error decode_member(struct streams_member *member, struct arena *arena,
                                struct reader *reader)
{
    struct epoch_member *core = &member->core;
    struct streams_group_member_metadata_value value;
    enum error error = streams_group_member_metadata_value_decode(reader, 0, arena, &value);
    if (error != ERROR_NONE)
        return error;
    struct streams_group_member_metadata_value_endpoint endpoint = {SLICE_NULL, 0};
    if (value.user_endpoint != NULL)
        endpoint = *value.user_endpoint;
    core->rebalance_timeout_ms = value.rebalance_timeout_ms;
    member->topology_epoch = value.topology_epoch;
    error = epoch_member_set_instance(core, value.instance_id);
    if (error == ERROR_NONE)
        error = epoch_member_set_text(core, &core->rack_id, value.rack_id);
    if (error == ERROR_NONE)
        error = epoch_member_set_text(core, &core->client_id, value.client_id);
    if (error == ERROR_NONE)
        error = epoch_member_set_text(core, &core->client_host, value.client_host);
    if (error == ERROR_NONE)
        error = streams_member_set_process(member, value.process_id);
    if (error == ERROR_NONE)
        error = streams_member_set_endpoint(member, endpoint.host, endpoint.port);
    if (error == ERROR_NONE)
        error = streams_member_set_tags(member, value.client_tags, value.client_tags_count, arena);
    return error;
}

static enum error decode_target(struct epoch_member *member, struct arena *arena,
                                struct reader *reader)
{
    struct streams_group_target_assignment_member_value value;
    enum error error =
        streams_group_target_assignment_member_value_decode(reader, 0, arena, &value);
    if (error != ERROR_NONE)
        return error;
    struct units target = {0};
    if (TASKS_READ(value.active_tasks, UNIT_ACTIVE, &target) &&
        TASKS_READ(value.standby_tasks, UNIT_STANDBY, &target) &&
        TASKS_READ(value.warmup_tasks, UNIT_WARMUP, &target))
        epoch_member_set_target(member, &target);
    else
        error = ERROR_OUT_OF_MEMORY;
    units_free(&target);
    return error;
}

/* Into empty units. Kafka 4.1 stored no epochs: the member's own epoch is the safe guess. */
static bool read_active(const struct streams_group_current_member_assignment_value_task_ids *list,
                        uint32_t count, int32_t member_epoch, struct units *units)
{
    if (!streams_tasks_read(list, count, sizeof *list, UNIT_ACTIVE, units))
        return false;
    for (uint32_t i = 0, next = 0; i < count; i++)
        for (uint32_t p = 0; p < list[i].partitions_count; p++)
            units->items[next++].epoch =
                p < list[i].assignment_epochs_count ? list[i].assignment_epochs[p] : member_epoch;
    return true;
}

static enum error decode_current(struct epoch_member *member, struct arena *arena,
                                 struct reader *reader)
{
    struct streams_group_current_member_assignment_value value;
    enum error error =
        streams_group_current_member_assignment_value_decode(reader, 0, arena, &value);
    if (error != ERROR_NONE)
        return error;
    int state = value.state - STORED_STABLE;
    member->epoch = value.member_epoch;
    member->previous_epoch = value.previous_member_epoch;
    member->state = state == MEMBER_STABLE || state == MEMBER_UNREVOKED
                        ? (enum epoch_member_state)state
                        : MEMBER_UNRELEASED;
    struct units assigned = {0}, revoking = {0};
    error = ERROR_OUT_OF_MEMORY;
    if (read_active(value.active_tasks, value.active_tasks_count, member->epoch, &assigned) &&
        TASKS_READ(value.standby_tasks, UNIT_STANDBY, &assigned) &&
        TASKS_READ(value.warmup_tasks, UNIT_WARMUP, &assigned) &&
        read_active(value.active_tasks_pending_revocation,
                    value.active_tasks_pending_revocation_count, member->epoch, &revoking) &&
        TASKS_READ(value.standby_tasks_pending_revocation, UNIT_STANDBY, &revoking) &&
        TASKS_READ(value.warmup_tasks_pending_revocation, UNIT_WARMUP, &revoking))
        error = epoch_member_set_units(member, &assigned, &revoking);
    units_free(&assigned);
    units_free(&revoking);
    return error;
}

static enum error decode(struct epoch_group *group, struct epoch_member *member,
                         enum epoch_record record, struct arena *arena, struct reader *value)
{
    if (record == EPOCH_RECORD_GROUP)
        return decode_group(streams_group_of(group), arena, value);
    if (record == EPOCH_RECORD_TARGET_EPOCH)
        return decode_target_epoch(group, arena, value);
    if (record == EPOCH_RECORD_MEMBER)
        return decode_member(streams_member_of(member), arena, value);
    return record == EPOCH_RECORD_TARGET ? decode_target(member, arena, value)
                                         : decode_current(member, arena, value);
}

static enum error decode_topology(struct epoch_group *core, struct reader *key, struct arena *arena,
                                  struct reader *value)
{
    (void)key;
    (void)arena;
    struct streams_group *group = streams_group_of(core);
    topology_free(group->topology);
    group->topology = NULL;
    if (value == NULL)
        return ERROR_NONE;
    char reason[TOPOLOGY_REASON_BYTES];
    enum error error =
        topology_parse(slice_from(value->next, reader_left(value)), &group->topology, reason);
    return error == ERROR_STREAMS_INVALID_TOPOLOGY ? ERROR_MALFORMED : error;
}

/* ---- the group ---- */

static enum error delete_topology(struct epoch_group *core)
{
    return epoch_group_add_other(core, SLICE_NULL, NULL);
}

/* Members still send the last coordinator's epoch of the endpoints. This one must be another. */
static enum error loaded(struct epoch_group *core)
{
    struct streams_group *group = streams_group_of(core);
    if (group->endpoints_epoch != 0)
        group->endpoints_epoch =
            (int32_t)(executor_random(streams_executor(group)) % INT32_MAX) + 1;
    return group->topology == NULL ? ERROR_NONE
                                   : epoch_group_hold_topics(core, &group->topology->names);
}

static void group_clear(struct epoch_group *core)
{
    topology_free(streams_group_of(core)->topology);
    epoch_text_free(&streams_group_of(core)->shutdown_member_id);
}

static bool task_of(const struct epoch_group *core, struct slice name, int32_t partition,
                    struct unit *ret_unit)
{
    const struct topology *topology = streams_group_of(core)->topology;
    const struct topology_topic *topic =
        topology == NULL ? NULL : topology_find_topic(topology, name);
    if (topic == NULL || topic->reader == NULL)
        return false;
    *ret_unit = (struct unit){.source = topic->reader->source, .partition = partition};
    return true;
}

static const char *state_name(const struct epoch_group *core)
{
    const struct streams_group *group = streams_group_of(core);
    bool fits =
        group->topology != NULL && group->topology->stored.epoch == group->ready_topology_epoch;
    return fits || core->member_count == 0 ? epoch_group_state(core) : "NotReady";
}

const struct epoch_type streams_type = {
    .type = GROUP_STREAMS,
    .group_bytes = sizeof(struct streams_group),
    .member_bytes = sizeof(struct streams_member),
    .records = {[EPOCH_RECORD_GROUP] = 17,
                [EPOCH_RECORD_MEMBER] = 19,
                [EPOCH_RECORD_TARGET_EPOCH] = 20,
                [EPOCH_RECORD_TARGET] = 21,
                [EPOCH_RECORD_CURRENT] = 22},
    .other_record = 23,
    .encode = encode,
    .decode = decode,
    .decode_other = decode_topology,
    .delete_others = delete_topology,
    .loaded = loaded,
    .member_clear = streams_member_clear,
    .group_clear = group_clear,
    .member_leaves = streams_member_leaves,
    .may_take = streams_member_may_take,
    .unit_of = task_of,
    .state_name = state_name,
};
