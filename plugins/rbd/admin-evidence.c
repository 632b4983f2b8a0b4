/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds out what a pool without an application is for. The evidence: file systems that use it, definitions of storages
 * that name it, and the names of its objects, which are typical of each application of Ceph. The result is only certain
 * if nothing contradicts it; otherwise the administrator has to decide. We never guess, because clients of the right
 * application may lose access to a pool that is tagged wrongly.
 */
#include "base/message.h"
#include "rbd/admin.h"

#include <ctype.h>
#include <errno.h>
#include <fnmatch.h>

#include "base/str.h"
#include "wire/json-rows.h"

#define SAMPLE_MAX 20000u /* number of objects to read; takes 0.1 to 0.5 s */

/* --- names of objects */

/* Prefixes of names, the longer ones first if one begins with another. */
static const struct {
        const char *prefix, *application;
} prefixes[] = {
        { "rbd_data.", "rbd" },
        { "rbd_header.", "rbd" },
        { "rbd_object_map.", "rbd" },
        { "rbd_id.", "rbd" },
        { "rbd_directory", "rbd" },
        { "rbd_info", "rbd" },
        { "rbd_children", "rbd" },
        { "rbd_trash", "rbd" },
        { "rbd_namespace", "rbd" },
        { "rbd_mirror", "rbd" },
        { "rbd_task", "rbd" },
        { "rbd_support", "rbd" },
        { "rbd_config", "rbd" },
        { "rbd_storaged_", "rbd" }, /* receive.c */
        { "rbd_group", "rbd" },
        { "rbd_pool_", "rbd" },
        { "rb.0.", "rbd" },
        { "journal_data.", "rbd" },
        { "journal.", "rbd" },
        { "mds0_", "cephfs" },
        { "mds_snaptable", "cephfs" },
        { ".dir.", "rgw" },
        { "default.realm", "rgw" },
        { "default.zone", "rgw" },
        { "zone_info.", "rgw" },
        { "zone_names.", "rgw" },
        { "zonegroup", "rgw" },
        { "region_info.", "rgw" },
        { "region_map", "rgw" },
        { "realms", "rgw" },
        { "periods.", "rgw" },
        { "period_config.", "rgw" },
        { "notify.", "rgw" },
        { "gc.", "rgw" },
        { "lc.", "rgw" },
        { "reshard.", "rgw" },
        { "obj_delete_at_hint.", "rgw" },
        { "data_log.", "rgw" },
        { "meta.log.", "rgw" },
        { "bucket.instance:", "rgw" },
        { ".bucket.meta.", "rgw" },
        { "data_loggenerations_metadata", "rgw" },
};

/* <inode in hex>.<8 hex digits>: a part of a file, a directory, or the journal of an MDS. */
static bool is_cephfs_object(const char *name)
{
        size_t n = strspn(name, "0123456789abcdef");

        return n >= 1 && n <= 16 && name[n] == '.' && strspn(name + n + 1, "0123456789abcdef") == 8 &&
               (name[n + 9] == '\0' || strcmp(name + n + 9, "_head") == 0 || strcmp(name + n + 9, ".inode") == 0);
}

const char *object_application(const char *name)
{
        for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++)
                if (strncmp(name, prefixes[i].prefix, strlen(prefixes[i].prefix)) == 0)
                        return prefixes[i].application;
        return is_cephfs_object(name) ? "cephfs" : NULL;
}

/* --- the evidence */

/* Such objects may be in another pool than their image. */
static bool is_image_data(const char *name)
{
        return str_skip(name, "rbd_data.") || str_skip(name, "journal_data.");
}

/* What users of RBD keep beside their images. It proves nothing: ceph-csi has the same objects for CephFS. */
static bool is_bookkeeping(const char *name)
{
        static const char *const patterns[] = {
                "csi.*",         /* Kubernetes */
                "backup.*.meta", /* OpenStack's Cinder */
                "gateway.conf",  /* ceph-iscsi */
                "nvmeof*.state", /* the NVMe gateway */
                "*.rbd",         /* the header of an image of format 1 */
        };

        for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++)
                if (fnmatch(patterns[i], name, 0) == 0)
                        return true;
        return false;
}

static void count_object(PoolEvidence *e, const char *name)
{
        const char *application = object_application(name);

        e->n_seen++;
        if (!application) {
                if (!is_bookkeeping(name) && e->n_other++ == 0)
                        (void) snprintf(e->other_example, sizeof(e->other_example), "%s", name);
        } else if (strcmp(application, "rbd") == 0) {
                e->n_rbd++;
                e->n_image_data += is_image_data(name);
        } else if (strcmp(application, "cephfs") == 0) {
                e->n_cephfs++;
        } else {
                e->n_rgw++;
        }
}

static int look_at_objects(Admin *a, const char *pool, PoolEvidence *e, STORAGED_ERR)
{
        AUTO(ceph_ioctxp) rados_ioctx_t io = NULL;
        rados_list_ctx_t list;
        const char *name = NULL;
        int r = ceph_cluster_open_pool(&a->cluster, pool, LIBRADOS_ALL_NSPACES, &io, err);

        if (r < 0)
                return r;
        r = rados_nobjects_list_open(io, &list);
        if (r < 0)
                return ceph_fail(&a->cluster, r, err, ACTION_MSG(TO_LIST_OBJECTS_POOL, "list the objects of pool '%s'"),
                                 pool);
        while (e->n_seen < SAMPLE_MAX && (r = rados_nobjects_list_next(list, &name, NULL, NULL)) >= 0) {
                count_object(e, name);
                ceph_watch_again(&a->cluster.watch);
        }
        e->is_sampled = r >= 0 && rados_nobjects_list_next(list, &name, NULL, NULL) >= 0;
        rados_nobjects_list_close(list);
        return r == -ENOENT || r >= 0
                       ? 0
                       : ceph_fail(&a->cluster, r, err,
                                   ACTION_MSG(TO_LIST_OBJECTS_POOL, "list the objects of pool '%s'"), pool);
}

static bool fs_lists_pool(json_object *fs, const char *pool)
{
        json_object *data = json_get(fs, "data_pools");
        const char *metadata = json_get_string(fs, "metadata_pool");
        size_t n = json_count_rows(data);

        if (metadata && strcmp(metadata, pool) == 0)
                return true;
        for (size_t i = 0; i < n; i++)
                if (strcmp(json_object_get_string(json_object_array_get_idx(data, i)), pool) == 0)
                        return true;
        return false;
}

static int look_at_file_systems(Admin *a, const char *pool, PoolEvidence *e, STORAGED_ERR)
{
        AUTO_JSON *all = NULL;
        int r = ceph_mon(&a->cluster, &all, err, "fs ls", NULL);
        size_t n = json_count_rows(all);

        for (size_t i = 0; i < n; i++) {
                json_object *fs = json_object_array_get_idx(all, i);

                if (fs_lists_pool(fs, pool) && json_get_string(fs, "name"))
                        (void) snprintf(e->file_system, sizeof(e->file_system), "%s", json_get_string(fs, "name"));
        }
        return r;
}

/* --- the verdict */

static void sure(PoolEvidence *e, const char *application, const char *why)
{
        e->application = application;
        (void) snprintf(e->because, sizeof(e->because), "%s", why);
}

void pool_evidence_judge(PoolEvidence *e)
{
        unsigned kinds = (e->n_rbd > 0) + (e->n_cephfs > 0) + (e->n_rgw > 0);
        char why[sizeof(e->because)];

        e->application = NULL;
        if (kinds > 1 || (e->storages[0] && (e->n_cephfs > 0 || e->n_rgw > 0)) ||
            (e->file_system[0] && (e->n_rbd > 0 || e->n_rgw > 0 || e->storages[0]))) {
                sure(e, NULL,
                     MSG(MIXED_EVIDENCE_POINTS_DIFFERENT, "mixed evidence: it points to different applications"));
        } else if (e->file_system[0]) {
                (void) snprintf(why, sizeof(why), MSG(FS_USES_POOL, "the file system '%s' uses this pool"),
                                e->file_system);
                sure(e, "cephfs", why);
        } else if (e->storages[0]) {
                (void) snprintf(
                        why, sizeof(why),
                        MSG(USES_NO_OBJECT_BELONGS, "storage %s uses it, and no object belongs to another application"),
                        e->storages);
                sure(e, "rbd", why);
        } else if (e->n_rbd > 0 && e->n_other == 0) {
                sure(e, "rbd",
                     e->is_sampled ? MSG(EVERY_OBJECT_CHECKED_BELONGS_RBD,
                                         "every object that was checked belongs to an RBD image")
                                   : MSG(EVERY_OBJECT_BELONGS_RBD_IMAGE, "every object belongs to an RBD image"));
        } else if (e->n_rbd > 0) {
                (void) snprintf(why, sizeof(why),
                                MSG(MIXED_EVIDENCE_OBJECTS_RBD_IMAGES,
                                    "mixed evidence: there are objects of RBD images and others, such as '%s'"),
                                e->other_example);
                sure(e, NULL, why);
        } else if (e->n_rgw > 0) {
                sure(e, NULL,
                     MSG(OBJECTS_SEEM_BELONG_OBJECT_GATEWAY,
                         "its objects seem to belong to an object gateway, but gateways tag their pools themselves: "
                         "check whether one still uses this pool"));
        } else if (e->n_cephfs > 0) {
                sure(e, NULL,
                     MSG(OBJECTS_SEEM_BELONG_FS, "its objects seem to belong to a file system, but none uses this "
                                                 "pool: it may be left over from a deleted one"));
        } else if (e->n_other > 0) {
                (void) snprintf(why, sizeof(why),
                                MSG(NO_KNOWN_APPLICATION_OBJECTS_LIKE,
                                    "no known application has objects like '%s', and no storage uses the pool"),
                                e->other_example);
                sure(e, NULL, why);
        } else {
                sure(e, NULL, MSG(HAS_NO_OBJECTS_TELL, "it has no objects that would tell, and no storage uses it"));
        }
}

int pool_evidence(Admin *a, const char *pool, uint64_t n_objects, const char *storages, PoolEvidence *ret, STORAGED_ERR)
{
        PoolEvidence e = { .n_objects = n_objects };
        int r;

        CEPH_WATCH(&a->cluster.watch, 30000, ACTION_MSG(TO_READ_OBJECTS_POOL, "read the objects of pool '%s'"), pool);
        (void) snprintf(e.storages, sizeof(e.storages), "%s", storages ? storages : "");
        r = look_at_file_systems(a, pool, &e, err);
        if (r >= 0)
                r = look_at_objects(a, pool, &e, err);
        if (r < 0)
                return r;
        pool_evidence_judge(&e);
        *ret = e;
        return 0;
}

json_object *pool_evidence_to_json(const PoolEvidence *e)
{
        json_object *o = json_object_new_object();

        json_add_uint(o, "objects", e->n_objects);
        json_add_uint(o, "looked-at", e->n_seen);
        json_add_uint(o, "rbd", e->n_rbd);
        json_add_uint(o, "cephfs", e->n_cephfs);
        json_add_uint(o, "rgw", e->n_rgw);
        json_add_uint(o, "other", e->n_other);
        json_add_new(o, "other-example", e->n_other ? json_object_new_string(e->other_example) : NULL);
        json_add_text(o, "file-system", e->file_system);
        json_add_text(o, "storages", e->storages);
        json_add_string(o, "application", e->application);
        json_add_string(o, "because", e->because);
        return o;
}
