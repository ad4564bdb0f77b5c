/* SPDX-License-Identifier: Apache-2.0 */
/* A Produce request under way, which produce.c and produce_retry.c share. */
#ifndef BROKER_HANDLE_PRODUCE_STATE_H
#define BROKER_HANDLE_PRODUCE_STATE_H

#include "handle/records/produce_enrolment.h"
#include "handle/records/write_checks.h"
#include "partition/partition.h"
#include "record/validate.h"
#include "wire/api_produce.h"

/* One partition of the request. */
struct produce_part {
    struct produce *produce;
    const struct produce_request_topic_produce_data *topic;
    struct produce_response_partition_produce_response *answer;
    struct slice records;
    struct slice conditions;
    struct partition *partition; /* Counted from admit to the answer; NULL after a refusal. */
    struct batch_limits limits;
    int8_t compression_codec; /* -1: the producer's stays. */
    int32_t compression_level;
    enum error error;
    struct batch_refusal *refusal; /* Set with an error of the record checks. */
    struct buffer *rewritten;      /* The batch when it had to be built anew. */
    int32_t record_limit;
    struct batch_facts facts;
    bool is_unchecked; /* The topic checks schemas, and the batch has not passed yet. */
    struct write_check check;
    struct partition_append append;
};

struct produce {
    struct request *request;
    struct produce_part *parts;
    uint32_t parts_count;
    uint32_t parts_prepared;
    uint32_t parts_started;
    uint32_t pending;
    struct produce *next; /* In broker->produces. */
    struct timer turn_timer;
    struct produce_enrolment enrolment;
    struct enrolled_batch *enrolled; /* One a part; NULL: nobody was asked. */
    uint32_t checks_running;
    struct work retry;      /* These three: see produce_retry.c. */
    int64_t retry_ends_ms;  /* 0: no part has waited yet. */
    int64_t retry_pause_ms; /* Before the next attempt for the part whose turn it is. */
    bool has_checks;        /* A topic of it checks schemas. */
    bool is_turn_delayed;   /* By the running checks, or by an early enrolment. */
    bool transactional;     /* A batch of it is. */
    bool failed;            /* A part failed: closes the connection with acks=0. */
};

/* ---- produce.c ---- */

/* Checks the bytes of the batch, and builds it anew where that is needed. Any thread. */
void produce_part_prepare(struct produce_part *part, struct codec_context *context);

/* Starts the check against schemas, if the batch needs it. */
void produce_part_check(struct produce_part *part);

/* Takes the request's turn, as soon as no check runs. `timer` is its turn_timer. */
void produce_turns_begin(struct timer *timer);

/* ---- produce_retry.c ---- */

/* Whether the part's error may pass, and the node itself tries again to keep the order. */
bool produce_part_waits(const struct produce_part *part);

/* Tries the next part again after a pause. produce_turns_begin follows. */
void produce_retry(struct produce *produce);

#endif
