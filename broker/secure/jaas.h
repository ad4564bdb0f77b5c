/* SPDX-License-Identifier: Apache-2.0 */
/* The value of a key sasl.jaas.config, read as Apache Kafka's JaasConfig reads it:
 *
 *   org.apache.kafka...PlainLoginModule required username="admin" user_ann="secret";
 *
 * One login module, its flag, its options and a semicolon. Outside quotes a slash and a star begin
 * a comment as in C, and any other slash begins one that ends with the line. Inside quotes a
 * backslash escapes as in C. The last value of an option counts. Pure. */
#ifndef BROKER_SECURE_JAAS_H
#define BROKER_SECURE_JAAS_H

#include "base/error.h"
#include "base/slice.h"

#include <stddef.h>

enum jaas_form {
    JAAS_VALID,
    /* Kafka refuses it, but it has only one meaning: it has no comment, and the module is missing,
       a semicolon is missing or misplaced, or a value without quotes has a slash. A client's file
       may have it, and a node's settings may not. */
    JAAS_LOOSE,
    JAAS_INVALID,
};

/* Unless the text is valid, the failure says where and why. It never quotes the text. */
enum jaas_form jaas_check(const char *jaas, struct failure *failure);

/* Copies the option's value, with a NUL behind it. NOT_FOUND; TOO_LARGE: it does not fit;
 * INVALID_CONFIG: the text is JAAS_INVALID, and so has no options at all. */
enum error jaas_option(const char *jaas, const char *name, char *ret_value, size_t size);

/* Calls `each` with the name of every option. */
void jaas_names_each(const char *jaas, void (*each)(void *context, const char *name),
                     void *context);

/* Calls `each` for every login module of a JAAS file, `Section { module required a="b"; };`.
 * `entry` reaches from the module's name to its semicolon, and is not checked. False: the file has
 * another form, which shows in line `*ret_line`. */
bool jaas_file_each(const char *text,
                    void (*each)(void *context, struct slice section, struct slice module,
                                 struct slice entry),
                    void *context, uint32_t *ret_line);

#endif
