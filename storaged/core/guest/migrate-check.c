/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Each disk passes the checks of the table below; the first one that fails gives the code and the reason. */
#include "core/guest/migrate-check.h"

#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/guest/guest.h"
#include "core/guest/records.h"
#include "core/nodes/everywhere.h"
#include "core/storage/preflight.h"
#include "core/storage/sharing.h"
#include "core/volume/managed.h"
#include "core/volume/volume.h"
#include "wire/json-rows.h"

typedef struct Check {
        json_object *guest, *disk;
        json_object *proofs; /* the rows of job_preflight() by storage */
        const char *source, *target, *volid, *volname;
        char storage[STORAGE_ID_MAX];
} Check;

static int check_managed(Job *j, Check *c, struct storaged_error *err)
{
        if (!c->volid)
                return error_set(
                        err, -ENOENT,
                        "it is on none of the storages, so it can't be checked on node %s: import or detach it",
                        c->target);
        if (volid_split(c->volid, c->storage, &c->volname, err) < 0)
                return err->code;
        return config_find(job_get_core(j)->config, c->storage)
                       ? 0
                       : error_set(err, -ENOENT, "storage '%s' does not exist", c->storage);
}

static int check_shared(Job *j, Check *c, struct storaged_error *err)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, c->storage);

        if (s && s->is_shared)
                return 0;
        return error_set(err, -EXDEV, "storage '%s' is not shared: %s", c->storage,
                         json_get_bool(c->disk, "cdrom", false) ? "eject the medium"
                                                                : "move the disk to a shared storage");
}

static int check_enabled(Job *j, Check *c, struct storaged_error *err)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, c->storage);

        if (s && storage_config_is_enabled_on(s, c->target))
                return 0;
        return error_set(err, -ENODEV,
                         "storage '%s' is not enabled on node %s: check its properties 'nodes' and 'disable'",
                         c->storage, c->target);
}

/* Proxmox VE's own code activates a volume exclusively on the target, which the source's lock prevents. */
static int check_locks(Job *j, Check *c, struct storaged_error *err)
{
        const StorageConfig *s;
        Sharing sharing;
        int r = str_eq(json_get_string(c->guest, "owner"), "pve") ? job_managed_get(j, c->storage, err) : 1;

        s = config_find(job_get_core(j)->config, c->storage);
        if (r != 0 || !s)
                return r;
        r = job_ask_sharing(j, s, &sharing, err);
        if (r < 0 || !sharing.locking[0])
                return r;
        return error_set(
                err, -ENOLCK,
                "storage '%s' has %s locks, which Proxmox VE's own code can't hand over: run 'pvesm manage %s'",
                c->storage, sharing.locking, c->storage);
}

static int check_io(Job *j, Check *c, struct storaged_error *err)
{
        (void) j;
        return json_get(c->disk, "io-status") ? error_set(err, -EIO, "it has an I/O error: resume the guest first") : 0;
}

static void stat_here(Core *core, void *data, reply_fn fn, void *userdata)
{
        const Check *c = data;

        volume_call(core, &(VolumeCall) { .op = VOLUME_STAT, .storage = c->storage, .volname = c->volname }, fn,
                    userdata);
}

static int check_reachable(Job *j, Check *c, struct storaged_error *err)
{
        EverywhereCall ask = {
                .nodes = (const char *const[]) { c->target, NULL }, .method = "GET", .here = stat_here, .here_data = c
        };
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;
        int r;

        strbuf_addf(&path, "/storage/%s/content/", c->storage);
        everywhere_encode(&path, c->volid);
        if (strbuf_error(&path) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        ask.path = path.data;
        r = job_ask(j, &ask, &answers, &why);
        return r < 0 ? error_set(err, r, "node %s can't reach it: %s", c->target, why.text) : 0;
}

/* A volume of the same name proves nothing: it may be an old copy. */
static int check_identity(Job *j, Check *c, struct storaged_error *err)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, c->storage);
        json_object *rows = json_get(c->proofs, c->storage);

        if (!rows && s && preflight_is_needed(job_get_core(j), s)) {
                (void) job_preflight(j, s, false, &rows, err); /* it also fails for nodes that don't matter here */
                if (json_add_new(c->proofs, c->storage, rows) < 0)
                        return error_set(err, -ENOMEM, "out of memory");
        }
        for (size_t i = 0; i < json_count_rows(rows); i++) {
                const char *node = json_get_string(json_get_row(rows, i), "node");

                if ((str_eq(node, c->source) || str_eq(node, c->target)) &&
                    str_eq(json_get_string(json_get_row(rows, i), "state"), "differs"))
                        return error_set(err, -EXDEV,
                                         "node %s reaches a different storage under the name '%s': see 'pvesm doctor'",
                                         node, c->storage);
        }
        return 0;
}

static int check_lease(Job *j, Check *c, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *v = NULL;
        int r = job_read_records(j, c->volid, &v, err);

        if (r < 0)
                return r;
        if (v->is_moving || json_get(c->disk, "mirror"))
                return error_set(err, -EBUSY, "it is being moved to another storage: wait until that has ended");
        if (!guest_disk_is_exclusive(c->disk) || v->is_shared_disk)
                return 0;
        if (lease_is_held(&v->lease))
                return ticket_prepare(&v->ticket, &v->lease, c->source, c->target, 0, 0, err); /* it is not stored */
        /* Proxmox VE activates volumes by itself, without a lease. */
        if (!json_get(c->disk, "attached") || str_eq(json_get_string(c->guest, "owner"), "pve"))
                return 0;
        return error_set(err, -ENOLCK, "it has no lease to hand over: run 'pvesm activate %s' on node %s", c->volid,
                         c->source);
}

static const struct {
        const char *code;
        int (*run)(Job *j, Check *c, struct storaged_error *err);
} checks[] = {
        { "unmanaged", check_managed },  { "local", check_shared }, { "disabled", check_enabled },
        { "locks", check_locks },        { "io-error", check_io },  { "unreachable", check_reachable },
        { "different", check_identity }, { "lease", check_lease },
};

/* 1 if it can migrate, 0 if not, or -ENOMEM. */
static int check_disk(Job *j, Check *c, json_object *row)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const char *code = NULL;

        c->volid = json_get_string(c->disk, "volume");
        for (size_t i = 0;
             i < sizeof(checks) / sizeof(checks[0]) && !code && (c->volid || !json_get(c->disk, "shared")); i++)
                if (checks[i].run(j, c, &why) < 0)
                        code = checks[i].code;
        if (json_add_bool01(row, "possible", !code) < 0 || json_add_string(row, "code", code) < 0 ||
            json_add_string(row, "reason", code ? why.text : NULL) < 0 ||
            json_copy_members(row, c->disk, (const char *const[]) { "key", "volume", "path", NULL }) < 0)
                return -ENOMEM;
        return !code;
}

static int check_guest(const Core *core, const Check *c, struct storaged_error *err)
{
        const Member *target = membership_find(core->members, c->target);

        if (!target || !target->is_online)
                return error_set(err, -EHOSTDOWN, "node %s is offline", c->target);
        if (!json_get_bool(c->guest, "running", false))
                return error_set(err, -ESRCH, "it is not running");
        if (json_get(c->guest, "problem"))
                return error_set(err, -EBUSY, "%s", json_get_string(c->guest, "problem"));
        if (json_get(c->guest, "lock"))
                return error_set(err, -EBUSY, "it is locked (%s)", json_get_string(c->guest, "lock"));
        return membership_check_quorum(core->members, err);
}

static int check_all(Job *j, Check *c, json_object *result)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        json_object *disks = json_get(c->guest, "disks"), *rows = json_ensure(result, "disks", json_object_new_array);
        bool is_possible = check_guest(job_get_core(j), c, &why) >= 0;

        if (!rows || json_add_string(result, "guest", json_get_string(c->guest, "id")) < 0 ||
            json_add_string(result, "node", c->source) < 0 || json_add_string(result, "target", c->target) < 0 ||
            json_add_text(result, "reason", why.text) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < json_count_rows(disks); i++) {
                int r;

                c->disk = json_get_row(disks, i);
                r = check_disk(j, c, json_push_object(rows));
                if (r < 0)
                        return r;
                is_possible &= r > 0;
        }
        return json_add_bool01(result, "possible", is_possible);
}

static size_t count_running(json_object *guests, const char *name)
{
        size_t n = 0;

        for (size_t i = 0; i < json_count_rows(guests); i++) {
                json_object *guest = json_get_row(guests, i);

                n += json_get_bool(guest, "running", false) && guest_is_named(guest, name);
        }
        return n;
}

static int run(Job *j, void *args, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *guests = NULL, *proofs = json_object_new_object(), *result = json_object_new_object();
        Check c = { .target = json_get_string(args, "target"), .proofs = proofs };
        const char *name = json_get_string(args, "guest");
        int r;

        if (!name || !c.target)
                return error_set(err, -ENOMEM, "out of memory");
        if (!membership_find(job_get_core(j)->members, c.target))
                return error_set_param(err, -EINVAL, "target", "node '%s' is not a member of the cluster", c.target);
        r = job_guests_of_nodes(j, &guests, err);
        if (r < 0)
                return r;
        c.guest = guest_get_by_id(guests, name);
        c.source = json_get_string(c.guest, "node");
        if (!c.source)
                return error_set(err, -ENOENT, "no online node has a guest '%s': see 'pvesm guest list'", name);
        if (count_running(guests, name) > 1)
                return error_set_param(err, -EINVAL, "guest",
                                       "several running guests are named '%s': see 'pvesm guest list'", name);
        if (str_eq(c.source, c.target))
                return error_set_param(err, -EINVAL, "target", "guest %s is already on node %s", name, c.target);
        if (check_all(j, &c, result) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        *ret = TAKE(result);
        return job_check_stop(j, err);
}

void migrate_check(Core *c, const char *guest, const char *target, reply_fn fn, void *userdata)
{
        JobSpec spec = { .name = "migrate-check",
                         .id = guest,
                         .run = run,
                         .data = json_object_new_object(),
                         .free_data = json_release };

        (void) json_add_string(spec.data, "guest", guest); /* run() reports a failure */
        (void) json_add_string(spec.data, "target", target);
        job_begin(c, &spec, fn, userdata);
}
