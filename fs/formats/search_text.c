/* SPDX-License-Identifier: Apache-2.0 */
/* Folding a text is slow, so a quick scan for the phrase's anchor rules most texts out first. */
#include "fs/formats/search_text.h"

#include "base/escape.h"
#include "base/json_walk.h"
#include "base/utf8.h"

#include <wctype.h>

enum {
    ANCHOR_BYTES_MAX = 16, /* This bounds the work at each position of a text. */
    ESCAPE_LEVELS = 3,     /* A string in JSON often holds JSON again. */
    CASE_BIT = 0x20,
    LANES = 16,
};

typedef uint8_t lanes __attribute__((vector_size(LANES)));

/* ---- folding ---- */

/* Folds a character beyond ASCII in place, unless that would change its size. */
static void character_fold(uint8_t *at, size_t left, locale_t unicode)
{
    uint8_t folded[UTF8_BYTES_MAX];
    size_t size = utf8_size(at, left);
    if (size == 0)
        return;
    uint32_t character = towlower_l(towupper_l(utf8_read(at, size), unicode), unicode);
    if (utf8_write(character, folded) == size)
        memcpy(at, folded, size);
}

/* Blanks vanish at both ends and beside JSON's marks. Any other run of them becomes one space. */
static struct slice fold(struct slice bytes, locale_t unicode, struct text *folded)
{
    size_t size = 0;
    folded->size = 0;
    uint8_t *out = (uint8_t *)text_room(folded, bytes.size);
    if (out == NULL)
        return SLICE_EMPTY;
    for (size_t i = 0; i < bytes.size; i++) {
        uint8_t byte = bytes.data[i];
        if (byte_is_blank(byte))
            continue;
        if (size > 0 && byte_is_blank(bytes.data[i - 1]) && !byte_is_json_mark(byte) &&
            !byte_is_json_mark(out[size - 1]))
            out[size++] = ' ';
        out[size++] = byte >= 'A' && byte <= 'Z' ? (uint8_t)(byte | CASE_BIT) : byte;
    }
    for (size_t i = 0; i < size && unicode != (locale_t)0; i++) {
        if (out[i] >= 0xc0)
            character_fold(out + i, size - i, unicode);
    }
    folded->size = size;
    return slice_from(out, size);
}

struct slice escapes_undo(struct slice bytes, struct text *out)
{
    size_t size = 0;
    out->size = 0;
    uint8_t *to = (uint8_t *)text_room(out, bytes.size);
    if (to == NULL)
        return SLICE_EMPTY;
    for (const uint8_t *at = bytes.data, *end = at + bytes.size; at < end;) {
        const uint8_t *next = at + 1;
        size_t added = *at == '\\' ? unescape_json(&next, end, to + size) : 0;
        if (added == 0) {
            to[size++] = *at++;
        } else {
            size += added;
            at = next;
        }
    }
    out->size = size;
    return slice_from(to, size);
}

/* ---- the anchor ---- */

/* A value is rarer than its name, and ids differ at their ends. So a late run of bytes wins. */
static struct slice anchor_choose(struct slice folded)
{
    enum { ENOUGH_BYTES = 5 };
    struct slice best = SLICE_EMPTY;
    size_t run = 0;
    for (size_t i = 0; i < folded.size; i++) {
        uint8_t byte = folded.data[i];
        if (byte >= 0x80 || byte == ' ' || byte == '"' || byte_is_json_mark(byte))
            run = 0;
        else if (run < ANCHOR_BYTES_MAX)
            run++;
        if (run >= best.size || run >= ENOUGH_BYTES)
            best = slice_from(folded.data + i + 1 - run, run);
    }
    return best;
}

static bool anchor_begins_within(struct slice anchor, const uint8_t *at, size_t starts)
{
    for (size_t start = 0; start < starts; start++) {
        size_t left = anchor.size;
        while (left > 0 && ((at[start + left - 1] ^ anchor.data[left - 1]) & ~CASE_BIT) == 0)
            left--;
        if (left == 0)
            return true;
    }
    return false;
}

static inline lanes lanes_match(struct slice anchor, const uint8_t *at, size_t index)
{
    lanes bytes;
    memcpy(&bytes, at + index, sizeof bytes);
    return (lanes)((bytes | CASE_BIT) == (uint8_t)(anchor.data[index] | CASE_BIT));
}

/* It compares three of the anchor's bytes at many positions at once. */
static bool anchor_is_in(struct slice anchor, struct slice bytes)
{
    if (anchor.size == 0 || bytes.size < anchor.size)
        return anchor.size == 0;
    size_t starts = bytes.size - anchor.size + 1;
    if (starts < LANES)
        return anchor_begins_within(anchor, bytes.data, starts);
    for (size_t start = 0; start < starts; start += LANES) {
        uint64_t halves[2];
        const uint8_t *at = bytes.data + (start < starts - LANES ? start : starts - LANES);
        lanes hits = lanes_match(anchor, at, 0) & lanes_match(anchor, at, anchor.size * 2 / 3) &
                     lanes_match(anchor, at, anchor.size - 1);
        memcpy(halves, &hits, sizeof halves);
        if ((halves[0] | halves[1]) != 0 && anchor_begins_within(anchor, at, LANES))
            return true;
    }
    return false;
}

/* ---- phrases ---- */

bool phrase_init(struct phrase *phrase, struct slice words)
{
    *phrase = (struct phrase){0};
    bool is_ascii = true;
    for (size_t i = 0; i < words.size; i++)
        is_ascii = is_ascii && words.data[i] < 0x80;
    if (!is_ascii)
        phrase->unicode = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
    phrase->anchor = anchor_choose(fold(words, phrase->unicode, &phrase->folded));
    return !phrase->folded.failed;
}

void phrase_done(struct phrase *phrase)
{
    text_done(&phrase->folded);
    if (phrase->unicode != (locale_t)0)
        freelocale(phrase->unicode);
}

bool phrase_is_in(const struct phrase *phrase, struct slice bytes, struct phrase_room *room)
{
    if (phrase->folded.size == 0)
        return true;
    for (size_t level = 0; bytes.size >= phrase->folded.size; level++) {
        if (anchor_is_in(phrase->anchor, bytes)) {
            struct slice folded = fold(bytes, phrase->unicode, &room->folded);
            if (memmem(folded.data, folded.size, phrase->folded.bytes, phrase->folded.size) != NULL)
                return true;
        }
        if (level == ESCAPE_LEVELS || memchr(bytes.data, '\\', bytes.size) == NULL)
            break;
        bytes = escapes_undo(bytes, &room->unescaped[level % 2]);
    }
    return false;
}
