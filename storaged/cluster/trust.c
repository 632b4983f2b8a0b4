/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Verifies the TLS certificates of other nodes.
 *
 * A node is recognised by its public key, which must match nodes/<node>.crt in the cluster file system. Only members
 * can write there. A removed node still has the certificate authority's key, and so can sign a certificate in another
 * node's name. But it can't impersonate that node, because it lacks that node's private key.
 *
 * Each check rereads the files that have changed. If the cluster file system does not answer, we use the last content,
 * because it may be restarting. We do the same if a member's file is missing, because the member creates the file again
 * (core/nodes/links.c).
 */
#include "cluster/trust.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/try.h"
#include "base/vec.h"
#include "cluster/certs.h"
#include "cluster/file-cache.h"
#include "cluster/x509.h"

#define PEM_MAX (64u << 10)

/* What nodes/<node>.crt contained when it was last read. */
typedef struct Known {
        char node[CERTS_NODE_MAX];
        FsSeen seen; /* the file's status; zeroed if the file never existed */
        unsigned char id[X509_ID_SIZE];
} Known;

struct Trust {
        char *dir;
        VEC(Known) known; /* members and former members */
};

int trust_new(Trust **ret, const char *dir)
{
        AUTO(trust_freep) Trust *t = xcalloc(1, sizeof(*t));

        t->dir = xstrdup(dir);
        *ret = TAKE(t);
        return 0;
}

Trust *trust_free(Trust *t)
{
        if (!t)
                return NULL;
        VEC_DEINIT(&t->known);
        free(t->dir);
        free(t);
        return NULL;
}

/* --- reading the certificate that the TLS peer presents */

static int get_cert(gnutls_session_t session, gnutls_x509_crt_t *ret)
{
        const gnutls_datum_t *chain;
        gnutls_x509_crt_t cert = NULL;
        unsigned n = 0;

        if (gnutls_certificate_type_get(session) != GNUTLS_CRT_X509)
                return -EACCES;
        chain = gnutls_certificate_get_peers(session, &n);
        if (!chain || n < 1 || gnutls_x509_crt_init(&cert) < 0)
                return -EACCES;
        if (gnutls_x509_crt_import(cert, &chain[0], GNUTLS_X509_FMT_DER) < 0) {
                gnutls_x509_crt_deinit(cert);
                return -EACCES;
        }
        *ret = cert;
        return 0;
}

static int get_name(gnutls_x509_crt_t cert, char *ret, size_t size)
{
        char name[CERTS_NODE_MAX] = "";
        size_t len = sizeof(name);

        if (gnutls_x509_crt_get_dn_by_oid(cert, GNUTLS_OID_X520_COMMON_NAME, 0, 0, name, &len) < 0)
                return -EACCES;
        if (len >= size || len == 0 || strlen(name) != len)
                return -EACCES;
        (void) memcpy(ret, name, len + 1);
        return 0;
}

int trust_get_name(gnutls_session_t session, char *ret, size_t size)
{
        gnutls_x509_crt_t cert = NULL;
        int r;

        TRY(get_cert(session, &cert));
        r = get_name(cert, ret, size);
        gnutls_x509_crt_deinit(cert);
        return r;
}

/* --- comparing the peer's key with the nodes' certificates in the cluster file system */

/* Reads the key id of a certificate file. The id is zeroed if the certificate can't be parsed. */
static int read_id(const char *path, unsigned char ret[static X509_ID_SIZE])
{
        AUTO(freep) char *pem = NULL;
        gnutls_x509_crt_t cert = NULL;

        TRY(fs_read_file(path, PEM_MAX, &pem, NULL));
        (void) memset(ret, 0, X509_ID_SIZE);
        if (x509_read_cert(pem, &cert) < 0)
                return 0;
        if (x509_get_id(cert, ret) < 0)
                (void) memset(ret, 0, X509_ID_SIZE);
        gnutls_x509_crt_deinit(cert);
        return 0;
}

static Known *find(Trust *t, const char *node)
{
        Known k = { 0 };

        for (size_t i = 0; i < t->known.n; i++)
                if (str_eq(t->known.items[i].node, node))
                        return &t->known.items[i];
        if (strlen(node) >= sizeof(k.node))
                return NULL;
        (void) memcpy(k.node, node, strlen(node) + 1);
        VEC_APPEND(&t->known, k);
        return &t->known.items[t->known.n - 1];
}

void trust_keep(Trust *t, const StrList *nodes)
{
        size_t n = 0;

        for (size_t i = 0; i < t->known.n; i++)
                if (strlist_has(nodes, t->known.items[i].node))
                        t->known.items[n++] = t->known.items[i];
        t->known.n = n;
}

static bool has_key_of(Trust *t, gnutls_x509_crt_t cert, const char *node)
{
        static const unsigned char none[X509_ID_SIZE];
        unsigned char shown[X509_ID_SIZE], next[X509_ID_SIZE];
        AUTO(freep) char *path = NULL;
        Known *k = find(t, node);
        FsSeen now;
        bool has_changed;
        int r;

        if (!k || x509_get_id(cert, shown) < 0)
                return false;
        path = xasprintf("%s/nodes/%s.crt", t->dir, node);
        /* An unknown key may be new, so in that case bypass the cache and wait for the file system. */
        r = memcmp(k->id, shown, sizeof(shown)) != 0 ? fs_look(path, &now) : file_cache_glance(path, &now);
        has_changed = r == 0 && now.inode != 0 && memcmp(&now, &k->seen, sizeof(now)) != 0;
        if (has_changed && read_id(path, next) == 0) {
                k->seen = now;
                (void) memcpy(k->id, next, sizeof(next));
        }
        return memcmp(k->id, none, sizeof(none)) != 0 && memcmp(k->id, shown, sizeof(shown)) == 0;
}

/* Returns whether the key is in nodes/<node>.keys, which has the old and the new id while a node changes its key. */
static bool has_announced_key(const Trust *t, gnutls_x509_crt_t cert, const char *node)
{
        AUTO(freep) char *path = xasprintf("%s/nodes/%s.keys", t->dir, node), *ids = NULL;
        unsigned char shown[X509_ID_SIZE];
        size_t len = 0;

        if (x509_get_id(cert, shown) < 0 || fs_read_file(path, PEM_MAX, &ids, &len) < 0 || len != 2 * sizeof(shown))
                return false;
        return memcmp(ids, shown, sizeof(shown)) == 0 || memcmp(ids + sizeof(shown), shown, sizeof(shown)) == 0;
}

static bool is_certificate_of(Trust *t, gnutls_x509_crt_t cert, const char *node, const char *purpose)
{
        if (!gnutls_x509_crt_check_key_purpose(cert, purpose, 0))
                return false;
        return has_key_of(t, cert, node) || has_announced_key(t, cert, node);
}

int trust_check(Trust *t, gnutls_session_t session, const char *node, enum trust_role role)
{
        const char *purpose = role == TRUST_CLIENT ? GNUTLS_KP_TLS_WWW_CLIENT : GNUTLS_KP_TLS_WWW_SERVER;
        gnutls_x509_crt_t cert = NULL;
        char name[CERTS_NODE_MAX];
        int r;

        TRY(get_cert(session, &cert));
        r = get_name(cert, name, sizeof(name));
        if (r == 0 && (!str_eq(name, node) || !is_certificate_of(t, cert, node, purpose)))
                r = -EACCES;
        gnutls_x509_crt_deinit(cert);
        return r;
}
