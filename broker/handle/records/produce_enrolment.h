/* SPDX-License-Identifier: Apache-2.0 */
/* Transactional batches wait here until the coordinator has said that their partitions belong to
 * the transaction: each but those of a transaction that is open in its partition already. Inside
 * the monitor. */
#ifndef BROKER_HANDLE_PRODUCE_ENROLMENT_H
#define BROKER_HANDLE_PRODUCE_ENROLMENT_H

#include "handle/request.h"
#include "handle/transactions/enrolment.h"

/* A batch on its way; the caller's. */
struct enrolled_batch {
    struct partition *partition; /* NULL: it is refused already. */
    const struct batch_header *header;
    struct partition_guard guard; /* Zero at first. Held until produce_enrolment_admit. */
    bool is_asked;                /* The coordinator is asked at most once for a batch. */
    enum error error;             /* Result. */
};

struct produce_enrolment {
    struct enrolment enrolment;
    struct request *request;
    struct enrolled_batch **batches; /* That had to ask. */
    /* The request still waits behind others of its connection. It asks now, so that their
     * partitions are stored in one write. At its turn it must start again, for the remaining
     * batches. */
    bool is_early;
    bool is_running;
    void (*done)(struct produce_enrolment *enrolment);
};

/* Asks for all of the request's batches that need it. False: none does, `done` will not come.
 * enrolment_cancel of its inside ends it early. */
bool produce_enrolment_start(struct request *request, struct enrolled_batch *batches,
                             uint32_t count, struct produce_enrolment *enrolment);

/* Whether the batch may be appended now, at once; to be called for every batch. An `error`
 * that the caller has found comes first. */
enum error produce_enrolment_admit(const struct request *request, struct enrolled_batch *batch,
                                   enum error error);

#endif
