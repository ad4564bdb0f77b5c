/* SPDX-License-Identifier: Apache-2.0 */
/* The releases that can run beside this one, and a starting node's check of its cluster. Inside the
 * monitor. */
#ifndef REPLICATE_CORE_RELEASES_H
#define REPLICATE_CORE_RELEASES_H

#include "base/procedure.h"
#include "catalog/catalog.h"
#include "replicate/core/quorum.h"
#include "wire/api_node_heartbeat.h"
#include "wire/call.h"

#define RELEASE_OLDEST_PEER "0.7.0"

/* False for an empty version, which tells nothing. */
bool release_is_too_old(struct slice version);

/* Reports node_too_old. */
void release_report_too_old(int32_t node_id, struct slice version);

/* A node of a too old release that the controller has heard within a session; NULL: there is none.
 * A silent node does not count, because it may come back with another release. */
const struct node_heartbeat_response_node *
releases_find_too_old(const struct node_heartbeat_response *response, int32_t own_id,
                      int64_t session_timeout_ms);

/* Whether it is the question of releases_check_await, and no sign of life. */
bool releases_is_question(const struct node_heartbeat_request *request);

struct releases_options {
    struct caller *caller;
    struct quorum *quorum;
    const struct catalog *catalog;
    int32_t node_id;
    const char *version;
    int64_t session_timeout_ms;
};

/* Waits until the cluster has the newest metadata level. It proposes nothing, because a controller
 * below that level may be unable to read this release's commands. UNSUPPORTED_VERSION, with the
 * message in `failure`: a node runs a release that is too old. */
enum error releases_check_await(struct procedure *self, const struct releases_options *options,
                                struct failure *failure);

#endif
