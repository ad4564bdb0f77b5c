/* SPDX-License-Identifier: Apache-2.0 */
/* Goes through the stored access rules and reports the dead ones. */
#include "daemon/dead_rules.h"

#include "base/crc32c.h"
#include "base/report.h"
#include "handle/security/acls.h"
#include "handle/security/denials.h"
#include "secure/acl_line.h"

enum {
    SETTLE_MS = 1000, /* Rules come in bursts: they are checked at most this often. */
    REPORTED_MAX = 20,
};

struct survey {
    const struct broker *broker;
    bool reports;
    uint32_t count;
    uint32_t checksum;
};

static void survey_rule(void *context, const struct acl_pattern *pattern,
                        const struct acl_rule *rule)
{
    struct survey *survey = context;
    struct text line = {0};
    char subject[32];
    const char *mistake = acls_defect(survey->broker, pattern, rule);
    const char *where = "";
    if (mistake == NULL) {
        mistake = denial_gap(survey->broker, rule);
        where = " of such clients";
    }
    if (mistake == NULL)
        return;
    acl_line_format(pattern, rule, ACL_LINE_QUOTED, &line);
    const char *shown = line.failed ? "" : line.bytes;
    survey->checksum = crc32c(survey->checksum, shown, strlen(shown));
    survey->count++;
    if (survey->reports && survey->count <= REPORTED_MAX) {
        (void)snprintf(subject, sizeof subject, "number=%u", survey->count);
        bool is_wrong = acls_mistake(survey->broker, pattern, rule) != NULL;
        report(REPORT_WARNING, "access_rule_dead", subject,
               "rule=\"%.220s\" reason=\"%s\" lost=\"it matches no request%s\" do=\"%s\"", shown,
               mistake, where,
               is_wrong ? "write the right rule with echo 'RULE' > .acls, and remove this one"
                        : "follow the reason, or remove the rule");
    }
    text_done(&line);
}

static void rules_survey(struct timer *timer)
{
    struct dead_rules *rules = container_of(timer, struct dead_rules, timer);
    struct survey survey = {.broker = rules->broker};
    rules->is_due = false;
    acls_each(rules->broker, survey_rule, &survey);
    if (survey.checksum == rules->checksum)
        return;
    rules->checksum = survey.checksum;
    survey.count = 0;
    survey.reports = true;
    acls_each(rules->broker, survey_rule, &survey);
    if (survey.count > REPORTED_MAX)
        report(REPORT_WARNING, "access_rule_dead", "",
               "more=%u lost=\"they match no request\" do=\"remove the reported rules to see the "
               "next ones\"",
               survey.count - REPORTED_MAX);
}

static void config_changed(struct catalog_watcher *watcher, enum catalog_resource resource,
                           struct slice name)
{
    struct dead_rules *rules = container_of(watcher, struct dead_rules, watcher);
    (void)name;
    if (resource != CATALOG_RESOURCE_ACL || rules->is_due)
        return;
    rules->is_due = true;
    executor_timer_start(rules->broker->executor, &rules->timer, SETTLE_MS);
}

void dead_rules_watch(struct dead_rules *rules, struct broker *broker)
{
    *rules = (struct dead_rules){
        .broker = broker, .watcher.config_changed = config_changed, .timer.fire = rules_survey};
    catalog_watch(broker->catalog, &rules->watcher);
    rules_survey(&rules->timer);
}

void dead_rules_unwatch(struct dead_rules *rules)
{
    if (rules->broker == NULL)
        return;
    executor_timer_stop(rules->broker->executor, &rules->timer);
    catalog_unwatch(rules->broker->catalog, &rules->watcher);
    rules->broker = NULL;
}
