/* SPDX-License-Identifier: Apache-2.0 */
/* A node, a pass, and the state of the scripted source. */
#ifndef TESTS_MIRROR_STATE_PASS_RIG_H
#define TESTS_MIRROR_STATE_PASS_RIG_H

#include "client/group_logs.h"
#include "foreign/cluster_fixture.h"
#include "handle/broker_fixture.h"
#include "mirror/state/pass.h"
#include "wire/api_describe_acls.h"

extern struct rig {
    struct broker_fixture *f;
    struct cluster_fixture *far;
    struct simulated_executor *unused_executor;
    struct group_logs *logs;
    struct mirrors mirrors;
    struct mirror_source source;
    struct mirror_definition definition;
    struct mirror_pass pass;
    struct uuid topic_id;
    bool is_done;
    /* The source has the groups g0, g1, ... with this offset, and this rule on the cluster. */
    struct fake_topic *orders, *offsets_topic;
    uint32_t group_count;
    int64_t offset;
    int64_t end; /* Of every partition. */
    bool is_uncompared;
    int32_t rights;
    enum error list_error;
    bool moves_coordinator;
    struct describe_acls_response_acl_description rules[2];
} rig;

enum error rig_serve(struct cluster_fixture *far, struct fake_broker *broker, struct call *call,
                     const void *request, void *response);

#endif
