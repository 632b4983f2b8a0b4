/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/lun-copy/copy.h"

#include <assert.h>
#include <errno.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/storage/action.h"
#include "core/volume/volume.h"
#include "modules/lun-copy/rules.h"
#include "modules/san/lun/lun.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define ARGS_MAX 8

void lun_copy_deinit(LunCopy *copy)
{
        strlist_deinit(&copy->wwids);
        strlist_deinit(&copy->storages);
        strlist_deinit(&copy->devices);
        strlist_deinit(&copy->original_devices);
        free(copy->vg);
        free(copy->stamp);
}

static int read_luns(Job *j, json_object **ret, struct storaged_error *err)
{
        JobCall *call = job_call_new(j, err, "reading the LUNs");

        if (!call)
                return err->code;
        luns_query(job_get_core(j), LUNS_FRESH, job_call_on_reply, call);
        return job_call_wait(call, NULL, NULL, ret, err);
}

static char *join(const StrList *list)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;

        VEC_EACH (item, list)
                strbuf_addf(&text, "%s%s", item == list->items ? "" : ",", *item);
        return xstrdup(text.data ?: "");
}

static json_object *to_array(const StrList *list)
{
        json_object *array = json_array();

        VEC_EACH (item, list)
                json_array_append(array, json_string(*item));
        return array;
}

static int identify(Job *j, const LunCopy *copy, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *devices = join(&copy->devices);
        const struct storaged_pair argument = { "devices", devices };

        return job_act_here(j, &(ActionCall) { VOLUME_GROUP_PLUGIN, "copy-identify", NULL, &argument, 1 }, ret, err);
}

static void find_original(json_object *inventory, LunCopy *copy)
{
        JSON_EACH (lun, json_get(inventory, "luns"))
                JSON_EACH (storage, json_get(lun, "storages"))
                        if (str_eq(json_object_get_string(storage), copy->storages.items[0]) && json_get(lun, "device"))
                                strlist_append(&copy->original_devices, json_get_string(lun, "device"));
}

int job_lun_copy_find(Job *j, const char *wwids, LunCopy *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO_JSON *inventory = NULL, *luns = json_array(), *identity = NULL;

        alloc_check(strlist_split(&names, wwids, ",") >= 0);
        TRY(read_luns(j, &inventory, err));
        VEC_EACH (name, &names) {
                json_object *lun = luns_find_in(inventory, *name);

                if (!lun)
                        return error_set_param(err, -ENOENT, "luns",
                                               MSG(COPY_LUN_NOT_SEEN, "node %s does not see LUN %s: map the array's "
                                                                      "snapshot to it, and run `pvesm lun scan`"),
                                               job_get_core(j)->node, *name);
                json_array_append(luns, json_object_get(lun));
        }
        TRY(lun_copy_from_luns(luns, ret, err));
        find_original(inventory, ret);
        TRY(identify(j, ret, &identity, err));
        return lun_copy_take_identity(ret, identity, err);
}

static int check_stamp(const LunCopy *copy, json_object *answer, struct storaged_error *err)
{
        if (str_eq(copy->stamp, json_get_string(answer, "stamp")))
                return 0;
        return error_set(err, -ESTALE,
                         MSG(COPY_HAS_CHANGED, "the array has changed LUN %s while it was read: use a snapshot that is "
                                               "not refreshed, or pause the replication"),
                         copy->wwids.items[0]);
}

int job_lun_copy_check_unchanged(Job *j, const LunCopy *copy, struct storaged_error *err)
{
        AUTO_JSON *identity = NULL;

        TRY(identify(j, copy, &identity, err));
        return check_stamp(copy, identity, err);
}

int job_lun_copy_act(Job *j, const LunCopy *copy, const char *action, const struct storaged_pair *more,
                     json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *devices = join(&copy->devices);
        struct storaged_pair args[ARGS_MAX] = { { "vgname", copy->vg },
                                                { "devices", devices },
                                                { "proxmox", pve_is_host(job_get_core(j)) ? "1" : "0" } };
        AUTO_JSON *answer = NULL;
        size_t n = 3;

        for (; more->key; more++) {
                assert(n < ARGS_MAX);
                if (more->value)
                        args[n++] = *more;
        }
        TRY(job_act_here(j, &(ActionCall) { VOLUME_GROUP_PLUGIN, action, NULL, args, n }, &answer, err));
        TRY(check_stamp(copy, answer, err));
        *ret = TAKE(answer);
        return 0;
}

/* --- the list of copies */

static json_object *describe_lun(Job *j, json_object *lun)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *luns = json_array(), *identity = NULL;
        AUTO(lun_copy_deinit) LunCopy copy = { 0 };
        json_object *row, *metadata;
        int r;

        json_array_append(luns, json_object_get(lun));
        r = lun_copy_from_luns(luns, &copy, &why);
        if (r >= 0)
                r = identify(j, &copy, &identity, &why);
        row = JSON_OBJECT(J_COPY("wwid", lun), J_COPY("size", lun), J_STRING("vg", copy.vg),
                          J_VALUE("storages", to_array(&copy.storages)), J_IF(r < 0, J_STRING("reason", why.text)));
        metadata = json_get_row(json_get(identity, "devices"), 0);
        if (metadata)
                JSON_SET(row, J_COPY("time", metadata), J_COPY("seqno", metadata), J_COPY("pvs", metadata),
                         J_BOOL01("complete", json_get_uint(metadata, "pvs", 0) == copy.devices.n));
        return row;
}

int job_lun_copy_list(Job *j, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *inventory = NULL, *rows = json_array();

        TRY(read_luns(j, &inventory, err));
        JSON_EACH (lun, json_get(inventory, "luns"))
                if (lun_is_copy(lun))
                        json_array_append(rows, describe_lun(j, lun));
        *ret = TAKE(rows);
        return 0;
}

/* --- the volumes of one copy */

json_object *job_lun_copy_list_original(Job *j, const LunCopy *copy)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) char *devices = join(&copy->original_devices);
        const struct storaged_pair args[] = { { "vgname", copy->vg }, { "devices", devices } };
        AUTO_JSON *answer = NULL;

        if (job_act_here(j, &(ActionCall) { VOLUME_GROUP_PLUGIN, "copy-list", NULL, args, 2 }, &answer, &ignored) < 0)
                return NULL;
        return lun_copy_index_volumes(answer);
}

int job_lun_copy_show(Job *j, const char *wwids, json_object **ret, struct storaged_error *err)
{
        AUTO(lun_copy_deinit) LunCopy copy = { 0 };
        AUTO_JSON *answer = NULL, *original = NULL;

        TRY(job_lun_copy_find(j, wwids, &copy, err));
        TRY(job_lun_copy_act(j, &copy, "copy-list", &(struct storaged_pair) { 0 }, &answer, err));
        original = job_lun_copy_list_original(j, &copy);
        JSON_EACH (row, json_get(answer, "volumes")) {
                json_object *now = json_get(original, json_get_string(row, "volume"));

                JSON_SET(row, J_IF(original, J_BOOL01("exists", lun_copy_is_same_disk(row, now))));
                json_object_object_del(row, "layer-ids");
        }
        *ret = JSON_OBJECT(J_VALUE("luns", to_array(&copy.wwids)), J_STRING("vg", copy.vg),
                           J_VALUE("storages", to_array(&copy.storages)), J_UINT("time", copy.time),
                           J_COPY("volumes", answer));
        return 0;
}
