/* SPDX-License-Identifier: Apache-2.0 */
/* The inodes on which a program may have an inotify watch: files of records that the kernel knows,
 * and their directories. FUSE does not tell of watches. Private to the notifier. Inside the
 * monitor.
 *
 *   topic --> its directories, and its files of all partitions
 *     '--> partition, with a watch on its end --> its files */
#ifndef FS_KNOWN_H
#define FS_KNOWN_H

#include "base/table.h"
#include "fs/sources/ends.h"
#include "fs/tree/tree.h"

/* So many closed files with a selector are remembered among those that were read, and as many among
 * the others. A program that reads ever new selectors thus displaces none that is only watched. */
enum { KNOWN_SELECTORS_MAX = 64 };

struct known {
    UT_hash_handle by_number, by_name;
    uint64_t number; /* The kernel's. */
    uint32_t generation;
    /* Referenced. NULL: the previous program gave it to the kernel, and did not hand it over. */
    struct inode *inode;
    struct known_topic *topic;
    int32_t index;      /* -1: a directory, or a file of all partitions. */
    struct list link;   /* In its partition or its topic. */
    struct list recent; /* In known_set.selectors. */
    struct stat stat;   /* As the last look-up has stated it. */
    bool is_selector;
    bool has_name;   /* The kernel's entry of the name leads to it. */
    bool is_deposed; /* The name has led to another inode since it became known. */
    bool is_read;    /* It is open for reading, and so notified quickly. */
    bool was_read;
    bool is_saved;

    /* These are the notifier's. */
    struct list queued;
    int64_t sent_ms;
    uint64_t name_flush; /* The flush of the notifier that has the last touch of its name. */
    uint32_t attempts;
    bool is_sent, is_sent_by_alias;
    bool is_owed;      /* It is due even if closed files are not followed. */
    uint64_t log_size; /* Of a log: its size when it was last due. */

    /* These are for touch_races.h. */
    bool is_looked_up; /* By the toucher, and no touch has followed. */
    int64_t looked_up_size;
    int64_t answered_ms; /* When the toucher last got its attributes; 0: that is settled. */
    uint64_t ticket;     /* Names the last touch, for toucher_wait. */

    size_t key_size;
    char key[]; /* The number of its directory, and its name. */
};

struct known_partition {
    struct end_watch watch;
    struct known_topic *topic;
    struct list files;
    uint32_t read_files;
    struct list queued; /* The notifier's. */
};

struct known_topic {
    UT_hash_handle hh;
    struct uuid id;
    struct known_set *set;
    struct list directories, files;
    uint32_t read_files; /* Among `files`. */
    uint32_t references;
    uint32_t count;
    struct known_partition **partitions; /* NULL where nothing has to be followed. */
};

/* Zero it, and fill the first fields. */
struct known_set {
    struct tree *tree;
    bool follows_closed;  /* Otherwise only the ends of files that are read are followed, */
    bool follows_deposed; /* and with this only of those that have lost their name. */
    void (*grown)(struct end_watch *watch);
    /* Makes the kernel drop the name of a closed selector. May be NULL. */
    void (*name_drop)(struct known_set *set, const struct inode *inode);

    struct ends ends;
    struct catalog_watcher watcher;
    struct known *by_number, *by_name;
    struct known_topic *topics;
    struct list selectors[2]; /* By known.was_read; the oldest comes first. */
    uint32_t selector_counts[2];
    bool is_resuming;
};

/* Takes over the inodes of the previous program, so call it before the hand-over store settles. */
void known_set_start(struct known_set *set);
void known_set_stop(struct known_set *set);

/* A file that grows without records, such as `.errors`. It is followed only while it is read. */
static inline bool inode_is_log(const struct inode *inode)
{
    return inode->class->read != NULL;
}

/* The known logs, by known.link. NULL: there are none. */
struct list *known_logs(struct known_set *set);

/* The known files of an inode's partition, by known.link. NULL: there are none. */
struct list *known_files(struct known_set *set, const struct inode *inode);

/* Whether the inode is of a kind that the set holds. Any thread. */
bool known_takes(const struct inode *inode);

/* NULL: there is none. */
struct known *known_find(struct known_set *set, uint64_t number);
struct known *known_named(struct known_set *set, uint64_t directory, const char *name);
/* Finds or adds it. NULL: out of memory, and the next look-up or open tries again. */
struct known *known_get(struct known_set *set, struct inode *inode);
void known_forget(struct known_set *set, struct known *known);

/* The name leads to this inode from now on. */
void known_take_name(struct known_set *set, struct known *known);
/* A program has looked it up, opened it or closed it. This may forget another closed selector. */
void known_note_use(struct known_set *set, struct known *known);
/* It was opened or closed, which also counts for other inodes of its name. */
void known_note_holders(struct known_set *set, const struct known *known);

#endif
