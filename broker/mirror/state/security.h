/* SPDX-License-Identifier: Apache-2.0 */
/* The pass over access rules, quotas and users. The catalog marks each rule and quota that a mirror
 * has copied, and the mirror changes no others. */
#ifndef BROKER_MIRROR_STATE_SECURITY_H
#define BROKER_MIRROR_STATE_SECURITY_H

#include "mirror/state/ledger.h"
#include "secure/acl.h"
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
    const char *source_id;
    bool stands_by, knows_changes;
    struct ledger ledger, changes; /* This cluster's ledger, and the source's changes. */
    struct ledger inherited;       /* The items that the source has from this cluster. */
    struct ledger listed;      /* This cluster's own rules and quotas that the source has too. */
    struct ledger kept;        /* The entries whose items the operator has changed here. */
    struct ledger_items items; /* Valid only until the next await. */
};

static inline struct acl_pattern
pass_pattern_of(const struct describe_acls_response_describe_acls_resource *told)
{
    return (struct acl_pattern){(enum acl_resource)told->resource_type,
                                (enum acl_pattern_type)told->pattern_type, told->resource_name};
}

static inline struct acl_rule
pass_rule_of(const struct describe_acls_response_describe_acls_resource *told, uint32_t index)
{
    return (struct acl_rule){(enum acl_permission)told->acls[index].permission_type,
                             (enum acl_operation)told->acls[index].operation,
                             told->acls[index].host, told->acls[index].principal};
}

/* revoked.c. False: the pass has ended. The next five are valid until the next await. */
bool pass_revoked_read(struct pass_run *run);
bool pass_source_has_changed(const struct security_work *work, uint64_t id);
bool pass_was_changed_here(const struct security_work *work, uint64_t id);
/* If this cluster has removed an item that the source has inherited: COPIED or SHARED. Else 0. */
char pass_was_removed_here(const struct security_work *work, uint64_t id);
/* Whether each side has the item only as a copy of the other's, or will after this pass. */
bool pass_is_copied_back(const struct security_work *work, uint64_t id);
/* Call it for each quota that the source has with the same value. */
void pass_listed_note(struct security_work *work, uint64_t id);
/* Removes what the source has revoked, and updates the ledger. */
void pass_revoked_follow_await(struct pass_run *run);

/* rules.c. The first sets `wanted`, and collects the new DENY rules. Once these are stored, the
 * second makes the other changes. */
void pass_rules_read(struct pass_run *run, const struct describe_acls_response *response);
bool pass_rules_store_await(struct pass_run *run);

/* quotas.c */
void pass_quotas_copy(struct pass_run *run, const struct describe_client_quotas_response *response);

#endif
