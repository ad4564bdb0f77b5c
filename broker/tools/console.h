/* SPDX-License-Identifier: Apache-2.0 */
/* The librdkafka client of the console producer and consumer, set up from Java's properties. */
#ifndef BROKER_TOOLS_CONSOLE_H
#define BROKER_TOOLS_CONSOLE_H

#include "tools/properties.h"

#include <librdkafka/rdkafka.h>

/* Sets a property unless the user has. */
void console_default(struct properties *properties, const char *key, const char *value);

/* Takes over `configuration`. Warnings go to standard error; a refused login ends the process. */
rd_kafka_t *console_open(struct properties *properties, rd_kafka_type_t type,
                         rd_kafka_conf_t *configuration);

/* Fails if the option names a Java class other than `name`, in any package. */
void console_class_check(const struct tool *tool, const char *option, const char *name);

#endif
