/* SPDX-License-Identifier: Apache-2.0 */
/* kafka-transactions: shows the producers of a partition, and aborts a transaction that hangs. */
#include "tools/commands.h"

#include "wire/api_describe_producers.h"
#include "wire/api_write_txn_markers.h"

#include <inttypes.h>

enum { COLUMNS = 6 };

struct target {
    struct admin *admin;
    struct slice topic;
    int32_t partition;
};

static void *leader_call(const struct target *target, enum api_key key, const void *request)
{
    struct admin *admin = target->admin;
    const char *address =
        admin_leader(admin, admin_metadata(admin, true), target->topic, target->partition);
    if (address == NULL)
        tool_fail(admin->tool, "the partition %.*s-%d does not exist or has no leader",
                  SLICE_PRINT(target->topic), target->partition);
    return admin_call(admin, address, key, request);
}

static const struct describe_producers_response_partition_response *
producers_fetch(struct target *target)
{
    struct admin *admin = target->admin;
    struct describe_producers_request_topic_request topic = {target->topic, &target->partition, 1};
    const struct describe_producers_request request = {&topic, 1};
    const struct describe_producers_response_partition_response *found;
    do {
        const struct describe_producers_response *response =
            leader_call(target, API_DESCRIBE_PRODUCERS, &request);
        const struct describe_producers_response_topic_response *answer =
            ADMIN_ONLY(admin, response->topics);
        found = ADMIN_ONLY(admin, answer->partitions);
    } while (admin_retries(admin, found->error_code));
    tool_check(admin->tool, found->error_code, found->error_message);
    return found;
}

static void producers_print(struct target *target)
{
    static const char *const headings[COLUMNS] = {
        "ProducerId",   "ProducerEpoch", "LatestCoordinatorEpoch",
        "LastSequence", "LastTimestamp", "CurrentTransactionStartOffset"};
    struct tool *tool = target->admin->tool;
    const struct describe_producers_response_partition_response *found = producers_fetch(target);
    size_t count = ((size_t)found->active_producers_count + 1) * COLUMNS;
    const char **cells = tool_allocate(tool, count, sizeof *cells), **next = cells;
    int widths[COLUMNS] = {0};
    for (size_t k = 0; k < COLUMNS; k++)
        *next++ = headings[k];
    for (uint32_t i = 0; i < found->active_producers_count; i++) {
        const struct describe_producers_response_producer_state *each = &found->active_producers[i];
        const int64_t numbers[COLUMNS] = {each->producer_id,       each->producer_epoch,
                                          each->coordinator_epoch, each->last_sequence,
                                          each->last_timestamp,    each->current_txn_start_offset};
        for (size_t k = 0; k < COLUMNS; k++)
            *next++ = k == COLUMNS - 1 && numbers[k] < 0
                          ? "None"
                          : tool_format(tool, "%" PRId64, numbers[k]);
    }
    for (size_t i = 0; i < count; i++)
        widths[i % COLUMNS] = column_widen(widths[i % COLUMNS], slice_of(cells[i]));
    for (size_t i = 0; i < count; i++)
        tool_print("%-*s\t%s", widths[i % COLUMNS], cells[i],
                   i % COLUMNS == COLUMNS - 1 ? "\n" : "");
}

static const struct describe_producers_response_producer_state *producer_find(struct target *target)
{
    const struct tool *tool = target->admin->tool;
    int64_t offset =
        tool_parse_number(tool, "start-offset", tool_required(tool, "start-offset"), INT64_MAX);
    const struct describe_producers_response_partition_response *found = producers_fetch(target);
    for (uint32_t i = 0; i < found->active_producers_count; i++) {
        if (found->active_producers[i].current_txn_start_offset == offset)
            return &found->active_producers[i];
    }
    tool_fail(tool,
              "no open transaction starts at offset %" PRId64 ": describe-producers lists them",
              offset);
}

static void transaction_abort(struct target *target)
{
    struct admin *admin = target->admin;
    const struct describe_producers_response_producer_state *producer = producer_find(target);
    struct write_txn_markers_request_writable_txn_marker_topic topic = {target->topic,
                                                                        &target->partition, 1};
    struct write_txn_markers_request_writable_txn_marker marker = {
        .producer_id = producer->producer_id,
        .producer_epoch = (int16_t)producer->producer_epoch,
        .coordinator_epoch = producer->coordinator_epoch < 0 ? 0 : producer->coordinator_epoch,
        .topics = &topic,
        .topics_count = 1};
    const struct write_txn_markers_request request = {&marker, 1};
    int16_t code;
    do {
        const struct write_txn_markers_response *response =
            leader_call(target, API_WRITE_TXN_MARKERS, &request);
        const struct write_txn_markers_response_writable_txn_marker_result *result =
            ADMIN_ONLY(admin, response->markers);
        const struct write_txn_markers_response_writable_txn_marker_topic_result *answer =
            ADMIN_ONLY(admin, result->topics);
        code = ADMIN_ONLY(admin, answer->partitions)->error_code;
    } while (admin_retries(admin, code));
    tool_check(admin->tool, code, SLICE_NULL);
}

void transactions_run(struct admin *admin)
{
    const struct tool *tool = admin->tool;
    uint32_t position = 0;
    struct slice action = slice_of(tool_next(tool, NULL, &position));
    if (!slice_equals_text(action, "abort") && !slice_equals_text(action, "describe-producers"))
        tool_fail(tool, "only describe-producers and abort are supported");
    struct target target = {
        admin, slice_of(tool_required(tool, "topic")),
        (int32_t)tool_parse_number(tool, "partition", tool_required(tool, "partition"), INT32_MAX)};
    if (slice_equals_text(action, "abort"))
        transaction_abort(&target);
    else
        producers_print(&target);
}
