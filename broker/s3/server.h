/* SPDX-License-Identifier: Apache-2.0 */
/* A prefix in a bucket of an S3 server as a store. */
#ifndef BROKER_S3_SERVER_H
#define BROKER_S3_SERVER_H

#include "config/config.h"
#include "s3/workers.h"

/* Contacts nothing. INVALID_CONFIG, OUT_OF_MEMORY. */
enum error server_store_new(const struct config_set *config, struct store **ret_store,
                            struct failure *failure);

#endif
