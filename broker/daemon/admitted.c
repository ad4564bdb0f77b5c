/* SPDX-License-Identifier: Apache-2.0 */
/* Reads topicfs.admit. Where access rules are enforced, they decide in its place. */
#include "daemon/admitted.h"

#include "base/admission.h"
#include "daemon/node.h"

enum error admitted_open(const struct settings *settings, struct admission **ret_admission,
                         struct failure *failure)
{
    enum config_source source;
    const char *list = config_node_value(settings->config, "topicfs.admit", &source);
    /* A mounted backup is private, unless the user who mounts it asks for allow_other. */
    bool is_open = settings->container || settings->insecure || settings->backup_files != NULL;
    return admission_new(source == CONFIG_SOURCE_DEFAULT && is_open ? "*" : list, NULL,
                         ret_admission, failure);
}

void admitted_decide(struct node *node)
{
    if (node->core.broker.access != NULL)
        admission_set_scope(node->admission, ADMIT_EVERYBODY);
    admission_report_blindness(node->admission);
}
