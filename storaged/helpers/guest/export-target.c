/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds out whether an export would overwrite what it reads: the volume, one of its snapshots, or an image that it is
 * built on. The target may reach them through a link or another mount.
 */
#include "helpers/guest/export-target.h"

#include "base/try.h"
#include "helpers/guest/layers.h"
#include "helpers/guest/lookup.h"
#include "helpers/guest/place.h"
#include "wire/guest.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/traits.h"

static bool is_same_file(const char *file, const char *other)
{
        AUTO(lookup_deinit) Lookup a = { 0 }, b = { 0 };

        if (!path_is_local(other) || lookup_path(file, &a) < 0 || lookup_path(other, &b) < 0)
                return false;
        return a.st.st_dev == b.st.st_dev && a.st.st_ino == b.st.st_ino;
}

/* Returns 1 if `file`, which `target` describes, is the volume or one of its snapshots. Otherwise returns 0. */
static int is_part_of(json_object *places, const char *file, const DiskRef *target, const char *volid)
{
        AUTO_JSON *indirect = json_empty_object();
        AUTO(freep) char *path = NULL;

        if (disk_ref_has_id(target, volid) || disk_ref_is_on_snapshot_of(target, volid))
                return 1;
        if (place_name(places, volid, &path) >= 0 && is_same_file(file, path))
                return 1;
        TRY(place_find_indirect(places, volid, file, indirect));
        return json_get(indirect, "volume") != NULL;
}

/* Like is_part_of(), for the backing files and data files that the volume's header names. */
static int is_layer_of(json_object *places, const char *file, const DiskRef *target, const char *volid)
{
        const bool has_header = str_ends_with(volid, ".qcow2") || str_ends_with(volid, ".vmdk");
        AUTO_JSON *disks = json_array(), *chains = NULL;

        json_array_append(disks, JSON_OBJECT(J_STRING("volume", volid), J_BOOL01("header", has_header)));
        TRY(layers_find(places, disks, &chains));
        JSON_EACH (layer, json_get_row(chains, 0)) {
                const char *layer_volid = json_get_string(layer, "volume");

                if (is_same_file(file, json_get_string(layer, "path")))
                        return 1;
                if (layer_volid && TRY(is_part_of(places, file, target, layer_volid)) > 0)
                        return 1;
        }
        return 0;
}

int export_target_describe(json_object *args, json_object **ret)
{
        const char *file = json_get_string(args, "file") ?: "", *volid = json_get_string(args, "volume") ?: "";
        json_object *places = json_get(args, "places");
        AUTO_JSON *described = json_empty_object();
        AUTO(disk_ref_deinit) DiskRef target = { 0 };
        int is_source;

        TRY(place_describe(places, file, described));
        TRY(disk_ref_from_json(described, &target));
        is_source = TRY(is_part_of(places, file, &target, volid));
        if (!is_source)
                is_source = TRY(is_layer_of(places, file, &target, volid));
        *ret = JSON_OBJECT(J_STRING("volume", target.volid), J_BOOL01("is-source", is_source));
        return 0;
}
