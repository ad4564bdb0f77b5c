/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the lack of a token with the settings of the access rules. */
#include "daemon/tokenless.h"

#include "daemon/remote_logins.h"
#include "handle/security/enforcement.h"
#include "secure/super_users.h"

bool tokenless_undoes_rules(const struct settings *settings)
{
    const char *rest = config_node_value(settings->config, "super.users", NULL);
    for (struct slice user; super_users_next(&rest, &user);) {
        if (settings->insecure && slice_equals_text(user, "User:ANONYMOUS"))
            return false;
    }
    return settings->cluster.node_count > 0 && settings->cluster.token_file == NULL;
}

static bool asks_for_rules(const struct settings *settings)
{
    enum enforcement_stance key = enforcement_configured(settings->config);
    return key == ENFORCEMENT_UNSET ? remote_logins_need_decision(settings) : key == ENFORCEMENT_ON;
}

enum error tokenless_check(const struct settings *settings, bool *ret_admits_no_node,
                           struct failure *failure)
{
    const struct cluster_settings *cluster = &settings->cluster;
    bool is_only_node = cluster->node_count == 1 && cluster->self == 0 && cluster->roles == 0;
    *ret_admits_no_node = tokenless_undoes_rules(settings) && asks_for_rules(settings);
    return *ret_admits_no_node && !is_only_node ? tokenless_refuse(failure) : ERROR_NONE;
}

enum error tokenless_refuse(struct failure *failure)
{
    return failure_because(failure, ERROR_INVALID_CONFIG,
                           "a cluster with access rules needs a token, or any host could join it "
                           "and read everything: give all nodes one secret file in "
                           "topicfs.token.file (KAFKA_TOPICFS_TOKEN_FILE)");
}
