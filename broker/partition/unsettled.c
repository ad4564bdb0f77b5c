/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the open transactions that may have lost their marker, and holds their producers back. */
#include "partition/unsettled.h"

#include "partition/replica.h"

static void unsettle(struct partition *partition)
{
    partition->unsettled.is_settled = false;
    partition->unsettled.version++;
}

/* Only the source can end the transactions of a mirror. */
static bool is_due(const struct partition *partition)
{
    const struct partition_settler *settler = partition->table->settler;
    const struct unsettled *unsettled = &partition->unsettled;
    return settler != NULL && !unsettled->is_settled && partition->role == PARTITION_LEADER &&
           !partition->mirroring.is_closed && !partition->deleted &&
           (unsettled->setback_epoch > 0 || unsettled->adopted_offset > 0 ||
            settler->first_producer_id > 0);
}

static bool may_lack_marker(const struct partition *partition, int64_t start_offset)
{
    const struct unsettled *unsettled = &partition->unsettled;
    if (start_offset < 0 || start_offset >= log_end_offset(partition->log))
        return false;
    return start_offset < unsettled->adopted_offset ||
           (unsettled->setback_epoch > 0 &&
            log_epoch_at(partition->log, start_offset) < unsettled->setback_epoch);
}

/* The crash of a sole replica counts as a setback, though it has usually lost nothing. */
static bool has_lost_records(const struct partition *partition, int64_t start_offset)
{
    return may_lack_marker(partition, start_offset) &&
           (partition->followers != NULL || start_offset < partition->unsettled.adopted_offset ||
            log_epoch_at(partition->log, start_offset) < partition->doubted_epoch);
}

bool unsettled_refuses(const struct partition *partition, const struct partition_append *append)
{
    const struct batch_header *header = &append->facts.header;
    struct log_producer producer;
    return batch_is_transactional(header) && is_due(partition) &&
           (append->marker == NULL || append->marker->commits) &&
           queue_find_producer(partition, header->producer_id, &producer) &&
           may_lack_marker(partition, producer.current_transaction_start_offset);
}

/* ---- changes ---- */

void unsettled_consider(struct partition *partition)
{
    struct log_producer oldest;
    if (!is_due(partition) || partition->log == NULL)
        return;
    if (log_oldest_transaction(partition->log, &oldest))
        partition->table->settler->wanted(partition->table->settler);
    else if (partition_leads(partition))
        partition->unsettled.is_settled = true;
}

void unsettled_adopted(struct partition *partition)
{
    if (partition->role != PARTITION_LEADER)
        return;
    partition->unsettled.adopted_offset = log_end_offset(partition->log);
    unsettle(partition);
}

void partition_set_setback(struct partition *partition, int32_t setback_epoch)
{
    struct unsettled *unsettled = &partition->unsettled;
    if (unsettled->leader_epoch != partition->leader_epoch ||
        unsettled->setback_epoch != setback_epoch || !partition_leads(partition))
        unsettle(partition);
    unsettled->leader_epoch = partition->leader_epoch;
    unsettled->setback_epoch = setback_epoch;
    unsettled_consider(partition);
}

static void unsettle_one(void *context, struct partition *partition)
{
    (void)context;
    unsettle(partition);
    unsettled_consider(partition);
}

void partition_table_settler(struct partition_table *table, struct partition_settler *settler)
{
    table->settler = settler;
    partition_table_each(table, unsettle_one, NULL);
}

/* ---- for the settler ---- */

struct search {
    struct partition *partition;
    void (*each)(void *context, struct partition *partition,
                 const struct unsettled_transaction *transaction);
    void *context;
    bool has_found;
};

static void producer_look(void *context, const struct log_producer *producer)
{
    struct search *search = context;
    struct partition *partition = search->partition;
    int64_t start_offset = producer->current_transaction_start_offset;
    if (start_offset < 0 || (!may_lack_marker(partition, start_offset) &&
                             producer->producer_id >= partition->table->settler->first_producer_id))
        return;
    search->has_found = true;
    search->each(
        search->context, partition,
        &(struct unsettled_transaction){*producer, has_lost_records(partition, start_offset)});
}

bool partition_unsettled_each(struct partition *partition,
                              void (*each)(void *context, struct partition *partition,
                                           const struct unsettled_transaction *transaction),
                              void *context)
{
    struct search search = {partition, each, context, false};
    if (!is_due(partition) || partition->log == NULL) /* unsettled_consider comes with the log. */
        return false;
    if (!partition_leads(partition))
        return true;
    log_producer_each(partition->log, producer_look, &search);
    partition->unsettled.is_settled = !search.has_found;
    return search.has_found;
}

bool partition_may_abort(const struct partition *partition, const struct log_producer *producer)
{
    struct log_producer present;
    return partition->log != NULL && list_empty(&partition->queue.held) &&
           queue_find_producer(partition, producer->producer_id, &present) &&
           present.producer_epoch == producer->producer_epoch &&
           present.current_transaction_start_offset == producer->current_transaction_start_offset;
}

uint32_t partition_unsettled_version(const struct partition *partition)
{
    return partition->unsettled.version;
}

void partition_settle(struct partition *partition, uint32_t version)
{
    if (partition->unsettled.version == version)
        partition->unsettled.is_settled = true;
}
