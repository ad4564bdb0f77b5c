/* SPDX-License-Identifier: Apache-2.0 */
/* The configuration file, and the lines in it that a refusal is about. */
#ifndef BROKER_CONFIG_NODE_SETTINGS_FILE_H
#define BROKER_CONFIG_NODE_SETTINGS_FILE_H

#include "base/error.h"
#include "config/node/options.h"

typedef enum error (*settings_put)(void *context, const char *key, const char *value,
                                   struct failure *failure);

/* Gives every key of the file to `put`. All that it refuses is reported, a line each, so that a
 * broken file is mended in one go: the last one is `failure`, those before it go to standard error.
 */
enum error settings_file_load(const char *path, settings_put put, void *context,
                              struct failure *failure);

/* Some values are refused only later, together with others, by a failure that names the key. Where
 * that key comes from the file, its line is put in front. */
void settings_file_name_line(const struct options *options, struct failure *failure);

#endif
