/* SPDX-License-Identifier: Apache-2.0 */
/* The printed value is also the stored one, so an open window reads like a closed one. */
#include "pipe/work/tally.h"

#include "fs/formats/search_field.h"
#include "schema/json_print.h"

size_t tally_size(const struct tally_plan *plan)
{
    return sizeof(struct tally) + plan->field_count * sizeof(struct decimal[TALLY_MEAN]);
}

const char *tally_take(const struct tally_plan *plan, struct tally *tally,
                       const struct decimal *numbers)
{
    bool is_first = tally->count++ == 0;
    for (uint32_t i = 0; i < plan->field_count; i++) {
        const char *const *names = plan->fields[i].names;
        struct decimal *own = tally->figures[i];
        if (names[TALLY_SUM] != NULL && !decimal_add(&own[TALLY_SUM], numbers[i]))
            return plan->fields[i].path;
        if (names[TALLY_MIN] != NULL && (is_first || decimal_is_less(numbers[i], own[TALLY_MIN])))
            own[TALLY_MIN] = numbers[i];
        if (names[TALLY_MAX] != NULL && (is_first || decimal_is_less(own[TALLY_MAX], numbers[i])))
            own[TALLY_MAX] = numbers[i];
    }
    return NULL;
}

void tally_print(const struct tally_plan *plan, const struct tally *tally, struct text *text)
{
    json_print_word(text, "{\"count\":");
    json_print_integer(text, tally->count);
    for (uint32_t i = 0; i < plan->field_count; i++) {
        for (int kind = 0; kind < TALLY_KINDS; kind++) {
            if (plan->fields[i].names[kind] == NULL)
                continue;
            json_print_word(text, ",");
            json_print_string(text, slice_of(plan->fields[i].names[kind]));
            json_print_word(text, ":");
            if (kind == TALLY_MEAN)
                json_print_double(text, decimal_divide(tally->figures[i][TALLY_SUM], tally->count));
            else
                decimal_print(text, tally->figures[i][kind]);
        }
    }
    json_print_word(text, "}");
}

static bool member_parse(struct slice json, const char *name, struct decimal *ret_number)
{
    struct text scratch = {0};
    struct slice member = field_find(json, slice_of(name), &scratch);
    text_done(&scratch);
    return decimal_parse(member, ret_number);
}

bool tally_parse(const struct tally_plan *plan, struct slice json, struct tally *ret_tally)
{
    struct decimal count;
    if (!member_parse(json, "count", &count) || count.scale > 0 || count.whole < 0 ||
        count.whole > INT64_MAX / 2)
        return false;
    ret_tally->count = (int64_t)count.whole;
    for (uint32_t i = 0; i < plan->field_count; i++) {
        for (int kind = 0; kind < TALLY_MEAN; kind++) {
            const char *name = plan->fields[i].names[kind];
            if (name != NULL && !member_parse(json, name, &ret_tally->figures[i][kind]))
                return false;
        }
    }
    return true;
}
