/* SPDX-License-Identifier: Apache-2.0 */
/* What a path in the mount of a foreign cluster names. The tree is that of a node's own mount, as
 * far as it can be read: see topicfs-mount.1.md. Pure; any thread. */
#ifndef FS_FOREIGN_PATH_H
#define FS_FOREIGN_PATH_H

#include "fs/formats/format.h"
#include "fs/formats/name.h"
#include "fs/formats/selector.h"

enum path_kind { PATH_ROOT, PATH_TOPIC, PATH_VIEW, PATH_FOLLOW, PATH_INFO, PATH_RECORDS };

struct path {
    enum path_kind kind;
    char topic[FILE_NAME_BYTES_MAX + 1]; /* Of all but the root. */
    const struct record_format *format;  /* NULL: the records' values. */
    bool follows;                        /* Reading waits for the next record. */
    int32_t partition;                   /* Of records. */
    bool is_selection;                   /* Those at a place: P@SEL. */
    bool has_end;                        /* Up to another one: P@SEL:SEL. */
    struct selector from;
    struct selector to;
};

/* False: there can be no such file. `now_ms` is what "@-1h" counts from. */
bool path_parse(const char *text, int64_t now_ms, struct path *ret_path);

struct path_view {
    const char *name;
    const struct record_format *format;
};

/* Ended by a NULL name. */
extern const struct path_view path_views[];

#endif
