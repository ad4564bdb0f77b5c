/* SPDX-License-Identifier: Apache-2.0 */
/* poll(2), select(2) and epoll(7) on files that are followed: ready when there is a record that was
 * not read. All others are ready at any time, as files are. */
#ifndef FS_POLL_H
#define FS_POLL_H

struct polled;

/* The file is closed. Accepts NULL. Inside the monitor. */
void polled_free(struct polled *polled);

/* There may be something to read now. Accepts NULL. Inside the monitor. */
void polled_tell(struct polled *polled);

#endif
