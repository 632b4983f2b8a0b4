/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest/unlisted.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/nodes/node-call.h"
#include "modules/guest/guest.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

#define DISKS (STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR)
#define PART_MISSING "PART_MISSING: " /* the health check by which a plugin's status reports a missing part */

int job_check_storage_parts(Job *j, const char *node, const char *storage, struct storaged_error *err)
{
        const NodeCall call = { node, "GET", { "storage", storage, "status" }, { { "fresh", "1" } } };
        AUTO_JSON *status = NULL;
        const char *missing;

        TRY(job_node_call(j, &call, &status, err));
        missing = strstr(json_get_string(status, "reason") ?: "", PART_MISSING);
        if (missing)
                return error_set(err, -EBUSY, PUBLIC_MSG(ON_STORAGE, "storage '%s': %s", storage, reason), storage,
                                 missing + strlen(PART_MISSING));
        return 0;
}

int job_check_volume_is_gone(Job *j, const char *node, const Guest *g, const char *volid, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        char storage[STORAGE_ID_MAX];
        const char *volname;
        int r;

        TRY(volid_split(volid, storage, &volname, err));
        r = job_node_call(j, &(NodeCall) { node, "GET", { "storage", storage, "content", volid } }, NULL, &why);
        TRY(job_check_stop(j, err));
        if (r == -ENOENT || r == -ELOOP) /* a symbolic link is no volume, and holds no data */
                return 0;
        if (r >= 0)
                return error_set_about(
                        err, -EBUSY, ABOUT(.volume = volid, .guest = g->id),
                        MSG(VOLUME_GUEST_EXISTS,
                            "volume '%s' of guest %s exists, but its storage does not list it: check the storage"),
                        volid, g->id);
        return error_set_about(
                err, -EBUSY, ABOUT(.volume = volid, .guest = g->id),
                MSG(VOLUME_GUEST_NOT_LISTED, "volume '%s' of guest %s is not listed, and may still exist: %.600s"),
                volid, g->id, why.text);
}

/* Returns the id that the guest's disk has on the storage, or NULL. */
static const char *find_id_on(const DiskRef *n, const char *storage)
{
        VEC_EACH (alias, &n->aliases)
                if (volid_is_on(*alias, storage))
                        return *alias;
        return volid_is_on(n->volid, storage) ? n->volid : NULL;
}

/*
 * Returns the name of the guest's volume if a complete listing of `contents` would have it, or else NULL. No listing
 * has the files of snapshots, or contents that the storage is not configured for.
 */
static const char *find_expected_name(const StorageConfig *s, uint32_t contents, const Guest *g, const DiskRef *n)
{
        const char *volid = find_id_on(n, s->id), *volname, *file;
        struct storaged_volname name;

        if (!volid || !s->type)
                return NULL;
        volname = strchr(volid, ':') + 1;
        file = volid_get_file_name(volid);
        if (str_skip(file, "snap-") || str_skip(file, "snap_"))
                return NULL;
        if (volname_parse(s->type->naming, volname, &name, NULL) < 0)
                return NULL;
        if (name.content & DISKS)
                name.content = g->is_container ? STORAGED_CONTENT_ROOTDIR : STORAGED_CONTENT_IMAGES;
        return name.content & contents & s->contents ? volname : NULL;
}

/* Reads the storage's listing as an object whose keys are the canonical names of the volumes. */
static int list_names(Job *j, const char *node, const char *storage, json_object **ret, struct storaged_error *err)
{
        const NodeCall call = { node, "GET", { "storage", storage, "content" }, .row_key = "volid" };
        AUTO_JSON *rows = NULL;

        TRY(job_node_call(j, &call, &rows, err));
        *ret = json_empty_object();
        JSON_EACH (row, rows) {
                const char *colon = strchr(json_get_string(row, "volid"), ':');

                if (colon)
                        JSON_SET(*ret, J_BOOL01(volname_canonical(colon + 1), true));
        }
        return 0;
}

static int check_named_volumes(Job *j, const char *node, const char *storage, uint32_t contents,
                               struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO_JSON *listed = NULL;

        TRY(job_guests_recorded(j, &guests, err));
        INVENTORY_EACH (g, &guests)
                GUEST_EACH_DISK_REF (n, g) {
                        const StorageConfig *s = config_find(job_get_core(j)->config, storage);
                        const bool uses_these_volumes = s && (s->is_shared || str_eq(g->node, node));
                        const char *volname = uses_these_volumes ? find_expected_name(s, contents, g, n) : NULL;

                        if (!volname)
                                continue;
                        if (!listed)
                                TRY(list_names(j, node, storage, &listed, err));
                        if (!json_get(listed, volname_canonical(volname)))
                                TRY(job_check_volume_is_gone(j, node, g, find_id_on(n, storage), err));
                }
        return 0;
}

int job_check_listing(Job *j, const char *node, const char *storage, uint32_t contents, struct storaged_error *err)
{
        TRY(check_named_volumes(j, node, storage, contents, err));
        return job_check_storage_parts(j, node, storage, err);
}

int job_check_unlisted_clones(Job *j, const char *volid, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        struct storaged_volname name;
        char storage[STORAGE_ID_MAX];
        const StorageConfig *s;
        const char *volname;

        TRY(volid_split(volid, storage, &volname, err));
        s = config_find(c->config, storage);
        if (!s || !s->type)
                return 0;
        if (volname_parse(s->type->naming, volname, &name, NULL) < 0 || !name.is_base)
                return 0;
        /* The plugin itself refuses while the storage lacks a part, so the status is not needed here. */
        return check_named_volumes(j, c->node, storage, DISKS, err);
}
