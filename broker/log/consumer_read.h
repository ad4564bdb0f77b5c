/* SPDX-License-Identifier: Apache-2.0 */
/* A read for a consumer: it begins with a batch that has a record for that consumer.
 *
 * Compaction, mirrors, restores and accepted losses leave batches without records. kafkajs never
 * gets past an answer that has only those. librdkafka takes it for one that did not fit, and fails
 * at the eleventh. */
#ifndef BROKER_LOG_CONSUMER_READ_H
#define BROKER_LOG_CONSUMER_READ_H

#include "log/log.h"

/* log_slice_find from the first batch that has a record or a marker at or above `offset`. If none
 * comes before the limit or before damage, the slice is the last batch before that. So the consumer
 * reaches the end in one step. */
enum error log_consumer_read(struct log *log, int64_t offset, size_t max_bytes, bool at_least_one,
                             enum log_read_limit limit, struct log_lookup *lookup,
                             struct log_slice *ret_slice);

/* The same, and no record lies from `offset` up to *ret_from. If `offset` is inside a batch,
 * *ret_from is the next record of that batch, or lies behind the batch. */
enum error log_consumer_advance(struct log *log, int64_t offset, size_t max_bytes,
                                bool at_least_one, enum log_read_limit limit,
                                struct log_lookup *lookup, struct log_slice *ret_slice,
                                int64_t *ret_from);

/* log_aborted_between for such a slice, which is not empty. The transactions come in the order in
 * which the slice shows them, because kafkajs takes only one off the list at each record. */
enum error log_consumer_aborted(struct log *log, int64_t offset, const struct log_slice *slice,
                                struct arena *arena, struct log_aborted **ret_aborted,
                                uint32_t *ret_count);

#endif
