/* SPDX-License-Identifier: Apache-2.0 */
/* "address" and a host: the bytes of its address. "decide", the bytes of a client's address, and
 * pairs of a permission and a host: whether these rules let the client read. */
#include "base/assertion.h"
#include "kafka/answers.h"
#include "net/address.h"
#include "secure/address_range.h"
#include "secure/authorizer.h"

#include <arpa/inet.h>

static void answer_address(struct slice host, struct text *out)
{
    char text[ACL_ADDRESS_BYTES];
    uint8_t bytes[sizeof(struct in6_addr)];
    struct acl_rule rule = {.permission = ACL_ALLOW, .host = host};
    if (!acl_rule_address(&rule, text)) {
        text_add(out, "refused");
        return;
    }
    bool is_six = strchr(text, ':') != NULL;
    int parsed = inet_pton(is_six ? AF_INET6 : AF_INET, text, bytes);
    ASSERT(parsed == 1);
    for (size_t i = 0; i < (is_six ? sizeof bytes : sizeof(struct in_addr)); i++)
        text_add(out, "%02x", bytes[i]);
}

/* As the node spells the peer of a connection. */
static void client_text(struct slice bytes, char ret_text[ADDRESS_TEXT_BYTES])
{
    struct sockaddr_in four = {.sin_family = AF_INET};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6};
    struct address address = {.size = sizeof six};
    if (bytes.size == sizeof four.sin_addr) {
        memcpy(&four.sin_addr, bytes.data, sizeof four.sin_addr);
        memcpy(&address.storage, &four, sizeof four);
        address.size = sizeof four;
    } else {
        memcpy(&six.sin6_addr, bytes.data, sizeof six.sin6_addr);
        memcpy(&address.storage, &six, sizeof six);
    }
    address_text(&address, ret_text);
}

static const char *decide(const struct slice *fields, size_t count, struct authorizer *authorizer)
{
    char host[ADDRESS_TEXT_BYTES];
    char stored[ACL_TEXT_BYTES];
    const struct acl_pattern pattern = {ACL_TOPIC, ACL_LITERAL, slice_of("orders")};
    for (size_t i = 2; i + 1 < count; i += 2) {
        struct acl_rule rule = {slice_equals_text(fields[i], "DENY") ? ACL_DENY : ACL_ALLOW,
                                ACL_READ, fields[i + 1], slice_of("User:ann")};
        bool is_wrong_range = address_range_is_meant(rule.host) &&
                              address_range_parse(rule.host, &(struct address_range){0}) != NULL;
        if (is_wrong_range || !acl_rule_format(&rule, stored)) /* As CreateAcls does. */
            return "refused";
        bool is_added = acl_rule_parse(slice_of(stored), &rule) &&
                        authorizer_add(authorizer, &pattern, &rule) == ERROR_NONE;
        ASSERT(is_added);
    }
    enum error error = authorizer_sort(authorizer);
    ASSERT(error == ERROR_NONE);
    client_text(fields[1], host);
    struct authorizer_subject subject = {.principal = slice_of("User:ann"), .host = slice_of(host)};
    return authorizer_allows(authorizer, &subject, ACL_READ, ACL_TOPIC, pattern.name) ? "ALLOWED"
                                                                                      : "DENIED";
}

void answer(const struct slice *fields, size_t count, struct text *out)
{
    if (slice_equals_text(fields[0], "address")) {
        answer_address(fields[1], out);
        return;
    }
    struct authorizer *authorizer = authorizer_new();
    text_add(out, "%s", decide(fields, count, authorizer));
    authorizer_free(authorizer);
}
