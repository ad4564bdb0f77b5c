/* SPDX-License-Identifier: Apache-2.0 */
/* Accepts Kerberos tickets with MIT's library. */
#include "secure/gssapi.h"

#include "base/memory.h"
#include "base/text.h"
#include "secure/kerberos_rules.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <time.h>

/* Active Directory puts a user's groups into the ticket, and stops at 64 KiB. */
enum { MESSAGE_BYTES_MAX = 128 << 10 };

/* These are minor statuses of the library. */
enum {
    TICKET_EXPIRED = -1765328352,
    TICKET_NOT_YET_VALID = -1765328351,
    REQUEST_IS_REPLAY = -1765328350,
    CLOCK_SKEW = -1765328347,
};

struct gssapi {
    struct gss gss;
    struct keytab keytab;
    struct kerberos_rules *rules;
    void *credential;
    pthread_mutex_t mutex; /* One step runs at a time, so a crowd of logins takes one processor. */
};

struct gssapi_session {
    struct gssapi *gssapi;
    enum { AWAITS_TICKET, AWAITS_EMPTY, AWAITS_CHOICE, ACCEPTED } state;
    void *context;
    struct gss_buffer output;
    char user[USER_NAME_BYTES_MAX + 1];
};

/* ---- a listener ---- */

/* A service's name without a host matches all its keys, so a shared bootstrap name works too. */
static enum error credential_acquire(struct gssapi *gssapi, int replays, struct failure *failure)
{
    const struct gss *gss = &gssapi->gss;
    char cache[48], words[200];
    (void)snprintf(cache, sizeof cache, "file2:/proc/self/fd/%d", replays);
    const char *pairs[][2] = {{"keytab", gssapi->keytab.name}, {"rcache", cache}};
    struct gss_store store = {.count = 2, .pairs = pairs};
    struct gss_buffer service = {strlen(gssapi->keytab.service), gssapi->keytab.service};
    void *name = NULL;
    uint32_t minor, major = gss->import_name(&minor, &service, &gss_service_name, &name);
    if (major == GSS_COMPLETE)
        major = gss->acquire_cred_from(&minor, name, UINT32_MAX, &gss_only_kerberos, GSS_ACCEPT,
                                       &store, &gssapi->credential, NULL, NULL);
    gss_status_text(gss, major, minor, words, sizeof words);
    (void)gss->release_name(&minor, &name);
    return major == GSS_COMPLETE
               ? ERROR_NONE
               : failure_because(failure, ERROR_INVALID_CONFIG, "Kerberos: %s", words);
}

enum error gssapi_open(const struct config_set *config, const char *listener, const char *host,
                       int replays, struct gssapi **ret_gssapi, struct failure *failure)
{
    struct gssapi *gssapi = memory_new(sizeof *gssapi);
    (void)pthread_mutex_init(&gssapi->mutex, NULL);
    enum error error = kerberos_rules_parse(
        config_listener_value(config, listener, KERBEROS_RULES_KEY), &gssapi->rules, failure);
    if (error == ERROR_NONE)
        error = gss_library_load(&gssapi->gss, "GSSAPI", failure);
    if (error == ERROR_NONE)
        error = keytab_survey(&gssapi->gss, config, listener, host, &gssapi->keytab, failure);
    if (error == ERROR_NONE)
        error = credential_acquire(gssapi, replays, failure);
    if (error != ERROR_NONE) {
        gssapi_close(gssapi);
        return failure_at(failure, error, "listener %s", listener);
    }
    *ret_gssapi = gssapi;
    return ERROR_NONE;
}

void gssapi_close(struct gssapi *gssapi)
{
    uint32_t minor;
    if (gssapi == NULL)
        return;
    if (gssapi->credential != NULL)
        (void)gssapi->gss.release_cred(&minor, &gssapi->credential);
    kerberos_rules_free(gssapi->rules);
    (void)pthread_mutex_destroy(&gssapi->mutex);
    memory_free(gssapi);
}

const struct keytab *gssapi_keytab(const struct gssapi *gssapi)
{
    return &gssapi->keytab;
}

/* ---- a login ---- */

struct gssapi_session *gssapi_session_new(struct gssapi *gssapi)
{
    struct gssapi_session *session = memory_new(sizeof *session);
    session->gssapi = gssapi;
    return session;
}

void gssapi_session_free(struct gssapi_session *session)
{
    uint32_t minor;
    if (session == NULL)
        return;
    const struct gss *gss = &session->gssapi->gss;
    (void)gss->release_buffer(&minor, &session->output);
    if (session->context != NULL)
        (void)gss->delete_sec_context(&minor, &session->context, NULL);
    memory_free(session);
}

static enum error refuse(struct failure *failure, const char *why)
{
    return failure_because(failure, ERROR_SASL_AUTHENTICATION_FAILED, "%s", why);
}

/* Clients take a refusal as final, so a fault that may pass is none (KAFKA-7119). */
static enum error status_check(const struct gss *gss, uint32_t major, uint32_t minor,
                               struct failure *failure)
{
    char words[sizeof failure->where], now[TIME_TEXT_BYTES];
    if (major == GSS_COMPLETE)
        return ERROR_NONE;
    gss_status_text(gss, major, minor, words, sizeof words);
    switch ((int32_t)minor) {
    case REQUEST_IS_REPLAY:
    case EMFILE:
    case ENFILE:
    case ENOMEM:
        return failure_because(failure, ERROR_NETWORK, "%s; the client may try again", words);
    case TICKET_EXPIRED:
    case TICKET_NOT_YET_VALID:
    case CLOCK_SKEW:
        return failure_because(
            failure, ERROR_SASL_AUTHENTICATION_FAILED,
            "%s: compare the clocks of the client and the KDC with this node's, %s", words,
            text_time((int64_t)time(NULL) * 1000, now));
    default:
        return refuse(failure, words);
    }
}

/* A rule such as RULE:[1:$1] would give our admin's name to the admin of every realm that the KDC
 * trusts. Such a rule gives the same name in a realm that does not exist. */
static enum error realm_check(const struct gssapi *gssapi, struct slice principal, const char *user,
                              struct failure *failure)
{
    const char *default_realm = gssapi->keytab.default_realm;
    char other_user[USER_NAME_BYTES_MAX + 1];
    struct kerberos_name name = {0};
    struct text other = {0};
    if (kerberos_name_parse(principal, &name) && slice_equals_text(name.realm, default_realm))
        return ERROR_NONE;
    text_add_bytes(&other, principal.data, principal.size - name.realm.size);
    text_add(&other, "NO-SUCH-REALM.INVALID");
    enum error error =
        other.failed ? ERROR_OUT_OF_MEMORY
                     : kerberos_rules_apply(gssapi->rules, default_realm,
                                            slice_from(other.bytes, other.size), other_user, NULL);
    text_done(&other);
    if (error == ERROR_NONE && strcmp(user, other_user) == 0)
        return refuse(
            failure, "a rule fits every realm: name the realm in each rule of " KERBEROS_RULES_KEY);
    return error == ERROR_OUT_OF_MEMORY ? error : ERROR_NONE;
}

static enum error user_name(struct gssapi_session *session, void *client, struct failure *failure)
{
    static const char anonymous[] = "WELLKNOWN/ANONYMOUS@"; /* RFC 8062 */
    const struct gssapi *gssapi = session->gssapi;
    struct gss_buffer name = {0};
    uint32_t minor, major = gssapi->gss.display_name(&minor, client, &name, NULL);
    if (major != GSS_COMPLETE)
        return status_check(&gssapi->gss, major, minor, failure);
    bool is_anonymous =
        name.size >= strlen(anonymous) && memcmp(name.bytes, anonymous, strlen(anonymous)) == 0;
    enum error error =
        is_anonymous
            ? refuse(failure, "an anonymous ticket names no user")
            : kerberos_rules_apply(gssapi->rules, gssapi->keytab.default_realm,
                                   slice_from(name.bytes, name.size), session->user, failure);
    if (error == ERROR_NONE)
        error = realm_check(gssapi, slice_from(name.bytes, name.size), session->user, failure);
    if (error != ERROR_NONE)
        (void)failure_at(failure, error, "principal %.*s", (int)(name.size < 100 ? name.size : 100),
                         (const char *)name.bytes);
    (void)gssapi->gss.release_buffer(&minor, &name);
    return error;
}

/* As in Kafka, Kerberos protects nothing after the login. TLS does that. */
static enum error layer_offer(struct gssapi_session *session, struct failure *failure)
{
    static const uint8_t offer[GSS_LAYER_BYTES] = {GSS_NO_LAYER};
    const struct gss *gss = &session->gssapi->gss;
    struct gss_buffer input = {sizeof offer, offer};
    uint32_t minor,
        major = gss->wrap(&minor, session->context, 0, 0, &input, NULL, &session->output);
    session->state = AWAITS_CHOICE;
    return status_check(gss, major, minor, failure);
}

static enum error ticket_accept(struct gssapi_session *session, struct gss_buffer *ticket,
                                struct failure *failure)
{
    enum { FIRST_TOKEN_TAG = 0x60 }; /* RFC 2743, 3.1 */
    const struct gss *gss = &session->gssapi->gss;
    void *client = NULL;
    if (ticket->size == 0 || *(const uint8_t *)ticket->bytes != FIRST_TOKEN_TAG)
        return refuse(failure, "the first message is no Kerberos ticket");
    uint32_t minor,
        major =
            gss->accept_sec_context(&minor, &session->context, session->gssapi->credential, ticket,
                                    NULL, &client, NULL, &session->output, NULL, NULL, NULL);
    enum error error = status_check(gss, major, minor, failure);
    if (error == ERROR_NONE)
        error = user_name(session, client, failure);
    (void)gss->release_name(&minor, &client);
    if (error != ERROR_NONE)
        return error;
    session->state = AWAITS_EMPTY;
    return session->output.size > 0 ? ERROR_NONE : layer_offer(session, failure);
}

/* A name to act as may follow the choice. As in Kafka it is ignored, and the ticket names the user.
 */
static enum error choice_accept(struct gssapi_session *session, struct gss_buffer *wrapped,
                                struct failure *failure)
{
    const struct gss *gss = &session->gssapi->gss;
    struct gss_buffer choice = {0};
    uint32_t minor, major = gss->unwrap(&minor, session->context, wrapped, &choice, NULL, NULL);
    enum error error = status_check(gss, major, minor, failure);
    if (error == ERROR_NONE &&
        (choice.size < GSS_LAYER_BYTES || *(const uint8_t *)choice.bytes != GSS_NO_LAYER))
        error = refuse(failure, "the client insists on a security layer: use SASL_SSL for that");
    (void)gss->release_buffer(&minor, &choice);
    if (error == ERROR_NONE)
        session->state = ACCEPTED;
    return error;
}

enum error gssapi_step(struct gssapi_session *session, struct slice message,
                       struct slice *ret_answer, struct failure *failure)
{
    struct gssapi *gssapi = session->gssapi;
    struct gss_buffer input = {message.size, message.data}, *output = &session->output;
    uint32_t minor;
    enum error error;
    if (message.size > MESSAGE_BYTES_MAX)
        return refuse(failure, "the message is larger than 128 KiB");
    (void)gssapi->gss.release_buffer(&minor, output);
    (void)pthread_mutex_lock(&gssapi->mutex);
    if (session->state == AWAITS_TICKET)
        error = ticket_accept(session, &input, failure);
    else if (session->state == AWAITS_EMPTY && message.size == 0)
        error = layer_offer(session, failure);
    else if (session->state == AWAITS_CHOICE)
        error = choice_accept(session, &input, failure);
    else
        error = refuse(failure, "the client's message is out of order");
    (void)pthread_mutex_unlock(&gssapi->mutex);
    *ret_answer = output->size == 0 ? SLICE_EMPTY : slice_from(output->bytes, output->size);
    return error;
}

const char *gssapi_user(const struct gssapi_session *session)
{
    return session->state == ACCEPTED ? session->user : NULL;
}
