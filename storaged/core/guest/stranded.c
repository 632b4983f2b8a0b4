/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/guest/stranded.h"

#include "base/clock.h"
#include "cluster/membership.h"
#include "core/guest/definitions.h"
#include "core/guest/newest.h"
#include "core/guest/portable.h"
#include "core/guest/published-domain.h"
#include "core/guest/superseded.h"
#include "core/guest/volumes.h"
#include "core/job/record.h"
#include "core/nodes/fenced.h"
#include "core/nodes/nodes.h"
#include "core/volume/state.h"
#include "core/volume/volume.h"
#include "wire/json-build.h"
#include "wire/json-rows.h"

int job_stranded_collect(Job *j, Inventory *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList offline = STRLIST_INIT;
        AUTO(inventory_deinit) Inventory all = { 0 };
        size_t n = 0;
        const Member *members = membership_get_members(job_get_core(j)->members, &n);
        int r;

        for (const Member *m = members; m < members + n; m++)
                if (!m->is_online && !m->is_local && strlist_adds(&offline, m->name) < 0)
                        return error_oom(err);
        r = job_add_published_guests(j, &offline, &all, err);
        INVENTORY_EACH (g, &all) {
                AUTO_JSON *record = NULL;

                if (r >= 0 && g->uuid)
                        r = job_record_read(j, RECORD_DOMAIN, g->uuid, &record, err);
                if (str_eq(json_get_string(record, "node") ?: g->node, g->node) && inventory_add(ret, g) < 0)
                        return error_oom(err);
        }
        return r;
}

static int list_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO_JSON *rows = json_object_new_array();
        int r = rows ? job_stranded_collect(j, &guests, err) : error_oom(err);

        (void) data;
        if (r < 0)
                return r;
        INVENTORY_EACH (g, &guests)
                if (json_push(rows, guest_to_json(g)) < 0)
                        return error_oom(err);
        *ret = TAKE(rows);
        return 0;
}

void stranded_list(Core *c, reply_fn fn, void *userdata)
{
        job_begin(c, &(JobSpec) { .name = "list", .id = "stranded", .run = list_run }, fn, userdata);
}

/* What the cluster knows of the guest's node. */
typedef struct Origin {
        const char *node;
        json_object *fenced;
        FsSeen published; /* its record of definitions */
} Origin;

static void origin_deinit(Origin *o)
{
        json_object_put(o->fenced);
}

static int load_origin(Core *c, void *origin, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        Origin *o = origin;

        if (record_path(&c->paths, RECORD_DEFINITIONS, o->node, &path) >= 0)
                (void) fs_look(path, &o->published); /* otherwise each overlay counts as new */
        return fenced_load(&c->paths, &o->fenced, err);
}

/* Time alone proves nothing: a node without HA guests may have no watchdog. */
static int take_volume(Job *j, const Origin *o, const char *volid, bool *is_proven, struct storaged_error *err)
{
        AUTO_JSON *args = json_with(json_object_new_object(), "force", json_object_new_boolean(true));
        AUTO(freep) VolumeRecords *v = NULL;
        char storage[STORAGE_ID_MAX];
        VolumeCall call = { VOLUME_ACTIVATE, storage, .args = args };
        int r = volid_split(volid, storage, &call.volname, err) ?: job_read_records(j, volid, &v, err);

        if (r < 0)
                return r;
        /* A free volume proves nothing: the guest may have started before its storage had leases. */
        *is_proven |= fenced_is_proven(o->fenced, o->node, storage) || volume_is_held_by(v, job_get_core(j)->node);
        if (!volume_is_held_by(v, o->node))
                return 0;
        if (!fenced_is_proven(o->fenced, o->node, storage))
                return error_set(
                        err, -EBUSY,
                        "node %s may still write to '%s': fence it, or switch it off and take its volumes over",
                        o->node, volid);
        return args ? job_volume(j, &call, NULL, err) : error_oom(err);
}

static int take_disks(Job *j, const Guest *g, bool has_firmware, struct storaged_error *err)
{
        AUTO(guest_volumes_deinit) GuestVolumes volumes = { 0 };
        AUTO(origin_deinit) Origin o = { g->node };
        AUTO(portable_deinit) Portable p = { 0 };
        AUTO_JSON *args = json_object_new_object();
        json_object *tops = json_ensure(args, "tops", json_object_new_object);
        bool is_proven = false;
        int r = tops ? job_aside(j, load_origin, &o, err) ?: job_portable_read(j, g->name, &p, err) : error_oom(err);

        p.carries_firmware = has_firmware;
        r = r ?: portable_check(&p, err) ?: job_portable_make_media_optional(j, g->name, &p, err);
        r = r ?: job_guest_volumes(j, &p.guest, &volumes, err);
        VEC_EACH (v, &volumes)
                if (r >= 0 && v->lease != NEED_LEASE_READ)
                        r = take_volume(j, &o, v->volid, v->lease == NEED_LEASE_TAKE ? &is_proven : &(bool) { false },
                                        err);
        if (r >= 0 && !is_proven)
                r = node_check_gone(job_get_core(j), g->node, err);
        if (r >= 0)
                r = job_newest_find(j, &p.guest,
                                    &(KnownLayers) { o.published.mtime_ns / 1000 / USEC_PER_SEC, &STRLIST_INIT,
                                                     &STRLIST_INIT, .lost_s = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC,
                                                     .override = "define it by hand" },
                                    tops, err);
        if (r < 0 || json_object_object_length(tops) == 0)
                return r;
        return error_set(err, -ESTALE, "it has overlays that its published definition lacks: define it by hand, on %s",
                         json_text(tops));
}

static int define(Job *j, const Guest *g, json_object *record, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const char *xml = json_get_string(record, "xml") ?: "";
        int r = job_domain_define(j, xml, err);

        if (r < 0)
                return r;
        r = take_disks(j, g, json_get(record, "firmware"), err) ?: job_superseded_note(j, g, err);
        job_undo(j);
        /* This node may have published the guest as its own meanwhile, without its history. */
        if (job_record_write(j, RECORD_DOMAIN, g->uuid, record, NULL, &why) < 0)
                job_log(j, "WARN: %s", why.text);
        if (r >= 0)
                return job_domain_restore_history(j, g->name, xml, true, err) ?: job_domain_publish(j, g->name, err);
        if (job_domain_do(j, g->name, DOMAIN_UNDEFINE, &why) < 0 ||
            job_record_write(j, RECORD_DOMAIN, g->uuid, record, NULL, &why) < 0)
                job_log(j, "WARN: %s", why.text);
        return r;
}

int job_stranded_start(Job *j, const char *name, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO(domain_deinit) Domain here = { 0 };
        AUTO_JSON *record = NULL;
        int r = membership_check_quorum(job_get_core(j)->members, err) ?: job_stranded_collect(j, &guests, err);
        const Guest *g = r < 0 ? NULL : inventory_find_named(&guests, name);

        if (g && g->uuid)
                r = job_record_read(j, RECORD_DOMAIN, g->uuid, &record, err);
        if (!record)
                return r
                               ?: error_set(err, -ENOENT,
                                            "no offline node has published a guest '%s' that is not under HA", name);
        r = job_domain_get(j, g->name, &here, err);
        if (r != -ESRCH)
                return r
                               ?: error_set(err, -EEXIST,
                                            "this node already has a guest '%s': start that, or choose another node",
                                            g->name);
        r = define(j, g, record, err);
        if (r < 0)
                return r;
        r = job_domain_do(j, g->name, DOMAIN_START, err);
        /* Afterwards, because the hook refuses a guest with autostart until its turn has come. */
        return r < 0 || !json_get(record, "autostart") ? r : job_domain_do(j, g->name, DOMAIN_AUTOSTART_ON, err);
}
