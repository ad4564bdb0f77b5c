/* SPDX-License-Identifier: Apache-2.0 */
/* The mount's own options, as `-o name[=value][,...]` gives them. */
#ifndef FS_OPTIONS_H
#define FS_OPTIONS_H

#include "base/error.h"

#include <stdbool.h>
#include <stdint.h>

/* Whether a '\r' at the end of a written line is part of the record. */
enum carriage {
    CARRIAGE_DEFAULT, /* It is in a file of values, and is not in .kv and .json. */
    CARRIAGE_STRIP,
    CARRIAGE_KEEP,
};

/* By default, closed files get events only where that does no harm: see notifier_start. */
enum inotify_option { INOTIFY_DEFAULT, INOTIFY_ON, INOTIFY_OFF };

struct mount_options {
    int8_t acks;           /* acks=all|1|0: -1, 1, 0. What a write(2) waits for. Default all. */
    bool buffers_writes;   /* buffered: see fs/kinds/records/write_behind.h. */
    bool syncs_writes;     /* sync: every write(2) is as with O_SYNC. */
    bool read_uncommitted; /* isolation=read_uncommitted. */
    bool internal_shown;   /* internal=show: internal topics are listed. */
    bool allow_other;      /* Default when the caller is root; allow_other, noallow_other. */
    bool read_only;        /* ro. */
    /* ro of `topicfs mount`: it also joins no group, and shows the files as release 0.1 did. */
    bool only_looks;
    bool root_squash; /* root_squash: access rules hold for the mount's owner and root, too. */
    bool removes_empty_only; /* rmdir=empty: a topic with records is not deleted by rmdir(2). */
    bool covers;             /* nonempty: mounted over whatever lies in the directory. */
    int8_t inotify;          /* inotify=on|off: enum inotify_option. */
    bool counts_sizes; /* sizes: stat(2) reads the records of a cluster that is not topicfs. */
    /* auto.offset.reset=error: a reader whose next record was deleted fails, and skips nothing. */
    bool fails_below_start;
    int8_t codec;    /* compression.type of a foreign cluster's client: enum codec. */
    int8_t carriage; /* crlf=strip|keep: enum carriage. */
    int64_t
        write_timeout_ms; /* timeo=SECONDS: how long a write waits for its commit. Default 30. */
    int64_t answer_timeout_ms; /* Also timeo: for names and offsets. It has a default of its own. */
    int64_t cache_bytes;       /* cache_size=BYTES. 0: topicfs.files.cache.bytes. */
    const char *cache_directory; /* cache_dir=PATH of `topicfs mount`; borrowed. May be NULL. */
};

struct mount_options mount_options_default(bool is_root);

/* Why a read-only mount changes nothing. */
const char *read_only_reason(const struct mount_options *options);

/* The value of "name=value"; NULL: it is another option. */
char *mount_option_value(char *option, const char *name);

/* Reads a comma-separated list over what `options` holds. INVALID_CONFIG names the option that is
 * unknown or has a value that it cannot have; `options` is then as before. */
enum error mount_options_parse(const char *text, struct mount_options *options,
                               struct failure *failure);

#endif
