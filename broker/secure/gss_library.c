/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the functions of libgssapi_krb5, and of libkrb5, which it brings along. */
#include "secure/gss_library.h"

#include <dlfcn.h>
#include <stdio.h>
#include <string.h>

const struct gss_oid gss_kerberos_5 = {9, "\x2a\x86\x48\x86\xf7\x12\x01\x02\x02"};
const struct gss_oid gss_principal_name = {10, "\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01"};
const struct gss_oid gss_service_name = {10, "\x2a\x86\x48\x86\xf7\x12\x01\x02\x01\x04"};
const struct gss_oids gss_only_kerberos = {1, &gss_kerberos_5};

#define GSS(name) "gss_" #name, offsetof(struct gss, name)
#define KRB5(name) "krb5_" #name, offsetof(struct gss, krb5.name)

static const struct {
    const char *name;
    size_t offset;
} symbols[] = {
    {GSS(import_name)},
    {GSS(acquire_cred_from)},
    {GSS(init_sec_context)},
    {GSS(accept_sec_context)},
    {GSS(display_name)},
    {GSS(unwrap)},
    {GSS(wrap)},
    {GSS(display_status)},
    {GSS(release_buffer)},
    {GSS(release_name)},
    {GSS(release_cred)},
    {GSS(delete_sec_context)},
    {KRB5(init_context)},
    {KRB5(free_context)},
    {KRB5(get_error_message)},
    {KRB5(free_error_message)},
    {KRB5(get_default_realm)},
    {KRB5(free_default_realm)},
    {KRB5(kt_resolve)},
    {KRB5(kt_start_seq_get)},
    {KRB5(kt_next_entry)},
    {KRB5(kt_end_seq_get)},
    {KRB5(kt_close)},
    {KRB5(free_keytab_entry_contents)},
    {KRB5(unparse_name)},
    {KRB5(free_unparsed_name)},
};

enum error gss_library_load(struct gss *ret_gss, const char *purpose, struct failure *failure)
{
    void *library = dlopen("libgssapi_krb5.so.2", RTLD_NOW | RTLD_LOCAL), *function = library;
    for (size_t i = 0; function != NULL && i < sizeof symbols / sizeof symbols[0]; i++) {
        function = dlsym(library, symbols[i].name);
        memcpy((char *)ret_gss + symbols[i].offset, (const void *)&function, sizeof function);
    }
    if (function != NULL)
        return ERROR_NONE;
    return failure_because(failure, ERROR_INVALID_CONFIG,
                           "%s needs the package libgssapi-krb5-2: %s", purpose, dlerror());
}

void gss_status_text(const struct gss *gss, uint32_t major, uint32_t minor, char *out, size_t size)
{
    /* The library renumbers a mechanism's minor status 0, which then reads "Success". */
    enum { MAJOR_CODE = 1, MINOR_CODE = 2 };
    for (int kind = minor != 0 ? MINOR_CODE : MAJOR_CODE; kind >= MAJOR_CODE; kind--) {
        struct gss_buffer said = {0};
        uint32_t ignored, position = 0;
        (void)gss->display_status(&ignored, kind == MINOR_CODE ? minor : major, kind, NULL,
                                  &position, &said);
        (void)snprintf(out, size, "%.*s", (int)said.size,
                       said.size == 0 ? "" : (const char *)said.bytes);
        (void)gss->release_buffer(&ignored, &said);
        if (out[0] != '\0' && strcmp(out, "Success") != 0)
            return;
    }
}
