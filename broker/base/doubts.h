/* SPDX-License-Identifier: Apache-2.0 */
/* The doubts of a step that cannot be undone: a takeover, a switch, a restore, a removal.
 *
 * A doubt is a sign in this run that the step would lose or revive something, or a comparison that
 * was not possible. The step collects all of them before it changes anything, and then refuses
 * unless the operator has accepted the kind of each. */
#ifndef BROKER_BASE_DOUBTS_H
#define BROKER_BASE_DOUBTS_H

#include "base/text.h"

enum { DOUBT_KINDS_MAX = 16, DOUBT_LINES_MAX = 20 /* For each kind. The rest is counted. */ };

/* Zero but for `accepted` at the beginning. */
struct doubts {
    const char *accepted; /* Kinds with commas between; NULL: none. Borrowed. */
    struct doubt_kind {
        const char *name;
        uint64_t count;
        struct text lines;
    } kinds[DOUBT_KINDS_MAX];
    uint32_t kind_count;
};

/* `kind` is a constant word such as "settings". The line may hold text from outside. */
void doubt_add(struct doubts *doubts, const char *kind, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void doubts_add_all(struct doubts *doubts, const struct doubts *more);

bool doubts_accept(const struct doubts *doubts, const char *kind);
/* Whether some doubt is not accepted. Refused memory loses lines, but never a doubt. */
bool doubts_refuse(const struct doubts *doubts);

/* Adds a line "doubt KIND: ..." or "accepted KIND: ..." for each doubt. If they refuse the step,
 * a last line gives `option`, such as "--accept " or "KEY=", with all kinds that it needs.
 * NULL leaves that line out. */
void doubts_show(const struct doubts *doubts, const char *option, struct text *text);

/* Forgets the doubts, and keeps `accepted`. */
void doubts_done(struct doubts *doubts);

/* The first word of `accepted` that `known` lacks; empty: there is none. Both are comma lists. */
struct slice doubts_unknown_kind(const char *accepted, const char *known);

#endif
