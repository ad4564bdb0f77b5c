/* SPDX-License-Identifier: Apache-2.0 */
/* A line has the command for the first partition. The next reading has it for the next one. */
#include "health/hanging.h"

#include "handle/broker.h"
#include "partition/producer_expiry.h"

void hanging_find(struct hanging *hanging, struct partition *partition)
{
    struct log_producer producer;
    if (!partition_oldest_transaction(partition, &producer))
        return;
    /* The records' timestamps cannot tell: those of a job that works off a backlog are old. */
    int64_t since_ms = partition_producer_idle_since_ms(partition, producer.producer_id);
    if (since_ms == 0 || since_ms >= hanging->before_ms)
        return;
    uint32_t at = 0;
    while (at < hanging->count && hanging->producers[at].id != producer.producer_id)
        at++;
    if (at == HANGING_PRODUCERS_MAX)
        return;
    struct hanging_producer *noted = &hanging->producers[at];
    if (at == hanging->count) {
        hanging->count++;
        noted->id = producer.producer_id;
        noted->since_ms = since_ms;
        text_add(&noted->remedy,
                 "end it with kafka-transactions.sh "
                 "--bootstrap-server HOST:PORT abort --topic %s --partition %d --start-offset "
                 "%lld; readers of committed records wait in",
                 partition_topic(partition), partition_index(partition),
                 (long long)producer.current_transaction_start_offset);
    }
    if (noted->count++ < HANGING_PARTITIONS_MAX)
        text_add(&noted->remedy, " %s/%d", partition_topic(partition), partition_index(partition));
}

void hanging_write_health(struct health_lines *lines, const struct hanging *hanging)
{
    for (uint32_t i = 0; i < hanging->count; i++) {
        const struct hanging_producer *noted = &hanging->producers[i];
        char when[TIME_TEXT_BYTES];
        text_add(health_add(lines, HEALTH_TRANSACTION_HANGS), "producer %lld since %s",
                 (long long)noted->id, text_time(noted->since_ms, when));
        struct text *remedy = health_remedy(lines, ": ");
        remedy->failed = remedy->failed || noted->remedy.failed;
        text_add_bytes(remedy, noted->remedy.bytes, noted->remedy.size);
        if (noted->count > HANGING_PARTITIONS_MAX)
            text_add(remedy, " and %u more", noted->count - HANGING_PARTITIONS_MAX);
    }
}

void hanging_done(struct hanging *hanging)
{
    while (hanging->count > 0)
        text_done(&hanging->producers[--hanging->count].remedy);
}
