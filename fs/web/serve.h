/* SPDX-License-Identifier: Apache-2.0 */
/* The tree over HTTP: topicfs-http(7). Inside the monitor. */
#ifndef FS_WEB_SERVE_H
#define FS_WEB_SERVE_H

struct web_call;

/* For web_service.serve, with a struct files_door as its context. */
void files_serve_http(void *door, struct web_call *call);

#endif
