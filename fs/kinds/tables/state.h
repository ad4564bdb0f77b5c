/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of `.parquet`, and the state that they share. Inside the monitor.
 *
 *   directory.c --> census.c --> survey.c, for each partition --> ranges.c
 *                      ^  '----> edition.c
 *   file.c -------> making.c --> broker/table --> stored.c */
#ifndef FS_TABLES_STATE_H
#define FS_TABLES_STATE_H

#include "fs/kinds/records/scan.h"
#include "fs/kinds/tables/edition.h"
#include "fs/kinds/tables/ranges.h"
#include "fs/kinds/tables/stored.h"
#include "fs/sources/find_await.h"
#include "fs/sources/lag.h"

enum { TABLE_EDITIONS_KEPT = 8 };

struct trouble {
    enum error error;
    int64_t until_ms; /* Monotonic. See making.c. */
    char reason[400];
};

/* Keeps the first error. `reason` may be NULL or empty. */
void trouble_set(struct trouble *trouble, enum error error, const char *reason);

/* Waits for a census or a file. */
struct table_wait {
    struct list link;
    const struct principal *user; /* NULL: every schema may be read. */
    enum table_types types;       /* census_wait sets it. */
    bool needs_bytes;
    struct derived_file *bytes; /* Lent during `done`, if they are needed. */
    void (*done)(struct table_wait *wait, const struct trouble *trouble);
};

struct table_partition {
    struct ranges ranges; /* A survey uses these four on a pool thread. */
    bool is_unproven;     /* The log may be another one, until the last record is seen again. */
    bool is_loaded;
    int64_t saved_end;
    bool is_doubted; /* A listed file turned out to have other records. */
};

/* Both directories of a topic share it. */
struct table {
    uint32_t holds;
    struct table_partition *partitions;
    uint32_t partition_count;
    struct census *census;                         /* NULL: none is under way. */
    struct edition *editions[TABLE_EDITIONS_KEPT]; /* The newest first. */
    struct table_name *names;                      /* The last listing, in order. */
    size_t name_count;
    uint64_t listings;
    struct trouble listing_trouble, making_trouble;
};

/* The state of a directory's inode. */
struct table_directory {
    struct table *table; /* Set by the first listing or look-up. */
};

/* The state of a file's inode. */
struct table_file {
    struct table_name name;
    struct table_facts facts; /* Set once, before any open file reads it. */
    atomic_bool is_checked;   /* The cached file was compared with its checksum. */
    struct making *making;    /* NULL: none is under way. */
    struct trouble trouble;
    uint64_t trouble_listing; /* table.listings at that time. */
};

/* tree->kinds->tables. */
struct tables {
    struct list makings; /* In the order of asking. */
    uint32_t running;
};

static inline struct table *table_of(const struct inode *directory)
{
    return ((struct table_directory *)directory->state)->table;
}

static inline struct table_file *table_file_of(const struct inode *inode)
{
    return inode->state;
}

/* One reference. NULL: out of memory. */
struct inode *table_file_get(struct tree *tree, struct inode *directory,
                             const struct table_name *name);

/* ---- survey.c: brings the ranges of one partition up to its end ---- */

/* The surveys of one census share it. */
struct surveys {
    struct tree *tree;
    struct inode *directory;
    bool may_compact;
    int64_t since_ms;        /* The ends are at least as new as this monotonic time. */
    struct trouble *trouble; /* Takes the first failure. */
};

/* An item of each_await, whose context is a `struct surveys`. */
enum error survey_await(struct procedure *self, void *context, size_t index);

/* Removes the saved ranges of a partition. Outside the monitor. */
void survey_forget(struct tree *tree, const struct inode *inode, int32_t index);

/* Fills `trouble` for a find that has failed. */
void trouble_of_find(struct trouble *trouble, const struct source_find *find, enum error error);

/* ---- census.c: renews table.names and table.editions ---- */

/* NULL: the table does not keep this edition. */
struct edition *table_edition(const struct table *table, uint64_t digest);

/* The result is at least as new as this call. `done` may come from inside. */
void census_wait(struct tree *tree, struct inode *directory, struct table_wait *wait);
/* A census that nobody waits for stops, and keeps its progress. */
void census_leave(struct inode *directory, struct table_wait *wait);

/* ---- making.c: finds a file in the cache, or makes it ---- */

/* Sets the file's facts. `done` may come from inside. To leave,
 * remove the link. */
void making_wait(struct tree *tree, struct inode *inode, struct table_wait *wait);

#endif
