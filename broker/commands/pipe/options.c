/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the values, and refuses options that contradict each other or would have no effect. */
#include "commands/pipe/options.h"

#include "base/size.h"
#include "base/topic_name.h"
#include "commands/backup/progress.h"
#include "config/node/resources.h"
#include "fs/formats/selector.h"

#include <errno.h>

enum { DRY_RUN_RECORDS = 10, DEAD_LIMIT = 10, GROUP_BYTES_MAX = 512 };

/* Takes the digits at the front of `*text`. */
static bool number_take(const char **text, int64_t max, int64_t *ret_number)
{
    char *end;
    if (**text < '0' || **text > '9')
        return false;
    errno = 0;
    *ret_number = strtoll(*text, &end, 10);
    *text = end;
    return errno == 0 && *ret_number <= max;
}

/* The position of the option's value among its hints. The first is the default. */
static uint32_t choice_read(struct command_line *line, enum option_id id)
{
    const struct option_row *row = &option_rows[id];
    uint32_t count;
    char **words = tool_split(&line->tool, row->hints, ',', &count);
    const char *value = line_value(line, id, words[0]);
    for (uint32_t i = 0; i < count; i++) {
        if (strcmp(words[i], value) == 0)
            return i;
    }
    line_fail(line, "--%s takes one of %s, not '%s'", row->name, row->hints, value);
}

static int64_t limit_read(const struct command_line *line)
{
    static const struct {
        const char *name;
        int64_t ms;
    } units[] = {{"", 1000}, {"ms", 1}, {"s", 1000}, {"m", 60000}, {"h", 3600000}, {"d", 86400000}};
    const char *value = line_value(line, OPTION_LIMIT, "60s"), *unit = value;
    int64_t count = 0;
    bool has_count = number_take(&unit, INT32_MAX, &count) && count > 0;
    for (size_t i = 0; has_count && i < sizeof units / sizeof units[0]; i++) {
        if (strcmp(unit, units[i].name) == 0)
            return count * units[i].ms;
    }
    line_fail(line, "--limit takes a duration such as 500ms, 90s, 10m or 2h, not '%s'", value);
}

static void program_read(struct command_line *line, struct child_program *program)
{
    const char *statuses = line_value(line, OPTION_OK, "0"), *at = statuses;
    if (line->program[0][0] == '\0')
        line_fail(line, "the program's name is empty");
    program->arguments = tool_allocate(&line->tool, line->program_count + 1, sizeof(char *));
    memcpy(program->arguments, line->program, line->program_count * sizeof(char *));
    program->limit_ms = limit_read(line);
    program->logs_errors = choice_read(line, OPTION_STDERR) == 1;
    program->takes_value = line_has(line, OPTION_EACH);
    program->has_state = line_has(line, OPTION_STATE);
    do {
        int64_t status;
        if (!number_take(&at, CHILD_STATUSES - 1, &status) || (*at != ',' && *at != '\0'))
            line_fail(line, "--ok takes exit statuses such as 0,1, not '%s'", statuses);
        program->is_ok[status] = true;
    } while (*at++ == ',');
}

static void skips_read(struct command_line *line, struct pipe_options *options)
{
    char **values = line_values(line, OPTION_SKIP, &options->skip_count);
    options->skips = tool_allocate(&line->tool, options->skip_count, sizeof *options->skips);
    for (size_t i = 0; i < options->skip_count; i++) {
        const char *at = values[i];
        int64_t partition, offset;
        bool has_partition = number_take(&at, INT32_MAX, &partition) && *at == '@';
        at += has_partition;
        if (!has_partition || !number_take(&at, INT64_MAX - 1, &offset) || *at != '\0')
            line_fail(line, "--skip takes PARTITION@OFFSET such as 0@1500, not '%s'", values[i]);
        options->skips[i] = (struct pipe_skip){(int32_t)partition, offset};
    }
}

static void from_read(struct command_line *line, struct pipe_options *options)
{
    const char *value = line_value(line, OPTION_FROM, "start");
    struct selector time;
    options->accepts_reset = strcmp(value, "offsets") == 0;
    if (options->accepts_reset)
        return;
    options->has_from = line_has(line, OPTION_FROM);
    if (strcmp(value, "start") == 0 || strcmp(value, "end") == 0) {
        options->from = value[0] == 's' ? PIPE_FROM_START : PIPE_FROM_END;
        return;
    }
    /* A bare number might mean an offset, seconds or milliseconds. */
    if (value[strspn(value, "0123456789")] == '\0' ||
        !selector_parse(tool_format(&line->tool, "@%s", value), wall_clock_ms(), &time))
        line_fail(line,
                  "--from takes start, end, offsets, or a time such as -2h or "
                  "2026-12-26T15:30:00Z, not '%s'",
                  value);
    if (time.value > wall_clock_ms())
        line_fail(line, "--from %s is in the future; --from end takes only new records", value);
    options->from = PIPE_FROM_TIME;
    options->from_ms = time.value < 0 ? 0 : time.value;
}

static uint32_t dry_run_read(const struct command_line *line)
{
    bool has_count = line_value(line, OPTION_DRY_RUN, NULL) != NULL;
    for (uint32_t i = 0; !has_count && i < line->operand_count; i++) {
        const char *word = line->operands[i];
        if (word[strspn(word, "0123456789")] == '\0')
            line_fail(line, "%s would be a topic; for so many records write --dry-run=%s", word,
                      word);
    }
    return (uint32_t)line_number(line, OPTION_DRY_RUN, DRY_RUN_RECORDS);
}

static void topics_check(const struct command_line *line, const struct pipe_options *options)
{
    static const char *const roles[] = {"the input", "the output", "--dead", "--state"};
    const char *const names[] = {options->input, options->output, options->dead, options->state};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (names[i] == NULL)
            continue;
        if (!topic_name_valid(slice_of(names[i])))
            line_fail(line,
                      "'%s' is not a topic's name, which has letters, digits, '.', '_' and '-'",
                      names[i]);
        if (i > 0 && topic_name_internal(slice_of(names[i])))
            line_fail(line, "%s is an internal topic, and cannot be written", names[i]);
        for (size_t other = 0; other < i; other++) {
            if (names[other] != NULL && strcmp(names[other], names[i]) == 0)
                line_fail(line, "%s and %s are the same topic, %s", roles[other], roles[i],
                          names[i]);
        }
    }
}

static void combinations_check(const struct command_line *line, const struct pipe_options *options)
{
    bool has_state = options->state != NULL, is_bare = options->view == PIPE_VIEW_VALUES;
    if (options->output == NULL && !options->each && !has_state && options->dry_run == 0)
        line_fail(line,
                  "the output topic is missing; only --each, --state and --dry-run need none");
    if (options->each && (has_state || line_has(line, OPTION_VIEW)))
        line_fail(line, "--each gives the program a bare value, and takes no --%s",
                  has_state ? "state" : "view");
    if (has_state && is_bare)
        line_fail(line, "--state needs keys, which --view values lacks; use --view kv");
    if (options->drops_keys && (options->each || (!is_bare && options->view != PIPE_VIEW_KV)))
        line_fail(line, "--drop-keys needs --view values or --view kv");
    if (line_has(line, OPTION_STATE_MEMORY) && !has_state)
        line_fail(line, "--state-memory needs --state");
    if (line_has(line, OPTION_DEAD_LIMIT) && options->dead == NULL)
        line_fail(line, "--dead-limit needs --dead");
}

/* No topic's name has a colon, so two pairs of topics never share a group. */
static const char *group_read(struct command_line *line, const struct pipe_options *options)
{
    const char *target = options->output != NULL ? options->output : options->state;
    const char *group = line_value(line, OPTION_GROUP, NULL);
    if (group != NULL && (strlen(group) > GROUP_BYTES_MAX || !text_is_utf8(slice_of(group))))
        line_fail(line, "--group takes at most %d bytes of UTF-8", GROUP_BYTES_MAX);
    if (group != NULL)
        return group;
    if (target == NULL && options->dry_run == 0)
        line_fail(line, "without an output topic, name this job with --group");
    return tool_format(&line->tool, "%s:%s", options->input, target != NULL ? target : "");
}

void pipe_options_parse(struct command_line *line, struct pipe_options *ret_options)
{
    const char *memory = line_value(line, OPTION_STATE_MEMORY, "1G");
    int64_t cores = resources_of_process().cores;
    bool each = line_has(line, OPTION_EACH);
    *ret_options = (struct pipe_options){
        .tool = &line->tool,
        .input = line->operands[0],
        .output = line->operand_count > 1 ? line->operands[1] : NULL,
        .dead = line_value(line, OPTION_DEAD, NULL),
        .state = line_value(line, OPTION_STATE, NULL),
        .view = each ? PIPE_VIEW_VALUES : (enum pipe_view)choice_read(line, OPTION_VIEW),
        .drops_keys = line_has(line, OPTION_DROP_KEYS),
        .each = each,
        .until_end = line_has(line, OPTION_UNTIL_END),
        .jobs = (uint32_t)line_number(line, OPTION_JOBS,
                                      cores < CHILD_RUNS_MAX ? cores : CHILD_RUNS_MAX),
        .dead_limit = (uint32_t)line_number(line, OPTION_DEAD_LIMIT, DEAD_LIMIT)};
    if (line_has(line, OPTION_DRY_RUN))
        ret_options->dry_run = dry_run_read(line);
    if (!size_parse(memory, &ret_options->state_memory_bytes) ||
        ret_options->state_memory_bytes == 0)
        line_fail(line, "--state-memory takes a size such as 512M or 4G, not '%s'", memory);
    topics_check(line, ret_options);
    combinations_check(line, ret_options);
    ret_options->group = group_read(line, ret_options);
    program_read(line, &ret_options->program);
    skips_read(line, ret_options);
    from_read(line, ret_options);
}
