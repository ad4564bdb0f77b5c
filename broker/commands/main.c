/* SPDX-License-Identifier: Apache-2.0 */
/* topicfs: a Kafka-compatible node whose topics are a filesystem. */
#include "base/crash.h"
#include "commands/line/line.h"
#include "commands/reaper.h"

/* mount.fuse3(8) runs `topicfs BROKERS DIRECTORY -o OPTIONS` for the type fuse.topicfs. */
static bool is_fuse_helper_call(int argc, char **argv)
{
    static const char *const no_hosts[] = {"backup", "files", "mirror", "mount", "recover"};
    bool is_call = argc == 5 && strchr("-/.", argv[1][0]) == NULL && argv[2][0] == '/' &&
                   strcmp(argv[3], "-o") == 0;
    for (size_t i = 0; is_call && i < sizeof no_hosts / sizeof no_hosts[0]; i++)
        is_call = strcmp(argv[1], no_hosts[i]) != 0;
    return is_call;
}

static void arguments_read(struct command_line *line, int argc, char **argv)
{
    static char mount[] = "mount", fstab[] = "--fstab";
    if (is_fuse_helper_call(argc, argv))
        line_read(line, 6, (char *[]){mount, fstab, argv[1], argv[2], argv[3], argv[4]});
    else
        line_read(line, argc - 1, argv + 1);
}

int main(int argc, char **argv)
{
    struct command_line line;
    crash_handler_install("topicfs");
    if (argc < 1)
        return EXIT_USAGE;
    if (argc > 2 && strcmp(argv[1], "--complete") == 0) {
        line_read_unfinished(&line, argc - 3, argv + 2);
        line_print_completions(&line, argv[argc - 1]);
        command_tool_close(&line.tool);
        return EXIT_SUCCESS;
    }
    arguments_read(&line, argc, argv);
    line_check(&line);
    if (line_has(&line, OPTION_HELP) || line_has(&line, OPTION_VERSION)) {
        if (line_has(&line, OPTION_HELP))
            line_print_help(&line);
        else
            tool_print("topicfs %s\n", TOPICFS_VERSION);
        command_tool_close(&line.tool);
        return EXIT_SUCCESS;
    }
    line_hide_secrets(&line);
    line.is_reaped = line.command->is_daemon && reaper_start(argc, argv);
    int status = line.command->run(&line);
    arena_done(&line.tool.arena);
    return status;
}
