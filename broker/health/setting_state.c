/* SPDX-License-Identifier: Apache-2.0 */
/* Says which nodes have which value of a key, what holds meanwhile, and what ends the difference.
 */
#include "health/setting_state.h"

#include "base/report.h"
#include "catalog/agreement.h"
#include "catalog/roles.h"
#include "config/config_compare.h"
#include "handle/broker.h"
#include "health/notices.h"

enum { SHOWN_BYTES = 200, NODES_SHOWN = 10 };

struct survey {
    const struct broker *broker;
    struct agreement agreement;
    struct health_lines *lines;
    struct text *text;
    const char *key;
    const struct config_row *row;
};

static void value_add(struct text *text, const char *value)
{
    char shown[SHOWN_BYTES];
    if (value == NULL || value[0] == '\0')
        text_add(text, value == NULL ? "not set" : "empty");
    else
        text_add(text, "%s", report_escape(value, strlen(value), shown, sizeof shown));
}

static bool has_value(const struct survey *survey, uint32_t index, const char *wanted)
{
    const char *value;
    return agreement_value(&survey->agreement.members[index], survey->key, survey->row, &value) &&
           config_values_equal(survey->row, value, wanted);
}

static uint32_t holders_count(const struct survey *survey, const char *value, uint32_t end)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < end; i++)
        count += has_value(survey, i, value);
    return count;
}

static void holders_add(struct text *text, const struct survey *survey, const char *value)
{
    uint32_t count = holders_count(survey, value, survey->agreement.count), shown = 0;
    text_add(text, " on node%s", count > 1 ? "s" : "");
    for (uint32_t i = 0; i < survey->agreement.count && shown < NODES_SHOWN; i++) {
        if (has_value(survey, i, value))
            text_add(text, "%s%d", shown++ == 0 ? " " : ",", survey->agreement.members[i].node->id);
    }
    if (count > shown)
        text_add(text, " and %u more", count - shown);
}

/* "log.retention.ms is -1 on nodes 1,2 and 60000 on node 3" */
static void difference_add(struct text *text, const struct survey *survey)
{
    const char *joint = " is ";
    uint32_t secrets = 0;
    value_add(text, survey->key);
    for (uint32_t i = 0; i < survey->agreement.count; i++) {
        const char *value;
        if (!agreement_value(&survey->agreement.members[i], survey->key, survey->row, &value) ||
            holders_count(survey, value, i) > 0)
            continue;
        text_add(text, "%s", joint);
        joint = " and ";
        if (survey->row->sensitive && value != NULL)
            text_add(text, secrets++ == 0 ? "one secret" : "another secret");
        else
            value_add(text, value);
        holders_add(text, survey, value);
    }
}

/* A setting of the whole cluster replaces what the files say. */
static bool is_overruled(const struct survey *survey)
{
    return config_set_get(catalog_node_config(survey->broker->catalog, -1), survey->key) != NULL;
}

static void effect_add(struct text *text, const struct survey *survey)
{
    const char *agreed = config_set_get(survey->agreement.agreed, survey->key);
    bool keeps = survey->row->reach == CONFIG_REACH_KEEPS;
    if (is_overruled(survey)) {
        text_add(text, ", but the cluster-wide setting holds");
    } else if (agreed != NULL) {
        text_add(text, keeps ? ", so no node keeps less than the agreed "
                             : ", so a node without the key keeps the agreed ");
        value_add(text, agreed);
        text_add(text, "%s", keeps ? " or than another node" : "");
    } else if (keeps) {
        text_add(text, ", so all nodes keep what any of them keeps");
    }
}

/* Returns a stopped node that still has the agreed value, if no running node has it. Else -1. */
static int32_t absent_find(const struct survey *survey)
{
    const char *agreed = config_set_get(survey->agreement.agreed, survey->key);
    int32_t absent = -1;
    for (uint32_t i = 0; agreed != NULL && i < survey->agreement.count; i++) {
        const struct catalog_node *node = survey->agreement.members[i].node;
        if (!has_value(survey, i, agreed))
            continue;
        if (!node->fenced)
            return -1;
        absent = node->id;
    }
    return absent;
}

static void remedy_add(const struct survey *survey)
{
    struct text *remedy = health_remedy(survey->lines, ": ");
    int32_t absent = absent_find(survey);
    if (absent < 0) {
        text_add(remedy, "give all nodes the same value, and restart those that change");
        return;
    }
    text_add(remedy, "node %d is down and holds the change up; start or remove it", absent);
    if (!survey->row->read_only)
        text_add(remedy,
                 ", or set the key for the whole cluster with topicfs-tools kafka-configs "
                 "--bootstrap-server HOST:PORT --alter --entity-type brokers --entity-default "
                 "--add-config %s=VALUE",
                 survey->key);
}

/* A node that has joined brokers without notes holds values although none is known to differ. */
static void joining_add(const struct survey *survey)
{
    const struct broker *broker = survey->broker;
    const char *value = config_node_value(broker->config, survey->key, NULL);
    if (!roles_is_broker(broker->catalog, broker->node_id) ||
        config_set_get(catalog_node_config(broker->catalog, broker->node_id), survey->key) !=
            NULL ||
        config_values_equal(survey->row, value,
                            config_node_value(broker->static_config, survey->key, NULL)))
        return;
    for (uint32_t i = 0; i < survey->agreement.count; i++) {
        if (!agreement_awaits(&survey->agreement.members[i]))
            continue;
        text_add(health_notice_add(survey->lines, HEALTH_SETTINGS_DIFFER, broker),
                 "%s is unknown on node %d, so node %d uses %s instead of its own value",
                 survey->key, survey->agreement.members[i].node->id, broker->node_id, value);
        text_add(health_remedy(survey->lines, ": "), "start that node, or remove it");
        return;
    }
}

static void key_survey(void *context, const char *key, const char *unused)
{
    struct survey *survey = context;
    (void)unused;
    survey->key = key;
    survey->row = config_node_row(key);
    bool differs = agreement_differs(&survey->agreement, key, survey->row);
    if (survey->text != NULL && differs) {
        difference_add(survey->text, survey);
        effect_add(survey->text, survey);
        text_add(survey->text, "\n");
    }
    /* login_state.c knows more about the rules. */
    if (survey->lines == NULL || survey->row->reach < CONFIG_REACH_WATCHED ||
        is_overruled(survey) || strcmp(key, "authorizer.class.name") == 0)
        return;
    if (differs) {
        struct text *finding =
            health_notice_add(survey->lines, HEALTH_SETTINGS_DIFFER, survey->broker);
        difference_add(finding, survey);
        effect_add(finding, survey);
        remedy_add(survey);
    } else if (survey->row->reach == CONFIG_REACH_KEEPS) {
        joining_add(survey);
    }
}

static void outdated_add(const struct survey *survey)
{
    for (uint32_t i = 0; i < survey->agreement.count; i++) {
        const struct agreement_member *member = &survey->agreement.members[i];
        if (!agreement_holds_outdated(&survey->agreement, member->node->id))
            continue;
        struct text *finding =
            health_notice_add(survey->lines, HEALTH_SETTINGS_DIFFER, survey->broker);
        text_add(finding, "node %d still uses an earlier value of ", member->node->id);
        value_add(finding, config_set_get(member->values, AGREEMENT_HOLDS));
        text_add(health_remedy(survey->lines, ": "),
                 "all nodes have dropped that key, so restart this one");
        return;
    }
}

/* False: memory was refused. */
static bool survey_run(struct survey *survey)
{
    if (!agreement_is_used(survey->broker->catalog) || survey->broker->caller == NULL)
        return true;
    bool is_loaded = agreement_load(survey->broker->catalog, &survey->agreement) == ERROR_NONE;
    if (is_loaded)
        config_set_each(survey->agreement.keys, key_survey, survey);
    if (is_loaded && survey->lines != NULL)
        outdated_add(survey);
    agreement_done(&survey->agreement);
    return is_loaded;
}

void setting_state_health(struct health_lines *lines, const struct broker *broker)
{
    if (!survey_run(&(struct survey){.broker = broker, .lines = lines}))
        lines->refused.failed = true;
}

void setting_state_write(struct text *text, const struct broker *broker)
{
    if (!survey_run(&(struct survey){.broker = broker, .text = text}))
        text->failed = true;
}
