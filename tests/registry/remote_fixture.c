/* SPDX-License-Identifier: Apache-2.0 */
/* The server takes one request on each connection. It allocates nothing, so sweeps leave it alone.
 */
#include "registry/remote_fixture.h"

#include "base/assertion.h"
#include "registry/state.h"

#include <arpa/inet.h>
#include <cmocka.h>
#include <sys/socket.h>
#include <unistd.h>

/* ---- the server ---- */

static void request_read(int client, char *bytes, size_t room)
{
    size_t size = 0;
    for (ssize_t got; (got = recv(client, bytes + size, room - 1 - size, 0)) > 0;) {
        bytes[size += (size_t)got] = '\0';
        const char *end = strstr(bytes, "\r\n\r\n"), *length = strstr(bytes, "Content-Length: ");
        if (end != NULL && strlen(end + 4) >= (length == NULL ? 0 : strtoul(length + 16, NULL, 10)))
            break;
    }
}

static struct route route_take(struct fixture *f, const char *request)
{
    struct route found = {.status = 404, .body = "{\"error_code\":404,\"message\":\"Not Found\"}"};
    (void)pthread_mutex_lock(&f->mutex);
    f->request_count++;
    (void)snprintf(f->last, sizeof f->last, "%s", request);
    for (struct route *at = f->routes; at != NULL && at->request != NULL; at++) {
        size_t size = strlen(at->request);
        if (strncmp(request, at->request, size) == 0 && request[size] == ' ' &&
            !(at->is_once && at->is_used)) {
            at->is_used = true;
            found = *at;
            break;
        }
    }
    (void)pthread_mutex_unlock(&f->mutex);
    return found;
}

static void answer_send(struct fixture *f, int client, const struct route *route)
{
    static const char zeros[1 << 16];
    char head[200];
    (void)snprintf(head, sizeof head,
                   "HTTP/1.1 %d X\r\nConnection: close\r\nLocation: http://127.0.0.1:%d/moved\r\n"
                   "Retry-After: %s\r\n\r\n",
                   route->status == ENDLESS ? 200 : route->status, f->port,
                   route->status == 429 ? route->body : "0");
    if (route->status == NO_ANSWER)
        (void)recv(client, head, 1, 0); /* Until the client gives up. */
    if (route->status == NO_ANSWER || route->status == HANG_UP)
        return;
    (void)send(client, head, strlen(head), MSG_NOSIGNAL);
    if (route->status != ENDLESS)
        (void)send(client, route->body, strlen(route->body), MSG_NOSIGNAL);
    while (route->status == ENDLESS && send(client, zeros, sizeof zeros, MSG_NOSIGNAL) > 0)
        continue;
}

static void *serve(void *argument)
{
    struct fixture *f = argument;
    for (int client; (client = accept(f->listener, NULL, NULL)) >= 0; (void)close(client)) {
        char request[sizeof f->last] = "";
        request_read(client, request, sizeof request);
        const struct route route = route_take(f, request);
        answer_send(f, client, &route);
    }
    return NULL;
}

void routes_set(struct fixture *f, struct route *routes)
{
    (void)pthread_mutex_lock(&f->mutex);
    f->routes = routes;
    f->request_count = 0;
    (void)pthread_mutex_unlock(&f->mutex);
}

int requests(struct fixture *f)
{
    (void)pthread_mutex_lock(&f->mutex);
    int count = f->request_count;
    (void)pthread_mutex_unlock(&f->mutex);
    return count;
}

bool last_request_has(struct fixture *f, const char *text)
{
    (void)pthread_mutex_lock(&f->mutex);
    bool has = strstr(f->last, text) != NULL;
    (void)pthread_mutex_unlock(&f->mutex);
    return has;
}

/* ---- the registry ---- */

/* The lines have become strings behind a first empty one, and end with another. */
static const char *property_find(const void *context, const char *key)
{
    for (const char *at = (const char *)context + 1; *at != '\0'; at += strlen(at) + 1) {
        if (strncmp(at, key, strlen(key)) == 0 && at[strlen(key)] == '=')
            return at + strlen(key) + 1;
    }
    return NULL;
}

enum error access_of(const char *urls, const char *properties, struct registry_access **ret_access,
                     struct failure *failure)
{
    char lines[1000] = "";
    for (size_t i = 0; properties[i] != '\0'; i++)
        lines[i] = (char)(properties[i] == '\n' ? '\0' : properties[i]);
    return registry_access_read(urls, &(struct registry_properties){property_find, lines},
                                ret_access, failure);
}

static void remote_close(struct fixture *f)
{
    remote_registry_free(f->registry);
    registry_access_free(f->access);
}

void remote_open(struct fixture *f, const char *urls, const char *properties, int64_t timeout_ms)
{
    char list[300] = "";
    const char *rest = urls == NULL ? "" : urls;
    for (const char *at; (at = strstr(rest, "PORT")) != NULL; rest = at + 4)
        (void)snprintf(list + strlen(list), sizeof list - strlen(list), "%.*s%d", (int)(at - rest),
                       rest, f->port);
    (void)snprintf(list + strlen(list), sizeof list - strlen(list), "%s", rest);
    remote_close(f);
    assert_int_equal(access_of(urls == NULL ? NULL : list, properties, &f->access, NULL),
                     ERROR_NONE);
    const struct remote_registry_options options = {
        .access = f->access, .monitor = f->monitor, .broker = &f->broker, .timeout_ms = timeout_ms};
    f->registry = remote_registry_new(&options);
}

int remote_setup(void **state)
{
    struct fixture *f = *state = memory_allocate(sizeof *f);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    assert_non_null(f);
    f->listener = socket(AF_INET, SOCK_STREAM, 0);
    ASSERT(f->listener >= 0);
    assert_int_equal(bind(f->listener, (struct sockaddr *)&address, size), 0);
    assert_int_equal(listen(f->listener, 16), 0);
    assert_int_equal(getsockname(f->listener, (struct sockaddr *)&address, &size), 0);
    f->port = ntohs(address.sin_port);
    (void)pthread_mutex_init(&f->mutex, NULL);
    (void)sem_init(&f->answered, 0, 0);
    assert_int_equal(pthread_create(&f->server, NULL, serve, f), 0);
    assert_int_equal(monitor_new(1, NULL, NULL, &f->monitor), ERROR_NONE);
    f->broker.executor = monitor_executor(f->monitor);
    remote_open(f, "http://127.0.0.1:PORT", "", 60000);
    return 0;
}

int remote_teardown(void **state)
{
    struct fixture *f = *state;
    remote_close(f);
    monitor_free(f->monitor);
    (void)shutdown(f->listener, SHUT_RDWR);
    (void)pthread_join(f->server, NULL);
    (void)close(f->listener);
    memory_free(f);
    return 0;
}

/* ---- calls ---- */

static struct fixture *fixture_of(const struct registry *registry)
{
    return container_of(registry->broker, struct fixture, broker);
}

/* Inside the monitor at first. The last entry waits until the callbacks have returned. */
static void answers_wait(struct fixture *f, size_t count)
{
    monitor_leave(f->monitor);
    for (size_t i = 0; i < count; i++)
        assert_int_equal(sem_wait(&f->answered), 0);
    monitor_enter(f->monitor);
    monitor_leave(f->monitor);
}

static void item_note(struct registry_question *asked, const struct registry_item *item)
{
    struct fixture *f = fixture_of(asked->registry);
    char *end = f->items + f->items_size;
    size_t room = sizeof f->items - f->items_size;
    if (item->schema != NULL)
        (void)snprintf(end, room, "%d:%d:%.*s:%u ", item->number, item->schema->id,
                       SLICE_PRINT(item->schema->text), item->schema->reference_count);
    else if (item->number != 0)
        (void)snprintf(end, room, "%d ", item->number);
    else
        (void)snprintf(end, room, "%.*s ", SLICE_PRINT(item->word));
    f->items_size += strlen(end);
}

static void question_done(struct registry_question *asked, enum error error, const char *reason)
{
    struct fixture *f = fixture_of(asked->registry);
    (void)snprintf(f->reason, sizeof f->reason, "%s", reason);
    asked->error = error;
    (void)sem_post(&f->answered);
}

enum error question(struct fixture *f, struct registry_question wanted)
{
    wanted.each = item_note;
    wanted.done = question_done;
    f->items[f->items_size = 0] = '\0';
    monitor_enter(f->monitor);
    registry_ask(f->registry, &wanted);
    answers_wait(f, 1);
    return wanted.error;
}

static void load_done(struct registry_load *load)
{
    (void)sem_post(&fixture_of(load->registry)->answered);
}

enum error loads(struct fixture *f, struct registry_load *all, size_t count)
{
    monitor_enter(f->monitor);
    for (size_t i = 0; i < count; i++) {
        all[i].done = load_done;
        registry_load_start(f->registry, &all[i]);
    }
    answers_wait(f, count);
    for (size_t i = 0; i < count; i++) {
        assert_int_equal(all[i].schema != NULL, all[i].error == ERROR_NONE);
        schema_release(all[i].schema);
    }
    (void)snprintf(f->reason, sizeof f->reason, "%s", all->problem.reason);
    return all->error;
}

static void change_done(struct registry_request *request)
{
    (void)sem_post(&fixture_of(request->registry)->answered);
}

enum error change(struct fixture *f, struct registry_request *request)
{
    request->done = change_done;
    monitor_enter(f->monitor);
    registry_request_start(f->registry, request);
    answers_wait(f, 1);
    (void)snprintf(f->reason, sizeof f->reason, "%s",
                   request->message.size == 0 ? "" : request->message.bytes);
    registry_request_done(request);
    return request->error;
}
