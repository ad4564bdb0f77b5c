/* SPDX-License-Identifier: Apache-2.0 */
/* Copies of the input records of one batch. A zeroed inbox is empty. Pure. */
#ifndef BROKER_COMMANDS_PIPE_INBOX_H
#define BROKER_COMMANDS_PIPE_INBOX_H

#include "base/error.h"
#include "base/text.h"
#include "record/record.h"

struct inbox {
    struct text bytes, index;
    uint32_t count;
};

/* OUT_OF_MEMORY. */
enum error inbox_add(struct inbox *inbox, const struct record *record, bool has_append_time);
/* Its slices are valid until the inbox changes. */
struct record inbox_record(const struct inbox *inbox, uint32_t index);
bool inbox_has_append_time(const struct inbox *inbox, uint32_t index);
void inbox_done(struct inbox *inbox);

#endif
