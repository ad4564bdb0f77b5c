/* SPDX-License-Identifier: Apache-2.0 */
/* The access rules for subjects. DESCRIBE on the cluster reads everything, and ALTER on the cluster
 * changes everything. The subjects `T-key` and `T-value` also follow the rights on topic T. Inside
 * the monitor. */
#ifndef BROKER_REGISTRY_RIGHTS_H
#define BROKER_REGISTRY_RIGHTS_H

#include "handle/security/rehearsal.h"
#include "registry/registry.h"
#include "secure/acl.h"

struct requester;

enum registry_right {
    RIGHT_READ,      /* DESCRIBE on the topic, which READ and WRITE imply. */
    RIGHT_REGISTER,  /* WRITE. */
    RIGHT_DELETE,    /* DELETE. */
    RIGHT_CONFIGURE, /* ALTER_CONFIGS. */
    RIGHT_SET_MODE,  /* The cluster only: IMPORT chooses ids, which all subjects share. */
};

struct registry_user {
    const struct broker *broker;
    const struct requester *client; /* NULL: a user of the mount, with this principal. */
    struct slice principal;
    bool is_rehearsed; /* The client is judged by the stored rules of an open node. */
};

/* The narrowest rule that gives a right, for the text of a refusal. */
struct registry_demand {
    enum acl_operation operation;
    enum acl_resource resource;
    struct slice name;
};

/* A null subject is the whole registry. */
struct registry_demand registry_demand_of(enum registry_right right, struct slice subject);
/* The same with the right on the cluster that would do as well. */
struct rehearsal_question registry_question_of(enum registry_right right, struct slice subject);
bool registry_allows(const struct registry_user *user, enum registry_right right,
                     struct slice subject);

/* A version may also be read if a readable one refers to it: a consumer needs both. */
bool registry_shows_version(const struct registry *registry, const struct registry_user *user,
                            const struct registry_version *version);
/* Whether one of its versions may be read. */
bool registry_shows_schema(const struct registry *registry, const struct registry_user *user,
                           const struct registry_schema *schema);
/* A reference makes its version readable to the readers of the new one, and refusals quote it. So
 * the user must be able to read it already. Returns the first reference that is not allowed, or
 * NULL. */
const struct registry_reference *registry_denied_reference(const struct registry *registry,
                                                           const struct registry_user *user,
                                                           const struct registry_request *request);

#endif
