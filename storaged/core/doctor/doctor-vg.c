/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks of volume groups that a storage's worker can't make, because it sees only its own devices on one node. */
#include "core/doctor/doctor.h"

#include "core/guest/records.h"
#include "core/san/lun.h"
#include "core/storage/group.h"
#include "core/storage/sharing.h"
#include "core/volume/unleased.h"
#include "wire/json-rows.h"

static void report_lookalike(Doctor *d, const char *wwid, json_object *of)
{
        const char *storage = json_get_string(of, "storage"), *vg = json_get_string(of, "vg");
        AUTO(freep) char *action = NULL;

        if (str_eq(json_get_string(of, "kind"), "copy")) {
                (void) str_printf(&action, "when the copy is no longer needed here, run `pvesm lun remove %s --force`",
                                  wwid);
                doctor_row(d, "warning", "VG_COPY", storage, action,
                           "LUN %s has a copy of volume group %s, such as a snapshot of the array: storaged does not "
                           "use it, but LVM's own commands may",
                           wwid, vg);
        } else {
                doctor_row(d, "warning", "VG_NAMESAKE", storage,
                           "if it belongs to a guest, run `pvesm vg guard` on each node",
                           "LUN %s has another volume group called %s: storaged does not use it, but LVM's own "
                           "commands may",
                           wwid, vg);
        }
}

static void take_luns(Doctor *d, const char *object, json_object *inventory, const struct storaged_error *err)
{
        json_object *lun, *of;

        (void) object, (void) err; /* the plugin's own check reports it */
        for (size_t i = 0; (lun = json_get_row(json_get(inventory, "luns"), i)); i++)
                for (size_t k = 0; (of = json_get_row(json_get(lun, "lookalike_of"), k)); k++)
                        report_lookalike(d, json_get_string(lun, "wwid"), of);
}

void check_lookalikes(Doctor *d)
{
        const Config *config = d->core->config;
        bool has_group = false;
        JobCall *call;

        for (size_t i = 0; i < config->n_storages; i++)
                has_group |= group_get_name(config->storages[i]) != NULL;
        call = has_group ? doctor_ask(d, "", take_luns) : NULL;
        if (call)
                luns_query(d->core, 0, job_call_on_reply, call);
}

/* --- volumes that two nodes have open */

/* A guest that is being migrated has its disks open on two nodes, and a shared disk is meant to be. */
static void report_open_twice(Doctor *d, const char *storage, const char *lv, const char *one, const char *other)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(freep) VolumeRecords *records = NULL;
        AUTO(freep) char *volid = NULL;
        struct storaged_volname name;

        if (volname_parse(STORAGED_NAMING_LVM, lv, &name, NULL) < 0 || str_printf(&volid, "%s:%s", storage, lv) < 0)
                return;
        if (job_read_records(d->job, volid, &records, &err) >= 0 &&
            (records->is_shared_disk || ticket_is_for(&records->ticket, &records->lease)))
                return;
        doctor_row(d, "error", "VOLUME_OPEN_TWICE", volid,
                   "unless its guest is being migrated, stop one of the two, then check the data; for a disk that is "
                   "shared on purpose, run `pvesm share`",
                   "volume '%s' is open on nodes '%s' and '%s': if both write, they destroy its data", volid, one,
                   other);
}

/* The other nodes are asked only if this one has a volume open. */
static void compare_open(Doctor *d, const char *storage, const char *vg, const StrList *nodes)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(answers_deinit) Answers here = { 0 }, all = { 0 };
        json_object *row;

        if (job_group_ask_active(d->job, vg, (const char *const[]) { d->core->node, NULL }, &here, &err) < 0)
                return;
        for (size_t i = 0; (row = json_get_row(json_get(here.items[0].data, "active"), i)); i++) {
                const char *lv = json_get_string(row, "lv") ?: "";

                if (json_get_uint(row, "open", 0) == 0)
                        continue;
                if (all.n == 0 && job_group_ask_active(d->job, vg, (const char *const *) nodes->items, &all, &err) < 0)
                        return;
                for (const NodeAnswer *a = all.items; a < all.items + all.n; a++)
                        if (!a->is_local && group_is_open(a, lv))
                                report_open_twice(d, storage, lv, d->core->node, a->node);
        }
}

void check_open_volumes(Doctor *d)
{
        for (size_t i = 0; i < d->core->config->n_storages; i++) {
                const StorageConfig *s = d->core->config->storages[i];
                AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
                char id[256], vg[128];

                if (!storage_config_is_enabled_on(s, d->core->node) || !unleased_can_be_active(d->core, s) ||
                    sharing_list_nodes(d->core, s, &nodes) < 0 || nodes.n < 2)
                        continue;
                (void) snprintf(id, sizeof(id), "%s", s->id);
                (void) snprintf(vg, sizeof(vg), "%s", group_get_name(s));
                compare_open(d, id, vg, &nodes);
        }
}
