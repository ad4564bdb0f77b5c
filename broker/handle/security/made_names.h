/* SPDX-License-Identifier: Apache-2.0 */
/* Groups and transactional ids that topicfs makes up. They differ from one file, node, partition or
 * run to the next, so only a PREFIXED rule lasts. Pure. */
#ifndef BROKER_HANDLE_MADE_NAMES_H
#define BROKER_HANDLE_MADE_NAMES_H

#include "secure/acl.h"

/* The pattern of the rule that a client needs for `name`. Its name is a start of `name`, and gives
 * the same pattern again. */
struct acl_pattern made_name_pattern(enum acl_resource resource, struct slice name,
                                     struct slice client_id);

#endif
