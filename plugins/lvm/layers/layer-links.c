/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Creates symbolic links to the layers of a volume. Each one points to udev's link for the LV's UUID, so it stays valid
 * after a rename, and never leads to another LV.
 *
 * A layer that is added under a running guest gets a set of its own, which is named after its UUID. The link to it has
 * the volume's name for good. Only a guest's start repoints a link whose layer still exists.
 */
#include "lvm/layers/layer-links.h"

#include <errno.h>
#include <glob.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/try.h"
#include "lvm/layers/chain.h"
#include "lvm/layers/layer.h"
#include "lvm/layers/template.h"
#include "wire/image/layer-link.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define DEVICE_PREFIX "/dev/disk/by-id/dm-uuid-"
#define DEVICE_SIZE (sizeof(DEVICE_PREFIX) + DM_UUID_MAX)
#define STARTED_MARK "started" /* in a set that a guest has started on, and so may have any link of open */

/* One directory of links that is being filled. */
typedef struct Set {
        Lvm *l;
        STORAGED_VOL;
        const char *dir;
        bool repoints; /* a guest is about to start, so a link may be taken from a layer that still exists */
        struct storaged_error *err;
} Set;

/* --- single links */

/* Finds udev's link to an active LV. */
static int find_device(const Lvm *l, const char *lv, char ret[static DEVICE_SIZE], struct storaged_error *err)
{
        const char *uuid;
        struct stat st;
        DmDevice d;

        TRY(dm_lookup(l->vg, lv, &d, err));
        if (!d.exists || !dm_is_of_vg(&d, l->state.uuid, &uuid) ||
            vg_find_uuid(&l->state, uuid) != vg_find(&l->state, lv))
                return error_set(err, -EBUSY,
                                 MSG(NOT_ACTIVE_NODE, "%s/%s is not active on node %s: activate its volume"), l->vg, lv,
                                 l->host->node);
        (void) snprintf(ret, DEVICE_SIZE, DEVICE_PREFIX "%s", d.uuid);
        if (stat(ret, &st) < 0 || st.st_rdev != makedev(d.major, d.minor))
                return error_set(err, -ENOENT,
                                 MSG(HAS_NO_LINK, "%s/%s has no link %s: check udev's rules for device-mapper"), l->vg,
                                 lv, ret);
        return 0;
}

/* Reads what the link points to, or "". */
static void read_link(const char *link, char ret[static DEVICE_SIZE])
{
        const ssize_t n = readlink(link, ret, DEVICE_SIZE - 1);

        ret[n < 0 ? 0 : n] = '\0';
}

static int point_link(const char *link, const char *device, struct storaged_error *err)
{
        char old[DEVICE_SIZE];

        read_link(link, old);
        if (str_eq(old, device))
                return 0;
        (void) unlink(link); /* it is usually missing */
        if (symlink(device, link) < 0)
                return error_set(err, -errno, MSG(CANNOT_CREATE_LINK, "can't create the link %s: %s"), link,
                                 strerror(errno));
        return 0;
}

/* Returns the LV that the link points to, or NULL. */
static const VgLv *find_target(const Lvm *l, const char *link)
{
        char device[DEVICE_SIZE];
        const char *uuid;
        DmDevice d = { .exists = true };

        read_link(link, device);
        (void) snprintf(d.uuid, sizeof(d.uuid), "%.*s", (int) sizeof(d.uuid) - 1,
                        str_skip(device, DEVICE_PREFIX) ?: "");
        return dm_is_of_vg(&d, l->state.uuid, &uuid) ? vg_find_uuid(&l->state, uuid) : NULL;
}

/* Returns whether the link points to an LV that is still the volume or one of its snapshots. */
static bool leads_to_layer(const Set *s, const char *link)
{
        const VgLv *lv = find_target(s->l, link);
        char snapshot[LVM_NAME_MAX];

        return lv && (str_eq(lv->name, s->vol->name) || chain_is_snapshot_of(lv->name, s->vol->name, snapshot));
}

/* Points the link to the LV, unless a running guest may have it open for another one. */
static int repoint_link(Lvm *l, const char *link, const char *lv, struct storaged_error *err)
{
        const VgLv *old = find_target(l, link);
        char device[DEVICE_SIZE];

        if (old && !str_eq(old->name, lv))
                TRY(lvm_refuse_open(l, old->name, err));
        TRY(find_device(l, lv, device, err));
        return point_link(link, device, err);
}

/* --- sets of links */

static int add_to_set(const Set *s, const char *lv)
{
        AUTO(freep) char *link = xasprintf("%s/%s", s->dir, lv);
        char device[DEVICE_SIZE];

        if (s->repoints)
                return repoint_link(s->l, link, lv, s->err);
        if (leads_to_layer(s, link))
                return 0;
        TRY(find_device(s->l, lv, device, s->err));
        return point_link(link, device, s->err);
}

static int add_snapshot_to_set(void *set, const VgLv *lv, const char *snap)
{
        (void) snap;
        return add_to_set(set, lv->name);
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

/* Gives the set a link for each name that a header may have as its backing file. */
static int fill_set(Set *s)
{
        char template[LVM_NAME_MAX];

        make_directory("/dev/storaged");
        make_directory(LAYER_LINKS);
        make_directory(s->dir);
        TRY(lvm_each_snapshot(s->l, s->vol, add_snapshot_to_set, s));
        return template_of(s->l, s->vol->name, template) ? add_to_set(s, template) : 0;
}

static char *name_set(const Lvm *l, const char *volume, const char *set)
{
        return xasprintf(LAYER_LINKS "/%s@%s@%s", l->vg, volume, set);
}

static void list_sets(const Lvm *l, const char *volume, glob_t *ret)
{
        AUTO(freep) char *pattern = name_set(l, volume, "*");

        (void) glob(pattern, GLOB_NOSORT, NULL, ret); /* without a match, the list is empty */
}

/*
 * Makes sure that the layer on `device` has a set of its own, and returns its link there. A guest's start may have
 * repointed the set that is named after the layer; the name then gets a suffix.
 */
static int make_own_link(Lvm *l, STORAGED_VOL, const char *lv, const char *device, char **ret,
                         struct storaged_error *err)
{
        for (unsigned suffix = 0;; suffix++) {
                AUTO(freep) char *name = xasprintf("%s.%u", vg_find(&l->state, lv)->uuid, suffix);
                AUTO(freep) char *dir = name_set(l, vol->name, name), *link = xasprintf("%s/%s", dir, vol->name);
                char found[DEVICE_SIZE];

                read_link(link, found);
                if (found[0] && !str_eq(found, device))
                        continue;
                if (!found[0]) {
                        TRY(fill_set(&(Set) { l, vol, dir, .err = err }));
                        TRY(point_link(link, device, err));
                }
                *ret = TAKE(link);
                return 0;
        }
}

/* --- the callers' operations */

typedef struct Listing {
        Lvm *l;
        struct storaged_volname vol;
        json_object *rows;
        struct storaged_error *err;
} Listing;

static int list_layer(void *userdata, const struct storaged_snapshot *s)
{
        const Listing *k = userdata;
        char path[PATH_MAX], device[DEVICE_SIZE];
        AUTO(freep) char *link = NULL;

        TRY(lvm_path(k->l, &k->vol, str_eq(s->name, STORAGED_CHAIN_TOP) ? NULL : s->name, path, sizeof(path), k->err));
        TRY(find_device(k->l, basename(path), device, k->err));
        TRY(make_own_link(k->l, &k->vol, basename(path), device, &link, k->err));
        json_array_append(k->rows, JSON_OBJECT(J_STRING("name", s->name), J_STRING("path", path),
                                               J_STRING("link", link), J_STRING("device", device)));
        return 0;
}

int layer_links_make(Lvm *l, const char *volume, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *answer = json_empty_object();
        Listing k = { l, { .size = sizeof(k.vol) }, json_ensure(answer, "stored", json_array), err };

        TRY(l->host->parse_volname(l->host->handle, volume ?: "", &k.vol, err));
        TRY(lvm_list_chain(l, &k.vol, list_layer, &k, err));
        JSON_SET(answer, J_BOOL01("thin", layer_is_thin(l, k.vol.name)));
        *ret = TAKE(answer);
        return 0;
}

/* Returns the link's name within its set, or NULL if the link is not one of this volume's. */
static const char *get_name_in_set(const Lvm *l, STORAGED_VOL, const char *link)
{
        AUTO(freep) char *prefix = name_set(l, vol->name, "");
        const char *set = str_skip(link, prefix), *slash = set ? strchr(set, '/') : NULL;
        char snapshot[LVM_NAME_MAX];

        if (!slash || strchr(slash + 1, '/'))
                return NULL;
        const char *name = slash + 1;
        return str_eq(name, vol->name) || chain_is_snapshot_of(name, vol->name, snapshot) || str_skip(name, "base-")
                       ? name
                       : NULL;
}

static int refuse_link(const Lvm *l, STORAGED_VOL, const char *link, struct storaged_error *err)
{
        return error_set(err, -EINVAL,
                         MSG(LINK_CANNOT_STAND_FOR_VOLUME,
                             "the link %s can't stand for volume '%s:%s': start the guest with `pvesm guest start`, or "
                             "give its disk the path from `pvesm path`, and no <backingStore>"),
                         link, l->storage, vol->name);
}

/* Lists the LVs of the volume's own chain from the top down, with its template. */
static int list_chain(Lvm *l, STORAGED_VOL, StrList *ret, struct storaged_error *err)
{
        AUTO(freep) Links *all = NULL;

        TRY(links_read(l, vol, &all, err));
        TRY(links_need_sound(l, vol, all, err));
        strlist_append(ret, vol->name);
        for (const Link *k = links_of(all, all->on); k; k = links_of(all, k->on))
                strlist_append(ret, k->lv);
        if (all->base[0])
                strlist_append(ret, all->base);
        return 0;
}

/* Checks that each listed path is a link of this volume, or the plain path of the LV at that place in the chain. */
static int check_listed(Lvm *l, STORAGED_VOL, const StrList *paths, const StrList *lvs, struct storaged_error *err)
{
        if (paths->n != lvs->n)
                return refuse_link(l, vol, paths->items[0], err);
        for (size_t i = 0; i < paths->n; i++) {
                AUTO(freep) char *plain = xasprintf("/dev/%s/%s", l->vg, lvs->items[i]);

                if (!get_name_in_set(l, vol, paths->items[i]) && !str_eq(paths->items[i], plain))
                        return refuse_link(l, vol, paths->items[i], err);
                for (size_t k = 0; k < i; k++)
                        if (str_eq(paths->items[k], paths->items[i]))
                                return refuse_link(l, vol, paths->items[i], err);
        }
        return 0;
}

/* Fills the link's set, and marks it as one that a guest has started on. */
static int prepare_set(Lvm *l, STORAGED_VOL, const char *link, bool repoints, struct storaged_error *err)
{
        AUTO(freep) char *dir = xstrndup(link, (size_t) (strrchr(link, '/') - link));
        AUTO(freep) char *mark = xasprintf("%s/" STARTED_MARK, dir);

        TRY(fill_set(&(Set) { l, vol, dir, repoints, err }));
        return point_link(mark, ".", err);
}

/*
 * Prepares a definition that lists all layers, as libvirt's own snapshots do. The links' names may be outdated, so each
 * one gets the layer at its place in the chain.
 */
static int prepare_listed(Lvm *l, STORAGED_VOL, const char *link, const char *below, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList paths = STRLIST_INIT, lvs = STRLIST_INIT;

        strlist_append(&paths, link);
        alloc_check(strlist_split(&paths, below, ",") >= 0);
        TRY(list_chain(l, vol, &lvs, err));
        TRY(check_listed(l, vol, &paths, &lvs, err));
        for (size_t i = 0; i < paths.n; i++) {
                if (!get_name_in_set(l, vol, paths.items[i]))
                        continue;
                TRY(prepare_set(l, vol, paths.items[i], false, err));
                TRY(repoint_link(l, paths.items[i], lvs.items[i], err));
        }
        return 0;
}

int layer_links_prepare_start(Lvm *l, STORAGED_VOL, const char *link, const char *below, struct storaged_error *err)
{
        const char *name = get_name_in_set(l, vol, link);

        TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
        if (name && below)
                return prepare_listed(l, vol, link, below, err);
        /* After a merge, the top layer is open by a snapshot's name. A new snapshot may have taken that name since. */
        if (!name || (!str_eq(name, vol->name) && vg_find(&l->state, name)))
                return refuse_link(l, vol, link, err);
        TRY(prepare_set(l, vol, link, true, err));
        return repoint_link(l, link, vol->name, err);
}

void layer_links_add(Lvm *l, STORAGED_VOL)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) char *dir = name_set(l, vol->name, LAYER_START_SET), *link = NULL;
        Set start = { l, vol, dir, .err = &ignored };
        char device[DEVICE_SIZE];

        if (find_device(l, vol->name, device, &ignored) < 0 || fill_set(&start) < 0)
                return;
        (void) add_to_set(&start, vol->name);
        (void) make_own_link(l, vol, vol->name, device, &link, &ignored);
}

static void remove_set(const char *dir)
{
        AUTO(freep) char *pattern = xasprintf("%s/*", dir);
        AUTO(globfree) glob_t links = { 0 };

        (void) glob(pattern, GLOB_NOSORT, NULL, &links);
        for (size_t i = 0; i < links.gl_pathc; i++)
                (void) unlink(links.gl_pathv[i]);
        (void) remove(dir); /* what is left does no harm, and goes with the next reboot */
}

/* Returns whether the set was made for a single layer, which a merge has removed. */
static bool is_abandoned(const Set *s)
{
        AUTO(freep) char *link = xasprintf("%s/%s", s->dir, s->vol->name);
        AUTO(freep) char *mark = xasprintf("%s/" STARTED_MARK, s->dir);

        return access(mark, F_OK) < 0 && !leads_to_layer(s, link);
}

void layer_links_renew(Lvm *l, STORAGED_VOL)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(globfree) glob_t sets = { 0 };

        list_sets(l, vol->name, &sets);
        for (size_t i = 0; i < sets.gl_pathc; i++) {
                Set s = { l, vol, sets.gl_pathv[i], .err = &ignored };

                if (is_abandoned(&s))
                        remove_set(s.dir);
                else
                        (void) fill_set(&s); /* only programs that open a link anew would miss a backing file */
        }
}

void layer_links_remove(const Lvm *l, const char *volume)
{
        AUTO(globfree) glob_t sets = { 0 };

        list_sets(l, volume, &sets);
        for (size_t i = 0; i < sets.gl_pathc; i++)
                remove_set(sets.gl_pathv[i]);
}
