/* SPDX-License-Identifier: Apache-2.0 */
/* Each value votes for all types that could hold it. */
#include "table/tally.h"

#include "schema/json/node.h"
#include "schema/number.h"
#include "table/layout.h"
#include "table/logical.h"
#include "table/moment.h"

#include <ctype.h>

enum { TOP_FIELDS_MAX = 2000, FIELDS_MAX = 500, NESTED_MAX = 10000 };

/* Seconds since 1970, in the years 1800, 1973 and 2100. */
#define FIRST_LIKELY_DATE (-5364662400)
#define FIRST_LIKELY_COUNT 1e8
#define LAST_LIKELY_COUNT 4102444800.0

void tallies_init(struct tallies *tallies)
{
    *tallies = (struct tallies){.root.name = SLICE_EMPTY};
    arena_init(&tallies->arena, SIZE_MAX / 2); /* The limits on fields and names bound it. */
}

static void tally_done(struct tally *tally)
{
    if (tally->element != NULL)
        tally_done(tally->element);
    for (struct tally *field = tally->fields; field != NULL; field = field->hh.next)
        tally_done(field);
    HASH_CLEAR(hh, tally->fields);
}

void tallies_done(struct tallies *tallies)
{
    tally_done(&tallies->root);
    arena_done(&tallies->arena);
}

static struct tally *field_find(const struct tally *tally, struct slice name)
{
    struct tally *field;
    HASH_FIND(hh, tally->fields, name.data, (unsigned)name.size, field);
    return field;
}

const struct tally *tally_field(const struct tally *tally, struct slice name)
{
    return tally == NULL ? NULL : field_find(tally, name);
}

/* NULL: a limit is reached, or memory was refused. The top fields have a limit of their own, so
 * that nested ones never push them out. */
static struct tally *child_new(struct tallies *tallies, struct tally *parent, struct slice name,
                               int depth)
{
    bool is_full = depth == 0 ? HASH_COUNT(parent->fields) >= TOP_FIELDS_MAX
                              : HASH_COUNT(parent->fields) >= FIELDS_MAX ||
                                    tallies->nested_count >= NESTED_MAX;
    if (is_full || depth >= SHAPE_DEPTH_MAX || name.size > LAYOUT_NAME_BYTES_MAX ||
        memchr(name.data, '\0', name.size) != NULL) {
        parent->has_too_many = true;
        return NULL;
    }
    struct tally *child = arena_allocate(&tallies->arena, sizeof *child + name.size + 1);
    tallies->failed |= child == NULL;
    tallies->nested_count += depth > 0;
    if (child != NULL)
        child->name = slice_from(memcpy(child + 1, name.data, name.size), name.size);
    return child;
}

static struct tally *field_of(struct tallies *tallies, struct tally *parent, struct slice name,
                              int depth)
{
    if (slice_is_null(name))
        return NULL;
    struct tally *field = field_find(parent, name);
    if (field != NULL || (field = child_new(tallies, parent, name, depth)) == NULL)
        return field;
    HASH_ADD_KEYPTR(hh, parent->fields, field->name.data, (unsigned)name.size, field);
    tallies->failed |= field->hh.tbl == NULL;
    return field->hh.tbl == NULL ? NULL : field;
}

static struct tally *element_of(struct tallies *tallies, struct tally *list, int depth)
{
    if (list->element == NULL)
        list->element = child_new(tallies, list, list->name, depth);
    return list->element;
}

/* ---- votes ---- */

static void vote_time(struct tally *tally, enum column_kind kind)
{
    tally->votes[GUESS_DATE] += kind == COLUMN_DATE;
    tally->votes[GUESS_LOCAL_TIMESTAMP] += kind == COLUMN_DATE || kind == COLUMN_LOCAL_TIMESTAMP;
    tally->votes[GUESS_TIMESTAMP] += column_is_time(kind) && kind != COLUMN_TIME;
    tally->votes[GUESS_TIME] += kind == COLUMN_TIME;
}

static void vote_decimal(struct tally *tally, int64_t whole_digits, int64_t scale)
{
    if (whole_digits > DECIMAL_DIGITS_MAX || scale > 2 * DECIMAL_DIGITS_MAX)
        return;
    tally->votes[GUESS_DECIMAL]++;
    if (whole_digits > tally->whole_digits)
        tally->whole_digits = (int32_t)whole_digits;
    if (scale > tally->scale)
        tally->scale = (int32_t)scale;
}

static void vote_number(struct tally *tally, struct slice text)
{
    struct number number;
    __int128_t integer;
    double real;
    (void)number_parse(text, &number);
    bool is_kept = number_to_real(text, false, &real) == NUMBER_KEPT;
    bool is_integer =
        number.is_plain && number_to_integer(text, &integer) && integer == (int64_t)integer;
    tally->types |= number.is_plain ? TYPE_INTEGER : TYPE_NUMBER;
    tally->is_amount = true;
    tally->is_padded |= number.scale > 1 && number.scale > -number.exponent &&
                        strpbrk((const char *)text.data, "eE") == NULL;
    tally->votes[GUESS_INTEGER] += is_integer;
    tally->votes[GUESS_DOUBLE] += is_kept;
    vote_decimal(tally, (int64_t)number.count + number.exponent, number.scale);
    tally->votes[GUESS_TIMESTAMP] +=
        moment_has_nine_decimals(text) && real >= FIRST_LIKELY_COUNT && real < LAST_LIKELY_COUNT;
    tally->votes[GUESS_TIMESTAMP_MS] +=
        is_integer && real >= 1000 * FIRST_LIKELY_COUNT && real < 1000 * LAST_LIKELY_COUNT;
}

static void vote_string(struct tally *tally, struct slice text)
{
    struct number number;
    struct moment moment = moment_of_text(text);
    tally->types |= TYPE_STRING;
    tally->votes[GUESS_TEXT]++;
    vote_time(tally, moment.kind);
    tally->is_time_of_day |= moment.kind == COLUMN_TIME && text.size > strlen("10:30");
    tally->votes[GUESS_DOUBLE] += slice_equals_text(text, "NaN") ||
                                  slice_equals_text(text, "Infinity") ||
                                  slice_equals_text(text, "-Infinity");
    /* Telephone numbers and postal codes begin with a plus or a zero. */
    if (!number_parse(text, &number) || text.data[0] == '+' ||
        (text.data[0] == '0' && isdigit(text.data[1])))
        return;
    tally->is_amount |= memchr(text.data, '.', text.size) != NULL &&
                        strcasestr((const char *)tally->name.data, "version") == NULL;
    vote_decimal(tally, (int64_t)number.count + number.exponent, number.scale);
}

static void vote_array(struct tally *tally, const struct jvalue *array)
{
    struct moment date = moment_of_array(array, false), time = moment_of_array(array, true);
    tally->types |= TYPE_ARRAY;
    tally->votes[GUESS_LIST]++;
    if (date.time.seconds >= FIRST_LIKELY_DATE)
        vote_time(tally, date.kind);
    vote_time(tally, time.kind);
    tally->is_time_of_day |= time.time.nanoseconds >= 1000000;
}

static void count_value(struct tallies *tallies, struct tally *tally, const struct jvalue *value,
                        int depth)
{
    if (tally == NULL || jvalue_is(value, JVALUE_NULL))
        return;
    tally->count++;
    tally->types |= jvalue_is_boolean(value)          ? TYPE_BOOLEAN
                    : jvalue_is(value, JVALUE_OBJECT) ? TYPE_OBJECT
                                                      : 0;
    if (jvalue_is(value, JVALUE_NUMBER))
        vote_number(tally, jvalue_number(value));
    else if (jvalue_is(value, JVALUE_STRING))
        vote_string(tally, jvalue_string(value));
    else if (jvalue_is(value, JVALUE_ARRAY))
        vote_array(tally, value);
    else
        tally->votes[jvalue_is_boolean(value) ? GUESS_BOOLEAN : GUESS_STRUCT]++;
    for (size_t i = 0; i < jvalue_length(value); i++)
        count_value(tallies, element_of(tallies, tally, depth), jvalue_at(value, i), depth + 1);
    for (size_t i = 0; i < jvalue_member_count(value); i++) {
        struct jvalue_member member = jvalue_member(value, i);
        count_value(tallies, field_of(tallies, tally, member.name, depth), member.value, depth + 1);
    }
}

static void vote_logical(struct tally *tally, const struct shape *shape)
{
    vote_time(tally, shape->type.kind);
    if (shape->type.kind != COLUMN_DECIMAL) {
        tally->types |= shape->type.plain == COLUMN_STRING ? TYPE_STRING : TYPE_INTEGER;
        return;
    }
    struct column_type type = column_type_widen(shape->type, shape->type);
    tally->types |= shape->spelling == SPELLED_IN_PARTS ? TYPE_OBJECT : TYPE_STRING | TYPE_NUMBER;
    vote_decimal(tally, type.precision - type.scale, type.scale);
}

/* A Connect schema votes in place of its value, so a field that is null gets its type too. */
static void count_declared(struct tallies *tallies, struct tally *tally,
                           const struct jvalue *schema, int depth)
{
    const char *type = jvalue_text(jvalue_get(schema, "type"));
    const struct jvalue *fields = jvalue_get(schema, "fields");
    struct shape shape = {0};
    if (tally == NULL || type == NULL)
        return;
    tally->count++;
    tally->is_amount = tally->is_time_of_day = true;
    if (logical_of_connect(jvalue_string(jvalue_get(schema, "name")),
                           jvalue_get(schema, "parameters"), &shape)) {
        vote_logical(tally, &shape);
        return;
    }
    if (strncmp(type, "int", strlen("int")) == 0)
        vote_number(tally, slice_of("0"));
    tally->votes[GUESS_DOUBLE] += strcmp(type, "float") == 0 || strcmp(type, "double") == 0;
    tally->votes[GUESS_BOOLEAN] += strcmp(type, "boolean") == 0;
    tally->votes[GUESS_TEXT] += strcmp(type, "string") == 0 || strcmp(type, "bytes") == 0;
    tally->votes[GUESS_STRUCT] += strcmp(type, "struct") == 0;
    if (strcmp(type, "array") == 0) {
        tally->votes[GUESS_LIST]++;
        count_declared(tallies, element_of(tallies, tally, depth), jvalue_get(schema, "items"),
                       depth + 1);
    }
    for (size_t i = 0; i < jvalue_length(fields); i++) {
        const struct jvalue *field = jvalue_at(fields, i);
        count_declared(tallies,
                       field_of(tallies, tally, jvalue_string(jvalue_get(field, "field")), depth),
                       field, depth + 1);
    }
}

void tallies_add(struct tallies *tallies, const struct jvalue *value)
{
    const struct jvalue *schema = logical_envelope_schema(value);
    if (schema == NULL) {
        count_value(tallies, &tallies->root, value, 0);
        return;
    }
    tallies->has_envelope = true;
    tallies->root.count++;
    tallies->root.votes[GUESS_STRUCT]++;
    count_declared(tallies, field_of(tallies, &tallies->root, slice_of("payload"), 0), schema, 1);
}

/* ---- the verdict ---- */

static bool is_named_like_time(struct slice name)
{
    static const char *const ends[] = {"_at",   "At",   "_ts",  "time",    "Time",    "stamp",
                                       "Stamp", "date", "Date", "created", "updated", "modified"};
    for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++) {
        if (slice_ends_with(name, ends[i]))
            return true;
    }
    return slice_equals_text(name, "ts") || slice_equals_text(name, "at");
}

/* Names such as "1041" or "2026-08-23" are data, and later records have others. */
static bool has_names_of_fields(const struct tally *tally)
{
    for (const struct tally *field = tally->fields; field != NULL; field = field->hh.next) {
        if (!isdigit(field->name.data[0]))
            return true;
    }
    return false;
}

static bool is_plausible(const struct tally *tally, enum guess guess)
{
    switch (guess) {
    case GUESS_TIMESTAMP_MS:
        return is_named_like_time(tally->name);
    case GUESS_TIME:
        return tally->is_time_of_day || is_named_like_time(tally->name);
    case GUESS_DOUBLE:
        return (!tally->is_padded && (tally->types & TYPE_FRACTION)) ||
               tally->votes[GUESS_DOUBLE] > tally->votes[GUESS_DECIMAL];
    case GUESS_DECIMAL:
        return tally->is_amount;
    case GUESS_LIST:
        return !tally->has_too_many;
    case GUESS_STRUCT:
        return !tally->has_too_many && has_names_of_fields(tally);
    default:
        return true;
    }
}

enum guess tally_guess(const struct tally *tally)
{
    enum guess best = GUESS_ANY;
    if (tally == NULL || tally->count == 0)
        return GUESS_NULL;
    for (enum guess guess = 0; guess < GUESS_ANY; guess++) {
        /* One odd value must not turn all times into numbers, or all amounts into text. */
        if (best != GUESS_ANY && (guess == GUESS_INTEGER || guess > GUESS_DECIMAL))
            break;
        if (tally->votes[guess] > tally->votes[best] && tally_mostly_fits(tally, guess) &&
            is_plausible(tally, guess))
            best = guess;
    }
    /* A double rounds numbers of very different sizes, but a decimal would lose some. */
    bool is_too_wide =
        best == GUESS_DECIMAL && (tally->whole_digits + tally->scale > DECIMAL_DIGITS_MAX ||
                                  tally->scale > DECIMAL_OPEN_SCALE);
    return tally->types == TYPE_NUMBER && (is_too_wide || best == GUESS_ANY) ? GUESS_DOUBLE : best;
}
