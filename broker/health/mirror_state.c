/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the summaries of the mirrors into health lines and metrics. */
#include "health/mirror_state.h"

#include "base/series.h"
#include "handle/broker.h"
#include "handle/cluster/mirror_service.h"

static void add_lag(struct health_lines *lines, const struct mirror_summary *mirror)
{
    struct text *text = health_add_about(lines, HEALTH_MIRROR_BEHIND, mirror->name);
    text_add(text, "%s lags by %lld s", mirror->name, (long long)(mirror->lag_ms / 1000));
    if (mirror->lag_records > 0) /* Otherwise the source has not told its ends for that long. */
        text_add(text, " and at least %lld record%s", (long long)mirror->lag_records,
                 mirror->lag_records == 1 ? "" : "s");
    if (strcmp(mirror->state, "paused") == 0)
        text_add(health_remedy(lines, ": "), "it is paused. To go on: topicfs mirror start %s",
                 mirror->name);
    else
        text_add(health_remedy(lines, ": "),
                 "if the lag does not fall, check the source, the network and the mirror's rate");
}

static void add_health(struct health_lines *lines, const struct mirror_summary *mirror)
{
    const char *name = mirror->name;
    for (const char *line = mirror->troubles; *line != '\0';) {
        int size = (int)strcspn(line, "\n");
        text_add(health_add_about(lines, HEALTH_MIRROR_TROUBLE, name), "%s: %.*s", name, size,
                 line);
        line += size + (line[size] == '\n');
    }
    if (mirror->stopped_partitions > 0) {
        text_add(health_add_about(lines, HEALTH_MIRROR_STOPPED, name),
                 "%s no longer copies %u partition%s, and has deleted nothing", name,
                 mirror->stopped_partitions, mirror->stopped_partitions == 1 ? "" : "s");
        text_add(health_remedy(lines, ". "),
                 "For the reason and the way on: topicfs mirror status %s", name);
    }
    if (mirror->is_behind)
        add_lag(lines, mirror);
    if (mirror->late_records > 0) {
        text_add(health_add_about(lines, HEALTH_LATE_WRITES, name),
                 "the source of mirror %s got %lld record%s that the switch did not copy", name,
                 (long long)mirror->late_records, mirror->late_records == 1 ? "" : "s");
        text_add(health_remedy(lines, ". "),
                 "Move any producers that are left, or end the drill if this is one. For the "
                 "partitions: topicfs mirror status %s",
                 name);
    }
}

void mirror_write_health(struct health_lines *lines, const struct broker *broker)
{
    for (uint32_t i = 0; broker->mirrors != NULL && i < broker->mirrors->summary_count; i++)
        add_health(lines, &broker->mirrors->summaries[i]);
}

enum error mirror_figures_take(const struct broker *broker, struct arena *arena,
                               struct mirror_figures *ret_figures)
{
    const struct mirror_service *service = broker->mirrors;
    *ret_figures = (struct mirror_figures){0};
    if (service == NULL || service->summary_count == 0)
        return ERROR_NONE;
    struct mirror_summary *each = arena_allocate_array(arena, service->summary_count, sizeof *each);
    if (each == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < service->summary_count; i++) {
        each[i] = service->summaries[i];
        each[i].troubles = (const char *)arena_copy(arena, slice_of(each[i].troubles)).data;
        if (each[i].troubles == NULL)
            return ERROR_OUT_OF_MEMORY;
    }
    *ret_figures = (struct mirror_figures){each, service->summary_count, service->copied_bytes};
    return ERROR_NONE;
}

struct gauge {
    const char *name, *help;
    double value;
};

/* Behind the last one the name is NULL. */
static struct gauge gauge_at(const struct mirror_summary *mirror, size_t index)
{
    const struct gauge gauges[] = {
        {"topicfs_mirror_lag_records",
         "Records that the source is known to have, and the copy lacks. Only the controller serves "
         "this metric.",
         (double)mirror->lag_records},
        {"topicfs_mirror_lag_seconds",
         "The mirror's lag in time: the copy has every record that the source had this many "
         "seconds ago. Only the controller serves this metric.",
         (double)mirror->lag_ms / 1000},
        {"topicfs_mirror_behind",
         "1 while the lag is above the mirror's lag.max.ms. Only the controller serves this "
         "metric.",
         mirror->is_behind},
        {"topicfs_mirror_troubled",
         "1 while .health says mirror trouble for this mirror. Only the controller serves this "
         "metric.",
         mirror->troubles[0] != '\0'},
        {"topicfs_mirror_paused",
         "1 while the mirror is paused. Only the controller serves this metric.",
         strcmp(mirror->state, "paused") == 0},
        {"topicfs_mirror_topics", "Topics of the mirror. Only the controller serves this metric.",
         mirror->topics},
        {"topicfs_mirror_switched_topics",
         "Topics that a switch has opened for producers. Only the controller serves this metric.",
         mirror->switched_topics},
        {"topicfs_mirror_partitions",
         "Partitions of the mirror. Only the controller serves this metric.", mirror->partitions},
        {"topicfs_mirror_stopped_partitions",
         "Partitions whose copying has stopped until an operator acts: see the health line mirror "
         "stopped. Only the controller serves this metric.",
         mirror->stopped_partitions},
        {"topicfs_mirror_late_records",
         "Records that reached the source after the switch, or that a forced switch did not copy. "
         "Only the controller serves this metric.",
         (double)mirror->late_records},
        {0},
    };
    return gauges[index];
}

void mirror_write_metrics(struct text *text, const struct mirror_figures *figures,
                          bool is_controller)
{
    if (figures->count == 0)
        return;
    series_one(text, "topicfs_mirror_copied_bytes_total", "counter",
               "Bytes that this node has copied from the sources of mirrors.",
               figures->copied_bytes);
    for (size_t index = 0; is_controller; index++) {
        struct gauge family = gauge_at(figures->each, index);
        if (family.name == NULL)
            return;
        series_begin(text, family.name, "gauge", family.help);
        for (uint32_t i = 0; i < figures->count; i++) /* No valid name needs an escape. */
            text_add(text, "%s{mirror=\"%s\"} %.15g\n", family.name, figures->each[i].name,
                     gauge_at(&figures->each[i], index).value);
    }
}
