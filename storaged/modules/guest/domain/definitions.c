/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Publishes which volumes this node's libvirt guests use, and reads what other nodes have published. A node's list
 * (published-list.h) has its guests in the JSON form of wire/guest.h, without the members that change while they run.
 */
#include "modules/guest/domain/definitions.h"

#include <glob.h>
#include <sys/inotify.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "base/sorted.h"
#include "base/try.h"
#include "cluster/file-cache.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "modules/guest/agent.h"
#include "modules/guest/domain/published-list.h"
#include "modules/guest/ha-volumes.h"
#include "modules/guest/inventory-index.h"
#include "modules/guest/module-state.h"
#include "modules/guest/places.h"
#include "modules/guest/record-kinds.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/volname.h"

#define DIRECTORY "/etc/libvirt/qemu"
#define SILENCE_USEC (30 * USEC_PER_SEC)
#define DELAY_USEC USEC_PER_SEC /* the delay of a publication after the cluster or its storages have changed */

/* Tells whether libvirt's daemon is installed. A daemon in an unusual place shows by its files in /run. */
static bool has_daemon(const Core *c)
{
        static const char *const signs[] = {
                "/usr/sbin/libvirtd",        "/usr/sbin/virtqemud",       "/usr/local/sbin/libvirtd",
                "/usr/local/sbin/virtqemud", "/run/libvirt/libvirt-sock", "/run/libvirt/virtqemud-sock",
                "/run/libvirt/qemu",
        };

        for (size_t i = 0; i < ELEMENTSOF(signs); i++)
                if (inventory_has_file(c, signs[i]))
                        return true;
        return false;
}

bool definitions_find(const Core *c, char ret_path[static DEFINITION_PATH_SIZE])
{
        AUTO(freep) char *pattern = NULL;
        AUTO(globfree) glob_t found = { 0 };
        struct stat st;

        if (!has_daemon(c))
                return false;
        (void) snprintf(ret_path, DEFINITION_PATH_SIZE, DIRECTORY);
        pattern = xasprintf("%s" DIRECTORY "/*.xml", c->paths.root);
        if (glob(pattern, GLOB_NOSORT | GLOB_PERIOD, NULL, &found) == GLOB_NOSPACE)
                return true;
        for (size_t i = 0; i < found.gl_pathc; i++)
                if (stat(found.gl_pathv[i], &st) < 0 || st.st_size > 0) {
                        (void) snprintf(ret_path, DEFINITION_PATH_SIZE, "%s", found.gl_pathv[i]);
                        return true;
                }
        return false;
}

/* --- publishing the volumes that this node's libvirt guests use */

static void add_row(json_object *rows, const Guest *g)
{
        json_object *row = JSON_OBJECT(J_TEXT("id", g->id), J_TEXT("name", g->name), J_STRING("uuid", g->uuid));

        json_array_append(rows, row);
        GUEST_EACH_DISK_REF (n, g) {
                const bool is_layer = n->role == DISK_REF_BACKING || n->role == DISK_REF_DATA_FILE;
                const DiskRef kept = { n->role,
                                       n->slot,
                                       n->section,
                                       n->volid,
                                       n->aliases,
                                       n->path,
                                       n->format,
                                       .serial = n->serial,
                                       .is_drive = n->is_drive,
                                       .is_configured = n->is_configured,
                                       .is_in_snapshot = n->is_in_snapshot,
                                       .is_readonly = n->is_readonly,
                                       .is_cdrom = n->is_cdrom,
                                       .is_shareable = n->is_shareable,
                                       .has_fixed_chain = n->has_fixed_chain };

                if (n->is_configured || (n->volid && is_layer))
                        json_array_append(json_ensure(row, "needs", json_array), disk_ref_to_json(g, &kept));
        }
}

/* Completes the disk reference at `index` from the published guest `old`. Returns 1 if `old` has the same file. */
static int recall(Guest *g, size_t index, const Guest *old)
{
        int is_known = 0;

        GUEST_EACH_DISK_REF (then, old) {
                DiskRef *now = &g->disk_refs.items[index];
                AUTO(disk_ref_deinit) DiskRef layer = { 0 };
                AUTO_JSON *row = NULL;

                if (!str_eq(then->slot, now->slot))
                        continue;
                if (str_eq(then->path, now->path)) {
                        is_known = 1;
                        if (then->volid)
                                str_assign(&now->volid, then->volid);
                } else if (then->volid && !then->is_configured && !guest_find_disk_ref(g, then->volid)) {
                        row = json_checked(disk_ref_to_json(old, then));
                        TRY(disk_ref_from_json(row, &layer));
                        TRY(guest_add_disk_ref(g, &layer));
                }
        }
        return is_known;
}

/*
 * Tells whether two volumes are on the same storage. Published backing files are not needed then, because a change to a
 * volume reads the headers of all images on its storage anyway.
 */
static bool is_on_same_storage(const char *volid, const char *other)
{
        return volid && !volid_is_loose(volid) && strncmp(volid, other, strcspn(other, ":") + 1) == 0;
}

static bool may_be_built_on(const Guest *g, const DiskRef *ref, const char *volid)
{
        return ref->is_unresolved && g->owner == GUEST_LIBVIRT && ref->role == DISK_REF_DISK && !ref->is_attached &&
               !is_on_same_storage(ref->volid, volid);
}

/*
 * Fills in those of a guest's disks that could not be examined, from what this node has published earlier. `doomed` is
 * the volume that is about to lose its data, or NULL.
 */
static int recall_guest(Guest *g, const Inventory *published, const char *doomed, struct storaged_error *err)
{
        const Guest *old = g->is_persistent && g->uuid ? inventory_find_named(published, g->uuid) : NULL;

        for (size_t i = 0; i < g->disk_refs.n; i++) {
                int r = old && g->disk_refs.items[i].is_unresolved ? recall(g, i, old) : 0;
                DiskRef *n = &g->disk_refs.items[i];

                if (r < 0)
                        return error_oom(err);
                if (r == 0 && doomed && may_be_built_on(g, n, doomed))
                        return error_set_about(
                                err, -EBUSY, ABOUT(.guest = g->id),
                                MSG(CANNOT_TELL_WHETHER_GUEST_NEEDS,
                                    "can't tell whether guest %s needs '%s', because the storage of its disk "
                                    "%s does not answer: try again when it is back"),
                                g->id, doomed, n->path);
                n->is_unresolved = false;
        }
        return 0;
}

int job_recall_unresolved(Job *j, const InventoryQuery *q, Inventory *v, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(inventory_deinit) Inventory published = { 0 };
        AUTO(published_list_deinit) PublishedList list = { 0 };

        INVENTORY_EACH (g, v)
                GUEST_EACH_DISK_REF (n, g)
                        v->lacks_layers |= n->is_unresolved;
        if (!v->lacks_layers)
                return 0;
        (void) job_published_list_read(j, &list, &ignored);
        TRY(inventory_add_json(&published, list.rows));
        inventory_index_build(&published);
        INVENTORY_EACH (g, v)
                TRY(recall_guest(g, &published, q->with_layers ? q->volid : NULL, err));
        return 0;
}

static int on_change(sd_event_source *source, const struct inotify_event *event, void *core)
{
        (void) source;
        /*
         * Publish a changed definition at once. If this node died before that, the other nodes would not know that its
         * new disks are in use.
         */
        if (event->len == 0 || (event->mask & IN_ISDIR) || str_ends_with(event->name, ".xml"))
                background_task_schedule(core, &definitions_background_task, 0);
        return 0;
}

/* Returns libvirt's directory of definitions or, until libvirt is installed, the nearest directory above it. */
static const char *choose_watched_directory(const Core *c)
{
        if (inventory_has_file(c, DIRECTORY))
                return DIRECTORY;
        return inventory_has_file(c, "/etc/libvirt") ? "/etc/libvirt" : "/etc";
}

static int watch(Core *c, struct storaged_error *err)
{
        const char *dir = choose_watched_directory(c);
        AUTO(freep) char *path = xasprintf("%s%s", c->paths.root, dir);
        sd_event_source *source = NULL;
        int r;

        r = sd_event_add_inotify(c->event, &source, path, IN_CREATE | IN_MOVE | IN_DELETE, on_change, c);
        if (r < 0)
                return error_set(err, r, "%s: %s", dir, strerror(-r));
        (void) sd_event_source_disable_unref(guest_module_state(c)->definitions_watch);
        guest_module_state(c)->definitions_watch = source;
        return 0;
}

static bool has_volume(const Guest *g)
{
        GUEST_EACH_DISK_REF (n, g)
                if (n->volid && !n->is_cdrom)
                        return true;
        return false;
}

/* Records the guests that have no volume of a storage. libvirt's hook lets these start while storaged is down. */
static void note_unleased_guests(const Core *c, const Inventory *v)
{
        AUTO_JSON *record = json_empty_object(), *old = NULL;

        INVENTORY_EACH (g, v) {
                if (!g->is_persistent || !g->uuid || has_volume(g))
                        continue;
                GUEST_EACH_DISK_REF (n, g)
                        if (n->is_drive && n->path)
                                (void) json_push_unique(json_ensure(record, g->uuid, json_array), n->path);
        }
        (void) record_load(&c->paths, &unleased_guests_record_kind, NULL, &old, NULL);
        if (record && (old ? !json_object_equal(record, old) : json_object_object_length(record) > 0) &&
            record_store(&c->paths, &unleased_guests_record_kind, NULL, record, FENCE_NONE, NULL) < 0)
                (void) record_remove(&c->paths, &unleased_guests_record_kind, NULL, NULL, NULL);
}

/* Withdraws the published definitions of the guests that are in `old_rows`, but no longer in `rows`. */
static int withdraw_undefined(Job *j, json_object *old_rows, json_object *rows, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList defined = STRLIST_INIT, undefined = STRLIST_INIT;

        JSON_EACH (row, rows)
                if (json_get_string(row, "uuid"))
                        strlist_append(&defined, json_get_string(row, "uuid"));
        strlist_sort(&defined);
        JSON_EACH (row, old_rows) {
                const char *uuid = json_get_string(row, "uuid");

                if (uuid && !sorted_has(&defined, uuid))
                        strlist_append(&undefined, uuid);
        }
        return MODULES_CHECK(follow_definitions, j, &undefined, json_count_rows(rows) > 0, err);
}

static int replace_list(Job *j, json_object *rows, struct storaged_error *err)
{
        AUTO(published_list_deinit) PublishedList old = { 0 };
        Core *c = job_get_core(j);
        int r;

        TRY(job_published_list_read(j, &old, err));
        TRY(withdraw_undefined(j, old.rows, rows, err));
        r = job_published_list_write(j, &old, rows, err);
        /* Other failures mean that the cluster directory does not work, which has its own alarm. */
        guest_module_state(c)->publish_error = r == -EFBIG || r == -ENOSPC ? r : 0;
        /* If several nodes undefine a guest at once, only the last one to write its list sees that none has it. */
        if (r < 0 || json_count_rows(old.rows) <= json_count_rows(rows))
                return r;
        return withdraw_undefined(j, old.rows, rows, err);
}

static int publish(Job *j, void *data, struct storaged_error *err)
{
        /*
         * Include the backing files in the published record, because no other node can read the header of a local
         * image.
         */
        const InventoryQuery query = { INVENTORY_ALL, .with_layers = true, .part = INVENTORY_BEFORE_LOCK };
        AUTO_JSON *rows = json_array();
        AUTO(inventory_deinit) Inventory v = { 0 };
        Core *c = job_get_core(j);
        char file[DEFINITION_PATH_SIZE];

        (void) data;
        TRY(watch(c, err));
        if (definitions_find(c, file)) {
                background_tasks_notify(c, &(BackgroundEvent) { WAKE_ON_DOMAINS });
                TRY(job_inventory_here(j, &query, &v, err));
        }
        INVENTORY_EACH (g, &v)
                if (g->is_persistent)
                        add_row(rows, g);
        if (!v.lacks_layers && !c->is_config_unknown)
                note_unleased_guests(c, &v);
        if (v.lacks_layers)
                background_task_schedule(c, &definitions_background_task, SILENCE_USEC);
        if (!membership_is_cluster(c->members) || !membership_is_quorate(c->members))
                return 0;
        return replace_list(j, rows, err);
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        (void) e;
        if (!c->is_stopping)
                background_task_schedule(c, &definitions_background_task, DELAY_USEC);
}

const BackgroundTask definitions_background_task = {
        .name = "publish",
        .id = "definitions",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS | WAKE_ON_CONFIG,
        .on_event = on_event,
        .run = publish,
        .is_paced = true, /* a script may define many guests */
        .retry_first_usec = 5 * USEC_PER_SEC,
        .retry_max_usec = 300 * USEC_PER_SEC,
        .failure = "can't publish the volumes of libvirt's guests",
};

void problems_of_unpublished(Problems *list)
{
        const int error = guest_module_state(list->core)->publish_error;
        const Problem p = { "GUESTS_NOT_PUBLISHED", SEVERITY_ERROR, .member = list->core->node,
                            .remedy = MSG(DO_MAKE_ROOM_FOR_GUEST_LIST,
                                          "make room in /etc/pve; if a file is too large, give the guest with the most "
                                          "disks fewer of them"),
                            .alarm = { "guests-unpublished", .is_of_node = true, .is_immediate = true } };

        if (error < 0 && membership_is_cluster(list->core->members))
                problem_add(list, &p,
                            MSG(GUEST_LIST_NOT_PUBLISHED, "node '%s' can't publish the list of its libvirt guests, so "
                                                          "the other nodes have an outdated one: %s"),
                            list->core->node, strerror(-error));
}

/* --- reading the libvirt guests that other nodes have published */

/* Appends a node's published domains, apart from those whose UUIDs are in the sorted list `except`. */
static int add_domains(json_object *rows, const char *node, const StrList *except, Inventory *v)
{
        AUTO(inventory_deinit) Inventory found = { 0 };

        TRY(inventory_add_json(&found, rows));
        INVENTORY_EACH (g, &found) {
                if (sorted_has(except, g->uuid))
                        continue;
                g->owner = GUEST_LIBVIRT;
                str_assign(&g->node, node);
                str_assign(&g->pinned,
                           MSG(DEFINITION_CANNOT_CHANGED, "its definition can't be changed until that node is back"));
                TRY(inventory_add(v, g));
        }
        return 0;
}

int job_add_published_guests(Job *j, const StrList *silent, Inventory *v, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList records = { 0 };
        AUTO(strlist_deinit) StrList under_ha = STRLIST_INIT;
        int r = TRY(silent->n > 0 ? job_published_list_read_all(j, &records, err) : 0);

        if (records.n > 0)
                r = TRY(job_list_ha_domains(j, &under_ha, err));
        VEC_EACH (record, &records)
                if (strlist_has(silent, record->name) &&
                    add_domains(json_get(record->data, "guests"), record->name, &under_ha, v) < 0)
                        return error_oom(err);
        return r;
}

typedef struct Search {
        const char *uuid;
        StrList *nodes;
} Search;

/* Returns 1 if a part of the node's list contains the UUID, else 0. `names` are the parts of all nodes. */
static int lists_uuid(const Core *c, const StrList *names, const char *node, const char *uuid,
                      struct storaged_error *err)
{
        VEC_EACH (name, names) {
                AUTO(freep) char *text = NULL;

                if (published_list_is_part(*name, node))
                        TRY(record_load_text(&c->paths, &definitions_record_kind, *name, &text, err));
                if (text && strstr(text, uuid))
                        return 1;
        }
        return 0;
}

static int drop_other_nodes(Core *c, void *search, struct storaged_error *err)
{
        AUTO(file_scan_end) FileScan scan = file_scan_begin();
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        const Search *s = search;

        if (s->nodes->n > 0)
                TRY(record_list_names(&c->paths, &definitions_record_kind, &names, err));
        for (size_t i = s->nodes->n; i-- > 0;) {
                if (TRY(lists_uuid(c, &names, s->nodes->items[i], s->uuid, err)))
                        continue;
                free(s->nodes->items[i]);
                VEC_REMOVE(s->nodes, i);
        }
        return 0;
}

int job_keep_nodes_that_define(Job *j, const char *uuid, StrList *nodes, struct storaged_error *err)
{
        return job_in_io_thread(j, drop_other_nodes, &(Search) { uuid, nodes }, err);
}

int job_add_members_domains(Job *j, bool with_own, Inventory *v, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList records = { 0 };
        const Core *c = job_get_core(j);
        int r = membership_is_cluster(c->members) ? job_published_list_read_all(j, &records, err) : 0;

        VEC_EACH (record, &records) {
                const Member *m = membership_find(c->members, record->name);
                const bool is_wanted = m && (with_own || !m->is_local);

                if (r >= 0 && is_wanted &&
                    add_domains(json_get(record->data, "guests"), record->name, &STRLIST_INIT, v) < 0)
                        r = error_oom(err);
        }
        return r;
}

int job_add_recorded_domains(Job *j, Inventory *v, struct storaged_error *err)
{
        /* If libvirt's files can't be read, the guests that this node has published are used instead. */
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *args = NULL, *own = NULL;
        const Core *c = job_get_core(j);
        char file[DEFINITION_PATH_SIZE];

        if (definitions_find(c, file) && (args = places_make_args(c)))
                (void) job_agent(j, AGENT_LIBVIRT, "list-stored", NULL, args, &own, &ignored);
        if (add_domains(own, c->node, &STRLIST_INIT, v) < 0)
                return error_oom(err);
        return job_add_members_domains(j, !own, v, err);
}

bool job_has_other_clone(Job *j, const Guest *g, const DiskRef *layer)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(record_list_deinit) RecordList records = { 0 };
        AUTO(inventory_deinit) Inventory all = { 0 };

        (void) job_published_list_read_all(j, &records, &ignored);
        VEC_EACH (record, &records)
                (void) inventory_add_json(&all, json_get(record->data, "guests"));
        INVENTORY_EACH (other, &all) {
                const DiskRef *n = guest_find_disk_ref(other, layer->volid);
                const DiskRef *overlay = n && n->role == DISK_REF_BACKING ? guest_find_slot(other, n) : NULL;

                if (overlay && !str_eq(other->uuid, g->uuid) && !guest_find_drive(g, overlay->path))
                        return true;
        }
        return false;
}
