/* SPDX-License-Identifier: Apache-2.0 */
/* Escapes keys, and accepts only the names that the escaping makes. */
#include "fs/kinds/keys/key_name.h"

#include "base/text.h"
#include "log/key_map.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { PREFIX_BYTES = 200, HASH_DIGITS = 32 };

#define EMPTY_NAME "%~empty"
#define DIGITS "0123456789ABCDEF"

static struct key_hash hash_of(struct slice key)
{
    return key_hash_of((struct key_hash){0}, key);
}

uint64_t key_order(struct slice key)
{
    return hash_of(key).low >> (64 - KEY_ORDER_BITS);
}

/* U+0080 to U+009F control a terminal, as the characters below the blank do. */
static bool is_text(struct slice key)
{
    for (size_t i = 0; i + 1 < key.size; i++)
        if (key.data[i] == 0xC2 && key.data[i + 1] < 0xA0)
            return false;
    return text_is_utf8(key);
}

static bool is_plain(struct slice key, size_t at, bool has_text)
{
    uint8_t byte = key.data[at];
    if (byte >= 0x80)
        return has_text;
    return byte >= ' ' && byte != 0x7F && byte != '/' && byte != '%' && !(byte == '.' && at == 0) &&
           !(byte == '~' && at == key.size - 1);
}

void key_name_write(struct slice key, char ret_name[FILE_NAME_BYTES_MAX + 1])
{
    size_t used = 0, prefix = 0;
    bool has_text = is_text(key);
    for (size_t i = 0; i < key.size; i++) {
        uint8_t byte = key.data[i];
        bool plain = is_plain(key, i, has_text);
        if (used <= PREFIX_BYTES && !(plain && (byte & 0xC0) == 0x80))
            prefix = used; /* A character begins here. */
        if (used + (plain ? 1 : 3) > FILE_NAME_BYTES_MAX) {
            struct key_hash hash = hash_of(key);
            (void)snprintf(ret_name + prefix, HASH_DIGITS + 3, "%%~%016" PRIX64 "%016" PRIX64,
                           hash.high, hash.low);
            return;
        }
        ret_name[used++] = (char)(plain ? byte : '%');
        if (!plain) {
            ret_name[used++] = DIGITS[byte >> 4];
            ret_name[used++] = DIGITS[byte & 15];
        }
    }
    ret_name[used] = '\0';
    if (key.size == 0)
        memcpy(ret_name, EMPTY_NAME, sizeof EMPTY_NAME);
}

bool key_name_read(const char *name, struct key_name *ret_name)
{
    char again[FILE_NAME_BYTES_MAX + 1];
    const char *mark = strstr(name, "%~");
    *ret_name = (struct key_name){0};
    if (strlen(name) > FILE_NAME_BYTES_MAX)
        return false;
    if (mark != NULL && strspn(mark + 2, DIGITS) == HASH_DIGITS && mark[2 + HASH_DIGITS] == '\0') {
        ret_name->is_shortened = true;
        ret_name->order = strtoull(mark + 2 + HASH_DIGITS / 2, NULL, 16) >> (64 - KEY_ORDER_BITS);
        return true;
    }
    for (const char *at = mark == NULL ? name : ""; *at != '\0'; at++) {
        uint8_t byte = (uint8_t)*at;
        if (byte == '%' && strspn(at + 1, DIGITS) >= 2) {
            byte = (uint8_t)strtoul((char[]){at[1], at[2], '\0'}, NULL, 16);
            at += 2;
        }
        ret_name->key[ret_name->size++] = byte;
    }
    struct slice key = slice_from(ret_name->key, ret_name->size);
    ret_name->order = key_order(key);
    key_name_write(key, again);
    return strcmp(name, again) == 0;
}
