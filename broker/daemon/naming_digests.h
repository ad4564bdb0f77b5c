/* SPDX-License-Identifier: Apache-2.0 */
/* Makes this node's struct naming from its settings. */
#ifndef BROKER_DAEMON_NAMING_DIGESTS_H
#define BROKER_DAEMON_NAMING_DIGESTS_H

#include "daemon/token_keys.h"
#include "handle/cluster/naming.h"

/* All digests are unknown on a node that is only a controller. The authorizer's depends on the
 * catalog, so access_new corrects it. */
struct naming naming_digests(const struct settings *settings, const struct token_keys *keys);

#endif
