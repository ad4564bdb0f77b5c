/* SPDX-License-Identifier: Apache-2.0 */
/* Holding clients at their quotas. A client beyond its rate is told in the answer how long it has
 * to wait (throttle_time_ms), and its connection is not read meanwhile (KIP-219).
 *
 *                  window                   cost = amount / rate
 *          |--------------------|        |-----------|
 *     ---- paid for until ----- now ---------------- paid for until now: wait so long
 *
 * All that is kept of a client is until when it has paid. Who took nothing for a window may take a
 * window's worth at once, as in Kafka. Inside the monitor. */
#ifndef BROKER_HANDLE_QUOTAS_H
#define BROKER_HANDLE_QUOTAS_H

#include "handle/request.h"
#include "handle/security/quota_entity.h"

struct quotas *quotas_new(struct broker *broker);
void quotas_free(struct quotas *quotas); /* Accepts NULL. */

/* The request begins: charges its client for what came with it. Returns the time, where the
 * request's own time in the monitor is limited; else 0. */
int64_t quotas_begin(struct request *request);

/* The request is answered: charges its client for the rest, and tells it how long to wait. */
void quotas_charge(struct request *request);

/* How many bytes a Fetch may answer that was allowed `most`: no more than the client's rate lets it
 * have at once. */
int64_t quotas_fetch_bytes(const struct request *request, int64_t most);

/* The same for a client without a Kafka request. The charges return the milliseconds that it has to
 * wait. `quotas` may be NULL, and `busy_ns` is as in struct request. */
int64_t quotas_read_bytes(struct quotas *quotas, const struct requester *requester, int64_t most);
int64_t quotas_charge_bytes(struct quotas *quotas, const struct requester *requester,
                            enum quota_key key, double bytes);
int64_t quotas_charge_time(struct quotas *quotas, const struct requester *requester,
                           int64_t busy_ns);

/* The quota that holds for this client; 0: none does. */
double quotas_rate(struct quotas *quotas, const struct requester *requester, enum quota_key key);

/* Before so many partitions are made or deleted. False: refuse with THROTTLING_QUOTA_EXCEEDED. Only
 * clients that ask by version `strict_since` or newer know that; others are made to wait. */
bool quotas_admit_partitions(struct request *request, uint32_t count, int16_t strict_since);

/* Connections a second from another machine whose address has no connection_creation_rate. */
enum { QUOTA_REMOTE_CONNECTION_RATE = 500 };

/* Whether another connection from this address ("10.0.0.7") may be made now. */
bool quotas_admit_connection(struct broker *broker, struct slice address, bool is_remote);

/* Whether quotas_admit_connection may refuse an address that is not remote. Any thread. */
bool quotas_limit_connections(const struct broker *broker);

#endif
