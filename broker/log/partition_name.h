/* SPDX-License-Identifier: Apache-2.0 */
/* The name of a partition's directory. */
#ifndef BROKER_LOG_PARTITION_NAME_H
#define BROKER_LOG_PARTITION_NAME_H

#include "base/topic_name.h"

enum { PARTITION_TOPIC_BYTES = TOPIC_NAME_BYTES_MAX + 1 };

/* Splits "orders-3" at the last '-'. False: no partition has such a directory. */
bool partition_name_parse(const char *name, char ret_topic[PARTITION_TOPIC_BYTES],
                          int32_t *ret_partition);

#endif
