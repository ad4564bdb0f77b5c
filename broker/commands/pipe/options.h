/* SPDX-License-Identifier: Apache-2.0 */
/* The command line of `topicfs pipe`, checked and with its defaults filled in. */
#ifndef BROKER_COMMANDS_PIPE_OPTIONS_H
#define BROKER_COMMANDS_PIPE_OPTIONS_H

#include "commands/line/line.h"
#include "commands/pipe/child.h"
#include "daemon/client_link.h"

/* In the order of the hints of --view. */
enum pipe_view {
    PIPE_VIEW_PARSED,
    PIPE_VIEW_JSON,
    PIPE_VIEW_KV,
    PIPE_VIEW_DECODED,
    PIPE_VIEW_VALUES
};

enum pipe_from { PIPE_FROM_START, PIPE_FROM_END, PIPE_FROM_TIME };

struct pipe_skip {
    int32_t partition;
    int64_t offset;
};

enum { PIPE_OUTPUTS_MAX = 64, PIPE_TABLES_MAX = 16 };

struct pipe_table_option {
    const char *topic;
    const char *path; /* As in jq, but without the first dot. */
};

struct pipe_options {
    struct tool *tool;
    struct client_properties client; /* Finished, with at least one broker. */
    struct child_runner *runner;     /* Runs `program`. */
    struct child_program program;

    /* Valid names that differ. `dead` and `state` may be NULL. */
    const char *input, *dead, *state, *outputs[PIPE_OUTPUTS_MAX];
    uint32_t output_count;
    bool is_sink; /* It has neither an output nor a state. */
    struct pipe_table_option tables[PIPE_TABLES_MAX];
    uint32_t table_count;
    const char *group;
    bool has_default_group;
    enum pipe_view view; /* With `each` it is PIPE_VIEW_VALUES. */
    bool drops_keys, each, until_end, allows_rounding;
    uint32_t jobs;       /* The most programs at a time. */
    uint32_t dry_run;    /* The number of records to show. 0: it is a real run. */
    uint32_t dead_limit; /* The most dead letters in a row. */
    int64_t state_memory_bytes;
    /* The start of a partition for which the group has no offset. */
    enum pipe_from from;
    bool has_from;
    int64_t from_ms;
    bool accepts_reset; /* --from offsets, which leaves the three above at their defaults. */
    struct pipe_skip *skips;
    size_t skip_count;
};

/* Fills all but `client` and `runner`. Exits after a command line that makes no sense. */
void pipe_options_parse(struct command_line *line, struct pipe_options *ret_options);

#endif
