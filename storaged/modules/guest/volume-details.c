/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Adds details, such as the guest, to lists of volumes.
 *
 * A volume without a guest is an orphan. Administrators delete orphans, so a volume is reported as one only if that is
 * certain. A volume that has a lease is never reported as an orphan. Neither is any volume in a cluster without
 * <vmid>.conf files, because libvirt defines the guests there.
 */
#include "modules/guest/volume-details.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/job/record.h"
#include "core/storage/storage-aliases.h"
#include "core/volume/held.h"
#include "core/volume/volume.h"
#include "modules/guest/guest.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

typedef struct Listing {
        const char *storage;
        const Type *type;
        json_object *rows;
        json_object *leased; /* the ids of the volumes that have a lease, as keys */
} Listing;

static const char *volname_of(json_object *row)
{
        const char *volid = json_get_string(row, "volid"), *colon = volid ? strchr(volid, ':') : NULL;

        return colon ? colon + 1 : "";
}

static bool is_disk(json_object *row)
{
        const char *content = json_get_string(row, "content");

        return str_eq(content, "images") || str_eq(content, "rootdir");
}

/* --- finding the guest that each volume belongs to */

/* An index of the guests' volumes, which keeps lists of thousands of volumes fast. */
typedef struct Index {
        Inventory guests;
        json_object *owners; /* {VOLID: the index of a guest that names it} */
        json_object *words;  /* {WORD: 1} for each word of a configuration that may be the name of a disk */
} Index;

static void index_deinit(Index *x)
{
        inventory_deinit(&x->guests);
        json_object_put(x->owners);
        json_object_put(x->words);
}

static int index_words(const Index *x, const char *text)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;

        TRY(strlist_split(&words, text, GUEST_WORD_ENDS "\n"));
        for (size_t i = 0; i < words.n; i++)
                JSON_SET(x->words, J_BOOL01(words.items[i], true));
        return 0;
}

/*
 * Indexes the volumes and the words in all guests' configurations. The words are needed because a disk may also be
 * named by its path, through another storage, or in a line that was commented out.
 */
static int index_guests(const Index *x)
{
        INVENTORY_EACH (g, &x->guests) {
                GUEST_EACH_DISK_REF (n, g) {
                        const char *name = n->volid ?: n->path;

                        if (n->volid && n->role != DISK_REF_BACKING)
                                JSON_SET(x->owners, J_UINT(n->volid, (uint64_t) (g - x->guests.guests.items)));
                        TRY(index_words(x, name ?: ""));
                }
                VEC_EACH (comment, &g->comments)
                        TRY(index_words(x, *comment));
        }
        return 0;
}

/*
 * Returns whether any guest has a <vmid>.conf. Such guests are sorted last in the inventory. Only in a cluster with
 * those files does an unknown VMID in a volume's name suggest that the volume's guest is gone.
 */
static bool has_configs(const Inventory *v)
{
        return v->guests.n > 0 && v->guests.items[v->guests.n - 1].vmid > 0;
}

static void add_guest(const Listing *l, const Index *x, bool is_complete, json_object *row)
{
        const Guest *guest = guests_find_vmid(&x->guests, json_get_uint(row, "vmid", 0));
        const char *volid = json_get_string(row, "volid") ?: "";

        if (!guest && is_disk(row) && json_get(x->owners, volid))
                guest = &x->guests.guests.items[json_get_uint(x->owners, volid, 0)];
        if (guest) {
                JSON_SET(row, J_VALUE("guest", json_checked(guest_to_summary(guest))));
                return;
        }
        const bool should_have_guest = is_complete && is_disk(row) && json_get(row, "vmid") && has_configs(&x->guests);
        if (!should_have_guest || json_get(l->leased, volid) || json_get(x->words, volid_get_file_name(volid)))
                return;
        JSON_SET(row, J_BOOL01("orphan", true));
}

static int add_guests(Job *j, const Listing *l, struct storaged_error *err)
{
        AUTO(index_deinit) Index x = { .owners = json_empty_object(), .words = json_empty_object() };
        int r = job_guests_recorded(j, &x.guests, err);

        if (r == -ECANCELED)
                return r;
        if (r < 0)
                log_debug("%s", err->text); /* one unreadable configuration must not hide all volumes */
        if (index_guests(&x) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        for (size_t i = 0; i < json_count_rows(l->rows); i++)
                add_guest(l, &x, r >= 0, json_get_row(l->rows, i));
        return 0;
}

/* --- counting each volume's snapshots */

static int add_snapshots(Job *j, const Listing *l, json_object *row, struct storaged_error *err)
{
        VolumeCall call = { .op = VOLUME_LIST_SNAPSHOTS, .storage = l->storage, .volname = volname_of(row) };
        const char *format = json_get_string(row, "format");
        const Feature *feature = format ? type_find_feature(l->type, format, false) : NULL;
        AUTO_JSON *snapshots = NULL;
        int r;

        if (!is_disk(row) || !feature || !(feature->current & STORAGED_FEATURE_SNAPSHOT))
                return 0;
        r = job_volume(j, &call, &snapshots, err);
        if (r >= 0)
                JSON_SET(row, J_UINT("snapshots", json_count_rows(snapshots)));
        return r == -ECANCELED || r == -ETIMEDOUT ? r : 0; /* a volume may be damaged, or just removed */
}

int job_add_volume_details(Job *j, const char *storage, unsigned details, json_object *rows, struct storaged_error *err)
{
        const StorageConfig *s = core_find_usable(job_get_core(j), storage, err);
        AUTO_JSON *leased = json_empty_object();
        Listing l = { .storage = storage, .rows = rows, .leased = leased };

        if (!s)
                return err->code;
        l.type = s->type;

        if (details & (DETAILS_GUEST | DETAILS_HOLDERS))
                TRY(job_held_describe(j, s, rows, details & DETAILS_HOLDERS, leased, err));
        if (details & DETAILS_GUEST)
                TRY(add_guests(j, &l, err));
        for (size_t i = 0; (details & DETAILS_SNAPSHOTS) && i < json_count_rows(rows); i++)
                TRY(add_snapshots(j, &l, json_get_row(rows, i), err));
        return 0;
}

/* --- listing the guests' references to a storage's volumes */

static const char *find_id_on(const DiskRef *n, const char *storage)
{
        for (size_t i = 0; i < n->aliases.n; i++)
                if (volid_is_on(n->aliases.items[i], storage))
                        return n->aliases.items[i];
        return volid_is_on(n->volid, storage) ? n->volid : NULL;
}

/* Returns the volume's id on `storage`, also if the guest knows it under one of the `aliases`. The caller frees it. */
static char *find_id_by_alias(const DiskRef *n, const char *storage, const StrList *aliases)
{
        const char *volid = find_id_on(n, storage);

        VEC_EACH (alias, aliases)
                if (!volid)
                        volid = find_id_on(n, *alias);
        return volid ? xasprintf("%s%s", storage, strchr(volid, ':')) : NULL;
}

static void add_use(const Core *c, json_object *rows, const char *volid, const Guest *g, const DiskRef *n)
{
        const char *state = g->is_running ? "running" : "stopped";
        json_object *row = json_push_object(rows);

        JSON_SET(row, J_STRING("volid", volid), J_TEXT("guest", g->id), J_TEXT("name", g->name),
                 J_STRING("node", g->node), J_STRING("uuid", g->vmid > 0 ? NULL : g->uuid), J_STRING("slot", n->slot),
                 J_STRING("owner", guest_owners[g->owner].name), J_STRING("role", disk_ref_role_to_string(n->role)),
                 J_TEXT("section", n->section), J_BOOL01("current", disk_ref_is_current(n)),
                 J_BOOL01("open", disk_ref_is_in_use(g, n)));
        if (volume_is_lease_only(c, volid))
                JSON_SET(row, J_BOOL01("loose", true));
        if (guest_is_stalled(g))
                JSON_SET(row, J_BOOL01("io-error", true));
        JSON_SET(row, J_STRING("state", g->is_unasked ? "unknown" : state));
}

int job_list_volume_uses(Job *j, const char *storage, json_object **ret, struct storaged_error *err)
{
        const InventoryQuery query = { INVENTORY_ALL, .storage = storage, .trusts_configs = true };
        AUTO(strlist_deinit) StrList aliases = STRLIST_INIT;
        AUTO(inventory_deinit) Inventory v = { 0 };
        AUTO_JSON *rows = json_array();

        if (core_find_usable(job_get_core(j), storage, err))
                TRY(job_inventory(j, &query, &v, err));
        else
                TRY(err->code);
        alloc_check(storage_aliases_list(job_get_core(j), storage, &aliases) >= 0);
        INVENTORY_EACH (g, &v)
                GUEST_EACH_DISK_REF (n, g) {
                        AUTO(freep) char *volid = find_id_by_alias(n, storage, &aliases);

                        if (volid)
                                add_use(job_get_core(j), rows, volid, g, n);
                }
        *ret = TAKE(rows);
        return 0;
}
