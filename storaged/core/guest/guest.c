/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the guest of a volume. Every node that can reach the storage is asked, because a guest need not have a lease.
 */
#include "core/guest/guest.h"

#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/nodes/everywhere.h"
#include "core/volume/guest-list.h"
#include "wire/guestconf.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

bool guest_has_volume(json_object *volids, const char *volid)
{
        for (size_t i = 0; i < json_count_rows(volids); i++)
                if (guestconf_is_same_volume(json_object_get_string(json_get_row(volids, i)), volid))
                        return true;
        return false;
}

json_object *guest_get_disk(json_object *guest, const char *volid)
{
        json_object *disks = json_get(guest, "disks");

        for (size_t i = 0; volid && i < json_count_rows(disks); i++) {
                json_object *disk = json_get_row(disks, i);

                if (guestconf_disk_is(disk, volid) || str_eq(json_get_string(disk, "path"), volid))
                        return disk;
        }
        return NULL;
}

json_object *guest_get_by_id(json_object *guests, const char *id)
{
        static const char *const keys[] = { "id", "name" };
        json_object *found = NULL;

        for (size_t k = 0; k < sizeof(keys) / sizeof(keys[0]) && !found; k++)
                for (size_t i = 0; i < json_count_rows(guests) && !json_get_bool(found, "running", false); i++)
                        if (str_eq(json_get_string(json_get_row(guests, i), keys[k]), id))
                                found = json_get_row(guests, i);
        return found;
}

bool guest_is_named(json_object *guest, const char *id_or_name)
{
        return str_eq(json_get_string(guest, "id"), id_or_name) || str_eq(json_get_string(guest, "name"), id_or_name);
}

bool guest_disk_is_exclusive(json_object *disk)
{
        return !json_get_bool(disk, "readonly", false) && !json_get_bool(disk, "cdrom", false) &&
               !json_get_bool(disk, "shareable", false);
}

static void ask_here(Core *c, void *data, reply_fn fn, void *userdata)
{
        (void) data;
        guests_list_here(c, fn, userdata);
}

int job_guests_of_nodes(Job *j, const char *storage, json_object **ret, StrList *ret_answered,
                        struct storaged_error *err)
{
        EverywhereCall ask = { .method = "GET", .path = "/guests", .here = ask_here };
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        AUTO_JSON *guests = json_object_new_array();
        Core *c = job_get_core(j);
        const StorageConfig *s = storage ? config_find(c->config, storage) : NULL;
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);
        int r = guests ? strlist_adds(&nodes, c->node) : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < n; i++)
                if (!members[i].is_local && members[i].is_online &&
                    (!s || (s->is_shared && (s->nodes.n == 0 || strlist_has(&s->nodes, members[i].name)))))
                        r = strlist_adds(&nodes, members[i].name);
        if (r < 0)
                return error_set(err, r, "out of memory");
        ask.nodes = (const char *const *) nodes.items;
        r = job_ask(j, &ask, &answers, err);
        if (answers.n == 0)
                return r;
        r = 0;
        for (const NodeAnswer *a = answers.items; r >= 0 && a < answers.items + answers.n; a++) {
                const Member *m = membership_find(c->members, a->node);
                bool lacks_route = a->err.code == -ENOENT || a->err.code == -ENOSYS || a->err.code == -EOPNOTSUPP;

                if (a->err.code < 0 && (a->is_local || (m && m->is_online && !lacks_route)))
                        return error_set(err, a->err.code, "can't list the guests of node %s: %s", a->node,
                                         a->err.text);
                if (a->err.code >= 0 && ret_answered)
                        r = strlist_adds(ret_answered, a->node);
                for (size_t i = 0; r >= 0 && i < json_count_rows(a->data); i++)
                        r = json_push(guests, json_object_get(json_get_row(a->data, i)));
        }
        if (r < 0)
                return error_set(err, r, "out of memory");
        *ret = TAKE(guests);
        return 0;
}

/* Of a node that is offline or too old to be asked, only the configurations are known. */
static int check_silent_nodes(Job *j, const char *storage, const char *volid, const StrList *answered,
                              struct storaged_error *err)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, storage);
        AUTO(guest_list_deinit) GuestList list = { 0 };
        int r = s && s->is_shared ? job_read_guests(j, &list, err) : 0;
        json_object *users = json_get(list.by_storage, storage);

        if (r < 0 || !users)
                return r;
        json_object_object_foreach (users, vmid, volumes) {
                const char *node = json_get_string(json_get(list.by_vmid, vmid), "node");

                if (guest_has_volume(volumes, volid) && !strlist_has(answered, node))
                        return error_set(err, -EBUSY,
                                         "volume '%s' belongs to guest %s on node %s, which can't be asked whether it "
                                         "runs: bring that node online, with this version of storaged",
                                         volid, vmid, node);
        }
        return 0;
}

static const char *text_of(json_object *guest, const char *key)
{
        return json_get_string(guest, key) ?: "?";
}

static int make_use(json_object *guest, const char *volid, json_object **ret, struct storaged_error *err)
{
        json_object *disk = guest_get_disk(guest, volid);
        bool is_attached = json_get_bool(disk, "attached", false);
        bool is_open = guest_has_volume(json_get(guest, "open"), volid);
        /* swtpm has the TPM state open, and Proxmox VE attaches all other disks that are configured. */
        bool is_expected = disk && json_get_bool(guest, "running", false) && str_eq(text_of(guest, "owner"), "pve");
        const char *problem = json_get_string(guest, "problem") ?: json_get_string(guest, "pinned") ?: json_get_string(disk, "pinned");

        if (problem && (disk || is_open))
                return error_set(err, -EBUSY, "volume '%s' is in use by guest %s on node %s, but %s", volid,
                                 text_of(guest, "id"), text_of(guest, "node"), problem);
        if (!is_attached && (is_open || is_expected))
                return error_set(
                        err, -EBUSY,
                        "volume '%s' is in use by guest %s on node %s, but not as a disk: stop the guest first", volid,
                        text_of(guest, "id"), text_of(guest, "node"));
        if (json_add_bool01(guest, "running", is_attached) < 0 ||
            (disk && json_add(guest, "disk", json_object_get(disk)) < 0))
                return error_set(err, -ENOMEM, "out of memory");
        json_object_object_del(guest, "disks");
        json_object_object_del(guest, "volumes");
        json_object_object_del(guest, "open");
        *ret = json_object_get(guest);
        return 0;
}

int job_guest_find(Job *j, const char *volid, json_object **ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList answered = STRLIST_INIT;
        AUTO_JSON *guests = NULL, *nobody = json_object_new_object();
        json_object *found = NULL;
        char storage[STORAGE_ID_MAX];
        const char *volname;
        int r = volid_split(volid, storage, &volname, err);

        if (r >= 0)
                r = job_guests_of_nodes(j, storage, &guests, &answered, err);
        if (r >= 0)
                r = check_silent_nodes(j, storage, volid, &answered, err);
        if (r < 0)
                return r;
        for (size_t i = 0; i < json_count_rows(guests); i++) {
                json_object *guest = json_get_row(guests, i);

                if (!guest_get_disk(guest, volid) && !guest_has_volume(json_get(guest, "volumes"), volid))
                        continue;
                if (found)
                        return error_set(err, -EBUSY,
                                         "volume '%s' is used by guest %s on node %s and by guest %s on node %s: "
                                         "remove it from one of them",
                                         volid, text_of(found, "id"), text_of(found, "node"), text_of(guest, "id"),
                                         text_of(guest, "node"));
                found = guest;
        }
        if (json_add_string(nobody, "owner", "none") < 0)
                return error_set(err, -ENOMEM, "out of memory");
        return make_use(found ?: nobody, volid, ret, err);
}
