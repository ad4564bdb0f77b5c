/* SPDX-License-Identifier: Apache-2.0 */
/* A request that has passed the guards and the login, and the ways to answer it. Everything here
 * runs inside the monitor, and no callback comes from inside one of these functions.
 *
 *   serve --+--> web_answer or web_refuse
 *           '--> web_stream_begin --> web_stream_send ... --> web_answer or web_abort
 */
#ifndef BROKER_WEB_CALL_H
#define BROKER_WEB_CALL_H

#include "handle/request.h"
#include "http/route.h"

enum { WEB_BODY_BYTES_MAX = 16 << 20 };

#define WEB_TYPE_EVENTS "text/event-stream"

#define WEB_INPUT_ENDED_REASON                                                                     \
    "this request may wait, so keep both sides of the connection open until it is answered"

struct web_call {
    const struct http_request *http;
    /* It begins as 200 and plain text. It gets nosniff, no-store and a sandbox policy. */
    struct http_response *response;
    struct requester requester; /* It has no connection_id. */
    bool has_input_ended;       /* The client has left, or has shut down only its sending side. */

    /* The service sets the rest. Each callback may be NULL, and may end the call. */
    void *context;
    bool needs_client; /* The end of the input cuts the call, with the status 400. */
    /* The client has left, its login has ended, or the node stops. It comes at most once. Nothing
     * more reaches the client, but the service must still end the call. */
    void (*cut)(struct web_call *call);
    /* The stream has room again, after web_stream_send returned false. */
    void (*drained)(struct web_call *call);
};

/* It gets every request for /files, /topics and the paths below them. */
struct web_service {
    void (*serve)(void *context, struct web_call *call);
    void *context;
};

/* These three end the call and free it. */

/* Sends call->response, or ends the stream well. A stream that is short of its length fails. */
void web_answer(struct web_call *call);
/* Answers with one line of plain text, and keeps the headers. It aborts a stream that has begun. */
void web_refuse(struct web_call *call, int status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Sends the bytes that wait, and closes the connection so that the client sees a failure. */
void web_abort(struct web_call *call);

/* Sends the status, type and headers of call->response, which must not be used afterwards. `length`
 * may be HTTP_LENGTH_UNKNOWN. For HEAD, call web_answer next. A stream may be silent for any time.
 */
void web_stream_begin(struct web_call *call, int64_t length);
/* Copies all of `bytes`. False: enough is waiting, so send no more until `drained` or `cut`. */
bool web_stream_send(struct web_call *call, struct slice bytes);

#endif
