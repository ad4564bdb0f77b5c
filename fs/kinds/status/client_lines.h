/* SPDX-License-Identifier: Apache-2.0 */
/* Merges the nodes' entries into one line of JSON for each client. Pure. */
#ifndef FS_CLIENT_LINES_H
#define FS_CLIENT_LINES_H

#include "base/text.h"
#include "wire/api_text_stat.h"

/* One node's entry. Its topics have their names, and only what the reader may see is left. */
struct client_entry {
    const struct text_stat_response_client *told;
    int32_t node_id;
    double write_limit, read_limit; /* 0: there is none. */
};

struct client_lines {
    struct client_entry *entries;
    size_t entry_count;
    struct text_stat_response_use *uses;         /* It has room for the uses of all entries. */
    struct text_stat_response_finding *findings; /* The same for their findings. */
    int64_t now_ms;                              /* Wall clock. */
    struct text text;
};

/* Sorts the entries of a struct client_lines, and appends to its text. */
void client_lines_write(void *context);

#endif
