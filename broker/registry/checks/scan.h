/* SPDX-License-Identifier: Apache-2.0 */
/* Judges records by a table of the schemas that a topic is known to accept. A table never changes,
 * so any thread may scan with it. Tables and entries are counted inside the monitor only. */
#ifndef BROKER_REGISTRY_CHECKS_SCAN_H
#define BROKER_REGISTRY_CHECKS_SCAN_H

#include "handle/records/write_checks.h"
#include "schema/envelope.h"

enum { CHECK_SCHEMAS_MAX = 1000 }; /* Different ones in one batch, and in a topic's table. */

/* The steps that payload checks may take. A byte as it was sent earns more than a decompressed one,
 * because a small batch can decompress to 128 MiB. */
enum {
    CHECK_STEPS_PER_REQUEST = 1000000,
    CHECK_STEPS_PER_SENT_BYTE = 200,
    CHECK_STEPS_PER_BYTE = 4
};

/* A schema as keys or as values name it. */
struct check_use {
    struct schema_tag tag;
    uint32_t is_key;
};

struct check_entry {
    struct check_use use;
    uint32_t holds;
    struct schema *schema; /* Only where the rule needs it parsed. */
    struct text flaw;      /* Why it could not be parsed; empty otherwise. */
    struct text names;     /* For the strategies with a record's name: those allowed, with NULs. */
};

struct check_table {
    uint32_t holds;
    uint32_t count;
    struct check_entry *entries[]; /* Sorted. */
};

/* These two accept NULL. */
void check_entry_release(struct check_entry *entry);
void check_table_release(struct check_table *table);

/* `base` may be NULL. `added` is sorted. Its entries replace their equals, and are held. NULL: out
 * of memory. */
struct check_table *check_table_with(const struct check_table *base,
                                     struct check_entry *const *added, uint32_t added_count);

static inline bool check_rule_parses(const struct schema_rule *rule)
{
    return rule->checks_payload || rule->strategy != SUBJECT_BY_TOPIC;
}

/* The findings of one pass over a batch. */
struct check_findings {
    struct check_use *missing; /* Not in the table, or not with the record's name. Sorted. */
    uint32_t missing_count;
    bool has_too_many;
    struct batch_refusal refusal; /* A missing schema is refused too. */
    struct text reasons;          /* The texts of `refusal`. */
};

struct check_scan {
    struct record_inspector inspector;
    struct check_table *table; /* May be NULL. */
    struct schema_rules rules;
    const char *topic;
    const char *subjects[2]; /* For refusals, if they are in a context: of values, of keys. */
    bool is_on_pool;    /* Otherwise it may run on a thread of the network, with a small stack. */
    bool has_passed;    /* All records so far. */
    uint64_t passed[2]; /* The last id that passed without more checks: values, keys. */
    /* Left for payloads. The inspector has only what the payloads earn, so the pool gets a costly
     * batch. */
    int64_t steps;
    struct text name;
};

/* The inspector only keeps `has_passed` up to date. `table` and `topic` are borrowed. */
void check_scan_init(struct check_scan *scan, struct check_table *table,
                     const struct schema_rules *rules, const char *topic);
void check_scan_done(struct check_scan *scan);

/* Replaces the findings, which begin zeroed. INVALID_RECORD, OUT_OF_MEMORY. */
enum error check_scan_batch(struct check_scan *scan, const struct write_check *check,
                            size_t decompressed_bytes_max, struct check_findings *findings);
void check_findings_done(struct check_findings *findings);

#endif
