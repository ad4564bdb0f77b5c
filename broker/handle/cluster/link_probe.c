/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the times of the probe, and limits the padding. */
#include "handle/cluster/link_probe.h"

#include "handle/cluster/cluster_view_state.h"

enum {
    PROBE_MS = 4000,
    PADDING_PAUSE_MS = 2000, /* Between two paddings for one node, so that a slow link bears it. */
    PADDING_BYTES = 9216     /* More than a jumbo frame. */
};

void link_probe_begin(struct cluster_view *view)
{
    if (view == NULL)
        return;
    link_probe_join(view);
    view->link_watch.asks_until_ms = view->link_watch.pads_until_ms;
}

void link_probe_join(struct cluster_view *view)
{
    if (view != NULL)
        view->link_watch.pads_until_ms = executor_monotonic_ms(view->executor) + PROBE_MS;
}

struct slice link_probe_padding(struct cluster_view *view, int32_t node_id, bool *ret_asks)
{
    static const uint8_t zeros[PADDING_BYTES];
    *ret_asks = false;
    if (view == NULL || view->link_watch.pads_until_ms == 0)
        return SLICE_EMPTY;
    int64_t now_ms = executor_monotonic_ms(view->executor);
    if (now_ms >= view->link_watch.pads_until_ms) {
        view->link_watch.pads_until_ms = 0;
        return SLICE_EMPTY;
    }
    struct known_node *node = view_node_find(view, node_id);
    if (node == NULL || now_ms < node->link.next_padding_ms)
        return SLICE_EMPTY;
    node->link.next_padding_ms = now_ms + PADDING_PAUSE_MS;
    *ret_asks = now_ms < view->link_watch.asks_until_ms;
    return slice_from(zeros, sizeof zeros);
}
