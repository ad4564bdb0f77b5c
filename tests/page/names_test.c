/* SPDX-License-Identifier: Apache-2.0 */
/* Hostile names stay text. */
#include "page/names.h"
#include "tests/test.h"

#define BYTES(text) slice_from(text, sizeof text - 1)

static void expect(void (*add)(struct text *, struct slice), struct slice name, const char *wanted)
{
    struct text text = {0};
    text_add(&text, "%s", "");
    add(&text, name);
    assert_string_equal(text.bytes, wanted);
    text_done(&text);
}

TEST(labels_end_where_they_should)
{
    expect(name_add_label, BYTES("plain-name_1.2"), "plain-name_1.2");
    expect(name_add_label, BYTES("a\"} 1\nb"), "a\\\"} 1\\\\x0ab");
    expect(name_add_label, BYTES("a\\nb"), "a\\\\nb");
    expect(name_add_label, BYTES("nul\0behind"), "nul\\\\x00behind");
    expect(name_add_label, SLICE_EMPTY, "");
}

TEST(tags_are_text)
{
    expect(name_add_html, BYTES("<script>alert('1' & \"2\")</script>"),
           "&lt;script&gt;alert(&#39;1&#39; &amp; &quot;2&quot;)&lt;/script&gt;");
    expect(name_add_html, BYTES("line\r\n"), "line\\x0d\\x0a");
}

/* Overlong forms, surrogates, what is cut off and what is too large are no characters. */
TEST(only_utf8_passes)
{
    expect(name_add_html, BYTES("gr\xc3\xbc\xc3\x9f \xe2\x82\xac \xf0\x9f\x90\x9f"),
           "gr\xc3\xbc\xc3\x9f \xe2\x82\xac \xf0\x9f\x90\x9f");
    expect(name_add_html, BYTES("\xff"), "\\xff");
    expect(name_add_html, BYTES("\xc0\xbc"), "\\xc0\\xbc");
    expect(name_add_html, BYTES("\xe0\x80\xbc"), "\\xe0\\x80\\xbc");
    expect(name_add_html, BYTES("\xed\xa0\x80"), "\\xed\\xa0\\x80");
    expect(name_add_html, BYTES("\xf4\x90\x80\x80"), "\\xf4\\x90\\x80\\x80");
    expect(name_add_html, BYTES("\xe2\x82"), "\\xe2\\x82");
    expect(name_add_html, BYTES("\xc3<"), "\\xc3&lt;");
    expect(name_add_html, BYTES("\xc2\x85"), "\\xc2\\x85");
}
