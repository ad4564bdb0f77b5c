/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the tokens of all nodes with those of one node that has two. */
#include "health/token_change.h"

#include "handle/broker.h"
#include "handle/cluster/cluster_view.h"

enum { UNFINISHED_AFTER_MS = 24 * 3600 * 1000 };

enum stage {
    STAGE_UNKNOWN,
    STAGE_CURRENT,
    STAGE_OLD,
    STAGE_BOTH,
    STAGE_NEW,
    STAGE_DIFFERENT,
    STAGES
};

struct survey {
    const struct broker *broker;
    struct text *text;
    struct token_ids model; /* Of a node with two tokens; zero: no change is under way. */
    int32_t model_node_id;
    int32_t node_at[STAGES]; /* A node at each stage; -1: none. */
};

/* The last report of a fenced node may be out of date. */
static struct token_ids tokens_of(const struct broker *broker, const struct catalog_node *node)
{
    struct cluster_node_report report;
    if (node->id == broker->node_id)
        return broker->tokens;
    if (node->fenced || broker->cluster_view == NULL ||
        !cluster_view_reported(broker->cluster_view, node->id, &report))
        return (struct token_ids){0};
    return report.tokens;
}

static enum stage stage_of(const struct survey *survey, const struct catalog_node *node)
{
    struct token_ids tokens = tokens_of(survey->broker, node);
    const struct token_ids *model = &survey->model;
    if (tokens.current == 0)
        return STAGE_UNKNOWN;
    if (model->retiring == 0)
        return STAGE_CURRENT;
    if (tokens.retiring == 0 && tokens.current == model->retiring)
        return STAGE_OLD;
    if (tokens.current != model->current)
        return STAGE_DIFFERENT;
    if (tokens.retiring == 0)
        return STAGE_NEW;
    return tokens.retiring == model->retiring ? STAGE_BOTH : STAGE_DIFFERENT;
}

static struct survey survey_make(struct text *text, const struct broker *broker)
{
    struct survey survey = {.broker = broker, .text = text};
    for (int stage = 0; stage < STAGES; stage++)
        survey.node_at[stage] = -1;
    catalog_for_nodes(node, broker->catalog) {
        struct token_ids tokens = tokens_of(broker, node);
        if (tokens.retiring == 0)
            continue;
        survey.model = tokens;
        survey.model_node_id = node->id;
        break;
    }
    catalog_for_nodes(node, broker->catalog)
        survey.node_at[stage_of(&survey, node)] = node->id;
    return survey;
}

static bool all_have_new_token(const struct survey *survey)
{
    return survey->node_at[STAGE_UNKNOWN] < 0 && survey->node_at[STAGE_OLD] < 0 &&
           survey->node_at[STAGE_DIFFERENT] < 0;
}

static void add_row(struct survey *survey, const struct catalog_node *node)
{
    static const char *const columns[STAGES] = {
        [STAGE_UNKNOWN] = "unknown\tstart, upgrade or remove it",
        [STAGE_CURRENT] = "current\t-",
        [STAGE_OLD] = "old\tgive it the new token and restart it",
        [STAGE_BOTH] = "both\tretire the old token and restart it",
        [STAGE_NEW] = "new\t-",
        [STAGE_DIFFERENT] = "different\tgive all nodes the same token files",
    };
    enum stage stage = stage_of(survey, node);
    bool waits = stage == STAGE_BOTH && !all_have_new_token(survey);
    text_add(survey->text, "%d\t%s\n", node->id,
             waits ? "both\twait for the other nodes" : columns[stage]);
}

void token_change_write(struct text *text, const struct broker *broker)
{
    text_add(text, "node\ttoken\tnext\n");
    if (broker->tokens.current == 0)
        return;
    struct survey survey = survey_make(text, broker);
    catalog_for_nodes(node, broker->catalog)
        add_row(&survey, node);
}

void token_change_health(struct health_lines *lines, const struct broker *broker)
{
    char when[TIME_TEXT_BYTES];
    struct survey survey = survey_make(NULL, broker);
    if (survey.node_at[STAGE_DIFFERENT] >= 0) {
        text_add(health_add(lines, HEALTH_TOKEN_CHANGE), "nodes %d and %d have different tokens",
                 survey.model_node_id, survey.node_at[STAGE_DIFFERENT]);
        text_add(health_remedy(lines, ": "),
                 "give all nodes the same token files, and restart those that get other files");
    }
    if (survey.node_at[STAGE_NEW] >= 0 && survey.node_at[STAGE_OLD] >= 0) {
        text_add(health_add(lines, HEALTH_TOKEN_CHANGE),
                 "node %d retired the old token too early, and node %d cannot reach it",
                 survey.node_at[STAGE_NEW], survey.node_at[STAGE_OLD]);
        text_add(health_remedy(lines, ": "), "give node %d the new token and restart it",
                 survey.node_at[STAGE_OLD]);
    }
    if (broker->tokens.retiring != 0 &&
        executor_system_clock_ms(broker->executor) - broker->retiring_since_ms >=
            UNFINISHED_AFTER_MS) {
        text_add(health_add(lines, HEALTH_TOKEN_CHANGE),
                 "node %d accepts the retiring token since %s", broker->node_id,
                 text_time(broker->retiring_since_ms, when));
        text_add(health_remedy(lines, ": "), "finish the change; %s has the next step",
                 HEALTH_FILE(lines, "cat", ".cluster/token"));
    }
}
