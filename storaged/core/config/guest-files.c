/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Guests as the cluster file system shows them: each has a configuration file in the directory of its node. Only the
 * names are read; anything but <vmid>.conf is ignored. Without a directory there are no guests.
 */
#include "core/config/guest-files.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fileid.h"
#include "base/fs.h"
#include "base/guard.h"
#include "base/parse.h"
#include "base/str.h"
#include "base/vec.h"
#include "wire/json.h"

#define LISTINGS_MAX 8
#define STATUS_MAX (16u << 20)

static const char *const kinds[] = { "qemu-server", "lxc" }; /* by is_container */

static int list_dir(enum guests_patience patience, const char *path, StrList *ret)
{
        return patience == GUESTS_GLANCE ? fs_glance_dir(path, ret) : fs_list_dir(path, ret);
}

static int add_node(enum guests_patience patience, const char *nodes, const char *node, bool is_container,
                    GuestFiles *ret)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(freep) char *path = NULL;
        int r = str_printf(&path, "%s/%s/%s", nodes, node, kinds[is_container]);

        if (r >= 0)
                r = list_dir(patience, path, &names);
        if (r < 0)
                return r == -ENOENT || r == -ENOTDIR ? 0 : r;
        for (size_t i = 0; r >= 0 && i < names.n; i++) {
                GuestFile file = { .node = node, .is_container = is_container };
                const char *name = names.items[i];

                if (str_ends_with(name, ".conf") && parse_vmid(name, strlen(name) - strlen(".conf"), &file.vmid) >= 0)
                        r = ret->files.n >= GUESTS_MAX ? -E2BIG : VEC_PUSH(&ret->files, file);
        }
        return r;
}

static int by_vmid(const void *left, const void *right)
{
        const GuestFile *a = left, *b = right;

        if (a->vmid != b->vmid)
                return a->vmid < b->vmid ? -1 : 1;
        return strcmp(a->node, b->node) ?: a->is_container - b->is_container;
}

static int list_files(const Paths *p, enum guests_patience patience, const char *node, bool with_machines,
                      GuestFiles *ret)
{
        AUTO(freep) char *nodes = NULL;
        int r = str_printf(&nodes, "%s/nodes", p->cluster);

        if (r >= 0)
                r = node ? strlist_adds(&ret->nodes, node) : list_dir(patience, nodes, &ret->nodes);
        if (r == -ENOENT || r == -ENOTDIR)
                r = 0;
        for (size_t i = 0; r >= 0 && i < ret->nodes.n; i++) {
                if (ret->nodes.items[i][0] == '.')
                        continue;
                r = add_node(patience, nodes, ret->nodes.items[i], true, ret);
                if (r >= 0 && with_machines)
                        r = add_node(patience, nodes, ret->nodes.items[i], false, ret);
        }
        if (ret->files.n > 0)
                qsort(ret->files.items, ret->files.n, sizeof(GuestFile), by_vmid);
        return r;
}

static bool are_equal(const GuestFiles *a, const GuestFiles *b)
{
        for (size_t i = 0; i < a->files.n && i < b->files.n; i++)
                if (by_vmid(&a->files.items[i], &b->files.items[i]) != 0)
                        return false;
        return a->files.n == b->files.n;
}

int guest_files_list(const Paths *p, const char *node, GuestFiles *ret)
{
        int r = list_files(p, GUESTS_READ, node, true, ret);
        bool is_stable = node || ret->nodes.n < 2;

        /* One listing misses a guest that migrates to a node whose directory it has already passed. */
        for (unsigned i = 0; r >= 0 && !is_stable && i < LISTINGS_MAX; i++) {
                AUTO(guest_files_deinit) GuestFiles before = *ret;

                *ret = (GuestFiles) { 0 };
                r = list_files(p, GUESTS_READ, node, true, ret);
                is_stable = are_equal(&before, ret);
        }
        return r;
}

/* --- the list that the cluster file system keeps */

/* pmxcfs makes the text when it is asked for the attributes, which the kernel caches for a second. */
static int read_status(const Paths *p, const char *name, json_object **ret)
{
        AUTO(freep) char *path = NULL, *text = NULL;
        size_t len = 0;
        FileId ignored;
        int r = str_printf(&path, "%s/%s", p->cluster, name) ?: fileid_get(path, &ignored) ?: fs_read_file(path, STATUS_MAX, &text, &len)
                ?: json_parse(text, len, ret);

        return r == -ENOENT || r == -EINVAL ? 0 : r;
}

/* clusterfs counts a new tree, which may be of another history, as a change of each file that it has a counter for. */
int guest_files_get_stamp(const Paths *p, GuestStamp *ret)
{
        AUTO_JSON *o = NULL;
        int r = guard_covers(p->cluster) ? read_status(p, ".version", &o) : 0;

        *ret = (GuestStamp) { json_get_uint(o, "starttime", 0), json_get_uint(o, "corosync.conf", 0),
                              json_get_uint(o, "vmlist", 0) };
        return r;
}

static int add_listed(const char *id, json_object *entry, GuestFiles *ret)
{
        const char *node = json_get_string(entry, "node"), *type = json_get_string(entry, "type");
        GuestFile file = { .is_container = str_eq(type, "lxc"), .version = json_get_uint(entry, "version", 0) };

        if (!node || node[0] == '.' || parse_vmid(id, strlen(id), &file.vmid) < 0 ||
            !(file.is_container || str_eq(type, "qemu")))
                return 0;
        if (!strlist_has(&ret->nodes, node) && strlist_adds(&ret->nodes, node) < 0)
                return -ENOMEM;
        VEC_EACH (known, &ret->nodes)
                if (str_eq(*known, node))
                        file.node = *known;
        return ret->files.n >= GUESTS_MAX ? -E2BIG : VEC_PUSH(&ret->files, file);
}

int guest_files_list_versions(const Paths *p, const GuestStamp *stamp, GuestFiles *ret)
{
        AUTO_JSON *o = NULL;
        int r = read_status(p, ".vmlist", &o);

        if (r < 0 || json_get_uint(o, "version", 0) < stamp->changes)
                return r < 0 ? r : -EOPNOTSUPP;
        if (!json_object_is_type(json_get(o, "ids"), json_type_object))
                return 0;
        json_object_object_foreach (json_get(o, "ids"), id, entry)
                r = r < 0 ? r : add_listed(id, entry, ret);
        if (ret->files.n > 0)
                qsort(ret->files.items, ret->files.n, sizeof(GuestFile), by_vmid);
        return r;
}

void guest_files_deinit(GuestFiles *f)
{
        VEC_DEINIT(&f->files);
        strlist_deinit(&f->nodes);
}

int guest_file_path(const Paths *p, const GuestFile *file, char **ret)
{
        return str_printf(ret, "%s/nodes/%s/%s/%u.conf", p->cluster, file->node, kinds[file->is_container], file->vmid);
}

/* 1 and the kind of the guest if it is on the node, else 0; -errno: it can't be read. */
static int kind_on_node(const Paths *p, enum guests_patience patience, uint32_t vmid, const char *node,
                        const char **ret)
{
        int r = 0;

        for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]) && r == 0; i++) {
                AUTO(freep) char *path = NULL;

                r = str_printf(&path, "%s/nodes/%s/%s/%u.conf", p->cluster, node, kinds[i], vmid);
                if (r >= 0)
                        r = patience == GUESTS_GLANCE ? fs_glance_exists(path) : fs_exists(path);
                if (r > 0)
                        *ret = kinds[i];
        }
        return r;
}

int guests_find_node(const Paths *p, enum guests_patience patience, uint32_t vmid, const char *first,
                     char ret_node[static GUEST_NODE_MAX], const char **ret_kind)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(freep) char *nodes = NULL;
        const char *kind = NULL, *node = first;
        int r = first ? kind_on_node(p, patience, vmid, first, &kind) : 0;

        if (r == 0) {
                if (str_printf(&nodes, "%s/nodes", p->cluster) < 0)
                        return -ENOMEM;
                r = list_dir(patience, nodes, &names);
                if (r == -ENOTDIR)
                        r = -ENOENT;
        }
        for (size_t i = 0; i < names.n && r == 0; i++) {
                node = names.items[i];
                r = node[0] == '.' ? 0 : kind_on_node(p, patience, vmid, node, &kind);
        }
        if (r <= 0)
                return r < 0 ? r : -ENOENT;
        (void) snprintf(ret_node, GUEST_NODE_MAX, "%s", node);
        if (ret_kind)
                *ret_kind = kind;
        return 0;
}

static int list_vmids(const Paths *p, enum guests_patience patience, bool with_machines, uint32_t **ret, size_t *ret_n)
{
        AUTO(guest_files_deinit) GuestFiles f = { 0 };
        int r = list_files(p, patience, NULL, with_machines, &f);
        uint32_t *vmids = r >= 0 && f.files.n > 0 ? calloc(f.files.n, sizeof(*vmids)) : NULL;
        size_t n = 0;

        if (r < 0 || (f.files.n > 0 && !vmids))
                return r < 0 ? r : -ENOMEM;
        for (size_t i = 0; i < f.files.n; i++) /* a guest may be seen on two nodes while it migrates */
                if (i == 0 || f.files.items[i].vmid != vmids[n - 1])
                        vmids[n++] = f.files.items[i].vmid;
        *ret = vmids;
        *ret_n = n;
        return 0;
}

int guests_container_vmids(const Paths *p, enum guests_patience patience, uint32_t **ret, size_t *ret_n)
{
        return list_vmids(p, patience, false, ret, ret_n);
}

int guests_all_vmids(const Paths *p, uint32_t **ret, size_t *ret_n)
{
        return list_vmids(p, GUESTS_READ, true, ret, ret_n);
}
