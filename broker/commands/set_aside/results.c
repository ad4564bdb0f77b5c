/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps `restore` from doubling the results of exactly-once jobs. */
#include "commands/set_aside/state.h"

#include <inttypes.h>

typedef enum error log_read_function(struct aside_jobs *jobs, struct aside_log *log);

/* Reads the live partitions of an internal topic, and all that is set aside of it. */
static enum error topic_read(struct aside_command *command, const char *name,
                             log_read_function *take)
{
    const aside_topic *topic = aside_topic_find(command, UUID_ZERO, name);
    enum error error = ERROR_NONE;
    for (int32_t i = 0; error == ERROR_NONE && topic != NULL && i < topic->partition_count; i++) {
        struct aside_partition partition;
        error = aside_partition_open(command, topic, i, &partition);
        if (error == ERROR_NONE)
            error = take(&command->jobs, &partition.log);
    }
    for (uint32_t i = 0; error == ERROR_NONE && i < command->part_count; i++) {
        struct aside_copy copy = {.command = command, .parts = &command->parts[i], .part_count = 1};
        if (strcmp(copy.parts->topic_name, name) != 0)
            continue;
        aside_copy_open(&copy);
        error = take(&command->jobs, &copy.log);
    }
    return error;
}

static void jobs_read(struct aside_command *command)
{
    enum error error = topic_read(command, "__consumer_offsets", aside_jobs_read_offsets);
    if (error == ERROR_NONE && command->jobs.has_groups)
        error = topic_read(command, "__transaction_state", aside_jobs_read_transactions);
    if (error != ERROR_NONE) {
        tool_warn(&command->tool, "the results of jobs cannot be told from other records: %s",
                  aside_problem(command, error));
        aside_jobs_miss(&command->jobs);
    }
    command->has_jobs = true;
}

enum error aside_results_find(struct aside_command *command, struct aside_planning *planning)
{
    struct aside_plan *plan = &planning->plan;
    if (plan->survey.producers.count == 0 || aside_unrestored(&plan->counts) == 0)
        return ERROR_NONE;
    if (!command->has_jobs)
        jobs_read(command);
    return aside_results_mark(&command->jobs, plan, &planning->results);
}

void aside_results_doubt(const struct aside_copy *fork)
{
    struct aside_command *command = fork->command;
    uint64_t count = fork->plan.counts.results, unknown = fork->results.unknown_count;
    if (command->included & FATE_RESULT)
        return;
    if (count > 0)
        doubt_add(&command->doubts, "results",
                  "%s has %" PRIu64 " result%s of %s. The job makes them again from its input, so "
                  "they go back only with --include results",
                  aside_copy_label(fork), count, plural((int64_t)count), fork->results.job);
    if (unknown > 0)
        doubt_add(&command->doubts, "comparison",
                  "%s: no log shows whether a job has made %" PRIu64 " record%s of transactions. "
                  "They would go back, so name only topics that are no job's output",
                  aside_copy_label(fork), unknown, plural((int64_t)unknown));
}
