/* SPDX-License-Identifier: Apache-2.0 */
/* topicfs backup list. */
#include "backup/backup.h"
#include "base/text.h"
#include "commands/backup/offline.h"
#include "commands/backup/progress.h"
#include "commands/json_output.h"

enum { NEWEST_SHOWN = 5, DAY_MS = 86400000 };

struct listing {
    struct offline offline;
    const struct checkpoint *checkpoint;
    int name_width;
    struct json_output *json; /* NULL: it prints text. */
};

static void name_print(const struct checkpoint_name *name)
{
    char time[TIME_TEXT_BYTES];
    tool_print("  %s  %s\n", text_time(name->time_ms, time), name->text);
}

/* A day has up to 8,640 checkpoints, so older ones get one line a day. */
static void checkpoints_print(const struct surveyed_generation *found, bool all)
{
    const struct checkpoint_name *names = found->checkpoints;
    uint32_t count = found->checkpoint_count;
    uint32_t older = all || count <= NEWEST_SHOWN ? 0 : count - NEWEST_SHOWN;
    char from[TIME_TEXT_BYTES], to[TIME_TEXT_BYTES];
    if (count == 0)
        tool_print("  no checkpoint\n");
    for (uint32_t first = 0, end = 0; first < older; first = end) {
        uint32_t torn = 0;
        for (; end < older && names[end].time_ms / DAY_MS == names[first].time_ms / DAY_MS; end++)
            torn += !names[end].is_whole;
        if (end - first == 1) {
            name_print(&names[first]);
            continue;
        }
        tool_print("  %s  %u checkpoints until %s", text_time(names[first].time_ms, from),
                   end - first, text_time(names[end - 1].time_ms, to));
        if (torn > 0)
            tool_print(", %u of them torn", torn);
        tool_print("\n");
    }
    for (uint32_t i = older; i < count; i++)
        name_print(&names[i]);
}

static void generation_print(const struct backup_survey *survey,
                             const struct surveyed_generation *found)
{
    const struct generation *generation = &found->generation;
    char hex[OBJECT_HEX_BYTES], time[TIME_TEXT_BYTES];
    object_hex(&generation->id, hex);
    tool_print("generation %s: ", hex);
    if (found->is_damaged) {
        tool_print("its format object is missing or damaged\n");
        return;
    }
    struct cluster_name name =
        cluster_name_shown(&generation->cluster_name, &generation->cluster_id);
    tool_print("cluster %s, begun %s", name.text, text_time(generation->created_ms, time));
    object_hex(&generation->parent, hex);
    if (!uuid_is_zero(&generation->parent))
        tool_print(", restored from %.8s%s", hex, generation->is_partial ? " in part" : "");
    bool is_replaced = found->checkpoint_count > 0 && !backup_survey_is_current(survey, found);
    tool_print("%s\n", is_replaced ? ", replaced by a restore" : "");
}

/* The JSON has every checkpoint, also without --all. */
static void generation_output(struct json_output *json, const struct backup_survey *survey,
                              const struct surveyed_generation *found)
{
    const struct generation *generation = &found->generation;
    struct cluster_name name =
        cluster_name_shown(&generation->cluster_name, &generation->cluster_id);
    char hex[OBJECT_HEX_BYTES];
    output_open(json, NULL, '{');
    object_hex(&generation->id, hex);
    output_text(json, "id", hex);
    output_flag(json, "damaged", found->is_damaged);
    output_text(json, "cluster", found->is_damaged ? NULL : name.text);
    output_time(json, "begun", generation->created_ms);
    object_hex(&generation->parent, hex);
    output_text(json, "restored_from", uuid_is_zero(&generation->parent) ? NULL : hex);
    output_flag(json, "restored_in_part", generation->is_partial);
    output_flag(json, "replaced",
                !found->is_damaged && found->checkpoint_count > 0 &&
                    !backup_survey_is_current(survey, found));
    output_open(json, "checkpoints", '[');
    for (uint32_t i = 0; i < found->checkpoint_count; i++) {
        output_open(json, NULL, '{');
        output_text(json, "name", found->checkpoints[i].text);
        output_time(json, "time", found->checkpoints[i].time_ms);
        output_flag(json, "torn", !found->checkpoints[i].is_whole);
        output_close(json, '}');
    }
    output_close(json, ']');
    output_close(json, '}');
}

static void generations_show(const struct listing *listing, const struct surveyed_generation *only,
                             bool all)
{
    const struct backup_survey *survey = &listing->offline.survey;
    if (listing->json != NULL)
        output_open(listing->json, "generations", '[');
    for (uint32_t i = 0; i < survey->generation_count; i++) {
        const struct surveyed_generation *found = &survey->generations[i];
        if (only != NULL && only != found)
            continue;
        if (listing->json != NULL) {
            generation_output(listing->json, survey, found);
        } else {
            generation_print(survey, found);
            checkpoints_print(found, all);
            tool_print("\n");
        }
    }
    if (listing->json != NULL)
        output_close(listing->json, ']');
}

static void width_note(struct listing *listing, const char *name)
{
    if ((int)strlen(name) > listing->name_width)
        listing->name_width = (int)strlen(name);
}

static void topic_print(const struct listing *listing, const struct catalog_topic *topic)
{
    unsigned long long offsets = 0;
    if (!backup_saves(topic))
        return;
    for (int32_t i = 0; i < (int32_t)topic->partition_count; i++) {
        const struct checkpoint_row *row = checkpoint_row_find(listing->checkpoint, &topic->id, i);
        offsets += row == NULL ? 0 : (unsigned long long)(row->end_offset - row->start_offset);
    }
    if (listing->json != NULL) {
        output_open(listing->json, NULL, '{');
        output_text(listing->json, "name", topic->name);
        output_number(listing->json, "partitions", topic->partition_count);
        output_number(listing->json, "offsets", (int64_t)offsets);
        output_flag(listing->json, "in_trash", topic->deleted_ms != 0);
        output_close(listing->json, '}');
        return;
    }
    tool_print("  %-*s  %10u  %12llu%s\n", listing->name_width, topic->name, topic->partition_count,
               offsets, topic->deleted_ms != 0 ? "  in the trash" : "");
}

static void gone_print(const struct listing *listing, const struct checkpoint *checkpoint,
                       bool partitions, const char *title)
{
    char time[TIME_TEXT_BYTES];
    uint32_t count = 0;
    for (uint32_t i = 0; i < checkpoint->gone_count; i++) {
        const struct checkpoint_gone *gone = &checkpoint->gone[i];
        if (checkpoint_gone_is_partition(gone) != partitions)
            continue;
        if (count++ == 0)
            tool_print("\n%s:\n", title);
        tool_print("  %-*s  %s  %s\n", listing->name_width, gone->name,
                   text_time(gone->last.time_ms, time), gone->last.text);
    }
}

static void gone_output(struct json_output *json, const struct checkpoint *checkpoint,
                        bool partitions, const char *key)
{
    output_open(json, key, '[');
    for (uint32_t i = 0; i < checkpoint->gone_count; i++) {
        const struct checkpoint_gone *gone = &checkpoint->gone[i];
        if (checkpoint_gone_is_partition(gone) != partitions)
            continue;
        output_open(json, NULL, '{');
        output_text(json, "name", gone->name);
        output_text(json, "last_checkpoint", gone->last.text);
        output_time(json, "time", gone->last.time_ms);
        output_close(json, '}');
    }
    output_close(json, ']');
}

static void tables_output(struct listing *listing, struct catalog *catalog,
                          const struct checkpoint_name *name)
{
    output_text(listing->json, "checkpoint", name->text);
    output_open(listing->json, "topics", '[');
    catalog_for_held(topic, catalog)
        topic_print(listing, topic);
    output_close(listing->json, ']');
    gone_output(listing->json, listing->checkpoint, false, "deleted_topics");
    gone_output(listing->json, listing->checkpoint, true, "partitions_with_losses");
}

static void tables_print(struct listing *listing, struct catalog *catalog,
                         const struct checkpoint_name *name)
{
    const struct checkpoint *checkpoint = listing->checkpoint;
    width_note(listing, "TOPIC");
    catalog_for_held(topic, catalog)
        width_note(listing, topic->name);
    for (uint32_t i = 0; i < checkpoint->gone_count; i++)
        width_note(listing, checkpoint->gone[i].name);
    tool_print("topics of checkpoint %s:\n  %-*s  PARTITIONS       OFFSETS\n", name->text,
               listing->name_width, "TOPIC");
    catalog_for_held(topic, catalog)
        topic_print(listing, topic);
    gone_print(listing, checkpoint, false, "deleted topics, and the last checkpoint that has each");
    gone_print(listing, checkpoint, true,
               "partitions that have lost records, and the last checkpoint that has those");
}

static void topics_print(struct listing *listing, const struct checkpoint_name *name)
{
    struct offline *offline = &listing->offline;
    struct catalog *catalog = NULL;
    struct checkpoint *checkpoint = offline_checkpoint_load(offline, name);
    if (offline->failure.code == ERROR_CORRUPT_MESSAGE)
        backup_survey_suggest(&offline->survey, name, &offline->failure);
    if (checkpoint == NULL)
        tool_fail(offline->tool, "%s", offline->failure.where);
    listing->checkpoint = checkpoint;
    enum error error = catalog_new(offline->bucket->executor, &catalog);
    if (error == ERROR_NONE)
        error = catalog_restore(catalog, checkpoint->image.data, checkpoint->image.size);
    if (error != ERROR_NONE)
        tool_fail(offline->tool, "read the catalog of %s: %s", name->text, error_text(error));
    if (listing->json != NULL)
        tables_output(listing, catalog, name);
    else
        tables_print(listing, catalog, name);
    catalog_free(catalog);
    checkpoint_free(checkpoint);
}

int backup_list_run(struct backup_command *command)
{
    struct json_output json = {0};
    struct listing listing = {.json = line_has(command->line, OPTION_JSON) ? &json : NULL};
    const struct backup_survey *survey = &listing.offline.survey;
    const struct surveyed_generation *only = NULL;
    struct checkpoint_name name;
    struct failure failure = {0};
    offline_open(&listing.offline, command, false);
    if (command->generation[0] != '\0' &&
        backup_survey_find(survey, command->generation, &only, &failure) != ERROR_NONE)
        tool_fail(&command->tool, "%s", failure.where);
    generations_show(&listing, only, command->all);
    if (backup_survey_choose(survey, command->generation, NULL, command->checkpoint, &name,
                             &failure) == ERROR_NONE)
        topics_print(&listing, &name);
    else if (command->checkpoint[0] != '\0')
        tool_fail(&command->tool, "%s", failure.where);
    else if (listing.json != NULL)
        output_text(&json, "no_topics_because", failure.where);
    else
        tool_print("no topics are shown: %s\n", failure.where);
    if (listing.json != NULL)
        output_print(&json, &command->tool);
    offline_close(&listing.offline);
    return EXIT_SUCCESS;
}
