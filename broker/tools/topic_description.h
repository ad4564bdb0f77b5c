/* SPDX-License-Identifier: Apache-2.0 */
/* The lines of kafka-topics --describe. */
#ifndef BROKER_TOOLS_TOPIC_DESCRIPTION_H
#define BROKER_TOOLS_TOPIC_DESCRIPTION_H

#include "tools/admin.h"

void topic_describe(struct admin *admin, const struct metadata_response_topic *topic);

#endif
