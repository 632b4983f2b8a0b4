/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Supplies the TLS certificates to the running servers. A certificate changes when it is renewed, or when a node leaves
 * the cluster. The servers need no restart, because GnuTLS calls back for the certificate at each handshake.
 *
 * Old certificates are never freed, because GnuTLS uses a certificate until its handshake ends. That leaks about one
 * for each removed node and each renewal. The variables are static, because the callback has no userdata.
 */
#include "api/http/certificates.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/try.h"
#include "core/nodes/https-cert.h"

typedef struct Shown {
        gnutls_pcert_st chain[HTTPS_CHAIN_MAX];
        unsigned n_chain;
        gnutls_privkey_t key;
        struct Shown *previous;
} Shown;

static Shown *to_nodes, *to_users;

static void shown_free(Shown *s)
{
        if (s->key)
                gnutls_privkey_deinit(s->key);
        for (unsigned i = 0; i < s->n_chain; i++)
                gnutls_pcert_deinit(&s->chain[i]);
        free(s);
}

static int shown_load(Shown *s, const LinkCerts *certs)
{
        const gnutls_datum_t cert = { (unsigned char *) certs->cert, (unsigned) strlen(certs->cert) },
                             key = { (unsigned char *) certs->key, (unsigned) strlen(certs->key) };
        unsigned n = HTTPS_CHAIN_MAX;

        TRY(gnutls_pcert_list_import_x509_raw(s->chain, &n, &cert, GNUTLS_X509_FMT_PEM, 0));
        s->n_chain = n;
        TRY(gnutls_privkey_init(&s->key));
        return gnutls_privkey_import_x509_raw(s->key, &key, GNUTLS_X509_FMT_PEM, NULL, 0);
}

static int show(Shown **shown, const LinkCerts *certs)
{
        Shown *s = xcalloc(1, sizeof(*s));

        if (shown_load(s, certs) < 0) {
                shown_free(s);
                return -EBADMSG;
        }
        s->previous = *shown;
        *shown = s;
        return 0;
}

int certificates_set_node(const LinkCerts *certs)
{
        return show(&to_nodes, certs);
}

int certificates_set_https(const char *pem)
{
        return show(&to_users, &(LinkCerts) { .cert = pem, .key = pem });
}

static int shown_get(Shown *shown, gnutls_pcert_st **ret_cert, unsigned int *ret_n, gnutls_privkey_t *ret_key)
{
        if (!shown)
                return -1;
        *ret_cert = shown->chain;
        *ret_n = shown->n_chain;
        *ret_key = shown->key;
        return 0;
}

int certificates_on_node_handshake(gnutls_session_t session, const gnutls_datum_t *authorities, int n_authorities,
                                   const gnutls_pk_algorithm_t *algorithms, int n_algorithms,
                                   gnutls_pcert_st **ret_cert, unsigned int *ret_n, gnutls_privkey_t *ret_key)
{
        (void) session, (void) authorities, (void) n_authorities, (void) algorithms, (void) n_algorithms;
        return shown_get(to_nodes, ret_cert, ret_n, ret_key);
}

int certificates_on_https_handshake(gnutls_session_t session, const gnutls_datum_t *authorities, int n_authorities,
                                    const gnutls_pk_algorithm_t *algorithms, int n_algorithms,
                                    gnutls_pcert_st **ret_cert, unsigned int *ret_n, gnutls_privkey_t *ret_key)
{
        (void) session, (void) authorities, (void) n_authorities, (void) algorithms, (void) n_algorithms;
        return shown_get(to_users, ret_cert, ret_n, ret_key);
}
