/* SPDX-License-Identifier: Apache-2.0 */
/* Each name and each value follows its size, so no text needs an escape. */
#include "pipe/lines/key_form.h"

#include "base/typed_text.h"
#include "fs/formats/search_field.h"
#include "schema/jvalue.h"

enum { KEY_BYTES_MAX = 1 << 16, KEY_DEPTH_MAX = 16 };

static void mark_add(struct text *text, char mark)
{
    text_add_bytes(text, &mark, 1);
}

static void word_add(struct text *text, struct slice word)
{
    const uint32_t size = (uint32_t)word.size;
    mark_add(text, '"');
    text_add_bytes(text, &size, sizeof size);
    text_add_bytes(text, word.data, word.size);
}

/* NOLINTNEXTLINE(misc-no-recursion): the parser has bounded the depth. */
static void value_add(struct text *text, const struct jvalue *value)
{
    switch (jvalue_kind(value)) {
    case JVALUE_OBJECT:
        mark_add(text, '{');
        for (size_t i = 0; i < jvalue_member_count(value); i++) {
            const struct jvalue_member member = jvalue_sorted_member(value, i);
            word_add(text, member.name);
            value_add(text, member.value);
        }
        mark_add(text, '}');
        break;
    case JVALUE_ARRAY:
        mark_add(text, '[');
        for (size_t i = 0; i < jvalue_length(value); i++)
            value_add(text, jvalue_at(value, i));
        mark_add(text, ']');
        break;
    case JVALUE_STRING:
        word_add(text, jvalue_string(value));
        break;
    case JVALUE_NUMBER:
        word_add(text, field_text(jvalue_number(value), NULL)); /* Only a string needs scratch. */
        break;
    case JVALUE_TRUE:
    case JVALUE_FALSE:
        word_add(text, slice_of(jvalue_is(value, JVALUE_TRUE) ? "true" : "false"));
        break;
    default:
        mark_add(text, '-');
    }
}

/* Connect's envelope has a schema that is an object or null. */
static const struct jvalue *payload_of(const struct jvalue *object)
{
    const struct jvalue *schema = jvalue_get(object, "schema");
    const struct jvalue *payload = jvalue_get(object, "payload");
    bool has_schema = jvalue_is(schema, JVALUE_OBJECT) || jvalue_is(schema, JVALUE_NULL);
    return jvalue_member_count(object) == 2 && has_schema && payload != NULL ? payload : object;
}

enum error key_form_of_json(struct key_form *form, struct slice key)
{
    struct schema_problem problem;
    const struct jvalue *value;
    key = typed_trim(key);
    if (key.size == 0 || key.data[0] != '{' || key.size > KEY_BYTES_MAX)
        return ERROR_NOT_FOUND;
    arena_reset(&form->arena);
    form->arena.limit_bytes = SIZE_MAX; /* The size of the key bounds it. */
    enum error error =
        jvalue_parse(key, JVALUE_REFUSE_REPEATS, KEY_DEPTH_MAX, &form->arena, &value, &problem);
    if (error != ERROR_NONE)
        return error == ERROR_OUT_OF_MEMORY ? error : ERROR_NOT_FOUND;
    value = payload_of(value);
    form->has_fields = jvalue_is(value, JVALUE_OBJECT);
    form->only_name = jvalue_member_count(value) == 1 ? jvalue_member(value, 0).name : SLICE_NULL;
    form->text.size = 0;
    value_add(&form->text, value);
    return form->text.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

enum error key_form_of_value(struct key_form *form, struct slice name, struct slice value)
{
    form->has_fields = !slice_is_null(name);
    form->only_name = name;
    form->text.size = 0;
    if (form->has_fields) {
        mark_add(&form->text, '{');
        word_add(&form->text, name);
    }
    word_add(&form->text, value);
    if (form->has_fields)
        mark_add(&form->text, '}');
    return form->text.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

void key_form_done(struct key_form *form)
{
    text_done(&form->text);
    arena_done(&form->arena);
}
