/* SPDX-License-Identifier: Apache-2.0 */
/* Members of the share group "g" that read the topic "orders", on the broker of broker_fixture.h
 * with its real share coordinator. Answers come as text:
 *
 *   "0:0-9x1,12-12x2 1:NOT_LEADER_OR_FOLLOWER"   partition: offsets x delivery count, or an error
 *   "0:ack=INVALID_RECORD_STATE"                 acknowledgements that succeed are not mentioned
 *   "SHARE_SESSION_NOT_FOUND", "closed"          of the whole request */
#ifndef TESTS_SHARE_MEMBER_FIXTURE_H
#define TESTS_SHARE_MEMBER_FIXTURE_H

#include "handle/produce_fixture.h"
#include "share/leader.h"
#include "wire/api_share_acknowledge.h"
#include "wire/api_share_fetch.h"

enum { MEMBER_PARTITIONS_MAX = 4, MEMBER_ACKS_MAX = 4 };

struct share_rig {
    struct broker_fixture *f;
    struct uuid topic_id;
    struct partition_reporter reporter;
    char reports[8192]; /* "EVENT TOPIC-PARTITION DETAIL", one a line. */
    struct share_link real;
    enum error write_error; /* Not NONE: writes of the state fail with it. */
    uint32_t reads;
};

/* "orders" has MEMBER_PARTITIONS_MAX partitions, whose state is initialised at offset 0. */
int share_rig_setup(void **state);
int share_rig_teardown(void **state);

/* As the group's coordinator does it for an administrator. */
void rig_initialize(struct share_rig *rig, int32_t partition, int32_t state_epoch, int64_t start);
void rig_delete_state(struct share_rig *rig, int32_t partition);
/* The stored state of partition 0: "START", then " FIRST-LASTxCOUNT=STATE" for each range. */
void expect_state(struct share_rig *rig, const char *expected);

/* NULL removes the key. */
void rig_configure(struct share_rig *rig, enum catalog_resource resource, const char *name,
                   const char *key, const char *value);
void rig_set(struct share_rig *rig, const char *group_key, const char *value);
void rig_delete_records(struct share_rig *rig, int64_t below);
/* Drops all sessions and windows, as a change of leader does. */
void rig_new_leader(struct share_rig *rig);
void rig_run_for(struct share_rig *rig, int64_t ms);
void expect_report(const struct share_rig *rig, const char *part);

struct ack {
    int32_t partition;
    int64_t first, last;
    int8_t type;
};

struct member {
    struct share_rig *rig;
    const char *id;
    uint64_t connection_id;
    int32_t epoch;            /* For the next request. */
    uint32_t partition_count; /* It fetches the first so many. */
    bool repeats;             /* It lists partition 0 in the place of each. */
    /* The limits of its fetches: 500 records, 1 MiB, no wait. */
    struct share_fetch_request asked;
    struct ack acks[MEMBER_ACKS_MAX]; /* For the next request, in order. */
    uint32_t ack_count;
    struct exchange exchange;
    int records; /* In the batches of the last answer. */
    int32_t leader_id, endpoint_id;
    char text[400];
};

struct member member_of(struct share_rig *rig, const char *id, uint64_t connection_id);
void member_note(struct member *member, int32_t partition, int64_t first, int64_t last,
                 int8_t type);

/* Sends a ShareFetch or a ShareAcknowledge with the noted acknowledgements. */
void member_start(struct member *member, enum api_key key);
/* Waits for the answer. */
const char *member_answer(struct member *member);

const char *member_fetch(struct member *member);
/* One range of partition 0, by ShareAcknowledge. */
const char *member_ack(struct member *member, int64_t first, int64_t last, int8_t type);
const char *member_close(struct member *member);

#endif
