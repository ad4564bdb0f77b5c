/* SPDX-License-Identifier: Apache-2.0 */
/* The names of subjects in contexts: `:.team:orders-value`. The default context has no prefix, and
 * a prefix alone names the settings of its context. Pure. */
#ifndef BROKER_REGISTRY_CONTEXT_H
#define BROKER_REGISTRY_CONTEXT_H

#include "base/slice.h"

/* It has no subjects. Its settings are the defaults of all contexts. */
#define CONTEXT_GLOBAL ":.__GLOBAL:"

static inline bool name_begins(struct slice name, struct slice prefix)
{
    return prefix.size == 0 ||
           (name.size >= prefix.size && memcmp(name.data, prefix.data, prefix.size) == 0);
}

/* ":.team:", or empty. */
static inline struct slice context_of(struct slice subject)
{
    if (subject.size < 3 || memcmp(subject.data, ":.", 2) != 0)
        return SLICE_EMPTY;
    const uint8_t *end = memchr(subject.data + 2, ':', subject.size - 2);
    return slice_from(subject.data, end == NULL ? 0 : (size_t)(end - subject.data) + 1);
}

/* ".team" for ":.team:", and "." for the default context. */
static inline struct slice context_name(struct slice context)
{
    return context.size == 0 ? slice_of(".") : slice_from(context.data + 1, context.size - 2);
}

static inline struct slice without_context(struct slice subject)
{
    size_t size = context_of(subject).size;
    return size == 0 ? subject : slice_from(subject.data + size, subject.size - size);
}

static inline struct slice without_default_context(struct slice subject)
{
    return slice_equals_text(context_of(subject), ":.:") ? without_context(subject) : subject;
}

/* Whether `scope` is the subject or its context. Null is the default context. */
static inline bool scope_has(struct slice scope, struct slice subject)
{
    return slice_equals(scope, subject) || slice_equals_text(scope, CONTEXT_GLOBAL) ||
           slice_compare(scope, context_of(subject)) == 0;
}

#endif
