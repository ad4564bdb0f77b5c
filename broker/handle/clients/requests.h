/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the roster who sends a request, and how the request has ended. Inside the monitor. */
#ifndef BROKER_HANDLE_CLIENTS_REQUESTS_H
#define BROKER_HANDLE_CLIENTS_REQUESTS_H

#include "handle/clients/roster.h"

struct request;
struct requester;

/* A connection's place in the roster. It begins zeroed, and ends with roster_leave. */
struct roster_seat {
    struct roster *roster;
    uint64_t id;
    uint32_t client_id_crc; /* A proxy may send the requests of several clients. */
    char software[64], version[64];
};

/* Sets the request's roster_id. A connection is listed from its first request after the greeting
 * and the login, because only then is it known to be no node, and who its user is. */
void roster_request_begin(struct roster_seat *seat, struct request *request);

/* Notes the topics, the group and the errors of a complete request. */
void roster_request_end(const struct request *request);

/* Notes a refusal by the access rules, or a failed login. The type is that of the audit. */
void roster_request_denied(const struct request *request, const char *resource_type,
                           struct slice name, enum error error);

/* Lists the client without a user. `operation` is a constant. */
void roster_login_failed(struct roster *roster, struct roster_client client, const char *operation,
                         enum error error);

/* Describes the sender of an HTTP request. The result borrows from both arguments. */
struct roster_client roster_http_client(const struct requester *requester, struct slice user_agent);

#endif
