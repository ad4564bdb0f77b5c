/* SPDX-License-Identifier: Apache-2.0 */
/* One datagram. */
#include "daemon/notify.h"

#include "base/report.h"

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

bool notify_is_service(void)
{
    return getenv("NOTIFY_SOCKET") != NULL;
}

void notify_service_manager(const char *state)
{
    const char *path = getenv("NOTIFY_SOCKET");
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t size = path == NULL ? 0 : strlen(path);
    if (size < 2 || size >= sizeof address.sun_path || (path[0] != '/' && path[0] != '@'))
        return;
    memcpy(address.sun_path, path, size);
    if (path[0] == '@')
        address.sun_path[0] = '\0'; /* Linux's abstract namespace. */
    int descriptor = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0)
        return;
    socklen_t address_size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size);
    (void)sendto(descriptor, state, strlen(state), MSG_NOSIGNAL, (const struct sockaddr *)&address,
                 address_size);
    (void)close(descriptor);
}

void notify_refusal(const char *line)
{
    char state[500];
    (void)fprintf(stderr, "topicfs: %s\n", line);
    (void)snprintf(state, sizeof state, "STATUS=%s", line);
    notify_service_manager(state);
}

void notify_container_ready(int node_id)
{
    report(REPORT_INFO, "container_ready", "",
           "as_kafka=\"Transitioning from RECOVERY to RUNNING; [KafkaServer id=%d] started; Kafka "
           "Server started\"",
           node_id);
}
