/* SPDX-License-Identifier: Apache-2.0 */
/* Names that users gave, as text: no byte of a group id ends a label, a line or a tag. Bytes that
 * are no UTF-8, and control characters, are written as \xNN. */
#ifndef BROKER_PAGE_NAMES_H
#define BROKER_PAGE_NAMES_H

#include "base/slice.h"
#include "base/text.h"

/* Between the quotes of a Prometheus label. */
void name_add_label(struct text *text, struct slice name);

/* In HTML, in an element or between the quotes of an attribute. */
void name_add_html(struct text *text, struct slice name);

/* As the value of a parameter in a link, percent-encoded. */
void name_add_query(struct text *text, struct slice name);

#endif
