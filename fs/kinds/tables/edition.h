/* SPDX-License-Identifier: Apache-2.0 */
/* An edition is the schemas and the columns of one listing: all versions of TOPIC-key and
 * TOPIC-value, and the other schemas that the records name and the user may read. It never changes.
 * A record is decoded only with a schema of the edition, so a schema that appears later gives new
 * names and never other bytes. Inside the monitor, except where said. */
#ifndef FS_TABLES_EDITION_H
#define FS_TABLES_EDITION_H

#include "fs/kinds/tables/tags.h"
#include "fs/tree/tree.h"
#include "table/table.h"

struct edition {
    uint32_t holds;
    uint64_t digest;
    struct table_layout *layout;
    bool has_registry;
    struct edition_part {
        struct edition_schema *schemas; /* In the order of their tags. */
        uint32_t count;
    } parts[2]; /* For values and for keys. */
};

void edition_release(struct edition *edition); /* Accepts NULL. */

/* Whether the user may read all its schemas. */
bool edition_is_shown(const struct edition *edition, struct tree *tree, const char *topic,
                      const struct principal *user);

enum { EDITION_PROBLEM_BYTES = 96 };

/* Says how to read the record's key or value. Any thread. */
void edition_read(const struct edition *edition, const struct record *record, bool is_key,
                  struct table_part *ret_part, char problem[EDITION_PROBLEM_BYTES]);

/* A zeroed one is not under way. */
struct edition_fetch {
    struct edition_job *job;
    const struct principal *user; /* NULL: every schema may be read. */
    enum table_types types;
    /* Once and never from inside, unless it is stopped. It takes over the edition's hold. */
    void (*done)(struct edition_fetch *fetch, struct edition *edition, enum error error,
                 const char *reason);
};

/* False: out of memory. */
bool edition_fetch_start(struct edition_fetch *fetch, struct tree *tree, struct inode *directory,
                         const struct used_tags tags[2]);
void edition_fetch_stop(struct edition_fetch *fetch);

#endif
