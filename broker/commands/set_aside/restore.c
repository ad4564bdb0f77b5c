/* SPDX-License-Identifier: Apache-2.0 */
/* `topicfs set-aside restore`: the doubts of all forks first, then each fork with a new plan. */
#include "base/clock.h"
#include "commands/set_aside/state.h"
#include "wire/api_create_topics.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>

enum { BATCH_BYTES_MAX = 1 << 20, NOTE_ATTEMPTS = 3, QUIET_MS = 1000 };

/* ---- before the first change ---- */

static void plan_doubt(const struct aside_copy *fork, const char *label)
{
    struct aside_command *command = fork->command;
    struct doubts *doubts = &command->doubts;
    const struct aside_plan *plan = &fork->plan;
    if (plan->damage_count > 0)
        doubt_add(doubts, "damage", "%s: %s is damaged, and only its sound records can go back",
                  label, fork->parts->name);
    if (plan->counts.uncompared > 0 && !(command->included & FATE_UNCOMPARED))
        doubt_add(doubts, "comparison",
                  "%s: the topic may have had %" PRIu64
                  " of the records, and lost them to retention "
                  "or compaction; they go back only with --include uncompared",
                  label, plan->counts.uncompared);
    if (plan->is_unsettled)
        doubt_add(doubts, "comparison",
                  "%s: a transaction from before the fork is still open, and may return in part",
                  label);
    if (plan->may_miss_tombstones && command->into == NULL)
        doubt_add(doubts, "comparison",
                  "%s: tombstones may have expired since the fork, so deleted keys may return",
                  label);
}

/* The records keep their timestamps, and `discard` would count them as restored. */
static void retention_doubt(struct aside_copy *fork, const aside_topic *target, const char *label)
{
    struct aside_command *command = fork->command;
    struct aside_planning planning;
    struct aside_records records;
    uint64_t count = 0;
    if (target == NULL || target->retention_ms < 0)
        return;
    int64_t kept_ms = wall_clock_ms() - target->retention_ms;
    enum error error = aside_copy_plan(fork, target, &planning);
    if (error == ERROR_NONE) {
        aside_records_init(&records, &planning.plan);
        while (aside_records_next(&records)) {
            int64_t time_ms = records.cursor.record.timestamp;
            count += aside_goes_back(*records.fate, command->included) && time_ms >= 0 &&
                     time_ms < kept_ms;
        }
        error = aside_records_done(&records);
    }
    aside_plan_done(&planning.plan);
    if (error != ERROR_NONE)
        doubt_add(&command->doubts, "retention", "%s: the age of its records is not known: %s",
                  label, aside_problem(command, error));
    else if (count > 0)
        doubt_add(&command->doubts, "retention",
                  "%s has %" PRIu64 " record%s older than retention.ms of %.*s, which may remove "
                  "them at once: raise it, or name a new topic with --into",
                  label, count, plural((int64_t)count), SLICE_PRINT(target->name));
}

/* False: the fork is left out. */
static bool fork_check(struct aside_copy *fork, const aside_topic *into)
{
    struct aside_command *command = fork->command;
    const char *label = aside_copy_label(fork);
    const aside_topic *target = command->into != NULL ? into : aside_copy_topic(fork);
    const struct aside_plan *plan = &fork->plan;
    uint64_t left = 0;
    if (aside_copy_is_internal(fork)) {
        for (uint32_t i = 0; i < command->operand_count; i++) {
            if (strcmp(command->operands[i], fork->parts->topic_name) == 0 ||
                strcmp(command->operands[i], label) == 0 ||
                strcmp(command->operands[i], fork->parts->name) == 0)
                tool_fail(&command->tool, "%s: an internal topic is not restored", label);
        }
        if (aside_unrestored(&plan->counts) > 0)
            tool_print("%s: an internal topic is not restored\n", label);
        return false;
    }
    const aside_topic *restored = aside_copy_restored(fork, &left);
    bool was_restored =
        restored != NULL && target != NULL && uuid_equals(&restored->id, &target->id);
    if (was_restored && left == 0) {
        tool_print("%s: was restored into %.*s before\n", label, SLICE_PRINT(target->name));
        return false;
    }
    if (fork->problem != NULL) {
        doubt_add(&command->doubts, "comparison", "%s is left out: %s", label, fork->problem);
        return false;
    }
    if (aside_unrestored(&plan->counts) + plan->counts.present + plan->damage_count == 0 &&
        !plan->is_unsettled) {
        if (!command->names_all)
            tool_print("%s: no record is missing\n", label);
        return false;
    }
    if (target == NULL ? command->into == NULL : target->is_mirrored) {
        doubt_add(&command->doubts, "topics", "%s is left out: %s; --into names another topic",
                  label,
                  target == NULL ? "its topic or partition is deleted, or made anew"
                                 : "the topic is a mirror that has not switched");
        return false;
    }
    bool is_in_place = target != NULL && fork->parts->topic != NULL &&
                       uuid_equals(&target->id, &fork->parts->topic->id);
    if (is_in_place)
        aside_results_doubt(fork);
    if (was_restored && is_in_place && plan->counts.missing > 0 &&
        aside_unrestored(&plan->counts) > left)
        doubt_add(&command->doubts, "comparison",
                  "%s: records that were restored have expired since, and would return again",
                  label);
    plan_doubt(fork, label);
    retention_doubt(fork, target, label);
    return true;
}

/* ---- writing ---- */

/* The records keep their times, so the usual retention might remove them at once. */
static const aside_topic *topic_make(struct aside_command *command, int32_t partition_count)
{
    struct admin *admin = &command->session.admin;
    struct create_topics_request_creatable_topic_config config = {.name = slice_of("retention.ms"),
                                                                  .value = slice_of("-1")};
    struct create_topics_request_creatable_topic topic = {.name = slice_of(command->into),
                                                          .num_partitions = partition_count,
                                                          .replication_factor = -1,
                                                          .configs = &config,
                                                          .configs_count = 1};
    const struct create_topics_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = (int32_t)admin->request_timeout_ms};
    const struct create_topics_response_creatable_topic_result *result;
    do {
        const struct create_topics_response *response =
            admin_call(admin, NULL, API_CREATE_TOPICS, &request);
        result = ADMIN_ONLY(admin, response->topics);
    } while (admin_retries(admin, result->error_code));
    if (error_from_kafka(result->error_code) != ERROR_TOPIC_ALREADY_EXISTS)
        tool_check(&command->tool, result->error_code, result->error_message);
    for (int64_t deadline_ms = admin_now_ms(admin) + admin->timeout_ms;
         admin_now_ms(admin) < deadline_ms; admin_pause()) {
        const aside_topic *made = aside_topic_find(command, UUID_ZERO, command->into);
        if (made != NULL)
            return made;
    }
    tool_fail(&command->tool, "%s was made, but the node does not show it", command->into);
}

struct writing {
    struct aside_writer writer;
    struct aside_planning planning;
};

static enum error batch_append(struct aside_writer *writer, struct slice batch, int64_t *ret_offset)
{
    return aside_partition_append(container_of(writer, struct writing, writer)->planning.target,
                                  batch, ret_offset);
}

/* The topic itself tells a later run what is restored, so a missing note loses nothing. */
static void notes_write(const struct aside_copy *fork, const aside_topic *target, uint64_t left)
{
    struct aside_command *command = fork->command;
    char id[UUID_TEXT_BYTES];
    uuid_to_text(&target->id, id);
    const struct set_aside_request request = {
        .action = SET_ASIDE_NOTE,
        .bytes = slice_of(tool_format(&command->tool, "%s %" PRIu64 "\n", id, left))};
    for (const struct aside_copy *copy = fork; copy < command->copies + command->copy_count;
         copy++) {
        for (uint32_t i = 0; (copy == fork || copy->longer == fork) && i < copy->part_count; i++) {
            enum error error = ERROR_STORAGE;
            for (int j = 0; error != ERROR_NONE && j < NOTE_ATTEMPTS; j++)
                error = aside_ask_about(command, &copy->parts[i], request);
            const char *problem = aside_problem(command, error);
            if (error != ERROR_NONE)
                tool_warn(&command->tool, "%s is restored, but cannot be marked so: %s",
                          copy->parts[i].name, problem);
        }
    }
}

/* `written` counts the records of the last plan. */
static enum error result_print(const struct aside_copy *fork, const struct writing *writing,
                               uint64_t written)
{
    struct aside_command *command = fork->command;
    const struct aside_plan *plan = &writing->planning.plan;
    const struct aside_partition *target = writing->planning.target;
    uint64_t left = aside_unrestored(&plan->counts) - written;
    struct text details = {0};
    tool_print("%s: restored %" PRIu64 " record%s into %.*s/%d", aside_copy_label(fork),
               writing->writer.written_count, plural((int64_t)writing->writer.written_count),
               SLICE_PRINT(target->topic->name), target->index);
    if (left > 0)
        tool_print(", and left out %" PRIu64 ": see --include", left);
    tool_print(" (found: %s)\n", aside_counts_text(&command->tool, &plan->counts));
    enum error error = aside_details_add(command, plan, command->included, &details);
    if (details.size > 0)
        tool_print("%s", details.bytes);
    (void)fflush(stdout);
    text_done(&details);
    notes_write(fork, target->topic, left);
    return error;
}

static bool is_worth_repeating(enum error error)
{
    return error == ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER || error == ERROR_OFFSET_OUT_OF_RANGE ||
           (error_is_retriable(error) && error != ERROR_UNKNOWN_TOPIC_ID &&
            error != ERROR_CORRUPT_MESSAGE);
}

/* A new plan takes long, and would be behind again while the other run writes. After an error it
 * is made at once, and meets that error itself. */
static void other_run_wait(struct aside_partition *target, int64_t origin)
{
    for (int64_t from = target->log.end_offset;; from = target->log.end_offset) {
        struct aside_survey survey = {0};
        (void)poll(NULL, 0, QUIET_MS);
        enum error error =
            aside_partition_open(target->command, target->topic, target->index, target);
        if (error == ERROR_NONE)
            error = aside_survey_make(&target->log, from, origin, &survey);
        bool is_writing = error == ERROR_NONE && survey.restored_count > 0;
        aside_survey_done(&survey);
        (void)aside_problem(target->command, error);
        if (!is_writing)
            return;
    }
}

/* The time limit counts from the last progress, of this run or of another. */
static bool fork_restore(struct aside_copy *fork, const aside_topic *target)
{
    struct aside_command *command = fork->command;
    int32_t most =
        target->batch_bytes_max < BATCH_BYTES_MAX ? target->batch_bytes_max : BATCH_BYTES_MAX;
    struct writing writing = {.writer = {.included = command->included,
                                         .batch_bytes_max = (size_t)most,
                                         .append = batch_append}};
    uint64_t progress = 0;
    for (int64_t progress_ms = admin_now_ms(&command->session.admin);; admin_pause()) {
        struct aside_plan *plan = &writing.planning.plan;
        uint64_t before = writing.writer.written_count;
        enum error error = aside_copy_plan(fork, target, &writing.planning);
        if (error == ERROR_NONE)
            error = aside_put_back(plan, &writing.writer);
        uint64_t written = writing.writer.written_count - before;
        if (error == ERROR_NONE)
            error = result_print(fork, &writing, written);
        aside_plan_done(plan);
        if (error == ERROR_NONE)
            return true;
        const char *problem = aside_problem(command, error);
        if (plan->counts.present + written > progress) {
            progress = plan->counts.present + written;
            progress_ms = admin_now_ms(&command->session.admin);
        }
        if (!is_worth_repeating(error) || admin_now_ms(&command->session.admin) - progress_ms >=
                                              command->session.admin.timeout_ms) {
            tool_warn(&command->tool, "%s is not restored whole: %s. It is safe to repeat this",
                      aside_copy_label(fork), problem);
            return false;
        }
        if (error == ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER)
            other_run_wait(writing.planning.target, plan->question.origin);
    }
}

int aside_restore(struct aside_command *command)
{
    const char *name = command->into;
    if (name != NULL && set_aside_topic_is_internal(slice_of(name)))
        tool_fail(&command->tool, "%s: nothing is restored into an internal topic", name);
    const aside_topic *into = name == NULL ? NULL : aside_topic_find(command, UUID_ZERO, name);
    bool *goes_back = tool_allocate(&command->tool, command->copy_count + 1, sizeof *goes_back);
    int32_t partition_count = 0;
    struct aside_versions versions;
    aside_versions_init(&versions);
    aside_schemas_read(command, &versions);
    for (uint32_t i = 0; i < command->copy_count; i++) {
        struct aside_copy *fork = &command->copies[i];
        goes_back[i] =
            aside_fork_is_named(fork) && !aside_copy_has_schemas(fork) && fork_check(fork, into);
        if (goes_back[i])
            aside_schemas_check(fork, name != NULL ? into : aside_copy_topic(fork), &versions);
        int32_t needed = aside_copy_topic(fork) != NULL ? fork->parts->topic->partition_count
                                                        : fork->parts->entry->partition + 1;
        partition_count = goes_back[i] && needed > partition_count ? needed : partition_count;
    }
    bool is_refused = aside_doubts_refuse(command);
    /* The schemas come first, so that no consumer meets a record without one. */
    uint32_t version_count = is_refused ? 0 : aside_schemas_restore(command, &versions);
    aside_versions_done(&versions);
    if (is_refused)
        return EXIT_FAILURE;
    if (partition_count == 0 && version_count == 0)
        tool_print("nothing to restore\n");
    else if (partition_count > 0 && name != NULL && into == NULL)
        into = topic_make(command, partition_count);
    bool is_whole = true;
    /* Backwards, so that of a partition's forks the one with the lowest offsets comes first. */
    for (uint32_t i = command->copy_count; i-- > 0;) {
        struct aside_copy *fork = &command->copies[i];
        if (goes_back[i])
            is_whole &= fork_restore(fork, into != NULL ? into : aside_copy_topic(fork));
    }
    return is_whole ? EXIT_SUCCESS : EXIT_FAILURE;
}
