/* SPDX-License-Identifier: Apache-2.0 */
/* Brings the records that a connection owes next into the page cache, on a pool thread.
 *
 * The connection sends nothing meanwhile. Afterwards it sends the loaded bytes without another
 * probe, so it also gets on where the probe never finds a page. */
#ifndef BROKER_NET_LOADING_H
#define BROKER_NET_LOADING_H

#include "base/error.h"

struct connection;
struct storage_file;

/* connection_loaded follows, unless memory is out. */
enum error loading_start(struct connection *connection);

/* Reports that a file of an answer cannot be sent. Returns STORAGE. */
enum error loading_report(const struct connection *connection, struct storage_file *file,
                          const char *reason);

#endif
