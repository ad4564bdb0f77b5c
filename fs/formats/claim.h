/* SPDX-License-Identifier: Apache-2.0 */
/* A claim is the tag by which a key or value names its schema. It is doubtful if the bytes could
 * also be a number, a UUID or a windowed key of Kafka Streams:
 *
 *   00 00 00 00 01 80 86 01     the Long 25200129, or the id 1 and the Avro number 8576
 *
 * One record cannot decide that, so a doubtful claim needs the evidence of its topic. Pure. */
#ifndef FS_CLAIM_H
#define FS_CLAIM_H

#include "schema/envelope.h"

/* False: the key or value is null, or names no schema. A doubtful claim differs from its tag, and
 * between keys and values, so it gets answers of its own. */
bool claim_read(const struct record *record, bool is_key, struct schema_tag *ret_claim,
                struct schema_datum *ret_datum);

static inline bool claim_is_doubtful(const struct schema_tag *claim)
{
    return claim->id > 0 ? claim->guid.bytes[0] != 0 : claim->id < 0 && !uuid_is_zero(&claim->guid);
}

bool claim_is_doubtful_key(const struct schema_tag *claim);
struct schema_tag claim_tag(const struct schema_tag *claim);

enum claim_verdict { CLAIM_ACCEPTED, CLAIM_DOUBTED, CLAIM_FORBIDDEN };

/* The reason for a row or a line that keeps its bytes. */
const char *claim_reason(enum claim_verdict verdict, bool is_key);

/* How close a subject is to the keys or the values of a topic. */
enum kinship {
    KIN_NONE,       /* There is no subject. */
    KIN_OTHER_SIDE, /* X-value for a key, or X-key for a value. */
    KIN_STRANGER,
    KIN_NAMESAKE, /* TOPIC-RECORD, or the subject of `orders` for `eu.orders` or `orders-dlq`. */
    KIN_OWN,
};

/* The subject is given without its context. */
enum kinship kinship_of(struct slice subject, const char *topic, bool is_key);

enum { EVIDENCE_WORDS = 16 };

/* The findings about one doubtful claim. Set the first two fields, and zero the rest. */
struct evidence {
    struct schema_tag claim;
    struct schema *schema;
    enum kinship kinship;          /* The closest subject that has the schema. */
    bool has_sure_use;             /* The same side names the schema without a doubt. */
    bool has_misfit;               /* Some bytes with this claim are no datum of the schema. */
    bool has_other_numbers;        /* The side has such bytes with another id, or with none. */
    uint64_t fits[EVIDENCE_WORDS]; /* A bit for the hash of each datum that fits. */
};

/* Takes one record of the sample. It recurses. OUT_OF_MEMORY. */
enum error evidence_add(struct evidence *evidence, const struct record *record);

/* `borrows` says for the topic's values and keys whether they surely name a schema that the topic's
 * own subject lacks. Copies do, and so do topics whose subjects are named by record. */
enum claim_verdict evidence_judge(const struct evidence *evidence, const bool borrows[2]);

#endif
