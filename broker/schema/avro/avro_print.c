/* SPDX-License-Identifier: Apache-2.0 */
/* An Avro schema as text. The normal form has the attributes in the order of Java's
 * Schema.toString and any others by name. It keeps defaults, aliases and documentation. */
#include "schema/avro/avro_type.h"

#include "schema/json_print.h"

struct printer {
    struct text *text;
    uint32_t defined_count; /* Named types are met in the order of their numbers. */
};

static void print_type(struct printer *printer, const struct avro_type *type, const char *space);

static void print_key(struct text *text, const char *key)
{
    json_print_word(text, ",");
    json_print_string(text, slice_of(key));
    json_print_word(text, ":");
}

static void print_attribute(struct text *text, const json_t *object, const char *key)
{
    const json_t *value = json_object_get(object, key);
    if (value == NULL)
        return;
    print_key(text, key);
    json_print_value(text, value, true);
}

/* Ends the object. `printed` ends with NULL. */
static void print_rest(struct text *text, const json_t *object, const char *const *printed)
{
    const char **names = json_sorted_names(object);
    text->failed |= names == NULL;
    for (size_t i = 0; names != NULL && i < json_object_size(object); i++) {
        const char *const *known = printed;
        while (*known != NULL && strcmp(*known, names[i]) != 0)
            known++;
        if (*known == NULL)
            print_attribute(text, object, names[i]);
    }
    json_print_word(text, "}");
    memory_free((void *)names);
}

static void print_fields(struct printer *printer, const struct avro_type *type)
{
    static const char *const printed[] = {"name", "type", "doc", "default", NULL};
    struct text *text = printer->text;
    json_print_word(text, ",\"fields\":[");
    for (uint32_t i = 0; i < type->count; i++) {
        const struct avro_field *field = &type->fields[i];
        text_add(text, "%s{\"name\":\"%.*s\",\"type\":", i > 0 ? "," : "",
                 SLICE_PRINT(field->name));
        print_type(printer, field->type, type->space);
        print_attribute(text, field->json, "doc");
        print_attribute(text, field->json, "default");
        print_rest(text, field->json, printed);
    }
    json_print_word(text, "]");
}

static void print_named(struct printer *printer, const struct avro_type *type, const char *space)
{
    struct text *text = printer->text;
    bool is_at_home = strcmp(type->space, space) == 0;
    if (type->number < printer->defined_count) {
        const char *name = avro_short_name(type->name);
        bool is_primitive = false;
        for (int kind = 0; kind < AVRO_PRIMITIVES; kind++)
            is_primitive |= strcmp(name, avro_kind_names[kind]) == 0;
        json_print_string(text, slice_of(is_at_home && !is_primitive ? name : type->name));
        return;
    }
    printer->defined_count++;
    const char *content = type->kind == AVRO_RECORD ? "fields"
                          : type->kind == AVRO_ENUM ? "symbols"
                                                    : "size";
    const char *const printed[] = {"type", "name", "namespace", "doc", content, NULL};
    text_add(text, "{\"type\":\"%s\",\"name\":\"%s\"",
             json_string_value(json_object_get(type->json, "type")), avro_short_name(type->name));
    if (!is_at_home) {
        print_key(text, "namespace");
        json_print_string(text, slice_of(type->space));
    }
    print_attribute(text, type->json, "doc");
    if (type->kind == AVRO_RECORD)
        print_fields(printer, type);
    else
        print_attribute(text, type->json, content);
    print_rest(text, type->json, printed);
}

static void print_type(struct printer *printer, const struct avro_type *type, const char *space)
{
    struct text *text = printer->text;
    if (type->name != NULL) {
        print_named(printer, type, space);
    } else if (type->kind == AVRO_UNION) {
        json_print_word(text, "[");
        for (uint32_t i = 0; i < type->count; i++) {
            json_print_word(text, i > 0 ? "," : "");
            print_type(printer, type->branches[i], space);
        }
        json_print_word(text, "]");
    } else if (json_object_size(type->json) <= 1) {
        text_add(text, "\"%s\"", avro_kind_names[type->kind]);
    } else {
        const char *inner = type->kind == AVRO_ARRAY ? "items"
                            : type->kind == AVRO_MAP ? "values"
                                                     : NULL;
        const char *const printed[] = {"type", inner, NULL};
        text_add(text, "{\"type\":\"%s\"", avro_kind_names[type->kind]);
        if (inner != NULL) {
            print_key(text, inner);
            print_type(printer, type->branches[0], space);
        }
        print_rest(text, type->json, printed);
    }
}

enum error avro_print(const struct schema *schema, enum schema_form form, struct text *text)
{
    const struct avro *avro = avro_of(schema);
    struct printer printer = {.text = text, .defined_count = avro->referenced_count};
    if (form == SCHEMA_FORM_NORMAL || form == SCHEMA_FORM_IDENTITY)
        print_type(&printer, avro->type, "");
    else
        json_print_value(text, avro->json, false);
    return ERROR_NONE;
}
