/* SPDX-License-Identifier: Apache-2.0 */
/* Puts back the versions of schemas that the registry has lost. */
#include "commands/set_aside/state.h"

#include <inttypes.h>

bool aside_copy_has_schemas(const struct aside_copy *copy)
{
    return strcmp(copy->parts->topic_name, REGISTRY_TOPIC) == 0 && aside_copy_topic(copy) != NULL;
}

static enum error live_read(struct aside_command *command, const aside_topic *topic,
                            struct aside_versions *versions)
{
    struct aside_partition partition;
    enum error error = aside_partition_open(command, topic, 0, &partition);
    return error == ERROR_NONE ? aside_versions_read_live(versions, &partition.log) : error;
}

static enum error fork_read(struct aside_copy *copy, struct aside_versions *versions,
                            uint64_t *ret_unrestored)
{
    struct aside_planning planning;
    enum error error = aside_copy_plan(copy, aside_copy_topic(copy), &planning);
    if (error == ERROR_NONE)
        error = aside_versions_read_fork(versions, &planning.plan, ret_unrestored);
    aside_plan_done(&planning.plan);
    return error;
}

uint64_t aside_schemas_unrestored(struct aside_copy *copy)
{
    struct aside_command *command = copy->command;
    struct aside_versions versions;
    uint64_t count = 0;
    aside_versions_init(&versions);
    enum error error = live_read(command, aside_copy_topic(copy), &versions);
    if (error == ERROR_NONE)
        error = fork_read(copy, &versions, &count);
    aside_versions_done(&versions);
    if (error == ERROR_NONE)
        return count;
    tool_warn(&command->tool, "the schemas cannot be compared: %s", aside_problem(command, error));
    return UINT64_MAX;
}

/* "schema id 7 (orders-value, version 2)" */
static const char *label_of(struct aside_command *command, const struct aside_version *version)
{
    const struct schema_record *record = &version->record;
    return tool_format(&command->tool, "schema id %d (%s, version %d)", record->id,
                       aside_printable(&command->tool, record->subject), record->version);
}

static void version_name(struct aside_command *command, struct aside_versions *versions,
                         struct aside_version *lost)
{
    if (lost->is_replaced || lost->record.is_deleted)
        return;
    if (lost->obstacle != NULL)
        doubt_add(&command->doubts, "schemas", "%s is left out: %s", label_of(command, lost),
                  lost->obstacle);
    aside_version_want(versions, lost);
}

void aside_schemas_read(struct aside_command *command, struct aside_versions *versions)
{
    const aside_topic *topic = aside_topic_find(command, UUID_ZERO, REGISTRY_TOPIC);
    if (topic == NULL || command->copy_count == 0)
        return;
    struct aside_version **next = &versions->lost;
    enum error error = live_read(command, topic, versions);
    for (uint32_t i = 0; error == ERROR_NONE && i < command->copy_count; i++) {
        struct aside_copy *fork = &command->copies[i];
        uint64_t unrestored = 0;
        if (fork->longer != NULL || !aside_copy_has_schemas(fork))
            continue;
        error = fork_read(fork, versions, &unrestored);
        for (; error == ERROR_NONE && *next != NULL; next = &(*next)->next) {
            if (topic->is_mirrored && !(*next)->is_present)
                (*next)->obstacle = REGISTRY_TOPIC " is a mirror that has not switched";
            if (aside_fork_is_named(fork) && command->into == NULL)
                version_name(command, versions, *next);
        }
    }
    if (error != ERROR_NONE)
        doubt_add(&command->doubts, "schemas", "records may return without their schemas: %s",
                  aside_problem(command, error));
}

void aside_schemas_check(struct aside_copy *fork, const aside_topic *target,
                         struct aside_versions *versions)
{
    struct aside_command *command = fork->command;
    struct aside_undecodable undecodable = {0};
    struct aside_planning planning;
    versions->deleted_ms = fork->parts->entry->schemas_deleted_ms;
    if (versions->live == NULL && versions->lost == NULL && versions->deleted_ms == 0)
        return;
    enum error error = aside_copy_plan(fork, target, &planning);
    if (error == ERROR_NONE)
        error = aside_versions_check(versions, &planning.plan, fork->parts->topic_name,
                                     command->included, &undecodable);
    aside_plan_done(&planning.plan);
    if (error != ERROR_NONE)
        doubt_add(&command->doubts, "schemas", "%s may return without its schemas: %s",
                  aside_copy_label(fork), aside_problem(command, error));
    else if (undecodable.count > 0)
        doubt_add(&command->doubts, "schemas",
                  "%s: %" PRIu64 " record%s could not be decoded. The schema of offset %" PRId64
                  " cannot return: %s",
                  aside_copy_label(fork), undecodable.count, plural((int64_t)undecodable.count),
                  undecodable.offset, undecodable.reason);
}

static enum error version_store(struct aside_command *command, const struct aside_version *lost)
{
    const struct set_aside_response *response;
    struct schema_record record = lost->record;
    struct text key = {0}, value = {0};
    record.key = SLICE_NULL;
    record.version = lost->number;
    record.is_deleted |= lost->is_superseded;
    schema_record_key(&record, &key);
    schema_record_value(&record, &value);
    const struct set_aside_request request = {.action = SET_ASIDE_SCHEMA,
                                              .name = slice_from(key.bytes, key.size),
                                              .bytes = slice_from(value.bytes, value.size)};
    enum error error =
        key.failed || value.failed ? ERROR_OUT_OF_MEMORY : aside_ask(command, request, &response);
    text_done(&key);
    text_done(&value);
    return error;
}

uint32_t aside_schemas_restore(struct aside_command *command, const struct aside_versions *versions)
{
    uint32_t count = 0;
    for (const struct aside_version *lost = versions->lost; lost != NULL; lost = lost->next) {
        if (!lost->is_wanted)
            continue;
        enum error error = version_store(command, lost);
        if (error != ERROR_NONE)
            tool_fail(&command->tool, "%s is not restored, and so no record is: %s",
                      label_of(command, lost), aside_problem(command, error));
        tool_print("restored %s", label_of(command, lost));
        if (lost->is_superseded)
            tool_print(" as the soft-deleted version %d, because the subject has changed since",
                       lost->number);
        tool_print("\n");
        count++;
    }
    return count;
}
