/* SPDX-License-Identifier: Apache-2.0 */
/* Settings that probably do not say what the operator meant. A node keeps a sentence about each in
 * its set of keys, from where the check at its start and its health lines read it. */
#ifndef BROKER_CONFIG_CONFIG_MISTAKES_H
#define BROKER_CONFIG_CONFIG_MISTAKES_H

#include "config/config.h"

enum { CONFIG_MISTAKE_KEY_BYTES = 200 };

/* The number of a retention that is written as "6M", which is six minutes but may mean months.
 * -1: it is another value, or the key decides over no data. The row is a node's or a topic's. */
int64_t config_ambiguous_minutes(const struct config_row *row, const char *value);

/* Only the first CONFIG_MISTAKE_KEY_BYTES of `key` count. */
enum error config_mistake_put(struct config_set *set, const char *key, const char *finding);
void config_mistake_remove(struct config_set *set, const char *key);
void config_mistake_each(const struct config_set *set,
                         void (*each)(void *context, const char *key, const char *finding),
                         void *context);

/* Whether config_set_each has given such a sentence, and no setting. */
bool config_entry_is_mistake(const char *key);

#endif
