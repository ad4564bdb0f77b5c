/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the values that two nodes have for a key. Pure. */
#ifndef BROKER_CONFIG_CONFIG_COMPARE_H
#define BROKER_CONFIG_CONFIG_COMPARE_H

#include "config/config.h"

/* The row of a node key, with or without a listener's prefix. NULL: there is none. */
const struct config_row *config_node_row(const char *key);

/* "log.retention.ms" for "log.retention.hours". Any other key is returned as it is. */
const char *config_node_primary(const char *key);

/* Whether the texts mean the same. The order of a list does not count. Either may be NULL. */
bool config_values_equal(const struct config_row *row, const char *left, const char *right);

enum { CONFIG_CHOICES_BYTES = 128 };

/* The elements that both lists have. The row has choices. Returns `out`. */
const char *config_values_common(const struct config_row *row, const char *left, const char *right,
                                 char out[CONFIG_CHOICES_BYTES]);

/* Of a row with CONFIG_REACH_KEEPS: a value that keeps all that either keeps. It may lie in `out`,
 * which may also hold an argument. */
const char *config_value_keeping(const struct config_row *row, const char *left, const char *right,
                                 char out[CONFIG_CHOICES_BYTES]);

#endif
