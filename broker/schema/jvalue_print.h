/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the JSON of a schema without blanks, with its numbers spelled as Java's clients spell
 * them. Pure. */
#ifndef BROKER_SCHEMA_JVALUE_PRINT_H
#define BROKER_SCHEMA_JVALUE_PRINT_H

#include "schema/jvalue.h"

/* For numbers with a point or an exponent. The examples are for 1.50 and 1e10. */
enum jvalue_spelling {
    JVALUE_SHORT,        /* 1.5 and 10000000000.0; as written if a double would change it. */
    JVALUE_JAVA_DOUBLE,  /* 1.5 and 1.0E10: the nearest double. */
    JVALUE_JAVA_DECIMAL, /* 1.50 and 1E+10. */
};

/* `is_sorted`: the members of objects by name, otherwise in their order. */
void jvalue_print(struct text *text, const struct jvalue *value, enum jvalue_spelling spelling,
                  bool is_sorted);

/* The nearest double or float of a number, or of a string that holds one, in Java's spelling.
 * False: it is neither, and nothing is added. */
bool jvalue_print_java_real(struct text *text, const struct jvalue *value, bool is_float);

/* The number as a decoded double or float shows it. False: that would be another number, and
 * nothing is added. */
bool jvalue_print_same_real(struct text *text, const struct jvalue *value, bool is_float);

#endif
