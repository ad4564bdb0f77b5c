/* SPDX-License-Identifier: Apache-2.0 */
/* What requests of clients and of the mount tell the audit: refusals, and what they change. Changes
 * of the metadata are told where commands are proposed, so that none is left out. Inside the
 * monitor. */
#ifndef BROKER_HANDLE_AUDIT_REQUEST_H
#define BROKER_HANDLE_AUDIT_REQUEST_H

#include "handle/request.h"
#include "handle/security/audit.h"

enum { AUDIT_REQUESTER_BYTES = 200 };

/* The user and the origin as the audit names them, escaped: "User:ann (10.0.0.7)". */
const char *audit_requester_text(const struct requester *by, char ret_text[AUDIT_REQUESTER_BYTES]);

/* An access rule, or none, has refused it. */
void audit_refusal(const struct request *request, const char *resource_type, struct slice resource,
                   enum error outcome);

/* It has changed something that is not metadata: records, a group, a transaction. */
void audit_done(const struct request *request, const char *resource_type, struct slice resource,
                struct slice change);

/* What the request that is being handled is about to change by the command. NULL: nobody wants to
 * know, or there is no memory. */
struct audit_change;
struct audit_change *audit_change_new(const struct broker *broker,
                                      const struct catalog_command *command);
/* It was decided; frees. Accepts NULL. */
void audit_change_end(const struct broker *broker, struct audit_change *change, enum error outcome);

#endif
