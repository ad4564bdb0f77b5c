/* SPDX-License-Identifier: Apache-2.0 */
/* The requests that read one partition from an offset on. Consumers and the mount's source for
 * Kafka share them, and add only their own deadlines and sizes. Inside the monitor.
 *
 *   Fetch --> out of range --> ListOffsets --> below the log's start: Fetch from the start
 *                                   '-- otherwise it lies behind the end: OFFSET_OUT_OF_RANGE */
#ifndef BROKER_CLIENT_FETCH_H
#define BROKER_CLIENT_FETCH_H

#include "handle/ask/request.h"

struct fetch_response_partition_data;

enum { CLIENT_FETCH_VERSION = 17, CLIENT_LIST_OFFSETS_VERSION = 9 };

/* Zero it for each request, which begins as a Fetch and has the partition's leader as its target.
 */
struct client_fetch {
    /* The owner may change these before each attempt. */
    int64_t offset;
    int32_t max_bytes;
    int32_t wait_ms;
    int32_t leader_epoch; /* Only the leader of this epoch answers. -1: any leader. */
    bool read_uncommitted;

    /* Results. */
    int64_t log_start; /* 0 until the offset was out of range. */
    uint32_t refusals; /* How often it was. Each takes room in the request's arena. */

    struct client_route refused_by; /* Private. */
};

/* The offset that is really fetched. */
static inline int64_t client_fetch_offset(const struct client_fetch *fetch)
{
    return fetch->offset < fetch->log_start ? fetch->log_start : fetch->offset;
}

/* For the request's `prepare`. OUT_OF_MEMORY. */
enum error client_fetch_prepare(struct client_fetch *fetch, struct client_request *request);

/* For its `error_of`. It may put the next request in the place of the answered one. */
enum error client_fetch_answered(struct client_fetch *fetch, struct client_request *request);

/* The partition's records and ends. NULL: the last answer was not that of a successful Fetch. */
static inline const struct fetch_response_partition_data *
client_fetch_data(const struct client_request *request)
{
    return request->result;
}

/* ---- where a partition begins or ends ---- */

#define CLIENT_OFFSET_LATEST ((int64_t)-1) /* Where its committed records end. */
#define CLIENT_OFFSET_EARLIEST ((int64_t)-2)

/* The body and the error_of for a ListOffsets that the caller has made. `topic` is borrowed. */
void client_offset_request_fill(struct client_request *request, struct slice topic,
                                int32_t partition, int64_t which);
enum error client_offset_error(struct client_request *request);
/* After a success. */
int64_t client_offset_found(const struct client_request *request);

#endif
