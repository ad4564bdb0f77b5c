/* SPDX-License-Identifier: Apache-2.0 */
/* An edition is the schemas and the columns of one listing: all versions of TOPIC-key and
 * TOPIC-value, and the other schemas that the records name and the user may read. It never changes.
 * A record is decoded only with a schema of the edition, so a schema that appears later gives new
 * names and never other bytes. Inside the monitor, except where said. */
#ifndef FS_TABLES_EDITION_H
#define FS_TABLES_EDITION_H

#include "base/procedure.h"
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

/* Zero-initialised. */
struct edition_fetch {
    const struct principal *user; /* NULL: every schema may be read. */
    enum table_types types;
    struct used_tags tags[2]; /* The schemas that the values and the keys name. */

    /* Results. */
    struct edition *edition; /* The caller takes over its hold. NULL after an error. */
    struct failure failure;  /* Its reason may be empty. */
};

/* Returns failure.code. It uses the procedure's signal. */
enum error edition_fetch_await(struct procedure *self, struct edition_fetch *fetch,
                               struct tree *tree, struct inode *directory);

#endif
