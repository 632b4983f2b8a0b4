/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Manages the certificate of the HTTPS port.
 *
 * It is separate from the certificate by which nodes recognise each other, for two reasons. Browsers need a certificate
 * that lists the node's addresses and has a short lifetime. The HTTPS port must also work without quorum and without
 * the cluster file system.
 *
 * A node that is in no cluster writes none of these files to the cluster file system, so it loses nothing when it joins
 * a cluster.
 */
#include "cluster/https-files.h"

#include <errno.h>
#include <ifaddrs.h>
#include <netdb.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/hostname.h"
#include "base/message.h"
#include "base/try.h"

#define OWN_CA "authority.pem"
#define RENEW_SEC (60 * 24 * 60 * 60)
#define NAMES_MAX 32u
#define RSA_BITS_MIN 2048u

static void wipe_free(char **text)
{
        if (*text)
                explicit_bzero(*text, strlen(*text));
        free(*text);
}

void https_file_deinit(HttpsFile *f)
{
        wipe_free(&f->pem);
        x509_pair_deinit(&f->pair);
        *f = (HttpsFile) { 0 };
}

static int read_text(const char *dir, const char *name, char **ret)
{
        AUTO(freep) char *path = xasprintf("%s/%s", dir, name);

        return fs_read_file(path, 2 * HTTPS_PEM_MAX, ret, NULL);
}

static int write_text(const char *dir, const char *name, const char *text, struct storaged_error *err)
{
        AUTO(freep) char *path = xasprintf("%s/%s", dir, name);
        int r = fs_mkdir_p(dir, 0700);

        if (r >= 0)
                r = fs_write_atomic(path, text, strlen(text), 0600);
        return r < 0 ? error_set(err, r, "can't write %s/%s: %s", dir, name, fs_strerror(r)) : 0;
}

static int file_parse(HttpsFile *f)
{
        unsigned char digest[HTTPS_FINGERPRINT_SIZE / 3];
        size_t n = sizeof(digest);

        if (x509_read_cert(f->pem, &f->pair.cert) < 0 ||
            gnutls_x509_crt_get_fingerprint(f->pair.cert, GNUTLS_DIG_SHA256, digest, &n) < 0)
                return -EINVAL;
        for (size_t i = 0; i < sizeof(digest); i++) {
                (void) snprintf(f->fingerprint + 3 * i, 3, "%02X", digest[i]);
                f->fingerprint[3 * i + 2] = i + 1 < sizeof(digest) ? ':' : '\0';
        }
        (void) x509_read_key(f->pem, &f->pair.key);
        return 0;
}

int https_file_read(HttpsFile *f, const char *dir, const char *name)
{
        TRY(read_text(dir, name, &f->pem));
        return file_parse(f);
}

static bool is_valid_for(gnutls_x509_crt_t cert, time_t seconds)
{
        time_t now = time(NULL);

        return gnutls_x509_crt_get_activation_time(cert) <= now &&
               gnutls_x509_crt_get_expiration_time(cert) > now + seconds;
}

/* --- validating and storing a certificate that the administrator provides */

static int check_chain(const char *pem, struct storaged_error *err)
{
        const gnutls_datum_t text = { (unsigned char *) pem, (unsigned) strlen(pem) };
        gnutls_x509_crt_t chain[HTTPS_CHAIN_MAX];
        unsigned n = HTTPS_CHAIN_MAX;
        int r = gnutls_x509_crt_list_import(chain, &n, &text, GNUTLS_X509_FMT_PEM,
                                            GNUTLS_X509_CRT_LIST_IMPORT_FAIL_IF_EXCEED |
                                                    GNUTLS_X509_CRT_LIST_FAIL_IF_UNSORTED);

        if (r < 0)
                return error_set_param(
                        err, -EINVAL, "certificates",
                        MSG(EXPECTED_UP_CERTIFICATES_PEM,
                            "expected up to %u certificates in PEM format, each followed by its issuer: %s"),
                        HTTPS_CHAIN_MAX, gnutls_strerror(r));
        for (unsigned i = 0; i < n; i++)
                gnutls_x509_crt_deinit(chain[i]);
        return 0;
}

int https_files_set_custom(const char *dir, const char *chain, const char *key, struct storaged_error *err)
{
        AUTO(https_file_deinit) HttpsFile f = { 0 };
        unsigned bits = 0;
        int r;

        /* One file may hold both the chain and the key, as for HAProxy. */
        f.pem = xasprintf("%s\n%s\n", chain, str_eq(key, chain) ? "" : key);
        TRY(check_chain(f.pem, err));
        if (file_parse(&f) < 0 || !f.pair.key)
                return error_set_param(err, -EINVAL, "key",
                                       MSG(EXPECTED_PRIVATE_KEY_PEM_FORMAT,
                                           "expected a private key in PEM format, without a passphrase"));
        if (!x509_is_pair(&f.pair))
                return error_set_param(
                        err, -EINVAL, "key",
                        MSG(KEY_NOT_BELONG_FIRST_CERTIFICATE, "the key does not belong to the first certificate"));
        r = gnutls_x509_crt_get_pk_algorithm(f.pair.cert, &bits);
        if (r == GNUTLS_PK_DSA || (r == GNUTLS_PK_RSA && bits < RSA_BITS_MIN))
                return error_set_param(err, -EINVAL, "key",
                                       MSG(CLIENTS_REFUSE_KEY,
                                           "clients would refuse this key: use ECDSA, or RSA with at least %u bits"),
                                       RSA_BITS_MIN);
        if (!is_valid_for(f.pair.cert, 0))
                return error_set_param(
                        err, -EINVAL, "certificates",
                        MSG(CERTIFICATE_EXPIRED_NOT_VALID_YET,
                            "the certificate has expired or is not valid yet: check it and this node's clock"));
        return write_text(dir, HTTPS_CUSTOM, f.pem, err);
}

/* --- creating and renewing the certificate that the node generates itself */

/* Writes the certificate and its key, which may be NULL, to one PEM file. */
static int write_pair(const char *dir, const char *name, const X509Pair *p, struct storaged_error *err)
{
        gnutls_datum_t cert = { 0 }, key = { 0 };
        AUTO(wipe_free) char *text = NULL;
        int r = gnutls_x509_crt_export2(p->cert, GNUTLS_X509_FMT_PEM, &cert);

        if (r >= 0 && p->key)
                r = gnutls_x509_privkey_export2(p->key, GNUTLS_X509_FMT_PEM, &key);
        if (r >= 0)
                text = xasprintf("%s%s", (char *) cert.data, key.data ? (char *) key.data : "");
        if (key.data)
                explicit_bzero(key.data, key.size);
        gnutls_free(key.data);
        gnutls_free(cert.data);
        return r < 0 ? error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory")) : write_text(dir, name, text, err);
}

static bool read_shared_ca(HttpsFile *ca, const char *shared)
{
        AUTO(wipe_free) char *key = NULL;
        bool has_files =
                https_file_read(ca, shared, "ca.crt") >= 0 && !ca->pair.key && read_text(shared, "ca.key", &key) >= 0;

        if (has_files && x509_read_key(key, &ca->pair.key) >= 0 && x509_is_pair(&ca->pair))
                return true;
        https_file_deinit(ca);
        return false;
}

static int get_own_ca(HttpsFile *ca, const char *dir, struct storaged_error *err)
{
        int r;

        if (https_file_read(ca, dir, OWN_CA) >= 0 && x509_is_pair(&ca->pair))
                return 0;
        r = x509_make_ca(&ca->pair);
        if (r < 0)
                return error_set(err, -EIO, MSG(CANNOT_CREATE_CERTIFICATE, "can't create a certificate authority: %s"),
                                 gnutls_strerror(r));
        return write_pair(dir, OWN_CA, &ca->pair, err);
}

static void add_name(StrList *names, const char *name)
{
        if (!(names->n >= NAMES_MAX || strlist_has(names, name)))
                strlist_append(names, name);
}

/*
 * Adds the machine's current names and addresses to the names for a new certificate. A later change of them does not
 * cause a new certificate, because they change often, and clients may have pinned the certificate's fingerprint.
 */
static void add_machine_names(StrList *names)
{
        char text[HOSTNAME_SIZE];
        struct ifaddrs *all;

        add_name(names, "localhost");

        hostname_get_full(text);
        if (strchr(text, '.'))
                add_name(names, text);
        if (getifaddrs(&all) < 0)
                return;
        for (const struct ifaddrs *a = all; a; a = a->ifa_next)
                if (a->ifa_addr &&
                    getnameinfo(a->ifa_addr, sizeof(struct sockaddr_in6), text, sizeof(text), NULL, 0,
                                NI_NUMERICHOST) == 0 &&
                    !strchr(text, '%'))
                        add_name(names, text);
        freeifaddrs(all);
}

static int make_own(const char *dir, const X509Pair *ca, const StrList *required, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(x509_pair_deinit) X509Pair own = { 0 };
        int r;

        for (size_t i = 0; i < required->n; i++)
                add_name(&names, required->items[i]);
        add_machine_names(&names);
        r = x509_make_key(&own.key);
        if (r >= 0)
                r = x509_make_server(&own, ca, &names);
        if (r < 0)
                return error_set(err, -EIO,
                                 MSG(CANNOT_CREATE_CERTIFICATE_HTTPS, "can't create a certificate for HTTPS: %s"),
                                 gnutls_strerror(r));
        TRY(write_pair(dir, HTTPS_CA, &(X509Pair) { .cert = ca->cert }, err));
        return write_pair(dir, HTTPS_OWN, &own, err);
}

int https_files_renew(const char *dir, const char *shared, const StrList *names, struct storaged_error *err)
{
        AUTO(https_file_deinit) HttpsFile own = { 0 }, ca = { 0 };
        bool is_shared = shared && read_shared_ca(&ca, shared);
        bool is_good = https_file_read(&own, dir, HTTPS_OWN) >= 0 && x509_is_pair(&own.pair) &&
                       is_valid_for(own.pair.cert, RENEW_SEC) &&
                       (!is_shared || x509_is_signed(own.pair.cert, ca.pair.cert));

        for (size_t i = 0; is_good && i < names->n; i++)
                is_good = gnutls_x509_crt_check_hostname(own.pair.cert, names->items[i]);
        if (is_good)
                return is_shared;
        if (!is_shared)
                TRY(get_own_ca(&ca, dir, err));
        TRY(make_own(dir, &ca.pair, names, err));
        return is_shared;
}
