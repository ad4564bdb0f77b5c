/* SPDX-License-Identifier: Apache-2.0 */
/* Fencing a node before its session ends, because its process is gone.
 *
 * A refused connection does not prove that: a firewall refuses too, and the node may not notice.
 * So the node's own system must also have closed a connection in order, as it does for a dead
 * process. A firewall only resets, and so does a node that gives a connection up. A proxy's close
 * is not reported here: the nodes detect a proxy by the source port (handle/nodes/peer_door.h).
 *
 * The wait is for a node that has closed and lives, or whose proxy imitates the port. Such a node
 * gives its lease up when it sees the connection end (witnesses.h). */
#include "replicate/core/controller_state.h"
#include "replicate/core/witnesses.h"

enum { REFUSAL_COUNTS_MS = 500 /* Long enough for the election that it starts. */ };

/* A close counts for as long as the node watches after it. */
static bool has_closed(const struct controller *controller, const struct session *session)
{
    return session != NULL && session->closed_until_ms > controller_now_ms(controller);
}

static bool is_gone(const struct controller *controller, const struct session *session)
{
    return has_closed(controller, session) &&
           session->refused_until_ms > controller_now_ms(controller);
}

/* If most voters have closed, it is this node that was cut off, and they keep their leases. */
static bool most_voters_stay(const struct controller *controller)
{
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t count = quorum_members(controller->options.quorum, members, QUORUM_MEMBERS_MAX);
    uint32_t voters = 0, closed = 0;
    for (uint32_t i = 0; i < count && i < QUORUM_MEMBERS_MAX; i++) {
        if (members[i].role != QUORUM_VOTER)
            continue;
        voters++;
        closed += has_closed(controller, session_find(controller, members[i].node_id));
    }
    return closed == 0 || 2 * closed < voters;
}

static void departures_settle(struct controller *controller)
{
    struct quorum *quorum = controller->options.quorum;
    if (is_gone(controller, session_find(controller, quorum_leader_id(quorum))))
        quorum->ops->leader_gone(quorum);
    bool may_fence = controller->active && most_voters_stay(controller);
    for (struct session *session = controller->sessions; session != NULL;
         session = session->hh.next) {
        if (!may_fence) {
            session->unreachable_due_ms = 0;
        } else if (session->unreachable_due_ms == 0 && session->epoch >= 0 &&
                   is_gone(controller, session)) {
            session->unreachable_due_ms = controller_now_ms(controller) + CONTROLLER_UNREACHABLE_MS;
            session_timer_at(controller, session->unreachable_due_ms);
        }
    }
}

void controller_node_unreachable(struct controller *controller, int32_t node_id)
{
    struct session *session = session_find(controller, node_id);
    if (session == NULL)
        return;
    session->refused_until_ms = controller_now_ms(controller) + REFUSAL_COUNTS_MS;
    departures_settle(controller);
}

void controller_node_closed(struct controller *controller, int32_t node_id)
{
    struct session *session = session_find(controller, node_id);
    if (session == NULL)
        return;
    session->closed_until_ms =
        controller_now_ms(controller) + WITNESS_SESSIONS * controller->options.session_timeout_ms;
    departures_settle(controller);
}

void departure_forget(struct controller *controller, struct session *session)
{
    bool had_closed = has_closed(controller, session);
    session->unreachable_due_ms = session->closed_until_ms = session->refused_until_ms = 0;
    if (had_closed)
        departures_settle(controller);
}

/* A node watches only its connections with the controller. So a close from before this leadership
 * counts only if the last controller's connections have ended too. The wait begins anew, because
 * the voters have supported that controller's lease until the election. */
void departures_begin(struct controller *controller)
{
    bool counts = has_closed(controller, session_find(controller, controller->last_leader_id));
    for (struct session *session = controller->sessions; session != NULL;
         session = session->hh.next) {
        session->unreachable_due_ms = 0;
        if (session->node_id != controller->last_leader_id)
            session->refused_until_ms = 0;
        if (!counts)
            session->closed_until_ms = 0;
    }
    departures_settle(controller);
}
