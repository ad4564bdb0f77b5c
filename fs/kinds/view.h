/* SPDX-License-Identifier: Apache-2.0 */
/* The views of a topic: directories with its partitions in one format each. */
#ifndef FS_VIEW_H
#define FS_VIEW_H

#include "fs/formats/format.h"
#include "fs/tree/inode.h"

struct view {
    struct inode_class directory;     /* TOPIC/.kv */
    struct inode_class file;          /* TOPIC/.kv/N */
    struct inode_class selection;     /* TOPIC/.kv/N@SEL */
    struct inode_class all;           /* TOPIC/.kv/all */
    struct inode_class all_selection; /* TOPIC/.kv/all@SEL */
    struct inode_class follow;        /* TOPIC/.follow/.kv */
    struct inode_class followed;      /* TOPIC/.follow/.kv/N, N@SEL */
    struct inode_class followed_all;  /* TOPIC/.follow/.kv/all, all@SEL */
};

#define DECLARE(name) extern const struct view name##_view;
RECORD_FORMATS(DECLARE)
#undef DECLARE
extern const struct view raw_view, decoded_view;

extern const struct inode_class blob_directory_class; /* TOPIC/.blob */
extern const struct inode_class buffered_class;       /* TOPIC/.buffered */
extern const struct inode_class follow_class;         /* TOPIC/.follow */

#endif
