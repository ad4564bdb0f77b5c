/* SPDX-License-Identifier: Apache-2.0 */
/* A fetch under way, and how its response is made. fetch.c decides when. */
#ifndef BROKER_HANDLE_FETCH_RESPONSE_H
#define BROKER_HANDLE_FETCH_RESPONSE_H

#include "handle/handlers.h"
#include "handle/records/fetch_session.h"
#include "partition/tiering.h"
#include "wire/api_fetch.h"

struct fetch {
    struct request *request;
    struct fetch_session *session; /* Counted; NULL: none. */
    struct fetch_set *set;         /* The session's, or `own`. */
    struct fetch_set own;
    bool is_full; /* The answer lists every partition. */
    struct timer timer;
    int64_t begun_ms;
    int64_t until_ms;
    int64_t max_bytes; /* The request's, within fetch.max.bytes. */
    bool waiting;
    bool lacks_piece; /* Of the answers: one is empty because its piece is being downloaded. */
    struct fetch_response_partition_data *answers; /* One for each part that is due. */
    uint32_t answers_room;
};

/* KIP-595's check of the follower's or consumer's last epoch against ours, before its offset is
 * looked at: *ret_diverging is where the logs part, or as it was. An epoch this log knows nothing
 * of is OFFSET_OUT_OF_RANGE (Kafka's Partition.readRecords). */
enum error fetch_check_last_epoch(struct fetch_part *part,
                                  struct fetch_response_epoch_end_offset *ret_diverging);

/* max_bytes of the request, within what the node and the client's quota allow. */
int64_t fetch_max_bytes(const struct fetch *fetch);

/* While the request's lookup is pending: the bytes that the part will probably give. They keep an
 * attempt from searching the offsets of partitions that the answer has no room for. It is 0 after
 * a few attempts, so wrong guesses cost few more. */
int64_t fetch_part_guess(const struct fetch_part *part);

/* The response was never encoded: its records give back their segments here. */
void fetch_drop(struct request *request);

void fetch_answers_drop(struct fetch *fetch, uint32_t count);

/* Leaves the session as it is: this may be done again. False when out of memory. */
bool fetch_answers_read(struct fetch *fetch);

/* The response takes the answers over, and the session hears of them. False when out of memory. */
bool fetch_fill(struct fetch *fetch);

/* Lists the aborted transactions with records in a slice that was read from `offset` on. A reader
 * leaves out a producer's records from the first offset of its transaction to the marker. False:
 * out of memory. */
bool fetch_fill_aborted(struct partition *partition, int64_t offset, const struct log_slice *slice,
                        struct arena *arena, struct fetch_response_partition_data *data);

#endif
