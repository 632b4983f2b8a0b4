/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Recognizes a volume that is active under another name. A lease protects only one name, so it would miss a disk that
 * somebody has renamed or linked.
 */
#include "core/config/traits.h"
#include "core/volume/activation.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/file-cache.h"
#include "core/storage/action.h"
#include "core/storage/storage-aliases.h"
#include "core/volume/state.h"
#include "wire/guest.h"
#include "wire/json-literal.h"

/* Returns the storage's type if its plugin gives numbers to disks that are not files. Otherwise returns NULL. */
static const char *get_numbering_type(const VolumeJob *v)
{
        const StorageConfig *s = config_find(v->core->config, v->storage);

        return storage_numbers_disks(s) ? s->type->name : NULL;
}

static int ask_for_number(Job *j, const VolumeJob *v, const char *volname, json_object **ret,
                          struct storaged_error *err)
{
        const struct storaged_pair volume = { "volume", volname };
        ActionCall action = { get_numbering_type(v), "inode", v->storage, &volume, 1 };

        action.needs_activation = !json_get(v->args, "follow");
        action.timeout_usec = v->op->timeout_s * USEC_PER_SEC;
        return job_act_here(j, &action, ret, err);
}

static int read_inode(Job *j, VolumeJob *v, const char *volname, json_object **ret, struct storaged_error *err)
{
        if (get_numbering_type(v))
                return ask_for_number(j, v, volname, ret, err);
        return activation_call(j, v, v->op, "inode", JSON_OBJECT(J_STRING("volume", volname)), ret, err);
}

typedef struct Listing {
        const char *storage;
        RecordList *leases;
} Listing;

static int list_leases(Core *c, void *listing, struct storaged_error *err)
{
        AUTO(file_scan_end) FileScan scan = file_scan_begin();
        const Listing *l = listing;

        return lease_list(&c->paths, l->storage, false, l->leases, err);
}

/*
 * Returns 1 if a lease belongs to a disk with a non-standard name. It reads only the names of the lease files, because
 * it runs at every guest start.
 */
static int has_hand_named_leases(Core *c, void *storage, struct storaged_error *err)
{
        AUTO(file_scan_end) FileScan scan = file_scan_begin_unchecked();
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(freep) char *dir = NULL;

        if (lease_path(&c->paths, storage, "", false, &dir) < 0)
                return error_oom(err);
        *strrchr(dir, '/') = '\0';
        (void) file_cache_list(dir, &names); /* the directory is missing before the first lease */
        VEC_EACH (name, &names)
                if (**name != '.' && !strstr(*name, "%2F") && !volname_is_standard_device(*name))
                        return 1;
        return 0;
}

/*
 * Tells whether the request activates a disk for a guest, on a storage that can rename the open disk unnoticed. The
 * lease then also records the number that identifies the disk.
 */
static bool is_start_of_renamable(const VolumeJob *v)
{
        return v->op == &volume_ops[VOLUME_ACTIVATE] && !json_get(v->args, "follow") &&
               storage_hides_renames(config_find(v->core->config, v->storage));
}

static bool is_other_nodes_lease(const VolumeJob *v, const RecordEntry *lease)
{
        const char *volid = json_get_string(lease->data, "volume"), *node = json_get_string(lease->data, "node");

        return !record_is_temporary(lease) && node && volid && strchr(volid, ':') && !str_eq(volid, v->volid) &&
               !str_eq(node, v->core->node);
}

int job_same_file_check(Job *j, VolumeJob *v, struct storaged_error *err)
{
        const bool is_hand_named = volid_is_loose(v->volid) || (v->is_lease_only && get_numbering_type(v));
        const bool is_first = !lease_is_held(&v->records->lease) && v->access.intent != TO_TAKE_OVER;
        const bool is_noted = is_hand_named || (is_start_of_renamable(v) && !lease_is_held(&v->records->lease));
        AUTO(record_list_deinit) RecordList leases = { 0 };
        AUTO_JSON *ours = NULL;
        uint64_t inode;
        int r = 0;

        if (v->records->is_local)
                return 0;
        /* Start with the number in the existing lease, so that taking over the lease keeps it. */
        if (is_start_of_renamable(v))
                v->inode = v->records->lease.inode;
        /*
         * Look for leases under non-standard names, because such a disk may have been renamed to this volume's
         * standard name.
         */
        if (!is_noted && is_first && get_numbering_type(v))
                r = job_in_io_thread(j, has_hand_named_leases, v->storage, err);
        if (!is_noted && r <= 0)
                return r;
        r = read_inode(j, v, v->volname, &ours, err);
        inode = json_get_uint(ours, "inode", 0);
        v->inode = is_noted ? inode : 0;
        if (r < 0 || inode == 0 || !is_first)
                return r;
        r = job_in_io_thread(j, list_leases, &(Listing) { v->storage, &leases }, err);
        VEC_EACH (e, &leases) {
                const char *volid = json_get_string(e->data, "volume"), *node = json_get_string(e->data, "node");
                AUTO_JSON *theirs = NULL;

                if (r < 0 || json_get_uint(e->data, "inode", 0) != inode || !is_other_nodes_lease(v, e))
                        continue;
                r = read_inode(j, v, strchr(volid, ':') + 1, &theirs, err);
                if (get_numbering_type(v) && json_get_uint(theirs, "inode", 0) == inode)
                        continue; /* this lease is for the same name under another id, so the volume was not renamed */
                /* Compare the devices, too, because a subvolume or a nested mount has its own inode numbers. */
                if (r >= 0 && (!json_get(theirs, "device") ||
                               json_object_equal(json_get(theirs, "device"), json_get(ours, "device"))))
                        return error_set(err, -EBUSY,
                                         MSG(ACTIVE_NODE_UNDER_NAME,
                                             "'%s' is active on node '%s' under the name '%s': stop its guest there. "
                                             "If this is another file, activate it with --force"),
                                         v->volid, node, volid);
        }
        return r;
}

int job_same_device_check(Job *j, const VolumeJob *v, const Answers *written, struct storaged_error *err)
{
        const char *name = volname_canonical(v->volname);
        AUTO_JSON *ours = NULL;

        for (const NodeAnswer *one = written->items; one < written->items + written->n; one++) {
                if (!json_object_is_type(one->data, json_type_object) || !get_numbering_type(v))
                        continue;
                json_object_object_foreach (one->data, old_name, number) {
                        if (!ours && ask_for_number(j, v, name, &ours, err) < 0)
                                return err->code;
                        if (json_object_equal(number, json_get(ours, "inode")) && !str_eq(old_name, name))
                                return error_set(
                                        err, -EBUSY,
                                        MSG(OPEN_NODE_UNDER_OLD_NAME,
                                            "'%s' is open on node '%s' under its old name '%s': stop its guest there"),
                                        v->volid, one->node, old_name);
                }
        }
        return 0;
}

/* --- a volume of the same name on a storage that may be the same directory */

/* Returns whether the volume's records were read under that storage's id, too, so that they show its lease. */
static bool was_read_under(const VolumeJob *v, const char *storage)
{
        for (size_t i = 0; i < v->records->n_ids; i++)
                if (volid_is_on(v->records->ids[i].volid, storage))
                        return true;
        return false;
}

/* Compares the two storages again, and returns 1 if they are then known to be different directories, else 0. */
static int turns_out_apart(Job *j, const VolumeJob *v, const char *other, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList suspects = STRLIST_INIT;
        const StorageConfig *s = config_find(v->core->config, other);

        if (s && storage_get_status(v->core, s)->state == STORAGE_UNRESPONSIVE)
                return 0;
        TRY(job_storage_aliases_compare(j, err));
        storage_aliases_list_unseen(v->core, v->storage, &suspects);
        if (storage_aliases_list(v->core, v->storage, &suspects) < 0)
                return error_oom(err);
        return !strlist_has(&suspects, other);
}

int job_same_directory_check(Job *j, const VolumeJob *v, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;

        if (v->records->is_local)
                return 0;
        storage_aliases_list_unseen(v->core, v->storage, &storages);
        /* A comparison may have found an alias since the volume's records were read. */
        if (storage_aliases_list(v->core, v->storage, &storages) < 0)
                return error_oom(err);
        VEC_EACH (storage, &storages) {
                const StorageConfig *s = config_find(v->core->config, *storage);
                AUTO(freep) char *namesake = xasprintf("%s:%s", *storage, v->volname);
                AUTO(freep) VolumeRecords *theirs = NULL;

                if (!s || !s->is_shared || was_read_under(v, *storage))
                        continue;
                TRY(job_read_lease(j, namesake, &theirs, err));
                if (volume_is_free(theirs) || TRY(turns_out_apart(j, v, *storage, err)) > 0)
                        continue;
                return error_set(err, -EBUSY,
                                 MSG(VOLUME_MAY_SAME_FILE,
                                     "volume '%s' may be the same file as '%s', which is active on node '%s': the two "
                                     "storages could not be compared yet; make both answer, or deactivate that volume"),
                                 v->volid, namesake, theirs->lease.node);
        }
        return 0;
}
