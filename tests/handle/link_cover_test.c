/* SPDX-License-Identifier: Apache-2.0 */
/* Which nodes step back for a set of bad links. */
#include "handle/links/cover.h"

#include "tests/test.h"

#include <string.h>

enum { NODES_MAX = 9 };

static const struct row {
    /* A letter for each node: Controller, Broker, Stepped back, Fenced, or a Voter only. */
    const char *nodes;
    const char *links;  /* "0-1" is silent, and "0~1" is slow. */
    const char *blamed; /* For each link the end that steps back, or a dot. */
} rows[] = {
    {"CBB", "1-2", "2"},
    {"BBC", "1-2", "1"},
    {"CSB", "1-2", "1"},
    {"SFB", "0-1", "1"},
    {"CVB", "1-2", "1"},
    {"CBB", "0-1 0-2", "00"},
    {"CSF", "0-1 0~2", "00"},
    {"CBB", "0-1 0-2 1-2", "..."},
    {"CBB", "0~1 0~2 1~2", "..."},
    {"CBB", "0~1 0~2 1-2", "..2"},
    {"CB", "0-1", "1"},
    {"BCVV", "0-2 1-3", "23"},
    {"CBBBB", "1-2 1-3 0-4", "114"},
    {"CBBBB", "1-2 1-3 0-4 2-3", "...."},
    {"CBBFF", "0-3 0-4", "00"},
    {"CBBBF", "0-4 1-4 2-4", "444"},
    {"CBBBB", "1-2 1-3 1-4 2-3 2-4 3-4", "......"},
    {"CBBBBBBBB", "1-2 3-4 5-6 7-8", "2468"},
};

static struct link_end end_of(int32_t node_id, char letter)
{
    enum link_end_cost cost = letter == 'C'   ? LINK_END_CONTROLLER
                              : letter == 'S' ? LINK_END_STEPPED_BACK
                              : letter == 'F' ? LINK_END_FENCED
                                              : LINK_END_SERVES;
    return (struct link_end){node_id, cost, letter != 'V'};
}

static void row_check(const struct row *row)
{
    struct link_end ends[NODES_MAX];
    struct bad_links links = {0};
    char blamed[BAD_LINKS_MAX + 1] = "";
    uint32_t count = 0, brokers = 0;
    for (; row->nodes[count] != '\0'; count++) {
        ends[count] = end_of((int32_t)count, row->nodes[count]);
        brokers += ends[count].is_broker;
    }
    for (size_t at = 0; at < strlen(row->links); at += 4) {
        const char *text = row->links + at;
        links.each[links.count++] = (struct bad_link){
            text[0] - '0', text[2] - '0', 0, text[1] == '-' ? BAD_LINK_SILENT : BAD_LINK_SLOW};
    }
    links_cover(&links, ends, count, brokers);
    for (uint32_t i = 0; i < links.count; i++)
        blamed[i] = (char)(links.each[i].blamed_id < 0 ? '.' : '0' + links.each[i].blamed_id);
    if (strcmp(blamed, row->blamed) != 0)
        fail_msg("%s with %s: blames %s, and not %s", row->nodes, row->links, blamed, row->blamed);
}

TEST(the_fewest_and_cheapest_nodes_step_back)
{
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        row_check(&rows[i]);
}
