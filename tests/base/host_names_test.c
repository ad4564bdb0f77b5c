/* SPDX-License-Identifier: Apache-2.0 */
/* Names and numbers: found, kept, late, gone, and more than the table holds. */
#include "name_server.h"

#include "base/host_names.h"
#include "tests/test.h"

#include <stdio.h>

enum { WAIT_MS = 20000 };

static struct host_answer expect(struct host_question *question, bool is_answered,
                                 const char *addresses)
{
    struct host_answer answer;
    struct text text = {0};
    if (is_answered)
        host_wait(question, WAIT_MS);
    assert_int_equal(host_answer_get(question, &answer), is_answered);
    host_answer_write(&answer, &text);
    assert_string_equal(text.size == 0 ? "" : text.bytes, addresses);
    text_done(&text);
    return answer;
}

static struct host_answer ask(const char *host, bool is_answered, const char *addresses)
{
    struct host_question question = {0};
    assert_int_equal(host_ask(&question, host, HOST_ANY), ERROR_NONE);
    struct host_answer answer = expect(&question, is_answered, addresses);
    host_question_end(&question);
    return answer;
}

TEST(numbers_are_answered_at_once)
{
    struct host_question question = {0};
    struct host_answer answer;
    assert_int_equal(host_ask(&question, "127.0.0.1", HOST_USABLE), ERROR_NONE);
    assert_true(host_answer_get(&question, &answer) && answer.is_current);
    host_question_end(&question);
    (void)ask("::1", true, "[::1]");
}

TEST(the_last_addresses_outlast_a_failure)
{
    name_set("kept.test", "127.0.0.2");
    assert_true(ask("kept.test", true, "127.0.0.2").is_current);
    name_set("kept.test", NAME_FAILS);
    struct host_answer answer = ask("kept.test", true, "127.0.0.2");
    assert_true(!answer.is_current && !answer.is_gone && answer.reason[0] != '\0');
    name_set("kept.test", NAME_SEEMS_GONE);
    assert_false(ask("kept.test", true, "127.0.0.2").is_gone);
    name_set("kept.test", NAME_IS_GONE);
    assert_true(ask("kept.test", true, "127.0.0.2").is_gone);
    name_set("kept.test", NAME_FAILS); /* Silence does not take the denial back. */
    assert_true(ask("kept.test", true, "127.0.0.2").is_gone);
    name_set("kept.test", "127.0.0.3");
    answer = ask("kept.test", true, "127.0.0.3");
    assert_true(answer.is_current && !answer.is_gone && answer.reason[0] == '\0');
}

TEST(questions_share_one_lookup)
{
    struct host_question last = {0};
    name_set("shared.test", NAME_HANGS);
    for (int i = 0; i < 50; i++)
        (void)ask("shared.test", false, "");
    assert_int_equal(host_ask(&last, "shared.test", HOST_ANY), ERROR_NONE);
    host_wait(&last, HOST_PROMPT_MS + 10);
    name_set("shared.test", "127.0.0.2");
    (void)expect(&last, true, "127.0.0.2");
    host_question_end(&last);
    assert_int_equal(name_lookups("shared.test"), 1);

    /* That look-up was slow, so the next is not waited for. */
    name_set("shared.test", NAME_HANGS);
    assert_int_equal(host_ask(&last, "shared.test", HOST_ANY), ERROR_NONE);
    assert_int_equal(host_patience_ms(&last, HOST_PROMPT_MS), 0);
    assert_false(expect(&last, false, "127.0.0.2").is_current);
    host_question_end(&last);
}

TEST(stuck_names_hold_up_no_other_and_are_not_forgotten)
{
    enum { STUCK = 20 };
    static char hosts[STUCK + HOST_NAMES_MAX][24];
    for (int i = 0; i < STUCK + HOST_NAMES_MAX; i++) {
        (void)snprintf(hosts[i], sizeof hosts[i], "host%d.test", i);
        name_set(hosts[i], i < STUCK ? NAME_HANGS : "127.0.0.2");
        (void)ask(hosts[i], i >= STUCK, i < STUCK ? "" : "127.0.0.2");
    }
    for (int i = 0; i < STUCK; i++) {
        name_set(hosts[i], "127.0.0.3");
        (void)ask(hosts[i], true, "127.0.0.3");
    }
}
