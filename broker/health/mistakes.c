/* SPDX-License-Identifier: Apache-2.0 */
/* These lines are notices, because an upgrade brings old mistakes to light. */
#include "health/mistakes.h"

#include "config/config_mistakes.h"
#include "handle/broker.h"
#include "handle/security/denials.h"
#include "health/notices.h"

struct survey {
    struct health_lines *lines;
    const struct broker *broker;
};

static void mistake_add(void *context, const char *key, const char *finding)
{
    const struct survey *survey = context;
    (void)key;
    text_add(health_notice_add(survey->lines, HEALTH_WRONG_SETTING, survey->broker),
             "on node %d, %s", survey->broker->node_id, finding);
    text_add(health_remedy(survey->lines, "; "), "then restart the node");
}

static void subjects_add(struct health_lines *lines, const struct broker *broker)
{
    struct text names = {0};
    unescaped_subjects_list(broker, &names);
    if (names.size > 0 || names.failed) {
        struct text *finding = health_notice_add(lines, HEALTH_WRONG_SETTING, broker);
        text_add(finding, "no certificate has these names of rules, quotas or super.users:");
        text_add_bytes(finding, names.bytes, names.size);
        finding->failed |= names.failed;
        text_add(health_remedy(lines, "; "), "write \\= and \\# inside the values of a subject");
    }
    text_done(&names);
}

void mistakes_write_health(struct health_lines *lines, const struct broker *broker)
{
    config_mistake_each(broker->static_config, mistake_add, &(struct survey){lines, broker});
    if (broker->naming.digests[NAMING_CERTIFICATE_USER] != NAMING_UNKNOWN)
        subjects_add(lines, broker);
}
