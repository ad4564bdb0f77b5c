/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the nodes' verdicts in the cluster view, and puts them into words. */
#include "handle/cluster/verdict.h"

#include "handle/cluster/cluster_view_state.h"

#include <stdio.h>
#include <string.h>

/* ---- words ---- */

static const struct cause_words {
    const char *name, *finding, *remedy;
} words[VERDICT_CAUSES + 1] = {
    [VERDICT_WELL] = {"none", "it is well", "nothing"},
    [VERDICT_FILE_DENIED] =
        {"file_denied", "a file in its log.dirs has the wrong owner or mode",
         "give the node's user all files there (chown -R); the report file_denied names the file"},
    [VERDICT_DISK_SLOW] = {"disk_slow", "its syncs are much slower than the other nodes'",
                           "check its disk (iostat, dmesg), and other programs that use it"},
    [VERDICT_CLOCK] = {"clock_wrong", "its clock is far from the other nodes'",
                       "set its clock (NTP)"},
    [VERDICT_NO_INODES] = {"no_inodes", "its disk has no free inodes",
                           "remove files there (df -i), or enlarge the disk"},
    [VERDICT_DIRECTORY_DENIED] = {"directory_denied", "its log.dirs has the wrong owner or mode",
                                  "give the directory to the node's user (chown -R)"},
    [VERDICT_DISK_FAILS] = {"disk_fails", "its disk has refused a write or a sync",
                            "check its disk (dmesg, smartctl)"},
    [VERDICT_DIRECTORY_GONE] =
        {"directory_gone", "its log.dirs was deleted, moved or replaced, so it takes no writes",
         "move the directory back; otherwise restart the node with an empty one, and restore the "
         "records that had no other replica"},
    [VERDICT_NETWORK] = {"network", "the link is bad between it and node",
                         "check the network between them: firewalls, routes, the MTU and lost "
                         "packets"},
    [VERDICT_CPU] = {"cpu_throttled", "it falls behind, because it waits for its CPU quota",
                     "raise its CPU limit (--cpus, CPUQuota=), or give it less work"},
    [VERDICT_CAUSES] = {"other", "it reports a cause that this release does not know",
                        "read that node's own health"},
};

static const struct cause_words *words_of(enum verdict_cause cause)
{
    return &words[(unsigned)cause < VERDICT_CAUSES ? cause : VERDICT_CAUSES];
}

const char *verdict_cause_name(enum verdict_cause cause)
{
    return words_of(cause)->name;
}

const char *verdict_remedy(enum verdict_cause cause)
{
    return words_of(cause)->remedy;
}

const char *verdict_finding(const struct verdict *verdict, char out[VERDICT_TEXT_BYTES])
{
    const char *finding = words_of(verdict->cause)->finding;
    long long detail = verdict->detail, seconds = detail / 1000;
    if (verdict->cause == VERDICT_DISK_FAILS)
        (void)snprintf(out, VERDICT_TEXT_BYTES, "%s (%s)", finding, strerror((int)detail));
    else if (verdict->cause == VERDICT_DISK_SLOW)
        (void)snprintf(out, VERDICT_TEXT_BYTES, "%s (%lld ms)", finding, detail);
    else if (verdict->cause == VERDICT_NETWORK)
        (void)snprintf(out, VERDICT_TEXT_BYTES, "%s %lld", finding, detail);
    else if (verdict->cause == VERDICT_CPU)
        (void)snprintf(out, VERDICT_TEXT_BYTES, "%s of %g cores", finding, (double)detail / 1000);
    else if (verdict->cause == VERDICT_CLOCK)
        (void)snprintf(out, VERDICT_TEXT_BYTES, "%s (%lld s %s)", finding,
                       detail < 0 ? -seconds : seconds, detail < 0 ? "behind" : "ahead");
    else
        (void)snprintf(out, VERDICT_TEXT_BYTES, "%s", finding);
    return out;
}

/* ---- keeping ---- */

struct verdict verdict_of(const struct cluster_view *view, int32_t node_id)
{
    const struct known_node *node = view == NULL ? NULL : view_node_find(view, node_id);
    if (node == NULL)
        return (struct verdict){0};
    int64_t age_ms = executor_monotonic_ms(view->executor) - node->verdict_heard_ms;
    return node->is_self || age_ms <= view->verdict_lifetime_ms ? node->verdict
                                                                : (struct verdict){0};
}

static void verdict_store(struct cluster_view *view, struct known_node *node,
                          struct verdict verdict)
{
    char finding[VERDICT_TEXT_BYTES];
    bool begins = verdict.steps_back && !node->verdict.steps_back;
    verdict.since_ms = verdict.cause == node->verdict.cause
                           ? node->verdict.since_ms
                           : executor_wall_clock_ms(view->executor);
    node->verdict = verdict;
    node->verdict_heard_ms = executor_monotonic_ms(view->executor);
    if (begins)
        cluster_view_note(view, "node %d steps back: %s", node->id,
                          verdict_finding(&verdict, finding));
}

void verdict_set_own(struct cluster_view *view, int32_t node_id, struct verdict verdict,
                     int64_t lifetime_ms)
{
    struct known_node *node = view_node_find(view, node_id);
    view->verdict_lifetime_ms = lifetime_ms;
    if (node == NULL)
        return;
    node->is_self = true;
    verdict_store(view, node, verdict);
}

void verdict_set_heard(struct cluster_view *view, int32_t node_id, struct verdict verdict)
{
    struct known_node *node = view_node_find(view, node_id);
    if (node != NULL && !node->is_self)
        verdict_store(view, node, verdict);
}

void verdict_note_clock(struct cluster_view *view, bool is_wrong, int64_t ahead_ms)
{
    view->clock_is_wrong = is_wrong;
    view->clock_ahead_ms = ahead_ms;
}

bool verdict_clock_is_wrong(const struct cluster_view *view, int64_t *ret_ahead_ms)
{
    *ret_ahead_ms = view->clock_ahead_ms;
    return view->clock_is_wrong;
}
