/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks a guest's saved memory before a restore. A file from `virsh save` can be restored on any node, but only the
 * node that saved it has a record of it. That node holds the leases of the disks as long as the memory is valid. If a
 * node does not answer, this check passes, but that node's leases still block the restore.
 */
#include "modules/libvirt/hook/memory.h"

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "core/nodes/everywhere.h"
#include "core/volume/state.h"
#include "modules/guest-domain/record-kinds.h"

static int refuse(const Core *c, const HookEvent *e, enum saved_verdict verdict, const char *volid, const char *node,
                  struct storaged_error *err)
{
        AUTO(freep) char *path = NULL, *note = NULL;

        if (record_path(&c->paths, &saved_guest_record_kind, e->uuid, &path) < 0)
                return error_oom(err);
        note = xasprintf("%s%s%s", path, node ? " on node " : "", node ?: "");
        if (verdict == SAVED_STARTED)
                return error_set(err, -EBUSY,
                                 "it was started since its managed save, and may have changed volume '%s'. If it ran, "
                                 "discard that save with `virsh managedsave-remove`. If that start failed and nothing "
                                 "wrote to the volume, remove %s",
                                 volid, note);
        if (verdict == SAVED_HAS_RUN)
                return error_set(err, -EBUSY,
                                 "it has run since its memory was saved, and may have changed volume '%s'. Boot it "
                                 "again. If you are sure that the volume matches this memory, remove %s",
                                 volid, note);
        return error_set(err, -EBUSY,
                         "volume '%s' was released or written to after the guest's memory was saved, so it may "
                         "have changed. Boot the guest anew with `virsh start --force-boot`. If you are "
                         "sure that it is unchanged, remove %s",
                         volid, note);
}

/*
 * Checks the memory against the record of saved memory on the node `holder`, or on all nodes if `holder` is NULL.
 * `notes` caches the nodes' answers for the guest's next volume.
 */
static int check_other_notes(Job *j, const HookEvent *e, const VolumeRecords *v, const char *holder, Answers *notes,
                             struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf form = STRBUF_INIT;
        const char *const only[] = { holder, NULL };

        if (v->is_local || !membership_is_cluster(job_get_core(j)->members))
                return 0;
        everywhere_add_param(&form, "uuid", e->uuid);
        if (strbuf_error(&form) < 0)
                return error_oom(err);
        if (notes->n == 0)
                (void) job_ask(j, &(EverywhereCall) { holder ? only : NULL, "GET", "/guests/saved", form.data }, notes,
                               &ignored);
        VEC_EACH (note, notes) {
                AUTO(saved_deinit) Saved s = { 0 };
                enum saved_verdict verdict = note->data && saved_from_json(note->data, &s) >= 0
                                                     ? saved_judge_file(&s, v, note->node)
                                                     : SAVED_VALID;

                if (verdict != SAVED_VALID)
                        return refuse(job_get_core(j), e, verdict, v->volid, note->node, err);
        }
        return job_check_stop(j, err);
}

int job_memory_check(Job *j, const HookEvent *e, const Saved *own, const GuestVolumes *volumes,
                     struct storaged_error *err)
{
        AUTO(answers_deinit) Answers notes = { 0 };
        const Core *c = job_get_core(j);
        bool is_elsewhere = false;

        VEC_EACH (volume, volumes) {
                AUTO(freep) VolumeRecords *v = NULL;
                enum saved_verdict verdict;

                if (volume->lease == DISK_REF_LEASE_READ)
                        continue;
                TRY(job_read_records(j, volume->volid, &v, err));
                verdict = saved_judge(own, e->has_managed_save, v, c->node);
                is_elsewhere |= verdict == SAVED_ELSEWHERE;
                if (verdict == SAVED_ELSEWHERE)
                        TRY(check_other_notes(j, e, v, volume_get_holder(v), &notes, err));
                else if (verdict != SAVED_VALID)
                        TRY(refuse(c, e, verdict, v->volid, NULL, err));
                else if (!own->exists && !e->has_managed_save)
                        TRY(check_other_notes(j, e, v, NULL, &notes, err));
        }
        return is_elsewhere ? MEMORY_E_ELSEWHERE : 0;
}
