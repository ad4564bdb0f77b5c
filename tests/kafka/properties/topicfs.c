/* SPDX-License-Identifier: Apache-2.0 */
/* The keys and values of a server.properties, in the order of the file. */
#include "config/config.h"
#include "kafka/answers.h"

static enum error add_pair(void *context, const char *key, const char *value)
{
    text_add(context, "<%s>=<%s>", key, value);
    return ERROR_NONE;
}

void answer(const struct slice *fields, size_t count, struct text *out)
{
    (void)count;
    uint32_t line = 0;
    if (config_parse_properties(field_text(fields[0]), fields[0].size, add_pair, out, &line) !=
        ERROR_NONE) {
        text_done(out);
        text_add(out, "refused");
    }
}
