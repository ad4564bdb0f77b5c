/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the entries of all nodes, and groups them into copies and forks. */
#include "base/topic_name.h"
#include "commands/set_aside/state.h"

#include <stdio.h>

/* ---- parts ---- */

static bool is_log(const struct aside_part *part)
{
    return part->entry->kind >= ASIDE_TAIL && part->entry->kind < ASIDE_KINDS;
}

const char *aside_printable(struct tool *tool, struct slice text)
{
    char *copy = tool_format(tool, "%.*s", SLICE_PRINT(text));
    for (char *at = copy; *at != '\0'; at++) {
        if ((unsigned char)*at < ' ' || *at == 0x7f)
            *at = '?';
    }
    return copy;
}

static void part_add(struct aside_command *command, int32_t node_id,
                     const struct set_aside_response_entry *entry)
{
    struct tool *tool = &command->tool;
    struct aside_part *part = &command->parts[command->part_count++];
    *part = (struct aside_part){
        .entry = entry,
        .node_id = node_id,
        .name = tool_format(tool, "%d:%s", node_id, aside_printable(tool, entry->name)),
        .topic_name = ""};
    if (!is_log(part))
        return;
    const struct aside_part *same = command->parts;
    while (same < part && !(is_log(same) && uuid_equals(&same->entry->topic_id, &entry->topic_id)))
        same++;
    if (!uuid_is_zero(&entry->topic_id))
        part->topic = same < part ? same->topic : aside_topic_find(command, entry->topic_id, "");
    /* The files of a topic are named "orders@ID" while a deleted one has the plain name. */
    const char *name =
        aside_printable(tool, part->topic != NULL ? part->topic->name : entry->topic);
    part->topic_name = tool_format(tool, "%.*s", (int)strcspn(name, "@"), name);
}

static void parts_ask(struct aside_command *command)
{
    const struct set_aside_response *nodes;
    enum error error =
        aside_ask(command, (struct set_aside_request){.action = SET_ASIDE_NODES}, &nodes);
    if (error != ERROR_NONE)
        tool_fail(&command->tool, "%s", aside_problem(command, error));
    struct set_aside_response *lists =
        tool_allocate(&command->tool, nodes->node_ids_count + 1, sizeof *lists);
    size_t count = 0;
    for (uint32_t i = 0; i < nodes->node_ids_count; i++) {
        const struct set_aside_request request = {.action = SET_ASIDE_LIST,
                                                  .node_id = nodes->node_ids[i]};
        const struct set_aside_response *list;
        error = aside_ask(command, request, &list);
        if (error == ERROR_NONE)
            lists[i] = *list;
        else
            doubt_add(&command->doubts, "nodes", "node %d may have set more aside: %s",
                      request.node_id, aside_problem(command, error));
        count += lists[i].entries_count;
    }
    command->parts = tool_allocate(&command->tool, count + 1, sizeof *command->parts);
    for (uint32_t i = 0; i < nodes->node_ids_count; i++) {
        for (uint32_t j = 0; j < lists[i].entries_count; j++)
            part_add(command, nodes->node_ids[i], &lists[i].entries[j]);
    }
}

/* Whether `text` is `prefix`, or lies below it. */
static bool is_below(const char *text, const char *prefix)
{
    size_t size = strlen(prefix);
    return strncmp(text, prefix, size) == 0 && (text[size] == '\0' || text[size] == '/');
}

static void parts_name(struct aside_command *command)
{
    for (uint32_t i = 0; i < command->part_count; i++)
        command->parts[i].is_named = command->names_all;
    for (uint32_t i = 0; i < command->operand_count; i++) {
        const char *operand = command->operands[i];
        bool is_found = false;
        for (struct aside_part *part = command->parts; part < command->parts + command->part_count;
             part++) {
            char label[TOPIC_NAME_BYTES_MAX + 80];
            (void)snprintf(label, sizeof label, "%.300s/%d", part->topic_name,
                           part->entry->partition);
            if (is_below(part->name, operand) || (is_log(part) && is_below(label, operand)))
                is_found = part->is_named = true;
        }
        if (is_found)
            continue;
        (void)aside_doubts_refuse(command);
        tool_fail(&command->tool, "no node that answers has set aside %s", operand);
    }
}

static int number_compare(int64_t a, int64_t b)
{
    return (a > b) - (a < b);
}

static int partition_compare(const struct aside_part *a, const struct aside_part *b)
{
    int order = strcmp(a->topic_name, b->topic_name);
    if (order == 0)
        order = memcmp(&a->entry->topic_id, &b->entry->topic_id, sizeof a->entry->topic_id);
    return order != 0 ? order : number_compare(a->entry->partition, b->entry->partition);
}

/* A node's later tail comes first, because its offsets are the lower ones. */
static int part_compare(const void *left, const void *right)
{
    const struct aside_part *a = left, *b = right;
    int order = partition_compare(a, b);
    order = order != 0 ? order : number_compare(a->node_id, b->node_id);
    order = order != 0 ? order : number_compare(b->entry->time_ms, a->entry->time_ms);
    return order != 0 ? order : strcmp(a->name, b->name);
}

/* ---- copies ---- */

/* A follower cuts its log in rounds, so a transaction may have its marker in the previous tail. */
static bool is_continued(struct aside_copy *copy, const struct aside_part *next)
{
    const struct aside_part *last = next - 1;
    int64_t end_offset = -1;
    if (last->entry->kind != ASIDE_TAIL || next->entry->kind != ASIDE_TAIL ||
        last->node_id != next->node_id || copy->log.segment_count == 0 ||
        next->entry->segments_count == 0)
        return false;
    enum error error = aside_copy_end(&copy->log, &end_offset);
    if (error != ERROR_NONE)
        copy->problem = aside_problem(copy->command, error);
    return end_offset == next->entry->segments[0];
}

const aside_topic *aside_copy_topic(const struct aside_copy *copy)
{
    const struct aside_part *part = copy->parts;
    return part->topic != NULL && part->entry->partition < part->topic->partition_count
               ? part->topic
               : NULL;
}

bool aside_copy_is_internal(const struct aside_copy *copy)
{
    return set_aside_topic_is_internal(slice_of(copy->parts->topic_name));
}

bool aside_fork_is_named(const struct aside_copy *fork)
{
    const struct aside_command *command = fork->command;
    bool is_named = fork->is_named;
    for (const struct aside_copy *copy = fork; copy < command->copies + command->copy_count; copy++)
        is_named = is_named || (copy->is_named && copy->longer == fork);
    return is_named && fork->longer == NULL;
}

enum error aside_copy_plan(struct aside_copy *copy, const aside_topic *target,
                           struct aside_planning *ret_planning)
{
    struct aside_planning *planning = ret_planning;
    const aside_topic *own = aside_copy_topic(copy);
    const struct set_aside_response_entry *entry = copy->parts->entry;
    struct aside_question question = {
        .copy = &copy->log,
        .origin = aside_origin(slice_of(copy->parts->topic_name), entry->partition),
        .is_tail = entry->kind == ASIDE_TAIL && entry->cut != ASIDE_CUT_WHOLE,
        .has_exact_start = entry->cut == ASIDE_CUT_AT_FORK,
        .target_is_compacted = target != NULL && target->is_compacted};
    enum error error = ERROR_NONE;
    *planning = (struct aside_planning){0};
    if (own != NULL) {
        error = aside_partition_open(copy->command, own, entry->partition, &planning->own);
        question.own = &planning->own.log;
        question.own_is_compacted = own->is_compacted;
        question.tombstones_kept_ms = wall_clock_ms() - own->delete_retention_ms;
    }
    if (target != NULL)
        planning->target =
            own != NULL && uuid_equals(&own->id, &target->id) ? &planning->own : &planning->other;
    if (error == ERROR_NONE && target != NULL && planning->target == &planning->other)
        error = aside_partition_open(copy->command, target,
                                     entry->partition % target->partition_count, &planning->other);
    question.target = target == NULL ? NULL : &planning->target->log;
    if (error == ERROR_NONE)
        error = aside_plan_make(&question, &planning->plan);
    /* In another topic a result doubles nothing. */
    if (error == ERROR_NONE && planning->target == &planning->own && !aside_copy_is_internal(copy))
        error = aside_results_find(copy->command, planning);
    return error;
}

static void copy_compare(struct aside_copy *copy)
{
    struct aside_planning planning;
    enum error error = aside_copy_plan(copy, aside_copy_topic(copy), &planning);
    if (error == ERROR_NONE && !aside_copy_is_internal(copy))
        error = aside_details_add(copy->command, &planning.plan, 0, &copy->details);
    aside_plan_done(&planning.plan);
    copy->results = planning.results;
    copy->is_verifiable = error == ERROR_NONE && planning.target != NULL &&
                          !planning.target->topic->is_compacted &&
                          planning.target->log.start_offset <= planning.plan.fork.other_offset;
    if (error == ERROR_NONE)
        copy->plan = planning.plan;
    else
        copy->problem = aside_problem(copy->command, error);
}

/* The longest first, and of equal ones the sound one with the most records. */
static int length_compare(const void *left, const void *right)
{
    const struct aside_plan *a = &((const struct aside_copy *)left)->plan;
    const struct aside_plan *b = &((const struct aside_copy *)right)->plan;
    int order = number_compare(b->end_offset, a->end_offset);
    order = order != 0 ? order : number_compare(a->damage_count, b->damage_count);
    return order != 0 ? order : number_compare(a->first_offset, b->first_offset);
}

static void forks_find(struct aside_copy *copies, uint32_t count)
{
    qsort(copies, count, sizeof *copies, length_compare);
    for (struct aside_copy *copy = copies; copy < copies + count; copy++) {
        copy->plan.question = (struct aside_question){.copy = &copy->log};
        for (struct aside_copy *longer = copies;
             longer < copy && copy->longer == NULL && copy->problem == NULL; longer++) {
            bool covers = false;
            enum error error = longer->longer == NULL && longer->problem == NULL
                                   ? aside_plan_covers(&longer->plan, &copy->plan, &covers)
                                   : ERROR_NONE;
            if (error != ERROR_NONE)
                copy->problem = aside_problem(copy->command, error);
            copy->longer = covers ? longer : NULL;
        }
    }
}

/* The parts are those of one partition. */
static void copies_add(struct aside_command *command, struct aside_part *parts, uint32_t count)
{
    struct aside_copy *copies = &command->copies[command->copy_count], *copy = NULL;
    uint32_t made = 0;
    for (struct aside_part *part = parts; part < parts + count; part++) {
        if (copy == NULL || !is_continued(copy, part)) {
            copy = &copies[made++];
            *copy = (struct aside_copy){.command = command, .parts = part};
        }
        copy->part_count++;
        copy->is_named = copy->is_named || part->is_named;
        aside_copy_open(copy);
    }
    for (uint32_t i = 0; i < made; i++)
        copy_compare(&copies[i]);
    forks_find(copies, made);
    command->copy_count += made;
}

void aside_gather(struct aside_command *command)
{
    parts_ask(command);
    parts_name(command);
    struct aside_part *parts = command->parts;
    qsort(parts, command->part_count, sizeof *parts, part_compare);
    command->copies =
        tool_allocate(&command->tool, command->part_count + 1, sizeof *command->copies);
    for (uint32_t first = 0, end = 0; first < command->part_count; first = end) {
        bool is_named = command->restores && strcmp(parts[first].topic_name, REGISTRY_TOPIC) == 0;
        for (; end < command->part_count && partition_compare(&parts[first], &parts[end]) == 0;
             end++)
            is_named = is_named || parts[end].is_named;
        if (is_named && is_log(&parts[first]))
            copies_add(command, &parts[first], end - first);
    }
}

/* A note is "TOPIC_ID LEFT". */
const aside_topic *aside_copy_restored(const struct aside_copy *copy, uint64_t *ret_left)
{
    struct slice note = copy->parts->entry->note;
    struct uuid id;
    for (uint32_t i = 1; i < copy->part_count; i++) {
        if (!slice_equals(copy->parts[i].entry->note, note))
            return NULL;
    }
    if (note.size <= UUID_TEXT_BYTES)
        return NULL;
    char *text = tool_format(&copy->command->tool, "%.*s", SLICE_PRINT(note)), *end;
    text[UUID_TEXT_BYTES - 1] = '\0';
    *ret_left = strtoull(text + UUID_TEXT_BYTES, &end, 10);
    if (end == text + UUID_TEXT_BYTES || !uuid_from_text(text, &id))
        return NULL;
    /* Another disaster may have taken the restored records. */
    bool is_refuted = copy->is_verifiable && uuid_equals(&id, &copy->parts->topic->id) &&
                      aside_unrestored(&copy->plan.counts) > *ret_left;
    return is_refuted ? NULL : aside_topic_find(copy->command, id, "");
}
