/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Stores Ceph keys in libvirt's secrets, because a QEMU that libvirt starts can't read our keyring files. Each Ceph
 * user has its own secret, since a running or saved guest keeps the user that it was started with. The description of a
 * secret names its user.
 */
#include "helpers/guest/libvirt/secret.h"

#include <libvirt/virterror.h>
#include <libxml/parser.h>
#include <nettle/base64.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/macro.h"
#include "base/try.h"
#include "helpers/guest/libvirt/disk-xml.h"
#include "helpers/guest/libvirt/domain.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/secret-name.h"

#define KEYRING_MAX 65536
#define KEY_MAX 256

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
        if (r < 0)
                return r;
        return -ENOKEY;
}

/* Defines the secret, or replaces the description of `old`. */
static virSecret *define_secret(virConnect *connection, virSecret *old, const char *usage, const char *user)
{
        AUTO(xmlFreeDocp)
        xmlDoc *doc = xmlReadDoc(BAD_CAST "<secret private='yes'><usage type='ceph'/></secret>", NULL, NULL, 0);
        xmlNode *root = xmlDocGetRootElement(doc);
        char uuid[VIR_UUID_STRING_BUFLEN];
        AUTO(freep) char *xml = NULL;

        if (old &&
            (virSecretGetUUIDString(old, uuid) < 0 || !xmlNewTextChild(root, NULL, BAD_CAST "uuid", BAD_CAST uuid)))
                return NULL;
        if (!xmlNewTextChild(xml_child(root, "usage"), NULL, BAD_CAST "name", BAD_CAST usage) ||
            !xmlNewTextChild(root, NULL, BAD_CAST "description", BAD_CAST user))
                return NULL;
        xml = xml_to_text(doc);
        return xml ? virSecretDefineXML(connection, xml, 0) : NULL;
}

int secret_store_ceph_key(virConnect *connection, const char *usage, const char *keyring, const char *user,
                          struct storaged_error *err)
{
        AUTO(virSecretFreep) virSecret *old = virSecretLookupByUsage(connection, VIR_SECRET_USAGE_TYPE_CEPH, usage);
        AUTO(virSecretFreep) virSecret *secret = NULL;
        uint8_t key[KEY_MAX];
        size_t len = sizeof(key);
        int r = read_key(keyring, user, key, &len);

        if (r < 0)
                return error_set(err, r, MSG(CANNOT_READ_KEY_CLIENT, "can't read the key of client.%s from %s: %s"),
                                 user, keyring, strerror(-r));
        secret = define_secret(connection, old, usage, user);
        if (!secret || virSecretSetValue(secret, key, len, 0) < 0)
                return error_set(err, -EIO, MSG(LIBVIRT_CANNOT_STORE_SECRET, "libvirt can't store the secret '%s': %s"),
                                 usage, virGetLastErrorMessage());
        return 0;
}

typedef struct Secrets {
        virSecret **items;
        size_t n;
} Secrets;

static void secrets_deinit(Secrets *secrets)
{
        for (size_t i = 0; i < secrets->n; i++)
                (void) virSecretFree(secrets->items[i]);
        free(secrets->items);
}

static int list_secrets_of(virConnect *connection, const char *storage, Secrets *ret, struct storaged_error *err)
{
        int n = virConnectListAllSecrets(connection, &ret->items, 0);

        for (int i = 0; i < n; i++) {
                virSecret *secret = ret->items[i];

                if (virSecretGetUsageType(secret) == VIR_SECRET_USAGE_TYPE_CEPH &&
                    secret_name_is_of(virSecretGetUsageID(secret), storage))
                        ret->items[ret->n++] = secret;
                else
                        (void) virSecretFree(secret);
        }
        return n < 0 ? domain_fail("list its secrets", err) : 0;
}

/*
 * Returns whether the secret holds the key of the Ceph user `user`. A secret that storaged 0.4.0 created names no user.
 * It is assigned to the user that the storage has when a later release first starts.
 */
static bool belongs_to(virSecret *secret, const char *user)
{
        AUTO(freep) char *text = virSecretGetXMLDesc(secret, 0);
        AUTO(xmlFreeDocp) xmlDoc *doc = text ? xmlReadDoc(BAD_CAST text, NULL, "UTF-8", XML_PARSE_NONET) : NULL;
        AUTO(freep) char *owner = (char *) xmlNodeGetContent(xml_child(xmlDocGetRootElement(doc), "description"));

        return doc && (!owner || str_eq(owner, user));
}

int secrets_renew(virConnect *connection, const char *storage, const char *keyring, const char *user,
                  struct storaged_error *err)
{
        AUTO(secrets_deinit) Secrets secrets = { 0 };

        TRY(list_secrets_of(connection, storage, &secrets, err));
        for (size_t i = 0; i < secrets.n; i++)
                if (belongs_to(secrets.items[i], user))
                        TRY(secret_store_ceph_key(connection, virSecretGetUsageID(secrets.items[i]), keyring, user,
                                                  err));
        return (int) secrets.n;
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
                const char *usage = xml_get(node, "usage");
                char storage[STORAGE_ID_MAX];
                AUTO(freep) char *keyring = NULL;

                if (!str_eq(xml_get(node, "type"), "ceph") || !secret_name_get_storage(usage, storage))
                        continue;
                keyring = xasprintf("%s/%s.keyring", keyrings, storage);
                TRY(secret_store_ceph_key(connection, usage, keyring, xml_get(node->parent, "username"), err));
        }
        return 0;
}

/* The first <secret> in `doc` for the same storage as `secret`; or NULL. */
static xmlNode *find_for_same_storage(xmlDoc *doc, const xmlNode *secret)
{
        char storage[STORAGE_ID_MAX];

        if (!secret_name_get_storage(xml_get(secret, "usage"), storage))
                return NULL;
        SECRET_EACH(node, doc)
        {
                if (secret_name_is_of(xml_get(node, "usage"), storage))
                        return node;
        }
        return NULL;
}

/*
 * Copies the Ceph users of the stored definition into the running guest's XML. The target of a migration can't get the
 * key of a former user, because the storage's keyring no longer has that key.
 */
int secrets_follow_definition(virDomain *domain, xmlDoc *running, struct storaged_error *err)
{
        AUTO(xmlFreeDocp) xmlDoc *stored = NULL;
        bool is_changed = false;

        SECRET_EACH(node, running)
        {
                const xmlNode *model;

                if (!stored && domain_read_xml(domain, VIR_DOMAIN_XML_INACTIVE, &stored, err) < 0)
                        return err->code;
                model = find_for_same_storage(stored, node);
                if (!model || str_eq(xml_get(model->parent, "username"), xml_get(node->parent, "username")))
                        continue;
                if (!xml_set(node, "usage", xml_get(model, "usage")) ||
                    !xml_set(node->parent, "username", xml_get(model->parent, "username")))
                        return error_oom(err);
                is_changed = true;
        }
        return is_changed;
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
                if (str_eq(xml_get(node, "usage"), virSecretGetUsageID(secret)) ||
                    str_eq(xml_get(node, "uuid"), uuid)) {
                        json_array_append(users, json_string(virDomainGetName(domain)));
                        return 0;
                }
        }
        return 0;
}

static int remove_unless_used(virConnect *connection, virSecret *secret, json_object *users, struct storaged_error *err)
{
        const size_t n_users = json_object_array_length(users);
        AUTO(freep) virDomain **domains = NULL;
        int n = virConnectListAllDomains(connection, &domains, 0);

        if (n < 0)
                return domain_fail(ACTION_MSG(TO_LIST_GUESTS, "list its guests"), err);
        for (int i = 0; i < n; i++) {
                AUTO(virDomainFreep) virDomain *domain = domains[i];

                TRY(add_if_user(domain, secret, users, err));
        }
        if (json_object_array_length(users) > n_users)
                return 0;
        return virSecretUndefine(secret) < 0 ? domain_fail("remove a secret", err) : 0;
}

int secret_remove_ours(virConnect *connection, const char *storage, json_object **ret, struct storaged_error *err)
{
        AUTO(secrets_deinit) Secrets secrets = { 0 };

        *ret = json_array();
        TRY(list_secrets_of(connection, storage, &secrets, err));
        for (size_t i = 0; i < secrets.n; i++)
                TRY(remove_unless_used(connection, secrets.items[i], *ret, err));
        return 0;
}

static int get_usage_type(const char *type)
{
        if (str_eq(type, "ceph"))
                return VIR_SECRET_USAGE_TYPE_CEPH;
        return str_eq(type, "iscsi") ? VIR_SECRET_USAGE_TYPE_ISCSI : VIR_SECRET_USAGE_TYPE_VOLUME;
}

static void add_need(json_object *needs, const char *uuid, const char *usage, const char *type)
{
        if (uuid || usage)
                json_array_append(
                        needs, JSON_OBJECT(J_STRING("uuid", uuid), J_STRING("usage", usage), J_STRING("type", type)));
}

json_object *secrets_list_needed(xmlDoc *domain)
{
        xmlNode *devices = xml_child(xmlDocGetRootElement(domain), "devices");
        json_object *needs = json_array();

        SECRET_EACH(node, domain)
        add_need(needs, xml_get(node, "uuid"), xml_get(node, "usage"), xml_get(node, "type"));
        for (xmlNode *tpm = xml_child(devices, "tpm"); tpm; tpm = xml_next(tpm->next, "tpm"))
                add_need(needs, xml_get(xml_child(xml_child(tpm, "backend"), "encryption"), "secret"), NULL, NULL);
        return needs;
}

int secrets_check(virConnect *connection, xmlDoc *domain, struct storaged_error *err)
{
        AUTO_JSON *needs = secrets_list_needed(domain);

        JSON_EACH (need, needs) {
                const char *uuid = json_get_string(need, "uuid"), *usage = json_get_string(need, "usage");
                AUTO(virSecretFreep) virSecret *secret = NULL;

                secret =
                        uuid ? virSecretLookupByUUIDString(connection, uuid)
                             : virSecretLookupByUsage(connection, get_usage_type(json_get_string(need, "type")), usage);
                if (!secret)
                        return error_set(err, -ENOKEY,
                                         MSG(LIBVIRT_HAS_NO_SECRET,
                                             "libvirt has no secret '%s': add it with virsh secret-define"),
                                         uuid ?: usage);
        }
        return 0;
}
