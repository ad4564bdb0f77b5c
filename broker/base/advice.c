/* SPDX-License-Identifier: Apache-2.0 */
/* It allocates nothing, because reports are also written when memory has run out. */
#include "base/advice.h"

#define COMMAND "topicfs files "
#define AS_RM " (" COMMAND "rm -r)"
/* Through that command .errors has only the caller's own failures. */
#define IN_LOG " (or the node's log)"

struct output {
    char *bytes;
    size_t room, size;
};

static void put(struct output *out, const char *before, struct slice text)
{
    const struct slice parts[] = {slice_of(before), text};
    for (size_t i = 0; i < 2; i++) {
        for (size_t k = 0; k < parts[i].size; k++, out->size++) {
            if (out->size < out->room)
                out->bytes[out->size] = (char)parts[i].data[k];
        }
    }
}

static struct slice take(struct slice *rest, size_t size)
{
    struct slice taken = slice_from(rest->data, size);
    *rest = slice_from(rest->data + size, rest->size - size);
    return taken;
}

static bool skip(struct slice *rest, const char *text)
{
    if (rest->size < strlen(text) || memcmp(rest->data, text, strlen(text)) != 0)
        return false;
    (void)take(rest, strlen(text));
    return true;
}

/* A word ends at a blank or at its closing quote. The punctuation behind it stays in `rest`. */
static struct slice word_take(struct slice *rest)
{
    size_t size = 0;
    bool is_quoted = rest->size > 0 && rest->data[0] == '\'';
    for (; size < rest->size && rest->data[size] != '\n'; size++) {
        if (!is_quoted && strchr(" \t\"", rest->data[size]) != NULL)
            break;
        is_quoted = is_quoted && (size == 0 || rest->data[size] != '\'');
    }
    while (size > 0 && strchr(".,;:)", rest->data[size - 1]) != NULL)
        size--;
    return take(rest, size);
}

/* Returns the verb that shows a file of the tree, or NULL if the word names none. */
static const char *verb_for(struct slice word)
{
    if (slice_equals_text(word, ".trash"))
        return "ls ";
    bool is_file = slice_equals_text(word, ".health") || slice_equals_text(word, ".acls") ||
                   skip(&word, ".cluster/");
    return is_file ? "cat " : NULL;
}

static bool echo_rewrite(struct slice *rest, struct output *out)
{
    struct slice after = *rest;
    if (!skip(&after, "echo "))
        return false;
    struct slice value = word_take(&after);
    bool appends = skip(&after, " >> ");
    if (!appends && !skip(&after, " > "))
        return false;
    put(out, appends ? COMMAND "append " : COMMAND "write ", word_take(&after));
    put(out, " ", value);
    *rest = after;
    return true;
}

static bool command_rewrite(struct slice *rest, struct output *out)
{
    struct slice after = *rest;
    if (skip(&after, COMMAND)) { /* It is kept, so a text may be rewritten twice. */
        (void)word_take(&after);
        (void)skip(&after, " ");
        (void)word_take(&after);
    } else if (skip(&after, "cat .") || skip(&after, "ls .") || skip(&after, "mv .")) {
        (void)word_take(&after);
        put(out, COMMAND, SLICE_EMPTY);
    } else {
        return false;
    }
    put(out, "", take(rest, rest->size - after.size));
    return true;
}

static void word_rewrite(struct slice *rest, struct output *out)
{
    struct slice word = rest->data[0] == '(' ? SLICE_EMPTY : word_take(rest), after = *rest;
    const char *verb = verb_for(word);
    put(out, "", word.size > 0 ? word : take(rest, 1));
    if (slice_equals_text(word, ".errors") && !skip(&after, IN_LOG))
        put(out, IN_LOG, SLICE_EMPTY);
    /* An event names its cause as "rmdir of uid 0". */
    if (slice_equals_text(word, "rmdir") && !skip(&after, " of ") && !skip(&after, AS_RM))
        put(out, AS_RM, SLICE_EMPTY);
    if (verb == NULL || skip(&after, " (" COMMAND))
        return;
    put(out, " (" COMMAND, slice_of(verb));
    put(out, "", word);
    put(out, ")", SLICE_EMPTY);
}

size_t advice_without_mount(struct slice lines, char *out, size_t out_size)
{
    struct output output = {.bytes = out, .room = out_size};
    while (lines.size > 0) {
        if (!echo_rewrite(&lines, &output) && !command_rewrite(&lines, &output))
            word_rewrite(&lines, &output);
    }
    if (out_size > 0)
        out[output.size < out_size ? output.size : out_size - 1] = '\0';
    return output.size;
}

void advice_add_without_mount(struct text *out, struct slice lines)
{
    size_t size = advice_without_mount(lines, NULL, 0);
    if (size > 0 && text_reserve(out, size))
        out->size += advice_without_mount(lines, out->bytes + out->size, size + 1);
}
