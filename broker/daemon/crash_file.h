/* SPDX-License-Identifier: Apache-2.0 */
/* A node's crash report in its data directory. The crash writes CRASH_FILE_NEW. The next start
 * warns of it and renames it to CRASH_FILE, so each crash is reported once. */
#ifndef BROKER_DAEMON_CRASH_FILE_H
#define BROKER_DAEMON_CRASH_FILE_H

#include "daemon/background.h"

#define CRASH_FILE "topicfs.crash"
#define CRASH_FILE_NEW CRASH_FILE ".new"

/* Reports the last run's crash, and tells the handler where to write. The directory is locked. */
void crash_file_begin(const char *directory, const struct background *background);

#endif
