/* SPDX-License-Identifier: Apache-2.0 */
/* Settings that probably do not say what the operator meant. A node keeps a sentence about each in
 * its set of keys, from where the check at its start and its health lines read it. */
#ifndef BROKER_CONFIG_CONFIG_MISTAKES_H
#define BROKER_CONFIG_CONFIG_MISTAKES_H

#include "config/config.h"

enum { CONFIG_MISTAKE_KEY_BYTES = 200 };

/* "6m" is six minutes, and "7" is seven milliseconds, but people mean months and days. */
enum config_doubt { CONFIG_DOUBT_NONE, CONFIG_DOUBT_MONTHS, CONFIG_DOUBT_BARE };
enum { CONFIG_DOUBT_BYTES = 128 };
#define CONFIG_NOT_MONTHS "means minutes, not months"

/* Judges the typed value of a node's or a topic's key that says how much is kept. With a doubt,
 * `ret_problem` begins with the value and says what to write. */
enum config_doubt config_retention_doubt(const struct config_row *row, const char *value,
                                         char ret_problem[CONFIG_DOUBT_BYTES]);

/* Only the first CONFIG_MISTAKE_KEY_BYTES of `key` count. */
enum error config_mistake_put(struct config_set *set, const char *key, const char *finding);
void config_mistake_remove(struct config_set *set, const char *key);
void config_mistake_each(const struct config_set *set,
                         void (*each)(void *context, const char *key, const char *finding),
                         void *context);

/* Whether config_set_each has given such a sentence, and no setting. */
bool config_entry_is_mistake(const char *key);

#endif
