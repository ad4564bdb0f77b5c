/* SPDX-License-Identifier: Apache-2.0 */
/* The handlers of Mirror and MirrorProgress. They leave the work to mirror_service.h. */
#ifndef BROKER_HANDLE_CLUSTER_MIRROR_REQUEST_H
#define BROKER_HANDLE_CLUSTER_MIRROR_REQUEST_H

#include "handle/request.h"

void handle_mirror(struct request *request);
void handle_mirror_progress(struct request *request);

/* Completes a Mirror request with a copy of the text. */
void mirror_request_answer(struct request *request, enum error error, struct slice text);

#endif
