/* SPDX-License-Identifier: Apache-2.0 */
/* Prints records as Kafka's DefaultMessageFormatter does. */
#ifndef BROKER_TOOLS_FORMATTER_H
#define BROKER_TOOLS_FORMATTER_H

#include "tools/console.h"

struct formatter {
    struct tool *tool;
    bool timestamp, partition, offset, delivery, headers, key, value;
    const char *separator, *line_end, *header_separator, *null_literal;
    const struct deserializer *key_format, *value_format, *header_format;
};

/* Reads --formatter, its properties and the deserializers. */
struct formatter formatter_read(struct tool *tool);

/* A record that its deserializer refuses ends the process, unless --skip-message-on-error is given.
 */
void formatter_print(const struct formatter *formatter, const rd_kafka_message_t *message);

#endif
