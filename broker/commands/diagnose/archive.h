/* SPDX-License-Identifier: Apache-2.0 */
/* A tar file (POSIX ustar) of small texts. */
#ifndef BROKER_COMMANDS_DIAGNOSE_ARCHIVE_H
#define BROKER_COMMANDS_DIAGNOSE_ARCHIVE_H

#include "base/text.h"

#include <stdint.h>
#include <stdio.h>

enum { ARCHIVE_NAME_BYTES_MAX = 99 };

/* Adds a file of that name; errors show in ferror(file). */
void archive_add(FILE *file, const char *name, const struct text *text, int64_t modified_s);

/* The end that tar wants. */
void archive_finish(FILE *file);

#endif
