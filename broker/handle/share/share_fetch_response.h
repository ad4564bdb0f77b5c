/* SPDX-License-Identifier: Apache-2.0 */
/* The response of a ShareFetch. The first of a session names all partitions. Later ones name only
 * partitions with records, an error or acknowledgements. */
#ifndef BROKER_HANDLE_SHARE_FETCH_RESPONSE_H
#define BROKER_HANDLE_SHARE_FETCH_RESPONSE_H

#include "handle/share/share_exchange.h"

/* Fills the request's response, which takes over the records of the parts. False: out of memory,
 * and the records are given back. */
bool share_fetch_fill(struct share_exchange *exchange, struct share_part *fetched, uint32_t count);

#endif
