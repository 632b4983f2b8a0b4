/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sets and clears LVM's activation-skip flag on the disks of a shared volume group.
 *
 * The storage plugin sets the flag on each new disk if the storage has an activation-skip record. That record is
 * written before the first flag is set, and removed after the last flag is cleared, so an interrupted command can be
 * repeated.
 */
#include "modules/san/vg/vg-protect.h"

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/job/record.h"
#include "core/nodes/releases.h"
#include "core/storage/action.h"
#include "core/storage/definition.h"
#include "core/storage/group.h"
#include "core/storage/managed.h"
#include "core/storage/sharing.h"
#include "core/storage/vg-nodes.h"
#include "core/volume/unleased.h"
#include "modules/guest/in-use.h"
#include "modules/san/record-kinds.h"
#include "modules/san/vg/vg.h"
#include "wire/error-objects.h"
#include "wire/volname.h"

/*
 * Checks that LVM's activation-skip flag is safe to use on Proxmox VE. Proxmox VE's own code can't activate a disk with
 * the flag.
 */
static int check_pve(Job *j, const char *storage, struct storaged_error *err)
{
        int r;

        if (!pve_is_host(job_get_core(j)))
                return 0;
        r = TRY(job_managed_get(j, storage, err));
        if (r == 0)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(STORAGE_NOT_MANAGED, "storage '%s' is not managed: run `pvesm manage %s` first"),
                                 storage, storage);
        return releases_check(job_get_core(j), err);
}

int job_vg_check_protectable(Job *j, const char *vg, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        const Core *c = job_get_core(j);
        bool is_shared = false;
        int r = vg_list_storages(c->config, vg, &storages, err);

        VEC_EACH (id, &storages)
                is_shared |= unleased_can_be_active(c, config_find(c->config, *id));
        if (r >= 0 && !is_shared)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(VG_NEEDS_NO_PROTECTION, "volume group \"%s\" needs no protection: it has a lock "
                                                             "manager, or no shared storage uses it"),
                                 vg);
        for (size_t i = 0; r >= 0 && i < storages.n; i++)
                TRY(check_pve(j, storages.items[i], err));
        return r;
}

static int record_for_new_disks(Job *j, const char *storage, const char *vg, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        AUTO(freep) char *record = NULL;

        TRY(vg_list_storages(job_get_core(j)->config, vg, &storages, err));
        /* Check this storage explicitly, because Proxmox VE may not have written it to storage.cfg yet. */
        TRY(check_pve(j, storage, err));
        for (size_t i = 0; i < storages.n; i++)
                TRY(check_pve(j, storages.items[i], err));
        TRY(job_record_read_text(j, &activation_skip_record_kind, storage, &record, err));
        if (record)
                return 0;
        return job_record_write_text(j, &activation_skip_record_kind, storage, "", NULL, err);
}

/*
 * Enables the activation-skip flag for the future disks of a storage that was just added or has become managed, if the
 * storage allows the flag. A failure is only logged, because `doctor` reports the result. Uses `s` only before it
 * waits.
 */
void vg_protect_new_disks(Job *j, const StorageConfig *s)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        char storage[STORAGE_ID_MAX], vg[128];

        if (!unleased_can_be_active(job_get_core(j), s))
                return;
        (void) snprintf(storage, sizeof(storage), "%s", s->id);
        (void) snprintf(vg, sizeof(vg), "%s", storage_get_volume_group(s));
        if (record_for_new_disks(j, storage, vg, &err) < 0)
                log_info("the disks of storage '%s' get no activation-skip flag: %s", storage, err.text);
}

void vg_protect_on_defined(Job *j, const Defining *d)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const bool is_new_group = d->is_new && storage_get_volume_group(d->storage);

        /*
         * Remove the activation-skip record of a removed storage. Do so for a new storage too, because an earlier
         * storage with this id may have been removed without storaged, and have left its record behind.
         */
        if ((is_new_group || !d->storage) && job_record_remove(j, &activation_skip_record_kind, d->id, NULL, &err) < 0)
                log_warning("%s", err.text);
        if (is_new_group && !d->sharing->locking[0])
                vg_protect_new_disks(j, d->storage);
}

int job_vg_is_protected(Job *j, const char *vg, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        int r = TRY(vg_list_storages(job_get_core(j)->config, vg, &storages, err));

        for (size_t i = 0; r >= 0 && i < storages.n; i++) {
                AUTO(freep) char *record = NULL;

                r = job_record_read_text(j, &activation_skip_record_kind, storages.items[i], &record, err);
                if (record)
                        return 1;
        }
        return r;
}

int job_vg_list_unprotected(Job *j, const char *storage, const char *vg, StrList *ret, struct storaged_error *err)
{
        const JobAction a = { VOLUME_GROUP_PLUGIN, "skip-list", job_get_core(j)->node, .is_question = true,
                              .args = { { "vgname", vg } } };
        AUTO(strlist_deinit) StrList of_hosts = STRLIST_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        AUTO(freep) char *record = NULL;

        TRY(job_record_read_text(j, &activation_skip_record_kind, storage, &record, err));
        TRY(job_act(j, &a, &answers, err));
        if (record && strlist_split(&of_hosts, record, ",") < 0)
                return error_oom(err);
        JSON_EACH (row, answers.items[0].data) {
                const char *name = json_object_get_string(row);

                if (!strlist_has(&of_hosts, name))
                        strlist_append(ret, name);
        }
        return 0;
}

/* Returns a shared storage on the volume group, or NULL. */
static const StorageConfig *find_shared_storage(const Config *config, const char *vg)
{
        for (size_t i = 0; i < config->n_storages; i++)
                if (config->storages[i]->is_shared && str_eq(storage_get_volume_group(config->storages[i]), vg))
                        return config->storages[i];
        return NULL;
}

/* The disks of a local storage get no activation-skip flag, so no other node may have any in its group. */
static int check_group_is_private(Job *j, const StorageConfig *s, struct storaged_error *err)
{
        Sharing sharing;

        TRY(job_ask_sharing(j, s, &sharing, err));
        if (sharing.warning[0])
                return error_set(err, -EBUSY, "%s", sharing.warning);
        return 0;
}

int job_vg_check_activation(Job *j, const char *storage, struct storaged_error *err)
{
        AUTO(vg_record_deinit) VgRecord record = { 0 };
        AUTO(strlist_deinit) StrList disks = STRLIST_INIT;
        const Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, storage), *shared;
        AUTO(freep) char *vg = xstrdup(storage_get_volume_group(s));
        AUTO(freep) char *shared_id = NULL;

        if (!vg)
                return error_set(err, -ENOENT, PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage),
                                 storage);
        shared = find_shared_storage(c->config, vg);
        group_read_record(c, shared ?: s, &record);
        if (record.has_locks)
                return error_set(err, -EBUSY,
                                 MSG(TAKE_LOCKS_OTHER_GUESTS_DISKS_VG,
                                     "this node would take the locks of other guests' disks in volume group %s"),
                                 vg);
        if (!shared)
                return check_group_is_private(j, s, err);
        shared_id = xstrdup(shared->id);
        TRY(job_vg_list_unprotected(j, shared_id, vg, &disks, err));
        if (disks.n > 0)
                return error_set(
                        err, -EBUSY,
                        MSG(ACTIVATE_DISKS_WITHOUT_LEASE,
                            "this node would activate disks without a lease, until you run `pvesm vg protect %s`"),
                        vg);
        return 0;
}

/* Appends the volumes that a node itself uses, for example by mounting them, as recorded by an earlier run. */
static int add_recorded_volumes(Job *j, const char *vg, StrList *to, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT, names = STRLIST_INIT;
        int r = vg_list_storages(job_get_core(j)->config, vg, &storages, err);

        for (size_t i = 0; r >= 0 && i < storages.n; i++) {
                AUTO(freep) char *record = NULL;

                r = job_record_read_text(j, &activation_skip_record_kind, storages.items[i], &record, err);
                if (record && strlist_split(&names, record, ",") < 0)
                        return error_oom(err);
        }
        VEC_EACH (name, &names)
                if (!strlist_has(to, *name))
                        strlist_append(to, *name);
        return r;
}

/*
 * Asks all cluster members which volumes of the group they mount, because a node would not boot if a volume in its
 * fstab got the activation-skip flag. The nodes that use the group must answer, even fenced ones. If any other node
 * fails to answer, that is only a warning, because it may be in the cluster only to provide a vote.
 */
static int list_host_volumes(Job *j, const char *vg, StrList *ret, struct storaged_error *err)
{
        const JobAction a = { VOLUME_GROUP_PLUGIN, "host-volumes", .is_question = true, .args = { { "vgname", vg } } };
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        int r = job_act(j, &a, &answers, &why);

        if (r < 0 && answers.n == 0)
                return error_quote(err, r, &why, "%s", why.text);
        VEC_EACH (one, &answers) {
                if (one->err.code < 0 && vg_is_used_on(job_get_core(j)->config, vg, one->node))
                        return error_quote(
                                err, -EAGAIN, &one->err,
                                MSG(NODE_CANNOT_TELL_VOLUMES_MOUNTS,
                                    "node %s can't tell which volumes of \"%s\" it mounts (%.600s): start or "
                                    "upgrade that node first"),
                                one->node, vg, one->err.text);
                if (one->err.code < 0)
                        job_log(j,
                                "warning: node %s was not checked (%s): if it mounts a volume of \"%s\", repeat this "
                                "command when it can answer",
                                one->node, one->err.text, vg);
                JSON_EACH (row, one->data) {
                        const char *name = json_object_get_string(row) ?: "";

                        job_log(j, "%s gets no flag: node %s mounts it, or has it in /etc/fstab", name, one->node);
                        if (!strlist_has(ret, name))
                                strlist_append(ret, name);
                }
        }
        if (r < 0)
                return add_recorded_volumes(j, vg, ret, err);
        return 0;
}

/*
 * Sets the activation-skip flag on all disks that are not in `except`. If `except` is NULL, clears the flag on all
 * disks.
 */
static int change_flags(Job *j, const char *vg, const StrList *nodes, const char *except, struct storaged_error *err)
{
        JobAction a = { VOLUME_GROUP_PLUGIN, except ? "skip-set" : "skip-clear", nodes->items[0],
                        .args = { { "vgname", vg }, { "except", except && *except ? except : NULL } } };

        /*
         * Repeat the plugin call until no disk is left. Each call changes only some disks, so that it does not time
         * out.
         */
        for (size_t n = 1; n > 0;) {
                AUTO(answers_deinit) Answers answers = { 0 };

                TRY(job_act(j, &a, &answers, err));
                n = json_count_rows(answers.items[0].data);
                JSON_EACH (name, answers.items[0].data)
                        job_log(j, "changed the activation-skip flag of %s", json_object_get_string(name));
        }
        return 0;
}

int job_vg_protect(Job *j, const char *vg, const StrList *nodes, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT, of_hosts = STRLIST_INIT;
        AUTO(freep) char *except = NULL;

        TRY(job_vg_check_protectable(j, vg, err));
        TRY(vg_list_storages(job_get_core(j)->config, vg, &storages, err));
        for (size_t i = 0; i < storages.n; i++)
                TRY(job_check_guests_activate(j, storages.items[i], err));
        TRY(list_host_volumes(j, vg, &of_hosts, err));
        except = strlist_join(&of_hosts, ",");
        if (!except)
                return error_oom(err);
        for (size_t i = 0; i < storages.n; i++)
                TRY(job_record_write_text(j, &activation_skip_record_kind, storages.items[i], except, NULL, err));
        return change_flags(j, vg, nodes, except, err);
}

int job_vg_unprotect(Job *j, const char *vg, const StrList *nodes, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;

        TRY(vg_list_storages(job_get_core(j)->config, vg, &storages, err));
        TRY(change_flags(j, vg, nodes, NULL, err));
        for (size_t i = 0; i < storages.n; i++)
                TRY(job_record_remove(j, &activation_skip_record_kind, storages.items[i], NULL, err));
        return 0;
}

/*
 * Clears the activation-skip flags before `unmanage`, because Proxmox VE's own code can't activate a disk with that
 * flag.
 */
int vg_protect_clear_for_unmanage(Job *j, const char *storage, bool is_forced, struct storaged_error *err)
{
        const char *group = storage_get_volume_group(config_find(job_get_core(j)->config, storage));
        struct storaged_error why = STORAGED_ERROR_INIT;
        char vg[128];
        int r;

        if (!group)
                return 0;
        (void) snprintf(vg, sizeof(vg), "%s", group);
        r = job_vg_is_protected(j, vg, err);
        if (r <= 0)
                return r;
        r = job_vg(j, &(VgCall) { VG_PROTECT, vg, .is_off = true }, &why);
        if (r >= 0)
                return 0;
        if (!is_forced)
                return error_quote(err, r, &why,
                                   MSG(STAYS_MANAGED_BECAUSE_DISKS_KEEP,
                                       "storage '%s' stays managed, because its disks keep the activation-skip flag "
                                       "(%.700s): remove the cause, or use --force"),
                                   storage, why.text);
        job_log(j, "warning: its guests can't start until you run `pvesm vg protect %s --off 1`: %s", vg, why.text);
        return job_record_remove(j, &activation_skip_record_kind, storage, NULL, err);
}
