/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target for Protobuf. The first byte says what follows: 't' the text of a file, 'd' a
 * descriptor, otherwise a record or its JSON for a fixed file. A file's forms are files with the
 * same forms. A record's JSON does not change when it is encoded and decoded again. */
#include "base/assertion.h"
#include "base/base64.h"
#include "schema/schema.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define IMPORT(name) "import 'google/protobuf/" name ".proto';"

static const char fixed_file[] =
    "syntax='proto2'; package google.protobuf;" IMPORT("any") IMPORT("timestamp") IMPORT("duration")
        IMPORT("struct") IMPORT("field_mask") IMPORT("wrappers") /* One field of each kind. */
    "message A { optional int32 a=1; optional string b=2; repeated sint64 c=3 [packed=true];"
    "optional A d=4; oneof o { A e=5; uint64 f=6; bytes g=7; } map<int32, E> h=8;"
    "map<string, A> i=9; repeated group J=10 { required fixed32 k=1; } optional Any l=11;"
    "optional Timestamp m=12; optional Duration n=13; optional Value p=14; optional FieldMask q=15;"
    "repeated float r=16; optional DoubleValue s=17; map<bool, bool> t=18;"
    "message B { repeated A a=1; } } enum E { NO=0; YES=1; }";

static struct slice bytes_of(const struct text *text)
{
    return text->size == 0 ? SLICE_EMPTY : slice_from(text->bytes, text->size);
}

static void check_record(const struct schema *schema, struct slice input)
{
    struct text texts[5] = {0}; /* JSON and bytes in turn, and the message's name. */
    struct schema_problem problem;
    struct schema_datum datum = {.bytes = input};
    struct slice name = SLICE_NULL;
    (void)schema_validate(schema, datum, &problem);
    if (schema_decode(schema, datum, &texts[0], &problem) == ERROR_NONE) {
        ASSERT(text_is_utf8(bytes_of(&texts[0])));
        ASSERT(schema_name(schema, datum, &texts[4], &problem) == ERROR_NONE);
        input = bytes_of(&texts[0]);
        name = bytes_of(&texts[4]);
    }
    if (schema_encode(schema, input, name, &texts[1], &problem) == ERROR_NONE) {
        datum.bytes = bytes_of(&texts[1]);
        ASSERT(schema_validate(schema, datum, &problem) == ERROR_NONE);
        if (texts[0].size > 0) {
            ASSERT(schema_decode(schema, datum, &texts[2], &problem) == ERROR_NONE);
            ASSERT(slice_equals(bytes_of(&texts[2]), input));
        }
    }
    for (int i = 0; i < 5; i++)
        text_done(&texts[i]);
}

static void check_form(const struct schema *schema, enum schema_form form)
{
    struct text texts[2] = {0};
    struct schema *again;
    struct schema_problem problem;
    ASSERT(schema_print(schema, form, &texts[0]) == ERROR_NONE);
    ASSERT(schema_parse(SCHEMA_PROTOBUF, bytes_of(&texts[0]), NULL, 0, &again, &problem) ==
           ERROR_NONE);
    ASSERT(schema_print(again, form, &texts[1]) == ERROR_NONE);
    /* The normal form of a descriptor keeps the entries of maps that hold a position. */
    ASSERT(again->normal_moves_messages || slice_equals(bytes_of(&texts[0]), bytes_of(&texts[1])));
    ASSERT(schema_reads(again, schema, 0, &texts[1]) == ERROR_NONE);
    schema_release(again);
    text_done(&texts[0]);
    text_done(&texts[1]);
}

static void check_file(struct slice input, bool is_descriptor)
{
    struct text base64 = {0};
    struct schema *schema;
    struct schema_problem problem;
    if (is_descriptor) {
        ASSERT(text_reserve(&base64, BASE64_TEXT_BYTES(input.size)));
        input = slice_of(base64_encode(input, base64.bytes));
    }
    if (schema_parse(SCHEMA_PROTOBUF, input, NULL, 0, &schema, &problem) == ERROR_NONE) {
        check_form(schema, SCHEMA_FORM_STORED);
        check_form(schema, SCHEMA_FORM_NORMAL);
        check_record(schema, slice_from("", 1));
        schema_release(schema);
    }
    text_done(&base64);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct schema *schema;
    struct schema_problem problem;
    if (schema == NULL)
        ASSERT(schema_parse(SCHEMA_PROTOBUF, slice_of(fixed_file), NULL, 0, &schema, &problem) ==
               ERROR_NONE);
    if (size > 0 && (data[0] == 't' || data[0] == 'd'))
        check_file(slice_from(data + 1, size - 1), data[0] == 'd');
    else if (size > 0)
        check_record(schema, slice_from(data, size));
    return 0;
}
