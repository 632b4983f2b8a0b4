/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The guests of this node. It begins with the QEMU processes; each definition is then joined with its process, or added
 * as a stopped guest.
 */
#include "core/guest/guest.h"

#include <glob.h>
#include <inttypes.h>

#include "base/parse.h"
#include "core/guest/agent.h"
#include "core/guest/places.h"
#include "core/volume/volume.h"
#include "wire/guestconf.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

typedef struct Inventory {
        json_object *places, *guests, *containers;
} Inventory;

typedef struct ConfFiles {
        const char *type;
        char *dir;
        StrList names;
        const char *name;  /* the one to read */
        json_object *conf; /* stays NULL if it is gone */
} ConfFiles;

static bool exists_below_root(const Core *c, const char *name)
{
        AUTO(freep) char *path = NULL;

        return str_printf(&path, "%s%s", c->paths.root, name) >= 0 && access(path, F_OK) == 0;
}

/* --- <vmid>.conf */

static void conf_files_deinit(ConfFiles *f)
{
        free(f->dir);
        strlist_deinit(&f->names);
        json_object_put(f->conf);
}

static int list_confs(Core *c, void *data, struct storaged_error *err)
{
        ConfFiles *f = data;
        int r = fs_list_dir(f->dir, &f->names);

        (void) c;
        strlist_sort(&f->names);
        return r >= 0 || r == -ENOENT ? 0 : error_set(err, r, "can't list %s: %s", f->dir, fs_strerror(r));
}

static int read_conf(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL, *text = NULL;
        ConfFiles *f = data;
        size_t len = 0;
        int r = str_printf(&path, "%s/%s", f->dir, f->name);

        (void) c;
        if (r >= 0)
                r = fs_read_file(path, GUESTCONF_SIZE_MAX, &text, &len);
        if (r >= 0)
                r = guestconf_read(text, len, &f->conf);
        return r >= 0 || r == -ENOENT ? 0 : error_set(err, r, "can't read %s/%s: %s", f->dir, f->name, fs_strerror(r));
}

/* A disk may be configured by the path of a volume. A move replaces only volume ids. */
static int locate_paths(Job *j, json_object *disks, struct storaged_error *err)
{
        int r = 0;

        for (size_t i = 0; r >= 0 && i < json_count_rows(disks); i++) {
                json_object *disk = json_get_row(disks, i);

                if (!json_get(disk, "path"))
                        continue;
                r = job_guest_locate(j, json_get_string(disk, "path"), disk, err);
                if (r >= 0 && json_get(disk, "volume") &&
                    json_add_string(disk, "pinned", "its configuration has the path: change that to the volume id") < 0)
                        r = error_set(err, -ENOMEM, "out of memory");
        }
        return r;
}

/* The VMID in the name of its monitor, as Proxmox VE names it; or 0. */
static uint32_t vmid_of_process(json_object *process)
{
        json_object *monitors = json_get(process, "monitors");
        uint32_t vmid = 0;

        for (size_t i = 0; i < json_count_rows(monitors); i++) {
                const char *path = json_object_get_string(json_get_row(monitors, i));
                const char *name = str_skip(strstr(path, "/run/qemu-server/") ?: "", "/run/qemu-server/");

                if (name && str_ends_with(name, ".qmp"))
                        (void) parse_vmid(name, strlen(name) - strlen(".qmp"), &vmid);
        }
        return vmid;
}

static bool is_process_of(json_object *process, json_object *conf, bool is_pve)
{
        json_object *disks = json_get(conf, "disks");

        if (json_get(process, "owner"))
                return false;
        if (is_pve || vmid_of_process(process) > 0)
                return vmid_of_process(process) == json_get_uint(conf, "vmid", 0);
        for (size_t i = 0; i < json_count_rows(disks); i++) {
                json_object *disk = json_get_row(disks, i);
                const char *volid = json_get_string(disk, "volume");

                if (volid && !json_get_bool(disk, "cdrom", false) &&
                    (guest_get_disk(process, volid) || guest_has_volume(json_get(process, "open"), volid)))
                        return true;
        }
        return false;
}

static int join_conf(json_object *process, json_object *conf)
{
        static const char *const members[] = { "vmid", "name", "owner", "lock", "order", "volumes", NULL };
        static const char *const of_disk[] = { "key", "volume", "configured", "shared", "pinned", NULL };
        json_object *disks = json_get(conf, "disks");
        int r = json_copy_members(process, conf, members);

        for (size_t i = 0; r >= 0 && i < json_count_rows(disks); i++) {
                json_object *disk = json_get_row(disks, i);
                json_object *live =
                        guest_get_disk(process, json_get_string(disk, "volume") ?: json_get_string(disk, "path"));

                r = live ? json_copy_members(live, disk, of_disk)
                         : json_push(json_get(process, "disks"), json_object_get(disk));
        }
        return r;
}

static int add_conf(const Core *c, const Inventory *v, const ConfFiles *f, uint32_t vmid)
{
        bool is_pve = exists_below_root(c, GUEST_QM), is_container = str_eq(f->type, "lxc"), is_running = false;

        for (size_t i = 0; is_container && i < json_count_rows(v->containers); i++)
                is_running |= json_object_get_int64(json_get_row(v->containers, i)) == vmid;
        if (json_add_uint(f->conf, "vmid", vmid) < 0 || json_add_string(f->conf, "type", f->type) < 0 ||
            json_add_string(f->conf, "owner", is_pve || is_container ? "pve" : "qemu") < 0 ||
            json_add_bool01(f->conf, "running", is_running) < 0 ||
            json_add_string(f->conf, "problem", is_running ? "it is a running container: stop it first" : NULL) < 0)
                return -ENOMEM;
        for (size_t i = 0; !is_container && i < json_count_rows(v->guests); i++)
                if (is_process_of(json_get_row(v->guests, i), f->conf, is_pve))
                        return join_conf(json_get_row(v->guests, i), f->conf);
        return json_push(v->guests, json_object_get(f->conf));
}

static int add_confs(Job *j, const Inventory *v, const char *type, const char *dir, struct storaged_error *err)
{
        AUTO(conf_files_deinit) ConfFiles f = { .type = type };
        const Core *c = job_get_core(j);
        int r = str_printf(&f.dir, "%s/nodes/%s/%s", c->paths.cluster, c->node, dir);

        if (r >= 0)
                r = job_aside(j, list_confs, &f, err);
        for (size_t i = 0; r >= 0 && i < f.names.n; i++) {
                uint32_t vmid;

                f.name = f.names.items[i];
                if (!str_ends_with(f.name, ".conf") || parse_vmid(f.name, strlen(f.name) - strlen(".conf"), &vmid) < 0)
                        continue;
                json_object_put(TAKE(f.conf));
                r = job_aside(j, read_conf, &f, err);
                if (r >= 0)
                        r = locate_paths(j, json_get(f.conf, "disks"), err);
                if (r >= 0 && f.conf)
                        r = add_conf(c, v, &f, vmid);
        }
        return r;
}

/* --- libvirt */

static bool has_definitions(const Core *c)
{
        AUTO(freep) char *pattern = NULL;
        AUTO(globfree) glob_t found = { 0 };

        return str_printf(&pattern, "%s/etc/libvirt/qemu/*.xml", c->paths.root) < 0 ||
               glob(pattern, GLOB_NOSORT, NULL, &found) != GLOB_NOMATCH;
}

static int add_domain(json_object *guests, json_object *domain)
{
        for (size_t i = 0; json_get_bool(domain, "running", false) && i < json_count_rows(guests); i++) {
                json_object *process = json_get_row(guests, i);

                if (!str_eq(json_get_string(process, "uuid"), json_get_string(domain, "uuid")))
                        continue;
                if (json_copy_members(domain, process, (const char *const[]) { "pid", "started", "open", NULL }) < 0)
                        return -ENOMEM;
                (void) json_object_array_del_idx(guests, i, 1);
                break;
        }
        return json_push(guests, json_object_get(domain));
}

/* Without libvirt's answer, a running guest is still seen as a process, but a stopped one would be overlooked. */
static int add_domains(Job *j, const Inventory *v, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        bool is_needed = has_definitions(c);
        AUTO_JSON *domains = NULL;
        int r = 0;

        if (is_needed || exists_below_root(c, "/run/libvirt/libvirt-sock") ||
            exists_below_root(c, "/run/libvirt/virtqemud-sock"))
                r = job_agent(j, AGENT_LIBVIRT, "list", NULL, v->places, &domains, err);
        for (size_t i = 0; r >= 0 && i < json_count_rows(domains); i++)
                r = add_domain(v->guests, json_get_row(domains, i));
        return !is_needed && (r == -ENOPKG || r == -ECONNREFUSED) ? 0 : r;
}

/* --- all together */

/* An lvm and an lvmthin storage may share a volume group: only one of them has the volume. */
static int choose_aliases(Job *j, json_object *disks)
{
        for (size_t i = 0; i < json_count_rows(disks); i++) {
                json_object *disk = json_get_row(disks, i), *aliases = json_get(disk, "aliases");

                for (size_t k = 0; k < json_count_rows(aliases); k++) {
                        const char *volid = json_object_get_string(json_get_row(aliases, k));
                        struct storaged_error ignored = STORAGED_ERROR_INIT;
                        char storage[STORAGE_ID_MAX];
                        VolumeCall call = { .op = VOLUME_STAT, .storage = storage };

                        if (volid_split(volid, storage, &call.volname, &ignored) < 0 ||
                            job_volume(j, &call, NULL, &ignored) < 0)
                                continue;
                        if (json_add_string(disk, "volume", volid) < 0)
                                return -ENOMEM;
                        break;
                }
        }
        return 0;
}

static int add_volumes(json_object *guest)
{
        json_object *volumes = json_ensure(guest, "volumes", json_object_new_array), *disks = json_get(guest, "disks");
        json_object *open = json_get(guest, "open");
        int r = volumes ? 0 : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < json_count_rows(disks); i++) {
                const char *volid = json_get_string(json_get_row(disks, i), "volume");

                if (volid && !guest_has_volume(volumes, volid))
                        r = json_push_unique(volumes, volid);
        }
        for (size_t i = 0; r >= 0 && i < json_count_rows(open); i++) {
                const char *volid = json_object_get_string(json_get_row(open, i));

                if (!guest_has_volume(volumes, volid) && !guest_get_disk(guest, volid))
                        r = json_push_unique(volumes, volid);
        }
        return r;
}

static int complete(const Core *c, json_object *guest)
{
        const char *name = json_get_string(guest, "name");
        uint64_t vmid = json_get_uint(guest, "vmid", 0);
        char id[GUESTCONF_NAME_MAX];

        if (vmid > 0)
                (void) snprintf(id, sizeof(id), "%" PRIu64, vmid);
        else if (name)
                (void) str_show(name, strlen(name), id, sizeof(id));
        else
                (void) snprintf(id, sizeof(id), "pid-%" PRIu64, json_get_uint(guest, "pid", 0));
        json_object_object_del(guest, "monitors");
        if (json_add_string(guest, "id", id) < 0 || json_add_string(guest, "node", c->node) < 0 ||
            json_add_string(guest, "type", json_get(guest, "type") ? NULL : "qemu") < 0 ||
            json_add_string(guest, "owner", json_get(guest, "owner") ? NULL : "qemu") < 0)
                return -ENOMEM;
        return add_volumes(guest);
}

static int take_inventory(Job *j, bool is_strict, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *places = guest_places(job_get_core(j)), *found = NULL;
        int r = places ? job_agent(j, AGENT_QEMU, "scan", NULL, places, &found, err) : -ENOMEM;
        Inventory v = { places, json_get(found, "guests"), json_get(found, "containers") };

        if (r >= 0) {
                r = add_domains(j, &v, err);
                for (size_t i = 0; r >= 0 && i < json_count_rows(v.guests); i++)
                        r = choose_aliases(j, json_get(json_get_row(v.guests, i), "disks"));
                if (r >= 0 || !is_strict)
                        r = add_confs(j, &v, "qemu", "qemu-server", err);
                if (r >= 0)
                        r = add_confs(j, &v, "lxc", "lxc", err);
                if (!is_strict)
                        r = job_check_stop(j, err);
        }
        for (size_t i = 0; r >= 0 && i < json_count_rows(v.guests); i++)
                r = complete(job_get_core(j), json_get_row(v.guests, i));
        if (r >= 0)
                *ret = json_object_get(v.guests);
        return r == -ENOMEM ? error_set(err, r, "out of memory") : r;
}

int job_guests_here(Job *j, json_object **ret, struct storaged_error *err)
{
        return take_inventory(j, true, ret, err);
}

int job_guests_visible(Job *j, json_object **ret, struct storaged_error *err)
{
        return take_inventory(j, false, ret, err);
}

static int run_list(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data;
        return job_guests_here(j, ret, err);
}

void guests_list_here(Core *c, reply_fn fn, void *userdata)
{
        job_begin(c, &(JobSpec) { .name = "list", .id = "guests", .run = run_list }, fn, userdata);
}
