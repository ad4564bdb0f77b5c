/* SPDX-License-Identifier: Apache-2.0 */
/* Which Unix users a node admits: topicfs.admit, and the settings that change its default. */
#ifndef BROKER_DAEMON_ADMITTED_H
#define BROKER_DAEMON_ADMITTED_H

#include "base/error.h"

struct admission;
struct node;
struct settings;

/* The caller frees it with admission_free. */
enum error admitted_open(const struct settings *settings, struct admission **ret_admission,
                         struct failure *failure);

/* Once the node knows whether it enforces access rules, and before it serves clients. */
void admitted_decide(struct node *node);

#endif
