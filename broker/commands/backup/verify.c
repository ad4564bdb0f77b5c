/* SPDX-License-Identifier: Apache-2.0 */
/* topicfs backup verify. */
#include "backup/verify.h"

#include "base/clock.h"
#include "base/doubts.h"
#include "base/text.h"
#include "commands/backup/offline.h"
#include "commands/backup/progress.h"
#include "commands/json_output.h"

#include <inttypes.h>
#include <poll.h>

enum { ROUND_MS = 10000, ROUND_LOOK_MS = 500 };

struct run {
    struct offline offline;
    struct backup_verify verify;
    struct progress progress;
    bool all;
    struct json_output *json; /* NULL: it prints text. Its array of faults is open meanwhile. */
    const struct checkpoint_name *last_faulty;
    uint32_t faulty, removed; /* Checkpoints. */
};

/* Without a checkpoint and a fault, the reason is about the whole generation. */
static void fault_output(struct json_output *json, const char *checkpoint,
                         const struct verify_fault *fault, const char *reason)
{
    bool has_place = fault != NULL && fault->topic != NULL;
    output_open(json, NULL, '{');
    output_text(json, "checkpoint", checkpoint);
    output_text(json, "topic", has_place ? fault->topic : NULL);
    output_number(json, "partition", has_place ? fault->partition : -1);
    output_number(json, "first_offset", has_place ? fault->from_offset : -1);
    output_number(json, "last_offset", has_place ? fault->to_offset - 1 : -1);
    output_text(json, "reason", reason);
    output_close(json, '}');
}

static void reason_show(const struct run *run, const char *reason)
{
    if (run->json != NULL)
        fault_output(run->json, NULL, NULL, reason);
    else
        tool_print("%s\n", reason);
}

static void fault_print(struct backup_verify *verify, const struct verify_fault *fault)
{
    struct run *run = container_of(verify, struct run, verify);
    const struct checkpoint_name *current = &verify->checkpoints[verify->checkpoints_done];
    /* It was listed a moment ago: a living cluster has thinned it out. */
    if (run->all && fault->topic == NULL && fault->failure.code == ERROR_NOT_FOUND) {
        run->removed++;
        return;
    }
    run->faulty += run->last_faulty != current;
    run->last_faulty = current;
    struct failure failure = fault->failure;
    if (!run->all && fault->topic == NULL)
        backup_survey_suggest(&run->offline.survey, current, &failure);
    if (run->json != NULL) {
        fault_output(run->json, current->text, fault, failure.where);
        return;
    }
    progress_clear(&run->progress);
    if (run->all || fault->topic == NULL)
        tool_print("checkpoint %s: ", current->text);
    if (fault->topic != NULL)
        tool_print("%s/%d, offsets %" PRId64 " to %" PRId64 ": ", fault->topic, fault->partition,
                   fault->from_offset, fault->to_offset - 1);
    tool_print("%s\n", failure.where);
}

static void verified(struct backup_verify *verify)
{
    offline_done(&container_of(verify, struct run, verify)->offline);
}

static void checkpoints_choose(struct run *run, struct backup_command *command)
{
    const struct backup_survey *survey = &run->offline.survey;
    const struct surveyed_generation *only = NULL;
    struct failure failure = {0};
    size_t room = 1;
    for (uint32_t i = 0; command->all && i < survey->generation_count; i++)
        room += survey->generations[i].checkpoint_count;
    struct checkpoint_name *names = tool_allocate(&command->tool, room, sizeof *names);
    uint32_t count = 0;
    enum error error = ERROR_NONE;
    if (!command->all)
        error = backup_survey_choose(survey, command->generation, NULL, command->checkpoint,
                                     &names[count++], &failure);
    else if (command->generation[0] != '\0')
        error = backup_survey_find(survey, command->generation, &only, &failure);
    if (error != ERROR_NONE)
        tool_fail(&command->tool, "%s", failure.where);
    for (uint32_t i = 0; command->all && i < survey->generation_count; i++) {
        const struct surveyed_generation *found = &survey->generations[i];
        for (uint32_t j = 0; (only == NULL || only == found) && j < found->checkpoint_count; j++)
            names[count++] = found->checkpoints[j];
    }
    if (count == 0)
        tool_fail(&command->tool, "there is no checkpoint to verify");
    run->verify.checkpoints = names;
    run->verify.checkpoint_count = count;
}

/* The count of damaged format objects among the generations that were verified. */
static uint32_t formats_check(const struct run *run)
{
    const struct backup_survey *survey = &run->offline.survey;
    uint32_t count = 0;
    for (uint32_t i = 0; i < survey->generation_count; i++) {
        const struct uuid *id = &survey->generations[i].generation.id;
        bool is_needed = false;
        for (uint32_t j = 0; survey->generations[i].is_damaged && j < run->verify.checkpoint_count;
             j++)
            is_needed = is_needed || uuid_equals(&run->verify.checkpoints[j].generation, id);
        char key[BUCKET_KEY_BYTES];
        object_folder(OBJECT_FORMAT, id, key);
        if (is_needed)
            reason_show(run, tool_format(run->offline.tool, "%s is missing or damaged", key));
        count += is_needed;
    }
    return count;
}

static int verdict_print(const struct run *run)
{
    const struct backup_verify *verify = &run->verify;
    const struct checkpoint_name *first = verify->checkpoints;
    int64_t faults = (int64_t)(verify->fault_count - run->removed + formats_check(run));
    uint32_t count = verify->checkpoint_count - run->removed;
    char size[AMOUNT_BYTES], time[TIME_TEXT_BYTES];
    if (count == 0)
        tool_fail(run->offline.tool, "the checkpoints were removed meanwhile");
    if (run->json != NULL)
        return faults == 0 ? EXIT_SUCCESS : EXIT_UNSOUND;
    if (!run->all)
        tool_print("checkpoint %s of %s is %s", first->text, text_time(first->time_ms, time),
                   faults == 0 ? "sound" : "DAMAGED");
    else if (faults == 0)
        tool_print("%u checkpoint%s sound", count, count == 1 ? " is" : "s are");
    else
        tool_print("%u of %u checkpoints are DAMAGED", run->faulty, count);
    if (faults > 0)
        tool_print(": %" PRId64 " fault%s\n", faults, plural(faults));
    else
        tool_print(": read %" PRIu64 " record%s, %s\n", verify->records,
                   plural((int64_t)verify->records), size_text(verify->bytes, size));
    return faults == 0 ? EXIT_SUCCESS : EXIT_UNSOUND;
}

/* Tails without a checkpoint may be those of a running round, whose checkpoint follows soon. */
static struct failure later_find(struct offline *offline, const struct checkpoint_name *name,
                                 bool waits)
{
    struct failure doubt = backup_survey_doubt(&offline->survey, name);
    if (doubt.code != ERROR_NOT_FOUND || !waits)
        return doubt;
    int64_t newest_ms = backup_survey_last(&offline->survey, &name->generation, INT64_MAX)->time_ms;
    for (int64_t until_ms = clock_now_ms() + ROUND_MS; clock_now_ms() < until_ms;) {
        monitor_leave(offline->monitor);
        (void)poll(NULL, 0, ROUND_LOOK_MS);
        monitor_enter(offline->monitor);
        (void)offline_survey_take(offline, &offline->survey);
        const struct checkpoint_name *last =
            backup_survey_last(&offline->survey, &name->generation, INT64_MAX);
        if (last != NULL && last->time_ms > newest_ms)
            return (struct failure){0};
    }
    return doubt;
}

/* False: a restore of the checkpoint would lack records. */
static bool doubts_print(struct run *run, const struct backup_command *command)
{
    const struct backup_verify *verify = &run->verify;
    const struct checkpoint_name *name = &verify->checkpoints[verify->checkpoint_count - 1];
    struct doubts doubts = {.accepted = command->accept};
    struct text text = {0};
    bool is_named = strcmp(command->checkpoint, name->text) == 0;
    struct failure later =
        later_find(&run->offline, name, !is_named && !doubts_accept(&doubts, "records"));
    if (!run->all && verify->behind.code != ERROR_NONE)
        doubt_add(&doubts, "records", "%s", verify->behind.where);
    if (later.code == ERROR_NOT_FOUND && !is_named)
        doubt_add(&doubts, "records", "%s", later.where);
    if (later.code == ERROR_CORRUPT_MESSAGE)
        reason_show(run, later.where);
    if (run->json != NULL) {
        output_close(run->json, ']');
        output_doubts(run->json, &doubts);
    } else {
        doubts_show(&doubts, "--accept ", &text);
        tool_print("%s", text.size > 0 ? text.bytes : "");
    }
    bool is_whole = !doubts_refuse(&doubts) && later.code != ERROR_CORRUPT_MESSAGE;
    text_done(&text);
    doubts_done(&doubts);
    return is_whole;
}

static void verdict_output(const struct run *run, bool is_sound)
{
    const struct backup_verify *verify = &run->verify;
    output_flag(run->json, "sound", is_sound);
    output_text(run->json, "checkpoint", run->all ? NULL : verify->checkpoints->text);
    output_number(run->json, "checkpoints", verify->checkpoint_count - run->removed);
    output_number(run->json, "records", (int64_t)verify->records);
    output_number(run->json, "bytes", verify->bytes);
    output_print(run->json, run->offline.tool);
}

int backup_verify_run(struct backup_command *command)
{
    struct run run = {.all = command->all, .verify = {.fault = fault_print, .done = verified}};
    const struct backup_verify *verify = &run.verify;
    struct json_output json = {0};
    if (line_has(command->line, OPTION_JSON)) {
        run.json = &json;
        output_open(&json, "faults", '[');
    }
    offline_open(&run.offline, command, false);
    checkpoints_choose(&run, command);
    run.verify.bucket = run.offline.bucket;
    backup_verify_start(&run.verify);
    while (offline_waits(&run.offline)) {
        char head[PROGRESS_BYTES] = "verifying";
        if (run.all)
            (void)snprintf(head, sizeof head, "checkpoint %u of %u", verify->checkpoints_done + 1,
                           verify->checkpoint_count);
        progress_show(&run.progress, head, verify->bytes, verify->expected_bytes);
    }
    progress_clear(&run.progress);
    if (verify->error != ERROR_NONE)
        tool_fail(&command->tool, "no verdict, because %s cannot be read: %s",
                  run.offline.bucket->url, verify->failure.where);
    int status = verdict_print(&run);
    if (!doubts_print(&run, command))
        status = EXIT_UNSOUND;
    if (run.json != NULL)
        verdict_output(&run, status == EXIT_SUCCESS);
    offline_close(&run.offline);
    return status;
}
