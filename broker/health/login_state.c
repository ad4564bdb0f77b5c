/* SPDX-License-Identifier: Apache-2.0 */
/* Names the listeners without keys for tokens, and a node whose settings undo a DENY rule. */
#include "health/login_state.h"

#include "base/report.h"
#include "handle/security/denials.h"
#include "handle/security/token_listener.h"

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

void login_state_health(struct health_lines *lines, const struct broker *broker)
{
    struct naming_difference difference;
    for (uint32_t i = 0; i < broker->token_listener_count; i++)
        add_missing_keys(lines, broker, &broker->token_listeners[i]);
    if (!denials_differ(broker, &difference))
        return;
    text_add(health_add(lines, HEALTH_SETTINGS_DIFFER),
             "nodes %d and %d differ in %s, so a DENY rule does not hit the same clients on both",
             broker->node_id, difference.node_id, difference.keys);
    text_add(health_remedy(lines, ": "),
             "give all nodes the same value, and restart those that change");
}
