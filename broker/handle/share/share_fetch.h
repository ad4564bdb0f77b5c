/* SPDX-License-Identifier: Apache-2.0 */
/* What the port tells share sessions about the answers to ShareFetch. Inside the monitor. */
#ifndef BROKER_HANDLE_SHARE_FETCH_H
#define BROKER_HANDLE_SHARE_FETCH_H

#include "handle/broker.h"

/* See share_sessions_mark_late. */
void share_fetch_answers_late(struct broker *broker, uint64_t connection_id, bool is_late);

#endif
