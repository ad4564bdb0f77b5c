/* SPDX-License-Identifier: Apache-2.0 */
/* Incremental fetch sessions (KIP-227): what a client fetches, remembered between its requests, so
 * that each request names only what changed and each answer only what is new. Inside the monitor.
 *
 * Bounded: at most max.incremental.fetch.session.cache.slots sessions; a full cache evicts the one
 * idle longest if it has been idle for two minutes, else the client goes without a session (id 0).
 * They count as ACCOUNT_SESSIONS. At its share five idle seconds suffice, and when the share falls
 * the oldest sessions go even if they are in use.
 */
#ifndef BROKER_HANDLE_FETCH_SESSION_H
#define BROKER_HANDLE_FETCH_SESSION_H

#include "handle/records/fetch_set.h"

struct fetch_sessions;
struct fetch_session;

struct fetch_sessions *fetch_sessions_new(struct executor *executor, uint32_t slots_max);
void fetch_sessions_free(struct fetch_sessions *sessions);

/* What a request means for sessions. On ERROR_NONE: *ret_session is NULL for a sessionless fetch
 * (serve body->topics), otherwise counted, with the request's changes applied. `ret_new`: this
 * request makes it. FETCH_SESSION_ID_NOT_FOUND, INVALID_FETCH_SESSION_EPOCH,
 * FETCH_SESSION_TOPIC_ID_ERROR are top-level answers. An earlier Fetch of the session that still
 * waits is answered first. */
enum error fetch_session_enter(struct fetch_sessions *sessions, const struct fetch_request *body,
                               bool by_id, struct fetch_session **ret_session, bool *ret_new);

int32_t fetch_session_id(const struct fetch_session *session);
struct fetch_set *fetch_session_set(struct fetch_session *session);

void fetch_session_unref(struct fetch_session *session);

#endif
