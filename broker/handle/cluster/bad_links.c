/* SPDX-License-Identifier: Apache-2.0 */
/* Matches the complaints of the two ends of each link, and chooses the nodes to blame. */
#include "handle/cluster/bad_links.h"

#include "catalog/roles.h"
#include "handle/cluster/cluster_view_state.h"

enum {
    WITNESS_MS = 5000, /* Nodes ask for each other's clocks more often than that. */
    BLAME_MS = 5000 /* So long the blame stays with one end, although the complaints come and go. */
};

static int64_t now_ms(const struct cluster_view *view)
{
    return executor_monotonic_ms(view->executor);
}

/* ---- finding ---- */

struct finding {
    struct cluster_view *view;
    int32_t controller_id;
    int64_t interval_ms;
    struct bad_links links;
};

static bool is_current(const struct finding *finding, const struct known_node *node)
{
    return node != NULL && now_ms(finding->view) - node->complained_ms <= 2 * finding->interval_ms;
}

static uint8_t signs_about(const struct finding *finding, const struct known_node *node,
                           int32_t other_id)
{
    for (uint32_t i = 0; is_current(finding, node) && i < node->complaints.count; i++) {
        if (node->complaints.each[i].node_id == other_id)
            return node->complaints.each[i].signs;
    }
    return 0;
}

static int link_index(const struct bad_links *links, int32_t from, int32_t to)
{
    for (uint32_t i = 0; i < links->count; i++) {
        if (links->each[i].from == from && links->each[i].to == to)
            return (int)i;
    }
    return -1;
}

static void link_add(struct bad_links *links, int32_t from, int32_t to, enum bad_link_kind kind)
{
    if (links->count < BAD_LINKS_MAX && link_index(links, from, to) < 0)
        links->each[links->count++] = (struct bad_link){from, to, -1, kind};
}

static void complaint_weigh(struct finding *finding, const struct known_node *node,
                            const struct link_complaint *complaint)
{
    if ((complaint->signs & ~LINK_FOLLOWER_SILENT) == 0) /* The follower's complaint matches it. */
        return;
    const struct known_node *other = view_node_find(finding->view, complaint->node_id);
    /* If the whole cluster had lost its controller, nobody would have been fenced. */
    if ((complaint->signs & LINK_CONTROLLER_UNSTEADY) != 0 && node->id != finding->controller_id &&
        link_outages_recur(finding->view, &node->link.fences))
        link_add(&finding->links, node->id, finding->controller_id, BAD_LINK_SLOW);
    if (other == NULL || other == node || other->seen.shutting_down)
        return;
    uint8_t reply = signs_about(finding, other, node->id);
    if ((complaint->signs & LINK_LEADER_SILENT) != 0 && (reply & LINK_FOLLOWER_SILENT) != 0 &&
        !node->seen.fenced && !other->seen.fenced)
        link_add(&finding->links, node->id, other->id, BAD_LINK_SILENT);
    if ((complaint->signs & LINK_LEADER_LATE) != 0 && (reply & LINK_FOLLOWER_LATE) != 0)
        link_add(&finding->links, node->id, other->id, BAD_LINK_SLOW);
    if ((complaint->signs & (LINK_HEARD | LINK_CUT_OFF)) == 0 || !other->seen.fenced ||
        other->id == finding->controller_id)
        return;
    const struct known_node *controller = view_node_find(finding->view, finding->controller_id);
    uint8_t signs = signs_about(finding, controller, other->id);
    bool is_heard = (signs & (LINK_HEARD | LINK_CUT_OFF)) == LINK_HEARD;
    link_add(&finding->links, other->id, finding->controller_id,
             is_heard ? BAD_LINK_FENCED_RUNS : BAD_LINK_TO_CONTROLLER);
}

/* A poor link is silent and slow by turns, and in either direction. */
static bool is_same_fault(const struct bad_link *one, const struct bad_link *other)
{
    return bad_link_touches(one, other->from) && bad_link_touches(one, other->to) &&
           bad_link_stops_replication(one) == bad_link_stops_replication(other);
}

/* Notes since when each link is bad. Returns false while the oldest link that stops replication is
 * so young that complaints about the same fault may still come. */
static bool found_update(struct finding *finding)
{
    struct link_judgement *judgement = &finding->view->link_judgement;
    int64_t now = now_ms(finding->view), since_ms[BAD_LINKS_MAX];
    bool continues = now - judgement->told_ms <= 2 * finding->interval_ms, is_settled = false;
    for (uint32_t i = 0; i < finding->links.count; i++) {
        const struct bad_link *link = &finding->links.each[i];
        since_ms[i] = now;
        for (uint32_t k = 0; continues && k < judgement->found.count; k++) {
            if (is_same_fault(link, &judgement->found.each[k]) &&
                judgement->found_ms[k] < since_ms[i])
                since_ms[i] = judgement->found_ms[k];
        }
        is_settled |= bad_link_stops_replication(link) && now - since_ms[i] >= finding->interval_ms;
    }
    judgement->found = finding->links;
    memcpy(judgement->found_ms, since_ms, finding->links.count * sizeof *since_ms);
    return is_settled;
}

/* ---- blaming ---- */

static bool is_open(const struct bad_link *link)
{
    return bad_link_stops_replication(link) && link->blamed_id < 0;
}

/* A fenced node that has missed another controller too is itself the likely cause. Otherwise each
 * new controller would blame itself, and two nodes would hand the office to and fro. */
static bool speaks_against_controller(const struct finding *finding, const struct bad_link *link)
{
    const struct missed_controllers *missed = &view_node_find(finding->view, link->from)->missed;
    return !bad_link_stops_replication(link) &&
           (!missed->any || (!missed->several && missed->last_id == link->to));
}

/* A node that has stepped back may have no replication left that could stall. Its link still
 * counts against the other end, or the peers of one bad node would step back one after another. */
static uint32_t former_peers_of(const struct finding *finding, const struct bad_links *links,
                                int32_t node_id)
{
    uint32_t count = 0;
    for (const struct known_node *node = finding->view->nodes; node != NULL; node = node->hh.next) {
        struct verdict verdict = verdict_of(finding->view, node->id);
        count += verdict.steps_back && verdict.cause == VERDICT_NETWORK &&
                 verdict.detail == node_id && link_index(links, node->id, node_id) < 0 &&
                 link_index(links, node_id, node->id) < 0;
    }
    /* A controller with bad links has fenced some of its peers already. */
    for (uint32_t i = 0; i < links->count; i++)
        count +=
            links->each[i].to == node_id && speaks_against_controller(finding, &links->each[i]);
    return count;
}

/* The node with the most badly linked peers is the likely cause. In a tie a silent link weighs the
 * most, because a slow one may have healed, and a former peer weighs the least. Among equals the
 * cheapest steps back: one that has done so already, one that is not the controller, and a
 * follower. */
static uint32_t suspicion_of(const struct finding *finding, const struct bad_links *links,
                             int32_t node_id)
{
    uint32_t peers = 0, fresh = 0;
    bool follows = false;
    for (uint32_t i = 0; i < links->count; i++) {
        const struct bad_link *link = &links->each[i];
        if (!is_open(link) || !bad_link_touches(link, node_id))
            continue;
        int back = link_index(links, link->to, link->from);
        bool is_first = link->from == node_id || back < 0 || !is_open(&links->each[back]);
        bool is_silent = link->kind == BAD_LINK_SILENT ||
                         (back >= 0 && links->each[back].kind == BAD_LINK_SILENT);
        peers += is_first;
        fresh += is_first ? 1U + is_silent : 0;
        follows |= link->from == node_id;
    }
    int64_t blamed_ms = view_node_find(finding->view, node_id)->blamed_ms;
    bool is_out = verdict_of(finding->view, node_id).steps_back ||
                  (blamed_ms > 0 && now_ms(finding->view) - blamed_ms < BLAME_MS);
    if (peers == 0)
        return 0;
    uint32_t weight =
        (peers + former_peers_of(finding, links, node_id)) * 2 * BAD_LINKS_MAX + fresh;
    return 8 * weight + 4U * is_out + 2U * (node_id != finding->controller_id) + follows;
}

/* -1: every link has an end that is blamed. */
static int32_t suspect_find(const struct finding *finding, const struct bad_links *links)
{
    int32_t suspect_id = -1;
    uint32_t highest = 0;
    for (uint32_t i = 0; i < 2 * links->count; i++) {
        int32_t id = i % 2 == 0 ? links->each[i / 2].from : links->each[i / 2].to;
        uint32_t suspicion = suspicion_of(finding, links, id);
        if (suspicion > highest || (suspicion == highest && suspicion > 0 && id > suspect_id)) {
            highest = suspicion;
            suspect_id = id;
        }
    }
    return suspect_id;
}

/* If more than half of the brokers had to step back, the others could not do their work. */
static void blame(const struct finding *finding, struct bad_links *links)
{
    struct bad_links blamed = *links;
    uint32_t brokers = 0, suspects = 0;
    for (int32_t id; (id = suspect_find(finding, &blamed)) >= 0; suspects++) {
        for (uint32_t i = 0; i < blamed.count; i++) {
            if (is_open(&blamed.each[i]) && bad_link_touches(&blamed.each[i], id))
                blamed.each[i].blamed_id = id;
        }
    }
    for (const struct known_node *node = finding->view->nodes; node != NULL; node = node->hh.next)
        brokers += roles_is_broker(finding->view->catalog, node->id);
    if (2 * suspects <= brokers && links->count < BAD_LINKS_MAX)
        *links = blamed;
}

/* Nodes that kept losing the last controller say nothing about their links to this one. The next
 * outage of such a node counts as a relapse again. */
static void controller_note(struct cluster_view *view, int32_t controller_id)
{
    if (view->link_judgement.controller_id == controller_id)
        return;
    view->link_judgement.controller_id = controller_id;
    for (struct known_node *node = view->nodes; node != NULL; node = node->hh.next)
        node->link.fences.has_relapsed = false;
}

void bad_links_judge(struct cluster_view *view, int32_t controller_id, int64_t interval_ms,
                     int32_t node_id, const struct link_complaints *complaints)
{
    struct known_node *sender = view == NULL ? NULL : view_node_find(view, node_id);
    struct finding finding = {view, controller_id, interval_ms, {0}};
    struct bad_links links = {0};
    if (sender == NULL || view_node_find(view, controller_id) == NULL)
        return;
    controller_note(view, controller_id);
    sender->complaints = *complaints;
    sender->complained_ms = now_ms(view);
    for (const struct known_node *node = view->nodes; node != NULL; node = node->hh.next) {
        for (uint32_t i = 0; is_current(&finding, node) && i < node->complaints.count; i++)
            complaint_weigh(&finding, node, &node->complaints.each[i]);
    }
    bool is_settled = found_update(&finding);
    for (uint32_t i = 0; i < finding.links.count; i++) {
        const struct bad_link *link = &finding.links.each[i];
        if (bad_link_stops_replication(link)
                ? is_settled
                : now_ms(view) - view->link_judgement.found_ms[i] >= interval_ms)
            links.each[links.count++] = *link;
    }
    if (is_settled)
        blame(&finding, &links);
    for (uint32_t i = 0; i < links.count; i++) {
        if (links.each[i].blamed_id >= 0)
            view_node_find(view, links.each[i].blamed_id)->blamed_ms = now_ms(view);
    }
    bad_links_set(view, controller_id, &links);
}

/* ---- keeping ---- */

static void missed_controllers_note(struct cluster_view *view, const struct bad_links *links)
{
    for (uint32_t i = 0; i < links->count; i++) {
        const struct bad_link *link = &links->each[i];
        struct known_node *node = view_node_find(view, link->from);
        if (node == NULL || bad_link_stops_replication(link))
            continue;
        node->missed.several |= node->missed.any && node->missed.last_id != link->to;
        node->missed.any = true;
        node->missed.last_id = link->to;
    }
    for (struct known_node *node = view->nodes; node != NULL; node = node->hh.next) {
        if (!node->seen.fenced)
            node->missed = (struct missed_controllers){0};
    }
}

void bad_links_set(struct cluster_view *view, int32_t controller_id, const struct bad_links *links)
{
    if (view == NULL)
        return;
    controller_note(view, controller_id);
    missed_controllers_note(view, links);
    view->link_judgement.links = *links;
    view->link_judgement.told_ms = now_ms(view);
}

const struct bad_links *bad_links_of(const struct cluster_view *view)
{
    static const struct bad_links none;
    return view != NULL && now_ms(view) - view->link_judgement.told_ms <= view->verdict_lifetime_ms
               ? &view->link_judgement.links
               : &none;
}

int32_t bad_links_blame(const struct cluster_view *view, int32_t node_id)
{
    const struct bad_links *links = bad_links_of(view);
    for (uint32_t i = 0; i < links->count; i++) {
        if (links->each[i].blamed_id == node_id)
            return bad_link_other_end(&links->each[i], node_id);
    }
    return -1;
}

bool bad_links_acquit(const struct cluster_view *view, int32_t node_id)
{
    const struct bad_links *links = bad_links_of(view);
    for (uint32_t i = 0; i < links->count; i++) {
        if (links->each[i].blamed_id >= 0 && bad_link_touches(&links->each[i], node_id))
            return bad_links_blame(view, node_id) < 0;
    }
    return false;
}

bool bad_links_node_runs(const struct cluster_view *view, int32_t node_id)
{
    const struct bad_links *links = bad_links_of(view);
    for (uint32_t i = 0; i < links->count; i++) {
        if (links->each[i].from == node_id)
            return true;
    }
    return false;
}

void bad_links_note_witness(struct cluster_view *view, int32_t controller_id)
{
    if (view == NULL || controller_id < 0)
        return;
    view->link_judgement.witnessed_id = controller_id;
    view->link_judgement.witnessed_ms = now_ms(view);
}

int32_t bad_links_witnessed(const struct cluster_view *view, int64_t age_max_ms)
{
    if (view == NULL || view->link_judgement.witnessed_ms == 0)
        return -1;
    int64_t age_ms = now_ms(view) - view->link_judgement.witnessed_ms;
    return age_ms <= WITNESS_MS && age_ms <= age_max_ms ? view->link_judgement.witnessed_id : -1;
}
