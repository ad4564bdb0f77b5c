/* SPDX-License-Identifier: Apache-2.0 */
/* Turns an S3 server's refusal into an error, and a reason that the operator can act on. */
#ifndef BROKER_S3_REFUSAL_H
#define BROKER_S3_REFUSAL_H

#include "s3/channel.h"
#include "s3/xml.h"

/* Fails with `lead`, and the server's own message behind it if there is one. */
enum error refusal_quote(struct failure *failure, enum error error, const char *lead,
                         const struct xml_refusal *refusal);

/* For the channel's last exchange, whose status is not a success. NETWORK: it may pass. NOT_FOUND:
 * the object does not exist. MALFORMED: it ends before the range. Else NOT_PERMITTED, and
 * `ret_is_of_credentials` says whether newer credentials could help. */
enum error refusal_explain(const struct s3_channel *channel, const struct exchange *exchange,
                           bool *ret_is_of_credentials, struct failure *failure);

#endif
