/* SPDX-License-Identifier: Apache-2.0 */
/* Kafka ignores keys that it does not know, and many compose files have some. So a container starts
 * with them too, unless the mistake could leave the node open or apart from its cluster. */
#ifndef BROKER_CONFIG_NODE_UNKNOWN_KEYS_H
#define BROKER_CONFIG_NODE_UNKNOWN_KEYS_H

#include <stdbool.h>

/* Whether the key is neither a key of a node nor in a family of Kafka's, such as "confluent.". */
bool key_is_unknown(const char *key);

/* Whether the key has no row, and looks like a key of topicfs, of security or of the quorum. */
bool key_is_risky_mistake(const char *key);

/* Whether it is one of the keys that gave a broker's address before there were listeners. */
bool key_is_old_address(const char *key);

/* `patterns` holds patterns of fnmatch(3), and NULL behind the last. */
bool key_matches_any(const char *const *patterns, const char *key);

#endif
