/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a file of the time zone database: TZif of RFC 8536, from version 2. Pure. */
#ifndef BROKER_PIPE_INPUT_ZONE_FILE_H
#define BROKER_PIPE_INPUT_ZONE_FILE_H

#include "pipe/input/zone.h"

/* False: the file is damaged, or counts leap seconds, which records' times do not. */
bool zone_file_parse(struct slice file, struct zone *ret_zone);

#endif
