/* SPDX-License-Identifier: Apache-2.0 */
/* OpenSSL's decoder passes over blanks, misplaced padding and spare bits. So each decoded piece is
 * encoded again, and must give its text. */
#include "base/base64.h"

#include <openssl/evp.h>

enum { PIECE_BYTES = 768, PIECE_LETTERS = PIECE_BYTES / 3 * 4 };

/* Turns the two alphabets into each other. */
static uint8_t url_swap(uint8_t letter)
{
    return letter == '-'   ? '+'
           : letter == '+' ? '-'
           : letter == '_' ? '/'
           : letter == '/' ? '_'
                           : letter;
}

const char *base64_encode(struct slice bytes, char *text)
{
    text[0] = '\0';
    for (size_t at = 0; at < bytes.size; at += PIECE_BYTES) { /* OpenSSL's sizes are ints. */
        size_t size = bytes.size - at < PIECE_BYTES ? bytes.size - at : PIECE_BYTES;
        (void)EVP_EncodeBlock((uint8_t *)text + at / 3 * 4, bytes.data + at, (int)size);
    }
    return text;
}

const char *base64url_encode(struct slice bytes, char *text)
{
    text[strcspn(base64_encode(bytes, text), "=")] = '\0';
    for (char *at = text; *at != '\0'; at++)
        *at = (char)url_swap((uint8_t)*at);
    return text;
}

static bool piece_decode(struct slice text, bool is_url, uint8_t *ret_bytes)
{
    uint8_t letters[PIECE_LETTERS], bytes[PIECE_BYTES], again[PIECE_LETTERS + 1];
    size_t size = text.size * 3 / 4, padded = (text.size + 3) / 4 * 4;
    memset(mempcpy(letters, text.data, text.size), '=', padded - text.size);
    for (size_t i = 0; is_url && i < text.size; i++)
        letters[i] = url_swap(letters[i]);
    bool is_valid = EVP_DecodeBlock(bytes, letters, (int)padded) >= (int)size &&
                    EVP_EncodeBlock(again, bytes, (int)size) == (int)padded &&
                    memcmp(again, letters, padded) == 0;
    if (is_valid)
        memcpy(ret_bytes, bytes, size);
    /* Passwords pass through here. */
    explicit_bzero(letters, padded);
    explicit_bzero(again, padded);
    explicit_bzero(bytes, size);
    return is_valid;
}

/* `text` has no padding. */
static bool decode(struct slice text, bool is_url, uint8_t *ret_bytes, size_t size_max,
                   size_t *ret_size)
{
    size_t size = text.size / 4 * 3 + text.size % 4 * 3 / 4;
    if (size > size_max)
        return false;
    for (size_t at = 0; at < text.size; at += PIECE_LETTERS) {
        size_t count = text.size - at < PIECE_LETTERS ? text.size - at : PIECE_LETTERS;
        if (!piece_decode(slice_from(text.data + at, count), is_url, ret_bytes + at / 4 * 3))
            return false;
    }
    *ret_size = size;
    return true;
}

bool base64_decode(struct slice text, uint8_t *ret_bytes, size_t size_max, size_t *ret_size)
{
    size_t padding = 0;
    if (text.size % 4 != 0)
        return false;
    while (padding < 2 && padding < text.size && text.data[text.size - 1 - padding] == '=')
        padding++;
    return decode(slice_from(text.data, text.size - padding), false, ret_bytes, size_max, ret_size);
}

bool base64url_decode(struct slice text, uint8_t *ret_bytes, size_t size_max, size_t *ret_size)
{
    return decode(text, true, ret_bytes, size_max, ret_size);
}
