/* SPDX-License-Identifier: Apache-2.0 */
/* Which addresses may serve keys without TLS. */
#include "secure/https.h"

#include <arpa/inet.h>
#include <string.h>

bool http_address_is_local(const char *address)
{
    static const char scheme[] = "http://";
    char host[INET_ADDRSTRLEN] = "";
    uint8_t number[4];
    if (strncmp(address, scheme, sizeof scheme - 1) != 0)
        return false;
    address += sizeof scheme - 1;
    size_t size = strncmp(address, "[::1]", 5) == 0 ? 5 : strcspn(address, ":/");
    const char *rest = address + size;
    if (*rest == ':')
        rest += 1 + strspn(rest + 1, "0123456789");
    if (size >= sizeof host || (*rest != '/' && *rest != '\0'))
        return false;
    memcpy(host, address, size);
    return strcmp(host, "localhost") == 0 || strcmp(host, "[::1]") == 0 ||
           (inet_pton(AF_INET, host, number) == 1 && number[0] == 127);
}
