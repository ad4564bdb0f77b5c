/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the XML of S3 and STS as a series of paths with their text, through expat. */
#ifndef BROKER_S3_XML_H
#define BROKER_S3_XML_H

#include "base/slice.h"
#include "http/client/libraries.h"

enum { XML_TEXT_BYTES = 8192 };

/* Called at the end of each element, with a path such as "/Error/Code". An error ends the reading.
 */
typedef enum error xml_visitor(void *context, const char *path, char *text);

/* MALFORMED also for a document type, a path beyond 255 bytes or a text beyond XML_TEXT_BYTES.
 * OUT_OF_MEMORY, or the visitor's error. */
enum error xml_read(const struct libraries *libraries, struct slice document, xml_visitor *visit,
                    void *context);

struct xml_refusal {
    char code[48];      /* Empty: the document is no error of S3 or STS. */
    char message[2048]; /* Amazon's names a role and an object before the reason. */
    char region[32];
};

/* The texts are cut to fit, and hold only printable ASCII without quotes. */
struct xml_refusal xml_refusal_of(const struct libraries *libraries, struct slice document);

/* Copies a server's text in the same way. */
void printable_copy(char *out, size_t size, const char *text);

#endif
