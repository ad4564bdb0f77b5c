/* SPDX-License-Identifier: Apache-2.0 */
/* `topicfs set-aside discard`: removes the named entries, unless they have records that no topic
 * has. */
#include "commands/set_aside/state.h"

#include <inttypes.h>

/* A longer copy may know that the records which this one leaves undecided were aborted. */
static uint64_t unrestored_count(struct aside_copy *copy)
{
    uint64_t count = UINT64_MAX;
    for (; copy != NULL; copy = copy->longer) {
        uint64_t left = 0, lacking = aside_unrestored(&copy->plan.counts);
        if (lacking > 0 && aside_copy_has_schemas(copy)) {
            uint64_t changes = aside_schemas_unrestored(copy);
            lacking = changes < lacking ? changes : lacking;
        }
        count = copy->problem == NULL && lacking < count ? lacking : count;
        if (count > 0 && aside_copy_restored(copy, &left) != NULL && left < count)
            count = left;
    }
    return count;
}

static void copy_doubt(struct aside_copy *copy)
{
    struct aside_command *command = copy->command;
    struct doubts *doubts = &command->doubts;
    uint64_t count = unrestored_count(copy);
    const char *name = copy->parts->name;
    if (count > 0 && copy->problem != NULL)
        doubt_add(doubts, "records", "%s cannot be compared with its topic: %s", name,
                  copy->problem);
    else if (count > 0 && aside_copy_has_schemas(copy))
        doubt_add(doubts, "records",
                  "%s has %" PRIu64 " change%s that the registry lacks: versions that were not "
                  "restored, settings or deletions",
                  name, count, plural((int64_t)count));
    else if (count > copy->plan.counts.results)
        doubt_add(doubts, "records", "%s has %" PRIu64 " record%s of %s that %s not restored%s",
                  name, count, plural((int64_t)count), aside_copy_label(copy),
                  count == 1 ? "was" : "were",
                  aside_copy_is_internal(copy) ? ", as it is an internal topic" : "");
    else if (copy->plan.damage_count > 0 && copy->longer == NULL)
        doubt_add(doubts, "records", "%s is damaged, and may have records that were not restored",
                  name);
    else if (copy->plan.is_unsettled)
        doubt_add(doubts, "records", "%s may commit a transaction that is still open in %s", name,
                  aside_copy_label(copy));
    /* --accept records gives up all records, so also these. */
    else if (count > 0)
        doubt_add(doubts, doubts_accept(doubts, "records") ? "records" : "results",
                  "%s has %" PRIu64 " result%s of %s: check that the job has made them again", name,
                  count, plural((int64_t)count), copy->results.job);
}

static bool part_remove(struct aside_command *command, const struct aside_part *part)
{
    const struct set_aside_request request = {.action = SET_ASIDE_REMOVE,
                                              .position = part->entry->size};
    enum error error = aside_ask_about(command, part, request);
    const char *problem = aside_problem(command, error);
    /* A request is repeated when its answer is lost. */
    bool is_gone = error == ERROR_NONE || error == ERROR_RESOURCE_NOT_FOUND;
    if (is_gone)
        tool_print("discarded %s\n", part->name);
    else
        tool_warn(&command->tool, "%s is not discarded: %s", part->name, problem);
    return is_gone;
}

int aside_discard(struct aside_command *command)
{
    for (uint32_t i = 0; i < command->copy_count; i++) {
        if (command->copies[i].is_named)
            copy_doubt(&command->copies[i]);
    }
    for (uint32_t i = 0; i < command->part_count; i++) {
        const struct aside_part *part = &command->parts[i];
        if (part->is_named && part->topic_name[0] == '\0' && part->entry->kind != ASIDE_METADATA)
            doubt_add(&command->doubts, "records", "%s may have records that cannot be restored",
                      part->name);
    }
    if (aside_doubts_refuse(command))
        return EXIT_FAILURE;
    /* A fork's longest copy goes last: without it a shorter one would seem to be the fork. */
    bool is_whole = true;
    for (uint32_t i = command->copy_count; is_whole && i-- > 0;) {
        const struct aside_copy *copy = &command->copies[i];
        for (uint32_t j = 0; is_whole && j < copy->part_count; j++)
            is_whole = !copy->parts[j].is_named || part_remove(command, &copy->parts[j]);
    }
    for (uint32_t i = 0; is_whole && i < command->part_count; i++) {
        const struct aside_part *part = &command->parts[i];
        is_whole = !part->is_named || part->topic_name[0] != '\0' || part_remove(command, part);
    }
    if (command->part_count == 0)
        tool_print("nothing to discard\n");
    return is_whole ? EXIT_SUCCESS : EXIT_FAILURE;
}
