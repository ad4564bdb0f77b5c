/* SPDX-License-Identifier: Apache-2.0 */
/* S3's error codes. */
#include "s3/refusal.h"

#include <strings.h>

enum { SKEW_S_MAX = 900 };

/* Amazon writes "User: ARN is not authorized to perform: ACTION on resource: ARN because REASON".
 * A failure has little room and is cut at its end, so the action and the reason go first. */
enum error refusal_quote(struct failure *failure, enum error error, const char *lead,
                         const struct xml_refusal *refusal)
{
    static const char action_mark[] = " is not authorized to perform: ";
    static const char resource_mark[] = " on resource: ";
    const char *message = refusal->message;
    const char *user_end = strstr(message, action_mark);
    const char *action_end =
        user_end == NULL ? NULL : strstr(user_end + strlen(action_mark), resource_mark);
    if (action_end == NULL)
        return failure_because(failure, error, "%s%s%s", lead, message[0] == '\0' ? "" : ": ",
                               message);
    const char *action = user_end + strlen(action_mark);
    const char *resource = action_end + strlen(resource_mark);
    const char *reason = resource + strcspn(resource, " ");
    resource += strspn(resource, "?"); /* It stood in quotes. */
    return failure_because(failure, error, "%s: %.*s is refused%s (resource: %.*s, %.*s)", lead,
                           (int)(action_end - action), action, reason, (int)strcspn(resource, "? "),
                           resource, (int)(user_end - message), message);
}

static bool gives_reason(const struct xml_refusal *refusal)
{
    static const char *const bare[] = {"", "Access Denied", "Access Denied.", "AccessDenied",
                                       "Forbidden"};
    for (size_t i = 0; i < sizeof bare / sizeof bare[0]; i++) {
        if (strcasecmp(refusal->message, bare[i]) == 0)
            return false;
    }
    return true;
}

static bool is_one_of(const char *code, const char *list)
{
    for (struct slice element; config_list_next(&list, &element);) {
        if (slice_equals_text(element, code))
            return true;
    }
    return false;
}

/* By how many seconds this machine's clock is ahead; 0 if the answer does not tell. */
static long long skew_of(const struct s3_channel *channel)
{
    const char *date = channel_header(&channel->http, "date");
    time_t theirs = date == NULL ? -1 : channel->http.libraries->getdate(date, NULL);
    return theirs < 0 ? 0 : (long long)(time(NULL) - theirs);
}

static const char *credentials_problem(const char *code)
{
    if (is_one_of(code, "InvalidAccessKeyId,XAdminUserNotFound")) /* The second is versitygw's. */
        return "the server does not know the access key";
    if (strcmp(code, "SignatureDoesNotMatch") == 0)
        return "the secret key is wrong, or a proxy changes the requests";
    if (is_one_of(code, "ExpiredToken,TokenRefreshRequired"))
        return "the session token has expired";
    return is_one_of(code, "InvalidToken,InvalidTokenId") ? "the session token is wrong" : NULL;
}

static enum error not_permitted(const struct s3_channel *channel, long status,
                                struct xml_refusal *refusal, struct failure *failure)
{
    static const char *const rights[] = {"s3:PutObject", "s3:GetObject (and s3:ListBucket)",
                                         "s3:ListBucket", "s3:DeleteObject"};
    const struct s3_settings *settings = channel->settings;
    const char *code = refusal->code;
    const enum error error = ERROR_NOT_PERMITTED;
    bool is_put = channel->job->request.verb == BUCKET_PUT;
    long long skew_s = skew_of(channel);
    const char *region = channel_header(&channel->http, "x-amz-bucket-region");
    if (region != NULL)
        printable_copy(refusal->region, sizeof refusal->region, region);
    if (strcmp(code, "RequestTimeTooSkewed") == 0 || (status == 403 && llabs(skew_s) > SKEW_S_MAX))
        return failure_because(failure, error,
                               "this machine's clock is %lld minutes %s the server's (%s)",
                               (llabs(skew_s) + 30) / 60, skew_s < 0 ? "behind" : "ahead of", code);
    if (strcmp(code, "InvalidAccessKeyId") == 0) /* MinIO says so of a disabled user, too. */
        return refusal_quote(
            failure, error,
            "wrong credentials: the server does not know the access key (InvalidAccessKeyId)",
            refusal);
    if (credentials_problem(code) != NULL)
        return failure_because(failure, error, "wrong credentials: %s (%s)",
                               credentials_problem(code), code);
    if (strcmp(code, "NoSuchBucket") == 0)
        return failure_because(failure, error, "the bucket %s does not exist at %s",
                               settings->bucket, settings->server.host);
    if (strcmp(code, "AccessDenied") == 0 && gives_reason(refusal))
        return refusal_quote(failure, error,
                             is_put && strstr(refusal->message, "kms:") == NULL
                                 ? "the bucket is read-only: access denied"
                                 : "access denied",
                             refusal);
    if (strcmp(code, "AccessDenied") == 0)
        return failure_because(
            failure, error, "%saccess denied without a reason: check the right %s",
            is_put ? "the bucket is read-only: " : "", rights[channel->job->request.verb]);
    if (refusal->region[0] != '\0' && strcmp(refusal->region, settings->region) != 0)
        return failure_because(failure, error, "wrong region: the bucket is in %s, not in %s",
                               refusal->region, settings->region);
    if (status / 100 == 3)
        return failure_because(failure, error, "wrong endpoint or region: %s redirects (HTTP %ld)",
                               settings->server.host, status);
    if (strcmp(code, "InvalidObjectState") == 0)
        return failure_because(failure, error, "the object was moved to an archive class (%s)",
                               code);
    if (code[0] == '\0')
        return failure_because(failure, error, "%s does not answer as an S3 server (HTTP %ld)",
                               settings->server.host, status);
    return refusal_quote(failure, error, code, refusal);
}

enum error refusal_explain(const struct s3_channel *channel, const struct exchange *exchange,
                           bool *ret_is_of_credentials, struct failure *failure)
{
    struct xml_refusal refusal = xml_refusal_of(channel->http.libraries, exchange_body(exchange));
    const char *code = refusal.code;
    long status = exchange->status;
    enum bucket_verb verb = channel->job->request.verb;
    *ret_is_of_credentials = credentials_problem(code) != NULL || status == 403;
    /* A 404 without this code may come from any web server, and says nothing about the object. */
    if (status == 404 && strcmp(code, "NoSuchKey") == 0 &&
        (verb == BUCKET_GET || verb == BUCKET_REMOVE))
        return failure_because(failure, ERROR_NOT_FOUND, "no such object");
    if (status == 416 && exchange->is_range)
        return failure_because(failure, ERROR_MALFORMED, "the object is shorter than expected");
    if (verb == BUCKET_PUT &&
        (status == 507 || is_one_of(code, "QuotaExceeded,XMinioAdminBucketQuotaExceeded")))
        return refusal_quote(failure, ERROR_DISK_FULL, BUCKET_IS_FULL, &refusal);
    if ((status >= 500 && status != 501) || status == 408 || status == 429 ||
        is_one_of(code, "RequestTimeout,OperationAborted,ConditionalRequestConflict,IncompleteBody,"
                        "BadDigest,XAmzContentSHA256Mismatch,KMS.ThrottlingException")) {
        char lead[sizeof failure->where];
        (void)snprintf(lead, sizeof lead, "%.150s answers HTTP %ld%s%s",
                       channel->settings->server.host, status, code[0] == '\0' ? "" : " ", code);
        return refusal_quote(failure, ERROR_NETWORK, lead, &refusal);
    }
    return not_permitted(channel, status, &refusal, failure);
}
