/* SPDX-License-Identifier: Apache-2.0 */
/* Kafka's tool and this one read each other's files. */
#include "tools/offset_plan.h"

#include "base/typed_text.h"

#include <inttypes.h>

enum { FILE_MEBIBYTES_MAX = 16, FIELDS_MAX = 4, UNQUOTED_BYTES_MAX = 24 };

void plan_add(struct tool *tool, struct plan *plan, struct plan_row row)
{
    if (plan->count == plan->room) {
        plan->room = 2 * plan->room + 16;
        struct plan_row *rows = tool_allocate(tool, plan->room, sizeof *rows);
        for (uint32_t i = 0; i < plan->count; i++)
            rows[i] = plan->rows[i];
        plan->rows = rows;
    }
    row.number = plan->count;
    plan->rows[plan->count++] = row;
}

static int row_compare(const void *a, const void *b)
{
    const struct plan_row *first = a, *second = b;
    int order = slice_compare(first->group, second->group);
    if (order == 0)
        order = slice_compare(first->topic, second->topic);
    if (order == 0)
        order = (first->partition > second->partition) - (first->partition < second->partition);
    return order;
}

void plan_sort(struct plan *plan)
{
    uint32_t last = 0;
    if (plan->count == 0)
        return;
    qsort(plan->rows, plan->count, sizeof *plan->rows, row_compare);
    for (uint32_t i = 1; i < plan->count; i++) {
        if (row_compare(&plan->rows[last], &plan->rows[i]) != 0)
            plan->rows[++last] = plan->rows[i];
        else if (plan->rows[i].number > plan->rows[last].number)
            plan->rows[last] = plan->rows[i];
    }
    plan->count = last + 1;
}

const struct plan_row *plan_find(const struct plan *plan, const struct plan_row *row)
{
    return plan->count == 0 ? NULL
                            : bsearch(row, plan->rows, plan->count, sizeof *row, row_compare);
}

/* Unquotes the fields in place, and returns their number. 0: a quote is open, or there are too
 * many. */
static int fields_split(char *line, char *ret_fields[FIELDS_MAX])
{
    int count = 1;
    bool is_quoted = false;
    char *to = ret_fields[0] = line;
    for (const char *at = line; *at != '\0'; at++) {
        if (is_quoted && at[0] == '"' && at[1] == '"') {
            *to++ = *at++;
        } else if (*at == '"' && (is_quoted || to == ret_fields[count - 1])) {
            is_quoted = !is_quoted;
        } else if (*at != ',' || is_quoted) {
            *to++ = *at;
        } else if (count < FIELDS_MAX) {
            *to++ = '\0';
            ret_fields[count++] = to;
        } else {
            return 0;
        }
    }
    *to = '\0';
    return is_quoted ? 0 : count;
}

static struct plan_row row_parse(struct tool *tool, const char *where, struct slice line,
                                 struct slice only_group)
{
    char *fields[FIELDS_MAX];
    int count = fields_split(tool_format(tool, "%.*s", SLICE_PRINT(line)), fields);
    if (count < (slice_is_null(only_group) ? FIELDS_MAX : FIELDS_MAX - 1))
        tool_fail(tool,
                  "%s is not GROUP,TOPIC,PARTITION,OFFSET; with one --group, GROUP may be left out",
                  where);
    return (struct plan_row){
        .group = count == FIELDS_MAX ? slice_of(fields[0]) : only_group,
        .topic = slice_of(fields[count - 3]),
        .partition = (int32_t)tool_parse_number(tool, where, fields[count - 2], INT32_MAX),
        .offset = tool_parse_signed(tool, where, fields[count - 1])};
}

struct plan plan_read(struct tool *tool, const char *path, struct slice only_group)
{
    struct plan plan = {0};
    struct slice text = tool_read_file(tool, path, FILE_MEBIBYTES_MAX);
    const char *at = (const char *)text.data;
    if (strlen(at) != text.size)
        tool_fail(tool, "%s: " TYPED_NUL_PROBLEM, path);
    for (uint32_t number = 1; *at != '\0'; number++) {
        size_t size = strcspn(at, "\n");
        struct slice line = typed_trim(typed_without_mark(slice_from(at, size)));
        if (line.size > 0)
            plan_add(
                tool, &plan,
                row_parse(tool, tool_format(tool, "%s line %u", path, number), line, only_group));
        at += size + (at[size] == '\n');
    }
    return plan;
}

/* Kafka's tool quotes long names, and those with any character up to the comma. */
static void field_print(struct slice name)
{
    const char *quote = name.size > UNQUOTED_BYTES_MAX ? "\"" : "";
    for (size_t i = 0; i < name.size; i++)
        quote = name.data[i] <= ',' ? "\"" : quote;
    tool_print("%s", quote);
    for (size_t i = 0; i < name.size; i++)
        tool_print("%s%c", name.data[i] == '"' ? "\"" : "", name.data[i]);
    tool_print("%s,", quote);
}

void plan_print_csv(const struct plan *plan, bool with_groups)
{
    for (uint32_t i = 0; i < plan->count; i++) {
        if (with_groups)
            field_print(plan->rows[i].group);
        field_print(plan->rows[i].topic);
        tool_print("%d,%" PRId64 "\n", plan->rows[i].partition, plan->rows[i].offset);
    }
    tool_print("\n");
}

void plan_print_table(const struct plan *plan, int group_width)
{
    int topic_width = COLUMN_MIN;
    for (uint32_t i = 0; i < plan->count; i++)
        topic_width = column_widen(topic_width, plan->rows[i].topic);
    tool_print("\n%-*s %-*s PARTITION  NEW-OFFSET\n", group_width, "GROUP", topic_width, "TOPIC");
    for (uint32_t i = 0; i < plan->count; i++) {
        const struct plan_row *row = &plan->rows[i];
        tool_print("%-*.*s %-*.*s %-10d %" PRId64 "\n", group_width, SLICE_PRINT(row->group),
                   topic_width, SLICE_PRINT(row->topic), row->partition, row->offset);
    }
}
