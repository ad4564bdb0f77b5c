/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes delays that are misplaced or not valid. */
#include "fs/kinds/work/line_end.h"

#include "base/typed_text.h"

enum { SUM_FACTOR = 16777619 }; /* The prime of the FNV hash. */

/* Takes a number such as 30, -1 or 1.5 off the front. */
static bool number_take(struct slice *word)
{
    bool has_digit = false;
    for (; word->size > 0; *word = slice_from(word->data + 1, word->size - 1)) {
        uint8_t byte = word->data[0];
        if (byte >= '0' && byte <= '9')
            has_digit = true;
        else if (byte != '.' && (has_digit || (byte != '-' && byte != '+')))
            break;
    }
    return has_digit;
}

/* This also matches 1h30m, 2d and 5min, which are meant as delays but are not valid. */
static bool is_duration(struct slice word)
{
    return number_take(&word) && word.size > 0 && strchr("smhd", word.data[0] | 0x20) != NULL &&
           (word.data[word.size - 1] | 0x20) >= 'a' && (word.data[word.size - 1] | 0x20) <= 'z';
}

void line_end_add(struct line_end *end, uint8_t byte)
{
    bool was_in_word = end->is_in_word;
    end->is_in_word = byte > ' ';
    if (!end->is_in_word)
        return;
    if (!was_in_word) {
        end->size = 0;
        end->byte_before = end->byte;
        end->sum_before = end->sum;
    }
    if (end->size < sizeof end->word)
        end->word[end->size++] = byte;
    end->byte = byte;
    end->sum = (uint32_t)((uint64_t)(end->sum ^ byte) * SUM_FACTOR);
}

static struct line_end end_of_first_line(struct slice text)
{
    struct line_end end = {0};
    for (size_t i = 0; i < text.size && text.data[i] != '\n'; i++)
        line_end_add(&end, text.data[i]);
    return end;
}

bool line_end_is_delay(const struct line_end *end)
{
    return end->size < sizeof end->word && is_duration(slice_from(end->word, end->size)) &&
           (!end->is_json || end->byte_before == '}');
}

bool line_end_is_added(uint32_t sum_before, struct slice value)
{
    if (value.size == 0) /* After a restart the value is not known. */
        return false;
    if (sum_before == 0) /* The word stands alone behind the tab. */
        return !is_duration(typed_word(&value));
    struct line_end shown = {0};
    for (size_t i = 0; i < value.size; i++) {
        struct slice bytes =
            value.data[i] == '\n' ? slice_of(CLAIM_NEWLINE) : slice_from(value.data + i, 1);
        for (size_t k = 0; k < bytes.size; k++)
            line_end_add(&shown, bytes.data[k]);
    }
    return sum_before == shown.sum;
}

bool line_names_delay(struct slice words)
{
    struct line_end end = end_of_first_line(words);
    struct slice first = typed_word(&words);
    return is_duration(first) || (number_take(&first) && first.size == 0) ||
           line_end_is_delay(&end);
}
