/* SPDX-License-Identifier: Apache-2.0 */
/* Keys that a file holds: read, checked against, and read again. */
#include "secure/oauth.h"

#include "secure/https.h"
#include "secure/token_maker.h"
#include "tests/test.h"

#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum { NOW_S = 1000000, PATIENCE_S = 60 };

static const char claims[] = "{\"sub\":\"ann\",\"iat\":1000000,\"exp\":1000060}";

static atomic_int troubles, ends_of_trouble;

static void told(const char *listener, const char *address, const char *why)
{
    assert_string_equal(listener, "OUTSIDE");
    assert_non_null(strstr(address, "file:"));
    (void)atomic_fetch_add(why == NULL ? &ends_of_trouble : &troubles, 1);
}

/* In place of what was there. */
static void file_put(const char *path, const char *text)
{
    char other[200];
    (void)snprintf(other, sizeof other, "%s.new", path);
    FILE *file = fopen(other, "w");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(rename(other, path), 0);
}

static void keys_put(const char *path, const struct token_key *key)
{
    char *text = token_keys_publish(key, 1);
    file_put(path, text);
    free(text);
}

static enum error check(struct oauth *oauth, const struct token_key *key, const char *head)
{
    char *token = token_make(key, NULL, claims);
    char *message;
    struct bearer_user user;
    struct failure failure = {0};
    assert_true(asprintf(&message, "%s\1auth=Bearer %s\1\1", head, token) > 0);
    struct oauth_wait wait = {0};
    enum error error;
    while ((error = oauth_check(oauth, slice_of(message), NOW_S * 1000LL, &wait, &user,
                                &failure)) == ERROR_PENDING)
        while (!oauth_wait_is_over(oauth, &wait))
            (void)sched_yield();
    if (error == ERROR_NONE)
        assert_string_equal(user.name, "ann");
    else
        assert_null(strstr(failure.where, token));
    free(message);
    free(token);
    return error;
}

static struct config_set *settings(const char *address)
{
    struct config_set *set = config_set_new();
    assert_int_equal(config_set_put_agreed(
                         set, CONFIG_NODE,
                         "listener.name.outside.oauthbearer.sasl.oauthbearer.jwks.endpoint.url",
                         address),
                     ERROR_NONE);
    return set;
}

TEST(a_file_is_read_again_when_it_changes)
{
    char path[] = "/tmp/topicfs-keys-XXXXXX", address[100];
    int descriptor = mkstemp(path);
    assert_true(descriptor >= 0 && close(descriptor) == 0);
    struct token_key old = token_key_make("ES256", "old"), new = token_key_make("ES256", "new");
    keys_put(path, &old);
    (void)snprintf(address, sizeof address, "file://%s", path);
    struct config_set *set = settings(address);
    struct oauth *oauth;
    assert_int_equal(oauth_open(set, "OUTSIDE", NULL, NULL, told, &oauth, NULL), ERROR_NONE);
    assert_int_equal(check(oauth, &old, "n,,"), ERROR_NONE);
    assert_int_equal(check(oauth, &old, "n,a=ann,"), ERROR_NONE);
    assert_int_equal(check(oauth, &old, "n,a=bob,"), ERROR_SASL_AUTHENTICATION_FAILED);
    assert_int_equal(check(oauth, &old, "p=x,,"), ERROR_MALFORMED);
    assert_int_equal(check(oauth, &new, "n,,"), ERROR_SASL_AUTHENTICATION_FAILED);

    time_t end = time(NULL) + PATIENCE_S;
    file_put(path, "garbage");
    while (atomic_load(&troubles) == 0 && time(NULL) < end)
        (void)sched_yield();
    assert_int_equal(check(oauth, &old, "n,,"), ERROR_NONE); /* Those from before go on. */
    assert_int_equal(check(oauth, &new, "n,,"), ERROR_NETWORK);
    keys_put(path, &new);
    assert_int_equal(check(oauth, &new, "n,,"), ERROR_NONE);
    assert_int_equal(check(oauth, &old, "n,,"), ERROR_SASL_AUTHENTICATION_FAILED);
    old.id = "new"; /* A provider may give its next key the same id. */
    keys_put(path, &old);
    assert_int_equal(check(oauth, &old, "n,,"), ERROR_NONE);
    oauth_close(oauth);
    assert_int_equal(atomic_load(&troubles), 1);
    assert_int_equal(atomic_load(&ends_of_trouble), 1);
    config_set_free(set);
    assert_int_equal(unlink(path), 0);
    token_key_done(&old);
    token_key_done(&new);
}

TEST(without_keys_the_node_does_not_start)
{
    static const struct {
        const char *address, *expected;
    } cases[] = {
        {"", "OAUTHBEARER needs sasl.oauthbearer.jwks.endpoint.url"},
        {"file:keys.json", "is neither file:///PATH nor https://"},
        {"file://host/keys.json", "is neither file:///PATH nor https://"},
        {"/keys.json", "is neither file:///PATH nor https://"},
        {"file:///none/keys.json", "listener OUTSIDE: /none/keys.json: No such file"},
        {"file:/none/keys.json", "/none/keys.json: No such file"},
        {"file://localhost/none/keys.json", "/none/keys.json: No such file"},
        {"file:///dev/null", "/dev/null: is no JSON Web Key Set"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct config_set *set = settings(cases[i].address);
        struct oauth *oauth;
        struct failure failure = {0};
        assert_int_equal(oauth_open(set, "OUTSIDE", NULL, NULL, told, &oauth, &failure),
                         ERROR_INVALID_CONFIG);
        assert_non_null(strstr(failure.where, cases[i].expected));
        config_set_free(set);
    }
}

TEST(only_loopback_counts_as_local)
{
    static const char *const local[] = {"http://localhost", "http://localhost:8080/a@b",
                                        "http://127.0.0.2/keys", "http://[::1]:1/"};
    static const char *const others[] = {"http://",
                                         "http://localhost.example.com/",
                                         "http://127.0.0.1.example.com/",
                                         "http://localhost:1@example.com/",
                                         "http://localhost@a/",
                                         "http://[::1]@example.com/",
                                         "http://[::2]/",
                                         "https://localhost/"};
    for (size_t i = 0; i < sizeof local / sizeof *local; i++)
        assert_true(http_address_is_local(local[i]));
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        assert_false(http_address_is_local(others[i]));
}
