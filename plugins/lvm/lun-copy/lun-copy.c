/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * LVM reads the copy's metadata, limited to the copy's devices and without locks or backups of the metadata. The
 * images' headers are read from those devices directly.
 *
 * An array can refresh its snapshot at any time. So each answer has a stamp of the metadata from before the reading,
 * which the daemon compares when it has copied the data.
 */
#include "lvm/lun-copy/lun-copy.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/str.h"
#include "base/try.h"
#include "common-lvm/group.h"
#include "lvm/layers/template.h"
#include "lvm/lun-copy/mapping.h"
#include "lvm/lun-copy/resolve.h"
#include "wire/json-literal.h"
#include "wire/lun-copy.h"

#define P_TEXT(name_, flags_, max_length_, description_) \
        { .name = (name_),                               \
          .type = STORAGED_PROPERTY_STRING,              \
          .flags = (flags_),                             \
          .max_length = (max_length_),                   \
          .description = (description_) }
#define P_DEVICES P_TEXT("devices", STORAGED_PROPERTY_REQUIRED, 65536, "The copy's devices, separated by commas.")
#define P_ID(flags_) P_TEXT("id", flags_, LUN_COPY_ID_MAX, "Becomes part of the devices' names.")

const struct storaged_property copy_identify_params[] = { P_DEVICES, { 0 } };
const struct storaged_property copy_unmap_params[] = { P_ID(STORAGED_PROPERTY_REQUIRED), { 0 } };
const struct storaged_property copy_read_params[] = {
        P_VG,
        P_DEVICES,
        { .name = "proxmox", .type = STORAGED_PROPERTY_BOOLEAN, .description = "Proxmox VE has used the group." },
        P_TEXT("volume", 0, LVM_NAME_MAX - 1, "The volume to map."),
        P_TEXT("snapshot", 0, 100, "Map this snapshot of the volume."),
        P_TEXT("layer", 0, LVM_NAME_MAX - 1, "Map the volume from this layer down."),
        P_ID(0),
        { 0 },
};

typedef struct Copy {
        StrList devices;
        Lvm lvm; /* only what reports and places.h need */
        Places places;
        CopyGroup group;
        json_object *answer;
} Copy;

static void copy_deinit(Copy *c)
{
        strlist_deinit(&c->devices);
        lvm_cmd_deinit(&c->lvm.cmd);
        vg_deinit(&c->lvm.state);
        free(c->lvm.vg);
        places_deinit(&c->places);
        json_object_put(c->answer);
}

/* --- the state of the metadata */

static bool has_metadata(const MdaState *state)
{
        for (size_t i = 0; i < state->label.n_areas; i++)
                if (!(state->locations[i].flags & MDA_IGNORED))
                        return true;
        return false;
}

/* Adds the stamp, and a row for each device with metadata. A physical volume need not have any. */
static int identify(Copy *c, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf stamp = STRBUF_INIT;
        json_object *rows = json_array();

        JSON_SET(c->answer, J_VALUE("devices", rows));
        VEC_EACH (device, &c->devices) {
                AUTO(freep) char *text = NULL;
                MdaSummary summary;
                MdaState state = { 0 };
                int r = mda_read(*device, &state);

                if (r >= 0 && !has_metadata(&state))
                        continue;
                if (r >= 0)
                        r = mda_read_text(*device, &state, &text);
                if (r < 0)
                        return error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), *device, strerror(-r));
                summary = mda_summarize(text);
                strbuf_addf(&stamp, "%s/%" PRIu64 "/%08" PRIx32 "/%08" PRIx32 " ", state.label.pv_uuid, summary.seqno,
                            state.locations[0].checksum, state.locations[1].checksum);
                json_array_append(rows, JSON_OBJECT(J_STRING("device", *device), J_UINT("seqno", summary.seqno),
                                                    J_UINT("time", summary.time), J_UINT("pvs", summary.n_pvs)));
        }
        JSON_SET(c->answer, J_STRING("stamp", stamp.data ?: ""));
        return 0;
}

/* --- reading the group */

static int read_header(void *userdata, const char *lv, ImageInfo *ret)
{
        const Copy *c = userdata;

        return places_read_header(&c->lvm, &c->places, lv, ret);
}

static int read_group(Copy *c, const struct storaged_host *host, const struct storaged_config *args,
                      struct storaged_error *err)
{
        Lvm *l = &c->lvm;

        l->host = host;
        l->vg = xstrdup(storaged_config_get(args, "vgname"));
        l->cmd = (LvmCmd) { .what = "the copy", .skips_locks = true, .pin.host = host };
        alloc_check(lvm_cmd_limit(&l->cmd, (const char *const *) c->devices.items, c->devices.n) >= 0);
        TRY(vg_read_copy(&l->state, &l->cmd, l->vg, err));
        TRY(places_read(l, false, &c->places, err));
        c->group = (CopyGroup) { .name = l->vg,
                                 .lvs = l->state.lvs,
                                 .n_lvs = l->state.n_lvs,
                                 .read_header = read_header,
                                 .userdata = c,
                                 .is_of_proxmox = str_eq(storaged_config_get(args, "proxmox"), "1") };
        return 0;
}

static int resolve(const Copy *c, const CopyRequest *request, CopyChain *ret, struct storaged_error *err)
{
        TRY(copy_resolve(&c->group, request, ret, err));
        for (size_t i = 0; i < ret->n; i++)
                if (!copy_can_map(&c->places, ret->layers[i]))
                        return error_set(err, -EUCLEAN,
                                         MSG(COPY_LAYER_UNUSABLE,
                                             "volume '%s' can't be restored from this copy: its layer '%.200s' %s"),
                                         request->volume, ret->layers[i]->name,
                                         MSG(IS_NOT_LINEAR, "is not a linear logical volume"));
        return 0;
}

/* --- listing its volumes */

static json_object *describe_snapshots(const Copy *c, const char *volume)
{
        json_object *names = json_array();
        char name[LVM_NAME_MAX];

        for (const VgLv *lv = NULL; (lv = copy_next_snapshot(&c->group, volume, lv, name));)
                json_array_append(names, json_string(name));
        return names;
}

/* Returns when the disk was created: the time of its oldest layer, apart from a template. */
static int64_t get_creation_time(const CopyChain *chain)
{
        int64_t time = chain->layers[0]->ctime;

        for (size_t i = 1; i < chain->n && !str_skip(chain->layers[i]->name, "base-"); i++)
                time = MIN(time, chain->layers[i]->ctime);
        return time;
}

/* Lists the UUIDs of the disk's layers, apart from a template. They tell it from another disk of the same name. */
static json_object *describe_layers(const CopyChain *chain)
{
        json_object *uuids = json_array();

        for (size_t i = 0; i < chain->n && (i == 0 || !str_skip(chain->layers[i]->name, "base-")); i++)
                json_array_append(uuids, json_string(chain->layers[i]->uuid));
        return uuids;
}

static json_object *describe_volume(const Copy *c, const char *volume)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        json_object *row = JSON_OBJECT(J_STRING("volume", volume), J_VALUE("snapshots", describe_snapshots(c, volume)));
        CopyChain chain;

        if (resolve(c, &(CopyRequest) { volume }, &chain, &why) < 0)
                JSON_SET(row, J_STRING("reason", why.text));
        else
                JSON_SET(row, J_UINT("size", chain.bytes), J_INT("ctime", get_creation_time(&chain)),
                         J_VALUE("layer-ids", describe_layers(&chain)));
        return row;
}

static void list_volumes(Copy *c)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        json_object *rows = json_array();
        char volume[LVM_NAME_MAX];

        for (const VgLv *lv = c->group.lvs; lv < c->group.lvs + c->group.n_lvs; lv++)
                if (copy_get_volume(lv, volume))
                        strlist_append(&names, volume);
        strlist_sort(&names);
        for (size_t i = 0; i < names.n; i++)
                if (i == 0 || !str_eq(names.items[i], names.items[i - 1]))
                        json_array_append(rows, describe_volume(c, names.items[i]));
        JSON_SET(c->answer, J_VALUE("volumes", rows));
}

/* --- mapping one of them */

static int check_id(const char *id, struct storaged_error *err)
{
        if (lun_copy_is_id(id))
                return 0;
        return error_set_param(err, -EINVAL, "id", MSG(COPY_INVALID_ID, "invalid id '%s': use only digits and a to f"),
                               id);
}

/* Estimates how much data the chain has. A layer whose tables can't be read counts with its whole size. */
static uint64_t measure(const Copy *c, const CopyChain *chain)
{
        uint64_t total = 0;

        for (size_t i = 0; i < chain->n; i++) {
                uint64_t used = chain->layers[i]->bytes;

                if (chain->is_qcow2)
                        (void) places_read_used(&c->lvm, &c->places, chain->layers[i], &used);
                total += used;
        }
        return MIN(total, chain->bytes);
}

/* Without an id, this is a dry run. After a failure, the caller removes the devices that were made. */
static int map_volume(Copy *c, const struct storaged_config *args, struct storaged_error *err)
{
        const CopyRequest request = { .volume = storaged_config_get(args, "volume") ?: "",
                                      .snapshot = storaged_config_get(args, "snapshot"),
                                      .layer = storaged_config_get(args, "layer") };
        const char *id = storaged_config_get(args, "id");
        json_object *layers = json_array();
        CopyChain chain;

        JSON_SET(c->answer, J_VALUE("layers", layers));
        if (id)
                TRY(check_id(id, err));
        TRY(resolve(c, &request, &chain, err));
        for (size_t i = 0; i < chain.n; i++) {
                AUTO(freep) char *name = xasprintf(LUN_COPY_DEVICE_PREFIX "%s-%zu", id ?: "", i);
                AUTO(freep) char *path = xasprintf(LVM_MAPPER "%s", name);

                if (id)
                        TRY(copy_map(&c->places, chain.layers[i], name, err));
                json_array_append(layers, JSON_OBJECT(J_STRING("name", chain.layers[i]->name), J_STRING("path", path)));
        }
        JSON_SET(c->answer, J_STRING("format", chain.is_qcow2 ? "qcow2" : "raw"), J_UINT("size", chain.bytes),
                 J_UINT("used", measure(c, &chain)));
        return 0;
}

static int unmap(const char *id, struct storaged_error *err)
{
        AUTO(freep) char *prefix = xasprintf(LUN_COPY_DEVICE_PREFIX "%s", id);

        TRY(check_id(id, err));
        return copy_unmap(prefix, err);
}

/* The devices become part of LVM's filter, and an empty filter would let LVM see the original. */
static int read_devices(Copy *c, const char *list, struct storaged_error *err)
{
        bool are_valid;

        alloc_check(strlist_split(&c->devices, list ?: "", ",") >= 0);
        are_valid = c->devices.n > 0;
        VEC_EACH (device, &c->devices)
                are_valid = are_valid && str_skip(*device, "/dev/") && !strstr(*device, "/../");
        if (!are_valid)
                return error_set_param(err, -EINVAL, "devices",
                                       MSG(NOT_DEVICE_BELOW_DEV, "'%s' is not a device below /dev"), list ?: "");
        return 0;
}

int lun_copy_act(const struct storaged_host *host, const char *action, const struct storaged_config *args,
                 json_object **ret, struct storaged_error *err)
{
        AUTO(copy_deinit) Copy c = { .answer = json_empty_object() };

        if (str_eq(action, "copy-unmap"))
                return unmap(storaged_config_get(args, "id") ?: "", err);
        TRY(read_devices(&c, storaged_config_get(args, "devices"), err));
        TRY(identify(&c, err));
        if (!str_eq(action, "copy-identify"))
                TRY(read_group(&c, host, args, err));
        if (str_eq(action, "copy-list"))
                list_volumes(&c);
        if (str_eq(action, "copy-map"))
                TRY(map_volume(&c, args, err));
        *ret = TAKE(c.answer);
        return 0;
}
