/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a record meets the conditions of a search, before its line is written. The time
 * is linear in the size of the decoded record. Pure.
 *
 *   text=time out    key=order-42    header=trace=1f    field=customer.id=7    field=total>=20 */
#ifndef FS_SEARCH_H
#define FS_SEARCH_H

#include "fs/formats/schema_set.h"
#include "fs/formats/search_text.h"

enum search_kind { SEARCH_TEXT, SEARCH_KEY, SEARCH_HEADER, SEARCH_FIELD, SEARCH_KINDS };

enum { SEARCH_CONDITIONS_MAX = 8, SEARCH_CONDITION_BYTES_MAX = 4096 };

struct search;

/* Returns a search that every record meets. These five functions are for one thread at a time. */
struct search *search_new(void);
struct search *search_ref(struct search *search);
void search_unref(struct search *search); /* Accepts NULL. */
/* Adds a condition. MALFORMED, with a constant reason. OUT_OF_MEMORY. */
enum error search_add(struct search *search, enum search_kind kind, struct slice condition,
                      const char **ret_reason);
/* Only records from the first time up to, but not including, the second one match. */
void search_limit_times(struct search *search, int64_t from_ms, int64_t to_ms);

/* One thread reuses these buffers from record to record. They begin zeroed. */
struct search_room {
    struct text decoded[2], scratch;
    struct phrase_room phrase;
    uint32_t first; /* This condition ruled the last record out, so it is tried first. */
};

void search_room_done(struct search_room *room);

/* NOT_FOUND: a condition is not met. INVALID_RECORD: none rules the record out, but one cannot be
 * applied to it. PENDING: the cursor wants schemas. OUT_OF_MEMORY. Nothing is decoded if `schemas`
 * is NULL. Any thread. */
enum error search_judge(const struct search *search, struct schema_cursor *schemas,
                        const struct record *record, struct search_room *room);

#endif
