/* SPDX-License-Identifier: Apache-2.0 */
/* The HTTP routes of the metrics and the status page. Nothing can be changed through them. */
#ifndef BROKER_PAGE_ROUTES_H
#define BROKER_PAGE_ROUTES_H

#include "base/error.h"
#include "http/route.h"

struct broker;
struct monitor;
struct page_site;

/* The context of its handlers is a struct page_site. They run one at a time. */
extern const struct http_table page_routes;

/* Also begins the history. Outside the monitor, as is page_site_close. */
enum error page_site_open(struct monitor *monitor, struct broker *broker,
                          struct page_site **ret_site);

/* After the last handler, and before the broker's parts are freed. Accepts NULL. */
void page_site_close(struct page_site *site);

#endif
