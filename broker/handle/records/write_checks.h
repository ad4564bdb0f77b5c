/* SPDX-License-Identifier: Apache-2.0 */
/* The seam to the checks of records against their schemas (checks 24 to 27 of produce_checks.md).
 * The registry lies above this module and implements it. Inside the monitor.
 *
 *   begin -> the inspector sees each record [any thread] -> end: true ---------------> append
 *                                                            '-- false -> start -> done --^
 *
 * The first line is optional. It lets a batch of known schemas pass without a second reading. */
#ifndef BROKER_HANDLE_WRITE_CHECKS_H
#define BROKER_HANDLE_WRITE_CHECKS_H

#include "handle/broker.h"

/* The answer when the schemas cannot be read now. Every client retries it, and knows that nothing
 * was stored. */
#define WRITE_CHECK_UNAVAILABLE ERROR_NOT_ENOUGH_REPLICAS

/* The caller owns it until `done`, and leaves the batch as it is. */
struct write_check {
    /* These three are read by `start` only. Without a partition the check is a trial: the other two
     * are set, and a refusal is not counted. */
    const struct partition *partition;
    const char *topic;
    const struct schema_rules *rules;
    const struct batch_header *header; /* The batch's records must decode. */
    uint32_t sibling_count; /* Other batches of its request, which share its limit of work. */
    /* NONE, INVALID_RECORD, WRITE_CHECK_UNAVAILABLE or OUT_OF_MEMORY. The middle two have a
     * refusal, which lives until `done` returns. */
    void (*done)(struct write_check *check, enum error error, const struct batch_refusal *refusal);
    struct write_job *job; /* NULL unless the check runs. */
};

struct write_checks {
    /* NULL: the batch needs `start`. Otherwise `end` must follow. */
    struct record_inspector *(*begin)(struct write_checks *checks,
                                      const struct partition *partition, struct arena *arena);
    /* Whether all records that the inspector has seen have passed. */
    bool (*end)(struct record_inspector *inspector);
    /* OUT_OF_MEMORY: `done` does not come. Otherwise it comes once, and never from inside. */
    enum error (*start)(struct write_checks *checks, struct write_check *check);
    /* Ends the waiting, so that `done` comes soon. Accepts a check that does not run. */
    void (*cancel)(struct write_check *check);
    uint64_t refused_records; /* These two are for the metrics. */
    uint64_t unavailable_batches;
};

/* `topic` may be NULL. */
struct schema_rules schema_rules_of(const struct config_set *node, const struct config_set *topic);

static inline bool schema_rules_are_on(const struct schema_rules *rules)
{
    return rules->key.checks_id || rules->value.checks_id;
}

/* Whether batches that are written to this partition have to be checked. */
bool write_checks_apply(const struct broker *broker, const struct partition *partition);
bool write_checks_cover(const struct broker *broker, const char *topic,
                        const struct schema_rules *rules);

/* A copy with all its texts. NULL: out of memory. */
struct batch_refusal *batch_refusal_copy(const struct batch_refusal *refusal, struct arena *arena);

#endif
