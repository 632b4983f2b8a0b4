/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lists volumes. The name of a linked clone begins with its template if that is a volume of this storage. */
#include <errno.h>
#include <stdlib.h>

#include "base/message.h"
#include "rbd/header.h"

typedef struct Listing {
        RbdStore *store;
        const struct storaged_list_filter *filter; /* NULL: for a single volume */
        storaged_volume_fn fn;
        void *userdata;
} Listing;

static int compare_vmids(const void *a, const void *b)
{
        uint32_t x = *(const uint32_t *) a, y = *(const uint32_t *) b;

        return (x > y) - (x < y);
}

static uint32_t content_of(const struct storaged_list_filter *f, uint32_t vmid)
{
        return f && f->n_container_vmids > 0 &&
                               bsearch(&vmid, f->container_vmids, f->n_container_vmids, sizeof(vmid), compare_vmids)
                       ? STORAGED_CONTENT_ROOTDIR
                       : STORAGED_CONTENT_IMAGES;
}

/* A list skips images that aren't volumes. */
static int give_row(const Listing *l, const ImageHeader *h)
{
        const struct storaged_host *host = l->store->cluster.host;
        struct storaged_volname vol = { .size = sizeof(vol) };
        struct storaged_volume row = { .size = sizeof(row), .format = "raw", .used_bytes = STORAGED_SIZE_UNKNOWN };
        char volname[STORAGED_VOLNAME_MAX], parent_name[STORAGED_VOLNAME_MAX];

        if (h->parent_name && h->is_parent_here && strncmp(h->parent_name, "base-", 5) == 0 &&
            strcmp(h->parent_snap_name, TEMPLATE_SNAPSHOT) == 0)
                (void) snprintf(volname, sizeof(volname), "%.500s/%.500s", h->parent_name, h->name);
        else
                (void) snprintf(volname, sizeof(volname), "%s", h->name);
        if (host->parse_volname(host->handle, volname, &vol, NULL) < 0 && l->filter)
                return 0;
        row.content = content_of(l->filter, vol.vmid);
        if (l->filter && ((l->filter->vmid && l->filter->vmid != vol.vmid) || !(l->filter->contents & row.content)))
                return 0;
        if (h->parent_name) {
                (void) snprintf(parent_name, sizeof(parent_name), "%.500s@%.255s", h->parent_name, h->parent_snap_name);
                row.parent = parent_name;
        }
        row.volname = volname;
        row.bytes = h->bytes;
        row.vmid = vol.vmid;
        return l->fn(l->userdata, &row);
}

static int give_rows(const Listing *l, const ImageHeaders *h)
{
        int r = 0;

        for (size_t i = 0; r == 0 && i < h->n; i++)
                if (h->items[i].result >= 0)
                        r = give_row(l, &h->items[i]);
        return r;
}

int rbdstore_list(void *self, const struct storaged_list_filter *filter, storaged_volume_fn fn, void *userdata,
                  STORAGED_ERR)
{
        RbdStore *s = self;
        AUTO(headers_deinit) ImageHeaders h = { 0 };
        Listing l = { .store = s, .filter = filter, .fn = fn, .userdata = userdata };
        int r;

        STORE_WATCH(s, ACTION_MSG(TO_LIST_IMAGES_POOL, "list the images of pool '%s'"), s->pool);
        if (!(filter->contents & (STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR)))
                return 0;
        r = store_open(s, err);
        if (r >= 0)
                r = headers_list(s, &h, err);
        if (r >= 0)
                r = headers_read_parents(s, &h, err);
        return r < 0 ? r : give_rows(&l, &h);
}

/* --- one volume */

typedef struct Used {
        uint64_t bytes;
} Used;

static int add_extent(uint64_t offset, size_t n, int exists, void *userdata)
{
        Used *u = userdata;

        (void) offset;
        if (exists)
                u->bytes += n;
        return 0;
}

/* With an object map this counts whole objects and doesn't read them. */
static uint64_t used_bytes(rbd_image_t image, uint64_t size)
{
        uint64_t features = 0, flags = 0;
        Used u = { 0 };

        if (rbd_get_features(image, &features) < 0 || !(features & RBD_FEATURE_FAST_DIFF) ||
            rbd_get_flags(image, &flags) < 0 || (flags & RBD_FLAG_FAST_DIFF_INVALID) ||
            rbd_diff_iterate2(image, NULL, 0, size, 0, 1, add_extent, &u) < 0)
                return STORAGED_SIZE_UNKNOWN;
        return u.bytes;
}

static int give_stat(void *userdata, const struct storaged_volume *row)
{
        Listing *l = userdata;
        AUTO(image_closep) rbd_image_t image = NULL;
        struct storaged_volume v = *row;
        const char *slash = strrchr(row->volname, '/');

        if (image_open(l->store, slash ? slash + 1 : row->volname, NULL, IMAGE_READ, &image, NULL) >= 0)
                v.used_bytes = used_bytes(image, v.bytes);
        return l->fn(l->userdata, &v);
}

int rbdstore_stat(void *self, STORAGED_VOL, storaged_volume_fn fn, void *userdata, STORAGED_ERR)
{
        RbdStore *s = self;
        AUTO(headers_deinit) ImageHeaders h = { 0 };
        Listing outer = { .store = s, .fn = fn, .userdata = userdata };
        Listing l = { .store = s, .fn = give_stat, .userdata = &outer };
        int r;

        STORE_WATCH(s, ACTION_MSG(TO_READ_VOLUME, "read volume '%s'"), vol->name);
        r = store_open(s, err);
        if (r >= 0)
                r = headers_find(s, vol->name, &h, err);
        if (r >= 0)
                r = headers_read_parents(s, &h, err);
        return r < 0 ? r : give_rows(&l, &h);
}

int rbdstore_inode(RbdStore *s, const struct storaged_config *args, storaged_json_fn fn, void *userdata, STORAGED_ERR)
{
        const char *name = basename(storaged_config_get(args, "volume"));
        char id[IMAGE_ID_MAX] = "", answer[48];
        int r;

        STORE_WATCH(s, ACTION_MSG(TO_READ_VOLUME, "read volume '%s'"), name);
        r = store_open(s, err);
        if (r < 0)
                return r;
        r = image_id(s, name, id);
        if (r < 0 && r != -ENOENT)
                return image_fail(s, r, "read", name, err);
        (void) snprintf(answer, sizeof(answer), "{\"inode\":%llu}", strtoull(id, NULL, 16) & INT64_MAX);
        return fn(userdata, answer, strlen(answer));
}
