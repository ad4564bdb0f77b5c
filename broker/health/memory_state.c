/* SPDX-License-Identifier: Apache-2.0 */
/* Names the limit, its largest user, and what frees that. */
#include "health/memory_state.h"

#include "base/account.h"
#include "handle/broker.h"

#include <inttypes.h>

static void figures_add(struct text *text, const struct account_view *view)
{
    text_add(text, "uses %" PRId64 " of %" PRId64 " MiB, most of all for %s (%" PRId64 " MiB)",
             view->used_bytes >> 20, view->limit_bytes >> 20, account_label(view->largest),
             view->held_bytes[view->largest] >> 20);
}

static void remedy_add(struct health_lines *lines, enum account_kind largest)
{
    struct text *remedy = health_remedy(lines, ": ");
    text_add(remedy, "raise its memory limit");
    if (largest == ACCOUNT_PARTITIONS)
        text_add(remedy, ", or delete topics");
    else if (largest == ACCOUNT_GROUPS)
        text_add(remedy, ", or delete groups");
    else if (largest == ACCOUNT_SCHEMAS)
        text_add(remedy, ", or delete subjects permanently");
    else if (largest == ACCOUNT_METADATA)
        text_add(remedy, ", or delete users, rules and quotas");
    else if (largest == ACCOUNT_PRODUCERS || largest == ACCOUNT_TRANSACTIONS)
        text_add(remedy, ", or let applications reuse their producers and ids");
    text_add(remedy, "; %s has the figures", HEALTH_FILE(lines, "cat", ".cluster/memory"));
}

void memory_write_health(struct health_lines *lines, const struct broker *broker)
{
    const struct shortage_watch *shortage = &broker->shortages[SHORTAGE_MEMORY];
    struct account_view view = account_look();
    char when[TIME_TEXT_BYTES];
    struct text *text;
    if (shortage->lasts) {
        text = health_add(lines, HEALTH_OUT_OF_MEMORY);
        text_add(text, "node %d since %s", broker->node_id, text_time(shortage->since_ms, when));
        if (view.refused != ACCOUNT_OTHER)
            text_add(text, " refuses more %s", account_label(view.refused));
        if (view.limit_bytes > 0) {
            text_add(text, ". It ");
            figures_add(text, &view);
        }
    } else if (view.is_almost_full) {
        text = health_add(lines, HEALTH_MEMORY_ALMOST_FULL);
        text_add(text, "node %d ", broker->node_id);
        figures_add(text, &view);
    } else {
        return;
    }
    remedy_add(lines, view.largest);
}

void memory_write_table(struct text *text)
{
    struct account_view view = account_look();
    text_add(text, "kind\tbytes\nlimit\t%" PRId64 "\nused\t%" PRId64 "\n", view.limit_bytes,
             view.used_bytes);
    for (enum account_kind kind = 0; kind <= ACCOUNT_OTHER; kind++)
        text_add(text, "%s\t%" PRId64 "\n", account_label(kind), view.held_bytes[kind]);
}
