/* SPDX-License-Identifier: Apache-2.0 */
/* Fetches an OAuth provider's keys through libcurl. Any thread. */
#ifndef BROKER_DAEMON_KEY_FETCH_H
#define BROKER_DAEMON_KEY_FETCH_H

#include "secure/https.h"

https_get key_fetch;

#endif
