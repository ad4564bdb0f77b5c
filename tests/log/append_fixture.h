/* SPDX-License-Identifier: Apache-2.0 */
/* Appends that take the three steps of a write at once. The product spreads them over threads. */
#ifndef TESTS_LOG_APPEND_FIXTURE_H
#define TESTS_LOG_APPEND_FIXTURE_H

#include "log/log.h"

/* Appends batches that have their offsets and epochs. After an error, the log keeps the batches of
 * the earlier writes. */
static inline enum error log_append_replica(struct log *log, const struct batch_facts *batches,
                                            uint32_t count)
{
    enum { OFFERED_MAX = 1024 }; /* More than one write takes, so that the log's limit applies. */
    const struct batch_facts *offered[OFFERED_MAX];
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && count > 0) {
        uint32_t taken = count < OFFERED_MAX ? count : OFFERED_MAX;
        for (uint32_t i = 0; i < taken; i++)
            offered[i] = &batches[i];
        struct log_write *write;
        error = log_write_begin(log, offered, taken, &write, &taken);
        if (error != ERROR_NONE)
            return error;
        log_write_run(write);
        error = log_write_end(log, write, true);
        batches += taken;
        count -= taken;
    }
    return error;
}

/* Numbers a batch from the log's end offset on, and appends it. The log does not keep `batch`. */
static inline enum error log_append(struct log *log, uint8_t *batch, size_t size,
                                    const struct batch_facts *facts, int32_t leader_epoch,
                                    int64_t *ret_base_offset)
{
    struct batch_facts numbered = *facts;
    int64_t base_offset = log_end_offset(log);
    enum error error = log_batch_number(batch, size, base_offset, leader_epoch, &numbered);
    if (error == ERROR_NONE)
        error = log_append_replica(log, &numbered, 1);
    if (error == ERROR_NONE)
        *ret_base_offset = base_offset;
    return error;
}

#endif
