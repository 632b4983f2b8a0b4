/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The checks that the source node makes locally before a migration. They change nothing. */
#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/options.h"
#include "core/nodes/node-call.h"
#include "core/nodes/releases.h"
#include "core/nodes/stream.h"
#include "modules/guest/agent.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest-domain/outdated.h"
#include "modules/guest/inventory.h"
#include "modules/guest/migration.h"
#include "modules/guest/volumes.h"
#include "modules/migration/local-disks.h"
#include "modules/migration/parts.h"
#include "modules/migration/relay.h"
#include "modules/migration/rules.h"
#include "modules/migration/snapshots.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define CHECKPOINTS_SIZE_MAX (256u << 10) /* half the size limit of a migration journal on the target */

int migration_check_target(const Core *c, const char *target, struct storaged_error *err)
{
        const Member *member = membership_find(c->members, target);

        if (inventory_has_file(c, GUEST_QM))
                return error_set(
                        err, -EOPNOTSUPP,
                        MSG(PVE_MIGRATES_GUESTS_NODE, "Proxmox VE migrates the guests of this node: use 'qm migrate'"));
        if (str_eq(target, c->node))
                return error_set_param(err, -EINVAL, "target", MSG(TARGET_LOCAL_NODE, "target is local node"));
        if (!member)
                return error_set_param(err, -EINVAL, "target",
                                       PUBLIC_MSG(NODE_NOT_MEMBER, "node '%s' is not a member of the cluster", node),
                                       target);
        if (!member->is_online)
                return error_set(err, -EHOSTDOWN, MSG(NODE_IS_OFFLINE, "node %s is offline"), target);
        return membership_check_quorum(c->members, err);
}

static int check_owner(const Core *c, const Guest *g, const MigrationRequest *request, struct storaged_error *err)
{
        if (g->owner == GUEST_PVE)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(GUEST_PVE_USE_QM_MIGRATE, "it is a guest of Proxmox VE: use 'qm migrate'"));
        if (g->owner != GUEST_LIBVIRT)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(PLAIN_QEMU_STORAGED_CANNOT_START,
                                     "it is plain QEMU, which storaged can't start on another node: migrate it with "
                                     "QEMU's monitor and 'pvesm migrate'"));
        if (g->is_running && !request->is_online)
                return error_set(err, -EBUSY,
                                 MSG(CANNOT_MIGRATE_RUNNING_GUEST, "can't migrate a running guest without --online"));
        if (str_eq(g->pinned, GUEST_SAVED))
                return error_set(err, -EBUSY,
                                 MSG(MEMORY_SAVED_NODE, "its memory is saved on this node: start it first"));
        if (guest_backup_blocks_migration(c, g))
                return error_set(err, -EBUSY, "%s", g->pinned);
        return 0;
}

/*
 * Refuses a stopped or paused guest whose UEFI variables or TPM state would stay behind. A live migration carries both
 * with the memory, but QEMU stores the variables only when it resumes.
 */
static int check_firmware(const Guest *g, const Migration *m, struct storaged_error *err)
{
        const DiskRef *nvram = guest_find_nvram(g);

        if (nvram && !nvram->volid)
                return m->is_online
                               ? error_set(
                                         err, -EXDEV,
                                         MSG(PAUSED_GUEST_ARRIVE_WITHOUT_UEFI,
                                             "a paused guest would arrive without its UEFI variables: resume it first"))
                               : error_set(err, -EXDEV,
                                           MSG(UEFI_VARIABLES_ONLY_NODE,
                                               "its UEFI variables are only on this node: migrate it online"));
        if (!m->is_online && strstr(m->xml, "<backend type='emulator'"))
                return error_set(
                        err, -EXDEV,
                        MSG(STATE_TPM_ONLY_NODE, "the state of its TPM is only on this node: migrate it online"));
        return 0;
}

static int collect_volumes(Job *j, const Guest *g, StrList *ret, struct storaged_error *err)
{
        AUTO(guest_volumes_deinit) GuestVolumes volumes = { 0 };
        int r = job_guest_volumes(j, g, &volumes, err);

        VEC_EACH (v, &volumes) {
                GuestVolumeState state = { 0 };

                if (r >= 0 && v->lease != DISK_REF_LEASE_READ)
                        r = job_guest_volume_state(j, v->volid, &state, err);
                if (state.is_held && state.is_contested)
                        strlist_append(ret, v->volid);
        }
        return r;
}

/*
 * Returns the guest's checkpoints, or NULL with a warning. A guest must be able to leave its node, even if its next
 * backup then has to be a full one.
 */
static json_object *read_checkpoints(Job *j, const char *name)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *answer = NULL;
        int r = job_domain_call(j, "domain-get-checkpoints", name, NULL, &answer, &why);

        if (r >= 0 && strlen(json_text(answer) ?: "") <= CHECKPOINTS_SIZE_MAX)
                return json_object_get(json_get(answer, "checkpoints"));
        job_log(j, "warning: its checkpoints can't go along, so its next backup has to be a full one: %s",
                r < 0 ? why.text : "there are too many");
        return NULL;
}

static int fill_journal(Job *j, const Guest *g, const char *target, Migration *m, struct storaged_error *err)
{
        AUTO(domain_deinit) Domain d = { 0 };
        char token[STREAM_TOKEN_SIZE];

        m->xml_seen = domain_query(job_get_core(j), "etc", g->name);
        TRY(job_outdated_read_checked(j, g->name, &d, err));
        if (d.is_active != g->is_running)
                return error_set(err, -EAGAIN,
                                 MSG(HAS_JUST_STARTED_STOPPED, "it has just been started or stopped: try again"));
        stream_make_token(token);
        memcpy(m->id, token, sizeof(m->id) - 1);
        (void) snprintf(m->source, sizeof(m->source), "%s", job_get_core(j)->node);
        (void) snprintf(m->target, sizeof(m->target), "%s", target);
        m->uuid = TAKE(d.uuid);
        m->xml = TAKE(d.xml);
        m->checkpoints = read_checkpoints(j, g->name);
        m->is_online = d.is_active;
        m->was_running = d.is_running;
        m->is_transient = !d.is_persistent;
        m->has_autostart = d.has_autostart;
        str_assign(&m->name, g->name);
        str_assign(&m->upid, job_get_upid(j));
        if (!m->was_running)
                TRY(check_firmware(g, m, err));
        return collect_volumes(j, g, &m->volumes, err);
}

int job_migration_find(Job *j, const char *name, Inventory *guests, const Guest **ret, struct storaged_error *err)
{
        const InventoryQuery q = { INVENTORY_ALL, .with_layers = true, .name = name, .is_one_domain = true };

        TRY(job_inventory_here(j, &q, guests, err));
        *ret = inventory_find_named(guests, name);
        return *ret ? 0
                    : error_set_about(err, -ENOENT, ABOUT(.guest = name),
                                      MSG(NODE_HAS_NO_GUEST, "node %s has no guest '%s': see 'pvesm guest list'"),
                                      job_get_core(j)->node, name);
}

int job_migration_check_guest(Job *j, const Guest *g, const MigrationRequest *request, Migration *ret,
                              struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList copied = STRLIST_INIT;
        Core *c = job_get_core(j);
        TRY(migration_check_target(c, request->target, err));
        TRY(check_owner(c, g, request, err));
        TRY(migration_check_alone(c, g->name, err));
        TRY(job_release_check(j, request->target, err));
        if (request->with_local_disks)
                TRY(job_local_disks_collect(j, g, request->target, ret, &copied, err));
        TRY(job_migrate_check_disks(j, g, request->target, &copied, err));
        TRY(local_disks_collect_media(c, g, ret, err));
        TRY(fill_journal(j, g, request->target, ret, err));
        TRY(job_migration_read_snapshots(j, request, ret, err));
        if (!request->is_forced && migration_count_host_devices(ret->xml) > 0)
                return error_set(err, -EXDEV,
                                 MSG(USES_DEVICES_NODE, "it uses devices of node %s: detach them, or use --force"),
                                 c->node);
        return 0;
}

int job_migration_check(Job *j, const MigrationRequest *request, Migration *ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        const Guest *g = NULL;

        TRY(migration_check_target(job_get_core(j), request->target, err));
        TRY(job_migration_find(j, request->guest, &guests, &g, err));
        return job_migration_check_guest(j, g, request, ret, err);
}

int job_migration_check_far(Job *j, Migration *m, const MigrationRequest *request, json_object *args,
                            struct storaged_error *err)
{
        AUTO_JSON *guest = JSON_OBJECT(J_STRING("name", m->name)), *options = NULL, *needs = NULL, *far = NULL;
        MigrationRoute route;
        const char *cert;
        int r;

        TRY(job_read_options(j, &options, err));
        TRY(migration_choose_route(request, options, &route, err));
        TRY(job_agent(j, AGENT_LIBVIRT, "migrate-describe", NULL, guest, &needs, err));
        TRY(relay_get_certificate(job_get_core(j), &cert, err));
        TRY(job_local_disks_fingerprint(j, m, err));
        JSON_SET(args, J_VALUE("needs", TAKE(needs)), J_STRING("cert", cert), J_STRING("network", route.network),
                 J_BOOL01("secure", route.is_secure));
        r = job_migration_ask(j, m, "check", args, &far, err);
        JSON_EACH (warning, json_get(far, "warnings"))
                job_log(j, "warning: node %s: %s", m->target, json_object_get_string(warning));
        return r;
}
