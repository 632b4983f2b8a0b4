/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common-lvm/group.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/try.h"
#include "common-lvm/disk.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

const struct storaged_property group_no_params[] = { { 0 } };
const struct storaged_property group_active_params[] = { P_VG, { 0 } };
const struct storaged_property group_accept_params[] = {
        P_VG,
        { .name = "id",
          .type = STORAGED_PROPERTY_STRING,
          .flags = STORAGED_PROPERTY_REQUIRED,
          .description = "The storage, which may be disabled." },
        { .name = "shared", .type = STORAGED_PROPERTY_BOOLEAN, .description = "The record is for the whole cluster." },
        { .name = "wwid",
          .type = STORAGED_PROPERTY_STRING,
          .description = "LUNs or devices that the group must be on, separated by commas." },
        { .name = "in-use",
          .type = STORAGED_PROPERTY_STRING,
          .description = "The LUNs beneath its active volumes on all nodes, separated by commas." },
        { 0 },
};

typedef struct ActiveList {
        const char *vg;
        json_object *rows;
        json_object *luns;       /* of the row that is being filled */
        json_object *known_luns; /* by the number of a device below a volume; most volumes share a few such devices */
        struct storaged_error *err;
} ActiveList;

static int add_luns_of(void *userdata, dev_t device)
{
        const ActiveList *list = userdata;
        AUTO(freep) char *key = xasprintf("%ju", (uintmax_t) device);
        json_object *known = json_get(list->known_luns, key);

        if (!known) {
                AUTO(strlist_deinit) StrList luns = STRLIST_INIT;

                TRY(disk_list_luns(device, &luns));
                known = json_checked(json_ensure(list->known_luns, key, json_array));
                VEC_EACH (lun, &luns)
                        if ((*lun)[0])
                                json_array_append(known, json_string(*lun));
        }
        JSON_EACH (lun, known)
                TRY(json_push_unique(list->luns, json_object_get_string(lun)));
        return 0;
}

static int add_active(void *userdata, const char *lv, const DmDevice *d)
{
        ActiveList *list = userdata;
        json_object *row = json_push_object(list->rows);

        list->luns = json_ensure(row, "luns", json_array);
        JSON_SET(row, J_STRING("lv", lv), J_UINT("open", d->is_error ? 0 : d->n_open));
        return dm_each_device_below(list->vg, lv, add_luns_of, list, list->err);
}

/*
 * Lists the active volumes of a group as {"active": [{"lv", "open", "luns"}]}. The list is empty while device-mapper's
 * module is not loaded.
 */
static int list_active(const char *vg, json_object *answer, struct storaged_error *err)
{
        AUTO_JSON *known_luns = json_empty_object();
        ActiveList list = { vg, json_checked(json_ensure(answer, "active", json_array)), .known_luns = known_luns,
                            .err = err };

        return dm_is_present() ? dm_each(vg, "", add_active, &list, err) : 0;
}

/* Returns the first of `luns` that is not among the LUNs recorded for the volume group, or NULL. */
static const char *find_foreign_lun(const VgRecord *record, const StrList *luns)
{
        for (size_t i = 0; i < luns->n; i++) {
                bool is_there = false;

                for (const VgRecordPv *pv = record->pvs; pv < record->pvs + record->n_pvs; pv++)
                        is_there |= disk_is_called(pv->device, pv->lun, luns->items[i]);
                if (!is_there)
                        return luns->items[i];
        }
        return NULL;
}

static int check_luns(const VgRecord *record, const struct storaged_config *args, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList wanted = STRLIST_INIT;
        AUTO(strlist_deinit) StrList used = STRLIST_INIT;

        if (strlist_split(&wanted, storaged_config_get(args, "wwid") ?: "", ",") < 0 ||
            strlist_split(&used, storaged_config_get(args, "in-use") ?: "", ",") < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (find_foreign_lun(record, &wanted))
                return error_set_param(
                        err, -ENOENT, "wwid",
                        MSG(NODE_SEES_NO_VG_SEE, "this node sees no volume group \"%s\" on %s; see `pvesm lun list`"),
                        record->name, find_foreign_lun(record, &wanted));
        if (find_foreign_lun(record, &used))
                return error_set(
                        err, -EBUSY,
                        MSG(VG_HAS_ACTIVE_VOLUMES,
                            "volume group \"%s\" has active volumes on %s, which it would leave: stop their guests and "
                            "deactivate them; if that LUN is gone, run `pvesm vg cut-off %s` on their nodes"),
                        record->name, find_foreign_lun(record, &used), record->name);
        return 0;
}

/* Records the volume group that this node sees now as the storage's group. Answers with {"uuid", "luns"}. */
static int accept_group(const struct storaged_host *host, const struct storaged_config *args, json_object *answer,
                        struct storaged_error *err)
{
        const char *vg = storaged_config_get(args, "vgname"), *id = storaged_config_get(args, "id");
        AUTO(lvm_cmd_deinit) LvmCmd cmd = { .what = id, .pin = { .wanted = storaged_config_get(args, "wwid") } };
        AUTO(strbuf_deinit) StrBuf luns = STRBUF_INIT;
        AUTO(vg_deinit) Vg v = { 0 };

        if (!id || !id[0] || strchr(id, '/'))
                return error_set_param(err, -EINVAL, "id", MSG(INVALID_STORAGE_ID, "invalid storage id '%.100s'"),
                                       id ?: "");
        /* Look the volume group up anew, ignoring the UUID and LUNs that were recorded before. */
        TRY(vg_refresh(&v, &cmd, vg, err));
        if (v.n_missing > 0)
                return error_set(err, -ENODEV,
                                 PUBLIC_MSG(VG_PARTIAL,
                                            "%llu of %zu devices of volume group %s are missing on this node", count,
                                            total, vg),
                                 (unsigned long long) v.n_missing, v.n_pvs, vg);
        TRY(check_luns(&cmd.pin.record, args, err));
        cmd.pin.host = host;
        cmd.pin.storage = id;
        cmd.pin.is_shared = storaged_config_get_bool(args, "shared");
        vg_record_list_luns(&cmd.pin.record, &luns);
        JSON_SET(answer, J_STRING("uuid", v.uuid), J_STRING("luns", luns.data));
        return pin_save(&cmd.pin, err);
}

bool group_act(const struct storaged_host *host, Lvm *l, const char *action, const struct storaged_config *args,
               storaged_json_fn fn, void *userdata, int *ret, struct storaged_error *err)
{
        AUTO_JSON *answer = json_empty_object();

        if (str_eq(action, "vg-active"))
                *ret = list_active(storaged_config_get(args, "vgname") ?: "", answer, err);
        else if (str_eq(action, "vg-accept"))
                *ret = accept_group(host, args, answer, err);
        else if (str_eq(action, "vg-reload"))
                *ret = vg_reload(&l->state, &l->cmd, l->vg, err);
        else
                return false;
        if (*ret == 0)
                *ret = fn(userdata, json_text(answer), strlen(json_text(answer)));
        return true;
}
