/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/san/multipath/multipath-pve.h"

#include "base/alloc.h"
#include "base/fs.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/config/pve-features.h"
#include "modules/san/lun/lun-storages.h"
#include "modules/san/multipath/multipath-config.h"
#include "wire/json-rows.h"

typedef struct FileCall {
        const char *name;
        char *bytes;      /* the content that was read */
        const char *text; /* the content to write */
        size_t len;
        Fence fence;
} FileCall;

/* --- finding the nodes on which Proxmox VE manages multipath */

/* Whether there is another member on which Proxmox VE manages multipath (`is_able`), or on which it does not. */
static bool has_other_node(const Core *c, bool is_able)
{
        MEMBER_EACH (m, c->members)
                if (!m->is_local &&
                    json_get_bool(json_get(c->node_records, m->name), PVE_MULTIPATH_ABILITY, false) == is_able)
                        return true;
        return false;
}

bool multipath_pve_is_anywhere(const Core *c)
{
        return pve_manages_multipath(c) || has_other_node(c, true);
}

bool multipath_pve_is_everywhere(const Core *c)
{
        return pve_manages_multipath(c) && membership_is_settled(c->members) && !has_other_node(c, false);
}

/* --- reading and writing the cluster's multipath files */

static int read_file(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        FileCall *call = data;
        int r;

        path = xasprintf("%s/%s", c->paths.cluster, call->name);
        r = fs_read_file(path, MULTIPATH_CONFIG_MAX, &call->bytes, &call->len);
        if (r == -ENOENT) {
                call->bytes = xstrdup("");
                return call->bytes ? 0 : error_oom(err);
        }
        return r < 0 ? error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), path, fs_strerror(r)) : 0;
}

int job_multipath_read(Job *j, const char *name, char **ret, size_t *ret_len, struct storaged_error *err)
{
        FileCall call = { .name = name };
        int r = job_in_io_thread(j, read_file, &call, err);

        if (r < 0) {
                free(call.bytes);
                return r;
        }
        *ret = call.bytes;
        *ret_len = call.len;
        return 0;
}

int job_multipath_read_entries(Job *j, const char *name, const StrList *old_luns, MultipathEntries *ret,
                               struct storaged_error *err)
{
        AUTO(freep) char *bytes = NULL;
        size_t len = 0;
        int r;

        TRY(job_multipath_read(j, name, &bytes, &len, err));
        r = multipath_entries_parse(ret, bytes, len, old_luns);
        return r < 0 ? error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), name,
                                 r == -EINVAL ? MSG(IS_NOT_TEXT_FILE, "not a text file") : strerror(-r))
                     : 0;
}

static int write_file(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        const FileCall *call = data;
        int r;

        path = xasprintf("%s/%s", c->paths.cluster, call->name);
        r = fs_write_fenced(path, call->text, call->len, 0640, &call->fence);
        return r < 0 ? error_set(err, r, MSG(CANNOT_CHANGE, "can't change %s: %s"), path, fs_strerror(r)) : 0;
}

int job_multipath_write(Job *j, const char *name, const char *text, size_t len, const ClusterLock *lock,
                        struct storaged_error *err)
{
        FileCall call = { .name = name, .text = text, .len = len };
        int r = cluster_lock_prove(lock, &call.fence, err);

        if (r >= 0)
                r = job_in_io_thread(j, write_file, &call, err);
        fence_deinit(&call.fence);
        return r;
}

/* --- coordinating changes of a LUN with Proxmox VE */

/* The lock is taken on every version of Proxmox VE, because another node may already run a version that uses it. */
int job_lock_lun_with_pve(Job *j, const char *wwid, ClusterLock **ret, struct storaged_error *err)
{
        AUTO(freep) char *name = NULL;

        if (!pve_is_host(job_get_core(j)) && !pve_manages_multipath(job_get_core(j)))
                return 0;
        name = xasprintf("domain-san-%s", wwid);
        cluster_lock_fit_name(name);
        return job_lock(j, name, false, LOCK_WAIT_EXPIRY_USEC, ret, err);
}

const StorageConfig *multipath_find_mapping_storage(const Config *config, json_object *view, const char *node)
{
        for (size_t i = 0; i < config->n_storages; i++) {
                const StorageConfig *s = config->storages[i];

                if (str_eq(storage_config_get(s, "managed-multipath"), "1") && storage_config_is_enabled_on(s, node) &&
                    lun_is_on_target_of(view, s))
                        return s;
        }
        return NULL;
}

/* Returns the storage whose property managed-multipath gives the LUN a multipath map on any node, or NULL. */
static const StorageConfig *find_mapping_storage(const Config *config, json_object *lun)
{
        json_object_object_foreach (json_get(lun, "nodes"), node, view) {
                const StorageConfig *s = multipath_find_mapping_storage(config, view, node);

                if (s)
                        return s;
        }
        return NULL;
}

int job_multipath_check_removal(Job *j, json_object *lun, bool is_unmapped, struct storaged_error *err)
{
        AUTO(multipath_entries_deinit) MultipathEntries entries = { 0 };
        const char *wwid = json_get_string(lun, "wwid");
        const StorageConfig *s = is_unmapped ? NULL : find_mapping_storage(job_get_core(j)->config, lun);

        if (s)
                return error_set(err, -EBUSY,
                                 MSG(LUN_GET_NEW_MAP_BECAUSE_STORAGE,
                                     "LUN %s would get a new map, because storage '%s' has "
                                     "managed-multipath: unmap the LUN on the array first"),
                                 wwid, s->id);
        if (!multipath_pve_is_anywhere(job_get_core(j)))
                return 0;

        TRY(job_multipath_read_entries(j, MULTIPATH_FILE, NULL, &entries, err));
        if (!multipath_entries_find(&entries, wwid))
                return 0;
        return error_set(err, -EBUSY,
                         MSG(LUN_GET_NEW_MAP_PVE, "LUN %s would get a new map from Proxmox VE, because it is in "
                                                  "multipath.cfg: run `pvesm lun disallow %s` first"),
                         wwid, wwid);
}
