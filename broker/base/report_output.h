/* SPDX-License-Identifier: Apache-2.0 */
/* Where the lines of reports go: standard error. That may be a file on a disk that hangs, or a pipe
 * that nobody reads, so a node that serves has a thread of its own write them. Any thread. */
#ifndef BROKER_BASE_REPORT_OUTPUT_H
#define BROKER_BASE_REPORT_OUTPUT_H

#include <stdbool.h>
#include <stddef.h>

enum { REPORT_OUTPUT_WAITING_BYTES = 1 << 20 };

/* False: too many bytes wait, and the line is left out. */
bool report_output_put(const char *line, size_t size);

/* From now on the lines go to syslog(3). Before any thread is started. */
void report_output_use_syslog(const char *name);
bool report_output_is_syslog(void);

/* From now on no caller waits for the write. Where the system refuses a thread, callers write. */
void report_output_start(void);

/* Before the program ends: waits for the lines that are not written yet, two seconds at most. */
void report_output_flush(void);

#endif
