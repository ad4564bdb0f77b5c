/* SPDX-License-Identifier: Apache-2.0 */
/* Proposals that outlive the request that made them. */
#include "handle/proposal.h"

#include "base/memory.h"
#include "base/procedure.h"
#include "handle/cluster/verdict.h"
#include "handle/security/audit_request.h"

struct proposal_flight {
    struct list link; /* In broker->proposals. */
    struct broker *broker;
    struct catalog_proposal proposal;
    struct timer deadline;
    struct proposal *owner; /* NULL once it was told that its time is up. */
    struct audit_change *audited;
};

static void flight_end(struct proposal_flight *flight, const struct catalog_outcome *outcome)
{
    struct proposal *owner = flight->owner;
    flight->owner = NULL;
    if (owner == NULL)
        return;
    owner->outcome = *outcome;
    owner->done(owner);
}

static void flight_free(struct proposal_flight *flight)
{
    audit_change_end(flight->broker, flight->audited, ERROR_CLOSING);
    executor_timer_stop(flight->broker->executor, &flight->deadline);
    list_remove(&flight->link);
    memory_free(flight);
}

static void flight_landed(struct catalog_proposal *proposal)
{
    struct proposal_flight *flight = container_of(proposal, struct proposal_flight, proposal);
    audit_change_end(flight->broker, flight->audited, proposal->outcome.error);
    flight->audited = NULL;
    flight_end(flight, &proposal->outcome);
    flight_free(flight);
}

static void deadline_passed(struct timer *timer)
{
    struct proposal_flight *flight = container_of(timer, struct proposal_flight, deadline);
    struct catalog_outcome outcome = {.error = ERROR_REQUEST_TIMED_OUT, .producer_id_first = -1};
    flight_end(flight, &outcome);
}

static void refused(struct task *task)
{
    struct proposal *proposal = container_of(task, struct proposal, task);
    proposal->done(proposal);
}

void proposal_start(struct broker *broker, const struct catalog_command *command,
                    int64_t timeout_ms, struct proposal *proposal)
{
    /* Such a node cannot apply the command, so a client would only wait for its timeout. */
    bool is_gone = timeout_ms >= 0 && verdict_of(broker->cluster_view, broker->node_id).cause ==
                                          VERDICT_DIRECTORY_GONE;
    list_init(&proposal->task.link);
    if (is_gone) {
        proposal->outcome =
            (struct catalog_outcome){.error = ERROR_STORAGE, .producer_id_first = -1};
        proposal->task.run = refused;
        executor_post(broker->executor, &proposal->task);
        return;
    }
    struct proposal_flight *flight = memory_new(sizeof *flight);
    if (broker->proposals.next == NULL)
        list_init(&broker->proposals);
    list_push(&broker->proposals, &flight->link);
    flight->broker = broker;
    flight->owner = proposal;
    flight->audited = audit_change_new(broker, command);
    flight->proposal.done = flight_landed;
    flight->deadline.fire = deadline_passed;
    if (timeout_ms >= 0)
        executor_timer_start(broker->executor, &flight->deadline, timeout_ms);
    catalog_propose(broker->catalog, command, &flight->proposal);
}

void proposals_drop(struct broker *broker)
{
    while (broker->proposals.next != NULL && !list_empty(&broker->proposals))
        flight_free(container_of(broker->proposals.next, struct proposal_flight, link));
}

struct awaited_proposal {
    struct proposal proposal;
    struct procedure *waiter;
};

static void awaited_ended(struct proposal *proposal)
{
    procedure_resume(container_of(proposal, struct awaited_proposal, proposal)->waiter);
}

enum error proposal_await(struct procedure *self, struct broker *broker,
                          const struct catalog_command *command, int64_t timeout_ms,
                          struct catalog_outcome *ret_outcome)
{
    struct awaited_proposal awaited = {
        {.outcome.error = procedure_error(self), .done = awaited_ended}, self};
    enum error error = procedure_error(self);
    if (error == ERROR_NONE) {
        proposal_start(broker, command, timeout_ms, &awaited.proposal);
        error = operation_await(self, NULL, NULL);
    }
    if (ret_outcome != NULL)
        *ret_outcome = awaited.proposal.outcome;
    return error != ERROR_NONE ? error : awaited.proposal.outcome.error;
}
