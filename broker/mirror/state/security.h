/* SPDX-License-Identifier: Apache-2.0 */
/* The pass over access rules, quotas and users. The catalog marks each rule and quota that a mirror
 * has copied, and the mirror changes no others. */
#ifndef BROKER_MIRROR_STATE_SECURITY_H
#define BROKER_MIRROR_STATE_SECURITY_H

#include "mirror/state/run.h"
#include "wire/api_describe_acls.h"
#include "wire/api_describe_client_quotas.h"

struct security_work {
    /* The mirror's name and its source, since a later mirror may have the same name. */
    char mark[MIRROR_NAME_BYTES + MIRROR_CLUSTER_ID_BYTES];
    struct client_request *rules, *quotas, *users;
    struct wanted_rule *wanted; /* rules.c */
    uint32_t wanted_count;
    bool lacks_denial; /* The source has a DENY that topicfs cannot hold. */
};

/* It sets the next step. */
void pass_rules_copy(struct pass_run *run, const struct describe_acls_response *response);
void pass_quotas_copy(struct pass_run *run, const struct describe_client_quotas_response *response);

#endif
