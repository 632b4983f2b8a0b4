/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Creates and reads X.509 certificates with GnuTLS.
 *
 * Nodes of this release ignore the validity period of each other's certificates (cluster/trust.c). The period adds no
 * protection, because each request checks that its sender is a member. With a wrong clock at boot, it could also cut a
 * node off.
 *
 * The nodes' certificates are valid from long ago until far in the future, even if the clock is wrong when they are
 * made.
 */
#include "base/try.h"
#include "cluster/x509.h"

#include <arpa/inet.h>
#include <gnutls/crypto.h>
#include <string.h>
#include <time.h>

#define DAY_SEC (24 * 60 * 60)
#define VALID_DAYS (20 * 365)
/* the lifetime of an HTTPS certificate; Apple's systems refuse more than 825 days */
#define SERVER_DAYS 730
#define VALID_FROM ((time_t) 1577836800) /* 2020-01-01 */
#define NOT_BEFORE ((time_t) 1767225600) /* 2026-01-01; a clock that shows an earlier time is wrong */
#define NO_TIMES (GNUTLS_VERIFY_DISABLE_TIME_CHECKS | GNUTLS_VERIFY_DISABLE_TRUSTED_TIME_CHECKS)
#define SERIAL_BYTES 16

void x509_pair_deinit(X509Pair *p)
{
        if (p->key)
                gnutls_x509_privkey_deinit(p->key);
        if (p->cert)
                gnutls_x509_crt_deinit(p->cert);
        *p = (X509Pair) { 0 };
}

int x509_read_cert(const char *pem, gnutls_x509_crt_t *ret)
{
        gnutls_datum_t d = { (unsigned char *) pem, (unsigned) strlen(pem) };
        gnutls_x509_crt_t cert = NULL;
        int r = gnutls_x509_crt_init(&cert);

        if (r >= 0)
                r = gnutls_x509_crt_import(cert, &d, GNUTLS_X509_FMT_PEM);
        if (r < 0) {
                if (cert)
                        gnutls_x509_crt_deinit(cert);
                return r;
        }
        *ret = cert;
        return r;
}

int x509_read_key(const char *pem, gnutls_x509_privkey_t *ret)
{
        gnutls_datum_t d = { (unsigned char *) pem, (unsigned) strlen(pem) };
        gnutls_x509_privkey_t key = NULL;
        int r = gnutls_x509_privkey_init(&key);

        if (r >= 0)
                r = gnutls_x509_privkey_import(key, &d, GNUTLS_X509_FMT_PEM);
        if (r < 0) {
                if (key)
                        gnutls_x509_privkey_deinit(key);
                return r;
        }
        *ret = key;
        return r;
}

int x509_get_id(gnutls_x509_crt_t cert, unsigned char ret[static X509_ID_SIZE])
{
        size_t n = X509_ID_SIZE;

        return gnutls_x509_crt_get_key_id(cert, GNUTLS_KEYID_USE_SHA256, ret, &n);
}

int x509_get_key_id(gnutls_x509_privkey_t key, unsigned char ret[static X509_ID_SIZE])
{
        size_t n = X509_ID_SIZE;

        return gnutls_x509_privkey_get_key_id(key, GNUTLS_KEYID_USE_SHA256, ret, &n);
}

bool x509_is_pair(const X509Pair *p)
{
        unsigned char of_key[X509_ID_SIZE], of_cert[X509_ID_SIZE];
        size_t n = sizeof(of_key);

        return p->key && p->cert && x509_get_id(p->cert, of_cert) >= 0 &&
               gnutls_x509_privkey_get_key_id(p->key, GNUTLS_KEYID_USE_SHA256, of_key, &n) >= 0 &&
               memcmp(of_key, of_cert, sizeof(of_key)) == 0;
}

bool x509_is_signed(gnutls_x509_crt_t cert, gnutls_x509_crt_t ca)
{
        unsigned status = 0;

        return gnutls_x509_crt_verify(cert, &ca, 1, NO_TIMES, &status) >= 0 && status == 0;
}

/* --- making keys and certificates */

int x509_make_key(gnutls_x509_privkey_t *ret)
{
        gnutls_x509_privkey_t key = NULL;
        int r = gnutls_x509_privkey_init(&key);

        if (r >= 0)
                r = gnutls_x509_privkey_generate(key, GNUTLS_PK_ECDSA, GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1),
                                                 0);
        if (r < 0) {
                if (key)
                        gnutls_x509_privkey_deinit(key);
                return r;
        }
        *ret = key;
        return r;
}

static int set_times(gnutls_x509_crt_t cert)
{
        time_t now = time(NULL);
        int r = gnutls_x509_crt_set_activation_time(cert, VALID_FROM);

        if (now < NOT_BEFORE)
                now = NOT_BEFORE;
        if (r < 0)
                return r;
        return gnutls_x509_crt_set_expiration_time(cert, now + (time_t) VALID_DAYS * DAY_SEC);
}

/* Sets everything that does not depend on the purpose of the certificate. */
static int cert_begin(X509Pair *p, const char *name)
{
        unsigned char serial[SERIAL_BYTES] = { 0 }, id[X509_ID_SIZE];

        if (p->cert)
                gnutls_x509_crt_deinit(p->cert);
        p->cert = NULL;
        TRY(gnutls_x509_crt_init(&p->cert));
        TRY(gnutls_rnd(GNUTLS_RND_NONCE, serial, sizeof(serial)));
        serial[0] &= 0x7f; /* the serial number must be positive */
        TRY(gnutls_x509_crt_set_version(p->cert, 3));
        TRY(gnutls_x509_crt_set_serial(p->cert, serial, sizeof(serial)));
        TRY(set_times(p->cert));
        TRY(gnutls_x509_crt_set_dn_by_oid(p->cert, GNUTLS_OID_X520_ORGANIZATION_NAME, 0, "storaged", 8));
        TRY(gnutls_x509_crt_set_dn_by_oid(p->cert, GNUTLS_OID_X520_COMMON_NAME, 0, name, (unsigned) strlen(name)));
        TRY(gnutls_x509_crt_set_key(p->cert, p->key));
        TRY(x509_get_id(p->cert, id));
        return gnutls_x509_crt_set_subject_key_id(p->cert, id, sizeof(id));
}

/*
 * Creates a certificate authority. Every authority gets the same name, because a TLS client selects its certificate by
 * the authority names that the server accepts.
 */
int x509_make_ca(X509Pair *ret)
{
        x509_pair_deinit(ret);
        TRY(x509_make_key(&ret->key));
        TRY(cert_begin(ret, "storaged cluster"));
        TRY(gnutls_x509_crt_set_basic_constraints(ret->cert, 1, 0));
        TRY(gnutls_x509_crt_set_key_usage(ret->cert, GNUTLS_KEY_KEY_CERT_SIGN));
        return gnutls_x509_crt_sign2(ret->cert, ret->cert, ret->key, GNUTLS_DIG_SHA256, 0);
}

int x509_make_node(X509Pair *ret, const X509Pair *ca, const char *node)
{
        TRY(cert_begin(ret, node));
        TRY(gnutls_x509_crt_set_subject_alt_name(ret->cert, GNUTLS_SAN_DNSNAME, node, (unsigned) strlen(node),
                                                 GNUTLS_FSAN_SET));
        TRY(gnutls_x509_crt_set_basic_constraints(ret->cert, 0, -1));
        TRY(gnutls_x509_crt_set_key_usage(ret->cert, GNUTLS_KEY_DIGITAL_SIGNATURE));
        TRY(gnutls_x509_crt_set_key_purpose_oid(ret->cert, GNUTLS_KP_TLS_WWW_SERVER, 0));
        TRY(gnutls_x509_crt_set_key_purpose_oid(ret->cert, GNUTLS_KP_TLS_WWW_CLIENT, 0));
        return gnutls_x509_crt_sign2(ret->cert, ca->cert, ca->key, GNUTLS_DIG_SHA256, 0);
}

static int add_name(gnutls_x509_crt_t cert, const char *name)
{
        struct in6_addr ip;
        unsigned size = 0;

        if (inet_pton(AF_INET, name, &ip) == 1)
                size = 4;
        else if (inet_pton(AF_INET6, name, &ip) == 1)
                size = 16;
        if (size > 0)
                return gnutls_x509_crt_set_subject_alt_name(cert, GNUTLS_SAN_IPADDRESS, &ip, size, GNUTLS_FSAN_APPEND);
        return gnutls_x509_crt_set_subject_alt_name(cert, GNUTLS_SAN_DNSNAME, name, (unsigned) strlen(name),
                                                    GNUTLS_FSAN_APPEND);
}

int x509_make_server(X509Pair *ret, const X509Pair *ca, const StrList *names)
{
        unsigned char id[X509_ID_SIZE];
        size_t id_size = sizeof(id);

        TRY(cert_begin(ret, names->items[0]));
        for (size_t i = 0; i < names->n; i++)
                TRY(add_name(ret->cert, names->items[i]));
        TRY(gnutls_x509_crt_set_activation_time(ret->cert, time(NULL) - DAY_SEC));
        TRY(gnutls_x509_crt_set_expiration_time(ret->cert, time(NULL) + (time_t) SERVER_DAYS * DAY_SEC));
        if (gnutls_x509_crt_get_subject_key_id(ca->cert, id, &id_size, NULL) >= 0)
                /* Python 3.13 requires the authority's key id. */
                TRY(gnutls_x509_crt_set_authority_key_id(ret->cert, id, id_size));
        TRY(gnutls_x509_crt_set_basic_constraints(ret->cert, 0, -1));
        TRY(gnutls_x509_crt_set_key_usage(ret->cert, GNUTLS_KEY_DIGITAL_SIGNATURE));
        TRY(gnutls_x509_crt_set_key_purpose_oid(ret->cert, GNUTLS_KP_TLS_WWW_SERVER, 0));
        return gnutls_x509_crt_sign2(ret->cert, ca->cert, ca->key, GNUTLS_DIG_SHA256, 0);
}
