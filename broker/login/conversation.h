/* SPDX-License-Identifier: Apache-2.0 */
/* Requests on a non-blocking socket, one at a time. Every call blocks until a deadline at most, and
 * shutdown(2) of the socket ends it.
 *
 * Errors have words in `failure`. NETWORK, REQUEST_TIMED_OUT; SASL_AUTHENTICATION_FAILED: TLS was
 * refused; MALFORMED: the answer is not Kafka's; OUT_OF_MEMORY. */
#ifndef BROKER_LOGIN_CONVERSATION_H
#define BROKER_LOGIN_CONVERSATION_H

#include "wire/api.h"
#include "wire/api_api_versions.h"

#include <pthread.h>

struct tls_session;

struct conversation {
    /* Set by the owner. */
    int descriptor;
    struct tls_session *tls; /* NULL: the bytes are clear. */
    const char *client_id;
    int64_t deadline_ms; /* By clock_now_ms. */
    uint32_t answer_bytes_max;
    struct arena *arena; /* For the answers. */
    struct failure *failure;
    const char *close_advice; /* The likely reason if the broker closes the connection now. */

    int32_t correlation_id;
};

/* Waits until poll(2) reports one of the events. */
enum error conversation_wait(struct conversation *conversation, short events);

/* Whether the socket was shut down or reset. */
bool conversation_is_over(const struct conversation *conversation);

/* Locks a mutex that another greeting may hold for long. `holder` names its work. */
enum error conversation_lock(struct conversation *conversation, pthread_mutex_t *mutex,
                             const char *holder);

/* The words for a failed call on the socket or on TLS. `cause` is an errno, or 0 at the end. */
enum error conversation_lost(struct conversation *conversation, int cause);

/* Bytes behind their size. The answer lies in the arena. */
enum error conversation_send(struct conversation *conversation, struct slice bytes);
enum error conversation_receive(struct conversation *conversation, struct slice *ret_bytes);

/* Fills the API's response struct. */
enum error conversation_call(struct conversation *conversation, enum api_key key, int16_t version,
                             const void *request, void *ret_response);

/* A node of topicfs answers ApiVersions with CLUSTER_AUTHORIZATION_FAILED if it does not admit the
 * client's Unix user. This sets the failure, with the step that admits the user. */
enum error conversation_user_refused(struct failure *failure);

/* Sends ApiVersions in version 0, which every broker answers. */
enum error conversation_versions(struct conversation *conversation,
                                 struct api_versions_response *ret_versions);

/* The newest version up to `newest` that both sides have. -1: there is none. */
int16_t conversation_version(const struct api_versions_response *versions, enum api_key key,
                             int16_t newest);

#endif
