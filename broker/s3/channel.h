/* SPDX-License-Identifier: Apache-2.0 */
/* The HTTP client as one job of an S3 bucket uses it. */
#ifndef BROKER_S3_CHANNEL_H
#define BROKER_S3_CHANNEL_H

#include "s3/settings.h"
#include "s3/signature.h"
#include "s3/workers.h"

struct s3_channel {
    struct channel http;
    const struct s3_settings *settings;
    struct job *job;
};

#endif
