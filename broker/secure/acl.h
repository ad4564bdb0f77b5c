/* SPDX-License-Identifier: Apache-2.0 */
/* Access rules as Apache Kafka has them, and as text: the catalog keeps a resource pattern as a
 * name and each rule on it as a key.
 *
 *   "TOPIC PREFIXED orders-"       "ALLOW READ 10.0.0.7 User:ann"
 *
 * The numbers are those of ResourceType, PatternType, AclOperation and AclPermissionType. Pure. */
#ifndef BROKER_SECURE_ACL_H
#define BROKER_SECURE_ACL_H

#include "base/slice.h"

enum { ACL_ANY = 1 }; /* Of each kind, in filters. */

enum acl_resource {
    ACL_TOPIC = 2,
    ACL_GROUP,
    ACL_CLUSTER, /* There is one, and it is called ACL_CLUSTER_NAME. */
    ACL_TRANSACTIONAL_ID,
    ACL_DELEGATION_TOKEN,
    ACL_USER
};
#define ACL_CLUSTER_NAME "kafka-cluster"

enum acl_pattern_type { ACL_MATCH = 2, ACL_LITERAL, ACL_PREFIXED }; /* MATCH: in filters. */

enum acl_operation {
    ACL_ALL = 2,
    ACL_READ,
    ACL_WRITE,
    ACL_CREATE,
    ACL_DELETE,
    ACL_ALTER,
    ACL_DESCRIBE,
    ACL_CLUSTER_ACTION,
    ACL_DESCRIBE_CONFIGS,
    ACL_ALTER_CONFIGS,
    ACL_IDEMPOTENT_WRITE,
    ACL_CREATE_TOKENS,
    ACL_DESCRIBE_TOKENS,
    ACL_TWO_PHASE_COMMIT
};

enum acl_permission { ACL_DENY = 2, ACL_ALLOW };

struct acl_pattern {
    enum acl_resource resource;
    enum acl_pattern_type type; /* LITERAL or PREFIXED; LITERAL "*" is every name. */
    struct slice name;
};

struct acl_rule {
    enum acl_permission permission;
    enum acl_operation operation;
    struct slice host;      /* An address, a range, or "*" for every one. */
    struct slice principal; /* A user, a group, or "User:*" for everybody. */
};

#define ACL_USER_TYPE "User:" /* Every principal of a client begins so. */

enum { ACL_TEXT_BYTES = 1024, ACL_NAME_BYTES_MAX = 500, ACL_HOST_BYTES_MAX = 100 };

enum acl_word { ACL_WORD_RESOURCE, ACL_WORD_PATTERN_TYPE, ACL_WORD_PERMISSION, ACL_WORD_OPERATION };

/* The number of a word such as "TOPIC" or "READ"; 0: there is none. */
int acl_word_find(enum acl_word kind, struct slice word);
/* The word of a number; NULL: there is none. */
const char *acl_word_name(enum acl_word kind, int value);

/* Both without their NUL; false: too long, or a byte that the text cannot hold. */
bool acl_pattern_format(const struct acl_pattern *pattern, char ret_text[ACL_TEXT_BYTES]);
bool acl_rule_format(const struct acl_rule *rule, char ret_text[ACL_TEXT_BYTES]);

/* Slices point into the text. False: not of that form. */
bool acl_pattern_parse(struct slice text, struct acl_pattern *ret_pattern);
bool acl_rule_parse(struct slice text, struct acl_rule *ret_rule);

/* Whether the rule speaks of the operation: allowing one to read allows to describe, and so on. */
bool acl_rule_covers(const struct acl_rule *rule, enum acl_operation operation);

enum { ACL_ADDRESS_BYTES = 46 };

/* The rule's host as inet_ntop(3) spells it, and an IPv4-mapped address as IPv4: the spelling in
 * which the node knows its clients. False: the host is no IP address.
 *
 * The node does not know a client's zone (the %eth0 of fe80::1%eth0). So a DENY with a zone holds
 * in every zone, and an ALLOW with a zone has no address. */
bool acl_rule_address(const struct acl_rule *rule, char ret_address[ACL_ADDRESS_BYTES]);

/* Older releases store an ALLOW rule for a range without effect, and an upgrade must not widen
 * rights. So such a rule holds only if its value in the catalog begins with ACL_RANGE_HOLDS. A
 * mirror writes ACL_RANGE_RESTS while the rule has no effect on its source. */
#define ACL_RANGE_HOLDS "+"
#define ACL_RANGE_RESTS "!"
bool acl_rule_allows_range(const struct acl_rule *rule);
bool acl_rule_is_dormant(const struct acl_rule *rule, const char *value);

/* The rest of the value: the mark of the mirror that copied the rule, or "". */
const char *acl_value_mirror(const char *value);

/* AclBindingFilter: 1 and null are anything. */
struct acl_filter {
    int8_t resource, pattern_type, operation, permission;
    struct slice name, principal, host;
};
bool acl_filter_matches(const struct acl_filter *filter, const struct acl_pattern *pattern,
                        const struct acl_rule *rule);

#endif
