/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps libvirt's Ceph logins up to date. A guest's definition has copies of the storage's monitor addresses and user
 * name, and a libvirt secret has a copy of the storage's key.
 */
#include "helpers/guest/libvirt/ceph.h"

#include <sys/stat.h>

#include "base/try.h"
#include "helpers/guest/libvirt/fit.h"
#include "helpers/guest/libvirt/secret.h"
#include "wire/json-literal.h"
#include "wire/qemu-args.h"
#include "wire/secret-name.h"

static bool is_readable(const char *path, uint64_t uid, uint64_t gid)
{
        struct stat st;

        if (uid == 0)
                return true;
        if (stat(path, &st) < 0)
                return false;
        if (st.st_uid == uid)
                return st.st_mode & S_IRUSR;
        return st.st_mode & (st.st_gid == gid ? S_IRGRP : S_IROTH);
}

int ceph_check_storage(virConnect *connection, json_object *args, struct storaged_error *err)
{
        AUTO_JSON *file = NULL, *qemu = json_empty_object();
        TRY(qemu_file_parse(json_get_string(args, "path"), &file));
        json_object *options = json_get(file, "options");
        const char *id = json_get_string(args, "storage"), *name = json_get_string(file, "path") ?: "";
        const char *conf = json_get_string(options, "conf"), *user = json_get_string(options, "id");
        const bool has_own_login = json_get(options, "keyring") || json_get(options, "mon_host");
        uint64_t uid;

        TRY(fit_add_qemu_user(connection, qemu, err));
        uid = json_get_uint(qemu, "uid", 0);
        if (strchr(name, '/') != strrchr(name, '/'))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(LIBVIRT_CAN_OPEN_IMAGES_NAMESPACE,
                                     "libvirt can open images in the namespace of storage '%s' only with --krbd 1"),
                                 id);
        if (conf && !is_readable(conf, uid, json_get_uint(qemu, "gid", 0)))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(LIBVIRT_QEMU_MAY_NOT_READ, "libvirt's QEMU may not read %s, so storage '%s' needs "
                                                                "--monhost and --keyring instead of that file"),
                                 conf, id);
        if (json_get(options, "keyfile"))
                return error_set(
                        err, -EOPNOTSUPP,
                        MSG(STORAGE_HAS_BARE_KEY,
                            "storage '%s' has a bare key: pass %s as --keyring, which converts it for libvirt"),
                        id, json_get_string(options, "keyfile"));
        /*
         * Check for a login that can't work without a key of the storage's own. libvirt passes a Ceph user to QEMU only
         * together with a secret, and without a secret QEMU looks for the key of client.admin.
         */
        if (!has_own_login && (uid != 0 || !str_eq(user, "admin")))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(LIBVIRT_GETS_KEY_CLIENT, "libvirt gets the key of client.%s only if storage '%s' "
                                                              "has a --keyring of its own (without cephx: --monhost)"),
                                 user, id);
        return 0;
}

static void describe_login(const xmlNode *source, const xmlNode *auth, StrBuf *to)
{
        strbuf_adds(to, xml_get(auth, "username") ?: "");
        for (xmlNode *host = xml_child(source, "host"); host; host = xml_next(host->next, "host"))
                strbuf_addf(to, " %s:%s", xml_get(host, "name") ?: "", xml_get(host, "port") ?: "");
}

/* The current settings for logging in to a storage's Ceph cluster. */
typedef struct Login {
        const char *storage, *user, *secret;
        const char *monitors; /* the addresses of Ceph's monitors, or NULL */
} Login;

/* Writes the current login into a <disk> or <backingStore>. Returns 1 if the element has changed. */
static int renew_disk(xmlNode *disk, const Login *login)
{
        AUTO(strbuf_deinit) StrBuf before = STRBUF_INIT, after = STRBUF_INIT;
        xmlNode *source = xml_child(disk, "source"), *source_auth = xml_child(source, "auth");
        xmlNode *auth = source_auth ?: xml_child(disk, "auth");
        xmlNode *secret = xml_child(auth, "secret");

        if (!source || !secret_name_is_of(xml_get(secret, "usage"), login->storage))
                return 0;
        describe_login(source, auth, &before);
        if (!str_eq(xml_get(auth, "username"), login->user) &&
            (!xml_set(auth, "username", login->user) || !xml_set(secret, "usage", login->secret)))
                return -ENOMEM;
        if (login->monitors && disk_xml_set_monitors(source, login->monitors) < 0)
                return -ENOMEM;
        describe_login(source, auth, &after);
        TRY(strbuf_error(&before));
        TRY(strbuf_error(&after));
        return !str_eq(before.data, after.data);
}

static int renew_domain(virDomain *domain, const Login *login, json_object *changed, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        int r = domain_read_xml(domain, VIR_DOMAIN_XML_INACTIVE | VIR_DOMAIN_XML_SECURE, &doc, err);
        bool is_changed = false;

        DISK_EACH (disk, doc)
                for (xmlNode *layer = disk; r >= 0 && layer; layer = xml_child(layer, "backingStore")) {
                        r = renew_disk(layer, login);
                        is_changed |= r > 0;
                }
        if (r < 0 || !is_changed)
                return r == -ESRCH ? 0 : r;
        TRY(domain_store(virDomainGetConnect(domain), doc, err));
        json_array_append(changed, json_string(virDomainGetName(domain)));
        return 0;
}

int ceph_renew_storage(virConnect *connection, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) virDomain **domains = NULL;
        AUTO(freep) char *usage = NULL;
        AUTO_JSON *file = NULL;
        int n, r = qemu_file_parse(json_get_string(args, "path"), &file);
        json_object *options = json_get(file, "options");
        const char *keyring = json_get_string(options, "keyring");
        Login login = { json_get_string(args, "storage"), json_get_string(options, "id"),
                        .monitors = json_get_string(options, "mon_host") };

        *ret = json_array();
        if (r < 0 || !keyring)
                return r;
        r = secrets_renew(connection, login.storage, keyring, login.user, err);
        if (r <= 0)
                return r;
        login.secret = usage = secret_name_make(login.storage, login.user);
        r = TRY(usage ? secret_store_ceph_key(connection, usage, keyring, login.user, err) : -ENOMEM);
        n = virConnectListAllDomains(connection, &domains, VIR_CONNECT_LIST_DOMAINS_PERSISTENT);
        for (int i = 0; i < n; i++) {
                AUTO(virDomainFreep) virDomain *domain = domains[i];
                int result = renew_domain(domain, &login, *ret, err);

                if (result < 0)
                        r = result;
        }
        return n < 0 ? domain_fail(ACTION_MSG(TO_LIST_GUESTS, "list its guests"), err) : r;
}

int ceph_provide_secret(virConnect *connection, json_object *args, struct storaged_error *err)
{
        return secret_store_ceph_key(connection, json_get_string(args, "name"), json_get_string(args, "keyring"),
                                     json_get_string(args, "user"), err);
}
