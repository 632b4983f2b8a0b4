/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Creates symbolic links to the layers of a volume. Each one points to udev's link for the LV's UUID, so it stays valid
 * after a rename, and never leads to another LV.
 */
#include "lvm/layers/layer-links.h"

#include <errno.h>
#include <glob.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/try.h"
#include "lvm/layers/layer.h"
#include "wire/image/layer-link.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

typedef struct Linking {
        Lvm *l;
        struct storaged_volname vol;
        json_object *rows;
        struct storaged_error *err;
} Linking;

/* Removes the links to LVs of this group that no longer exist. */
static void sweep(const Lvm *l)
{
        AUTO(globfree) glob_t found = { 0 };
        char pattern[sizeof(LAYER_LINKS) + LVM_NAME_MAX + 4];

        (void) snprintf(pattern, sizeof(pattern), LAYER_LINKS "/%s@*", l->vg);
        (void) glob(pattern, GLOB_NOSORT, NULL, &found);
        for (size_t i = 0; i < found.gl_pathc; i++)
                if (!vg_find_uuid(&l->state, strrchr(found.gl_pathv[i], '@') + 1) &&
                    access(found.gl_pathv[i], F_OK) < 0)
                        (void) unlink(found.gl_pathv[i]);
}

static int make_link(const Linking *k, const char *lv, char **ret)
{
        char target[DM_UUID_MAX + 32];
        const Lvm *l = k->l;
        const char *uuid;
        struct stat st;
        DmDevice d;

        TRY(dm_lookup(l->vg, lv, &d, k->err));
        if (!d.exists || !dm_is_of_vg(&d, l->state.uuid, &uuid) ||
            vg_find_uuid(&l->state, uuid) != vg_find(&l->state, lv))
                return error_set(k->err, -EBUSY,
                                 MSG(NOT_ACTIVE_NODE, "%s/%s is not active on node %s: activate its volume"), l->vg, lv,
                                 l->host->node);
        (void) snprintf(target, sizeof(target), "/dev/disk/by-id/dm-uuid-%s", d.uuid);
        if (stat(target, &st) < 0 || st.st_rdev != makedev(d.major, d.minor))
                return error_set(k->err, -ENOENT,
                                 MSG(HAS_NO_LINK, "%s/%s has no link %s: check udev's rules for device-mapper"), l->vg,
                                 lv, target);
        *ret = xasprintf(LAYER_LINKS "/%s@%s@%s", l->vg, k->vol.name, uuid);
        if (symlink(target, *ret) < 0 && errno != EEXIST)
                return error_set(k->err, -errno, MSG(CANNOT_CREATE_LINK, "can't create the link %s: %s"), *ret,
                                 strerror(errno));
        return 0;
}

static int add_layer(void *userdata, const struct storaged_snapshot *s)
{
        const Linking *k = userdata;
        json_object *row = json_push_object(k->rows);
        AUTO(freep) char *link = NULL;
        char path[PATH_MAX];

        TRY(lvm_path(k->l, &k->vol, str_eq(s->name, STORAGED_CHAIN_TOP) ? NULL : s->name, path, sizeof(path), k->err));
        TRY(make_link(k, basename(path), &link));
        JSON_SET(row, J_STRING("name", s->name), J_STRING("path", path), J_STRING("link", link));
        return 0;
}

/*
 * Creates a directory that everybody can read, because QEMU may run as another user. If this fails, so does the first
 * link.
 */
static void make_directory(const char *path)
{
        if (mkdir(path, 0755) == 0)
                (void) chmod(path, 0755);
}

int layer_links_make(Lvm *l, const char *volume, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *answer = json_empty_object();
        Linking k = { l, { .size = sizeof(k.vol) }, json_ensure(answer, "stored", json_array), err };
        int r;

        TRY(l->host->parse_volname(l->host->handle, volume ?: "", &k.vol, err));
        make_directory("/dev/storaged");
        make_directory(LAYER_LINKS);
        r = lvm_list_chain(l, &k.vol, add_layer, &k, err);
        if (r < 0)
                return r == -ENOMEM ? error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory")) : r;
        JSON_SET(answer, J_BOOL01("thin", layer_is_thin(l, k.vol.name)));
        sweep(l);
        *ret = TAKE(answer);
        return 0;
}
