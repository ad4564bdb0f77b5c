/* SPDX-License-Identifier: Apache-2.0 */
/* Matches the complaints of the two ends of each link, and keeps the result. */
#include "handle/links/bad_links.h"

#include "catalog/roles.h"
#include "handle/cluster/cluster_view_state.h"

enum {
    WITNESS_MS = 5000, /* Nodes ask for each other's clocks more often than that. */
    RELAPSE_MS = 16000 /* A link that keeps failing stops the heartbeats most of the time. */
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

static int link_index(const struct bad_links *links, int32_t one, int32_t other)
{
    for (uint32_t i = 0; i < links->count; i++) {
        if (bad_link_touches(&links->each[i], one) && bad_link_touches(&links->each[i], other))
            return (int)i;
    }
    return -1;
}

/* A link that is both slow and silent counts as silent. */
static void link_add(struct finding *finding, const struct known_node *from,
                     const struct known_node *to, enum bad_link_kind kind)
{
    struct bad_links *links = &finding->links;
    struct bad_link link = {from->id, to->id, -1, kind};
    int at = link_index(links, from->id, to->id);
    if (at < 0 && links->count < BAD_LINKS_MAX)
        links->each[links->count++] = link;
    else if (at >= 0 && links->each[at].kind == BAD_LINK_SLOW)
        links->each[at] = link;
}

/* The complaints of the node's last heartbeat, as far as they still hold. */
static struct link_complaint complaint_of(const struct finding *finding,
                                          const struct known_node *node, int32_t other_id)
{
    int64_t age_ms = now_ms(finding->view) - node->complained_ms;
    for (uint32_t i = 0; age_ms < RELAPSE_MS && i < node->complaints.count; i++) {
        struct link_complaint complaint = node->complaints.each[i];
        if (complaint.node_id != other_id)
            continue;
        if (age_ms <= 2 * finding->interval_ms)
            return complaint;
        return (struct link_complaint){.signs[LINK_PROBES] =
                                           complaint.signs[LINK_PROBES] &
                                           (LINK_ANSWERS_LATE | LINK_REQUESTS_LATE)};
    }
    return (struct link_complaint){0};
}

/* The heartbeats of such a node do not arrive. So it complains to the nodes that it reaches. */
static bool is_cut_off(const struct finding *finding, const struct known_node *node)
{
    int64_t now = now_ms(finding->view);
    return node->seen.fenced && node->id != finding->controller_id &&
           now < node->cut_off_until_ms && now - node->complained_ms >= 4 * finding->interval_ms;
}

static void link_weigh(struct finding *finding, const struct known_node *node,
                       const struct known_node *other)
{
    struct link_complaint own = complaint_of(finding, node, other->id);
    struct link_complaint reply = complaint_of(finding, other, node->id);
    for (int i = 0; i < LINK_TRAFFICS; i++) {
        if ((own.signs[i] & LINK_NO_ANSWER) != 0 && (reply.signs[i] & LINK_NO_REQUEST) != 0)
            link_add(finding, node, other, BAD_LINK_SILENT);
        if ((own.signs[i] & LINK_ANSWERS_LATE) != 0 && (reply.signs[i] & LINK_REQUESTS_LATE) != 0)
            link_add(finding, node, other, BAD_LINK_SLOW);
    }
    if ((own.signs[LINK_PROBES] & (LINK_NO_ANSWER | LINK_NO_REQUEST)) != 0 &&
        is_cut_off(finding, other))
        link_add(finding, other, node,
                 node->id == finding->controller_id ? BAD_LINK_TO_CONTROLLER : BAD_LINK_SILENT);
}

static void links_find(struct finding *finding)
{
    for (const struct known_node *node = finding->view->nodes; node != NULL; node = node->hh.next) {
        for (uint32_t i = 0; !node->seen.shutting_down && i < node->complaints.count; i++) {
            const struct known_node *other =
                view_node_find(finding->view, node->complaints.each[i].node_id);
            if (other != NULL && other != node && !other->seen.shutting_down)
                link_weigh(finding, node, other);
        }
    }
}

/* Leaves the new links out while further complaints about the same fault may come. */
static void news_hold_back(struct finding *finding)
{
    struct link_judgement *judgement = &finding->view->link_judgement;
    struct bad_links known = {0};
    for (uint32_t i = 0; i < finding->links.count; i++) {
        const struct bad_link *link = &finding->links.each[i];
        if (link_index(bad_links_of(finding->view), link->from, link->to) >= 0)
            known.each[known.count++] = *link;
    }
    bool continues = now_ms(finding->view) - judgement->told_ms <= 2 * finding->interval_ms;
    if (known.count < finding->links.count && (judgement->news_ms == 0 || !continues))
        judgement->news_ms = now_ms(finding->view);
    if (known.count < finding->links.count &&
        now_ms(finding->view) - judgement->news_ms < finding->interval_ms)
        finding->links = known;
    else
        judgement->news_ms = 0;
}

/* ---- blaming ---- */

static struct link_end end_of(const struct finding *finding, int32_t node_id)
{
    const struct cluster_view *view = finding->view;
    struct link_end end = {node_id, LINK_END_SERVES, roles_is_broker(view->catalog, node_id)};
    if (view_node_find(view, node_id)->seen.fenced)
        end.cost = LINK_END_FENCED;
    else if (verdict_of(view, node_id).steps_back || bad_links_blame(view, node_id) >= 0)
        end.cost = LINK_END_STEPPED_BACK;
    else if (node_id == finding->controller_id)
        end.cost = LINK_END_CONTROLLER;
    return end;
}

static void blame(struct finding *finding)
{
    struct link_end ends[2 * BAD_LINKS_MAX];
    uint32_t count = 0, brokers = 0;
    for (uint32_t i = 0; i < finding->links.count; i++) {
        ends[count++] = end_of(finding, finding->links.each[i].from);
        ends[count++] = end_of(finding, finding->links.each[i].to);
    }
    for (const struct known_node *node = finding->view->nodes; node != NULL; node = node->hh.next)
        brokers += roles_is_broker(finding->view->catalog, node->id);
    links_cover(&finding->links, ends, count, brokers);
}

void bad_links_judge(struct cluster_view *view, int32_t controller_id, int64_t interval_ms,
                     int32_t node_id, const struct link_complaints *complaints)
{
    struct known_node *sender = view == NULL ? NULL : view_node_find(view, node_id);
    struct finding finding = {view, controller_id, interval_ms, {0}};
    if (sender == NULL)
        return;
    sender->complaints = *complaints;
    sender->complained_ms = now_ms(view);
    for (uint32_t i = 0; i < complaints->count; i++) {
        struct known_node *other = view_node_find(view, complaints->each[i].node_id);
        if (other != NULL && complaints->each[i].is_cut_off)
            other->cut_off_until_ms = now_ms(view) + 2 * interval_ms;
    }
    links_find(&finding);
    news_hold_back(&finding);
    if (finding.links.count > 0)
        blame(&finding);
    bad_links_set(view, &finding.links);
}

/* ---- keeping ---- */

void bad_links_set(struct cluster_view *view, const struct bad_links *links)
{
    if (view == NULL)
        return;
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
    int32_t other_id = -1;
    for (const struct bad_link *link = links->each; link < links->each + links->count; link++) {
        if (link->blamed_id == node_id && (other_id < 0 || link->kind != BAD_LINK_SLOW))
            other_id = bad_link_other_end(link, node_id);
    }
    return other_id;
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

/* A slow link may be listed for a while after the node's death. */
bool bad_links_node_runs(const struct cluster_view *view, int32_t node_id)
{
    const struct known_node *node = view == NULL ? NULL : view_node_find(view, node_id);
    const struct bad_links *links = bad_links_of(view);
    if (node == NULL || !node->seen.fenced || node->seen.shutting_down)
        return false;
    for (uint32_t i = 0; i < links->count; i++) {
        if (links->each[i].kind != BAD_LINK_SLOW && bad_link_touches(&links->each[i], node_id))
            return true;
    }
    return link_is_heard(view, node_id);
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
