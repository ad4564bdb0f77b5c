/* SPDX-License-Identifier: Apache-2.0 */
/* A node that does not enforce the stored access rules tries them on its clients, and remembers
 * what they would refuse, for `.cluster/clients`.
 *
 *   a question that the rules refuse --> a finding --> forgotten when a rule allows it, after
 *                                                      REHEARSAL_KEEP_MS, or at a bound
 *
 * A finding holds its client in the roster, so the list shows a job of last night too. Inside the
 * monitor, except where said. */
#ifndef BROKER_HANDLE_REHEARSAL_H
#define BROKER_HANDLE_REHEARSAL_H

#include "handle/request.h"
#include "secure/acl.h"

struct text_stat_response;

enum {
    REHEARSAL_FINDINGS_MAX = 8192,
    REHEARSAL_BYTES_MAX = 2 << 20,
    REHEARSAL_KEEP_MS = 25 * 60 * 60 * 1000,
};

struct rehearsal_question {
    enum acl_operation operation;
    enum acl_resource resource;
    struct slice name;             /* It is ignored for the cluster. */
    enum acl_operation on_cluster; /* This right on the cluster would do as well. 0: none would. */
};

/* It does nothing on a node that enforces the rules, or has no roster. */
void rehearsal_start(struct broker *broker);
void rehearsal_stop(struct broker *broker);

/* NULL: this node does not rehearse. */
struct access *rehearsal_rules(const struct broker *broker);

/* 0: there is nothing to try. Otherwise it rises with each change of the rules. Any thread. */
uint64_t rehearsal_generation(const struct broker *broker);

/* False if there is nothing to try. */
bool rehearsal_refuses(const struct broker *broker, const struct requester *user,
                       struct rehearsal_question question);
/* Remembers a question that rehearsal_refuses. */
void rehearsal_note(const struct broker *broker, const struct requester *user, uint64_t roster_id,
                    struct rehearsal_question question);
/* Does both, for a request whose client is in the roster. */
void rehearsal_try(const struct request *request, struct rehearsal_question question);

/* roster_describe, with each client's findings. False: out of memory. */
bool rehearsal_describe(const struct broker *broker, struct arena *arena,
                        struct text_stat_response *response);

#endif
