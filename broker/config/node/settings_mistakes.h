/* SPDX-License-Identifier: Apache-2.0 */
/* Refuses a misspelt guard or an ambiguous retention, unless the node has already run with it. */
#ifndef BROKER_CONFIG_NODE_SETTINGS_MISTAKES_H
#define BROKER_CONFIG_NODE_SETTINGS_MISTAKES_H

#include "config/node/settings.h"

#define SETTINGS_IGNORED_FILE "topicfs.ignored"

/* For each key that is set, with the value as it was typed. */
enum error settings_mistakes_note_value(struct config_set *config, const struct config_row *row,
                                        const char *value);

/* A part of settings_check. The mistakes that it lets pass stay in the set: config_mistakes.h. */
enum error settings_mistakes_check(struct settings *settings, struct failure *failure);

/* Stores with which of such keys the node runs, for the check of its next start. */
enum error settings_mistakes_store(const struct settings *settings, struct storage *storage);

/* A warning for each mistake that has passed. */
void settings_mistakes_report(const struct settings *settings);

#endif
