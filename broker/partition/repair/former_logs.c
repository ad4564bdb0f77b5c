/* SPDX-License-Identifier: Apache-2.0 */
/* Looks at the former logs every second, for as long as there are any. */
#include "partition/repair/former_logs.h"

#include "base/report.h"
#include "log/set_aside.h"
#include "partition/replica.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    REVIEW_MS = 1000,
    FREE_SHARE = 16, /* They go before .health calls the disk almost full. */
};

/* The numbers in a name, behind the topic's id. The epochs are those at which the log was dropped.
 */
enum { INDEX, PARTITION_EPOCH, LEADER_EPOCH, SHARED_EPOCH, SHARED_END, NUMBERS };

struct former {
    struct former *next;
    struct storage *storage;
    char name[FORMER_NAME_BYTES];
    struct uuid topic_id;
    int64_t numbers[NUMBERS];
    char aside_path[MOVE_PATH_BYTES]; /* Empty: it is removed. */
};

struct listing {
    struct storage *storage;
    struct arena *arena;
    struct former *first;
    enum error error;
};

void former_log_name(const struct partition *partition, char ret_name[FORMER_NAME_BYTES])
{
    char id[UUID_TEXT_BYTES];
    uuid_to_text(&partition->topic->id, id);
    (void)snprintf(ret_name, FORMER_NAME_BYTES,
                   FORMER_LOG_PREFIX "%s.%d.%d.%d.%d.%" PRId64 "-delete", id, partition->index,
                   partition->partition_epoch, partition->leader_epoch,
                   partition->repair.shared.epoch, partition->repair.shared.end_offset);
}

static bool name_parse(struct former *former)
{
    char id[UUID_TEXT_BYTES] = {0};
    char *next = former->name + strlen(FORMER_LOG_PREFIX);
    memcpy(id, next, sizeof id - 1);
    if (!uuid_from_text(id, &former->topic_id))
        return false;
    next += sizeof id - 1;
    for (int i = 0; i < NUMBERS; i++) {
        if (*next != '.')
            return false;
        former->numbers[i] = strtoll(next + 1, &next, 10);
        if (former->numbers[i] < -1 || (i != SHARED_END && former->numbers[i] > INT32_MAX))
            return false;
    }
    return strcmp(next, "-delete") == 0;
}

static void entry_take(void *context, const struct storage_entry *entry)
{
    struct listing *listing = context;
    if (!entry->is_directory || !set_aside_is_former(entry->name))
        return;
    struct former *former = arena_allocate(listing->arena, sizeof *former);
    if (former == NULL) {
        listing->error = ERROR_OUT_OF_MEMORY;
        return;
    }
    *former = (struct former){.next = listing->first, .storage = listing->storage};
    (void)snprintf(former->name, sizeof former->name, "%s", entry->name);
    if (name_parse(former))
        listing->first = former;
}

static enum error formers_list(void *context)
{
    struct listing *listing = context;
    enum error error = storage_list(listing->storage, "", entry_take, listing);
    return error != ERROR_NONE ? error : listing->error;
}

static enum error former_dispose(void *context)
{
    const struct former *former = context;
    /* A power cut must not give a half removed log its old name back. */
    enum error error = storage_sync_directory(former->storage, "");
    if (error == ERROR_NONE && former->aside_path[0] == '\0')
        return storage_remove(former->storage, former->name);
    if (error == ERROR_NONE)
        error = set_aside_make(former->storage);
    return error != ERROR_NONE ? error
                               : storage_rename(former->storage, former->name, former->aside_path);
}

static bool lacks_room(const struct partition_table *table)
{
    struct storage_space space;
    return table->full || (storage_space(table->options.storage, &space) == ERROR_NONE &&
                           space.free_bytes < space.total_bytes / FREE_SHARE);
}

enum fate { FORMER_STAYS, FORMER_GOES, FORMER_IS_SET_ASIDE };

static enum fate fate_of(const struct former *former, struct partition *partition)
{
    const int64_t *numbers = former->numbers;
    if (partition == NULL)
        return FORMER_GOES;
    /* A leader from outside the ISR, such as the unfinished copy, may lack committed records. */
    bool is_doubted = partition->doubted_epoch > numbers[LEADER_EPOCH];
    if (!partition->repair.is_in_isr || partition->partition_epoch <= numbers[PARTITION_EPOCH]) {
        if (partition->leader < 0 || !lacks_room(partition->table))
            return FORMER_STAYS;
        return is_doubted ? FORMER_IS_SET_ASIDE : FORMER_GOES;
    }
    if (!is_doubted)
        return FORMER_GOES;
    struct log_reach own;
    if (partition->comparing || partition_epoch_end(partition, (int32_t)numbers[SHARED_EPOCH],
                                                    &own.epoch, &own.end_offset) != ERROR_NONE)
        return FORMER_STAYS;
    return own.epoch == numbers[SHARED_EPOCH] && own.end_offset >= numbers[SHARED_END]
               ? FORMER_GOES
               : FORMER_IS_SET_ASIDE;
}

static struct partition *replica_of(struct partition_table *table, const struct former *former)
{
    return partition_table_find_id(table, &former->topic_id, (int32_t)former->numbers[INDEX]);
}

/* False: the log is still there. */
static bool former_settle_await(struct procedure *self, struct partition_table *table,
                                struct former *former)
{
    struct partition *partition = replica_of(table, former);
    enum fate fate = fate_of(former, partition);
    if (fate == FORMER_IS_SET_ASIDE) {
        char from[MOVE_PATH_BYTES];
        const struct directory_move move = {.kind = MOVE_TO_SET_ASIDE,
                                            .topic = partition->topic->directory,
                                            .index = partition->index,
                                            .unique = uuid_random(table->options.executor)};
        directory_move_paths(&move, from, former->aside_path);
    }
    if (fate == FORMER_STAYS ||
        work_result_await(self, WORK_UPKEEP, former_dispose, former) != ERROR_NONE)
        return false;
    partition = replica_of(table, former);
    if (fate == FORMER_IS_SET_ASIDE && partition != NULL)
        partition_report(
            partition, REPORT_WARNING, "records_set_aside",
            "file=%s reason=\"the leader was lost while this replica was copied anew, and its old "
            "log may have more records\" do=\"see topicfs set-aside list\"",
            former->aside_path);
    return true;
}

static struct partition_table *table_of(struct procedure *review)
{
    return container_of(review, struct partition_table, repairs.former_logs.review);
}

static void review_run(struct procedure *self)
{
    struct partition_table *table = table_of(self);
    struct listing listing = {.storage = table->options.storage, .arena = &self->arena};
    bool is_done = work_result_await(self, WORK_UPKEEP, formers_list, &listing) == ERROR_NONE;
    for (struct former *former = listing.first; former != NULL && !table->closing;
         former = former->next)
        is_done = former_settle_await(self, table, former) && is_done;
    table->repairs.former_logs.is_due |= !is_done;
}

static void review_due(struct timer *timer)
{
    former_logs_review(container_of(timer, struct partition_table, repairs.former_logs.timer));
}

static void review_ended(struct procedure *review)
{
    struct partition_table *table = table_of(review);
    struct former_logs *logs = &table->repairs.former_logs;
    table->works_under_way--;
    logs->timer.fire = review_due;
    if (logs->is_due && !table->closing)
        executor_timer_start(table->options.executor, &logs->timer, REVIEW_MS);
}

void former_logs_review(struct partition_table *table)
{
    struct former_logs *logs = &table->repairs.former_logs;
    logs->is_due = procedure_is_running(&logs->review);
    if (logs->is_due || table->closing)
        return;
    table->works_under_way++;
    procedure_start(&logs->review, table->options.executor, review_run, review_ended);
}

void former_logs_stop(struct partition_table *table)
{
    executor_timer_stop(table->options.executor, &table->repairs.former_logs.timer);
}
