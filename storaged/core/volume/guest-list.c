/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The files are read in small batches, because leases wait for the same thread. */
#include "core/volume/guest-list.h"

#include <errno.h>

#include "base/parse.h"
#include "core/config/guest-files.h"
#include "wire/guestconf.h"
#include "wire/json-rows.h"

#define BATCH 32

typedef struct Reading {
        GuestList *list;
        json_object *guests; /* an array */
        size_t n_read;
} Reading;

static const char *directory_of(const char *type)
{
        return str_eq(type, "qemu") ? "qemu-server" : "lxc";
}

static int list_directory(const char *path, StrList *ret)
{
        int r = fs_list_dir(path, ret);

        strlist_sort(ret);
        return r == -ENOENT || r == -ENOTDIR ? 0 : r;
}

static int find_on_node(const char *nodes, const char *node, const char *type, json_object *guests)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(freep) char *path = NULL;
        int r = str_printf(&path, "%s/%s/%s", nodes, node, directory_of(type));

        if (r >= 0)
                r = list_directory(path, &names);
        for (size_t i = 0; r >= 0 && i < names.n; i++) {
                const char *name = names.items[i];
                json_object *guest;
                uint32_t vmid;

                if (!str_ends_with(name, ".conf") || parse_vmid(name, strlen(name) - strlen(".conf"), &vmid) < 0)
                        continue;
                if (json_count_rows(guests) >= GUESTS_MAX)
                        return -E2BIG;
                guest = json_push_object(guests);
                if (json_add_uint(guest, "vmid", vmid) < 0 || json_add_string(guest, "node", node) < 0 ||
                    json_add_string(guest, "type", type) < 0)
                        return -ENOMEM;
        }
        return r;
}

static int find_all(Core *c, void *guests, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        AUTO(freep) char *path = NULL;
        int r = str_printf(&path, "%s/nodes", c->paths.cluster);

        if (r >= 0)
                r = list_directory(path, &nodes);
        for (size_t i = 0; r >= 0 && i < nodes.n; i++) {
                r = find_on_node(path, nodes.items[i], "qemu", guests);
                if (r >= 0)
                        r = find_on_node(path, nodes.items[i], "lxc", guests);
        }
        return r < 0 ? error_set(err, r, "can't list the guests in %s/nodes: %s", c->paths.cluster, fs_strerror(r)) : 0;
}

static int add_volume(const GuestList *l, json_object *guest, const char *vmid, const char *volid)
{
        AUTO(freep) char *storage = strndup(volid, strcspn(volid, ":"));
        json_object *users = storage ? json_ensure(l->by_storage, storage, json_object_new_object) : NULL;
        json_object *volumes = json_ensure(users, vmid, json_object_new_array);
        int r = volumes ? json_push(volumes, json_object_new_string(volid)) : -ENOMEM;

        return r < 0 ? r : json_add(l->by_volume, volid, json_object_get(guest));
}

/* A guest can also use a disk by its path, in `args`, through another storage, or as the base of a linked clone. */
static int add_mentions(const GuestList *l, const char *text)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;
        int r = strlist_split(&words, text, " \t\r\n:/,=@'\"");

        for (size_t i = 0; r >= 0 && i < words.n; i++)
                if (strpbrk(words.items[i], "-."))
                        r = json_add_bool01(l->mentioned, words.items[i], true);
        return r;
}

static int read_one(const Core *c, const GuestList *l, json_object *guest, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList volumes = STRLIST_INIT;
        AUTO(freep) char *path = NULL, *text = NULL;
        char vmid[24], name[GUESTCONF_NAME_MAX];
        size_t len = 0;
        int r;

        (void) snprintf(vmid, sizeof(vmid), "%u", (unsigned) json_get_uint(guest, "vmid", 0));
        if (json_get(l->by_vmid, vmid)) /* seen on two nodes while it migrates */
                return 0;
        r = json_add(l->by_vmid, vmid, json_object_get(guest));
        if (r >= 0)
                r = str_printf(&path, "%s/nodes/%s/%s/%s.conf", c->paths.cluster, json_get_string(guest, "node"),
                               directory_of(json_get_string(guest, "type")), vmid);
        if (r >= 0)
                r = fs_read_file(path, GUESTCONF_SIZE_MAX, &text, &len);
        if (r == -ENOENT) /* it may just have moved, so it still owns its disks */
                return 0;
        if (r >= 0)
                r = guestconf_describe(text, len, name, &volumes);
        if (r >= 0)
                r = json_add_text(guest, "name", name);
        if (r >= 0)
                r = add_mentions(l, text);
        for (size_t i = 0; r >= 0 && i < volumes.n; i++)
                r = add_volume(l, guest, vmid, volumes.items[i]);
        return r < 0 ? error_set(err, r, "can't read the configuration of guest %s: %s", vmid, fs_strerror(r)) : 0;
}

static int read_batch(Core *c, void *data, struct storaged_error *err)
{
        Reading *reading = data;
        int r = 0;

        for (size_t i = 0; r >= 0 && i < BATCH && reading->n_read < json_count_rows(reading->guests); i++)
                r = read_one(c, reading->list, json_get_row(reading->guests, reading->n_read++), err);
        return r;
}

int job_read_guests(Job *j, GuestList *ret, struct storaged_error *err)
{
        AUTO_JSON *guests = json_object_new_array();
        Reading reading = { .list = ret, .guests = guests };
        int r;

        *ret = (GuestList) { json_object_new_object(), json_object_new_object(), json_object_new_object(),
                             json_object_new_object() };
        if (!guests || !ret->by_vmid || !ret->by_volume || !ret->by_storage || !ret->mentioned)
                return error_set(err, -ENOMEM, "out of memory");
        r = job_aside(j, find_all, guests, err);
        while (r >= 0 && reading.n_read < json_count_rows(guests))
                r = job_aside(j, read_batch, &reading, err);
        return r;
}

void guest_list_deinit(GuestList *l)
{
        json_object_put(l->by_vmid);
        json_object_put(l->by_volume);
        json_object_put(l->by_storage);
        json_object_put(l->mentioned);
        *l = (GuestList) { 0 };
}

json_object *guest_list_find(const GuestList *l, uint64_t vmid)
{
        char key[24];

        (void) snprintf(key, sizeof(key), "%llu", (unsigned long long) vmid);
        return json_get(l->by_vmid, key);
}

int guest_list_add_users(const GuestList *l, const char *storage, const char *node, json_object *rows)
{
        json_object *users = storage ? json_get(l->by_storage, storage) : NULL;
        size_t n_before = json_count_rows(rows);

        if (!rows || !users)
                return rows ? 0 : -ENOMEM;
        json_object_object_foreach (users, vmid, volumes) {
                json_object *guest = json_get(l->by_vmid, vmid);
                bool is_wanted = !node || str_eq(json_get_string(guest, "node"), node);

                (void) volumes;
                for (size_t i = 0; is_wanted && i < n_before; i++)
                        is_wanted = json_get_row(rows, i) != guest;
                if (is_wanted && json_push(rows, json_object_get(guest)) < 0)
                        return -ENOMEM;
        }
        return 0;
}
