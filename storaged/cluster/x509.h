/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads, compares and makes keys and certificates in memory. Negative results are GnuTLS's error codes. */
#include <stdbool.h>
#include <stddef.h>

#include <gnutls/x509.h>

#include "base/str.h"

#define X509_ID_SIZE 32u

typedef struct X509Pair {
        gnutls_x509_privkey_t key;
        gnutls_x509_crt_t cert;
} X509Pair;

void x509_pair_deinit(X509Pair *p);
/* True if the certificate belongs to the key. */
bool x509_is_pair(const X509Pair *p);

/* These two functions parse PEM. The caller frees *ret, which is untouched on failure. */
int x509_read_cert(const char *pem, gnutls_x509_crt_t *ret);
int x509_read_key(const char *pem, gnutls_x509_privkey_t *ret);
/* Identifies a public key, whatever certificate it is in. */
int x509_get_id(gnutls_x509_crt_t cert, unsigned char ret[static X509_ID_SIZE]);
int x509_get_key_id(gnutls_x509_privkey_t key, unsigned char ret[static X509_ID_SIZE]);
/* Returns whether `ca` has signed the certificate. The validity periods are ignored. */
bool x509_is_signed(gnutls_x509_crt_t cert, gnutls_x509_crt_t ca);

int x509_make_key(gnutls_x509_privkey_t *ret);
/* Makes a new authority. */
int x509_make_ca(X509Pair *ret);
/* Makes a certificate for ret->key, which must be set. Replaces an existing one. */
int x509_make_node(X509Pair *ret, const X509Pair *ca, const char *node);
/* Like x509_make_node(), but for HTTPS clients. `names` has host names and IP addresses; the first is the subject. */
int x509_make_server(X509Pair *ret, const X509Pair *ca, const StrList *names);
