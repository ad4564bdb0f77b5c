/* SPDX-License-Identifier: Apache-2.0 */
/* The rule that tells a schema's id from bytes that only look like one. */
#include "fs/formats/claim.h"

#include "base/crc32c.h"

enum {
    INTEGER_BYTES = 4,
    LONG_BYTES = 8,
    /* No more consecutive numbers end in a byte that can end a varint or a string. */
    CHANCE_FITS_MAX = 128,
};

/* ---- claims ---- */

/* Milliseconds up to the year 2109. */
static bool is_time(const uint8_t *bytes)
{
    return bytes[0] == 0 && bytes[1] == 0 && bytes[2] < 4;
}

/* Streams puts a time behind the key, and then perhaps a sequence number or a second time. */
static bool is_windowed(struct slice bytes, size_t key_size)
{
    size_t rest = bytes.size - key_size - LONG_BYTES;
    return (rest == 0 || rest == INTEGER_BYTES || rest == LONG_BYTES) &&
           is_time(bytes.data + key_size);
}

static bool is_uuid(struct slice bytes)
{
    return bytes.size == UUID_BYTES && bytes.data[6] >= 0x10 && bytes.data[6] < 0x90 &&
           bytes.data[8] >> 6 == 2;
}

static bool may_be_number(struct slice bytes)
{
    return bytes.size == LONG_BYTES || bytes.size == INTEGER_BYTES || is_uuid(bytes) ||
           is_windowed(bytes, LONG_BYTES) || is_windowed(bytes, INTEGER_BYTES);
}

/* A doubt is noted in the field that the tag does not use. */
bool claim_read(const struct record *record, bool is_key, struct schema_tag *ret_claim,
                struct schema_datum *ret_datum)
{
    struct slice bytes = is_key ? record->key : record->value;
    /* Ids begin at 1, and a small number of 8 bytes would look like the id 0. */
    if (slice_is_null(bytes) || !schema_envelope_read(record, is_key, ret_claim, ret_datum) ||
        (ret_claim->id <= 0 && uuid_is_zero(&ret_claim->guid)))
        return false;
    if (!may_be_number(bytes))
        return true;
    if (ret_claim->id > 0)
        ret_claim->guid.bytes[0] = is_key ? 2 : 1;
    else if (bytes.data[0] == 0) /* Streams passes the input's headers on to a count. */
        ret_claim->id = is_key ? -2 : -1;
    return true;
}

bool claim_is_doubtful_key(const struct schema_tag *claim)
{
    return claim->id > 0 ? claim->guid.bytes[0] == 2 : claim->id == -2;
}

struct schema_tag claim_tag(const struct schema_tag *claim)
{
    if (!claim_is_doubtful(claim))
        return *claim;
    return claim->id > 0 ? (struct schema_tag){.id = claim->id}
                         : (struct schema_tag){.guid = claim->guid};
}

#define DOUBT_REASON(side)                                                                         \
    "the bytes may be a number that only seems to name a schema: if they have one, register it "   \
    "under this topic's subject, TOPIC-" side

const char *claim_reason(enum claim_verdict verdict, bool is_key)
{
    if (verdict == CLAIM_FORBIDDEN)
        return "no access rule lets this user read its schema: that needs DESCRIBE on the schema's "
               "topic or on the cluster";
    return is_key ? DOUBT_REASON("key") : DOUBT_REASON("value");
}

/* ---- subjects ---- */

static bool ending_cut(struct slice *subject, bool is_key)
{
    struct slice ending = slice_of(is_key ? "-key" : "-value");
    if (subject->size <= ending.size ||
        memcmp(subject->data + subject->size - ending.size, ending.data, ending.size) != 0)
        return false;
    subject->size -= ending.size;
    return true;
}

static bool has_words(const char *topic, struct slice words)
{
    for (size_t at = 0, size = strlen(topic); at + words.size <= size; at++) {
        /* strchr also finds the NUL at the end of the name. */
        if (memcmp(topic + at, words.data, words.size) == 0 &&
            (at == 0 || strchr("._-", topic[at - 1]) != NULL) &&
            strchr("._-", topic[at + words.size]) != NULL)
            return true;
    }
    return false;
}

enum kinship kinship_of(struct slice subject, const char *topic, bool is_key)
{
    size_t size = strlen(topic);
    if (ending_cut(&subject, !is_key))
        return KIN_OTHER_SIDE;
    if (ending_cut(&subject, is_key))
        return slice_equals_text(subject, topic) ? KIN_OWN
               : has_words(topic, subject)       ? KIN_NAMESAKE
                                                 : KIN_STRANGER;
    bool is_prefixed =
        subject.size > size && memcmp(subject.data, topic, size) == 0 && subject.data[size] == '-';
    return is_prefixed ? KIN_NAMESAKE : KIN_STRANGER;
}

/* ---- evidence ---- */

static enum error datum_try(const struct schema *schema, struct schema_datum datum)
{
    struct schema_problem problem;
    struct text json = {0};
    enum error error = schema_decode(schema, datum, &json, &problem);
    text_done(&json);
    return error;
}

static enum error fit_add(struct evidence *evidence, struct schema_datum datum)
{
    uint8_t noise[3 * LONG_BYTES];
    uint32_t bit = crc32c(0, datum.bytes.data, datum.bytes.size) % (EVIDENCE_WORDS * 64);
    enum error error = datum_try(evidence->schema, datum);
    if (error != ERROR_NONE) {
        evidence->has_misfit = true;
        return error;
    }
    /* A fit says nothing if the schema takes any bytes, as "bytes" and "fixed" do. */
    memset(noise, 0xff, sizeof noise);
    datum.bytes.data = noise;
    error = datum_try(evidence->schema, datum);
    if (error != ERROR_NONE)
        evidence->fits[bit / 64] |= UINT64_C(1) << bit % 64;
    return error;
}

enum error evidence_add(struct evidence *evidence, const struct record *record)
{
    struct schema_tag claim, tag = claim_tag(&evidence->claim);
    struct schema_datum datum;
    bool is_key = claim_is_doubtful_key(&evidence->claim);
    struct slice bytes = is_key ? record->key : record->value;
    bool has_claim = claim_read(record, is_key, &claim, &datum);
    if (has_claim && memcmp(&claim, &evidence->claim, sizeof claim) == 0)
        return fit_add(evidence, datum) == ERROR_OUT_OF_MEMORY ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    evidence->has_sure_use |= has_claim && memcmp(&claim, &tag, sizeof claim) == 0;
    evidence->has_other_numbers |= may_be_number(bytes) && bytes.data[0] == 0;
    return ERROR_NONE;
}

enum claim_verdict evidence_judge(const struct evidence *evidence, const bool borrows[2])
{
    bool is_key = claim_is_doubtful_key(&evidence->claim);
    int fits = 0;
    if (evidence->kinship == KIN_OWN)
        return CLAIM_ACCEPTED;
    if (evidence->has_misfit)
        return CLAIM_DOUBTED;
    if (evidence->has_sure_use || borrows[is_key])
        return CLAIM_ACCEPTED;
    for (size_t i = 0; i < EVIDENCE_WORDS; i++)
        fits += __builtin_popcountll(evidence->fits[i]);
    bool is_likely = evidence->kinship == KIN_NAMESAKE ||
                     (evidence->kinship == KIN_STRANGER && borrows[!is_key]);
    return fits > CHANCE_FITS_MAX || (is_likely && fits > 0 && !evidence->has_other_numbers)
               ? CLAIM_ACCEPTED
               : CLAIM_DOUBTED;
}
