/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the options, checks the whole file, and then has it stored or printed. */
#include "commands/load/command.h"

#include "base/crc32c.h"
#include "base/topic_name.h"
#include "commands/client_file.h"
#include "commands/load/load.h"

#include <fcntl.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

enum { DRY_RUN_ROWS = 10, PATIENCE_SECONDS = 120, PROGRESS_ROWS = 4096 };

/* ---- options ---- */

static uint8_t separator_read(struct command_line *line)
{
    const char *text = line_value(line, OPTION_SEPARATOR, NULL);
    if (text == NULL)
        return 0;
    if (strcmp(text, "tab") == 0 || strcmp(text, "\\t") == 0)
        return '\t';
    if (strlen(text) != 1 || !csv_may_separate(text[0]))
        line_fail(line, "--separator takes tab, or one character such as ';', not '%s'", text);
    return (uint8_t)text[0];
}

static const char *encoding_read(struct command_line *line)
{
    /* Files that are called Latin-1 often have the euro sign and the quotes of Windows-1252, where
     * Latin-1 has only control characters. */
    static const char *const western[] = {"windows-1252", "cp1252", "latin1", "latin-1",
                                          "iso-8859-1"};
    const char *name = line_value(line, OPTION_ENCODING, "utf-8");
    for (size_t i = 0; i < sizeof western / sizeof western[0]; i++) {
        if (strcasecmp(name, western[i]) == 0)
            return "Windows-1252";
    }
    if (name[0] == '\0') /* iconv would take the locale's encoding. */
        line_fail(line, "--encoding needs a name, such as windows-1252");
    return strcasecmp(name, "utf-8") == 0 ? NULL : name;
}

static struct load_options options_read(struct command_line *line)
{
    const struct load_options options = {.key = line_value(line, OPTION_KEY, NULL),
                                         .separator = separator_read(line),
                                         .has_skip = line_has(line, OPTION_SKIP_LINES),
                                         .skip = line_number(line, OPTION_SKIP_LINES, 0),
                                         .names = line_value(line, OPTION_NAMES, NULL),
                                         .is_uneven = line_has(line, OPTION_UNEVEN),
                                         .array = line_value(line, OPTION_ARRAY, NULL)};
    if (!topic_name_valid(slice_of(line->operands[1])))
        line_fail(line, "'%s' is no name of a topic", line->operands[1]);
    if (topic_name_internal(slice_of(line->operands[1])))
        line_fail(line, "%s is an internal topic", line->operands[1]);
    if (options.key != NULL && options.key[0] == '\0')
        line_fail(line, "--key takes the name of a column");
    if (options.names != NULL &&
        (options.names[0] == '\0' || !text_is_utf8(slice_of(options.names))))
        line_fail(line, "--names takes names in UTF-8, with commas between");
    if (options.array != NULL && !values_path_is_valid(options.array))
        line_fail(line, "--array takes none, a dot, or a path such as .data.items, not '%s'",
                  options.array);
    if (options.array != NULL && load_options_mean_csv(&options))
        line_fail(line, "--array is for JSON, but another option is for CSV");
    if (line_has(line, OPTION_AGAIN) && line_has(line, OPTION_REST))
        line_fail(line, "--again and --rest exclude each other");
    return options;
}

/* ---- the check ---- */

static size_t lone_batch_bytes(const struct load_row *row)
{
    const struct record record = {
        .key = row->key.size > 0 ? slice_from(row->key.bytes, row->key.size) : SLICE_NULL,
        .value = slice_from(row->value.bytes, row->value.size),
        .headers = SLICE_EMPTY};
    return BATCH_HEADER_BYTES + record_size(&record, 0, 0);
}

static bool file_check(struct load *load)
{
    struct load_source *source = &load->source;
    struct text found = {0};
    const char *key = source->options->key;
    int64_t open_line = 0;
    while (load_source_next(source)) {
        if (source->digest.rows == 1)
            load->first = source->digest;
        if (source->row.stem_bytes > 0) {
            load->file.stem_bytes = source->row.stem_bytes;
            load->file.stem_crc = load_source_stem(source, source->row.stem_bytes);
            open_line = source->row.line;
        }
        size_t bytes = lone_batch_bytes(&source->row);
        if (bytes > load->largest_bytes) {
            load->largest_bytes = bytes;
            load->largest_line = source->row.line;
        }
        if (source->digest.rows % PROGRESS_ROWS == 0)
            progress_show(&load->progress, "checking", input_position(&source->input),
                          source->input.opened.st_size);
    }
    if (input_has_failed(&source->input) || !input_check_unchanged(&source->input))
        return false;
    load->file.whole = source->digest;
    load->file.key = key == NULL ? 0 : UINT64_C(1) + crc32c(0, key, strlen(key));
    load->file.text_crc = source->input.crc;
    load_source_describe(source, &found);
    if (open_line > 0)
        text_add(&found, ". Line %lld has no line end, and is taken as complete",
                 (long long)open_line);
    if (found.failed)
        (void)input_refuse(&source->input, 0, "out of memory");
    else
        load_say(load, "%s: %s", source->input.name, found.bytes);
    text_done(&found);
    if (source->columns.shape.lacks_names)
        load_say(load,
                 "%s: the first row is data, so the columns are numbered. To name them, add "
                 "--names NAME,...",
                 source->input.name);
    if (source->columns.totals_line > 0)
        load_say(load,
                 "%s, line %lld: the last row seems to hold totals, and is a record like the "
                 "others. A sum would count them twice",
                 source->input.name, (long long)source->columns.totals_line);
    load->progress = (struct progress){0};
    return !input_has_failed(&source->input) && load_source_restart(source);
}

/* ---- the end ---- */

static bool rows_print(struct load_source *source, int64_t count)
{
    while (source->digest.rows < count && load_source_next(source))
        tool_print("%s\n", source->row.value.bytes);
    return !input_has_failed(&source->input);
}

static void result_print(const struct load *load, const char *cluster_words)
{
    long long added = load->added_rows, all = load->file.whole.rows;
    const char *topic = load->topic.name;
    if (added == 0 && all > 0) {
        tool_print("%s has got these %lld row%s before, so none was stored. To store them once "
                   "more, add --again\n",
                   topic, all, plural(all));
        return;
    }
    if (added < all && !load->may_lack_rows)
        tool_print("stored %lld row%s in %s, which now has all %lld\n", added, plural(added), topic,
                   all);
    else
        tool_print("stored %lld row%s in %s\n", added, plural(added), topic);
    if (all > 0 && load->source.is_csv)
        tool_print("Each value is text, or null if it is empty. Sums read numbers in text, but jq "
                   "needs tonumber.\n");
    if (all > 0)
        tool_print("Next, look at the records: topicfs pipe %s%s --dry-run -- cat\n", topic,
                   cluster_words);
}

int load_command_run(struct command_line *line)
{
    const char *path = line->operands[0];
    const struct load_options options = options_read(line);
    bool is_standard_input = strcmp(path, "-") == 0, is_dry = line_has(line, OPTION_DRY_RUN);
    struct client_properties client = {0};
    struct load load = {.tool = &line->tool,
                        .path = path,
                        .source.input = {.name = is_standard_input ? "standard input" : path,
                                         .encoding = encoding_read(line),
                                         .read_bytes = LOAD_READ_BYTES},
                        .is_again = line_has(line, OPTION_AGAIN),
                        .is_rest = line_has(line, OPTION_REST),
                        .patience_ms =
                            1000 * line_number(line, OPTION_LOAD_TIMEOUT, PATIENCE_SECONDS),
                        .topic.name = line->operands[1],
                        .process.properties = &client};
    tool_prepare_process(load.tool);
    client_process_properties(line, &client);
    if (!codec_from_name(client_property(&client, "compression.type", "none"), &load.codec))
        load.codec = CODEC_NONE;
    int descriptor = is_standard_input ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                       : open(path, O_RDONLY | O_CLOEXEC);
    bool is_done =
        load_source_open(&load.source, descriptor, &options) && file_check(&load) &&
        (is_dry ? rows_print(&load.source, line_number(line, OPTION_DRY_RUN, DRY_RUN_ROWS))
                : load_store(&load));
    if (!is_done && input_has_failed(&load.source.input))
        (void)load_refuse(&load, "%s", load.source.input.problem);
    if (is_done && !is_dry)
        result_print(&load, client_file_words(line));
    load_source_close(&load.source);
    client_properties_done(&client);
    command_tool_close(load.tool);
    return is_done ? EXIT_SUCCESS : EXIT_FAILURE;
}
