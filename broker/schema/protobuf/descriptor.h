/* SPDX-License-Identifier: Apache-2.0 */
/* A .proto file as plain structs, and the one call into libprotobuf that makes them. C and C++ both
 * read this header, so it includes nothing of the tree. Any thread. */
#ifndef BROKER_SCHEMA_PROTOBUF_DESCRIPTOR_H
#define BROKER_SCHEMA_PROTOBUF_DESCRIPTOR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
    PROTOBUF_BRACKETS_MAX = 100, /* The library's parsers recurse. */
    PROTOBUF_IMPORT_DEPTH_MAX = 100,
    PROTOBUF_NAME_BYTES_MAX = 512, /* A full name. Each one repeats those of its parents. */
    PROTOBUF_LIST_MAX = 2000,      /* Imports, ranges or options. The library compares all pairs. */
    /* The library needs some hundred bytes for a token, and 2 KiB for a declaration. */
    PROTOBUF_TOKENS_MAX = 1000000,
    PROTOBUF_DECLARATIONS_MAX = 200000, /* With those of the imports. */
    /* Messages with a field of a named type. For options the library follows a chain of them by
     * recursion, with about 450 bytes of stack for each. */
    PROTOBUF_LINKED_MESSAGES_MAX = 10000,
    PROTOBUF_PRINTED_BYTES_MAX = 16 << 20,
    PROTOBUF_REASON_BYTES = 400,
    PROTOBUF_NO_ONEOF = -1,
};

/* The numbers are those of descriptor.proto. */
enum protobuf_type {
    PROTOBUF_DOUBLE = 1,
    PROTOBUF_FLOAT,
    PROTOBUF_INT64,
    PROTOBUF_UINT64,
    PROTOBUF_INT32,
    PROTOBUF_FIXED64,
    PROTOBUF_FIXED32,
    PROTOBUF_BOOL,
    PROTOBUF_STRING,
    PROTOBUF_GROUP,
    PROTOBUF_MESSAGE,
    PROTOBUF_BYTES,
    PROTOBUF_UINT32,
    PROTOBUF_ENUM,
    PROTOBUF_SFIXED32,
    PROTOBUF_SFIXED64,
    PROTOBUF_SINT32,
    PROTOBUF_SINT64,
    PROTOBUF_TYPE_END,
};

/* The messages of google/protobuf that have a JSON form of their own. */
enum protobuf_form {
    PROTOBUF_PLAIN,
    PROTOBUF_ANY,
    PROTOBUF_TIMESTAMP,
    PROTOBUF_DURATION,
    PROTOBUF_FIELD_MASK,
    PROTOBUF_VALUE,
    PROTOBUF_WRAPPER, /* Stands for its only field. Struct and ListValue do too. */
};

struct protobuf_name {
    const char *text;
    uint32_t index;
};

/* Sorted by text. */
struct protobuf_names {
    const struct protobuf_name *names;
    uint32_t count;
};

struct protobuf_constant {
    const char *name;
    int32_t number;
};

struct protobuf_enum {
    const char *name;
    const struct protobuf_constant *constants; /* By number. Aliases keep their order. */
    struct protobuf_names names;               /* One for each constant. */
    int32_t first;                             /* The default. */
    bool is_closed;                            /* proto2: no other number may be written. */
    bool is_null;                              /* google.protobuf.NullValue. */
};

struct protobuf_field {
    const char *name; /* An extension has its full name in square brackets. */
    const struct protobuf_message *message;
    const struct protobuf_enum *enumeration;
    uint32_t name_size;
    uint32_t number;
    int32_t oneof;
    enum protobuf_type type;
    bool is_repeated;
    bool is_required;
    bool has_label; /* The text says optional, required or repeated. */
    bool is_packed;
    bool is_always_shown; /* A record cannot tell its zero value from its absence. */
    bool must_be_utf8;
    bool has_scale; /* The option confluent.field_meta gives a decimal's `scale`. */
    uint8_t scale;
};

struct protobuf_message {
    const char *name;                    /* With the package. */
    const char *local_name;              /* Without it. */
    const struct protobuf_field *fields; /* By number. */
    uint32_t field_count;
    uint32_t required_count;
    struct protobuf_names field_names; /* Also their JSON names. */
    struct protobuf_names oneof_names;
    const char *const *oneofs;
    enum protobuf_form form;
    bool is_map_entry;
    /* The rest is set only for messages of the file itself, which a record's path can name. */
    const struct protobuf_message *parent; /* At the top, the file's `root`. */
    uint32_t position;
    uint32_t nested_count;
    const struct protobuf_message *const *nested; /* By position: the declared ones come first. */
    const struct protobuf_message *const *former_nested; /* As in numbering.h. */
    bool is_implied;                                     /* map<> or a group declares it. */
};

struct protobuf_file {
    struct protobuf_message root; /* Has the package's name, and the top messages as `nested`. */
    /* The file's messages and those that they use. With an Any among them, all imported ones. */
    const struct protobuf_message *const *messages;
    struct protobuf_names message_names;
    const char *stored;
    const char *identity;
    const char *normal;
    const char *serialized; /* A FileDescriptorProto. */
    size_t serialized_size;
    const char *flaw;
    bool normal_moves_messages;
    bool has_two_numberings;
};

/* Text, or a FileDescriptorProto in base64. */
struct protobuf_source {
    const char *name;
    size_t name_size;
    const char *text;
    size_t size;
};

struct protobuf_job {
    struct protobuf_source source;
    const struct protobuf_source *references;
    uint32_t reference_count;
    void *(*allocate)(void *context, size_t size); /* Zero-filled, or NULL. Holds the result. */
    void *context;
    char reason[PROTOBUF_REASON_BYTES];
    bool is_cut_off;
};

enum protobuf_outcome {
    PROTOBUF_COMPILED,
    PROTOBUF_MALFORMED,
    PROTOBUF_TOO_LARGE,
    PROTOBUF_NO_MEMORY,
};

enum protobuf_outcome protobuf_compile(struct protobuf_job *job, struct protobuf_file *ret_file);

/* The text of a file that may be imported without a reference, or NULL. */
const char *protobuf_builtin(const char *name);
/* What newer compilers have added to the messages of descriptor.proto. */
extern const char protobuf_newer_options[];

#ifdef __cplusplus
}
#endif

#endif
