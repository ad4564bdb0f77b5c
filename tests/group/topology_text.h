/* SPDX-License-Identifier: Apache-2.0 */
/* Topologies of streams groups as short texts. Subtopologies are separated by ";". Each is its id
 * and these words:
 *
 *   <orders    a source topic           ~words, ~words:4   a repartition topic that it reads
 *   >words     one that it writes       $store, $store:4   a changelog
 *   =s0r1      a copartition group: source topic 0 and repartition topic 1
 *
 * Internal topics have the setting cleanup.policy=compact. */
#ifndef TESTS_GROUP_TOPOLOGY_TEXT_H
#define TESTS_GROUP_TOPOLOGY_TEXT_H

#include "wire/api_streams_group_heartbeat.h"

struct streams_group_heartbeat_request_topology *topology_from_text(struct arena *arena,
                                                                    const char *text);

#endif
