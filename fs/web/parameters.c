/* SPDX-License-Identifier: Apache-2.0 */
/* A read ignores unknown parameters, which programs add to get past caches. But ignoring a misspelt
 * condition would give the caller every record. */
#include "fs/web/parameters.h"

#include "base/edit_distance.h"
#include "base/typed_text.h"
#include "fs/web/syntax.h"

#include <ctype.h>

enum { WORD_BYTES = 16 };

/* Takes the word out of Field, field[0], field.id, ?field and amp;field. */
static void word_of(struct slice name, char ret_word[WORD_BYTES])
{
    size_t size = 0;
    name = typed_trim(name);
    (void)prefix_take(&name, "?");
    (void)prefix_take(&name, "amp;");
    for (; size < name.size && size < WORD_BYTES - 1; size++) {
        if (strchr("[.: ", name.data[size]) != NULL)
            break;
        ret_word[size] = (char)tolower(name.data[size]);
    }
    ret_word[size] = '\0';
}

static bool swaps_two_letters(const char *word, const char *known)
{
    size_t i = 0, size = strlen(known);
    if (strlen(word) != size)
        return false;
    while (i < size && word[i] == known[i])
        i++;
    return i + 2 <= size && word[i] == known[i + 1] && word[i + 1] == known[i] &&
           strcmp(word + i + 2, known + i + 2) == 0;
}

static bool is_word_of_its_own(const char *word)
{
    static const char *const words[] = {"test",  "next",  "ext",    "state", "scale",
                                        "style", "links", "leader", "reader"};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (strcmp(word, words[i]) == 0)
            return true;
    }
    return word[0] == '_';
}

const char *parameter_meant(struct slice name)
{
    static const char *const known[] = {"text",     "key",   "header", "field", "between",
                                        "progress", "lines", "after",  "stale"};
    char word[WORD_BYTES] = "";
    word_of(name, word);
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
        if (edit_distance(word, known[i]) <= 1 || swaps_two_letters(word, known[i]))
            return slice_equals_text(name, known[i]) || is_word_of_its_own(word) ? NULL : known[i];
    }
    return NULL;
}
