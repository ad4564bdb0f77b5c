/* SPDX-License-Identifier: Apache-2.0 */
/* Warns of the last run's crash. No failure here keeps the node from starting. */
#include "daemon/crash_file.h"

#include "base/crash.h"
#include "base/report.h"

#include <limits.h>
#include <unistd.h>

#define REMEDY "report the bug, with the archive of topicfs --diagnose"

enum { CAUSE_BYTES = 100 };

/* The cause is the report's first line. A crash on a full disk leaves an empty file. */
static void cause_read(const char *path, char ret_cause[CAUSE_BYTES])
{
    char line[CAUSE_BYTES];
    FILE *file = fopen(path, "re");
    const char *cause = file != NULL ? fgets(line, sizeof line, file) : NULL;
    if (cause == NULL)
        cause = "the file is empty or unreadable: see the log of the last run";
    (void)report_escape(cause, strcspn(cause, "\n"), ret_cause, CAUSE_BYTES);
    if (file != NULL)
        (void)fclose(file);
}

void crash_file_begin(const char *directory, const struct background *background)
{
    char fresh[PATH_MAX + sizeof CRASH_FILE_NEW], kept[sizeof fresh];
    char cause[CAUSE_BYTES], shown[REPORT_LINE_BYTES];
    (void)snprintf(fresh, sizeof fresh, "%s/" CRASH_FILE_NEW, directory);
    (void)snprintf(kept, sizeof kept, "%s/" CRASH_FILE, directory);
    if (access(fresh, F_OK) == 0) {
        const char *path = rename(fresh, kept) == 0 ? kept : fresh;
        cause_read(path, cause);
        (void)report_escape(path, strlen(path), shown, sizeof shown);
        report(REPORT_WARNING, "node_crashed", "", "reason=\"%s\" file=\"%s\" do=\"" REMEDY "\"",
               cause, shown);
        /* In the background the log is a file, which the person at the terminal does not see. */
        if (background->forked) {
            char line[2 * REPORT_LINE_BYTES];
            (void)snprintf(line, sizeof line,
                           "the last run left a crash report in %s (%s); " REMEDY, shown, cause);
            background_note(background, line);
        }
    }
    crash_copy_to_file(fresh);
}
