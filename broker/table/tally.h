/* SPDX-License-Identifier: Apache-2.0 */
/* Counts, for each field of some JSON values, how many of them each type of column could hold.
 * Pure. */
#ifndef BROKER_TABLE_TALLY_H
#define BROKER_TABLE_TALLY_H

#include "base/table.h"
#include "schema/jvalue.h"

/* Among the times and among the numbers, the earlier one wins a tie. */
enum guess {
    GUESS_DATE,
    GUESS_LOCAL_TIMESTAMP,
    GUESS_TIMESTAMP,
    GUESS_TIMESTAMP_MS,
    GUESS_TIME,
    GUESS_INTEGER,
    GUESS_DOUBLE,
    GUESS_DECIMAL,
    GUESS_BOOLEAN,
    GUESS_TEXT,
    GUESS_LIST,
    GUESS_STRUCT,
    GUESS_ANY,
    GUESS_NULL,
    GUESSES
};

struct tally {
    struct slice name; /* The elements of a list have the list's name. */
    uint64_t count;    /* It leaves out nulls. */
    uint64_t votes[GUESSES];
    unsigned types; /* The bits of enum json_type_bit. */
    int32_t whole_digits, scale;
    bool is_amount;       /* A value is a number, or has a point. Other digits may be an id. */
    bool is_padded;       /* A number is written like 12.50, which no printer of doubles does. */
    bool is_time_of_day;  /* A value cannot be a score or a pair of numbers. */
    bool has_too_many;    /* Some fields were not counted. */
    struct tally *fields; /* In the order in which they were first seen. */
    struct tally *element;
    UT_hash_handle hh;
};

struct tallies {
    struct tally root;
    struct arena arena;
    uint32_t nested_count;
    bool has_envelope; /* Some values come from Connect's JsonConverter. */
    bool failed;
};

void tallies_init(struct tallies *tallies);
void tallies_done(struct tallies *tallies);
void tallies_add(struct tallies *tallies, const struct jvalue *value);

/* Returns NULL if the field was not seen. Accepts NULL. */
const struct tally *tally_field(const struct tally *tally, struct slice name);

/* Whether the type holds nine of ten values. */
static inline bool tally_mostly_fits(const struct tally *tally, enum guess guess)
{
    return 10 * tally->votes[guess] >= 9 * tally->count;
}

/* Returns the most useful of the types that mostly fit. Accepts NULL. */
enum guess tally_guess(const struct tally *tally);

#endif
