/* SPDX-License-Identifier: Apache-2.0 */
/* The node's part of `topicfs set-aside`. It decides nothing. Inside the monitor. */
#ifndef BROKER_ASIDE_SERVICE_H
#define BROKER_ASIDE_SERVICE_H

#include "handle/request.h"

/* For broker.set_aside. */
void aside_serve(struct request *request);

/* The part of it that reads and changes this node's own entries. */
void aside_serve_entries(struct request *request);
void aside_serve_schema(struct request *request);
/* Sets Cut and SchemasDeletedMs of the entries in the response. */
void aside_cuts_tell(struct request *request);

#endif
