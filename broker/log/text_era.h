/* SPDX-License-Identifier: Apache-2.0 */
/* Tells remote readers whether text positions can be compared. A log counts its text anew when it
 * is opened, and a single node keeps its leader epoch through a restart. */
#ifndef BROKER_LOG_TEXT_ERA_H
#define BROKER_LOG_TEXT_ERA_H

#include "log/log.h"

/* It differs for each opening of the log. */
int64_t log_text_era(const struct log *log);

/* STORAGE while the disk has refused the read that finds where the text starts. A file that counted
 * from the guessed start would have wrong positions for good. */
enum error log_text_start_error(const struct log *log);

#endif
