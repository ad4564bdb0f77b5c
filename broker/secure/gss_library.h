/* SPDX-License-Identifier: Apache-2.0 */
/* MIT's Kerberos library, which is loaded only where GSSAPI is used. Its types are those of RFC
 * 2744, declared here so that a build needs no headers of Kerberos. */
#ifndef BROKER_SECURE_GSS_LIBRARY_H
#define BROKER_SECURE_GSS_LIBRARY_H

#include "base/error.h"

#include <stddef.h>
#include <stdint.h>

enum { GSS_COMPLETE = 0, GSS_CONTINUE_NEEDED = 1, GSS_ERRORS_SHIFT = 16 };
enum { GSS_INITIATE = 1, GSS_ACCEPT = 2 };
enum { GSS_MUTUAL = 2, GSS_SEQUENCE = 8, GSS_INTEGRITY = 32 };
enum { GSS_NO_LAYER = 1, GSS_LAYER_BYTES = 4 }; /* The choice of a security layer in RFC 4752. */

struct gss_buffer {
    size_t size;
    const void *bytes;
};

struct gss_oid {
    uint32_t size;
    const void *bytes;
};

struct gss_oids {
    size_t count;
    const struct gss_oid *oids;
};

struct gss_store {
    uint32_t count;
    const char *(*pairs)[2];
};

/* This is krb5_keytab_entry. */
struct krb5_entry {
    int32_t magic;
    void *principal;
    int32_t timestamp;
    unsigned version;
    struct {
        int32_t magic, type;
        unsigned size;
        void *bytes;
    } key;
};

/* GSSAPI cannot list a keytab or tell the default realm. The first argument is a krb5_context. */
struct krb5 {
    int32_t (*init_context)(void **);
    void (*free_context)(void *);
    const char *(*get_error_message)(void *, int32_t);
    void (*free_error_message)(void *, const char *);
    int32_t (*get_default_realm)(void *, char **);
    void (*free_default_realm)(void *, char *);
    int32_t (*kt_resolve)(void *, const char *, void **);
    int32_t (*kt_start_seq_get)(void *, void *, void **);
    int32_t (*kt_next_entry)(void *, void *, struct krb5_entry *, void **);
    int32_t (*kt_end_seq_get)(void *, void *, void **);
    int32_t (*kt_close)(void *, void *);
    int32_t (*free_keytab_entry_contents)(void *, struct krb5_entry *);
    int32_t (*unparse_name)(void *, void *, char **);
    void (*free_unparsed_name)(void *, char *);
};

/* The first argument is the minor status. Names, credentials and contexts are handles. */
struct gss {
    uint32_t (*import_name)(uint32_t *, struct gss_buffer *, const struct gss_oid *, void **);
    uint32_t (*acquire_cred_from)(uint32_t *, void *, uint32_t, const struct gss_oids *, int,
                                  const struct gss_store *, void **, void *, uint32_t *);
    uint32_t (*init_sec_context)(uint32_t *, void *, void **, void *, const struct gss_oid *,
                                 uint32_t, uint32_t, void *, struct gss_buffer *, void *,
                                 struct gss_buffer *, uint32_t *, uint32_t *);
    uint32_t (*accept_sec_context)(uint32_t *, void **, void *, struct gss_buffer *, void *,
                                   void **, void *, struct gss_buffer *, uint32_t *, uint32_t *,
                                   void **);
    uint32_t (*display_name)(uint32_t *, void *, struct gss_buffer *, void *);
    uint32_t (*unwrap)(uint32_t *, void *, struct gss_buffer *, struct gss_buffer *, int *,
                       uint32_t *);
    uint32_t (*wrap)(uint32_t *, void *, int, uint32_t, struct gss_buffer *, int *,
                     struct gss_buffer *);
    uint32_t (*display_status)(uint32_t *, uint32_t, int, void *, uint32_t *, struct gss_buffer *);
    uint32_t (*release_buffer)(uint32_t *, struct gss_buffer *);
    uint32_t (*release_name)(uint32_t *, void **);
    uint32_t (*release_cred)(uint32_t *, void **);
    uint32_t (*delete_sec_context)(uint32_t *, void **, void *);
    struct krb5 krb5;
};

extern const struct gss_oid gss_kerberos_5, gss_principal_name, gss_service_name;

/* Without this list the library would also try SPNEGO, and report only that failure. */
extern const struct gss_oids gss_only_kerberos;

/* INVALID_CONFIG: the failure says which package `purpose` needs. The library stays loaded. */
enum error gss_library_load(struct gss *ret_gss, const char *purpose, struct failure *failure);

/* Only the thread of the failed call gets the details. They may quote names that the peer sent. */
void gss_status_text(const struct gss *gss, uint32_t major, uint32_t minor, char *out, size_t size);

#endif
