/* SPDX-License-Identifier: Apache-2.0 */
/* Whether the one who asks may do it. One table (access_rows.c) says for each API what is checked
 * on which kind of resource. Where a whole request stands or falls with it access_gate refuses it
 * before its handler; for topics, groups and the like in a list the handler asks here for each.
 *
 * Without an authorizer everything is allowed. Nodes of the cluster may do everything by
 * their proof, and so may the mount and its owner. What they ask for other users of the mount these
 * users must be allowed (requester.asks_for_user). */
#ifndef BROKER_HANDLE_ACCESS_H
#define BROKER_HANDLE_ACCESS_H

#include "handle/request.h"
#include "secure/acl.h"

/* A feature that marks a cluster founded for clients of other machines. Its nodes enforce the rules
 * unless their configuration sets authorizer.class.name to nothing. */
#define ACCESS_DEFAULT_FEATURE "topicfs.denies"

/* The transactional ids of mounts: "topicfs.node-1.file-0" of `.tx`, and that of `.schemas`. All
 * users of a mount share them, so a rule that allows WRITE on them holds only for requests of a
 * mount. A client that used one would abort another user's transaction: it needs ALTER on the
 * cluster too. */
#define ACCESS_TX_FILE_ID_PREFIX "topicfs.node-"
#define ACCESS_TX_FILE_ID_MIDDLE ".file-"
#define ACCESS_SCHEMAS_ID "topicfs.schemas"

/* Whether the configuration sets authorizer.class.name, be it to nothing. */
bool access_is_configured(const struct config_set *config);

/* NULL: no authorizer is set. */
struct access;
struct access *access_new(struct broker *broker);
/* The same whether or not the node enforces the rules, for rehearsal.h. */
struct access *access_rules_new(struct broker *broker);
void access_free(struct access *access);

/* True when the request may go to its handler; otherwise it was answered. */
bool access_gate(struct request *request);

/* What the table says that this API does to a resource of that kind. The audit hears of a refusal.
 */
bool access_allowed(const struct request *request, enum acl_resource resource, struct slice name);
/* The same where a list just leaves out what may not be seen. */
bool access_sees(const struct request *request, enum acl_resource resource, struct slice name);

/* Another operation than the table's. */
bool access_allows(const struct request *request, enum acl_operation operation,
                   enum acl_resource resource, struct slice name);
/* The same where nothing else would do. An open node tries its stored rules: see rehearsal.h. */
bool access_demands(const struct request *request, enum acl_operation operation,
                    enum acl_resource resource, struct slice name);
/* On some resource of that kind. */
bool access_allows_some(const struct request *request, enum acl_operation operation,
                        enum acl_resource resource);

/* The same for a user of the mount, who is no requester. Inside the monitor. */
#define ACCESS_LOCAL_HOST "127.0.0.1"
bool access_allows_user(const struct broker *broker, struct slice principal,
                        enum acl_operation operation, enum acl_resource resource,
                        struct slice name);

/* Whether a DENY rule applies to that user. Inside the monitor. */
bool access_denies_user(const struct broker *broker, struct slice principal,
                        enum acl_operation operation, enum acl_resource resource,
                        struct slice name);

/* The decision with its reason, where the rules are enforced or rehearsed. It is valid until the
 * monitor is left. OUT_OF_MEMORY. */
struct authorizer_decision;
enum error access_decide(const struct broker *broker, const struct requester *requester,
                         enum acl_operation operation, enum acl_resource resource,
                         struct slice name, struct authorizer_decision *ret_decision);

/* Whether this node takes groups from tokens or from Unix. */
bool access_reads_groups(const struct broker *broker);

/* SASL_AUTHENTICATION_FAILED: a token's groups are partial, and a DENY rule names a group. If
 * only other nodes read groups from tokens, *groups becomes an empty partial list, so that every
 * DENY for a group applies. OUT_OF_MEMORY. */
enum error access_token_check(const struct broker *broker, struct buffer **groups,
                              struct failure *failure);

/* Rises with every change of the rules: an answer holds as long as it stays the same. 0: without an
 * authorizer. Any thread. */
uint64_t access_generation(const struct broker *broker);

/* For requests that name a topic by its id. True for one that is not known: it is not there. */
bool access_allows_id(const struct request *request, enum acl_operation operation,
                      const struct uuid *topic_id);

/* Whether a topic of that name may be made: by the cluster's rules or the topic's. */
bool access_may_create(const struct request *request, struct slice topic);

/* NONE, or the error for a resource of DescribeConfigs and AlterConfigs (enum catalog_resource). */
enum error access_config_check(const struct request *request, int8_t resource_type,
                               struct slice name);

/* Which of the operations are allowed, as answers carry them: a bit for each AclOperation. */
int32_t access_operations(const struct request *request, enum acl_resource resource,
                          struct slice name, int32_t operations);

/* ---- the table ---- */

struct access_row {
    enum api_key api;
    enum acl_resource resource; /* 0: nothing is checked. */
    enum acl_operation operation;
    bool gates;        /* access_gate checks it. */
    uint16_t name_at;  /* Gates: the name in the body; of the cluster nowhere. */
    uint16_t error_at; /* Gates: the error code in the response. */
};

extern const struct access_row access_rows[];
extern const uint32_t access_row_count;

#endif
