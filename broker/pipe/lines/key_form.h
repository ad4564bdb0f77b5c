/* SPDX-License-Identifier: Apache-2.0 */
/* A form of a key of JSON that does not depend on its spelling: blanks, the order of fields, quotes
 * around a number, and the envelope of Kafka Connect. Pure. */
#ifndef BROKER_PIPE_LINES_KEY_FORM_H
#define BROKER_PIPE_LINES_KEY_FORM_H

#include "base/arena.h"
#include "base/error.h"
#include "base/text.h"

/* A zeroed one is ready. Each call replaces the last form. */
struct key_form {
    struct text text;
    bool has_fields;
    struct slice only_name; /* The name of an object's only field, or null. */
    struct arena arena;
};

/* NOT_FOUND: the key is no object of JSON, or a very large one. OUT_OF_MEMORY. */
enum error key_form_of_json(struct key_form *form, struct slice key);
/* Makes the form of {"NAME":VALUE}, or with a null name that of the bare value. OUT_OF_MEMORY. */
enum error key_form_of_value(struct key_form *form, struct slice name, struct slice value);
void key_form_done(struct key_form *form);

static inline struct slice key_form_slice(const struct key_form *form)
{
    return slice_from(form->text.bytes, form->text.size);
}

#endif
