/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Manages libvirt's Ceph logins by calls to storaged-libvirt, which handles them in helpers/guest/libvirt/ceph.c. */
#include "modules/guest-domain/ceph-login.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fs.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/config/secret.h"
#include "core/config/traits.h"
#include "core/volume/volume.h"
#include "modules/guest/agent.h"
#include "modules/guest-domain/portable.h"
#include "modules/guest/inventory.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/secret-name.h"

#define SECRET_XML_MAX 65536
#define PROVIDE_USEC (10 * USEC_PER_SEC)

static bool has_login(const Core *c, const StorageConfig *s)
{
        return s && s->type && !s->broken && s->type->naming == STORAGED_NAMING_RBD &&
               storage_config_is_enabled_on(s, c->node);
}

static int call(Job *j, const char *op, const char *storage, json_object **ret, struct storaged_error *err)
{
        VolumeCall any = { .op = VOLUME_PATH, .storage = storage, .volname = "vm-100-disk-0" };
        AUTO_JSON *answer = NULL, *args = NULL;
        TRY(job_volume(j, &any, &answer, err));
        const char *path = json_get_string(answer, "path");

        if (!path || path_is_local(path))
                return 0;
        args = JSON_OBJECT(J_STRING("storage", storage), J_STRING("path", path));
        return job_agent(j, AGENT_LIBVIRT, op, NULL, args, ret, err);
}

int job_ceph_login_check(Job *j, const char *storage, struct storaged_error *err)
{
        const Core *c = job_get_core(j);

        return has_login(c, config_find(c->config, storage)) ? call(j, "ceph-check", storage, NULL, err) : 0;
}

static bool names_device_of(const DiskRef *ref, const char *storage)
{
        return ref->volid && volid_is_on(ref->volid, storage) && ref->path && path_is_local(ref->path);
}

int job_ceph_login_check_change(Job *j, const StorageConfig *next, struct storaged_error *err)
{
        const InventoryQuery query = { .depth = INVENTORY_VISIBLE, .storage = next->id, .trusts_configs = true };
        AUTO(inventory_deinit) Inventory guests = { 0 };
        int r;

        if (storage_maps_images(next) || !storage_maps_images(config_find(job_get_core(j)->config, next->id)))
                return 0;
        r = job_inventory(j, &query, &guests, err);
        INVENTORY_EACH (g, &guests)
                VEC_EACH (n, &g->disk_refs)
                        if (g->owner == GUEST_LIBVIRT && names_device_of(n, next->id))
                                return error_set(
                                        err, -EBUSY,
                                        MSG(NOT_START_WITHOUT_KRBD,
                                            "guest %s would not start without krbd, because its definition names %s: "
                                            "move that disk to another storage first, or use --force"),
                                        g->name ?: g->id, n->path);
        return r;
}

static int renew(Job *j, const char *storage, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO_JSON *changed = NULL;
        int r;

        TRY(job_lock(j, "libvirt-define", true, LOCK_WAIT_USEC, &lock, err));
        r = call(j, "ceph-renew", storage, &changed, err);
        JSON_EACH (name, changed)
                if (job_definition_publish(j, json_object_get_string(name), err) < 0)
                        r = err->code;
        return r;
}

static int renew_all(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        const Core *c = job_get_core(j);
        int r = 0;

        (void) data;
        for (size_t i = 0; i < c->config->n_storages; i++)
                if (has_login(c, c->config->storages[i]))
                        strlist_append(&storages, c->config->storages[i]->id);
        VEC_EACH (id, &storages)
                if (renew(j, *id, err) < 0)
                        r = err->code;
        return r;
}

static bool has_secrets(const Core *c)
{
        AUTO(strlist_deinit) StrList secrets = STRLIST_INIT;
        AUTO(freep) char *dir = xasprintf("%s/etc/libvirt/secrets", c->paths.root);

        return fs_list_dir(dir, &secrets) >= 0 && secrets.n > 0;
}

/*
 * Returns whether a libvirt secret has a value. libvirt stores the definition first, as UUID.xml, and the value later
 * in a second file.
 */
static bool has_value(const StrList *files, const char *definition)
{
        VEC_EACH (file, files)
                if (strncmp(*file, definition, strlen(definition) - strlen("xml")) == 0 && !str_skip(*file, definition))
                        return true;
        return false;
}

/*
 * Returns whether libvirt has the secret `usage`. Reads libvirt's files, so that an ordinary start does not call
 * libvirtd from within libvirt's own hook.
 */
static bool has_secret(const Core *c, const char *usage)
{
        AUTO(strlist_deinit) StrList files = STRLIST_INIT;
        AUTO(freep)
        char *dir = xasprintf("%s/etc/libvirt/secrets", c->paths.root), *name = xasprintf("<name>%s<", usage);

        if (fs_list_dir(dir, &files) < 0)
                return false;
        VEC_EACH (file, &files) {
                AUTO(freep) char *path = xasprintf("%s/%s", dir, *file), *xml = NULL;

                if (str_ends_with(*file, ".xml") && fs_read_file(path, SECRET_XML_MAX, &xml, NULL) >= 0 &&
                    strstr(xml, name))
                        return has_value(&files, *file);
        }
        return false;
}

static int provide(Job *j, const char *user, const char *usage, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO(freep) char *keyring = NULL;
        AUTO_JSON *args = NULL;
        char id[STORAGE_ID_MAX];
        const StorageConfig *s = secret_name_get_storage(usage, id) ? config_find(c->config, id) : NULL;

        if (!has_login(c, s) || has_secret(c, usage))
                return 0;
        if (secret_path(&c->paths, s->type_name, id, "keyring", &keyring) >= 0)
                args = JSON_OBJECT(J_STRING("name", usage), J_STRING("keyring", keyring), J_STRING("user", user));
        return job_libvirt_within(j, PROVIDE_USEC, "ceph-provide", args, NULL, err);
}

/*
 * Defines the Ceph secrets that `xml` names and libvirt lacks. libvirt has written the XML, so its formatting can be
 * relied on.
 */
int job_ceph_login_provide(Job *j, const char *xml, struct storaged_error *err)
{
        int r = 0;

        for (const char *at = xml; (at = strstr(at, "<auth ")); at++) {
                char user[256], usage[512];

                if (sscanf(at, "<auth username='%255[^']'> <secret type='ceph' usage='%511[^']", user, usage) == 2)
                        r = TRY(provide(j, user, usage, err));
        }
        return r;
}

int job_ceph_login_forget(Job *j, const char *storage, struct storaged_error *err)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, storage);
        AUTO_JSON *args = JSON_OBJECT(J_STRING("storage", storage)), *users = NULL;
        const bool is_rbd = s && s->type && s->type->naming == STORAGED_NAMING_RBD;
        int r;

        if (!is_rbd || !has_secrets(job_get_core(j)))
                return 0;
        r = job_agent(j, AGENT_LIBVIRT, "ceph-forget", NULL, args, &users, err);
        JSON_EACH (name, users)
                job_log(j,
                        "warning: guest %s still uses libvirt's secret storaged-%s: give it a key of its own, and "
                        "remove that secret",
                        json_object_get_string(name), storage);
        return r;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        (void) e;
        if (has_secrets(c))
                background_task_schedule(c, &ceph_login_background_task, 0);
}

const BackgroundTask ceph_login_background_task = {
        .name = "renew",
        .id = "ceph-logins",
        .wake_on = WAKE_ON_READY | WAKE_ON_CONFIG,
        .files = WATCHED_FILES("priv/ceph*"),
        .on_event = on_event,
        .run = renew_all,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
        .failure = "can't give libvirt the keys and monitors of RBD storages",
};
