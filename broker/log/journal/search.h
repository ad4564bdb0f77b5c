/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the records that a replay needs in the journal's files. The functions block. */
#ifndef BROKER_LOG_JOURNAL_SEARCH_H
#define BROKER_LOG_JOURNAL_SEARCH_H

#include "log/journal/journal.h"

struct found_record {
    uint64_t sequence;
    uint64_t live_from;
    uint32_t file;
    uint32_t position;
    uint32_t body_size;
    uint32_t body_crc;
};

/* The caller sets the first four fields, and zeroes the others. */
struct journal_search {
    struct storage *files;
    const struct journal_mark *mark;
    struct failure *failure;
    uint64_t
        witnessed; /* That record was on stable storage; 0: unknown. The search may raise it. */

    struct found_record *records; /* Sorted by sequence. Their bodies are not checked. */
    size_t record_count;
    uint64_t journal_bytes;
    uint64_t faults;        /* Damaged file headers, and a witnessed record that is missing. */
    bool has_rotten_header; /* It is a record's, and that record may have been the last. */

    uint8_t *bytes; /* Holds file `loaded`, which has `size` bytes. */
    uint32_t loaded;
    size_t size;
};

/* It has the errors of journal_replay. Call journal_search_done after an error too. */
enum error journal_search_run(struct journal_search *search);

/* Reads a whole file into `bytes`. */
enum error journal_search_load(struct journal_search *search, uint32_t index);

void journal_search_done(struct journal_search *search);

#endif
