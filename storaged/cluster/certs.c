/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The files with the certificates.
 *
 * A new authority is made when there are files of a node that is no longer a member.
 *
 * Release 0.1.0 kept the keys of all nodes in the shared directory (nodes/<node>.key), so every node that was ever a
 * member has a copy. A node that finds its key there makes a new one, and removes the file.
 *
 * Keys are written before their certificates, so every certificate has its key.
 *
 * A machine cloned from another node's disk has that node's key. One of the two makes a new key: otherwise each could
 * impersonate the other, even after its removal.
 */
#include "cluster/certs.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/message.h"
#include "cluster/file-cache.h"
#include "cluster/x509.h"

#define PEM_MAX (64u << 10)
#define DAY_SEC (24 * 60 * 60)
#define RENEW_DAYS 30 /* before they expire */

typedef struct Files {
        char *nodes, *ca_key, *ca, *cert;
        char *shared_key;      /* where release 0.1.0 kept this node's key */
        char *next_key, *both; /* while this node changes its key: the new one; the ids of the old and the new one */
} Files;

/* Which nodes have files. */
typedef struct Survey {
        StrList left;  /* files of nodes that are no longer members */
        StrList certs; /* certificates of the other members */
} Survey;

static int tls_error(int r, const char *what, struct storaged_error *err)
{
        return error_set(err, -EIO, "%s: %s", what, gnutls_strerror(r));
}

static void wipe_free(char **text)
{
        if (*text)
                explicit_bzero(*text, strlen(*text));
        free(*text);
}

Certs *certs_free(Certs *c)
{
        if (!c)
                return NULL;
        free(c->ca);
        free(c->cert);
        free(c->published);
        wipe_free(&c->key);
        free(c);
        return NULL;
}

/* --- files */

static void files_deinit(Files *f)
{
        free(f->nodes);
        free(f->ca_key);
        free(f->ca);
        free(f->cert);
        free(f->shared_key);
        free(f->next_key);
        free(f->both);
}

static int files_init(Files *f, const CertsPlace *p, struct storaged_error *err)
{
        if (str_printf(&f->nodes, "%s/nodes", p->dir) < 0 || str_printf(&f->ca_key, "%s/ca.key", p->dir) < 0 ||
            str_printf(&f->ca, "%s/ca.crt", p->dir) < 0 || str_printf(&f->cert, "%s/%s.crt", f->nodes, p->node) < 0 ||
            str_printf(&f->next_key, "%s.new", p->key) < 0 ||
            str_printf(&f->both, "%s/%s.keys", f->nodes, p->node) < 0 ||
            str_printf(&f->shared_key, "%s/%s.key", f->nodes, p->node) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return 0;
}

/* CERTS_E_MISSING if the file does not exist. */
static int read_pem(const char *path, char **ret, struct storaged_error *err)
{
        int r = fs_read_file(path, PEM_MAX, ret, NULL);

        if (r == -ENOENT)
                return CERTS_E_MISSING;
        return r < 0 ? error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), path, fs_strerror(r)) : 0;
}

static int write_pem(const char *path, gnutls_datum_t *pem, const Fence *fence, struct storaged_error *err)
{
        int r = fs_write_fenced(path, pem->data, pem->size, 0600, fence);

        explicit_bzero(pem->data, pem->size);
        gnutls_free(pem->data);
        return r < 0 ? error_set(err, r, MSG(CANNOT_WRITE, "can't write %s: %s"), path, fs_strerror(r)) : 0;
}

static int write_key(const char *path, gnutls_x509_privkey_t key, const Fence *fence, struct storaged_error *err)
{
        gnutls_datum_t pem = { 0 };
        int r = gnutls_x509_privkey_export2(key, GNUTLS_X509_FMT_PEM, &pem);

        return r < 0 ? tls_error(r, path, err) : write_pem(path, &pem, fence, err);
}

static int write_cert(const char *path, gnutls_x509_crt_t cert, const Fence *fence, struct storaged_error *err)
{
        gnutls_datum_t pem = { 0 };
        int r = gnutls_x509_crt_export2(cert, GNUTLS_X509_FMT_PEM, &pem);

        return r < 0 ? tls_error(r, path, err) : write_pem(path, &pem, fence, err);
}

/* Reads a key and its certificate. What is missing or can't be parsed stays NULL. Negative: a file can't be read. */
static int read_pair(const char *key_path, const char *cert_path, X509Pair *ret, struct storaged_error *err)
{
        AUTO(wipe_free) char *key = NULL;
        AUTO(freep) char *cert = NULL;
        int r = read_pem(cert_path, &cert, err);

        if (r >= 0)
                r = read_pem(key_path, &key, err);
        if (r < 0)
                return r;
        if (cert)
                (void) x509_read_cert(cert, &ret->cert);
        if (key)
                (void) x509_read_key(key, &ret->key);
        return 0;
}

/* --- what there is to do */

static void survey_deinit(Survey *s)
{
        strlist_deinit(&s->left);
        strlist_deinit(&s->certs);
}

static int survey_add(Survey *s, const Files *f, const CertsPlace *p, const char *name)
{
        bool is_key = str_ends_with(name, ".key");
        AUTO(freep) char *node = NULL, *path = NULL;

        if (!is_key && !str_ends_with(name, ".crt"))
                return 0; /* a temporary file */
        node = strndup(name, strlen(name) - 4);
        if (!node || str_printf(&path, "%s/%s", f->nodes, name) < 0)
                return -ENOMEM;
        if (str_eq(node, p->node))
                return 0;
        if (p->members && !strlist_has(p->members, node))
                return strlist_adds(&s->left, path);
        return is_key ? 0 : strlist_adds(&s->certs, path);
}

static int survey(Survey *s, const Files *f, const CertsPlace *p, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int r = fs_list_dir(f->nodes, &names);

        if (r == -ENOENT)
                return 0;
        for (size_t i = 0; r >= 0 && i < names.n; i++)
                r = survey_add(s, f, p, names.items[i]);
        return r < 0 ? error_set(err, r, MSG(CANT_READ_DIRECTORY, "can't read the directory %s: %s"), f->nodes,
                                 fs_strerror(r))
                     : 0;
}

/* True if another member has published the same key. A certificate that can't be read is that member's problem. */
static bool key_is_shared(const Survey *s, gnutls_x509_privkey_t key)
{
        bool is_same = false;

        for (size_t i = 0; !is_same && i < s->certs.n; i++) {
                AUTO(freep) char *pem = NULL;
                X509Pair other = { .key = key };

                if (fs_read_file(s->certs.items[i], PEM_MAX, &pem, NULL) < 0 || x509_read_cert(pem, &other.cert) < 0)
                        continue;
                is_same = x509_is_pair(&other);
                gnutls_x509_crt_deinit(other.cert);
        }
        return is_same;
}

/* Finds out whether certs_make() would change usable certificates. */
static int look_for_work(Certs *c, const Files *f, const CertsPlace *p, const X509Pair *own, struct storaged_error *err)
{
        AUTO(x509_pair_deinit) X509Pair ca = { 0 };
        AUTO(survey_deinit) Survey s = { 0 };
        int r = survey(&s, f, p, err);

        if (r >= 0)
                r = read_pair(f->ca_key, f->ca, &ca, err);
        if (r >= 0)
                r = fs_exists(f->shared_key);
        if (r < 0)
                return r;
        c->is_due = r > 0 || key_is_shared(&s, own->key) || s.left.n > 0 || !x509_is_pair(&ca) ||
                    !x509_is_signed(own->cert, ca.cert) ||
                    gnutls_x509_crt_get_expiration_time(own->cert) < time(NULL) + RENEW_DAYS * DAY_SEC;
        return 0;
}

/* 0, CERTS_E_MISSING if there is no key that belongs to the certificate, or negative. */
static int take_key(Certs *c, const char *path, X509Pair *own, struct storaged_error *err)
{
        AUTO(wipe_free) char *key = NULL;
        int r = read_pem(path, &key, err);

        if (r != 0)
                return r;
        if (own->key)
                gnutls_x509_privkey_deinit(own->key);
        own->key = NULL;
        if (x509_read_key(key, &own->key) < 0 || !x509_is_pair(own))
                return CERTS_E_MISSING;
        c->key = TAKE(key);
        return 0;
}

int certs_load(Certs **ret, const CertsPlace *p, struct storaged_error *err)
{
        AUTO(x509_pair_deinit) X509Pair own = { 0 };
        AUTO(files_deinit) Files f = { 0 };
        AUTO(certs_freep) Certs *c = calloc(1, sizeof(*c));
        int r = c ? files_init(&f, p, err) : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));

        if (r == 0) {
                /* Looks before it reads, so that a change in between is noticed. */
                c->published = strdup(f.cert);
                r = c->published ? fs_look(f.cert, &c->seen) : -ENOMEM;
                if (r < 0)
                        return error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), f.cert, fs_strerror(r));
        }
        if (r == 0)
                r = read_pem(f.ca, &c->ca, err);
        if (r == 0)
                r = read_pem(f.cert, &c->cert, err);
        if (r == 0 && x509_read_cert(c->cert, &own.cert) < 0)
                r = CERTS_E_MISSING;
        if (r != 0)
                return r;
        r = take_key(c, p->key, &own, err);
        if (r == 0)
                r = look_for_work(c, &f, p, &own, err);
        if (r == 0)
                *ret = TAKE(c);
        return r;
}

bool certs_are_published(const Certs *c)
{
        FsSeen now;

        return file_cache_glance(c->published, &now) < 0 || memcmp(&now, &c->seen, sizeof(now)) == 0;
}

int certs_get_end(const Certs *c, int64_t *ret)
{
        gnutls_x509_crt_t cert = NULL;

        if (x509_read_cert(c->cert, &cert) < 0)
                return -EBADMSG;
        *ret = (int64_t) gnutls_x509_crt_get_expiration_time(cert);
        gnutls_x509_crt_deinit(cert);
        return 0;
}

/* --- doing it */

/* 0: uses the existing authority; CERTS_E_NEW_CA: made a new one. */
static int get_ca(X509Pair *ca, const Files *f, bool is_over, const Fence *fence, struct storaged_error *err)
{
        int r = read_pair(f->ca_key, f->ca, ca, err);

        if (r < 0 || (!is_over && x509_is_pair(ca)))
                return r;
        r = x509_make_ca(ca);
        if (r < 0)
                return tls_error(r, "can't create the cluster's certificate authority", err);
        r = write_key(f->ca_key, ca->key, fence, err);
        if (r >= 0)
                r = write_cert(f->ca, ca->cert, fence, err);
        return r < 0 ? r : CERTS_E_NEW_CA;
}

/* The key first, because the certificate announces it to the others. */
static int make_own(X509Pair *own, const X509Pair *ca, const Files *f, const CertsPlace *p, const Fence *fence,
                    struct storaged_error *err)
{
        int r;

        if (!own->key) {
                r = x509_make_key(&own->key);
                if (r < 0)
                        return tls_error(r, "can't create this node's key", err);
                r = write_key(p->key, own->key, FENCE_NONE, err);
                if (r < 0)
                        return r;
        }
        r = x509_make_node(own, ca, p->node);
        return r < 0 ? tls_error(r, "can't create this node's certificate", err)
                     : write_cert(f->cert, own->cert, fence, err);
}

static int remove_file(const char *path, const Fence *fence, struct storaged_error *err)
{
        int r = fs_unlink_fenced(path, fence);

        return r < 0 ? error_set(err, r, MSG(CANNOT_REMOVE, "can't remove %s: %s"), path, fs_strerror(r)) : 0;
}

int certs_make(const CertsPlace *p, const Fence *fence, struct storaged_error *err)
{
        AUTO(x509_pair_deinit) X509Pair ca = { 0 }, own = { 0 };
        AUTO(survey_deinit) Survey s = { 0 };
        AUTO(files_deinit) Files f = { 0 };
        int r = files_init(&f, p, err), answer;

        if (r < 0)
                return r;
        r = fs_mkdir_p(f.nodes, 0700);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_CREATE_DIRECTORY, "can't create the directory %s: %s"), f.nodes,
                                 fs_strerror(r));
        r = survey(&s, &f, p, err);
        if (r >= 0)
                r = read_pair(p->key, f.cert, &own, err);
        if (r >= 0 && own.key && key_is_shared(&s, own.key)) {
                gnutls_x509_privkey_deinit(own.key);
                own.key = NULL;
        }
        if (r < 0)
                return r;
        r = answer = get_ca(&ca, &f, s.left.n > 0, fence, err);
        if (r >= 0)
                r = make_own(&own, &ca, &f, p, fence, err);
        if (r >= 0)
                r = remove_file(f.shared_key, fence, err);
        for (size_t i = 0; r >= 0 && i < s.left.n; i++)
                r = remove_file(s.left.items[i], fence, err);
        return r < 0 ? r : answer;
}

/* --- replacing them on request */

int certs_replace_authority(const CertsPlace *p, const Fence *fence, struct storaged_error *err)
{
        AUTO(files_deinit) Files f = { 0 };
        int r = files_init(&f, p, err);

        if (r >= 0)
                r = remove_file(f.ca_key, fence, err);
        return r < 0 ? r : certs_make(p, fence, err);
}

int certs_announce_key(const CertsPlace *p, const Fence *fence, struct storaged_error *err)
{
        AUTO(x509_pair_deinit) X509Pair own = { 0 }, next = { 0 };
        AUTO(files_deinit) Files f = { 0 };
        unsigned char ids[2][X509_ID_SIZE] = { 0 };
        int r = files_init(&f, p, err);

        if (r >= 0)
                r = read_pair(p->key, f.cert, &own, err);
        if (r < 0)
                return r;
        r = x509_make_key(&next.key);
        if (r >= 0)
                r = x509_get_key_id(next.key, ids[0]);
        if (r >= 0 && own.key)
                r = x509_get_key_id(own.key, ids[1]);
        if (r < 0)
                return tls_error(r, "can't create this node's key", err);
        r = fs_mkdir_p(f.nodes, 0700);
        if (r >= 0)
                r = fs_write_fenced(f.both, ids, sizeof(ids), 0600, fence);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_WRITE, "can't write %s: %s"), f.both, fs_strerror(r));
        return write_key(f.next_key, next.key, FENCE_NONE, err);
}

int certs_switch_key(const CertsPlace *p, const Fence *fence, struct storaged_error *err)
{
        AUTO(files_deinit) Files f = { 0 };
        int r = files_init(&f, p, err);

        if (r < 0)
                return r;
        r = rename(f.next_key, p->key) < 0 ? -errno : fs_fsync_dir_of(p->key);
        return r < 0 ? error_set(err, r, MSG(CANNOT_REPLACE, "can't replace %s: %s"), p->key, strerror(-r))
                     : certs_make(p, fence, err);
}

int certs_retire_key(const CertsPlace *p, const Fence *fence, struct storaged_error *err)
{
        AUTO(files_deinit) Files f = { 0 };
        int r = files_init(&f, p, err);

        return r < 0 ? r : remove_file(f.both, fence, err);
}
