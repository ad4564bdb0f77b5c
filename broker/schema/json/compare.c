/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a reader's schema takes every value of a writer's, judged keyword by keyword. As in other
 * registries, a new required property passes if it has a default, and the branches of `oneOf` are
 * taken not to overlap. */
#include "schema/json/compare.h"

#include <stdarg.h>
#include <stdio.h>

enum {
    STEPS_MAX = 10000000,
    PAIRS_MAX = 500000,
    DEPTH_MAX = 2 * SCHEMA_DEPTH_MAX,
    REASONS_MAX = 10
};

struct answer {
    UT_hash_handle hh;
    struct question question;
    uint32_t round; /* A yes counts only in the round that gave it. */
    bool differs, is_told, is_reused;
};

bool compare_refuse(struct comparer *comparer, const char *format, ...)
{
    va_list arguments;
    char reason[SCHEMA_REASON_BYTES];
    struct schema_problem problem;
    if (comparer->is_quiet || comparer->error != ERROR_NONE ||
        comparer->reason_count == REASONS_MAX)
        return false;
    va_start(arguments, format);
    (void)vsnprintf(reason, sizeof reason, format, arguments);
    va_end(arguments);
    (void)schema_refuse_at(&problem, ERROR_INVALID_RECORD, comparer->path, "%s", reason);
    text_add(comparer->reasons, "%s\n", problem.reason);
    comparer->reason_count++;
    return false;
}

bool compare_try(struct comparer *comparer, struct question question, bool is_successor)
{
    bool was_quiet = comparer->is_quiet, was_lenient = comparer->is_lenient;
    comparer->is_quiet = true;
    comparer->is_lenient &= is_successor;
    bool is_taken = compare_takes(comparer, question);
    comparer->is_quiet = was_quiet;
    comparer->is_lenient = was_lenient;
    return is_taken;
}

bool compare_step(struct comparer *comparer)
{
    if (comparer->error == ERROR_NONE &&
        (--comparer->steps < 0 || comparer->depth >= DEPTH_MAX ||
         HASH_COUNT(comparer->answers[comparer->is_lenient]) == PAIRS_MAX))
        comparer->error = ERROR_TOO_LARGE;
    return comparer->error == ERROR_NONE;
}

static const struct json_node *without_ref(const struct json_node *node)
{
    for (int i = 0; node != NULL && node->is_only_ref && i < DEPTH_MAX; i++)
        node = node->parts[PART_REF];
    return node;
}

/* Two lists of subschemas, of which each one in `needy` must find a partner in `offered`. */
struct pairing {
    const struct json_entries *needy, *offered;
    bool needy_reads; /* Otherwise `offered` is the reader's. */
    uint64_t types;
    bool *is_paired, *is_used; /* For each of the two lists. */
};

/* The subschema at the same place is probably the one that was changed. */
static bool partner_find(struct comparer *comparer, struct pairing *pairing, uint32_t index,
                         bool is_successor)
{
    const struct json_node *own = pairing->needy->each[index].node;
    for (uint32_t i = 0; i < pairing->offered->count && compare_step(comparer); i++) {
        uint32_t at = (index + i) % pairing->offered->count;
        const struct json_node *other = pairing->offered->each[at].node;
        struct question question = pairing->needy_reads ? whole(own, other) : whole(other, own);
        question.types = pairing->types;
        if (!(is_successor && pairing->is_used[at]) &&
            compare_try(comparer, question, is_successor)) {
            pairing->is_used[at] = true;
            return true;
        }
    }
    return false;
}

/* Any partner may pass the strict rules. With LENIENT, the rest are paired one to one. Returns the
 * index of the first subschema without a partner, or the count. */
static uint32_t pair_up(struct comparer *comparer, struct pairing pairing,
                        const struct json_node *writer)
{
    uint32_t count = pairing.needy->count, index = 0;
    pairing.is_paired = memory_allocate_array((size_t)count + pairing.offered->count, sizeof(bool));
    if (pairing.is_paired == NULL) {
        comparer->error = ERROR_OUT_OF_MEMORY;
        return 0;
    }
    pairing.is_used = pairing.is_paired + count;
    for (uint32_t i = 0; i < count; i++) {
        /* A part of allOf may also follow from the writer as a whole. */
        struct question part = {pairing.needy->each[i].node, writer, pairing.types};
        pairing.is_paired[i] =
            partner_find(comparer, &pairing, i, false) ||
            (pairing.needy_reads && compare_try(comparer, part, pairing.offered->count == 0));
    }
    while (index < count &&
           (pairing.is_paired[index] ||
            (comparer->is_lenient && partner_find(comparer, &pairing, index, true))))
        index++;
    memory_free(pairing.is_paired);
    return index;
}

/* A value may fit two branches of an anyOf. It then fails a oneOf with the same branches. */
static bool becomes_exclusive(struct comparer *comparer, struct question question)
{
    const struct json_entries *branches = &question.reader->lists[LIST_ONE_OF];
    if (question.writer->lists[LIST_ANY_OF].count < 2 ||
        question.writer->lists[LIST_ONE_OF].count > 0)
        return false;
    unsigned seen = 0, shared = 0;
    for (uint32_t i = 0; i < branches->count && compare_step(comparer); i++) {
        const struct json_node *branch = without_ref(branches->each[i].node);
        unsigned types = is_combined(branch) ? 0 : branch->types;
        shared |= seen & types;
        seen |= types;
    }
    return (shared & question.types) != 0;
}

/* Each type of the writer, or each of its own branches, needs a branch of the reader. */
static bool branches_hold(struct comparer *comparer, struct question question, enum json_list list)
{
    const struct json_entries *branches = &question.reader->lists[list];
    const struct json_entries *written = &question.writer->lists[list];
    if (list == LIST_ONE_OF && becomes_exclusive(comparer, question))
        return compare_refuse(comparer,
                              "anyOf has become a oneOf whose branches may overlap; keep anyOf");
    if (written->count == 0)
        written = &question.writer->lists[LIST_ONE_OF];
    bool holds = true;
    for (uint64_t type = 1; type < TYPE_ANY && holds && branches->count > 0; type <<= 1) {
        holds = false;
        for (uint32_t i = 0; i < branches->count && !holds && comparer->error == ERROR_NONE; i++) {
            struct question branch = {branches->each[i].node, question.writer,
                                      question.types & type};
            holds = compare_try(comparer, branch, written->count == 0);
        }
    }
    if (holds)
        return true;
    if (written->count > 0) {
        struct pairing pairing = {.needy = written, .offered = branches, .types = question.types};
        uint32_t lost = pair_up(comparer, pairing, question.writer);
        if (lost == written->count)
            return true;
        if (branches->count == written->count && !comparer->is_quiet)
            (void)compare_takes(comparer,
                                (struct question){branches->each[lost].node,
                                                  written->each[lost].node, question.types});
    }
    return compare_refuse(
        comparer, "no branch of %s takes all written values; branches may only be added or widened",
        json_list_keywords[list]);
}

static bool parts_hold(struct comparer *comparer, struct question question)
{
    const struct json_entries *parts = &question.reader->lists[LIST_ALL_OF];
    const struct json_entries *written = &question.writer->lists[LIST_ALL_OF];
    struct pairing pairing = {
        .needy = parts, .offered = written, .needy_reads = true, .types = question.types};
    uint32_t lost = parts->count == 0 ? 0 : pair_up(comparer, pairing, question.writer);
    if (lost == parts->count)
        return true;
    question.reader = parts->each[lost].node;
    if (lost < written->count)
        question.writer = written->each[lost].node;
    return compare_takes(comparer, question) &&
           compare_refuse(comparer, "a part of allOf is new; parts may only widen or go");
}

static bool ref_holds(struct comparer *comparer, struct question question)
{
    const struct json_node *beside = question.writer->parts[PART_REF];
    question.reader = question.reader->parts[PART_REF];
    if (beside == NULL)
        return compare_takes(comparer, question);
    return compare_try(comparer, question, false) ||
           compare_takes(comparer, (struct question){question.reader, beside, question.types});
}

/* Kafka Connect's converter has declared the same decimal as a string and as a number. */
static bool are_connect_bytes(struct question question)
{
    return (question.types & question.reader->types) == 0 &&
           jvalue_is_text(jvalue_get(question.reader->json, "connect.type"), "bytes") &&
           jvalue_is_text(jvalue_get(question.writer->json, "connect.type"), "bytes");
}

static bool keywords_hold(struct comparer *comparer, struct question question)
{
    return are_connect_bytes(question) ||
           (compare_own_keywords(comparer, question) && parts_hold(comparer, question) &&
            ref_holds(comparer, question) && branches_hold(comparer, question, LIST_ANY_OF) &&
            branches_hold(comparer, question, LIST_ONE_OF));
}

/* A written value also meets each of the writer's allOf and its $ref, and one of its branches. */
static bool narrower_holds(struct comparer *comparer, struct question question)
{
    const struct json_node *writer = question.writer;
    const struct json_entries *read = &question.reader->lists[LIST_PROPERTIES];
    /* The one subschema must not hide a property that has changed elsewhere in the writer. */
    bool is_successor =
        comparer->is_lenient && is_combined(writer) && !is_combined(question.reader);
    for (uint32_t i = 0; i < read->count && is_successor; i++)
        is_successor = compare_declarations(comparer, &read->each[i], writer);
    for (enum json_list list = LIST_ALL_OF; list <= LIST_ONE_OF; list++) {
        uint32_t taken = 0;
        if (list == LIST_ANY_OF &&
            becomes_exclusive(comparer, (struct question){question.reader, writer, question.types}))
            continue;
        for (uint32_t i = 0; i < writer->lists[list].count; i++) {
            question.writer = writer->lists[list].each[i].node;
            taken += compare_try(comparer, question,
                                 is_successor &&
                                     (list == LIST_ALL_OF || writer->lists[list].count == 1));
        }
        if (taken > 0 && (list == LIST_ALL_OF || taken == writer->lists[list].count))
            return true;
    }
    question.writer = writer->parts[PART_REF];
    return question.writer != NULL && compare_try(comparer, question, is_successor);
}

static struct answer *answer_new(struct comparer *comparer, struct question question)
{
    struct answer *answer = arena_allocate(&comparer->arena, sizeof *answer);
    if (answer != NULL) {
        answer->question = question;
        HASH_ADD(hh, comparer->answers[comparer->is_lenient], question, sizeof question, answer);
    }
    if (answer != NULL && answer->hh.tbl != NULL)
        return answer;
    comparer->error = ERROR_OUT_OF_MEMORY;
    return NULL;
}

/* A question that is being answered further up counts as yes. A no is walked again to tell its
 * reasons, once. */
bool compare_takes(struct comparer *comparer, struct question question)
{
    question.reader = without_ref(question.reader);
    question.writer = question.writer == NULL ? &comparer->anything : without_ref(question.writer);
    question.types &= question.writer->types;
    if (!compare_step(comparer) || question.reader == NULL || question.types == 0)
        return comparer->error == ERROR_NONE;
    struct answer *answer = NULL;
    bool was_quiet = comparer->is_quiet;
    HASH_FIND(hh, comparer->answers[comparer->is_lenient], &question, sizeof question, answer);
    comparer->depth++;
    if (answer == NULL)
        answer = answer_new(comparer, question);
    else
        answer->is_reused = true;
    if (answer != NULL && !answer->differs && answer->round != comparer->round) {
        answer->round = comparer->round;
        answer->is_reused = false;
        comparer->is_quiet = true;
        answer->differs = !keywords_hold(comparer, question) && !narrower_holds(comparer, question);
        comparer->is_quiet = was_quiet;
        comparer->has_doubt |= answer->differs && answer->is_reused;
    }
    if (answer != NULL && answer->differs && !was_quiet && !answer->is_told) {
        answer->is_told = true;
        (void)keywords_hold(comparer, question);
    }
    comparer->depth--;
    return answer != NULL && !answer->differs;
}

enum error json_schema_reads(const struct schema *reader, const struct schema *writer,
                             unsigned flags, struct text *reasons)
{
    struct comparer comparer = {.anything = {.types = TYPE_ANY},
                                .steps = STEPS_MAX,
                                .is_lenient = flags & SCHEMA_LENIENT,
                                .reasons = reasons};
    for (int kind = 0; kind < COUNT_KINDS; kind++)
        comparer.anything.counts[kind].most = INT64_MAX;
    arena_init(&comparer.arena, schema_arena_bytes(JSON_ARENA_BYTES_MAX));
    bool is_taken;
    do { /* Each further round starts with more questions whose answer is no. */
        comparer.round++;
        comparer.has_doubt = false;
        is_taken = compare_takes(&comparer, whole(((const struct json_schema *)reader)->root,
                                                  ((const struct json_schema *)writer)->root));
    } while (is_taken && comparer.has_doubt);
    if (!is_taken && comparer.reason_count == 0)
        (void)compare_refuse(&comparer, "the schema does not take all written values");
    HASH_CLEAR(hh, comparer.answers[false]);
    HASH_CLEAR(hh, comparer.answers[true]);
    arena_done(&comparer.arena);
    if (comparer.error == ERROR_NONE && comparer.steps < 0)
        comparer.error = ERROR_TOO_LARGE;
    if (comparer.error == ERROR_TOO_LARGE)
        text_add(reasons,
                 "the two schemas are too large to be compared; the limits are %d steps, %d pairs "
                 "of types and %d levels\n",
                 STEPS_MAX, PAIRS_MAX, DEPTH_MAX);
    if (comparer.error != ERROR_NONE)
        return comparer.error;
    return is_taken ? ERROR_NONE : ERROR_INVALID_RECORD;
}
