/* SPDX-License-Identifier: Apache-2.0 */
/* The table of groups, and the page of one. */
#include "page/names.h"
#include "page/readings.h"
#include "page/shares.h"
#include "page/status/listing.h"
#include "page/status/pages.h"
#include "page/status/plot.h"
#include "wire/consumer_protocol.h"

#include <stdio.h>

enum { MEMBERS = 2, LAG = 5, TITLE_BYTES_MAX = 100 };

#define GROUP_COLUMNS                                                                              \
    {                                                                                              \
        {"Group", "name", "name"}, {"State", "", NULL}, {"Members", "n wide", "members"},          \
            {"Topics", "name wide", NULL}, {"", "n wider", NULL}, {"Lag", "n", "lag"},             \
    }

static const struct listing_kind all_groups = {.id = "groups",
                                               .empty = "There is no consumer group yet.",
                                               .has_filter = true,
                                               .first_sort = LAG,
                                               .columns = GROUP_COLUMNS};
static const struct listing_kind topic_groups = {.id = "groups",
                                                 .empty = "No group reads this topic.",
                                                 .first_sort = LAG,
                                                 .columns = GROUP_COLUMNS};

static void add_state(struct view *view, const struct picture_group *group)
{
    if (strstr(group->state, "Rebalance") != NULL || strcmp(group->state, "Assigning") == 0 ||
        strcmp(group->state, "Reconciling") == 0)
        view_badge(view, TONE_WARN, "Rebalancing");
    else if (strcmp(group->state, "NotReady") == 0)
        view_badge(view, TONE_WARN, "Not ready");
    else
        view_badge(view, strcmp(group->state, "Stable") == 0 ? TONE_GOOD : TONE_PLAIN,
                   group->state);
}

static void add_topics(struct view *view, const struct picture_group *group)
{
    if (group->reading_count == 0)
        view_number(view, -1, false);
    else
        view_topic_link(view, view->picture.topics[group->readings[0].topic].name);
    if (group->reading_count > 1)
        view_add(view, " <span class=\"dim\">+%u</span>", group->reading_count - 1);
}

/* In one topic, or with NULL in all. NULL: the group does not read the topic. */
static const struct picture_lag *lag_of(const struct view *view, const struct picture_group *group,
                                        const struct picture_topic *topic)
{
    if (topic == NULL)
        return &group->lag;
    const struct picture_reading *reading =
        readings_of_topic(group, (uint32_t)(topic - view->picture.topics));
    return reading == NULL ? NULL : &reading->lag;
}

static void add_row(struct listing *listing, const struct picture_group *group,
                    const struct picture_lag *lag, const struct trends *trends, uint32_t index)
{
    struct view *view = listing->view;
    view_group_link(view, group->name);
    listing_cell(listing);
    add_state(view, group);
    if (group->type != GROUP_CLASSIC)
        view_add(view, " <span class=\"dim\">%s</span>", group_type_name(group->type));
    listing_cell(listing);
    view_number(view, group->member_count, group->lacks_members);
    listing_cell(listing);
    add_topics(view, group);
    listing_cell(listing);
    if (lag == &group->lag || group->reading_count == 1) /* The history is of all its topics. */
        plot_spark(view, trends, index);
    listing_cell(listing);
    view_number(view, lag->records, lag->unknown > 0 || group->lacks_offsets);
    if (lag->uncommitted_records > 0) {
        view_add(view, " <small>");
        view_amount(view, (double)lag->uncommitted_records, UNIT_COUNT);
        view_add(view, " no commit</small>");
    }
}

static void groups_table(struct view *view, const struct picture_topic *topic, bool is_preview)
{
    const struct picture *picture = &view->picture;
    struct listing listing;
    struct trends trends;
    if (!listing_init(&listing, view, topic == NULL ? &all_groups : &topic_groups,
                      picture->group_count))
        return;
    listing.is_preview = is_preview;
    listing.is_whole_page = !is_preview && topic == NULL;
    for (uint32_t i = 0; i < picture->group_count; i++) {
        const struct picture_group *group = &picture->groups[i];
        const struct picture_lag *lag = lag_of(view, group, topic);
        struct row *row = lag == NULL ? NULL : listing_row(&listing, group->name, group);
        if (row == NULL)
            continue;
        row->values[MEMBERS] = group->member_count;
        row->values[LAG] = lag->records;
    }
    listing_begin(&listing, is_preview ? "Groups with the most lag" : "Groups");
    if (!view_trends_init(view, &trends, TRENDS_ALL_NODES, listing.end - listing.first))
        return;
    for (uint32_t i = 0; i < trends.count; i++) {
        const struct picture_group *group = listing.rows[listing.first + i].item;
        trends.each[i].key = history_key(HISTORY_GROUP_LAG, group->name);
    }
    if (!view_trends_take(view, &trends))
        return;
    uint32_t index = 0;
    for (const struct row *row; (row = listing_next(&listing)) != NULL; index++)
        add_row(&listing, row->item, lag_of(view, row->item, topic), &trends, index);
}

static void add_note(struct view *view)
{
    view_add(view,
             "<p class=\"dim pages\">A partition in which the group has no commit counts from "
             "its first record. A consumer that resets to the latest offset skips these "
             "records.</p>\n");
}

void groups_preview(struct view *view)
{
    groups_table(view, NULL, true);
}

void groups_of_topic(struct view *view, const struct picture_topic *topic)
{
    groups_table(view, topic, false);
}

void page_groups(struct view *view)
{
    view->section = "Groups";
    text_add(&view->title, "Groups");
    groups_table(view, NULL, false);
    add_note(view);
}

/* ---- one group ---- */

/* The group's part in a partition. An array of these is parallel to the picture's partitions. */
struct place {
    const struct picture_offset *offset;
    const struct picture_member *member; /* The last one. */
    uint32_t member_count;               /* A share group may have several. */
};

struct member_sum {
    uint32_t partitions, unknown;
    int64_t lag;
};

static struct place *places_find(struct view *view, const struct picture_group *group)
{
    const struct picture *picture = &view->picture;
    struct place *places = view_allocate(view, picture->partition_count, sizeof *places);
    for (uint32_t i = 0; places != NULL && i < group->offset_count; i++) {
        const struct picture_offset *offset = &group->offsets[i];
        const struct picture_partition *partition =
            picture_partition_find(picture, offset->topic, offset->partition);
        if (partition != NULL)
            places[partition - picture->partitions].offset = offset;
    }
    return places;
}

static int64_t place_lag(const struct view *view, const struct picture_group *group,
                         const struct place *places, uint32_t index)
{
    if (places[index].offset != NULL)
        return places[index].offset->lag;
    return group->lacks_offsets ? -1 : picture_partition_records(&view->picture.partitions[index]);
}

/* Enters the member into the places of its partitions, and adds them up. */
static struct member_sum places_assign(const struct view *view, const struct picture_group *group,
                                       const struct picture_member *member, struct place *places)
{
    const struct consumer_protocol_assignment *assigned = member->assigned;
    struct member_sum sum = {.partitions = 0};
    for (uint32_t i = 0; assigned != NULL && i < assigned->assigned_partitions_count; i++) {
        const struct consumer_protocol_assignment_topic_partition *topic =
            &assigned->assigned_partitions[i];
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            const struct picture_partition *partition =
                picture_partition_find(&view->picture, topic->topic, topic->partitions[k]);
            uint32_t at = partition == NULL ? 0 : (uint32_t)(partition - view->picture.partitions);
            if (partition == NULL || places[at].member == member)
                continue;
            int64_t lag = place_lag(view, group, places, at);
            places[at].member = member;
            places[at].member_count++;
            sum.partitions++;
            sum.unknown += lag < 0;
            sum.lag = saturated_sum(sum.lag, lag < 0 ? 0 : lag);
        }
    }
    return sum;
}

static void add_members(struct view *view, const struct picture_group *group, struct place *places)
{
    enum { PARTITIONS = 3, MEMBER_LAG = 4 };
    static const struct listing_kind kind = {.id = "members",
                                             .empty = "The group has no member now.",
                                             .first_sort = MEMBER_LAG,
                                             .columns = {{"Client", "name", NULL},
                                                         {"Member", "name wider", NULL},
                                                         {"Host", "wide", NULL},
                                                         {"Partitions", "n", "partitions"},
                                                         {"Lag", "n", "lag"}}};
    struct member_sum *sums = view_allocate(view, group->member_count, sizeof *sums);
    struct listing listing;
    if (sums == NULL || group->lacks_members ||
        !listing_init(&listing, view, &kind, group->member_count))
        return;
    for (uint32_t i = 0; i < group->member_count; i++) {
        struct row *row = listing_row(&listing, SLICE_EMPTY, &group->members[i]);
        sums[i] = places_assign(view, group, &group->members[i], places);
        row->values[PARTITIONS] = sums[i].partitions;
        row->values[MEMBER_LAG] = sums[i].lag;
    }
    listing_begin(&listing, "Members");
    for (const struct row *row; (row = listing_next(&listing)) != NULL;) {
        const struct picture_member *member = row->item;
        const struct member_sum *sum = &sums[member - group->members];
        view_name(view, member->client_id);
        listing_cell(&listing);
        view_name(view, member->instance_id.size > 0 ? member->instance_id : member->id);
        listing_cell(&listing);
        name_add_html(&view->body, member->host);
        listing_cell(&listing);
        view_number(view, sum->partitions, false);
        listing_cell(&listing);
        view_number(view, sum->lag, sum->unknown > 0);
    }
}

static void add_place(struct listing *listing, const struct picture_group *group,
                      const struct picture_partition *partition, const struct place *place)
{
    struct view *view = listing->view;
    view_add(view, "<span class=\"name\">");
    view_topic_link(view, view->picture.topics[partition->topic].name);
    view_add(view, "/%d</span>", partition->index);
    listing_cell(listing);
    if (place->member == NULL)
        view_number(view, -1, false);
    else if (place->member_count > 1)
        view_add(view, "%u members", place->member_count);
    else
        view_name(view, place->member->client_id);
    listing_cell(listing);
    if (place->offset == NULL && !group->lacks_offsets)
        view_badge(view, TONE_WARN, "no commit");
    else
        view_number(view, place->offset == NULL ? -1 : place->offset->committed, false);
    listing_cell(listing);
    view_number(view, partition->high_watermark, false);
    listing_cell(listing);
}

static void add_places(struct view *view, const struct picture_group *group,
                       const struct place *places)
{
    enum { PLACE_LAG = 4 };
    static const struct listing_kind kind = {.id = "partitions",
                                             .empty = "The group has no commit and no assignment.",
                                             .first_sort = PLACE_LAG,
                                             .columns = {{"Partition", "", "name"},
                                                         {"Client", "name wide", NULL},
                                                         {"Committed", "n", NULL},
                                                         {"End", "n wide", NULL},
                                                         {"Lag", "n", "lag"}}};
    const struct picture *picture = &view->picture;
    struct listing listing;
    if (!listing_init(&listing, view, &kind, picture->partition_count))
        return;
    for (uint32_t i = 0; i < group->reading_count; i++) {
        const struct picture_topic *topic = &picture->topics[group->readings[i].topic];
        for (uint32_t k = topic->first; k < topic->first + topic->partition_count; k++)
            listing_row(&listing, SLICE_EMPTY, &places[k])->values[PLACE_LAG] =
                place_lag(view, group, places, k);
    }
    listing_begin(&listing, "Lag by partition");
    for (const struct row *row; (row = listing_next(&listing)) != NULL;) {
        const struct place *place = row->item;
        add_place(&listing, group, &picture->partitions[place - places], place);
        view_number(view, row->values[PLACE_LAG], false);
    }
    if (group->lag.uncommitted > 0)
        add_note(view);
}

static void add_plot(struct view *view, const struct picture_group *group)
{
    struct trends trends;
    if (!view_trends_init(view, &trends, TRENDS_ALL_NODES, 1))
        return;
    trends.each[0].key = history_key(HISTORY_GROUP_LAG, group->name);
    if (!view_trends_take(view, &trends))
        return;
    view_add(view, "<div class=\"plots\">\n");
    plot_write(view, &(struct plot){.title = "Lag in records", .unit = UNIT_COUNT}, &trends, 0);
    view_add(view, "</div>\n");
}

static const struct picture_group *group_find(const struct view *view)
{
    struct slice name = http_request_parameter(view->request, "name");
    struct slice key = http_request_parameter(view->request, "key");
    for (uint32_t i = 0; i < view->picture.group_count; i++) {
        const struct picture_group *group = &view->picture.groups[i];
        char own[24] = "";
        if (key.size > 0)
            (void)snprintf(own, sizeof own, "%lld",
                           (long long)history_key(HISTORY_GROUP_LAG, group->name));
        if (key.size > 0 ? slice_equals_text(key, own) : slice_equals(name, group->name))
            return group;
    }
    return NULL;
}

void group_plot(struct view *view)
{
    const struct picture_group *group = group_find(view);
    if (group == NULL)
        view_not_found(view, "group", http_request_parameter(view->request, "name"));
    else
        add_plot(view, group);
}

void page_group(struct view *view)
{
    static const char *const titles[GROUP_TYPE_COUNT] = {[GROUP_CLASSIC] = "Consumer group",
                                                         [GROUP_CONSUMER] =
                                                             "Consumer group, consumer protocol",
                                                         [GROUP_SHARE] = "Share group",
                                                         [GROUP_STREAMS] = "Streams group"};
    const struct picture_group *group = group_find(view);
    view->section = "Groups";
    if (group == NULL) {
        view_not_found(view, "group", http_request_parameter(view->request, "name"));
        return;
    }
    text_add(&view->title, "Group ");
    if (group->name.size <= TITLE_BYTES_MAX)
        name_add_html(&view->title, group->name);
    group_address_add(&view->address, group->name);
    text_add(&view->address, "&amp;");
    view_add(view, "<h1>");
    view_name(view, group->name);
    view_add(view, " ");
    add_state(view, group);
    view_add(view, "</h1>\n<p class=\"dim\">%s · coordinator: ", titles[group->type]);
    view_node_link(view, group->coordinator);
    view_add(view, "</p>\n");
    view_figures_begin(view, "Lag");
    view_number(view, group->lag.records, group->lag.unknown > 0 || group->lacks_offsets);
    if (group->lag.uncommitted_records > 0) {
        view_figure(view, "Of that without a commit");
        view_number(view, group->lag.uncommitted_records, false);
    }
    if (group->type == GROUP_SHARE) {
        struct share_sums sums = shares_sum(group->offsets, group->offset_count);
        view_figure(view, "Waiting");
        view_number(view, sums.waiting, !sums.is_whole || group->lacks_offsets);
        view_figure(view, "Dropped");
        view_number(view, sums.dropped, !sums.is_whole || group->lacks_offsets);
    }
    view_figure(view, "Members");
    view_number(view, group->member_count, group->lacks_members);
    view_figure(view, "Topics");
    view_number(view, group->reading_count, group->lacks_offsets);
    view_figures_end(view);
    add_plot(view, group);
    struct place *places = places_find(view, group);
    if (places == NULL)
        return;
    add_members(view, group, places);
    add_places(view, group, places);
}
