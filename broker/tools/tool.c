/* SPDX-License-Identifier: Apache-2.0 */
/* Options as Kafka's tools read them: --name value, --name=value, and the same with one dash. */
#include "tools/tool.h"

#include "base/typed_text.h"
#include "secure/java_pattern.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdarg.h>
#include <unistd.h>

enum { MESSAGE_BYTES = 2048, MATCH_STEPS_MAX = 1000000, STATUS_OF_SIGNAL = 128 };

void tool_print(const char *format, ...)
{
    va_list values;
    va_start(values, format);
    (void)vprintf(format, values);
    va_end(values);
}

void tool_warn(const struct tool *tool, const char *format, ...)
{
    char message[MESSAGE_BYTES];
    va_list values;
    va_start(values, format);
    (void)vsnprintf(message, sizeof message, format, values);
    va_end(values);
    (void)fprintf(stderr, "%s: %s\n", tool->name, message);
}

static noreturn void fail_with(const struct tool *tool, struct slice message, const char *detail)
{
    if (tool->error_prefix != NULL)
        tool_print("%s%.*s\n", tool->error_prefix, SLICE_PRINT(message));
    (void)fflush(stdout);
    tool_warn(tool, "%s", detail);
    _Exit(EXIT_FAILURE); /* Exit handlers would free OpenSSL under librdkafka's threads. */
}

void tool_fail(const struct tool *tool, const char *format, ...)
{
    char message[MESSAGE_BYTES];
    va_list values;
    va_start(values, format);
    (void)vsnprintf(message, sizeof message, format, values);
    va_end(values);
    fail_with(tool, slice_of(message), message);
}

void *tool_allocate(struct tool *tool, size_t count, size_t size)
{
    void *block = arena_allocate_array(&tool->arena, count == 0 ? 1 : count, size);
    if (block == NULL)
        tool_fail(tool, "out of memory");
    return block;
}

char *tool_format(struct tool *tool, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    size_t size = (size_t)vsnprintf(NULL, 0, format, values) + 1;
    va_end(values);
    char *text = tool_allocate(tool, size, 1);
    va_start(values, format);
    (void)vsnprintf(text, size, format, values);
    va_end(values);
    return text;
}

static void on_signal(int number)
{
    _exit(STATUS_OF_SIGNAL + number);
}

void tool_prepare_process(const struct tool *tool)
{
    /* A socket must not take the place of a closed stream, whose use has to fail. */
    for (int stream = STDIN_FILENO; stream <= STDERR_FILENO; stream++) {
        if (fcntl(stream, F_GETFD) < 0 && open("/", O_PATH | O_CLOEXEC) < 0)
            tool_fail(tool, "a standard stream is closed: %s", strerror(errno));
    }
    (void)signal(SIGPIPE, SIG_IGN);
    if (getpid() == 1) { /* A container's first process gets only the signals that it handles. */
        (void)signal(SIGTERM, on_signal);
        (void)signal(SIGINT, on_signal);
    }
}

/* ---- errors of a broker ---- */

static const struct exception {
    enum error error;
    const char *name, *message;
} exceptions[] = {
    {ERROR_UNKNOWN_TOPIC_OR_PARTITION, "UnknownTopicOrPartition",
     "This server does not host this topic-partition."},
    {ERROR_REQUEST_TIMED_OUT, "Timeout", NULL},
    {ERROR_INVALID_TOPIC, "InvalidTopic", NULL},
    {ERROR_TOPIC_AUTHORIZATION_FAILED, "TopicAuthorization", "Topic authorization failed."},
    {ERROR_GROUP_AUTHORIZATION_FAILED, "GroupAuthorization", "Group authorization failed."},
    {ERROR_CLUSTER_AUTHORIZATION_FAILED, "ClusterAuthorization", "Cluster authorization failed."},
    {ERROR_TOPIC_ALREADY_EXISTS, "TopicExists", NULL},
    {ERROR_INVALID_PARTITIONS, "InvalidPartitions", NULL},
    {ERROR_INVALID_REPLICATION_FACTOR, "InvalidReplicationFactor", NULL},
    {ERROR_INVALID_CONFIG, "InvalidConfiguration", NULL},
    {ERROR_SECURITY_DISABLED, "SecurityDisabled", NULL},
    {ERROR_SASL_AUTHENTICATION_FAILED, "SaslAuthentication", NULL},
    {ERROR_NON_EMPTY_GROUP, "GroupNotEmpty", "The group is not empty."},
    {ERROR_GROUP_ID_NOT_FOUND, "GroupIdNotFound", "The group id does not exist."},
    {ERROR_GROUP_SUBSCRIBED_TO_TOPIC, "GroupSubscribedToTopic",
     "Deleting offsets of a topic is forbidden while the consumer group is actively subscribed to "
     "it."},
    {ERROR_RESOURCE_NOT_FOUND, "ResourceNotFound", NULL},
};

static const struct exception *exception_find(int16_t code)
{
    for (size_t i = 0; i < sizeof exceptions / sizeof exceptions[0]; i++) {
        if (exceptions[i].error == error_from_kafka(code))
            return &exceptions[i];
    }
    return NULL;
}

struct slice tool_message(int16_t code, struct slice message)
{
    const struct exception *known = exception_find(code);
    if (message.size > 0)
        return message;
    return slice_of(known != NULL && known->message != NULL ? known->message
                                                            : error_text(error_from_kafka(code)));
}

const char *tool_exception(struct tool *tool, int16_t code, struct slice message)
{
    const struct exception *known = exception_find(code);
    message = tool_message(code, message);
    if (known == NULL)
        return tool_format(tool, "%s (%d): %.*s", error_name(error_from_kafka(code)), code,
                           SLICE_PRINT(message));
    return tool_format(tool, "org.apache.kafka.common.errors.%sException: %.*s", known->name,
                       SLICE_PRINT(message));
}

void tool_check(struct tool *tool, int16_t code, struct slice message)
{
    if (code != 0)
        fail_with(tool, tool_message(code, message), tool_exception(tool, code, message));
}

/* ---- options ---- */

/* The entry of the list that has this name; empty if there is none. */
static struct slice entry_find(const char *options, struct slice name)
{
    struct slice rest = slice_of(options), entry;
    while ((entry = typed_word(&rest)).size > 0) {
        for (size_t at = 0; at < entry.size;) {
            size_t size = strcspn((const char *)entry.data + at, "|=? ");
            if (slice_equals(slice_from(entry.data + at, size), name))
                return entry;
            at += size + 1;
        }
    }
    return SLICE_EMPTY;
}

static noreturn void usage(const struct tool *tool, const char *options)
{
    struct slice rest = slice_of(options), entry;
    (void)fprintf(stderr, "%s of topicfs takes these options of Apache Kafka's tool:\n",
                  tool->name);
    while ((entry = typed_word(&rest)).size > 0) {
        const char *name = (const char *)entry.data;
        char last = name[entry.size - 1];
        (void)fprintf(stderr, "  --%.*s%s\n", (int)strcspn(name, "|=? "), name,
                      last == '=' ? " VALUE" : (last == '?' ? " [VALUE]" : ""));
    }
    _Exit(EXIT_FAILURE); /* The status of Kafka's tools after --help. */
}

static bool is_option(const char *word)
{
    return word[0] == '-' && (word[1] == '-' || isalpha((unsigned char)word[1]));
}

char *tool_hide(struct tool *tool, char *word)
{
    char *copy = tool_format(tool, "%s", word);
    memset(word, '*', strlen(word));
    return copy;
}

static const char *value_take(struct tool *tool, const char *option, char *word)
{
    bool may_be_secret =
        strcmp(option, "add-config") == 0 || slice_ends_with(slice_of(option), "-property");
    return may_be_secret ? tool_hide(tool, word) : word;
}

void tool_parse(struct tool *tool, const char *options, int count, char **words)
{
    tool->arguments = tool_allocate(tool, (size_t)count, sizeof *tool->arguments);
    if (count == 0)
        usage(tool, options);
    for (int i = 0; i < count; i++) {
        struct tool_argument *argument = &tool->arguments[tool->argument_count++];
        char *word = words[i];
        if (!is_option(word)) {
            argument->value = word;
            continue;
        }
        char *start = word + (word[1] == '-' ? 2 : 1);
        struct slice name = slice_from(start, strcspn(start, "="));
        struct slice entry = entry_find(options, name);
        if (slice_equals_text(name, "help") || slice_equals_text(name, "h"))
            usage(tool, options);
        if (slice_equals_text(name, "version"))
            _Exit(puts("topicfs-tools " TOPICFS_VERSION) < 0 || fflush(stdout) != 0);
        if (entry.size == 0)
            tool_fail(tool, "the option %.*s is not supported; --help lists the options",
                      (int)strcspn(word, "="), word);
        const char *first = (const char *)entry.data;
        char last = first[entry.size - 1];
        bool takes_value = last == '=' || last == '?';
        argument->option = tool_format(tool, "%.*s", (int)strcspn(first, "|=? "), first);
        if (start[name.size] == '=' && !takes_value)
            tool_fail(tool, "the option --%s takes no value", argument->option);
        if (start[name.size] == '=')
            argument->value = value_take(tool, argument->option, start + name.size + 1);
        else if (takes_value && i + 1 < count && (last == '=' || !is_option(words[i + 1])))
            argument->value = value_take(tool, argument->option, words[++i]);
        else if (last == '=')
            tool_fail(tool, "the option --%s needs a value", argument->option);
    }
}

static bool is_named(const struct tool_argument *argument, const char *option)
{
    return slice_equals(slice_of(argument->option), slice_of(option));
}

bool tool_has(const struct tool *tool, const char *option)
{
    for (uint32_t i = 0; i < tool->argument_count; i++) {
        if (is_named(&tool->arguments[i], option))
            return true;
    }
    return false;
}

const char *tool_next(const struct tool *tool, const char *option, uint32_t *position)
{
    while (*position < tool->argument_count) {
        const struct tool_argument *argument = &tool->arguments[(*position)++];
        if (is_named(argument, option) && argument->value != NULL)
            return argument->value;
    }
    return NULL;
}

const char *tool_value(const struct tool *tool, const char *option)
{
    uint32_t position = 0;
    const char *value = tool_next(tool, option, &position);
    if (value != NULL && tool_next(tool, option, &position) != NULL)
        tool_fail(tool, "the option --%s is given more than once", option);
    return value;
}

const char *tool_required(const struct tool *tool, const char *option)
{
    const char *value = tool_value(tool, option);
    if (value == NULL)
        tool_fail(tool, "Missing required argument \"[%s]\"", option);
    return value;
}

int64_t tool_parse_number(const struct tool *tool, const char *name, const char *text, int64_t max)
{
    char *end;
    errno = 0;
    int64_t number = strtoll(text, &end, 10);
    if (errno != 0 || end == text || *end != '\0' || number < 0 || number > max)
        tool_fail(tool, "%s takes a number from 0 to %" PRId64 ", not '%s'", name, max, text);
    return number;
}

int64_t tool_parse_signed(const struct tool *tool, const char *name, const char *text)
{
    char *end;
    errno = 0;
    int64_t number = strtoll(text, &end, 10);
    if (errno != 0 || end == text || *end != '\0')
        tool_fail(tool, "%s takes a whole number, not '%s'", name, text);
    return number;
}

int64_t tool_number(const struct tool *tool, const char *option, int64_t absent, int64_t max)
{
    const char *text = tool_value(tool, option);
    return text == NULL ? absent : tool_parse_number(tool, option, text, max);
}

/* The first given option of the list, other than `except`. */
static const char *given_of(const struct tool *tool, const char *options, const char *except)
{
    for (uint32_t i = 0; i < tool->argument_count; i++) {
        const struct tool_argument *argument = &tool->arguments[i];
        if (argument->option != NULL && !is_named(argument, except) &&
            entry_find(options, slice_of(argument->option)).size > 0)
            return argument->option;
    }
    return NULL;
}

const char *tool_action(const struct tool *tool, const char *actions)
{
    const char *action = given_of(tool, actions, NULL);
    if (action == NULL || given_of(tool, actions, action) != NULL)
        tool_fail(tool, "Command must include exactly one of these options: %s", actions);
    return action;
}

void tool_exclude(const struct tool *tool, const char *option, const char *others)
{
    const char *other = given_of(tool, others, option);
    if (other != NULL && tool_has(tool, option))
        tool_fail(tool, "Option \"[%s]\" can't be used with option \"[%s]\"", other, option);
}

/* ---- values ---- */

char **tool_split(struct tool *tool, const char *text, char separator, uint32_t *ret_count)
{
    char **parts = tool_allocate(tool, strlen(text) + 2, sizeof *parts);
    uint32_t count = 0;
    bool is_inside = false;
    for (const char *at = text, *start = text;; at++) {
        is_inside = *at == '[' || (is_inside && *at != ']');
        if (*at != '\0' && (is_inside || *at != separator))
            continue;
        struct slice part = typed_trim(slice_from(start, (size_t)(at - start)));
        if (part.size > 0)
            parts[count++] = tool_format(tool, "%.*s", SLICE_PRINT(part));
        if (*at == '\0')
            break;
        start = at + 1;
    }
    *ret_count = count;
    return parts;
}

pcre2_code *tool_pattern(const struct tool *tool, const char *pattern)
{
    struct text translated = {0};
    char why[REGEX_WHY_BYTES] = "out of memory";
    pcre2_code *code = NULL;
    text_add(&translated, "(?:");
    const char *problem = java_pattern_translate(slice_of(pattern), &translated);
    text_add(&translated, ")");
    if (problem != NULL || translated.failed ||
        regex_compile(slice_of(translated.bytes), PCRE2_MATCH_INVALID_UTF, &code, why) !=
            ERROR_NONE)
        tool_fail(tool, "%s is an invalid regex: %s", pattern, problem != NULL ? problem : why);
    text_done(&translated);
    return code;
}

bool tool_pattern_matches(const struct tool *tool, const pcre2_code *code, struct slice name)
{
    bool matches = false;
    pcre2_match_context *limits = regex_limits_new(MATCH_STEPS_MAX);
    if (limits == NULL || regex_match(code, limits, name, &matches) != ERROR_NONE)
        tool_fail(tool, "the regex needs too much time or memory for %.*s", SLICE_PRINT(name));
    pcre2_match_context_free(limits);
    return matches;
}

bool tool_matches(const struct tool *tool, const char *pattern, struct slice name)
{
    struct text java = {0};
    for (const char *at = pattern; *at != '\0'; at++) {
        if (strchr(" \"'", *at) == NULL)
            text_add_bytes(&java, *at == ',' ? "|" : at, 1);
    }
    if (java.failed)
        tool_fail(tool, "out of memory");
    pcre2_code *code = tool_pattern(tool, java.size == 0 ? "" : java.bytes);
    bool matches = tool_pattern_matches(tool, code, name);
    pcre2_code_free(code);
    text_done(&java);
    return matches;
}

/* It does not ask for the size: the file may be a pipe that keeps a password off the disk. */
struct slice tool_read_file(struct tool *tool, const char *path, size_t mebibytes_max)
{
    size_t size_max = mebibytes_max << 20;
    char *bytes = tool_allocate(tool, size_max + 2, 1);
    FILE *file = fopen(path, "re");
    if (file == NULL)
        tool_fail(tool, "%s: %s", path, strerror(errno));
    struct slice text = slice_from(bytes, fread(bytes, 1, size_max + 1, file));
    if (ferror(file))
        tool_fail(tool, "%s: %s", path, strerror(errno));
    (void)fclose(file);
    if (text.size > size_max)
        tool_fail(tool, "%s is larger than %zu MiB", path, mebibytes_max);
    return text;
}
