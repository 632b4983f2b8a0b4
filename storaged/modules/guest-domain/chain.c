/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-domain/chain.h"

#include "base/alloc.h"
#include "base/try.h"
#include "core/volume/volume.h"
#include "modules/guest/agent.h"
#include "modules/guest/places.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/traits.h"

void disk_chain_deinit(DiskChain *chain)
{
        free(chain->qemu_name);
}

static const char *get_file_name(json_object *layer)
{
        const char *name = json_get_string(layer, json_get(layer, "volume") ? "volume" : "path");

        return volid_get_file_name(name ?: "");
}

static bool has_data_file(json_object *layers)
{
        JSON_EACH (layer, layers)
                if (json_get(layer, "data-file"))
                        return true;
        return false;
}

/* Returns whether the definition lists a file that storaged can't have put below the volume. */
static bool lists_foreign_file(json_object *layers)
{
        for (size_t i = 1; i < json_count_rows(layers); i++) {
                const char *name = get_file_name(json_get_row(layers, i));

                if (!file_is_template(name) && !file_is_snapshot_of(name, get_file_name(json_get_row(layers, 0))))
                        return true;
        }
        return has_data_file(layers);
}

static bool lists_backing(json_object *layers)
{
        return json_count_rows(layers) > 1 || has_data_file(layers);
}

enum chain_origin chain_judge(json_object *chain, json_object *volume)
{
        json_object *layers = json_get(chain, "layers"), *top = json_get_row(layers, 0);
        const bool is_listed = lists_backing(layers) || json_get_bool(chain, "closed", false);
        const enum chain_origin of_files = is_listed ? CHAIN_LISTED : CHAIN_IN_HEADERS;
        const char *parent = volid_get_file_name(json_get_string(volume, "parent") ?: "");
        const char *below = get_file_name(json_get_row(layers, 1));
        const bool is_on_snapshot = file_is_snapshot_of(parent, get_file_name(top));

        /* The guest may use a volume in another format than its name says, as with qcow2 on a raw logical volume. */
        const char *format =
                str_eq(json_get_string(volume, "format"), "iso") ? "raw" : json_get_string(volume, "format");
        if (!str_eq(format, json_get_string(top, "format") ?: "raw"))
                return of_files;
        if (str_eq(format, "raw"))
                return CHAIN_OF_STORAGE;
        if (lists_foreign_file(layers))
                return is_on_snapshot && !str_eq(below, parent) ? CHAIN_CONFLICT : CHAIN_LISTED;
        /* Listed snapshots may be outdated. libvirt's hook lets no guest start on those, so the storage is right. */
        if (is_on_snapshot)
                return CHAIN_OF_STORAGE;
        if (file_is_template(below) && !str_eq(below, parent))
                return CHAIN_LISTED;
        const bool has_foreign_parent = *parent && !file_is_template(parent);
        return has_foreign_parent || json_get(volume, "data-file") ? of_files : CHAIN_OF_STORAGE;
}

static json_object *describe_file(const char *path)
{
        return JSON_OBJECT(J_STRING("driver", path_is_device(path) ? "host_device" : "file"),
                           J_STRING("filename", path));
}

/* Returns QEMU's options for the layer at `index` and those below it, or NULL if one of them has no path. */
static json_object *describe_layers(json_object *chain, size_t index)
{
        json_object *layers = json_get(chain, "layers"), *layer = json_get_row(layers, index);
        const char *path = json_get_string(layer, "path"), *data = json_get_string(layer, "data-file");
        const char *format = json_get_string(layer, "format") ?: "raw";

        if (!path_is_local(path))
                return NULL;
        AUTO_JSON *node = JSON_OBJECT(J_STRING("driver", format), J_VALUE("file", describe_file(path)),
                                      J_IF(data, J_VALUE("data-file", describe_file(data))));
        if (str_eq(format, "raw"))
                return TAKE(node);
        if (index + 1 < json_count_rows(layers)) {
                json_object *backing = describe_layers(chain, index + 1);

                if (!backing)
                        return NULL;
                JSON_SET(node, J_VALUE("backing", backing));
        } else if (json_get_bool(chain, "closed", false)) {
                json_set_or_null(node, "backing", NULL);
        }
        return TAKE(node);
}

static char *make_qemu_name(json_object *chain, enum chain_origin origin)
{
        json_object *top = json_get_row(json_get(chain, "layers"), 0);
        AUTO_JSON *options = describe_layers(chain, 0);

        if (!options)
                return NULL;
        if (origin != CHAIN_LISTED || str_eq(json_get_string(options, "driver"), "raw"))
                return xstrdup(json_get_string(top, "path"));
        return xasprintf("json:%s", json_text(options));
}

int job_disk_chain_read(Job *j, const Guest *g, const char *slot, DiskChain *ret, struct storaged_error *err)
{
        AUTO_JSON *args = json_checked(places_make_args(job_get_core(j))), *chain = NULL, *info = NULL, *volume = NULL;
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        JSON_SET(args, J_STRING("disk", slot));
        TRY(job_guest_agent(j, g, NULL, "chain", TAKE(args), &chain, err));
        const char *volid = json_get_string(json_get_row(json_get(chain, "layers"), 0), "volume");
        /* A file or device that was named by hand has an id, too, but its storage can't describe it. */
        if (volid && volume_info(job_get_core(j), volid, &info, &ignored) >= 0)
                TRY(job_volume_by_id(j, (VolumeCall) { VOLUME_STAT }, volid, json_empty_object(), &volume, err));
        const enum chain_origin origin = chain_judge(chain, volume);
        if (origin == CHAIN_CONFLICT)
                return error_set_about(err, -EINVAL, ABOUT(.guest = g->id),
                                       MSG(BACKING_STORE_HIDES_SNAPSHOTS,
                                           "guest %s: the <backingStore> of disk %s does not "
                                           "match its snapshots: remove that element"),
                                       g->id, slot);
        *ret = (DiskChain) { origin, lists_backing(json_get(chain, "layers")), make_qemu_name(chain, origin) };
        return 0;
}
