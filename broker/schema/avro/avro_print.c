/* SPDX-License-Identifier: Apache-2.0 */
/* An Avro schema as text. Java's parser drops some attributes and respells others, and its clients
 * look a schema up by the result. So every style here shows only what that parser keeps. */
#include "schema/avro/avro_type.h"

#include "schema/json_print.h"
#include "schema/jvalue_print.h"

#include <stdlib.h>

enum style {
    STYLE_JAVA,   /* As Schema.toString. */
    STYLE_NORMAL, /* Sorted, and a default is spelled as a value of its type. */
    /* In the next two a number stands for each named type, so they do not recurse into it. */
    STYLE_IDENTITY,   /* Sorted. The definitions follow in the order of their first use. */
    STYLE_DEFINITION, /* Sorted, and without documentation and aliases. */
};

struct printer {
    const struct avro *avro;
    struct text *text;
    enum style style;
    uint32_t foreign_count;        /* Named types with a lower number are not defined here. */
    uint32_t *ranks;               /* By a type's number: its place in `used` from 1, or 0. */
    const struct avro_type **used; /* The named types that were met. */
    uint32_t used_count;
    int depth;
    bool is_too_deep;
};

/* Java drops these from a type that has no use for them. Only an enum reserves the first. */
static const char *const type_keys[] = {"default", "type",    "name",   "namespace",
                                        "doc",     "aliases", "fields", "symbols",
                                        "items",   "values",  "size",   NULL};
static const char *const field_keys[] = {"name",  "type",    "doc", "default",
                                         "order", "aliases", NULL};

static void print_type(struct printer *printer, const struct avro_type *type, const char *space);

static bool is_among(struct slice name, const char *const *keys)
{
    while (*keys != NULL && !slice_equals_text(name, *keys))
        keys++;
    return *keys != NULL;
}

static void print_key(struct text *text, struct slice key)
{
    json_print_word(text, ",");
    json_print_string(text, key);
    json_print_word(text, ":");
}

static void print_value(struct printer *printer, const struct jvalue *value)
{
    jvalue_print(printer->text, value, JVALUE_JAVA_DOUBLE, printer->style != STYLE_JAVA);
}

static void print_attribute(struct printer *printer, const struct jvalue *object, const char *key)
{
    print_key(printer->text, slice_of(key));
    print_value(printer, jvalue_get(object, key));
}

/* The members that are not reserved. Those named by `leading` come first. */
static void print_properties(struct printer *printer, const struct jvalue *object,
                             const char *const *reserved, const char *const *leading)
{
    for (const char *const *key = leading; *key != NULL; key++)
        print_attribute(printer, object, *key);
    for (size_t i = 0; i < jvalue_member_count(object); i++) {
        struct jvalue_member member = printer->style == STYLE_JAVA
                                          ? jvalue_member(object, i)
                                          : jvalue_sorted_member(object, i);
        if (is_among(member.name, reserved) || is_among(member.name, leading))
            continue;
        print_key(printer->text, member.name);
        print_value(printer, member.value);
    }
}

static void print_type_properties(struct printer *printer, const struct avro_type *type)
{
    const char *leading[4] = {NULL};
    if (printer->style == STYLE_NORMAL && avro_logical_is_standard(type)) {
        leading[0] = "logicalType";
        leading[1] = type->logical == AVRO_DECIMAL ? "precision" : NULL;
        leading[2] = type->scale != 0 ? "scale" : NULL;
    }
    print_properties(printer, type->json, type_keys + (type->kind != AVRO_ENUM), leading);
}

static void print_doc(struct printer *printer, const struct jvalue *object, bool keeps_empty)
{
    struct slice doc = jvalue_string(jvalue_get(object, "doc"));
    if (printer->style != STYLE_DEFINITION && !slice_is_null(doc) && (keeps_empty || doc.size > 0))
        print_attribute(printer, object, "doc");
}

/* ---- names ---- */

static bool is_kind_name(const char *name, int kinds)
{
    for (int kind = 0; kind < kinds; kind++) {
        if (strcmp(name, avro_kind_names[kind]) == 0)
            return true;
    }
    return false;
}

/* An alias without its namespace, if that is `space` or none. A field's `space` is NULL. */
static const char *alias_shorten(const char *alias, const char *space)
{
    const char *name = avro_short_name(alias);
    if (space == NULL || name == alias)
        return alias;
    struct slice own = slice_from(alias, (size_t)(name - alias) - 1);
    return own.size == 0 || slice_equals_text(own, space) ? name : alias;
}

static int by_full_name(const void *a, const void *b, void *space)
{
    const char *first = *(const char *const *)a, *second = *(const char *const *)b;
    bool is_short = strchr(first, '.') == NULL;
    size_t size = space == NULL ? 0 : strlen(space);
    if (size == 0 || is_short == (strchr(second, '.') == NULL))
        return strcmp(first, second);
    if (!is_short)
        return -by_full_name(b, a, space);
    int order = strncmp(space, second, size);
    if (order == 0)
        order = '.' - (uint8_t)second[size];
    return order != 0 ? order : strcmp(first, second + size + 1);
}

static void print_aliases(struct printer *printer, const struct jvalue *object, const char *space)
{
    const struct jvalue *list = jvalue_get(object, "aliases");
    if (jvalue_length(list) == 0 || printer->style == STYLE_DEFINITION)
        return;
    const char **names = (const char **)memory_allocate_array(jvalue_length(list), sizeof *names);
    size_t count = 0;
    printer->text->failed |= names == NULL;
    for (size_t i = 0; names != NULL && i < jvalue_length(list); i++) {
        const char *alias = jvalue_text(jvalue_at(list, i));
        if (alias != NULL)
            names[count++] = alias_shorten(alias, space);
    }
    if (count > 1 && printer->style != STYLE_JAVA)
        qsort_r((void *)names, count, sizeof *names, by_full_name, (void *)space);
    for (size_t i = 0; i < count; i++) {
        if (i > 0 && strcmp(names[i - 1], names[i]) == 0)
            continue;
        json_print_word(printer->text, i == 0 ? ",\"aliases\":[" : ",");
        json_print_string(printer->text, slice_of(names[i]));
    }
    json_print_word(printer->text, count > 0 ? "]" : "");
    memory_free((void *)names);
}

static bool is_defined(const struct printer *printer, const struct avro_type *type)
{
    return type != NULL &&
           (type->number < printer->foreign_count || printer->ranks[type->number] > 0);
}

/* A type without a namespace needs a dot where its bare name means another type. */
static void print_name(struct printer *printer, const struct avro_type *type, const char *space)
{
    const char *name = avro_short_name(type->name);
    bool is_at_home = strcmp(type->space, space) == 0;
    if (name == type->name &&
        (is_kind_name(name, AVRO_PRIMITIVES) ||
         (!is_at_home && is_defined(printer, avro_named_find(printer->avro, space, name)))))
        text_add(printer->text, "\".%s\"", name);
    else
        json_print_string(
            printer->text,
            slice_of(is_at_home && !is_kind_name(name, AVRO_KINDS) ? name : type->name));
}

/* ---- fields ---- */

/* The default 1 of a double becomes 1.0. `type` is NULL for a value that fits no type. */
static void print_normal_default(struct printer *printer, const struct avro_type *type,
                                 const struct jvalue *value)
{
    struct text *text = printer->text;
    if (type != NULL && type->kind == AVRO_UNION && type->count > 0)
        type = type->branches[0];
    unsigned shape = type == NULL ? 0 : avro_shape_of(type);
    if (shape == SHAPE_REAL && jvalue_is(value, JVALUE_NUMBER)) {
        (void)jvalue_print_java_real(text, value, type->kind == AVRO_FLOAT);
    } else if (shape == SHAPE_ARRAY && jvalue_length(value) > 0) {
        for (size_t i = 0; i < jvalue_length(value); i++) {
            json_print_word(text, i == 0 ? "[" : ",");
            print_normal_default(printer, type->branches[0], jvalue_at(value, i));
        }
        json_print_word(text, "]");
    } else if (shape == SHAPE_OBJECT && jvalue_member_count(value) > 0) {
        for (size_t i = 0; i < jvalue_member_count(value); i++) {
            struct jvalue_member member = jvalue_sorted_member(value, i);
            bool is_map = type->kind == AVRO_MAP;
            const struct avro_field *field = is_map ? NULL : avro_field_find(type, member.name);
            json_print_word(text, i == 0 ? "{" : ",");
            json_print_string(text, member.name);
            json_print_word(text, ":");
            print_normal_default(printer,
                                 is_map          ? type->branches[0]
                                 : field != NULL ? field->type
                                                 : NULL,
                                 member.value);
        }
        json_print_word(text, "}");
    } else {
        print_value(printer, value);
    }
}

static void print_default(struct printer *printer, const struct avro_field *field)
{
    bool is_normal = printer->style == STYLE_NORMAL;
    json_print_word(printer->text, ",\"default\":");
    /* Java's parser turns the string "1" of a float or a double into a number. */
    if (avro_shape_of(field->type) == SHAPE_REAL && jvalue_is(field->otherwise, JVALUE_STRING) &&
        jvalue_print_java_real(printer->text, field->otherwise,
                               is_normal && field->type->kind == AVRO_FLOAT))
        return;
    print_normal_default(printer, is_normal ? field->type : NULL, field->otherwise);
}

static void print_fields(struct printer *printer, const struct avro_type *type)
{
    struct text *text = printer->text;
    json_print_word(text, ",\"fields\":[");
    for (uint32_t i = 0; i < type->count; i++) {
        const struct avro_field *field = &type->fields[i];
        text_add(text, "%s{\"name\":\"%.*s\",\"type\":", i > 0 ? "," : "",
                 SLICE_PRINT(field->name));
        print_type(printer, field->type, type->space);
        print_doc(printer, field->json, true);
        if (field->otherwise != NULL)
            print_default(printer, field);
        if (field->order != NULL)
            text_add(text, ",\"order\":\"%s\"", field->order);
        print_aliases(printer, field->json, NULL);
        print_properties(printer, field->json, field_keys, (const char *const[]){NULL});
        json_print_word(text, "}");
    }
    json_print_word(text, "]");
}

/* ---- types ---- */

static void print_definition(struct printer *printer, const struct avro_type *type,
                             const char *space)
{
    struct text *text = printer->text;
    bool is_error =
        printer->style == STYLE_JAVA && jvalue_is_text(jvalue_get(type->json, "type"), "error");
    text_add(text, "{\"type\":\"%s\",\"name\":\"%s\"",
             is_error ? "error" : avro_kind_names[type->kind], avro_short_name(type->name));
    if (strcmp(type->space, space) != 0) {
        print_key(text, slice_of("namespace"));
        json_print_string(text, slice_of(type->space));
    }
    print_doc(printer, type->json, printer->style != STYLE_NORMAL);
    if (type->kind == AVRO_RECORD)
        print_fields(printer, type);
    else
        print_attribute(printer, type->json, type->kind == AVRO_ENUM ? "symbols" : "size");
    if (type->has_default)
        print_attribute(printer, type->json, "default");
    print_type_properties(printer, type);
    print_aliases(printer, type->json, type->space);
    json_print_word(text, "}");
}

static void print_named(struct printer *printer, const struct avro_type *type, const char *space)
{
    if (printer->style == STYLE_DEFINITION) {
        json_print_integer(printer->text, type->number);
        return;
    }
    bool is_new = !is_defined(printer, type);
    if (is_new) {
        printer->used[printer->used_count++] = type;
        printer->ranks[type->number] = printer->used_count;
    }
    if (printer->style == STYLE_IDENTITY)
        json_print_integer(printer->text, printer->ranks[type->number]);
    else if (is_new)
        print_definition(printer, type, space);
    else
        print_name(printer, type, space);
}

static bool has_properties(const struct avro_type *type)
{
    for (size_t i = 0; i < jvalue_member_count(type->json); i++) {
        if (!is_among(jvalue_member(type->json, i).name, type_keys + 1))
            return true;
    }
    return false;
}

static void print_type(struct printer *printer, const struct avro_type *type, const char *space)
{
    struct text *text = printer->text;
    if (++printer->depth > SCHEMA_DEPTH_MAX) {
        printer->is_too_deep = true;
    } else if (type->name != NULL) {
        print_named(printer, type, space);
    } else if (type->kind == AVRO_UNION) {
        json_print_word(text, "[");
        for (uint32_t i = 0; i < type->count; i++) {
            json_print_word(text, i > 0 ? "," : "");
            print_type(printer, type->branches[i], space);
        }
        json_print_word(text, "]");
    } else if (type->kind < AVRO_PRIMITIVES && !has_properties(type)) {
        text_add(text, "\"%s\"", avro_kind_names[type->kind]);
    } else {
        text_add(text, "{\"type\":\"%s\"", avro_kind_names[type->kind]);
        if (type->kind >= AVRO_PRIMITIVES) {
            print_key(text, slice_of(type->kind == AVRO_ARRAY ? "items" : "values"));
            print_type(printer, type->branches[0], space);
        }
        print_type_properties(printer, type);
        json_print_word(text, "}");
    }
    printer->depth--;
}

void avro_print_definition(const struct avro_type *type, struct text *text)
{
    print_definition(&(struct printer){.text = text, .style = STYLE_DEFINITION}, type, type->space);
}

enum error avro_print(const struct schema *schema, enum schema_form form, struct text *text)
{
    const struct avro *avro = avro_of(schema);
    bool is_whole = form == SCHEMA_FORM_IDENTITY || form == SCHEMA_FORM_RESOLVED;
    if (!is_whole && form != SCHEMA_FORM_NORMAL && !avro->needs_reprint) {
        jvalue_print(text, avro->json, JVALUE_SHORT, false);
        return ERROR_NONE;
    }
    size_t count = HASH_COUNT(avro->named);
    struct printer printer = {
        .avro = avro,
        .text = text,
        .style = form == SCHEMA_FORM_IDENTITY ? STYLE_IDENTITY
                 : form == SCHEMA_FORM_NORMAL ? STYLE_NORMAL
                                              : STYLE_JAVA,
        .foreign_count = is_whole ? 0 : avro->referenced_count,
        .ranks = memory_allocate_array(count, sizeof(uint32_t)),
        .used = (const struct avro_type **)memory_allocate_array(count, sizeof(struct avro_type *)),
    };
    if (printer.ranks != NULL && printer.used != NULL)
        print_type(&printer, avro->type, "");
    else
        text->failed = true;
    for (uint32_t i = 0; printer.style == STYLE_IDENTITY && i < printer.used_count; i++)
        print_definition(&printer, printer.used[i], i == 0 ? "" : printer.used[i - 1]->space);
    memory_free(printer.ranks);
    memory_free((void *)printer.used);
    return text->failed ? ERROR_OUT_OF_MEMORY : printer.is_too_deep ? ERROR_TOO_LARGE : ERROR_NONE;
}
