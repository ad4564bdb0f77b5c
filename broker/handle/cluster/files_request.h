/* SPDX-License-Identifier: Apache-2.0 */
/* The request Files, which fs/door/ answers and `topicfs files` sends. */
#ifndef BROKER_HANDLE_FILES_REQUEST_H
#define BROKER_HANDLE_FILES_REQUEST_H

#include <stddef.h>
#include <stdint.h>

/* A client that gives this name in ApiVersions is told of the request. */
#define FILES_SOFTWARE_NAME "topicfs-files"

/* The numbers are on the wire. */
enum files_action {
    /* Gets the result of a pending operation, or only keeps the connection in use. */
    FILES_WAIT,
    /* These need the open file. A read without data is the end. */
    FILES_READ,
    FILES_WRITE,
    FILES_CLOSE, /* Only this stores a value, a blob or a last line without a newline. */
    /* These take a path, while no file is open. */
    FILES_OPEN,
    FILES_OPEN_TO_WRITE,
    FILES_OPEN_TO_APPEND,
    FILES_OPEN_DIRECTORY, /* Reads give its names, with a NUL behind each. */
    FILES_STAT,
    FILES_MAKE_DIRECTORY,
    FILES_REMOVE_FILE,
    FILES_REMOVE, /* A file or a directory. */
    FILES_MOVE,
    FILES_ACTIONS
};

/* As the data of an open, it accepts what the node has. Older nodes ignore it, and always do. */
#define FILES_STALE "stale"

/* Only nodes send this action: see fs/kinds/work/ack_relay.h. */
enum { FILES_RELAYED_ACK = 64 };

enum {
    FILES_PATH_BYTES_MAX = 2047,
    FILES_DATA_BYTES_MAX = 512 << 10,
    FILES_PENDING_MS = 5000, /* Every request is answered within this time. */
};

struct request;

/* The handler_state of a request that the service has got. */
struct files_call {
    void *session;     /* The service's own. */
    size_t held_bytes; /* The memory that stays with the connection after the answer. */
};

/* Inside the monitor. */
struct files_service {
    /* Completes the request, whose response is allocated. */
    void (*start)(struct files_service *service, struct request *request);
    void (*disconnect)(struct files_service *service, uint64_t connection_id);
    struct error_list *owner_errors; /* Of the node's mount, for refusals. NULL: there is none. */
};

void handle_files(struct request *request);

#endif
