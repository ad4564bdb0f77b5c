/* SPDX-License-Identifier: Apache-2.0 */
/* The data that a node has set aside in its data directory. These functions block.
 *
 *   set-aside/orders-0/MS/                   a tail (log/set_aside.h)
 *   set-aside/orders-0.UUID/                 a replica that was moved away before it had compared
 *   set-aside/{conflict-N,founded}/orders-0/ a log that was written under other metadata
 *   set-aside/{conflict-N,founded}/          that metadata: all but the logs
 *   set-aside/journal-ID.N                   a file of a damaged journal
 *   orders-0.UUID-stray/                     a damaged replica, or one of an unknown topic */
#ifndef BROKER_ASIDE_ENTRIES_H
#define BROKER_ASIDE_ENTRIES_H

#include "base/storage.h"
#include "base/uuid.h"

/* The numbers are those on the wire. */
enum aside_kind {
    ASIDE_OTHER,
    ASIDE_METADATA,
    ASIDE_JOURNAL,
    ASIDE_TAIL, /* From here on they are logs. */
    ASIDE_MOVED,
    ASIDE_CONFLICT,
    ASIDE_STRAY,
    ASIDE_KINDS
};

/* What the catalog says about the place where a tail was cut off. These are on the wire too. */
enum aside_cut {
    ASIDE_CUT_BY_REPLICA, /* Nothing. A replica cuts its log where it parts from the leader's. */
    ASIDE_CUT_AT_FORK,    /* A mirror's source never had a record of the tail. */
    ASIDE_CUT_WHOLE       /* A rewind may have taken the whole log, with the common records. */
};

enum { ASIDE_NOTE_BYTES_MAX = 512 };

/* All is borrowed for the call. */
struct aside_entry {
    const char *path; /* In the data directory. */
    enum aside_kind kind;
    int64_t size; /* Of its segments, or of a file. */
    /* The rest is for logs. */
    const char *directory; /* The name in its topic's directories. */
    int32_t partition;
    struct uuid topic_id; /* Zero: not known. A tail has none. */
    int64_t time_ms;      /* When a tail was cut off; else 0. */
    const int64_t *segments;
    uint32_t segment_count;
    const char *note; /* "": none. */
};

typedef enum error aside_entry_visit(void *context, const struct aside_entry *entry);

/* Visits all entries, or with `path` only that one. A path is only compared with those that are
 * found, so it may come from a client. Stops at the first error. */
enum error aside_entries_each(struct storage *storage, struct slice path, aside_entry_visit *visit,
                              void *context);

/* Reads from the segment with this base offset. Fewer bytes come only at its end. */
enum error aside_entry_read(struct storage *storage, const struct aside_entry *entry,
                            int64_t segment, uint64_t position, void *bytes, size_t size,
                            size_t *ret_size);

/* Replaces the note of a log. */
enum error aside_entry_note(struct storage *storage, const struct aside_entry *entry,
                            struct slice note);

/* `unique` names the directory while it is being removed. */
enum error aside_entry_remove(struct storage *storage, const struct aside_entry *entry,
                              const struct uuid *unique);

#endif
