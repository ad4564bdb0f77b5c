/* SPDX-License-Identifier: Apache-2.0 */
/* The table of mirrors. Their troubles are among the health lines at the top of the page. */
#include "handle/cluster/mirror_service.h"
#include "page/status/listing.h"
#include "page/status/pages.h"

static void add_state(struct view *view, const struct mirror_summary *mirror)
{
    bool is_copying = strcmp(mirror->state, "copying") == 0;
    if (mirror->late_records > 0)
        view_badge(view, TONE_BAD, "late writes");
    else if (mirror->stopped_partitions > 0 || mirror->troubles[0] != '\0')
        view_badge(view, TONE_BAD, "trouble");
    else if (mirror->is_behind && is_copying)
        view_badge(view, TONE_WARN, "behind");
    else
        view_badge(view, is_copying ? TONE_GOOD : TONE_PLAIN, mirror->state);
}

void mirrors_table(struct view *view)
{
    static const struct listing_kind kind = {.id = "mirrors",
                                             .empty = "",
                                             .columns = {{"Mirror", "name", NULL},
                                                         {"State", "", NULL},
                                                         {"Topics", "n wide", NULL},
                                                         {"Switched", "n wider", NULL},
                                                         {"Partitions", "n wider", NULL},
                                                         {"Stopped", "n wide", NULL},
                                                         {"Lag", "n", NULL},
                                                         {"Time lag", "n", NULL}}};
    const struct mirror_figures *mirrors = &view->picture.mirrors;
    struct listing listing;
    if (mirrors->count == 0 || !listing_init(&listing, view, &kind, mirrors->count))
        return;
    for (uint32_t i = 0; i < mirrors->count; i++)
        (void)listing_row(&listing, SLICE_EMPTY, &mirrors->each[i]);
    listing_begin(&listing, "Mirrors");
    for (const struct row *row; (row = listing_next(&listing)) != NULL;) {
        const struct mirror_summary *mirror = row->item;
        bool has_lag = mirror->topics > mirror->switched_topics;
        /* The source may have grown since its last answer. */
        bool may_be_more = mirror->stopped_partitions > 0 || mirror->troubles[0] != '\0' ||
                           strcmp(mirror->state, "paused") == 0;
        const int64_t numbers[] = {mirror->topics, mirror->switched_topics, mirror->partitions,
                                   mirror->stopped_partitions};
        view_name(view, slice_of(mirror->name));
        listing_cell(&listing);
        add_state(view, mirror);
        for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
            listing_cell(&listing);
            view_number(view, numbers[i], false);
        }
        listing_cell(&listing);
        view_number(view, has_lag ? mirror->lag_records : -1, may_be_more);
        listing_cell(&listing);
        if (has_lag)
            view_duration(view, mirror->lag_ms / 1000);
        else
            view_number(view, -1, false);
    }
}
