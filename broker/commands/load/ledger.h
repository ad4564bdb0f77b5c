/* SPDX-License-Identifier: Apache-2.0 */
/* How far a load has come. It is the metadata of an offset in two groups: one is named after the
 * file's records, and one after the file's name. Pure. */
#ifndef BROKER_COMMANDS_LOAD_LEDGER_H
#define BROKER_COMMANDS_LOAD_LEDGER_H

#include "commands/load/source.h"

enum { LEDGER_TEXT_BYTES = 320, LEDGER_GROUP_BYTES = 256 };

/* What the check has found out about a file. */
struct ledger_file {
    struct load_digest whole;
    uint64_t key;      /* A checksum of --key, or 0. */
    uint64_t text_crc; /* Of its bytes, which no option changes. */
    /* Of a last row without a line end, or 0. See load_source_stem. */
    uint64_t stem_bytes, stem_crc;
};

/* Sums over the topic's partitions. */
struct ledger_offsets {
    uint64_t starts, ends;
};

/* A load that goes on behind the rows of another one has the same origin. */
struct ledger_origin {
    uint64_t run;
    struct ledger_offsets offsets; /* Before the first row was stored. */
};

/* A zeroed one stands for no load. */
struct ledger_entry {
    struct load_digest stored;
    struct ledger_file file;
    struct ledger_origin origin;
    uint64_t run; /* Each run of the command draws a number, to know its own commits. */
};

struct ledger_groups {
    char of_records[LEDGER_GROUP_BYTES]; /* It is the transactional id too. */
    size_t shared_bytes; /* Files with the same first row share so many bytes of that name. */
    size_t topic_bytes;  /* All groups of the topic's loads share so many. */
    char of_name[LEDGER_GROUP_BYTES];
};

void load_ledger_groups_name(const char *topic, const char *path, struct load_digest first,
                             struct load_digest whole, struct ledger_groups *ret_groups);

/* Returns `out`. */
const char *load_ledger_write(const struct ledger_entry *entry, char out[LEDGER_TEXT_BYTES]);
bool load_ledger_read(struct slice text, struct ledger_entry *ret_entry);

static inline bool load_ledger_equals(const struct ledger_entry *a, const struct ledger_entry *b)
{
    return a->run == b->run && digest_equals(a->stored, b->stored);
}

static inline bool load_ledger_is_finished(const struct ledger_entry *entry)
{
    return entry->stored.rows == entry->file.whole.rows;
}

#endif
