/* SPDX-License-Identifier: Apache-2.0 */
/* The pass over access rules, quotas and users. The catalog marks each rule and quota that a mirror
 * has copied, and the mirror changes no others. */
#ifndef BROKER_MIRROR_STATE_SECURITY_H
#define BROKER_MIRROR_STATE_SECURITY_H

#include "mirror/state/ledger.h"
#include "wire/api_describe_acls.h"
#include "wire/api_describe_client_quotas.h"

struct security_work {
    /* The mirror's name and its source, since a later mirror may have the same name. */
    char mark[MIRROR_NAME_BYTES + MIRROR_CLUSTER_ID_BYTES];
    struct client_request *rules, *quotas, *users, *changed;
    struct wanted_rule *wanted; /* rules.c */
    uint32_t wanted_count;
    struct naming source_naming;
    bool lacks_denial; /* The source has a DENY that topicfs cannot hold. */
    /* revoked.c */
    bool stands_by, knows_changes;
    struct ledger ledger, changes; /* This cluster's ledger, and the source's changes. */
    struct ledger kept;            /* The entries whose items the operator has changed here. */
    struct ledger_items items;     /* Valid only until the next await. */
};

/* revoked.c. False: the pass has ended. The two questions are valid until the next await. */
bool pass_revoked_read(struct pass_run *run);
bool pass_source_has_changed(const struct security_work *work, uint64_t id);
bool pass_was_changed_here(const struct security_work *work, uint64_t id);
/* Removes what the source has revoked, and updates the ledger. */
void pass_revoked_follow_await(struct pass_run *run);

/* rules.c. The first sets `wanted`, and collects the new DENY rules. Once these are stored, the
 * second makes the other changes. */
void pass_rules_read(struct pass_run *run, const struct describe_acls_response *response);
bool pass_rules_store_await(struct pass_run *run);

/* quotas.c */
void pass_quotas_copy(struct pass_run *run, const struct describe_client_quotas_response *response);

#endif
