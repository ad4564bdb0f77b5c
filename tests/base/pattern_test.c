/* SPDX-License-Identifier: Apache-2.0 */
/* Patterns as RE2 reads them: what matches whole texts, what is refused, and none takes long. */
#include "base/memory.h"
#include "base/pattern.h"
#include "sim/sweep.h"
#include "tests/test.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

static void assert_match(const char *text, const char *subject, bool expected)
{
    struct pattern *pattern;
    if (pattern_new(slice_of(text), &pattern) != ERROR_NONE)
        fail_msg("'%s' is refused", text);
    bool matches;
    assert_int_equal(pattern_match(pattern, slice_of(subject), &matches), ERROR_NONE);
    if (matches != expected)
        fail_msg("'%s' %s '%s'", text, expected ? "does not match" : "matches", subject);
    pattern_free(pattern);
}

TEST(patterns_match_whole_texts)
{
    static const struct {
        const char *pattern, *matches, *differs;
    } cases[] = {
        {"copier", "copier", "copiers"},
        {"copier-.*", "copier-17", "my-copier-17"},
        {"", "", "a"},
        {"a|b|", "b", "ab"},
        {"a|b|", "", "c"},
        {"(ab|cd)+x", "abcdabx", "abcx"},
        {"(?:ab|cd)*", "", "abc"},
        {"a?b{2}c{1,3}d{2,}", "bbcccdd", "bbccccdd"},
        {"a{0}b", "b", "ab"},
        {"a{0,2}b", "aab", "aaab"},
        {"(a*)*b", "aaab", "aaac"},
        {"[a-c_]+[^a-c]", "ab_x", "abc"},
        {"[]x]+", "]x", "y"},
        {"[\\d.-]+", "1.2-3", "1a"},
        {"\\w+\\s\\D", "ab_1 x", "ab 1"},
        {"\\Qa.b*\\E.", "a.b*c", "axb*c"},
        {"a\\.b\\x41\\x{42}", "a.bAB", "axbAB"},
        {"(?i)Copier(?-i)X", "cOPIERX", "copierx"},
        {"(?P<name>a)b", "ab", "b"},
        {"^a$", "a", "b"},
        {"a.c",
         "a\xc3\xa9"
         "c",
         "a\nc"},
        {"(?s)a.c", "a\nc", "ac"},
        {"a{x}", "a{x}", "a"},
        {"a+?b*?", "aab", "b"},
        {"x*y+|z", "xxy", "xxz"},
        /* PCRE2 alone would read these differently. */
        {"a$\n?", "a", "a\n"},
        {"\\s", "\f", "\v"},
        {"[\\S]\\S", "\v\v", "\v "},
        {"\\v", "\v", "\n"},
        {"a{,2}", "a{,2}", "aa"},
        {"[\\w-.]+", "a-.", ","},
        {"^*a", "a", "b"},
        {"(?P<n>a)(?P<n>b)", "ab", "a"},
        {"a.\xff", "a\xfe\xff", "a\xff"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_match(cases[i].pattern, cases[i].matches, true);
        assert_match(cases[i].pattern, cases[i].differs, false);
    }
}

TEST(what_is_no_pattern_is_refused)
{
    static const char *const refused[] = {"(",
                                          ")",
                                          "a)",
                                          "[a",
                                          "*a",
                                          "a**",
                                          "\\",
                                          "[\\",
                                          "a{3,2}",
                                          "a{1001}",
                                          "[b-a]",
                                          "(?z)a",
                                          "\\q",
                                          "(?<a",
                                          "\\x1",
                                          "\\x{110000}",
                                          "(a{1000}){1000}",
                                          "[a-\\",
                                          "(a)\\1",
                                          "(?=a)a",
                                          "(?<=a)b>",
                                          "(?>a)",
                                          "a++",
                                          "(?R)",
                                          "(*ACCEPT)",
                                          "\\C",
                                          "a)(b"};
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        struct pattern *pattern;
        if (pattern_new(slice_of(refused[i]), &pattern) != ERROR_INVALID_REGULAR_EXPRESSION)
            fail_msg("'%s' is taken", refused[i]);
    }
}

/* Any bytes: refused, or a pattern that matches or does not. */
TEST(random_patterns_do_no_harm)
{
    static const char alphabet[] = "ab()[]{}|*+?.^$\\-:,12QEdPi<>\xc3\xa9";
    unsigned random = 17;
    for (int round = 0; round < 50000; round++) {
        char text[24];
        size_t size = (random >> 8) % sizeof text;
        for (size_t i = 0; i < size; i++) {
            random = random * 1103515245 + 12345;
            text[i] = alphabet[(random >> 16) % (sizeof alphabet - 1)];
        }
        random = random * 1103515245 + 12345;
        struct pattern *pattern;
        if (pattern_new(slice_from(text, size), &pattern) == ERROR_NONE) {
            bool matches;
            assert_int_equal(pattern_match(pattern, slice_of("abba12-"), &matches), ERROR_NONE);
            pattern_free(pattern);
        }
    }
}

/* With backtracking this would take longer than the universe has. */
TEST(no_pattern_takes_long)
{
    assert_match("(a?){40}a{40}", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", true);
    assert_match("(a|a|a|a)*b", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", false);
    assert_match("(.*){9}(.*){9}b", "abaa", false);
    char name[250] = "";
    memset(name, 'a', sizeof name - 1);
    assert_match("(\\w+\\.?)+-dl[qx]", name, false);
}

TEST(the_longest_name_gets_a_verdict_or_a_refusal)
{
    static char name[INT16_MAX + 1];
    struct pattern *pattern;
    bool matches;
    memset(name, 'a', sizeof name - 1);
    assert_match("(a|b)*", name, true);
    assert_match(".*b.*", name, false);
    assert_match(".*a.*a.*[bc]", name, false);
    assert_int_equal(pattern_new(slice_of("(.*){500}[bc]"), &pattern), ERROR_NONE);
    assert_int_equal(pattern_match(pattern, slice_of(name), &matches),
                     ERROR_INVALID_REGULAR_EXPRESSION);
    pattern_free(pattern);
}

static enum error match_by_both_means(struct storage *storage, void *context)
{
    (void)storage;
    (void)context;
    struct pattern *pattern = NULL;
    bool matches = false;
    enum error error = pattern_new(slice_of("(a?){20}a{20}[b\xff]+"), &pattern);
    if (error == ERROR_NONE)
        error = pattern_match(pattern, slice_of("aaaaaaaaaaaaaaaaaaaa\xff"), &matches);
    assert_true(error == ERROR_NONE ? matches : error == ERROR_OUT_OF_MEMORY);
    pattern_free(pattern);
    return error;
}

TEST(refused_memory_is_reported)
{
    assert_true(sweep_memory(&(struct sweep){.scenario = match_by_both_means}) > 10);
}
