/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs libvirt domains. libvirt's files tell whether a domain is defined or runs, even if libvirtd is down or hangs. */
#include "base/alloc.h"
#include "base/try.h"
#include "modules/guest-claim/start.h"
#include "modules/ha/agent/runner.h"

#include "base/clock.h"
#include "base/log.h"
#include "core/config/config.h"
#include "core/storage/storage.h"
#include "modules/guest-domain/copy.h"
#include "modules/guest-domain/newest.h"
#include "modules/guest-domain/portable.h"
#include "modules/guest-domain/published-domain.h"
#include "modules/guest/agent.h"
#include "modules/guest/inventory.h"
#include "modules/guest/volumes.h"
#include "modules/ha-state/definition.h"
#include "modules/ha-state/identity.h"
#include "modules/ha-state/store.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/protocol/guard-protocol.h"

#define PING_USEC (8 * USEC_PER_SEC) /* the limit for libvirtd's answer, shorter than a failover's wait */
#define LIBVIRT_GUESTS_S 300         /* the default shutdown timeout of libvirt-guests */
#define SETTINGS_SIZE_MAX 65536

FsSeen ha_domain_query(const Core *c, const char *name)
{
        return domain_query_all(c, name);
}

FsSeen ha_domain_query_live(const Core *c, const char *name)
{
        return domain_query(c, "run", name);
}

static int find(Job *j, const HaGuest *g, bool is_thorough, HaSighting *ret, struct storaged_error *err)
{
        AUTO(domain_deinit) Domain d = { 0 };
        bool is_absent;
        int r;

        TRY(domain_read_pid(job_get_core(j), g->name, &ret->pid, err));
        if (ret->pid > 0 || !is_thorough)
                return 0;
        /* This call waits for libvirt's hook, which may be starting the guest or releasing its disks. */
        r = job_domain_get(j, g->name, &d, err);
        is_absent = r == -ESRCH || r == -ECONNREFUSED || r == -ENOPKG;
        if (r < 0 && !is_absent)
                return r;
        r = domain_read_pid(job_get_core(j), g->name, &ret->pid, err);
        ret->is_starting = d.is_active && ret->pid == 0;
        ret->is_destroyed = !d.is_active && d.end == DOMAIN_END_DESTROYED;
        ret->is_saved = !d.is_active && d.end == DOMAIN_END_SAVED && !domain_has_managed_save(job_get_core(j), g->name);
        return r;
}

static int check(Job *j, const HaGuest *g, const Portable *p, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (portable_check(p, &why) < 0 || job_domain_try_firmware(j, p->domain.xml, &why) < 0)
                return error_quote(err, -EINVAL, &why, MSG(CANNOT_FAIL_OVER, "%s can't fail over: %s"), g->id,
                                   why.text);
        return 0;
}

static int adopt(Job *j, const HaGuest *g, bool is_dry_run, HaProfile *ret, struct storaged_error *err)
{
        AUTO(portable_deinit) Portable p = { 0 };
        const Core *c = job_get_core(j);
        int r;

        if (inventory_has_file(c, "/etc/libvirt/qemu.conf") && !domain_has_hook(c))
                return error_set(err, -EINVAL,
                                 MSG(NODE_START_UNASKED, "node '%s' would start %s unasked: install storaged's hook as "
                                                         "/etc/libvirt/hooks/qemu.d/storaged"),
                                 c->node, g->id);
        if (ha_domain_query(c, g->name).inode == 0 && ha_domain_query_live(c, g->name).inode == 0)
                return 0;
        r = job_portable_read(j, g->name, &p, err);
        if (r == -ESRCH)
                return 0;
        TRY(r);
        TRY(check(j, g, &p, err));
        TRY(job_copy_check_domain(j, g->name, err));
        if (!is_dry_run && p.domain.has_autostart)
                TRY(job_domain_do(j, g->name, DOMAIN_AUTOSTART_OFF, err));
        if (!is_dry_run) { /* HA finds the definition in the guest's record */
                TRY(job_domain_inherit(j, g->name, err));
                TRY(job_domain_publish(j, g->name, err));
        }
        return portable_make_profile(&p, ret) < 0 ? error_oom(err) : 0;
}

/*
 * Checks that libvirtd answers. The query avoids real domains, because a running hook may have locked them. A success
 * is cached.
 */
static int ping(Job *j, struct storaged_error *err)
{
        static uint64_t answered_usec;
        AUTO_JSON *args = json_empty_object();
        int r = now_usec() < answered_usec + USEC_PER_SEC
                        ? 0
                        : job_libvirt_within(j, PING_USEC, "domain-get", args, NULL, err);

        if (r == -ESRCH)
                answered_usec = now_usec();
        return r == -ESRCH ? 0 : r;
}

static int check_fit(Job *j, const char *id, const char *name, char **accepted, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *args = JSON_OBJECT(J_VALUE("inactive", json_array()), J_STRING("accepted", *accepted)),
                  *answer = NULL;
        json_object *inactive = json_get(args, "inactive");
        AUTO(freep) char *xml = NULL;
        int r;

        (void) name;
        TRY(ping(j, err));
        if (job_ha_definition_read(j, id, &xml, err) < 0)
                return -ENODATA;
        /*
         * Succeed if no definition is published yet. Otherwise libvirtd would still count as unresponsive, and the
         * guest's adoption would keep waiting.
         */
        if (!xml)
                return 0;
        JSON_SET(args, J_STRING("xml", xml));
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];

                /* Exclude inactive shared storages from the check, because the manager knows about them. */
                if (s->is_shared && storage_config_get(s, "path") && storage_get_status(c, s)->state != STORAGE_ACTIVE)
                        alloc_check(json_push_unique(inactive, storage_config_get(s, "path")) >= 0);
        }
        r = job_domain_call(j, "fit", NULL, args, &answer, err);
        if (r >= 0)
                str_assign(accepted, json_get_string(answer, "accepted"));
        /* If libvirtd still answers, the timeout concerns only this guest, as with a file on a dead mount. */
        if (r == -ETIMEDOUT && ping(j, &ignored) != -ETIMEDOUT)
                return -EIO;
        if (r < 0)
                return r;
        return job_domain_check_pools(j, xml, err);
}

static int list_volumes(Job *j, const HaGuest *g, StrList *ret, StrList *ret_kept, struct storaged_error *err)
{
        AUTO(guest_volumes_deinit) GuestVolumes volumes = { 0 };
        AUTO(portable_deinit) Portable p = { 0 };

        TRY(job_portable_read(j, g->name, &p, err));
        TRY(job_guest_volumes(j, &p.guest, &volumes, err));
        VEC_EACH (v, &volumes) {
                if (v->lease == DISK_REF_LEASE_TAKE)
                        strlist_append(ret, v->volid);
                else if (v->lease == DISK_REF_LEASE_KEEP && ret_kept)
                        strlist_append(ret_kept, v->volid);
        }
        return 0;
}

/*
 * Defines a transient domain, as `virsh migrate` leaves it, from its live XML. The cluster's copy may be outdated,
 * because HA was not watching the guest.
 */
static int make_persistent(Job *j, const HaGuest *g, struct storaged_error *err)
{
        AUTO(domain_deinit) Domain d = { 0 };

        if (ha_domain_query(job_get_core(j), g->name).inode != 0)
                return 0;
        TRY(job_domain_read(j, g->name, &d, err));
        return job_domain_define(j, d.xml, err);
}

static int sync_definition(Job *j, const HaGuest *g, bool is_guarded, struct storaged_error *err)
{
        if (is_guarded)
                return job_definition_sync(j, g->id, g->name, false, err);
        TRY(make_persistent(j, g, err));
        TRY(job_domain_inherit(j, g->name, err));
        TRY(job_definition_sync(j, g->id, g->name, true, err));
        /* Autostart may be on if the guest was added by editing resources.cfg, or was ignored for a while. */
        return job_domain_do(j, g->name, DOMAIN_AUTOSTART_OFF, err);
}

/* Returns whether storaged-guard has a current note that lists the guest's disks. */
static bool has_guards_note(const Core *c, const char *uuid)
{
        AUTO(freep) char *flag_file = xasprintf(GUARD_DIRECTORY "/" GUARD_NOTE GUARD_CURRENT, uuid);

        return inventory_has_file(c, flag_file);
}

/*
 * Searches for images that are newer than the disks in the guest's definition. The guest's last node may have taken a
 * snapshot or switched to a mirror without publishing that, as when its storaged was down.
 */
static int check_recovery(Job *j, const HaGuest *g, const HaRecord *record, bool was_elsewhere,
                          struct storaged_error *err)
{
        AUTO(portable_deinit) Portable p = { 0 };
        AUTO_JSON *args = JSON_OBJECT(J_VALUE("tops", json_empty_object()));
        json_object *tops = json_get(args, "tops");
        AUTO(ha_profile_deinit) HaProfile profile = { 0 };
        KnownLayers known = { .scratch = &profile.last.scratch,
                              .detached = &profile.last.at_loss.detached,
                              .mirrors = &profile.last.mirrors,
                              .published_s = record->published_s,
                              .lost_s = record->lost_s,
                              .override = MSG(SET_STATE_DISABLED, "set its state to disabled, and then to started") };

        TRY(job_ha_profile_read(j, g->id, &profile, err));
        /*
         * Ignore the targets of block jobs (mirrors) if this node has the guest's latest definition, because libvirt
         * records a switch to a mirror in that definition.
         */
        if (str_eq(profile.last.node, job_get_core(j)->node) || (record->lost_s == 0 && !profile.last.has_ended_unseen))
                strlist_deinit(&profile.last.mirrors);
        if (!was_elsewhere && profile.last.mirrors.n == 0)
                return 0;
        if (profile.last.has_ended_unseen)
                known.override = MSG(REMOVE_HA_ADD_AGAIN, "remove it from HA, and add it again");
        TRY(job_definition_get_time(j, g->id, &profile, &known.time_s, err));
        TRY(job_portable_read(j, g->name, &p, err));
        known.has_guards_note = has_guards_note(job_get_core(j), p.domain.uuid);
        if (!record->was_stopped_at_loss && profile.last.at_loss.lost_s == record->lost_s)
                known.slots = &profile.last.at_loss.slots;
        known.was_taking_snapshot = profile.last.is_taking_snapshot;
        known.are_bases_idle =
                profile.last.confirmed_s > 0 && (!profile.last.has_block_job || profile.last.has_idle_bases);
        TRY(job_newest_find(j, &p.guest, &known, tops, err));
        if (json_object_object_length(tops) == 0)
                return 0;
        json_object_object_foreach (tops, slot, path)
                log_warning("%s: disk %s continues on the newer overlay %s", g->id, slot, json_object_get_string(path));
        TRY(job_domain_call(j, "domain-set-overlays", g->name, args, NULL, err));
        return error_set(
                err, -EAGAIN,
                MSG(DEFINITION_NAMES_OVERLAYS_RUNNING, "its definition now names the overlays that it was running on"));
}

static int start(Job *j, const HaGuest *g, struct storaged_error *err)
{
        return job_domain_start(j, g->name, err);
}

/* Returns the timeout that is set for libvirt-guests. That service's default applies only when the node shuts down. */
static unsigned get_stop_timeout(Job *j, const HaGuest *g, bool is_shutdown)
{
        AUTO(strlist_deinit) StrList lines = STRLIST_INIT;
        AUTO(freep) char *path = NULL, *text = NULL;
        unsigned seconds = is_shutdown ? LIBVIRT_GUESTS_S : 0;

        (void) g;
        path = xasprintf("%s/etc/default/libvirt-guests", job_get_core(j)->paths.root);
        if (fs_read_file(path, SETTINGS_SIZE_MAX, &text, NULL) < 0 || strlist_split(&lines, text, "\n") < 0)
                return seconds;
        VEC_EACH (line, &lines) {
                const char *word = *line + strspn(*line, " \t");
                const char *value = str_skip(str_skip(word, "export ") ?: word, "SHUTDOWN_TIMEOUT=");

                if (value)
                        seconds = (unsigned) strtoul(value + strspn(value, "\"'"), NULL, 10) ?: HA_STOP_TIMEOUT_MAX_S;
        }
        return seconds;
}

static int shut_down(Job *j, const HaGuest *g, unsigned timeout_s, struct storaged_error *err)
{
        (void) timeout_s;
        return job_domain_do(j, g->name, DOMAIN_SHUTDOWN, err);
}

static int destroy(Job *j, const HaGuest *g, struct storaged_error *err)
{
        return job_domain_do(j, g->name, DOMAIN_KILL, err);
}

static int undefine(Job *j, const HaGuest *g, struct storaged_error *err)
{
        TRY(job_definition_check_takeover(j, g->id, g->name, err));
        TRY(job_definition_set_aside(j, g->id, g->name, err));
        TRY(job_domain_do(j, g->name, DOMAIN_UNDEFINE, err));
        definition_forget(job_get_core(j), g->id);
        return 0;
}

const HaRunner ha_domain_runner = {
        .find = find,
        .adopt = adopt,
        .check_fit = check_fit,
        .list_volumes = list_volumes,
        .sync = sync_definition,
        .check_recovery = check_recovery,
        .start = start,
        .get_stop_timeout = get_stop_timeout,
        .shut_down = shut_down,
        .kill = destroy,
        .undefine = undefine,
};
