/* SPDX-License-Identifier: Apache-2.0 */
/* Names the listeners without keys for tokens, and the nodes whose settings undo access rules. */
#include "health/login_state.h"

#include "base/report.h"
#include "catalog/agreement.h"
#include "catalog/roles.h"
#include "handle/security/denials.h"
#include "handle/security/enforcement.h"
#include "handle/security/token_listener.h"
#include "health/notices.h"

enum { NODES_SHOWN = 10 };

static void add_missing_keys(struct health_lines *lines, const struct broker *broker,
                             const struct token_listener *listener)
{
    struct failure why = {0};
    char shown[sizeof why.where];
    if (oauth_has_keys(listener->oauth, &why))
        return;
    text_add(health_add(lines, HEALTH_NO_TOKEN_KEYS),
             "no token logs in at listener %s of node %d (%s)", listener->name, broker->node_id,
             report_escape(why.where, strlen(why.where), shown, sizeof shown));
    text_add(health_remedy(lines, ": "),
             "let it reach sasl.oauthbearer.jwks.endpoint.url before you restart another node");
}

/* Each id is that of the first such node, or -1. */
struct rules_survey {
    const struct broker *broker;
    int32_t enforcing, open; /* By their heartbeats. */
    uint32_t open_count;
    int32_t with_key, held;
};

static void first_note(int32_t *first, int32_t node_id, bool is_such)
{
    if (*first < 0 && is_such)
        *first = node_id;
}

/* An empty key is in the metadata some seconds before a heartbeat tells of it. */
static int32_t enforcement_of(const struct broker *broker, const struct catalog_node *node)
{
    bool is_present = !node->fenced || !roles_is_broker(broker->catalog, node->id);
    return is_present && enforcement_note_of(broker->catalog, node->id).stance == ENFORCEMENT_OFF
               ? NAMING_OFF
               : enforcement_reported(broker, node->id);
}

static void survey_node(struct rules_survey *survey, const struct catalog_node *node)
{
    const struct catalog *catalog = survey->broker->catalog;
    struct enforcement_note note = enforcement_note_of(catalog, node->id);
    int32_t reported = enforcement_of(survey->broker, node);
    first_note(&survey->enforcing, node->id, reported == NAMING_ON);
    bool is_broker = roles_is_broker(catalog, node->id);
    first_note(&survey->open, node->id, reported == NAMING_OFF);
    survey->open_count += reported == NAMING_OFF;
    if (enforcement_is_default(catalog))
        return;
    first_note(&survey->with_key, node->id,
               note.stance == ENFORCEMENT_ON ||
                   (note.stance == ENFORCEMENT_UNKNOWN && reported == NAMING_ON));
    first_note(&survey->held, node->id, is_broker && note.stance == ENFORCEMENT_HELD);
}

/* "nodes 1,2" */
static void open_nodes_add(struct text *text, const struct rules_survey *survey)
{
    uint32_t shown = 0;
    text_add(text, "node%s", survey->open_count > 1 ? "s" : "");
    catalog_for_nodes(node, survey->broker->catalog)
        if (shown < NODES_SHOWN && enforcement_of(survey->broker, node) == NAMING_OFF)
            text_add(text, "%s%d", shown++ == 0 ? " " : ",", node->id);
    if (survey->open_count > shown)
        text_add(text, " and %u more", survey->open_count - shown);
}

static void add_difference(struct health_lines *lines, const struct rules_survey *survey)
{
    static const char remedy[] = "set it on every node; an empty value turns the rules off";
    if (survey->held >= 0 && survey->with_key >= 0) {
        text_add(health_notice_add(lines, HEALTH_SETTINGS_DIFFER, survey->broker),
                 "node %d lacks authorizer.class.name, and enforces the access rules because node "
                 "%d has that key",
                 survey->held, survey->with_key);
        text_add(health_remedy(lines, ": "), "%s", remedy);
    } else if (survey->held >= 0) {
        text_add(health_notice_add(lines, HEALTH_SETTINGS_DIFFER, survey->broker),
                 "node %d lacks authorizer.class.name, and still enforces the access rules",
                 survey->held);
        text_add(health_remedy(lines, ": "), "%s", remedy);
        return;
    }
    if (survey->enforcing >= 0 && survey->open >= 0) {
        struct text *finding = health_notice_add(lines, HEALTH_SETTINGS_DIFFER, survey->broker);
        text_add(finding,
                 "nodes %d and %d differ in authorizer.class.name, so every user may do everything "
                 "on ",
                 survey->enforcing, survey->open);
        open_nodes_add(finding, survey);
        text_add(health_remedy(lines, ": "),
                 "give all nodes the same value, and restart those that change");
    }
}

static struct rules_survey rules_survey_take(const struct broker *broker)
{
    struct rules_survey survey = {
        .broker = broker, .enforcing = -1, .open = -1, .with_key = -1, .held = -1};
    catalog_for_nodes(node, broker->catalog)
        survey_node(&survey, node);
    return survey;
}

/* Returns a node that allows everybody what no rule names, or -1. */
static int32_t lenient_find(struct text *text, const struct broker *broker)
{
    static const char key[] = "allow.everyone.if.no.acl.found";
    struct agreement agreement;
    int32_t found = config_node_boolean(broker->config, key) ? broker->node_id : -1;
    text->failed |= agreement_load(broker->catalog, &agreement) != ERROR_NONE;
    for (uint32_t i = 0; broker->caller != NULL && i < agreement.count; i++)
        first_note(&found, agreement.members[i].node->id,
                   config_node_boolean(agreement.members[i].values, key));
    agreement_done(&agreement);
    return found;
}

void login_state_write_access(struct text *text, const struct broker *broker)
{
    struct rules_survey survey = rules_survey_take(broker);
    int32_t lenient = lenient_find(text, broker);
    if (survey.open >= 0 && survey.enforcing >= 0) {
        text_add(text, "partly open: every user may do everything on ");
        open_nodes_add(text, &survey);
        text_add(text, "\n");
    } else if (survey.enforcing < 0 && broker->access == NULL) {
        text_add(text, "open: every client may do everything\n");
    } else if (lenient >= 0) {
        text_add(text, "partly open: node %d lets everybody use what no rule names\n", lenient);
    } else {
        text_add(text, "rules are enforced\n");
    }
}

void login_state_health(struct health_lines *lines, const struct broker *broker)
{
    struct naming_difference difference;
    for (uint32_t i = 0; i < broker->token_listener_count; i++)
        add_missing_keys(lines, broker, &broker->token_listeners[i]);
    struct rules_survey survey = rules_survey_take(broker);
    add_difference(lines, &survey);
    if (!denials_differ(broker, &difference))
        return;
    text_add(health_add(lines, HEALTH_SETTINGS_DIFFER),
             "nodes %d and %d differ in %s, so a DENY rule does not hit the same clients on both",
             broker->node_id, difference.node_id, difference.keys);
    text_add(health_remedy(lines, ": "),
             "give all nodes the same value, and restart those that change");
}
