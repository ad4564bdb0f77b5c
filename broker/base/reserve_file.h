/* SPDX-License-Identifier: Apache-2.0 */
/* The reserve in the data directory (daemon/reserve.h). A log may empty it to free more space. */
#ifndef BROKER_BASE_RESERVE_FILE_H
#define BROKER_BASE_RESERVE_FILE_H

#define RESERVE_FILE_NAME "topicfs.reserve"

#endif
