/* SPDX-License-Identifier: Apache-2.0 */
/* SCRAM with a client that keeps to the standard, and with one that tries everything else. */
#include "secure/scram.h"

#include "secure/scram_client.h"
#include "tests/test.h"

#include <stdio.h>

/* One exchange up to the client's proof. */
struct talk {
    struct scram scram;
    struct scram_answer answer;
    struct scram_client client;
};

static void talk_begin(struct talk *talk, enum sasl_mechanism mechanism, const char *password)
{
    bool says_nonce_twice = talk->client.says_nonce_twice;
    *talk = (struct talk){.client = {.mechanism = mechanism, .user = "ann", .password = password}};
    talk->client.says_nonce_twice = says_nonce_twice;
    struct credential credential;
    assert_int_equal(credential_make(mechanism, slice_of("secret"), &credential), ERROR_NONE);
    scram_client_begin(&talk->client);
    assert_int_equal(scram_greet(&talk->scram, slice_of(talk->client.first)), ERROR_NONE);
    assert_string_equal(talk->scram.user, "ann");
    assert_int_equal(scram_challenge(&talk->scram, &credential, &talk->answer), ERROR_NONE);
    scram_client_prove(&talk->client, slice_from(talk->answer.text, talk->answer.size));
}

static void expect_refused(struct talk *talk, const char *client_final)
{
    assert_int_equal(scram_finish(&talk->scram, slice_of(client_final), &talk->answer),
                     ERROR_SASL_AUTHENTICATION_FAILED);
}

TEST(who_knows_the_password_is_let_in)
{
    for (int i = SASL_SCRAM_SHA_256; i <= SASL_SCRAM_SHA_512; i++) {
        struct talk talk = {0};
        talk_begin(&talk, (enum sasl_mechanism)i, "secret");
        assert_int_equal(scram_finish(&talk.scram, slice_of(talk.client.final), &talk.answer),
                         ERROR_NONE);
        assert_string_equal(talk.answer.text, talk.client.expected);
        talk_begin(&talk, (enum sasl_mechanism)i, "Secret");
        expect_refused(&talk, talk.client.final);
    }
}

TEST(the_nonce_may_come_twice)
{
    struct talk talk = {.client = {.says_nonce_twice = true}};
    talk_begin(&talk, SASL_SCRAM_SHA_256, "secret");
    assert_int_equal(scram_finish(&talk.scram, slice_of(talk.client.final), &talk.answer),
                     ERROR_NONE);
    assert_string_equal(talk.answer.text, talk.client.expected);
    talk_begin(&talk, SASL_SCRAM_SHA_256, "wrong");
    expect_refused(&talk, talk.client.final);
}

TEST(a_proof_covers_the_whole_exchange)
{
    struct talk talk = {0};
    char other[2048];
    /* The client's nonce alone: an exchange heard before would do (CVE-2024-56128). */
    talk_begin(&talk, SASL_SCRAM_SHA_256, "secret");
    const char *proof = strstr(talk.client.final, ",p=");
    (void)snprintf(other, sizeof other, "c=biws,r=fyko+d2lbbFgONRv9qkxdawL%s", proof);
    expect_refused(&talk, other);
    /* It says that it thought of channel binding ("y,,"), and did not say so first. */
    (void)snprintf(other, sizeof other, "c=eSws%s", talk.client.final + 6);
    expect_refused(&talk, other);
    /* Something between that was not signed. */
    (void)snprintf(other, sizeof other, "%.*s,x=1%s", (int)(proof - talk.client.final),
                   talk.client.final, proof);
    expect_refused(&talk, other);
    static const char *const wrong[] = {
        "", ",", "p=", "c=biws", "c=biws,r=", "c=biws,p=AAAA", "r=1,c=biws,p=AAAA"};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        expect_refused(&talk, wrong[i]);
    for (size_t size = 0; size < strlen(talk.client.final); size++) {
        (void)snprintf(other, sizeof other, "%.*s", (int)size, talk.client.final);
        expect_refused(&talk, other);
    }
    assert_int_equal(scram_finish(&talk.scram, slice_of(talk.client.final), &talk.answer),
                     ERROR_NONE);
}

static enum error greet(const char *text, char ret_user[USER_NAME_BYTES_MAX + 1])
{
    static struct scram scram;
    enum error error = scram_greet(&scram, slice_of(text));
    memcpy(ret_user, scram.user, sizeof scram.user);
    return error;
}

TEST(a_greeting_is_read_strictly)
{
    char user[USER_NAME_BYTES_MAX + 1];
    assert_int_equal(greet("n,,n=a=2Cb=3Dc,r=1", user), ERROR_NONE);
    assert_string_equal(user, "a,b=c");
    assert_int_equal(greet("y,a=ann,n=ann,r=1,tokenauth=false", user), ERROR_NONE);
    static const char *const wrong[] = {"",
                                        "n",
                                        "n,",
                                        "n,,",
                                        "n,,n=ann",
                                        "n,,n=ann,r=",
                                        "n,,n=,r=1",
                                        "n,,r=1,n=a",
                                        "x,,n=a,r=1",
                                        "n,,n=a=2c,r=1",
                                        "n,,n=a=,r=1",
                                        "n,,n=a=2,r=1",
                                        "n,,n=a,r=\t",
                                        "p=tls-unique,,n=a,r=1",
                                        "n,a=root,n=ann,r=1",
                                        "n,,m=x,n=ann,r=1",
                                        "n=ann,r=1"};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        assert_int_equal(greet(wrong[i], user), ERROR_SASL_AUTHENTICATION_FAILED);
}

/* As large as it may be it fits; one more byte does not. */
TEST(sizes_are_bounded)
{
    static struct scram scram;
    static struct scram_answer answer;
    static char first[SCRAM_MESSAGE_BYTES_MAX + 2];
    memset(first, 'x', sizeof first - 1);
    memcpy(first, "n,,n=ann,r=", 11);
    assert_int_equal(scram_greet(&scram, slice_of(first)), ERROR_SASL_AUTHENTICATION_FAILED);
    first[SCRAM_MESSAGE_BYTES_MAX] = '\0';
    assert_int_equal(scram_greet(&scram, slice_of(first)), ERROR_NONE);
    struct credential credential = {.mechanism = SASL_SCRAM_SHA_256,
                                    .iterations = CREDENTIAL_ITERATIONS_MAX,
                                    .salt_size = CREDENTIAL_SALT_BYTES_MAX};
    assert_int_equal(scram_challenge(&scram, &credential, &answer), ERROR_NONE);
    assert_true(answer.size > SCRAM_MESSAGE_BYTES_MAX);
    static char final[SCRAM_MESSAGE_BYTES_MAX + 2];
    memset(final, 'x', sizeof final - 1);
    assert_int_equal(scram_finish(&scram, slice_of(final), &answer),
                     ERROR_SASL_AUTHENTICATION_FAILED);
}
