/* SPDX-License-Identifier: Apache-2.0 */
/* Parses and matches ranges in CIDR notation. */
#include "secure/address_range.h"

#include <arpa/inet.h>

/* Returns the address's size in bytes, or 0. */
static uint8_t address_parse(struct slice address, uint8_t ret_bytes[16])
{
    char text[INET6_ADDRSTRLEN] = "";
    if (address.size == 0 || address.size >= sizeof text ||
        memchr(address.data, '\0', address.size) != NULL)
        return 0;
    memcpy(text, address.data, address.size);
    if (inet_pton(AF_INET, text, ret_bytes) == 1)
        return 4;
    return inet_pton(AF_INET6, text, ret_bytes) == 1 ? 16 : 0;
}

bool address_range_is_meant(struct slice host)
{
    return host.size > 0 && memchr(host.data, '/', host.size) != NULL;
}

const char *address_range_parse(struct slice text, struct address_range *ret_range)
{
    static const uint8_t mapped[12] = {[10] = 0xff, 0xff};
    static const char form[] = "a range is an IP address and a number of bits, such as 10.0.0.0/8";
    const uint8_t *slash = text.size == 0 ? NULL : memchr(text.data, '/', text.size);
    *ret_range = (struct address_range){0};
    if (slash == NULL)
        return form;
    struct slice address = slice_from(text.data, (size_t)(slash - text.data));
    size_t digits = text.size - address.size - 1;
    uint8_t size = address_parse(address, ret_range->bytes);
    int bits = 0;
    if (size == 0 || digits == 0 || digits > 3)
        return form;
    for (size_t i = 1; i <= digits; i++) {
        if (slash[i] < '0' || slash[i] > '9')
            return form;
        bits = bits * 10 + (slash[i] - '0');
    }
    if (bits > size * 8)
        return "a range has at most 32 bits, or 128 for IPv6";
    if (size == 16 && memcmp(ret_range->bytes, mapped, sizeof mapped) == 0)
        return "write an IPv4-mapped range as IPv4, such as 10.0.0.0/8";
    ret_range->size = size;
    ret_range->bits = (uint8_t)bits;
    return NULL;
}

bool address_range_contains(const struct address_range *range, struct slice address)
{
    uint8_t bytes[16] = {0};
    unsigned whole = range->bits / 8U, rest = range->bits % 8U;
    return range->size > 0 && address_parse(address, bytes) == range->size &&
           memcmp(bytes, range->bytes, whole) == 0 &&
           (rest == 0 || (bytes[whole] ^ range->bytes[whole]) >> (8 - rest) == 0);
}
