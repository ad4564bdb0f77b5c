/* SPDX-License-Identifier: Apache-2.0 */
/* A condition sees bytes in each form that a view or the page shows: decoded by their schema, as
 * text, as a number of Java's serializers, and in base64. */
#include "fs/formats/search.h"

#include "base/base64.h"
#include "base/byteorder.h"
#include "base/json_walk.h"
#include "base/memory.h"
#include "base/typed_text.h"
#include "fs/formats/search_compare.h"
#include "fs/formats/search_field.h"

struct condition {
    enum search_kind kind;
    struct text given;
    struct slice name, value; /* They lie in `given`. A header's value may be null: any will do. */
    struct phrase phrase;     /* Every equal value has it. */
    struct comparison comparison; /* A field or a header has one. */
    bool may_be_base64;
};

struct search {
    uint32_t references, count;
    bool reads_key, reads_value, has_times;
    int64_t from_ms, to_ms;
    struct condition conditions[SEARCH_CONDITIONS_MAX];
};

/* ---- conditions ---- */

struct search *search_new(void)
{
    struct search *search = memory_new(sizeof *search);
    return search_ref(search);
}

struct search *search_ref(struct search *search)
{
    search->references++;
    return search;
}

void search_unref(struct search *search)
{
    if (search == NULL || --search->references > 0)
        return;
    for (uint32_t i = 0; i < search->count; i++) {
        text_done(&search->conditions[i].given);
        phrase_done(&search->conditions[i].phrase);
    }
    memory_free(search);
}

/* A header's name may have any sign but =, so it is read literally as well as in a comparison. */
static void name_split(struct condition *condition)
{
    struct slice whole = condition->value;
    const uint8_t *sign = memchr(whole.data, '=', whole.size);
    size_t size = sign == NULL ? whole.size : (size_t)(sign - whole.data);
    condition->name = slice_from(whole.data, size);
    condition->value = sign == NULL ? SLICE_NULL : slice_from(sign + 1, whole.size - size - 1);
}

static const char *condition_problem(const struct condition *condition)
{
    size_t names = 1;
    if (condition->kind == SEARCH_TEXT && condition->phrase.folded.size == 0)
        return "the text to search for is empty or blank";
    if (condition->kind == SEARCH_HEADER && condition->given.size == 0)
        return "search for a header as NAME or NAME=VALUE";
    if (condition->kind != SEARCH_FIELD)
        return NULL;
    if (condition->name.size == 0 || slice_is_null(condition->value))
        return "search for a field as PATH=VALUE, such as customer.id=7, or with != < <= > >=";
    const char *problem = comparison_problem(
        &condition->comparison, slice_from(condition->given.bytes, condition->given.size));
    if (problem != NULL)
        return problem;
    for (size_t i = 0; i < condition->name.size; i++)
        names += condition->name.data[i] == '.' || condition->name.data[i] == '[';
    _Static_assert(FIELD_PATH_NAMES_MAX == 32, "the reason names it");
    return names > FIELD_PATH_NAMES_MAX ? "the path of a field has at most 32 names" : NULL;
}

/* Numbers have several spellings, so a field's value is certain only up to its first point. */
static struct slice certain_words(const struct condition *condition)
{
    struct slice words =
        condition->comparison.is_quoted ? condition->comparison.text : condition->value;
    for (size_t i = 0; condition->kind == SEARCH_FIELD && i < words.size; i++) {
        if (words.data[i] == '.' || byte_is_json_mark(words.data[i]))
            words.size = i;
    }
    return words;
}

/* A short word would be found in the base64 of any large value by chance. */
static bool may_be_base64(const char *text, size_t size)
{
    enum { TELLING_BYTES = 8 };
    return (size >= TELLING_BYTES || (size > 0 && size % 4 == 0 && text[size - 1] == '=')) &&
           strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=") ==
               size;
}

enum error search_add(struct search *search, enum search_kind kind, struct slice condition,
                      const char **ret_reason)
{
    _Static_assert(SEARCH_CONDITIONS_MAX == 8 && SEARCH_CONDITION_BYTES_MAX == 4096,
                   "the reason names them");
    if (search->count == SEARCH_CONDITIONS_MAX || condition.size > SEARCH_CONDITION_BYTES_MAX) {
        *ret_reason = "a search has at most 8 conditions of 4096 bytes each";
        return ERROR_MALFORMED;
    }
    struct condition *added = &search->conditions[search->count++];
    added->kind = kind;
    text_add_bytes(&added->given, condition.data, condition.size);
    if (added->given.failed)
        return ERROR_OUT_OF_MEMORY;
    added->value =
        condition.size == 0 ? SLICE_EMPTY : slice_from(added->given.bytes, condition.size);
    if (kind == SEARCH_HEADER || kind == SEARCH_FIELD)
        added->comparison = comparison_parse(added->value);
    if (kind == SEARCH_HEADER) {
        /* A name such as List<String> is no comparison, and is read only literally. */
        if (added->comparison.relation != 0 && added->comparison.text.size > 0 &&
            comparison_problem(&added->comparison, added->value) != NULL)
            added->comparison.relation = 0;
        name_split(added);
    } else if (kind == SEARCH_FIELD) {
        added->name = added->comparison.name;
        added->value = added->comparison.value;
    }
    search->reads_key |= kind == SEARCH_TEXT || kind == SEARCH_KEY;
    search->reads_value |= kind == SEARCH_TEXT || kind == SEARCH_FIELD;
    added->may_be_base64 = may_be_base64(added->given.bytes, added->given.size);
    if (!phrase_init(&added->phrase, certain_words(added)))
        return ERROR_OUT_OF_MEMORY;
    *ret_reason = condition_problem(added);
    return *ret_reason == NULL ? ERROR_NONE : ERROR_MALFORMED;
}

void search_limit_times(struct search *search, int64_t from_ms, int64_t to_ms)
{
    search->has_times = true;
    search->from_ms = from_ms;
    search->to_ms = to_ms;
}

/* ---- the forms of bytes ---- */

/* No text begins as these Longs and Integers do. The page's record.js has the same rule. */
static bool is_number(struct slice bytes)
{
    if (bytes.size == sizeof(int32_t))
        return bytes.data[0] == 0;
    return bytes.size == sizeof(int64_t) &&
           (bytes.data[0] == 0xff || (bytes.data[0] < ' ' && !byte_is_blank(bytes.data[0])));
}

static void number_add(struct slice bytes, struct text *out)
{
    text_add_number(out, bytes.size == sizeof(int32_t) ? (int64_t)load_be32(bytes.data)
                                                       : (int64_t)load_be64(bytes.data));
}

static struct slice number_of(struct slice bytes, struct text *scratch)
{
    scratch->size = 0;
    number_add(bytes, scratch);
    return slice_from(scratch->bytes, scratch->size);
}

static struct slice base64_of(struct slice bytes, struct text *scratch)
{
    scratch->size = 0;
    char *out = text_room(scratch, BASE64_TEXT_BYTES(bytes.size));
    return out == NULL ? SLICE_EMPTY : slice_of(base64_encode(bytes, out));
}

static bool bytes_equal(struct slice bytes, struct slice wanted, struct text *scratch)
{
    return slice_equals(bytes, wanted) ||
           (is_number(bytes) && slice_equals(number_of(bytes, scratch), wanted)) ||
           (bytes.size > 0 && wanted.size == BASE64_TEXT_BYTES(bytes.size) - 1 &&
            !text_is_utf8(bytes) && slice_equals(base64_of(bytes, scratch), wanted));
}

static bool base64_has(struct slice bytes, const struct condition *condition, struct text *scratch)
{
    if (!condition->may_be_base64 || bytes.size == 0 || (bytes.data[0] != 0 && text_is_utf8(bytes)))
        return false;
    struct slice text = base64_of(bytes, scratch);
    return memmem(text.data, text.size, condition->value.data, condition->value.size) != NULL;
}

static bool bytes_have(struct slice bytes, const struct condition *condition,
                       struct search_room *room)
{
    return phrase_is_in(&condition->phrase, bytes, &room->phrase) ||
           (is_number(bytes) &&
            phrase_is_in(&condition->phrase, number_of(bytes, &room->scratch), &room->phrase)) ||
           base64_has(bytes, condition, &room->scratch);
}

/* A key or a value. */
struct part {
    struct slice bytes;
    bool is_undecoded; /* It names a schema that is missing, forbidden or does not fit. */
};

/* Bytes that their schema does not decode are searched as they are. */
static enum error part_decode(struct schema_cursor *schemas, const struct record *record,
                              bool is_key, struct text *out, struct part *part)
{
    struct schema_tag tag;
    struct schema_datum datum;
    struct schema_found found;
    struct schema_problem problem;
    if (!claim_read(record, is_key, &tag, &datum))
        return ERROR_NONE;
    out->size = 0;
    part->is_undecoded = !claim_is_doubtful(&tag) || !is_number(part->bytes);
    enum error error = schema_set_find(schemas, &tag, is_key, record->offset, &found, &problem);
    if (error != ERROR_NONE || schemas->wanted_count > 0)
        return error == ERROR_OUT_OF_MEMORY ? error : ERROR_NONE;
    error = schema_decode(found.schema, datum, out, &problem);
    if (error == ERROR_NONE)
        *part = (struct part){.bytes = slice_from(out->bytes, out->size)};
    return error == ERROR_OUT_OF_MEMORY || out->failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

/* ---- judging ---- */

/* A header is searched as the line "NAME: VALUE". */
static bool headers_have(struct slice headers, const struct condition *condition,
                         struct search_room *room)
{
    struct slice name, value;
    struct text *line = &room->scratch;
    while (record_header_next(&headers, &name, &value)) {
        line->size = 0;
        text_add_bytes(line, name.data, name.size);
        text_add_bytes(line, ":", 1);
        if (is_number(value))
            number_add(value, line);
        else if (value.size > 0)
            text_add_bytes(line, value.data, value.size);
        if (phrase_is_in(&condition->phrase, slice_from(line->bytes, line->size), &room->phrase) ||
            base64_has(value, condition, line))
            return true;
    }
    return false;
}

static enum match header_compare(struct slice value, const struct comparison *comparison,
                                 struct text *scratch)
{
    if (!comparison_is_order(comparison))
        return bytes_equal(value, comparison->text, scratch) ? MATCH_YES : MATCH_NO;
    if (slice_is_null(value))
        return MATCH_NO;
    return comparison_order(comparison, is_number(value) ? number_of(value, scratch) : value, true);
}

static enum match headers_match(struct slice headers, const struct condition *condition,
                                struct text *scratch)
{
    const struct comparison *comparison = &condition->comparison;
    struct slice name, value, compared = typed_trim(comparison->name);
    enum match best = MATCH_NO;
    bool is_there = false;
    while (record_header_next(&headers, &name, &value)) {
        if (slice_equals(name, condition->name) &&
            (slice_is_null(condition->value) || bytes_equal(value, condition->value, scratch)))
            return MATCH_YES;
        if (comparison->relation == 0 || !slice_equals(name, compared))
            continue;
        enum match match = header_compare(value, comparison, scratch);
        best = match > best ? match : best;
        is_there = true;
    }
    if (comparison->relation == RELATION_UNEQUAL)
        return is_there && best == MATCH_NO ? MATCH_YES : MATCH_NO;
    return best;
}

/* The plain keys 1.0 and 1 differ, so only objects, arrays and decoded keys count as JSON. */
static bool key_equals(struct slice stored, struct slice shown, struct slice wanted,
                       struct text *scratch)
{
    bool is_decoded = shown.data != stored.data;
    if (is_decoded ? slice_equals(stored, wanted) : bytes_equal(stored, wanted, scratch))
        return true;
    return (is_decoded || (shown.size > 0 && (shown.data[0] == '{' || shown.data[0] == '['))) &&
           field_has_value(shown, SLICE_EMPTY, wanted, scratch);
}

struct field_trial {
    const struct comparison *comparison;
    bool is_unclear;
};

static bool is_equal(void *context, struct slice value, bool is_string)
{
    const struct field_trial *trial = context;
    return comparison_equals(trial->comparison, value, is_string);
}

static bool is_in_order(void *context, struct slice value, bool is_string)
{
    struct field_trial *trial = context;
    if (!is_string && (value.data[0] == '[' || slice_equals_text(value, "null")))
        return false;
    enum match match = comparison_order(trial->comparison, value, is_string);
    trial->is_unclear |= match == MATCH_UNCLEAR;
    return match == MATCH_YES;
}

static bool is_anything(void *context, struct slice value, bool is_string)
{
    (void)context;
    (void)value;
    (void)is_string;
    return true;
}

static bool field_equals(struct slice json, const struct condition *condition,
                         struct search_room *room)
{
    const struct comparison *comparison = &condition->comparison;
    struct field_trial trial = {.comparison = comparison};
    if (comparison->is_number ? !numeral_is_in(&comparison->number, json)
                              : !phrase_is_in(&condition->phrase, json, &room->phrase))
        return false;
    return field_has_value(json, condition->name, condition->value, &room->scratch) ||
           ((comparison->is_number || comparison->is_quoted) &&
            field_passes(json, condition->name, is_equal, &trial, &room->scratch));
}

static enum match match_of(bool is_met, bool is_unclear)
{
    if (is_met)
        return MATCH_YES;
    return is_unclear ? MATCH_UNCLEAR : MATCH_NO;
}

static enum match field_match(struct slice json, const struct condition *condition,
                              struct search_room *room)
{
    struct field_trial trial = {.comparison = &condition->comparison};
    bool is_met;
    if (condition->comparison.relation == RELATION_EQUAL)
        is_met = field_equals(json, condition, room);
    else if (condition->comparison.relation == RELATION_UNEQUAL)
        is_met = !field_equals(json, condition, room) &&
                 field_passes(json, condition->name, is_anything, NULL, &room->scratch);
    else
        is_met = field_passes(json, condition->name, is_in_order, &trial, &room->scratch);
    return match_of(is_met, trial.is_unclear || (json.size > 0 && !field_may_be_in(json)));
}

static enum match condition_match(const struct condition *condition, const struct record *record,
                                  const struct part *key, const struct part *value,
                                  struct search_room *room)
{
    switch (condition->kind) {
    case SEARCH_KEY:
        return match_of(key_equals(record->key, key->bytes, condition->value, &room->scratch),
                        key->is_undecoded);
    case SEARCH_HEADER:
        return record->header_count == 0
                   ? MATCH_NO
                   : headers_match(record->headers, condition, &room->scratch);
    case SEARCH_FIELD:
        return field_match(value->bytes, condition, room);
    default:
        return match_of(
            bytes_have(value->bytes, condition, room) || bytes_have(key->bytes, condition, room) ||
                (record->header_count > 0 && headers_have(record->headers, condition, room)),
            key->is_undecoded || value->is_undecoded);
    }
}

static enum error conditions_judge(const struct search *search, const struct record *record,
                                   const struct part *key, const struct part *value,
                                   struct search_room *room)
{
    bool is_unclear = false;
    for (uint32_t tried = 0; tried < search->count; tried++, room->first++) {
        if (room->first >= search->count)
            room->first = 0;
        enum match match =
            condition_match(&search->conditions[room->first], record, key, value, room);
        if (match == MATCH_NO)
            return ERROR_NOT_FOUND;
        is_unclear |= match == MATCH_UNCLEAR;
    }
    return is_unclear ? ERROR_INVALID_RECORD : ERROR_NONE;
}

enum error search_judge(const struct search *search, struct schema_cursor *schemas,
                        const struct record *record, struct search_room *room)
{
    enum error error = ERROR_NONE;
    struct part key = {.bytes = record->key}, value = {.bytes = record->value};
    if (search->has_times &&
        (record->timestamp < search->from_ms || record->timestamp >= search->to_ms))
        return ERROR_NOT_FOUND;
    if (schemas != NULL) {
        if (search->reads_key)
            error = part_decode(schemas, record, true, &room->decoded[true], &key);
        if (error == ERROR_NONE && search->reads_value)
            error = part_decode(schemas, record, false, &room->decoded[false], &value);
        if (schemas->wanted_count > 0)
            return ERROR_PENDING;
    }
    if (error == ERROR_NONE)
        error = conditions_judge(search, record, &key, &value, room);
    bool has_failed = room->scratch.failed || room->phrase.folded.failed ||
                      room->phrase.unescaped[0].failed || room->phrase.unescaped[1].failed;
    return has_failed ? ERROR_OUT_OF_MEMORY : error;
}

void search_room_done(struct search_room *room)
{
    for (size_t i = 0; i < 2; i++) {
        text_done(&room->decoded[i]);
        text_done(&room->phrase.unescaped[i]);
    }
    text_done(&room->phrase.folded);
    text_done(&room->scratch);
}
