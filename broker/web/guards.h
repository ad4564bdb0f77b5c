/* SPDX-License-Identifier: Apache-2.0 */
/* Tells from a request's headers where it comes from. */
#ifndef BROKER_WEB_GUARDS_H
#define BROKER_WEB_GUARDS_H

#include "http/route.h"

/* Whether a page of another site made a browser send it, perhaps with a stored password. */
bool web_is_from_other_site(const struct http_request *request);

/* Whether a browser asks for it as the document of a window, as it does for a link. */
bool web_is_navigation(const struct http_request *request);

/* For a request that came over loopback: says why it may have begun on another machine, or in a
 * page whose name was made to lead here. NULL: there is no sign of that. */
const char *web_sign_of_distance(const struct http_request *request);

#endif
