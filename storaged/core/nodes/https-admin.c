/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lists, sets and removes HTTPS certificates. A listing is built from the parsed certificate, never from the file's
 * text, because that text includes the private key.
 */
#include "core/nodes/https-admin.h"

#include <arpa/inet.h>
#include <errno.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "core/nodes/https-cert.h"
#include "wire/json-literal.h"
#include "wire/json.h"

static json_object *names_to_json(gnutls_x509_crt_t cert)
{
        AUTO_JSON *names = json_array();

        for (unsigned i = 0; names; i++) {
                char name[256] = "", ip[INET6_ADDRSTRLEN];
                size_t len = sizeof(name) - 1;
                int type = gnutls_x509_crt_get_subject_alt_name(cert, i, name, &len, NULL);
                const char *text = type == GNUTLS_SAN_DNSNAME ? name : NULL;

                if (type < 0)
                        break;
                if (type == GNUTLS_SAN_IPADDRESS)
                        text = inet_ntop(len == 4 ? AF_INET : AF_INET6, name, ip, sizeof(ip));
                if (text)
                        json_array_append(names, json_string(text));
        }
        return TAKE(names);
}

/*
 * Adds a text from GnuTLS to `row` under `key`, and frees the text. `result` is the return value of the GnuTLS call. If
 * the call has failed, for example because the certificate has no subject, "" is added.
 */
static void add_datum(json_object *row, const char *key, int result, gnutls_datum_t *text)
{
        JSON_SET(row, J_STRING(key, result < 0 ? "" : (const char *) text->data));
        if (result >= 0)
                gnutls_free(text->data);
}

/* Describes the certificate in a file. Returns NULL if the file has none. */
static json_object *file_to_json(const Core *c, const char *dir, const char *name)
{
        AUTO(https_file_deinit) HttpsFile f = { 0 };
        AUTO_JSON *row = json_empty_object();
        gnutls_datum_t text = { 0 };
        gnutls_x509_crt_t cert;
        unsigned bits = 0;

        if (https_file_read(&f, dir, name) < 0)
                return NULL;
        cert = f.pair.cert;
        JSON_SET(row, J_STRING("filename", name), J_STRING("fingerprint", f.fingerprint),
                 J_BOOL01("active", str_eq(f.fingerprint, https_cert_get_fingerprint(c->https_cert))));
        add_datum(row, "subject", gnutls_x509_crt_get_dn3(cert, &text, 0), &text);
        add_datum(row, "issuer", gnutls_x509_crt_get_issuer_dn3(cert, &text, 0), &text);
        JSON_SET(row, J_INT("notbefore", gnutls_x509_crt_get_activation_time(cert)),
                 J_INT("notafter", gnutls_x509_crt_get_expiration_time(cert)),
                 J_STRING("public-key-type", gnutls_pk_get_name(gnutls_x509_crt_get_pk_algorithm(cert, &bits))));
        JSON_SET(row, J_UINT("public-key-bits", bits), J_VALUE("san", names_to_json(cert)));
        add_datum(row, "pem", gnutls_x509_crt_export2(cert, GNUTLS_X509_FMT_PEM, &text), &text);
        return TAKE(row);
}

json_object *https_admin_list(const Core *c)
{
        static const char *const names[] = { HTTPS_CA, HTTPS_OWN, HTTPS_CUSTOM };
        AUTO_JSON *rows = json_array();
        AUTO(freep) char *dir = xasprintf(HTTPS_CERT_DIR, c->paths.lib);

        for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
                json_object *row = file_to_json(c, dir, names[i]);

                if (row)
                        json_array_append(rows, row);
        }
        return TAKE(rows);
}

int https_admin_set(Core *c, const char *chain, const char *key, bool may_replace, json_object **ret,
                    struct storaged_error *err)
{
        AUTO(https_file_deinit) HttpsFile old = { 0 };
        AUTO(freep) char *dir = xasprintf(HTTPS_CERT_DIR, c->paths.lib);

        if (!may_replace && https_file_read(&old, dir, HTTPS_CUSTOM) != -ENOENT)
                return error_set_param(err, -EEXIST, "force",
                                       MSG(CUSTOM_CERTIFICATE_EXISTS_NODE,
                                           "a custom certificate already exists on node '%s': use force to replace it"),
                                       c->node);
        TRY(https_files_set_custom(dir, chain, key, err));
        https_cert_reload(c->https_cert);
        *ret = file_to_json(c, dir, HTTPS_CUSTOM);
        return 0;
}

int https_admin_remove(Core *c, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        int r;

        path = xasprintf(HTTPS_CERT_DIR "/" HTTPS_CUSTOM, c->paths.lib);
        r = fs_unlink(path);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_REMOVE, "can't remove %s: %s"), path, fs_strerror(r));
        https_cert_reload(c->https_cert);
        return 0;
}
