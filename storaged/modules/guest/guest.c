/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest/guest.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/in-use.h"
#include "modules/guest/inventory-index.h"
#include "modules/guest/overlays.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/json-scan.h"
#include "wire/volname.h"

json_object *guest_to_summary(const Guest *g)
{
        return JSON_OBJECT(J_UINT("vmid", g->vmid), J_STRING("node", g->node),
                           J_STRING("type", g->is_container ? "lxc" : "qemu"), J_STRING("name", g->name),
                           J_IF(g->vmid == 0, J_STRING("guest", g->id)), J_IF(g->vmid == 0, J_STRING("uuid", g->uuid)));
}

static bool needs_storage(const Guest *g, const char *storage)
{
        GUEST_EACH_DISK_REF (n, g)
                if (volid_is_on(n->volid, storage))
                        return true;
        return false;
}

/* Notes a guest's summary in `seen`. Returns false if it was there already, as a migrating guest is on two nodes. */
static bool note_summary(json_object *seen, json_object *summary)
{
        AUTO(freep)
        char *key =
                xasprintf("%" PRIu64 "/%s", json_get_uint(summary, "vmid", 0), json_get_string(summary, "guest") ?: "");

        if (json_get(seen, key))
                return false;
        JSON_SET(seen, J_BOOLEAN(key, true));
        return true;
}

int guests_add_users(const Inventory *v, const char *storage, const char *node, json_object *rows)
{
        AUTO_JSON *seen = json_empty_object();

        if (!rows)
                return -ENOMEM;
        if (!storage)
                return 0;
        JSON_EACH (row, rows)
                (void) note_summary(seen, row);
        INVENTORY_EACH (g, v) {
                const bool is_user = (!node || str_eq(g->node, node)) && needs_storage(g, storage);
                AUTO_JSON *summary = is_user ? guest_to_summary(g) : NULL;

                if (summary && note_summary(seen, summary))
                        json_array_append(rows, TAKE(summary));
        }
        return 0;
}

static int compare_vmid(const void *key, const void *guest)
{
        uint64_t a = *(const uint64_t *) key, b = ((const Guest *) guest)->vmid;

        return a < b ? -1 : a > b;
}

const Guest *guests_find_vmid(const Inventory *v, uint64_t vmid)
{
        return vmid > 0 && v->guests.n > 0 ? bsearch(&vmid, v->guests.items, v->guests.n, sizeof(Guest), compare_vmid)
                                           : NULL;
}

/* --- listing the guests of this node or of the cluster */

int job_guests_recorded(Job *j, Inventory *ret, struct storaged_error *err)
{
        TRY(job_add_recorded_domains(j, ret, err));
        return job_inventory_of_configs(j, NULL, ret, err);
}

int job_guests_write_here(Job *j, const InventoryQuery *q, StrBuf *text, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory v = { 0 };

        TRY(job_inventory_here(j, q, &v, err));
        jsonw_array_begin(text);
        INVENTORY_EACH (g, &v) {
                AUTO_JSON *row = guest_to_json(g);

                if (!row)
                        return error_oom(err);
                jsonw_tree(text, row);
        }
        jsonw_array_end(text);
        return strbuf_error(text) < 0 ? error_oom(err) : 0;
}

/* --- finding the guest that uses a volume */

/*
 * Adds to `use` the image formats that all of the guest's references to the volume accept. There can be several
 * references: for example, a disk may also be the TPM state of a snapshot.
 */
static int add_formats(const Guest *g, const char *volid, json_object *use)
{
        json_object *names = json_ensure(use, "formats", json_array);
        uint32_t formats = UINT32_MAX;

        if (!names)
                return -ENOMEM;

        GUEST_EACH_DISK_REF (n, g) {
                if (!disk_ref_is_on(n, volid))
                        continue;
                formats &= disk_ref_get_formats(g, n);
                if (n->role == DISK_REF_NVRAM)
                        JSON_SET(use, J_BOOL01("needs_file", true));
                if (disk_ref_rules_out_chains(g, n))
                        JSON_SET(use, J_BOOL01("no_chains", true));
        }
        for (uint32_t format = 1; formats != UINT32_MAX && format <= formats; format <<= 1)
                if (formats & format)
                        TRY(json_push_unique(names, format_to_string(format)));
        return 0;
}

static json_object *make_use(const Guest *g, const char *volid)
{
        static const char *const lists[] = { "needs", "disks", "volumes", "open" };
        const DiskRef *n = guest_find_disk_ref(g, volid);
        AUTO_JSON *use = guest_to_json(g), *row = disk_ref_to_json(g, n);
        bool is_disk = disk_ref_is_drive(n), is_in_snapshot = false;

        GUEST_EACH_DISK_REF (other, g)
                is_in_snapshot |= g->vmid > 0 && other->is_in_snapshot && disk_ref_is_on(other, volid);
        if (!row)
                return NULL;
        JSON_SET(use, J_BOOL01("running", is_disk && n->is_attached));
        if (add_formats(g, volid, use) < 0)
                return NULL;
        JSON_SET(use, J_IF(is_in_snapshot, J_BOOL01("is_in_snapshot", true)),
                 J_IF(is_disk, J_VALUE("disk", TAKE(row))));
        for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++)
                json_object_object_del(use, lists[i]);
        return TAKE(use);
}

static json_object *make_no_use(void)
{
        AUTO_JSON *use = JSON_OBJECT(J_STRING("owner", guest_owners[GUEST_NONE].name));

        JSON_SET(use, J_BOOL01("running", false));
        return TAKE(use);
}

/*
 * Whether the guest has the volume only as a snippet or an unattached medium. Guests share such files, and don't write
 * to them.
 */
static bool only_reads(const Guest *g, const char *volid)
{
        GUEST_EACH_DISK_REF (n, g) {
                bool is_shareable_file =
                        n->role == DISK_REF_HOOK || n->role == DISK_REF_SNIPPET || n->role == DISK_REF_MEDIUM;

                if (disk_ref_is_on(n, volid) && (n->is_attached || !is_shareable_file))
                        return false;
        }
        return true;
}

static int add_follower(const Guest *first, const Guest *g, const char *volid, json_object *use,
                        struct storaged_error *err)
{
        bool is_shared_file = only_reads(first, volid) && only_reads(g, volid);

        if (!is_shared_file || !str_eq(first->node, g->node))
                return error_set_about(
                        err, -EBUSY, ABOUT(.volume = volid, .guest = first->id, .node = first->node),
                        MSG(VOLUME_USED_GUEST_NODE,
                            "volume '%s' is used by guest %s on node %s and by guest %s on node %s: %s"),
                        volid, first->id, first->node, g->id, g->node,
                        is_shared_file
                                ? MSG(COPY_CHANGE_CONFIGS, "copy it with `pvesm copy`, and change their configurations")
                                : MSG(REMOVE_ONE, "remove it from one of them"));
        if (g->lock)
                return error_set_about(
                        err, -EBUSY, ABOUT(.volume = volid, .guest = g->id),
                        MSG(VOLUME_ALSO_USED_GUEST, "volume '%s' is also used by guest %s, which is locked (%s)"),
                        volid, g->id, g->lock);
        json_array_append(json_ensure(use, "followers", json_array), make_use(g, volid));
        return 0;
}

int guest_find_use(const Inventory *v, const char *volid, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *use = NULL;
        const Guest *first = NULL;
        int r = in_use_check(v, volid, IN_USE_MOVE, err);

        INVENTORY_EACH_WITH_VOLUME (g, v, volid) {
                if (r < 0 || g->owner == GUEST_NONE || in_use_judge(g, volid, IN_USE_MOVE, NULL, NULL) == IN_USE_PASS)
                        continue;
                if (first) {
                        r = add_follower(first, g, volid, use, err);
                } else {
                        first = g;
                        use = make_use(g, volid);
                }
        }
        if (r < 0)
                return r;
        *ret = first ? TAKE(use) : make_no_use();
        return *ret ? 0 : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
}

static int list_for_moves(Job *j, const char *storage, const char *volid, Inventory *ret, struct storaged_error *err)
{
        InventoryQuery q = in_use_get_query(volid, IN_USE_MOVE);

        q.storage = storage;
        return job_inventory(j, &q, ret, err);
}

int job_guests_for_moves(Job *j, const char *storage, const char *volid, Inventory *ret, struct storaged_error *err)
{
        char id[STORAGE_ID_MAX];

        (void) snprintf(id, sizeof(id), "%.*s", (int) strcspn(storage ?: volid, ":"), storage ?: volid);
        TRY(list_for_moves(j, storage, volid, ret, err));
        TRY(job_find_overlays(j, id, ret, err));
        if (storage)
                inventory_index_build(ret); /* each of the storage's volumes will be looked up */
        return 0;
}

int job_guest_find(Job *j, const char *volid, json_object **ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory v = { 0 };

        TRY(list_for_moves(j, NULL, volid, &v, err));
        return guest_find_use(&v, volid, ret, err);
}
