/* SPDX-License-Identifier: GPL-2.0-or-later */
/* libvirt's QEMU can't read our keyrings: it gets the key from one of libvirt's secrets. */
#include "helpers/guest/libvirt/secret.h"

#include <libvirt/virterror.h>
#include <nettle/base64.h>

#include "base/fs.h"
#include "helpers/guest/libvirt/disk-xml.h"
#include "helpers/guest/libvirt/domain.h"

#define KEYRING_MAX 65536
#define KEY_MAX 256
#define ID_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

DEFINE_CLEANUP(virSecret *, virSecretFree)

static int read_key(const char *keyring, const char *user, uint8_t ret[static KEY_MAX], size_t *ret_len)
{
        AUTO(strlist_deinit) StrList lines = STRLIST_INIT;
        AUTO(freep) char *text = NULL;
        char section[KEY_MAX] = "", key[KEY_MAX];
        struct base64_decode_ctx base64;
        int r = fs_read_file(keyring, KEYRING_MAX, &text, NULL);

        if (r >= 0)
                r = strlist_split(&lines, text, "\r\n");
        base64_decode_init(&base64);
        for (size_t i = 0; r >= 0 && i < lines.n; i++)
                if (sscanf(lines.items[i], " [%255[^]]", section) != 1 && str_eq(str_skip(section, "client."), user) &&
                    sscanf(lines.items[i], " key = %255s", key) == 1)
                        return base64_decode_update(&base64, ret_len, ret, strlen(key), key) ? 0 : -EBADMSG;
        return r < 0 ? r : -ENOKEY;
}

bool secret_has_ceph_key(virConnect *connection, const char *usage)
{
        AUTO(virSecretFreep) virSecret *secret = virSecretLookupByUsage(connection, VIR_SECRET_USAGE_TYPE_CEPH, usage);

        return secret != NULL;
}

int secret_store_ceph_key(virConnect *connection, const char *usage, const char *keyring, const char *user,
                          struct storaged_error *err)
{
        AUTO(virSecretFreep) virSecret *secret = virSecretLookupByUsage(connection, VIR_SECRET_USAGE_TYPE_CEPH, usage);
        AUTO(freep) char *xml = NULL;
        uint8_t key[KEY_MAX];
        size_t len = sizeof(key);
        int r = read_key(keyring, user, key, &len);

        if (r >= 0)
                r = str_printf(&xml, "<secret private='yes'><usage type='ceph'><name>%s</name></usage></secret>",
                               usage);
        if (r < 0)
                return error_set(err, r, "can't read the key of client.%s from %s: %s", user, keyring, strerror(-r));
        if (!secret)
                secret = virSecretDefineXML(connection, xml, 0);
        if (!secret || virSecretSetValue(secret, key, len, 0) < 0)
                return error_set(err, -EIO, "libvirt can't store the secret '%s': %s", usage, virGetLastErrorMessage());
        return 0;
}

/* The next <secret> in document order, or NULL. */
static xmlNode *next_secret(xmlNode *node)
{
        while (node) {
                xmlNode *next = xmlFirstElementChild(node);

                for (; !next && node; node = node->parent)
                        next = xmlNextElementSibling(node);
                node = next;
                if (node && !node->ns && str_eq((const char *) node->name, "secret"))
                        break;
        }
        return node;
}

#define SECRET_EACH(s, doc) for (xmlNode *s = next_secret(xmlDocGetRootElement(doc)); s; s = next_secret(s))

int secrets_store_ours(virConnect *connection, xmlDoc *domain, const char *keyrings, struct storaged_error *err)
{
        SECRET_EACH(node, domain)
        {
                const char *usage = xml_get(node, "usage"), *storage = str_skip(usage ?: "", "storaged-");
                AUTO(freep) char *keyring = NULL;
                int r;

                if (!storage || !str_eq(xml_get(node, "type"), "ceph") || storage[strspn(storage, ID_CHARACTERS)])
                        continue;
                if (str_printf(&keyring, "%s/%s.keyring", keyrings, storage) < 0)
                        return -ENOMEM;
                r = secret_store_ceph_key(connection, usage, keyring, xml_get(node->parent, "username"), err);
                if (r < 0)
                        return r;
        }
        return 0;
}

static int add_if_user(virDomain *domain, virSecret *secret, json_object *users, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *doc = NULL;
        char uuid[VIR_UUID_STRING_BUFLEN] = "";
        int r = domain_read_xml(domain, VIR_DOMAIN_XML_INACTIVE, &doc, err);

        if (r < 0)
                return r == -ESRCH ? 0 : r;
        (void) virSecretGetUUIDString(secret, uuid);
        SECRET_EACH(node, doc)
        {
                if (str_eq(xml_get(node, "usage"), virSecretGetUsageID(secret)) || str_eq(xml_get(node, "uuid"), uuid))
                        return json_push(users, json_object_new_string(virDomainGetName(domain)));
        }
        return 0;
}

int secret_remove_ours(virConnect *connection, const char *storage, json_object **ret, struct storaged_error *err)
{
        AUTO(virSecretFreep) virSecret *secret = NULL;
        AUTO(freep) virDomain **domains = NULL;
        AUTO(freep) char *usage = NULL;
        int n, r = 0;

        *ret = json_object_new_array();
        if (!*ret || str_printf(&usage, "storaged-%s", storage) < 0)
                return -ENOMEM;
        secret = virSecretLookupByUsage(connection, VIR_SECRET_USAGE_TYPE_CEPH, usage);
        if (!secret)
                return virGetLastErrorCode() == VIR_ERR_NO_SECRET ? 0 : domain_fail("remove a secret", err);
        n = virConnectListAllDomains(connection, &domains, 0);
        if (n < 0)
                return domain_fail("list its guests", err);
        for (int i = 0; i < n; i++) {
                AUTO(virDomainFreep) virDomain *domain = domains[i];

                r = r < 0 ? r : add_if_user(domain, secret, *ret, err);
        }
        if (r < 0 || json_object_array_length(*ret) > 0)
                return r;
        return virSecretUndefine(secret) < 0 ? domain_fail("remove a secret", err) : 0;
}

int secrets_check(virConnect *connection, xmlDoc *domain, struct storaged_error *err)
{
        SECRET_EACH(node, domain)
        {
                const char *uuid = xml_get(node, "uuid"), *usage = xml_get(node, "usage"),
                           *type = xml_get(node, "type");
                AUTO(virSecretFreep) virSecret *secret = NULL;
                int kind = str_eq(type, "ceph")    ? VIR_SECRET_USAGE_TYPE_CEPH
                           : str_eq(type, "iscsi") ? VIR_SECRET_USAGE_TYPE_ISCSI
                                                   : VIR_SECRET_USAGE_TYPE_VOLUME;

                if (!uuid && !usage)
                        continue;
                secret = uuid ? virSecretLookupByUUIDString(connection, uuid)
                              : virSecretLookupByUsage(connection, kind, usage);
                if (!secret)
                        return error_set(err, -ENOKEY, "libvirt has no secret '%s': add it with virsh secret-define",
                                         uuid ?: usage);
        }
        return 0;
}
