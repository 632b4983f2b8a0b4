/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The inventory of this node. It begins with the QEMU processes. The definitions of libvirt and the <vmid>.conf
 * files are then joined with their processes, or added as stopped guests.
 */
#include "base/alloc.h"
#include "base/macro.h"
#include "base/sorted.h"
#include "base/try.h"
#include "modules/guest/inventory-index.h"
#include "modules/guest/inventory.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/parse.h"
#include "core/config/config.h"
#include "core/config/traits.h"
#include "core/storage/storage.h"
#include "core/storage/storage-aliases.h"
#include "modules/guest/agent.h"
#include "modules/guest/configs.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest/domain/libvirtd.h"
#include "modules/guest/host-disk.h"
#include "modules/guest/places.h"
#include "modules/guest/survey.h"
#include "wire/config/guestconf.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/traits.h"
#include "wire/volname.h"

#define HEADERS_BATCH 32
#define HEADERS_TIMEOUT_USEC (5 * USEC_PER_SEC)

typedef struct Local {
        const InventoryQuery *query;
        Places places;
        json_object *scan;   /* the result of the process scan by the helper storaged-guest */
        bool is_foreign;     /* the guests are those of another node */
        bool is_survey;      /* see job_survey_guests() */
        bool is_hasty;       /* if libvirtd does not answer at once, libvirt's files may be read instead */
        bool lacks_libvirtd; /* libvirtd did not answer, so libvirt's files were read instead */
        Inventory found;
} Local;

static void local_deinit(Local *l)
{
        places_deinit(&l->places);
        json_object_put(l->scan);
        inventory_deinit(&l->found);
}

static void move_text(char **to, char **from)
{
        if (!*from)
                return;
        free(*to);
        *to = TAKE(*from);
}

/* Returns the arguments for a helper process that lists guests, or NULL if memory is short. */
static json_object *make_args(const Local *l)
{
        AUTO_JSON *args = places_to_args(&l->places);

        JSON_SET(args, J_IF(l->query->is_one_domain, J_STRING("domain", l->query->name)),
                 J_BOOL01("others", l->query->with_others), J_STRING("storage", l->query->storage),
                 J_BOOL01("survey", l->is_survey));
        return TAKE(args);
}

/* Notes a guest's position in the inventory under a key, which may be NULL. The first guest with a key keeps it. */
static void note_position(json_object *positions, const char *key, size_t position)
{
        if (key && !json_get(positions, key))
                JSON_SET(positions, J_UINT(key, position));
}

static Guest *find_by_key(const Inventory *v, json_object *positions, const char *key)
{
        json_object *position = key ? json_get(positions, key) : NULL;

        return position ? &v->guests.items[json_object_get_uint64(position)] : NULL;
}

/* --- adding libvirt's guests, and matching them to their processes */

/*
 * Merges libvirt's description of a guest into the entry for its QEMU process. Only the process's open files are used,
 * not its command line, because the command line is outdated after a disk was unplugged or moved.
 */
static int join_domain(Guest *process, Guest *domain)
{
        Guest old = *process;
        int r = 0;

        *process = *domain;
        *domain = old;
        process->pid = old.pid;
        move_text(&process->started, &domain->started);
        GUEST_EACH_DISK_REF (n, domain) {
                DiskRef *known = n->volid ? (DiskRef *) guest_find_disk_ref(process, n->volid) : NULL;

                if (r < 0 || !n->volid || n->role == DISK_REF_ARGUMENT)
                        continue;
                if (known && known->is_attached)
                        known->is_written |= n->is_written;
                else
                        r = guest_add_disk_ref(process, n);
        }
        return r;
}

/*
 * Adds a libvirt domain to the inventory, or merges it with the entry for its QEMU process. A definition that was read
 * from libvirt's files does not say whether the guest runs. So if the inventory is for a list of guests (`is_list`),
 * only the process is shown for such a guest.
 */
static int add_domain(Inventory *v, json_object *by_uuid, Guest *domain, bool is_list)
{
        Guest *process = find_by_key(v, by_uuid, domain->uuid);

        if (process && domain->is_running)
                return join_domain(process, domain);
        if (process && domain->problem && is_list)
                return 0;
        note_position(by_uuid, domain->uuid, v->guests.n);
        return inventory_add(v, domain);
}

/*
 * Returns whether the inventory may omit libvirt's guests after reading them has failed with `error`. They must not be
 * omitted if the caller asks which images are built on a volume, because that caller is about to destroy data.
 */
static bool may_skip_domains(const InventoryQuery *q, bool has_definitions, int error)
{
        if (q->depth == INVENTORY_VISIBLE)
                return !(has_definitions && q->volid && q->with_layers);
        return !has_definitions && (error == -ENOPKG || error == -ECONNREFUSED);
}

static enum libvirtd_patience get_patience(const Local *l)
{
        if (l->is_hasty)
                return LIBVIRTD_BRIEF;
        if (l->query->is_urgent || (l->query->depth == INVENTORY_VISIBLE && l->query->part == INVENTORY_BEFORE_LOCK))
                return LIBVIRTD_URGENT;
        return LIBVIRTD_PATIENT;
}

/*
 * Adds libvirt's guests. If libvirtd does not answer, a running guest is still seen as a process, but a stopped guest
 * only in libvirt's files.
 */
static int add_domains(Job *j, Local *l, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO(inventory_deinit) Inventory domains = { 0 };
        AUTO_JSON *args = NULL, *answer = NULL, *by_uuid = json_empty_object();
        char file[DEFINITION_PATH_SIZE] = "";
        bool is_needed, has_hook;
        int r = 0;

        if (l->query->depth == INVENTORY_PROCESSES || l->query->part == INVENTORY_UNDER_LOCK)
                return 0;
        is_needed = definitions_find(c, file);
        if (is_needed || inventory_has_file(c, "/run/libvirt/libvirt-sock") ||
            inventory_has_file(c, "/run/libvirt/virtqemud-sock"))
                r = (args = make_args(l)) ? job_libvirtd_list(j, args, get_patience(l), &answer, err) : -ENOMEM;
        l->lacks_libvirtd = l->is_hasty && (r == -ETIMEDOUT || r == -ECONNREFUSED);
        const bool may_use_files = (is_needed && l->query->depth == INVENTORY_VISIBLE) || l->lacks_libvirtd;
        if (r < 0 && args && may_use_files) {
                TRY(job_check_stop(j, err));
                r = job_agent(j, AGENT_LIBVIRT, "list-stored", NULL, args, &answer, err);
        }
        if (r < 0 && may_skip_domains(l->query, is_needed, r))
                return job_check_stop(j, err);
        if (r == -ENOPKG)
                return error_set(err, r,
                                 MSG(NODE_GUESTS_LIBVIRT, "node %s has guests of libvirt, such as %s, but "
                                                          "storaged-libvirt is not installed: install it"),
                                 c->node, file);
        if (r >= 0)
                r = inventory_add_json(&domains, answer);
        has_hook = domain_has_hook(c);
        for (size_t i = 0; i < l->found.guests.n; i++)
                note_position(by_uuid, l->found.guests.items[i].uuid, i);
        INVENTORY_EACH (domain, &domains) {
                domain->has_hook = has_hook;
                if (r >= 0)
                        r = add_domain(&l->found, by_uuid, domain, !l->query->volid);
        }
        return r;
}

/* --- adding the guests in <vmid>.conf files, of both Proxmox VE and plain QEMU */

static void take_location(DiskRef *found, DiskRef *n)
{
        n->aliases = found->aliases;
        found->aliases = STRLIST_INIT;
        if (n->volid)
                return;
        n->volid = TAKE(found->volid);
        if (n->volid) {
                n->pinned = xasprintf("%s", GUEST_HAS_PATH);
                return;
        }
        if (!n->is_drive && guestconf_may_name_volume(n->path))
                n->role = DISK_REF_UNKNOWN;
}

/*
 * Returns the path or id to look up for a reference, or NULL. A path may lead to a volume, and a volume may have
 * further ids on other storages that contain it.
 */
static const char *name_to_locate(const Local *l, const DiskRef *n)
{
        const char *only = l->query->volid;

        if (!n->volid)
                return path_is_local(n->path) ? n->path : NULL;
        return !only || str_eq(volid_get_file_name(n->volid), volid_get_file_name(only)) ? n->volid : NULL;
}

/* Whether the reference can't be a volume, such as a socket in `args` or a serial port. */
static bool is_irrelevant(const DiskRef *n)
{
        return !n->volid && !n->is_drive && (n->role == DISK_REF_UNKNOWN || n->role == DISK_REF_ARGUMENT) &&
               !guestconf_may_name_volume(n->path ?: "");
}

static int locate_paths(Job *j, const Local *l, Inventory *confs, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(locations_deinit) Locations found = { 0 };
        size_t next = 0;
        int r;

        INVENTORY_EACH (g, confs)
                GUEST_EACH_DISK_REF (n, g)
                        if (name_to_locate(l, n))
                                strlist_append(&names, name_to_locate(l, n));
        r = job_guest_locate_all(j, &(LocateQuery) { &l->places, &names, .with_ids = true }, &found, err);
        INVENTORY_EACH (g, confs) {
                size_t kept = 0;

                GUEST_EACH_DISK_REF (n, g) {
                        if (r >= 0 && name_to_locate(l, n))
                                take_location(&found.items[next++], n);
                        if (is_irrelevant(n))
                                disk_ref_deinit(n);
                        else
                                g->disk_refs.items[kept++] = *n;
                }
                g->disk_refs.n = kept;
        }
        return r;
}

/* Returns the VMID in the name that Proxmox VE gives the process's QMP socket, or 0. */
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

/*
 * Returns whether `live` is the layer directly below a temporary file of QEMU. With `-snapshot`, the drive is such a
 * file, and the real disk is the next layer.
 */
static bool is_below_temporary(const Guest *process, const DiskRef *live)
{
        const DiskRef *above = live > process->disk_refs.items ? live - 1 : NULL;

        return live->role == DISK_REF_BACKING && above && above->is_drive && !above->volid &&
               strstr(above->path ?: "", "/vl.");
}

/* How many of the configuration's own disks the process writes to. */
static size_t count_common_disks(const Guest *process, const Guest *conf)
{
        size_t count = 0;

        GUEST_EACH_DISK_REF (n, conf) {
                const DiskRef *live = n->volid && !n->section && disk_ref_is_exclusive(n)
                                              ? guest_find_disk_ref(process, n->volid)
                                              : NULL;

                count += live && (((live->is_drive || live->is_written) && !live->is_readonly) ||
                                  is_below_temporary(process, live));
        }
        return count;
}

/* The configuration that fits a process best so far. */
typedef struct Match {
        const Guest *conf;
        size_t n_common_disks;
} Match;

/*
 * Prefers the configuration that has the most disks in common with the process, since guests may share a disk. Among
 * equals, the configuration with the fewest disks wins.
 */
static void improve_match(Match *best, const Guest *process, const Guest *conf)
{
        const size_t count = count_common_disks(process, conf);
        const bool wins_tie =
                best->conf && count == best->n_common_disks && conf->disk_refs.n < best->conf->disk_refs.n;

        if (count > best->n_common_disks || wins_tie)
                *best = (Match) { conf, count };
}

/* Matches the guests in `found` to the configurations of plain QEMU, which only their disks can identify. */
static void match_by_disks(Inventory *found, const Inventory *confs, Match *matches)
{
        INVENTORY_EACH (conf, confs)
                GUEST_EACH_DISK_REF (n, conf) {
                        if (conf->owner == GUEST_PVE || !n->volid || !disk_ref_is_exclusive(n))
                                continue;
                        if (!found->index)
                                inventory_index_build(found);
                        INVENTORY_EACH_WITH_VOLUME (process, found, n->volid)
                                improve_match(&matches[process - found->guests.items], process, conf);
                }
        inventory_index_drop(found);
}

/* Returns {VMID: the position of its process in l->found}. That list begins with the processes of the scan. */
static json_object *identify_processes(Local *l, const Inventory *confs)
{
        AUTO(freep) Match *matches = xcalloc(l->found.guests.n, sizeof(*matches));
        json_object *by_vmid = json_empty_object();

        match_by_disks(&l->found, confs, matches);
        JSON_EACH (row, json_get(l->scan, "guests")) {
                const Guest *process = &l->found.guests.items[row_i];
                uint64_t vmid = vmid_of_process(row);
                char id[24];

                if (vmid == 0 && matches[row_i].conf)
                        vmid = matches[row_i].conf->vmid;
                (void) snprintf(id, sizeof(id), "%" PRIu64, vmid);
                if (vmid > 0 && process->owner != GUEST_LIBVIRT && process->vmid == 0)
                        note_position(by_vmid, id, row_i);
        }
        return by_vmid;
}

/*
 * Returns whether the running guest's disk `live` is an iSCSI LUN in the same drive slot as the configured disk `n`.
 * QEMU's own iSCSI client names a disk by its LUN number, so only the slot tells which volume the disk is.
 */
static bool is_lun_in_slot(const DiskRef *live, const DiskRef *n)
{
        return str_skip(live->path ?: "", "iscsi://") && !live->volid &&
               str_eq(str_skip(live->slot, "drive-") ?: live->slot, n->slot);
}

/*
 * Finds a configured disk among those of the running guest: as a drive, as a layer, or only as an open file if QEMU was
 * not asked.
 */
static DiskRef *find_live(const Guest *process, const DiskRef *n)
{
        GUEST_EACH_DISK_REF (live, process) {
                bool is_like = live->role == DISK_REF_FILE || live->role == n->role || (live->is_drive && n->is_drive);

                if (!is_like || live->is_configured || !disk_ref_is_current(n))
                        continue;
                if (n->volid ? disk_ref_is_on(live, n->volid) || is_lun_in_slot(live, n) : str_eq(live->path, n->path))
                        return live;
        }
        return NULL;
}

/*
 * Merges the configured disk `n` into the running guest's disk `live`. The configuration's slot replaces QEMU's name of
 * the drive, also in the layers below it.
 */
static int join_disk_ref(Guest *process, DiskRef *live, DiskRef *n)
{
        if (live->role == DISK_REF_FILE) {
                /* A configured drive counts as detached if QEMU has the file open but does not list it as a drive. */
                live->is_attached &= !n->is_drive;
                live->is_cdrom = n->is_cdrom;
        }
        GUEST_EACH_DISK_REF (layer, process) {
                if (!live->is_drive || layer == live || !str_eq(layer->slot, live->slot))
                        continue;
                str_assign(&layer->slot, n->slot);
        }
        live->role = n->role;
        live->never_pauses |= n->never_pauses;
        live->is_drive = n->is_drive;
        live->is_configured = true;
        live->is_everywhere = n->is_everywhere;
        move_text(&live->slot, &n->slot);
        move_text(&live->volid, &n->volid);
        move_text(&live->pinned, &n->pinned);
        return 0;
}

static int join_conf(Guest *process, Guest *conf)
{
        int r = 0;

        process->vmid = conf->vmid;
        process->owner = conf->owner;
        process->order = conf->order;
        process->has_order = conf->has_order;
        process->has_old_machine = conf->has_old_machine;
        process->has_old_snapshot = conf->has_old_snapshot;
        move_text(&process->id, &conf->id);
        move_text(&process->name, &conf->name);
        move_text(&process->lock, &conf->lock);
        move_text(&process->state_storage, &conf->state_storage);
        GUEST_EACH_DISK_REF (n, conf) {
                DiskRef *live = find_live(process, n);

                if (r >= 0)
                        r = live ? join_disk_ref(process, live, n) : guest_add_disk_ref(process, n);
        }
        return r;
}

static int add_conf(Local *l, json_object *by_vmid, const StrList *containers, Guest *conf)
{
        Guest *process = conf->is_container ? NULL : find_by_key(&l->found, by_vmid, conf->id);

        if (process && process->vmid == 0)
                return join_conf(process, conf);
        conf->is_running |= conf->is_container && sorted_has(containers, conf->id);
        conf->is_running |= conf->is_container && str_eq(conf->lock, "mounted"); /* `pct mount` sets this lock */
        if (conf->is_running)
                conf->problem =
                        xasprintf(MSG(RUNNING_CONTAINER_STOP_FIRST, "it is a running container: stop it first"));
        return inventory_add(&l->found, conf);
}

/* Adds the containers that still run on this node although somebody has moved their configuration to another node. */
static int add_strays(Job *j, const StrList *containers, Inventory *confs, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList configured = STRLIST_INIT, strays = STRLIST_INIT;
        AUTO(inventory_deinit) Inventory all = { 0 };

        if (containers->n == 0)
                return 0;
        INVENTORY_EACH (g, confs)
                strlist_append(&configured, g->id);
        strlist_sort(&configured);
        VEC_EACH (id, containers)
                if (!sorted_has(&configured, *id))
                        strlist_append(&strays, *id);
        if (strays.n == 0)
                return 0;

        TRY(job_read_configs(j, NULL, &all, err));
        INVENTORY_EACH (g, &all) {
                if (!g->is_container || !sorted_has(&strays, g->id))
                        continue;
                free(TAKE(g->node));
                TRY(inventory_add(confs, g));
        }
        return 0;
}

static int add_confs(Job *j, Local *l, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory confs = { 0 };
        size_t n_processes = json_count_rows(json_get(l->scan, "guests"));
        AUTO(strlist_deinit) StrList containers = STRLIST_INIT; /* the sorted VMIDs of those that run */
        AUTO_JSON *by_vmid = NULL;
        bool has_containers = json_count_rows(json_get(l->scan, "containers")) > 0;
        int r;

        if (l->query->part == INVENTORY_BEFORE_LOCK)
                return 0;
        if (l->query->depth == INVENTORY_PROCESSES && n_processes == 0 && !has_containers)
                return 0;
        JSON_EACH (vmid, json_get(l->scan, "containers"))
                strlist_append(&containers, json_object_get_string(vmid));
        strlist_sort(&containers);
        r = job_read_configs(j, job_get_core(j)->node, &confs, err);
        if (r >= 0)
                r = add_strays(j, &containers, &confs, err);
        if (r < 0) {
                /*
                 * The configurations can't be read. Fail if the query needs all guests, or if it asks about a volume on
                 * a node with containers, because only a container's configuration shows its volumes.
                 */
                if (l->query->depth == INVENTORY_ALL || (has_containers && l->query->volid))
                        return r;
                TRY(job_check_stop(j, err));
        }
        TRY(locate_paths(j, l, &confs, err));
        by_vmid = identify_processes(l, &confs);
        INVENTORY_EACH (conf, &confs)
                TRY(add_conf(l, by_vmid, &containers, conf));
        return 0;
}

/* --- reading the backing files of disks that no process has open */

static bool may_have_layers(const Core *c, const Local *l, const DiskRef *n, const char *storage)
{
        const StorageConfig *s = config_find(c->config, storage);
        const char *name = n->volid ?: n->path;
        bool is_image = n->role == DISK_REF_DISK || n->role == DISK_REF_EFI || n->role == DISK_REF_UNUSED;

        if (!is_image || !name)
                return false;
        if (l->is_foreign ? !s || !s->is_shared : n->is_attached)
                return false;
        if (n->format)
                return str_eq(n->format, "qcow2") || str_eq(n->format, "vmdk");
        return str_ends_with(name, ".qcow2") || str_ends_with(name, ".vmdk");
}

/*
 * Returns whether to check if the disk is a symbolic link. Only the move of a volume needs to know that. Open files
 * need no check, because they are already known by their real paths.
 */
static bool may_be_link(const Core *c, const Local *l, const DiskRef *n, const char *storage)
{
        const StorageConfig *s = config_find(c->config, storage);
        /* The scan finds the wanted volume by its inode, too, so only that one may be written through a link. */
        const bool is_real_path = n->is_written && l->query->volid && !disk_ref_is_on(n, l->query->volid);

        if (is_real_path && !l->is_foreign)
                return false;
        return l->query->depth == INVENTORY_ALL && s && storage_config_get(s, "path") &&
               (l->is_foreign ? s->is_shared : !n->is_attached || n->is_configured);
}

/* A disk of a guest. It is kept as an index, because adding a layer moves the guest's references in memory. */
typedef struct Image {
        Guest *guest;
        size_t index;
        char storage[STORAGE_ID_MAX];
        bool has_header, may_be_link;
} Image;

typedef VEC(Image) Images;

static void images_deinit(Images *images)
{
        VEC_DEINIT(images);
}

static int by_storage(const void *a, const void *b)
{
        return strcmp(((const Image *) a)->storage, ((const Image *) b)->storage);
}

static int add_layer(const Image *image, json_object *row)
{
        AUTO(disk_ref_deinit) DiskRef layer = { 0 };
        DiskRef *disk = &image->guest->disk_refs.items[image->index];
        int r = disk_ref_from_json(row, &layer);

        if (r >= 0 && layer.role == DISK_REF_FILE) {
                free(TAKE(disk->pinned));
                disk->pinned = xasprintf("%s", GUEST_LINKED);
        }
        GUEST_EACH_DISK_REF (known, image->guest)
                if (known->role == layer.role &&
                    (layer.volid ? disk_ref_is_on(known, layer.volid) : str_eq(known->path, layer.path)))
                        return r;
        free(layer.slot);
        layer.slot = xstrdup(disk->slot);
        layer.is_attached = disk->is_attached;
        /* If the disk is unused or belongs to a snapshot's section, mark its backing layer in the same way. */
        if (r >= 0 && !disk_ref_is_current(disk))
                layer.section = xasprintf("%s", disk->section ?: "unused");
        if (r < 0)
                return r;
        return guest_add_disk_ref(image->guest, &layer);
}

static int read_headers(Job *j, const Local *l, const Image *images, size_t n, struct storaged_error *err)
{
        AUTO_JSON *args = places_to_args(&l->places), *chains = NULL;
        json_object *disks = json_ensure(args, "disks", json_array);

        if (!disks)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++) {
                json_object *disk =
                        disk_ref_to_json(images[i].guest, &images[i].guest->disk_refs.items[images[i].index]);

                if (disk && l->is_foreign)
                        json_object_object_del(disk, "path"); /* another node's path may mean nothing here */
                if (!disk)
                        return -ENOMEM;
                json_array_append(disks, disk);
                JSON_SET(disk, J_BOOL01("header", images[i].has_header), J_BOOL01("link", images[i].may_be_link));
        }
        TRY(job_agent_within(j, HEADERS_TIMEOUT_USEC, "layers", args, &chains, err));
        for (size_t i = 0; i < n; i++)
                for (size_t k = 0; k < json_count_rows(json_get_row(chains, i)); k++)
                        TRY(add_layer(&images[i], json_get_row(json_get_row(chains, i), k)));
        return 0;
}

static bool is_unresponsive(Core *c, const char *storage)
{
        const StorageConfig *s = config_find(c->config, storage);

        return s && core_find_usable(c, storage, NULL) && storage_get_status(c, s)->state == STORAGE_UNRESPONSIVE;
}

/*
 * Sets is_unresolved for the disks whose image headers could not be read. The guests of another node that does not
 * answer are skipped, because their backing files come from the record that the node has published.
 */
static void mark_unresolved(const Local *l, const Image *images, size_t n)
{
        for (size_t i = 0; !l->is_foreign && i < n; i++)
                images[i].guest->disk_refs.items[images[i].index].is_unresolved |= images[i].has_header;
}

/*
 * Adds the backing files from the images' headers. A storage that does not answer is left out, so that it does not
 * block the others.
 */
static int add_layers(Job *j, Local *l, struct storaged_error *err)
{
        AUTO(images_deinit) Images images = { 0 };
        const char *silent = NULL;
        int r = 0;

        INVENTORY_EACH (g, &l->found)
                GUEST_EACH_DISK_REF (n, g) {
                        Image image = { g, (size_t) (n - g->disk_refs.items) };
                        const char *volname;

                        if (n->volid)
                                (void) volid_split(n->volid, image.storage, &volname, NULL);
                        image.has_header = may_have_layers(job_get_core(j), l, n, image.storage);
                        image.may_be_link = may_be_link(job_get_core(j), l, n, image.storage);
                        if (l->query->with_layers && (image.has_header || image.may_be_link))
                                VEC_APPEND(&images, image);
                }
        if (images.n > 0)
                qsort(images.items, images.n, sizeof(Image), by_storage);
        for (size_t first = 0, n; r >= 0 && first < images.n; first += n) {
                const Image *batch = images.items + first;

                for (n = 1; n < HEADERS_BATCH && first + n < images.n && by_storage(batch, batch + n) == 0;)
                        n++;
                if (str_eq(silent, batch->storage) || is_unresponsive(job_get_core(j), batch->storage)) {
                        mark_unresolved(l, batch, n);
                        continue;
                }
                r = read_headers(j, l, batch, n, err);
                if (r == -ETIMEDOUT) {
                        log_warning("can't read the headers of the images on storage '%s': %s", batch->storage,
                                    err->text);
                        silent = batch->storage;
                        storage_note_stall(job_get_core(j), silent);
                        mark_unresolved(l, batch, n);
                        r = 0;
                }
        }
        return r;
}

/* --- finding disks that reach a storage indirectly, as through a bind mount or a linked directory */

static bool is_shared(const Core *c, const char *volid)
{
        char id[STORAGE_ID_MAX];
        const char *volname;
        const StorageConfig *s =
                volid && volid_split(volid, id, &volname, NULL) >= 0 ? config_find(c->config, id) : NULL;

        return s && s->is_shared;
}

static const char *name_if_elsewhere(const Core *c, const Local *l, const DiskRef *n)
{
        const InventoryQuery *q = l->query;
        const char *name, *own;

        if (l->is_foreign && !is_shared(c, n->volid)) /* another node's local volume id means something else here */
                return NULL;
        if (!n->volid)
                return path_is_local(n->path) ? n->path : NULL;
        if (!q->volid)
                return volid_is_on(n->volid, q->storage) ? NULL : n->volid;
        if (disk_ref_is_on(n, q->volid) || disk_ref_is_on_snapshot_of(n, q->volid))
                return NULL;
        name = volid_get_file_name(n->volid);
        own = volid_get_file_name(q->volid);
        return str_eq(name, own) || file_is_snapshot_of(name, own) ? n->volid : NULL;
}

/*
 * Marks the disk reference as pinned if the guest reaches the volume through another mount or a link, because a move
 * can't redirect such a path to the new volume. A file that is merely open is not marked if the guest also has a direct
 * reference to the volume.
 */
static void pin_indirect(const Guest *g, DiskRef *n, const char *volid)
{
        const DiskRef *known = volid ? guest_find_disk_ref(g, volid) : NULL;

        const bool is_its_open_file = known && n->is_attached && !n->is_configured;

        if (!volid || disk_ref_is_on(n, volid) || is_its_open_file)
                return;
        free(TAKE(n->pinned));
        n->pinned = xasprintf(MSG(THROUGH_ANOTHER_MOUNT_LINK, "it has it as '%s', through another mount or a link: %s"),
                              n->volid ?: n->path,
                              n->volid ? MSG(USE_ID, "use that id")
                                       : MSG(GIVE_STORAGE_OWN_PATH, "give it the storage's own path"));
        if (!n->volid) {
                n->volid = xasprintf("%s", volid);
                return;
        }
        if (n->aliases.n <= 0)
                strlist_append(&n->aliases, n->volid);
        strlist_append(&n->aliases, volid);
}

static int add_indirect(Job *j, Local *l, struct storaged_error *err)
{
        const InventoryQuery *q = l->query;
        const Core *c = job_get_core(j);
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(locations_deinit) Locations found = { 0 };
        size_t next = 0;

        if ((q->depth != INVENTORY_ALL && !q->with_layers) || !(q->volid ?: q->storage))
                return 0;
        INVENTORY_EACH (g, &l->found)
                GUEST_EACH_DISK_REF (n, g)
                        if (name_if_elsewhere(c, l, n))
                                strlist_append(&names, name_if_elsewhere(c, l, n));
        TRY(job_guest_locate_all(j, &(LocateQuery) { &l->places, &names, true, q->volid ?: q->storage }, &found, err));
        INVENTORY_EACH (g, &l->found)
                GUEST_EACH_DISK_REF (n, g)
                        if (next < found.n && name_if_elsewhere(c, l, n))
                                pin_indirect(g, n, found.items[next++].volid);
        return 0;
}

/* --- combining the steps above into this node's inventory */

int job_add_foreign_layers(Job *j, const InventoryQuery *q, Inventory *v, struct storaged_error *err)
{
        Local l = { .query = q, .is_foreign = true, .found = *v }; /* `v` can be borrowed, since no guest is added */
        int r = places_collect(job_get_core(j), q->volid, &l.places);

        if (r == 0)
                r = add_layers(j, &l, err);
        if (r == 0)
                r = add_indirect(j, &l, err);
        places_deinit(&l.places);
        return r == -ENOMEM ? error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory")) : r;
}

static int choose_volumes(Job *j, Local *l, struct storaged_error *err)
{
        if (l->query->depth == INVENTORY_PROCESSES)
                return 0;
        INVENTORY_EACH (g, &l->found)
                GUEST_EACH_DISK_REF (n, g)
                        if (!l->query->volid || disk_ref_is_on(n, l->query->volid))
                                TRY(job_guest_choose_volume(j, n, err));
        return 0;
}

static int add_host_disks(Job *j, Local *l, struct storaged_error *err)
{
        const char *root = job_get_core(j)->paths.root;

        (void) err;
        if (l->query->depth != INVENTORY_ALL || l->query->volid)
                return 0;
        INVENTORY_EACH (g, &l->found)
                GUEST_EACH_DISK_REF (n, g)
                        if (!n->volid && n->path) {
                                host_disk_find(root, n->path, &n->host_disk);
                                host_disk_identify(root, n->path, &n->device_id);
                        }
        return 0;
}

static int add_others(Job *j, Local *l, struct storaged_error *err)
{
        (void) j, (void) err;
        return inventory_add_json(&l->found, json_get(l->scan, "others"));
}

static int (*const stages[])(Job *j, Local *l, struct storaged_error *err) = {
        add_domains, choose_volumes, /* these precede add_confs, whose volume ids take precedence */
        add_confs,   add_layers,     add_indirect, add_host_disks, add_others,
};

static int collect(Job *j, Local *l, struct storaged_error *err)
{
        const InventoryQuery *q = l->query;
        AUTO_JSON *args = NULL;

        TRY(places_collect(job_get_core(j), q->volid, &l->places));
        if (q->depth == INVENTORY_ALL && (q->volid || q->storage))
                TRY(job_places_ask_plugin(j, q->volid ?: q->storage, &l->places, err));
        if (q->part != INVENTORY_BEFORE_LOCK) {
                args = make_args(l);
                if (!args)
                        return -ENOMEM;
                TRY(job_agent(j, AGENT_QEMU, "scan", NULL, args, &l->scan, err));
        }
        TRY(inventory_add_json(&l->found, json_get(l->scan, "guests")));
        for (size_t i = 0; i < sizeof(stages) / sizeof(stages[0]); i++)
                TRY(stages[i](j, l, err));
        return 0;
}

static bool is_needed_by_any(const Inventory *v, const char *volid)
{
        INVENTORY_EACH (g, v)
                if (guest_find_disk_ref(g, volid))
                        return true;
        return false;
}

int inventory_add_alias_ids(Core *c, const char *volid, Inventory *v)
{
        AUTO(strlist_deinit) StrList storage_aliases = STRLIST_INIT;
        char storage[STORAGE_ID_MAX];
        const char *volname;
        const StorageConfig *s =
                volid_split(volid, storage, &volname, NULL) < 0 ? NULL : config_find(c->config, storage);
        if (s)
                TRY(storage_aliases_list(c, storage, &storage_aliases));
        VEC_EACH (alias, &storage_aliases)
                INVENTORY_EACH (g, v)
                        GUEST_EACH_DISK_REF (n, g) {
                                if (!volid_is_on(n->volid, *alias) || disk_ref_is_on(n, volid))
                                        continue;
                                if (str_eq(volname_canonical(strchr(n->volid, ':') + 1), volname_canonical(volname)))
                                        strlist_append(&n->aliases, volid);
                        }
        return 0;
}

static bool has_subject(const Inventory *v, const InventoryQuery *q)
{
        return q->volid ? is_needed_by_any(v, q->volid) : inventory_find_named(v, q->name) != NULL;
}

static int read_inventory(Job *j, const InventoryQuery *q, bool is_survey, Inventory *ret, struct storaged_error *err)
{
        AUTO(local_deinit) Local l = { .query = q, .is_survey = is_survey, .is_hasty = q->volid || q->name };
        int r = collect(j, &l, err);

        /* Wait for a slow libvirtd only if the query concerns one of this node's guests. */
        const bool needs_libvirtd = l.lacks_libvirtd && (r < 0 || has_subject(&l.found, q));
        if (needs_libvirtd && r != -ECANCELED) {
                local_deinit(&l);
                l = (Local) { .query = q };
                r = collect(j, &l, err);
        }
        if (r >= 0)
                r = job_recall_unresolved(j, q, &l.found, err);
        if (r >= 0 && q->volid)
                r = inventory_add_alias_ids(job_get_core(j), q->volid, &l.found);
        ret->lacks_layers |= l.found.lacks_layers;
        if (r < 0)
                return r == -ENOMEM ? error_oom(err) : r;
        INVENTORY_EACH (g, &l.found) {
                if (!g->node)
                        g->node = xstrdup(job_get_core(j)->node);
                if (!q->volid || q->part == INVENTORY_BEFORE_LOCK || guest_find_disk_ref(g, q->volid))
                        alloc_check(inventory_add(ret, g) >= 0);
        }
        return 0;
}

int job_inventory_here(Job *j, const InventoryQuery *q, Inventory *ret, struct storaged_error *err)
{
        return read_inventory(j, q, false, ret, err);
}

int job_survey_guests(Job *j, Inventory *ret, struct storaged_error *err)
{
        return read_inventory(j, &(InventoryQuery) { INVENTORY_VISIBLE }, true, ret, err);
}
